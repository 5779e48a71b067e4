"""HTTP routes that list locks and counters."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from impl.http.application import ExactRoute, Resource
from impl.http.listing import parse_page_query, select_keys, with_last_key
from specs.store.machine import State


class Listings:
    """The HTTP routes `/v1/locks` and `/v1/counters`."""

    def __init__(self, read_state: Callable[[], Awaitable[State]]) -> None:
        self._read_state = read_state
        self.routes = [
            ExactRoute("/v1/counters", Resource(get=self.counters)),
            ExactRoute("/v1/locks", Resource(get=self.locks)),
        ]

    async def counters(self, request: Request) -> Response:
        """
        summary: List counters in sorted order, with their values
        parameters: [page]
        responses:
          200:
            description: "a page of counters, each with a `value` and that value as `text`; whether more follow; and the last name"
            fields: {counters: object, more: boolean, last: {type: [string, 'null']}}
          307:
          422:
          503:
          504:
        """
        query = parse_page_query(request)
        state = await self._read_state()
        names, paging = await _select_page(state.counters, *query)
        values = {name: state.counters[name] for name in names}
        counters = {name: {"value": value, "text": str(value)} for name, value in values.items()}
        return JSONResponse({"counters": counters, **paging})

    async def locks(self, request: Request) -> Response:
        """
        summary: List the locks that are held, in sorted order. To read one lock, pass its name as `prefix` with `limit=1`
        parameters: [page]
        responses:
          200:
            description: "a page of locks, each with its `owner`, `token` and `left_ms`; whether more follow; and the last name"
            fields: {locks: object, more: boolean, last: {type: [string, 'null']}}
          307:
          422:
          503:
          504:
        """
        query = parse_page_query(request)
        state = await self._read_state()
        held = (name for name, lock in state.locks.items() if lock.until_ms > state.now_ms)
        names, paging = await _select_page(held, *query)
        page = {name: state.locks.get(name) for name in names}
        locks = {
            name: {"owner": lock.owner, "token": lock.token, "left_ms": lock.until_ms - state.now_ms}
            for name, lock in page.items()
        }
        return JSONResponse({"locks": locks, **paging})


async def _select_page(
    names: Iterable[str], prefix: str, after: str, limit: int
) -> tuple[Iterable[str], dict[str, Any]]:
    """Return the names on one page, and its fields `more` and `last`. The scan runs in a thread, as it can be long."""
    page = with_last_key(
        await asyncio.to_thread(select_keys, ((name, None) for name in names), prefix, after, limit)
    )
    return page.pop("keys"), page
