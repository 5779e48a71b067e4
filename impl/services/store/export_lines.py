"""The export format: the full state of a store as JSON Lines, readable by people and by tools such as `jq`.

    {"schema": "quorate.export/1", "service": "store", "counts": {"entries": 1, ...}, "state": {"revision": 2, ...}}
    {"entry": "greeting", "value": "hello", "revision": 2}
    {"counter": "visits", "value": 7}
    {"lock": "printer", "owner": "ann", "token": 3, "until_ms": 60000}
    {"session": 1, "serial": 1, "answer": {"Written": {"revision": 2}}, "used": 2, "digest": {"base64": "..."}}
    {"sha256": "..."}

The header holds the state's scalar fields. Bytes that are not UTF-8 are written as `{"base64": ...}`. Fields with
default values are omitted. The last line holds the SHA-256 of all preceding lines.
`impl.services.store.export_file` handles the files.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime
from hashlib import sha256
from typing import Any

from attrs import NOTHING, fields, frozen, has

from checker.lang.hints import field_hints
from impl.codec import BYTES, Codec, Malformed, Representation
from impl.services.store.snapshot_records import HINTS, SCALAR_FIELDS, TABLES
from specs.consensus.raft.server import Command
from specs.store import machine
from specs.store.tables import Table

SCHEMA = "quorate.export/1"
EMPTY_STATE = machine.State()
CHUNK_BYTES = 1 << 15
"""Approximate chunk size in bytes. Encoding blocks the node, so a chunk is about a millisecond of work."""

Line = dict[str, Any]
encode_json = json.JSONEncoder(ensure_ascii=False, separators=(", ", ": ")).encode


def _bytes_to_data(value: bytes) -> Any:
    try:
        return value.decode()
    except UnicodeDecodeError:
        return {"base64": b64encode(value).decode()}


def _bytes_from_data(data: Any) -> bytes:
    return data.encode() if isinstance(data, str) else b64decode(data["base64"], validate=True)


CODEC = Codec({}, {Command: BYTES}, {bytes: Representation(Any, _bytes_to_data, _bytes_from_data)})


@frozen
class TableFormat:
    """Converts the items of one table to and from export lines."""

    table: str
    key_field: str  # the JSON field that holds the item's key
    key_type: Any
    value_type: Any
    defaults: Mapping[str, Any]  # encoded defaults; fields with these values are omitted

    @classmethod
    def of(cls, table: str) -> TableFormat:
        """Build the converter for the named table of the state."""
        key_type, value_type = TABLES[table]
        word = {"entries": "entry"}.get(table, table.removesuffix("s"))
        return cls(table, word, key_type, value_type, defaults_of(value_type))

    def line(self, key: Any, value: Any) -> Line:
        """Convert a table item to an export line."""
        data = CODEC.plain(value, self.value_type)
        rest = omit_defaults(self.defaults, data) if has(self.value_type) else {"value": data}
        return {self.key_field: CODEC.plain(key, self.key_type), **rest}

    def item(self, line: Line) -> tuple[Any, Any]:
        """Parse an export line into a (key, value) pair.

        Raises:
            Malformed: if the line is invalid.
        """
        rest = {name: data for name, data in line.items() if name != self.key_field}
        if not has(self.value_type):
            if [*rest] != ["value"]:
                raise Malformed(f"`value` expected, not {', '.join(rest)}")
            rest = rest["value"]
        return CODEC.value(line[self.key_field], self.key_type), CODEC.value(rest, self.value_type)


def defaults_of(type_: Any) -> dict[str, Any]:
    """Return the encoded default values of a record's fields."""
    if not has(type_):
        return {}
    hints = field_hints(type_)
    defaults = {field.name: field.default for field in fields(type_) if field.default is not NOTHING}
    return {name: CODEC.plain(default, hints[name]) for name, default in defaults.items()}


def omit_defaults(defaults: Mapping[str, Any], data: Line) -> Line:
    """Return an encoded record without the fields that have their default values."""
    return {name: value for name, value in data.items() if name not in defaults or value != defaults[name]}


ITEMS = {items.key_field: items for items in map(TableFormat.of, TABLES)}
"""The converter for each table, keyed by the first field of its lines."""


def counts_of(state: machine.State) -> dict[str, int]:
    """Return the number of items in each non-empty table."""
    return {table: count for table in TABLES if (count := len(getattr(state, table)))}


def build_header(state: machine.State, about: Mapping[str, str]) -> Line:
    """Build the header line, including the metadata in `about`."""
    return {
        "schema": SCHEMA,
        "service": "store",
        "time": datetime.now(UTC).isoformat(timespec="seconds"),
        **about,
        "counts": counts_of(state),
        "state": {
            name: value
            for name in SCALAR_FIELDS
            if (value := getattr(state, name)) != getattr(EMPTY_STATE, name)
        },
    }


def lines(state: machine.State, head: Line) -> Iterator[bytes]:
    """Yield the export of a state in chunks, starting with the header `head`."""
    digest = sha256()
    for chunk in _coalesce(_all_lines(head, state)):
        digest.update(chunk)
        yield chunk
    yield last_line(digest.hexdigest())


def last_line(digest: str) -> bytes:
    """Return the checksum line that ends an export."""
    return encode_json({"sha256": digest}).encode() + b"\n"


def _all_lines(head: Line, state: machine.State) -> Iterator[bytes]:
    yield encode_json(head).encode() + b"\n"
    for items in ITEMS.values():
        for key, value in getattr(state, items.table).items():
            yield encode_json(items.line(key, value)).encode() + b"\n"


def _coalesce(parts: Iterator[bytes]) -> Iterator[bytes]:
    """Coalesce short byte strings into larger chunks."""
    buffer: list[bytes] = []
    length = 0
    for part in parts:
        buffer.append(part)
        length += len(part)
        if length >= CHUNK_BYTES:
            yield b"".join(buffer)
            buffer, length = [], 0
    if buffer:
        yield b"".join(buffer)


def parse_state(head: Line, rest: Iterator[bytes], progress: Callable[[int], None]) -> machine.State:
    """Parse a state from the header and the item lines. `progress` receives the number of lines read.

    Raises:
        Malformed: if a line is invalid. The message gives the line number.
    """
    tables: dict[str, list[tuple[Any, Any]]] = {}
    for number, text in enumerate(rest, 2):
        try:
            line = json.loads(text)
            items = ITEMS[next(iter(line))]
            tables.setdefault(items.table, []).append(items.item(line))
        except (ValueError, LookupError, TypeError, AttributeError, StopIteration, RecursionError) as error:
            raise Malformed(f"line {number}: {type(error).__name__} {error}") from error
        if number % 1000 == 0:
            progress(number)
    if {table: len(items) for table, items in tables.items()} != head["counts"]:
        raise Malformed("line 1: the item counts do not match the file")
    unknown = {*head["state"]} - {*SCALAR_FIELDS}
    if unknown:
        raise Malformed(f"line 1: unknown state field {', '.join(sorted(unknown))}")
    scalars: dict[str, Any] = {name: CODEC.value(data, HINTS[name]) for name, data in head["state"].items()}
    return machine.State(**scalars, **{table: Table(items) for table, items in tables.items()})  # type: ignore[arg-type]
