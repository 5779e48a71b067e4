"""The types and the state of the replicated counter, which the model (`specs.counters.replicated_cas_counter`) and its lemmas share."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, ClassVar

from checker.lang import (
    Between,
    Map,
    Sort,
    frozen,
)
from specs.counters.linearizable import Client, Way


class Acceptor(Sort, label="a"):
    """Keeps a copy of the register."""


class Phase(Enum):
    """What a client is doing."""

    IDLE = "idle"
    PREPARING = "preparing"
    ACCEPTING = "accepting"
    RETURNED = "returned"


Ballot = Annotated[int, Between(0, "max_ballot")]
Value = Annotated[int, Between(0, "max_ballot")]  # as no ballot adds more than one


@frozen
class Register:
    """The count, and what each client that was counted is told; 0 for the others."""

    shown_as: ClassVar[str] = "{value} with {told}"
    value: Value
    told: Map[Client, Value]


@frozen
class Vote:
    """What an acceptor has accepted in a ballot; in ballot 0, what was there from the beginning."""

    ballot: Ballot
    register: Register


@frozen
class Copy:
    """An acceptor: below which ballot it takes part in none, and its last vote."""

    promised: Ballot
    vote: Vote


@frozen
class Local:
    """A client: its ballot, who has answered in this phase, and the highest vote among the promises."""

    phase: Phase
    ballot: Ballot
    heard: frozenset[Acceptor]
    best: Vote


@frozen
class State:
    """The acceptors, the clients, all proposals ever made, and what properties see."""

    copies: Map[Acceptor, Copy]
    down: frozenset[Acceptor]
    clients: Map[Client, Local]
    started: frozenset[Ballot]
    proposals: Map[Ballot, Register | None]
    ways: frozenset[Way[Value]]  # all ways in which the calls and returns so far can be explained
