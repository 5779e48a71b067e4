"""Traverses a graph whose nodes are numbers."""

from __future__ import annotations

from collections.abc import Callable, Iterable


def reach(starts: Iterable[int], successors: Callable[[int], Iterable[int]]) -> set[int]:
    """Return the nodes that are reachable from `starts`, including these."""
    reached, pending = set(), list(starts)
    while pending:
        if (node := pending.pop()) not in reached:
            reached.add(node)
            pending.extend(successors(node))
    return reached
