"""Which engine explores a model: the reference engine, native code, or first the one and then the other.

With `auto` CPython begins: it looks at everything that a spec can do wrong, and a model of a few
hundred states is done before a compiler would be.  Larger ones are handed to native code, which
starts afresh.  Where it cannot run, because there is no compiler or the spec uses what it does not
know, the reference engine goes on, and the result says why.
"""

from __future__ import annotations

import sys

from attrs import evolve

from checker.checking.initial_bounds import initial_violations
from checker.checking.python_search import search_by_python
from checker.checking.task import Engine, Explored, Task, unexplored
from checker.explore.budget import END_OF_TRIAL, out_of_states
from checker.explore.system import NO_MEMORY, OutOfBudget
from checker.lang.errors import CallError, SpecError

MOST_WORKERS = 1024
"""Threads of one native search."""

TRIAL_STATES = 500
"""With `auto`, models of no more states than this never see a compiler."""

TRIAL_S = 1.5
"""Seconds of the processor after which a trial ends, however few states it has seen."""

TRIAL_STEPS = 50_000
"""With `auto`, random behaviours of no more steps than this in all are walked by CPython."""


def explore(task: Task, engine: Engine) -> Explored:
    """Do a search with an engine; where a budget runs out, what was found until then.

    Random behaviours are the same for the same seed and engine.  Raises SpecError and CallError; with
    `engine="native"` also where only native code is unable.
    """
    _must_be_possible(task)
    if engine == "auto" and sys.platform == "emscripten":
        engine = "python"  # a browser has no compiler
    so_far = unexplored(task, engine)
    try:
        if engine == "python":
            _must_need_no_native_code(task)
            return search_by_python(task)
        if engine == "native" or task.compact_bits or task.spread or (task.shelter and task.shelter.resume):
            return _search_natively(task)
        if not task.workers and not task.shelter:
            so_far, more = _trial(task, so_far)
            if not more:
                return so_far
        return _search_natively(task) if task.shelter else _search_natively_if_possible(task)
    except SpecError as error:
        violations = initial_violations(task) if error.problem.code == "state/outside-bounds" else ()
        if not violations:
            raise
        return evolve(so_far, exploration=evolve(so_far.exploration, violations=violations))
    except OutOfBudget as spent:
        return _ended(so_far, spent.reason, spent.not_native)
    except MemoryError:
        return _ended(so_far, NO_MEMORY, None)


def _trial(task: Task, nothing: Explored) -> tuple[Explored, bool]:
    """What the reference engine finds of a small model, and whether there is more to find."""
    if task.walks is not None:
        small = task.walks.behaviours * task.walks.depth <= TRIAL_STEPS
        return (search_by_python(task), False) if small else (nothing, True)
    if (task.meter.budget.max_states or TRIAL_STATES + 1) <= TRIAL_STATES:
        return search_by_python(task), False
    found = search_by_python(task, task.meter.for_trial(TRIAL_STATES, TRIAL_S))
    return found, found.exploration.stopped in (out_of_states(TRIAL_STATES), END_OF_TRIAL)


def _search_natively(task: Task) -> Explored:
    from checker.checking.native_search import search_by_native_code  # which small models never need

    return search_by_native_code(task)


def _search_natively_if_possible(task: Task) -> Explored:
    """What native code finds, or the reference engine where native code is unable, with the reason."""
    try:
        return _search_natively(task)
    except (SpecError, CallError) as error:
        if not error.problem.code.startswith(("native/", "subset/")):
            raise
        why = _why_not_native(error)
    try:
        found = search_by_python(task)
    except OutOfBudget as spent:
        spent.not_native = why
        raise
    return evolve(found, notes=(*found.notes, why), not_native=why)


def _why_not_native(error: SpecError | CallError) -> str:
    """One line on why the reference engine had to do."""
    problem = error.problem
    at = f" ({problem.at})" if problem.at else ""
    return f"the native engine cannot run this{at}: {problem.what}. {problem.instead}".strip()


def _ended(so_far: Explored, reason: str, not_native: str | None) -> Explored:
    """What was known when something ran out while nothing could be searched, say while a spec was compiled."""
    found = evolve(so_far.exploration, stopped=reason, complete=False)
    notes = so_far.notes if not_native is None else (*so_far.notes, not_native)
    return evolve(so_far, exploration=found, notes=notes, not_native=not_native)


# -- what no engine can do ------------------------------------------------------------------------


def _must_be_possible(task: Task) -> None:
    """CallError for options that contradict each other."""
    if task.workers is not None and not 1 <= task.workers <= MOST_WORKERS:
        raise CallError(
            "call/workers",
            f"{task.workers} workers cannot search",
            instead=f"Ask for 1 to {MOST_WORKERS}, or leave it out: as many as there are processors.",
        )
    if (task.shelter or task.spread) and task.order == "dfs":
        raise CallError(
            "call/contradiction",
            "a depth-first search keeps its states in the memory of one process",
            why="It has no levels, at whose ends others can take in states, or a search can be set aside.",
            instead="Search breadth first, or leave --disk and --ray out.",
        )
    if task.compact_bits and task.order == "dfs":
        raise CallError(
            "call/contradiction",
            "a depth-first search cannot keep fingerprints instead of states",
            why="It goes back to states that it has left, and needs them in full.",
            instead="Search breadth first, or leave --compact out.",
        )
    if task.compact_bits and task.liveness is not None:
        raise CallError(
            "call/contradiction",
            "temporal properties need the states themselves, and --compact keeps fingerprints",
            instead="Leave --compact out, or name other properties with --property.",
        )


def _must_need_no_native_code(task: Task) -> None:
    """CallError for what the reference engine does not have."""
    native = {
        "compact": task.compact_bits,
        "workers": task.workers if task.workers != 1 else None,
        "disk": task.shelter,
        "ray": task.spread,
    }
    for option, given in native.items():
        if given is not None:
            raise CallError(
                "call/contradiction",
                f"the reference engine knows no --{option}",
                why="It keeps whole states in memory, and one thread visits them.",
                instead=f"Leave --{option} out, or use --engine native.",
            )
