"""Stands in for a bounded search that is out of reach, with the largest smaller instance that finishes.

If an unbounded network has decided every safety property, the check passes, with a warning that names the instance in
which deadlock and liveness were checked. Otherwise it stays inconclusive, and that instance is its advice. So does it if
the smaller instance fails, or if the user has named a property that only that instance covers.

A smaller instance first has one request and no crash, then lower bounds, and only then fewer nodes. If none
finishes, the warning says that deadlock and liveness were not checked, which for liveness is a gap.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from checker.checking.one_check import run_check
from checker.checking.plan.first_search import limit_states
from checker.checking.plan.larger_instances import IN_FLIGHT, bounds_among, valid_instance
from checker.checking.plan.recheck import Recheck, format_constants
from checker.checking.plan.simulated_instances import find_size_constant
from checker.checking.verdicts import find_weakest
from checker.engine.declare import declare
from checker.frontend.declared import STEPS
from checker.lang.errors import CallError, SpecError
from checker.lang.model import constants_of
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.larger import Larger, WithLarger
from checker.result.result import PropertyResult, Result

MIN_IN_FLIGHT = 2
"""The capacity to which a lossy network is lowered. Any other network must hold all that a step sends."""


def check_smaller(recheck: Recheck, unbounded: Result | None) -> None:
    """Check what the `unbounded` result leaves open, and amend the first result."""
    first = recheck.first
    decided = {prop.name for prop in unbounded.properties} if unbounded is not None else set()
    left = list_undecided(recheck, unbounded)
    names = [prop.name for prop in left if prop.kind != "sometimes"]
    smaller = None
    candidates = _list_smaller(recheck.model) if names else ()
    for constants in candidates:
        if recheck.must_stop() or (result := _search(recheck, constants, names)) is None:
            continue
        if result.refuted:  # a deadlock, say, may come from the lower constants alone
            text = (
                f"`{result.refuted[0]}` is violated with {format_constants(constants)}. That may or may not happen "
                "with the model's own constants. Set these with -c to see the trace."
            )
            recheck.warnings.append(Diagnostic(WarningCode.SMALLER_INSTANCE, text))
            return
        if result.has_passed and result.states is not None:
            smaller = WithLarger(constants, "holds", result.states.distinct, only=tuple(names))
            smaller = evolve(smaller, cluster=result.cluster, is_smaller=True)
            break
    is_safe = all(prop.kind in ("deadlock", "temporal") or prop.name + STEPS in decided for prop in left)
    is_asked_for = names and recheck.options.properties is not None
    if unbounded is not None and is_safe and not is_asked_for:
        cut = WithLarger((), "not finished", recheck.counts.distinct, first.stopped or "", only=tuple(names))
        recheck.forget_own_network()
        if names:
            recheck.tried.append(cut)
        recheck.first = _add_witnesses(unbounded, first)
        if names:
            recheck.warnings.append(
                _warn(names, smaller, has_claims=any(prop.kind == "temporal" for prop in left))
            )
    elif smaller is not None and first.unfinished is not None:
        recheck.first = evolve(first, unfinished=evolve(first.unfinished, cheaper=()))
    if smaller is not None:
        recheck.tried.append(smaller)


def list_undecided(recheck: Recheck, unbounded: Result | None) -> list[PropertyResult]:
    """Return the properties that the result on an `unbounded` network leaves open."""
    decided = {prop.name for prop in unbounded.properties} if unbounded is not None else set()
    return [prop for prop in recheck.properties if prop.name not in decided]


def list_growing(recheck: Recheck) -> list[str]:
    """Return the fields whose integers seem to grow without end."""
    adapter = declare(recheck.model).adapter
    return [] if adapter is None else adapter.table.list_growing()


def warn_of_growth(recheck: Recheck) -> bool:
    """Warn if an integer seems to grow without end, in which case no instance is small enough. Return True if so."""
    if names := list_growing(recheck):
        text = (
            f"{', '.join(f'`{name}`' for name in names)} {'keep' if names[1:] else 'keeps'} growing, so the search may "
            "never end; --no-larger-bounds runs it without a limit. Or declare a constant such as `limit: Constant[SearchBound[int]] = 2`, and let the step that raises "
            "the number do nothing once it has reached `self.limit`. The simulator will still go beyond it."
        )
        recheck.warnings.append(Diagnostic(WarningCode.ENDLESS_GROWTH, text))
    return bool(names)


def _list_smaller(model: Any) -> Iterator[Larger]:
    """Yield ever smaller instances. Nodes go last, since two of them hide most of what can go wrong."""
    own, size = constants_of(model), find_size_constant(model)
    bounds = {
        name: max(1, value - 1) for name, value in bounds_among(model, own).items() if name != IN_FLIGHT
    }
    steps = [
        {"requests": 1, "crashes": 0, **({IN_FLIGHT: MIN_IN_FLIGHT} if model.lossy else {})},
        bounds,
        *({size: nodes} for nodes in (3, 2) if size),
    ]
    constants: dict[str, int] = {}
    for step in steps:
        if lower := {name: n for name, n in step.items() if n < constants.get(name, own[name])}:
            constants |= lower
            yield tuple(constants.items())


def _search(recheck: Recheck, constants: Larger, names: Sequence[str]) -> Result | None:
    if (model := valid_instance(recheck.model, constants)) is None:
        return None
    options = recheck.options_for(
        names, constants, label=f"smaller instance with {format_constants(constants)}"
    )
    budget = limit_states(options.budget)
    try:
        return run_check(model, evolve(options, budget=budget, skips_trial=True, cut_loops=True))
    except SpecError, CallError:  # the spec need not have been written for these constants
        return None


def _add_witnesses(unbounded: Result, first: Result) -> Result:
    """Complete the result of the unbounded search, which has left out the `sometimes` that were reached before."""
    verdicts = {prop.name.removesuffix(STEPS): prop for prop in unbounded.properties}
    properties = tuple(
        verdicts.get(prop.name, prop)
        for prop in first.properties
        if prop.name in verdicts or prop.kind == "sometimes"
    )
    searched = [prop for prop in properties if prop.name in verdicts or prop.kind != "sometimes"]
    notes = [note for note in unbounded.notes if note.code is not NoteCode.SOMETIMES_SKIPPED]
    warnings = [each for each in first.warnings if each not in unbounded.warnings]
    return evolve(
        unbounded,
        verdict=find_weakest(searched, unbounded.verdict),
        properties=properties,
        notes=(*notes, *warnings),
        warnings=(*unbounded.warnings, *warnings),
        places=tuple(dict.fromkeys((*unbounded.places, *first.places))),
    )


def _warn(names: Sequence[str], smaller: WithLarger | None, *, has_claims: bool) -> Diagnostic:
    listed, verb = ", ".join(f"`{name}`" for name in names), "were" if names[1:] else "was"
    scope = f"checked only with {format_constants(smaller.constants)}" if smaller else "not checked"
    text = (
        f"{listed} {verb} {scope}. That needs the bounded search, which is too large for a default check with the model's own constants. "
        "--no-larger-bounds runs it without a limit."
    )
    is_gap = has_claims and smaller is None
    return Diagnostic(WarningCode.CLAIM_NOT_CHECKED if is_gap else WarningCode.SMALLER_INSTANCE, text)
