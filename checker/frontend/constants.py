"""Resolves the types of a model's constants, and checks each value against its type."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any, TypeVar, cast

import attrs

from checker.frontend.declared import Constant
from checker.lang import source
from checker.lang.bounds import SizeOf
from checker.lang.errors import CallError
from checker.lang.hints import Place, field_hints, sort_sizes
from checker.lang.model import Model, constants_of
from checker.lang.resolve import Resolver
from checker.lang.types import FiniteType, IntType

M = TypeVar("M", bound=Model[Any])


def names_of_constants(cls: type[Any]) -> set[str]:
    """Return the names of a model's constants."""
    return {attribute.name for attribute in attrs.fields(cast(Any, cls))}


def with_shared_constants(cls: type[M], constants: Mapping[str, Any], **own: Any) -> M:
    """Instantiate `cls` from `constants`, ignoring those that it does not declare. `own` adds further values.

    Any exception from the class's constructor propagates.
    """
    names = names_of_constants(cls)
    return cls(**{name: value for name, value in constants.items() if name in names}, **own)


def constant_types(cls: type[Model[Any]], constants: dict[str, Any]) -> dict[str, FiniteType]:
    """Return the type of each constant. `constants` supplies the values that the bounds refer to."""
    resolver = Resolver(cls.__name__, constants, sort_sizes(cls, constants))
    types: dict[str, FiniteType] = {}
    hints = field_hints(cls)
    for attribute in attrs.fields(cast(Any, cls)):
        name = attribute.name
        hint = hints[name]
        place = Place(f"constant `{name}`", partial(source.at_field, cls, name))
        if any(isinstance(mark, SizeOf) for mark in getattr(hint, "__metadata__", ())):
            types[name] = IntType(1, None)
        else:
            types[name] = resolver.resolve(hint, place, bounded=False)
    return types


def constants_in(model: Model[Any]) -> tuple[Constant, ...]:
    """Return a model's constants with their types. Raises CallError for a value outside its type."""
    values = constants_of(model)
    cls = type(model)
    types = constant_types(cls, values)
    constants = []
    for attribute in attrs.fields(cast(Any, cls)):
        name = attribute.name
        fault = types[name].fault(values[name])
        if fault is not None:
            raise CallError(
                "constant/outside-type",
                f"the constant {name}{fault.path} = {fault.value!r} is not one of: {describe(types[name])}",
                instead="Choose a value inside the bounds, or change the declaration shown here.",
                at=source.at_field(cls, name),
            )
        constants.append(Constant(name, types[name], values[name], attribute.default))
    return tuple(constants)


def describe(kind: FiniteType) -> str:
    """Describe a type for an error message, spelling out integer types that lack a bound."""
    match kind:
        case IntType(low=int() as low, high=None):
            return f"integers from {low}"
        case IntType(low=None, high=None):
            return "integers"
        case _:
            return str(kind)
