"""`frozen` and `evolve` of attrs, as the specs use them; type checkers see attrs' own.

`frozen` also remembers a record's hash, which a search asks for again and again, and gives an inherited
field the value that a derived class sets without repeating its type.  `evolve` is attrs' with a message
that names the nearest field.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Generic, TypeVar, cast

import attrs

from checker.lang import source
from checker.lang.errors import SpecError, nearest
from checker.lang.introspection import own_annotations, signature


def _with_new_defaults(cls: type[Any], fields: Iterable[Any]) -> list[Any]:
    """The fields of a class, where `limit = 5` is another default of the inherited `limit`; attrs would ignore it.

    What is inherited with a default stands after fields without one.
    """
    kept: list[Any] = []
    moved: list[Any] = []
    for field in fields:
        value = _set_anew(cls, field.name) if field.inherited else attrs.NOTHING
        if value is attrs.NOTHING:
            kept.append(field)
            continue
        if hasattr(value, "__get__"):
            raise _computed(cls, field.name, value)
        place = moved if field.default is attrs.NOTHING else kept  # a default stands after fields without one
        place.append(field.evolve(default=value, inherited=False))
    late = _before_others([*kept, *moved])
    return [one for one in (*kept, *moved) if one not in late] + late


def _before_others(fields: list[Any]) -> list[Any]:
    """Inherited fields with a default that stand before a field without one."""
    last = max((place for place, one in enumerate(fields) if one.default is attrs.NOTHING), default=0)
    return [one for one in fields[:last] if one.inherited and one.default is not attrs.NOTHING]


def _set_anew(cls: type[Any], name: str) -> Any:
    """What a class, or one between it and the owner of a field, sets the field to without a type."""
    for owner in cls.__mro__:
        if any(one.name == name and not one.inherited for one in vars(owner).get("__attrs_attrs__", ())):
            break
        if name in vars(owner):
            return vars(owner)[name]
    return attrs.NOTHING


def _computed(cls: type[Any], name: str, value: Any) -> SpecError:
    function = getattr(value, "fget", None) or getattr(value, "__func__", value)
    return SpecError(
        "type/field-and-method",
        f"`{name}` of `{cls.__name__}` is a method, and a field of the class that it derives from",
        why="A field is a value that is given when the record or model is made, so the method would never run.",
        instead=f"Give the method another name, or write {name} = ... with a value.",
        at=source.at_function(function) or source.at_class(cls),
    )


class FieldOfClass:
    """What a class has under the name of a field that its instances keep in their `__dict__`."""

    __slots__ = ("__name__", "__objclass__")

    def __init__(self, owner: type[Any], name: str) -> None:
        self.__objclass__ = owner
        self.__name__ = name

    def __get__(self, instance: Any, owner: type[Any] | None = None) -> FieldOfClass:
        if instance is None:
            return self
        raise AttributeError(f"{type(instance).__name__!r} object has no attribute {self.__name__!r}")


def frozen(maybe_cls: type[Any] | None = None, **options: Any) -> Any:
    """Make a class of a record, a model or a node protocol, whose fields are those that it declares."""
    if maybe_cls is None:
        return partial(frozen, **options)
    open_ = not options.get("slots", not _extends(maybe_cls))
    return _open(maybe_cls, options) if open_ else _made(maybe_cls, options)


frozen.__signature__ = signature(attrs.frozen)  # type: ignore[attr-defined]  # it takes the same options


def _extends(cls: type[Any]) -> bool:
    """Whether a class adds to another.  Python combines two of those only if neither has slots of its own."""
    return any(base not in (object, Generic) for base in cls.__bases__)


def _made(cls: type[Any], options: dict[str, Any]) -> type[Any]:
    made: type[Any] = attrs.frozen(
        cls, **{"cache_hash": True, "field_transformer": _with_new_defaults, **options}
    )
    return made


def _open(cls: type[Any], options: dict[str, Any]) -> type[Any]:
    """A class without slots that is otherwise as one with slots."""
    made = _made(cls, {"getstate_setstate": True, **options, "slots": False})
    own = [field.name for field in attrs.fields(made) if not field.inherited]
    for name in (
        *own,
        "_attrs_cached_hash",
    ):  # else a default would be left, or a slot of a base that has it too
        setattr(made, name, FieldOfClass(made, name))
    return made


Wider = TypeVar("Wider")

_evolvers: dict[type[Any], Callable[..., Any]] = {}


def evolve(record: Any, /, **changes: Any) -> Any:
    """The record with other values in some of its fields; TypeError for an unknown field."""
    cls = type(record)
    try:
        evolver = _evolvers[cls]
    except KeyError:
        evolver = _evolvers[cls] = _evolver(cls)
    try:
        return evolver(record, **changes)
    except TypeError:
        names = [attribute.alias or attribute.name for attribute in attrs.fields(cls)]
        for name in changes:
            if name not in names:
                untyped = f"write {name}: ... in the class, with its type" if hasattr(cls, name) else ""
                known = untyped or nearest(name, names)
                raise TypeError(f"`{cls.__name__}` has no field `{name}`: {known}") from None
        raise


def extend(record: Any, cls: type[Wider], /, **added: Any) -> Wider:
    """A record of a class that has all fields of this one and more, with values for those; others have their defaults.

    If the record has fields that the class has not, as where two extensions are combined, the result has them as well:
    it is of a class that derives from both.
    """
    wider = combined(type(record), cls)
    values = {a.alias or a.name: getattr(record, a.name) for a in attrs.fields(type(record))}
    return cast(Wider, wider(**{**values, **added}))


_combined: dict[tuple[type[Any], type[Any]], type[Any]] = {}


def combined(one: type[Any], other: type[Any]) -> type[Any]:
    """The larger of two record classes; a class that derives from both where neither has all fields of the other."""
    if issubclass(one, other):
        return one
    if {field.name for field in attrs.fields(one)} <= {field.name for field in attrs.fields(other)}:
        return other
    if (one, other) not in _combined:
        made = type(f"{other.__name__}_{one.__name__}", (other, one), {"__module__": other.__module__})
        _combined[one, other] = frozen(made)
    return _combined[one, other]


def _evolver(cls: type[Any]) -> Callable[..., Any]:
    """The function that `evolve` would be for this class alone; searches call it at every step."""
    fields = [(a.name, a.alias or a.name) for a in attrs.fields(cls)]
    parameters = "".join(f", {given}=__same__" for _, given in fields)
    in_order = _takes_in_order(
        cls, [given for _, given in fields]
    )  # a call with keywords takes a third longer
    values = ", ".join(
        f"{'' if in_order else f'{given}='}__record__.{name} if {given} is __same__ else {given}"
        for name, given in fields
    )
    scope: dict[str, Any] = {"__cls__": cls, "__same__": object()}
    code = f"def evolver(__record__, /{parameters}): return __cls__({values})"
    exec(code, scope)  # noqa: S102 - names of fields
    return cast(Callable[..., Any], scope["evolver"])


def _takes_in_order(cls: type[Any], names: list[str]) -> bool:
    """Whether a class is made of these arguments, in this order, without keywords."""
    code = getattr(cls.__init__, "__code__", None)
    return code is not None and [*code.co_varnames[1 : code.co_argcount]] == names


def is_frozen(cls: type[Any]) -> bool:
    """Whether attrs made this very class frozen, and all that it and its bases declare is a field."""
    return getattr(cls.__setattr__, "__name__", "") == "_frozen_setattrs" and undecorated(cls) is None


def undecorated(cls: type[Any]) -> type[Any] | None:
    """The class, of one and its bases, that declares or sets fields and lacks the decorator which would make them so."""
    fields = {one.name for one in getattr(cls, "__attrs_attrs__", ())}
    if "__attrs_attrs__" not in vars(cls):
        inherited = {one.name for base in cls.__mro__ for one in vars(base).get("__attrs_attrs__", ())}
        if own_annotations(cls) or inherited != fields or not fields.isdisjoint(vars(cls)):
            return cls
    for owner in cls.__mro__:
        declared = own_annotations(owner)
        if any(name not in fields and "ClassVar" not in str(hint) for name, hint in declared.items()):
            return owner
    return None


def must_be_frozen(cls: type[Any]) -> None:
    """Raise SpecError for a model whose constants are not all fields of a frozen class."""
    if not is_frozen(cls):
        culprit = undecorated(cls) or cls
        raise SpecError(
            "model/not-frozen",
            f"the model `{culprit.__name__}` is not a frozen class",
            why="A model's constants are the fields of a frozen class.",
            instead=f"Write @frozen above class {culprit.__name__}.",
            at=source.at_class(culprit),
        )
