"""Reports the checks with larger bounds, as one sentence and as data."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import asdict

from checker.display.show import show
from checker.lang.errors import counted
from checker.report.cluster import cluster_data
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

_UNBOUNDED_WORDS = _WORDS | {
    "holds": "safe with",
    "not finished": "not finished (use --unbounded-network for a full check) with",
}


def describe_larger_bounds(result: Result) -> list[tuple[str, str]]:
    """Summarise the checks after a pass as (label, text) pairs: on an unbounded network, and with larger bounds."""
    if result.violated:
        groups = {"larger bounds": list(result.larger_bounds[-1:])}
    else:
        groups = {
            label: [attempt for attempt in result.larger_bounds if attempt.unbounded is unbounded]
            for label, unbounded in (("unbounded network", True), ("larger bounds", False))
        }
    return [(label, text) for label, attempts in groups.items() if (text := _summarise(attempts))]


def _summarise(attempts: Sequence[WithLarger]) -> str:
    clauses = []
    for outcome, words in (_UNBOUNDED_WORDS if any(a.unbounded for a in attempts) else _WORDS).items():
        largest = {_names(attempt): attempt for attempt in attempts if _shown_as(attempt) == outcome}
        if largest:
            clauses.append(f"{words} {', or '.join(map(_constants, largest.values()))}")
    return "; ".join(clauses)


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
            "unbounded_network": attempt.unbounded,
            "cluster": cluster_data(attempt.cluster),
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
    constants = constants or (
        "more messages in flight" if attempt.outcome == "violated" else "these constants"
    )
    if attempt.outcome == "not finished" and attempt.only:
        constants += f" (only for {', '.join(attempt.only)})"
    if attempt.sample is not None:
        sample = attempt.sample
        abandoned = f", {sample.abandoned:,} abandoned" if sample.abandoned else ""
        stopped = f"; {attempt.said}" if attempt.said else ""
        walks = (
            f"{counted(sample.walks, 'random walk')} ({counted(sample.steps, 'step')}{abandoned}{stopped})"
        )
        constants = f"{walks} with {constants}"
    return constants + (f", which reaches {', '.join(attempt.reached)}" if attempt.reached else "")
