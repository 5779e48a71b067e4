"""Computes the status indicator of each property along a trace: whether it holds, the step at which it
failed, and the reason.
"""

from collections.abc import Sequence
from typing import Any

from checker.engine.search.search import DEADLOCK
from checker.engine.why.explain import explain_deadlock, explain_false, explain_step, format_reason
from checker.engine.why.walker import Reason, walk
from checker.explorer.simulator import Simulator, TraceState
from checker.frontend.declared import Property
from checker.frontend.display.show import show
from checker.lang.errors import CallError, suggestion


def build_indicators(
    simulator: Simulator, states: Sequence[TraceState], *, stuck: bool
) -> list[dict[str, Any]]:
    """Return the status of each property at the end of a trace. If `stuck` is true, a deadlock is reported too."""
    indicators = []
    for prop in simulator.system.declaration.properties:
        since = find_deciding_step(prop, states)
        is_goal = prop.kind == "sometimes"
        state = (
            ("reached" if is_goal else "violated") if since is not None else ("open" if is_goal else "holds")
        )
        indicators.append(
            {"name": prop.name, "doc": prop.doc, "kind": prop.kind, "state": state, "since": since}
        )
    if stuck:
        doc = "Every state that is not final has an enabled step."
        since = len(states) - 1
        indicators.append(
            {"name": DEADLOCK, "doc": doc, "kind": "always", "state": "violated", "since": since}
        )
    return indicators


def find_deciding_step(prop: Property, states: Sequence[TraceState]) -> int | None:
    """Return the index of the first state that violates the property, or None.

    For a `sometimes` property, return the first state that satisfies it instead.
    """
    wanted = prop.kind == "sometimes"
    return next((index for index, state in enumerate(states) if state.truth.get(prop.name) is wanted), None)


def explain_status(simulator: Simulator, states: Sequence[TraceState], name: str) -> dict[str, Any]:
    """Explain a property's status with a summary sentence and the deciding conditions."""
    declaration = simulator.system.declaration
    if name == DEADLOCK:
        lines = explain_deadlock(declaration, states[-1].state)
        return {"said": "Deadlock: no step is enabled, and this state is not final.", "lines": lines}
    properties = {prop.name: prop for prop in declaration.properties}
    if name not in properties:
        raise CallError(
            "call/unknown-property",
            f"`{declaration.name}` has no property `{name}`",
            instead=suggestion(name, properties),
        )
    prop = properties[name]
    since = find_deciding_step(prop, states)
    index = len(states) - 1 if since is None else since
    behaviour = [state.move for state in states[: index + 1]]
    arguments = [move.state for move in behaviour[-2 if prop.kind == "step" else -1 :]]
    if prop.kind == "step" and len(arguments) < 2:
        return {"said": f"{prop.doc} No step has been taken yet.", "lines": []}
    outcome = declaration.guard.attempt(walk, prop.function, (declaration.model, *arguments))
    why = outcome.reason if outcome else None
    if since is None or prop.kind == "sometimes":
        return {"said": format_status(prop, why, since), "lines": format_reason(why) if why else []}
    explain = explain_step if prop.kind == "step" else explain_false
    return {"said": format_status(prop, why, since), "lines": explain(declaration, prop, behaviour)}


def format_status(prop: Property, why: Reason | None, since: int | None) -> str:
    """Format a property's description and status, with the witnesses that decide it."""
    subject = f"“{prop.doc}”" if prop.doc else f"{prop.name}:"
    if since is None:
        return f"{subject} " + ("Not reached yet." if prop.kind == "sometimes" else "True so far.")
    witnesses = ", ".join(f"{name} = {show(value)}" for name, value in _witnesses(why)) if why else ""
    suffix = f", for {witnesses}" if witnesses else ""
    truth = "True" if prop.kind == "sometimes" else "False"
    return f"{subject} {truth} {'from the beginning' if since == 0 else f'since step {since}'}{suffix}."


def _witnesses(why: Reason) -> list[tuple[str, Any]]:
    """Return up to four quantified variables, with the values that make a property true or false."""
    bindings = dict(why.bindings)
    for part in why.parts:
        bindings = {**dict(_witnesses(part)), **bindings}
    return list(bindings.items())[:4]
