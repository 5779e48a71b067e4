"""Describes where a spec was interrupted: the function, the line and the local variables."""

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
"""Maximum length of a formatted value; longer ones are truncated."""


@frozen
class Stuck:
    """An interrupted call of a spec function: its name, location and local variables."""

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
        """A sentence that lists the local variables; empty if there are none."""
        return f"{self.name} had not returned, with {self.values}" if self.values else ""


def stuck_at(error: BaseException) -> Stuck | None:
    """Return the spec call in which an exception was raised; None if it was raised outside the spec."""
    at = source.at_raise(error, is_spec_file)
    calls = [frame for frame in _frames(error.__traceback__) if is_spec_file(frame.f_code.co_filename)]
    return Stuck(_named(calls[0]), at, _values(calls[0])) if calls and at is not None else None


def unfinished(why: str, call: Stuck | None) -> SpecError:
    """Return the error for a budget that ran out before there was any result."""
    return SpecError(
        "run/unfinished",
        f"stopped without a result: {why}",
        instead="Ask for a smaller model, or for more time with --timeout.",
        at=None if call is None else call.at,
        notes=[call.note] if call is not None and call.note else [],
    )


def never_returns(call: FrameType, loop: EndlessLoop) -> SpecError:
    """Return the error for a call that is in an infinite loop."""
    name, arguments = _named(call), _values(call)
    variables = _values(loop.frame)
    return SpecError(
        "spec/never-returns",
        f"{name} never returns: it comes back to this line again and again, and nothing has changed",
        why="Spec functions must terminate in every state.",
        instead="Update the loop's condition in its body, or write a `for` over a range.",
        at=loop.at,
        notes=[
            f"Each time it has {variables or arguments}."
            if variables or arguments
            else "It has no variables."
        ],
    )


def _named(frame: FrameType) -> str:
    name = frame.f_code.co_name
    return {"<lambda>": "a lambda", "<module>": "the module"}.get(name, f"`{name}`")


def _frames(traceback: TracebackType | None) -> Iterable[FrameType]:
    while traceback is not None:
        yield traceback.tb_frame
        traceback = traceback.tb_next


def _values(frame: FrameType) -> str:
    """Format a frame's local variables, except the model itself."""
    if frame.f_code.co_name == "<module>":
        return ""
    variables = [
        (name, value) for name, value in frame.f_locals.items() if name not in ("self", "_", "__class__")
    ]
    return ", ".join(f"{name} = {_shown(value)}" for name, value in variables)


def _shown(value: Any) -> str:
    try:
        text = show(value)
    except Exception:  # the value may be only partly constructed
        return "?"
    return text if len(text) <= LONGEST_VALUE else f"{text[:LONGEST_VALUE]}…"
