"""Counts the values of a finite type as a power of ten, because the exact count may be too large to store."""

from __future__ import annotations

from math import inf, isinf, lgamma, log, log10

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

LARGEST = 300.0
"""Powers of ten beyond which a float has no room."""


def magnitude(kind: FiniteType) -> float:
    """The logarithm to base 10 of the number of values of a type; infinite where there is no bound or no room."""
    match kind:
        case IntType(low=low, high=high):
            return inf if low is None or high is None else _log(high - low + 1)
        case RecordType(fields=fields):
            return sum(magnitude(each) for _, each in fields)
        case TupleType(items=items):
            return sum(map(magnitude, items))
        case UnionType(options=options):
            sizes = [magnitude(option) for option in options]
            most = max(sizes, default=-inf)
            return most if isinf(most) else most + log10(sum(10 ** (size - most) for size in sizes))
        case MapType(key=key, value=value):
            return _times(_number(key), magnitude(value))
        case SeqType(item=item, limit=limit):
            return inf if limit is None else _times(limit, max(magnitude(item), 0.0))
        case SetType(item=item, capacity=capacity):
            every = _times(_number(item), log10(2))
            return every if capacity is None else min(every, _choices(magnitude(item), capacity))
        case BagType(item=item, capacity=capacity, max_count=most_of_each):
            every = inf if most_of_each is None else _times(_number(item), log10(most_of_each + 1))
            return every if capacity is None else min(every, _choices(magnitude(item), capacity))
        case _:
            return _log(kind.count())


def _log(number: int) -> float:
    return log10(number) if number > 0 else -inf


def _number(kind: FiniteType) -> float:
    size = magnitude(kind)
    return inf if size > LARGEST else 10.0**size


def _times(number: float, size: float) -> float:
    return 0.0 if number == 0 or size == 0 else number * size


def _choices(kinds: float, most: int) -> float:
    """How many ways there are to take at most so many of 10 ** `kinds` things, of each as often as one likes."""
    if kinds > 15:
        return most * kinds - lgamma(most + 1) / log(10)
    number = 10.0**kinds
    return (lgamma(number + most + 1) - lgamma(number + 1) - lgamma(most + 1)) / log(10)
