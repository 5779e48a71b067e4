"""An operation of a client: from its call to what came back of it, if anything did.

The outcomes are those of Jepsen: `ok` took effect between call and return; `fail` never took effect; `info`, or no
answer at all, may take effect at any time after the call, or never.
"""

from __future__ import annotations

import json
from collections.abc import Hashable, Mapping
from enum import Enum
from math import inf, isfinite
from typing import Any

from attrs import evolve, field, frozen

from checker.files.decimals import parse_decimal
from checker.lang.errors import CallError, Location


class Outcome(Enum):
    """What is known of an operation."""

    OK = "ok"
    FAIL = "fail"
    UNKNOWN = "info"


@frozen
class Operation:
    """One operation; values are those of JSON: None, truth values, numbers, texts, lists, dicts.

    `called` and `returned` are positions in one order, or moments of one clock; at the same moment, two operations
    overlap.  `returned` is None where nothing came back.  `value` is what it was called with, `result` what it gave;
    `outcome` may be written as in a file: "ok", "fail" or "info".  `expects` and `version` are the same for versions: the
    one that was demanded, and the one that was given.  `alias` is the name of the operation in its file, where an object calls
    it otherwise.  Where one call is judged as several operations, `part` is the place of each among them; they come in this order.
    """

    process: int | str
    f: str
    value: Any = None
    result: Any = None
    key: Any = None
    called: float = 0
    returned: float | None = None
    outcome: Outcome = field(default=Outcome.OK, converter=Outcome)
    expects: int | None = None
    version: int | None = None
    at: Location | None = field(default=None, eq=False, repr=False)
    alias: str | None = None
    part: int | None = None

    @property
    def said(self) -> str:
        """The name of the operation as its file has it."""
        return self.alias or self.f

    @property
    def known(self) -> bool:
        """Whether it took effect, and its answer is known."""
        return self.outcome is Outcome.OK

    @property
    def until(self) -> float:
        """When it had taken effect at the latest; infinite where it need not have."""
        return inf if self.returned is None or not self.known else self.returned


def freed(operation: Operation) -> Operation:
    """An operation that may take effect or not, at any time after its call, and of whose answer nothing is known."""
    return evolve(operation, outcome=Outcome.UNKNOWN, result=None, version=None)


def same(value: Any) -> Hashable:
    """A value such that two are equal exactly if they are equal in JSON: `true` is not 1."""
    kind = type(value)
    if kind is int or kind is str or value is None:
        return value  # type: ignore[no-any-return]
    if kind is float and isfinite(value):
        return parse_decimal(repr(value))  # hashes like the same number from a file
    if isinstance(value, bool):
        return ("truth", value)
    if isinstance(value, list | tuple):
        return ("list", *map(same, value))
    if isinstance(value, dict):
        return ("map", frozenset((same(key), same(item)) for key, item in value.items()))
    if isinstance(value, set | frozenset):
        return ("set", frozenset(map(same, value)))
    return value  # type: ignore[no-any-return]


def at_first(initial: Mapping[Any, Any], key: Any) -> Any:
    """What a key begins with; one that is no text may stand there as JSON, whose objects have texts for names."""
    if isinstance(key, Hashable) and key in initial:
        return initial[key]
    return initial.get(json.dumps(key, default=str))


def refused(operation: Operation, what: str, why: str = "", instead: str = "") -> CallError:
    """The mistake of a history whose operation means nothing to the object."""
    return CallError(
        "history/value",
        f"`{operation.said}` of process {operation.process} {what}",
        why=why,
        instead=instead,
        at=operation.at,
    )
