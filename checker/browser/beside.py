"""Replays one run in two models: finds where their states first differ, and where the second model refuses a step."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from checker.browser.lights import lights
from checker.browser.playing import Game, Moment, Parted, Played
from checker.browser.view import chart
from checker.lang.changes import ABSENT, changes
from checker.lang.constants import with_shared_constants
from checker.lang.errors import CallError
from checker.lang.model import Model, constants_of, identify
from checker.lang.show import show
from checker.library.finding import is_path, variant_of, with_variants

MOST_DIFFERENCES = 12


def alike(model: Model[Any], cls: type[Model[Any]]) -> Model[Any]:
    """A model of another class with the same constants, as far as it has them."""
    try:
        return with_shared_constants(cls, constants_of(model))
    except Exception as error:  # the class says itself which constants go together
        raise CallError(
            "explore/not-alike",
            f"`{cls.__name__}` cannot have the constants of this run: {error}",
            instead="Choose another model beside this one.",
        ) from error


def beside(game: Game, moments: Sequence[Moment], other: Game) -> dict[str, Any]:
    """What another model makes of the same steps."""
    played = other.follow([moment.taken for moment in moments])
    parted = played.parted
    return {
        "name": other.system.declaration.name,
        "doc": other.system.declaration.doc,
        "steps": len(played.moments) - 1,
        "differs": _first_difference(moments, played),
        "parted": None if parted is None else _parted(moments, parted),
        "lights": lights(other, played.moments, stuck=False) if played.moments else [],
        "chart": chart(other, played.moments) if played.moments else None,
    }


def _parted(moments: Sequence[Moment], parted: Parted) -> dict[str, Any]:
    """The step that the other model refuses, in the words of this one."""
    event = moments[parted.step].event
    where = "" if event.at is None else f"{show(event.at)}: "
    return {"step": parted.step, "what": f"take the step “{where}{event.label}”", "why": parted.why}


def _first_difference(moments: Sequence[Moment], played: Played) -> dict[str, Any] | None:
    """The first step after which the states of the two are not the same, and in what they differ."""
    for place, (here, there) in enumerate(zip(moments, played.moments, strict=False)):
        if type(here.state) is not type(there.state):
            return None  # they speak of other things
        if here.state != there.state:
            found = changes(here.state, there.state)
            lines = [
                {"where": one.path, "here": _shown(one.before), "there": _shown(one.after)}
                for one in found[:MOST_DIFFERENCES]
            ]
            return {"step": place, "changes": lines}
    return None


def _shown(value: Any) -> str:
    return "" if value is ABSENT else show(value)


def relatives(name: str, cls: type[Model[Any]]) -> dict[str, type[Model[Any]]]:
    """Models by name: the one that this is a variant of first, then all its other variants."""
    base = variant_of(cls)
    if base is None:
        return dict(with_variants(name)[1:])
    if is_path(name):
        file = name.rpartition(":")[0] if ".py:" in name else name
        own = f"{file}:{base.__name__}" if base.__module__ == cls.__module__ else identify(base)
    else:
        own = identify(base)
    found = dict(with_variants(own))
    return {own: base, **{other: kind for other, kind in found.items() if kind is not cls}}
