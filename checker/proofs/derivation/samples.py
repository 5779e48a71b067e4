"""Simulates the abstraction of a model of node classes, with the schedulers and the handlers of `quorate check`."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from itertools import islice
from random import Random
from types import SimpleNamespace
from typing import Any

from attrs import define, field

from checker.engine.simulation.cluster import (
    DELIVER,
    ClusterNodes,
    Flooded,
    SimulatedModel,
    Taken,
    list_sends,
)
from checker.engine.simulation.library import find_schedulers
from checker.engine.simulation.scheduler import DUEL, RATES, RELAY, Message, draw_partitions, wander
from checker.frontend.declared import Declaration
from checker.lang.node_handlers import parts_of
from checker.lang.plain import record_fields
from checker.lang.system_cluster import TICK
from checker.lang.values import Map, order
from checker.proofs.first_order.free_constants import FreeConstants
from checker.proofs.first_order.instances import with_each_quorum
from checker.proofs.session import Session

STEPS = (300, 4000, 7000, 1500, 800)
"""The number of steps at the smallest size, and at each of the next sizes."""

MAX_STEPS = 140
"""Maximum length of a run. Longer ones mostly repeat themselves with larger numbers."""

MAX_DISTANCE = 12
"""Maximum number of steps between a state and the earlier one in its row."""

EXTRA_VALUES = 2
"""How much the free bounds are raised, so that clients have more to choose from."""

Watch = Callable[[Any, Taken], None]
"""Gets the state before each step, and the step. A step that has raised has no state."""


class AbstractNodes(ClusterNodes):
    """A run in which the network is a set. It loses nothing, and the scheduler may offer any packet again."""

    def __init__(self, instance: SimulatedModel, world: Any, watch: Watch, steps: int) -> None:
        super().__init__(instance, [Taken("", (), world)], instance.model.requests or 0)
        self.is_ordered, self.is_lossy, self.is_duplicating = False, True, True
        self._watch, self._steps, self._fresh = watch, steps, sorted(world.in_flight, key=order)

    def take(self, action: str, *arguments: Any) -> bool:
        """See `ClusterNodes`. Raises Flooded after the last step."""
        instance, before = self.instance, self.world
        self._steps -= 1
        if self._steps < 0:
            raise Flooded
        try:
            step = instance.apply(action, before, arguments) if action in instance.actions else None
            if step is None or not self._is_allowed(step.world):
                return False
        except Exception:
            self._watch(before, Taken(action, arguments, None))
            return False
        self._watch(before, step)
        self._fresh += sorted((packet for _, packet in list_sends(step)), key=lambda packet: order(packet.to))
        self.world = step.world
        return True

    def _is_allowed(self, world: Any) -> bool:
        model = self.instance.model
        is_counted = world.requests <= model.requests and world.crashes <= model.crashes
        return is_counted and self.instance.is_inside(world)

    def take_sent(self) -> Iterator[Message]:
        """See `Nodes`."""
        packets, self._fresh = self._fresh, []
        for packet in packets:
            self._sent += 1
            sender, to = self.names.index(packet.sender), self.names.index(packet.to)
            yield Message(self._sent, sender, to, type(packet.message).__name__, packet)

    def deliver(self, message: Message, *, keep: bool) -> None:
        """See `Nodes`."""
        if message.content in self.world.in_flight and self.is_up(message.to):
            self.take(DELIVER, message.content)

    def lose(self, message: Message) -> None:
        """See `Nodes`."""

    def tick(self) -> bool:
        """See `Clock`."""
        return self.take(TICK)

    def take_other_step(self, random: Random) -> None:
        """See `Nodes`."""
        self.tick()
        if self.instance.others:
            self.take_any(random.choice(self.instance.others), random)


def play(instance: SimulatedModel, world: Any, watch: Watch, random: Random, steps: int = MAX_STEPS) -> None:
    """Take one run from a state."""
    find_schedulers()  # before the run enters the sandbox
    nodes, call = AbstractNodes(instance, world, watch, steps), instance.declaration.guard.call
    with suppress(Flooded):
        if random.random() < 0.5:
            call(wander, nodes, random, steps)
        else:
            call(draw_partitions(random, (RATES, DUEL, RELAY), (8, 16, 30)).play, nodes, random)


@define
class Sample:
    """The states that the runs of one instance have reached, and the steps that have led to them or have raised."""

    instance: SimulatedModel
    states: list[Any] = field(factory=list)
    steps: list[tuple[Any, Taken]] = field(factory=list)

    def record(self, before: Any, step: Taken) -> None:
        """Add a step, unless it has changed nothing."""
        if step.world != before:
            self.steps.append((before, step))
            if step.world is not None:
                self.states.append(step.world)


def take_samples(declaration: Declaration, free: FreeConstants, session: Session) -> Sequence[Sample]:
    """Simulate several sizes, smallest first. A lemma that fails for a single node is of no use."""
    counts = [
        getattr(part.state, "__quorate_count__", None) or 0 for part in parts_of(type(declaration.model))
    ]
    smallest = max(1, sum(free.values[count] if isinstance(count, str) else count for count in counts))
    bounds = {name: free.values[name] + EXTRA_VALUES for name in free.upper_bounds}
    samples = []
    for size, steps in enumerate(STEPS, smallest):
        session.begin(f"deriving lemmas: simulating {size} nodes")
        raised = partial(with_each_quorum, declaration, free)
        variants = [*islice(raised({**bounds, "nodes": size}), 2)] or islice(raised({"nodes": size}), 2)
        for variant in variants:
            sample, random = Sample(SimulatedModel(variant, ())), Random(f"{session.seed} {size}")
            for _ in range(steps // 8):  # a run may have no step to take
                session.poll()
                if sample.instance.steps > steps:
                    break
                start = variant.guard.call(sample.instance.start, random)
                if not start:
                    break
                sample.states.append(start[0].world)
                play(sample.instance, start[0].world, sample.record, random)
            if sample.states:
                samples.append(sample)
    return samples


def list_rows(samples: Sequence[Sample], random: Random) -> list[tuple[Any, ...]]:
    """Return the sampled states in random order, as rows without variables. Their maps are dicts, and their sets are sorted."""
    rows, key = [], cache(order)
    in_order = cache(lambda members: tuple(sorted(members, key=key)))

    def simplify(value: Any, *, is_opened: bool = True) -> Any:
        if isinstance(value, Map):
            return dict(value.pairs())
        if isinstance(value, frozenset | set):
            return in_order(frozenset(value))
        names = record_fields(type(value)) if is_opened else None
        if not names:
            return value
        return SimpleNamespace(**{x: simplify(getattr(value, x), is_opened=x == "history") for x in names})

    for sample in samples:
        states = [simplify(state) for state in sample.states]
        for index, state in enumerate(states):
            earlier = states[max(0, index - random.randint(1, MAX_DISTANCE))]
            rows.append((sample.instance.model, state, earlier, random.choice(states)))
    random.shuffle(rows)
    return rows
