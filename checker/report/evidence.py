"""Summarises the evidence of a result for the PASS, FAIL or INCONCLUSIVE line that ends a text report."""

from collections.abc import Iterable, Iterator, Sequence

from checker.frontend.declared import FAIRNESS
from checker.lang.errors import counted
from checker.report.behaviour import size_of
from checker.result.diagnostics import LIMIT_CODES, Diagnostic, NoteCode
from checker.result.result import Evidence, PropertyResult, Result

MAX_NAMES = 3
"""Maximum number of properties that the line names."""


def list_wordings(result: Result, exit_code: int) -> list[str]:
    """Return wordings of the evidence, from the fullest to one that always fits the verdict line.

    Each says whether bounds or warnings apply. --strict or --strict-bounds may have changed the exit code to 3.
    """
    if result.violated and result.exit_code == 3:  # only lemmas, so the protocol may be safe
        text = f"not proved, because of {counted(len(result.violated), 'false lemma')}"
        return [f"{text}: {_join([prop.name for prop in result.violated], ', ')}", text]
    if result.violated:
        violations = [_describe_violation(prop) for prop in result.violated]
        names = _join([prop.name for prop in result.violated], ", ")
        count, verb = counted(len(violations), "property"), "are" if len(violations) > 1 else "is"
        return [_join(violations, "; "), f"{names} {verb} violated", f"{count} {verb} violated"]
    if result.gaps and result.has_passed:
        gaps = counted(len(result.gaps), "gap")
        return [
            f"no violation, but {summarise_limits(result.gaps)}",
            f"no violation, but the check has {gaps}",
        ]
    head = _describe_pass(result) if result.holds else _describe_undecided(result)
    brief = str(result.verdict) if result.holds else "no violation was found"
    if result.holds and result.limits and result.verdict.evidence is not Evidence.WITHIN_BOUNDS:
        head, brief = f"{head} within bounds", f"{brief} within bounds"
    strict = "rejected by --strict[-bounds]; " if exit_code != result.exit_code else ""
    faults = _describe_missing_faults(result)
    head, brief = strict + head + faults, strict + brief + faults
    notes = "".join(f"; {text}" for text in _list_limits(result))
    warnings = f"; {counted(len(result.warnings), 'warning')}" if result.warnings else ""
    limits = summarise_limits(result.warnings)
    named, above = warnings + (f" ({limits})" if limits else ""), "; limits above" if notes else ""
    heads = (
        head.removesuffix(faults) + _count_states(result) + faults,
        head,
        brief if limits and result.holds else head,
    )
    shorter = head + notes, head + above, brief + above
    fullest = [text + notes + named for text in heads] + ([f"{strict}{limits}"] if limits and strict else [])
    return [*fullest, *(text + warnings for text in shorter)]


def _list_limits(result: Result) -> Iterator[str]:
    if any(note.code is NoteCode.BEYOND_CLAIMS for note in result.notes):
        yield "it fails beyond what it claims"
    if result.unfinished_claims:
        yield f"{counted(len(result.unfinished_claims), 'declared instance')} not finished"
    if _skips_temporal(result):
        yield "temporal properties were not checked" if result.proof is None else "progress is not proved"
    if result.goals and all(result.goals):
        yield "progress is sampled"
    if result.accepted:
        yield f"{len(result.accepted)} accepted"


def _describe_missing_faults(result: Result) -> str:
    """Return a clause if no instance of a cluster that passes has crashes, or none loses messages."""
    instances = [
        dict(result.constants),
        *(dict(x.constants) for x in result.larger_bounds if x.outcome != "skipped"),
    ]
    if not result.holds or result.of_real_nodes or not {"crashes", "lossy", "fifo"} <= instances[0].keys():
        return ""
    missing = [
        word
        for name, word in (("crashes", "crashes"), ("lossy", "loss"))
        if not any(x.get(name) for x in instances)
    ]
    return f", without {' or '.join(missing)}" if missing else ""


def summarise_limits(warnings: Iterable[Diagnostic]) -> str:
    """Return the first sentence of each warning that a limit of the checker may hide a bug."""
    sentences = (text.summary for text in warnings if text.code in LIMIT_CODES)
    return _join(list(dict.fromkeys(sentences)), "; ")


def _describe_violation(prop: PropertyResult) -> str:
    if prop.kind == "sometimes":
        return f"{prop.name} is never reached"
    trace = "" if prop.trace is None else f" (counterexample {size_of(prop.trace)})"
    return f"{prop.name} is violated{trace}"


def _describe_pass(result: Result) -> str:
    count = sum(prop.kind != "sometimes" for prop in result.properties)
    holding = f"{counted(count, 'property')} {'holds' if count == 1 else 'hold'}"
    if result.goals and not count:
        return f"{counted(len(result.goals), 'goal')} checked"
    if result.properties and not count:
        return f"{counted(len(result.properties), '`sometimes` property')} reached, {result.verdict}"
    if result.proof is not None and _skips_temporal(result) and _proves_safety(result):
        return f"safety is {result.verdict}"
    return f"{holding if count else 'no property was checked'}, {result.verdict}"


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
    """Return a clause with the number of states of a pass, if that is known."""
    is_unbounded = result.cluster is not None and result.cluster.in_flight is None
    if result.states is None or result.mode != "check" or is_unbounded or not result.holds:
        return ""
    count = result.states.distinct if result.symmetry is None else result.states.represented
    return "" if count is None else f", {counted(count, 'state')}"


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
