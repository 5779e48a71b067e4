"""The durable fields of a node's states as records, and back.

    state/<instance>/<field>               a field
    state/<instance>/<field>/<position>    an item of a field that is a sequence
    state/<instance>/<field>/<key>         an item of a field that is a table
    state/<instance>/<field>/<piece>       a piece of a field that is stored in pieces (`impl.codec.Divided`)
    state/<instance>/<field>/unfinished    an earlier version crashed while writing this field; its pieces are discarded

If a sequence grows, or is cut at either end, only the records of the changed items are written.  The same holds for a table.
The protocol's `recover` decides the state after a restart.  A state may be written as another record (`impl.codec.Form`).  This module does not know how records are stored.
"""

from __future__ import annotations

from functools import cache
from itertools import groupby
from typing import Annotated, Any, get_args, get_origin

from checker.lang import NodeProtocol, evolve
from checker.lang.hints import durability, field_hints
from checker.lang.shared_tuple import SharedTuple
from impl.codec import Codec, Divided
from impl.node import Batch, Changes, Instance, Records
from impl.tables import Table

PREFIX = "state/"
UNFINISHED = "unfinished"
Items = tuple[Any, ...] | SharedTuple[Any]
SEQUENCES = (tuple, SharedTuple)


class Archive:
    """Remembers the last states that were written, so that only changed records are written."""

    def __init__(
        self,
        protocol: NodeProtocol[Any, Any, Any, Any, Any, Any],
        me: Any,
        codec: Codec,
        *,
        whole: bool = False,
    ) -> None:
        """With `whole`, fields that are not durable are kept as well."""
        self._protocol = protocol
        self._me = me
        self._codec = codec
        booted = protocol.boot(me)
        self._form = codec.form(type(booted))
        self._fresh = self._form.written(booted)
        self._kept = [*_kept(type(booted), whole=whole)]
        self._fields = _kept(self._form.record, whole=whole)
        fields = self._fields
        self._item_type = cache(lambda name: item_type(fields[name]))
        self._written: dict[Instance, Any] = {}
        self._first: dict[tuple[Instance, str], int] = {}
        self._left_over: list[str] = []  # pieces of an unfinished field, deleted with the next write

    # -- from records --

    def states(self, records: Records) -> dict[Instance, Any]:
        """The states after a restart, by instance."""
        ours = sorted(key for key in records if key.startswith(PREFIX))
        found = {}
        for instance, keys in groupby(ours, key=lambda key: key.split("/")[1]):
            saved = evolve(self._fresh, **self._read(instance, [*keys], records))
            self._written[instance] = saved
            found[instance] = self._protocol.recover(self._me, self._form.read(saved))
        return found

    def _read(self, instance: Instance, keys: list[str], records: Records) -> dict[str, Any]:
        """The fields of one instance that were ever written."""
        fields: dict[str, Any] = {}
        pieces: dict[str, dict[str, bytes]] = {}
        items: dict[str, list[Any]] = {}
        for key in keys:
            _, _, name, *position = key.split("/")
            if isinstance(getattr(self._fresh, name), Table):
                key_type, value_type = get_args(plain_type(self._fields[name]))
                place = self._codec.unpack(bytes.fromhex(position[0]), key_type)
                value = self._codec.unpack(records[key], value_type)
                fields[name] = fields.get(name, getattr(self._fresh, name)).set(place, value)
                continue
            if self._divided(name, getattr(self._fresh, name)):
                pieces.setdefault(name, {})["/".join(position)] = records[key]
                continue
            if not position:
                fields[name] = self._codec.unpack(records[key], self._fields[name])
                continue
            self._first.setdefault((instance, name), int(position[0]))
            items.setdefault(name, []).append(self._codec.unpack(records[key], self._item_type(name)))
        fields.update({name: tuple(found) for name, found in items.items()})
        for name, found in pieces.items():
            if UNFINISHED in found:
                self._left_over += [f"{PREFIX}{instance}/{name}/{piece}" for piece in found]
                continue
            divided = self._divided(name, getattr(self._fresh, name))
            assert divided is not None
            fields[name] = divided.joined(found)
        return fields

    def _divided(self, name: str, value: Any) -> Divided[Any] | None:
        """How a field is stored in pieces; None if it is stored whole.  A sequence has a record for each item instead."""
        return None if isinstance(value, SEQUENCES) else self._codec.divided(plain_type(self._fields[name]))

    # -- to records --

    def may_change(self, batch: Batch) -> bool:
        """Whether there may be changes.  To compute them can take a while."""
        return bool(batch.forgotten) or any(
            getattr(step.before, name) is not getattr(step.after, name)
            for step in batch.steps
            for name in self._kept
        )

    def changes(self, batch: Batch) -> dict[str, bytes | None]:
        """The records in which durable fields differ from what was written last, and those of forgotten instances."""
        changes: dict[str, bytes | None] = dict.fromkeys(self._left_over)
        self._left_over = []
        for instance in batch.forgotten:
            changes.update(dict.fromkeys(self._keys(instance)))
            self._written.pop(instance, None)
        for instance, state in latest_states(batch).items():
            after = self._form.written(state)
            before = self._written.get(instance, self._fresh)
            for name in self._fields:
                old, new = getattr(before, name), getattr(after, name)
                if old is not new:
                    changes.update(self._field(instance, name, old, new))
            self._written[instance] = after
        return changes

    def _keys(self, instance: Instance) -> set[str]:
        """The keys of all records that an instance may have."""
        written, found = self._written.get(instance, self._fresh), set()
        for name in self._fields:
            found |= {f"{PREFIX}{instance}/{name}"}
            found |= {*self._field(instance, name, getattr(self._fresh, name), getattr(written, name))}
            self._first.pop((instance, name), None)
        return found

    def _field(self, instance: Instance, name: str, old: Any, new: Any) -> Changes:
        key = f"{PREFIX}{instance}/{name}"
        if isinstance(old, SEQUENCES) and isinstance(new, SEQUENCES):
            return self._items((instance, name), key, old, new)
        if isinstance(old, Table) and isinstance(new, Table):
            return self._entries(name, key, old, new)
        if divided := self._divided(name, new):
            return {f"{key}/{piece}": packed for piece, packed in divided.pieces(new, old).items()}
        return {} if old == new else {key: self._codec.pack(new, self._fields[name])}

    def _entries(self, name: str, key: str, old: Table[Any, Any], new: Table[Any, Any]) -> Changes:
        """The entries of a table that were set."""
        key_type, value_type = get_args(plain_type(self._fields[name]))
        changes: dict[str, bytes | None] = {}
        for place in new.set_since(old):
            value = new[place]
            packed = None if value is None else self._codec.pack(value, value_type)
            changes[f"{key}/{self._codec.pack(place, key_type).hex()}"] = packed
        return changes

    def _items(self, place: tuple[Instance, str], key: str, old: Items, new: Items) -> Changes:
        """The items that were removed at both ends of a sequence, and the items that were appended."""
        first = self._first.get(place, 0)
        cut = removed_in_front(old, new)
        same = common(old[cut:], new)
        gone = [*range(cut), *range(cut + same, len(old))]
        changes: dict[str, bytes | None] = {f"{key}/{first + position:012}": None for position in gone}
        kind = self._item_type(place[1])
        for position, item in enumerate(new[same:], first + cut + same):
            changes[f"{key}/{position:012}"] = self._codec.pack(item, kind)
        self._first[place] = first + cut
        return changes


def latest_states(batch: Batch) -> dict[Instance, Any]:
    """The states after a batch, of the instances that took steps and are not forgotten."""
    return {step.instance: step.after for step in batch.steps if step.instance not in batch.forgotten}


def _kept(record: type[Any], *, whole: bool) -> dict[str, Any]:
    """The durable fields of a record with their types, or all fields."""
    durable = durability(record)
    return {name: hint for name, hint in field_hints(record).items() if whole or durable.get(name, False)}


def item_type(hint: Any) -> Any:
    """The type of the items of a sequence: `tuple[item, ...]`, perhaps annotated."""
    return get_args(plain_type(hint))[0]


def plain_type(hint: Any) -> Any:
    """A type without its annotations."""
    while get_origin(hint) is Annotated:
        hint = hint.__origin__
    return hint


def removed_in_front(old: Items, new: Items) -> int:
    """The number of items that were removed from the beginning of a sequence."""
    if not old or (new and new[0] is old[0]):
        return 0
    if not new:
        return len(old)
    front = new[0]
    return next((place for place, item in enumerate(old) if item is front), len(old))


def common(old: Items, new: Items) -> int:
    """The length of the longest common beginning of two sequences."""
    shorter = min(len(old), len(new))
    if old[:shorter] == new[:shorter]:
        return shorter
    return next(place for place in range(shorter) if old[place] != new[place])
