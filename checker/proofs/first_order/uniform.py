"""Whether a program is the same for every value of the free constants, but for sizes and bounds.

A program is compiled for one instance of a model.  Here a second instance is compiled, with other values of all free
constants, and the two programs are compared.  So nothing that the compiler computes from the first instance slips into
a proof for any size.
"""

from __future__ import annotations

import builtins
import time
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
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

PROBES = (*range(33), *(1 << power for power in range(6, 14)), 10_000)
"""Values of free constants with which a model is constructed, to see whether its other constants change."""

SLOW_CONSTRUCTOR_S = 0.5
"""CPU time of one construction after which no larger value is tried: a validator may enumerate all quorums."""


def require_uniform(declaration: Declaration, program: Program, free: FreeConstants) -> None:
    """Raise SpecError where the program depends on the values of free constants."""
    _require_independent_constants(declaration.model, free)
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


def _require_independent_constants(model: Any, free: FreeConstants) -> None:
    """Raise SpecError if the constructor may compute a constant from free ones: the proof would keep its one value."""
    cls = type(model)
    fixed = [one for one in attrs.fields(cls) if one.name not in free]
    harmless = {*(one.name for one in fixed), *vars(builtins)} - {"getattr", "vars", *free.names}
    computed = [
        f"the default of `{one.name}`"
        for one in fixed
        if getattr(one.default, "takes_self", False) and not _names(one.default.factory) <= harmless
    ]
    computed += [
        f"the converter of `{one.name}`"
        for one in fixed
        if getattr(one.converter, "takes_self", False) and not _names(one.converter.converter) <= harmless
    ]
    hooks = [
        vars(owner)["__attrs_post_init__"] for owner in cls.__mro__ if "__attrs_post_init__" in vars(owner)
    ]
    computed += [
        "a constant that `__attrs_post_init__` sets" for hook in hooks if "__setattr__" in _names(hook)
    ]
    computed = computed or [f"`{name}`" for name in islice(_changing_constants(model, free), 1)]
    if computed:
        raise SpecError(
            CODE,
            f"{computed[0]} may depend on {', '.join(free.names)}",
            why="A proof for any size keeps the value of every other constant, so it would not cover the larger instances.",
            instead="Compute the value in a method, or make it a constant with a condition: "
            'Annotated[int, Provided("2 * quorum > nodes")].',
            at=source.at_class(cls),
        )


def _changing_constants(model: Any, free: FreeConstants) -> Iterator[str]:
    """Yield the fixed constants that differ when the model is constructed with other values of the free ones."""
    fields = attrs.fields(type(model))
    fixed = [one.name for one in fields if one.name not in free]
    varied = [one.alias for one in fields if one.init and one.name in free]
    given = {one.alias: getattr(model, one.name) for one in fields if one.init}
    # A constructor may compute a constant only if the caller leaves it out.
    required = {
        one.alias: given[one.alias]
        for one in fields
        if one.init and (one.name in free or one.default is attrs.NOTHING)
    }
    for arguments in (given, required):
        first = None
        for names in ([], varied, *([name] for name in varied)):
            for other in _probe(type(model), arguments, names):
                first = other if first is None else first
                yield from (name for name in fixed if getattr(other, name) != getattr(first, name))


def _probe(cls: type[Any], arguments: dict[str, Any], names: list[str]) -> Iterator[Any]:
    """Yield the instances that the constructor accepts when the named arguments take each value of `PROBES`."""
    for value in PROBES if names else PROBES[:1]:
        started = time.thread_time()
        with suppress(Exception):  # whatever the constructor of a spec raises
            yield cls(**{**arguments, **dict.fromkeys(names, value)})
        if time.thread_time() - started > SLOW_CONSTRUCTOR_S:
            return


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
