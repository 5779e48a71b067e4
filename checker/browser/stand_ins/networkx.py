"""Replaces `networkx` in a browser, with the strongly connected components that liveness checking needs.

Importing the real package there takes longer than most searches. This is an iterative version of Tarjan's
algorithm.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from typing import TypeVar

N = TypeVar("N", bound=Hashable)


class DiGraph(dict[N, dict[N, None]]):
    """A directed graph built from its edges, stored as the successors of each node."""

    def __init__(self, arcs: Iterable[tuple[N, N]] = ()) -> None:
        super().__init__()
        for start, end in arcs:
            self.setdefault(start, {})[end] = None
            self.setdefault(end, {})


def strongly_connected_components(graph: DiGraph[N]) -> Iterator[set[N]]:
    """Yield the maximal sets of mutually reachable nodes."""
    index: dict[N, int] = {}
    lowlink: dict[N, int] = {}
    done: set[N] = set()
    stack: list[N] = []
    for root in graph:
        if root in index:
            continue
        path = [(root, iter(graph[root]))]
        index[root] = lowlink[root] = len(index)
        stack.append(root)
        while path:
            node, others = path[-1]
            for other in others:
                if other not in index:
                    index[other] = lowlink[other] = len(index)
                    stack.append(other)
                    path.append((other, iter(graph[other])))
                    break
                if other not in done:
                    lowlink[node] = min(lowlink[node], index[other])
            else:
                path.pop()
                if path:
                    parent = path[-1][0]
                    lowlink[parent] = min(lowlink[parent], lowlink[node])
                if lowlink[node] == index[node]:
                    component = set()
                    while node not in component:
                        component.add(stack.pop())
                    done |= component
                    yield component
