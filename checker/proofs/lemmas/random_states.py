"""Generate random values of finite types, to sample states that need not be reachable.

Random states separate facts about the protocol from tautologies. A clause that holds in hundreds of them,
although each of its literals often fails, almost certainly holds in all states. The distribution is skewed to
hit corner cases: sets range from empty to full, and some maps have the same value at every key.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

import attrs

from checker.lang.types import (
    BagType,
    FiniteType,
    IntType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)
from checker.lang.values import Bag, Map

MAX_ENUMERATED = 256
"""Sets and bags are drawn from a full enumeration of their item type if it has at most this many values."""

MAX_ITEMS = 3
"""Maximum number of items in a random sequence or bag."""


def random_value(type_: FiniteType, rng: Random) -> Any:
    """Return a random value of a type. Raises OverflowError if the type is unbounded."""
    generator = _GENERATORS.get(type(type_))
    return rng.choice(list(type_.members())) if generator is None else generator(type_, rng)


def _integer(type_: IntType, rng: Random) -> int:
    type_.count()
    assert type_.low is not None
    assert type_.high is not None
    return rng.randint(type_.low, type_.high)


def _record(type_: RecordType, rng: Random) -> Any:
    names = [attribute.alias or attribute.name for attribute in attrs.fields(type_.cls)]
    values = [random_value(part, rng) for _, part in type_.fields]
    return type_.cls(**dict(zip(names, values, strict=True)))


def _union(type_: UnionType, rng: Random) -> Any:
    return random_value(rng.choice([option for option in type_.options if option.count()]), rng)


def _tuple(type_: TupleType, rng: Random) -> tuple[Any, ...]:
    return tuple(random_value(part, rng) for part in type_.items)


def _sequence(type_: SeqType, rng: Random) -> tuple[Any, ...]:
    max_length = MAX_ITEMS if type_.limit is None else min(MAX_ITEMS, type_.limit)
    return tuple(random_value(type_.item, rng) for _ in range(rng.randint(0, max_length)))


def _set(type_: SetType, rng: Random) -> frozenset[Any]:
    return frozenset(_draw_distinct(type_.item, type_.capacity, rng))


def _bag(type_: BagType, rng: Random) -> Bag[Any]:
    max_size = MAX_ITEMS if type_.capacity is None else min(MAX_ITEMS, type_.capacity)
    if type_.max_count is not None:
        return Bag(dict.fromkeys(_draw_distinct(type_.item, max_size, rng)) if type_.max_count else ())
    return Bag(random_value(type_.item, rng) for _ in range(rng.randint(0, max_size)))


def _draw_distinct(item: FiniteType, capacity: int | None, rng: Random) -> list[Any]:
    """Return distinct random values of a type, at most `capacity` of them."""
    if item.count() <= MAX_ENUMERATED:
        density = rng.choice([0.0, 0.15, 0.5, 0.5, 0.85, 1.0])
        drawn = [value for value in item.members() if rng.random() < density]
    else:
        drawn = list({random_value(item, rng): None for _ in range(rng.randint(0, MAX_ITEMS))})
    rng.shuffle(drawn)
    return drawn if capacity is None else drawn[:capacity]


def _map(type_: MapType, rng: Random) -> Map[Any, Any]:
    keys = list(type_.key.members())
    if rng.random() < 0.3:
        return Map.fill(keys, random_value(type_.value, rng))
    return Map({key: random_value(type_.value, rng) for key in keys})


_GENERATORS: dict[type[Any], Callable[..., Any]] = {
    IntType: _integer,
    RecordType: _record,
    UnionType: _union,
    TupleType: _tuple,
    SeqType: _sequence,
    SetType: _set,
    BagType: _bag,
    MapType: _map,
}
"""The generator for each type that is not sampled by enumerating its values."""
