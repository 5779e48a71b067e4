"""Checks a property as the old version defines it on the steps of the new version, if either has plain types.

The old function gets the old model, and a copy of each Python state that is built from the old classes.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import attrs

from checker.changes.counterparts import convert_record
from checker.changes.footprint import footprint
from checker.changes.same_property import PropertyMatcher, properties_of
from checker.changes.searching import Scope, Searching
from checker.changes.written import as_written, python_classes, role_in
from checker.frontend.declarations import Declaration, Property
from checker.frontend.marks import marked_methods
from checker.lang.errors import QuorateError
from checker.lang.hints import type_arguments
from checker.lang.introspection import set_annotations
from checker.lang.model import ROLE, Model, constants_of
from checker.lang.plain import field_names
from checker.result.result import Evidence, PropertyResult, Verdict


def check_old_plain_property(
    name: str, old: Declaration, shared: PropertyMatcher, searching: Searching, budget: Scope
) -> PropertyResult:
    """Return the result of one old property on the new steps. It is unknown unless the property is a predicate."""

    def unknown(reason: str) -> PropertyResult:
        return PropertyResult(name, "always", "", Verdict(Evidence.UNKNOWN), reason)

    prop, role = properties_of(old).get(name), role_in(old, name)
    if not isinstance(prop, Property) or role is None:
        return unknown("with plain types or processes, this works only for the spec's own predicates")
    if not shared.same_boundary() or (role == "at_end" and not shared.same_end()):
        return unknown("the versions differ in their boundaries, or in the processes that must end")
    model, alias = shared.new.model, f"old_{name}"
    methods = {
        alias: _on_new_states(as_written(old), prop),
        "__module__": type(model).__module__,
        "__slots__": (),
    }
    cls = type(type(model).__name__, (type(model),), methods)
    try:
        hybrid = cls(**constants_of(model))
        checked = searching.probe(hybrid, [alias], budget, "python", symmetry=False)
    except QuorateError as error:
        return unknown(error.problem.what)
    result = unknown("it was not checked") if checked is None or not checked.properties else checked[alias]
    why = (f"{name} is false as the old version defines it",) if result.why else ()
    return attrs.evolve(result, name=name, why=why)


def _on_new_states(old: Declaration, prop: Property) -> Callable[..., bool]:
    """Return a method for the new model that evaluates an old predicate."""
    function, role = marked_methods(type(old.model))[prop.name]
    classes = {cls.__name__: cls for cls in python_classes(old)}
    state_class = next(iter(type_arguments(type(old.model), Model).values()))
    reads_labels = "at" in footprint(old, prop.name).attributes

    def convert(state: Any) -> Any:
        converted = convert_record(state, state_class, lambda cls: classes.get(cls.__name__, cls))
        if reads_labels and "at" not in field_names(state_class):
            vars(converted)["at"] = lambda *arguments, **named: state.at(*arguments, **named)
        return converted

    def of_state(self: Any, s: Any) -> bool:
        return bool(function(old.model, convert(s)))

    def of_step(self: Any, before: Any, after: Any) -> bool:
        return bool(function(old.model, convert(before), convert(after)))

    method: Callable[..., bool] = of_step if prop.kind == "step" else of_state
    set_annotations(method, {})
    setattr(method, ROLE, role)
    return method
