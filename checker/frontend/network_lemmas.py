"""Finds the lemmas of a `Cluster` that read the network of a proof, which its real states do not have."""

from __future__ import annotations

import ast
from typing import Any

from checker.frontend.methods import Method, calls_in, find_method
from checker.lang.source import nodes_in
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
        fields.update(
            part.attr for part in nodes_in(node, ast.Attribute) if getattr(part.value, "id", None) in state
        )
        for call in nodes_in(node, ast.Call):
            for index, argument in enumerate(call.args if call.func in callees else (), 1):
                if getattr(argument, "id", None) in state and (callees[call.func], index) not in reached:
                    reached.append((callees[call.func], index))
    return PROOF_FIELDS & fields
