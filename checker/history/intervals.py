"""Read Porcupine's form of a history: one JSON object for each operation, with its call and return times.

As in Porcupine, intervals are closed, so operations that share an instant are concurrent. An unknown field of
the input or the output is an error, because ignoring it could change what the operation means.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from attrs import evolve

from checker.history.event import QUERIES, WITH_ARGUMENT, event_error, parse_process
from checker.history.events import History
from checker.history.operations import Operation, Outcome
from checker.lang.errors import CallError, Location

INTERVAL_FIELDS = ("clientid", "input", "call", "output", "return", "op")

FORM = (
    '{"ClientId": 0, "Input": {"Op": "get", "Key": "x"}, "Call": 10, "Output": {"Value": "1"}, "Return": 20}'
)

NUMBERED = {0: "get", 1: "put", 2: "append"}
"""The operation codes of Porcupine's key-value model."""


def is_interval(raw: Any) -> bool:
    """True if a JSON value is a whole operation rather than an event."""
    if not isinstance(raw, dict) or "type" in raw:
        return False
    names = {name.lower() for name in raw}
    return {"call", "input"} <= names and "type" not in names


def parse_interval(raw: dict[str, Any], at: Location) -> Operation:
    """Build an operation from one record. It is pending if its `Return` is null."""
    fields = _parse_fields(raw, ("clientid", "input", "call", "output", "return", "metadata"), at)
    for name in ("ClientId", "Return"):
        if name.lower() not in fields:
            raise _error(f"the operation lacks the field `{name}`", at)
    called, returned = fields["call"], fields["return"]
    if not _is_time(called) or not (returned is None or _is_time(returned)):
        raise _error("`Call` must be a number, and `Return` a number or null", at)
    request = (
        _parse_fields(fields["input"], ("op", "key", "value"), at)
        if isinstance(fields["input"], dict)
        else {}
    )
    f, value = request.get("op"), request.get("value")
    if type(f) is int and "key" in request:
        f = NUMBERED.get(f)
    if not isinstance(f, str):
        raise _error("`Input` must name the operation in `Op`", at)
    f = f.lower()
    result = fields.get("output")
    if isinstance(result, dict):
        result = _parse_fields(result, ("value",), at).get("value")
    if returned is not None and f in QUERIES and fields.get("output", {}) == {}:
        raise _error(f"this `{f}` returned, but has no `Output` with a `Value`", at)
    # Go writes the zero value for a field that an operation does not use.
    if f in QUERIES and not value:
        value = None
    if returned is None or (f in WITH_ARGUMENT and result is not False and not result):
        result = None
    outcome = Outcome.UNKNOWN if returned is None else Outcome.OK
    process = parse_process(fields["clientid"], at)
    return Operation(process, f, value, result, request.get("key"), called, returned, outcome, at=at)


def collect_intervals(operations: Sequence[Operation]) -> History:
    """Sort operations into a history. After a pending operation, its client continues as a new process."""
    crashes: Counter[int | str] = Counter()
    history = []
    for op in sorted(operations, key=lambda op: (op.called, op.until)):
        count = crashes[op.process]
        history.append(evolve(op, process=f"{op.process}/{count + 1}") if count else op)
        crashes[op.process] += not op.known
    # In Porcupine's key-value model a missing key reads as "", as a `text` does.
    return History(tuple(history), default_object="text")


def _parse_fields(raw: dict[str, Any], known: Sequence[str], at: Location) -> dict[str, Any]:
    fields: dict[str, Any] = {}
    for name, value in raw.items():
        if name.lower() in fields or name.lower() not in known:
            problem = "given twice" if name.lower() in fields else f"not one of {', '.join(known)}"
            raise _error(f"the field `{name}` is {problem}", at)
        fields[name.lower()] = value
    return fields


def _is_time(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _error(what: str, at: Location) -> CallError:
    return event_error(what, at, instead=FORM)
