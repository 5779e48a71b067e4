"""Whether a call of a spec that lasts long can end at all.

A function of a spec depends on its arguments alone.  So the call is made once more, and followed: where a loop
begins another round with the same values in all variables, it will do so for ever.  A loop whose values go on
changing may end one day; nothing is said of that.
"""

from __future__ import annotations

import ast
import dis
import inspect
import linecache
import sys
import threading
import time
from collections.abc import Hashable
from enum import Enum
from functools import cache, partial
from types import BuiltinFunctionType, CellType, CodeType, FrameType, FunctionType, MethodType, ModuleType
from typing import Any
from weakref import WeakSet

import attrs
from attrs import define, frozen

from checker.lang.errors import Location
from checker.lang.model import Model
from checker.lang.values import Bag, Map, Sort

TRYING_S = 1.0
"""So long a call is followed."""

ROUNDS = "line" if sys.version_info >= (3, 12) else "opcode"
"""Which events show that a loop begins another round: 3.11 has none of lines for a loop on one line."""

_GENERATES = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
_PLAIN = (
    type(None), bool, int, float, str, bytes, range, Enum, Sort, Model, type, ModuleType, type(cache(len)),
)  # fmt: skip
"""What is equal only to what behaves alike, whatever is done with it."""


@frozen
class Round:
    """A line that comes again and again, and the frame with the values that it has each time."""

    at: Location
    frame: FrameType


class _Told(BaseException):
    """Ends a call that is followed.  A spec must not catch this: Python stops tracing, and the thread would run for ever."""


class _Unclear(Exception):
    """A variable holds something that changes without becoming another value."""


_CALLBACKS: WeakSet[CodeType] = WeakSet()


def never_repeat(callback: object) -> None:
    """Note that a function is a caller's callback.  It lies in a user's file as a spec does, but it may have effects."""
    while isinstance(callback, partial):
        callback = callback.func
    if isinstance(code := getattr(callback, "__code__", None), CodeType):
        _CALLBACKS.add(code)


def following(call: FrameType) -> Follower | None:
    """A follower that traces a call for a second, in its own thread; None if the call cannot be repeated."""
    made = _again(call)
    if made is None or _catches_everything(call.f_code.co_filename):
        return None
    follower = Follower(call, time.monotonic() + TRYING_S)
    follower.thread = threading.Thread(
        target=follower.follow, args=made, name="quorate-follower", daemon=True
    )
    follower.thread.start()
    return follower


def _again(call: FrameType) -> tuple[FunctionType, list[Any], dict[str, Any]] | None:
    """The function of a call and its arguments; None where they are not known any more."""
    code, there = call.f_code, call.f_locals
    own = code.co_argcount + code.co_kwonlyargcount
    various = code.co_flags & (inspect.CO_VARARGS | inspect.CO_VARKEYWORDS)
    generates = code.co_flags & _GENERATES
    names = code.co_varnames[:own]
    if various or generates or not code.co_flags & inspect.CO_OPTIMIZED or code.co_name.startswith("__"):
        return None
    if any(name not in there for name in (*names, *code.co_freevars)) or set(names) & _bound_in(code):
        return None
    if code in _CALLBACKS or not all(isinstance(there[name], Hashable) for name in names):
        return None  # a function of a spec gets only values, which a second call cannot change
    closure = tuple(CellType(there[name]) for name in code.co_freevars)
    function = FunctionType(code, call.f_globals, code.co_name, None, closure)
    first = code.co_argcount
    return function, [there[name] for name in names[:first]], {name: there[name] for name in names[first:]}


def _bound_in(code: CodeType) -> set[str]:
    """The local names that a function binds again."""
    found: set[str] = set()
    for one in dis.get_instructions(code):
        if one.opname.startswith(("STORE_FAST", "STORE_DEREF", "DELETE_FAST", "DELETE_DEREF")):
            found.update(one.argval if isinstance(one.argval, tuple) else (one.argval,))
    return found


@define
class _Seen:
    """What a call looked like at one moment; that is kept for twice as many rounds each time."""

    moment: Any = None
    age: int = 0
    most: int = 1


@define
class Follower:
    """Follows one call, and those that it makes; `found` is the loop in which it stays for ever."""

    call: FrameType
    until: float
    found: Round | None = None
    thread: threading.Thread | None = None

    @property
    def is_worth_waiting(self) -> bool:
        """Whether something is found, or may be."""
        if self.found is not None:
            return True
        return self.thread is not None and self.thread.is_alive() and time.monotonic() < self.until + 0.5

    def end(self) -> None:
        """Follow no further."""
        self.until = 0.0

    def follow(self, function: FunctionType, arguments: list[Any], named: dict[str, Any]) -> None:
        """Make a call, and see whether it comes back to where it was."""
        sys.settrace(self._called)
        try:
            function(*arguments, **named)
        except BaseException:  # noqa: S110 - whatever it raises, it ends
            pass
        finally:
            sys.settrace(None)

    def _called(self, frame: FrameType, _: str, __: Any) -> Any:
        advancing = _advancing(frame.f_code.co_filename)
        seen = _Seen()
        before = -1
        generates = bool(frame.f_code.co_flags & _GENERATES)  # the consumer of its values may go on
        frame.f_trace_opcodes = ROUNDS == "opcode"

        def step(frame: FrameType, event: str, _: Any) -> Any:
            nonlocal before
            if time.monotonic() >= self.until:
                raise _Told
            if event == ROUNDS and not generates:
                if frame.f_lasti <= before:
                    self._look(frame, seen, advancing)
                before = frame.f_lasti
            return step

        return step

    def _look(self, frame: FrameType, seen: _Seen, advancing: frozenset[int]) -> None:
        """Compare the beginning of a round with one before."""
        if frame.f_lineno in advancing:  # what a `for` has left is in no variable
            seen.moment, seen.age = None, 0
            return
        try:
            there = {name: frame.f_globals.get(name) for name in frame.f_code.co_names}
            moment = (frame.f_lasti, _value(dict(frame.f_locals)), _value(there))
        except _Unclear:
            return
        if moment == seen.moment:
            self.found = Round(_at_line(frame.f_code.co_filename, frame.f_lineno), frame)
            raise _Told
        seen.age += 1
        if seen.moment is None or seen.age >= seen.most:
            seen.moment, seen.age, seen.most = moment, 0, 2 * seen.most


def _at_line(file: str, line: int) -> Location:
    text = linecache.getline(file, line).rstrip()
    return Location(file, line, len(text) - len(text.lstrip()) + 1, len(text) + 1)


@cache
def _tree(file: str) -> ast.Module:
    try:
        return ast.parse("".join(linecache.getlines(file)))
    except SyntaxError:
        return ast.Module([], [])


@cache
def _catches_everything(file: str) -> bool:
    """Whether something in a file would not let go of a call that is followed."""
    return any(
        (isinstance(node, ast.ExceptHandler) and node.type is None)
        or (isinstance(node, ast.Name) and node.id == "BaseException")  # also in `suppress`
        or (isinstance(node, ast.Attribute) and node.attr == "BaseException")
        for node in ast.walk(_tree(file))
    )


@cache
def _advancing(file: str) -> frozenset[int]:
    """The lines of a file where an iterator goes on."""
    tree = _tree(file)
    found: set[int] = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.For):
            found.update(range(node.lineno, max(node.lineno + 1, node.body[0].lineno)))
        elif isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
            found.update(range(node.lineno, (node.end_lineno or node.lineno) + 1))
    return frozenset(found)


def _value(value: Any) -> Any:
    """Something that is equal for equal values alone; raises _Unclear for what may change in itself."""
    kind = type(value)
    if isinstance(value, _PLAIN):
        return kind, value
    if isinstance(value, FunctionType):
        return kind, value, _value(value.__defaults__), tuple(map(_held, value.__closure__ or ()))
    if isinstance(value, MethodType | BuiltinFunctionType):
        return kind, value.__name__, _value(value.__self__)
    if kind in (tuple, list):
        return kind, tuple(map(_value, value))
    if kind in (frozenset, set):
        return kind, frozenset(map(_value, value))
    if kind in (dict, Map, Bag):
        return kind, tuple((_value(key), _value(item)) for key, item in value.items())
    if attrs.has(kind):
        return kind, tuple(_value(getattr(value, each.name)) for each in attrs.fields(kind))
    raise _Unclear


def _held(cell: CellType) -> Any:
    """The value of a variable that a function sees; one of those that see others is not followed further."""
    try:
        value = cell.cell_contents
    except ValueError:
        raise _Unclear from None
    if isinstance(value, FunctionType) and value.__closure__:
        raise _Unclear
    return _value(value)
