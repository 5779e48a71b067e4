"""The interface through which the leader of a distributed search calls the workers that hold the states.

`ray_pool` runs each worker in a process of its own, on one machine or on many.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol


class WorkerLost(Exception):
    """A worker has died, and the states that it kept; `where` is its machine."""

    def __init__(self, where: str) -> None:
        super().__init__(where)
        self.where = where


class WorkerPool(Protocol):
    """The workers of one search."""

    @property
    def ready(self) -> bool:
        """Whether all of them have begun, and can say how far they are."""

    def call(self, method: str, arguments: Sequence[tuple[Any, ...]], **options: Any) -> list[Any]:
        """Call a method of every worker, each with its own arguments; WorkerLost if one has died."""

    def batches(self) -> list[list[Any]]:
        """What every worker has found for the others: for each of them the arguments that it is to take in."""

    def close(self) -> None:
        """End all workers."""
