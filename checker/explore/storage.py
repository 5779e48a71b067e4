"""Options that say where a search keeps its states: on disk or on a Ray cluster.  Does not load the native engine."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from attrs import Factory, frozen

PARTS = 64
"""Into so many parts states are divided: one of them has to fit into memory."""


@frozen
class DiskOptions:
    """A folder for the states of a search, and how many bytes of the disk they may take.

    With `resume` the search that was set aside there goes on.  The files of a search that has a result are removed,
    unless they are to be kept.  `arguments` are saved so that a later command can resume the search without them.
    """

    folder: Path
    limit_bytes: int | None = None
    resume: bool = False
    keep: bool = False
    parts: int = PARTS
    arguments: dict[str, Any] = Factory(dict)


@frozen(init=False)
class RayOptions:
    """A cluster of Ray that searches together, by its address; "local" is one of this machine alone.

    `workers` is the number of processes that hold states, by default one on each machine. `keepers` is an alias.
    """

    address: str
    workers: int | None

    def __init__(self, address: str, workers: int | None = None, *, keepers: int | None = None) -> None:
        self.__attrs_init__(address, workers if keepers is None else keepers)

    @property
    def keepers(self) -> int | None:
        """An alias of `workers`."""
        return self.workers
