"""The JSON format of transactions, which compare, write and read several keys atomically.

    {"if": [{"key": "stock", "value": "5"}, {"key": "order/7", "exists": false}],
     "put": [{"key": "stock", "value": "4"}, {"key": "order/7", "value": "ann"}], "delete": ["cart/ann"], "get": ["stock"]}

With `"fence": [{"lock": "stock", "token": 17}]`, it commits only if that lock is held with that token.

A value is a string in `value`, or arbitrary bytes in `base64`. Invariant: no part of a request is silently ignored,
so unknown fields, duplicate writes and meaningless steps are rejected.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from starlette.exceptions import HTTPException
from starlette.responses import JSONResponse, Response

from checker.lang.errors import CallError
from impl.http.names import quote_name
from impl.services.store.json_values import value_from_json, value_to_json
from specs.store import operations as op
from specs.store.machine import MAX_COUNT

MAX_STEPS = 1000
"""Maximum total number of conditions, fences, writes, deletions and reads in a transaction."""
MAX_LEASE_MS = 30 * 24 * 3600 * 1000
"""Maximum lease of a key or lock: 30 days."""
SECTIONS = ("if", "fence", "put", "delete", "get")

Fields = Mapping[str, Any]


def parse_transaction(body: Fields) -> op.Transact | op.Fenced:
    """Parse a request body into a transaction.

    Raises:
        HTTPException: (422) if the body is invalid, or (413) if it has too many steps.
    """
    if unknown := [name for name in body if name not in SECTIONS]:
        raise invalid_request(
            f"there is no `{unknown[0]}` in a transaction: the fields are {', '.join(SECTIONS)}"
        )
    steps = sum(len(part) for part in body.values() if isinstance(part, list))
    if steps > MAX_STEPS:
        raise HTTPException(
            413, f"a transaction may have at most {MAX_STEPS} steps, and this one has {steps}"
        )
    puts, deletes = _parse_list(body, "put", _parse_put), _parse_list(body, "delete", _parse_deletion)
    operation = op.Transact(
        _parse_list(body, "if", _parse_condition), (*puts, *deletes), _parse_list(body, "get", _parse_key)
    )
    fences = _parse_list(body, "fence", _parse_fence)
    if not (operation.writes or operation.reads or operation.conditions or fences):
        raise invalid_request("a transaction needs at least one step")
    keys = Counter(write.key for write in operation.writes)
    if duplicates := [key for key, count in keys.items() if count > 1]:
        raise invalid_request(
            f"a transaction may write each key only once, but this one writes {duplicates[0]!r} {keys[duplicates[0]]} times"
        )
    return op.Fenced(fences, operation) if fences else operation


def invalid_request(why: str) -> HTTPException:
    """Return the 422 error for an invalid transaction."""
    return HTTPException(422, f"not done: {why}")


def _parse_list[T](body: Fields, name: str, read: Callable[[Any, str], T]) -> tuple[T, ...]:
    """Parse each item of the list `name` in the body."""
    part = body.get(name, [])
    if not isinstance(part, list):
        raise invalid_request(f"`{name}` must be a list")
    return tuple(read(item, f"`{name}` number {index}") for index, item in enumerate(part, 1))


def _parse_key(key: Any, where: str) -> str:
    """Validate a key. It must also be addressable in a URL."""
    if not isinstance(key, str) or not key:
        raise invalid_request(f"{where} must be a key, which is a non-empty string")
    try:
        quote_name(key)
    except CallError as error:
        raise invalid_request(f"{where}: {error.args[0]}") from error
    return key


def _parse_deletion(key: Any, where: str) -> op.Write:
    return op.Write(_parse_key(key, where), None)


def _parse_put(step: Any, where: str) -> op.Write:
    """Parse an item of `put`."""
    fields = _check_fields(step, where, "value", "base64", "lease_ms", "keep_lease")
    value = _parse_value(fields, where)
    if value is None:
        raise invalid_request(f"{where} has no `value`; `delete` removes a key")
    lease_ms = fields.get("lease_ms", 0)
    if "lease_ms" in fields:
        _check_number(lease_ms, f"`lease_ms` in {where}", 1, MAX_LEASE_MS)
    if "keep_lease" in fields:
        if lease_ms or fields["keep_lease"] is not True:
            raise invalid_request(
                f"`keep_lease` in {where} must be true, and cannot be combined with `lease_ms`"
            )
        lease_ms = op.KEEP_LEASE
    return op.Write(_parse_key(fields["key"], where), value, lease_ms)


def _parse_condition(step: Any, where: str) -> op.Condition:
    """Parse an item of `if`."""
    fields = _check_fields(step, where, "value", "base64", "revision", "exists")
    key, value = _parse_key(fields["key"], where), _parse_value(fields, where)
    if "exists" in fields:
        if len(fields) > 2 or type(fields["exists"]) is not bool:
            raise invalid_request(
                f"`exists` in {where} must be true or false, and cannot be combined with another condition"
            )
        return op.Condition(key) if fields["exists"] else op.Condition(key, 0)
    if "revision" in fields:
        _check_number(fields["revision"], f"`revision` in {where}", 0, MAX_COUNT)
    elif value is None:
        raise invalid_request(f"{where} has no condition: write `value`, `base64`, `revision` or `exists`")
    return op.Condition(key, fields.get("revision"), value)


def _parse_fence(step: Any, where: str) -> op.Fence:
    """Parse an item of `fence`."""
    if not isinstance(step, dict) or step.keys() != {"lock", "token"}:
        raise invalid_request(f"{where} must be an object with a `lock` and a `token`, and nothing else")
    _check_number(step["token"], f"`token` in {where}", 1, MAX_COUNT)
    return op.Fence(_parse_key(step["lock"], f"`lock` in {where}"), step["token"])


def _check_fields(step: Any, where: str, *names: str) -> Fields:
    if not isinstance(step, dict) or "key" not in step:
        raise invalid_request(f"{where} must be an object with a `key`")
    if unknown := [name for name in step if name not in ("key", *names)]:
        raise invalid_request(
            f"there is no `{unknown[0]}` in {where}: the fields are key, {', '.join(names)}"
        )
    return step


def _check_number(value: Any, name: str, minimum: int, maximum: int) -> None:
    if type(value) is not int or not minimum <= value <= maximum:
        raise invalid_request(f"{name} must be a whole number between {minimum} and {maximum}")


def _parse_value(fields: Fields, where: str) -> bytes | None:
    """Parse the value in a step, or return None if it has none."""
    try:
        return value_from_json(fields)
    except ValueError as error:
        raise invalid_request(f"{where} {error}") from error


def transaction_response(request: op.Transact | op.Fenced, answer: op.Committed | op.Unmet) -> Response:
    """Convert the result of a transaction to an HTTP response."""
    fences, operation = (
        (request.fences, request.transaction) if isinstance(request, op.Fenced) else ((), request)
    )
    entries = {
        key: None if entry is None else {**value_to_json(entry.value), "revision": entry.revision}
        for key, entry in zip(operation.reads, answer.found, strict=True)
    }
    if isinstance(answer, op.Committed):
        return JSONResponse({"revision": answer.revision, "entries": entries})
    count = len(operation.conditions)
    unmet = [(index, revision) for index, revision in answer.failed if index < count]
    stale = [(fences[index - count], token) for index, token in answer.failed if index >= count]
    failed = [
        {"condition": index + 1, "key": operation.conditions[index].key, "revision": revision}
        for index, revision in unmet
    ]
    reason = _describe_stale(*stale[0]) if stale else _describe_failures(operation.conditions, unmet)
    content: dict[str, Any] = {"error": f"not done: {reason}", "failed": failed, "entries": entries}
    if stale:
        content["stale"] = [{"lock": fence.lock, "token": token} for fence, token in stale]
    return JSONResponse(content, 412)


def _describe_stale(fence: op.Fence, current: int) -> str:
    """Describe a failed fence, given the lock's current token."""
    state = f"is held with token {current}" if current else "is free"
    return f"token {fence.token} does not hold the lock {fence.lock!r}, which {state}"


def _describe_failures(conditions: Sequence[op.Condition], failed: Sequence[tuple[int, int]]) -> str:
    """Describe the first few failed conditions."""
    reasons = []
    for index, revision in failed[:3]:
        condition = conditions[index]
        if not revision:
            reasons.append(f"there is no {condition.key!r}")
        elif condition.revision is not None and condition.revision != revision:
            description = f"{condition.key!r} has revision {revision}"
            reasons.append(description if condition.revision else f"{description}, and should not exist")
        else:
            reasons.append(f"{condition.key!r} has another value")
    more = len(failed) - len(reasons)
    return "; ".join(reasons) + (f"; and {more} more" if more else "")
