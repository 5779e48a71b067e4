"""The bounded search of a model with its own constants. By default, that of a cluster has a budget, so that it ends.

A search of three nodes may have a million states or ten billion, and only its first levels can tell. So it pauses early,
and gets a larger budget if the sizes of those levels suggest that it will end. An estimate that is wrong
costs time or coverage, which the report shows. It never turns an unfinished search into a pass.

The budget does not apply if the user chooses how the search runs, with `--no-larger-bounds`, `--max-states`,
`--max-depth`, `--engine`, `--search dfs`, `--keep-going`, `--compact` or `--disk`. If that search runs out of
states or memory, the simulator and the unbounded network still look for a violation.
"""

from collections.abc import Callable, Sequence
from math import exp, inf, log
from typing import Any

from attrs import evolve

from checker.checking.one_check import run_check
from checker.checking.plan import budgets
from checker.checking.task import Trial
from checker.engine.search.budget import Budget
from checker.engine.search.options import CheckOptions
from checker.frontend.reader import has_processes
from checker.lang.cluster import Cluster
from checker.lang.model import Model
from checker.result.diagnostics import StopReason
from checker.result.result import Result

MARGIN, MAX_LEAP = 4, 16
"""A search that goes on gets this multiple of its estimated cost, but at most the second multiple of its budget."""

WINDOW = 3
"""The number of levels over which growth is averaged."""


class FirstSearch:
    """Runs the search in stages, which share one clock. It `is_budgeted` unless the user has said how to search."""

    def __init__(self, model: Model[Any], options: CheckOptions) -> None:
        self._model, self._options, self._meter = model, options, options.start_meter()
        self._trial, budget = Trial(), options.budget
        self._states: float = budgets.FIRST_STATES
        is_requested = not (budget.whole_levels or options.keep_going or options.unbounded_network)
        self.may_be_replaced = is_requested and isinstance(model, Cluster) and not has_processes(model)
        """True if other stages should still run after a search that is too large."""
        self.is_budgeted = self.may_be_replaced and (
            (budget.max_states, budget.max_depth, options.compact_bits) == (None, None, None)
            and (options.engine, options.search) == ("auto", "bfs")
        )

    def try_in_python(self) -> tuple[Result, bool]:
        """Search only as far as is cheaper than compiling. Also return whether the search needs to be compiled."""
        self._trial.is_alone, self._trial.budget = True, limit_states(self._options.budget)
        result = run_check(
            self._model, evolve(self._options, advice=False), trial=self._trial, meter=self._meter
        )
        return result, result.stop_reason in (StopReason.STATE_LIMIT, StopReason.PHASE_TIME_LIMIT)

    def run(self, reach: Callable[[], int] = lambda: 0) -> Result:
        """Search. If there is a budget, a native search goes on beyond it while its end seems within `reach` states."""

        def extend(levels: Sequence[int]) -> Budget | None:
            return limit() if self._raise_budget(levels, reach) else None

        def limit() -> Budget:
            self._trial.budget = evolve(limit_states(self._options.budget, self._states), extend=extend)
            return self._trial.budget

        self._trial.is_alone, self._trial.budget = False, limit() if self.is_budgeted else None
        return run_check(self._model, self._options, trial=self._trial, meter=self._meter)

    def go_on(self, result: Result, reach: Callable[[], int]) -> Result:
        """The same for a search that CPython has slowed down, which cannot pause and has to start again."""
        while self.is_budgeted and result.stop_reason is StopReason.STATE_LIMIT and result.unfinished:
            if not self._raise_budget(result.unfinished.levels, reach):
                break
            result = self.run(reach)
        return result

    def _raise_budget(self, levels: Sequence[int], reach: Callable[[], int]) -> bool:
        # If CPython has used up the budget, later states will cost at least what those of the last level did.
        cost = self._states / levels[-1] if levels and sum(levels) < self._states else 1
        estimate = max(cost * estimate_states(levels), self._states + 1)
        if estimate > budgets.REACHABLE_STATES or estimate > (most := reach()):
            return False
        self._states = min(MARGIN * estimate, MAX_LEAP * self._states, most)
        return True


def limit_states(budget: Budget, states: float | None = None) -> Budget:
    """Return a budget of states whose outcome does not depend on the number of threads."""
    most = int(states or budgets.FIRST_STATES)
    return evolve(
        budget,
        max_states=most,
        whole_levels=True,
        python_states=most // budgets.PYTHON_COST,
        max_escapes=most // budgets.ESCAPE_COST,
    )


def estimate_states(levels: Sequence[int]) -> float:
    """Estimate the size of a state space from its first levels, by assuming that their growth keeps slowing as it has.

    The sizes of the levels of a protocol form a bell, whose logarithm is close to a parabola.
    """
    window = min(WINDOW, (len(levels) - 1) // 2)
    if window < 1 or not all(levels):
        return inf
    first, middle, last = (log(levels[-1 - n * window]) for n in (2, 1, 0))
    slowing = max((2 * middle - first - last) / window**2, 0)
    growth = (last - middle) / window - slowing * (window - 1) / 2
    # Growth that has not begun to slow will do so within as many levels again.
    slowing = max(slowing, abs(growth) / (2 * len(levels)), 1 / len(levels) ** 2)
    total = float(sum(levels))
    while last > 0 and total < budgets.REACHABLE_STATES**2:
        growth -= slowing
        last += growth
        total += exp(last)
    return total
