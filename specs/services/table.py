"""A database table with serializable, optimistic transactions."""

from __future__ import annotations

from typing import Any

from checker.lang import Service
from checker.lang.processes import snapshot


class Conflict(Exception):
    """A transaction did not commit, because a row that it read has changed. It has written nothing."""


class Table(Service):
    """Durable rows by key; None means no row. It needs no action, because nothing in it depends on time.

    For several tables in one transaction, use keys such as `("orders", order)`.
    """

    rows: dict[Any, Any] = {}

    async def get(self, key: Any) -> Any:
        """Return a row, or None."""
        return self.rows.get(key)

    async def scan(self) -> dict[Any, Any]:
        """Return all rows by key."""
        return dict(self.rows)

    async def put(self, key: Any, row: Any) -> None:
        """Insert or replace a row."""
        self._write(key, row)

    async def insert(self, key: Any, row: Any) -> bool:
        """Insert a row unless the key has one. Return True if it was inserted."""
        return await self.compare_and_set(key, None, row)

    async def delete(self, key: Any) -> None:
        """Remove a row, if there is one."""
        self.rows.pop(key, None)

    async def compare_and_set(self, key: Any, expected: Any, row: Any) -> bool:
        """Write a row if the current one equals `expected`. Return True if it was written."""
        if self.rows.get(key) != expected:
            return False
        self._write(key, row)
        return True

    async def commit(self, reads: dict[Any, Any], writes: dict[Any, Any]) -> None:
        """Write several rows at once. Raises Conflict if a row differs from the one in `reads`."""
        if any(self.rows.get(key) != row for key, row in reads.items()):
            raise Conflict
        self.rows = {key: row for key, row in (self.rows | writes).items() if row is not None}

    def transaction(self) -> Transaction:
        """Begin a transaction: `async with table.transaction() as tx`."""
        return Transaction(self)

    def _write(self, key: Any, row: Any) -> None:
        if row is None:
            self.rows.pop(key, None)
        else:
            self.rows[key] = row


class Transaction:
    """Buffers writes, and commits them when its `async with` block ends without an exception.

    It takes no locks. Each row is read once, at its latest committed value, and the commit raises Conflict if
    one of them has changed. Until then, two rows may come from different moments.
    """

    def __init__(self, table: Table) -> None:
        self.table = table
        self.reads: dict[Any, Any] = {}
        self.writes: dict[Any, Any] = {}

    async def __aenter__(self) -> Transaction:
        return self

    async def __aexit__(self, error_type: object, error: object, traceback: object) -> None:
        if error_type is None:
            await self.table.commit(self.reads, self.writes)

    async def get(self, key: Any) -> Any:
        """Return a copy of a row as this transaction sees it, or None."""
        if key in self.writes:
            return snapshot(self.writes[key])
        if key not in self.reads:
            self.reads[key] = await self.table.get(key)
        return snapshot(self.reads[key])  # the caller may change it, and the commit needs the original

    async def put(self, key: Any, row: Any) -> None:
        """Insert or replace a row at the commit."""
        self.writes[key] = snapshot(row)

    async def delete(self, key: Any) -> None:
        """Remove a row at the commit."""
        self.writes[key] = None
