"""Reports the checks with larger bounds, as one sentence and as data."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import asdict

from checker.display.show import show
from checker.lang.errors import counted
from checker.report.cluster import cluster_data
from checker.report.limits import stop_code
from checker.result.larger import Sample, WithLarger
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
        needed = [attempt for attempt in result.larger_bounds[-1:] if attempt.constants or not attempt.sample]
        return [("larger bounds", _summarise(needed))] if needed else []
    simulated = [attempt for attempt in result.larger_bounds if attempt.sample and attempt.sample.nodes]
    searched = [attempt for attempt in result.larger_bounds if attempt not in simulated]
    texts = {
        "unbounded network": _summarise([attempt for attempt in searched if attempt.unbounded]),
        "larger bounds": _summarise([attempt for attempt in searched if not attempt.unbounded]),
        "simulation": _describe_simulation([attempt.sample for attempt in simulated if attempt.sample]),
        "progress": _describe_progress(result, is_simulated=bool(simulated)),
    }
    return [(label, text) for label, text in texts.items() if text]


def _describe_simulation(samples: Sequence[Sample]) -> str:
    if not samples:
        return ""
    *smaller, largest = sorted({sample.nodes or 0 for sample in samples})
    sizes = f"{', '.join(map(str, smaller))} or " * bool(smaller) + counted(largest, "node")
    runs, steps = sum(sample.walks for sample in samples), sum(sample.steps for sample in samples)
    return f"no violation in {counted(runs, 'sampled run')} ({counted(steps, 'step')}) beyond the bounds, with {sizes}"


def _describe_progress(result: Result, *, is_simulated: bool) -> str:
    """A cluster that stands still is safe, so a pass must say whether anything excludes that."""
    if result.goals:
        return "; ".join(f"{goal.name} is sampled: {goal.evidence}" for goal in result.goals if goal.holds)
    has_liveness = any(prop.kind == "temporal" for prop in result.properties)
    if result.cluster is None or result.mode != "check" or result.of_real_nodes or has_liveness:
        return ""
    return (
        "not checked" + ". No goal, such as `serves = Goal.answers()`, is declared or selected" * is_simulated
    )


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
    return attempt.outcome if attempt.sample is None or attempt.outcome == "violated" else "sampled"


def _names(attempt: WithLarger) -> tuple[str, ...]:
    return tuple(name for name, _ in attempt.constants)


def _constants(attempt: WithLarger) -> str:
    constants = " ".join(f"{name}={show(value)}" for name, value in attempt.constants)
    constants = constants or (
        "more messages in flight" if attempt.outcome == "violated" else "these constants"
    )
    if attempt.outcome == "not finished" and attempt.only:
        constants += f" (only for {', '.join(attempt.only)})"
    if _shown_as(attempt) == "sampled" and attempt.sample is not None:
        sample = attempt.sample
        abandoned = f", {sample.abandoned:,} abandoned" if sample.abandoned else ""
        stopped = f"; {attempt.said}" if attempt.said else ""
        walks = (
            f"{counted(sample.walks, 'random walk')} ({counted(sample.steps, 'step')}{abandoned}{stopped})"
        )
        constants = f"{walks} with {constants}"
    return constants + (f", which reaches {', '.join(attempt.reached)}" if attempt.reached else "")
