"""What validation finds out, as frozen data: reports are functions of it, whatever kind of log it was."""

from __future__ import annotations

from typing import Any, Literal

from attrs import frozen

from checker.lang.changes import Change
from checker.result.trace import Trace

Verdict = Literal["explained", "violated", "not explained", "unknown"]

EXIT_CODES: dict[Verdict, int] = {"explained": 0, "violated": 1, "not explained": 1, "unknown": 3}


@frozen
class Refusal:
    """A line that nothing explains where the explained part ends, and why.

    `differences` lead from what was logged to what the spec gives.  `missing` are steps that no line speaks
    of, and that would explain this one if they came before it; `others` are steps that lead to what was
    logged, but are not what the line names.
    """

    file: str
    line: int
    text: str
    what: str
    why: tuple[str, ...] = ()
    differences: tuple[Change, ...] = ()
    missing: tuple[str, ...] = ()
    others: tuple[str, ...] = ()
    guard_attributes: frozenset[str] = frozenset()
    """The attribute names that the failed guards mention."""


@frozen
class Broken:
    """A property that is false along the behaviour that explains a log: after which step, and at which
    line, if one speaks of it.  `sure` says that no behaviour explains the log and keeps every property."""

    name: str
    doc: str
    why: tuple[str, ...]
    step: int
    line: str | None
    sure: bool


@frozen
class Validation:
    """Whether a spec explains logs.

    `lines` counts those that speak of steps, `explained` those of the longest part that some behaviour
    explains; `trace` is this behaviour, and `unlogged` its steps that no line speaks of, as (number,
    step).  `refusals` has the next line of each log, `state` what matters of the state there,
    `available` what the spec could do in it, and `others` in how many other states the explained part may
    have ended.  `bounds` are pairs of a bound that was met and the step that would have left it.
    """

    spec: str
    constants: tuple[tuple[str, Any], ...]
    verdict: Verdict
    lines: int
    explained: int
    skip: int
    trace: Trace | None = None
    unlogged: tuple[tuple[int, str], ...] = ()
    refusals: tuple[Refusal, ...] = ()
    state: tuple[tuple[str, Any], ...] = ()
    available: tuple[str, ...] = ()
    others: int = 0
    broken: Broken | None = None
    bounds: tuple[tuple[str, str], ...] = ()
    stopped: str | None = None
    notes: tuple[str, ...] = ()
    steps: int | None = None
    """How many steps were taken, where no trace has them."""

    def __bool__(self) -> bool:
        return self.exit_code == 0

    @property
    def exit_code(self) -> int:
        """0: explained, and no property is violated; 1: not so; 3: inconclusive."""
        return EXIT_CODES[self.verdict]
