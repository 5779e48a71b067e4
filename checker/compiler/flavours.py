"""Flavours: the Python collection classes that share one IR type.

Tuples, lists, ranges, map views and iterators are all sequences in the IR, and sets and frozensets are both
sets. Python treats them differently (a list never equals a tuple), so the compiler must track which one it
has. The flavour is stored in the `text` of a type, which type equality ignores.
"""

from __future__ import annotations

from attrs import evolve

from checker.compiler.errors import subset_error
from checker.compiler.ir.typing import join, options
from checker.lang.errors import Location, SpecError
from checker.lang.types import FiniteType, SeqType, SetType, TupleType, UnionType

PLAIN = ""
"""A tuple or frozenset. Only these may be stored inside other values."""

MUTABLE = "mutable"
"""A list or set, which Python could mutate."""

RANGE = "range"
VIEW = "view"
"""The result of `m.values()`, which is equal only to itself."""

ITEMS = "items"
"""The result of `m.items()`, which is equal to the set of its pairs."""

ITERATOR = "once"
"""A single-use iterator, such as `reversed(...)`, `zip(...)` or `m.pairs()`."""

DICT = "dict"
"""A dict, represented by its key-value pairs. It can only be used to build or update a map."""

MIXED = "mixed"
"""A value whose Python class depends on the branch taken, such as a tuple in one branch and a list in another."""

_ALL = {MUTABLE, RANGE, VIEW, ITEMS, ITERATOR, DICT, MIXED}

REITERABLE = (MUTABLE, RANGE, VIEW, ITEMS, MIXED)
"""The collection classes that can be iterated repeatedly, have a length, and are truthy when not empty."""


def flavour(type_: FiniteType) -> str:
    """Return the flavour of a type: the Python collection class it represents. PLAIN if not a sequence or set."""
    text = type_.text if isinstance(type_, SeqType | SetType) else PLAIN
    return text if text in _ALL else PLAIN  # for a state field, the text names its bound instead


def flavours(type_: FiniteType) -> frozenset[str]:
    """Return the flavours (Python collection classes), other than PLAIN, of a type or of a union's member types."""
    return frozenset(map(flavour, options(type_))) - {PLAIN}


def with_flavour(type_: FiniteType, new_flavour: str) -> FiniteType:
    """Tag a sequence or set type with a flavour (Python collection class). Other types are returned unchanged."""
    return (
        evolve(type_, text=new_flavour)
        if isinstance(type_, SeqType | SetType) and flavour(type_) != new_flavour
        else type_
    )


def join_flavoured(left: FiniteType, right: FiniteType) -> FiniteType:
    """Return the least common supertype of two branches' types, tracking their Python collection classes."""
    return merge_flavours(join(left, right), left, right)


def merge_flavours(type_: FiniteType, left: FiniteType, right: FiniteType) -> FiniteType:
    """Record which Python collection class results when two branches merge.

    `type_` is the common supertype of the branches' types, `left` and `right`. It is tagged with their class
    if they agree. Otherwise it is MIXED, unless one of them is DICT or ITERATOR, which then wins.
    """
    if isinstance(type_, TupleType) and isinstance(left, TupleType) and isinstance(right, TupleType):
        if not len(type_.items) == len(left.items) == len(right.items):
            return type_
        items = tuple(map(merge_flavours, type_.items, left.items, right.items))
        return type_ if all(a is b for a, b in zip(items, type_.items, strict=True)) else TupleType(items)
    if isinstance(type_, UnionType):
        parts = tuple(merge_flavours(option, left, right) for option in type_.options)
        return type_ if all(a is b for a, b in zip(parts, type_.options, strict=True)) else UnionType(parts)
    if not isinstance(type_, SeqType | SetType):
        return type_
    classes = (SeqType, TupleType) if isinstance(type_, SeqType) else (SetType,)
    seen = {
        flavour(candidate)
        for side in (left, right)
        for candidate in options(side)
        if isinstance(candidate, classes)
    }
    if len(seen) <= 1:
        return with_flavour(type_, seen.pop() if seen else PLAIN)
    return with_flavour(
        type_, next((candidate for candidate in (DICT, ITERATOR) if candidate in seen), MIXED)
    )


# -- diagnostics ----------------------------------------------------------------------------------

_DESCRIPTIONS = {
    (SeqType, MUTABLE): (
        "list",
        "It can be changed in place, and is not equal to the tuple with the same items.",
    ),
    (SetType, MUTABLE): ("set", "It is mutable, so it cannot be stored inside another value."),
    (SeqType, RANGE): ("range", "It is not equal to the tuple with the same items."),
    (SeqType, VIEW): ("view of a map's values", "It is equal only to itself, and cannot be indexed."),
    (SeqType, ITEMS): (
        "view of a map's items",
        "Python compares it as a set, although it iterates in map order.",
    ),
    (SeqType, ITERATOR): (
        "iterator",
        "It can be consumed only once, is always truthy, and is equal only to itself.",
    ),
    (SeqType, DICT): ("dict", "It is mutable, so it cannot be stored inside another value."),
    (SeqType, MIXED): (
        "tuple on only some code paths",
        "A tuple is never equal to a list or a range.",
    ),
    (SetType, MIXED): ("frozenset on some paths and a set on others", "A set can be changed in place."),
}


def flavour_error(type_: FiniteType, at: Location | None) -> SpecError:
    """Return the error for using a list, range or similar object where an immutable value is needed."""
    noun, why = _DESCRIPTIONS[type(type_), flavour(type_)]
    needed = "Map" if flavour(type_) == DICT else "tuple" if isinstance(type_, SeqType) else "frozenset"
    article = "an" if noun[0] in "aeiou" else "a"
    return subset_error(
        "subset/mutable",
        f"this is {article} {noun}, and a {needed} is needed here",
        why,
        f"Write {needed}(...) around it.",
        at,
    )


def require_flavour(type_: FiniteType, at: Location | None, *allowed: str) -> None:
    """Reject a list, range or other collection that is not a tuple or frozenset, unless `allowed` lists it."""
    for option in options(type_):
        if flavour(option) not in (PLAIN, *allowed):
            raise flavour_error(option, at)
