"""Builds the model that the grader searches: the exercise's spec, with the student's methods replaced by queries."""

import inspect
import json
from collections.abc import Sequence
from functools import wraps
from types import FunctionType
from typing import Annotated, Any, Union, get_args, get_origin

import attrs

from checker.frontend.display.show import show
from checker.frontend.marks import role_of
from checker.lang.errors import suggestion
from checker.lang.extensions import method_hints
from checker.lang.hints import type_arguments
from checker.lang.introspection import is_plain_class, signature
from checker.lang.model import Model
from checker.lang.node_class import BaseNode
from checker.lang.plain import field_names
from checker.lang.records import frozen
from checker.teaching.exercise import Exercise, malformed_error
from checker.teaching.guard import Forbidden
from checker.teaching.node_methods import export_node, find_owner, replace_methods, update_node
from checker.teaching.submission import Submission, SubmissionFailure
from checker.teaching.visibility import PATH, build_view, parse_path
from checker.teaching.wire import Wire, WireError, restore_hidden


class ExerciseFailure(BaseException):
    """A mistake of the lecturer's that only a call reveals. Like SubmissionFailure, it passes through the engine."""


class Interface:
    """The methods that an exercise asks for, and what they can see. Raises CallError if the exercise does not fit its spec."""

    def __init__(self, exercise: Exercise, spec: type[Model[Any]]) -> None:
        self.spec, self.wire = spec, Wire(spec)
        self.state: Any = next(iter(type_arguments(spec, Model).values()))
        self.state = get_origin(self.state) or self.state
        self.paths = None if exercise.sees is None else [parse_path(path) for path in exercise.sees]
        self.methods: dict[str, FunctionType] = {}
        if not exercise.methods:
            raise malformed_error(
                exercise.file, "`methods` is empty", "Name the methods that students write."
            )
        self.owner = owner = find_owner(exercise, spec)
        for name in exercise.methods:
            method = inspect.getattr_static(owner, name, None)
            if method is None:
                raise malformed_error(
                    exercise.file, f"the spec has no `{name}`", suggestion(name, dir(owner))
                )
            role = role_of(method)
            is_plain = isinstance(method, FunctionType) and not inspect.iscoroutinefunction(method)
            if not is_plain or (role is not None and role.kind != "action"):
                problem = f"`{name}` is not an action or an ordinary helper method"
                raise malformed_error(
                    exercise.file, problem, "Move the rule into a helper, and ask for that."
                )
            self.methods[name] = method
        self.signatures = {name: signature(method) for name, method in self.methods.items()}
        self.results = {name: method_hints(owner, f).get("return", Any) for name, f in self.methods.items()}
        for path in exercise.sees or ():
            self._validate_path(exercise, path)

    def _validate_path(self, exercise: Exercise, path: str) -> None:
        fields = field_names(self.state)
        if not PATH.fullmatch(path) or parse_path(path)[0][0] not in fields:
            raise malformed_error(exercise.file, f"`sees` has `{path}`", suggestion(path, fields))
        for name, header in self.signatures.items():
            for _, key in parse_path(path):
                if key and key.partition(".")[0] not in header.parameters:
                    raise malformed_error(exercise.file, f"`sees` has `{path}`, but `{name}` has no `{key}`")

    def derive(self, submission: Submission, constants: Sequence[str]) -> type[Model[Any]]:
        """Return a subclass of the spec whose methods query the submission at these constants."""
        caller = _Caller(self, submission, constants)
        members = {name: _forward(caller, name, method) for name, method in self.methods.items()}
        if issubclass(self.owner, BaseNode):
            return replace_methods(self.spec, self.owner, members)
        members |= {"__module__": self.spec.__module__, "__doc__": "The spec, with a student's methods."}
        derived: type[Model[Any]] = frozen(type(self.spec.__name__, (self.spec,), members))
        return derived


def _forward(caller: _Caller, name: str, method: FunctionType) -> Any:
    @wraps(method)
    def forward(*arguments: Any, **keywords: Any) -> Any:
        return caller.call(name, arguments, keywords)

    return forward


class _Caller:
    def __init__(self, interface: Interface, submission: Submission, constants: Sequence[str]) -> None:
        self._interface, self._submission, self._constants = interface, submission, list(constants)

    def call(self, name: str, positional: Sequence[Any], keywords: dict[str, Any]) -> Any:
        interface, wire = self._interface, self._interface.wire
        bound = interface.signatures[name].bind(*positional, **keywords)
        bound.apply_defaults()
        receiver, *values = bound.arguments.values()
        if is_node := isinstance(receiver, BaseNode):
            values.insert(0, export_node(receiver, interface.owner))
        try:
            view = None if interface.paths is None else build_view(interface.paths, bound.arguments)
            views = [view if isinstance(value, interface.state) else None for value in values]
            sent = list(map(wire.encode, values, views))
        except (WireError, AttributeError) as error:
            raise ExerciseFailure(f"the arguments of `{name}` cannot be sent: {error}") from error
        if view is not None and all(each is None for each in views):
            raise ExerciseFailure(f"`sees` has no effect, because `{name}` is not given the whole state")
        query = json.dumps({"method": name, "constants": self._constants, "arguments": sent})
        reply = self._submission.call(name, query)

        def decode(data: Any) -> Any:
            for value, visible, each in zip(values, sent, views, strict=True):
                if each is not None and isinstance(data, list):
                    data = restore_hidden(data, visible, wire.encode(value))
            return wire.decode(data)

        try:
            result = decode(reply["value"])
            if isinstance(changed := reply.get("arguments"), list):
                for value, data in zip(values, changed, strict=False):
                    _assign(value, decode(data))
        except Forbidden as error:
            raise SubmissionFailure(f"`{name}` {error}", breach=True) from None
        except WireError as error:
            raise SubmissionFailure(f"`{name}` returns a wrong type: {error}") from None
        if is_node:
            update_node(receiver, interface.owner, values[0])
        if not _conforms(result, hint := interface.results[name]):
            expected = "True or False" if hint is bool else "a value of the type in its signature"
            raise SubmissionFailure(f"`{name}` returns {show(result)[:80]}, but must return {expected}")
        return result


def _assign(target: Any, value: Any) -> Any:
    """Make a mutable `target` equal to `value` and return it, as the student's method did to its copy; else return `value`."""
    if isinstance(target, list) and isinstance(value, list):
        target[:] = [*map(_assign, target, value), *value[len(target) :]]
    elif isinstance(target, set) and isinstance(value, set):
        target.clear()
        target.update(value)
    elif isinstance(target, dict) and isinstance(value, dict):
        entries = {key: _assign(target.get(key), item) for key, item in value.items()}
        target.clear()
        target.update(entries)
    elif _is_mutable_record(type(value)) and isinstance(target, type(value)):
        for name in field_names(type(value)):
            setattr(target, name, _assign(getattr(target, name), getattr(value, name)))
    else:
        return value
    return target


def _is_mutable_record(cls: type[Any]) -> bool:
    is_frozen = getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)
    return is_plain_class(cls) and not (is_frozen or attrs.has(cls) or issubclass(cls, tuple))


def _conforms(value: Any, hint: Any) -> bool:
    """True unless the outermost type of a result contradicts its annotation. The engine checks states in full."""
    origin: Any = get_origin(hint)
    if origin is Annotated:
        return _conforms(value, get_args(hint)[0])
    if origin is Union:
        return any(_conforms(value, option) for option in get_args(hint))
    if hint is None or hint in (bool, int, type(None)):
        return type(value) is (hint or type(None))
    cls = origin or hint
    return cls is Any or not isinstance(cls, type) or isinstance(value, cls)
