"""Which stream gets what: reports alone go to standard output, all else to standard error.

While a command runs, `sys.stdout` is standard error, so that a `print` in a spec cannot corrupt a
report.  Only `reports` knows the stream that reports go to.  A stream that cannot be written is the
caller's to mend: CallError, and no traceback.  This module imports nothing heavy.
"""

from __future__ import annotations

import faulthandler
import os
import shutil
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout, suppress
from typing import IO, TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from checker.explore.reference.watchdog import Watchdog

WIDTH = 100
NARROWEST, WIDEST = 60, 160

WITHOUT_PYTHON_S = 20.0
"""So long a call of C code may last when the time is over, in seconds of a processor."""

process: list[bool] = []
"""Holds something where this process is the command and nothing else, so that it may be ended."""

_loading: list[Watchdog] = []
"""The watchdog of a command while the command imports a spec and makes its model."""

_kept: list[IO[Any] | None] = []


def reports() -> IO[Any] | None:
    """The stream for reports: the standard output of the process; None where that is closed."""
    return _kept[-1] if _kept else sys.stdout


@contextmanager
def reports_alone() -> Iterator[None]:
    """Send to standard error whatever is printed meanwhile."""
    _kept.append(sys.stdout)
    try:
        with redirect_stdout(sys.stderr):
            yield
    finally:
        _kept.pop()


def wants_colour(stream: IO[Any] | None) -> bool:
    """Whether a stream is a terminal whose user has not asked for no colours."""
    if stream is None or not stream.isatty():
        return False
    return not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def width_of(stream: IO[Any] | None) -> int:
    """The columns of a terminal, within reason; a fixed number for files and pipes."""
    if stream is None or not stream.isatty():
        return WIDTH
    return min(max(shutil.get_terminal_size((WIDTH, 24)).columns, NARROWEST), WIDEST)


def write_report(text: str, *, colour: bool, commands: bool = False) -> None:
    """Write to the stream for reports; CallError where that cannot be done.

    Unless the report consists of workflow `commands`, a CI runner finds none in it.
    """
    from checker.lang.escaping import escape_lines

    text = text if commands else escape_lines(text, colour=colour)
    stream = reports()
    if stream is None:
        raise _cannot_write("it is closed")
    try:
        click.echo(text, file=stream, nl=False, color=colour)
    except BrokenPipeError:
        raise
    except OSError as error:
        give_up(stream)
        raise _cannot_write(error.strerror or str(error)) from error


def give_up(stream: IO[Any] | None) -> None:
    """Throw away what a stream still holds, or Python would try again at the end and complain."""
    with suppress(OSError, ValueError, AttributeError):
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, stream.fileno())  # type: ignore[union-attr]
        os.close(nowhere)


def unwritable(why: str) -> str:
    """What is said of a standard output that cannot be written."""
    return f"standard output cannot be written: {why}"


class Command(click.Command):
    """A command that keeps standard output for its report."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Read the arguments, which may print the help text."""
        try:
            return super().parse_args(ctx, args)
        except BrokenPipeError:
            raise
        except OSError as error:
            give_up(sys.stdout)
            raise _cannot_write(error.strerror or str(error)) from error

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command; where it has a --timeout, so soon its spec has to be there."""
        with reports_alone():
            timeout = ctx.params.get("timeout")
            if timeout is None:
                return super().invoke(ctx)
            from checker.explore.reference.watchdog import Watchdog, alive

            if process and end_without_python not in alive:
                alive.append(end_without_python)
            _loading.append(Watchdog(timeout))
            try:
                return _loading[-1].run(lambda: super(Command, self).invoke(ctx))
            finally:
                _loading.pop()


def end_without_python(seconds: float | None) -> None:
    """Have the system end this process where no Python runs long after the time is over, and say where it was.

    That is so while a call of C code lasts for ever, `sum(count())` for instance.  `seconds` are left of the budget;
    None ends the arrangement.  It counts the time of all processors, so a busy machine makes no difference.
    """
    if not hasattr(signal, "setitimer"):
        return
    if seconds is None:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        return
    faulthandler.register(signal.SIGVTALRM, sys.__stderr__ or 2, all_threads=False, chain=True)
    signal.setitimer(signal.ITIMER_VIRTUAL, seconds * (os.cpu_count() or 1) + WITHOUT_PYTHON_S)


def loaded() -> None:
    """The spec is there, and what runs now ends by itself."""
    if _loading:
        _loading[-1].stand_down()


def _cannot_write(why: str) -> Exception:
    from checker.lang.errors import CallError

    return CallError("call/cannot-write", unwritable(why))
