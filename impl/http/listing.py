"""Lists of keys in alphabetical order, a page at a time, for all services that store keys."""

from __future__ import annotations

from collections.abc import Iterable
from heapq import nsmallest
from operator import itemgetter
from typing import Any

from starlette.requests import Request

from impl.http.requests import given, whole

MAX_LISTED = 1000
"""The most keys in one answer."""


def chosen(request: Request) -> tuple[str, str, int]:
    """The keys that a request asks for: their prefix, the key before the first, and their number.

    Raises:
        HTTPException: (422) if a parameter is wrong.
    """
    asked = given(request, "prefix", "after", "limit")
    limit = whole(asked.get("limit", str(MAX_LISTED)), "limit", 1, MAX_LISTED)
    return asked.get("prefix", ""), asked.get("after", ""), limit


def first_of(keys: Iterable[tuple[str, int | None]], prefix: str, after: str, limit: int) -> dict[str, Any]:
    """At most `limit` keys that follow `after` and begin with a prefix, each with its revision, and whether there are more."""
    matching = (item for item in keys if item[0].startswith(prefix) and item[0] > after)
    first = nsmallest(limit + 1, matching, key=itemgetter(0))
    return {"keys": dict(first[:limit]), "more": len(first) > limit}


def page(found: dict[str, Any]) -> dict[str, Any]:
    """The same with the last key, as `after` for the next page: not every language keeps the order of an object."""
    return {**found, "last": next(reversed(found["keys"]), None)}
