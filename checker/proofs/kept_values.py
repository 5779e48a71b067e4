"""Warns if a proof for any size keeps a `SearchBound` or a limit on what clients send, which a running system lacks.

It also warns if the proof assumes that a float does not overflow.

The strings of a proof stand for all others only if the code treats them alike: it may copy them and test them for
equality. Their number remains a bound, which the result shows.
"""

from collections.abc import Iterator

from checker.checking.opaque_strings import list_inspections
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import format_place
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.search_bounds import list_search_bounds
from checker.lang.bounds import SAMPLE_CONSTANTS, SMALLEST_INT, is_sampled, may_send_negatives
from checker.lang.cluster import Cluster
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.result import Evidence, Result


def warn_of_kept_values(declaration: Declaration, result: Result) -> Iterator[Diagnostic]:
    """Yield a warning for each such limit."""
    model, proof = declaration.model, result.proof
    is_general = any(
        prop.verdict.evidence is Evidence.PROVED_ANY
        for prop in result.properties
        if prop.kind != "lemma" or result.has_passed
    )
    if proof is None or result.violated or not is_general:
        return
    lowering = lowering_of(model)
    powers = () if lowering is None else lowering.powers
    for power in powers:
        text = f"the proof assumes that the power at {format_place(power)} fits in a float, which an exponent over 1,000 may not."
        yield Diagnostic(WarningCode.CLAIM_NOT_PROVED, text, power)
    reasons = dict.fromkeys(
        list_search_bounds(type(model)),
        "That is marked `SearchBound`. To cover all values, use it only in types.",
    )
    if (
        isinstance(model, Cluster)
        and model.requests
        and "client_requests" in (action.name for action in declaration.actions)
    ):
        reasons["requests"] = (
            "It did not succeed for any number of requests; `quorate check` looks for a violation with more."
        )
    if is_sampled(model, int):
        reasons[SAMPLE_CONSTANTS[int]] = (
            "A running node accepts larger numbers. Give the field bounds with `Between`."
        )
    if may_send_negatives(model):
        reasons[SMALLEST_INT] = (
            f"It did not succeed for negative numbers. If clients send none, write `{SMALLEST_INT}: int = 0` in the model."
        )
    if is_sampled(model, str) and (inspections := list_inspections(declaration)):
        where = f" at {format_place(at)}" if (at := inspections[0].at) else ""
        reasons[SAMPLE_CONSTANTS[str]] = (
            f"Other strings may behave differently{where}. List those that clients send with `Literal`."
        )
    for name, reason in reasons.items():
        if name not in (*proof.any_bound, *proof.any_size):
            yield Diagnostic(
                WarningCode.CLAIM_NOT_PROVED, f"the proof keeps {name}={getattr(model, name)}. {reason}"
            )
