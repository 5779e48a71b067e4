"""Errors for expressions that have no first-order translation, with the location and what to write instead."""

from __future__ import annotations

from checker.lang.errors import Location, SpecError

CODE = "prove/any-size"

INSTEAD = "Leave out --any-size, which proves it for the sizes that the constants give."


class Outside(Exception):
    """Raised for an expression that has no formula for any size; `at` is known once an expression is."""

    def __init__(self, what: str, instead: str = INSTEAD, at: Location | None = None) -> None:
        super().__init__(what)
        self.what = what
        self.instead = instead
        self.at = at

    def error(self, about: str) -> SpecError:
        """As a mistake to show; `about` names what the expression is a part of."""
        return SpecError(
            CODE,
            f"{self.what} has no formula for any size",
            why=f"`{about}` needs it, and solvers know sets, maps and the order of numbers of any size, but cannot add up.",
            instead=self.instead,
            at=self.at,
        )


class Nowhere(Exception):
    """Raised where evaluating an expression is stuck whatever its variables are."""
