"""Warns if a proof leaves out faults or other assumptions that the spec declares with `@tolerates`."""

from collections.abc import Iterator
from typing import Any

from checker.checking.plan.larger_instances import bounds_among, covers, list_declared, list_sizes
from checker.lang.model import Model
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.result import Evidence, Result


def warn_of_unproved_claims(model: Model[Any], result: Result) -> Iterator[Diagnostic]:
    """Yield a warning for each declared instance that differs in a constant that the proof keeps fixed.

    A verdict for this size already disclaims other sizes and bounds, so a difference in only those is no warning.
    """
    proof, verdicts = result.proof, {prop.verdict.evidence for prop in result.properties}
    if proof is None or result.violated or verdicts.isdisjoint((Evidence.PROVED, Evidence.PROVED_ANY)):
        return
    free = {*proof.any_size, *proof.any_bound}
    changes = (
        tuple((name, value) for name, value in declared if name not in free)
        for declared in list_declared(model, free=True)
    )
    for fixed in dict.fromkeys(changes):
        uncovered = [
            name
            for name, value in fixed
            if not covers(model, (), ((name, value),))
            and (
                Evidence.PROVED_ANY in verdicts
                or not (name in list_sizes(model) or bounds_among(model, [name]))
            )
        ]
        if uncovered:
            kept = " ".join(f"{name}={getattr(model, name)}" for name in uncovered)
            options = " ".join(f"-c {name}={value}" for name, value in fixed)
            text = (
                f"the proof keeps {kept}, but @tolerates claims more. To cover that claim, add `{options}`."
            )
            yield Diagnostic(WarningCode.CLAIM_NOT_CHECKED, text)
