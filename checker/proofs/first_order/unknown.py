"""Values of which nothing is known but their type: the state before a step, and choices of sets and maps.

A set is a relation, a map a function of its keys, and what is inside of them has the keys as arguments.  What the type
says of a part is an axiom about its symbols.  The most members that a set may have is left out.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from itertools import combinations
from typing import Any

from checker.lang.types import (
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.proofs.first_order.comparing import chosen
from checker.proofs.first_order.logic import (
    FALSE,
    TRUE,
    Apply,
    Atom,
    Formula,
    Sort,
    Symbol,
    Term,
    conj,
    disj,
    forall,
    fresh,
    holds,
    implies,
    neg,
)
from checker.proofs.first_order.machine import Machine
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.shapes import (
    Label,
    Taken,
    domain_of,
    every,
    shown,
    sort_of,
    taken_apart,
    within,
)
from checker.proofs.first_order.signature import INTEGER
from checker.proofs.first_order.values import (
    NOTHING,
    Items,
    Many,
    Named,
    Number,
    Options,
    Record,
    Table,
    Value,
    Way,
    member,
    number,
)

Shape = tuple[Label, tuple[Sort, ...]]
"""What the members of one relation have in common: their label, and the sorts of their terms."""

FEW = 4
"""An integer that is one of so few is said by cases: then it can be added to others."""


class Unknown:
    """Makes values of new symbols, which take `keys` as arguments."""

    def __init__(self, m: Machine, name: str, label: Label = (), keys: Sequence[Term] = ()) -> None:
        self.m = m
        self.name = name
        self.label = label
        self.keys = tuple(keys)

    def of(self, kind: FiniteType) -> Value:
        """A value of a type."""
        match kind:
            case BoolType():
                return self._truth("")
            case SortType():
                return member(self._term("", sort_of(kind)))
            case IntType():
                return self._number(kind)
            case NoneType():
                return NOTHING
            case EnumType(cls=cls):
                return Named(cls, tuple(zip(cls, self._one_of([one.name for one in cls]), strict=True)))
            case UnionType(options=parts):
                texts = [str(part) for part in parts]  # two modules may each have a class of one name
                names = [
                    text if texts.count(text) == 1 else f"{text} {place}" for place, text in enumerate(texts)
                ]
                tags = self._one_of(names)
                return Options(
                    tuple(
                        (tag, self._part(name).of(part))
                        for tag, name, part in zip(tags, names, parts, strict=True)
                    )
                )
            case RecordType(cls=cls, fields=fields):
                return Record(cls, tuple((name, self._part(name).of(part)) for name, part in fields))
            case TupleType(items=parts):
                return Items(tuple(self._part(str(place)).of(part) for place, part in enumerate(parts)))
            case SetType(item=item):
                return self._set(item)
            case MapType(key=key, value=value):
                return Table(key, lambda at: self._at(at, value))
        raise Outside(f"a part of the state of the type `{kind}`")

    def _part(self, name: str) -> Unknown:
        return Unknown(self.m, f"{self.name}.{name}", self.label, self.keys)

    # -- symbols --

    def _symbol(
        self, suffix: str, result: Sort | None, more: Sequence[Sort] = (), label: Label = ()
    ) -> Symbol:
        sorts = (*(key.sort for key in self.keys), *more)
        return Symbol(f"{self.name}{suffix}", sorts, result, (*self.label, *label))

    def _truth(self, suffix: str) -> Formula:
        return holds(self._symbol(suffix, None), *self.keys)

    def _term(self, suffix: str, sort: Sort) -> Term:
        return Apply(self._symbol(suffix, sort), self.keys)

    def _number(self, kind: IntType) -> Value:
        low, high = self.m.free.bounds(kind)
        if low is not None and high is not None and not low[0] and not high[0] and high[1] - low[1] < FEW:
            known = range(low[1], high[1] + 1)
            return Number(
                tuple(
                    (one, None, n) for one, n in zip(self._one_of(list(map(str, known))), known, strict=True)
                )
            )
        symbol = self._symbol("", INTEGER)
        self._learn(symbol, lambda keys: within(self.m, kind, number(Apply(symbol, keys))))
        return number(Apply(symbol, self.keys))

    def _learn(self, symbol: Symbol, axiom: Callable[[tuple[Term, ...]], Formula]) -> None:
        """What holds of a symbol whatever its arguments are."""
        known = self.m.signature.known
        if symbol not in known:
            known[symbol] = []
            arguments = tuple(fresh(sort) for sort in symbol.arguments)
            found = forall(arguments, axiom(arguments))
            if found != TRUE:
                known[symbol].append(found)

    def _one_of(self, names: Sequence[str]) -> list[Formula]:
        """Formulas of which exactly one holds."""
        if len(names) == 1:
            return [TRUE]
        if len(names) == 2:
            first = self._truth(f".is.{names[0]}")
            return [first, neg(first)]
        symbols = [self._symbol(f".is.{name}", None) for name in names]

        def exactly_one(keys: tuple[Term, ...]) -> Formula:
            alone = [disj((neg(Atom(a, keys)), neg(Atom(b, keys)))) for a, b in combinations(symbols, 2)]
            return conj((disj(Atom(symbol, keys) for symbol in symbols), *alone))

        for symbol in symbols:
            self._learn(symbol, exactly_one)
        return [holds(symbol, *self.keys) for symbol in symbols]

    # -- collections --

    def _set(self, item: FiniteType) -> Many:
        @cache
        def shapes() -> dict[Shape, Way]:
            return {_shape(one): way for way in every(self.m, item) for one in taken_apart(self.m, way.value)}

        def has(value: Value) -> Formula:
            """A set may be asked for a value of a wider type, such as None."""
            return disj(
                conj(
                    (one.condition, holds(self._relation(one, shapes()[_shape(one)]), *self.keys, *one.terms))
                )
                for one in taken_apart(self.m, value)
                if _shape(one) in shapes()
            )

        def ways() -> list[Way]:
            found = []
            for way in every(self.m, item):
                inside = has(way.value)
                if inside != FALSE:  # bounds of numbers follow from the axiom about the relation
                    found.append(Way(way.variables, inside, way.value))
            return found

        return Many(has, ways)

    def _relation(self, taken: Taken, members: Way) -> Symbol:
        """The relation that members of one shape are in; all of them are among `members`, the values of their type."""
        label, sorts = _shape(taken)
        symbol = self._symbol(shown(label), None, sorts, label)
        if symbol not in self.m.signature.known:
            self.m.signature.known[symbol] = []
            if members.condition != TRUE:
                (apart,) = taken_apart(self.m, members.value)
                keys = tuple(fresh(key.sort) for key in self.keys)
                inside = holds(symbol, *keys, *apart.terms)
                self.m.signature.learn(
                    symbol, forall((*keys, *members.variables), implies(inside, members.condition))
                )
        return symbol

    def _at(self, key: Value, value: FiniteType) -> Value:
        found: list[tuple[Formula, Value]] = []
        for one in taken_apart(self.m, key):
            held = Unknown(
                self.m, self.name + shown(one.label), (*self.label, *one.label), (*self.keys, *one.terms)
            )
            found.append((one.condition, held.of(value)))
        return chosen(self.m, found)


def _shape(taken: Taken) -> Shape:
    return taken.label, tuple(term.sort for term in taken.terms)


def unknown(m: Machine, kind: FiniteType, name: str) -> Any:
    """A value of new symbols, which are named after it.

    Values of one name share symbols only if they have one type, because axioms about a symbol come from the type.
    """
    return Unknown(m, name, (domain_of(m, kind),)).of(kind)
