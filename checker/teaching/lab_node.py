"""Runs one node of a lab's solution in Python, behind the adapter protocol. `host` loads it and serves the lines.

A state is restored from a shallow copy of the node, if that still has the state's key. A node may hold any Python
object, so it may not: then the events that first led to the state are replayed.
"""

import json
import random
import re
from collections.abc import Callable, Collection, Hashable, Sequence
from copy import copy
from enum import Enum
from types import FunctionType, ModuleType, UnionType
from typing import Any

from checker.engine.asyncio.heap import Serialiser
from checker.lang.node_class import BaseNode
from checker.teaching.lab_driver import NODE_NAMES, TIMERS, Driver, LabNames
from checker.teaching.loop_budget import refill
from checker.teaching.unread_attributes import find_unread_attributes

MAX_VIEW = 300
MAX_COPIES = 10_000
"""How many of the newest states keep a copy of the node. The process has a limit on memory."""

_CLUSTER_FIELDS = ("me", "nodes", "peers")


class Unusable(Exception):
    """The solution cannot run as a node. The message is a predicate about the solution."""


def _format_field(value: Any) -> Any:
    if type(value) is dict:
        return {_format_item(key): _format_item(item) for key, item in value.items()}
    return [*map(_format_item, value)] if type(value) is list else _format_item(value)


def _format_item(value: Any) -> str:
    try:
        return re.sub(r" at 0x[0-9a-f]+", "", repr(value))[:MAX_VIEW]
    except Exception:
        return type(value).__name__


class LabNodeHost:
    """The states of one node. `modules` are the solution's, the main one first."""

    def __init__(
        self,
        sources: Collection[str],
        modules: Sequence[ModuleType],
        describe: Callable[[BaseException], str],
        names: LabNames,
        driver: type[Driver] = Driver,
    ) -> None:
        self._modules, self._describe, self._names, self._driver = modules, describe, names, driver
        self._drivers: dict[type[Any], Driver] = {}
        self._boot: dict[str, Any] = {}  # the request that has booted `node`
        self._constants: dict[int, Any] = {}
        self._numbers: dict[Hashable, int] = {}
        # The state and the request that first led to each state.
        self._origins: list[tuple[int | None, str]] = []
        self._views: list[Any] = []
        self._copies: dict[int, tuple[Any, dict[str, Any]]] = {}  # each with its `_boot`
        # Only a replay restores the generator, which a function may import where `uses_random` does not look.
        self._keeps_copies = not any("random" in text for text in sources)
        self._steps: dict[tuple[int | None, str], dict[str, Any]] = {}
        self.node: Any = None
        self._current: int | None = None
        self._live: int | None = None  # the state that `node` is in
        self._find_globals()
        self._unread = find_unread_attributes(sources) - {*_CLUSTER_FIELDS}

    def answer(self, request: dict[str, Any]) -> dict[str, Any] | None:
        """Serve one request of the adapter protocol. Raises `Unusable` or MemoryError."""
        is_quiet = request.pop("quiet", False)
        if request["type"] == "load":
            self._current = request["snapshot"]
            return None
        if request["type"] == "fields":
            return {"snapshot": self._current, "view": self._read_fields()}
        if request["type"] == "format":
            return {"snapshot": self._current, "view": self._format_message(request["message"])}
        step = None if request["type"] == "boot" else self._current, json.dumps(request)
        known = self._steps.get(step)
        answer = known if is_quiet and known else self._take(*step, known)
        self._current = answer["snapshot"]
        return None if is_quiet else answer

    def _take(self, source: int | None, line: str, known: dict[str, Any] | None) -> dict[str, Any]:
        """Take a step. If it is `known`, only its effects can differ: that shows chance, and not a change of address."""
        sends: list[Any] = []
        outputs: list[Any] = []
        try:
            if source != self._live:
                self._restore(source)
            self._live = None
            self.run(json.loads(line), sends, outputs)
        except Unusable, MemoryError:
            raise
        except (Exception, SystemExit) as error:
            return {"snapshot": source, "outputs": [{"type": "exception", "error": self._describe(error)}]}
        if known is not None:
            # A set may give another order.
            is_same = sorted(map(repr, sends)) == sorted(map(repr, known["sends"]))
            return {**known, "sends": known["sends"] if is_same else sends, "outputs": outputs}
        number = self._numbers.setdefault(self._compute_key(), len(self._origins))
        if number == len(self._origins):
            self._live = number
            self._origins.append((source, line))
            self._views.append(self.read_view())
            if self._keeps_copies:
                self._copies[number] = copy(self.node), self._boot
                self._copies.pop(number - MAX_COPIES, None)
        answer = {"fingerprint": str(number), "snapshot": number, "view": self._views[number]}
        return self._steps.setdefault((source, line), {**answer, "sends": sends, "outputs": outputs})

    def _restore(self, state: int | None) -> None:
        if state in self._copies:
            node, self._boot = self._copies[state]
            self.node, self._live, NODE_NAMES[:] = copy(node), None, self._boot.get("names", ())
            if self._numbers.get(self._compute_key()) == state:
                return
        lines = []
        while state is not None and state != self._live:
            state, line = self._origins[state]
            lines.append(line)
        self._live = None
        for line in reversed(lines):
            self.run(json.loads(line), [], [])

    def run(self, request: dict[str, Any], sends: list[Any], outputs: list[Any]) -> None:
        """Give an event to the live node, and collect its effects."""
        refill()
        if request["type"] == "boot":
            random.seed(request["me"])
            self._boot = request
            NODE_NAMES[:] = request.get("names", ())
        if request["type"] in ("boot", "restart"):
            driver = self._load_driver()
            key = self._serialise(self._list_globals())
            if isinstance(key, bytes) and key != self._first_globals:
                raise Unusable("it changes a global or class variable, but a node keeps its state in fields")
            self.node = driver.create(self._boot, self.node if request["type"] == "restart" else None)
        self._drivers[type(self.node)].run(self.node, request, sends, outputs)

    def _load_driver(self) -> Driver:
        """Return the driver of the class that the node's role names."""
        name = str(self._boot["options"].get("role")).capitalize()
        cls = vars(self._modules[0]).get(name)
        if not isinstance(cls, type) or not issubclass(cls, BaseNode):
            raise Unusable(f"it has no class `{name}` that derives from `BaseNode`")
        if cls not in self._drivers:
            self._drivers[cls] = self._driver(cls, self._modules, self._names)
        return self._drivers[cls]

    def _find_globals(self) -> None:
        """Find where the solution could keep state outside its nodes, and record what it holds at first."""
        self._scopes: list[Any] = [vars(module) for module in self._modules]
        names = {module.__name__ for module in self._modules}
        for value in [value for scope in self._scopes for value in scope.values()]:
            if isinstance(value, type) and value.__module__ in names and not issubclass(value, Enum):
                self._scopes.append(vars(value))
        values = [
            value for scope in self._scopes for name, value in scope.items() if not name.startswith("__")
        ]
        functions = [
            value for value in values if isinstance(value, FunctionType) and value.__module__ in names
        ]
        # A function keeps state in its defaults and its closure.
        self._cells = [
            x for f in functions for x in (f.__defaults__, f.__kwdefaults__, *(f.__closure__ or ())) if x
        ]
        generator = random.random.__self__  # type: ignore[attr-defined]
        self.uses_random = any(
            value is random or getattr(value, "__self__", None) is generator for value in values
        )
        self._statics = {id(generator)}
        self._first_globals = self._serialise(self._list_globals())

    def _list_globals(self) -> list[Any]:
        return self._cells + [
            value
            for scope in self._scopes
            for name, value in scope.items()
            if not (hasattr(type(value), "__get__") or isinstance(value, type | ModuleType | UnionType))
            if not name.startswith(("__", "_abc_"))
        ]

    def _serialise(self, roots: list[Any]) -> Hashable:
        keys = Serialiser(self._statics, {}, self._constants)
        key = keys.serialise(roots)
        return key if keys.opaque is None else object()

    def _compute_key(self) -> Hashable:
        attributes = vars(self.node)
        unread = {name: attributes[name] for name in self._unread & attributes.keys()}
        attributes.update(dict.fromkeys(unread))
        key = self._serialise([self.node, [*NODE_NAMES], *self._list_globals()])
        attributes.update(unread)
        return (key, hash(random.getstate())) if self.uses_random else key

    def encode(self, message: Any) -> Any:
        """Return a message of a node class as JSON data."""
        return next(iter(self._drivers.values())).encode(message)

    def _format_message(self, data: Any) -> str | None:
        refill()
        return next((driver.format_message(data) for driver in self._drivers.values()), None)

    def _list_fields(self) -> dict[str, Any]:
        return {name: value for name, value in vars(self.node).items() if name not in _CLUSTER_FIELDS}

    def _read_fields(self) -> dict[str, Any]:
        """Return the fields of the current state as texts. A list or a dict has one for each item."""
        self._restore(self._current)
        self._live, fields = self._current, self._list_fields()
        shown = fields.keys() - self._unread - {TIMERS}
        return {name: _format_field(value) for name, value in fields.items() if name in shown}

    def read_view(self, earlier: Any = None) -> Any:
        """Return the live node's view as JSON data. An `earlier` one is reused if it is still equal."""
        try:
            if isinstance(getattr(type(self.node), "view", None), FunctionType) and "view" not in vars(
                self.node
            ):
                view = self.node.view()
                return earlier if view == earlier else json.loads(json.dumps(view, allow_nan=False))
            return " ".join(f"{name}={value!r}" for name, value in self._list_fields().items())[:MAX_VIEW]
        except Exception as error:
            return f"no view: {self._describe(error)}"
