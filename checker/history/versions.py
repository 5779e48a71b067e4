"""Tracks increasing numbers that may be unknown: versions of keys, and fencing tokens.

Where an answer is missing, or leaves the number out, it is not known.  Then a state holds the least that it can be, and
those that it is known not to be.
"""

from __future__ import annotations

from collections.abc import Hashable
from math import inf

from attrs import frozen


@frozen(cache_hash=True)
class Since:
    """A number that is not known: at least so much, none of some, and less than another one.

    All that have the same `shared` are the same number, as the versions of all that one transaction wrote.
    """

    least: int
    without: frozenset[int] = frozenset()
    below: float = inf
    shared: Hashable = None


Version = int | Since


def may_be(version: Version, number: int) -> bool:
    """Whether a version can be this one."""
    if isinstance(version, int):
        return version == number
    return version.least <= number < version.below and number not in version.without


def beyond(version: Version) -> int:
    """The least that the next one can be."""
    return lowest(version) + 1


def lowest(version: Version) -> int:
    """The least that a version can be."""
    if isinstance(version, int):
        return version
    least = version.least
    while least in version.without:
        least += 1
    return least
