"""Reports the checks with larger bounds, as one sentence and as data."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import asdict

from checker.display.show import show
from checker.lang.errors import counted
from checker.report.limits import stop_code
from checker.result.larger import WithLarger
from checker.result.result import Result

_WORDS = {
    "violated": "smaller bounds hide this violation, which appears with",
    "holds": "also holds with",
    "not finished": "not finished (use -c NAME=VALUE for a full check) with",
    "refused": "cannot be checked with",
    "sampled": "no violation in",
}


def describe_larger_bounds(result: Result) -> list[tuple[str, str]]:
    """Summarise the checks with larger bounds as one (label, text) pair, or none if there were no such checks."""
    clauses = []
    for outcome, words in _WORDS.items():
        largest = {
            _names(attempt): attempt for attempt in result.larger_bounds if _shown_as(attempt) == outcome
        }  # the largest of each
        if largest:
            clauses.append(f"{words} {', or '.join(map(_constants, largest.values()))}")
    return [("larger bounds", "; ".join(clauses[:1] if result.violated else clauses))] if clauses else []


def larger_data(tried: Sequence[WithLarger]) -> list[dict[str, Any]]:
    """Convert the checks with larger bounds to JSON data."""
    return [
        {
            "constants": dict(attempt.constants),
            "outcome": attempt.outcome,
            "states": attempt.states,
            "reason": attempt.said or None,
            "stop_reason": stop_code(attempt.said) if attempt.outcome == "not finished" else None,
            "reached": list(attempt.reached),
            "sample": asdict(attempt.sample) if attempt.sample else None,
        }
        for attempt in tried
    ]


def _shown_as(attempt: WithLarger) -> str:
    """Walks that were stopped are listed with what they covered, not as a search that could be finished."""
    return attempt.outcome if attempt.sample is None else "sampled"


def _names(attempt: WithLarger) -> tuple[str, ...]:
    return tuple(name for name, _ in attempt.constants)


def _constants(attempt: WithLarger) -> str:
    constants = " ".join(f"{name}={show(value)}" for name, value in attempt.constants)
    if attempt.sample is not None:
        sample = attempt.sample
        abandoned = f", {sample.abandoned:,} abandoned" if sample.abandoned else ""
        stopped = f"; {attempt.said}" if attempt.said else ""
        walks = (
            f"{counted(sample.walks, 'random walk')} ({counted(sample.steps, 'step')}{abandoned}{stopped})"
        )
        constants = f"{walks} with {constants}"
    return constants + (f", which reaches {', '.join(attempt.reached)}" if attempt.reached else "")
