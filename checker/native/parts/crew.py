"""The interface by which the leader of a distributed search calls its keepers, the workers that hold the states.

`LocalCrew` has them in this process, one after the other; `checker.native.parts.ray_crew` has each in a process of its own,
on one machine or on many.  The leader cannot tell them apart.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol

from checker.native.parts.keeper import Job, Keeper


class Lost(Exception):
    """A keeper has died, and the states that it kept; `where` is its machine."""

    def __init__(self, where: str) -> None:
        super().__init__(where)
        self.where = where


class Crew(Protocol):
    """The keepers of one search."""

    @property
    def ready(self) -> bool:
        """Whether all of them have begun, and can say how far they are."""

    def call(self, method: str, arguments: Sequence[tuple[Any, ...]], **options: Any) -> list[Any]:
        """Call a method of every keeper, each with its own arguments; Lost if one has died."""

    def parcels(self) -> list[list[Any]]:
        """What every keeper has found for the others: for each of them the arguments that it is to take in."""

    def close(self) -> None:
        """End all keepers."""


class LocalCrew:
    """Keepers in this process."""

    def __init__(self, job: Job) -> None:
        self._keepers = [Keeper(job, number) for number in range(len(job.groups))]

    @property
    def ready(self) -> bool:
        """See `Crew`."""
        return True

    def call(self, method: str, arguments: Sequence[tuple[Any, ...]], **options: Any) -> list[Any]:
        """See `Crew`."""
        return [
            getattr(keeper, method)(*given, **options)
            for keeper, given in zip(self._keepers, arguments, strict=True)
        ]

    def parcels(self) -> list[list[Any]]:
        """See `Crew`."""
        found = [keeper.collect() for keeper in self._keepers]
        return [list(column) for column in zip(*found, strict=True)]

    def close(self) -> None:
        """See `Crew`."""
        self._keepers = []
