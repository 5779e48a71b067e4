"""Starts a stage of the plan early, in a forked process, so that it uses another core.

This only fetches ahead. The plan asks for its stages in a fixed order, and gets the outcome of a child only if it was
started with the very same arguments. If there is no child, or it fails in any way, the stage runs in this process, where
it raises its error as usual. Both start from the same guessed types. So no result depends on the number of cores.
"""

from __future__ import annotations

import os
import signal
import sys
import time
import warnings
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context, ContextVar
from typing import TYPE_CHECKING, Any, NoReturn, Self, TypeVar, cast

from attrs import Factory, define, evolve

from checker.checking.plan.recheck import Check, on_passes
from checker.engine.reference import watchdog
from checker.engine.search.budget import Progress
from checker.frontend.reader import declare_written
from checker.lang.errors import QuorateError
from checker.lang.guesses import Snapshot
from checker.result.larger import WithLarger

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

T = TypeVar("T")

owns_process: ContextVar[bool] = ContextVar("owns_process", default=False)
"""True if this process runs nothing but the check. A fork of any other program could inherit a lock that is held."""

NICENESS = 5
"""The search that the plan is waiting for comes first."""

POLL_S = 0.1


@define
class _Job:
    arguments: tuple[Any, ...]
    guesses: Snapshot
    pid: int = 0
    connection: Connection | None = None
    outcomes: list[Any] = Factory(list)
    is_running: bool = False


class Background:
    """The stages of one check that have been started early. Leaving the `with` block kills those that remain."""

    def __init__(self, check: Check) -> None:
        self._check = check
        self._jobs: dict[Callable[..., Any], _Job] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for stage in list(self._jobs):
            self.cancel(stage)

    def start(self, stage: Callable[..., object], *arguments: Any) -> None:
        """Announce a likely call of `take`. The stage gets the check first, and must return a value that can be pickled."""
        job = self._jobs[stage] = _Job(arguments, Snapshot(type(self._check.model)))
        if not self._may_fork():
            return
        from multiprocessing import Pipe

        ours, theirs = Pipe()
        with theirs, suppress(OSError), warnings.catch_warnings(action="ignore"):  # of the watchdog's thread
            parent, job.connection = os.getpid(), ours
            if not (pid := os.fork()):
                Context().run(self._serve, stage, arguments, theirs, parent)
            job.pid, job.is_running = pid, True

    def take(self, stage: Callable[..., T], *arguments: Any) -> T:
        """Return the outcome of a stage."""
        job = self._jobs.get(stage)
        try:
            if job is None or job.arguments != arguments:
                self.cancel(stage)
                return stage(self._check, *arguments)
            self._wait(job)
            if job.outcomes:
                outcome: T = job.outcomes[0]
                return outcome
            with job.guesses.restored():
                return stage(self._check, *arguments)
        finally:
            self.cancel(stage)

    def cancel(self, stage: Callable[..., object]) -> None:
        """Forget a stage, and kill its process."""
        job = self._jobs.pop(stage, None)
        if job is not None and job.connection is not None:
            job.connection.close()
        if job is not None and job.pid:
            with suppress(OSError):
                _end_process(job.pid)

    def _may_fork(self) -> bool:
        """Code that needs the sandbox may import a module, which the cache of verdicts must learn of."""
        options = self._check.options
        if (
            not (owns_process.get() and hasattr(os, "fork") and options.threads > 1)
            or options.budget.memory_gib
        ):
            return False
        with suppress(QuorateError):
            return not declare_written(self._check.model).guard.needs_sandbox
        return False

    def _wait(self, job: _Job) -> None:
        """Listen to all children until one has ended."""
        if job.connection is None:
            return
        from multiprocessing.connection import wait

        stopped = self._check.options.stopped
        with suppress(OSError):
            job.connection.send("progress")
        while job.is_running:
            if stopped is not None and stopped():
                os.kill(job.pid, signal.SIGINT)  # it returns what it has so far
            running = {
                each.connection: each for each in self._jobs.values() if each.is_running and each.connection
            }
            for connection in wait([*running], POLL_S):
                self._receive(running[cast("Connection", connection)])

    def _receive(self, job: _Job) -> None:
        assert job.connection is not None
        try:
            message = job.connection.recv()
        except Exception:  # the child has ended without an answer, or that cannot be read here
            job.is_running = False
            return
        if isinstance(message, WithLarger):
            self._check.announce(message)
        elif not isinstance(message, Progress):
            job.outcomes, job.is_running = [message], False
        elif (show := self._check.options.progress) is not None:
            show(message)

    def _serve(
        self, stage: Callable[..., object], arguments: tuple[Any, ...], connection: Connection, parent: int
    ) -> NoReturn:
        try:
            for job in self._jobs.values():  # or this process would never see its parent's end close
                if job.connection is not None:
                    job.connection.close()
            on_passes.set(connection.send)
            interrupts: list[object] = []
            signal.signal(signal.SIGINT, lambda *_: interrupts.append(None))
            signal.signal(signal.SIGUSR1, lambda *_: sys.exit())
            os.nice(NICENESS)
            watchdog.alive.clear()
            watching = watchdog.Watchdog(
                self._check.seconds_left(), lambda: bool(interrupts) or os.getppid() != parent
            )

            def report(progress: Progress) -> None:
                if connection.poll():  # before the parent has asked, nothing would empty the pipe
                    connection.send(progress)

            check = evolve(
                self._check, options=evolve(self._check.options, stopped=watching, progress=report)
            )
            connection.send(watching.run(lambda: stage(check, *arguments)))
            connection.recv()  # closing with unread data would reset the connection
        finally:
            try:
                if cache := sys.modules.get("checker.engine.native.cache"):
                    cache.stop_builds()
            finally:
                os._exit(0)


def _end_process(pid: int) -> None:
    """Ask first, because a child that is killed leaves its C compiler running."""
    os.kill(pid, signal.SIGUSR1)
    deadline = time.monotonic() + POLL_S
    while not os.waitpid(pid, os.WNOHANG)[0]:
        if time.monotonic() > deadline:
            os.kill(pid, signal.SIGKILL)
        time.sleep(POLL_S / 100)
