"""The whole state of a store as lines of JSON, for people and for tools like `jq`.

    {"schema": "quorate.export/1", "service": "store", "counts": {"entries": 1, ...}, "state": {"revision": 2, ...}}
    {"entry": "greeting", "value": "hello", "revision": 2}
    {"counter": "visits", "value": 7}
    {"lock": "printer", "owner": "ann", "token": 3, "until_ms": 60000}
    {"session": 1, "serial": 1, "answer": {"Written": {"revision": 2}}, "used": 2, "digest": {"base64": "..."}}
    {"sha256": "..."}

The first line has the fields of the state that are no tables.  Bytes that are no text stand as `{"base64": ...}`.  Fields
with their default values are left out, so earlier versions can read what does not use the later fields.  The last line has
the SHA-256 of all lines before it.  `impl.services.store.export_file` reads such lines from a file.
"""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime
from hashlib import sha256
from typing import Any

from attrs import NOTHING, fields, frozen, has

from checker.lang.hints import field_hints
from impl.codec import BYTES, Codec, Form, Malformed
from impl.services.store import machine
from impl.services.store.pieces import HINTS, REST, TABLES
from impl.tables import Table
from specs.consensus.raft_server import Command

SCHEMA = "quorate.export/1"
NOTHING_YET = machine.State()
AT_ONCE = 1 << 15
"""Bytes, roughly, that are written at a time.  A node does nothing else meanwhile, so this is a millisecond of work."""

Line = dict[str, Any]
encoded = json.JSONEncoder(ensure_ascii=False, separators=(", ", ": ")).encode


def _bytes_to_data(value: bytes) -> Any:
    try:
        return value.decode()
    except UnicodeDecodeError:
        return {"base64": b64encode(value).decode()}


def _bytes_from_data(data: Any) -> bytes:
    return data.encode() if isinstance(data, str) else b64decode(data["base64"], validate=True)


CODEC = Codec({}, {Command: BYTES}, {bytes: Form(Any, _bytes_to_data, _bytes_from_data)})


@frozen
class Items:
    """How the items of a table stand in lines."""

    table: str
    word: str  # the name of the key
    key_kind: Any
    value_kind: Any
    defaults: Mapping[str, Any]  # the data of fields that are left out

    @classmethod
    def of(cls, table: str) -> Items:
        """The items of a table of the state."""
        key_kind, value_kind = TABLES[table]
        word = {"entries": "entry"}.get(table, table.removesuffix("s"))
        return cls(table, word, key_kind, value_kind, defaults_of(value_kind))

    def line(self, key: Any, value: Any) -> Line:
        """An item as a line."""
        data = CODEC.plain(value, self.value_kind)
        rest = without(self.defaults, data) if has(self.value_kind) else {"value": data}
        return {self.word: CODEC.plain(key, self.key_kind), **rest}

    def item(self, line: Line) -> tuple[Any, Any]:
        """The item that a line stands for.

        Raises:
            Malformed: if it is none.
        """
        rest = {name: data for name, data in line.items() if name != self.word}
        if not has(self.value_kind):
            if [*rest] != ["value"]:
                raise Malformed(f"`value` expected, not {', '.join(rest)}")
            rest = rest["value"]
        return CODEC.value(line[self.word], self.key_kind), CODEC.value(rest, self.value_kind)


def defaults_of(kind: Any) -> dict[str, Any]:
    """The data of those fields of a record that have a default value."""
    if not has(kind):
        return {}
    hints = field_hints(kind)
    known = {field.name: field.default for field in fields(kind) if field.default is not NOTHING}
    return {name: CODEC.plain(default, hints[name]) for name, default in known.items()}


def without(defaults: Mapping[str, Any], data: Line) -> Line:
    """A record without the fields that have their default values."""
    return {name: each for name, each in data.items() if name not in defaults or each != defaults[name]}


ITEMS = {items.word: items for items in map(Items.of, TABLES)}
"""By the first word of their lines."""


def counts_of(state: machine.State) -> dict[str, int]:
    """The number of items in each table that has any."""
    return {table: count for table in TABLES if (count := len(getattr(state, table)))}


def head_of(state: machine.State, about: Mapping[str, str]) -> Line:
    """The first line, with some texts about the store."""
    return {
        "schema": SCHEMA,
        "service": "store",
        "time": datetime.now(UTC).isoformat(timespec="seconds"),
        **about,
        "counts": counts_of(state),
        "state": {
            name: each for name in REST if (each := getattr(state, name)) != getattr(NOTHING_YET, name)
        },
    }


def lines(state: machine.State, head: Line) -> Iterator[bytes]:
    """The state of a store as pieces of a file that begins with `head`."""
    digest = sha256()
    for piece in _joined(_all_lines(head, state)):
        digest.update(piece)
        yield piece
    yield last_line(digest.hexdigest())


def last_line(digest: str) -> bytes:
    """The line that ends a file."""
    return encoded({"sha256": digest}).encode() + b"\n"


def _all_lines(head: Line, state: machine.State) -> Iterator[bytes]:
    yield encoded(head).encode() + b"\n"
    for items in ITEMS.values():
        for key, value in getattr(state, items.table).items():
            yield encoded(items.line(key, value)).encode() + b"\n"


def _joined(parts: Iterator[bytes]) -> Iterator[bytes]:
    """The same bytes in larger pieces."""
    found: list[bytes] = []
    length = 0
    for part in parts:
        found.append(part)
        length += len(part)
        if length >= AT_ONCE:
            yield b"".join(found)
            found, length = [], 0
    if found:
        yield b"".join(found)


def state_of(head: Line, rest: Iterator[bytes], progress: Callable[[int], None]) -> machine.State:
    """The state that some lines stand for, without the last line.  `progress` is told how many were read.

    Raises:
        Malformed: if they stand for none.  The message names the line.
    """
    found: dict[str, list[tuple[Any, Any]]] = {}
    for number, text in enumerate(rest, 2):
        try:
            line = json.loads(text)
            items = ITEMS[next(iter(line))]
            found.setdefault(items.table, []).append(items.item(line))
        except (ValueError, LookupError, TypeError, AttributeError, StopIteration, RecursionError) as error:
            raise Malformed(f"line {number}: {type(error).__name__} {error}") from error
        if number % 1000 == 0:
            progress(number)
    if {table: len(items) for table, items in found.items()} != head["counts"]:
        raise Malformed("line 1 counts other items than there are")
    unknown = {*head["state"]} - {*REST}
    if unknown:
        raise Malformed(f"line 1: there is no {', '.join(sorted(unknown))} in a state")
    known: dict[str, Any] = {name: CODEC.value(data, HINTS[name]) for name, data in head["state"].items()}
    return machine.State(**known, **{table: Table(items) for table, items in found.items()})  # type: ignore[arg-type]
