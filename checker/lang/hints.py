"""Reading annotations: strings evaluated, type parameters of generic classes filled in.

What an annotation means is in `checker.lang.resolve`.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache, partial
from types import SimpleNamespace, UnionType
from typing import (
    Annotated,
    Any,
    ClassVar,
    ForwardRef,
    Generic,
    Never,
    TypeVar,
    Union,
    cast,
    get_args,
    get_origin,
    get_type_hints,
)

import attrs
from attrs import frozen

from checker.lang import source
from checker.lang.bounds import Kept, SizeOf
from checker.lang.errors import Location, SpecError
from checker.lang.type_parameters import default_of
from checker.lang.values import Sort

Given = Mapping[Any, Any]
"""What type parameters stand for, and types that have been extended."""


Function = TypeVar("Function", bound=Callable[..., Any])


def remembered(function: Function) -> Function:
    """The same function, which remembers its answers; all callers share them."""
    return cast(Function, lru_cache(maxsize=8192)(function))


@frozen
class Place:
    """What an annotation belongs to ("field `log` of `Server`"), and where it stands."""

    what: str
    where: Callable[[], Location | None]


def field_hints(cls: type[Any]) -> dict[str, Any]:
    """The annotations of the fields of a class and its bases, strings evaluated; bases first."""
    found: dict[str, Any] = {}
    for owner in reversed(cls.__mro__):
        module = sys.modules.get(owner.__module__)
        names = {**vars(module)} if module else {}
        for name, hint in vars(owner).get("__annotations__", {}).items():
            place = Place(f"field `{name}` of `{owner.__name__}`", partial(source.at_field, owner, name))
            value = _evaluate(hint, names, {**vars(owner)}, place)
            if ClassVar not in (value, get_origin(value)):
                found[name] = value
    return found


@lru_cache(maxsize=8192)
def function_hints(function: Callable[..., Any]) -> dict[str, Any]:
    """The annotations of a function, strings evaluated; "return" is among them.

    Those of a function in a wrapper are read where it was written.
    """
    function = inspect.unwrap(function)
    closure = getattr(function, "__closure__", None) or ()
    names = getattr(getattr(function, "__code__", None), "co_freevars", ())
    enclosed = {}
    for name, cell in zip(names, closure, strict=True):
        try:
            enclosed[name] = cell.cell_contents
        except ValueError:
            continue
    found = {}
    for name, hint in function.__annotations__.items():
        what = "the result" if name == "return" else f"parameter `{name}`"

        def where(name: str = name) -> Location | None:
            return source.at_returns(function) if name == "return" else source.at_parameter(function, name)

        place = Place(f"{what} of `{function.__name__}`", where)
        found[name] = _evaluate(hint, getattr(function, "__globals__", {}), enclosed, place)
    return found


def _evaluate(hint: Any, names: Mapping[str, Any], more: Mapping[str, Any], place: Place) -> Any:
    written = hint
    try:
        while isinstance(hint, str):
            hint = eval(hint, {**names}, {**more})  # noqa: S307 - the spec's own annotation
        if _has_text(hint):
            holder = SimpleNamespace(__annotations__={"hint": hint})
            hint = get_type_hints(holder, {**names}, {**more}, include_extras=True)["hint"]
        return hint
    except Exception as error:
        raise SpecError(
            "type/unknown-name",
            f"the type of {place.what} cannot be read: `{written}`",
            why=f"evaluating it failed: {type(error).__name__}: {error}",
            instead="Import or define every name that the annotation uses at the top level of the file.",
            at=place.where(),
        ) from error


def _has_text(hint: Any) -> bool:
    """Whether a part of an annotation is still text, as in Optional["State"]."""
    return isinstance(hint, ForwardRef) or any(map(_has_text, get_args(hint)))


_durable: dict[Any, dict[str, bool]] = {}


# -- what type parameters stand for ------------------------------------------------------------------


@remembered
def type_arguments(cls: type[Any], generic: type[Any]) -> dict[Any, Any]:
    """What a class gives for the type parameters of one of its generic bases, or of itself."""
    own = {parameter: default_of(parameter) for parameter in getattr(cls, "__parameters__", ())}
    return {
        parameter: substitute(argument, own)
        for parameter, argument in type_arguments_in(cls, generic).items()
    }


@remembered
def type_arguments_in(cls: type[Any], generic: type[Any]) -> dict[Any, Any]:
    """The same, in terms of the type parameters that the class has itself.

    Where its bases give different types, the one that extends the others counts.
    """
    if cls is generic:
        return {parameter: parameter for parameter in getattr(cls, "__parameters__", ())}
    own = getattr(cls, "__parameters__", ())
    found: dict[Any, Any] = {}
    for origin, given in given_to_bases(cls):
        if issubclass(origin, generic):
            for parameter, argument in type_arguments_in(origin, generic).items():
                new = substitute(argument, given)
                old = found.setdefault(parameter, new)
                nothing = isinstance(old, TypeVar) and old not in own
                if nothing or (extends(new, old) and not extends(old, new)):
                    found[parameter] = new
    return found


def given_to_bases(cls: type[Any]) -> Iterator[tuple[type[Any], dict[Any, Any]]]:
    """The bases of a class, with what it gives for the type parameters of each."""
    for base in vars(cls).get("__orig_bases__", cls.__bases__):
        origin = get_origin(base) or base
        if isinstance(origin, type) and origin is not Generic:
            parameters = getattr(origin, "__parameters__", ())
            yield origin, dict(zip(parameters, get_args(base) or map(default_of, parameters), strict=False))


def given_parameters(cls: type[Any]) -> dict[Any, Any]:
    """What a class gives for the type parameters of all its generic bases, those of derived ones first."""
    found: dict[Any, Any] = {}
    for owner in cls.__mro__:
        for parameter, argument in type_arguments(cls, owner).items():
            if argument is not parameter:
                found.setdefault(parameter, argument)
    return found


def members(hint: Any) -> tuple[Any, ...]:
    """The members of a union; of any other type itself, and none of Never."""
    if hint is Never:
        return ()
    return get_args(hint) if get_origin(hint) in (Union, UnionType) else (hint,)


def substitute(hint: Any, given: Given) -> Any:
    """An annotation with other types for its type parameters, and for whatever else is given."""
    if not given or isinstance(hint, list):
        return hint
    if hint in given:
        return given[hint]
    parts = get_args(hint)
    if get_origin(hint) is Annotated:
        inner = substitute(hint.__origin__, given)
        return hint if inner is hint.__origin__ else Annotated[(inner, *hint.__metadata__)]
    if get_origin(hint) in (Union, UnionType):
        return _union(hint, given)
    new = tuple(substitute(part, given) for part in parts)
    if all(one is other for one, other in zip(new, parts, strict=True)):
        return hint
    return hint.copy_with(new) if hasattr(hint, "copy_with") else get_origin(hint)[new]


def _union(hint: Any, given: Given) -> Any:
    """A union, of which some members may be a union that is replaced as a whole."""
    found = dict.fromkeys(get_args(hint))
    for old, new in given.items():
        whole = members(old)
        if len(whole) > 1 and found.keys() >= set(whole):
            found.update(dict.fromkeys(members(new)))
    flat = dict.fromkeys(one for part in found for one in members(substitute(part, given)))
    if tuple(flat) == get_args(hint):
        return hint
    return Union[tuple(flat)] if flat else Never  # noqa: UP007 - a computed type


def extends(new: Any, old: Any) -> bool:
    """Whether what is done with values of one type can be done with those of another.

    A union has more members, a record derives from the record.
    """
    if new == old or isinstance(new, TypeVar):
        return True
    if isinstance(old, TypeVar):
        return False
    if set(members(old)) <= set(members(new)):
        return True
    if isinstance(old, type) and isinstance(new, type) and not get_args(old) and not get_args(new):
        return attrs.has(old) and issubclass(new, old)
    if get_origin(new) is None or get_origin(new) is not get_origin(old) or len(members(new)) > 1:
        return False
    pairs = zip(get_args(new), get_args(old), strict=False)
    return len(get_args(new)) == len(get_args(old)) and all(extends(one, other) for one, other in pairs)


# -- what marks say ---------------------------------------------------------------------------------


def durability(cls: type[Any]) -> dict[str, bool]:
    """Which fields of a node's state survive a crash; fields marked neither way are left out."""
    if cls in _durable:
        return _durable[cls]
    found = {
        name: mark.durable
        for name, hint in field_hints(cls).items()
        for mark in getattr(hint, "__metadata__", ())
        if isinstance(mark, Kept)
    }
    _durable[cls] = found
    return found


def sort_sizes(cls: type[Any], constants: Mapping[str, Any]) -> dict[type[Sort], int]:
    """How many members each sort has, from the constants marked `Size[...]`."""
    sizes = {}
    for name, hint in field_hints(cls).items():
        for mark in getattr(hint, "__metadata__", ()):
            if isinstance(mark, SizeOf):
                if isinstance(mark.sort, type) and not issubclass(mark.sort, Sort):
                    raise SpecError(
                        "sort/not-a-sort",
                        f"`{name}` of `{cls.__name__}` is the size of `{mark.sort.__name__}`, which is no sort",
                        why="Only sorts have as many members as a constant says; an Enum has those that it lists.",
                        instead=f"Derive `{mark.sort.__name__}` from Sort, or leave the constant out.",
                        at=source.at_field(cls, name),
                    )
                if mark.sort in sizes:
                    raise SpecError(
                        "sort/two-sizes",
                        f"`{name}` of `{cls.__name__}` is a second size of the sort `{mark.sort.__name__}`",
                        why="A sort has one number of members.",
                        instead="Keep one of the two constants.",
                        at=source.at_field(cls, name),
                    )
                sizes[mark.sort] = constants[name]
    return sizes
