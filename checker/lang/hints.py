"""Evaluates annotations: strings and `type` aliases are replaced, type parameters of generic classes filled in.

What an annotation means is in `checker.lang.resolve`.
"""

from __future__ import annotations

import inspect
import sys
import typing
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from itertools import zip_longest
from types import NoneType, UnionType
from typing import (
    Annotated,
    Any,
    ClassVar,
    ForwardRef,
    Generic,
    Literal,
    Never,
    TypeVar,
    Union,
    cast,
    get_args,
    get_origin,
)

import attrs
import typing_extensions
from attrs import frozen

from checker.lang import source
from checker.lang.bounds import Kept, SizeOf
from checker.lang.errors import Location, SpecError
from checker.lang.introspection import (
    default_of,
    enclosing_scopes,
    evaluate_forward_references,
    own_annotations,
    type_parameters_in_scope,
)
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
    """The evaluated annotations of the fields of a class and its bases; bases first."""
    found: dict[str, Any] = {}
    for owner in reversed(cls.__mro__):
        declared = own_annotations(owner)
        names = {**_module_names(owner), **_class_names(owner)} if declared else {}
        for name, hint in declared.items():
            place = Place(f"field `{name}` of `{owner.__name__}`", partial(source.at_field, owner, name))
            value = evaluate_hint(hint, place, names)
            if ClassVar not in (value, get_origin(value)):
                found[name] = value
    return found


@lru_cache(maxsize=8192)
def function_hints(function: Callable[..., Any]) -> dict[str, Any]:
    """The evaluated annotations of a function; "return" is among them.

    Those of a function in a wrapper are read where it was written.
    """
    return {name: evaluate() for name, evaluate in _evaluators(inspect.unwrap(function))}


@lru_cache(maxsize=8192)
def readable_hints(function: Callable[..., Any]) -> dict[str, Any]:
    """Like `function_hints`, for helpers, which need no types: annotations that cannot be evaluated are left out."""
    found = {}
    for name, evaluate in _evaluators(inspect.unwrap(function)):
        with suppress(SpecError):
            found[name] = evaluate()
    return found


def _evaluators(function: Callable[..., Any]) -> Iterator[tuple[str, Callable[[], Any]]]:
    """For each annotation of a function, a call that evaluates it or raises SpecError."""
    names = dict(getattr(function, "__globals__", {}))
    for scope in enclosing_scopes(function)[-1:]:
        names.update(_class_names(scope) if isinstance(scope, type) else {})
    names.update(type_parameters_in_scope(function))
    free = getattr(getattr(function, "__code__", None), "co_freevars", ())
    for name, cell in zip(free, getattr(function, "__closure__", None) or (), strict=True):
        try:
            names[name] = cell.cell_contents
        except ValueError:
            continue
    for name, hint in own_annotations(function).items():
        what = "the result" if name == "return" else f"parameter `{name}`"

        def where(name: str = name) -> Location | None:
            return source.at_returns(function) if name == "return" else source.at_parameter(function, name)

        yield name, partial(evaluate_hint, hint, Place(f"{what} of `{function.__name__}`", where), names)


def _module_names(owner: Any) -> Mapping[str, Any]:
    return getattr(sys.modules.get(owner.__module__), "__dict__", {})


def _class_names(cls: type[Any]) -> dict[str, Any]:
    """The names that a class adds for its annotations.  Methods and fields do not hide a type of the same name."""
    values = {name: value for name, value in vars(cls).items() if not hasattr(type(value), "__get__")}
    return {**type_parameters_in_scope(cls), **values}


def evaluate_hint(hint: Any, place: Place, names: Mapping[str, Any] | None = None) -> Any:
    """The type that an annotation denotes, without strings and `type` aliases.  Strings may use `names`."""
    try:
        return _evaluate(hint, names or {}, ())
    except Exception as error:
        if isinstance(error, _RecursiveAlias):
            raise SpecError(
                "type/recursive",
                f"the type of {place.what} uses the alias `{error}`, which contains itself",
                why="Its values would have no bounded size.",
                instead="Flatten it: a sequence with a maximal length, or a Map from identities.",
                at=place.where(),
            ) from None
        raise SpecError(
            "type/unknown-name",
            f"the type of {place.what} cannot be read: `{hint}`",
            why=f"evaluating it failed: {type(error).__name__}: {error}",
            instead="Import or define every name that the annotation uses at the top level of the file, "
            "and not under `if TYPE_CHECKING:`.",
            at=place.where(),
        ) from error


def _evaluate(hint: Any, names: Mapping[str, Any], expanding: tuple[Any, ...]) -> Any:
    """`expanding` are the aliases whose definitions contain this annotation."""
    while isinstance(hint, str):
        hint = eval(hint, {**names})  # noqa: S307 - the spec's own annotation
    if _has_text(hint):
        hint = evaluate_forward_references(hint, names)
    return substitute(hint, {alias: _expand(alias, names, expanding) for alias in _aliases_in(hint)})


def _arguments(hint: Any) -> tuple[Any, ...]:
    """The arguments of a generic type that are types themselves."""
    if get_origin(hint) is Annotated:
        return hint.__origin__, *(mark.sort for mark in hint.__metadata__ if isinstance(mark, SizeOf))
    return () if get_origin(hint) is Literal else get_args(hint)


def _has_text(hint: Any) -> bool:
    """Whether a part of an annotation is still text, as in Optional["State"] or frozenset["Node"]."""
    return isinstance(hint, ForwardRef | str) or any(map(_has_text, _arguments(hint)))


# -- `type` aliases (PEP 695) ------------------------------------------------------------------------

_ALIAS_TYPES = (
    typing_extensions.TypeAliasType,
    getattr(typing, "TypeAliasType", typing_extensions.TypeAliasType),
)


class _RecursiveAlias(Exception):
    """An alias refers to itself.  The message is its name."""


def is_alias(hint: Any) -> bool:
    """Whether a value was defined by a `type` statement, or is such an alias with type arguments."""
    return isinstance(get_origin(hint) or hint, _ALIAS_TYPES)


def _aliases_in(hint: Any) -> list[Any]:
    """The outermost aliases in an annotation."""
    return [hint] if is_alias(hint) else [alias for part in _arguments(hint) for alias in _aliases_in(part)]


def _expand(hint: Any, names: Mapping[str, Any], expanding: tuple[Any, ...]) -> Any:
    """The value of an alias, with its type arguments filled in."""
    alias = get_origin(hint) or hint
    if alias in expanding:
        raise _RecursiveAlias(alias.__name__)
    parameters, arguments = alias.__type_params__, get_args(hint)
    required = sum(default_of(parameter) is parameter for parameter in parameters)
    if arguments and not required <= len(arguments) <= len(parameters):
        raise TypeError(
            f"`{alias.__name__}` is given {len(arguments)} type arguments, and takes {len(parameters)}"
        )
    own_names = {**_module_names(alias), **type_parameters_in_scope(alias)}
    given = bind_parameters(
        parameters,
        [_evaluate(argument, names, expanding) for argument in arguments],
        lambda default: _evaluate(default, own_names, (*expanding, alias)),
    )
    value = _evaluate(alias.__value__, own_names, (*expanding, alias))
    return NoneType if value is None else substitute(value, given)


_durable: dict[Any, dict[str, bool]] = {}


# -- what type parameters stand for ------------------------------------------------------------------


def bind_parameters(
    parameters: Sequence[Any], arguments: Sequence[Any], evaluate: Callable[[Any], Any]
) -> dict[Any, Any]:
    """Pair type parameters with arguments.  The remaining ones get their defaults, which may name earlier ones."""
    given: dict[Any, Any] = {}
    for parameter, argument in zip_longest(parameters, arguments[: len(parameters)], fillvalue=_OMITTED):
        default = default_of(parameter)
        if (
            argument is _OMITTED or argument is default
        ):  # `typing` fills in a default without substituting in it
            argument = substitute(evaluate(default), given)
        given[parameter] = argument
    return given


_OMITTED = object()


def own_arguments(hint: Any) -> dict[Any, Any]:
    """What the type parameters of a class stand for in `Box[bool]`, or in `Box` alone."""
    cls = get_origin(hint) or hint
    place = Place(f"a type parameter of `{cls.__name__}`", partial(source.at_class, cls))
    evaluate = partial(evaluate_hint, place=place, names=_module_names(cls))
    return bind_parameters(getattr(cls, "__parameters__", ()), get_args(hint), evaluate)


def type_arguments_of(hint: Any, generic: type[Any]) -> dict[Any, Any]:
    """What a class, with or without type arguments, gives for the type parameters of a base or of itself."""
    own = own_arguments(hint)
    inherited = type_arguments_in(get_origin(hint) or hint, generic)
    return {parameter: substitute(argument, own) for parameter, argument in inherited.items()}


def field_hints_of(record: Any) -> dict[str, Any]:
    """The types of the fields of a class, with or without type arguments, in which those are filled in."""
    cls = get_origin(record) or record
    owners = {name: owner for owner in reversed(cls.__mro__) for name in own_annotations(owner)}
    return {
        name: substitute(hint, type_arguments_of(record, owners[name]))
        for name, hint in field_hints(cls).items()
    }


@remembered
def type_arguments(cls: type[Any], generic: type[Any]) -> dict[Any, Any]:
    """What a class gives for the type parameters of one of its generic bases, or of itself."""
    return type_arguments_of(cls, generic)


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
            place = Place(f"the base `{origin.__name__}` of `{cls.__name__}`", partial(source.at_class, cls))
            names = {**_module_names(cls), **type_parameters_in_scope(cls)} if _has_text(base) else None
            yield origin, own_arguments(evaluate_hint(base, place, names))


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
        marks = tuple(
            SizeOf(substitute(mark.sort, given)) if isinstance(mark, SizeOf) else mark
            for mark in hint.__metadata__
        )
        return hint if inner is hint.__origin__ and marks == hint.__metadata__ else Annotated[(inner, *marks)]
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
