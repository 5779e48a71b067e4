"""Lets two versions of some node classes run in one cluster.

A changed method makes a node class another class, although the versions store the same fields. So the old methods are
made to run on the new version's states.
"""

from __future__ import annotations

from typing import Any

from attrs import evolve

from checker.frontend.methods import find_method
from checker.lang.hints import durability, field_hints
from checker.lang.node_handlers import is_generated_cluster, parts_of
from checker.lang.node_system import with_parts
from checker.lang.protocol import HANDLERS
from checker.lang.shared import default_of


def with_old_methods(old: type[Any], new: type[Any]) -> type[Any] | None:
    """Return the new model with the nodes' methods of the old one; None if a node could not read its old database."""
    before, after = parts_of(old), parts_of(new)
    handlers = (find_method(model, name) for model in (old, new) for name in HANDLERS)
    if any(
        method and not (method.is_of_language or is_generated_cluster(method.owner)) for method in handlers
    ):
        return None
    if [_describe_storage(part.state) for part in before] != [
        _describe_storage(part.state) for part in after
    ]:
        return None
    return with_parts(
        new, [evolve(part, code=was.code, may_be_mixed=True) for was, part in zip(before, after, strict=True)]
    )


def _describe_storage(cls: type[Any]) -> tuple[Any, ...]:
    first = {name: default_of(cls, name) for name, is_durable in durability(cls).items() if is_durable}
    return field_hints(cls), repr(first), getattr(cls, "__quorate_count__", None)
