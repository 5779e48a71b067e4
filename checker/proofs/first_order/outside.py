"""Exceptions for expressions that have no first-order encoding, or no value."""

from __future__ import annotations

from checker.lang.errors import Location, SpecError

CODE = "prove/any-size"

INSTEAD = "Leave out --any-size, which proves it for the sizes that the constants give."


class Outside(Exception):
    """Raised for an expression that has no first-order encoding. The evaluator fills in the location `at`."""

    def __init__(self, what: str, instead: str = INSTEAD, at: Location | None = None) -> None:
        super().__init__(what)
        self.what = what
        self.instead = instead
        self.at = at

    def error(self, about: str) -> SpecError:
        """Convert to a user-facing error. `about` names the action or property that contains the expression."""
        return SpecError(
            CODE,
            f"{self.what} has no formula for any size",
            why=f"`{about}` needs it, and solvers know sets, maps and the order of numbers of any size, but cannot add up.",
            instead=self.instead,
            at=self.at,
        )


class Nowhere(Exception):
    """Raised when evaluating an expression is stuck for all values of its variables."""
