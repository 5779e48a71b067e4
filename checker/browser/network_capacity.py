"""Raises the limit on messages in flight while the user steps through a protocol in the explorer.

With `max_in_flight=1`, which keeps a check fast, no node can request votes from two others. Network capacity
is not part of any protocol, so the explorer raises it and leaves all other constants unchanged. A search uses
the smallest capacity that it needs, because each extra slot multiplies the number of states.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, cast

from attrs import evolve

from checker.frontend.constants import constant_types
from checker.lang.cluster import Cluster
from checker.lang.model import Model, constants_of
from checker.lang.world import World

MIN_CAPACITY = 64
"""The network capacity in the explorer, if its type allows it. A partition holds back several rounds of heartbeats."""


def raise_capacity(model: Model[Any], chosen: Collection[str]) -> Model[Any]:
    """Return the model with a larger network capacity, unless the user has set `max_in_flight`."""
    if not isinstance(model, Cluster) or "max_in_flight" in chosen or model.max_in_flight >= MIN_CAPACITY:
        return model
    declared = constant_types(type(model), constants_of(model))["max_in_flight"]
    return _set_capacity(model, min(MIN_CAPACITY, getattr(declared, "high", None) or MIN_CAPACITY))


def fit_capacity(model: Model[Any], default: Model[Any], state: Any) -> Model[Any]:
    """Return the model with the smallest network capacity that a search from `state` needs.

    The capacity fits the messages in flight in `state`, and is never below that of `default`.
    """
    if not isinstance(model, Cluster) or not isinstance(default, Cluster) or not isinstance(state, World):
        return model
    links = max(map(len, state.links.values()), default=0)
    return _set_capacity(model, max(default.max_in_flight, state.in_flight.total(), links))


def _set_capacity(model: Model[Any], messages: int) -> Model[Any]:
    return cast("Model[Any]", evolve(cast(Any, model), max_in_flight=messages))
