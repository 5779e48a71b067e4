"""The symbols that stand for parts of a model of any size, and the axioms about them.

The rule that all of soundness rests on: *every finite instance satisfies every axiom*, where

- a sort is the set of its members, of any number but none;
- integers are the integers, `LESS_EQUAL` is their order, and a numeral is its number;
- a quorum is one of the smallest majorities of the members of a sort, or a set of as many as a constant says;
- a constant of the model is its value.

Axioms may be left out freely, and none is added that does not hold of every instance.  So what the axioms refute
cannot be in any instance.  That they have no model says something, that they have one says nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from itertools import combinations, pairwise
from typing import Any

from attrs import define, field

from checker.proofs.first_order.logic import (
    Apply,
    Formula,
    Sort,
    Symbol,
    Term,
    Variable,
    conj,
    disj,
    exists,
    forall,
    fresh,
    holds,
    implies,
    neg,
    same,
    symbols,
)
from checker.proofs.first_order.quorum_sizes import Quorums, QuorumSizes

INTEGER = Sort("Integer", int)
"""The integers.  Formulas know no more of them than their order, and which number follows another."""

LESS_EQUAL = Symbol("le", (INTEGER, INTEGER), None)

NEXT = Symbol("next", (INTEGER,), INTEGER)
"""The number after another."""

PRIOR = Symbol("prior", (INTEGER,), INTEGER)
"""The number before another."""


def at_most(left: Term, right: Term) -> Formula:
    """Whether one integer is less than another, or equal."""
    return holds(LESS_EQUAL, left, right)


@define
class Signature:
    """The symbols of one model, with what is known of each."""

    numerals: dict[Symbol, int] = field(factory=dict)
    quorums: dict[Symbol, Quorums] = field(factory=dict)
    """For each relation between members and quorums, which quorums they are."""
    quorum_sizes: QuorumSizes = field(factory=QuorumSizes)
    counted: dict[Any, str] = field(factory=dict)
    """For the class of each sort, the constant that is its size."""
    known: dict[Symbol, list[Formula]] = field(factory=dict)
    """Axioms about a symbol: what its type says, or what defines it."""
    definitions: dict[Symbol, tuple[tuple[Variable, ...], Formula]] = field(factory=dict)
    """What defines a symbol, said of these variables as its arguments."""

    def numeral(self, number: int) -> Term:
        """A known number."""
        symbol = Symbol(str(number), (), INTEGER)
        self.numerals[symbol] = number
        return Apply(symbol)

    def quorum(self, members: Sort, size: str = "") -> tuple[Sort, Symbol]:
        """The sort of the quorums of a sort, and the relation between a member and a quorum that it is in.

        Quorums are the smallest majorities, or the sets of as many members as the constant `size` says.
        """
        quorums = Sort(f"Quorum.{size or members.name}", (members.of, size))
        within = Symbol(f"in.{quorums.name}", (members, quorums), None)
        self.quorums[within] = Quorums(self.counted.get(members.of, members.name), size)
        return quorums, within

    def learn(self, symbol: Symbol, axiom: Formula) -> None:
        """Add an axiom that holds of a symbol in every finite instance."""
        self.known.setdefault(symbol, []).append(axiom)

    def define(self, symbol: Symbol, variables: Iterable[Variable], definition: Formula) -> None:
        """Say what a symbol is, with variables as its arguments; there is such a thing in every finite instance."""
        self.definitions[symbol] = tuple(variables), definition
        self.learn(symbol, forall(variables, definition))

    def axioms(self, formulas: Iterable[Formula]) -> list[Formula]:
        """What is known of the symbols in some formulas, and of the symbols in that."""
        used: dict[Symbol, None] = {}
        found: list[Formula] = []
        waiting = list(formulas)
        while waiting:
            new = [one for one in symbols(waiting) if one not in used]
            if any(INTEGER in (*one.arguments, one.result) for one in new) and LESS_EQUAL not in used:
                new = [LESS_EQUAL, *(one for one in new if one != LESS_EQUAL)]
            used.update(dict.fromkeys(new))
            waiting = [axiom for one in new for axiom in self._about(one)]
            found += waiting
        quorums = [one for one in used if one in self.quorums]
        found += [
            self._meeting(one, other)
            for one, other in combinations(quorums, 2)
            if one.arguments[0] == other.arguments[0]
            and self.quorum_sizes.meet(self.quorums[one], self.quorums[other])
        ]
        return found + self._between(one for one in used if one in self.numerals)

    def _about(self, symbol: Symbol) -> list[Formula]:
        if symbol in self.quorums:
            return self._quorum(symbol)
        return _INTEGERS[symbol]() if symbol in _INTEGERS else self.known.get(symbol, [])

    def _quorum(self, within: Symbol) -> list[Formula]:
        """What is known of one kind of quorum: whether any two meet, and how many members each has at least."""
        kind = self.quorums[within]
        meet, least = self.quorum_sizes.meet(kind, kind), self.quorum_sizes.least(kind)
        found = [self._meeting(within, within)] if meet else []
        return [*found, *([self._members(within, least)] if least > meet else [])]

    def _meeting(self, within: Symbol, other: Symbol) -> Formula:
        """Any two quorums have a member in common: that their sizes add up to more than there are members is known."""
        members, quorums = within.arguments
        member, one, two = fresh(members), fresh(quorums), fresh(other.arguments[1])
        return forall(
            (one, two), exists((member,), conj((holds(within, member, one), holds(other, member, two))))
        )

    def _members(self, within: Symbol, number: int) -> Formula:
        """Each quorum has so many different members: that its size is at least that is known."""
        members, quorums = within.arguments
        quorum, some = fresh(quorums), [fresh(members) for _ in range(number)]
        apart = [neg(same(one, other)) for one, other in combinations(some, 2)]
        return forall((quorum,), exists(some, conj([*(holds(within, one, quorum) for one in some), *apart])))

    def _between(self, used: Iterable[Symbol]) -> list[Formula]:
        """The order of numerals, and that nothing lies between two that follow each other."""
        found = []
        number = fresh(INTEGER)
        for low, high in pairwise(sorted(used, key=self.numerals.__getitem__)):
            left, right = Apply(low), Apply(high)
            found.append(neg(at_most(right, left)))
            if self.numerals[high] == self.numerals[low] + 1:
                found.append(forall((number,), disj((at_most(number, left), at_most(right, number)))))
        return found


@cache
def _order() -> list[Formula]:
    """A total order."""
    x, y, z = (fresh(INTEGER) for _ in range(3))
    return [
        forall((x,), at_most(x, x)),
        forall((x, y), disj((at_most(x, y), at_most(y, x)))),
        forall((x, y), disj((neg(at_most(x, y)), neg(at_most(y, x)), same(x, y)))),
        forall((x, y, z), disj((neg(at_most(x, y)), neg(at_most(y, z)), at_most(x, z)))),
    ]


def _next() -> list[Formula]:
    """The next number is greater, and nothing lies between."""
    x, y = fresh(INTEGER), fresh(INTEGER)
    after = Apply(NEXT, (x,))
    return [
        forall((x,), neg(at_most(after, x))),
        forall((x, y), disj((at_most(y, x), at_most(after, y)))),
    ]


def _prior() -> list[Formula]:
    """The number before is less, and nothing lies between."""
    x, y = fresh(INTEGER), fresh(INTEGER)
    before = Apply(PRIOR, (x,))
    return [
        forall((x,), neg(at_most(x, before))),
        forall((x, y), implies(neg(at_most(y, before)), at_most(x, y))),
    ]


_INTEGERS: dict[Symbol, Callable[[], list[Formula]]] = {LESS_EQUAL: _order, NEXT: _next, PRIOR: _prior}
