"""Warns where it would matter that threads share a pool of connections. Here, each process has a pool of its own.

Threads could tell in two ways: one gets what another has left in a session, or the pool runs dry while each holds one
connection and waits for a second. SQLAlchemy's loaders are watched here too, because their order is that of a set.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable
from functools import wraps
from typing import Any

from checker.engine.asyncio.blocking.guest import current_guest
from checker.engine.servers.postgres.session import Session

LEAK = (
    "this returns a connection to its pool with a lock or a setting. Each process has its own pool here, but another "
    "thread could get that connection."
)
EXHAUSTION = (
    "this takes a second connection from a pool. Each process has its own pool here, but threads that share one can "
    "exhaust it."
)

LOADERS = (
    "this loads several relationships in an order that differs between interpreters. Only one order is explored, which "
    "matters if another session commits in between."
)

_loads: dict[tuple[Any, ...], Any] = {}
"""The first relationship that the last query has loaded, by the path to its parent."""

sessions: list[Session] = []
"""Those of this guest, in the order in which they were opened."""

_lent: dict[int, tuple[Session, int, Any]] = {}
_known: dict[int, Session] = {}


def _lend(connection: object, pool: object) -> None:
    """A connection that is lent for the first time has just been opened."""
    if sessions:
        session = _known.setdefault(id(connection), sessions[-1])
        _lent[id(connection)] = session, id(pool), session.lasting_state
        if Counter(own for _, own, _ in _lent.values())[id(pool)] > 1:
            current_guest().report(EXHAUSTION)


def _take_back(connection: object) -> None:
    loan = _lent.pop(id(connection), None)
    if loan and loan[0].lasting_state != loan[2] and not getattr(connection, "closed", False):
        current_guest().report(LEAK)


def _note_query(query: Any) -> None:
    if not query.is_relationship_load or query.lazy_loaded_from is not None:
        _loads.clear()
    elif (path := query.loader_strategy_path.path) and _loads.setdefault(path[:-1], path[-1]) is not path[-1]:
        current_guest().report(LOADERS)


def _follow(cls: type[Any], name: str, notice: Callable[..., object]) -> None:
    """Call `notice` with the result and the arguments, after each call of a method."""
    method = getattr(cls, name)

    @wraps(method)
    def call(*arguments: Any, **keywords: Any) -> Any:
        notice(result := method(*arguments, **keywords), *arguments, **keywords)
        return result

    setattr(cls, name, call)


def watch_pools() -> None:
    """In the template of the guests: observe the pools of SQLAlchemy and psycopg2, if the program uses them."""
    if (pools := sys.modules.get("sqlalchemy.pool")) is not None:
        listen = sys.modules["sqlalchemy.event"].listen
        _follow(pools.QueuePool, "connect", lambda proxy, pool: _lend(proxy.dbapi_connection, pool))
        listen(pools.QueuePool, "connect", lambda connection, _: _known.pop(id(connection), None))
        listen(pools.QueuePool, "checkin", lambda connection, _: _take_back(connection))
        if (orm := sys.modules.get("sqlalchemy.orm")) is not None:
            listen(orm.Session, "do_orm_execute", _note_query)
    if (pools := sys.modules.get("psycopg2.pool")) is not None:
        for cls in (pools.SimpleConnectionPool, pools.ThreadedConnectionPool):
            _follow(cls, "getconn", lambda connection, pool, *_, **__: _lend(connection, pool))
            _follow(cls, "putconn", lambda _, pool, conn, *__, **___: _take_back(conn))
