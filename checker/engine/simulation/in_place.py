"""The steps of node classes in CPython, for `network.c`, at tens of thousands a second.

`cluster.ClusterNodes` calls the model's actions, and builds a whole state in each step. Here a step runs one handler on
one node, and a whole state exists only while a property reads it. An invariant is evaluated only if a field that it
mentions has changed. `compiled` is much faster still, but takes seconds to build, and supports less.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import Any, get_args

from checker.engine.network.fields import find_reads
from checker.engine.simulation.cluster import ClusterNodes, SimulatedModel, Taken, Violated, list_in_flight
from checker.engine.simulation.library import MAX_IN_PLACE_NODES, MAX_TIMERS, Outcome, Step, pack_message
from checker.frontend.frozen_cluster import has_standard_environment
from checker.lang import node_runner
from checker.lang.cluster import Cluster
from checker.lang.consistency import DECLARED, list_consistency_models
from checker.lang.errors import SpecError
from checker.lang.hints import type_arguments
from checker.lang.node_class import list_countdowns
from checker.lang.node_handlers import list_running_classes, parts_of
from checker.lang.protocol import Reply, Send, SetTimer, T
from checker.lang.system_cluster import LOSE_DISK
from checker.lang.values import Bag
from checker.lang.world import Packet, SystemWorld
from checker.lang.wrappers import as_written

CRASH_IN_STEP, CRASHES_IN_STEP = "node_crashes_while_sending", 0.1
"""The standard action that needs a whole state, which is slow, and how often it is tried in comparison with a spec's own."""

_NETWORK = frozenset({"in_flight", "links"})
_BOOKKEEPING = _NETWORK | {"timers", "down", "crashes", "requests", "disk_losses"}


def can_run_in_place(model: Any) -> bool:
    """True for node classes in the standard environment, to which the model may have added actions."""
    if not (has_standard_environment(model) and list_running_classes(type(model))):
        return False
    return (
        model.nodes <= MAX_IN_PLACE_NODES
        and len(get_args(type_arguments(type(model), Cluster)[T])) <= MAX_TIMERS
    )


FEW_REQUESTS = 12
"""Invariants take longer as the state grows. So a run with more requests than this evaluates them ever more rarely."""


class Watch:
    """What the runs of an instance must evaluate, and which attributes that code may read."""

    def __init__(self, instance: SimulatedModel) -> None:
        declaration = instance.declaration
        cls: Any = type(declaration.model)
        invariants = [as_written(x.function) for x in instance.properties if x.kind != "step"]
        self.step_properties = [as_written(x.function) for x in instance.properties if x.kind == "step"]
        self.boundary = [as_written(x.function) for x in declaration.boundary]
        self.sees_steps = bool(self.step_properties or self.boundary)
        self.remembers = cls.remember is not Cluster.remember
        self.guards_timers = cls.may_fire is not Cluster.may_fire
        is_long = instance.model.requests > FEW_REQUESTS  # a long history is checked once, at its end
        self.invariants = [
            (_skip_known_histories(holds), frozenset(() if is_long else ["operations"]))
            if hasattr(holds, DECLARED)
            else (holds, frozenset(find_reads(declaration, holds)))
            for holds in invariants
        ]
        self.records = bool(list_consistency_models(cls))
        others = find_reads(declaration, *self.step_properties, *self.boundary, cls.may_fire)
        self.reads = frozenset(others).union(*(reads for _, reads in self.invariants))
        codes = [part.code for part in parts_of(cls)]
        self.timers = sorted(get_args(type_arguments(cls, Cluster)[T]))
        self.bits = {name: 1 << index for index, name in enumerate(self.timers)}
        self.timed = sum({self.bits[name] for code in codes for name in code.__quorate_countdowns__})
        self.sees_network = not _NETWORK.isdisjoint(self.reads)
        self.has_own_actions = any(action.name != CRASH_IN_STEP for action in instance.others)


def _skip_known_histories(holds: Callable[..., bool]) -> Callable[..., bool]:
    """A consistency model reads only the operations, and most of those recur: within a run, and as the start of others."""
    verdicts: dict[Any, bool] = {}

    def check(model: Any, world: Any) -> bool:
        if (verdict := verdicts.get(world.operations)) is None:
            verdict = verdicts[world.operations] = holds(model, world)
        return verdict

    return check


class InPlaceSteps:
    """The functions of `library.Step`, for runs from some `starts`. Most take a node and a number, and return an `Outcome`.

    `packets` has each message at its serial number. `others` has the steps that needed a whole state, by their event.
    """

    _states: list[Any]
    _timers: list[int]
    _down: frozenset[int]
    _crashes: int
    _requests: int
    _replies: frozenset[Any]
    _history: Any
    _disk_losses: int
    _operations: Any

    def __init__(
        self, instance: SimulatedModel, watch: Watch, starts: Sequence[Taken], random: Random
    ) -> None:
        self._instance, self._watch, self.starts, self._random = instance, watch, starts, random
        self._model, self.commands, nodes = instance.model, instance.list_commands(), starts[0].world.nodes
        self._names = list(nodes)
        self._positions = {name: index for index, name in enumerate(self._names)}
        self._slots, self._bookkeeping = nodes.update(self._positions), _BOOKKEEPING & watch.reads
        self._forks: dict[int, dict[str, Any]] = {}
        self._types: dict[type[Any], int] = {}
        self.others: dict[int, Sequence[Taken]] = {}

    def list_functions(self) -> tuple[Callable[[int, int], Any], ...]:
        """Return the functions in the order of their numbers."""
        return tuple(getattr(self, each.name.lower()) for each in Step)

    # -- runs --

    def reset(self, start: int, _: int) -> None:
        """Begin a run."""
        self._first, runners = self.starts[start], self._instance.runners
        world = self._first.world
        assert runners is not None
        self._runners = [runners.find(name, type(state)) for name, state in world.nodes.pairs()]
        self._watched = [
            [name for name in vars(x) if name in self._watch.reads] for x in world.nodes.values()
        ]
        self._changed, self._pending = set(self._watch.reads), dict[int, Any]()
        self.packets: list[Any] = [None]
        self._adopt(world)

    def save(self, slot: int, _: int) -> None:
        """Keep the current state in a slot."""
        copied = {
            name: getattr(self, name).copy()
            for name in ("_states", "_timers", "_pending", "_changed", "packets")
        }
        self._forks[slot] = vars(self) | copied

    def restore(self, slot: int, _: int) -> None:
        """Return to a saved state."""
        vars(self).update(self._forks.pop(slot))

    def end(self, *_: int) -> int:
        """Return the outcome of a run that has found nothing."""
        return Outcome.TAKEN

    def check(self, is_last: int, _: int) -> int:
        """Evaluate the invariants that mention something which has changed, and at the end of the run all of them."""
        changed, self._changed = self._changed, set()
        self._instance.poll()
        due = [holds for holds, reads in self._watch.invariants if is_last or not changed.isdisjoint(reads)]
        return Outcome.TAKEN if not due or self._hold(due, self.build_world()) else Outcome.SUSPECTED

    # -- queries --

    def get_status(self, node: int, _: int) -> int:
        """Return a bit for each timer that is set, followed by one if the node is down."""
        return self._timers[node] << 1 | (node in self._down)

    def count_sent(self, *_: int) -> int:
        """Return the last serial number."""
        return len(self.packets) - 1

    def get_message(self, _: int, serial: int) -> int:
        """Return the header of a message."""
        sender, to, message = self.packets[serial]
        return pack_message(serial, self._types.setdefault(type(message), len(self._types)), sender, to)

    def get_packet(self, serial: int) -> Any:
        """Return a message as the model has it."""
        sender, to, message = self.packets[serial]
        return Packet(self._names[sender], self._names[to], message)

    def count_requests_left(self, *_: int) -> int:
        """Return how many requests clients may still make."""
        return int(self._model.requests - self._requests)

    def is_pending(self, _: int, serial: int) -> bool:
        """True if a message is in flight."""
        return serial in self._pending

    def is_due(self, node: int, timer: int) -> bool:
        """True unless a timer is still counting down."""
        return list_countdowns(self._states[node]).get(self._watch.timers[timer], 0) <= 0

    def find_overdue(self, *_: int) -> int:
        """Return a node at which a timer must fire before time can pass, or -1."""
        return next((node for node, state in enumerate(self._states) if self._model._is_overdue(state)), -1)

    def offer(self, node: int, serial: int) -> bool:
        """True if a message would change a node, or raise."""
        (sender, _, message), state = self.packets[serial], self._states[node]
        try:
            return bool(
                vars(self._runners[node].receive(state, self._names[sender], message)[0]) != vars(state)
            )
        except Exception:  # the delivery raises it again
            return True

    # -- steps --

    def deliver(self, node: int, serial: int) -> int:
        """Deliver a message, even one that was lost."""
        self._pending.pop(serial, None)
        return self.copy(node, serial)

    def copy(self, node: int, serial: int) -> int:
        """Deliver a message, and leave it in flight."""
        sender, _, message = self.packets[serial]
        return self._take(Step.DELIVER, node, None, self._runners[node].receive, self._names[sender], message)

    def lose(self, _: int, serial: int) -> None:
        """Lose a message. Only a whole state needs to know."""
        self._pending.pop(serial, None)

    def fire(self, node: int, timer: int) -> int:
        """Fire a timer that is set and due."""
        handler = partial(self._time_out, node) if self._watch.guards_timers else self._runners[node].timeout
        return self._take(Step.FIRE, node, timer, handler, self._watch.timers[timer])

    def _time_out(self, node: int, state: Any, timer: str) -> node_runner.Step | None:
        may_fire = self._model.may_fire(self.build_world(), self._names[node], timer)
        return self._runners[node].timeout(state, timer) if may_fire else None

    def request(self, node: int, index: int) -> int:
        """Submit one of the `commands`."""
        command = self.commands[index]
        if self._watch.records and not self._model._is_new_request(self._operations, command):
            return Outcome.REFUSED
        return self._take(Step.REQUEST, node, command, self._runners[node].request, command)

    def crash(self, node: int, _: int) -> int:
        """Crash a node that is up."""
        if self._crashes >= self._model.crashes:
            return Outcome.REFUSED
        return self._take(
            Step.CRASH, node, None, lambda state: (self._model.recover(self._names[node], state), [])
        )

    def lose_disk(self, node: int, _: int) -> int:
        """Empty the disk of a node that is down."""
        if LOSE_DISK not in self._instance.known or self._disk_losses >= self._model.disk_losses:
            return Outcome.REFUSED
        return self._take(Step.LOSE_DISK, node, None, lambda state: (self._model._without_disk(state), []))

    def restart(self, node: int, _: int) -> int:
        """Restart a node that is down."""
        return (
            self._take(Step.RESTART, node, None, self._runners[node].start)
            if self._model.restarts
            else Outcome.REFUSED
        )

    def tick(self, *_: int) -> int:
        """Let one tick pass."""
        self._states = [*map(_lower_countdowns, self._states)]
        return Outcome.TAKEN

    def take_other(self, _: int, event: int) -> int:
        """Take a step of any other action. Only the model can, on a whole state."""
        if not self._watch.has_own_actions and self._random.random() >= CRASHES_IN_STEP:
            return Outcome.REFUSED
        before = self._first._replace(world=self.build_world(is_whole=True))
        whole = ClusterNodes(self._instance, [before], self._model.requests)
        try:
            whole.take_other_step(self._random)
        except Violated as violation:
            self.others[event] = violation.trace[1:]
            return Outcome.SUSPECTED
        self.others[event] = whole.trace[1:]
        self._adopt(whole.world)  # the model has checked it
        return Outcome.TAKEN if whole.trace[1:] else Outcome.REFUSED

    def _take(self, step: Step, node: int, value: Any, handler: Callable[..., Any], *event: Any) -> int:
        """Run a handler, and take its step unless that is refused or leaves the boundary."""
        old, watch = self._states[node], self._watch
        try:
            if (result := handler(old, *event)) is None:
                return Outcome.REFUSED
            (state, effects), history = result, self._history
            if watch.remembers and step not in (Step.CRASH, Step.LOSE_DISK):
                history = self._model.remember(history, self._names[node], old, state)
            operations = self._record(step, node, value, effects) if watch.records else ()
            sends = [(node, self._positions[x.to], x.message) for x in effects if type(x) is Send]
        except SpecError:
            raise
        except Exception:
            return Outcome.REFUSED if self._instance.drops_errors else Outcome.SUSPECTED
        fields, earlier = state.__dict__, old.__dict__
        is_changed, is_remembered = (
            fields != earlier,
            history is not self._history and history != self._history,
        )
        if step is Step.DELIVER and not (is_changed or effects or is_remembered):
            return Outcome.IDLE
        seen = [name for name in self._watched[node] if fields[name] != earlier[name]] if is_changed else []
        seen += ("history", *self._bookkeeping) if is_remembered else self._bookkeeping
        before = self.build_world() if watch.sees_steps else None
        self._states[node], self._history, self._operations = state, history, operations
        self._count(step, node, value)
        if len(sends) < len(effects):
            self._apply(node, effects, seen)
        if before is not None and seen:
            after = self.build_world()
            if not self._hold(watch.step_properties, before, after):
                return Outcome.SUSPECTED
            if not self._hold(watch.boundary, after):
                self._load(before)
                return Outcome.REFUSED
        for packet in sends:
            self._post(packet)
        self._changed.update(seen)
        return Outcome.CHANGED if is_changed else Outcome.TAKEN

    def _record(self, step: Step, node: int, command: Any, effects: list[Any]) -> Any:
        """Return the recorded operations after a step."""
        operations, name = self._operations, self._names[node]
        if step is Step.REQUEST:
            operations = self._model._record_request(operations, name, command)
        for effect in effects:
            if type(effect) is Reply:
                operations = self._model._record_reply(operations, name, effect.value)
        return operations

    def _count(self, step: Step, node: int, timer: Any) -> None:
        if step is Step.FIRE:
            self._timers[node] &= ~(1 << timer)
        elif step is Step.REQUEST:
            self._requests += 1
        elif step is Step.CRASH:
            self._timers[node], self._down, self._crashes = 0, self._down | {node}, self._crashes + 1
        elif step is Step.RESTART:
            self._down -= {node}
        elif step is Step.LOSE_DISK:
            self._disk_losses += 1

    def _apply(self, node: int, effects: list[Any], seen: list[str]) -> None:
        """Apply the effects other than messages, and add the fields that they change to `seen`."""
        for effect in effects:
            if (cls := type(effect)) is Reply:
                self._replies |= {effect.value}
                seen += "replies", "operations"
            elif cls is SetTimer:
                self._timers[node] |= self._watch.bits[effect.timer]
            elif cls is not Send:
                self._timers[node] &= ~self._watch.bits[effect.timer]

    def _post(self, packet: tuple[int, int, Any]) -> None:
        self._pending[len(self.packets)] = None
        self.packets.append(packet)

    def _hold(self, properties: Sequence[Callable[..., bool]], *worlds: Any) -> bool:
        try:
            return all([holds(self._model, *worlds) for holds in properties])  # noqa: C419 - it is faster
        except SpecError:
            raise
        except Exception:
            return self._instance.drops_errors

    # -- whole states --

    def build_world(self, *, is_whole: bool = False) -> Any:
        """Return the state. Unless it `is_whole`, the network and the timers are the first ones if nothing reads them."""
        first, bits = self._first.world, self._watch.bits
        in_flight, links, timers = first.in_flight, first.links, first.timers
        if is_whole or self._watch.sees_network:
            packets = [*map(self.get_packet, self._pending)]
            if self._model.fifo:
                links = links.update(
                    {link: tuple(x.message for x in packets if (x.sender, x.to) == link) for link in links}
                )
            else:
                in_flight = Bag(packets)
        if is_whole or self._bookkeeping or self._watch.boundary:
            timers = self._slots.map(lambda node: frozenset(x for x in bits if bits[x] & self._timers[node]))
        nodes = self._slots.map(self._states.__getitem__)
        down = frozenset(map(self._names.__getitem__, self._down))
        return SystemWorld(
            nodes, in_flight, links, timers, down, self._crashes, self._requests, self._replies, self._history,
            self._disk_losses, (), self._operations,
        )  # fmt: skip

    def _load(self, world: Any) -> None:
        """Take over a whole state, apart from its network."""
        self._states = [state for _, state in world.nodes.pairs()]
        self._timers = [sum(map(self._watch.bits.__getitem__, timers)) for _, timers in world.timers.pairs()]
        self._down = frozenset(map(self._positions.__getitem__, world.down))
        self._crashes, self._requests, self._disk_losses = world.crashes, world.requests, world.disk_losses
        self._replies, self._history, self._operations = world.replies, world.history, world.operations

    def _adopt(self, world: Any) -> None:
        self._load(world)
        unmatched = Counter(packets := list_in_flight(world))
        for serial in reversed([*self._pending]):
            if unmatched[packet := self.get_packet(serial)]:
                unmatched[packet] -= 1
            else:
                del self._pending[serial]
        for packet in packets:
            if unmatched[packet]:
                unmatched[packet] -= 1
                self._post((self._positions[packet.sender], self._positions[packet.to], packet.message))


def _lower_countdowns(state: Any) -> Any:
    """Do what the model's `_tick` does, without a call of the constructor."""
    after, fields = object.__new__(type(state)), state.__dict__
    lowered = {
        name: fields[name] - 1 for name in state.__quorate_countdowns__.values() if fields[name] is not None
    }
    after.__dict__ = fields | lowered
    return after
