"""The types of a protocol at run time: their structure, their bounds, and random values.

Model bounds limit only what clients may request. States and messages may grow beyond them.
"""

import re
from collections.abc import Mapping
from enum import Enum
from hashlib import blake2b
from random import Random
from types import NoneType
from typing import Annotated, Any, Literal, Never, get_args, get_origin

from checker.lang import Bag, Between, Capacity, Cluster, Map, MaxLen, NodeProtocol, Sort
from checker.lang.arithmetic import evaluate_bound
from checker.lang.errors import CallError
from checker.lang.extensions import RecordSubstitutions
from checker.lang.hints import (
    Place,
    durability,
    field_hints,
    field_hints_of,
    members,
    sort_sizes,
    substitute,
    type_arguments,
)
from checker.lang.introspection import own_annotations
from checker.lang.model import constants_of
from checker.lang.plain import build, field_names
from checker.lang.protocol import C, M, R, S, T
from checker.lang.system_cluster import SystemCluster, TimedCluster
from checker.lang.values import frozendict, order
from impl.codec import BYTES, TEXT, Codec, Conversion, Names, is_any_record, is_sort, plain_type
from impl.schema import SORTED, Schema, name_constant, name_first_value
from impl.storage.journal import ProtocolTypes

MAX_DRAWN = 3
"""The maximum length of a random collection, and the range of a random value that has no bounds."""

_HASH_ORDERED = re.compile(r"frozenset\(\{(?![-\d, ]*\}\))")
"""Finds a set in a `repr` whose order may differ between processes. That of small integers does not."""


class Types:
    """The types of one protocol instance, and the codec for its values."""

    def __init__(self, protocol: Any, nodes: Names, conversions: Mapping[Any, Conversion[Any]]) -> None:
        self.protocol = protocol
        self.nodes = nodes
        bound = type_arguments(type(protocol), NodeProtocol)
        self.state, self.message, self.timer, self.command, self.reply = (bound[p] for p in (S, M, T, C, R))
        self._constants = constants_of(protocol)
        self._conversions = conversions
        self._fields: dict[Any, dict[str, Any]] = {}
        self._extensions = RecordSubstitutions(type(protocol))
        sorts = [sort for sort in sort_sizes(type(protocol), self._constants) if sort not in conversions]
        names = {member: repr(member) for sort in sorts for member in protocol.every(sort)}
        self.codec = Codec({**names, **nodes}, conversions, field_types=self.fields)
        self.effects = ProtocolTypes.of(protocol, self.state).effects

    def fields(self, record: Any) -> dict[str, Any]:
        """Return the field types of a record, as they apply in this protocol, which may have extended them."""
        if record not in self._fields:
            self._fields[record] = self._read_fields(record)
        return self._fields[record]

    def _read_fields(self, record: Any) -> dict[str, Any]:
        record = self.state if record is get_origin(self.state) else record
        cls, hints = get_origin(record) or record, field_hints_of(record)
        owners = {name: owner for owner in reversed(cls.__mro__) for name in own_annotations(owner)}
        return {
            name: substitute(hints[name], self._extensions.for_record(owners[name]))
            for name in field_names(cls)
        }

    def state_of(self, me: Any) -> Any:
        """Return the type of one node's state. With roles, that is one member of a union."""
        return type(self.protocol.boot(me)) if len(members(self.state)) > 1 else self.state

    def split(self, hint: Any) -> tuple[Any, tuple[Any, ...]]:
        """Return the class and the arguments of a type. A sort that runs as strings or bytes has that class."""
        hint = plain_type(hint)
        conversion = self._conversions.get(hint)
        if conversion is TEXT or conversion is BYTES:
            return (str if conversion is TEXT else bytes), ()
        return get_origin(hint) or hint or NoneType, get_args(hint)

    def limits(self, hint: Any) -> tuple[int | None, int | None]:
        """Return the bounds of an integer, or of a collection's size. None stands for no bound."""
        place = Place("a bound of a request", lambda: None)
        for mark in hint.__metadata__ if get_origin(hint) is Annotated else ():
            if isinstance(mark, Between):
                low, high = (evaluate_bound(end, self._constants, place) for end in (mark.low, mark.high))
                return low, high
            if isinstance(mark, MaxLen | Capacity):
                return 0, evaluate_bound(mark.limit, self._constants, place)
        return None, None

    def values(self, hint: Any) -> list[Any]:
        """Return all values of a finite type, in canonical order."""
        return sorted(self.protocol.every(hint), key=order)

    def draw(self, hint: Any, rng: Random) -> Any:
        """Return a random value of a type, within its bounds."""
        (cls, arguments), (low, high) = self.split(hint), self.limits(hint)
        if len(options := members(plain_type(hint))) > 1:
            return self.draw(rng.choice(options), rng)
        if cls is int:
            return rng.randint(low or 0, MAX_DRAWN if high is None else high)
        if cls in (str, bytes):
            text = f"v{rng.randint(1, MAX_DRAWN)}"
            return text if cls is str else text.encode()
        if cls is tuple and ... not in arguments:
            return tuple(self.draw(item, rng) for item in arguments)
        if cls in (tuple, list, frozenset, set, Bag):
            size = rng.randint(0, MAX_DRAWN if high is None else min(high, MAX_DRAWN))
            return cls(self.draw(arguments[0], rng) for _ in range(size))
        if cls is Map:
            return Map({key: self.draw(arguments[1], rng) for key in self.values(arguments[0])})
        if is_any_record(cls):
            fields = self.fields(plain_type(hint))
            return build(cls, {name: self.draw(field, rng) for name, field in fields.items()})
        return rng.choice(arguments if cls is Literal else self.values(cls))

    def schema(self, checked: Any = None) -> Schema:
        """Describe everything that nodes must agree on, to read each other's messages and their own data.

        `checked` has the constants from before any `SearchBound` was lifted.

        Raises:
            CallError: if a type cannot be encoded.
        """
        if not all(map(is_any_record, members(self.state))):
            raise _unsupported_error("the state of a node", self.state)
        bases = [base for base in (Cluster, SystemCluster, TimedCluster) if isinstance(self.protocol, base)]
        environment = {name for base in bases for name in field_hints(base)}
        stored = {
            name_constant(name): self._summarise(value)
            for name, value in constants_of(checked or self.protocol).items()
            if name not in environment
        }
        stored["the state"] = self.describe(self.state, "the state", stored)
        for member, node in self.nodes.items():
            booted = self.protocol.boot(member)
            for name, is_durable in durability(type(booted)).items():
                owner = f"{type(booted).__name__}." if len(members(self.state)) > 1 else ""
                stored[f"the durability of `{owner}{name}`"] = "Durable" if is_durable else "Volatile"
                if is_durable:  # a field is not stored until it differs from this value
                    data = self.codec.plain(getattr(booted, name), self.fields(self.state_of(member))[name])
                    stored[name_first_value(name, node)] = self._summarise(data)
        sent: dict[str, str] = {}
        sent["the message type"] = self.describe(self.message, "a message", sent)
        for what, hint in {"a timer": self.timer, "a request": self.command, "a reply": self.reply}.items():
            self.describe(hint, what, {})
        return Schema(stored, sent)

    def _summarise(self, value: Any) -> str:
        text = repr(sorted(value, key=order) if isinstance(value, set | frozenset) else value)
        if _HASH_ORDERED.search(text):
            return f"{SORTED}{blake2b(repr(_sort_sets(value)).encode()).hexdigest()[:12]}"
        return text if len(text) <= 40 else f"{text[:24]}… ({blake2b(text.encode()).hexdigest()[:12]})"

    def describe(self, hint: Any, where: str, entries: dict[str, str]) -> str:
        """Return the name of a type without its bounds, and add the records and Enums in it to `entries`."""
        hint = plain_type(hint)
        cls, arguments = self.split(hint)
        if hint is ... or hint is Never or cls is NoneType:
            return "..." if hint is ... else "None"
        if len(members(hint)) > 1:
            return " | ".join(sorted(self.describe(option, where, entries) for option in arguments))
        if cls is Literal:
            return f"Literal{sorted(arguments, key=repr)}"
        parts = ", ".join(self.describe(argument, where, entries) for argument in arguments)
        name = getattr(cls, "__name__", str(cls)) + (f"[{parts}]" if parts else "")
        if isinstance(cls, type) and issubclass(cls, Enum):
            entries[f"the Enum `{name}`"] = ", ".join(sorted(f"{each.name}={each.value!r}" for each in cls))
        elif is_any_record(cls):
            if (key := f"the field list of `{name}`") not in entries:
                entries[key] = f"({', '.join(sorted(self.fields(hint)))})"
                for field, inner in self.fields(hint).items():
                    place = f"`{name}.{field}`"
                    entries[f"the type of {place}"] = self.describe(inner, place, entries)
        elif not (
            cls in (bool, int, str, bytes)
            or hint in self._conversions
            or is_sort(cls)
            or (arguments and cls in (tuple, list, frozenset, set, Map, dict, frozendict, Bag))
        ):
            raise _unsupported_error(where, hint)
        return name

    def members_by_name(self, sort: type[Sort]) -> dict[str, Sort]:
        """Map the spec's labels, such as `d1`, and the node names to the members of a sort."""
        nodes = {name: member for member, name in self.nodes.items() if type(member) is sort}
        return nodes | {repr(member): member for member in self.values(sort)}


def _sort_sets(value: Any) -> Any:
    """Return a form of a constant that does not depend on the order of its sets."""
    if is_any_record(type(value)):
        return type(value).__name__, [_sort_sets(getattr(value, name)) for name in field_names(type(value))]
    if isinstance(value, Mapping | tuple | list | set | frozenset):
        items = map(_sort_sets, value.items() if isinstance(value, Mapping) else value)
        return sorted(items, key=repr) if isinstance(value, set | frozenset) else [*items]
    return value


def _unsupported_error(where: str, hint: Any) -> CallError:
    return CallError(
        "cluster/cannot-run",
        f"{where} has the type `{getattr(hint, '__name__', hint)}`, which a running node cannot use",
        why="A node encodes and compares values by their declared types.",
        instead="Use a @frozen record or a dataclass for the state and other classes, name the item type of a "
        "collection, and write a union for Any.",
    )
