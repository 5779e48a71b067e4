"""`python host.py FILE NAME SECONDS` runs one node of a Python solution behind the adapter protocol.

This is the untrusted side: the grader checks only what it prints. It imports only the guard, so that it starts fast.
Each step begins from the stored copy of a state, so a node is a function of its fingerprint even if it iterates over a set.
"""

from __future__ import annotations

import json
import os
import pickle
import signal
import sys
import traceback
from collections import Counter, defaultdict, deque
from collections.abc import Mapping
from enum import Enum
from importlib import import_module
from types import FunctionType, MethodType, ModuleType
from typing import Any, NoReturn

_ATOMS = frozenset({type(None), bool, int, float, str, bytes})
_DATA = _ATOMS | {tuple, list, dict, set, deque, defaultdict, Counter}
_RESERVED = ("me", "nodes", "options", "disk")


def describe(value: Any, seen: dict[int, tuple[int, Any]]) -> str:
    """Return a text that is equal only for equal values that share their mutable parts alike."""
    if type(value) in _ATOMS or isinstance(value, Enum | type | ModuleType):
        return repr(value)
    if isinstance(value, FunctionType):
        return value.__qualname__
    if not isinstance(value, tuple | frozenset):
        if id(value) in seen:
            return f"@{seen[id(value)][0]}"
        seen[id(value)] = len(seen), value  # holding the value keeps its id from being reused
    if isinstance(value, set | frozenset):
        parts = sorted(describe(item, seen) for item in value)
    elif type(value) is dict:
        parts = [describe(item, seen) for pair in value.items() for item in pair]
    elif isinstance(value, list | tuple | deque):
        parts = [describe(item, seen) for item in value]
    elif isinstance(value, MethodType):
        parts = [value.__name__, describe(value.__self__, seen)]
    else:
        reduced = value.__reduce_ex__(4)  # what pickle stores; the last two items are iterators
        parts = [describe(item, seen) for item in (*reduced[1:3], *(list(x or ()) for x in reduced[3:5]))]
    return f"{type(value).__name__}({','.join(parts)})"


class Host:
    """The student's module, and the states of its node."""

    def __init__(self, source: str, name: str) -> None:
        self._name = name
        self._module = sys.modules["solution"] = ModuleType("solution")
        exec(compile(source, name, "exec", dont_inherit=True), vars(self._module))  # noqa: S102 -- the purpose
        self._scopes: list[tuple[str, Mapping[str, Any]]] = [("", vars(self._module))]
        for cls in vars(self._module).values():
            if isinstance(cls, type) and cls.__module__ == "solution" and not issubclass(cls, Enum):
                self._scopes.append((f"{cls.__name__}.", vars(cls)))
        self._globals = self._describe_globals()
        self._numbers: dict[str | bytes, int] = {}
        self._states: list[bytes] = []
        self._current = 0

    def handle(self, request: dict[str, Any]) -> dict[str, Any]:
        """Serve one request of the adapter protocol."""
        if request["type"] == "load":
            self._current = request["snapshot"]
            return {}
        sends: list[Any] = []
        outputs: list[Any] = []
        try:
            node = self._prepare(request)
            node._sends, node._outputs = sends, outputs
            match request["type"]:
                case "receive":
                    node.receive(request["sender"], request["message"])
                case "timeout":
                    node.timeout(request["timer"])
                case "request":
                    node.request(request["id"], request["operation"], request["value"])
                case _:
                    node.start()
            del node._sends, node._outputs
            self._store(node)
        except MemoryError:
            fail("it exceeds the limit on memory")
        except Exception as error:
            outputs.append({"type": "exception", "error": format_error(error, self._name)})
        self._require_unchanged_globals()
        return {
            "fingerprint": str(self._current),
            "snapshot": self._current,
            "sends": sends,
            "outputs": outputs,
        }

    def _prepare(self, request: dict[str, Any]) -> Any:
        """Return the node that handles a request. After a boot or a restart it is a new object."""
        if request["type"] == "boot":
            name = request["options"]["role"].capitalize()
            cls = vars(self._module).get(name)
            if not isinstance(cls, type) or not hasattr(cls, "send"):
                fail(f"it has no class `{name}` that derives from `Node`")
            kept = {"me": request["me"], "nodes": request["nodes"], "options": request["options"], "disk": {}}
        else:
            node = pickle.loads(self._states[self._current])  # noqa: S301 -- written by this process
            if request["type"] != "restart":
                return node
            cls, kept = type(node), {name: getattr(node, name) for name in _RESERVED}
        node = cls()
        vars(node).update(kept)
        return node

    def _store(self, node: Any) -> None:
        try:
            # Equal states may have different pickles, but a known pickle saves the slower description.
            data = pickle.dumps(node)
            if data not in self._numbers:
                self._numbers[data] = self._numbers.setdefault(describe(node, {}), len(self._states))
                if self._numbers[data] == len(self._states):
                    self._states.append(data)
        except (TypeError, AttributeError, pickle.PicklingError) as error:
            fail(f"the state of a node cannot be copied ({error}). Keep plain data in its attributes")
        self._current = self._numbers[data]

    def _describe_globals(self) -> dict[str, str]:
        return {
            prefix + name: repr(value)
            for prefix, variables in self._scopes
            for name, value in variables.items()
            if type(value) in _DATA and not name.startswith("__")
        }

    def _require_unchanged_globals(self) -> None:
        """Name a common mistake. Nodes cannot share memory anyway: each has its own process."""
        current = self._describe_globals()
        if current != self._globals:
            name = min(name for name, _ in current.items() ^ self._globals.items())
            fail(
                f"it changes the global or class variable `{name}`. Keep state in attributes that `start` sets"
            )


def format_error(error: BaseException, name: str) -> str:
    """Describe an exception with the last line of the solution that it passed."""
    lines = [
        line for frame, line in traceback.walk_tb(error.__traceback__) if frame.f_code.co_filename == name
    ]
    return f"{type(error).__name__}: {error}" + (f" (line {lines[-1]})" if lines else "")


def fail(reason: str) -> NoReturn:
    """End the process. The grader shows the last line of stderr."""
    os.write(2, f"\n{reason}\n".encode(errors="replace"))
    os._exit(1)


def confine() -> None:
    """Load the base class of nodes, and from then on allow only the standard library."""
    exercises = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
    sys.path += [os.path.dirname(os.path.dirname(exercises)), exercises]
    import_module("specs.labs.node")
    guard = import_module("guard")  # by its full name, it would import the whole checker
    del sys.path[-2:]
    folders = tuple(os.path.realpath(folder) + os.sep for folder in sys.path)
    guard.install_guard(lambda path: path.startswith(folders) and "site-packages" not in path)


def main() -> None:
    """Answer requests until stdin closes."""
    file, name, seconds = sys.argv[1], sys.argv[2], float(sys.argv[3])
    confine()
    requests, answers = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "w")
    null = os.open(os.devnull, os.O_RDWR)
    os.dup2(null, 0)
    os.dup2(null, 1)  # `print` must not disturb the protocol

    def interrupt(_: int, frame: Any) -> None:
        lines = [line for each, line in traceback.walk_stack(frame) if each.f_code.co_filename == name]
        fail(f"it does not return within {seconds:g} s" + (f" (line {lines[0]})" if lines else ""))

    encode = json.JSONEncoder(default=repr, check_circular=False).encode

    def answer(data: dict[str, Any]) -> None:
        answers.write(encode(data) + "\n")
        answers.flush()

    signal.signal(signal.SIGPROF, interrupt)
    signal.setitimer(signal.ITIMER_PROF, seconds)
    try:
        with open(file, encoding="utf-8", newline="") as source:
            host = Host(source.read(), name)
    except Exception as error:
        fail(f"it cannot be imported: {format_error(error, name)}")
    answer({"protocol": 1, "name": name, "network": "unordered"})
    for line in requests:
        signal.setitimer(signal.ITIMER_PROF, seconds)
        request = json.loads(line.decode())
        result = host.handle(request)
        if not request.get("quiet"):
            answer(result)


if __name__ == "__main__":
    main()
