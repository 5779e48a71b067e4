"""A node as an ordinary class: fields, a method for each event, and `self.send`.

    class Bidder(BaseNode, replies=Bid):
        best: Durable[int] = 0

        @on_request
        def bid(self, bid: Bid) -> None:
            self.best = max(self.best, bid.amount)
            self.reply(bid)

An instance holds only the fields: it is the state of a node. `checker.lang.node_handlers` turns the methods into the
pure handlers of a `NodeProtocol`.
"""

import dataclasses
from collections.abc import Callable, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from copy import deepcopy
from functools import partial
from inspect import Parameter, isfunction
from math import inf
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, NoReturn, TypeVar, get_origin, overload

from attrs import frozen, has

from checker.lang import source
from checker.lang.bounds import Between, Bound, BoundsSearch, Durability, Durable, MaxLen
from checker.lang.errors import Location, SpecError
from checker.lang.hints import Place, evaluate_hint, members, memoize, module_names, readable_hints
from checker.lang.introspection import is_record_class, own_annotations, set_annotations, signature
from checker.lang.node_steps import copy_value
from checker.lang.plain import is_mutable_record, is_mutable_value, python_class
from checker.lang.protocol import CancelTimer, Reply, Send, SetTimer
from checker.lang.values import Map, Sort

T = TypeVar("T")

EventKind = Literal["message", "request", "timer"]

HANDLES = "__quorate_handles__"
"""The attribute in which a decorator records the kind of event that a method handles."""

SECONDS = "__quorate_seconds__"
"""The attribute in which `on_timer` records the range of a timer's real period."""

UPGRADES = "__quorate_upgrades__"
"""The attribute that marks an `@on_upgrade` method."""

STATE = "__quorate_state__"
"""The attribute of a running node's class that holds the class of its stored state."""

ROLES = "_roles"
"""The field in which a `Role` stores the role of every node, as an index into the roles of its system."""

MAX_ROLES = 8

_DECLARED, _COUNTDOWNS, _POSTPONED = "__quorate_declared__", "__quorate_countdowns__", "__quorate_postponed__"


class NodeId(Sort, label="n"):
    """The name of a node."""


@frozen
class _Marker:
    name: str


IS_CONSTANT, IS_ORDERING = _Marker("Constant"), _Marker("Ordering")

Constant = Annotated[T, IS_CONSTANT]
"""Declares a constant of the model that handlers read, with its default: `quorum: Constant[int] = 2`."""

Ordering = Annotated[tuple[NodeId, ...], MaxLen("nodes"), Durability(durable=True), IS_ORDERING]
"""Declares a field that lists all nodes, in an order on which they agree: `chain: Ordering`.

A check covers every order. A running cluster uses the order of its configuration.
"""


def _handle[F: Callable[..., None]](kind: EventKind, method: F) -> F:
    if not isfunction(method):
        raise node_error(
            f"`@on_{kind}` is applied to {method!r}, which is not a method",
            f"Write @on_{kind}, without arguments, directly above the def.",
            None,
        )
    vars(method)[HANDLES] = (*vars(method).get(HANDLES, ()), kind)
    return method


def on_message[F: Callable[..., None]](method: F) -> F:
    """Mark `(self, message: Type, sender: NodeId)` as a handler for messages of that type. `sender` is optional."""
    return _handle("message", method)


def on_request[F: Callable[..., None]](method: F) -> F:
    """Mark `(self, request: Type)` as a handler for a client's request. To refuse, it changes and sends nothing."""
    return _handle("request", method)


@overload
def on_timer[F: Callable[..., None]](method: F) -> F: ...
@overload
def on_timer[F: Callable[..., None]](*, seconds: float | tuple[float, float]) -> Callable[[F], F]: ...
def on_timer(method: Any = None, *, seconds: Any = None) -> Any:
    """Mark `(self)` as the handler for the timer that has the method's name.

    `seconds` is how long a running node waits if the timer is set without a duration: a number, or a range to draw from.
    """
    if method is None and seconds is not None:
        return partial(on_timer, seconds=seconds)
    handler = _handle("timer", method)
    if seconds is not None:
        limits = seconds if isinstance(seconds, tuple) and len(seconds) == 2 else (seconds, seconds)
        if not (all(type(each) in (int, float) for each in limits) and 0 < limits[0] <= limits[1] < inf):
            what = f"the timer `{method.__name__}` has seconds={seconds!r}"
            raise node_error(
                what, "Write a positive number, or a range such as (0.5, 1.0).", source.at_function(method)
            )
        vars(handler)[SECONDS] = limits
    return handler


def on_upgrade[F: Callable[..., None]](method: F) -> F:
    """Mark a method that converts the database of an earlier version. A node runs it once, before `start`.

    Each parameter names a durable field of that version, and has its old type. The method assigns the new fields.
    """
    vars(method)[UPGRADES] = True
    return method


def list_upgrades(cls: type[Any]) -> dict[str, dict[str, Any]]:
    """Map the name of each `@on_upgrade` method of a node class to the types of its parameters."""
    methods = {
        name: x
        for base in cls.__mro__[::-1]
        for name, x in vars(base).items()
        if isfunction(x) and UPGRADES in vars(x)
    }
    upgrades = {}
    for name, method in methods.items():
        hints, parameters = readable_hints(method), [*signature(method).parameters][1:]
        if untyped := [each for each in parameters if each not in hints]:
            what = f"the parameter `{untyped[0]}` of `{name}` has no type"
            raise node_error(what, "Give it the type that the old field had.", source.at_function(method))
        upgrades[name] = {each: hints[each] for each in parameters}
    return upgrades


class _OnlyInHandlers:
    """Stands for an attribute that a running node has, and that its stored state lacks."""

    def __set_name__(self, owner: type[Any], name: str) -> None:
        self._name = name

    def __get__(self, node: object, owner: type[Any]) -> Any:
        return self if node is None else self._refuse()

    def _refuse(self) -> NoReturn:
        raise AttributeError(
            f"`{self._name}` exists only while a handler runs; a property takes it from `w.nodes` or the model"
        )


class BaseNode:
    """The base class of a node. Annotations declare its fields, and a crash resets those that are not `Durable`.

    Pass the type of its replies to clients as a keyword: `class Server(BaseNode, replies=Committed)`.
    """

    if TYPE_CHECKING:
        me: NodeId
        """This node."""
        nodes: frozenset[NodeId]
        """All nodes."""
        peers: frozenset[NodeId]
        """All other nodes."""
        _effects: list[Any]

        def ticks_left(self, timer: str) -> int | None:
            """For properties: the countdown of a timer, or None unless it is set with a duration. It ends at `-drift`."""

    else:
        me, nodes, peers, _effects = (_OnlyInHandlers() for _ in range(4))

    __quorate_replies__: ClassVar[Any] = None
    __quorate_constants__: ClassVar[dict[str, tuple[Any, Any]]] = {}
    __quorate_countdowns__: ClassVar[dict[str, str]] = {}

    def __init_subclass__(cls, replies: Any = None, **options: Any) -> None:
        if options:
            instead = "Derive from Role instead." if "count" in options else "Only `replies=` is allowed."
            raise node_error(
                f"`{cls.__name__}` has the keyword `{min(options)}`", instead, source.at_class(cls)
            )
        if replies is not None:
            place = Place(f"the replies of `{cls.__name__}`", partial(source.at_class, cls))
            cls.__quorate_replies__ = evaluate_hint(replies, place, module_names(cls))
        if STATE in vars(cls):
            dataclasses.dataclass(cls, kw_only=True)
            return
        setattr(cls, _POSTPONED, True)
        try:
            complete_node_class(cls)
        except SpecError as error:
            if not isinstance(error.__cause__, NameError):
                raise

    def start(self) -> None:
        """Override this to act at boot, and again after each crash."""

    def send(self, to: NodeId, message: object) -> None:
        """Send a message. It leaves once the step has ended and the durable fields are on disk."""
        if to is None:
            raise TypeError("the receiver of a message is None")
        self._require_handler({to}, message)
        self._effects.append(Send(to, copy_value(message)))

    def broadcast(self, message: object) -> None:
        """Send a message to every other node."""
        self.multicast(self.peers, message)

    def multicast(self, group: set[NodeId] | frozenset[NodeId], message: object) -> None:
        """Send a message to each node of a set."""
        receivers = frozenset(group)  # a generator can be read only once
        self._require_handler(receivers, message)
        self._effects.extend([Send(to, copy_value(message)) for to in receivers])

    def reply(self, value: object) -> None:
        """Answer a client."""
        self._require_reply(value)
        self._effects.append(Reply(copy_value(value)))

    def set_timer(self, name: str, ticks: int | None = None) -> None:
        """Start or restart the timer whose handler has this name. It fires once: after `ticks`, or else at any time.

        Ticks pass at all nodes at once, and time cannot pass a timer that is due. If the timer's step would exceed
        a bound, the behaviour ends there, so raise the bounds if a `sometimes` property is not reached.

        The state holds the remaining ticks, and no absolute time. A trace shows them as a field such as
        `release_timer`. A property or a lemma reads them with `node.ticks_left("release")`, which counts down to
        `-drift` and is None unless the timer is running. A handler cannot read them.

        The unbounded network does not apply if the model has a `max_delay`, or a property calls `ticks_left`. A
        proof for any size ignores `max_delay`, unless a lemma reads `w.deadlines`.
        """
        self._require_timer(name)
        self._set_countdown(name, ticks)
        self._effects.append(SetTimer(name))

    def cancel_timer(self, name: str) -> None:
        """Stop a timer, if it is set."""
        self._require_timer(name)
        self._set_countdown(name, None)
        self._effects.append(CancelTimer(name))

    def is_majority(self, group: AbstractSet[NodeId]) -> bool:
        """True for a set of more than half of all nodes."""
        return 2 * len(group) > len(self.nodes)

    # The class of a running node overrides these, since only the system knows the answers.

    def _require_handler(self, group: set[NodeId] | frozenset[NodeId], message: object) -> None: ...

    def _require_reply(self, value: object) -> None: ...

    def _require_timer(self, name: str) -> None: ...

    def _set_countdown(self, name: str, ticks: int | None) -> None:
        if ticks is not None:
            raise TypeError(
                "a timer can get a duration only in a method of the node class, as self.set_timer(name, ticks)"
            )


def node_error(what: str, instead: str, at: Location | None, why: str = "") -> SpecError:
    """Return the error for a mistake in a node class."""
    return SpecError("protocol/node-class", what, why=why, instead=instead, at=at)


def complete_node_class(cls: type[BaseNode]) -> None:
    """Make a dataclass of a node class and its bases, unless that is done.

    It is postponed until the class is used if an annotation names something that the file defines later.
    """
    for base in reversed(cls.__mro__):
        if _POSTPONED in vars(base):
            for name, written in own_annotations(base).items():
                _evaluate_field(base, name, written)  # it raises before anything is changed
            delattr(base, _POSTPONED)
            _declare_countdowns(base)
            _declare_fields(base)
            dataclasses.dataclass(base, kw_only=True)


def _evaluate_field(cls: type[BaseNode], name: str, written: Any) -> Any:
    place = Place(f"field `{name}` of `{cls.__name__}`", partial(source.at_field, cls, name))
    return evaluate_hint(written, place, module_names(cls))


def _declare_countdowns(cls: type[BaseNode]) -> None:
    """Give a node class a field for each timer that its methods set with a duration, and `ticks_left` to read those."""
    methods = [(name, x) for owner in cls.__mro__[:-2] for name, x in vars(owner).items() if isfunction(x)]
    timers = [name for name, method in methods if "timer" in getattr(method, HANDLES, ())]
    named = {name for _, method in methods for name in source.list_first_arguments(method, "set_timer", 2)}
    inherited = {
        name: field for base in cls.__mro__[1:] for name, field in vars(base).get(_COUNTDOWNS, {}).items()
    }
    new = {name: f"{name}_timer" for name in timers if {name, None} & named and name not in inherited}
    if not new and len(cls.__bases__) == 1:
        return
    for name in new.values():
        if hasattr(cls, name) or name in own_annotations(cls):
            what = f"`{name}` is needed for the countdown of a timer"
            raise node_error(what, "Rename it.", source.at_field(cls, name) or source.at_class(cls))
        setattr(cls, name, None)
    set_annotations(cls, own_annotations(cls) | dict.fromkeys(new.values(), int | None))
    cls.__quorate_countdowns__ = countdowns = inherited | new
    if countdowns and not any(name == "ticks_left" and not _is_generated(method) for name, method in methods):
        lines = ["def ticks_left(self, timer):"]
        for name, field in countdowns.items():
            lines += [f"    if timer == {name!r}:", f"        return self.{field}"]
        lines.append("    raise ValueError(f'there is no timer {timer!r} with a duration')\n")
        scope = {"__name__": cls.__module__}
        source.run_generated("nodes countdowns", "\n".join(lines), source.at_class(cls), scope)
        type.__setattr__(cls, "ticks_left", scope["ticks_left"])


def _is_generated(method: Any) -> bool:
    return source.is_generated(method.__code__.co_filename)


def list_countdowns(node: Any) -> dict[str, int]:
    """Return the ticks that are left of each timer that a node has set with a duration."""
    fields = getattr(
        node if isinstance(node, BaseNode) else python_class(type(node)), _COUNTDOWNS, {}
    ).items()
    return {timer: ticks for timer, field in fields if (ticks := getattr(node, field)) is not None}


def _declare_fields(cls: type[BaseNode]) -> None:
    """Turn the annotations of a node class into the fields of a dataclass, and set its constants apart."""
    # Python's order decides between two bases, although `dataclass` would prefer what the first one has inherited.
    declared = {
        name: entry
        for base in reversed(cls.__mro__[1:])
        for name, entry in vars(base).get(_DECLARED, {}).items()
    }
    overridden = {name: hint for name, (hint, _) in declared.items() if name in vars(cls)}
    own, constants = {}, {}
    fields: dict[str, Any] = {}
    for name, written in (overridden | own_annotations(cls)).items():
        own[name] = _evaluate_field(cls, name, written), vars(cls).get(name, dataclasses.MISSING)
    setattr(cls, _DECLARED, own)
    for name, (hint, value) in (declared | own).items():
        marks, at = getattr(hint, "__metadata__", ()), partial(source.at_field, cls, name)
        if ClassVar in (hint, get_origin(hint)) or IS_ORDERING in marks or name == ROLES:
            if name in own:
                fields[name] = hint
        elif value is dataclasses.MISSING:
            raise node_error(f"`{name}` has no first value", f"Write {name}: ... = ...", at())
        elif IS_CONSTANT in marks or BoundsSearch() in marks:
            constants[name] = hint, value
            setattr(cls, name, attribute := _OnlyInHandlers())
            attribute.__set_name__(cls, name)
        elif isinstance(value, dataclasses.Field) and not (value.compare and value.init):
            raise node_error(
                f"`{name}` has options that a node's field cannot have", f"Write {name}: ... = ...", at()
            )
        elif has(type(value)) and type(value).__hash__ is None:
            what = (
                f"the first value of `{name}` is a `{type(value).__name__}`, which is a mutable attrs class"
            )
            instead = "Write @dataclass above that class, or @frozen if its fields never change."
            raise node_error(what, instead, at(), why="The checker treats every attrs class as immutable.")
        elif name in own or len(cls.__bases__) > 1:
            is_marked = any(isinstance(mark, Durability) for mark in marks)
            fields[name] = hint if is_marked else Annotated[hint, Durability(durable=False)]
            setattr(cls, name, as_default(value))
    cls.__quorate_constants__ = constants
    set_annotations(cls, fields)


def as_default(value: Any) -> Any:
    """Return the default of a dataclass field for a first value, which instances must not share."""
    if isinstance(value, dataclasses.Field):
        value = value.default if value.default_factory is dataclasses.MISSING else value.default_factory()
    if not is_mutable_value(value):
        return value
    is_empty = type(value) in (list, set, dict) and not value
    return dataclasses.field(default_factory=type(value) if is_empty else partial(deepcopy, value))


class Role(BaseNode):
    """The base class of a node in a system of several classes, such as `System[Coordinator | Participant]`.

    `count` is the number of such nodes, or the name of a constant: `class Coordinator(Role, count=1)`. One role
    has no count, and gets the remaining nodes.

    A proof for any size keeps the counts, so it covers any number of the role that has none. A running cluster
    assigns the roles in the order of the union, so `n1` is the coordinator.
    """

    _roles: Durable[Map[NodeId, Annotated[int, Between(0, MAX_ROLES - 1)]]]

    __quorate_count__: ClassVar[Bound | None] = None

    def __init_subclass__(cls, count: Bound | None = None, **options: Any) -> None:
        super().__init_subclass__(**options)
        if count is not None:
            cls.__quorate_count__ = count

    def all(self, role: type[Role]) -> frozenset[NodeId]:
        """Return the nodes that have a role."""
        return frozenset(node for node in self.nodes if self._has_role(node, role.__name__))

    def one(self, role: type[Role]) -> NodeId:
        """Return the only node that has a role."""
        (node,) = self.all(role)
        return node

    def _has_role(self, node: NodeId, name: str) -> bool:
        raise NotImplementedError


@frozen
class Handler:
    """A method that handles an event. `hints` are the types that it takes, such as `Box[int]`; a timer's has none."""

    name: str
    kind: EventKind
    hints: tuple[Any, ...]
    takes_sender: bool

    @property
    def types(self) -> tuple[type[Any], ...]:
        """The classes that it takes."""
        return _classes_of(self.hints)


def _classes_of(hints: Iterable[Any]) -> tuple[Any, ...]:
    return tuple(get_origin(hint) or hint for hint in hints)


@memoize
def handlers_of(cls: type[BaseNode]) -> tuple[Handler, ...]:
    """Return the handlers of a node class in the order of their first definition. An override needs no decorator."""
    complete_node_class(cls)
    kinds = {
        name: getattr(method, HANDLES)
        for owner in reversed(cls.__mro__)
        for name, method in vars(owner).items()
        if isfunction(method) and hasattr(method, HANDLES)
    }
    return tuple(_read_handler(cls, name, kind) for name in kinds for kind in kinds[name])


_SIGNATURES = {
    "message": "self, message: Type, sender: NodeId",
    "request": "self, request: Type",
    "timer": "self",
}


def _read_handler(cls: type[BaseNode], name: str, kind: EventKind) -> Handler:
    method = getattr(cls, name)
    declared = signature(method).parameters.values() if isfunction(method) else ()
    hints = readable_hints(method) if declared else {}
    parameters = [
        each.name
        for position, each in enumerate(declared)
        if each.default is each.empty or (kind == "message" and position == 2 and _may_be_sender(each, hints))
    ][1:]
    hint = hints.get(parameters[0]) if parameters else None
    types = () if hint is None else members(hint)
    is_positional = all(each.kind is not each.KEYWORD_ONLY for each in declared if each.name in parameters)
    counts = {"message": (1, 2), "request": (1,), "timer": (0,)}[kind]
    if len(parameters) not in counts or not declared or not is_positional:
        problem = "has the wrong parameters"
    elif parameters and not (types and all(map(is_record_class, _classes_of(types)))):
        problem = f"does not name the class of its {kind}"
    else:
        return Handler(name, kind, _require_frozen(types, cls), len(parameters) == 2)
    ending = (
        "." if kind == "timer" else ", where Type is a frozen dataclass of this file, or a union of them."
    )
    raise node_error(
        f"the handler `{name}` of `{cls.__name__}` {problem}",
        f"Write def {name}({_SIGNATURES[kind]}){ending}",
        source.at_function(method) or source.at_class(cls),
    )


def _may_be_sender(parameter: Parameter, hints: Mapping[str, Any]) -> bool:
    """True if a parameter with a default takes a node. Any other only serves the methods that call the handler."""
    return NodeId in members(hints[parameter.name]) if parameter.name in hints else parameter.default is None


def handled_hints(cls: type[BaseNode], kind: EventKind) -> Iterator[Any]:
    """Yield the types of the messages or requests that a node class handles, possibly with repetitions."""
    return (each for handler in handlers_of(cls) if handler.kind == kind for each in handler.hints)


def handled_types(cls: type[BaseNode], kind: EventKind) -> Iterator[type[Any]]:
    """Like `handled_hints`, without type arguments."""
    return iter(_classes_of(handled_hints(cls, kind)))


def reply_hints(cls: type[BaseNode]) -> tuple[Any, ...]:
    """Return the types of a node class's replies."""
    return () if cls.__quorate_replies__ is None else _require_frozen(members(cls.__quorate_replies__), cls)


def replies_of(cls: type[BaseNode]) -> tuple[type[Any], ...]:
    """Like `reply_hints`, without type arguments."""
    return _classes_of(reply_hints(cls))


def _require_frozen(hints: tuple[Any, ...], node_class: type[BaseNode]) -> tuple[Any, ...]:
    for cls in _classes_of(hints):
        if not is_record_class(cls) or is_mutable_record(cls):
            raise node_error(
                f"`{getattr(cls, '__name__', cls)}` is sent or received by `{node_class.__name__}`, and is not a frozen dataclass",
                "Write @dataclass(frozen=True) above the class of each message, request and reply.",
                (source.at_class(cls) if is_record_class(cls) else None) or source.at_class(node_class),
            )
    return hints


def timers_of(cls: type[BaseNode]) -> list[str]:
    """Return the names of a node class's timers."""
    return [handler.name for handler in handlers_of(cls) if handler.kind == "timer"]


def list_periods(cls: type[BaseNode]) -> dict[str, tuple[float, float]]:
    """Return the ranges in seconds that a node class declares for its timers. An override keeps that of its base."""
    methods = (pair for owner in reversed(cls.__mro__) for pair in vars(owner).items())
    return {
        name: getattr(method, SECONDS)
        for name, method in methods
        if isfunction(method) and hasattr(method, SECONDS)
    }
