"""Options for storing a search's states on disk or on a Ray cluster. Does not import the native engine."""

from pathlib import Path
from typing import Any

from attrs import Factory, frozen

PARTS = 64
"""Default number of partitions of the state space. Each partition must fit in memory."""


@frozen
class DiskOptions:
    """Options for a disk-backed search: the folder for its states and the maximum disk usage in bytes.

    `resume` continues the search that was suspended in the folder. The files of a finished search are deleted
    unless `keep` is true. `parts` is the number of partitions. `arguments` are saved so that a later command
    can resume the search without repeating them.
    """

    folder: Path
    limit_bytes: int | None = None
    resume: bool = False
    keep: bool = False
    parts: int = PARTS
    arguments: dict[str, Any] = Factory(dict)


@frozen
class RayOptions:
    """Options for a distributed search. `address` is that of a Ray cluster, or "local" for this machine only.

    `workers` is the number of processes that hold states, by default one on each machine.
    """

    address: str
    workers: int | None = None
