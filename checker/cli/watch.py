"""Shows progress and handles Ctrl-C while a search or a proof runs.

Progress goes to standard error: a terminal gets one line that is updated in place, and a log gets an
occasional new line. The first Ctrl-C stops the run and reports the results so far; the second one kills the
process.
"""

import os
import shutil
import signal
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any

import click
from attrs import define

from checker.cli.streams import loaded
from checker.engine.search.budget import GIB, Progress

if TYPE_CHECKING:
    from rich.live import Live

    from checker.result.proof import InductionFailure, ProofProgress, ProofSink


READING_GRACE_S = 1.0
"""Seconds for which input may still be read after the timeout, so that a small file always gets a report."""


@define
class Watch[P]:
    """The progress callback and the Ctrl-C flag of a run.

    `pin` shows an early result. A terminal has it above the progress line, until the report replaces both. A log
    gets it unless the report follows at once.
    """

    sink: Callable[[P], None] | None = None
    pressed: bool = False
    pin: Callable[[str], None] = lambda _: None
    is_terminal: bool = False

    def stopped(self) -> bool:
        """True if Ctrl-C was pressed."""
        return self.pressed


def watching() -> AbstractContextManager[Watch[Progress]]:
    """Show progress and listen for Ctrl-C while a search runs."""
    return _watching(partial(_live_line, describe), describe)


@contextmanager
def watching_proof() -> Iterator[Watch[ProofProgress]]:
    """Show the obligations and listen for Ctrl-C while a proof runs. Its first failure is printed at once."""
    with _watching(_live_table, describe_proof) as watch:
        show, has_failed = watch.sink or (lambda _: None), False

        def show_with_failure(progress: ProofProgress) -> None:
            nonlocal has_failed
            if progress.failure is not None and not has_failed:
                has_failed = True
                watch.pin(_format_early_failure(progress.failure))
            show(progress)

        watch.sink = show_with_failure
        yield watch


def _format_early_failure(failure: InductionFailure) -> str:
    from checker.report.proof import brief_failure_lines
    from checker.report.text import render_lines

    width = shutil.get_terminal_size((100, 24)).columns
    return render_lines(brief_failure_lines(failure, width, " (the proof goes on)"), width=width)


def describe_proof(progress: ProofProgress) -> str:
    """Format the progress of a proof as one line."""
    proved = Counter(each.conjunct for each in progress.obligations if each.outcome == "proved")
    done = [name for name in progress.conjuncts if proved[name] == len(progress.actions)]
    preserved = f"   preserved so far: {', '.join(done)}" if done else ""
    return f"{progress.phase}   {proved.total()} obligations proved   {progress.seconds:.0f} s{preserved}"


@contextmanager
def showing[P](format_progress: Callable[[P], str]) -> Iterator[Callable[[P], None]]:
    """Show progress as a line of text formatted by a callback. Ctrl-C keeps its default behaviour."""
    due = 0.0

    def throttled(progress: P) -> None:
        nonlocal due
        if time.monotonic() >= due:
            due = time.monotonic() + REDRAWS_S
            show(progress)

    if sys.stderr is None or not sys.stderr.isatty():
        show = _make_progress_logger(format_progress)
        yield throttled
        return
    with _live_line(format_progress) as show:
        yield throttled


@contextmanager
def listening() -> Iterator[Watch[Any]]:
    """Listen for Ctrl-C without showing progress."""
    watch: Watch[Any] = Watch()
    loaded()
    if threading.current_thread() is not threading.main_thread():
        yield watch
        return

    def handle_interrupt(*_: Any) -> None:
        watch.pressed = True
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        _write_unbuffered("stopping; the report follows. Press Ctrl-C again to quit immediately.")

    previous_handler = signal.signal(signal.SIGINT, handle_interrupt)
    try:
        yield watch
    finally:
        signal.signal(signal.SIGINT, previous_handler)


def read_in_time[R](read: Callable[[], R], timeout: float | None, watch: Watch[Any]) -> R:
    """Read the input files of a command, but end with `run/unfinished` after --timeout or Ctrl-C."""
    from checker.engine.reference.watchdog import Watchdog
    from checker.engine.search.system import OutOfBudget
    from checker.lang.errors import CallError

    def attempt() -> R:
        try:
            return read()
        except OutOfBudget as spent:
            raise CallError(
                "run/unfinished",
                f"the input was not read to its end: {spent.reason}",
                instead="Allow more time with --timeout, or give a smaller file. If it is a pipe, its writer must close it.",
            ) from None

    watchdog = Watchdog(timeout, watch.stopped)
    watchdog.rest_s = READING_GRACE_S
    return watchdog.run(attempt)


@contextmanager
def _watching[P](
    display: Callable[[], AbstractContextManager[Callable[[P], None]]],
    format_progress: Callable[[P], str],
) -> Iterator[Watch[P]]:
    """Show progress with `display` on a terminal, and otherwise log it with `format_progress`."""
    with listening() as watch:
        if sys.stderr is None or not sys.stderr.isatty():
            watch.sink = None if sys.stderr is None else _make_progress_logger(format_progress)
            with _logging_early_results() as watch.pin:
                yield watch
            return
        with display() as sink:
            watch.sink, watch.is_terminal = sink, True
            if isinstance(sink, _LiveLine):
                watch.pin = sink.pin
            else:  # a live display moves below what is written to standard error
                watch.pin = lambda text: print(text, file=sys.stderr)
            yield watch


@contextmanager
def _logging_early_results() -> Iterator[Callable[[str], None]]:
    timers: list[threading.Timer] = []

    def log(text: str) -> None:
        timers.append(threading.Timer(EARLY_RESULT_S, click.echo, [text], {"err": True}))
        timers[-1].start()

    try:
        yield log
    finally:
        for timer in timers:
            timer.cancel()
            timer.join()


def _write_unbuffered(text: str) -> None:
    """Write to standard error unbuffered. A signal handler may interrupt a write, and buffered streams are
    not reentrant.
    """
    try:
        os.write(sys.stderr.fileno(), f"{text}\n".encode())
    except AttributeError, OSError, ValueError:  # standard error is closed or is not a real file
        click.echo(text, err=True)


REDRAWS_S = 0.2
"""Minimum number of seconds between two updates of the progress line."""
FIRST_LINE_S = 10.0
"""Seconds until a log gets its first progress line. The interval then doubles."""
EARLY_RESULT_S = 0.5
"""Seconds until a log gets an early result. A report that comes sooner would only repeat it."""
LONGEST_SILENCE_S = 600.0
"""Maximum number of seconds between two progress lines in a log."""


def _make_progress_logger[P](format_progress: Callable[[P], str]) -> Callable[[P], None]:
    """Return a callback that logs progress at growing intervals."""
    started, due = time.monotonic(), FIRST_LINE_S

    def show(progress: P) -> None:
        nonlocal due
        if time.monotonic() - started >= due:
            due += min(due, LONGEST_SILENCE_S)
            click.echo(format_progress(progress), err=True)

    return show


@contextmanager
def _live_line[P](format_progress: Callable[[P], str]) -> Iterator[Callable[[P], None]]:
    """Show a progress line that is updated in place and erased at the end."""
    from rich.console import Console
    from rich.live import Live

    with Live(console=Console(stderr=True), auto_refresh=False, transient=True) as live:
        yield _LiveLine(live, format_progress)


@define
class _LiveLine[P]:
    live: Live
    format_progress: Callable[[P], str]
    pinned: str = ""

    def __call__(self, progress: P) -> None:
        self._draw(self.format_progress(progress))

    def pin(self, text: str) -> None:
        fits = text.count("\n") + 2 < self.live.console.height  # lines that scroll away cannot be erased
        self.pinned = text if fits else ""
        if not fits:
            self.live.console.out(text, highlight=False)
        self._draw("")

    def _draw(self, progress: str) -> None:
        from rich.text import Text

        above = "".join(f"{line}\n" for line in self.pinned.splitlines())
        self.live.update(
            Text.assemble(above, (progress, "dim"), no_wrap=True, overflow="ellipsis"), refresh=True
        )


@contextmanager
def _live_table() -> Iterator[ProofSink]:
    """Show a table of obligations with a clock. A background thread redraws it, and it is erased at the end."""
    from rich.console import Console
    from rich.live import Live

    from checker.report.obligations import progress_view

    console = Console(stderr=True)
    latest: list[tuple[ProofProgress, float]] = []

    def draw() -> Any:
        if not latest:
            return ""
        progress, received = latest[-1]
        elapsed_s = progress.seconds + time.monotonic() - received
        return progress_view(progress, elapsed_s, width=console.width, height=console.height - 1)

    with Live(console=console, get_renderable=draw, refresh_per_second=4, transient=True):

        def show(progress: ProofProgress) -> None:
            latest[:] = [(progress, time.monotonic())]

        yield show


def describe(progress: Progress) -> str:
    """Format the progress of a search as one line."""
    rate = (
        max(0, progress.generated - progress.generated_before) / progress.seconds if progress.seconds else 0
    )
    about = f"{progress.about}:   " if progress.about else ""
    if progress.compiling:
        return f"{about}compiling   {progress.seconds:.0f} s"
    if progress.walking:
        return f"{about}{progress.generated:,} random steps   {rate:,.0f} steps/s   {progress.seconds:.0f} s"
    level = "" if progress.level_done is None else f" ({progress.level_done:.0%})"
    detail = f"   {progress.detail}" if progress.detail else ""
    return (
        f"{about}{progress.states:,} states   {rate:,.0f} generated/s   depth {progress.depth}{level}   "
        f"queue {progress.queue:,}   memory {progress.memory_bytes / GIB:.2f} GiB   {progress.seconds:.0f} s{detail}"
    )
