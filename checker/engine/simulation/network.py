"""Takes runs in place: `network.c` schedules the steps of node classes, which CPython or compiled code computes.

What such a run finds is only a list of steps, which `ClusterNodes` must repeat before it counts.
"""

from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, NamedTuple

from checker.engine.simulation.cluster import (
    COPY,
    CRASH,
    DELIVER,
    FIRE,
    LOSE,
    REQUEST,
    RESTART,
    SimulatedModel,
    Taken,
)
from checker.engine.simulation.in_place import FEW_REQUESTS, InPlaceSteps, Watch
from checker.engine.simulation.library import Outcome, Setup, Step, Totals, allocate, find_schedulers
from checker.engine.simulation.scheduler import Run
from checker.lang.system_cluster import LOSE_DISK, TICK

if TYPE_CHECKING:
    from checker.engine.simulation.compiled import CompiledSteps

SPARE_REQUESTS = 2
"""How many of its requests a haunted run leaves to its forks, unless it has few."""

_AT_NODE = {Step.CRASH: CRASH, Step.RESTART: RESTART, Step.LOSE_DISK: LOSE_DISK}


class Suspect(NamedTuple):
    """A run that CPython should repeat from its `start`. Listing its steps takes time."""

    outcome: Outcome
    start: Taken
    list_steps: Callable[[], list[Taken]]


class Network:
    """The memory and the `totals` of the runs in place of one instance, with duplicates or without."""

    def __init__(self, watch: Watch) -> None:
        self._library, self._watch, self.totals = find_schedulers(), watch, Totals()
        self._memory = allocate(self._library.measure_network())

    def play(
        self,
        instance: SimulatedModel,
        steps: InPlaceSteps | CompiledSteps,
        run: Run,
        random: Random,
        *,
        count: int = 1,
        is_haunted: bool,
        leaves: int = 0,
    ) -> Suspect | None:
        """Take `count` runs with the same rates and their forks, but stop at a suspect.

        A run that `leaves` some requests is a prefix for later ones. It has no forks, and is always returned.
        """
        model, watch, is_interpreted = instance.model, self._watch, isinstance(steps, InPlaceSteps)
        max_delay, has_others = getattr(model, "max_delay", None), is_interpreted and bool(instance.others)
        nodes = SimpleNamespace(
            size=model.nodes,
            is_ordered=model.fifo,
            is_lossy=LOSE in instance.known,
            is_duplicating=COPY in instance.known,
        )
        setup = Setup(
            seed=random.getrandbits(63),
            runs=count,
            starts=len(steps.starts),
            commands=len(steps.commands),
            spare_requests=SPARE_REQUESTS if is_haunted and model.requests > 2 * SPARE_REQUESTS else leaves,
            check_period=1 + (model.requests // FEW_REQUESTS) ** 2,
            timed=watch.timed,
            max_delay=-1 if max_delay is None else max_delay,
            has_others=has_others,
            reports_losses=has_others or watch.sees_network,
            is_haunted=is_haunted,
            is_prefix=bool(leaves),
            drops_errors=instance.drops_errors,
        )
        calls = (None, steps.list_functions()) if isinstance(steps, InPlaceSteps) else (steps.memory, ())
        log = self._library.play_in_place(self._memory, *run.encode(nodes), setup, self.totals, *calls)
        outcome = Outcome(self.totals.outcome)
        if not leaves and outcome not in (Outcome.NOVEL, Outcome.ESCAPED, Outcome.SUSPECTED):
            return None
        events = [(each.step, each.node, each.value) for each in log[: self.totals.events]]
        if isinstance(steps, InPlaceSteps):
            length, packet_at = len(events), lambda at: steps.get_packet(events[at][2])
        else:
            length, packet_at = steps.save_packets(log, len(events))
            if outcome is Outcome.SUSPECTED and length < len(events):  # it may need wider types
                outcome = Outcome.ESCAPED
        is_bag = nodes.is_duplicating and not model.fifo and max_delay is None
        list_steps = partial(self._list_steps, steps, events[:length], packet_at, is_bag=is_bag)
        return Suspect(outcome, steps.starts[self.totals.start], list_steps)

    def _list_steps(
        self,
        steps: Any,
        events: Sequence[tuple[int, int, int]],
        packet_at: Callable[[int], Any],
        *,
        is_bag: bool,
    ) -> list[Taken]:
        """Return the steps without their states. If the network `is_bag`, it keeps only one copy of a message."""
        names, taken, later = list(steps.starts[0].world.nodes), list[Taken](), set[Any]()
        for at, (step, node, value) in reversed([*enumerate(events)]):
            if step in (Step.DELIVER, Step.COPY):
                packet = packet_at(at)
                is_kept = packet in later if is_bag else step == Step.COPY
                taken.append(Taken(COPY if is_kept else DELIVER, (packet,), None))
                later.add(packet)
            elif step == Step.FIRE:
                taken.append(Taken(FIRE, (names[node], self._watch.timers[value]), None))
            elif step == Step.REQUEST:
                taken.append(Taken(REQUEST, (names[node], steps.commands[value]), None))
            elif step == Step.TAKE_OTHER:
                taken += reversed(steps.others[value])
            else:
                taken.append(
                    Taken(TICK, (), None)
                    if step == Step.TICK
                    else Taken(_AT_NODE[Step(step)], (names[node],), None)
                )
        return taken[::-1]
