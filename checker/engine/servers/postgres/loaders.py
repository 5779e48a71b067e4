"""Warns where SQLAlchemy loads several relationships of an object, because it takes them in the order of a set."""

import sys
from typing import Any

from checker.engine.asyncio.blocking.guest import current_guest

LOADERS = (
    "this loads several relationships in an order that differs between interpreters. Only one order is explored, which "
    "matters if another session commits in between."
)

_loads: dict[tuple[Any, ...], Any] = {}
"""The first relationship that the last query has loaded, by the path to its parent."""


def _note_query(query: Any) -> None:
    if not query.is_relationship_load or query.lazy_loaded_from is not None:
        _loads.clear()
    elif (path := query.loader_strategy_path.path) and _loads.setdefault(path[:-1], path[-1]) is not path[-1]:
        current_guest().report(LOADERS)


def watch_loaders() -> None:
    """In the template of the guests: observe the queries of SQLAlchemy's ORM, if the program uses it."""
    if (orm := sys.modules.get("sqlalchemy.orm")) is not None:
        sys.modules["sqlalchemy.event"].listen(orm.Session, "do_orm_execute", _note_query)
