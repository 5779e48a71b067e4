"""What temporal properties see of a state and of a step, as data: predicates, and choices of steps."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import frozen


@frozen(eq=False)
class Atom:
    """A predicate over a state, how a reader knows it, and its first user, in words."""

    predicate: Callable[..., bool]
    title: str
    asker: str = ""


@frozen(eq=False)
class Chosen:
    """Steps of one action: those with these arguments, by place, of which `where` is true.

    `wanted` are the places of the parameters that `where` takes, in its order; -1 stands for the state
    after the step.
    """

    action: int
    arguments: tuple[tuple[int, Any], ...]
    where: Callable[..., bool] | None
    wanted: tuple[tuple[str, int], ...]

    @property
    def looks_ahead(self) -> bool:
        """Whether it asks about the state after the step."""
        return any(place < 0 for _, place in self.wanted)


@frozen(eq=False)
class Mark:
    """A choice of steps, as the union of choices by action; `asker` as for atoms."""

    chosen: tuple[Chosen, ...]
    title: str
    asker: str = ""
