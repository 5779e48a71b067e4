"""Reports how many nodes, crashes and messages the check of a cluster covered."""

from __future__ import annotations

from collections import defaultdict
from math import inf
from typing import Any

from attrs import asdict

from checker.lang.errors import counted
from checker.result.cluster import ClusterSize
from checker.result.larger import Larger
from checker.result.result import Result

MAX_NAMES = 3
"""Maximum number of properties that are named as exceptions. More are counted."""


def describe_coverage(result: Result) -> str:
    """Describe the cluster of a search without a violation, and the largest ones whose rechecks finished."""
    if result.cluster is None or result.of_real_nodes or result.mode != "check" or result.violated:
        return ""
    if result.stopped:
        return f"not finished for {_format_size(result.cluster)}"
    sizes: dict[ClusterSize, Larger] = {result.cluster: ()}
    for attempt in sorted(result.larger_bounds, key=lambda attempt: len(attempt.conditions)):
        if attempt.cluster is not None and attempt.cluster.nodes >= result.cluster.nodes:
            sizes.setdefault(attempt.cluster, attempt.conditions)
    groups = defaultdict(list)
    for size, conditions in sizes.items():
        others = (other for other in sizes if other != size and set(sizes[other]) <= set(conditions))
        if size != result.cluster and not any(_is_within(size, other) for other in others):
            suffix = f" with {_format_constants(conditions)}" if conditions else ""
            groups[_format_exceptions(size)].append(_format_size(size) + suffix)
    first = f"covers {_format_size(result.cluster)}{_format_exceptions(result.cluster)}"
    rechecks = (f"also{exceptions} {', and '.join(group)}" for exceptions, group in groups.items())
    return "; ".join([first, *rechecks])


def describe_unfinished_claims(result: Result) -> str:
    """Name the first declared instance that no search finished, and count the others."""
    if not result.unfinished_claims:
        return ""
    first, *others = result.unfinished_claims
    more = f" and {counted(len(others), 'other instance')}" if others else ""
    return f"not finished for the declared {_format_constants(first)}{more}"


def cluster_data(size: ClusterSize | None) -> dict[str, Any] | None:
    """Convert the size of a cluster to JSON data."""
    return None if size is None else asdict(size) | {"bounded": list(size.bounded)}


def _is_within(size: ClusterSize, other: ClusterSize) -> bool:
    """Exceptions only break ties, so that the line stays short."""
    small, large = (
        [inf if n is None else n for n in (s.nodes, s.crashes, s.in_flight)] for s in (size, other)
    )
    if small == large:
        return set(other.bounded) < set(size.bounded)
    return all(a <= b for a, b in zip(small, large, strict=True))


def _format_constants(constants: Larger) -> str:
    return " ".join(f"{name}={value}" for name, value in constants)


def _format_size(size: ClusterSize) -> str:
    crashes = {None: "any crashes", 0: "no crashes", 1: "1 crash"}.get(
        size.crashes, f"{size.crashes} crashes"
    )
    messages = "any messages"
    if size.in_flight is not None:
        messages = f"{counted(size.in_flight, 'message')} {'per link' if size.fifo else 'in flight'}"
    return f"{counted(size.nodes, 'node')}, {crashes}, {messages}"


def _format_exceptions(size: ClusterSize) -> str:
    names, omitted = ", ".join(size.bounded[:MAX_NAMES]), len(size.bounded) - MAX_NAMES
    return names and f" (except {names}{f' and {omitted} more' if omitted > 0 else ''})"
