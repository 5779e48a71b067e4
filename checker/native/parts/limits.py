"""Why a divided search ends between two levels: the same rule on disk and in several processes."""

from __future__ import annotations

from attrs import define

from checker.native.library import Reason
from checker.native.parts.divided import Tally


@define
class Limits:
    """What ends a search before all states are expanded; None is no limit."""

    max_states: int | None = None
    max_depth: int | None = None
    keep_going: bool = False

    def ends_at(self, depth: int) -> bool:
        """Whether no state of a depth is expanded."""
        return self.max_depth is not None and depth >= self.max_depth

    def reached(self, depth: int, known: Tally) -> Reason:
        """Why a search ends when all states up to a depth are known; `NONE` to go on."""
        if known.violated and not self.keep_going:
            return Reason.VIOLATED
        if self.max_states is not None and known.totals.distinct >= self.max_states:
            return Reason.STATES
        return Reason.DEPTH if self.ends_at(depth) else Reason.NONE
