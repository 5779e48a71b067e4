"""Pruning rules for the search for an order of operations, one module for each kind of object."""

from __future__ import annotations

from typing import Any, Protocol


class Pruning(Protocol):
    """A rule that recognises a partial order of operations that cannot be completed."""

    useful: bool
    """False if the rule does not apply to this history; its methods are then not called."""

    def is_dead_end(self, order: Any, done: Any, index: int, state: Any, new: Any) -> bool:
        """True if taking the completed operation at index `index`, from `state` to `new`, is a dead end."""

    def is_dead_end_pending(self, order: Any, done: Any, index: int, state: Any, new: Any) -> bool:
        """True if taking the pending operation at index `index`, from `state` to `new`, is a dead end."""
