"""Everything that the page shows of a run at one of its states, as JSON."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, cast

from checker.browser.cards import Cards
from checker.browser.lights import lights
from checker.browser.playing import UNKNOWN, Game, Moment, Parted
from checker.browser.steps import placed
from checker.checking.decisive import decisive_step
from checker.checking.message_origins import Journeys
from checker.lang.show import show
from checker.result.trace import Decisive


def view(game: Game, moments: Sequence[Moment], at: int, parted: Parted | None = None) -> dict[str, Any]:
    """The state at a place of a run, with its steps and the properties up to there, and the run as a chart."""
    here = moments[: at + 1]
    state = here[-1].state
    steps = placed(game, here)
    before = here[-2].state if at else None
    inside = not game.is_out_of_bounds(state) and game.system.inside(state)
    stuck = not steps["moves"] and inside and not game.system.final(state)
    return {
        "at": at,
        "state": Cards(game.model, game.system.declaration.state).of(state, before),
        "steps": steps,
        "lights": lights(game, here, stuck=stuck and not _waits(game, steps)),
        "chart": chart(game, moments),
        "parted": None if parted is None else {"step": parted.step, "what": parted.what, "why": parted.why},
    }


def _waits(game: Game, steps: dict[str, Any]) -> bool:
    """Whether something could happen beyond the bounds: then nothing is stuck."""
    return any(
        step["bound"]
        for step in (*steps["others"], *(each for card in steps["cards"].values() for each in card))
    )


def chart(game: Game, moments: Sequence[Moment]) -> dict[str, Any]:
    """The run as a sequence chart: lanes, and a row for each step with the step that sent its message."""
    lanes = [show(lane) for lane in game.model.lanes(moments[0].state)]
    if not lanes:
        cards = Cards(game.model, game.system.declaration.state).of(moments[0].state, None)
        lanes = [card["name"] for card in cards["cards"]]
    broken: dict[int, list[str]] = {}
    for light in lights(game, moments, stuck=False):
        if light["state"] == "violated":
            broken.setdefault(light["since"], []).append(light["name"])
    journeys = Journeys(moments[0].state)
    last = max(broken, default=0)
    decisive = _decisive(game, moments[: last + 1], broken[last][0]) if broken else None
    rows = []
    for place, moment in enumerate(moments):
        event = moment.event
        at = None if event.at is None else show(event.at)
        sender = None if event.sender is None else show(event.sender)
        sent = journeys.after(place, moment.arguments, moment.state) if place else None
        fault = moment.action is not None and game.system.declaration.actions[moment.action].fault
        late = decisive is not None and decisive.step == place
        row = {"label": event.label, "at": at, "from": sender, "sent": sent, "fault": fault}
        rows.append(
            {**row, "broken": broken.get(place, []), "late": decisive.instead if late and decisive else ""}
        )
    return {"lanes": lanes, "rows": rows}


def _decisive(game: Game, moments: Sequence[Moment], violated: str) -> Decisive | None:
    """The step after which the correct protocol could not have saved a run that violates something; found once."""
    last = moments[-1]
    if last.decisive is UNKNOWN:
        last.decisive = decisive_step(game.system.declaration, [each.move for each in moments], violated)
    return cast("Decisive | None", last.decisive)
