"""Constants as text: `NAME=VALUE` from the command line, read by the type that the model gives them.

    3   -1            integers
    true yes 1        truth values, and false no 0
    COMMIT            a member of an Enum, also as Outcome.COMMIT
    None              nothing
    (1, 2)            tuples; the parentheses may be left out
    {COMMIT, ABORT}   sets

Whatever cannot be read is a `CallError` that points into the text.  Bounds are checked where the
model is declared, not here.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping, Sequence
from typing import Any, cast

import attrs

from checker.lang import source
from checker.lang.declarations import constant_types, describe
from checker.lang.errors import CallError, Location, suggestion
from checker.lang.hints import sort_sizes
from checker.lang.model import Model, constants_of
from checker.lang.records import must_be_frozen
from checker.lang.types import (
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    NoneType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)
from checker.library.finding import on_command_line
from checker.result.codec import decode

MAX_DIGITS = 100
"""Digits of an integer constant.  Estimates of a model's size convert constants to floats."""

MAX_SIZE = 10_000
"""Members of a sort.  Each one is created before the search starts."""

_TRUTH = {"true": True, "yes": True, "1": True, "false": False, "no": False, "0": False}


class _Unreadable(ValueError):
    """A stretch of text that is not a value of the type expected there."""

    def __init__(self, kind: FiniteType, start: int, end: int) -> None:
        super().__init__(str(kind))
        self.kind = kind
        self.start = start
        self.end = end


def name_in(assignment: str) -> str:
    """The constant that a text NAME=VALUE is about."""
    return assignment.partition("=")[0].strip()


def left_free(model: Model[Any], assignments: Sequence[str]) -> list[str]:
    """The constants of a model that no assignment sets: a check may raise bounds among them."""
    given = set(map(name_in, assignments))
    return [name for name in constants_of(model) if name not in given]


def instantiate(cls: type[Model[Any]], assignments: Sequence[str] = ()) -> Model[Any]:
    """The model with these constants, each written NAME=VALUE, and defaults for the others."""
    must_be_frozen(cls)
    fields = {attribute.name: attribute for attribute in attrs.fields(cast(Any, cls))}
    given = dict(_split(cls, list(fields), text) for text in assignments)
    rough = {
        name: _guess(given[name]) if name in given else attribute.default
        for name, attribute in fields.items()
        if name in given or attribute.default is not attrs.NOTHING
    }
    missing = [name for name in fields if name not in rough]
    if missing:
        raise CallError(
            "constant/missing",
            f"the constant `{missing[0]}` of `{cls.__name__}` has no value, and it has no default",
            instead=f"Add -c {missing[0]}=VALUE.",
        )
    types = constant_types(cls, rough)
    return _made(cls, {name: parse(text, types[name]) for name, text in given.items()})


def _made(cls: type[Model[Any]], constants: Mapping[str, Any]) -> Model[Any]:
    """The model; a CallError where its own `__attrs_post_init__` refuses the constants."""
    for sort, size in sort_sizes(
        cls, dict.fromkeys(attrs.fields_dict(cast(Any, cls)), 1) | dict(constants)
    ).items():
        if size > MAX_SIZE:
            raise CallError(
                "constant/bad-value",
                f"the sort `{sort.__name__}` cannot have {size:,} members: the limit is {MAX_SIZE:,}",
                why="The number of states grows exponentially with the size of a sort.",
                instead="Check a few members, or use `quorate prove --any-size`.",
            )
    try:
        return cls(**constants)
    except Exception as error:
        own = getattr(sys.modules.get(cls.__module__), "__file__", None)
        raise CallError(
            "constant/refused",
            f"`{cls.__name__}` refuses these constants: {type(error).__name__}: {error}",
            why="The class itself says which constants go together.",
            instead="Choose other constants with -c NAME=VALUE.",
            at=source.at_raise(error, lambda name: name == own),
        ) from error


def instantiate_recorded(
    cls: type[Model[Any]], recorded: Mapping[str, Any], assignments: Sequence[str] = ()
) -> Model[Any]:
    """The model with the constants that a report holds as JSON; assignments go before them."""
    model = instantiate(cls, assignments)
    named = set(map(name_in, assignments))
    known = constants_of(model)
    for name in recorded:
        if name not in known:
            raise CallError(
                "constant/unknown",
                f"the trace gives the constant `{name}`, which `{cls.__name__}` has not",
                why="The trace may have been made with another spec, or by another version of it.",
                instead=suggestion(name, known),
            )
    left = {name: data for name, data in recorded.items() if name not in named}
    for name, data in left.items():
        _check_digits(name, str(data))
    rough = {name: data for name, data in left.items() if isinstance(data, bool | int)}
    types = constant_types(cls, known | rough)
    decoded = {name: decode(data, types[name], f"constants.{name}") for name, data in left.items()}
    return _made(type(model), known | decoded)


def _split(cls: type[Any], known: Sequence[str], text: str) -> tuple[str, str]:
    name, equals, _ = text.partition("=")
    name = name.strip()
    if not equals or not name:
        raise CallError(
            "constant/no-value",
            f"`{text}` gives no constant a value",
            instead="Write -c NAME=VALUE, as in -c nodes=3.",
            at=on_command_line(f"-c {text}", 3),
        )
    if name not in known:
        raise CallError(
            "constant/unknown",
            f"`{cls.__name__}` has no constant `{name}`",
            instead=f"`{name}` has no type in the class: write {name}: int = ..., or whichever type it has."
            if name in _untyped(cls)
            else suggestion(name, known),
            at=on_command_line(f"-c {text}", 3, 3 + len(name)),
        )
    _check_digits(name, text.partition("=")[2], on_command_line(f"-c {text}", 3, 3 + len(name)))
    return name, text


def _check_digits(name: str, value: str, at: Location | None = None) -> None:
    if any(len(digits) > MAX_DIGITS for digits in re.findall(r"\d+", value.replace("_", ""))):
        raise CallError(
            "constant/bad-value",
            f"the constant `{name}` is too large: the limit is {MAX_DIGITS} digits",
            instead="Choose a smaller value.",
            at=at,
        )


def _untyped(cls: type[Any]) -> list[str]:
    """Values in the body of a model that have no type, so that they are no constants."""
    return [
        name for owner in cls.__mro__ for name, value in vars(owner).items() if isinstance(value, bool | int)
    ]


def _guess(assignment: str) -> Any:
    """A value good enough for bounds that name the constant, before its type is known."""
    text = assignment.partition("=")[2].strip()
    if re.fullmatch(r"-?\d+", text):
        return int(text)
    return _TRUTH.get(text.lower(), 1)


def parse(assignment: str, kind: FiniteType) -> Any:
    """The value in NAME=VALUE; CallError where it is none of the type."""
    name, _, text = assignment.partition("=")
    offset = len(name) + 1
    _check_digits(name.strip(), text)
    try:
        return _value(text, offset, kind)
    except _Unreadable as error:
        culprit = assignment[error.start : error.end]
        raise CallError(
            "constant/bad-value",
            f"the constant `{name.strip()}` cannot be `{culprit}`"
            if culprit
            else f"the constant `{name.strip()}` lacks a value",
            why=f"It should be: {describe(error.kind)}.",
            instead=_advice(error.kind, culprit),
            at=on_command_line(f"-c {assignment}", 3 + error.start, 3 + max(error.end, error.start + 1)),
        ) from None


def _value(text: str, offset: int, kind: FiniteType) -> Any:
    """The value of a stretch of text that begins at `offset` of the assignment."""
    word = text.strip()
    start = offset + (len(text) - len(text.lstrip()) if word else 0)
    fail = _Unreadable(kind, start, start + len(word))
    match kind:
        case IntType():
            if re.fullmatch(r"[-+]?\d+(_\d+)*", word):
                return int(word)
        case BoolType():
            if word.lower() in _TRUTH:
                return _TRUTH[word.lower()]
        case NoneType():
            if word in ("None", "none", "null"):
                return None
        case EnumType(cls=cls):
            member = word.rpartition(".")[2]
            if member in cls.__members__:
                return cls[member]
        case UnionType(options=options):
            for option in options:
                try:
                    return _value(text, offset, option)
                except _Unreadable:
                    continue
        case SetType(item=item):
            if word.startswith("{") and word.endswith("}"):
                return frozenset(_value(t, o, item) for t, o in _items(word, start, "{}"))
        case SeqType(item=item):
            return tuple(_value(t, o, item) for t, o in _items(word, start, "()"))
        case TupleType(items=items):
            parts = _items(word, start, "()")
            if len(parts) == len(items):
                return tuple(_value(t, o, each) for (t, o), each in zip(parts, items, strict=True))
        case _:
            pass
    raise fail


def _items(word: str, start: int, brackets: str) -> list[tuple[str, int]]:
    """The items of a list, split at the commas outside brackets, each with its place."""
    if word[:1] == brackets[0] and word[-1:] == brackets[1]:
        word, start = word[1:-1], start + 1
    found: list[tuple[str, int]] = []
    depth = begin = 0
    for place, letter in enumerate(word):
        depth += (letter in "({") - (letter in ")}")
        if letter == "," and depth == 0:
            found.append((word[begin:place], start + begin))
            begin = place + 1
    if word[begin:].strip():
        found.append((word[begin:], start + begin))
    return found


def _advice(kind: FiniteType, culprit: str) -> str:
    """What to write instead, with an example of the type."""
    match kind:
        case EnumType(cls=cls):
            return suggestion(culprit.rpartition(".")[2], cls.__members__)
        case IntType():
            return "Write an integer, as in 3."
        case BoolType():
            return "Write true or false."
        case NoneType():
            return "Write None."
        case SetType():
            return "Write the members in braces, as in {1, 2}."
        case SeqType():
            return "Write the items in parentheses, as in (1, 2)."
        case TupleType(items=items):
            return f"Write {len(items)} items in parentheses, as in (1, 2)."
        case _:
            return "Give this constant in Python: derive a class with another default."
