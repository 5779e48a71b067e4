"""Structured logs: one JSON object a line, on standard error.

The rule it keeps: a log that cannot be written stops nothing.
"""

from __future__ import annotations

import logging
import os
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import Any, Protocol, TextIO, cast

import structlog

ERR = 2
"""The file descriptor of standard error."""


class Log(Protocol):
    """Writes a line: what happened, and its details."""

    def __call__(self, event: str, /, *, level: str = "info", **details: Any) -> None:
        """Write one."""


def unread(event: str, /, *, level: str = "info", **details: Any) -> None:
    """A log that nobody reads."""


MOST = 1000
"""The most messages that are remembered: strangers can cause any number of them."""


class News:
    """Suppresses messages that repeat the last one about the same node or machine."""

    def __init__(self) -> None:
        self._told: set[tuple[str, str]] = set()

    def is_news(self, about: str, what: str) -> bool:
        """Whether a message is new, and should be logged."""
        if (about, what) in self._told:
            return False
        if len(self._told) >= MOST:
            self._told.clear()
        self._told.add((about, what))
        return True

    def changes(self, about: str) -> None:
        """Forget the last message, since the trouble is over."""
        self._told = {(other, what) for other, what in self._told if other != about}


class StandardError:
    """Writes whole lines to standard error, and drops those for which the disk has no room."""

    def __init__(self) -> None:
        self._is_cut = False  # whether the last line has no end

    def write(self, text: str) -> None:
        """Write a line."""
        content = text.encode()
        if self._is_cut:
            content = b"\n" + content
        with suppress(OSError):
            written = os.write(ERR, content)
            self._is_cut = not content[:written].endswith(b"\n")

    def flush(self) -> None:
        """Nothing waits."""


def put_away(file: Path, keeps: int) -> None:
    """Rename a file to `FILE.1`, an earlier one to `FILE.2` and so on, and delete those beyond `keeps`.

    Raises:
        OSError: if that is impossible.
    """
    names = [file, *(file.with_name(f"{file.name}.{number}") for number in range(1, keeps + 1))]
    names[-1].unlink(missing_ok=True)
    for old, new in reversed([*pairwise(names)]):
        if old.exists():
            old.rename(new)


class Lines(logging.Handler):
    """Writes the log messages of libraries in the same form."""

    def __init__(self, log: Log) -> None:
        super().__init__(logging.WARNING)
        self._log = log

    def emit(self, record: logging.LogRecord) -> None:
        """Write it."""
        level = "error" if record.levelno >= logging.ERROR else "warning"
        self._log(record.getMessage().strip(), level=level, by=record.name, exc_info=record.exc_info)


def logger(node: str, level: str = "info") -> Log:
    """The log of a node."""
    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso", utc=True),
            structlog.processors.format_exc_info,
            structlog.processors.JSONRenderer(default=str),
        ],
        wrapper_class=structlog.make_filtering_bound_logger(level),
        logger_factory=structlog.WriteLoggerFactory(cast(TextIO, StandardError())),
    )
    bound = structlog.get_logger(node=node)

    def log(event: str, /, *, level: str = "info", **details: Any) -> None:
        getattr(bound, level)(event, **details)

    logging.getLogger().addHandler(Lines(log))
    return log
