"""Rows of the evaluator for quantifiers, comprehensions, aggregates and loops."""

from __future__ import annotations

from collections.abc import Sequence
from typing import cast

from attrs import evolve, frozen

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, For, Qualifier, Where
from checker.lang.types import BagType, MapType, SetType
from checker.proofs.first_order.collections import gathered, ways_of
from checker.proofs.first_order.comparing import chosen, equal
from checker.proofs.first_order.logic import (
    FALSE,
    TRUE,
    Apply,
    Formula,
    Symbol,
    Variable,
    conj,
    disj,
    exists,
    forall,
    implies,
    neg,
    substitute,
)
from checker.proofs.first_order.machine import Environment, Machine, Row, expect
from checker.proofs.first_order.outside import Nowhere, Outside
from checker.proofs.first_order.scalars import less_equal
from checker.proofs.first_order.shapes import every, within
from checker.proofs.first_order.signature import INTEGER
from checker.proofs.first_order.values import Items, Many, Number, Size, Table, Value, Way, known, number


@frozen
class Chosen:
    """One way through qualifiers: for all values of the variables for which the condition holds.

    `told_apart` are the values that tell choices apart; None where a sequence may hold an item twice.
    `ordered` says of each `for` whether it ranges over a sequence of known length.  Then the index tells its choices apart.
    """

    variables: tuple[Variable, ...]
    condition: Formula
    env: Environment
    told_apart: tuple[Value, ...] | None = ()
    ordered: tuple[bool, ...] = ()


def ranging(m: Machine, qualifiers: Sequence[Qualifier], env: Environment) -> list[Chosen]:
    """All ways through qualifiers."""
    ways = [Chosen((), TRUE, env)]
    for qualifier in qualifiers:
        ways = [longer for way in ways for longer in _further(m, qualifier, way) if longer.condition != FALSE]
    if len({way.ordered for way in ways}) > 1:  # an index and an item would be compared as if they were alike
        return [evolve(way, told_apart=None) for way in ways]
    return ways


def _further(m: Machine, qualifier: Qualifier, way: Chosen) -> list[Chosen]:
    if isinstance(qualifier, Where):
        test = m.truth_under(way.condition, qualifier.test, way.env, way.variables)
        return [evolve(way, condition=conj((way.condition, test)))]
    node = qualifier.domain if isinstance(qualifier, For) else qualifier.value
    value = m.under(way.condition, node, way.env, way.variables)
    if value is None:
        return []
    if not isinstance(qualifier, For):
        return [evolve(way, env={**way.env, qualifier.name: value})]
    return [
        Chosen(
            (*way.variables, *item.variables),
            conj((way.condition, item.condition)),
            {**way.env, qualifier.name: item.value},
            _apart(way.told_apart, value, place, item.value),
            (*way.ordered, isinstance(value, Items)),
        )
        for place, item in enumerate(ways_of(m, value))
    ]


def _apart(
    before: tuple[Value, ...] | None, domain: Value, place: int, item: Value
) -> tuple[Value, ...] | None:
    if before is None or (
        isinstance(domain, Many) and domain.counted is not None and domain.counted.ways is not domain.ways
    ):
        return None
    return (*before, number(None, place) if isinstance(domain, Items) else item)


def _quantifier(m: Machine, node: nodes.Quantifier, env: Environment) -> Value:
    found = []
    for way in ranging(m, node.qualifiers, env):
        body = m.truth_under(way.condition, node.body, way.env, way.variables)
        if node.kind == "any":
            found.append(exists(way.variables, conj((way.condition, body))))
        else:
            found.append(forall(way.variables, implies(way.condition, body)))
    return disj(found) if node.kind == "any" else conj(found)


def _comprehension(m: Machine, node: nodes.Comprehension, env: Environment) -> Value:
    if isinstance(node.type, BagType):
        raise Outside("a bag")
    made = _elements(m, node, env)  # once now, for what may be stuck, and again whenever the set is asked for

    def ways() -> list[Way]:
        with m.again():
            return [Way(way.variables, way.condition, element) for way, element in _elements(m, node, env)]

    def choices() -> list[Way]:
        with m.again():
            return [_one_choice(way) for way, _ in _elements(m, node, env)]

    if isinstance(node.type, SetType):
        return gathered(m, ways)
    # The members of a set come in no known order, and two of its ways may lead to the same member.
    certain = all(not way.variables and way.condition == TRUE for way, _ in made)
    if certain and (len(made) < 2 or all(all(way.ordered) for way, _ in made)):
        return Items(tuple(element for _, element in made))
    return gathered(m, ways, counted=gathered(m, choices))


def _elements(m: Machine, node: nodes.Comprehension, env: Environment) -> list[tuple[Chosen, Value]]:
    found = []
    for way in ranging(m, node.qualifiers, env):
        element = m.under(way.condition, node.element, way.env, way.variables)
        if element is not None:
            found.append((way, element))
    return found


def _one_choice(way: Chosen) -> Way:
    """A way to a choice in place of its element, so that equal elements count as often as they come."""
    apart = way.told_apart
    if apart is None:
        raise Outside("counting the items of a sequence that may hold one twice")
    return Way(way.variables, way.condition, apart[0] if len(apart) == 1 else Items(apart))


def _map_comprehension(m: Machine, node: nodes.MapComprehension, env: Environment) -> Value:
    """A map with a value for each key of its type, in any order."""
    kind = cast(MapType, node.type)
    match node.qualifiers, node.key:
        case [For(name=name, domain=domain)], nodes.Local(name=key) if key == name:
            there = m.value(domain, env)
        case _:
            raise Outside(
                "a map whose keys are computed", "Write Map({key: ... for key in self.every(Node)})."
            )
    for way in ways_of(m, there):
        m.fail(exists(way.variables, conj((way.condition, neg(within(m, kind.key, way.value))))))
    for way in every(m, kind.key):
        missing = neg(
            disj(
                exists(w.variables, conj((w.condition, equal(m, w.value, way.value))))
                for w in ways_of(m, there)
            )
        )
        m.fail(exists(way.variables, conj((way.condition, missing))))
        m.under(way.condition, node.value, {**env, name: way.value}, way.variables)

    def at(key: Value) -> Value:
        try:
            with m.again():
                return m.value(node.value, {**env, name: key})
        except Nowhere:  # the caller may be no expression, and have no way to note it
            raise Outside("a map with a value that always raises", at=node.at) from None

    return Table(kind.key, at)


# -- aggregates -----------------------------------------------------------------------------------------


def _aggregate(m: Machine, node: nodes.Aggregate, env: Environment) -> Value:
    if node.which in ("min", "max"):
        return _best(m, node, env)
    if (
        node.body is not None
        and known(m.value(node.body, env) if isinstance(node.body, nodes.Literal) else FALSE) != 1
    ):
        raise Outside("a sum")
    ranging(m, node.qualifiers, env)

    def choices() -> list[Way]:
        with m.again():
            return [_one_choice(way) for way in ranging(m, node.qualifiers, env)]

    return Size(((1, gathered(m, choices)),))


PROBE = Variable("value", INTEGER)


def _best(m: Machine, node: nodes.Aggregate, env: Environment) -> Value:
    """The least or greatest of some numbers: a new symbol, with that as its definition."""
    assert node.body is not None
    some, there = [], []
    for way in ranging(m, node.qualifiers, env):
        value = m.under(way.condition, node.body, way.env, way.variables)
        if not isinstance(value, Number):
            raise Outside(f"the {node.which} of something other than numbers")
        some.append(exists(way.variables, conj((way.condition, equal(m, value, number(PROBE))))))
        there.append(exists(way.variables, way.condition))
    found = number(_extreme_of(m, node.which, disj(some)))
    if node.default is None:
        m.fail(neg(disj(there)))
        return found
    default = m.value(node.default, env)
    return chosen(m, [(disj(there), found), (neg(disj(there)), default)])


def _extreme_of(m: Machine, which: str, some: Formula) -> Apply:
    """The least or greatest number for which a formula holds of `PROBE`, wherever it holds of any."""
    given = sorted(some.free - {PROBE}, key=lambda one: (len(one.name), one.name))
    named = {one: Variable(f"given.{place}", one.sort) for place, one in enumerate(given)}
    definition = substitute(some, named)
    symbol = Symbol(which, tuple(one.sort for one in given), INTEGER, (definition,))
    if symbol not in m.signature.known:
        best = Apply(symbol, tuple(named.values()))
        order = (number(PROBE), number(best)) if which == "max" else (number(best), number(PROBE))
        extreme = forall((PROBE,), implies(definition, less_equal(m, *order)))
        axiom = implies(exists((PROBE,), definition), conj((substitute(definition, {PROBE: best}), extreme)))
        m.signature.define(symbol, tuple(named.values()), axiom)
    return Apply(symbol, tuple(given))


# -- loops ------------------------------------------------------------------------------------------------


def _fold(m: Machine, node: nodes.Fold, env: Environment) -> Value:
    """A loop over items whose number is known, round by round."""
    held: tuple[Value, ...] = tuple(m.value(value, env) for value in node.initial)
    domain = m.value(node.domain, env)
    if not isinstance(domain, Items):
        raise Outside(
            "a loop that assigns, over a collection of any size",
            "Write it with all(...), any(...) or a comprehension.",
        )
    going: Formula = TRUE
    for item in domain.items:
        here = {**env, **dict(zip(node.accumulators, held, strict=True)), node.name: item}
        if node.until is not None:
            going = conj((going, neg(m.truth_under(going, node.until, here))))
        after = m.under(going, node.body, here)
        if after is not None:
            both = zip(expect(Items, after).items, held, strict=True)
            held = tuple(chosen(m, [(going, new), (neg(going), old)]) for new, old in both)
    return Items(held)


RANGING: dict[type[Expr], Row] = {
    nodes.Quantifier: _quantifier,
    nodes.Comprehension: _comprehension,
    nodes.MapComprehension: _map_comprehension,
    nodes.Aggregate: _aggregate,
    nodes.Fold: _fold,
}
