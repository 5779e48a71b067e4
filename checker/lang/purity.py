"""Whether the functions of a model ask for anything but their arguments: the clock, chance, files, the environment.

A search runs a function twice and compares, and that misses a clock that has not moved on.  So what the functions
call is looked up by name in their code, through the methods and functions that they call in turn.
"""

from __future__ import annotations

import builtins
import dis
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType
from typing import Any

from attrs import frozen

from checker.lang import source
from checker.lang.closures import read_of_module
from checker.lang.errors import Location, SpecError
from checker.lang.reading import domains_of, names_read_by

_MODULES = {
    "time": "the clock",
    "random": "chance",
    "secrets": "chance",
    "numpy.random": "chance",
    "os": "the operating system",
    "posix": "the operating system",
    "nt": "the operating system",
    "io": "a file",
    "_io": "a file",
    "pathlib": "a file",
    "tempfile": "a file",
    "socket": "the network",
    "subprocess": "another program",
    "urllib.request": "the network",
    "http.client": "the network",
    "requests": "the network",
}
"""What each module lets a function know of the world."""

_FUNCTIONS = {
    ("builtins", "id"): "where Python keeps a value",
    ("builtins", "hash"): "a hash, which differs from run to run",
    ("builtins", "input"): "the user",
    ("datetime", "now"): "the clock",
    ("datetime", "today"): "the clock",
    ("datetime", "utcnow"): "the clock",
    ("uuid", "uuid1"): "the clock",
    ("uuid", "uuid4"): "chance",
}
"""Single functions that do, of modules that are harmless otherwise."""

_HARMLESS = {("random", "Random"), ("time", "sleep")}
"""A generator of numbers with a seed gives the same ones again, and `sleep` returns no information."""


@frozen
class Question:
    """A function asks for something outside the model: what, as which expression, and where."""

    what: str
    text: str
    at: Location


def check_purity(
    marked: Mapping[str, tuple[Callable[..., Any], Any]], methods: Mapping[str, Iterable[FunctionType]]
) -> None:
    """Raise SpecError where a marked function, or one that it calls, asks for more than its arguments.

    `methods` are the functions that an attribute of that name may stand for.
    """
    seen: set[Any] = set()
    for name, (function, role) in marked.items():
        for reached in _reached(function, methods, seen):
            for asked in questions(reached):
                kind = "action" if role.kind in ("action", "initial") else "property"
                by = "" if reached is function else f", through `{reached.__name__}`"
                raise SpecError(
                    f"{kind}/nondeterministic",
                    f"`{name}` depends on {asked.what}{by}: `{asked.text}`",
                    why="What a marked method returns follows from the model, the state and its parameters alone, so "
                    "that it is the same at every run.",
                    instead="Let a parameter range over the values that are possible, or keep the value in the state.",
                    at=asked.at,
                )


def _reached(
    function: Callable[..., Any], methods: Mapping[str, Iterable[FunctionType]], seen: set[Any]
) -> Iterator[FunctionType]:
    """A function and those that it may call, without the ones seen before."""
    left = [function]
    while left:
        one = left.pop()
        if not isinstance(one, FunctionType) or one in seen:
            continue
        seen.add(one)
        ours = one.__module__.startswith(
            "checker."
        )  # as the environment of a protocol, which calls its handlers
        if not ours:
            yield one
        left.extend(domain for domain in domains_of(one) if domain.__name__ not in methods)
        left.extend(method for name in names_read_by(one) for method in methods.get(name, ()))
        called = () if ours else read_of_module(one.__code__)
        left.extend(one.__globals__[name] for name in called if name in one.__globals__)


@lru_cache(maxsize=20_000)
def questions(function: FunctionType) -> tuple[Question, ...]:
    """What the code of a function itself asks of the world outside the model."""
    return tuple(_questions(function.__code__, function.__globals__))


def _questions(code: CodeType, scope: Mapping[str, Any]) -> Iterator[Question]:
    if any(_suspicious(scope.get(name, getattr(builtins, name, None))) for name in code.co_names):
        yield from _asked(code, scope)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _questions(constant, scope)


def _suspicious(value: Any) -> bool:
    """Whether a name is worth a look at how it is used."""
    if isinstance(value, ModuleType):
        return value.__name__ in _MODULES or value.__name__ in ("datetime", "uuid", "numpy")
    return value is not None and (_outside(value) != "" or getattr(value, "__module__", None) == "datetime")


def _asked(code: CodeType, scope: Mapping[str, Any]) -> Iterator[Question]:
    """Each global name, with the attributes read of it one after the other, that leads outside."""
    value, text = None, ""
    for step in dis.get_instructions(code):
        if step.opname in ("LOAD_GLOBAL", "LOAD_NAME"):
            value, text = scope.get(step.argval, getattr(builtins, step.argval, None)), step.argval
        elif step.opname in ("LOAD_ATTR", "LOAD_METHOD") and value is not None:
            value, text = getattr(value, step.argval, None), f"{text}.{step.argval}"
        else:
            value = None
        what = "" if value is None or isinstance(value, ModuleType) else _outside(value)
        if what:
            line = step.positions.lineno if step.positions else None
            yield Question(what, text, source.at_instruction(code, step.offset, line or code.co_firstlineno))
            value = None


def _outside(value: Any) -> str:
    """What a value lets a function know of the world; "" for nothing."""
    owner = getattr(value, "__self__", None)
    home = getattr(value, "__module__", None)
    if home is None and owner is not None:
        home = owner.__name__ if isinstance(owner, ModuleType) else getattr(owner, "__module__", None)
    if not isinstance(home, str):
        return ""
    name = getattr(value, "__name__", "")
    if (home, name) in _HARMLESS:
        return ""
    return _FUNCTIONS.get((home, name)) or _MODULES.get(home, "")
