"""Traces that do not depend on the bytes of messages: following them, shortening them, and their files."""

from __future__ import annotations

import json
import operator
from collections.abc import Collection, Iterable, Sequence
from enum import StrEnum
from typing import Any

from attrs import asdict, evolve, field, frozen, validators

from checker.files.text import read_text
from checker.implementations.bounds import UNBOUNDED
from checker.implementations.interface import Event, Network, Receive, Request, Restart, Timeout
from checker.implementations.model import Connection, Message, State, System, Trigger, build_model, index_of
from checker.implementations.table import Row, Start
from checker.lang import Packet
from checker.lang.errors import CallError
from checker.lang.world import Outgoing
from specs.consensus.raft import Node

SCHEMA = "quorate.implementation-trace/1"

_NUMBER = validators.and_(validators.instance_of(int), validators.ge(0))


class Action(StrEnum):
    """What happens in a step."""

    START = "start"
    DELIVER = "deliver"
    TIMEOUT = "timeout"
    REQUEST = "request"
    RESTART = "restart"
    RESET = "reset"


def _as_pairs(pairs: Iterable[Sequence[int]]) -> tuple[tuple[int, int], ...]:
    return tuple((operator.index(to), operator.index(position)) for to, position in pairs)


@frozen
class Step:
    """One step at `node`.

    `peer` is the sender of a delivery, or the other end of a reset. `position` counts the older messages on the
    link. `name` is that of a timer or an operation, and `retry` the id of a repeated request. Each pair in `lost`
    names a receiver, and the position among the messages that this step sends to it.
    """

    action: Action = field(converter=Action)
    node: int = field(validator=_NUMBER)
    peer: int | None = field(default=None, validator=validators.optional(_NUMBER))
    position: int = field(default=0, validator=_NUMBER)
    name: str = field(default="", validator=validators.instance_of(str))
    retry: int | None = field(default=None, validator=validators.optional(_NUMBER))
    lost: tuple[tuple[int, int], ...] = field(default=(), converter=_as_pairs)

    def __attrs_post_init__(self) -> None:
        if self.action in (Action.DELIVER, Action.RESET) and self.peer is None:
            raise ValueError(f"the action '{self.action}' needs a 'peer'")

    def __str__(self) -> str:
        node, peer = Node(self.node + 1), Node((self.peer or 0) + 1)
        return {
            Action.DELIVER: f"{node} receives a message from {peer}",
            Action.TIMEOUT: f"the timer `{self.name}` fires at {node}",
            Action.REQUEST: f"{node} accepts the request `{self.name}`",
            Action.RESET: f"the connection between {node} and {peer} resets",
        }.get(self.action, f"{node} {self.action}s")


@frozen
class Taken:
    """A step that was taken: the model's action with its arguments, the state after it, and the node's row."""

    step: Step
    action: str
    arguments: dict[str, Any]
    state: State
    event: Event | Start | None = None
    row: Row | None = None


class Player:
    """Follows one trace through the model of a system, without bounds."""

    def __init__(self, system: System) -> None:
        self.system = system
        self.model = build_model(system, UNBOUNDED)
        self.initial = self.model.boots(frozenset())
        self.rewind()

    def rewind(self) -> None:
        """Go back to the initial state."""
        self.state = self.initial
        self.taken: list[Taken] = []
        self._by_age: list[Packet[Node, Message]] = []  # for an unordered network, whose state has no order

    @property
    def steps(self) -> list[Step]:
        """The trace so far."""
        return [each.step for each in self.taken]

    @property
    def violations(self) -> tuple[str, ...]:
        """The properties that the current state violates."""
        return self.model.find_violations(self.state)

    def local(self, node: int) -> int:
        """Return the current local state of a node."""
        return self.state.nodes[Node(node + 1)].id

    def list_link(self, sender: int, receiver: int) -> list[Message]:
        """Return the messages on a link, oldest first."""
        link = Node(sender + 1), Node(receiver + 1)
        if self.model.fifo:
            return list(self.state.links[link])
        return [packet.message for packet in self._by_age if (packet.sender, packet.to) == link]

    def play(self, steps: Iterable[Step]) -> Step | None:
        """Take steps until a property is violated. Return the first step that is not possible, if any."""
        for step in steps:
            if self.violations:
                break
            if not self.take(step):
                return step
        return None

    def take(self, step: Step) -> bool:
        """Take a step. Returns False, and changes nothing, if it is not possible."""
        node = Node(step.node + 1)
        if step.action is Action.RESET:
            assert step.peer is not None
            connection = Connection(*sorted((node, Node(step.peer + 1)), key=index_of))
            if connection not in self.model.busy_connections(self.state):
                return False
            self.state = self.model.reset(self.state, connection.low, connection.high)
            self.taken.append(Taken(step, "connection_resets", {"connection": connection}, self.state))
            return True
        cause = self._find_packet(step) if step.action is Action.DELIVER else self._find_trigger(step)
        if cause is None:
            return False
        event = self.system.events.values[cause.event if isinstance(cause, Trigger) else cause.message.id]
        row = self.system.table.step(self.local(step.node), event)
        lost = self._resolve_losses(step, row)
        if isinstance(cause, Trigger):
            action, name, after = "node_acts", "trigger", self.model.node_acts(self.state, cause, lost)
        else:
            action, name, after = (
                "network_delivers",
                "packet",
                self.model.network_delivers(self.state, cause, lost),
            )
        if after is None:
            return False
        if not self.model.fifo:
            self._update_ages(cause, node, row, lost)
        self.state = after
        self.taken.append(Taken(step, action, {name: cause, "lost": lost}, after, event, row))
        return True

    def describe(self, node: int, event: Event | Start, lost: Collection[int] = ()) -> Step:
        """Return the step that gives an event to a node now. `lost` holds indices into what the node then sends."""
        peers = [to for to, _ in self.system.table.step(self.local(node), event).sends]
        step = Step(
            Action.START, node, lost=[(peers[index], peers[:index].count(peers[index])) for index in lost]
        )
        match event:
            case Receive(sender):
                position = self.list_link(sender, node).index(Message(self.system.events.number(event)))
                return evolve(step, action=Action.DELIVER, peer=sender, position=position)
            case Timeout(timer):
                return evolve(step, action=Action.TIMEOUT, name=timer)
            case Request(id, operation):
                return evolve(step, action=Action.REQUEST, name=operation, retry=self._as_retry(id))
            case Restart():
                return evolve(step, action=Action.RESTART)
        return step

    def _as_retry(self, id: int) -> int | None:
        return id if id <= len(self.system.usages.values[self.state.history.usage].issued) else None

    def _find_packet(self, step: Step) -> Packet[Node, Message] | None:
        assert step.peer is not None
        link = self.list_link(step.peer, step.node)
        if step.position >= len(link):
            return None
        packet = Packet(Node(step.peer + 1), Node(step.node + 1), link[step.position])
        return packet if packet in self.model.arrivals(self.state) else None

    def _find_trigger(self, step: Step) -> Trigger | None:
        system = self.system
        for offer in system.list_offers(self.local(step.node)):
            if offer.name != step.name:
                continue
            for number, usage in system.admit(UNBOUNDED, self.state.history.usage, offer):
                event = system.events.values[number]
                retry = self._as_retry(event.id) if isinstance(event, Request) else None
                if (_ACTIONS[type(event)], retry) == (step.action, step.retry):
                    return Trigger(Node(step.node + 1), number, usage)
        return None

    def _resolve_losses(self, step: Step, row: Row) -> frozenset[Outgoing[Node]]:
        peers = [to for to, _ in row.sends]
        return frozenset(
            Outgoing(Node(step.node + 1), index, Node(to + 1))
            for index, to in enumerate(peers)
            if (to, peers[:index].count(to)) in step.lost
        )

    def _update_ages(self, cause: Any, node: Node, row: Row, lost: frozenset[Outgoing[Node]]) -> None:
        if isinstance(cause, Packet):
            self._by_age.remove(cause)
        for index, (to, message) in enumerate(row.sends):
            if Outgoing(node, index, Node(to + 1)) not in lost:
                number = self.system.events.number(Receive(index_of(node), message))
                self._by_age.append(Packet(node, Node(to + 1), Message(number)))


_ACTIONS = {Start: Action.START, Timeout: Action.TIMEOUT, Request: Action.REQUEST, Restart: Action.RESTART}


def shorten(system: System, steps: Sequence[Step], name: str) -> list[Step]:
    """Return a trace that still violates a property, after dropping every step that it can do without."""
    player = Player(system)

    def attempt(candidate: Iterable[Step]) -> list[Step] | None:
        player.rewind()
        for step in candidate:
            # A step that depended on a dropped one is skipped.
            if player.take(step) and player.violations:
                return player.steps if name in player.violations else None
        return None

    best, previous = list(steps), len(steps) + 1
    while len(best) < previous:
        previous = len(best)
        for width in (8, 4, 2, 1):
            for start in range(len(best) - width, -1, -1):
                best = attempt(best[:start] + best[start + width :]) or best
    return best


# -- files --


@frozen
class SavedTrace:
    """A counterexample, with what is needed to follow it in another version of the implementation."""

    implementation: str = field(validator=validators.instance_of(str))
    property: str = field(validator=validators.instance_of(str))
    nodes: int = field(validator=[validators.instance_of(int), validators.ge(1)])
    network: Network = field(converter=Network)
    options: dict[str, Any] = field(validator=validators.instance_of(dict))
    steps: tuple[Step, ...] = field()

    @steps.validator
    def _require_known_nodes(self, _: object, steps: tuple[Step, ...]) -> None:
        if any(max(step.node, step.peer or 0) >= self.nodes for step in steps):
            raise ValueError(f"a step names a node beyond the {self.nodes} of the trace")


def format_saved_trace(trace: SavedTrace) -> str:
    """Return the text of a trace file, with one step on each line."""
    head = {"schema": SCHEMA, **asdict(trace, filter=lambda attribute, _: attribute.name != "steps")}
    lines = [f"  {json.dumps(key)}: {json.dumps(value)},\n" for key, value in head.items()]
    steps = (asdict(step, filter=lambda attribute, value: value != attribute.default) for step in trace.steps)
    return (
        "{\n"
        + "".join(lines)
        + '  "steps": [\n'
        + ",\n".join(f"    {json.dumps(s)}" for s in steps)
        + "\n  ]\n}\n"
    )


def read_saved_trace(file: str) -> SavedTrace:
    """Read a trace file. Raises CallError if it is not one."""
    instead = "Give a file that `quorate test --save FILE` wrote."
    text = read_text(file, "replay/no-file", instead)
    try:
        data = json.loads(text)
        if not isinstance(data, dict) or data.get("schema") != SCHEMA:
            raise ValueError(f'its "schema" is not "{SCHEMA}"')
        head = {key: data[key] for key in ("implementation", "property", "nodes", "network", "options")}
        return SavedTrace(**head, steps=tuple(Step(**step) for step in data["steps"]))
    except (KeyError, TypeError, ValueError, RecursionError) as error:
        reason = f"the key {error} is missing" if isinstance(error, KeyError) else str(error.args[0])
        raise CallError(
            "test/trace-file", f"`{file}` is not a trace of an implementation: {reason:.200}", instead=instead
        ) from error
