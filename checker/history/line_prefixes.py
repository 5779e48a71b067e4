"""What `docker compose logs`, `kubectl logs` and loggers write before each event in its line.

    client-1  | {"process": 0, "type": "invoke", "f": "read"}
    2026-01-01T12:00:00Z INFO {:process 0, :type :invoke, :f :read}

The rule it keeps: blanks take the place of what is taken out, so each event keeps its place.  A line without an event stays as it
is, for it may be what is left of one.  The lines of several containers are refused: nobody has put them in the order of time.
"""

from __future__ import annotations

import re
from collections.abc import Callable

from checker.files.containers import container_of
from checker.lang.errors import CallError, Location

BEHIND = re.compile(
    r"""\s*+[^\s{(;\#^"'][^\n{"]*+\{\s*(?:"[^\n]*"type"\s*:|(?=:)[^\n]*:type\b)""", re.IGNORECASE
)
"""A text in whose first line an event stands behind something else."""

PREFIX = re.compile(r"""^(?:[^\n{}"]++|"(?!:))++(?=\{\s*+(?:"|:[a-z]))""", re.MULTILINE)
"""What stands before an object in its line, and is no part of another one."""


def without_prefixes(text: str, where: Callable[[int], Location]) -> str:
    """The text with blanks in place of what stands before objects; CallError where they come from several containers."""
    container: str | None = None

    def blank(found: re.Match[str]) -> str:
        nonlocal container
        if named := container_of(found[0]):
            container = container or named
            if named != container:
                raise CallError(
                    "history/syntax",
                    f"these events are of several containers: `{container}` and `{named}`",
                    why="Such lines are put together as they come, and the order of the lines has to be that of time.",
                    instead="Sort them first: docker compose logs --no-log-prefix --timestamps | sort",
                    at=where(found.start()),
                )
        return " " * len(found[0])

    return PREFIX.sub(blank, text)
