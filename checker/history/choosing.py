"""Which object a history is about: named by the caller, or clear from the operations and their values.

The rule it keeps: operations that several objects have, and that would be judged differently, are not guessed at.  The
error tells the user what the file contains, and what to write instead.
"""

from __future__ import annotations

from collections import Counter as Tally
from collections.abc import Mapping, Sequence

from checker.history.objects.catalogue import OBJECTS, make
from checker.history.operations import Operation
from checker.lang.errors import CallError, suggestion

SAME_ON_THEIR_COMMON = {("register", "cas-register"), ("kv", "text")}
"""Where the first has all operations of a history, the second would judge it the same."""

LOG = "Logs with offsets, as those of Kafka, are not judged; the closest object is a queue, with `enqueue` and `dequeue`."
ONE_MORE = "The closest object is a counter: write `add` with the value 1, or `add-and-get` if the answer is the sum."
LOCKS = "The closest object is a lock: write `acquire` and `release`."
NOT_JUDGED = {
    "send": LOG,
    "poll": LOG,
    "insert": "Reads of all rows that fulfil a condition are not judged; the closest object is `transactions`, where each "
    "read names its key.",
    "inc": ONE_MORE,
    "increment": ONE_MORE,
    "echo": "Answers that repeat their calls are not judged.",
    "watch": "What a watcher is told is not judged; the closest object is a kv, whose `get` may answer with a version.",
    "lock": LOCKS,
    "unlock": LOCKS,
    "contains": "Questions about one member are not judged; the closest object is a set, whose `read` answers with all of them.",
}
"""Operations of Jepsen's and Maelstrom's tests that no object has, and what comes closest."""


def has(f: str) -> bool:
    """Whether some object has an operation."""
    return any(f in cls.operations for cls in OBJECTS.values())


def known_object(name: str) -> str:
    """The name of an object; CallError if there is none."""
    if name not in OBJECTS:
        raise CallError("history/object", f"there is no object `{name}`", instead=suggestion(name, OBJECTS))
    return name


def fitting(operations: Sequence[Operation], named: str | None) -> str:
    """The object whose operations these are."""
    used = {each.f: each for each in reversed(operations)}
    if named is not None:
        _fits(known_object(named), used)
        return named
    able = _able(used)
    if "kv" in able:
        able.remove("store")  # it differs only in its transactions
    if not any(
        each.f == "get" and each.result == "" for each in operations
    ):  # `kv` tells it from null, `text` does not
        able = [name for name in able if not any((other, name) in SAME_ON_THEIR_COMMON for other in able)]
    if len(able) > 1:
        able = [name for name in able if _means_something(name, operations)] or able[:1]
    if able == ["counter", "set"]:
        able = able[1:]  # no read was answered, and for a set that says so
    if len(able) == 1:
        return able[0]
    if not able:
        raise _nothing_has(operations, used)
    raise CallError(
        "history/which-object",
        f"the history has {_what(operations)}, and several objects have that",
        why="They would be judged differently.",
        instead="Name one: " + " or ".join(f"--object {name}" for name in able),
    )


def _able(used: Mapping[str, Operation]) -> list[str]:
    """The objects that have all of these operations."""
    return [name for name, cls in OBJECTS.items() if set(used) <= set(cls.operations)]


def _means_something(name: str, operations: Sequence[Operation]) -> bool:
    """Whether an object knows all values with which these were called and answered."""
    try:
        thing = make(name, operations, None)
        for each in operations:
            thing.step(each)
    except CallError:
        return False
    return True


def _what(operations: Sequence[Operation]) -> str:
    """The operations of a history, with how many there are of each."""
    tally = Tally(each.said for each in operations)
    return ", ".join(
        f"`{f}` ({'once' if count == 1 else f'{count:,} times'})" for f, count in tally.most_common()
    )


def _nothing_has(operations: Sequence[Operation], used: Mapping[str, Operation]) -> CallError:
    """Why no object will do, and which comes closest."""
    strange = [f for f in used if not has(f)]
    if strange:
        names = ", ".join(f"`{f}`" for f in strange)
        what = f"no object has the operation{'s' if len(strange) > 1 else ''} {names}"
        why = f"The history has {_what(operations)}."
    else:
        what = f"no object has all of these operations: {_what(operations)}"
        why = "One history is judged as one kind of object."
    hints = [*dict.fromkeys(NOT_JUDGED[f] for f in strange if f in NOT_JUDGED)]
    if not hints and len(strange) < len(used):
        hints = [_closest(operations, used)]
    table = [f"{name}: {', '.join(cls.operations)}" for name, cls in OBJECTS.items()]
    at = used[strange[0] if strange else next(iter(used))].at
    return CallError("history/object", what, why=why, instead="\n".join([*hints, *table]), at=at)


def _closest(operations: Sequence[Operation], used: Mapping[str, Operation]) -> str:
    """The object that has most of the operations, and what it has not."""
    name = max(OBJECTS, key=lambda name: sum(each.f in OBJECTS[name].operations for each in operations))
    missing = ", ".join(f"`{f}`" for f in used if f not in OBJECTS[name].operations)
    return f"The closest object is `{name}`, which does not have {missing}."


def _fits(name: str, used: Mapping[str, Operation]) -> None:
    cls = OBJECTS[name]
    for f, operation in used.items():
        if f not in cls.operations:
            others = _able(used)
            raise CallError(
                "history/object",
                f"a {name} has no operation `{operation.said}`",
                why=f"It has {', '.join(cls.operations)}.",
                instead=f"Take --object {' or '.join(others)}."
                if others
                else NOT_JUDGED.get(f, f"Judge others without it: {', '.join(cls.operations)}."),
                at=operation.at,
            )
