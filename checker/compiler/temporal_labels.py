"""Data classes for the labels that temporal properties put on states (atoms) and on steps (marks)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import frozen


@frozen(eq=False)
class Atom:
    """A state predicate, with a display title and a description of the first property that uses it."""

    predicate: Callable[..., bool]
    title: str
    asker: str = ""


@frozen(eq=False)
class Chosen:
    """Selects the steps of one action that have the given arguments and satisfy `where`.

    `arguments` pairs parameter indices with required values. `where_parameters` pairs each parameter of
    `where`, in order, with the index of the action parameter it receives, or with -1 for the post-state.
    """

    action: int
    arguments: tuple[tuple[int, Any], ...]
    where: Callable[..., bool] | None
    wanted: tuple[tuple[str, int], ...]

    @property
    def looks_ahead(self) -> bool:
        """True if `where` depends on the post-state."""
        return any(index < 0 for _, index in self.wanted)


@frozen(eq=False)
class Mark:
    """A set of steps, as a union of per-action selectors, with a title and first user as in `Atom`."""

    chosen: tuple[Chosen, ...]
    title: str
    asker: str = ""
