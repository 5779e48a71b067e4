"""Create a fresh symbolic value of a type, with the condition under which its variables encode a valid value.

A set or bag over a small universe is encoded per possible member. Over a larger universe it has one symbolic
slot per unit of capacity. Variables are named after the component that they encode, which makes exported
formulas readable.
"""

from __future__ import annotations

from enum import Enum
from typing import Any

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
    UnionType,
)
from checker.proofs.symbolic import integers
from checker.proofs.symbolic.circuit import FALSE, TRUE, Circuit, Lit, TooLarge
from checker.proofs.symbolic.comparing import equal
from checker.proofs.symbolic.lifting import countable, members
from checker.proofs.symbolic.values import (
    BagOf,
    Cases,
    Number,
    Product,
    Seq,
    SetOf,
    Table,
    Truth,
    Union,
    Value,
)

UNIVERSE = 1024
"""Maximum size of an item type for which a set has one variable per possible member; a quarter of this for bags."""

SPARSE = 64
"""A set uses symbolic slots if its item type has more than this many values per slot."""

KEYS = 4096
"""Maximum number of keys in a map."""


def fresh(c: Circuit, kind: FiniteType, name: str) -> tuple[Value, Lit]:
    """Return an unconstrained value of a type and its validity condition. `name` prefixes the names of its
    variables.
    """
    match kind:
        case BoolType():
            return Truth(c.variable(name)), TRUE
        case IntType():
            return _fresh_integer(c, kind, name)
        case EnumType() | SortType() | NoneType():
            return one_of(c, list(kind.members()), name)
        case RecordType():
            return _fresh_product(c, [(part, f"{name}.{field}") for field, part in kind.fields])
        case TupleType():
            return _fresh_product(c, [(part, f"{name}[{at}]") for at, part in enumerate(kind.items)])
        case UnionType():
            return _fresh_union(c, kind, name)
        case SeqType():
            return _fresh_sequence(c, kind, name)
        case MapType():
            return _fresh_map(c, kind, name)
        case SetType():
            return _fresh_set(c, kind, name)
        case BagType():
            return _fresh_bag(c, kind, name)


def one_of(c: Circuit, values: list[Any], name: str) -> tuple[Cases, Lit]:
    """Return a fresh choice among concrete values, and the condition that exactly one is chosen."""
    if not values:
        return Cases({}), FALSE
    if len(values) == 1:
        return Cases({values[0]: TRUE}), TRUE
    if len(values) == 2:
        lit = c.variable(f"{name} = {shown(values[1])}")
        return Cases({values[0]: -lit, values[1]: lit}), TRUE
    lits = {value: c.variable(f"{name} = {shown(value)}") for value in values}
    return Cases(lits), c.exactly_one(lits.values())


def shown(value: Any) -> str:
    """Format a value for use in a variable name."""
    return value.name if isinstance(value, Enum) else str(value)


def _fresh_integer(c: Circuit, kind: IntType, name: str) -> tuple[Value, Lit]:
    if kind.low is None or kind.high is None:
        raise TooLarge(f"{name} is an integer without bounds")
    return integers.fresh(c, kind.low, kind.high, name)


def _fresh_product(c: Circuit, parts: list[tuple[FiniteType, str]]) -> tuple[Value, Lit]:
    components = [fresh(c, part, name) for part, name in parts]
    return Product(tuple(value for value, _ in components)), c.all(valid for _, valid in components)


def _fresh_union(c: Circuit, kind: UnionType, name: str) -> tuple[Value, Lit]:
    tag, valid = one_of(c, list(range(len(kind.options))), f"{name} kind")
    options, conditions = [], [valid]
    for place, option in enumerate(kind.options):
        value, option_valid = fresh(c, option, name if len(kind.options) == 1 else f"{name}({option})")
        options.append((tag.cases[place], value))
        conditions.append(c.implies(tag.cases[place], option_valid))
    return Union(tuple(options)), c.all(conditions)


def _fresh_sequence(c: Circuit, kind: SeqType, name: str) -> tuple[Value, Lit]:
    if kind.limit is None:
        raise TooLarge(f"{name} is a sequence without a largest length")
    entries, conditions, previous = [], [], TRUE
    for place in range(kind.limit):
        present = c.variable(f"{name} has [{place}]")
        value, valid = fresh(c, kind.item, f"{name}[{place}]")
        conditions += [c.implies(present, previous), c.implies(present, valid)]
        entries.append((present, value))
        previous = present
    return Seq(tuple(entries), dense=True), c.all(conditions)


def _fresh_map(c: Circuit, kind: MapType, name: str) -> tuple[Value, Lit]:
    if countable(kind.key) > KEYS:
        raise TooLarge(f"{name} has more than {KEYS:,} keys")
    entries = [fresh(c, kind.value, f"{name}[{shown(key)}]") for key in members(kind.key)]
    return Table(tuple(value for value, _ in entries)), c.all(valid for _, valid in entries)


def _fresh_set(c: Circuit, kind: SetType, name: str) -> tuple[Value, Lit]:
    possible = countable(kind.item)
    sparse = kind.capacity is not None and possible > max(UNIVERSE // 4, SPARSE * kind.capacity)
    if possible <= UNIVERSE and not sparse:
        known = {member: c.variable(f"{shown(member)} in {name}") for member in members(kind.item)}
        within_capacity = TRUE
        if kind.capacity is not None and kind.capacity < len(known):
            within_capacity = -c.at_least(kind.capacity + 1, known.values())
        return SetOf(known), within_capacity
    if kind.capacity is None:
        raise TooLarge(f"{name} may have any of {countable(kind.item):,} members, and has no capacity")
    slots, valid = _slots(c, kind.item, kind.capacity, name)
    return SetOf({}, slots), valid


def _slots(c: Circuit, item: FiniteType, count: int, name: str) -> tuple[tuple[tuple[Lit, Value], ...], Lit]:
    """Create `count` symbolic slots, constrained so that the occupied ones come first and are distinct."""
    slots: list[tuple[Lit, Value]] = []
    conditions = []
    for place in range(count):
        present = c.variable(f"{name} has #{place + 1}")
        value, valid = fresh(c, item, f"{name}#{place + 1}")
        conditions.append(c.implies(present, valid))
        if slots:
            conditions.append(c.implies(present, slots[-1][0]))
        conditions += [-c.both(present, equal(c, item, value, other)) for _, other in slots]
        slots.append((present, value))
    return tuple(slots), c.all(conditions)


def _fresh_bag(c: Circuit, kind: BagType, name: str) -> tuple[Value, Lit]:
    limits = [limit for limit in (kind.capacity, kind.max_count) if limit is not None]
    if not limits:
        raise TooLarge(f"{name} is a bag without bounds")
    max_copies = min(limits)
    if countable(kind.item) <= UNIVERSE // 4:
        counts = {
            item: integers.fresh(c, 0, max_copies, f"copies of {shown(item)} in {name}")
            for item in members(kind.item)
        }
        bag = BagOf({item: number for item, (number, _) in counts.items()})
        conditions = [valid for _, valid in counts.values()]
    else:
        if kind.capacity is None:
            raise TooLarge(f"{name} may have any of {countable(kind.item):,} members, and has no capacity")
        slots, valid = _slots(c, kind.item, kind.capacity, name)
        conditions, loose = [valid], []
        for place, (present, value) in enumerate(slots):
            copies, valid = integers.fresh(c, 1, max_copies, f"copies of {name}#{place + 1}")
            conditions.append(c.implies(present, valid))
            loose.append((value, integers.total(c, [(present, copies)])))
        bag = BagOf({}, tuple(loose), tidy=True)
    if kind.capacity is not None:
        copies = integers.total(c, [(TRUE, number) for number in counts_of(bag)])
        conditions.append(integers.between(c, copies, None, kind.capacity))
    return bag, c.all(conditions)


def counts_of(bag: BagOf) -> list[Number]:
    """Return the count of each entry in a bag."""
    return [*bag.known.values(), *(copies for _, copies in bag.loose)]
