"""Builds the JSON for everything that the page shows at one state of a trace."""

from collections.abc import Sequence
from typing import Any, cast

from attrs import asdict

from checker.checking.decisive import decisive_step
from checker.checking.message_origins import MessageTracker
from checker.engine.search.deadlocks import is_deadlock
from checker.explorer.calls import list_arrows
from checker.explorer.cards import Cards
from checker.explorer.indicators import build_indicators
from checker.explorer.listing import build_listing
from checker.explorer.pictures import build_picture, narrate
from checker.explorer.scene import build_scene
from checker.explorer.simulator import RefusedStep, Simulator, TraceState
from checker.explorer.steps import group_enabled_steps
from checker.explorer.verdict import build_verdict
from checker.frontend.display.show import show
from checker.result.trace import Decisive


def build_view(
    simulator: Simulator,
    states: Sequence[TraceState],
    at: int,
    refused: RefusedStep | None = None,
    spec: str = "",
    isolated: Sequence[str] = (),
) -> dict[str, Any]:
    """Return the view at index `at`: its frame, and the chart of the whole trace. `spec` selects the narration."""
    chart = build_chart(simulator, states)  # first, so that one replay finds the calls of all steps
    frame = build_frame(simulator, states[: at + 1], isolated)
    frame["scene"]["narration"] = narrate(spec, simulator.drawing, states, at)
    return {
        **frame,
        "chart": chart,
        "parted": None if refused is None else asdict(refused),
    }


def build_frame(
    simulator: Simulator, states: Sequence[TraceState], isolated: Sequence[str] = ()
) -> dict[str, Any]:
    """Return what the page shows of the last state of a trace. `isolated` names the nodes that a partition cuts off."""
    state = states[-1].state
    steps = group_enabled_steps(simulator, states, isolated)
    buttons = [*steps["others"], *(step for card in steps["cards"].values() for step in card)]
    inside = not simulator.is_out_of_bounds(state) and simulator.system.inside(state)
    indicators = build_indicators(simulator, states, stuck=inside and is_deadlock(simulator.system, state))
    deliveries = [message["deliver"] for message in steps["messages"] if message["deliver"]]
    before = states[-2].state if len(states) > 1 else None
    scene, picture = build_scene(simulator, states, isolated), build_picture(simulator.drawing, states)
    if declared := [{**view, "fate": "received"} for view in picture if view["view"] == "message"]:
        scene["messages"] = declared + [each for each in scene["messages"] if each["fate"] != "received"]
    return {
        "at": len(states) - 1,
        "state": Cards(simulator.drawing, simulator.system.processes).build(state, before),
        "steps": steps,
        "lights": indicators,
        "scene": scene,
        "picture": picture,
        "listing": build_listing(simulator, states[-1]),
        "verdict": build_verdict(simulator, states, indicators, [*buttons, *deliveries], isolated),
    }


def build_chart(simulator: Simulator, states: Sequence[TraceState]) -> dict[str, Any]:
    """Return the trace as a sequence chart, with one row per step.

    The row for a message delivery refers to the step that sent the message.
    """
    lanes = [show(lane) for lane in simulator.drawing.lanes(states[0].state)]
    if not lanes or simulator.system.processes.instances:
        cards = Cards(simulator.drawing, simulator.system.processes).build(states[0].state, None)
        lanes = [card["name"] for card in cards["cards"]]
    violations: dict[int, list[str]] = {}
    for indicator in build_indicators(simulator, states, stuck=False):
        if indicator["state"] == "violated":
            violations.setdefault(indicator["since"], []).append(indicator["name"])
    _track_messages(states)
    last = max(violations, default=0)
    decisive = _find_decisive_step(simulator, states[: last + 1], violations[last][0]) if violations else None
    rows = []
    for index, (state, arrows) in enumerate(zip(states, list_arrows(simulator, states), strict=True)):
        event = state.event
        at, sender, sent = state.memo.get("row", (None, None, None))
        if arrows and arrows[0].fate == "received":
            sender, at = arrows[0].sender, arrows[0].receiver
        fault = state.action is not None and simulator.system.declaration.actions[state.action].fault
        is_decisive = decisive is not None and decisive.step == index
        row = {"label": event.label, "at": at, "from": sender, "sent": sent, "fault": fault}
        rows.append(
            {
                **row,
                "broken": violations.get(index, []),
                "late": decisive.instead if is_decisive and decisive else "",
            }
        )
    return {"lanes": lanes, "rows": rows}


def _track_messages(states: Sequence[TraceState]) -> None:
    """Give each step a `row`: its lane, and the sender and the sending step of its message.

    The last state keeps the tracker, so that a longer trace continues from there.
    """
    start = next((index for index in reversed(range(len(states))) if "tracker" in states[index].memo), 0)
    tracker = states[start].memo.pop("tracker", None) or MessageTracker(states[0].state)
    for index, state in enumerate(states[start + 1 :], start + 1):
        lanes = (None if lane is None else show(lane) for lane in (state.event.at, state.event.sender))
        state.memo["row"] = (*lanes, tracker.after(index, state.arguments, state.state))
    states[-1].memo["tracker"] = tracker


def _find_decisive_step(simulator: Simulator, states: Sequence[TraceState], violated: str) -> Decisive | None:
    """Return the last step of a counterexample that the correct protocol would not take. The result is cached."""
    memo = states[-1].memo
    if "decisive" not in memo:
        memo["decisive"] = decisive_step(
            simulator.system.declaration, [state.move for state in states], violated
        )
    return cast("Decisive | None", memo["decisive"])
