"""Symbolic values for a model of any size, in which the number of members of a sort is unknown.

A value comes in cases, each with the formula under which it applies.  Of the cases of one value, exactly one applies.
Values know what they are (`tag`), so that a record and a union that has it as an option need no conversion.
Sets and maps are functions: from a member to the formula that it belongs to the set, from a key to the value there.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import Enum
from typing import Any

from attrs import frozen

from checker.lang.types import (
    BagType,
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    TupleType,
)
from checker.lang.values import Bag
from checker.proofs.first_order.logic import TRUE, Formula, Sort, Term, Variable


@frozen
class Member:
    """A member of a sort."""

    cases: tuple[tuple[Formula, Term], ...]


@frozen
class Number:
    """An integer: a term and what is added to it, or a known number where there is no term."""

    cases: tuple[tuple[Formula, Term | None, int], ...]


@frozen
class Named:
    """A member of an Enum, each with the formula under which it is that one."""

    cls: type[Enum]
    cases: tuple[tuple[Enum, Formula], ...]


@frozen
class Nothing:
    """None."""


@frozen
class Record:
    """A record with the values of its fields."""

    cls: type[Any]
    fields: tuple[tuple[str, Value], ...]

    def __getitem__(self, name: str) -> Value:
        return next(value for field, value in self.fields if field == name)


@frozen
class Items:
    """A tuple, or a sequence whose length is known."""

    items: tuple[Value, ...]


@frozen
class Options:
    """A value of a union; several cases may have the same tag."""

    cases: tuple[tuple[Formula, Value], ...]


@frozen
class Way:
    """One way to get a member of a collection: for all values of the variables for which the condition holds."""

    variables: tuple[Variable, ...]
    condition: Formula
    value: Value


@frozen(eq=False)
class Many:
    """A set, or a sequence of unknown length.  `ways` gives all members, with variables that are new at each call.

    `all_of` is the sort whose members are exactly those of the set.  `counted` is None for a set.  For a sequence it is
    a set with one member for each item.
    """

    has: Callable[[Value], Formula]
    ways: Callable[[], Sequence[Way]]
    all_of: Sort | None = None
    counted: Many | None = None


@frozen(eq=False)
class Table:
    """A map that has every value of a type as a key."""

    key: FiniteType
    at: Callable[[Value], Value]


@frozen(eq=False)
class Size:
    """A number that counts: so many times the members of sets, the halves of sorts rounded down, and the members of
    quorums, by the constants that say how many, and a known number.
    """

    sets: tuple[tuple[int, Many], ...]
    halves: tuple[tuple[int, Sort], ...] = ()
    constant: int = 0
    quorums: tuple[tuple[int, str], ...] = ()


Value = Formula | Member | Number | Named | Nothing | Record | Items | Options | Many | Table | Size

NOTHING = Nothing()


def member(term: Term) -> Member:
    """The member of a sort that a term stands for."""
    return Member(((TRUE, term),))


def number(term: Term | None, added: int = 0) -> Number:
    """The integer that a term stands for, or a known number."""
    return Number(((TRUE, term, added),))


def known(value: Value) -> int | None:
    """A number that is known altogether."""
    if isinstance(value, Number) and len(value.cases) == 1 and value.cases[0][1] is None:
        return value.cases[0][2]
    if isinstance(value, Size) and not (value.sets or value.halves or value.quorums):
        return value.constant
    return None


def tag(value: Value) -> Any:
    """What tells a value from those of the other options of a union; not asked of a union itself."""
    match value:
        case Formula():
            return bool
        case Number() | Size():
            return int
        case Member():
            return value.cases[0][1].sort.of
        case Named() | Record():
            return value.cls
        case Nothing():
            return type(None)
        case Items():
            return tuple
        case Many():
            return frozenset if value.counted is None else tuple
        case Table():
            return dict
    raise TypeError(value)


_TAGS: dict[type[Any], Any] = {
    BoolType: bool,
    IntType: int,
    NoneType: type(None),
    TupleType: tuple,
    SeqType: tuple,
    SetType: frozenset,
    MapType: dict,
    BagType: Bag,
}


def tag_of(kind: FiniteType) -> Any:
    """The tag of the values of a type that is no union."""
    return kind.cls if isinstance(kind, EnumType | SortType | RecordType) else _TAGS[type(kind)]


def tagged(value: Value, wanted: Any) -> list[tuple[Formula, Value]]:
    """The cases of a value that have a tag."""
    return [(condition, held) for condition, held in options(value) if tag(held) == wanted]


def options(value: Value) -> tuple[tuple[Formula, Value], ...]:
    """The cases of a value, each of one tag."""
    if not isinstance(value, Options):
        return ((TRUE, value),)
    return value.cases
