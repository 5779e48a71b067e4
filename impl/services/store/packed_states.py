"""The state of the store as bytes in a message, and back.

A large state takes seconds to pack and to unpack, so that happens in threads.  The rule it keeps: the bytes are
those that released versions write and read.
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
    """A state as plain data, without fields that the released version lacks, as long as they are empty."""
    data = PLAIN.plain(state, machine.State)
    return {name: part for name, part in data.items() if part or name not in machine.ADDED}


STATES = Values(state_to_data, lambda data: PLAIN.value(data, machine.State))


class Packing:
    """Packs the state of the last snapshot that was sent.  A large state is packed in a thread, which often lets others run.

    The snapshot cannot be sent meanwhile.  For the leader that is a lost message, and it sends the snapshot again.
    """

    def __init__(self) -> None:
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="packing")
        self._snapshot: Applied | None = None
        self._packed = Future[Parts]()

    def __call__(self, snapshot: Applied) -> Parts:
        """The state in parts.

        Raises:
            NotYet: if it takes a while.
        """
        if snapshot is not self._snapshot:
            self._snapshot = snapshot
            self._packed.cancel()  # unless it has begun
            self._packed = self._thread.submit(self._pack, snapshot.state)
        if snapshot.state.size > AT_ONCE and not self._packed.done():
            raise NotYet
        return self._packed.result()

    def _pack(self, state: machine.State) -> Parts:
        return Parts([*in_parts(plain_rows(state))])


def plain_rows(state: machine.State) -> dict[str, Any]:
    """A state as plain data.  The items of its tables are converted while they are packed, since there are many."""
    tables = {name: getattr(state, name) for name in TABLES}
    nothing: dict[str, Any] = dict.fromkeys(tables, Table())
    rest = state_to_data(evolve(state, **nothing))
    rows = {name: Rows(len(table), row(table, *TABLES[name])) for name, table in tables.items() if len(table)}
    return {name: rows.get(name, rest.get(name)) for name in HINTS if name in rows or name in rest}


def row(table: Table[Any, Any], key_kind: Any, value_kind: Any) -> Iterator[tuple[Any, Any]]:
    """The items of a table as plain data."""
    plain_key, plain_value = PLAIN.plainer(key_kind), PLAIN.plainer(value_kind)
    for key, value in table.items():
        yield plain_key(key), plain_value(value)


def unpack_state(apply: Apply, data: Any) -> Applied:
    """The state that a message has in these bytes.  The items of its tables are converted in groups, since there are many."""
    plain = exactly(dict, unpacked(exactly(bytes, data)))
    rows = {name: exactly(list, plain[name]) for name in TABLES if name in plain}
    rest = PLAIN.value({**plain, **dict.fromkeys(rows, ())}, machine.State)
    tables: dict[str, Any] = {name: table_of(found, name) for name, found in rows.items()}
    return Applied(apply, evolve(rest, **tables))


def table_of(rows: list[Any], name: str) -> Table[Any, Any]:
    """A table of the state, from its items as plain data."""
    kind: Any = tuple[tuple[TABLES[name]], ...]  # type: ignore[valid-type]  # the types of key and value
    groups = (rows[start : start + MANY] for start in range(0, len(rows), MANY))
    return Table(chain.from_iterable(PLAIN.value(group, kind) for group in groups))


def whole_states(apply: Apply) -> Values[Applied]:
    """How the state of a snapshot is written in a message, and read."""
    return Values(Packing(), partial(unpack_state, apply))
