"""Reserves standard output for reports and sends everything else to standard error.

While a command runs, `sys.stdout` is standard error, so that a `print` in a spec cannot corrupt a report.
Only `reports` returns the real stream. An unwritable stream is a user error: it raises CallError and shows no
traceback. This module imports nothing heavy.
"""

import atexit
import faulthandler
import gc
import os
import shutil
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout, suppress
from typing import IO, TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from checker.engine.reference.watchdog import Watchdog

WIDTH = 100
NARROWEST, WIDEST = 60, 160

KILL_GRACE_S = 20.0
"""Extra CPU seconds after the timeout before a process that is stuck in C code is killed."""

process: list[bool] = []
"""A flag, set when non-empty: this process runs nothing but the command, so it is safe to kill."""

_loading: list[Watchdog] = []
"""The watchdog that enforces the timeout while a command imports a spec and creates its model."""

_reserved: list[IO[Any] | None] = []
"""The real standard output of each active `reserve_stdout`, innermost last."""


def reports() -> IO[Any] | None:
    """Return the real standard output, which reports go to; None if it is closed."""
    return _reserved[-1] if _reserved else sys.stdout


@contextmanager
def reserve_stdout() -> Iterator[None]:
    """Redirect `sys.stdout` to standard error for the duration of the block."""
    _reserved.append(sys.stdout)
    try:
        with redirect_stdout(sys.stderr):
            yield
    finally:
        _reserved.pop()


def wants_colour(stream: IO[Any] | None) -> bool:
    """True if a stream is a terminal and colours are not turned off."""
    if stream is None or not stream.isatty():
        return False
    return not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def width_of(stream: IO[Any] | None) -> int:
    """Return the width of a terminal, clamped to a readable range, or a fixed width for files and pipes."""
    if stream is None or not stream.isatty():
        return WIDTH
    return min(max(shutil.get_terminal_size((WIDTH, 24)).columns, NARROWEST), WIDEST)


def write_report(text: str, *, colour: bool, commands: bool = False) -> None:
    """Write text to standard output. Raises CallError on failure.

    Text that a CI runner would read as a workflow command is escaped, unless `commands` is true.
    """
    from checker.frontend.display.escaping import escape_lines

    text = text if commands else escape_lines(text, colour=colour)
    stream = reports()
    if stream is None:
        raise _cannot_write("it is closed")
    try:
        click.echo(text, file=stream, nl=False, color=colour)
    except BrokenPipeError:
        raise
    except OSError as error:
        discard_output(stream)
        raise _cannot_write(error.strerror or str(error)) from error


def discard_output(stream: IO[Any] | None) -> None:
    """Discard a stream's buffered output, so that Python does not retry the write at exit and print an error."""
    with suppress(OSError, ValueError, AttributeError):
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, stream.fileno())  # type: ignore[union-attr]
        os.close(nowhere)


def unwritable(why: str) -> str:
    """Return the error message for an unwritable standard output."""
    return f"standard output cannot be written: {why}"


class Command(click.Command):
    """A command that keeps standard output for its report."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the arguments, and handle write errors from printing --help."""
        try:
            return super().parse_args(ctx, args)
        except BrokenPipeError:
            raise
        except OSError as error:
            discard_output(sys.stdout)
            raise _cannot_write(error.strerror or str(error)) from error

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command. Its --timeout, if any, also limits the time to load the spec."""
        with reserve_stdout():
            timeout = ctx.params.get("timeout")
            if timeout is None:
                return super().invoke(ctx)
            from checker.engine.reference.watchdog import Watchdog, alive

            if process and set_kill_timer not in alive:
                alive.append(set_kill_timer)
            _loading.append(Watchdog(timeout))
            try:
                return _loading[-1].run(lambda: super(Command, self).invoke(ctx))
            finally:
                _loading.pop()


def set_kill_timer(seconds: float | None) -> None:
    """Have the OS kill this process, with a traceback, if it is stuck in C code long after the timeout.

    Python cannot interrupt an endless C call such as `sum(count())`. `seconds` is the remaining budget; None
    cancels the timer. The timer counts CPU time, so load on the machine does not trigger it.
    """
    if not hasattr(signal, "setitimer"):
        return
    if seconds is None:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        return
    faulthandler.register(signal.SIGVTALRM, sys.__stderr__ or 2, all_threads=False, chain=True)
    signal.setitimer(signal.ITIMER_VIRTUAL, seconds * (os.cpu_count() or 1) + KILL_GRACE_S)


GC_THRESHOLD = 50_000
"""Number of allocations between collections of the youngest generation. A check keeps most of what it allocates."""


@contextmanager
def tuning_collector() -> Iterator[None]:
    """Collect garbage less often, and never scan the modules that the block imports, not even at exit.

    The collector is left alone if the command runs inside another program.
    """
    if not process:
        yield
        return
    gc.set_threshold(0)  # imports create almost no garbage
    yield
    gc.freeze()
    gc.set_threshold(GC_THRESHOLD)


def skip_collection_at_exit() -> None:
    """Leave the garbage of a command to the OS. Collecting millions of formulas or states would take seconds."""
    if process:
        gc.freeze()
        atexit.register(gc.freeze)


def loaded() -> None:
    """Stop the loading watchdog: the spec is loaded, and the search enforces its own timeout."""
    if _loading:
        _loading[-1].stand_down()


def _cannot_write(why: str) -> Exception:
    from checker.lang.errors import CallError

    return CallError("call/cannot-write", unwritable(why))


@contextmanager
def announcing_obstacles() -> Iterator[None]:
    """Print on standard error why the native engine cannot take a spec, once and as soon as that is known."""
    from checker.checking.engines import on_obstacles
    from checker.installation.requirements import install_advice
    from checker.lang.errors import CallError, SpecError
    from checker.report.errors import render_obstacles

    announced: set[str] = set()

    def announce(error: SpecError | CallError) -> None:
        if error.problem.code == "native/no-compiler":  # one command, which needs no root and can be pasted
            error = CallError(error.problem.code, error.problem.what, instead=install_advice("compiler"))
        colour = wants_colour(sys.stderr)
        text = render_obstacles(error, colour=colour, width=width_of(sys.stderr))
        if text not in announced:  # a search may start again, with larger bounds
            announced.add(text)
            click.echo(text, err=True, color=colour)

    token = on_obstacles.set(announce)
    try:
        yield
    finally:
        on_obstacles.reset(token)
