"""Recognises a saved trace whose spec is not in the library, because a later version has deleted it."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from checker.lang.errors import CallError
from checker.library.discovery import find, is_path
from checker.tools.replay.recorded import RecordedTrace


class OrphanedTrace(CallError):
    """The trace cannot be replayed, since the library does not have its spec."""


@contextmanager
def detect_orphaned(spec: str, recorded: RecordedTrace) -> Iterator[None]:
    """Wrap the code that loads `spec` with a trace's constants, and raise OrphanedTrace if that is why it fails.

    `spec` may be the deleted id, or another spec of the library, such as the reference that has replaced it.
    """
    try:
        yield
    except CallError as error:
        cause = "call/unknown-spec" if spec == recorded.spec else "constant/unknown"
        if error.problem.code != cause or is_path(spec) or not re.fullmatch(r"[a-z0-9-]+", recorded.spec):
            raise
        try:
            find(recorded.spec)
        except CallError as missing:
            raise OrphanedTrace(
                "replay/no-spec",
                f"the trace cannot be replayed: its spec `{recorded.spec}` is not in the library",
                why="Only the spec that a trace was saved for has its states and actions. "
                "The library has deleted the specs that a reference implementation replaces.",
                notes=["The trace still replays on a copy of its spec: pass FILE.py:ClassName."],
                instead=f"{missing.problem.instead} `quorate check` records a new trace.",
            ) from error
        raise
