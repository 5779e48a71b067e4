"""Raises the limit on messages in flight while a reader steps through a protocol in the explorer.

With `max_in_flight=1`, which makes a check quick, no node can ask two others for their votes.  How much the network holds is no
part of any protocol, so there is more room here.  All other constants are those of a check.  A search has no more room than it
needs, for each place more multiplies its states.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, cast

from attrs import evolve

from checker.lang.cluster import Cluster
from checker.lang.model import Model
from checker.lang.world import World

IN_FLIGHT = 12
"""So many messages may be under way at least."""


def with_room(model: Model[Any], chosen: Collection[str]) -> Model[Any]:
    """The model with more room on its network, unless somebody has chosen how much there is."""
    if not isinstance(model, Cluster) or "max_in_flight" in chosen or model.max_in_flight >= IN_FLIGHT:
        return model
    return _holding(model, IN_FLIGHT)


def for_search(played: Model[Any], usual: Model[Any], state: Any) -> Model[Any]:
    """The model for a search from a state: with the room of a check, or with as much as the state takes."""
    if not isinstance(played, Cluster) or not isinstance(usual, Cluster) or not isinstance(state, World):
        return played
    links = max(map(len, state.links.values()), default=0)
    return _holding(played, max(usual.max_in_flight, state.in_flight.total(), links))


def _holding(model: Model[Any], messages: int) -> Model[Any]:
    return cast("Model[Any]", evolve(cast(Any, model), max_in_flight=messages))
