"""Stuck."""

from __future__ import annotations

from checker.lang.errors import Location


class Stuck(Exception):
    """An expression has no value: Python would have raised there."""

    def __init__(self, reason: str, at: Location | None = None) -> None:
        super().__init__(f"{at}: {reason}" if at else reason)
        self.reason = reason
        self.at = at
