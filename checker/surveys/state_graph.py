"""Builds the state graph of a small model, for drawing.

The graph is always complete: a model that is too large to draw gets no graph rather than a partial one.
"""

from __future__ import annotations

from typing import Any

from checker.explore.deadlocks import is_deadlock
from checker.explore.reference.system import ReferenceSystem
from checker.explore.reference.watchdog import with_watchdog
from checker.explore.search import DEADLOCK
from checker.frontend.declarations import Declaration
from checker.lang.model import identify
from checker.result.state_graph import StateGraph, StateNode

MAX_STATES = 150
"""Maximum number of states in a graph. A larger drawing is unreadable."""


@with_watchdog
def state_graph(declaration: Declaration, *, timeout_s: float | None = None) -> StateGraph | None:
    """Build a model's state graph breadth-first; None if it has more than `MAX_STATES` states.

    States outside the boundary are included, without outgoing edges.
    """
    system = ReferenceSystem(declaration)
    invariants = system.predicates([prop.name for prop in declaration.properties if prop.kind == "always"])
    depths: dict[Any, int] = dict.fromkeys(system.initial(), 0)
    steps: dict[tuple[int, int], dict[str, None]] = {}
    numbers = {state: number for number, state in enumerate(depths)}
    nodes: list[StateNode] = []
    beyond = 0
    for state in (queue := list(depths)):
        if len(queue) > MAX_STATES:
            return None
        violated = [predicate.name for predicate in invariants if not predicate.holds(state)]
        inside = system.inside(state)
        if inside and is_deadlock(system, state):
            violated.append(DEADLOCK)
        nodes.append(StateNode(state, depths[state], tuple(violated)))
        for index, arguments, after in system.successors(state) if inside else ():
            if system.fault(after, state) is not None:
                beyond += 1
                continue
            if after == state:
                continue
            if after not in numbers:
                numbers[after], depths[after] = len(queue), depths[state] + 1
                queue.append(after)
            labels = steps.setdefault((numbers[state], numbers[after]), {})
            labels[system.describe(index, arguments)] = None
    edges = tuple((start, end, tuple(labels)) for (start, end), labels in steps.items())
    return StateGraph(identify(type(declaration.model)), tuple(nodes), edges, beyond)
