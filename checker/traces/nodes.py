"""Checks that the journals of running nodes are a behaviour of their protocol.

Each node is followed by itself: the protocol's own `step` must do upon each event what the log says, timers fire only if
they are set, and a restart finds what was written, after which each instance begins with its start.  Then the logs are put
together: a message is received after it was sent.  That is enough: whatever nodes do in this way, they may do in
`checker.lang.cluster`, where messages are lost, late or repeated, and timers fire at any time.

A crash may lose the last turn: its steps happened, or did not; what the restart finds tells which.  The messages of its early
steps may arrive in either case.  Where a log lacks something the node may have done anything, and have sent anything.  Nothing
here knows how logs are stored.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from typing import Any

from attrs import define, field, fields, frozen

from checker.lang import CancelTimer, NodeProtocol, Receive, Send, SetTimer, Start, Timeout
from checker.lang.journal import Noted, Started, Stepped

Digest = Callable[[Any], Any]
"""What a log has in place of a state."""
Protocol = NodeProtocol[Any, Any, Any, Any, Any, Any]
TIMING = (SetTimer, CancelTimer)


@frozen
class Explained:
    """The logs are a behaviour; of `unseen` messages no log tells that they were sent, as it is not there or lacks something."""

    steps: int
    unseen: int


@frozen
class Unexplained:
    """The protocol does not do what a log says at a place (counted from 0); everything before is explained."""

    node: Any
    place: int
    why: str
    expected: Any = None
    logged: Any = None


def validate(
    protocol: Protocol, logs: Mapping[Any, Sequence[Noted]], digest: Digest = lambda state: state
) -> Explained | Unexplained:
    """Hold the logs of some nodes against their protocol."""
    followed = {}
    for node, log in logs.items():
        follower = Follower(protocol, node, digest)
        wrong = follower.follow(log)
        if wrong is not None:
            return wrong
        followed[node] = follower
    return in_order(followed)


@define
class Follower:
    """Takes the steps of one node again."""

    protocol: Protocol
    me: Any
    digest: Digest
    states: dict[str, Any] = field(factory=dict)
    begun: set[str] = field(factory=set)  # instances that have started since the node has
    timers: set[tuple[str, Any]] = field(factory=set)
    turns: list[list[tuple[int, Stepped]]] = field(factory=list)  # that were written; [] for what is missing
    before: dict[str, Any] = field(factory=dict)  # the states before the last turn
    over: set[str] = field(factory=set)  # instances that the node has forgotten

    def follow(self, log: Sequence[Noted]) -> Unexplained | None:
        """The first thing that the protocol does not do."""
        turn = None
        for place, noted in enumerate(log):
            if isinstance(noted, Started):
                wrong, turn = self._start(place, noted), None
            else:
                if noted.turn != turn:
                    turn, self.before = noted.turn, dict(self.states)
                    self.turns.append([])
                wrong = self._step(place, noted)
            if wrong is not None:
                return wrong
        return None

    def _start(self, place: int, started: Started) -> Unexplained | None:
        """A start finds what was written, with the last turn or without it."""
        if started.missing:
            self.turns.append([])
        elif place:
            with_last, without = self._kept(self.states), self._kept(self.before)
            found = {name: state for name, state in started.states.items() if state != self._fresh()}
            if found not in (with_last, without):
                return Unexplained(
                    self.me, place, "it starts with other states than it had written", with_last, found
                )
            if found != with_last:
                lost = self.turns.pop()
                if left := [(place, noted) for place, noted in lost if noted.early]:
                    self.turns.append(left)  # others may have received these messages
        self.states = dict(started.states)
        self.before = dict(self.states)
        self.over -= self.states.keys()  # a crash has lost the turn in which they were forgotten
        self.begun.clear()
        self.timers.clear()
        return None

    def _kept(self, states: Mapping[str, Any]) -> dict[str, Any]:
        """What stable storage keeps of some states; none is kept of an instance in which nothing durable has changed."""
        kept = {name: self.protocol.recover(self.me, state) for name, state in states.items()}
        return {name: state for name, state in kept.items() if state != self._fresh()}

    def _fresh(self) -> Any:
        return self.protocol.recover(self.me, self.protocol.boot(self.me))

    def _step(self, place: int, noted: Stepped) -> Unexplained | None:
        """The protocol does the same."""
        event, which = noted.event, noted.instance
        if which in self.over:
            return Unexplained(self.me, place, f"it takes a step in {which}, which it has forgotten")
        if which in self.begun and isinstance(event, Start):
            return Unexplained(self.me, place, "an instance starts again, and the node has not")
        if which not in self.begun and not isinstance(event, Start):
            return Unexplained(self.me, place, f"an instance begins with {event} and not with its start")
        self.begun.add(which)
        self.states.setdefault(which, self.protocol.boot(self.me))
        if isinstance(event, Timeout):
            if (which, event.timer) not in self.timers:
                return Unexplained(self.me, place, f"{event.timer} fires, and is not set")
            self.timers.remove((which, event.timer))
        before = self.states[which]
        try:
            step = self.protocol.step(self.me, before, event)
        except (
            Exception
        ) as error:  # the log may hold anything, and a protocol need not stand what no node says
            why = f"the protocol can make nothing of {event} in this state: {type(error).__name__}: {error}"
            return Unexplained(self.me, place, why, None, noted.effects)
        if step is None:
            return Unexplained(
                self.me, place, f"the protocol refuses {event} in this state", None, noted.effects
            )
        self.states[which], effects = step
        if not self._same(which, effects, noted.effects):
            return Unexplained(
                self.me, place, f"the protocol answers {event} otherwise", effects, noted.effects
            )
        if self.digest(self.states[which]) != noted.after:
            return Unexplained(
                self.me,
                place,
                f"{event} leads to another state",
                changed(before, self.states[which]),
                noted.after,
            )
        self.timers = self._timers_after(which, effects)
        self.turns[-1].append((place, noted))
        return self._forget(place, noted.forgotten)

    def _forget(self, place: int, instances: Sequence[str]) -> Unexplained | None:
        """A node may forget instances that wait for nothing, and takes no more steps in them."""
        self.over.update(instances)
        for which in instances:
            if any(waiting == which for waiting, _ in self.timers):
                return Unexplained(self.me, place, f"it forgets {which}, which still waits")
            self.states.pop(which, None)
        return None

    def _same(self, which: str, effects: Sequence[Any], others: Sequence[Any]) -> bool:
        """Whether effects do the same: the same messages and answers in their order, and the same timers are set afterwards."""
        if effects == others:
            return True
        said, theirs = ([one for one in each if not isinstance(one, TIMING)] for each in (effects, others))
        return said == theirs and self._timers_after(which, effects) == self._timers_after(which, others)

    def _timers_after(self, which: str, effects: Iterable[Any]) -> set[tuple[str, Any]]:
        """The timers that are set after some effects.  To set one again, or to cancel one that is not set, changes nothing."""
        timers = set(self.timers)
        for effect in effects:
            if isinstance(effect, SetTimer):
                timers.add((which, effect.timer))
            elif isinstance(effect, CancelTimer):
                timers.discard((which, effect.timer))
        return timers


def changed(before: Any, after: Any) -> dict[str, Any]:
    """The fields in which a state differs from the one before."""
    names = [attribute.name for attribute in fields(type(after))]
    return {name: getattr(after, name) for name in names if getattr(after, name) != getattr(before, name)}


def in_order(followed: Mapping[Any, Follower]) -> Explained | Unexplained:
    """Whether the turns of all nodes have an order in which every message is sent before it is received."""
    left = {node: [*reversed(follower.turns)] for node, follower in followed.items()}
    telling = {*followed}  # nodes whose logs lack nothing so far
    sent: set[tuple[Any, Any, str, Any]] = set()
    steps = unseen = 0
    while any(left.values()):
        ready = [
            node for node, turns in left.items() if turns and missing(node, turns[-1], telling, sent) is None
        ]
        if not ready:
            return never_sent(left, telling, sent)
        for node in ready:
            turn = left[node].pop()
            if not turn:
                telling.discard(node)
            steps += len(turn)
            for _, noted in turn:
                unseen += isinstance(noted.event, Receive) and received(node, noted) not in sent
                sent.update(
                    (node, out.to, noted.instance, out.message)
                    for out in noted.effects
                    if isinstance(out, Send)
                )
    return Explained(steps, unseen)


def received(node: Any, noted: Stepped) -> tuple[Any, Any, str, Any]:
    """The message that a node has received in a step, as its sender has sent it."""
    return noted.event.sender, node, noted.instance, noted.event.message


def missing(
    node: Any, turn: Sequence[tuple[int, Stepped]], telling: Container[Any], sent: Container[Any]
) -> int | None:
    """The place of the first message in a turn that nobody has sent yet."""
    for place, noted in turn:
        if not isinstance(noted.event, Receive) or noted.event.sender not in telling:
            continue
        if received(node, noted) not in sent:
            return place
    return None


def never_sent(left: Mapping[Any, Any], telling: Container[Any], sent: set[Any]) -> Unexplained:
    """Every node waits for a message: the first of one that nobody ever sends, if there is one."""
    later = {
        (node, out.to, noted.instance, out.message)
        for node, turns in left.items()
        for turn in turns
        for _, noted in turn
        for out in noted.effects
        if isinstance(out, Send)
    }
    for known in (sent | later, sent):
        for node, turns in left.items():
            place = missing(node, turns[-1], telling, known) if turns else None
            if place is not None:
                event = dict(turns[-1])[place].event
                return Unexplained(node, place, f"{event} is received, and was not sent before", None, event)
    raise AssertionError("some node waits for a message")
