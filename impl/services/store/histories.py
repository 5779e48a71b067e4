"""Operations of the store as a history for `quorate history check` (docs/histories.md).

Entries are the object `kv`, or `store` if there are transactions, and counters the object `counter`.  These are two histories, and each has
to be linearizable.  For locks only the tokens are checked: a lease ends by itself, and a history does not show that.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable
from typing import Any

from impl.services.store import operations as op
from impl.services.store.changes import Change

Event = dict[str, Any]

COUNTS = "add-and-get"
LEASES = "acquire"
TRANSACTION = "txn"
WATCH = "watch"
LAST = "\U0010ffff"
"""After all keys."""
OBJECTS = {COUNTS: "counter", "transfer": "bank", "read": "bank"}
"""The object of an operation, if that is no entry."""


def called(process: int, time: float, operation: op.Operation) -> Event:
    """A client begins an operation."""
    return {"process": process, "type": "invoke", "time": time, **_asked(operation)}


def answered(process: int, time: float, operation: op.Operation, answer: op.Answer | None) -> Event:
    """An operation ends with an answer; None if the outcome is unknown."""
    asked = _asked(operation)
    if answer is None or isinstance(answer, op.Expired | op.Passed):
        return {"process": process, "type": "info", "time": time, **asked}
    demanded = asked.pop("version", None)
    gone = isinstance(answer, op.Missing) and demanded is not None  # the entry had another revision
    if gone or isinstance(answer, op.Conflict):
        return {"process": process, "type": "ok", "time": time, **asked, "value": False}
    if isinstance(answer, op.Held | op.Full | op.TooLarge | op.TooMuch | op.Mistaken):
        return {"process": process, "type": "fail", "time": time, **asked}
    if isinstance(operation, op.Transact) and isinstance(answer, op.Committed | op.Unmet):
        return {"process": process, "type": "ok", "time": time, **asked, **_answer_to(operation, answer)}
    return {"process": process, "type": "ok", "time": time, **asked, **_told(answer, asked)}


def _asked(operation: op.Operation) -> Event:
    match operation:
        case op.Get(key):
            return {"f": "get", "key": key}
        case op.Put(key, value, revision):
            return {"f": "put", "key": key, "value": value.decode(), **_demanded(revision)}
        case op.Swap(key, old, new):
            return {"f": "cas", "key": key, "value": [_text(old), _text(new)]}
        case op.Delete(key, revision):
            return {"f": "delete", "key": key, **_demanded(revision)}
        case op.Add(counter, amount):
            return {"f": COUNTS, "key": counter, "value": amount}
        case op.Acquire(lock, owner):
            return {"f": LEASES, "key": lock, "value": owner}
        case op.Transact():
            return {"f": TRANSACTION, "value": _transaction(operation), **_leased(operation)}
    raise ValueError(f"{operation} is no part of a history")


def _leased(asked: op.Transact) -> Event:
    """Seconds after which keys expire that a transaction writes."""
    found = {write.key: write.lease_ms / 1000 for write in asked.writes if write.lease_ms}
    return {"leased": found} if found else {}


def _transaction(asked: op.Transact) -> Event:
    """What a transaction does, as the object `store` has it."""
    puts = {write.key: write.value.decode() for write in asked.writes if write.value is not None}
    return {
        "if": [_condition(each) for each in asked.conditions],
        "put": puts,
        "delete": [write.key for write in asked.writes if write.value is None],
        "get": [*asked.reads],
    }


def _condition(condition: op.Condition) -> Event:
    if condition.value is None and condition.revision is None:
        return {"key": condition.key, "exists": True}
    if condition.value is None:
        return {"key": condition.key, "version": condition.revision}
    if condition.revision is None:
        return {"key": condition.key, "value": condition.value.decode()}
    raise ValueError(f"{condition} has two facts, and a condition in a history has one")


def _answer_to(asked: op.Transact, answer: op.Committed | op.Unmet) -> Event:
    """What a transaction read, and which conditions did not hold."""
    found = {
        key: [None, 0] if entry is None else [entry.value.decode(), entry.revision]
        for key, entry in zip(asked.reads, answer.found, strict=True)
    }
    if isinstance(answer, op.Unmet):
        return {"value": {"failed": [place + 1 for place, _ in answer.failed], "get": found}}
    told = {"version": answer.revision, "puts": _transaction(asked)["put"]} if asked.writes else {}
    return {"value": {"get": found}, **told}


def _told(answer: op.Answer, asked: Event) -> Event:
    match answer:
        case op.Entry(value, revision):
            return {"value": value.decode(), **_version(revision)}
        case op.Written(revision) if asked["f"] == "put":
            return _version(revision)
        case op.Count(value=sum_):
            return {"value": sum_}
        case op.Granted(token):
            return {"value": token}
        case op.Missing() if asked["f"] == "get":
            return {"value": None}
    return {}


def _demanded(revision: int | None) -> Event:
    return {} if revision is None else {"version": revision}


def _version(revision: int) -> Event:
    """The present revision; 0 in services without revisions."""
    return {"version": revision} if revision else {}


def _text(value: bytes | None) -> str | None:
    return None if value is None else value.decode()


EARLY = 0.5
"""The share of a lease after which a key may expire: clocks may run too fast."""


def with_ends(history: list[Event]) -> list[Event]:
    """The events, with those that say since when a key may expire.

    The end of a lease is a process of its own.  It deletes the key if that still has the value, at any time, or never.
    """
    ends = [
        {
            "process": f"lease {place} {key}",
            "type": "invoke",
            "time": event["time"] + lease * EARLY,
            "f": "cas",
            "key": key,
            "value": [event["value"]["put"][key], None],
        }
        for place, event in enumerate(history)
        if event["type"] == "invoke"
        for key, lease in event.get("leased", {}).items()
    ]
    if not ends:
        return history
    events = [{name: part for name, part in event.items() if name != "leased"} for event in history]
    return sorted(events + ends, key=lambda event: event["time"])


def by_object(history: list[Event]) -> dict[str, list[Event]]:
    """The events by object, for the objects with at least one answered operation."""
    both: dict[str, list[Event]] = {"kv": [], "counter": [], "bank": []}
    for event in with_ends(history):
        if event["f"] not in {LEASES, WATCH}:
            both[OBJECTS.get(event["f"], "kv")].append(event)
    if any(event["f"] == TRANSACTION for event in both["kv"]):
        both["store"] = both.pop("kv")
    return {name: events for name, events in both.items() if any(event["type"] == "ok" for event in events)}


def wrong_token(history: list[Event]) -> str | None:
    """An error in the tokens of leases; None if there is none.

    Each token has one owner, who may get it again.  A request that begins after a token was granted never gets a smaller token.
    """
    owners: dict[tuple[str, int], str] = {}
    latest: Counter[str] = Counter()  # by lock
    asked: dict[int, tuple[str, int]] = {}  # by process: the owner, and the latest token at the call
    for event in history:
        if event["f"] != LEASES:
            continue
        lock, process, value = event["key"], event["process"], event["value"]
        if event["type"] == "invoke":
            asked[process] = value, latest[lock]
        elif event["type"] == "ok":
            owner, before = asked[process]
            holder = owners.setdefault((lock, value), owner)
            if holder != owner:
                return f"{owner} and {holder} both got the lock {lock} with token {value}"
            if value < before:
                return f"{owner} got the lock {lock} with token {value}, after somebody had it with {before}"
            latest[lock] = max(latest[lock], value)
    return None


def watched(process: str, time: float, after: int, upto: int, changes: Iterable[Change]) -> Event:
    """Somebody who watches all keys has got all changes after a revision, up to another one."""
    told = [
        (each.revision, each.key, None if each.value is None else each.value.decode()) for each in changes
    ]
    return {
        "process": process,
        "type": "ok",
        "time": time,
        "f": WATCH,
        "value": told,
        "after": after,
        "upto": upto,
    }


def wrong_watch(history: list[Event]) -> str | None:
    """An error in what watchers were told; None if there is none.

    All are told the same changes, in the order of their revisions, and each acknowledged write is among them.
    """
    written: dict[tuple[int, str], Any] = {}
    told: dict[tuple[int, str], Any] = {}
    watches = [event for event in history if event["f"] == WATCH]
    for event in history if watches else ():
        if event["type"] == "ok" and "version" in event:
            puts = {event["key"]: event["value"]} if event["f"] == "put" else {}
            if event["f"] == TRANSACTION:
                puts = event["puts"]
            written.update({(event["version"], key): value for key, value in puts.items()})
    for event in watches:
        for revision, key, value in event["value"]:
            other = told.setdefault((revision, key), value)
            if other != value or written.get((revision, key), value) != value:
                return f"{event['process']} was told that {key} is {value} since revision {revision}, which is wrong"
    every = sorted({**written, **told})
    upto: Counter[str] = Counter()
    for event in watches:
        name, after = event["process"], event["after"]
        if after < upto[name]:
            return f"{name} was told the changes after revision {after} again"
        upto[name] = event["upto"]
        mine = [(revision, key) for revision, key, _ in event["value"]]
        revisions = [revision for revision, _ in mine]
        if len({*mine}) < len(mine) or revisions != sorted(revisions):
            return f"{name} was told changes twice, or in another order than that of their revisions"
        there = every[bisect_right(every, (after, LAST)) : bisect_right(every, (event["upto"], LAST))]
        if missing := [each for each in there if each not in {*mine}]:
            return f"{name} was not told that {missing[0][1]} changed with revision {missing[0][0]}"
    return None
