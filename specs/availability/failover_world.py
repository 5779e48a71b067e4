"""The types and the state of failover, which the model (`specs.availability.failover`) and its lemmas share."""

from __future__ import annotations

from typing import Annotated

from checker.lang import (
    Between,
    Map,
    MaxLen,
    Sort,
    frozen,
)


class Replica(Sort, label="r"):
    """Keeps a copy of the log."""


class Write(Sort, label="w"):
    """What a client wants to be kept."""


Epoch = Annotated[int, Between(1, "replicas")]
Log = Annotated[tuple[Write, ...], MaxLen("writes")]
Ticks = Annotated[int, Between(0, "patience")]


@frozen
class Configuration:
    """The primary and the members of an epoch.  The members are the primary and its backups."""

    primary: Replica
    members: frozenset[Replica]


@frozen
class Append:
    """From the primary of an epoch to its backups: this is the log."""

    epoch: Epoch
    log: Log


@frozen
class Stored:
    """From a backup to the primary of an epoch: I have so much of your log."""

    epoch: Epoch
    backup: Replica
    length: Annotated[int, Between(0, "writes")]


Message = Append | Stored


@frozen
class Local:
    """A replica: the epoch that it has reached, 0 for none, and its log."""

    epoch: Annotated[int, Between(0, "replicas")]
    log: Log


@frozen
class State:
    """The service, the replicas, the network, and what clients know."""

    configurations: Annotated[tuple[Configuration, ...], MaxLen("replicas")]  # of epochs 1, 2, ...
    silent: frozenset[Replica]  # whom the service does not hear any more
    missed: Map[Replica, Ticks]  # for how many ticks
    local: Map[Replica, Local]
    sent: frozenset[Message]  # every message ever sent
    acknowledged: Log  # what clients were told is there, by acknowledgements and reads
