"""Relates the state types of two versions: which classes correspond, how values translate, and which bounds shrank."""

from collections.abc import Callable, Iterator, Mapping
from enum import Enum
from itertools import zip_longest
from math import inf
from typing import Any

import attrs

from checker.lang.introspection import is_record_class
from checker.lang.node_class import BaseNode
from checker.lang.plain import build, field_names, is_guessed, is_text, options_of, python_class
from checker.lang.thawed import class_of
from checker.lang.type_parts import all_parts, direct_parts
from checker.lang.types import EnumType, FiniteType, Guess, IntType, RecordType, SortType, UnionType
from checker.lang.values import Bag, Map, Sort, frozendict, number_of

Counterparts = Mapping[type[Any], type[Any]]
"""Maps each changed class in the new version's state to the corresponding old class."""


def classes_in(state: RecordType) -> list[type[Any]]:
    """Return the records, enumerations and sorts that make up a state."""
    parts = (part for part in all_parts(state) if not is_text(part))
    return list(
        dict.fromkeys(part.cls for part in parts if isinstance(part, RecordType | EnumType | SortType))
    )


def field_names_in(state: RecordType) -> set[str]:
    """Return the names of the fields of all records in a state."""
    return {name for cls in classes_in(state) if attrs.has(cls) for name in attrs.fields_dict(cls)}


def pair_classes(old: RecordType, new: RecordType) -> Counterparts:
    """Map each changed class in the new state to its old counterpart.

    The two state classes always correspond. Any other class is matched by its name, or by the name of a base
    class.
    """
    before = classes_in(old)
    by_name = {cls.__name__: cls for cls in before}
    pairs = {}
    for cls in classes_in(new):
        bases = python_class(cls).__mro__  # a generated record has none of its own
        namesakes = (by_name[base.__name__] for base in bases if base.__name__ in by_name)
        counterpart = old.cls if cls is new.cls else next(namesakes, None)
        if counterpart is not None and cls not in before:
            pairs[cls] = counterpart
    return pairs


def pair_node_classes(counterparts: Counterparts) -> Counterparts:
    """Add the node classes themselves, which code names to test a role, to the pairs of their frozen records."""
    written = ((python_class(new), python_class(old)) for new, old in counterparts.items())
    return {
        **counterparts,
        **{new: old for new, old in written if issubclass(new, BaseNode) and new.__name__ == old.__name__},
    }


def translate(value: Any, counterparts: Counterparts) -> Any:
    """Convert a value of the new version to the old version's classes, dropping fields that they lack.

    Raises an exception if the old version has no such value.
    """
    return convert(value, lambda cls: counterparts.get(cls, cls)) if counterparts else value


def convert(value: Any, find_old: Callable[[type[Any]], type[Any]]) -> Any:
    """Like `translate`, with a function that returns each class's counterpart. A mutable value is always copied."""
    cls = class_of(value)
    old = find_old(cls)
    if isinstance(value, Enum):
        return value if old is cls else old[value.name]
    if isinstance(value, Sort):
        return old(number_of(value))
    if cls is Bag:
        return Bag(convert(item, find_old) for item in value.elements())
    if cls not in (dict, frozendict, Map, list, tuple, set, frozenset):
        return convert_record(value, old, find_old) if is_record_class(cls) else value
    items = value
    if cls is Map:
        items = value.pairs()
    elif cls in (dict, frozendict):
        items = value.items()
    result = cls(convert(item, find_old) for item in items)
    if len(result) != len(value):
        raise ValueError("values that differ only in a new field would be merged")
    return result


def convert_record(value: Any, old: type[Any], find_old: Callable[[type[Any]], type[Any]]) -> Any:
    """Build an instance of `old` from the converted fields of a record."""
    return build(old, {name: convert(getattr(value, name), find_old) for name in field_names(old)})


def narrowed_fields(old: RecordType, new: RecordType) -> list[str]:
    """Return the state fields that have a tighter bound in the new version."""
    before = dict(_bounds(old, ()))
    return list(dict.fromkeys(path[0] for path, bound in _bounds(new, ()) if bound < before.get(path, -inf)))


def pair_by_name[T](old: Mapping[str, T], new: Mapping[str, T]) -> dict[str, tuple[str, T] | None]:
    """Return the new name and value for each old name. Names that only one version has are paired in order."""
    added = iter([(name, value) for name, value in new.items() if name not in old])
    return {name: (name, new[name]) if name in new else next(added, None) for name in old}


def find_narrowed_parts(
    old: FiniteType, new: FiniteType | None, path: tuple[str, ...] = ()
) -> Iterator[tuple[str, ...]]:
    """Yield the paths at which a declared type has lost values. A path names a record, and then its field.

    `new` is None if a parameter or a field is gone. Members of an enumeration are counted, since they may be renamed.
    """
    if new is None:
        if is_guessed(old) or old.count() > 1:
            yield (path)
        return
    before, after = ({_name_option(each): each for each in options_of(type_)} for type_ in (old, new))
    for name, match in pair_by_name(before, after).items():
        option, kept = before[name], match and match[1]
        if kept is None or type(kept) is not type(option):
            if kept is None or not _has_as_many(kept, option):
                yield (path)
        elif isinstance(option, RecordType) and isinstance(kept, RecordType):
            for field, part in pair_by_name(dict(option.fields), dict(kept.fields)).items():
                where = (*path, kept.cls.__name__, part[0] if part else field)
                yield from find_narrowed_parts(dict(option.fields)[field], part and part[1], where)
        elif isinstance(option, EnumType):
            if not _has_as_many(kept, option):
                yield (path)
        else:
            limits = dict(_bounds(option, ()))
            yield from (
                path for key, bound in _bounds(kept, ()) if len(key) == 1 and bound < limits.get(key, -inf)
            )
            for inner, other in zip_longest(direct_parts(option), direct_parts(kept)):
                if inner is not None:
                    yield from find_narrowed_parts(inner, other, path)


def _name_option(option: FiniteType) -> str:
    if isinstance(option, RecordType | EnumType | SortType) and not is_text(option):
        return option.cls.__name__
    return type(option).__name__


def _has_as_many(new: FiniteType, old: FiniteType) -> bool:
    return is_guessed(new) or (not is_guessed(old) and new.count() >= old.count())


def _bounds(type_: FiniteType, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], float]]:
    """Yield each bound in a type with its path. A larger number allows more values."""
    grows = getattr(type_, "guess", None) is Guess.OPEN
    if isinstance(type_, IntType):
        yield (*path, "low"), inf if grows or type_.low is None else -type_.low
    for name in ("high", "limit", "capacity", "max_count"):
        if hasattr(type_, name):
            yield (*path, name), inf if grows or getattr(type_, name) is None else getattr(type_, name)
    for index, part in enumerate(direct_parts(type_)):
        if isinstance(type_, RecordType):
            yield from _bounds(part, (*path, type_.fields[index][0]))
        elif isinstance(type_, UnionType):
            yield from _bounds(part, (*path, str(part)) if isinstance(part, RecordType) else path)
        else:
            yield from _bounds(part, (*path, str(index)))
