"""Simulates any node protocol without a service: clients send random requests, and nodes follow `step`.

This lets a protocol run before it has a service. The nodes' journals also show whether a variant behaves
differently from the original (`checker.tools.validate.nodes`).
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from random import Random
from typing import Annotated, Any, Never, get_origin

import attrs
from attrs import frozen

from checker.lang import Between, NodeProtocol, Request
from checker.lang.consistency import list_consistency_models
from checker.lang.goals import find_id_field
from checker.lang.hints import all_type_arguments, field_hints
from checker.lang.node_handlers import list_running_classes
from checker.lang.node_steps import find_original
from checker.lang.protocol import C, N, T
from checker.lang.records import evolve
from checker.lang.values import order
from impl.countdowns import TimedNode
from impl.monitoring.logs import null_log
from impl.node import Input, Service
from impl.services.generic.node import InPlaceNode, StepError
from impl.services.generic.types import Types
from impl.simulation.cluster import Cluster, Parts
from impl.storage.archive import Archive
from impl.timers import Delays

TIMEOUT_RANGE = (0.02, 0.2)
"""Range of timeouts in seconds. It is short enough that a timer often beats the message it waits for."""
TIMEOUT_SCALES = (0.2, 1, 1, 5)
"""Scale factors for the timeouts. Each run draws one per timer."""
TICK_S = 0.05
"""The length of a tick, for timers with a duration."""
REQUESTS = (4, 20, 60)
"""The possible numbers of requests in a run."""


MAX_BOUND = 9
"""The bound on terms, log lengths and similar constants."""


def with_large_bounds(cls: type[Any]) -> Any:
    """Instantiate a protocol with larger bounds than a model check uses: each `max_...` constant is raised as
    far as allowed.
    """
    hints = field_hints(cls)
    bounds = {
        name: bound.high
        for name, hint in hints.items()
        if name.startswith("max_") and get_origin(hint) is Annotated
        for bound in hint.__metadata__
        if isinstance(bound, Between) and isinstance(bound.high, int)
    }
    return cls(**{name: min(MAX_BOUND, high) for name, high in bounds.items()})


def with_constants_of(cls: type[Any], other: Any) -> Any:
    """Instantiate the protocol `cls`, copying from `other` the value of every constant that both declare."""
    names = {attribute.name for attribute in attrs.fields(cls)}
    constants = attrs.asdict(other, recurse=False)
    return cls(**{name: value for name, value in constants.items() if name in names})


class NullCaller:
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


class _StrictNode(InPlaceNode):
    """Takes steps as a real node does, but a step that fails ends the run."""

    def _drop_step(self, input_: Input, error: StepError) -> None:
        raise error.__cause__ or error


class ProtocolSubject:
    """Simulates a protocol on its own, without a service on top.

    The simulated disks store all fields, and the protocol's `recover` decides which survive a crash. This is
    needed because a broken protocol may rely on fields that it has not declared durable.
    """

    def __init__(
        self, protocol: NodeProtocol[Any, Any, Any, Any, Any, Any], seeds: Mapping[Any, Any] | None = None
    ) -> None:
        """`seeds` are the states that nodes start in, if not those from `boot`."""
        self.protocol = protocol
        self._seeds = seeds or {}
        kinds = all_type_arguments(type(protocol))
        self.nodes = self._members(kinds[N])
        self._timers = self._members(kinds[T])
        self._commands = self._members(kinds[C])
        self._types = Types(protocol, {}, {})
        is_confined = "start" in vars(protocol)  # a step in place would go around the guard
        self._is_in_place = bool(list_running_classes(type(find_original(protocol)))) and not is_confined

    def _members(self, kind: Any) -> list[Any]:
        """Return all values of a type in a deterministic order, or none if the protocol does not use the type."""
        return [] if kind is Never else sorted(self.protocol.every(kind), key=order)

    def parts(self, me: Any) -> Parts:
        """Build a node without a service."""
        archive = Archive(self.protocol, me, self._types.codec, whole=True)
        node = (
            _StrictNode(self._types, me, null_log, tick_s=TICK_S)
            if self._is_in_place
            else TimedNode(self.protocol, me, TICK_S)
        )
        if me in self._seeds:
            node.states[""] = self._seeds[me]  # until the disk has a later state
        return Parts(node, Service(), archive)

    def pace(self, rng: Random) -> Delays:
        """Draw the timeout ranges, making some timers slow and others fast."""
        return {
            timer: (TIMEOUT_RANGE[0] * scale, TIMEOUT_RANGE[1] * scale)
            for timer, scale in ((timer, rng.choice(TIMEOUT_SCALES)) for timer in self._timers)
        }

    def work(self, rng: Random, seconds: float) -> tuple[ClientRequest, ...]:
        """Draw the requests. In some runs most of them come early."""
        if not self._commands:
            return ()
        skew = rng.choice((1, 4))
        return tuple(
            ClientRequest(
                seconds * rng.random() ** skew,
                rng.randrange(len(self.nodes)),
                self._with_new_id(rng.choice(self._commands), number),
            )
            for number in range(rng.choice(REQUESTS))
        )

    def _with_new_id(self, command: Any, number: int) -> Any:
        """The clients of a spec with a consistency model use each id once."""
        cls = type(self.protocol)
        field = find_id_field(cls, type(command)) if list_consistency_models(cls) else None
        return command if field is None else evolve(command, **{field: number})

    def begin(
        self, cluster: Cluster, work: Sequence[ClientRequest], history: list[dict[str, Any]]
    ) -> Callable[[], bool]:
        """Send the requests at their times. The run ends when its time is over."""
        for request in work:
            input_ = Input("", Request(request.command), NullCaller())
            cluster.scheduler.after(
                request.at, partial(cluster.hosts[self.nodes[request.node]].enqueue, input_)
            )
        return lambda: False
