"""Collects the methods of a model that are marked by @action, @always and similar decorators.

Inherited methods are included, in order of first definition. An override keeps the role of the method it
replaces, and `name = None` removes a method. A wrapper around a marked method either works or is rejected; it
is never silently ignored.
"""

import inspect
from collections.abc import Callable, Iterator
from typing import Any, get_args, get_origin

from checker.lang import source
from checker.lang.closures import capture
from checker.lang.errors import Errors, SpecError
from checker.lang.former_names import CURRENT_NAMES
from checker.lang.hints import field_hints, function_hints
from checker.lang.introspection import signature
from checker.lang.model import LIBRARY, ROLE, Kind, Role
from checker.lang.processes import Service
from checker.lang.temporal import Always, Formula, Now
from checker.lang.wrappers import method_of, strip_wrappers

Marked = dict[str, tuple[Callable[..., Any], Role]]
"""Maps the name of each marked method to its function and its role."""

KINDS = get_args(Kind)

UNMARKED = "__quorate_unmarked__"
"""The attribute of a generated class that names inherited methods which lose their roles, and can still be called."""


def marked_methods(cls: type[Any], errors: Errors | None = None) -> Marked:
    """Return the marked methods of a class. Raises SpecError for those that cannot be called on the model.

    Given `errors`, adds the mistakes there instead, and leaves those methods out.
    """
    found = Errors() if errors is None else errors
    for owner in reversed(cls.__mro__):
        for name, value in vars(owner).items():
            if isinstance(value, Formula):
                found.add(_misplaced_formula_error(cls, name, value))
            if name in CURRENT_NAMES and not owner.__module__.startswith(LIBRARY):
                with found.collect():
                    _reject_former_name(cls, owner, name)
    methods: Marked = {}
    for name, role in roles_in(cls).items():
        with found.collect():
            method = _validate_method(cls, name, inspect.getattr_static(cls, name), role)
            capture(method)  # raises if the method closes over the variable of a finished loop
            methods[name] = method, role
    if errors is None:
        found.raise_all()
    return methods


def _reject_former_name(cls: type[Any], owner: type[Any], name: str) -> None:
    """Refuse what was once an override. Ignoring it would check the library's property instead of the user's."""
    inherited = {key for base in cls.__mro__ if base.__module__.startswith(LIBRARY) for key in vars(base)}
    if name not in inherited and (current := inherited.intersection(CURRENT_NAMES[name])):
        raise SpecError(
            "model/former-name",
            f"`{name}` of `{owner.__name__}` overrides nothing: the library calls it `{min(current)}`",
            why="The library's definition would be checked in its place.",
            instead=f"Rename it to `{min(current)}`. For a new method, choose another name.",
            at=source.at_class(owner),
        )


def roles_in(cls: type[Any]) -> dict[str, Role]:
    """Return the role of each marked method, without validating the methods. Use it for a declared class."""
    roles, values = dict[str, Role](), dict[str, Any]()
    for owner in reversed(cls.__mro__):
        values |= vars(owner)
        roles |= {name: role for name, value in vars(owner).items() if (role := role_of(value)) is not None}
    unmarked = getattr(cls, UNMARKED, ())
    return {name: role for name, role in roles.items() if values[name] is not None and name not in unmarked}


def list_service_lemmas(state: type[Any]) -> Iterator[tuple[str, str, Callable[..., Any]]]:
    """Yield each field of a state that is a service, with the name and the method of each lemma that it brings."""
    for field, hint in field_hints(state).items():
        if isinstance(hint, type) and issubclass(hint, Service):
            for name, role in roles_in(hint).items():
                if role.kind != "lemma":
                    continue
                method = getattr(hint, name)
                is_async = inspect.iscoroutinefunction(method) or inspect.isgeneratorfunction(method)
                if is_async or len(signature(method).parameters) != 1:
                    raise SpecError(
                        "property/parameters",
                        f"the lemma `{name}` of `{hint.__name__}` must be a plain method that takes only self",
                        why="It is a condition on the fields of the service.",
                        instead=f"Write def {name}(self) -> bool.",
                        at=source.at_function(method),
                    )
                yield field, name, method


def role_of(value: Any) -> Role | None:
    """Return the role of a marked method, looking through wrappers; None if it is unmarked."""
    role = getattr(value, ROLE, None) or getattr(strip_wrappers(value), ROLE, None)
    return role if isinstance(role, Role) else None


def owner_of(cls: type[Any], name: str) -> type[Any]:
    """Return the class in the MRO that defines the attribute `name`."""
    return next(owner for owner in cls.__mro__ if name in vars(owner))


def _validate_method(cls: type[Any], name: str, value: Any, role: Role) -> Callable[..., Any]:
    if not callable(value) and strip_wrappers(value) is value:
        raise SpecError(
            "model/not-a-method",
            f"`{name}` is marked @{role.kind} in a class that `{cls.__name__}` derives from, "
            f"and here it is {value!r}",
            why="A variant can override a marked method or remove it.",
            instead=f"Write {name} = None to remove the method, or def {name}(self, ...) to override it.",
            at=source.at_class(cls),
        )
    function = method_of(value)
    if function is not value:  # drop the cache: it changes no result, and engines look up the plain function
        setattr(function, ROLE, role)
        setattr(owner_of(cls, name), name, function)
    parameters = list(signature(function).parameters.values())
    if not parameters or not _can_be_self(cls, function, parameters[0]):
        header = ", ".join(["self", *map(_format_parameter, parameters)])
        raise SpecError(
            "model/no-self",
            f"`{name}` is marked @{role.kind}, and does not take self",
            why="Actions and properties take the model as `self`, so that they can read its constants.",
            instead=f"Write def {name}({header}).",
            at=source.at_function(function),
        )
    if role.kind == "process":
        return function  # the lowering checks its signature
    if inspect.isgeneratorfunction(function) or inspect.iscoroutinefunction(function):
        raise SpecError(
            "model/not-plain",
            f"`{name}` is marked @{role.kind}, and {'is async' if inspect.iscoroutinefunction(function) else 'yields'}",
            why="An action or property must return a single value synchronously.",
            instead="Write @process above it, or remove async."
            if inspect.iscoroutinefunction(function) and role.kind == "action"
            else "Use return. For several choices, add a parameter that ranges over them: every value that it "
            "takes is explored.",
            at=source.at_function(function) or source.at_class(cls),
        )
    return function


def _format_parameter(parameter: inspect.Parameter) -> str:
    if (hint := parameter.annotation) is inspect.Parameter.empty:
        return parameter.name
    text = hint.__name__ if isinstance(hint, type) else str(hint).strip("'")
    return f"{parameter.name}: {text}"


def _can_be_self(cls: type[Any], function: Callable[..., Any], first: inspect.Parameter) -> bool:
    """True if a method's first parameter can be the model: it is called `self`, is untyped, or has a matching type."""
    if first.name == "self" or first.annotation is inspect.Parameter.empty:
        return True
    hint = function_hints(function)[first.name]
    origin = get_origin(hint) or hint
    return not isinstance(origin, type) or origin is Any or issubclass(cls, origin)


def _misplaced_formula_error(cls: type[Any], name: str, value: Formula[Any]) -> SpecError:
    instead = f"Write @temporal, def {name}(self) -> Formula[...], and return the formula."
    operand = value.operand if isinstance(value, Always) else None
    if isinstance(operand, Now) and len(signature(operand.predicate).parameters) > 1:
        instead = f"Write @always, def {name}(self, s: State) -> bool, with the name of your state."
    return SpecError(
        "temporal/in-class-body",
        f"`{name}` of `{cls.__name__}` is a temporal formula, and nothing checks it",
        why="A temporal property is a method, so that its formula can name the model and its parameters.",
        instead=instead,
        at=source.at_class(cls),
    )
