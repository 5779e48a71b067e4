"""Runs the stages of a plan, audits the table after each, and confirms any violation on fresh nodes."""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence
from enum import Enum, auto

from attrs import evolve, frozen

from checker.diagnostics import Diagnostic, StopReason
from checker.explore.budget import Meter
from checker.implementations.audit import Auditor
from checker.implementations.bounds import Bounds, Stimulus
from checker.implementations.interface import Event
from checker.implementations.model import System
from checker.implementations.plan import Origin, Stage, prepare_start
from checker.implementations.search import NodeTables
from checker.implementations.table import Start, Table
from checker.implementations.traces import Player, Step, shorten
from checker.lang.errors import CallError
from checker.native.compiler import require_compiler
from checker.native.remedies import format_install_hint
from checker.tables.engine import Candidate, Counters, Engine, Walks
from checker.tables.system import MAX_IN_FLIGHT

SLICE_STATES, SLICE_ROWS = 20_000, 200
"""How much a search does between two checks of its stage's budget. These decide where a stage stops."""

MIN_AUDIT_STEPS, ROWS_PER_AUDIT_STEP = 40, 10
"""How many steps the audit compares after a stage: a minimum, and a share of the stage's new rows."""

FINAL_AUDIT_STEPS, ROWS_PER_FINAL_AUDIT_STEP, SLICE_AUDIT_STEPS = 200, 5, 100
"""How many more it compares before a pass: a minimum, and a share of the whole table; and how many at a time."""


class Status(Enum):
    """How a stage has ended."""

    PAUSED = auto()
    FINISHED = auto()
    VIOLATED = auto()
    OUT_OF_MEMORY = auto()


@frozen
class StageResult:
    """What a stage has covered. `depth` counts levels, as elsewhere, and `real_steps` its new rows."""

    stage: Stage
    status: Status
    states: int
    generated: int
    depth: int
    walks: int
    real_steps: int

    @property
    def is_exhaustive(self) -> bool:
        """True if the stage has visited every state within its bounds."""
        return self.status is Status.FINISHED and not self.stage.walk_length


class _Stop(BaseException):
    """Ends a search from one of its callbacks."""


class _Search:
    """The search of one stage, which ends at its first violation or at its budget."""

    def __init__(self, stage: Stage, start: Player, should_stop: Callable[[Counters], bool]) -> None:
        self._stage, self._start, self._should_stop = stage, start, should_stop
        self._table = start.system.table
        self._rows_before = self._table.size
        self._tables = NodeTables(start, stage.bounds, self._count_row)
        self._engine = Engine(self._tables, self._tables, self._keep_candidate, self._poll)
        self._candidate: Candidate | None = None
        self._rows_left = self._slice_end = 0

    def run(self, seed: int) -> tuple[StageResult, list[Step] | None]:
        stage, tables, counters = self._stage, self._tables, self._engine.counters
        walks = Walks(stage.walk_length, seed, checks_initial=bool(self._start.violations))
        try:
            self._begin_slice()
            self._engine.search_bounded(
                tables.network, walks=walks if walks.length else None, admit=tables.admit
            )
            status = Status.FINISHED
        except _Stop:
            status = Status.PAUSED if self._candidate is None else Status.VIOLATED
        except MemoryError:
            status = Status.OUT_OF_MEMORY
        steps = None if self._candidate is None else tables.follow(self._candidate)
        counts = counters.states, counters.generated, counters.depth, counters.walks
        return StageResult(stage, status, *counts, self._table.size - self._rows_before), steps

    def _count_states(self) -> int:
        counters = self._engine.counters
        count: int = counters.generated if self._stage.walk_length else counters.states
        return count

    def _count_row(self) -> None:
        self._rows_left -= 1
        if not self._rows_left or self._count_states() >= self._slice_end:
            self._begin_slice()

    def _begin_slice(self) -> None:
        stage, states = self._stage, self._count_states()
        if states >= stage.states or self._table.size - self._rows_before >= stage.real_steps:
            raise _Stop
        self._rows_left, self._slice_end = SLICE_ROWS, min(stage.states, states + SLICE_STATES)
        self._engine.set_alarm(self._slice_end, self._begin_slice)

    def _poll(self) -> None:
        if self._should_stop(self._engine.counters):
            raise _Stop

    def _keep_candidate(self, candidate: Candidate) -> None:
        self._candidate = candidate
        raise _Stop


class Runner:
    """Runs stages on one system. `stop` says why the plan was abandoned, if it was."""

    def __init__(self, system: System, meter: Meter, seed: int = 0) -> None:
        self.system = system
        self.auditor = Auditor(system.table, seed)
        self.results: list[StageResult] = []
        self.skipped: list[tuple[Stage, str]] = []  # with the reason
        self.stop: Diagnostic | None = None
        self._meter, self._seed = meter, seed

    def run(
        self, plan: Sequence[Stage], on_stage: Callable[[StageResult], None] | None = None
    ) -> Player | None:
        """Run stages until one finds a violation. Return a player that has reached it on fresh nodes."""
        for stage in plan:
            if self.stop is not None:
                break
            start = prepare_start(self.system, stage)
            if isinstance(start, str):
                self.skipped.append((stage, start))
                continue
            result, steps = self.search(stage, start)
            self.results.append(result)
            if on_stage is not None:
                on_stage(result)
            if steps is not None:
                is_shortest = stage.origin is Origin.BOOT and not stage.walk_length
                return self._confirm(steps if is_shortest else self._shorten(steps))
            self._audit(max(MIN_AUDIT_STEPS, result.real_steps // ROWS_PER_AUDIT_STEP))
        self._audit(max(FINAL_AUDIT_STEPS, self.system.table.size // ROWS_PER_FINAL_AUDIT_STEP))
        return None

    def search(self, stage: Stage, start: Player) -> tuple[StageResult, list[Step] | None]:
        """Run one stage from a player's state. Return its counts, and the trace to a violation if it finds one."""
        _require_compiler()
        seed = random.Random(f"{self._seed} {len(self.results)}").getrandbits(64)
        result, steps = _Search(stage, start, self._poll).run(seed)
        if result.status is Status.OUT_OF_MEMORY:
            self.stop = Diagnostic(StopReason.OUT_OF_MEMORY, "memory ran out")
        return result, steps

    def _audit(self, steps: int) -> None:
        """Compare about this many steps with the table, unless the run is stopped first."""
        while steps > 0 and self.stop is None:
            self.auditor.sample(min(steps, SLICE_AUDIT_STEPS))
            steps -= SLICE_AUDIT_STEPS
            self._poll(Counters())

    def _poll(self, counters: Counters) -> bool:
        """Show the progress of the whole plan. True if it must stop."""
        if self.stop is None and self._meter.due():
            states = counters.states + sum(result.states for result in self.results)
            generated = counters.generated + sum(result.generated for result in self.results)
            self.stop = self._meter.look(
                states, generated, counters.depth, counters.states - counters.expanded
            )
        return self.stop is not None

    def _shorten(self, steps: list[Step]) -> list[Step]:
        """Drop the needless steps of a trace, and then search breadth first along the schedule of what remains."""
        player = Player(self.system)
        player.play(steps)
        name = player.violations[0]
        steps = shorten(self.system, steps, name)
        stage = Stage("shortening", _measure_bounds(player, steps))
        _, shortest = self.search(stage, Player(self.system))
        self.stop = None  # the violation stands, even if this search was cut short
        return steps if shortest is None or len(shortest) >= len(steps) else shortest

    def _confirm(self, steps: list[Step]) -> Player:
        """Replay a violation on fresh nodes. Raises CallError, with the adapter's fault, if it does not occur."""
        fresh = Player(System(Table(self.system.table.implementation, merging=False), self.system.monitor))
        if fresh.play(steps) is None and fresh.violations:
            Auditor(fresh.system.table).repeat_all()
            return fresh
        memoised = Player(self.system)
        memoised.play(steps)
        histories: dict[int, list[Event]] = {}
        for taken in memoised.taken:
            if taken.event is not None and not isinstance(taken.event, Start):
                histories.setdefault(taken.step.node, []).append(taken.event)
                self.auditor.compare(taken.step.node, histories[taken.step.node])
        raise CallError(
            "test/nondeterministic",
            f"a violation of {memoised.violations[0]} did not occur again on fresh nodes",
            why="The nodes behaved differently in two runs of the same trace.",
            instead="Fake the clock and random numbers, iterate in a fixed order, and share no state between nodes.",
        )


def _require_compiler() -> None:
    """The usual advice, `--engine python`, does not apply to this command."""
    try:
        require_compiler()
    except CallError as error:
        instead = f"`quorate test` needs a C compiler and a POSIX system: {format_install_hint()}."
        raise CallError(error.problem.code, error.problem.what, instead=instead) from error


def _measure_bounds(player: Player, steps: Sequence[Step]) -> Bounds:
    """Return the schedule of a trace, with the smallest bounds that allow it."""
    player.rewind()
    bounds, system = Bounds(1), player.system
    for step in steps:
        offers = system.list_offers(player.local(step.node))
        player.take(step)
        taken = player.taken[-1]
        if step.retry is not None:
            bounds = evolve(bounds, retries=bounds.retries + 1)
        elif taken.action == "node_acts":
            stimulus = next(offer.stimulus for offer in offers if offer.name == step.name)
            if stimulus not in (Stimulus.ROUTINE, Stimulus.START):
                bounds = evolve(bounds, schedule=(*bounds.schedule, (stimulus, step.node)))
        in_flight = min(MAX_IN_FLIGHT, player.model.count_in_flight(player.state))
        bounds = evolve(bounds, in_flight=max(bounds.in_flight, in_flight))
    return bounds
