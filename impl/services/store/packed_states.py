"""Encodes and decodes the store's state for snapshot messages.

A large state takes seconds to encode or decode, so this runs in threads. Invariant: the encoding is the same
as in earlier versions.
"""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from itertools import chain
from typing import Any

from checker.lang import evolve
from impl.codec import Codec, NotYet, Values, exactly, unpacked
from impl.packing import MANY, Parts, Rows, in_parts
from impl.services.store import machine
from impl.services.store.digests import AT_ONCE
from impl.services.store.pieces import HINTS, TABLES
from impl.services.store.snapshot import Applied, Apply
from impl.tables import Table

PLAIN = Codec({})


def state_to_data(state: machine.State) -> Any:
    """Convert a state to plain data, omitting empty fields that earlier versions do not have."""
    data = PLAIN.plain(state, machine.State)
    return {name: value for name, value in data.items() if value or name not in machine.ADDED}


STATES = Values(state_to_data, lambda data: PLAIN.value(data, machine.State))


class Packing:
    """Encodes the latest snapshot's state in a background thread that yields the GIL often, and caches the result.

    A large snapshot cannot be sent until it is encoded. The leader treats this as a lost message and sends it
    again.
    """

    def __init__(self) -> None:
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="packing")
        self._snapshot: Applied | None = None
        self._packed = Future[Parts]()

    def __call__(self, snapshot: Applied) -> Parts:
        """Return the encoded state in chunks.

        Raises:
            NotReady: if a large state is still being encoded.
        """
        if snapshot is not self._snapshot:
            self._snapshot = snapshot
            self._packed.cancel()  # has no effect once encoding has started
            self._packed = self._thread.submit(self._pack, snapshot.state)
        if snapshot.state.size > AT_ONCE and not self._packed.done():
            raise NotYet
        return self._packed.result()

    def _pack(self, state: machine.State) -> Parts:
        return Parts([*in_parts(plain_rows(state))])


def plain_rows(state: machine.State) -> dict[str, Any]:
    """Convert a state to plain data whose large tables are converted lazily during encoding."""
    tables = {name: getattr(state, name) for name in TABLES}
    empty: dict[str, Any] = dict.fromkeys(tables, Table())
    rest = state_to_data(evolve(state, **empty))
    rows = {name: Rows(len(table), row(table, *TABLES[name])) for name, table in tables.items() if len(table)}
    return {name: rows.get(name, rest.get(name)) for name in HINTS if name in rows or name in rest}


def row(table: Table[Any, Any], key_type: Any, value_type: Any) -> Iterator[tuple[Any, Any]]:
    """Yield the items of a table as plain data."""
    plain_key, plain_value = PLAIN.plainer(key_type), PLAIN.plainer(value_type)
    for key, value in table.items():
        yield plain_key(key), plain_value(value)


def unpack_state(apply: Apply, data: Any) -> Applied:
    """Decode the state in a snapshot message. Tables can be large, so their items are converted in groups."""
    plain = exactly(dict, unpacked(exactly(bytes, data)))
    rows = {name: exactly(list, plain[name]) for name in TABLES if name in plain}
    rest = PLAIN.value({**plain, **dict.fromkeys(rows, ())}, machine.State)
    tables: dict[str, Any] = {name: table_of(items, name) for name, items in rows.items()}
    return Applied(apply, evolve(rest, **tables))


def table_of(rows: list[Any], name: str) -> Table[Any, Any]:
    """Build the named table of the state from its items as plain data."""
    type_: Any = tuple[tuple[TABLES[name]], ...]  # type: ignore[valid-type]  # the types of key and value
    groups = (rows[start : start + MANY] for start in range(0, len(rows), MANY))
    return Table(chain.from_iterable(PLAIN.value(group, type_) for group in groups))


def whole_states(apply: Apply) -> Values[Applied]:
    """Return the conversion that encodes a snapshot's full state in a message."""
    return Values(Packing(), partial(unpack_state, apply))
