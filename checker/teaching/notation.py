"""Reads a student's value against its type, in the notation of `show`.

Only the type tells that `[b, a]` is the bag `[a, b]` but another list, or that `no` is a vote but not a Boolean. Text that
does not spell a value of the type is unreadable, so a right answer in an unforeseen notation is never taken for a wrong one.
Case, spaces, quotes and the bounds of numbers and lengths are ignored.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from contextlib import suppress
from string import Formatter

from checker.frontend.display.show import show
from checker.lang.node_class import ROLES
from checker.lang.plain import ABSENT, is_partial
from checker.lang.types import (
    AnyType,
    BagType,
    BoolType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)

QUOTES = "\"'`\u2018\u2019“”"


class _Unreadable(Exception):
    """The text does not continue with a value of the expected type."""


def read_value(text: str, kind: FiniteType) -> Hashable | None:
    """Return a key that is equal for all spellings of one value, or None if the text is unreadable."""
    reader = _Reader(text)
    try:
        value = reader.read(kind)
    except _Unreadable:
        return None
    return value if reader.position == len(reader.tokens) else None


def _tokenise(text: str) -> list[str]:
    text = re.sub("''|\"\"", "ε", text.lower())  # or `['']` would equal `[]`
    return re.findall(rf"\d+|[^\W\d]+|[^\s{QUOTES}]", text)


def _require(condition: bool) -> None:
    if not condition:
        raise _Unreadable


class _Reader:
    """A recursive-descent parser whose grammar is a type."""

    def __init__(self, text: str) -> None:
        self.tokens = _tokenise(text)
        self.position = 0

    def accept(self, text: str) -> bool:
        tokens = _tokenise(text)
        end = self.position + len(tokens)
        if self.tokens[self.position : end] != tokens:
            return False
        self.position = end
        return True

    def each_item(self, opening: str, closing: str) -> Iterator[int]:
        """Consume the brackets and commas of a list, and yield the index of each item for the caller to read."""
        _require(self.accept(opening))
        index = 0
        while not self.accept(closing):
            yield index
            index += 1
            if not self.accept(","):
                _require(self.accept(closing))
                return

    def read(self, kind: FiniteType) -> Hashable:
        match kind:
            case IntType():
                return -self.read_number() if self.accept("-") else self.read_number()
            case AnyType():
                return self.read_union((IntType(None, None), BoolType(), NoneType()))
            case UnionType():
                return self.read_union(kind.options)
            case SeqType():
                items = self.each_item("[", "]") if kind.mutable else self.each_item("(", ")")
                return tuple(self.read(kind.item) for _ in items)
            case SetType():
                return frozenset(self.read(kind.item) for _ in self.each_item("{", "}"))
            case BagType():
                return self.read_bag(kind)
            case MapType():
                return self.read_map(kind)
            case TupleType():
                return self.read_fields([(str(index), item) for index, item in enumerate(kind.items)])
            case RecordType():
                return kind.cls, self.read_record(kind)
        for name in sorted(map(show, kind.members()), key=len, reverse=True):
            if self.accept(name):
                return name
        raise _Unreadable

    def read_number(self) -> int:
        _require(self.position < len(self.tokens) and self.tokens[self.position].isdecimal())
        self.position += 1
        return int(self.tokens[self.position - 1])

    def read_union(self, options: Sequence[FiniteType]) -> Hashable:
        """Read the option that matches the most text."""
        start, by_end = self.position, {}
        for option in options:
            self.position = start
            with suppress(_Unreadable):
                value = self.read(option)
                by_end[self.position] = value
        _require(bool(by_end))
        self.position = max(by_end)
        return by_end[self.position]

    def read_bag(self, kind: BagType) -> Hashable:
        counts: Counter[Hashable] = Counter()
        for _ in self.each_item("[", "]"):
            item = self.read(kind.item)
            counts[item] += self.read_number() if self.accept("x") else 1
        return frozenset(entry for entry in counts.items() if entry[1])

    def read_map(self, kind: MapType) -> Hashable:
        entries: dict[Hashable, Hashable] = {}
        for _ in self.each_item("{", "}"):
            key = self.read(kind.key)
            _require(key not in entries and self.accept(":"))
            entries[key] = self.read(kind.value)
        # An omitted key of a total map may stand for a zero, or for an unchanged entry.
        _require(is_partial(kind) or len(entries) == kind.key.count())
        return frozenset(entry for entry in entries.items() if entry[1] != show(ABSENT))

    def read_record(self, kind: RecordType) -> Hashable:
        fields = {name: field for name, field in kind.fields if name != ROLES}
        template = getattr(kind.cls, "shown_as", None)
        if template is None:
            _require(self.accept(kind.cls.__name__))
            return self.read_fields(list(fields.items()))
        values = []
        for literal, name, _, _ in Formatter().parse(str(template)):
            _require(self.accept(literal) and (name is None or name in fields))
            if name is not None:
                values.append(self.read(fields[name]))
        return tuple(values)

    def read_fields(self, fields: Sequence[tuple[str, FiniteType]]) -> Hashable:
        """Read every field once, by name or by position."""
        values: dict[str, Hashable] = {}
        for index in self.each_item("(", ")"):
            _require(index < len(fields))
            name, kind = next((each for each in fields if self.accept(f"{each[0]}=")), fields[index])
            values[name] = self.read(kind)
        _require(len(values) == len(fields))
        return tuple(values[name] for name, _ in fields)
