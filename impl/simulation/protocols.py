"""Any node protocol of the library in simulated time, without a service: clients send requests, and nodes do as `step`
says.

So a protocol can be run before it has a service.  The logs of the nodes also show whether a variant behaves
differently (`checker.traces.nodes`).
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import Annotated, Any, Never, cast, get_origin

import attrs
from attrs import frozen

from checker.lang import Between, NodeProtocol, Request
from checker.lang.hints import field_hints, given_parameters, sort_sizes
from checker.lang.protocol import C, N, T
from checker.lang.values import order
from impl.codec import Codec
from impl.node import Input, Node, Service
from impl.simulation.cluster import Cluster, Parts
from impl.storage.archive import Archive
from impl.timers import Delays

WAITS = (0.02, 0.2)
"""The range of seconds for a timer.  It often fires before the message arrives that it waits for."""
HASTE = (0.2, 1, 1, 5)
"""The factors for these times, one of which is drawn for each timer in a run."""
REQUESTS = (4, 20, 60)
"""The number of requests in a run, one of which is drawn."""


ROOM = 9
"""The limit for terms, logs and the like."""


def roomy(cls: type[Any]) -> Any:
    """A protocol with larger limits than in a search: constants named `max_...` have their largest values."""
    hints = field_hints(cls)
    bounds = {
        name: bound.high
        for name, hint in hints.items()
        if name.startswith("max_") and get_origin(hint) is Annotated
        for bound in hint.__metadata__
        if isinstance(bound, Between) and isinstance(bound.high, int)
    }
    return cls(**{name: min(ROOM, high) for name, high in bounds.items()})


def as_large(cls: type[Any], other: Any) -> Any:
    """A protocol with the constants of another protocol, where both have them."""
    known = {attribute.name for attribute in attrs.fields(cls)}
    given = attrs.asdict(other, recurse=False)
    return cls(**{name: value for name, value in given.items() if name in known})


class Nobody:
    """A client that ignores the answer."""

    def answer(self, answer: Any) -> None:
        """Ignore the answer."""

    def refuse(self, *, done: bool | None) -> None:
        """Ignore the refusal."""


@frozen
class ClientRequest:
    """A client's request to a node."""

    at: float
    node: int
    command: Any


class Bared:
    """A protocol in a simulation.

    Its disks store whole states, and `recover` decides what is left after a crash: a broken protocol may rely on fields that it has
    not declared as durable.
    """

    def __init__(self, protocol: NodeProtocol[Any, Any, Any, Any, Any, Any]) -> None:
        self.protocol = protocol
        kinds = given_parameters(type(protocol))
        self.nodes = self._members(kinds[N])
        self._timers = self._members(kinds[T])
        self._commands = self._members(kinds[C])
        sorts = sort_sizes(type(protocol), attrs.asdict(cast(Any, protocol), recurse=False))
        self._codec = Codec({member: repr(member) for sort in sorts for member in protocol.every(sort)})

    def _members(self, kind: Any) -> list[Any]:
        """All values of a type, in the same order in every run; none if the protocol does not use the type."""
        return [] if kind is Never else sorted(self.protocol.every(kind), key=order)

    def parts(self, me: Any) -> Parts:
        """A node without a service."""
        archive = Archive(self.protocol, me, self._codec, whole=True)
        return Parts(Node(self.protocol, me), Service(), archive)

    def pace(self, chance: Random) -> Delays:
        """Draw a factor for each timer: some are slow, and some are fast."""
        return {
            timer: (WAITS[0] * haste, WAITS[1] * haste)
            for timer, haste in ((timer, chance.choice(HASTE)) for timer in self._timers)
        }

    def work(self, chance: Random, seconds: float) -> tuple[ClientRequest, ...]:
        """Draw requests; in some runs most of them are early."""
        if not self._commands:
            return ()
        early = chance.choice((1, 4))
        return tuple(
            ClientRequest(
                seconds * chance.random() ** early,
                chance.randrange(len(self.nodes)),
                chance.choice(self._commands),
            )
            for _ in range(chance.choice(REQUESTS))
        )

    def begin(
        self, cluster: Cluster, work: Sequence[ClientRequest], history: list[dict[str, Any]]
    ) -> Callable[[], bool]:
        """Send the requests at their times.  The run ends when its time is over."""
        for asked in work:
            input_ = Input("", Request(asked.command), Nobody())
            cluster.clockwork.after(asked.at, partial(cluster.hosts[self.nodes[asked.node]].hear, input_))
        return lambda: False
