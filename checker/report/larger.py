"""Reports the instances that a check covered: as a table, as one sentence and as data."""

import shlex
from collections.abc import Iterable, Sequence
from typing import Any

from attrs import asdict, frozen

from checker.frontend.display.show import show
from checker.lang.errors import counted
from checker.report.limits import stop_code
from checker.report.trace import Line, line, wrapped
from checker.result.cluster import ClusterSize
from checker.result.larger import WithLarger
from checker.result.result import Result

IN_FLIGHT = "max_in_flight"


@frozen
class Row:
    """An instance, as the values of the constants that matter, and its outcome."""

    values: dict[str, str]
    outcome: str


def list_instances(result: Result) -> list[Row]:
    """Return the first search and each recheck of a result without a violation; empty if they add nothing."""
    attempts = [attempt for attempt in result.larger_bounds if attempt.outcome != "skipped"]
    cluster = result.cluster if result.mode == "check" and not result.of_real_nodes else None
    if result.violated or not (attempts or cluster):
        return []
    varied = {name for attempt in attempts for name, _ in attempt.constants} | {"nodes"}
    faults = {
        name: show(value) for name, value in sorted(result.constants) if name in _format_faults(cluster)
    }
    base = {name: show(value) for name, value in result.constants if name in varied - faults.keys()} | faults
    outcome = "not finished" if result.stopped else "holds" if result.has_passed else "no violation"
    rows = [Row(base | _format_faults(cluster), outcome + _format_exceptions(cluster))]
    is_cut = any(not (each.constants or each.unbounded or each.sample) for each in attempts)
    if cluster and cluster.bounded and not is_cut:  # a bounded search took the exceptions
        rows.append(Row(base, outcome))
    simulated = [attempt for attempt in attempts if attempt.sample and attempt.sample.nodes]
    for attempt in (attempt for attempt in attempts if attempt not in simulated):
        values = base | {name: show(value) for name, value in attempt.constants}
        values |= {IN_FLIGHT: "any"} if attempt.unbounded else {}
        row = Row(values | _format_faults(attempt.cluster), _format_outcome(attempt))
        if row not in rows:
            rows.append(row)
    return rows + ([_merge_simulated(simulated, result)] if simulated else [])


def abridge_instances(result: Result) -> list[Row]:
    """Return the rows of a short report. After a pass, it omits those that another covers, and optional ones that did not end."""
    rows = list_instances(result)
    if not result.has_passed:
        return rows

    def covers(wide: Row, narrow: Row) -> bool:
        pairs = ((name, wide.values.get(name, ""), value) for name, value in narrow.values.items())
        return (
            wide.outcome in ("holds", narrow.outcome)
            and narrow.outcome.startswith("holds")
            and all(
                a == b
                or (name != "nodes" and b.isdigit() and (a == "any" or (a.isdigit() and int(a) > int(b))))
                for name, a, b in pairs
            )
        )

    kept = [x for x in rows[1:] if x.outcome != "not finished" or result.unfinished_claims]
    return rows[:1] + [
        row for row in kept if not any(other is not row and covers(other, row) for other in kept)
    ]


def _format_faults(size: ClusterSize | None) -> dict[str, str]:
    counts = {} if size is None else {"crashes": size.crashes, IN_FLIGHT: size.in_flight}
    return {name: "any" if count is None else str(count) for name, count in counts.items()}


def _format_exceptions(size: ClusterSize | None) -> str:
    return f" (not checked: {', '.join(size.bounded)})" if size and size.bounded else ""


def _format_outcome(attempt: WithLarger) -> str:
    """Describe the outcome of a recheck. Random walks report what they covered, even if they were stopped."""
    if (sample := attempt.sample) is not None:
        notes = ([f"{sample.abandoned:,} abandoned"] if sample.abandoned else []) + [attempt.said]
        text = ", ".join(filter(None, [f"sampled: {counted(sample.walks, 'random walk')}", *notes]))
    else:
        text = "cannot be checked" if attempt.outcome == "refused" else attempt.outcome
        text += _format_exceptions(attempt.cluster)
        if attempt.only and (attempt.outcome == "not finished" or attempt.is_smaller):
            text += f" for {', '.join(attempt.only)}"
    if attempt.both:
        text += f" (except {', '.join(attempt.both)})"
    return text + (f", reaches {', '.join(attempt.reached)}" if attempt.reached else "")


def _merge_simulated(attempts: Sequence[WithLarger], result: Result) -> Row:
    """Give the simulator's settings one row. It lifts the bounds, so their columns stay empty."""
    settings = [dict(result.constants) | dict(attempt.constants) for attempt in attempts]
    names = dict.fromkeys(name for attempt in attempts for name, _ in attempt.constants)
    values = {name: ",".join(map(show, sorted({each[name] for each in settings}))) for name in names}
    runs = sum(attempt.sample.walks for attempt in attempts if attempt.sample)
    return Row(values, f"sampled: {counted(runs, 'run')} beyond the bounds")


def table_lines(rows: Sequence[Row], width: int) -> list[Line]:
    """Lay out instances under the names of their constants, or each as a sentence if that is too wide."""
    names = dict.fromkeys(name for row in rows for name in row.values)
    widths = {name: max(len(name), *(len(row.values.get(name, "")) for row in rows)) for name in names}
    indent = sum(widths.values()) + 2 * len(widths)
    if not rows or indent + len("cannot be checked") > width:
        return [each for row in rows for each in wrapped(_format_row(row), width)]
    lines = [line("  ".join(name.rjust(widths[name]) for name in names), "dim")]
    for row in rows:
        first, *rest = wrapped(row.outcome, width, indent)
        cells = "".join(row.values.get(name, "").rjust(widths[name]) + "  " for name in names)
        lines += [line(cells + first.text.lstrip()), *rest]
    return lines


def describe_pass(attempt: WithLarger) -> str:
    """Announce a search that has passed while others still run."""
    constants = f" with {_format_constants(attempt.constants)}" if attempt.constants else ""
    return f"The search{' on an unbounded network' if attempt.unbounded else ''}{constants} has passed"


def _format_row(row: Row) -> str:
    return f"{_format_constants(row.values.items()) or 'these constants'}: {row.outcome}"


def _format_constants(constants: Iterable[tuple[str, Any]]) -> str:
    return " ".join(f"{name}={value if isinstance(value, str) else show(value)}" for name, value in constants)


def describe_coverage(result: Result) -> str:
    """Return the table of instances as one sentence, for formats that have no tables."""
    return "; ".join(map(_format_row, list_instances(result)))


def describe_larger_bounds(result: Result) -> list[tuple[str, str]]:
    """Return what the table of instances does not say, as (label, text) pairs."""
    if result.violated and result.larger_bounds:
        last = result.larger_bounds[-1]
        constants = _format_constants(last.constants)
        if last.sample:
            return [("found", f"by simulation with {constants}" if constants else "by simulation")]
        return [("found", f"with the larger bounds {constants}" if constants else "on an unbounded network")]
    claims = ", or ".join(map(_format_constants, result.unfinished_claims))
    texts = {"declared, but not searched to the end": claims, "progress": _describe_progress(result)}
    return [(label, text) for label, text in texts.items() if text and not result.violated]


def _describe_progress(result: Result) -> str:
    """Say whether progress was checked. A cluster that does nothing satisfies every safety property."""
    if result.goals:
        names = ", ".join(goal.name for goal in result.goals if goal.holds)
        return f"reached in sampled runs: {names}" if names else ""
    has_liveness = any(prop.kind == "temporal" for prop in result.properties)
    if result.cluster is None or result.mode != "check" or result.of_real_nodes or has_liveness:
        return ""
    is_simulated = any(attempt.sample and attempt.sample.nodes for attempt in result.larger_bounds)
    return "not checked" + (
        ". Declare or select a goal, such as `serves = Goal.answers()`" if is_simulated else ""
    )


def suggest_command(result: Result, arguments: Sequence[str]) -> list[tuple[str, str]]:
    """Return the command that shows a counterexample or finishes a recheck. `arguments` select the instance."""

    def format_command(name: str, attempts: Sequence[WithLarger], *options: str) -> str:
        raised = {name: show(value) for attempt in attempts for name, value in attempt.constants}
        spec, *assignments = arguments
        kept = [text for text in assignments if text.partition("=")[0].strip() not in raised]
        constants = (word for text in (*kept, *map("=".join, raised.items())) for word in ("-c", text))
        return shlex.join(["quorate", name, spec, *constants, *options])

    traced = [prop for prop in result.violated if prop.trace is not None]
    if traced:
        last = result.larger_bounds[-1:]
        is_unbounded = result.cluster is not None and result.cluster.in_flight is None
        if is_unbounded or any(attempt.sample or attempt.unbounded for attempt in last):
            # The explorer's own search is breadth first and bounded, so it may not find this trace.
            command = shlex.join(["quorate", "explore", arguments[0], "--load-trace", "t.json"])
            return [("See it", f"add --save-trace t.json, then {command}")]
        return [("See it", format_command("explore", last, "--property", traced[0].name))]
    for attempt in reversed(result.larger_bounds) if result.stopped else ():
        is_complete = attempt.cluster and not attempt.cluster.bounded
        if attempt.is_smaller or (attempt.unbounded and is_complete and not attempt.constants):
            options = ["--unbounded-network"] if attempt.unbounded else []
            return [("This finishes", format_command("check", [attempt], *options))]
    for attempt in (
        () if result.violated or result.stopped or not result.unfinished_claims else result.larger_bounds
    ):
        if (
            attempt.outcome == "not finished"
            and attempt.sample is None
            and (attempt.constants or attempt.unbounded)
        ):
            options = ["--unbounded-network"] if attempt.unbounded else []
            return [("To finish", format_command("check", [attempt], *options))]
    return []


def cluster_data(size: ClusterSize | None) -> dict[str, Any] | None:
    """Convert the size of a cluster to JSON data."""
    return None if size is None else asdict(size) | {"bounded": list(size.bounded)}


def larger_data(attempts: Sequence[WithLarger]) -> list[dict[str, Any]]:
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
        for attempt in attempts
    ]
