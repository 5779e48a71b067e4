"""Reports the checks with larger bounds, as one sentence and as data."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from checker.lang.show import show
from checker.report.limits import stop_code
from checker.result.larger import WithLarger
from checker.result.result import Result

_WORDS = {
    "violated": "smaller ones hide this violation, which shows with",
    "holds": "also holds with",
    "not finished": "not finished (-c NAME=VALUE goes on) with",
    "refused": "cannot be checked with",
}


def beyond(result: Result) -> list[tuple[str, str]]:
    """Which larger bounds a model that passed was checked with, and what came of each, as a remark with its label."""
    said = []
    for outcome, words in _WORDS.items():
        found = {
            _names(one): one for one in result.larger_bounds if one.outcome == outcome
        }  # the largest of each
        if found:
            said.append(f"{words} {', or '.join(map(_constants, found.values()))}")
    return [("larger bounds", "; ".join(said[:1] if result.violated else said))] if said else []


def larger_data(tried: Sequence[WithLarger]) -> list[dict[str, Any]]:
    """The same for JSON."""
    return [
        {
            "constants": dict(one.constants),
            "outcome": one.outcome,
            "states": one.states,
            "reason": one.said or None,
            "stop_reason": stop_code(one.said) if one.outcome == "not finished" else None,
            "reached": list(one.reached),
        }
        for one in tried
    ]


def _names(one: WithLarger) -> tuple[str, ...]:
    return tuple(name for name, _ in one.constants)


def _constants(one: WithLarger) -> str:
    constants = " ".join(f"{name}={show(value)}" for name, value in one.constants)
    return constants + (f", which reaches {', '.join(one.reached)}" if one.reached else "")
