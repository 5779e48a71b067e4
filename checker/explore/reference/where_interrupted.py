"""Where a spec was when it was interrupted: the function, the line, and the values that it was working with."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from types import FrameType, TracebackType
from typing import Any

from attrs import frozen

from checker.explore.reference.endless import EndlessLoop
from checker.lang import source
from checker.lang.errors import Location, SpecError
from checker.lang.show import show
from checker.lang.spec_files import is_spec_file

LONGEST_VALUE = 1000
"""Longer values are cut."""


@frozen
class Stuck:
    """A call of a spec that had not returned: what was called, where it was, and its values."""

    name: str
    at: Location
    values: str

    def __str__(self) -> str:
        return f"in {self.name} ({self.where})"

    @property
    def where(self) -> str:
        """The file and the line."""
        return f"{Path(self.at.file).name}, line {self.at.line}"

    @property
    def note(self) -> str:
        """The values, as a sentence."""
        return f"{self.name} had not returned, with {self.values}" if self.values else ""


def stuck_at(error: BaseException) -> Stuck | None:
    """The call of a spec in which an exception came up; None if it was in none."""
    at = source.at_raise(error, is_spec_file)
    calls = [frame for frame in _frames(error.__traceback__) if is_spec_file(frame.f_code.co_filename)]
    return Stuck(_named(calls[0]), at, _values(calls[0])) if calls and at is not None else None


def unfinished(why: str, place: Stuck | None) -> SpecError:
    """The error to raise where something ran out, and there is nothing to report."""
    return SpecError(
        "run/unfinished",
        f"nothing was found out: {why}",
        instead="Ask for a smaller model, or for more time with --timeout.",
        at=None if place is None else place.at,
        notes=[place.note] if place is not None and place.note else [],
    )


def never_returns(call: FrameType, found: EndlessLoop) -> SpecError:
    """The error to raise for a call that stays in a loop for ever."""
    name, given = _named(call), _values(call)
    kept = _values(found.frame)
    return SpecError(
        "spec/never-returns",
        f"{name} never returns: it comes back to this line again and again, and nothing has changed",
        why="A function of a spec gives an answer for every state.",
        instead="Change in the loop what it waits for, or write a `for` over a range.",
        at=found.at,
        notes=[f"Each time it has {kept or given}." if kept or given else "It has no variables."],
    )


def _named(frame: FrameType) -> str:
    name = frame.f_code.co_name
    return {"<lambda>": "a lambda", "<module>": "the module"}.get(name, f"`{name}`")


def _frames(step: TracebackType | None) -> Iterable[FrameType]:
    while step is not None:
        yield step.tb_frame
        step = step.tb_next


def _values(frame: FrameType) -> str:
    """The variables of a call, but for the model itself."""
    if frame.f_code.co_name == "<module>":
        return ""
    own = [(name, value) for name, value in frame.f_locals.items() if name not in ("self", "_", "__class__")]
    return ", ".join(f"{name} = {_shown(value)}" for name, value in own)


def _shown(value: Any) -> str:
    try:
        text = show(value)
    except Exception:  # half of a value may be there
        return "?"
    return text if len(text) <= LONGEST_VALUE else f"{text[:LONGEST_VALUE]}…"
