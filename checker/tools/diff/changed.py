"""Names the definitions that were edited, for the report and for choosing where to look, and the goals that changed."""

import re
from collections.abc import Iterator
from enum import Enum
from itertools import filterfalse, takewhile
from logging import Logger
from types import FunctionType
from typing import Any

from attrs import frozen

from checker.frontend.classes import declared_attributes, methods_in, unwrap, user_classes
from checker.frontend.equivalence.same_code import SameCode, describe_marks, dump_body, dump_syntax
from checker.frontend.methods import Method, find_method, steps_of
from checker.frontend.references import MISSING, free_paths, lookup, member
from checker.lang import source
from checker.lang.bounds import Durability
from checker.lang.consistency import is_monitor
from checker.lang.errors import Location, SpecError
from checker.lang.goals import list_goals
from checker.lang.hints import field_hints, members, type_arguments
from checker.lang.introspection import is_record_class
from checker.lang.model import Universe
from checker.lang.node_handlers import is_generated_cluster
from checker.lang.owners import Owner, is_user_function, owner_of
from checker.lang.plain import field_names
from checker.lang.protocol import NodeProtocol, S
from checker.lang.shared import default_of
from checker.library.separation import is_copied
from checker.result.difference import ChangedMethod
from checker.tools.diff.reached_code import ReachedCode
from checker.tools.diff.step_code import StepCode


def changed_methods(old: type[Any], new: type[Any], same: SameCode) -> tuple[ChangedMethod, ...]:
    """Return the model's step methods that were added or removed, or that differ in any code or value they refer to."""
    old_methods, new_methods = _index_methods(old), _index_methods(new)
    old_marks, new_marks = describe_marks(old), describe_marks(new)
    changes = []
    for name, method in new_methods.items():
        before = old_methods.get(name) or find_method(old, name)
        if before is None:
            changes.append(ChangedMethod(name, source.at_function(method.function), "added"))
        elif not same.values([before.function, old_marks.get(name)], [method.function, new_marks.get(name)]):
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
        reached = ReachedCode(cls, (), [goal.function, goal.connected], owners, with_installed=True)
        return [goal, earlier, reached.functions]

    return [name for name in list_goals(old) if not same.values(describe(old, name), describe(new, name))]


def _index_methods(cls: type[Any]) -> dict[str, Method]:
    """Index a version's step methods by name. An override takes precedence over the method that `super()` reaches."""
    methods: dict[str, Method] = {}
    for method in steps_of(cls):
        if not is_generated_cluster(method.owner):
            methods.setdefault(method.name, method)
    return methods


def list_edits(old: StepCode, new: StepCode) -> tuple[ChangedMethod, ...]:
    """Return the functions, fields and constants of the steps that were themselves edited, added or removed."""
    same, edits = SameCode(), []
    before, after = (
        {each.key: each for each in _list_definitions(code) if not is_monitor(each.value)}
        for code in (old, new)
    )
    classes = {owner for owner, _ in before} & {owner for owner, _ in after} | {""}

    def is_only_in(definition: _Definition, other: StepCode) -> bool:
        """False for a method that the other version has too, and merely never calls."""
        owner, name = definition.key
        return definition.is_listed(classes) and not any(
            cls.__name__ == owner and isinstance(getattr(cls, name, None), FunctionType)
            for cls in other.classes
        )

    for key, now in after.items():
        if (then := before.get(key)) is None:
            if is_only_in(now, old):
                edits.append(ChangedMethod(now.name, now.at, "added"))
        elif (detail := _describe_edit(then, now, same)) is not None:
            edits.append(ChangedMethod(now.name, now.at, detail=detail))
    removed = (then for key, then in before.items() if key not in after and is_only_in(then, new))
    edits += [ChangedMethod(then.name, then.at, "removed") for then in removed]
    return tuple(dict.fromkeys(edits))  # roles may share a base


@frozen
class _Definition:
    """A function, a constant, or a field with its `hint` and default. An override has the `key` of what it replaces."""

    key: tuple[str, str]
    name: str
    at: Location | None
    value: Any
    hint: Any = MISSING

    def is_listed(self, classes: set[str]) -> bool:
        """True if its addition or removal is named: a function or a field, unless its whole class came or went."""
        return self.key[0] in classes and (isinstance(self.value, FunctionType) or self.hint is not MISSING)


def _list_definitions(code: StepCode) -> Iterator[_Definition]:
    """Yield what a version's steps use. Of two definitions with one key, the later one counts."""
    model = type(code.model)
    # Go by the file, because the wrapper of a service's method has that method's name and module.
    files = ((routine.function, routine.function.__code__.co_filename) for routine in code.routines)
    functions = [function for function, file in files if owner_of(file) is not Owner.QUORATE]
    functions = [each for each in functions if is_user_function(each) and each.__code__.co_filename[0] != "<"]
    classes = [*code.classes]
    methods = {
        each for cls in (model, *classes) for base in user_classes(cls) for each in methods_in(base).values()
    }
    for function in functions:
        outer, _, name = function.__qualname__.rpartition(".<locals>.")
        if function not in methods and not any(outer == other.__qualname__ for other in functions):
            yield _Definition(("", name), name, source.at_function(function), function)
        for name, *path in free_paths(function):
            value = lookup(function, name)
            while path and not isinstance(value, type) and member(value, path[0]) is not MISSING:
                name, value = f"{name}.{path[0]}", member(value, path.pop(0))
            if is_copied(value) or name == "__file__":
                continue
            if isinstance(value, type):
                if value not in classes and not issubclass(value, Universe):
                    classes.append(value)
            elif not (callable(value) or isinstance(value, Logger)):
                yield _Definition(("", name), name, source.at_function(function), value)
    steps = {method.name for method in steps_of(model)}
    for cls in filter(user_classes, (model, *classes)):
        # A variant of a node class is a subclass, and has the place of its base.
        family = "model" if cls is model else _find_family(cls, code)
        for owner in filterfalse(is_copied, reversed(user_classes(cls))):
            for name, value in () if is_generated_cluster(owner) else declared_attributes(owner):
                shown, function = name if cls is model else f"{owner.__name__}.{name}", unwrap(value)
                if function is None and not (name.startswith("__") or is_copied(value)):
                    yield _Definition((family, name), shown, source.at_class(owner), value)
                elif (
                    function
                    and is_user_function(function)
                    and (name in steps if cls is model else cls in code.classes)
                ):
                    yield _Definition((family, name), shown, source.at_function(function), function)
        if issubclass(cls, Enum):
            values = {name: each.value for name, each in cls.__members__.items()}
            yield _Definition((family, ""), cls.__name__, source.at_class(cls), values)
        if is_record_class(cls) and cls is not model:
            for name, hint in _list_fields(cls).items():
                at, default = source.at_field(cls, name), default_of(cls, name, calls=False)
                yield _Definition((family, name), f"{cls.__name__}.{name}", at, default, hint)


def _find_family(cls: type[Any], code: StepCode) -> str:
    """Return the name of the oldest base of a class that no other class of the state has."""
    others = [other for other in code.classes if other is not cls]
    own = (base for base in user_classes(cls) if not any(base in other.__mro__ for other in others))
    return [cls, *own][-1].__name__ if cls in code.classes else cls.__name__


def _list_fields(cls: type[Any]) -> dict[str, Any]:
    try:
        return {name: hint for name, hint in field_hints(cls).items() if name in field_names(cls)}
    except SpecError:  # a class outside the state needs no types
        return {}


def _describe_edit(old: _Definition, new: _Definition, same: SameCode) -> str | None:
    """Return how a definition has changed, which may be empty; None if it has not."""
    if isinstance(old.value, FunctionType) and isinstance(new.value, FunctionType):
        old_source, new_source = (source.function_node(each.value) for each in (old, new))
        if old.value.__qualname__ == new.value.__qualname__ and old_source and new_source:
            return None if dump_syntax(old_source[1]) == dump_syntax(new_source[1]) else ""
        return None if dump_body(old.value) == dump_body(new.value) else ""
    for describe in (_format_durability, _format_type):
        if (before := describe(old.hint)) != (after := describe(new.hint)):
            return f"{before} → {after}" if len(before + after) < 70 else ""
    if same.values(old.value, new.value):
        return None
    is_short = all(isinstance(each.value, int | float | str | None) for each in (old, new))
    return f"{old.value!r} → {new.value!r}" if is_short else ""


def _format_durability(hint: Any) -> str:
    marks = getattr(hint, "__metadata__", ())
    return (
        "Durable" if any(isinstance(mark, Durability) and mark.durable for mark in marks) else "not Durable"
    )


def _format_type(hint: Any) -> str:
    marks = [mark for mark in getattr(hint, "__metadata__", ()) if not isinstance(mark, Durability)]
    bare = hint.__origin__ if hasattr(hint, "__metadata__") else hint
    return " ".join(map(_strip_modules, (bare.__name__ if isinstance(bare, type) else bare, *marks)))


def _strip_modules(value: Any) -> str:
    """Format a value without the modules of its classes, whose names differ between the versions."""
    return re.sub(r"\b(?:[a-z_]\w*\.)+", "", str(value))
