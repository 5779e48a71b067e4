"""Lists the steps that guards disable in a state, grouped by the reason."""

from __future__ import annotations

from itertools import islice
from typing import Any

from checker.browser.network import INSIDE
from checker.browser.playing import Game
from checker.explore.system import State
from checker.lang.cluster import Cluster
from checker.lang.declarations import Action
from checker.result.why.explain import explain_disabled

MOST = 40
"""So many arguments of one action are tried."""


WORDS = {
    "timer_fires": "this timer is not set",
    "client_requests": "the node takes no such request now",
    "node_crashes": "the node is down already",
    "node_restarts": "the node is not down",
}
"""The guards of a cluster, whose source says little to a reader of the protocol."""


def _known(game: Game, action: Action) -> str | None:
    """What a guard of `Cluster` means; None for one that a model has written itself."""
    own = vars(Cluster).get(action.name)
    return WORDS.get(action.name) if isinstance(game.model, Cluster) and own is action.function else None


def forbidden(game: Game, state: State) -> list[dict[str, Any]]:
    """For each reason, the steps that it forbids in a state."""
    declaration = game.system.declaration
    if game.is_out_of_bounds(state):
        return [{"why": "this state lies beyond the bounds of its types", "steps": ["every step"]}]
    if not game.system.inside(state):
        doc = " ".join(each.doc or each.name for each in declaration.boundary)
        return [{"why": f"this state lies beyond the boundary of the model: {doc}", "steps": ["every step"]}]
    found: dict[str, list[str]] = {}
    for index, action in enumerate(declaration.actions):
        if isinstance(game.model, Cluster) and action.name in INSIDE:
            continue
        possible = list(islice(game.system.available(index, state), MOST))
        if not possible and action.parameters:
            found.setdefault("there is nothing for it to range over", []).append(action.name)
        for arguments in possible:
            if game.system.apply(index, state, arguments) is None:
                why = _known(game, action) or explain_disabled(declaration, action, state, arguments)[0]
                found.setdefault(why.removeprefix("not enabled, since "), []).append(
                    game.system.describe(index, arguments)
                )
    return [{"why": why, "steps": steps} for why, steps in found.items()]
