"""Computes the signatures for colour refinement, which describe a value using only the colours of its identities.

`make_signer` builds a function of a value and a colouring. It returns the *form*, a hash of the value with
each identity replaced by its colour, and a *mark* for each identity, a hash of the contexts in which that
identity occurs.

Invariant, on which soundness depends: applying the same permutation to the value and to the colouring leaves
the form unchanged and permutes the marks. So the hashes of set members are summed, and no hash depends on an
identity's name or on a memory address. A hash collision only costs time; it never gives a wrong result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from hashlib import blake2b
from typing import Any

from checker.explore.symmetry.permuting import chooser
from checker.explore.symmetry.traits import occurrences
from checker.lang.types import (
    BagType,
    FiniteType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.lang.values import Sort, order

Colours = Sequence[int]
Places = Mapping[Sort, int]
Marks = dict[int, int]
Appearance = tuple[int, Marks]
Look = Callable[[Any, Colours], Appearance]

WORD = (1 << 61) - 2
"""Bit mask for sums. It keeps them in the range where Python's hash of an integer is the integer itself."""

REMEMBERED = 50_000
"""Maximum number of cached forms of identity-free values. The cache is cleared when it is full."""


def looker(kind: FiniteType, sorts: Sequence[SortType], indices: Places) -> Look:
    """Build the function that computes the form and marks for values of a type. `indices` numbers the identities."""
    if not occurrences(kind, sorts):
        return _plain()
    return ROWS[type(kind)](kind, lambda inner: looker(inner, sorts, indices), indices)


Inner = Callable[[FiniteType], Look]


def _plain() -> Look:
    """Build the signer for a type without identities, whose form is a hash of the value."""
    cache: dict[Any, Appearance] = {}

    def sign(value: Any, colours: Colours) -> Appearance:
        signature = cache.get(value)
        if signature is None:
            if len(cache) >= REMEMBERED:
                cache.clear()
            signature = cache[value] = (_number(value), {})
        return signature

    return sign


def _number(value: Any) -> int:
    """Return a hash of a value that is the same in every process."""
    text = repr(order(value)).encode()
    return int.from_bytes(blake2b(text, digest_size=8).digest(), "big") & WORD


def _sort(kind: SortType, inner: Inner, indices: Places) -> Look:
    def sign(value: Any, colours: Colours) -> Appearance:
        index = indices[value]
        return colours[index], {index: 1}

    return sign


def _in_order(signatures: Iterable[Appearance]) -> Appearance:
    """Combine the signatures of ordered components, mixing each one's position into its marks."""
    forms: list[int] = []
    marks: Marks = {}
    for slot, (form, inner) in enumerate(signatures):
        forms.append(form)
        for index, mark in inner.items():
            marks[index] = (marks.get(index, 0) + hash((slot, mark))) & WORD
    return hash(tuple(forms)) & WORD, marks


def _gathered(signatures: Iterable[Appearance]) -> Appearance:
    """Combine the signatures of unordered members, mixing each member's form into the marks of its identities."""
    total = 0
    marks: Marks = {}
    for form, inner in signatures:
        total += hash((1, form))
        for index, mark in inner.items():
            marks[index] = (marks.get(index, 0) + hash((form, mark))) & WORD
    return total & WORD, marks


def _record(kind: RecordType, inner: Inner, indices: Places) -> Look:
    fields = [(name, inner(field_type)) for name, field_type in kind.fields]
    return lambda value, colours: _in_order([sign(getattr(value, name), colours) for name, sign in fields])


def _union(kind: UnionType, inner: Inner, indices: Places) -> Look:
    choose = chooser(kind)
    signers = [inner(option) for option in kind.options]

    def sign(value: Any, colours: Colours) -> Appearance:
        option = choose(value)
        form, marks = signers[option](value, colours)
        return hash((option, form)) & WORD, {p: hash((option, mark)) & WORD for p, mark in marks.items()}

    return sign


def _tuple(kind: TupleType, inner: Inner, indices: Places) -> Look:
    signers = [inner(item) for item in kind.items]
    return lambda value, colours: _in_order(
        [sign(item, colours) for sign, item in zip(signers, value, strict=True)]
    )


def _sequence(kind: SeqType, inner: Inner, indices: Places) -> Look:
    sign = inner(kind.item)
    return lambda value, colours: _in_order([sign(item, colours) for item in value])


def _set(kind: SetType, inner: Inner, indices: Places) -> Look:
    sign = inner(kind.item)
    return lambda value, colours: _gathered([sign(item, colours) for item in value])


def _map(kind: MapType, inner: Inner, indices: Places) -> Look:
    sign_key, sign = inner(kind.key), inner(kind.value)
    return lambda value, colours: _gathered(
        [_in_order((sign_key(key, colours), sign(item, colours))) for key, item in value.pairs()]
    )


def _bag(kind: BagType, inner: Inner, indices: Places) -> Look:
    sign = inner(kind.item)
    return lambda value, colours: _gathered(
        [_in_order((sign(item, colours), (copies, {}))) for item, copies in value.items()]
    )


ROWS: dict[type[Any], Callable[[Any, Inner, Places], Look]] = {
    SortType: _sort,
    RecordType: _record,
    UnionType: _union,
    TupleType: _tuple,
    SeqType: _sequence,
    SetType: _set,
    MapType: _map,
    BagType: _bag,
}
"""The handler for each type whose values can hold identities."""
