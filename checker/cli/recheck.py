"""`quorate check --watch`: runs the check again whenever something that it read changes.

Each check runs in a new process, so it never sees an old version of a module. That process logs each input, with its
fingerprint, just before it reads it. So a change is noticed while the check is still running, and after it has failed.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import IO

import click
import psutil
from rich.console import Console

from checker.cli import main as run_command
from checker.cli.app import EXIT_BROKEN_PIPE, EXIT_UNKNOWN
from checker.cli.project import candidate_files
from checker.cli.streams import loaded
from checker.frontend.display.escaping import escape
from checker.installation.processes import module_command
from checker.library.dependencies import observers
from checker.library.inputs import Aspect, Input

POLL_S = 0.1
"""Minimum number of seconds between two scans of the inputs."""

IDLE_RATIO = 20
"""A scan is followed by a pause of this many times its CPU time, so that large inputs do not keep a processor busy."""

REWRITTEN = (
    "{name} changed during two checks in a row, so the spec may be writing it; change it again to check again"
)


class _Check:
    """A check in a child process, and the inputs that it has logged."""

    def __init__(self, process: subprocess.Popen[bytes], log: IO[bytes], inputs: dict[Input, str]) -> None:
        self.process = process
        self.log = log
        self.inputs = inputs
        self.partial_line = b""
        self.unstable: set[Input] = set()
        """The inputs, except Python files, that changed while the check ran. The spec itself may have written them."""

    def find_changes(self, ignored: set[Input]) -> list[Input]:
        """Return the inputs that have changed since the check first read them, and update the process's status.

        A change to an input in `ignored` counts only if it happened after the check.
        """
        was_running = self.process.returncode is None
        self.process.poll()  # before the scan, so that the scan sees the last write of a finished check
        *lines, self.partial_line = (self.partial_line + self.log.read()).split(b"\n")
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
    with suppress(KeyboardInterrupt), _interrupted_by(signal.SIGTERM, signal.SIGHUP):
        while True:
            with _start_check(arguments, uses_project) as check:
                finished = False
                for changes in _scan(check, unstable):
                    if changes:
                        break
                    if not finished and (status := check.process.returncode) is not None:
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
    with tempfile.NamedTemporaryFile("rb", buffering=0, prefix="quorate-watch-") as log:
        command = module_command(__name__, log.name, json.dumps(sys.path), *arguments)
        # In its own session the check does not receive the terminal's Ctrl-C, which would make it print a report.
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True)  # noqa: S603
        try:
            yield _Check(process, log, inputs)
        finally:
            if process.poll() is None:
                _kill(process)


def _kill(process: subprocess.Popen[bytes]) -> None:
    """Kill a check and its descendants, such as a C compiler, which may be in another process group."""
    descendants = []
    with suppress(psutil.Error):
        descendants = psutil.Process(process.pid).children(recursive=True)
    with suppress(OSError):
        os.killpg(process.pid, signal.SIGKILL)
    for descendant in descendants:
        with suppress(psutil.Error):
            descendant.kill()
    process.wait()
    Console(stderr=True).show_cursor()  # the progress line of the check may have hidden it


def _check_and_log(log_file: str, search_path: str, *arguments: str) -> None:
    """Run one check in this process, and log its inputs for the parent."""
    sys.path[:] = json.loads(search_path)
    sys.argv[1:] = ["check", *arguments]
    with open(log_file, "ab", buffering=0) as log:

        def write(source: Input, fingerprint: str) -> None:
            if source.aspect is not Aspect.VARIABLE:  # only the check itself can change its environment
                log.write(json.dumps([source.aspect.value, source.subject, fingerprint]).encode() + b"\n")

        observers.append(write)
        run_command()


if __name__ == "__main__":
    _check_and_log(*sys.argv[1:])
