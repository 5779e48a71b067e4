"""Confirms gained properties with more faults and a later horizon.

One more retry or a longer lease makes a search pass by moving the bug beyond its limits. So every limit is raised:
first by one, then beyond the numbers that the change has introduced. An instance that is too large gets random walks,
which confirm a gain only if no such number exceeds what was searched.
"""

from collections.abc import Iterator, Sequence
from math import log
from typing import Any

from attrs import evolve

from checker.checking.selection import names_of
from checker.engine.search.search import DEADLOCK
from checker.lang.errors import QuorateError
from checker.lang.model import Model
from checker.result.diagnostics import LIMIT_CODES, StopReason, WarningCode
from checker.result.difference import Confirmation, Obstacle
from checker.result.result import Result
from checker.tools.diff.fault_model import format_limit
from checker.tools.diff.raised_limits import SMALL_NUMBER, FaultLimits, Limits, with_limits
from checker.tools.diff.searching import Searching
from checker.tools.diff.written import role_in

MAX_STATES = {"python": 10_000, "tables": 20_000, "native": 1_000_000}
"""State limit of each search, by the engine that can run the model."""


def confirm_gains(
    names: Sequence[str], faults: FaultLimits, first: Result, searching: Searching
) -> dict[str, Confirmation]:
    """Recheck properties that hold in `first`, the search of the new version, and return the outcome for each."""
    with searching.phase("confirming the fix"):
        return _Recheck(names, faults, first, searching).run()


class _Recheck:
    def __init__(
        self, names: Sequence[str], faults: FaultLimits, first: Result, searching: Searching
    ) -> None:
        self.names, self.faults, self.first, self.searching = list(names), faults, first, searching
        self.old, self.new, self.base, self.number = faults.old, faults.new, faults.base, faults.number
        self.last = first
        self.warnings = [warning for warning in first.warnings if warning.code in LIMIT_CODES]
        self.searched = dict(self.base)
        """The largest value of each limit in a search that finished."""
        self.failed: dict[str, Confirmation] = {}

    def run(self) -> dict[str, Confirmation]:
        outcome = Confirmation(assumed=_format(self.faults.assumed), fixed=tuple(self.faults.fixed))
        try:
            outcome = evolve(outcome, sampled=_format(self._explore()))
            obstacle, detail = next(self._find_obstacles(), (None, ""))
        except QuorateError as error:
            obstacle, detail = Obstacle.ERROR, error.problem.what
        except ValueError as error:  # the class validates its own constants
            obstacle, detail = Obstacle.ERROR, str(error)
        raised = {limit: value for limit, value in self.searched.items() if value > self.base[limit]}
        outcome = evolve(outcome, limits=_format(raised), obstacle=obstacle, detail=detail)
        return dict.fromkeys(self.names, outcome) | self.failed

    def _explore(self) -> Limits:
        """Search ever larger instances. Return the limits of the random walks, if any were needed."""
        near, far = self.faults.near, self.faults.far
        if not near or (
            self._search(near) and (far == near or (self._is_affordable(near, far) and self._search(far)))
        ):
            return {}
        amount = max(self.number, self.new.code.repetitions - self.old.code.repetitions)
        if amount > 1:
            for limit, value in self.base.items():
                if (wanted := self.faults.clamp(limit, value + amount + 1)) > self.searched[limit]:
                    self._search({limit: wanted})
        if len(self.failed) == len(self.names):
            return {}
        model, names = self._instantiate(far)
        result = self.searching.walk(model, names, self.first)
        if result is None:
            return {}
        self._record(result, far)
        return far

    def _is_affordable(self, near: Limits, far: Limits) -> bool:
        """False if the growth from the first search to the last one, as a power of the limits, nears the budget."""
        if self.warnings or self.first.states is None or self.last.states is None:
            return True
        base_size, near_size, far_size = (
            sum(log(value + 1) for value in limits.values()) for limits in (self.base, near, far)
        )
        before, after = (log(max(1, counts.distinct)) for counts in (self.first.states, self.last.states))
        exponent = (after - before) / (near_size - base_size)
        return after + exponent * (far_size - near_size) <= log(MAX_STATES["native"] / 4)

    def _instantiate(self, limits: Limits) -> tuple[Model[Any], list[str]]:
        """Return an instance, and its properties that are still to be confirmed."""
        model = with_limits(self.new.code.model, limits)
        known = names_of(self.searching.declare(model))
        return model, [name for name in self.names if name in known and name not in self.failed]

    def _search(self, limits: Limits) -> bool:
        """Search one instance. Return False if it is too large."""
        if len(self.failed) == len(self.names) or self.searching.is_over():
            return True
        model, names = self._instantiate(limits)
        if not names:
            return True
        budget = MAX_STATES[self.last.engine]
        result = self.last = self.searching.check(model, properties=names, max_states=budget)
        if (
            result.stop_reason is StopReason.STATE_LIMIT
            and MAX_STATES[result.engine] > budget
            and not result.violated
        ):
            return self._search(limits)
        if result.violated:
            self._record(result, limits)
            return self._search(limits)
        codes = {warning.code for warning in result.warnings}
        if not result.has_passed or WarningCode.GUESSED_BOUND in codes:
            return False
        self.warnings = [warning for warning in self.warnings if warning.code in codes]
        self.searched |= {limit: max(value, self.searched[limit]) for limit, value in limits.items()}
        return True

    def _record(self, result: Result, limits: Limits) -> None:
        for prop in result.violated:
            # A check for deadlocks also reports a process that fails instead.
            name = prop.name if prop.name in self.names and prop.name not in self.failed else DEADLOCK
            self.failed[name] = Confirmation(_format(limits), obstacle=Obstacle.VIOLATED, violation=prop)

    def _find_obstacles(self) -> Iterator[tuple[Obstacle, str]]:
        if self.base and self.searching.is_over():
            yield Obstacle.STOPPED, ""
        if self._avoids_the_end():
            yield Obstacle.IDLE, ""
        for warning in self.warnings:
            yield Obstacle.WARNING, warning
        for limit, value in self.searched.items():
            if self.number > max(value, SMALL_NUMBER) and self.has_subject:
                yield Obstacle.OUT_OF_REACH, f"{format_limit(limit)}={self.number}"
        if self.faults.has_grown:
            for counter in self.faults.fixed:
                yield Obstacle.FIXED_LIMIT, counter

    def _avoids_the_end(self) -> bool:
        """True if an @at_end property may be gained by a new deadlock or failure, which the selection leaves out."""
        selected = self.searching.request.properties
        roles = (role_in(self.new.code.declaration, name) for name in self.names)
        if selected is None or DEADLOCK in selected or "at_end" not in roles:
            return False
        new = self.searching.check_each(self.new.code.model, [DEADLOCK])
        if not new.violated:
            return not new.holds
        old = self.searching.check_each(self.old.code.model, [DEADLOCK])
        return not {prop.name for prop in new.violated} <= {prop.name for prop in old.violated}

    @property
    def has_subject(self) -> bool:
        """False if the only gain is that no process can fail any more, which needs no search."""
        return not {*self.names}.isdisjoint(names_of(self.new.code.declaration))


def _format(limits: Limits) -> tuple[tuple[str, int], ...]:
    return tuple((format_limit(limit), value) for limit, value in limits.items())
