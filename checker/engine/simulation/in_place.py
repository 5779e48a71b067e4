"""A model of node classes as the scheduler's nodes, at tens of thousands of steps a second.

`cluster.ClusterNodes` calls the model's actions, and builds a whole state in each step. Here a step runs one handler on
one node, and a whole state exists only while a property reads it. Invariants are evaluated between turns, if a field
that they mention has changed. A finding is only a list of steps, which `ClusterNodes` must repeat before it counts.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from copy import copy
from functools import lru_cache, partial
from random import Random
from typing import Any, NoReturn

from checker.engine.network.fields import find_reads
from checker.engine.simulation.calm import MIN_AGE
from checker.engine.simulation.clock import list_overdue, wait_for
from checker.engine.simulation.cluster import (
    COPY,
    CRASH,
    DELIVER,
    DISK_LOSSES,
    FIRE,
    LOSE,
    MAX_IN_FLIGHT,
    REQUEST,
    RESTART,
    ClusterNodes,
    Flooded,
    SimulatedModel,
    Taken,
    Violated,
    list_in_flight,
)
from checker.engine.simulation.scheduler import Message
from checker.frontend.frozen_cluster import has_standard_environment
from checker.lang.cluster import Cluster
from checker.lang.consistency import DECLARED, list_consistency_models
from checker.lang.errors import SpecError
from checker.lang.node_handlers import list_running_classes
from checker.lang.node_runner import Step
from checker.lang.protocol import Reply, Send, SetTimer
from checker.lang.system_cluster import LOSE_DISK, TICK, TimedCluster
from checker.lang.values import Bag
from checker.lang.world import Packet, SystemWorld
from checker.lang.wrappers import as_written

EAGER_RUNS = 0.25
"""The share of the runs that evaluate the invariants after each step. The next step may repair a violation."""

MAX_OFFERS = 6
"""How many old messages a node is offered at once."""

CRASH_IN_STEP, CRASHES_IN_STEP = "node_crashes_while_sending", 0.1
"""The standard action that needs a whole state, which is slow, and how often it is tried in comparison with a spec's own."""

SPARE_REQUESTS = 2
"""How many of its requests a haunted run leaves to its forks, unless it has few."""

_NETWORK = frozenset({"in_flight", "links"})
_BOOKKEEPING = _NETWORK | {"timers", "down", "crashes", "requests", "disk_losses"}


class Suspected(Exception):
    """The last step of a run seems to have violated a property, or has raised an exception."""


def can_run_in_place(model: object) -> bool:
    """True for node classes in the standard environment, to which the model may have added actions."""
    return has_standard_environment(model) and bool(list_running_classes(type(model)))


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
        self.invariants = [
            (_skip_known_histories(holds), frozenset(["operations"]))
            if hasattr(holds, DECLARED)
            else (holds, frozenset(find_reads(declaration, holds)))
            for holds in invariants
        ]
        self.records = bool(list_consistency_models(cls))
        others = find_reads(declaration, *self.step_properties, *self.boundary, cls.may_fire)
        self.reads = frozenset(others).union(*(reads for _, reads in self.invariants))


def _skip_known_histories(holds: Callable[..., bool]) -> Callable[..., bool]:
    """A consistency model reads only the operations, and most of those recur: within a run, and as the start of others."""
    verdicts: dict[Any, bool] = {}

    def check(model: Any, world: Any) -> bool:
        if (verdict := verdicts.get(world.operations)) is None:
            verdict = verdicts[world.operations] = holds(model, world)
        return verdict

    return check


class InPlaceNodes:
    """Implements `Nodes` for one run from the state of a `first` step. Its steps raise Suspected and Flooded.

    If it `is_haunted`, a node is offered old messages after each change of its state. A correct node ignores nearly all
    of them, so the run goes on undisturbed, while a bug that needs one certain message many terms later gets it.
    """

    _states: list[Any]
    _timers: list[tuple[str, ...]]
    _down: frozenset[int]
    _crashes: int
    _requests: int
    _replies: frozenset[Any]
    _history: Any
    _disk_losses: int
    _operations: Any

    def __init__(
        self, instance: SimulatedModel, watch: Watch, first: Taken, random: Random, *, is_haunted: bool
    ) -> None:
        assert instance.runners is not None
        self._instance, self._watch, self._first, self._random = instance, watch, first, random
        model, world = instance.model, first.world
        self._model, self._names, self._commands = model, list(world.nodes), instance.list_commands()
        self.size, self.is_ordered = len(self._names), model.fifo
        self.is_lossy, self.is_duplicating = LOSE in instance.known, COPY in instance.known
        self._positions = {name: index for index, name in enumerate(self._names)}
        self._slots = world.nodes.update(self._positions)
        self._runners = [instance.runners.find(name, type(state)) for name, state in world.nodes.pairs()]
        self._watched = [[name for name in vars(x) if name in watch.reads] for x in world.nodes.values()]
        self._bookkeeping, self._sees_network = _BOOKKEEPING & watch.reads, bool(_NETWORK & watch.reads)
        self._is_eager, self._changed = random.random() < EAGER_RUNS, set(watch.reads)
        self._max_delay = model.max_delay if isinstance(model, TimedCluster) else None
        self._keeps_old_messages = not self.is_ordered and self._max_delay is None
        self._is_haunted = is_haunted and self._keeps_old_messages
        self._ticks = [0]  # the serial number of the last message before each recent tick
        self._steps: list[tuple[Any, ...]] = []
        self._sent: list[Message] = []
        self._pending: dict[int, Message] = {}  # by serial number, like the next
        self._delivered: set[int] = set()
        self._inboxes: list[list[Message]] = [[] for _ in self._names]  # all that was ever sent
        self._refused: dict[int, Message] = {}  # the last one whose step has raised, at each node
        self._epochs = [0] * self.size  # the serial number at which each node's set of timers last changed
        self._spare = SPARE_REQUESTS if is_haunted and model.requests > 2 * SPARE_REQUESTS else 0
        self.misled: dict[tuple[int, int], tuple[InPlaceNodes, Message]] = {}
        """For each node and epoch, a fork of the run after a message from an earlier epoch has changed the node."""
        self.calls = self.offers = self._serial = 0
        self._adopt(world)

    def _fork(self) -> InPlaceNodes:
        """Return a copy in which the messages in flight arrive only as old ones."""
        other = copy(self)
        other._states, other._timers, other._steps = self._states[:], self._timers[:], self._steps[:]
        other._pending, other._changed = dict(self._pending), set(self._changed)
        other._inboxes, other._epochs = [each[:] for each in self._inboxes], self._epochs[:]
        other._delivered, other._refused = set(self._delivered), dict(self._refused)
        other._sent, other.misled, other._is_haunted = [], {}, True
        other.calls = other.offers = other._spare = 0
        return other

    def list_steps(self) -> list[Taken]:
        """Return the steps after the first, without their states. The model keeps only one copy of a duplicated message."""
        steps, later, is_bag = list[Taken](), set[Any](), self.is_duplicating and self._keeps_old_messages
        for action, *arguments in reversed(self._steps):
            if isinstance(arguments[0] if arguments else None, Message):
                arguments = [packet := self._as_packet(arguments[0])]
                action = (COPY if packet in later else DELIVER) if is_bag else action
                later.add(packet)
            steps.append(Taken(action, tuple(arguments), None))
        return steps[::-1]

    def check(self, *, is_last: bool = False) -> None:
        """Evaluate the invariants that mention something which has changed, and at the end of the run all of them."""
        if self._changed or is_last:
            changed, self._changed = self._changed, set()
            due = [
                holds for holds, reads in self._watch.invariants if is_last or not changed.isdisjoint(reads)
            ]
            if due and not self._hold(due, self._build_world()):
                raise Suspected

    # -- the scheduler's interface --

    def take_sent(self) -> Iterable[Message]:
        """See `Nodes`."""
        if not self._sent:
            return ()
        if len(self._pending) > MAX_IN_FLIGHT:
            raise Flooded
        sent, self._sent = self._sent, []
        return sent

    def is_up(self, node: int) -> bool:
        """See `Nodes`."""
        return node not in self._down

    def list_timers(self, node: int) -> Sequence[str]:
        """See `Nodes`."""
        return self._timers[node]

    def fire(self, node: int, timer: str) -> None:
        """See `Nodes`."""
        if self._changed:
            self.check()
        if TICK in self._instance.known:
            node, timer = wait_for(self, self._model, node, timer) or (node, "")
        if timer in self._timers[node]:
            handler = (
                partial(self._time_out, node) if self._watch.guards_timers else self._runners[node].timeout
            )
            self._take(node, (FIRE, self._names[node], timer), handler, timer)

    def list_states(self) -> Sequence[Any]:
        """See `Clock`."""
        return self._states

    def tick(self) -> bool:
        """See `Clock`. If a message holds time up, it arrives instead."""
        if list_overdue(self, self._model):
            return False
        if self._max_delay is not None:
            ticks = [*self._ticks, self._serial]
            last = ticks[max(0, len(ticks) - 1 - self._max_delay)]
            for message in [each for each in self._pending.values() if each.serial <= last]:
                if not self.is_lossy and message.to not in self._down:
                    self.deliver(message, keep=False)
                    return False
                self.lose(message)
            self._ticks = ticks[-1 - self._max_delay :]
        self.calls += 1
        self._states = [*map(_lower_countdowns, self._states)]
        self._steps.append((TICK,))
        return True

    def _time_out(self, node: int, state: Any, timer: str) -> Step | None:
        may_fire = self._model.may_fire(self._build_world(), self._names[node], timer)
        return self._runners[node].timeout(state, timer) if may_fire else None

    def request(self, node: int, random: Random) -> bool:
        """See `Nodes`."""
        self.check()
        commands = self._commands
        if self._requests + self._spare < self._model.requests and node not in self._down:
            for _ in range(min(3, (len(commands) + 2) // 3)):  # a node may refuse some and accept others
                command = commands[int(random.random() * len(commands))]
                is_new = not self._watch.records or self._model._is_new_request(self._operations, command)
                if is_new and self._take(
                    node, (REQUEST, self._names[node], command), self._runners[node].request, command
                ):
                    return True
        return False

    def deliver(self, message: Message, *, keep: bool) -> None:
        """See `Nodes`."""
        serial, sender, to, _, content = message
        if serial in self._pending and to not in self._down:
            step = COPY if keep else DELIVER, message
            if not keep:
                del self._pending[serial]
            self._delivered.add(serial)
            if not self._take(to, step, self._runners[to].receive, self._names[sender], content):
                self._delivered.discard(serial)  # as far as the model knows
                self._refused[to] = message

    def lose(self, message: Message) -> None:
        """See `Nodes`."""
        self._pending.pop(message.serial, None)

    def crash(self, node: int, random: Random) -> None:
        """See `Nodes`."""
        if self._crashes < self._model.crashes and node not in self._down:
            self.check()
            name = self._names[node]
            self._take(node, (CRASH, name), lambda state: (self._model.recover(name, state), []))
            may_lose = LOSE_DISK in self._instance.known and self._disk_losses < self._model.disk_losses
            if may_lose and node in self._down and random.random() < DISK_LOSSES:
                self._take(node, (LOSE_DISK, name), lambda state: (self._model._without_disk(state), []))

    def restart(self, node: int) -> None:
        """See `Nodes`."""
        if node in self._down and self._model.restarts:
            self._take(node, (RESTART, self._names[node]), self._runners[node].start)

    def take_other_step(self, random: Random) -> None:
        """See `Nodes`. Only the model can take such a step, on a whole state."""
        if TICK in self._instance.known:
            self.tick()
        others = [action.name for action in self._instance.others]
        if not others or (others == [CRASH_IN_STEP] and random.random() >= CRASHES_IN_STEP):
            return
        self.check()
        before = self._first._replace(world=self._build_world(is_whole=True))
        whole = ClusterNodes(self._instance, [before], self._model.requests)
        try:
            whole.take_other_step(random)
        except Violated as violation:
            self._steps.append((violation.trace[-1].action, *violation.trace[-1].arguments))
            raise Suspected from None
        for step in whole.trace[1:]:
            self._steps.append((step.action, *step.arguments))
            self._adopt(step.world)  # the model has checked it

    # -- steps --

    def _take(
        self, node: int, step: tuple[Any, ...], handler: Callable[..., Step | None], *event: Any
    ) -> bool:
        """Run a handler, and take its step unless that is refused or leaves the boundary."""
        self.calls += 1
        if not self.calls & 255:
            self._instance.poll()
        old = self._states[node]
        try:
            if (result := handler(old, *event)) is None:
                return False
            state, effects = result
            history = self._history
            if self._watch.remembers and step[0] not in (CRASH, LOSE_DISK):
                history = self._model.remember(history, self._names[node], old, state)
            operations = self._record(node, step, effects) if self._watch.records else ()
        except SpecError:
            raise
        except Exception:
            if not self._instance.drops_errors:
                self._suspect(step)
            return False
        fields, earlier = state.__dict__, old.__dict__
        is_changed = fields != earlier
        is_remembered = history is not self._history and history != self._history
        if (
            is_changed
            or effects
            or is_remembered
            or not self._keeps_old_messages
            or step[0] not in (DELIVER, COPY)
        ):
            seen = (
                [name for name in self._watched[node] if fields[name] != earlier[name]] if is_changed else []
            )
            if is_remembered:
                seen.append("history")
            timers = self._timers[node]
            if not self._commit(node, step, (state, history, operations), effects, seen):
                return False
            epoch = self._epochs[node]
            if timers != self._timers[node]:
                self._epochs[node] = self._serial
            if (
                is_changed
                and step[0] in (DELIVER, COPY)
                and step[1].serial < epoch - MIN_AGE
                and self._keeps_old_messages
            ):
                self.misled[node, epoch] = self._fork(), step[1]
            if is_changed and self._is_haunted and node not in self._down:
                self._haunt(node)
        return True

    def _record(self, node: int, step: tuple[Any, ...], effects: list[Any]) -> Any:
        """Return the recorded operations after a step."""
        operations, name = self._operations, self._names[node]
        if step[0] is REQUEST:
            operations = self._model._record_request(operations, name, step[2])
        for effect in effects:
            if type(effect) is Reply:
                operations = self._model._record_reply(operations, name, effect.value)
        return operations

    def _commit(
        self,
        node: int,
        step: tuple[Any, ...],
        values: tuple[Any, Any, Any],
        effects: list[Any],
        seen: list[str],
    ) -> bool:
        """Take a step to the node's state, the history and the operations in `values`.

        `seen` has the fields that it changes and that a property mentions.
        """
        watch, action, timers, sends = self._watch, step[0], self._timers[node], []
        before = self._build_world() if watch.sees_steps else None
        if action is FIRE:
            timers = _toggle(timers, step[2])
        elif action is REQUEST:
            self._requests += 1
        elif action is CRASH:
            timers, self._down, self._crashes = (), self._down | {node}, self._crashes + 1
        elif action is RESTART:
            self._down -= {node}
        elif action is LOSE_DISK:
            self._disk_losses += 1
        for effect in effects:
            if (cls := type(effect)) is Send:
                sends.append(effect)
            elif cls is Reply:
                self._replies |= {effect.value}
                seen += "replies", "operations"
            elif (effect.timer in timers) != (cls is SetTimer):
                timers = _toggle(timers, effect.timer)
        self._states[node], self._history, self._operations = values
        self._timers[node] = timers
        seen += self._bookkeeping
        if before is not None and seen:
            after = self._build_world()
            if not self._hold(watch.step_properties, before, after):
                self._suspect(step)
            if not self._hold(watch.boundary, after):
                self._restore(before)
                return False
        self._steps.append(step)
        for send in sends:
            self._post(node, send.to, send.message)
        if seen:
            self._changed.update(seen)
            if self._is_eager:
                self.check()
        return True

    def _post(self, sender: int, to: Any, content: Any) -> None:
        self._serial = serial = self._serial + 1
        if (receiver := self._positions.get(to)) is None:
            raise Suspected
        message = self._pending[serial] = tuple.__new__(
            Message, (serial, sender, receiver, type(content), content)
        )
        self._sent.append(message)
        self._inboxes[receiver].append(message)

    def _haunt(self, node: int) -> None:
        """Offer a node some old messages, and deliver one that changes it. A lost message may just have been slow."""
        inbox, chance, state = self._inboxes[node], self._random.random, self._states[node]
        drawn = [inbox[int(chance() * len(inbox))] for _ in range(min(MAX_OFFERS, len(inbox) // 2))]
        offers = [each for each in drawn if self._serial - each.serial >= MIN_AGE]
        if node in self._refused:
            offers.insert(0, self._refused.pop(node))
        for message in offers:
            serial, sender, _, _, content = message
            if serial in self._delivered and not self.is_duplicating:
                continue
            self.offers += 1
            try:
                after, _ = self._runners[node].receive(state, self._names[sender], content)
                if after.__dict__ == state.__dict__:
                    continue
            except Exception:  # noqa: S110 - the delivery raises it again
                pass
            self._pending[serial], self._is_haunted = message, False
            self.deliver(message, keep=False)
            self._is_haunted = True
            return

    def _suspect(self, step: tuple[Any, ...]) -> NoReturn:
        self._steps.append(step)
        raise Suspected

    def _hold(self, properties: Sequence[Callable[..., bool]], *worlds: Any) -> bool:
        try:
            return all([holds(self._model, *worlds) for holds in properties])  # noqa: C419 - it is faster
        except SpecError:
            raise
        except Exception:
            if self._instance.drops_errors:
                return True
            raise Suspected from None

    # -- whole states --

    def _as_packet(self, message: Message) -> Any:
        return Packet(self._names[message.sender], self._names[message.to], message.content)

    def _build_world(self, *, is_whole: bool = False) -> Any:
        """Unless it `is_whole`, the network and the timers are the initial ones if nothing reads them."""
        first = self._first.world
        in_flight, links, timers = first.in_flight, first.links, first.timers
        if is_whole or self._sees_network:
            packets = [self._as_packet(each) for each in self._pending.values()]
            if self.is_ordered:
                links = links.update(
                    {link: tuple(x.message for x in packets if (x.sender, x.to) == link) for link in links}
                )
            else:
                in_flight = Bag(packets)
        if is_whole or self._bookkeeping or self._watch.boundary:
            timers = self._slots.map(lambda node: frozenset(self._timers[node]))
        nodes = self._slots.map(self._states.__getitem__)
        down = frozenset(map(self._names.__getitem__, self._down))
        return SystemWorld(
            nodes, in_flight, links, timers, down, self._crashes, self._requests, self._replies, self._history,
            self._disk_losses, (), self._operations,
        )  # fmt: skip

    def _restore(self, world: Any) -> None:
        """Take over a whole state, apart from its network."""
        self._states = [state for _, state in world.nodes.pairs()]
        self._timers = [tuple(sorted(timers)) for _, timers in world.timers.pairs()]
        self._down = frozenset(map(self._positions.__getitem__, world.down))
        self._crashes = world.crashes
        self._requests = world.requests
        self._replies = world.replies
        self._history = world.history
        self._disk_losses = world.disk_losses
        self._operations = world.operations

    def _adopt(self, world: Any) -> None:
        self._restore(world)
        unmatched = Counter(packets := list_in_flight(world))
        for message in reversed([*self._pending.values()]):
            if unmatched[packet := self._as_packet(message)]:
                unmatched[packet] -= 1
            else:
                del self._pending[message.serial]
                self._delivered.add(message.serial)
        for packet in packets:
            if unmatched[packet]:
                unmatched[packet] -= 1
                self._post(self._positions[packet.sender], packet.to, packet.message)


def _lower_countdowns(state: Any) -> Any:
    """Do what the model's `_tick` does, without a call of the constructor."""
    after, fields = object.__new__(type(state)), state.__dict__
    lowered = {
        name: fields[name] - 1 for name in state.__quorate_countdowns__.values() if fields[name] is not None
    }
    after.__dict__ = fields | lowered
    return after


@lru_cache(maxsize=1024)
def _toggle(timers: tuple[str, ...], timer: str) -> tuple[str, ...]:
    return tuple(sorted({*timers} ^ {timer}))
