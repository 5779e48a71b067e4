"""Normalises the operations of a recorded history into the forms that the sequential objects accept.

Jepsen's tests write transactions as lists of micro-operations under any name, versions beside values, members of a set
as rows that were written, and a queue that is emptied as one answer.  What can be told from the values alone is put
into the form of an object here, and a note says so.  The rule it keeps: all operations have to fit, or nothing is changed.
An operation keeps the name that it had as its `alias`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve

from checker.history.drains import drained
from checker.history.operations import Operation, Outcome, same

Shaped = tuple[list[Operation], str]
"""The operations in another form, and a note about that."""

STEPS = ("r", "w", "append")

SYNONYMS = {"read-all": "read", "final-read": "read", "read-init": "read", "broadcast": "add"}
"""Names of Jepsen's and Maelstrom's tests for what our objects call otherwise."""


def shaped(
    operations: Sequence[Operation], named: str | None, initial: Any, known: Callable[[str], bool]
) -> tuple[Sequence[Operation], tuple[str, ...]]:
    """The operations in the form that objects know, with notes; `known` says whether some object has an operation."""
    notes = []
    if named in (None, "transactions") and (found := _transactions(operations)):
        return found[0], (found[1],)
    if (found := _synonyms(operations, known)) is not None:
        operations = found[0]
        notes.append(found[1])
    if (found := drained(operations, initial)) is not None:
        return found[0], (*notes, found[1])
    for wanted, shape in (("kv", _versions), ("set", _rows)):
        if named in (None, wanted) and (found := shape(operations)) is not None:
            return found[0], (*notes, found[1])
    return operations, tuple(notes)


def _renamed(operation: Operation, f: str, **changes: Any) -> Operation:
    alias = operation.alias or (operation.f if operation.f != f else None)
    return evolve(operation, f=f, alias=alias, **changes)


def _synonyms(operations: Sequence[Operation], known: Callable[[str], bool]) -> Shaped | None:
    """Other names of what an object has."""
    others = {each.f for each in operations if each.f in SYNONYMS and not known(each.f)}
    if not others:
        return None
    found = [
        _renamed(each, SYNONYMS.get(each.f, each.f) if each.f in others else each.f) for each in operations
    ]
    said = ", ".join(f"`{f}` as `{SYNONYMS[f]}`" for f in sorted(others))
    return found, f"judged: {said}"


# -- transactions --


def _transactions(operations: Sequence[Operation]) -> Shaped | None:
    """Lists of micro-operations under any name; a read may list them in its answer alone."""
    if all(each.f == "txn" for each in operations):
        return None
    found = []
    for each in operations:
        steps = each.value or each.result or ()
        if not _micro(steps) and (steps or each.known):
            return None
        called = each.value or [[f, key, None if _bare(f) == "r" else value] for f, key, value in steps]
        found.append(_renamed(each, "txn", value=called))
    if not any(each.value for each in found):
        return None
    names = ", ".join(f"`{f}`" for f in sorted({each.f for each in operations}))
    return found, f"the values are lists of micro-operations: {names} are judged as transactions"


def _micro(steps: Any) -> bool:
    return (
        isinstance(steps, list | tuple)
        and bool(steps)
        and all(
            isinstance(step, list | tuple)
            and len(step) == 3
            and isinstance(step[0], str)
            and _bare(step[0]) in STEPS
            for step in steps
        )
    )


def _bare(name: str) -> str:
    return name.removeprefix(":")


# -- versions beside values --

STORE = {"read": "get", "get": "get", "write": "put", "put": "put", "cas": "cas"}


def _versions(operations: Sequence[Operation]) -> Shaped | None:
    """Registers that are called with `[nil value]` and answer with `[version value]`, perhaps below a key."""
    if not all(each.f in STORE and each.expects is None and each.version is None for each in operations):
        return None
    for there in (operations, _under_keys(operations)):
        if there and all(map(_has_version, there)) and any(map(_shows_version, there)):
            return [_as_store(each) for each in there], (
                "the values are pairs of a version and a value, as in the tests of etcd: a key-value store with versions"
            )
    return None


def _under_keys(operations: Sequence[Operation]) -> list[Operation]:
    """The operations with the first of each pair as their key; none where something is no pair."""
    found = []
    for each in operations:
        answer = each.result
        if each.key is not None or not _pair(each.value) or not (answer is None or _pair(answer)):
            return []
        key, value = each.value
        if answer is not None and same(answer[0]) != same(key):
            return []
        found.append(evolve(each, key=key, value=value, result=None if answer is None else answer[1]))
    return found


def _pair(value: Any) -> bool:
    return isinstance(value, list | tuple) and len(value) == 2


def _has_version(operation: Operation) -> bool:
    """Whether the call leaves the version open, and the answer may be a version and a value."""
    called, answer = operation.value, operation.result
    asks = STORE[operation.f] == "get"
    if not (_pair(called) and called[0] is None) and not (asks and called is None):
        return False
    if operation.f == "cas" and not _pair(called[1]):
        return False
    if asks and called is not None and called[1] is not None:
        return False
    if answer is None or operation.outcome is not Outcome.OK:
        return not (asks and operation.known)
    return _pair(answer) and (answer[0] is None or (type(answer[0]) is int and answer[0] >= 0))


def _shows_version(operation: Operation) -> bool:
    return operation.known and operation.result is not None and operation.result[0] is not None


def _as_store(operation: Operation) -> Operation:
    """The same as an operation of `kv`, with the version in its place."""
    value = None if operation.value is None else operation.value[1]
    version, answer = operation.result if operation.known and operation.result else (None, None)
    return _renamed(operation, STORE[operation.f], value=value, result=answer, version=version)


# -- rows of a table --


def _rows(operations: Sequence[Operation]) -> Shaped | None:
    """Writes of single values, and reads that answer with several of them at once: rows of a table, so a set."""
    reads = [
        each.result for each in operations if each.f == "read" and each.known and each.result is not None
    ]
    writes = {same(each.value) for each in operations if each.f == "write"}
    several = all(isinstance(answer, list | tuple | set | frozenset) for answer in reads)
    if {each.f for each in operations} != {"read", "write"} or not reads or not several:
        return None
    values = {same(value) for answer in reads for value in answer}
    if any(same(answer) in writes for answer in reads) or (values and not values & writes):
        return None
    found = [_renamed(each, "add" if each.f == "write" else "read") for each in operations]
    return found, "reads answer with several of the values written: a set, to which `write` adds"
