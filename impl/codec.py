"""Values of a protocol as plain data and as bytes, for frames between nodes, records on disk, and logs.

    record           {"field": …}
    Enum             its value
    member of a sort its name in this cluster, or as `values` says
    sequence, set    […]; a set in canonical order
    Map              [[key, value], …]
    X | None         the data of X, or null
    other unions     {"Vote": …}

cattrs converts attrs classes by their annotations, as `checker.lang.hints` evaluates them.  The bounds of the model do not apply: a term may grow without
limit.  Data that do not fit the annotations raise `Malformed`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, partial
from operator import eq
from threading import get_ident
from types import NoneType, UnionType
from typing import Any, Generic, TypeVar, Union, get_args, get_origin

import attrs
import cattrs
import msgpack
from attrs import frozen
from cattrs.gen import make_dict_structure_fn_from_attrs, make_dict_unstructure_fn_from_attrs

from checker.lang import Map, Sort
from checker.lang.hints import Place, evaluate_hint, field_hints_of, own_arguments
from checker.lang.values import order
from impl.packing import in_parts
from impl.tables import Table

V = TypeVar("V")

Names = Mapping[Sort, str]
"""The names of the members of sorts in this cluster."""


class Malformed(ValueError):
    """Some data do not fit the expected type.  The message says why."""


class NotYet(Exception):
    """A value is so large that it takes a while to pack it.  Try again later."""


@frozen
class Divided(Generic[V]):
    """How a large value is stored in pieces: `pieces` returns the changes against an older value, and `joined` returns the value."""

    pieces: Callable[[V, V], Mapping[str, bytes | None]]
    joined: Callable[[Mapping[str, bytes]], V]


@frozen
class Values(Generic[V]):
    """How values are written whose real type differs from the annotation.

    In a model, for example, commands are members of a sort; in a running system they are bytes.
    """

    to_data: Callable[[V], Any]
    from_data: Callable[[Any], V]
    divided: Divided[V] | None = None  # how they are stored, if not in one piece


@frozen
class Form(Generic[V]):
    """A record with other fields, as which values of a type are written."""

    record: type[Any]
    written: Callable[[V], Any]
    read: Callable[[Any], V]


def exactly(kind: type[V], data: Any, _: Any = None) -> V:
    """The data, if they are of the type itself: nothing is converted."""
    if type(data) is not kind:
        raise TypeError(f"{kind.__name__} expected, not {type(data).__name__}")
    return data


BYTES: Values[bytes] = Values(to_data=lambda value: value, from_data=partial(exactly, bytes))
"""A sort whose members are bytes in a running system."""
TEXT: Values[str] = Values(to_data=lambda value: value, from_data=partial(exactly, str))
"""A sort whose members are texts in a running system."""


class Hooks:
    """The functions that convert one type.  Each is made on first use: some types are only written, or only read."""

    def __init__(self, converter: cattrs.Converter, kind: Any) -> None:
        self._converter = converter
        self._written = kind  # no other type gets its identity while the hooks are kept
        self.kind = _evaluated(kind)

    @cached_property
    def to_data(self) -> Callable[[Any], Any]:
        """From a value to plain data."""
        return self._converter.get_unstructure_hook(self.kind)

    @cached_property
    def from_data(self) -> Callable[[Any, Any], Any]:
        """From plain data and the type to a value."""
        return self._converter.get_structure_hook(self.kind)


MOST_HOOKS = 1000
"""Types whose hooks a codec keeps at hand.  An expression such as `Entry | None` makes another type each time."""


class Codec:
    """Converts between values and plain data, for one cluster."""

    def __init__(
        self,
        names: Names,
        values: Mapping[Any, Values[Any]] | None = None,
        forms: Mapping[type[Any], Form[Any]] | None = None,
    ) -> None:
        self._names = names
        self._members = {(type(member), name): member for member, name in names.items()}
        self._values = {_evaluated(kind): form for kind, form in (values or {}).items()}
        self._forms = forms or {}
        self._hooks: dict[int, Hooks] = {}  # by the identity of a type, since the hash of a union takes long
        self._generating: set[tuple[int, Any]] = set()  # the records whose hooks each thread is making

    # -- values --

    def plain(self, value: Any, kind: Any) -> Any:
        """A value as plain data: dicts with text as keys, lists, text, numbers, truth values, bytes, None."""
        return self.plainer(kind)(value)

    def value(self, data: Any, kind: Any) -> Any:
        """The value for some plain data.

        Raises:
            Malformed: if they do not fit the type.
        """
        try:
            hooks = self._hooks_of(kind)
            return hooks.from_data(data, hooks.kind)
        except Exception as error:  # cattrs raises whatever its hooks and the classes raise
            raise Malformed(f"{type(error).__name__}: {error}") from error

    def pack(self, value: Any, kind: Any) -> bytes:
        """A value as bytes."""
        return b"".join(self.parts(value, kind))

    def parts(self, value: Any, kind: Any) -> Sequence[bytes]:
        """A value as bytes: one part, unless the value contains `Parts`."""
        plain = self.plain(value, kind)
        try:
            return (msgpack.packb(plain),)
        except TypeError:  # it knows no `Parts`
            return (*in_parts(plain),)

    def plainer(self, kind: Any) -> Callable[[Any], Any]:
        """`plain` for many values of a type."""
        return self._hooks_of(kind).to_data

    def packer(self, kind: Any) -> Callable[[Any], bytes]:
        """`pack` for many values of a type, which contain no `Parts`.  Only one thread may use the result."""
        plain, pack = self.plainer(kind), msgpack.Packer().pack
        return lambda value: pack(plain(value))

    def unpack(self, packed: bytes, kind: Any) -> Any:
        """The value for some bytes.

        Raises:
            Malformed: if they do not fit the type.
        """
        return self.value(unpacked(packed), kind)

    def divided(self, kind: Any) -> Divided[Any] | None:
        """How values of a type are stored in pieces; None if they are stored whole."""
        values = self._values.get(kind)
        return None if values is None else values.divided

    def form(self, kind: type[Any]) -> Form[Any]:
        """The record as which values of a type are written: usually themselves."""
        return self._forms.get(kind) or Form(kind, _itself, _itself)

    def _hooks_of(self, kind: Any) -> Hooks:
        if (hooks := self._hooks.get(id(kind))) is None:
            if len(self._hooks) >= MOST_HOOKS:
                self._hooks.clear()
            hooks = self._hooks[id(kind)] = Hooks(self._converter, kind)
        return hooks

    # -- the types that cattrs does not know --

    @cached_property
    def _converter(self) -> cattrs.Converter:
        """The converter, which is made on first use: that takes longer than a short simulation."""
        converter = cattrs.Converter(forbid_extra_keys=True, detailed_validation=False)
        converter.register_unstructure_hook_factory(is_record, self._record_to_data)
        converter.register_structure_hook_factory(is_record, self._record_from_data)
        converter.register_unstructure_hook_factory(is_sort, lambda kind: self._names.__getitem__)
        converter.register_structure_hook_factory(is_sort, self._member_from_name)
        converter.register_unstructure_hook_factory(is_map, self._map_to_data)
        converter.register_structure_hook_factory(is_map, self._map_from_data)
        converter.register_unstructure_hook_factory(is_set, self._set_to_data)
        converter.register_structure_hook_factory(is_pair, self._pair_from_data)
        converter.register_unstructure_hook_factory(is_tagged, self._union_to_data)
        converter.register_structure_hook_factory(is_tagged, self._union_from_data)
        for kind in (int, bool, str, bytes):
            converter.register_structure_hook(kind, partial(exactly, kind))
        for kind, values in self._values.items():
            converter.register_unstructure_hook_func(partial(eq, kind), values.to_data)
            converter.register_structure_hook_func(partial(eq, kind), _without_type(values.from_data))
        for kind, form in self._forms.items():
            converter.register_unstructure_hook(kind, partial(self._form_to_data, form))
            converter.register_structure_hook(kind, partial(self._form_from_data, form))
        return converter

    def _record_to_data(self, kind: Any) -> Callable[[Any], Any]:
        return self._record_hook(make_dict_unstructure_fn_from_attrs, kind)

    def _record_from_data(self, kind: Any) -> Callable[[Any, Any], Any]:
        return self._record_hook(make_dict_structure_fn_from_attrs, kind)

    def _record_hook(self, make: Callable[..., Callable[..., Any]], kind: Any) -> Callable[..., Any]:
        """Generate a hook from evaluated field types: cattrs cannot read all annotations of all versions of Python."""
        key = (get_ident(), kind)
        if key in self._generating:
            raise RecursionError  # tells cattrs to look up the hook of a record that contains itself at each call
        self._generating.add(key)
        try:
            names = {one.__name__: given for one, given in own_arguments(kind).items() if given is not one}
            return make(typed_fields(kind), get_origin(kind) or kind, self._converter, names)
        finally:
            self._generating.discard(key)

    def _form_to_data(self, form: Form[Any], value: Any) -> Any:
        return self._converter.unstructure(form.written(value), unstructure_as=form.record)

    def _form_from_data(self, form: Form[Any], data: Any, _: Any) -> Any:
        return form.read(self._converter.structure(data, form.record))

    def _member_from_name(self, kind: type[Sort]) -> Callable[[Any, Any], Any]:
        return lambda data, _: self._members[kind, data]

    def _map_to_data(self, kind: Any) -> Callable[[Map[Any, Any]], Any]:
        key, value = map(self._converter.get_unstructure_hook, get_args(kind))
        return lambda table: [[key(k), value(v)] for k, v in table.items()]

    def _map_from_data(self, kind: Any) -> Callable[[Any, Any], Map[Any, Any]]:
        pairs: Any = tuple[tuple[get_args(kind)], ...]  # type: ignore[misc]  # the types of key and value
        make = get_origin(kind)
        return lambda data, _: make(self._converter.structure(data, pairs))

    def _pair_from_data(self, kind: Any) -> Callable[[Any, Any], tuple[Any, Any]]:
        """Each message is a pair, and cattrs would look for the hooks of both parts each time."""
        first, second = get_args(kind)
        of_first, of_second = self._hooks_of(first), self._hooks_of(second)

        def from_data(data: Any, _: Any) -> tuple[Any, Any]:
            one, other = data
            return of_first.from_data(one, first), of_second.from_data(other, second)

        return from_data

    def _set_to_data(self, kind: Any) -> Callable[[frozenset[Any]], Any]:
        member = self._converter.get_unstructure_hook(get_args(kind)[0])
        return lambda members: [member(each) for each in sorted(members, key=order)]

    def _union_to_data(self, kind: Any) -> Callable[[Any], Any]:
        hooks = {
            get_origin(each) or each: self._converter.get_unstructure_hook(each)
            for each in alternatives(kind)
        }

        def to_data(value: Any) -> Any:
            return None if value is None else {type(value).__name__: hooks[type(value)](value)}

        return to_data

    def _union_from_data(self, kind: Any) -> Callable[[Any, Any], Any]:
        named = {each.__name__: each for each in alternatives(kind)}
        optional = NoneType in get_args(kind)

        def from_data(data: Any, _: Any) -> Any:
            if data is None and optional:
                return None
            if not isinstance(data, dict) or len(data) != 1:
                raise ValueError(f"one of {', '.join(named)} expected")
            ((name, content),) = data.items()
            if name not in named:
                raise ValueError(f"there is no {name!r:.40}, only {', '.join(named)}")
            return self._converter.structure(content, named[name])

        return from_data


def unpacked(packed: bytes) -> Any:
    """Bytes as plain data.  Memory is limited to a small multiple of their length, also for hostile input."""
    try:
        return msgpack.unpackb(packed, strict_map_key=True)
    except Exception as error:  # whatever a stranger has sent
        raise Malformed(f"this is not MessagePack: {type(error).__name__} {error}") from error


def _evaluated(kind: Any) -> Any:
    """A type without `type` aliases, as the types of fields are."""
    return evaluate_hint(kind, Place("a value to convert", lambda: None))


def _itself(value: V) -> V:
    return value


def _without_type(from_data: Callable[[Any], Any]) -> Callable[[Any, Any], Any]:
    return lambda data, _: from_data(data)


def is_record(kind: Any) -> bool:
    """Whether a type is an attrs class, with or without type arguments."""
    cls = get_origin(kind) or kind
    return isinstance(cls, type) and attrs.has(cls)


def typed_fields(kind: Any) -> list[Any]:
    """The fields of a record, with evaluated types in which the type arguments are filled in."""
    cls = get_origin(kind) or kind
    hints = field_hints_of(kind)
    return [field.evolve(type=hints.get(field.name, field.type)) for field in attrs.fields(cls)]


def is_sort(kind: Any) -> bool:
    """Whether a type is a sort."""
    return isinstance(kind, type) and issubclass(kind, Sort)


def is_map(kind: Any) -> bool:
    """Whether a type is a map with its types of keys and values."""
    return get_origin(kind) in {Map, Table}


def is_set(kind: Any) -> bool:
    """Whether a type is a set with its type of members."""
    return get_origin(kind) is frozenset


def is_pair(kind: Any) -> bool:
    """Whether a type is a tuple of two parts."""
    return get_origin(kind) is tuple and len(get_args(kind)) == 2 and ... not in get_args(kind)


def alternatives(kind: Any) -> Sequence[type[Any]]:
    """The classes of a union, without None."""
    return [each for each in get_args(kind) if each is not NoneType]


def is_tagged(kind: Any) -> bool:
    """Whether a type is a union in which values need the name of their class."""
    return get_origin(kind) in {Union, UnionType} and len(alternatives(kind)) > 1
