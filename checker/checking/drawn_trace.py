"""Turns a behaviour from a search into a trace for reports, with a label and the lane states for each step.

The rule it keeps: the model says how it is drawn, and may fail to.  Then the trace is there without that, and says why.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from attrs import evolve

from checker.checking.message_origins import Journeys
from checker.explore.exploration import Move
from checker.explore.reference.faults import said_where
from checker.explore.system import OutOfBudget
from checker.lang.declarations import Declaration
from checker.lang.drawing import event_drawn, lane_drawn
from checker.lang.model import Label, Model
from checker.lang.show import show
from checker.result.trace import Event, LaneState, Step, Trace

R = TypeVar("R")


def trace_of(declaration: Declaration, behaviour: Sequence[Move], kind: str) -> Trace:
    """A behaviour of the search as a trace that reports can show, also where the model fails to draw it."""
    model = declaration.model
    names = [tuple(parameter.name for parameter in action.parameters) for action in declaration.actions]
    types = [tuple(parameter.type for parameter in action.parameters) for action in declaration.actions]
    asked = _DrawingHints()
    lanes: tuple[Any, ...] = asked.hint("lanes", 0, lambda: tuple(model.lanes(behaviour[0].state))) or ()
    journeys = Journeys(behaviour[0].state)
    steps = []
    for number, move in enumerate(behaviour):
        held = asked.hint("lane_state", number, lambda: _held(model, lanes, move.state)) or ()  # noqa: B023
        if move.action is None:
            steps.append(Step(None, (), move.state, lanes=held))
            continue
        name = declaration.actions[move.action].name
        arguments = tuple(zip(names[move.action], move.arguments, strict=True))
        sent = journeys.after(number, move.arguments, move.state)
        event = asked.hint("lane_event", number, lambda: _event(model, name, dict(arguments), move.state))  # noqa: B023
        event = event and evolve(event, sent=sent)
        steps.append(Step(name, arguments, move.state, event, types[move.action], held))
    return Trace(kind, tuple(steps), declaration.state, lanes, undrawn=asked.undrawn)


def _event(model: Model[Any], name: str, arguments: dict[str, Any], after: Any) -> Event | None:
    event = event_drawn(model, name, arguments, after)
    return event and Event(*event)


def _held(model: Model[Any], lanes: tuple[Any, ...], state: Any) -> tuple[LaneState | None, ...]:
    held = tuple(lane_drawn(model, lane, state) for lane in lanes)
    return held if any(each is not None for each in held) else ()


class _DrawingHints:
    """Asks a model how it is drawn, and notes what went wrong first; no more hints where one took too long."""

    def __init__(self) -> None:
        self.undrawn = ""
        self._late = False

    def hint(self, name: str, number: int, ask: Callable[[], R]) -> R | None:
        """What a hint says, or None where it fails."""
        if self._late:
            return None
        try:
            return ask()
        except Exception as error:
            where = "" if name == "lanes" else f"at step {number} "
            self.undrawn = self.undrawn or f"{where}`{name}` raised {said_where(error)}"
        except OutOfBudget as spent:
            self.undrawn, self._late = spent.reason, True
        return None


def labelled(label: Label) -> str:
    """The text at a step in a lane; values look as they do everywhere else."""
    parts = label if isinstance(label, tuple) else (label,)
    return "".join(part if isinstance(part, str) else show(part) for part in parts)
