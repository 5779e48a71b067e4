"""Schedules: all faults and requests of a simulation, drawn from a seed.  They are played, and reduced if the run fails."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from random import Random
from typing import Any, Protocol

from attrs import Factory, define, evolve, frozen

from checker.lang.journal import Noted, Started, Stepped
from impl.node import Batch
from impl.simulation.cluster import Cluster, NodeFailed, Parts
from impl.simulation.faults import Fault, Faults, climate, draw
from impl.timers import Delays


class Notes:
    """The logs of all nodes of a simulation."""

    def __init__(self) -> None:
        self.logs: dict[Any, list[Noted]] = {}
        self._turns = 0

    def starts(self, me: Any, states: Mapping[str, Any]) -> None:
        """A node starts, with the states on its disk."""
        self.logs.setdefault(me, []).append(Started(dict(states)))

    def add(self, me: Any, batch: Batch) -> None:
        """Add the steps of a batch, before it is written."""
        self._turns += 1
        self.logs[me] += [
            Stepped(
                self._turns,
                step.instance,
                step.event,
                step.effects,
                step.after,
                tuple(sorted(batch.forgotten)) if step is batch.steps[-1] else (),
                any(step is early for early in batch.early),
            )
            for step in batch.steps
        ]


class Subject(Protocol):
    """The subject of a simulation: a protocol with or without a service, and its users."""

    @property
    def nodes(self) -> Sequence[Any]:
        """The members of the cluster."""

    def pace(self, chance: Random) -> Delays:
        """The durations of timers in a run."""

    def parts(self, me: Any) -> Parts:
        """The parts of a node that starts."""

    def work(self, chance: Random, seconds: float) -> tuple[Any, ...]:
        """The operations of its users, which can be left out one by one."""

    def begin(
        self, cluster: Cluster, work: Sequence[Any], history: list[dict[str, Any]]
    ) -> Callable[[], bool]:
        """Start the users, who add their answers to `history`.  Returns a function that tells whether all of them are done."""


@frozen
class Schedule:
    """All faults and operations of a run.  Faults of single messages are drawn from the seed during the run."""

    seed: int
    seconds: float
    delays: Delays
    faults: Faults
    strikes: tuple[Fault, ...]
    work: tuple[Any, ...]


@define
class Run:
    """The result of a schedule: the logs of the nodes, and the history of their users."""

    schedule: Schedule
    notes: Notes = Factory(Notes)
    history: list[dict[str, Any]] = Factory(list)
    seconds: float = 0  # of simulated time
    finished: bool = False  # whether the users were done
    failed: str | None = None  # the exception that ended a node, if no simulated fault did


def schedule(subject: Subject, seed: int, faults: Faults, seconds: float) -> Schedule:
    """The schedule of a seed.  The last third has no crashes, pauses or partitions, so that the cluster can recover."""
    chance = Random(seed)
    here = climate(faults, chance)
    strikes = draw(here, len(subject.nodes), seconds * 2 / 3, chance)
    return Schedule(seed, seconds, subject.pace(chance), here, strikes, subject.work(chance, seconds))


def play(subject: Subject, what: Schedule) -> Run:
    """Run a schedule.  The result is the same each time."""
    run = Run(what)
    cluster = Cluster(subject.parts, subject.nodes, what.delays, what.faults, Random(what.seed), run.notes)
    try:
        cluster.start(what.strikes)
        done = subject.begin(cluster, what.work, run.history)
        cluster.clockwork.run(what.seconds, done)
        run.finished = done()
    except NodeFailed as error:
        run.failed = str(error)
    run.seconds = cluster.clockwork.now
    return run


TRIES = 200
"""The most runs for the reduction of a schedule."""


def smallest(what: Schedule, fails: Callable[[Schedule], bool], tries: int = TRIES) -> tuple[Schedule, bool]:
    """A smaller schedule that still fails, and whether it is minimal; False if `tries` ran out before that was known."""
    left = tries
    while True:
        for other in without_a_part(what):
            if not left:
                return what, False
            left -= 1
            if fails(other):
                what = other
                break
        else:
            return what, True


def without_a_part(what: Schedule) -> Iterator[Schedule]:
    """The schedules without some of the faults or operations, beginning with large parts."""
    for name in ("strikes", "work"):
        items = getattr(what, name)
        size = len(items)
        while size:
            for start in range(0, len(items), size):
                yield evolve(what, **{name: items[:start] + items[start + size :]})
            size //= 2
    if what.faults.duplicating:
        yield evolve(what, faults=evolve(what.faults, duplicating=0))
    if what.faults.lossy:
        yield evolve(what, faults=evolve(what.faults, lossy=0))
