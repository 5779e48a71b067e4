"""Transactions over HTTP: several keys, compared, written and read at one moment.

    {"if": [{"key": "stock", "value": "5"}, {"key": "order/7", "exists": false}],
     "put": [{"key": "stock", "value": "4"}, {"key": "order/7", "value": "ann"}], "delete": ["cart/ann"], "get": ["stock"]}

A value is a text under `value`, or any bytes under `base64`.  The rule it keeps: what a request says is done, or refused.  So
there is no unknown field, no key that is written twice, and no step without a meaning.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypeVar

from starlette.exceptions import HTTPException
from starlette.responses import JSONResponse, Response

from checker.lang.errors import CallError
from impl.http.names import in_url
from impl.services.store import operations as op
from impl.services.store.json_values import value_from_json, value_in_json
from impl.services.store.machine import MAX_COUNT

MAX_STEPS = 1000
"""Conditions, writes, deletions and reads of one transaction."""
MAX_LEASE_MS = 30 * 24 * 3600 * 1000
"""The longest lease of a key or a lock."""
PARTS = ("if", "put", "delete", "get")

T = TypeVar("T")
Fields = Mapping[str, Any]


def transaction(body: Fields) -> op.Transact:
    """The operation for the body of a request.

    Raises:
        HTTPException: (422) if it means nothing.
    """
    if unknown := [name for name in body if name not in PARTS]:
        raise wrong(f"there is no `{unknown[0]}` in a transaction: there are {', '.join(PARTS)}")
    steps = sum(len(part) for part in body.values() if isinstance(part, list))
    if steps > MAX_STEPS:
        raise HTTPException(413, f"a transaction has at most {MAX_STEPS} steps, and this one has {steps}")
    puts, deletes = _each(body, "put", _put), _each(body, "delete", _deletion)
    asked = op.Transact(_each(body, "if", _condition), (*puts, *deletes), _each(body, "get", _key))
    if not asked.writes and not asked.reads and not asked.conditions:
        raise wrong("a transaction has at least one step")
    keys = Counter(write.key for write in asked.writes)
    if twice := [key for key, count in keys.items() if count > 1]:
        raise wrong(
            f"a transaction writes a key once, and this one writes {twice[0]!r} {keys[twice[0]]} times"
        )
    return asked


def wrong(why: str) -> HTTPException:
    """The refusal of a request that means nothing."""
    return HTTPException(422, f"not done: {why}")


def _each(body: Fields, name: str, read: Callable[[Any, str], T]) -> tuple[T, ...]:
    """The steps of one kind."""
    part = body.get(name, [])
    if not isinstance(part, list):
        raise wrong(f"`{name}` has to be a list")
    return tuple(read(each, f"`{name}` number {place}") for place, each in enumerate(part, 1))


def _key(key: Any, where: str) -> str:
    """A key that can be read by its URL as well."""
    if not isinstance(key, str) or not key:
        raise wrong(f"{where} has to be a key, which is a text with at least one character")
    try:
        in_url(key)
    except CallError as error:
        raise wrong(f"{where}: {error.args[0]}") from error
    return key


def _deletion(key: Any, where: str) -> op.Write:
    return op.Write(_key(key, where), None)


def _put(step: Any, where: str) -> op.Write:
    """A value to store."""
    given = _fields(step, where, "value", "base64", "lease_ms")
    value = _value(given, where)
    if value is None:
        raise wrong(f"{where} has no `value`; `delete` removes a key")
    lease_ms = given.get("lease_ms", 0)
    if "lease_ms" in given:
        _number(lease_ms, f"`lease_ms` in {where}", 1, MAX_LEASE_MS)
    return op.Write(_key(given["key"], where), value, lease_ms)


def _condition(step: Any, where: str) -> op.Condition:
    """What has to be true of a key."""
    given = _fields(step, where, "value", "base64", "revision", "exists")
    key, value = _key(given["key"], where), _value(given, where)
    if "exists" in given:
        if len(given) > 2 or type(given["exists"]) is not bool:
            raise wrong(f"`exists` in {where} is true or false, and no other condition stands beside it")
        return op.Condition(key) if given["exists"] else op.Condition(key, 0)
    if "revision" in given:
        _number(given["revision"], f"`revision` in {where}", 0, MAX_COUNT)
    elif value is None:
        raise wrong(f"{where} has no condition: write `value`, `base64`, `revision` or `exists`")
    return op.Condition(key, given.get("revision"), value)


def _fields(step: Any, where: str, *names: str) -> Fields:
    if not isinstance(step, dict) or "key" not in step:
        raise wrong(f"{where} has to be an object with a `key`")
    if unknown := [name for name in step if name not in ("key", *names)]:
        raise wrong(f"there is no `{unknown[0]}` in {where}: there are key, {', '.join(names)}")
    return step


def _number(value: Any, name: str, least: int, most: int) -> None:
    if type(value) is not int or not least <= value <= most:
        raise wrong(f"{name} has to be a whole number between {least} and {most}")


def _value(given: Fields, where: str) -> bytes | None:
    """The value in a step; None if there is none."""
    try:
        return value_from_json(given)
    except ValueError as error:
        raise wrong(f"{where} {error}") from error


def transacted(asked: op.Transact, answer: op.Committed | op.Unmet) -> Response:
    """The response to a transaction."""
    entries = {
        key: None if entry is None else {**value_in_json(entry.value), "revision": entry.revision}
        for key, entry in zip(asked.reads, answer.found, strict=True)
    }
    if isinstance(answer, op.Committed):
        return JSONResponse({"revision": answer.revision, "entries": entries})
    failed = [
        {"condition": place + 1, "key": asked.conditions[place].key, "revision": revision}
        for place, revision in answer.failed
    ]
    error = f"not done: {_why(asked.conditions, answer.failed)}"
    return JSONResponse({"error": error, "failed": failed, "entries": entries}, 412)


def _why(conditions: Sequence[op.Condition], failed: Sequence[tuple[int, int]]) -> str:
    """The first conditions that do not hold, in words."""
    words = []
    for place, revision in failed[:3]:
        condition = conditions[place]
        if not revision:
            words.append(f"there is no {condition.key!r}")
        elif condition.revision is not None and condition.revision != revision:
            there = f"{condition.key!r} has revision {revision}"
            words.append(there if condition.revision else f"{there}, and should not exist")
        else:
            words.append(f"{condition.key!r} has another value")
    more = len(failed) - len(words)
    return "; ".join(words) + (f"; and {more} more" if more else "")
