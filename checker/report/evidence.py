"""Summarises the evidence of a result for the PASS, FAIL or INCONCLUSIVE line that ends a text report."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from checker.diagnostics import LIMIT_CODES, Diagnostic, NoteCode
from checker.display.show import show
from checker.frontend.declarations import FAIRNESS
from checker.lang.errors import counted
from checker.report.behaviour import size_of
from checker.report.cluster import describe_coverage, describe_unfinished_claims
from checker.result.result import Evidence, PropertyResult, Result

MAX_NAMES = 3
"""Maximum number of properties that the line names."""


def summarise_evidence(result: Result, exit_code: int) -> str:
    """Return the evidence for an exit code, which --strict or --strict-bounds may have changed from 0 to 3."""
    if result.violated:
        return _describe_violations(result)
    clauses = [_describe_pass(result) if result.holds else _describe_undecided(result)]
    clauses += filter(None, (describe_coverage(result), describe_unfinished_claims(result)))
    clauses += ["progress is sampled"] * (bool(result.goals) and all(result.goals))
    if any(note.code is NoteCode.BEYOND_CLAIMS for note in result.notes):
        clauses.append("it fails beyond what it claims (see the note)")
    if _skips_temporal(result):
        is_proof = result.proof is not None
        clauses.append("liveness was not attempted" if is_proof else "temporal properties were not checked")
    if result.warnings:
        limits = summarise_limits(result.warnings)
        clauses.append(counted(len(result.warnings), "warning") + (f" ({limits})" if limits else ""))
    if exit_code != result.exit_code:
        clauses.insert(0, "rejected by --strict or --strict-bounds")
    return "; ".join(clauses)


def summarise_limits(warnings: Iterable[Diagnostic]) -> str:
    """Return the first sentence of each warning that a limit of the checker may hide a bug."""
    sentences = (text.partition(". ")[0].removesuffix(".") for text in warnings if text.code in LIMIT_CODES)
    return _join(list(dict.fromkeys(sentences)), "; ")


def _describe_violations(result: Result) -> str:
    text = _join([_describe_violation(prop) for prop in result.violated], "; ")
    if not result.larger_bounds:
        return text
    constants = " ".join(f"{name}={show(value)}" for name, value in result.larger_bounds[-1].constants)
    if result.larger_bounds[-1].sample:
        return f"{text}; found by simulation" + f" with {constants}" * bool(constants)
    return f"{text}; found " + (
        f"with the larger bounds {constants}" if constants else "on an unbounded network"
    )


def _describe_violation(prop: PropertyResult) -> str:
    if prop.kind == "sometimes":
        return f"{prop.name} is never reached"
    trace = "" if prop.trace is None else f" (counterexample {size_of(prop.trace)})"
    return f"{prop.name} is violated{trace}"


def _describe_pass(result: Result) -> str:
    count = len(result.properties)
    holding = f"{counted(count, 'property')} {'holds' if count == 1 else 'hold'}"
    parts = [holding if count else "no property was checked", str(result.verdict)]
    if result.goals and not count:
        return f"{counted(len(result.goals), 'goal')} checked"
    if result.proof is not None:
        if result.proof.bounds and result.verdict.evidence is not Evidence.WITHIN_BOUNDS:
            parts[-1] += " within bounds"
        if _skips_temporal(result) and _proves_safety(result):
            return f"safety is {parts[-1]} ({counted(count, 'property')})"
    elif result.states is not None and result.mode == "check":
        parts.append(_count_states(result))
    return ", ".join(parts)


def _describe_undecided(result: Result) -> str:
    if result.stopped:
        return f"no violation found before the run stopped ({result.stopped})"
    if result.mode == "simulate":
        assert result.states is not None
        steps = counted(result.states.generated, "random step")
        return f"no violation in {steps}; sampled behaviours prove nothing"
    if _proves_safety(result):
        assert result.proof is not None
        return "safety is proved" + (" within bounds" if result.proof.bounds else "")
    undecided = [prop.name for prop in result.properties if not prop.holds]
    if not undecided:
        return "nothing was decided"
    return f"{'undecided' if result.proof is None else 'not proved'}: {_join(undecided, ', ')}"


def _count_states(result: Result) -> str:
    assert result.states is not None
    if result.cluster is not None and result.cluster.in_flight is None:
        return f"{counted(result.states.distinct, 'set')} of states"
    if result.states.represented is not None:
        return counted(result.states.represented, "state")
    return counted(result.states.distinct, "state" if result.symmetry is None else "orbit")


def _is_fairness(prop: PropertyResult) -> bool:
    """True for the liveness part of a refinement, which `prove` always leaves unknown."""
    return prop.kind == "refinement" and prop.name.endswith(FAIRNESS)


def _skips_temporal(result: Result) -> bool:
    return any(note.code is NoteCode.PROPERTIES_SKIPPED for note in result.notes) or any(
        _is_fairness(prop) and not prop.holds for prop in result.properties
    )


def _proves_safety(result: Result) -> bool:
    """True if something was proved, and everything except the fairness of refinements holds."""
    safety = [prop for prop in result.properties if not _is_fairness(prop)]
    proved = (Evidence.PROVED, Evidence.PROVED_ANY)
    return all(prop.holds for prop in safety) and any(prop.verdict.evidence in proved for prop in safety)


def _join(items: Sequence[str], separator: str) -> str:
    rest = [f"and {len(items) - MAX_NAMES} more"] if len(items) > MAX_NAMES else []
    return separator.join([*items[:MAX_NAMES], *rest])
