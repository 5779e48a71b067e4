"""A snapshot on disk, in pieces: a record for each key, counter, lock and session.

So the cost of a new snapshot depends on the changes since the last one, and not on the size of the store.

    head                     the number of entries that it covers, the last entry, and the fields of the state that are no tables
    <table>/<key in hex>     an item of a table
    members                  the latest configuration that it covers, if there is any
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, get_args, get_origin

from checker.lang.hints import field_hints
from impl.codec import Codec
from impl.node import Changes, Records
from impl.services.store import machine
from impl.services.store.members import COMMANDS
from impl.services.store.snapshot import Applied, Apply
from impl.tables import Table
from specs.consensus.raft_server import Command, Entry

CODEC = Codec({}, {Command: COMMANDS})
HINTS = field_hints(machine.State)
TABLES = {name: get_args(hint) for name, hint in HINTS.items() if get_origin(hint) is Table}
"""The tables of a state, each with its types of keys and values."""
REST = [name for name in HINTS if name not in TABLES]
HEAD = "head"
MEMBERS = "members"
Head = tuple[int, Entry | None, dict[str, int]]


def pieces(snapshot: Applied, older: Applied) -> Changes:
    """The pieces that differ between a snapshot and an older one."""
    changes: dict[str, bytes | None] = {HEAD: _head(snapshot)}
    if snapshot.configuration is not older.configuration:
        changes[MEMBERS] = CODEC.pack(snapshot.configuration, Command)
    for name in TABLES:
        table, old = getattr(snapshot.state, name), getattr(older.state, name)
        # In a leader's snapshot all keys count as set, but its follower has most of the values.
        if changed := [key for key in table.set_since(old) if table[key] != old[key]]:
            changes.update(_items(name, table, changed))
    return changes


def _items(name: str, table: Table[Any, Any], keys: Iterable[Any]) -> Iterator[tuple[str, Any]]:
    """The pieces for some keys of a table; None for a key that is absent."""
    pack_key, pack_value = map(CODEC.packer, TABLES[name])
    for key in keys:
        value = table[key]
        yield f"{name}/{pack_key(key).hex()}", None if value is None else pack_value(value)


def _head(snapshot: Applied) -> bytes:
    rest = {name: getattr(snapshot.state, name) for name in REST}
    return CODEC.pack((snapshot.length, snapshot.last, rest), Head)


def joined(apply: Apply, records: Records) -> Applied:
    """The snapshot that consists of these pieces."""
    length, last, rest = CODEC.unpack(records[HEAD], Head)
    items: dict[str, list[tuple[Any, Any]]] = {name: [] for name in TABLES}
    for place, packed in records.items():
        if place not in {HEAD, MEMBERS}:
            name, _, key = place.partition("/")
            key_kind, value_kind = TABLES[name]
            items[name].append((CODEC.unpack(bytes.fromhex(key), key_kind), CODEC.unpack(packed, value_kind)))
    tables: dict[str, Any] = {name: Table(found) for name, found in items.items()}
    state = machine.State(**rest, **tables)
    configuration = CODEC.unpack(records[MEMBERS], Command) if MEMBERS in records else None
    return Applied(apply, state, length, last, configuration)
