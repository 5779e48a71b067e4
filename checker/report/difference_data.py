"""The comparison of two versions of a model as data, with the schema `quorate.difference/1`."""

from __future__ import annotations

from typing import Any

from checker.lang.show import call, show
from checker.report.as_json import trace_data
from checker.report.difference import verdict
from checker.result.codec import encode_plain
from checker.result.difference import ComparedProperty, Difference, OneSided
from checker.result.result import Evidence, PropertyResult

SCHEMA = "quorate.difference/1"


def difference_data(found: Difference) -> dict[str, Any]:
    """The comparison as data for JSON."""
    return {
            "schema": SCHEMA,
            "exit_code": found.exit_code,
            "verdict": verdict(found),
            "old": found.old,
            "new": found.new,
            "constants": {name: encode_plain(value) for name, value in found.constants},
            "given_to_one": dict(found.given_to_one),
            "methods": [
                {"name": one.name, "change": one.where, "file": one.at and one.at.file, "line": one.at and one.at.line}
                for one in found.methods
            ],
            "same_steps": found.same_steps,
            "open": list(found.open),
            "observed_by": list(found.observed_by),
            "narrowed": list(found.narrowed),
            "only_new": _side(found.only_new),
            "only_old": _side(found.only_old),
            "properties": [_property(one) for one in found.properties],
            "mixture": None if found.mixture is None else {
                "old_nodes": [show(node) for node in found.mixture.old_nodes],
                "refuted": None if found.mixture.refuted is None else found.mixture.refuted.name,
                "stopped": found.mixture.stopped,
                "upgraded": found.mixture.upgraded,
            },
            "order": [list(one.methods) for one in found.order],
            "unnoticed": [
                {"condition": one.condition, "method": one.method, "noticed_with": {name: encode_plain(value) for name, value in one.noticed_with}}
                for one in found.unnoticed
            ],
            "needs": None if found.needs is None else [
                {"kind": one.kind, "name": one.name, "without": one.without, "properties": list(one.properties)} for one in found.needs
            ],
            "seconds": round(found.seconds, 3),
    }  # fmt: skip


def _side(one: OneSided | None) -> dict[str, Any] | None:
    if one is None:
        return None
    last = one.trace.steps[-1]
    return {
        "step": call(last.action or "", last.arguments),
        "why": list(one.why),
        "trace": trace_data(one.trace),
    }


def _property(one: ComparedProperty) -> dict[str, Any]:
    sides = {"old": one.old, "new": one.new, "mixed": one.mixed, "old_on_new": one.old_on_new}
    return {
        "name": one.name,
        "outcome": one.outcome,
        **{name: None if side is None else _verdict(side) for name, side in sides.items()},
    }


def _verdict(prop: PropertyResult) -> dict[str, Any]:
    violated = prop.verdict.evidence is Evidence.VIOLATED and prop.trace is not None
    return {
        "verdict": str(prop.verdict),
        "trace": trace_data(prop.trace) if violated and prop.trace else None,
    }
