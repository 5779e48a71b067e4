"""Finds the lemmas of a `Cluster` that read the network of a proof, which its real states do not have."""

from __future__ import annotations

import ast
from typing import Any

from checker.frontend.methods import Method, calls_in, find_method
from checker.lang.world import PROOF_FIELDS


def proof_fields_in(cls: type[Any], name: str) -> frozenset[str]:
    """Return the `PROOF_FIELDS` that a lemma reads from its state, itself or in the methods to which it passes it."""
    fields: set[str] = set()
    lemma = find_method(cls, name)
    reached: list[tuple[Method, int]] = [] if lemma is None else [(lemma, 1)]
    for method, position in reached:
        if (node := method.node) is None:
            continue
        state = [parameter.arg for parameter in (*node.args.posonlyargs, *node.args.args)][
            position : position + 1
        ]
        callees = dict(calls_in(cls, method))
        for part in ast.walk(node):
            if isinstance(part, ast.Attribute) and getattr(part.value, "id", None) in state:
                fields.add(part.attr)
            elif isinstance(part, ast.Call) and part.func in callees:
                for index, argument in enumerate(part.args, 1):
                    if getattr(argument, "id", None) in state and (callees[part.func], index) not in reached:
                        reached.append((callees[part.func], index))
    return PROOF_FIELDS & fields
