"""One event, as Jepsen records them: what its fields say, whatever they are called.

The rule it keeps: a field that is looked at has a meaning, or the event is refused with its line.  What events mean together
is the business of `checker.history.events`.
"""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any

from attrs import field, frozen

from checker.files.nested import unwrapped
from checker.history.fields import Misnamed, nearest_field, shape
from checker.lang.errors import CallError, Location

TYPES = ("invoke", "ok", "fail", "info")
OTHER_TYPES = {
    "invoke": ("call", "called", "invocation", "start", "begin", "request"),
    "ok": ("return", "returned", "response", "complete", "completed", "success", "succeeded", "end"),
    "fail": ("failed", "failure", "error", "aborted"),
    "info": ("timeout", "unknown", "indeterminate", "crash", "crashed"),
}
"""What others call them."""

TRANSACTION = "txn"
MICRO = ("r", "w", "append")
"""Steps of transactions."""

NUMBER = re.compile(r"0|[1-9][0-9]{0,17}")

NEMESIS = "nemesis"
"""The process of Jepsen that does harm, and no operations."""

TAKE_NOTHING = ("read", "get", "dequeue", "acquire")
"""Operations that are called without a value, or with a key alone."""

ASKS = ("read", "get", "dequeue")
"""Those of them whose answer Knossos writes into the call as well, when it completes a history."""


GIVE = ("write", "put", "append", "add", "enqueue")
"""Operations that are called with a value."""

UNNAMED = ""
"""The operation of an answer that does not say which: there is only one that it can answer."""


@frozen
class Event:
    """One line of a history."""

    process: int | str
    type: str
    f: str
    key: Any = None
    value: Any = None
    version: int | None = None
    time: float | None = None
    at: Location | None = field(default=None, eq=False)


def event(given: Any, at: Location, *, strict: bool) -> Event:
    """An event from what a line says; with `strict`, a value that may stand under another name is a mistake."""
    if not isinstance(given, dict):
        raise wrong("an event is an object with names and values", at)
    try:
        fields = shape(tuple(given))
    except Misnamed as error:
        raise wrong(error.args[0], at, instead=_way_out(given) or error.args[1]) from None
    names = fields.names
    process, kind = _process(given[names["process"]], at), _bare(given[names["type"]])
    if process == NEMESIS:
        return Event(NEMESIS, "info", UNNAMED, at=at)
    value = given[names["value"]] if "value" in names else None
    f = _bare(given[names["f"]]) if "f" in names else None
    if kind not in TYPES:
        kind = _type(kind, at)
    if f is None:
        f = _operation(kind, value, fields.others, at)
    elif not isinstance(f, str):
        raise wrong("`f` names an operation, so it is a text", at)
    if strict and fields.others and "value" not in names and _wants_value(kind, f):
        raise wrong(
            f"this `{f}` has no field `value`",
            at,
            f"These fields are not read: {', '.join(f'`{name}`' for name in fields.others)}.",
            'Put the value under the name `value`, or write `"value": null` if there was none.',
        )
    version = given[names["version"]] if "version" in names else None
    if version is not None and (type(version) is not int or version < 0):
        raise wrong("a version is a whole number from 0 on", at)
    time = given[names["time"]] if "time" in names else None
    return Event(
        process,
        kind,
        f,
        given[names["key"]] if "key" in names else None,
        value,
        version,
        time if type(time) is int or isinstance(time, float) else None,
        at,
    )


def _way_out(given: dict[Any, Any]) -> str | None:
    """How to get at an event that a logger has wrapped in an object, or in a text."""
    for name, data in given.items():
        with suppress(ValueError):
            inner, command = unwrapped(str(name), data, "FILE")
            if isinstance(inner, dict) and {"process", "type"} <= {str(each).lower() for each in inner}:
                return f"The event is in `{name}`. Take it out: {command}"
    return None


def _process(given: Any, at: Location) -> int | str:
    """The process of an event.  A number becomes an int, however it is written."""
    if type(given) is int:
        return given
    if isinstance(given, float) and given.is_integer():
        return int(given)
    if not isinstance(given, str) or not given:
        raise wrong("the process of an event is a number or a text", at)
    name = str(given).removeprefix(":")
    if name.lower() == NEMESIS:
        return NEMESIS
    return int(name) if NUMBER.fullmatch(name) else name


def _type(kind: Any, at: Location) -> str:
    """A type in capitals, or the mistake of one that there is not."""
    plain = kind.strip().lower() if isinstance(kind, str) else kind
    if plain in TYPES:
        return str(plain)
    meant = next((name for name, others in OTHER_TYPES.items() if plain in others), None)
    raise wrong(
        f"`{kind}` is no type of event; there are `invoke`, `ok`, `fail` and `info`",
        at,
        instead=f"Write `{meant}` for `{kind}`, if that is what it means." if meant else "",
    )


def _operation(kind: str, value: Any, others: tuple[str, ...], at: Location) -> str:
    """What an event without `f` is about: micro-operations make a transaction, and an answer belongs to its call."""
    if kind != "invoke":
        return UNNAMED
    if isinstance(value, list) and value and all(map(_micro, value)):
        return TRANSACTION
    meant = nearest_field("f", others)
    raise wrong("the event lacks the field `f`", at, instead=f"Write `f` for `{meant}`." if meant else "")


def _micro(step: Any) -> bool:
    """Whether this is a step of a transaction, like `[:append 4 1]`."""
    return isinstance(step, list) and len(step) == 3 and _bare(step[0]) in MICRO


def _wants_value(kind: str, f: str) -> bool:
    return f in (ASKS if kind == "ok" else GIVE if kind == "invoke" else ())


def _bare(name: Any) -> Any:
    """A keyword of EDN without its colon."""
    return name.removeprefix(":") if isinstance(name, str) else name


def wrong(what: str, at: Location | None, why: str = "", instead: str = "") -> CallError:
    """The mistake of something that is no event, or does not follow from those before it."""
    return CallError(
        "history/event",
        what,
        why=why,
        instead=instead or '{"process": 0, "type": "invoke", "f": "write", "value": 1}',
        at=at,
    )
