"""The result of rechecking a passing model with larger bounds."""

from __future__ import annotations

from typing import Any, Literal

from attrs import frozen

Outcome = Literal["holds", "violated", "not finished", "refused"]


@frozen
class WithLarger:
    """One check with larger bounds: the changed constants, the outcome and the number of states explored.

    `said` is the stop reason, or the error with which the model rejected the constants. `reached` names the
    `sometimes` properties that this check reached and the original check did not.
    """

    constants: tuple[tuple[str, Any], ...]
    outcome: Outcome
    states: int | None = None
    said: str = ""
    reached: tuple[str, ...] = ()
