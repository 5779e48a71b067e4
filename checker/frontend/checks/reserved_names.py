"""Names that the language has for itself, and that a method of a spec would take by accident.

The environment of a node protocol is made of methods, which a model may override.  A helper or a property that is
only called like one of them changes what the environment does.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator
from typing import Any, get_origin

from checker.frontend.classes import user_classes
from checker.lang import source
from checker.lang.cluster import Cluster
from checker.lang.errors import SpecError
from checker.lang.hints import readable_hints
from checker.lang.introspection import signature
from checker.lang.marks import Marked, role_of
from checker.lang.protocol import NodeProtocol
from checker.lang.spec_files import is_user_class
from checker.lang.world import World

HOOKS = ("begin_history", "remember", "may_fire", "lanes", "lane_event")
"""Methods of the environment that a node protocol may well define."""

DRAWING = ("lane_state", "label")
"""Hints for drawing a model.  A spec may use these names for itself: `checker.lang.drawing` tells them apart."""


def check_names(cls: type[Any], marked: Marked) -> None:
    """Raise SpecError where a method takes the place of one of the language, and cannot be meant to."""
    for owner in user_classes(cls):
        for name, function, base in _overrides(cls, owner):
            if name in DRAWING:
                continue
            own = vars(base)[name]
            if name in marked and role_of(own) is None:
                why = "marked, and the language calls its own method of this name for something else"
            elif not _takes(function, len(signature(own).parameters)):
                why = "called by the language with other parameters"
            elif _is_accident(owner, name, function, base):
                why = "called by the environment, which would get this one in place of its own"
            else:
                continue
            raise SpecError(
                "model/name-taken",
                f"`{name}` of `{owner.__name__}` takes the place of a method of {base.__name__}",
                why=f"It is {why}.",
                instead="Give the method another name.",
                at=source.at_function(function),
            )


def _overrides(cls: type[Any], owner: type[Any]) -> Iterator[tuple[str, Callable[..., Any], type[Any]]]:
    """The functions of a class that stand before one of the language, which has the same name."""
    after = cls.__mro__[cls.__mro__.index(owner) :]
    for name, value in vars(owner).items():
        if name.startswith("__") or not inspect.isfunction(value):
            continue
        base = next((one for one in after if not is_user_class(one) and name in vars(one)), None)
        if base is not None and inspect.isfunction(vars(base)[name]):
            yield name, value, base


def _takes(function: Callable[..., Any], number: int) -> bool:
    try:
        signature(function).bind(*range(number))
    except TypeError:
        return False
    return True


def _is_accident(owner: type[Any], name: str, function: Callable[..., Any], base: type[Any]) -> bool:
    """Whether a node protocol, which knows no environment, has a method of it and does not take a World."""
    knows = issubclass(owner, Cluster) or not issubclass(owner, NodeProtocol) or name in HOOKS
    if knows or base is not Cluster:
        return False
    return not any((get_origin(hint) or hint) is World for hint in readable_hints(function).values())
