"""Groups the enabled steps of a state by their place on the page: at a message, on a card, or in a list of the rest.

What a bound forbids stands there too, with the bound.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from itertools import islice
from typing import Any

from checker.browser.drawing import text_of
from checker.browser.network import INSIDE, messages
from checker.browser.playing import Choice, Game, Moment
from checker.explore.system import State
from checker.lang.cluster import Cluster
from checker.lang.declarations import Action
from checker.lang.show import show
from checker.result.codec import encode
from checker.result.why.explain import diagnose_disabled, format_guard

ARRIVAL = "network_delivers"
AGAIN = "network_delivers_a_copy"


def placed(game: Game, moments: Sequence[Moment]) -> dict[str, Any]:
    """The steps out of the last state of a run: of messages, by card, and of nobody.  `stuck` says that there are none."""
    state = moments[-1].state
    cluster = isinstance(game.model, Cluster)
    leaving_out = INSIDE if cluster else frozenset[str]()
    arrivals: dict[str, dict[str, Any]] = {}
    cards: dict[str, list[dict[str, Any]]] = {}
    others: list[dict[str, Any]] = []
    moves = False
    for choice in game.choices(state, leaving_out):
        moves = moves or (choice.changes and not choice.bound)
        step = _step(choice)
        if cluster and choice.taken[0] in (ARRIVAL, AGAIN):
            key = json.dumps(choice.taken[1]["packet"])
            arrivals.setdefault(key, {})["again" if choice.taken[0] == AGAIN else "deliver"] = step
        elif choice.event.at is not None:
            cards.setdefault(show(choice.event.at), []).append(step)
        else:
            others.append(step)
    return {
        "messages": _messages(game, moments, arrivals) if cluster else [],
        "cards": cards,
        "others": others,
        "moves": moves,
    }


def _step(choice: Choice) -> dict[str, Any]:
    """A step as the page offers it."""
    sender = None if choice.event.sender is None else show(choice.event.sender)
    return {
        "do": [choice.taken[0], dict(choice.taken[1])],
        "label": choice.event.label,
        "from": sender,
        "fault": choice.fault,
        "idle": not choice.changes,
        "bound": choice.bound,
    }


def _messages(
    game: Game, moments: Sequence[Moment], arrivals: dict[str, dict[str, Any]]
) -> list[dict[str, Any]]:
    """The messages under way, with what can become of each."""
    actions = {action.name: action for action in game.system.declaration.actions}
    if ARRIVAL not in actions:
        return []
    kind = actions[ARRIVAL].parameters[0].type
    down = moments[-1].state.down
    found = []
    for sent in messages(moments):
        packet = encode(sent.packet, kind)
        steps = arrivals.get(json.dumps(packet), {})
        waits = (
            f"{show(sent.packet.to)} is down" if sent.packet.to in down else "an earlier message comes first"
        )
        found.append(
            {
                "from": show(sent.packet.sender),
                "to": show(sent.packet.to),
                "text": text_of(sent.packet.message, game.model),
                "whole": show(sent.packet.message),
                "copies": sent.copies,
                "since": sent.step,
                "packet": packet,
                "deliver": steps.get("deliver"),
                "again": steps.get("again"),
                "waits": "" if steps else waits,
                "lossy": "network_loses" in actions,
            }
        )
    return found


MAX_ARGUMENTS = 40
"""So many arguments of one action are tried."""


CLUSTER_GUARDS = {
    "timer_fires": "this timer is not set",
    "client_requests": "the node takes no such request now",
    "node_crashes": "the node is down already",
    "node_restarts": "the node is not down",
}
"""The guards of a cluster, whose source says little to a reader of the protocol."""


def _known(game: Game, action: Action) -> str | None:
    """What a guard of `Cluster` means; None for one that a model has written itself."""
    own = vars(Cluster).get(action.name)
    return (
        CLUSTER_GUARDS.get(action.name)
        if isinstance(game.model, Cluster) and own is action.function
        else None
    )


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
        possible = list(islice(game.system.available(index, state), MAX_ARGUMENTS))
        if not possible and action.parameters:
            found.setdefault("there is nothing for it to range over", []).append(action.name)
        for arguments in possible:
            if game.system.apply(index, state, arguments) is None:
                why = _known(game, action)
                if why is None:
                    disabled = diagnose_disabled(declaration, action, state, arguments)
                    why = disabled.lines[0] if disabled.guard is None else format_guard(disabled.guard)
                found.setdefault(why, []).append(game.system.describe(index, arguments))
    return [{"why": why, "steps": steps} for why, steps in found.items()]
