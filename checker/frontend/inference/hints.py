"""Types as annotations have them: what a value may be, and whether two values can be equal.

`Any` stands for an unknown type.  A check on `Any` reports no finding.  Beside Python's own types there
are four for values that an annotation never names: `Lazy`, `View`, `Uncalled` and `Named`.
"""

from __future__ import annotations

import types
from collections.abc import Iterable
from enum import Enum
from functools import lru_cache
from numbers import Number
from typing import (
    Annotated,
    Any,
    ClassVar,
    Final,
    Generic,
    Literal,
    TypeVar,
    Union,
    cast,
    get_args,
    get_origin,
)

import attrs

from checker.lang.values import Bag, Map, Sort

T = TypeVar("T")

Hint = Any
"""An annotation, evaluated."""

MOST = 50
"""So many values of a constant are looked at; what is longer may hold anything."""


class Lazy(Generic[T]):
    """What gives its items one by one, once: a generator, `reversed(...)`, `zip(...)`."""


class View(Generic[T]):
    """The values of a map, as `values()` gives them."""


class Uncalled:
    """A function or a method without its parentheses."""


class Named(Generic[T]):
    """A class, by its name."""


def options(hint: Hint) -> tuple[Hint, ...] | None:
    """The types that a value may have, each a class or a generic of one; None where that is not known."""
    try:
        return _options(hint)
    except TypeError:  # an annotation that cannot be hashed
        return None


@lru_cache(maxsize=4096)
def _options(hint: Hint) -> tuple[Hint, ...] | None:
    if hint is None:
        return (type(None),)
    origin: Any = get_origin(hint)
    if origin is Annotated or origin in (ClassVar, Final):
        return _options(get_args(hint)[0])
    if origin is Union or isinstance(hint, types.UnionType):
        parts = [options(part) for part in get_args(hint)]
        return None if None in parts else tuple(one for part in parts if part for one in part)
    if origin is Literal:
        return tuple({type(value): None for value in get_args(hint)})
    cls = origin or hint
    if not isinstance(cls, type) or cls is object or _is_abstract(cls):
        return None
    return (hint,)


def _is_abstract(cls: type[Any]) -> bool:
    """Whether a class only says what can be done with a value: `Iterable`, a protocol."""
    return cls.__module__ in ("collections.abc", "typing") or bool(getattr(cls, "_is_protocol", False))


def class_of(option: Hint) -> type[Any]:
    """The class of one option."""
    origin: Any = get_origin(option)
    return cast(type[Any], origin or option)


def made(cls: type[Any], *given: Hint) -> Hint:
    """A generic class with what its parameters stand for: `made(Map, Node, bool)` is `Map[Node, bool]`."""
    generic: Any = cls
    return generic[given]


def joined(hints: Iterable[Hint]) -> Hint:
    """What a value is that may be any of these."""
    found = list(hints)
    if not found or any(hint is Any for hint in found):
        return Any
    return Union[tuple(found)] if len(found) > 1 else found[0]  # noqa: UP007 - made at run time


def of_value(value: object, depth: int = 3) -> Hint:
    """The type of something that the source names."""
    if value is None:
        return None
    if isinstance(value, type):
        return made(Named, value)
    if isinstance(value, types.FunctionType | types.BuiltinFunctionType | types.MethodType):
        return Uncalled
    kind = type(value)
    if kind in (tuple, frozenset, set, list, Bag) and depth:
        items = list(value)  # type: ignore[call-overload]
        item = joined({of_value(one, depth - 1) for one in items}) if len(items) <= MOST else Any
        return made(tuple, item, ...) if kind is tuple else made(kind, item)
    if kind in (Map, dict) and depth:
        keys, values = list(value), list(value.values())  # type: ignore[call-overload, attr-defined]
        parts = [joined({of_value(one, depth - 1) for one in part[:MOST]}) for part in (keys, values)]
        return made(kind, *parts) if len(keys) <= MOST else kind
    return kind


def element(hint: Hint) -> Hint:
    """What a `for` over a value gives; a map gives its keys."""
    return _each(hint, lambda one: _element(one))


def _element(option: Hint) -> Hint:
    cls, given = class_of(option), get_args(option)
    if cls is tuple:
        return joined(one for one in given if one is not Ellipsis)
    if cls is str:
        return str
    if cls is range:
        return int
    if cls is Named and given and isinstance(given[0], type) and issubclass(given[0], Enum):
        return given[0]
    known = (frozenset, set, list, dict, Map, Bag, Lazy, View)
    return given[0] if given and cls in known else Any


def _each(hint: Hint, change: Any) -> Hint:
    """What comes of each option."""
    found = options(hint)
    return Any if found is None else joined(change(one) for one in found)


def item(hint: Hint, place: int | None) -> Hint:
    """What `value[place]` gives; None for a place that is not known."""

    def one(option: Hint) -> Hint:
        cls, given = class_of(option), get_args(option)
        if cls in (Map, dict):
            return given[1] if len(given) == 2 else Any
        if cls is Bag:
            return int
        if cls is tuple and given and given[-1] is not Ellipsis and place is not None:
            return given[place] if -len(given) <= place < len(given) else Any
        return _element(option) if cls in (tuple, list, str) else Any

    return _each(hint, one)


# -- equality -------------------------------------------------------------------------------------

_SETS = (frozenset, set)


def may_be_equal(left: Hint, right: Hint) -> bool:
    """Whether some value of one type can equal some value of the other; True where that is not known."""
    first, second = options(left), options(right)
    if first is None or second is None:
        return True
    return any(_may_be_equal(a, b) for a in first for b in second)


def _may_be_equal(left: Hint, right: Hint) -> bool:
    a, b = class_of(left), class_of(right)
    if View in (a, b) or Lazy in (a, b):
        return False  # equal only where they are one object
    if Named in (a, b) or Uncalled in (a, b):
        return a is b
    if _is_number(a) and _is_number(b):
        return True
    if a in _SETS and b in _SETS:
        return True  # both may be empty
    if a is tuple and b is tuple:
        return _tuples(get_args(left), get_args(right))
    if issubclass(a, b) or issubclass(b, a):
        return True
    return _compares_in_its_own_way(a) or _compares_in_its_own_way(b)


def _tuples(left: tuple[Hint, ...], right: tuple[Hint, ...]) -> bool:
    if not left or not right or Ellipsis in (left[-1], right[-1]):
        return True  # both may be empty
    return len(left) == len(right) and all(map(may_be_equal, left, right))


def _is_number(cls: type[Any]) -> bool:
    return issubclass(cls, Number)


_PLAIN = {
    bool,
    int,
    float,
    complex,
    str,
    bytes,
    type(None),
    tuple,
    list,
    dict,
    set,
    frozenset,
    range,
    Map,
    Bag,
}
"""Classes of which it is known what their values are equal to."""


def _compares_in_its_own_way(cls: type[Any]) -> bool:
    """Whether a class says itself what its values are equal to, beyond what attrs makes of fields."""
    if cls in _PLAIN or issubclass(cls, Sort):
        return False
    for owner in cls.__mro__:
        found = vars(owner).get("__eq__")
        if found is not None:
            code = getattr(found, "__code__", None)
            made = code is not None and code.co_filename.startswith("<attrs generated")
            return not made and owner is not object and owner not in _PLAIN
    return False


# -- truth ----------------------------------------------------------------------------------------


def always_true(hint: Hint) -> bool:
    """Whether Python takes every value of a type for true."""
    found = options(hint)
    return found is not None and bool(found) and all(map(_always_true, found))


def _always_true(option: Hint) -> bool:
    cls, given = class_of(option), get_args(option)
    if cls in (Lazy, Uncalled, Named):
        return True
    if cls is tuple:
        return bool(given) and given[-1] is not Ellipsis
    if not (issubclass(cls, Enum | Sort) or attrs.has(cls)):
        return False
    own = (owner for owner in cls.__mro__ if owner is not object)
    return not any(name in vars(owner) for owner in own for name in ("__bool__", "__len__"))
