"""Find the methods that differ between two versions of a model."""

from __future__ import annotations

import sys
from enum import Enum
from inspect import getattr_static
from itertools import takewhile
from types import FunctionType
from typing import Any, Literal, TypeGuard

from checker.changes.counterparts import pair_classes, pair_node_classes
from checker.changes.written import is_plain, python_classes, written_class
from checker.frontend.bytecode import names_in
from checker.frontend.classes import declared_attributes, functions_in, unwrap, user_classes
from checker.frontend.declarations import Declaration
from checker.frontend.marks import marked_methods
from checker.frontend.methods import (
    PROPERTIES,
    Method,
    find_method,
    hands_model_on,
    methods_reached,
    steps_of,
)
from checker.frontend.owners import is_user_function
from checker.frontend.picture_hooks import picture_hooks
from checker.frontend.same_code import SameCode
from checker.lang import source
from checker.lang.goals import list_goals
from checker.lang.hints import all_type_arguments, field_hints, function_hints, members, type_arguments
from checker.lang.introspection import is_record_class
from checker.lang.model import Model, Universe, constants_of
from checker.lang.node_class import BaseNode
from checker.lang.node_handlers import is_generated_cluster
from checker.lang.protocol import NodeProtocol, S
from checker.result.difference import ChangedMethod


def changed_methods(old: type[Any], new: type[Any], same: SameCode) -> tuple[ChangedMethod, ...]:
    """Return the step methods that were added, changed or removed, in the order of the new version."""
    old_methods, new_methods = _by_name(old), _by_name(new)
    marks = _marks(old), _marks(new)
    changes = []
    for name, method in new_methods.items():
        before = old_methods.get(name) or find_method(old, name)
        if before is None:
            changes.append(ChangedMethod(name, source.at_function(method.function), "added"))
        elif not same.values([before.function, marks[0].get(name)], [method.function, marks[1].get(name)]):
            changes.append(ChangedMethod(name, source.at_function(method.function)))
    changes += [
        ChangedMethod(name, source.at_function(method.function), "removed")
        for name, method in old_methods.items()
        if name not in new_methods and ((now := find_method(new, name)) is None or not now.is_of_language)
    ]
    return tuple(changes)


def list_changed_goals(old: type[Any], new: type[Any], same: SameCode) -> list[str]:
    """Return the goals of one version that the other lacks, or defines with other code."""

    def describe(cls: type[Any], name: str) -> list[Any]:
        goals = list_goals(cls)
        if (goal := goals.get(name)) is None:
            return []
        # An earlier request can hide that replicas do not converge on their own.
        earlier = [
            key
            for key in takewhile(name.__ne__, goals)
            if goals[key].makes_requests and not goal.makes_requests
        ]
        owners = cls, *members(type_arguments(cls, NodeProtocol)[S])
        functions = [each for each in (goal.function, goal.connected) if isinstance(each, FunctionType)]
        for function in functions:
            called = (
                unwrap(getattr_static(owner, key, None))
                for key in names_in(function.__code__)
                for owner in owners
            )
            functions += [
                each
                for each in dict.fromkeys(called)
                if each and each not in functions and is_user_function(each)
            ]
        return [goal, earlier, functions]

    return [name for name in list_goals(old) if not same.values(describe(old, name), describe(new, name))]


def _marks(cls: type[Any]) -> dict[str, Any]:
    """Return the role (action, property, ...) and the parameter types of each decorated method, by name."""
    marks = {}
    for name, (function, role) in marked_methods(cls).items():
        code, hints = function.__code__, function_hints(function)
        ranging = code.co_varnames[
            1 if role.kind == "initial" else 2 : code.co_argcount + code.co_kwonlyargcount
        ]
        marks[name] = [role, *map(hints.get, ranging)]
    return marks


def _by_name(cls: type[Any]) -> dict[str, Method]:
    """Index a version's step methods by name. An override takes precedence over the method that `super()` reaches."""
    methods: dict[str, Method] = {}
    for method in steps_of(cls):
        if not is_generated_cluster(method.owner):
            methods.setdefault(method.name, method)
    return methods


def has_same_source(old: Model[Any], new: Model[Any]) -> bool:
    """True if two models differ at most in properties, pictures and refactorings, in all code that they refer to."""
    same = SameCode.of_models(old, new, {})
    classes = type(old), type(new)
    may_call_any = any(
        hasattr(cls, "__getattr__") or any(map(hands_model_on, steps_of(cls))) for cls in classes
    )
    return same.values(
        *(_describe(model, same.helpers, with_properties=may_call_any) for model in (old, new))
    )


def _describe(model: Model[Any], helpers: set[str], *, with_properties: bool) -> list[Any]:
    cls = type(model)
    marks = _marks(cls)
    properties = {name for name, (role, *_) in marks.items() if role.kind in PROPERTIES} | picture_hooks(cls)
    properties = (properties | list_goals(cls).keys()) - {method.name for method in steps_of(cls)}
    members = [
        (name, value, marks.get(name))
        for owner in user_classes(cls)
        for name, value in declared_attributes(owner)
        if name not in helpers and (with_properties or name not in properties)
    ]
    members.sort(key=lambda member: member[0])
    bases = [base for base in cls.__mro__ if base not in user_classes(cls)]
    return [members, bases, constants_of(model), field_hints(cls), list(all_type_arguments(cls).values())]


def differs(old: type[Any], new: type[Any], name: str, same: SameCode) -> bool:
    """True if a method, or any method that it calls, differs between the versions.

    A method that passes `self` to other code may call any method, so it counts as different.
    """
    if old is new:
        return False
    if any(map(hands_model_on, methods_reached(new, [name]))):
        return True
    old_functions, new_functions = (
        {(method.name, method.owner.__name__): method.function for method in methods_reached(cls, [name])}
        for cls in (old, new)
    )
    return old_functions.keys() != new_functions.keys() or not all(
        same.functions(function, new_functions[key]) for key, function in old_functions.items()
    )


def changed_records(old: Declaration, new: Declaration, same: SameCode) -> tuple[ChangedMethod, ...]:
    """Return the changed methods of records, services and enumerations, with names such as `Entry.is_newer`."""
    old_globals, new_globals = (
        {cls.__name__: cls for cls in python_classes(version) if is_plain(version)}
        | vars(sys.modules[written_class(version).__module__])
        for version in (old, new)
    )
    changes: list[ChangedMethod] = []
    pairs = pair_node_classes(pair_classes(old.state, new.state))
    same_method = SameCode(
        {cls: before for cls, before in pairs.items() if issubclass(cls, BaseNode)}
    ).functions
    for name, cls in new_globals.items():
        before = old_globals.get(name)
        if not (_is_value_class(cls) and _is_value_class(before)) or same.classes(before, cls):
            continue
        old_methods, new_methods = dict(functions_in(before)), dict(functions_in(cls))
        for method, function in new_methods.items():
            if method not in old_methods or not same_method(old_methods[method], function):
                where: Literal["changed", "added"] = "changed" if method in old_methods else "added"
                changes.append(ChangedMethod(f"{name}.{method}", source.at_function(function), where))
        changes += [
            ChangedMethod(f"{name}.{method}", source.at_function(function), "removed")
            for method, function in old_methods.items()
            if method not in new_methods
        ]
    return tuple(changes)


def _is_value_class(cls: Any) -> TypeGuard[type[Any]]:
    """True for a record or enumeration class, whose instances can be part of a state."""
    return (
        isinstance(cls, type)
        and not issubclass(cls, Universe)
        and (is_record_class(cls) or issubclass(cls, Enum))
    )
