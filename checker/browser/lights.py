"""The status light of each property in a run: whether it holds, the step at which it failed, and the reason."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from checker.browser.playing import Game, Moment
from checker.explore.search import DEADLOCK
from checker.lang.declarations import Property
from checker.lang.errors import CallError, suggestion
from checker.lang.show import show
from checker.result.why.explain import explain_deadlock, explain_false, explain_step, reasons
from checker.result.why.walker import Reason, walk


def lights(game: Game, moments: Sequence[Moment], *, stuck: bool) -> list[dict[str, Any]]:
    """The properties of a run up to its last state; `stuck` says that nothing can happen there, though something should."""
    found = []
    for prop in game.system.declaration.properties:
        since = first(prop, moments)
        good = prop.kind == "sometimes"
        state = ("reached" if good else "violated") if since is not None else ("open" if good else "holds")
        found.append({"name": prop.name, "doc": prop.doc, "kind": prop.kind, "state": state, "since": since})
    if stuck:
        doc = "Something can happen in every state that is not final."
        since = len(moments) - 1
        found.append({"name": DEADLOCK, "doc": doc, "kind": "always", "state": "violated", "since": since})
    return found


def first(prop: Property, moments: Sequence[Moment]) -> int | None:
    """The first state of a run in which a `sometimes` is true, or anything else is false."""
    wanted = prop.kind == "sometimes"
    return next(
        (place for place, moment in enumerate(moments) if moment.truth.get(prop.name) is wanted), None
    )


def reason(game: Game, moments: Sequence[Moment], name: str) -> dict[str, Any]:
    """Why a property has its light: one sentence, and the conditions that decide it, line by line."""
    declaration = game.system.declaration
    if name == DEADLOCK:
        lines = explain_deadlock(declaration, moments[-1].state)
        return {"said": "Nothing can happen here, and the protocol should not end like this.", "lines": lines}
    known = {prop.name: prop for prop in declaration.properties}
    if name not in known:
        raise CallError(
            "call/unknown-property",
            f"`{declaration.name}` has no property `{name}`",
            instead=suggestion(name, known),
        )
    prop = known[name]
    since = first(prop, moments)
    place = len(moments) - 1 if since is None else since
    behaviour = [moment.move for moment in moments[: place + 1]]
    states = [move.state for move in behaviour[-2 if prop.kind == "step" else -1 :]]
    if prop.kind == "step" and len(states) < 2:
        return {"said": f"{prop.doc} No step has been taken yet.", "lines": []}
    walked = walk(prop.function, (declaration.model, *states))
    why = walked.reason if walked else None
    if since is None or prop.kind == "sometimes":
        return {"said": sentence(prop, why, since), "lines": reasons(why) if why else []}
    explain = explain_step if prop.kind == "step" else explain_false
    return {"said": sentence(prop, why, since), "lines": explain(declaration, prop, behaviour)}


def sentence(prop: Property, why: Reason | None, since: int | None) -> str:
    """What the property says, and the witnesses that decide it."""
    said = f"“{prop.doc}”" if prop.doc else f"{prop.name}:"
    if since is None:
        return f"{said} " + ("Not reached yet." if prop.kind == "sometimes" else "True so far.")
    witnesses = ", ".join(f"{name} = {show(value)}" for name, value in _witnesses(why)) if why else ""
    such = f", for {witnesses}" if witnesses else ""
    truth = "True" if prop.kind == "sometimes" else "False"
    return f"{said} {truth} {'from the beginning' if since == 0 else f'since step {since}'}{such}."


def _witnesses(why: Reason) -> list[tuple[str, Any]]:
    """The values that decide a property, from the outside in."""
    found = dict(why.bindings)
    for part in why.parts:
        found = {**dict(_witnesses(part)), **found}
    return list(found.items())[:4]
