"""Lets a fix ask for methods of a node class.

The grader sends the running node as a dict, before the method's arguments. The host calls the student's method on a copy,
and the grader then assigns the fields and repeats the effects, with the checks that any handler gets.
"""

from collections.abc import Mapping
from typing import Any

from attrs import evolve

from checker.lang.errors import suggestion
from checker.lang.hints import field_hints, memoize
from checker.lang.model import Model
from checker.lang.node_class import ROLES, BaseNode
from checker.lang.node_handlers import fixed_fields, parts_of
from checker.lang.node_system import with_parts
from checker.lang.protocol import CancelTimer, Reply, Send, SetTimer
from checker.teaching.exercise import Exercise, malformed_error

_EFFECTS, _TICKS = "_effects", "_ticks"


def find_owner(exercise: Exercise, spec: type[Model[Any]]) -> type[Any]:
    """Return the class whose methods students write: a node class, or else the spec. Raises CallError if that is unclear."""
    classes = {part.code.__name__: part.code for part in parts_of(spec)}
    if exercise.role and exercise.role not in classes:
        problem = f"the spec has no node class `{exercise.role}`"
        raise malformed_error(exercise.file, problem, suggestion(exercise.role, classes))
    owners = [
        cls
        for name, cls in classes.items()
        if name == exercise.role or (not exercise.role and any(hasattr(cls, x) for x in exercise.methods))
    ]
    if len(owners) > 1:
        names = " and ".join(f"`{cls.__name__}`" for cls in owners)
        raise malformed_error(exercise.file, f"{names} have such `methods`", "Name one class as the `role`.")
    if owners and exercise.sees is not None:
        problem = "`sees` has no effect, because a node's method sees only its own fields"
        raise malformed_error(exercise.file, problem, "Remove it.")
    return owners[0] if owners else spec


def find_node_class(spec: type[Model[Any]], name: str) -> type[BaseNode]:
    """Return the spec's node class of that name."""
    return next(part.code for part in parts_of(spec) if part.code.__name__ == name)


def replace_methods(
    spec: type[Model[Any]], owner: type[BaseNode], methods: Mapping[str, Any]
) -> type[Model[Any]]:
    """Return a subclass of the spec with the same states, in which one node class has other methods."""
    code = type(owner.__name__, (owner,), {**methods, "__module__": owner.__module__})
    return with_parts(
        spec, [evolve(part, code=code) if part.code is owner else part for part in parts_of(spec)]
    )


@memoize
def _list_variables(cls: type[BaseNode]) -> tuple[str, ...]:
    """Return the fields that a handler may assign."""
    excluded = {*fixed_fields(cls), *cls.__quorate_countdowns__.values()}
    return tuple(name for name in field_hints(cls) if name not in excluded)


@memoize
def _list_inputs(cls: type[BaseNode]) -> tuple[str, ...]:
    """Return the attributes that a handler may read."""
    return "me", "nodes", "peers", *cls.__quorate_constants__, *fixed_fields(cls), *_list_variables(cls)


def export_node(running: BaseNode, owner: type[BaseNode]) -> dict[str, Any]:
    """Return what a method can read of a running node, with room for its effects and the durations of its timers."""
    return {name: getattr(running, name) for name in _list_inputs(owner)} | {_EFFECTS: [], _TICKS: {}}


def call_method(
    spec: type[Model[Any]],
    owner: type[BaseNode],
    cls: type[BaseNode],
    method: str,
    data: dict[str, Any],
    *arguments: Any,
) -> Any:
    """Call a method of the student's subclass of `owner` on an exported node, and update `data`."""
    roles = [cls if part.code is owner else part.code for part in parts_of(spec)]
    node = object.__new__(cls)
    vars(node).update(
        data,
        _set_countdown=data[_TICKS].__setitem__,
        _has_role=lambda other, name: any(
            base.__name__ == name for base in roles[data[ROLES][other]].__mro__
        ),
    )
    result = getattr(node, method)(*arguments)
    data.update({name: getattr(node, name) for name in _list_variables(owner)})
    return result


def update_node(running: BaseNode, owner: type[BaseNode], data: Mapping[str, Any]) -> None:
    """Do to a running node what the student's method has done to its copy."""
    for name in _list_variables(owner):
        setattr(running, name, data[name])
    for effect in data[_EFFECTS]:
        match effect:
            case Send(to, message):
                running.send(to, message)
            case Reply(value):
                running.reply(value)
            case SetTimer(name):
                running.set_timer(name, data[_TICKS][name])
            case CancelTimer(name):
                running.cancel_timer(name)
