"""Captures the current values of a function's free variables, to avoid Python's late binding.

Python looks a variable up each time that a function is called, so that of

    all_of(*(eventually(lambda s: s.done[i]) for i in range(3)))

every lambda would ask about the last `i`: a formula is asked long after it was made.  `kept` gives the same
function over the values that its variables have now.  Where they are gone already, because the loop that made
the function is over, or nobody can keep them, because they are variables of the module or what a list holds,
there is an error that says so.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dis import get_instructions
from enum import Enum
from functools import _lru_cache_wrapper, lru_cache, partial
from types import CellType, CodeType, FunctionType, MethodType
from typing import Any, TypeVar

from attrs import field, frozen

from checker.lang.errors import SpecError
from checker.lang.introspection import copy_function
from checker.lang.loops import last_round_of, place_of

F = TypeVar("F", bound=Callable[..., Any])

OWN_CLASS = "__class__"
"""The variable by which `super()` finds the class of a method; it always means the same."""

SEEN = "__quorate_seen__"
"""The attribute of a kept function that tells what it saw of variables that nobody can keep."""


def kept(function: F) -> F:
    """The same function over what it sees now, and so for the functions that it holds.

    Raises SpecError for one that was made in a loop that is over, and sees the last round only.
    """
    return _Keeper().keep(function)  # type: ignore[no-any-return]


def must_see_the_same(function: Any) -> None:
    """Raises SpecError if something that a kept function reads, and that nobody could keep, has changed."""
    for one in getattr(function, SEEN, ()):
        if not _same(one.value, one.now()):
            raise SpecError(
                "closure/changed",
                f"`{one.name}` was {one.value!r} when a formula was made of this function, and is {one.now()!r} now",
                why=f"Python looks `{one.name}` up each time that the function is called, so the formula would not "
                "mean what it meant there.",
                instead=f"Make the formula in a method of the model, or keep the value: lambda s, {one.name}="
                f"{one.keeping}: ...",
                at=place_of(function),
            )


@frozen(eq=False)
class _Seen:
    """What was seen of a variable; `now` is what it is, `keeping` an expression that keeps it."""

    name: str
    value: Any
    now: Callable[[], Any]
    keeping: str


@frozen
class _Keeper:
    """Keeps one function; `known` has what was kept so far by its identity, for functions may hold themselves."""

    known: dict[int, Any] = field(factory=dict)

    def keep(self, value: Any) -> Any:
        """The same value over what it sees now; itself where nothing can change."""
        if id(value) in self.known:
            return self.known[id(value)]
        if isinstance(value, FunctionType):
            return self._function(value)
        if isinstance(value, MethodType):
            function = self.keep(value.__func__)
            return value if function is value.__func__ else MethodType(function, value.__self__)
        if type(value) is partial:
            named = {name: self.keep(one) for name, one in value.keywords.items()}
            return partial(self.keep(value.func), *map(self.keep, value.args), **named)
        if isinstance(value, _lru_cache_wrapper):
            function = self.keep(value.__wrapped__)
            remembers = lru_cache(**value.cache_parameters())
            return value if function is value.__wrapped__ else remembers(function)
        return self._holding(value)

    def _holding(self, value: Any) -> Any:
        """A collection, with the functions in it kept."""
        if type(value) is dict:
            items = {key: self.keep(one) for key, one in value.items()}
            return items if any(items[key] is not one for key, one in value.items()) else value
        if type(value) not in (list, tuple):
            return value
        found = type(value)(map(self.keep, value))
        return found if any(a is not b for a, b in zip(found, value, strict=True)) else value

    def _function(self, function: FunctionType) -> FunctionType:
        names, cells = function.__code__.co_freevars, function.__closure__ or ()
        fixed = [name == OWN_CLASS or _is_empty(cell) for name, cell in zip(names, cells, strict=True)]
        seen, given = tuple(_unkept(function)), (function.__defaults__, function.__kwdefaults__)
        if all(fixed) and not seen and self.keep(given) is given:
            return function
        closure = tuple(cell if stays else CellType() for cell, stays in zip(cells, fixed, strict=True))
        found = copy_function(function, closure=closure)
        self.known[id(function)] = found
        found.__defaults__, found.__kwdefaults__ = self.keep(given)
        for name, cell, own in zip(names, cells, closure, strict=True):
            if own is not cell:
                last_round_of(function, name, cell)
                own.cell_contents = self.keep(cell.cell_contents)
        if seen:
            setattr(found, SEEN, seen)
        return found


def _is_empty(cell: CellType) -> bool:
    """Whether a variable has no value yet: a function that is defined further down, for one."""
    try:
        cell.cell_contents  # noqa: B018 - it raises
    except ValueError:
        return True
    return False


# -- what nobody can keep -------------------------------------------------------------------------


def _unkept(function: FunctionType) -> Iterator[_Seen]:
    """What a function reads of its module, if that is data, and what the collections around it hold."""
    around = function.__globals__
    for name in read_of_module(function.__code__):
        if name in around and isinstance(around[name], _DATA):
            yield _Seen(name, around[name], partial(around.get, name), name)
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        value: Any = None if _is_empty(cell) else cell.cell_contents
        if type(value) in _COLLECTIONS:
            yield _Seen(name, value.copy(), partial(_itself, value), f"{_COLLECTIONS[type(value)]}({name})")


_DATA = (int, str, float, bytes, tuple, frozenset, Enum, FunctionType, type(None))
_COLLECTIONS: dict[type[Any], str] = {list: "tuple", set: "frozenset", dict: "Map"}


@lru_cache(maxsize=1024)
def read_of_module(code: CodeType) -> tuple[str, ...]:
    """The variables of its module that a function reads, and those that are defined in it."""
    found = [str(one.argval) for one in get_instructions(code) if one.opname == "LOAD_GLOBAL"]
    found += [name for one in code.co_consts if isinstance(one, CodeType) for name in read_of_module(one)]
    return tuple(dict.fromkeys(found))


def _itself(value: Any) -> Any:
    return value


def _same(one: Any, other: Any) -> bool:
    return one is other or (type(one) is type(other) and bool(one == other))
