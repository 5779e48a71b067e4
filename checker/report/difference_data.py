"""Converts the comparison of two versions of a model to JSON data, with the schema `quorate.difference/1`."""

from typing import Any

from attrs import asdict

from checker.frontend.display.show import call, show
from checker.report.as_json import constants_data, trace_data
from checker.report.difference import format_headline
from checker.report.larger import larger_data
from checker.result.difference import ComparedProperty, Confirmation, Difference, OneSided
from checker.result.result import Evidence, PropertyResult

SCHEMA = "quorate.difference/1"


def difference_data(diff: Difference) -> dict[str, Any]:
    """Convert a comparison to JSON-compatible data."""
    return {
            "schema": SCHEMA,
            "exit_code": diff.exit_code,
            "verdict": format_headline(diff),
            "old": diff.old,
            "new": diff.new,
            "constants": constants_data(diff.constants),
            "given_to_one": dict(diff.given_to_one),
            "methods": [
                {"name": item.name, "change": item.where, "detail": item.detail or None, "file": item.at.file if item.at else None, "line": item.at.line if item.at else None}
                for item in diff.methods
            ],
            "renames": dict(diff.renames),
            "same_steps": diff.same_steps,
            "open": list(diff.open),
            "next": [["quorate", *point.command] for point in diff.open_points],
            "safety": diff.safety.value if diff.safety else None,
            "proved": list(diff.proved),
            "larger_bounds": larger_data(diff.attempts),
            "observed_by": list(diff.observed_by),
            "narrowed": list(diff.narrowed),
            "idle": list(diff.idle),
            "stronger": list(diff.stronger),
            "rewritten": list(diff.rewritten),
            "restricted": list(diff.restricted),
            "weakened": list(diff.weakened),
            **({"not_lowered": diff.not_lowered} if diff.not_lowered else {}),
            **({"old_stopped": diff.old_stopped} if diff.old_stopped else {}),
            "warnings": [{"code": warning.code.value, "message": str(warning)} for warning in diff.warnings],
            "accepted": [{"code": warning.code.value, "message": str(warning)} for warning in diff.accepted],
            "only_new": _encode_side(diff.only_new),
            "only_old": _encode_side(diff.only_old),
            "properties": [_encode_property(item) for item in diff.properties],
            "mixture": None if diff.mixture is None else {
                "old_nodes": [show(node) for node in diff.mixture.old_nodes],
                "refuted": None if diff.mixture.refuted is None else diff.mixture.refuted.name,
                "stopped": diff.mixture.stopped,
                "upgraded": diff.mixture.upgraded,
            },
            "order": [list(release) for release in diff.order],
            "unnoticed": [
                {"condition": item.text, "method": item.method, "file": item.at.file, "line": item.at.line}
                for item in diff.unrun
            ],
            "needs": None if diff.needs is None else [
                {"kind": item.kind, "name": item.name, "without": item.without, "properties": list(item.properties)} for item in diff.needs
            ],
            "packages": {"old": [*map(asdict, diff.packages[0])], "new": [*map(asdict, diff.packages[1])]},
            "seconds": round(diff.seconds, 3),
    }  # fmt: skip


def _encode_side(side: OneSided | None) -> dict[str, Any] | None:
    if side is None:
        return None
    last = side.trace.steps[-1]
    return {
        "step": call(last.action or "", last.arguments),
        "why": list(side.why),
        "trace": trace_data(side.trace),
    }


def _encode_property(prop: ComparedProperty) -> dict[str, Any]:
    sides = {"old": prop.old, "new": prop.new, "mixed": prop.mixed, "old_on_new": prop.old_on_new}
    return {
        "name": prop.name,
        "outcome": prop.outcome,
        **{name: None if side is None else _encode_verdict(side) for name, side in sides.items()},
        "confirmation": _encode_confirmation(prop.confirmation) if prop.confirmation else None,
    }


def _encode_confirmation(recheck: Confirmation) -> dict[str, Any]:
    return {
        "limits": dict(recheck.limits),
        "sampled": dict(recheck.sampled),
        "assumed": dict(recheck.assumed),
        "fixed": list(recheck.fixed),
        "restricted": recheck.restricted,
        "obstacle": recheck.obstacle.value if recheck.obstacle else None,
        "violation": None if recheck.violation is None else _encode_verdict(recheck.violation),
    }


def _encode_verdict(prop: PropertyResult) -> dict[str, Any]:
    violated = prop.verdict.evidence is Evidence.VIOLATED
    return {
        "verdict": str(prop.verdict),
        "trace": trace_data(prop.trace) if violated and prop.trace else None,
    }
