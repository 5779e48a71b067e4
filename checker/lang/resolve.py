"""Converts annotations to finite types, under the constants of one model.

`hints` evaluates an annotation, and `Resolver.resolve` interprets the result. An annotation that is not a
finite type raises an error with its source location and a suggested fix.
"""

from __future__ import annotations

import types
from collections.abc import Mapping
from enum import Enum, Flag
from functools import partial
from typing import Annotated, Any, Never, TypeVar, Union, get_args, get_origin

import attrs

from checker.lang import source
from checker.lang.arithmetic import evaluate_bound
from checker.lang.bounds import Between, Capacity, MaxCount, MaxLen
from checker.lang.errors import SpecError, plural
from checker.lang.extensions import RecordSubstitutions
from checker.lang.hints import Place, field_hints, substitute, type_arguments_of
from checker.lang.introspection import own_annotations
from checker.lang.records import is_frozen
from checker.lang.types import (
    NOTHING,
    BagType,
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.lang.values import Bag, Map, Sort


class Resolver:
    """Turns annotations into finite types under the constants of one model."""

    def __init__(
        self,
        model_name: str,
        constants: Mapping[str, Any],
        sizes: Mapping[type[Sort], int],
        meanings: RecordSubstitutions | None = None,
    ):
        self._meanings = meanings or RecordSubstitutions(object)
        self._model = model_name
        self._constants = constants
        self._sizes = sizes
        self._records: dict[tuple[Any, ...], RecordType] = {}
        self._open: list[Any] = []

    def resolve(self, hint: Any, place: Place, *, bounded: bool = True) -> FiniteType:
        """Return the finite type of an annotation. With `bounded=False`, integers, sequences and bags may be
        unbounded.
        """
        marks: tuple[Any, ...] = ()
        while get_origin(hint) is Annotated:
            marks = (*hint.__metadata__, *marks)
            hint = hint.__origin__
        _check_bounds_apply(marks, get_origin(hint) or hint, place)
        return self._resolve_unannotated(hint, marks, place, bounded)

    def _resolve_unannotated(
        self, hint: Any, marks: tuple[Any, ...], place: Place, bounded: bool
    ) -> FiniteType:
        origin = get_origin(hint) or hint
        if origin is bool:
            return BoolType()
        if origin is int:
            return self._int(marks, place, bounded)
        if hint is None or hint is type(None):
            return NoneType()
        if hint is Never:
            return NOTHING
        if origin in (Union, types.UnionType):
            return self._union(get_args(hint), place, bounded)
        if origin is tuple:
            return self._tuple(get_args(hint), marks, place, bounded)
        if origin is frozenset:
            (item,) = self._arguments(hint, 1, "frozenset[Node]", place)
            limit, text = self._limit(Capacity, marks, place)
            return SetType(self.resolve(item, place, bounded=bounded), limit, text)
        if origin is Bag:
            return self._bag(hint, marks, place, bounded)
        if origin is Map:
            key, value = self._arguments(hint, 2, "Map[Node, int]", place)
            return MapType(self.resolve(key, place), self.resolve(value, place, bounded=bounded))
        return self._class(hint, origin, place)

    def _class(self, hint: Any, origin: Any, place: Place) -> FiniteType:
        if isinstance(origin, type) and issubclass(origin, Enum) and not issubclass(origin, Flag):
            return EnumType(origin)
        if isinstance(origin, type) and issubclass(origin, Sort):
            return self._sort(origin, place)
        if isinstance(origin, type) and attrs.has(origin):
            return self._record(hint)
        raise self._unsupported_error(hint, place)

    def _sort(self, sort: type[Sort], place: Place) -> SortType:
        if sort not in self._sizes:
            name = sort.__name__
            raise SpecError(
                "sort/no-size",
                f"{place.what} uses the sort `{name}`, and `{self._model}` does not declare its size",
                why="A model has a fixed number of members of each sort.",
                instead=f"Add a constant to `{self._model}`: {plural(name.lower())}: Size[{name}] = 3",
                at=place.where(),
            )
        return SortType(sort, self._sizes[sort])

    def _int(self, marks: tuple[Any, ...], place: Place, bounded: bool) -> IntType:
        bounds = [mark for mark in marks if isinstance(mark, Between)]
        if bounds:
            low = max(evaluate_bound(mark.low, self._constants, place) for mark in bounds)
            high = min(evaluate_bound(mark.high, self._constants, place) for mark in bounds)
            if low > high:
                raise SpecError(
                    "bound/empty",
                    f"{place.what} lies between {low} and {high}, where there is no integer",
                    why="A field without a possible value makes every state impossible.",
                    instead="Swap the bounds, or widen them.",
                    at=place.where(),
                )
            return IntType(low, high, _bounds_text(bounds))
        if bounded:
            raise SpecError(
                "type/unbounded-int",
                f"{place.what} is an `int` without bounds",
                why="Every type of a model is finite: the search stores its values in a few bits.",
                instead="Write Annotated[int, Between(0, 5)]; a bound may name a constant: "
                'Between(0, "max_ballot").',
                at=place.where(),
            )
        return IntType(None, None)

    def _tuple(
        self, items: tuple[Any, ...], marks: tuple[Any, ...], place: Place, bounded: bool
    ) -> FiniteType:
        if len(items) == 2 and items[1] is Ellipsis:
            limit, text = self._limit(MaxLen, marks, place)
            if limit is None and bounded:
                raise SpecError(
                    "type/unbounded-sequence",
                    f"{place.what} is a sequence without a maximum length",
                    why="Every type of a model is finite: the search stores its values in a few bits.",
                    instead="Write Annotated[tuple[Entry, ...], MaxLen(4)]; the length may name a "
                    'constant: MaxLen("max_log").',
                    at=place.where(),
                )
            return SeqType(self.resolve(items[0], place, bounded=bounded), limit, text)
        _check_bounds_apply(marks, None, place)
        if items == ((),):
            items = ()
        return TupleType(tuple(self.resolve(item, place, bounded=bounded) for item in items))

    def _bag(self, hint: Any, marks: tuple[Any, ...], place: Place, bounded: bool) -> BagType:
        (item,) = self._arguments(hint, 1, "Bag[Message]", place)
        capacity, text = self._limit(Capacity, marks, place)
        max_count, count_text = self._limit(MaxCount, marks, place)
        if capacity is None and max_count is None and bounded:
            raise SpecError(
                "type/unbounded-bag",
                f"{place.what} is a bag without a bound",
                why="Every type of a model is finite, and a bag may hold any number of copies.",
                instead="Write Annotated[Bag[Message], Capacity(4)] to limit the total size, or "
                "MaxCount(2) to limit the copies of each member.",
                at=place.where(),
            )
        return BagType(self.resolve(item, place, bounded=bounded), capacity, max_count, text or count_text)

    def _union(self, options: tuple[Any, ...], place: Place, bounded: bool) -> FiniteType:
        flat: list[FiniteType] = []
        for option in options:
            kind = self.resolve(option, place, bounded=bounded)
            flat.extend(kind.options if isinstance(kind, UnionType) else (kind,))
        unique = tuple(dict.fromkeys(flat))
        seen: dict[Any, FiniteType] = {}
        for kind in unique:
            shape = shape_of(kind)
            if shape in seen:
                raise SpecError(
                    "type/ambiguous-union",
                    f"{place.what} is a union of `{seen[shape]}` and `{kind}`, whose values cannot be told apart",
                    why="The Python type of a value must determine which member of the union it belongs to.",
                    instead="Wrap each in a separate frozen record.",
                    at=place.where(),
                )
            seen[shape] = kind
        return unique[0] if len(unique) == 1 else UnionType(unique)

    def _record(self, record: Any) -> RecordType:
        cls = get_origin(record) or record
        key = (cls, get_args(record))
        if key in self._records:
            return self._records[key]
        if key in self._open:
            raise SpecError(
                "type/recursive",
                f"the record `{cls.__name__}` contains itself",
                why="Its values would be unbounded in size.",
                instead="Flatten it: a sequence with a maximum length, or a Map from identities.",
                at=source.at_class(cls),
            )
        require_frozen(cls)
        self._open.append(key)
        hints = field_hints(cls)
        fields = []
        for attribute in attrs.fields(cls):
            name = attribute.name
            hint = hints.get(name)
            field_place = Place(f"field `{name}` of `{cls.__name__}`", partial(source.at_field, cls, name))
            if hint is None:
                raise SpecError(
                    "type/no-annotation",
                    f"{field_place.what} has no type",
                    why="Every field needs a type, so that the search knows its possible values.",
                    instead=f"Write {name}: bool, or whichever type it has.",
                    at=source.at_class(cls),
                )
            owner = next(o for o in cls.__mro__ if name in own_annotations(o))
            substitutions = {**self._meanings.for_record(owner), **type_arguments_of(record, owner)}
            fields.append((name, self.resolve(substitute(hint, substitutions), field_place)))
        self._open.pop()
        record_type = self._records[key] = RecordType(cls, tuple(fields))
        return record_type

    def _limit(self, kind: type[Any], marks: tuple[Any, ...], place: Place) -> tuple[int | None, str]:
        limits = []
        for mark in marks:
            if isinstance(mark, kind):
                value = evaluate_bound(mark.limit, self._constants, place)
                if value < 0:
                    raise SpecError(
                        "bound/negative",
                        f"{place.what} holds at most {value}: {kind.__name__}({mark.limit!r})",
                        why="A size limit cannot be negative.",
                        instead="Write a limit of 0 or more; you can use max(0, ...) in the expression.",
                        at=place.where(),
                    )
                limits.append((value, mark.limit if isinstance(mark.limit, str) else ""))
        return min(limits, default=(None, ""))

    def _arguments(self, hint: Any, number: int, example: str, place: Place) -> tuple[Any, ...]:
        arguments = get_args(hint)
        if len(arguments) != number:
            raise SpecError(
                "type/no-arguments",
                f"{place.what} is a bare `{getattr(hint, '__name__', hint)}`",
                why="Its element type is missing.",
                instead=f"Add the element type, as in {example}.",
                at=place.where(),
            )
        return arguments

    def _unsupported_error(self, hint: Any, place: Place) -> SpecError:
        name = getattr(hint, "__name__", None) or str(hint)
        advice = {
            str: "Write an Enum with a member for each string, or a Sort where only equality matters.",
            list: "Write tuple[Item, ...] with MaxLen.",
            dict: "Write Map[Key, Value].",
            set: "Write frozenset[Item].",
            float: "Write an integer with Between, in a unit of your choice.",
        }.get(get_origin(hint) or hint)
        if isinstance(hint, _BOUNDS):
            advice = f"Write Annotated[int, {hint}]: the type first, then its bounds."
        elif isinstance(hint, TypeVar):
            advice = f"Pass a type argument for `{name}` where the class is used: Box[bool], not Box alone."
        elif advice is None and isinstance(hint, type) and hint is not Any:
            advice = f"If `{name}` is yours, make it a frozen record (@frozen), an Enum or a Sort."
        return SpecError(
            "type/unsupported",
            f"{place.what} has the type `{name}`, which specs do not support",
            why="Values are bool, int with bounds, Enum, Sort, None, frozen records, tuples, "
            "frozenset, Map and Bag.",
            instead=advice or 'See docs/writing-a-spec.md, "Types".',
            at=place.where(),
        )


def _bounds_text(marks: list[Between]) -> str:
    """Return an integer's bounds as source text, or "" if they are all literals.

    If one bound mentions a constant, all are included, because proofs for any size need them.
    """
    if all(isinstance(mark.low, int) and isinstance(mark.high, int) for mark in marks):
        return ""
    return ", ".join(f"{mark.low} .. {mark.high}" for mark in marks)


_BOUNDS = (Between, MaxLen, Capacity, MaxCount)
_ALLOWED_BOUNDS: dict[Any, tuple[type[Any], ...]] = {
    int: (Between,),
    tuple: (MaxLen,),
    frozenset: (Capacity,),
    Bag: (Capacity, MaxCount),
}


def _check_bounds_apply(marks: tuple[Any, ...], origin: Any, place: Place) -> None:
    """Raise SpecError for a bound that does not apply to the annotated type, since it would be ignored."""
    for mark in marks:
        kind = type(mark)
        misplaced = kind in _BOUNDS and kind not in _ALLOWED_BOUNDS.get(origin, ())
        if misplaced or mark in _BOUNDS or isinstance(mark, int | range):
            raise SpecError(
                "bound/misplaced",
                f"{place.what} has {kind.__name__ if misplaced else getattr(mark, '__name__', mark)}, which does not apply to its type",
                why="The bound would be silently ignored.",
                instead="Between(0, 5) is for int, MaxLen(4) for sequences, Capacity(4) for sets and bags, "
                "MaxCount(2) for bags.",
                at=place.where(),
            )


def shape_of(kind: FiniteType) -> Any:
    """Return a key that distinguishes a type from the other members of a union at run time.

    Types whose values can compare equal share a key: True == 1, and a member of an IntEnum equals an integer.
    """
    match kind:
        case BoolType() | IntType():
            return int
        case EnumType(cls=cls):
            mixed: Any = getattr(cls, "_member_type_", object)
            return cls if mixed is object else mixed
        case SortType(cls=cls) | RecordType(cls=cls):
            return cls
        case TupleType() | SeqType():
            return tuple
        case _:
            return type(kind)


def require_frozen(cls: type[Any]) -> None:
    """Raise SpecError unless a record class is immutable and compares by all of its fields."""
    if not is_frozen(cls):
        raise SpecError(
            "type/mutable-record",
            f"the record `{cls.__name__}` is not frozen",
            why="Changing a state in place would corrupt the states that the search has stored.",
            instead="Write @frozen (from quorate) above the class, and no other decorator.",
            at=source.at_class(cls),
        )
    for attribute in attrs.fields(cls):
        if not attribute.init or not attribute.eq:
            raise SpecError(
                "type/special-field",
                f"field `{attribute.name}` of `{cls.__name__}` is not given to the constructor, "
                "or is excluded from comparisons",
                why="Two states are the same exactly when all their fields are equal.",
                instead="Remove init=False and eq=False; compute derived values in a method.",
                at=source.at_field(cls, attribute.name),
            )
