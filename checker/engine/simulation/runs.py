"""Takes the runs of one instance of a `Cluster`, and follows up the signs of a bug.

Two signs say that a violation is near: a false lemma, and a step that raises. More runs start from such states.

Half of the runs may duplicate messages although the spec does not allow it. Any message can then arrive very late,
without the run having to hold back just that one. Such a trace counts only if it needs no second delivery.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from random import Random
from typing import NamedTuple

from checker.engine.simulation.cluster import RAISES, ClusterNodes, Flooded, Instance, Trace, Violated
from checker.engine.simulation.progress import Progress, choose_group, count_usable_requests
from checker.engine.simulation.scheduler import CROWD, DUEL, RATES, TURNS, Run, Style
from checker.engine.simulation.shortening import drop_duplicates
from checker.frontend.declared import Property
from checker.lang.goals import Goal

LEMMA_STATES, LEMMA_BRANCHES, ERROR_BRANCHES = 2, 3, 40
"""In how many states of a run lemmas are checked, and how many short runs start where one is false or a step raises."""

MAX_SETBACKS = 4
"""Maximum number of exceptions that are followed up, and of traces that turn out to need a duplicate."""


class Stalled(NamedTuple):
    """A trace after which `progress` finds that a goal is not reached."""

    progress: Progress
    trace: Trace


class Runs:
    """The runs of an `instance`. `duplicating` is the same with duplicates, or else the instance itself.

    The first real trace to a false lemma is kept in `broken`, and the first to an exception in `error`.
    """

    def __init__(
        self, instance: Instance, duplicating: Instance, goals: Mapping[str, Goal], lemmas: Sequence[Property]
    ) -> None:
        self.instance, self._duplicating, self._goals, self._lemmas = instance, duplicating, goals, lemmas
        self.count = self.steps = self._errors = self._duplicates = self._excuses = self._last = 0
        self.endings: Counter[str] = Counter()
        self.flooded: set[str] = set()
        self.mismatched: set[str] = set()
        self.broken: Violated | None = None
        self.error: Violated | None = None

    def take(self, seed: str, *, is_suspect: bool) -> Violated | Stalled | None:
        """Take the next run. Every other one is plain, with an ending. If a bug is likely, most are duels instead."""
        self.count += 1
        is_plain = self.count % (6 if is_suspect else 2) == 1
        instance = self.instance if is_plain or self._duplicates >= MAX_SETBACKS else self._duplicating
        steps, random = instance.steps, Random(f"{seed} {self.count}")
        has_ending = is_plain and bool(self._goals) and self._excuses < 2
        styles = [DUEL] if is_suspect and not is_plain else [RATES, DUEL, *[CROWD] * has_ending]
        try:
            return self._play(instance, random, styles, has_ending=has_ending)
        except Violated as violation:
            return self._make_real(instance, violation, instance.properties)
        finally:
            self._last = max(TURNS[0], instance.steps - steps)
            self.steps += self._last

    def forbid_duplicates(self) -> None:
        """Let messages be duplicated only if the spec allows it."""
        self._duplicating = self.instance

    def excuse_stall(self) -> None:
        """A bound has caused the last stall. Its schedules are not charged, so endings stop if that recurs."""
        self.steps, self._excuses = self.steps - self._last + TURNS[0], self._excuses + 1

    def _play(
        self, instance: Instance, random: Random, styles: Sequence[Style], *, has_ending: bool
    ) -> Stalled | None:
        if not (start := instance.start(random)):
            return None
        nodes = ClusterNodes(instance, start)
        nodes.requests = count_usable_requests(nodes) if self._goals else instance.model.requests
        try:
            with suppress(Flooded):
                Run(nodes, random, styles).play()
            self._check_lemmas(nodes, random)
            return self._end(nodes, random) if has_ending else None
        except Violated as violation:
            if not violation.name.startswith(RAISES):
                raise
            self.error = self.error or self._make_real(instance, violation, instance.properties)
            self._errors += 1
            instance.drops_errors = True
            _branch(instance, violation.trace[:-1], ERROR_BRANCHES, random)
            instance.drops_errors = self._errors >= MAX_SETBACKS
            return None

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
        self, instance: Instance, violation: Violated, properties: Sequence[Property]
    ) -> Violated | None:
        if instance is self.instance:
            return violation
        duplicating, real = (each.focus(violation.name, properties) for each in (instance, self.instance))
        trace = drop_duplicates(duplicating, real, violation)
        self._duplicates += trace is None and not self.broken
        return Violated(violation.name, trace) if trace else None


def _branch(instance: Instance, trace: Trace, count: int, random: Random) -> None:
    for _ in range(count):
        with suppress(Flooded):
            Run(ClusterNodes(instance, trace, instance.model.requests), random).play(TURNS[:1])
