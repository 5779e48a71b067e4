"""Takes the runs of one instance of a `Cluster`, and follows up the signs of a bug.

Two signs say that a violation is near: a false lemma, and a step that raises. More runs start from such states.

Some runs may duplicate messages although the spec does not allow it. Any message can then arrive very late,
without the run having to hold back just that one. Such a trace counts only if a retransmission can replace each copy.

Node classes take most of their steps in place: at first in CPython, and then compiled. Only the runs that need whole
states, for an ending or a lemma, use the model's actions, and so does every finding from then on.
"""

import sys
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from random import Random
from typing import NamedTuple

from checker.engine.simulation.cluster import RAISES, ClusterNodes, Flooded, SimulatedModel, Trace, Violated
from checker.engine.simulation.compilation import Compilation
from checker.engine.simulation.in_place import FEW_REQUESTS, InPlaceSteps, Watch
from checker.engine.simulation.library import Outcome, find_schedulers
from checker.engine.simulation.network import Network, Suspect
from checker.engine.simulation.progress import Progress, choose_group, count_usable_requests
from checker.engine.simulation.scheduler import (
    CROWD,
    DUEL,
    RATES,
    RELAY,
    SCATTER,
    TURNS,
    Run,
    Style,
    draw_calm,
    draw_isolation,
    draw_partitions,
    draw_succession,
)
from checker.engine.simulation.shortening import drop_duplicates, repeat, reproduce, shorten
from checker.frontend.code_tracer import TooManyIterations, limit_iterations
from checker.frontend.declared import Property
from checker.lang import operations
from checker.lang.consistency import list_consistency_models
from checker.lang.goals import Goal

LEMMA_STATES, LEMMA_BRANCHES, ERROR_BRANCHES = 2, 3, 40
"""In how many states of a run lemmas are checked, and how many short runs start where one is false or a step raises."""

SPEED_UP, COMPILED_SPEED_UP = 10, 100
"""A run in place costs one step of the budget for this many of its own."""

DELAYED_SPEED_UP = 2
"""The first number with a `max_delay`. Few messages are then in flight, so a whole state costs little more."""

STATE_BYTES = 8192
"""A compiled step costs more in proportion if its state is larger."""

BATCH = 16
"""How many compiled runs share their rates, since drawing them takes as long as a run."""

WHOLE_SHARE_WITH_GOALS, WHOLE_SHARE = 0.5, 0.1
"""The steps on whole states that accompany each step of that budget, with goals or lemmas and without."""

EARLY_SHARE = 0.75
"""How many of those are taken while the C compiler works. The instance may get less of the budget than it expects."""

FEW_NODES = (None, None, None, None, RATES, DUEL, RELAY)
MANY_NODES = (None, RATES, RELAY, *[DUEL] * 8)
"""The styles of the runs in place, with up to three nodes and with more. None stands for a calm run."""

CLIENTS, CLIENT_RUNS = (RATES, SCATTER, SCATTER), 0.6
"""The styles of this share of the runs if the model declares a consistency model."""

ISOLATION_RUNS = 0.5
"""The share of the runs with a long history that cut off the node which has just served clients."""

HAUNTED_RUNS = 0.3
"""The share of those that offer old messages and allow duplicates. With many nodes, all duels do."""

SUCCESSION_SHARE = 0.2
"""The steps for successions of leaders, as a share of the other steps in place. They come on top of the budget."""

FREE_ITERATIONS, MAX_ITERATIONS, ITERATIONS_PER_STEP = 50_000, 500_000, 500
"""How many iterations CPython may spend on the histories of a run for free, and at most; and how many then cost a step."""

_CHECKERS = [
    x.__code__ for x in vars(operations).values() if getattr(x, "__module__", "") == operations.__name__
]

MAX_SETBACKS = 4
"""Maximum number of exceptions that are followed up, and of traces that turn out to need a duplicate."""

ESCAPE_SHARE = 0.25
"""The share of the budget for the runs that compiled code cannot finish."""


type _Batch = tuple[SimulatedModel, Run, int, bool]
"""What decides some runs in place: their instance, parameters and seed, and whether they are haunted."""


class Stalled(NamedTuple):
    """A trace after which `progress` finds that a goal is not reached."""

    progress: Progress
    trace: Trace


class Runs:
    """The runs of an `instance`. `duplicating` is the same with duplicates, or else the instance itself.

    The first real trace to a false lemma is kept in `broken`, and the first to an exception in `error`.
    If it `explains`, more runs look for a violation near that exception.
    """

    def __init__(
        self,
        instance: SimulatedModel,
        duplicating: SimulatedModel,
        goals: Mapping[str, Goal],
        lemmas: Sequence[Property],
        *,
        in_place: bool,
        explains: bool = True,
    ) -> None:
        self._explains = explains
        self.instance, self._duplicating, self._goals, self._lemmas = instance, duplicating, goals, lemmas
        schedulers = find_schedulers()  # before any run enters the sandbox
        self._watch = Watch(instance) if in_place and schedulers else None
        self._network = Network(self._watch) if self._watch else None
        self.compilation = Compilation(instance)
        monitors = list_consistency_models(type(instance.declaration.model)).values()
        self._checkers = _CHECKERS if monitors and all(x.checks_long_histories for x in monitors) else []
        self._last_batch: _Batch | None = None
        self._retry: _Batch | None = None
        self._early: tuple[int, Violated | Stalled] | None = None  # with the whole steps before its run
        self._novel: list[tuple[SimulatedModel, Suspect]] = []
        self.count = self._whole_count = self._whole_steps = self._in_place_steps = 0
        self._in_place_cost = self._succession_cost = self._escape_cost = self._early_steps = 0.0
        self._errors = self._duplicates = self._excuses = self._last = 0
        self.endings: Counter[str] = Counter()
        self.flooded: set[str] = set()
        self.mismatched: set[str] = set()
        self.broken: Violated | None = None
        self.error: Violated | None = None

    @property
    def steps(self) -> int:
        """The number of steps that the runs have taken."""
        return self._whole_steps + self._in_place_steps

    @property
    def cost(self) -> float:
        """The part of the budget that they have used."""
        return self._in_place_cost if self._watch else self._whole_steps

    @property
    def _whole_share(self) -> float:
        return WHOLE_SHARE_WITH_GOALS if self._goals or self._lemmas else WHOLE_SHARE

    def take(self, seed: str, *, is_suspect: bool) -> Violated | Stalled | None:
        """Take the next run, or several compiled ones.

        Checking a history may take exponential time. So a slow check counts against the budget, and a slower one ends its run.
        """
        if not self._checkers:
            return self._take(seed, is_suspect=is_suspect)
        with limit_iterations(self._checkers, MAX_ITERATIONS) as iterations:
            try:
                return self._take(seed, is_suspect=is_suspect)
            except TooManyIterations:
                return None
            finally:
                steps = max(0, next(iterations) - FREE_ITERATIONS) // ITERATIONS_PER_STEP
                self._charge(steps, 1)
                self._whole_steps += 0 if self._watch else steps

    def _lift_limit(self) -> AbstractContextManager[object]:
        """A finding must not be lost because it is slow to confirm."""
        return limit_iterations(self._checkers, sys.maxsize) if self._checkers else nullcontext()

    def _take(self, seed: str, *, is_suspect: bool) -> Violated | Stalled | None:
        """Take the next run, or several compiled ones."""
        turn, finding = self._early or (self._whole_steps, None)
        if self._watch and turn > self._whole_share * self.cost and not self.compilation.is_building:
            return self._take_in_place(Random(f"{seed} in place {self._in_place_steps}"))
        if finding is None:
            self.count += 1
            finding = self._take_whole(seed, is_suspect=is_suspect)
        self._early = (turn, finding) if finding is not None and self.compilation.is_building else None
        return None if self._early else finding

    def compile(self, budget: float) -> None:
        """Start to compile the steps if there are new values. It must not run in the sandbox.

        While the C compiler works, the runs on whole states use up most of their part of the `budget`. How far they get
        does not depend on its speed, and what they find waits for its turn.
        """
        is_again = self.compilation.steps is not None
        if self._watch and self.compilation.start(self._watch):
            self._retry = self._last_batch if is_again else None  # it may have ended at a finding
            self._early_steps = EARLY_SHARE * self._whole_share * budget

    def load_if_due(self) -> None:
        """Wait for the C compiler once the early runs are over. Call this before each run, outside the sandbox."""
        if self.compilation.is_building and (self._early or self._whole_steps > self._early_steps):
            self.compilation.finish()

    def repeat_novel_runs(self, is_done: Callable[[], bool]) -> None:
        """Repeat in CPython the compiled runs that were the first to take some branch, the rarest first."""
        while self._novel and not is_done():
            instance, run = self._novel.pop()
            with suppress(Violated):
                repeat(instance.focus("", ()), [run.start], run.list_steps())

    def _take_whole(self, seed: str, *, is_suspect: bool) -> Violated | Stalled | None:
        """Every other run is plain, with an ending. If a bug is likely, most are duels instead."""
        has_only_plain = self._watch is not None and not self._lemmas
        self._whole_count += 2 if has_only_plain and self._whole_count else 1
        is_plain = has_only_plain or self._whole_count % (6 if is_suspect else 2) == 1
        instance = self.instance if is_plain or self._duplicates >= MAX_SETBACKS else self._duplicating
        steps, random = instance.steps, Random(f"{seed} {self._whole_count}")
        has_ending = is_plain and bool(self._goals) and self._excuses < 2
        styles = [DUEL] if is_suspect and not is_plain else [RATES, DUEL, *([CROWD] if has_ending else [])]
        try:
            return self._play(instance, random, styles, has_ending=has_ending)
        except Violated as violation:
            with self._lift_limit():
                return self._follow_up(instance, violation, random)
        finally:
            self._last = max(TURNS[0], instance.steps - steps)
            self._whole_steps += self._last

    def _take_in_place(self, random: Random) -> Violated | None:
        assert self._watch is not None
        model, before = self.instance.model, self._in_place_cost
        if not self.instance.start(random):
            self._in_place_cost += TURNS[-1]
            return None
        is_succession = bool(model.requests) and self._succession_cost < SUCCESSION_SHARE * before
        if is_succession:
            run, is_haunted = draw_succession(random), model.nodes > 3
        elif self._watch.records and model.requests > FEW_REQUESTS and random.random() < ISOLATION_RUNS:
            run, is_haunted = draw_isolation(random), False
        else:
            run, is_haunted = _draw_run(random, has_many=model.nodes > 3, has_clients=self._watch.records)
        instance = self._duplicating if is_haunted and self._duplicates < MAX_SETBACKS else self.instance
        retry, self._retry = self._retry, None
        instance, run, seed, is_haunted = retry or (instance, run, random.getrandbits(63), is_haunted)
        self._last_batch = instance, run, seed, is_haunted
        try:
            self._play_in_place(instance, (), run, Random(seed), is_haunted=is_haunted)
        except Violated as violation:
            with self._lift_limit():
                return self._follow_up(instance, violation, random)
        finally:
            if is_succession:
                self._succession_cost += self._in_place_cost - before
                self._in_place_cost = before
        return None

    def _play_in_place(
        self, instance: SimulatedModel, prefix: Trace, run: Run, random: Random, *, is_haunted: bool
    ) -> None:
        """Continue a trace, or start anew. Raises Violated if the run has a finding that the model's own actions repeat."""
        assert self._watch is not None
        assert self._network is not None
        compiled, totals = None if prefix else self.compilation.steps, self._network.totals
        steps = compiled or InPlaceSteps(instance, self._watch, prefix[-1:] or self.instance.starts, random)
        runs, cost, count = totals.runs, totals.cost, BATCH if compiled else 1
        suspect = self._network.play(instance, steps, run, random, count=count, is_haunted=is_haunted)
        self.count += totals.runs - runs
        if isinstance(steps, InPlaceSteps):
            is_delayed = getattr(instance.model, "max_delay", None) is not None
            self._charge(totals.cost - cost, DELAYED_SPEED_UP if is_delayed else SPEED_UP)
            self.compilation.observe(steps)
        else:
            self._charge(totals.cost - cost, COMPILED_SPEED_UP / max(1, steps.state_bytes / STATE_BYTES))
            self.compilation.runs += totals.runs - runs
        if suspect is None:
            return
        if suspect.outcome is Outcome.NOVEL:
            self._novel.append((instance, suspect))
        elif compiled and suspect.outcome is Outcome.ESCAPED:
            self._finish_escaped(instance, suspect, random)
        else:
            with self._lift_limit():
                self._repeat(instance, prefix, suspect)
            if compiled:
                self.compilation.count_false_alarm()

    def _finish_escaped(self, instance: SimulatedModel, run: Suspect, random: Random) -> None:
        """Let CPython go on where compiled code has stopped, so that what it cannot represent is still explored."""
        if self.compilation.count_escape() <= 2 or self._escape_cost < ESCAPE_SHARE * self._in_place_cost:
            before = self._in_place_cost
            trace = self._repeat(instance, (), run)
            self.compilation.make_room(step.world for step in trace[-2:])
            self._play_in_place(instance, trace, draw_calm(random), random, is_haunted=False)
            self._escape_cost += self._in_place_cost - before
        else:
            self.compilation.skip_escape(run)

    def _repeat(self, instance: SimulatedModel, prefix: Trace, run: Suspect) -> Trace:
        steps = instance.steps
        try:
            return repeat(instance, prefix or [run.start], run.list_steps())
        finally:
            self._charge(instance.steps - steps, SPEED_UP if self.compilation.steps is None else 1)

    def _charge(self, steps: int, speed_up: float) -> None:
        self._in_place_steps += steps
        self._in_place_cost += steps / speed_up

    def _follow_up(self, instance: SimulatedModel, violation: Violated, random: Random) -> Violated | None:
        """Return a violation if it is real. After an exception, look for one nearby."""
        try:
            if violation.name.startswith(RAISES) and self._explains:
                if self._watch is not None:  # a long run has used up the requests that the branches need
                    focused = instance.focus(violation.name, instance.properties)
                    violation.trace = [
                        *shorten(focused, violation.trace, partial(reproduce, focused, violation.name))
                    ]
                self.error = self.error or self._make_real(instance, violation, instance.properties)
                self._errors += 1
                instance.drops_errors = True
                self._branch_before_error(instance, violation.trace, random)
                instance.drops_errors = self._errors >= MAX_SETBACKS
                return None
        except Violated as nearby:
            violation = nearby
        return self._make_real(instance, violation, instance.properties)

    def _branch_before_error(self, instance: SimulatedModel, trace: Trace, random: Random) -> None:
        """The node whose step has raised is in a state that nobody expected, so it drives the runs in place."""
        if self._watch is None:
            _branch(instance, trace[:-1], ERROR_BRANCHES, random)
            return
        names = [*trace[0].world.nodes]
        subject = next((getattr(each, "to", each) for each in trace[-1].arguments), None)
        driver = names.index(subject) if subject in names else -1
        for _ in range(SPEED_UP * ERROR_BRANCHES):
            self._play_in_place(
                instance, trace[:-1], draw_calm(random, TURNS[:2], driver), random, is_haunted=True
            )

    def ignore_errors(self) -> None:
        """Skip a step that raises, as a running node does."""
        self.instance.drops_errors = self._duplicating.drops_errors = True

    def forbid_duplicates(self) -> None:
        """Let messages be duplicated only if the spec allows it."""
        self._duplicating = self.instance

    def excuse_stall(self) -> None:
        """A bound has caused the last stall. Its schedules are not charged, so endings stop if that recurs."""
        self._whole_steps -= self._last - TURNS[0]
        self._excuses += 1

    def _play(
        self, instance: SimulatedModel, random: Random, styles: Sequence[Style], *, has_ending: bool
    ) -> Stalled | None:
        if not (start := instance.start(random)):
            return None
        nodes = ClusterNodes(instance, start)
        nodes.requests = count_usable_requests(nodes) if self._goals else instance.model.requests
        with suppress(Flooded):
            draw_partitions(random, styles).play(nodes, random)
        self._check_lemmas(nodes, random)
        return self._end(nodes, random) if has_ending else None

    def _end(self, nodes: ClusterNodes, random: Random) -> Stalled | None:
        group = choose_group(nodes, random.choice(list(self._goals.values())), random)
        progress = Progress(self._goals, group, random.getrandbits(32))
        if group and progress.check(nodes.instance, nodes.trace) is not None:
            return Stalled(progress, nodes.trace)
        self.endings.update(progress.reached)
        self.flooded.update(filter(None, [progress.flooded]))
        self.mismatched.update(filter(None, [progress.mismatched]))
        return None

    def _check_lemmas(self, nodes: ClusterNodes, random: Random) -> None:
        """Lemmas are slow. They are most likely false just after a very late message has changed a node."""
        instance, trace = nodes.instance, nodes.trace
        latest = sorted(nodes.delays, key=nodes.delays.__getitem__, reverse=True)
        for end in (*latest[: None if self.broken else LEMMA_STATES], len(trace)):
            if (lemma := instance.find_false(self._lemmas, trace[end - 1].world)) is not None:
                self.broken = self.broken or self._make_real(
                    instance, Violated(lemma.name, trace[:end]), [lemma]
                )
                if self.broken:
                    self._lemmas = [lemma]
                    _branch(instance, trace[:end], LEMMA_BRANCHES, random)
                return

    def _make_real(
        self, instance: SimulatedModel, violation: Violated, properties: Sequence[Property]
    ) -> Violated | None:
        if instance is self.instance:
            return violation
        duplicating, real = (each.focus(violation.name, properties) for each in (instance, self.instance))
        trace = drop_duplicates(duplicating, real, violation)
        self._duplicates += trace is None and not self.broken
        return Violated(violation.name, trace) if trace else None


def _branch(instance: SimulatedModel, trace: Trace, count: int, random: Random) -> None:
    for _ in range(count):
        with suppress(Flooded):
            draw_partitions(random, turns=TURNS[:1]).play(
                ClusterNodes(instance, trace, instance.model.requests), random
            )


def _draw_run(random: Random, *, has_many: bool, has_clients: bool) -> tuple[Run, bool]:
    """Return a run in place, and whether it is haunted."""
    is_for_clients = has_clients and random.random() < CLIENT_RUNS
    style = random.choice(CLIENTS if is_for_clients else MANY_NODES if has_many else FEW_NODES)
    is_haunted = random.random() < HAUNTED_RUNS or (has_many and style is DUEL)
    turns = TURNS[2:] if style is DUEL else TURNS[1:]  # a short duel seldom gets to a third leader
    turns = TURNS[1:2] if is_for_clients else turns  # the requests are soon used up
    return draw_calm(random) if style is None else draw_partitions(random, [style], turns), is_haunted
