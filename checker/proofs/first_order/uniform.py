"""Whether a program is the same for every value of the free constants, but for sizes and bounds.

A program is compiled for one instance of a model.  Here a second instance is compiled, with other values of all free
constants, and the two programs are compared.  So nothing that the compiler computes from the first instance slips into
a proof for any size.
"""

from __future__ import annotations

import builtins
from typing import Any, cast

import attrs

from checker.compiler.compile_model import compile_model
from checker.compiler.ir.program import Program
from checker.lang import source
from checker.lang.declarations import Declaration, declare
from checker.lang.errors import QuorateError, SpecError
from checker.lang.reading import names_in
from checker.lang.types import SortType
from checker.proofs.first_order.free_constants import FreeConstants, named_in
from checker.proofs.first_order.outside import CODE, INSTEAD

LEFT_OUT = ("at", "doc", "text", "sources")
"""Where something comes from, and how it was written."""

BOUNDS = ("low", "high", "limit", "capacity", "max_count")
"""What a type has from the text of its bounds."""


def require_uniform(declaration: Declaration, program: Program, free: FreeConstants) -> None:
    """Raise SpecError where the program depends on the values of free constants."""
    _require_independent_constants(type(declaration.model), free)
    other = _other_instance(declaration, free)
    again = compile_model(other)
    for part in ("state", "initial", "actions", "properties", "final", "boundary", "functions"):
        one, two = getattr(program, part), getattr(again, part)
        if _skeleton(one, free) != _skeleton(two, free):
            changed = _first_difference(one, two, free)
            raise SpecError(
                CODE,
                f"what {changed or part} does is not the same for every value of {', '.join(free.names)}",
                why="A proof for any size is about one text for all of them.",
                instead=INSTEAD,
            )


def _require_independent_constants(cls: type[Any], free: FreeConstants) -> None:
    """Raise SpecError if the constructor may compute a constant from free ones: the proof would keep its one value."""
    fixed = [one for one in attrs.fields(cls) if one.name not in free]
    harmless = {*(one.name for one in fixed), *vars(builtins)} - {"getattr", "vars", *free.names}
    computed = [
        f"the default of `{one.name}`"
        for one in fixed
        if getattr(one.default, "takes_self", False) and not _names(one.default.factory) <= harmless
    ]
    hooks = [
        vars(owner)["__attrs_post_init__"] for owner in cls.__mro__ if "__attrs_post_init__" in vars(owner)
    ]
    computed += [
        "a constant that `__attrs_post_init__` sets" for hook in hooks if "__setattr__" in _names(hook)
    ]
    if computed:
        raise SpecError(
            CODE,
            f"{computed[0]} may depend on {', '.join(free.names)}",
            why="A proof for any size keeps the value of every other constant, so it would not cover the larger instances.",
            instead="Compute the value in a method, or make it a constant with a condition: "
            'Annotated[int, Provided("2 * quorum > nodes")].',
            at=source.at_class(cls),
        )


def _names(function: Any) -> set[str]:
    """The names that a function uses; a callable without code could be setting or reading anything."""
    code = getattr(function, "__code__", None)
    return {"__setattr__"} if code is None else {*names_in(code), *code.co_freevars}


def _first_difference(one: Any, two: Any, free: FreeConstants) -> str:
    if not isinstance(one, tuple):
        return ""
    pairs = zip(one, two, strict=False)
    return next((f"`{a.name}`" for a, b in pairs if _skeleton(a, free) != _skeleton(b, free)), "")


def _other_instance(declaration: Declaration, free: FreeConstants) -> Declaration:
    """The model with another value for each free constant."""
    model = cast(Any, declaration.model)
    fields = attrs.fields(type(model))
    values = {one.alias or one.name: getattr(model, one.name) for one in fields}
    failed: QuorateError | Exception | None = None
    for step in (1, -1):  # a number may be as large as its type allows
        other = {
            name: value + (1 if name in free.sizes else step)
            for name, value in values.items()
            if name in free
        }
        try:
            return declare(type(model)(**{**values, **other}))
        except Exception as error:  # whatever the constructor of a spec raises
            failed = error
    raise SpecError(
        CODE,
        f"`{type(model).__name__}` does not allow every value of {', '.join(free.names)}: {failed}",
        why="A proof for any size is about all of them.",
        instead=INSTEAD,
    )


def _skeleton(value: Any, free: FreeConstants) -> Any:
    """A part of a program without sizes and bounds that free constants give."""
    if isinstance(value, SortType):
        return value.cls
    if isinstance(value, tuple):
        return tuple(_skeleton(part, free) for part in value)
    if not attrs.has(type(value)):
        return type(value), value
    text = getattr(value, "text", "")
    depends = any(name in free for name in named_in(text))
    left_out = (*LEFT_OUT, *BOUNDS) if depends else LEFT_OUT
    fields = [one.name for one in attrs.fields(type(value)) if one.name not in left_out]
    return (type(value), text if depends else "", *(_skeleton(getattr(value, name), free) for name in fields))
