"""The state graph of a small model: its reachable states and the transitions between them."""

from __future__ import annotations

from typing import Any

from attrs import frozen


@frozen
class StateNode:
    """A state, its distance from the initial states, and the properties it violates (including deadlock freedom)."""

    state: Any
    depth: int
    violated: tuple[str, ...] = ()


@frozen
class StateGraph:
    """All reachable states of a model and the edges between them, each labelled with its actions.

    `beyond` counts the transitions that were omitted because they exceed the bounds.
    """

    spec: str
    nodes: tuple[StateNode, ...]
    steps: tuple[tuple[int, int, tuple[str, ...]], ...]
    beyond: int = 0
