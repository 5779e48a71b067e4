"""The marked methods of a model's class: its own, and those that it inherits, in the order of first definition.

An override keeps its mark, and `name = None` removes a method.  What stands around a marked method, or in
its place, works or is refused.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any, get_args, get_origin

from checker.lang import source
from checker.lang.closures import kept
from checker.lang.errors import SpecError
from checker.lang.hints import function_hints
from checker.lang.introspection import signature
from checker.lang.model import ROLE, Kind, Role
from checker.lang.temporal import Always, Formula, Now
from checker.lang.wrappers import inside, method_of

Marked = dict[str, tuple[Callable[..., Any], Role]]
"""The functions of marked methods, by name, with what the marks say."""

KINDS = get_args(Kind)


def marked_methods(cls: type[Any]) -> Marked:
    """Every marked method of a class.  Raises SpecError for one that cannot be called with the model."""
    roles: dict[str, Role] = {}
    for owner in reversed(cls.__mro__):
        for name, value in vars(owner).items():
            role = role_of(value)
            if role is not None:
                roles[name] = role
            if isinstance(value, Formula):
                raise _misplaced(cls, name, value)
    found: Marked = {}
    for name, role in roles.items():
        value = inspect.getattr_static(cls, name)
        if value is not None:
            method = _method(cls, name, value, role)
            kept(method)  # raises for one that sees the last round of a loop only
            found[name] = method, role
    return found


def role_of(value: Any) -> Role | None:
    """The mark of a method, also where a wrapper was put around it."""
    role = getattr(value, ROLE, None) or getattr(inside(value), ROLE, None)
    return role if isinstance(role, Role) else None


def owner_of(cls: type[Any], name: str) -> type[Any]:
    """The class that a method comes from."""
    return next(owner for owner in cls.__mro__ if name in vars(owner))


def _method(cls: type[Any], name: str, value: Any, role: Role) -> Callable[..., Any]:
    if not callable(value) and inside(value) is value:
        raise SpecError(
            "model/not-a-method",
            f"`{name}` is marked @{role.kind} in a class that `{cls.__name__}` derives from, "
            f"and here it is {value!r}",
            why="A variant puts another method in the place of one, or removes it.",
            instead=f"Write {name} = None to remove the method, or def {name}(self, ...) for another one.",
            at=source.at_class(cls),
        )
    function = method_of(value)
    if function is not value:  # a cache changes no answer, and the engines look for the function in the class
        setattr(function, ROLE, role)
        setattr(owner_of(cls, name), name, function)
    parameters = list(signature(function).parameters.values())
    if not parameters or not _takes(cls, function, parameters[0]):
        shown = (f"{one.name}: {str(one.annotation).strip(chr(39))}" for one in parameters)
        first = ", ".join(["self", *shown])
        raise SpecError(
            "model/no-self",
            f"`{name}` is marked @{role.kind}, and does not take self",
            why="A marked method is called with the model first, so that it can read the constants.",
            instead=f"Write def {name}({first}).",
            at=source.at_function(function),
        )
    if inspect.isgeneratorfunction(function) or inspect.iscoroutinefunction(function):
        raise SpecError(
            "model/not-plain",
            f"`{name}` is marked @{role.kind}, and {'is async' if inspect.iscoroutinefunction(function) else 'yields'}",
            why="A marked method returns one value, at once.",
            instead="Return it. Where there are several choices, let a parameter range over them: each value that it "
            "takes is explored.",
            at=source.at_function(function) or source.at_class(cls),
        )
    return function


def _takes(cls: type[Any], function: Callable[..., Any], first: inspect.Parameter) -> bool:
    """Whether the first parameter of a method can be the model: by its name, or by its type if it has one."""
    if first.name == "self" or first.annotation is inspect.Parameter.empty:
        return True
    hint = function_hints(function)[first.name]
    kind = get_origin(hint) or hint
    return not isinstance(kind, type) or kind is Any or issubclass(cls, kind)


def _misplaced(cls: type[Any], name: str, value: Formula[Any]) -> SpecError:
    instead = f"Write @temporal, def {name}(self) -> Formula[...], and return the formula."
    claimed = value.operand if isinstance(value, Always) else None
    if isinstance(claimed, Now) and len(signature(claimed.predicate).parameters) > 1:
        instead = f"Write @always, def {name}(self, s: State) -> bool, with the name of your state."
    return SpecError(
        "temporal/in-class-body",
        f"`{name}` of `{cls.__name__}` is a temporal formula, and nothing checks it",
        why="A temporal property is a method, so that its formula can name the model and its parameters.",
        instead=instead,
        at=source.at_class(cls),
    )
