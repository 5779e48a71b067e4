"""`quorate check --watch`: runs the check again whenever something that it read changes.

Each check is forked from this process, which imports Quorate but never a spec, so it sees no old version of a module.
The check logs each input, with its fingerprint, just before it reads it. So a change is noticed while the check is still
running, and after it has failed.
"""

import json
import os
import signal
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from importlib import import_module, invalidate_caches
from typing import IO, NoReturn

import click
import psutil
from rich.console import Console

from checker.cli import main as run_command
from checker.cli.app import EXIT_BROKEN_PIPE, EXIT_UNKNOWN
from checker.cli.streams import loaded, reports, tuning_collector
from checker.files.toml import candidate_files
from checker.frontend.display.escaping import escape
from checker.library.dependencies import observers
from checker.library.imports import is_own
from checker.library.inputs import Aspect, Input

POLL_S = 0.1
"""Minimum number of seconds between two scans of the inputs."""

IDLE_RATIO = 20
"""A scan is followed by a pause of this many times its CPU time, so that large inputs do not keep a processor busy."""

PRELOADED = (
    "checker.cli.check_specs",
    "checker.checking.native_search",
    "checker.report.checks",
    "checker.report.errors",
)
"""The modules that most checks need. They import no spec, not even one of the library, since that may be edited too."""

STOP_SIGNALS = (signal.SIGTERM, signal.SIGHUP)

REWRITTEN = (
    "{name} changed during two checks in a row, so the spec may be writing it; change it again to check again"
)


class _Check:
    """A check in a child process, and the inputs that it has logged."""

    def __init__(self, pid: int, log: IO[bytes], inputs: dict[Input, str]) -> None:
        self.pid = pid
        self.status: int | None = None
        """The exit code, or the negated number of the fatal signal; None while the check runs."""
        self.log = log
        self.offset = 0
        self.inputs = inputs
        self.unstable: set[Input] = set()
        """The inputs, except Python files, that changed while the check ran. The spec itself may have written them."""

    def poll(self) -> int | None:
        """Update and return `status`."""
        if self.status is None and (ended := os.waitpid(self.pid, os.WNOHANG))[0]:
            self.status = os.waitstatus_to_exitcode(ended[1])
        return self.status

    def find_changes(self, ignored: set[Input]) -> list[Input]:
        """Return the inputs that have changed since the check first read them, and update the process's status.

        A change to an input in `ignored` counts only if it happened after the check.
        """
        was_running = self.status is None
        self.poll()  # before the scan, so that the scan sees the last write of a finished check
        log = self.log.fileno()  # its position is shared with the check
        *lines, _ = os.pread(log, os.fstat(log).st_size - self.offset, self.offset).split(b"\n")
        self.offset += sum(len(line) + 1 for line in lines)
        for aspect, subject, fingerprint in map(json.loads, lines):
            self.inputs.setdefault(Input(Aspect(aspect), subject), fingerprint)
        current = {source: source.fingerprint() for source in self.inputs}
        changes = [source for source, new in current.items() if new != self.inputs[source]]
        self.inputs = current
        if not was_running:
            return changes
        self.unstable.update(source for source in changes if not source.subject.endswith(".py"))
        return [source for source in changes if source not in ignored]


def run(arguments: Sequence[str], *, uses_project: bool) -> int:
    """Run `quorate check` with these arguments after every change, until it is interrupted.

    Return the exit code of the last check, or 3 if that check did not finish.
    """
    loaded()  # --timeout limits each check, not the wait between them
    exit_code = EXIT_UNKNOWN
    unstable: set[Input] = set()
    with suppress(KeyboardInterrupt), _interrupted_by(*STOP_SIGNALS):
        own_code = _preload()
        while True:
            if any(source.fingerprint() != fingerprint for source, fingerprint in own_code.items()):
                # Quorate was updated. Its old code would cache verdicts under the key of the new code.
                os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])  # noqa: S606 -- this command
            with _start_check(arguments, uses_project) as check:
                finished = False
                for changes in _scan(check, unstable):
                    if changes:
                        break
                    if not finished and (status := check.status) is not None:
                        finished = True
                        exit_code = status if status >= 0 else EXIT_UNKNOWN
                        if status < 0:
                            click.echo(
                                f"the check was killed by signal {-status}, and has no verdict", err=True
                            )
                        if exit_code == EXIT_BROKEN_PIPE:
                            return exit_code
                        for name in sorted(set(map(_format_name, unstable & check.unstable))):
                            click.echo(REWRITTEN.format(name=name), err=True)
                        click.echo("waiting for changes; press Ctrl-C to quit", err=True)
                exit_code, unstable = EXIT_UNKNOWN, check.unstable
            click.echo(f"\n{_format_name(changes[0])} changed; checking again\n", err=True)
            time.sleep(POLL_S)  # an editor may save in several steps
    return exit_code


def _preload() -> dict[Input, str]:
    """Import what most checks need, and return the fingerprints of Quorate's loaded modules."""
    with tuning_collector():
        for name in PRELOADED:
            import_module(name)
    sources = [
        Input(Aspect.CONTENT, str(module.__file__)) for module in list(sys.modules.values()) if is_own(module)
    ]
    return {source: source.fingerprint() for source in sources}


def _format_name(source: Input) -> str:
    return escape(os.path.relpath(source.subject))


def _scan(check: _Check, ignored: set[Input]) -> Iterator[list[Input]]:
    """Yield the changed inputs of a check at intervals, forever."""
    while True:
        started = time.process_time()
        yield check.find_changes(ignored)
        time.sleep(max(POLL_S, IDLE_RATIO * (time.process_time() - started)))


@contextmanager
def _interrupted_by(*signals: signal.Signals) -> Iterator[None]:
    """Treat these signals like Ctrl-C, so that the running check is stopped too. Ignored signals stay ignored."""
    with ExitStack() as undo:
        for number in signals:
            if signal.getsignal(number) is not signal.SIG_IGN:
                undo.callback(signal.signal, number, signal.signal(number, signal.default_int_handler))
        yield


@contextmanager
def _start_check(arguments: Sequence[str], uses_project: bool) -> Iterator[_Check]:
    """Start a check, and kill it on exit if it is still running."""
    sources = [Input(Aspect.CONTENT, str(file)) for file in candidate_files()] if uses_project else []
    inputs = {source: source.fingerprint() for source in sources}
    with tempfile.TemporaryFile(buffering=0, prefix="quorate-watch-") as log:
        if not (pid := os.fork()):
            _check_and_log(log, arguments)
        check = _Check(pid, log, inputs)
        try:
            yield check
        finally:
            if check.poll() is None:
                _kill(pid)


def _kill(pid: int) -> None:
    """Kill a check and its descendants, such as a C compiler, which may be in another process group."""
    descendants = []
    with suppress(psutil.Error):
        descendants = psutil.Process(pid).children(recursive=True)
    os.kill(pid, signal.SIGKILL)  # it may not have its own group yet
    with suppress(OSError):
        os.killpg(pid, signal.SIGKILL)
    for descendant in descendants:
        with suppress(psutil.Error):
            descendant.kill()
    os.waitpid(pid, 0)
    Console(stderr=True).show_cursor()  # the progress line of the check may have hidden it


def _check_and_log(log: IO[bytes], arguments: Sequence[str]) -> NoReturn:
    """Run one check in this forked process, and log its inputs for the parent.

    It ends with SystemExit and not `os._exit`, so that exit handlers stop its servers and compilers.
    """
    os.setsid()  # the terminal's Ctrl-C would make the check print a report
    for number in STOP_SIGNALS:
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, signal.SIG_DFL)
    os.dup2(os.open(os.devnull, os.O_RDWR), 0)
    invalidate_caches()
    sys.stdout, sys.argv[1:] = reports(), ["check", *arguments]

    def write(source: Input, fingerprint: str) -> None:
        if source.aspect is not Aspect.VARIABLE:  # only the check itself can change its environment
            log.write(json.dumps([source.aspect.value, source.subject, fingerprint]).encode() + b"\n")

    observers.append(write)
    run_command()
    sys.exit()
