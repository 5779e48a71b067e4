"""Converts the durable fields of a node's states to key-value records and back.

    state/<instance>/<field>               a field
    state/<instance>/<field>/+<number>     a later change to that field (`impl.storage.patches`)
    state/<instance>/<field>/<position>    an item of a sequence field
    state/<instance>/<field>/<key>         an entry of a table field
    state/<instance>/<field>/<piece>       a chunk of a chunked field (`impl.codec.Splitter`)
    state/<instance>/<field>/unfinished    an older version crashed mid-write; discard the chunks

When a sequence grows or is truncated at either end, or a table changes, only the changed items are written.
Any other large field gets a patch for each change, and is written whole only when its patches have outgrown it.
A field that only grows is never written whole again, if the node supplies the patches.
The protocol's `recover` determines the state after a restart. A state may be stored as a different record
type (`impl.codec.Representation`). This module is independent of how the records are stored.
"""

from functools import cache
from itertools import groupby
from typing import Any, get_args, get_origin

from attrs import define

from checker.lang import NodeProtocol, evolve
from checker.lang.hints import durability, members
from checker.lang.shared_tuple import SharedTuple
from impl.codec import Codec, Splitter, plain_type, unpack_plain
from impl.node import Batch, Changes, Instance, Records
from impl.storage import patches
from impl.storage.patches import count_removed_prefix, count_same_items
from specs.store.tables import Table

PREFIX = "state/"
UNFINISHED = "unfinished"
Items = tuple[Any, ...] | SharedTuple[Any]
SEQUENCES = (tuple, SharedTuple)
MIN_PATCHED = 1024
"""Size in bytes below which a field is always written whole."""


@define
class Stored:
    """The size in bytes of a field's record, and the keys and total size of the patches after it."""

    size: int
    patch_keys: list[str]
    patch_size: int = 0


class Archive:
    """Tracks the last states written, so that only changed records are written again."""

    def __init__(
        self,
        protocol: NodeProtocol[Any, Any, Any, Any, Any, Any],
        me: Any,
        codec: Codec,
        *,
        whole: bool = False,
    ) -> None:
        """With `whole`, volatile fields are stored too."""
        self._protocol = protocol
        self._me = me
        self._codec = codec
        booted = protocol.boot(me)
        self._form = codec.form(type(booted))
        self._fresh = self._form.to_record(booted)
        self._state_fields = [*_stored_fields(type(booted), codec, whole=whole)]
        self._fields = _stored_fields(self._form.record, codec, whole=whole)
        fields = self._fields
        self._sequences = {
            name for name, hint in fields.items() if is_itemised(hint, getattr(self._fresh, name))
        }
        self._item_type = cache(lambda name: item_type(fields[name]))
        self._written: dict[Instance, Any] = {}
        # A node's patches apply to its last written state, but not always to the one from the disk: `recover` may change it.
        self._current: set[Instance] = set()
        self._first_positions: dict[tuple[Instance, str], int] = {}
        self._stored: dict[tuple[Instance, str], Stored] = {}  # of the fields that may get patches
        self._unfinished_keys: list[str] = []  # chunks of an unfinished field, deleted by the next write

    # -- from records --

    def states(self, records: Records) -> dict[Instance, Any]:
        """Return the state of each instance after a restart."""
        state_keys = sorted(key for key in records if key.startswith(PREFIX))
        states = {}
        for instance, keys in groupby(state_keys, key=lambda key: key.split("/")[1]):
            saved = evolve(self._fresh, **self._read(instance, [*keys], records))
            self._written[instance] = saved
            states[instance] = self._protocol.recover(self._me, self._form.from_record(saved))
        return states

    def _read(self, instance: Instance, keys: list[str], records: Records) -> dict[str, Any]:
        """Decode the stored fields of one instance."""
        fields: dict[str, Any] = {}
        pieces: dict[str, dict[str, bytes]] = {}
        items: dict[str, list[Any]] = {}
        patched: dict[str, list[patches.Patch]] = {}
        for key in keys:
            _, _, name, *position = key.split("/")
            if name not in self._fields:  # a later version of the spec has removed it
                continue
            if isinstance(getattr(self._fresh, name), Table):
                key_type, value_type = get_args(plain_type(self._fields[name]))
                entry_key = self._codec.unpack(bytes.fromhex(position[0]), key_type)
                value = self._codec.unpack(records[key], value_type)
                fields[name] = fields.get(name, getattr(self._fresh, name)).set(entry_key, value)
                continue
            if self._find_splitter(name, getattr(self._fresh, name)):
                pieces.setdefault(name, {})["/".join(position)] = records[key]
                continue
            if not position:
                fields[name] = self._codec.unpack(records[key], self._fields[name])
                self._note_whole((instance, name), records[key])
                continue
            if position[0].startswith("+"):
                patched.setdefault(name, []).append(unpack_plain(records[key]))
                self._note_patch((instance, name), key, records[key])
                continue
            self._first_positions.setdefault((instance, name), int(position[0]))
            items.setdefault(name, []).append(self._codec.unpack(records[key], self._item_type(name)))
        fields.update({name: tuple(stored) for name, stored in items.items()})
        for name, changes in patched.items():
            fields[name] = patches.apply(self._codec, fields[name], self._fields[name], changes)
        for name, stored in pieces.items():
            if UNFINISHED in stored:
                self._unfinished_keys += [f"{PREFIX}{instance}/{name}/{piece}" for piece in stored]
                continue
            splitter = self._find_splitter(name, getattr(self._fresh, name))
            assert splitter is not None
            fields[name] = splitter.join(stored)
        return fields

    def _find_splitter(self, name: str, value: Any) -> Splitter[Any] | None:
        """Return the `Splitter` that stores a field in chunks, or None. Sequences have none: they get one
        record per item.
        """
        return None if isinstance(value, SEQUENCES) else self._codec.splitter(plain_type(self._fields[name]))

    # -- to records --

    def may_change(self, batch: Batch) -> bool:
        """True if a batch may have changed durable state. Much cheaper than calling `changes`."""
        if batch.forgotten or any(name in self._state_fields for _, name in batch.changes):
            return True
        return any(
            getattr(step.before, name) is not getattr(step.after, name)
            for step in batch.steps
            for name in self._state_fields
        )

    def changes(self, batch: Batch) -> dict[str, bytes | None]:
        """Return the records that changed since the last write, including deletions for forgotten instances."""
        changes: dict[str, bytes | None] = dict.fromkeys(self._unfinished_keys)
        self._unfinished_keys = []
        for instance in batch.forgotten:
            changes.update(dict.fromkeys(self._release_keys(instance)))
            self._written.pop(instance, None)
            self._current.discard(instance)
        for instance, state in latest_states(batch).items():
            after = self._form.to_record(state)
            before = self._written.get(instance, self._fresh)
            for name in self._fields:
                old, new = getattr(before, name), getattr(after, name)
                change = batch.changes.get((instance, name))
                if change and instance in self._current and name not in self._sequences:
                    patch = patches.combine(change.patches)
                    changes.update(self._patch_field((instance, name), new, patch, change.replaces))
                elif old is not new:
                    changes.update(self._field_changes(instance, name, old, new))
            self._written[instance] = after
            self._current.add(instance)
        return changes

    def _release_keys(self, instance: Instance) -> set[str]:
        """Stop tracking the fields of an instance. Returns the keys of all records that it may have."""
        written, keys = self._written.get(instance, self._fresh), set()
        for name in self._fields:
            keys |= {f"{PREFIX}{instance}/{name}", *self._drop_patches((instance, name))}
            keys |= {*self._field_changes(instance, name, getattr(self._fresh, name), getattr(written, name))}
            self._first_positions.pop((instance, name), None)
            self._stored.pop((instance, name), None)
        return keys

    def _field_changes(self, instance: Instance, name: str, old: Any, new: Any) -> Changes:
        key = f"{PREFIX}{instance}/{name}"
        if name in self._sequences and isinstance(old, SEQUENCES) and isinstance(new, SEQUENCES):
            return self._sequence_changes((instance, name), key, old, new)
        if isinstance(old, Table) and isinstance(new, Table):
            return self._table_changes(name, key, old, new)
        if splitter := self._find_splitter(name, new):
            return {f"{key}/{piece}": packed for piece, packed in splitter.split(new, old).items()}
        field, codec = (instance, name), self._codec
        if field not in self._stored and old != new:
            return self._patch_field(field, new, None)
        patch = patches.diff(codec, old, new, self._fields[name], codec.plain)
        return {} if patch is None else self._patch_field(field, new, patch)

    def _patch_field(
        self, field: tuple[Instance, str], new: Any, patch: patches.Patch | None, replaces: bool = True
    ) -> Changes:
        """Return the record of a patch, or the whole field if that is small or its patches take as much room.

        Only a patch that `replaces` something makes stored data obsolete, so no other causes a rewrite.
        """
        key, stored = f"{PREFIX}{field[0]}/{field[1]}", self._stored.get(field)
        if stored and patch:
            packed = self._codec.pack_plain(patch)
            if not replaces or stored.patch_size + 2 * len(packed) < stored.size:
                patch_key = f"{key}/+{len(stored.patch_keys):012}"
                self._note_patch(field, patch_key, packed)
                return {patch_key: packed}
        packed, obsolete = self._codec.pack(new, self._fields[field[1]]), self._drop_patches(field)
        self._note_whole(field, packed)
        return {**dict.fromkeys(obsolete), key: packed}

    def _note_whole(self, field: tuple[Instance, str], packed: bytes) -> None:
        if len(packed) >= MIN_PATCHED:
            self._stored[field] = Stored(len(packed), [])

    def _note_patch(self, field: tuple[Instance, str], key: str, patch: bytes) -> None:
        self._stored[field].patch_keys.append(key)
        self._stored[field].patch_size += len(key) + len(patch)

    def _drop_patches(self, field: tuple[Instance, str]) -> list[str]:
        """Stop patching a field. Returns the keys of its patches."""
        stored = self._stored.pop(field, None)
        return stored.patch_keys if stored else []

    def _table_changes(self, name: str, key: str, old: Table[Any, Any], new: Table[Any, Any]) -> Changes:
        """Return the records for the table entries that were set."""
        key_type, value_type = get_args(plain_type(self._fields[name]))
        changes: dict[str, bytes | None] = {}
        for entry_key in new.set_since(old):
            value = new[entry_key]
            packed = None if value is None else self._codec.pack(value, value_type)
            changes[f"{key}/{self._codec.pack(entry_key, key_type).hex()}"] = packed
        return changes

    def _sequence_changes(self, field: tuple[Instance, str], key: str, old: Items, new: Items) -> Changes:
        """Return the record changes that turn the sequence `old` into `new`.

        Items removed from either end are deleted, and appended items are written.
        """
        first = self._first_positions.get(field, 0)
        cut = count_removed_prefix(old, new)
        item_hint = self._item_type(field[1])
        same = count_same_items(self._codec, old[cut:], new, item_hint)
        removed = [*range(cut), *range(cut + same, len(old))]
        changes: dict[str, bytes | None] = {f"{key}/{first + position:012}": None for position in removed}
        for position, item in enumerate(new[same:], first + cut + same):
            changes[f"{key}/{position:012}"] = self._codec.pack(item, item_hint)
        self._first_positions[field] = first + cut
        return changes


def read_field(codec: Codec, records: Records, name: str, hint: Any) -> Any:
    """Decode one field of a spec that runs a single instance. Returns `...` if it has no record."""
    key = f"{PREFIX}/{name}"
    parts = [records[each] for each in sorted(records) if each.startswith(f"{key}/")]
    if key in records:
        return patches.apply(codec, codec.unpack(records[key], hint), hint, [*map(unpack_plain, parts)])
    return codec.value([*map(unpack_plain, parts)], hint) if parts else ...


def latest_states(batch: Batch) -> dict[Instance, Any]:
    """Return the final state of each instance that took a step in the batch and is not forgotten."""
    return {step.instance: step.after for step in batch.steps if step.instance not in batch.forgotten}


def _stored_fields(record: type[Any], codec: Codec, *, whole: bool) -> dict[str, Any]:
    """Return the types of a record's durable fields by name, or of all fields with `whole`."""
    durable = durability(record)
    return {
        name: hint for name, hint in codec.field_types(record).items() if whole or durable.get(name, False)
    }


def item_type(hint: Any) -> Any:
    """Return the item type of a possibly annotated `tuple[item, ...]`."""
    return get_args(plain_type(hint))[0]


def is_itemised(hint: Any, booted: Any) -> bool:
    """True if a field is stored as one record per item: a sequence of any length that starts empty.

    Items that `boot` supplies are never written, and a tuple of fixed length has no single item type.
    """
    is_fixed = get_origin(plain_type(hint)) is tuple and ... not in get_args(plain_type(hint))
    is_union = len(members(plain_type(hint))) > 1
    return isinstance(booted, SEQUENCES) and not booted and not is_fixed and not is_union
