"""Runs the methods of a node class on the node's own fields, at a tenth of the cost of the generated handlers.

A generated handler builds a running object, deep-copies the fields into it, and builds a state from it again. Here
one object serves all steps of a node, and takes over the fields of each state. Only containers are copied, one field
at a time, so entries are shared, the earlier state stays as it was, and no two fields alias.

`tests/lang/test_node_runner.py` compares the states and effects with those of the generated handlers.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache, partial
from itertools import chain
from operator import eq, methodcaller
from typing import Any, get_args, get_origin

from checker.lang.hints import field_hints, memoize, strip_annotated
from checker.lang.node_class import (
    BaseNode,
    EventKind,
    NodeId,
    handled_hints,
    handled_types,
    handlers_of,
    replies_of,
    reply_hints,
    timers_of,
)
from checker.lang.node_handlers import Part, fixed_fields, list_running_classes, parts_of
from checker.lang.node_steps import Converter, copy_value, find_converter, may_convert
from checker.lang.plain import hints_in, is_mutable_hint
from checker.lang.protocol import CancelTimer, Reply, Send, SetTimer
from checker.lang.thawed import seal

Step = tuple[Any, list[Any]]
"""The next state of a node, and its effects."""

Calls = Sequence[tuple[Callable[..., None], bool]]
"""The methods that handle an event, each with whether it takes the sender."""

IsReady = Callable[[Any, Any], bool]
"""Whether a field needs no conversion, given its values after and before a step."""


class Runners:
    """The handlers of a model of node classes, with the signatures of `NodeProtocol`.

    If it `converts`, fields get their declared classes: a set where a handler has stored a frozenset, for example.
    Otherwise they keep their classes, as those of a thawed state must.
    """

    def __init__(self, model: Any, *, converts: bool = True) -> None:
        running = list_running_classes(type(model))
        parts = {part.state: (part, cls) for part, cls in zip(parts_of(type(model)), running, strict=True)}
        self.find: Callable[[Any, Any], Runner] = cache(
            lambda me, state_class: Runner(model, me, *parts[state_class], converts=converts)
        )

    def start(self, me: Any, node: Any) -> Step:
        """See `NodeProtocol`."""
        return self.find(me, type(node)).start(node)

    def receive(self, me: Any, node: Any, sender: Any, message: Any) -> Step:
        """See `NodeProtocol`."""
        return self.find(me, type(node)).receive(node, sender, message)

    def timeout(self, me: Any, node: Any, timer: str) -> Step:
        """See `NodeProtocol`."""
        return self.find(me, type(node)).timeout(node, timer)

    def request(self, me: Any, node: Any, command: Any) -> Step | None:
        """See `NodeProtocol`."""
        return self.find(me, type(node)).request(node, command)


def create_in_place_runner(model: Any, me: Any, state_class: type[Any]) -> Runner:
    """Return a runner that neither copies nor converts fields, and so changes the containers of the state that it gets."""
    parts = zip(parts_of(type(model)), list_running_classes(type(model)), strict=True)
    part, running = next(pair for pair in parts if pair[0].state is state_class)
    return Runner(model, me, part, running, converts=True, copies=False)


class _WithoutFields:
    """A subclass that adds no field need not become a dataclass again, which takes milliseconds."""

    def __init_subclass__(cls) -> None:
        pass


class Runner:
    """The handlers of one node in one role. If it `copies` fields, the given state never changes."""

    def __init__(
        self, model: Any, me: Any, part: Part, running: type[Any], *, converts: bool, copies: bool = True
    ) -> None:
        self._code, self._every, self._fixed = part.code, model.every, tuple(fixed_fields(part.code))
        self._copiers, self._converters = _plan_fields(part.code, converts) if copies else ((), ())
        self._hints = _find_hints(tuple(each.code for each in parts_of(type(model))))
        self._immutable = {cls for cls, hint in self._hints.items() if not is_mutable_hint(hint)}
        if not copies:  # a `set` field that is sent in place of a frozenset would change after the step
            self._immutable -= {
                x for x in self._immutable if any(y is frozenset for y, _, _ in hints_in(self._hints[x]))
            }
        nodes = model.every(NodeId)
        namespace = {
            "__slots__": ("_effects",),
            "__module__": running.__module__,
            "__qualname__": running.__qualname__,
            **{name: getattr(model, name) for name in part.code.__quorate_constants__},
            "me": me,
            "nodes": nodes,
            "peers": nodes - {me},
            **self._define_effects(model, running, converts),
        }
        self._node: Any = object.__new__(type(running.__name__, (_WithoutFields, running), namespace))
        self._receivers: dict[type[Any], Calls] = {}
        self._servers: dict[type[Any], Calls] = {}
        self._timers: dict[str, list[tuple[Any, bool]]] = {
            name: [(getattr(self._node, name), False)] for name in timers_of(part.code)
        }
        node: BaseNode = self._node
        for name in part.code.__quorate_countdowns__:
            self._timers[name].insert(0, (partial(node._set_countdown, name, None), False))

    def _define_effects(self, model: Any, running: Any, converts: bool) -> dict[str, Any]:
        """Return methods that skip the checks and copies where those cannot matter, and else call the usual ones."""
        shareable = {cls for cls in self._immutable if not may_convert(self._hints[cls])}
        converter_for: Callable[[Any], Converter] = cache(
            lambda cls: find_converter(self._hints.get(cls, cls))
        )
        sendable = shareable.intersection(*(handled_types(x.code, "message") for x in parts_of(type(model))))
        replies = shareable.intersection(replies_of(self._code))
        setting = {
            name: SetTimer(name)
            for name in timers_of(self._code)
            if name not in self._code.__quorate_countdowns__
        }
        cancelling = {name: CancelTimer(name) for name in setting}

        def convert(value: Any) -> Any:
            if (cls := type(value)) in shareable or not converts:
                return value
            converted = converter_for(cls)(value, self._every)
            return converted if cls in self._immutable else seal(converted)

        def send(node: Any, to: Any, message: Any) -> None:
            if type(message) not in sendable or to is None:
                running.send(node, to, message)
                message = convert(node._effects.pop().message)
            node._effects.append(Send(to, message))

        def multicast(node: Any, group: Any, message: Any) -> None:
            receivers = frozenset(group)
            if type(message) not in sendable:
                node._require_handler(receivers, message)
                message = convert(copy_value(message))
            node._effects += [Send(to, message) for to in receivers]

        def reply(node: Any, value: Any) -> None:
            if type(value) not in replies:
                node._require_reply(value)
                value = convert(copy_value(value))
            node._effects.append(Reply(value))

        def set_timer(node: Any, name: str, ticks: int | None = None) -> None:
            if name in setting and ticks is None:
                node._effects.append(setting[name])
            else:
                running.set_timer(node, name, ticks)

        def cancel_timer(node: Any, name: str) -> None:
            if name in setting:
                node._effects.append(cancelling[name])
            else:
                running.cancel_timer(node, name)

        return {method.__name__: method for method in (send, multicast, reply, set_timer, cancel_timer)}

    def watch(self, names: Iterable[str]) -> set[str]:
        """Return a set to which each of these fields is added whenever a handler reads it."""
        read = set[str]()

        def get(name: str, node: Any) -> Any:
            read.add(name)
            return node.__dict__[name]

        def put(name: str, node: Any, value: Any) -> None:
            read.add(name)
            node.__dict__[name] = value

        for name in names:
            setattr(type(self._node), name, property(partial(get, name), partial(put, name)))
        return read

    def upgrade(self, state: Any, method: str, old: Mapping[str, Any]) -> Step:
        """Run an `@on_upgrade` method on the old values of the fields that it takes."""
        return self._run(state, [(partial(getattr(self._node, method), **old), False)])

    def start(self, state: Any) -> Step:
        """Boot, or restart after a crash."""
        return self._run(state, [(self._node.start, False)])

    def timeout(self, state: Any, timer: str) -> Step:
        """Handle a timer."""
        return self._run(state, self._timers.get(timer, ()))

    def receive(self, state: Any, sender: Any, message: Any) -> Step:
        """Handle a message."""
        cls = type(message)
        if cls not in self._receivers:
            self._receivers[cls] = self._list_calls("message", cls)
        return self._run(
            state, self._receivers[cls], message if cls in self._immutable else seal(message), sender
        )

    def request(self, state: Any, command: Any) -> Step | None:
        """Handle a request. Return None if the node refuses it."""
        step = self.serve(state, command)
        return step if step[1] or step[0].__dict__ != state.__dict__ else None

    def serve(self, state: Any, command: Any) -> Step:
        """Run the handlers of a request, even if they change and send nothing."""
        cls = type(command)
        if cls not in self._servers:
            self._servers[cls] = self._list_calls("request", cls)
        return self._run(state, self._servers[cls], command if cls in self._immutable else seal(command))

    def _list_calls(self, kind: EventKind, cls: type[Any]) -> Calls:
        bases = (each for each in handled_types(self._code, kind) if issubclass(cls, each))
        nearest = max(bases, key=lambda each: len(each.__mro__), default=object)
        return [
            (getattr(self._node, handler.name), handler.takes_sender)
            for handler in handlers_of(self._code)
            if handler.kind == kind and issubclass(nearest, handler.types)
        ]

    def _run(self, state: Any, calls: Calls, event: Any = None, sender: Any = None) -> Step:
        node, stored = self._node, state.__dict__
        fields = node.__dict__ = stored.copy()
        for name, copy in self._copiers:
            fields[name] = copy(fields[name])
        effects: list[Any] = []
        node._effects = effects
        for method, takes_sender in calls:
            if takes_sender:
                method(event, sender)
            elif event is None:
                method()
            else:
                method(event)
        if len(fields) != len(stored):  # a cached property, for example, is no part of the state
            fields = {name: getattr(node, name) for name in stored}
        for name in self._fixed:
            fields[name] = stored[name]
        for name, is_ready, convert in self._converters:
            if not is_ready(fields[name], stored[name]):
                fields[name] = convert(fields[name], self._every)
        after = object.__new__(type(state))
        after.__dict__ = fields
        return after, effects


@memoize
def _plan_fields(
    code: type[Any], converts: bool
) -> tuple[Sequence[tuple[str, Callable[[Any], Any]]], Sequence[tuple[str, IsReady, Converter]]]:
    """Return how to copy each mutable field before a step, and how to convert it afterwards."""
    copiers, converters = [], list[tuple[str, IsReady, Converter]]()
    for name, hint in field_hints(code).items():
        cls, parts = get_origin(bare := strip_annotated(hint)), get_args(bare)
        if cls in (list, set, dict) and all(map(_is_shareable, parts)):
            copiers.append((name, cls if converts else methodcaller("copy")))
            if converts and cls is set:
                converters.append((name, lambda value, _: type(value) is set, find_converter(hint)))
        elif converts and cls is list and parts and not any(map(is_mutable_hint, parts)):
            # The stored entries are converted, and no dict equals a `Map`.
            copiers.append((name, list))
            converters.append((name, eq, find_converter(hint)))
        elif not _is_shareable(hint) and name not in fixed_fields(code):
            copiers.append((name, copy_value))
            if converts and may_convert(hint):
                converters.append((name, lambda *_: False, find_converter(hint)))
    return copiers, converters


@memoize
def _find_hints(codes: tuple[type[Any], ...]) -> dict[type[Any], Any]:
    """Map the class of each message, request and reply to its type. A generic class gets the union of its uses."""
    groups = (
        (*handled_hints(code, "message"), *handled_hints(code, "request"), *reply_hints(code))
        for code in codes
    )
    hints: dict[type[Any], Any] = {}
    for hint in chain(*groups):
        cls = get_origin(hint) or hint
        hints[cls] = hints.get(cls, hint) | hint
    return hints


def _is_shareable(hint: Any) -> bool:
    """True if a value needs neither a copy nor a conversion."""
    return not (is_mutable_hint(hint) or may_convert(hint))
