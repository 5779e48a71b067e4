"""Searches one scenario: breadth first, then by random walks, with a test of progress from the states on the way.

Budgets count states and steps, and the walks have a fixed seed, so the result is the same on every machine.
"""

from __future__ import annotations

import random
from collections import deque
from collections.abc import Sequence

from attrs import frozen

from checker.exercises.labs.system import Move, Packet, Run, Stall, State, System, Violation, list_sent

WALK_LENGTHS = (15, 30, 60, 100)
STALE_TRIES = 8
"""How many old messages a walk tries, to find one that still has an effect."""

CANDIDATES = 4
"""How many failures the walks collect before the shortest is reported."""


@frozen
class Failure:
    """A trace to a violation, or to a state from which the recovery `variant` stalls."""

    cause: Violation | Stall
    trace: tuple[int, ...]
    variant: int = 0


class Search:
    """One search. A violation of safety is reported in preference to a stall."""

    def __init__(self, system: System) -> None:
        self.system = system
        self.states = 0
        self.is_exhaustive = False
        self._scenario = system.environment.scenario
        self._random = random.Random(0)
        self._probed: set[tuple[tuple[int, ...], int, int]] = set()
        self._violations: list[Failure] = []
        self._stalls: list[Failure] = []

    def run(self) -> Failure | None:
        """Return a short failure, if the search finds one."""
        system = self.system
        if system.boot_violation is not None:
            return Failure(system.boot_violation, ())
        for variant in range(system.environment.recoveries):
            self._probe(system.initial, (), variant)
        self._search_breadth_first()
        end = system.steps + self._scenario.steps
        while system.steps < end and len(self._violations) < CANDIDATES:
            self._walk()
        failures = [shorten(system, each) for each in (self._violations or self._stalls)[:CANDIDATES]]
        return min(failures, key=lambda failure: len(failure.trace), default=None)

    def _probe(self, state: State, trace: Sequence[int], variant: int | None = None) -> None:
        """Lose all messages in flight, and let the cluster recover."""
        environment = self.system.environment
        variant = self._random.randrange(environment.recoveries) if variant is None else variant
        key = state.locals, state.history, variant
        if key in self._probed:
            return
        self._probed.add(key)
        run = Run(self.system, state, trace)
        try:
            environment.recover(run, variant)
        except Violation as violation:
            self._violations.append(Failure(violation, tuple(run.trace)))
        except Stall as stall:
            self._stalls.append(Failure(stall, tuple(trace), variant))

    def _search_breadth_first(self) -> None:
        system = self.system
        seen = {system.initial}
        queue: deque[tuple[State, tuple[int, ...]]] = deque([(system.initial, ())])
        while queue and len(seen) < self._scenario.states and len(self._violations) < CANDIDATES:
            state, trace = queue.popleft()
            if len(self._stalls) < CANDIDATES:
                self._probe(state, trace)
            for action in (*list_sent(state), *system.list_moves(state)):
                result = system.step(state, action)
                if result is None:
                    continue
                after, outcome = result
                if outcome.violation is not None:
                    self._violations.append(Failure(outcome.violation, (*trace, action)))
                elif after not in seen:
                    seen.add(after)
                    queue.append((after, (*trace, action)))
        self.states, self.is_exhaustive = len(seen), not queue

    def _walk(self) -> None:
        """Take one walk. Each has its own rates, because bugs need different mixes of faults."""
        run, draw, choose = Run(self.system), self._random.random, self._random.choice
        loss, stale, haste = choose((0, 0.1, 0.3)), choose((0.05, 0.2, 0.4)), choose((0.05, 0.15, 0.3))
        isolation, nodes = choose((0, 0.15, 0.3)), range(len(self.system.environment.names))
        cut_off: set[int] = set()
        try:
            for _ in range(choose(WALK_LENGTHS)):
                history = run.state.history
                roll = draw() * (1 if run.queue else stale + haste)
                if roll < stale:
                    self._deliver_stale(run)
                elif roll < stale + haste:
                    self._take_move(run)
                    if draw() < 0.3:
                        cut_off = {node for node in nodes if draw() < isolation}
                else:
                    number = run.queue.pop(self._random.randrange(len(run.queue)))
                    packet = self.system.actions.values[number]
                    assert isinstance(packet, Packet)
                    if (packet.sender in cut_off) == (packet.to in cut_off) and draw() >= loss:
                        run.take(number)
                if run.state.history != history and draw() < 0.1:
                    self._probe(run.state, run.trace)
        except Violation as violation:
            self._violations.append(Failure(violation, tuple(run.trace)))
        else:
            self._probe(run.state, run.trace)

    def _deliver_stale(self, run: Run) -> None:
        """Deliver a duplicate or a delayed message, preferably one that changes a node or the history."""
        sent, fallback = list_sent(run.state), None
        for number in self._random.sample(sent, min(STALE_TRIES, len(sent))):
            result = self.system.step(run.state, number)
            assert result is not None
            after, outcome = result
            if after != run.state or outcome.violation is not None:
                run.take(number)
                return
            fallback = number if outcome.packets else fallback
        if fallback is not None:
            run.take(fallback)

    def _take_move(self, run: Run) -> None:
        """Draw the type of move first, so that a type with many arguments does not crowd out the others."""
        groups: dict[str, list[int]] = {}
        for number in self.system.list_moves(run.state):
            move = self.system.actions.values[number]
            assert isinstance(move, Move)
            groups.setdefault(move.argument if move.name == "timeout" else move.name, []).append(number)
        run.take(self._random.choice(self._random.choice(list(groups.values()))))


def shorten(system: System, failure: Failure) -> Failure:
    """Drop the steps that a failure can do without."""

    def attempt(trace: Sequence[int]) -> Failure | None:
        run = Run(system)
        try:
            for number in trace:
                run.take(number)  # a step that depended on a dropped one is skipped
            if isinstance(failure.cause, Stall):
                system.environment.recover(Run(system, run.state), failure.variant)
        except Violation as violation:
            return Failure(violation, tuple(run.trace)) if isinstance(failure.cause, Violation) else None
        except Stall as stall:
            return Failure(stall, tuple(run.trace), failure.variant)
        return None

    best, previous = failure, len(failure.trace) + 1
    while len(best.trace) < previous:
        previous = len(best.trace)
        for width in (8, 4, 2, 1):
            for start in range(len(best.trace) - width, -1, -1):
                best = attempt(best.trace[:start] + best.trace[start + width :]) or best
    return best
