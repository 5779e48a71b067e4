"""Starts a stage of the plan early, in a forked process, so that it uses another core.

This only fetches ahead. The plan asks for its stages in a fixed order, and gets the outcome of a child only if it was
started with the very same arguments. If there is no child, or it fails in any way, the stage runs in this process, where
it raises its error as usual. Both start from the same guessed types. So no result depends on the number of cores.
"""

import os
import signal
import sys
import time
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import Context, ContextVar
from mmap import mmap
from typing import TYPE_CHECKING, Any, NoReturn, Self, cast

from attrs import Factory, define, evolve

from checker.checking.plan.recheck import Check, on_passes
from checker.engine.reference import watchdog
from checker.engine.search.budget import Progress, Watching
from checker.frontend.reader import declare_written
from checker.lang.errors import QuorateError
from checker.lang.guesses import Snapshot
from checker.lang.model import Model
from checker.result.larger import WithLarger

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

Arguments = tuple[Any, ...]

owns_process: ContextVar[bool] = ContextVar("owns_process", default=False)
"""True if this process runs nothing but the check. A fork of any other program could inherit a lock that is held."""


@contextmanager
def owning_process(is_owned: bool) -> Iterator[None]:
    """Set `owns_process` in this block."""
    token = owns_process.set(is_owned)
    try:
        yield
    finally:
        owns_process.reset(token)


def may_fork(model: Model[Any]) -> bool:
    """True if a fork can check a model. Code that needs the sandbox may import a module, which the cache of verdicts must learn of."""
    with suppress(QuorateError):
        return owns_process.get() and hasattr(os, "fork") and not declare_written(model).guard.needs_sandbox
    return False


NICENESS = 5
"""The search that the plan is waiting for comes first, along with a stage whose finding would end it."""

POLL_S = 0.1


@define(eq=False)
class _Job:
    stage: Callable[..., Any]
    arguments: Arguments
    guesses: Snapshot
    pid: int = 0
    connection: Connection | None = None
    outcomes: list[Any] = Factory(list)
    error: QuorateError | None = None
    is_running: bool = False
    has_finding: mmap | None = None
    """One byte that is shared with the child, so that reading it needs no system call."""


class Stop:
    """The `stopped` callback of a check. It is true if the user's is, or while `preempts` is."""

    def __init__(self, stopped: Callable[[], bool] | None) -> None:
        self._stopped = stopped
        self.preempts: Callable[[], bool] = lambda: False

    def __call__(self) -> bool:
        """True if the current search should end."""
        return (self._stopped is not None and self._stopped()) or self.preempts()

    @property
    def rest_s(self) -> float:
        """See `Watching`."""
        return self._stopped.rest_s if isinstance(self._stopped, Watching) else 0.0

    @rest_s.setter
    def rest_s(self, seconds: float) -> None:
        if isinstance(self._stopped, Watching):
            self._stopped.rest_s = seconds


class Background:
    """The stages of one check that have been started early. Leaving the `with` block kills those that remain."""

    def __init__(self, check: Check) -> None:
        self.check = check
        self._jobs: list[_Job] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for job in list(self._jobs):
            self._end(job)

    def start[T](
        self, stage: Callable[..., T], *arguments: Any, is_finding: Callable[[T], bool] | None = None
    ) -> None:
        """Announce a likely call of `take`. The stage gets the check first, and must return a value that can be pickled.

        An outcome that `is_finding` ends the searches of a `preemptible` block.
        """
        self._jobs.append(job := _Job(stage, arguments, Snapshot(type(self.check.model))))
        options = self.check.options
        if options.threads == 1 or options.budget.memory_gib or not may_fork(self.check.model):
            return
        from multiprocessing import Pipe

        ours, theirs = Pipe()
        with theirs, suppress(OSError), warnings.catch_warnings(action="ignore"):  # of the watchdog's thread
            parent, job.connection, job.has_finding = os.getpid(), ours, mmap(-1, 1)
            if not (pid := os.fork()):
                Context().run(self._serve, job, is_finding, theirs, parent)
            job.pid, job.is_running = pid, True

    def has_job(self, stage: Callable[..., object], *arguments: Any) -> bool:
        """True if this call has been started, and not taken yet."""
        return self._find(stage, arguments) is not None

    def has_child(self, stage: Callable[..., object], *arguments: Any) -> bool:
        """True if another process has started on this call."""
        job = self._find(stage, arguments)
        return job is not None and bool(job.pid)

    @contextmanager
    def preemptible(self) -> Iterator[None]:
        """Stop the searches in this block as soon as a child has a finding, which makes their outcome irrelevant."""
        stop, flags = self.check.options.stopped, [job.has_finding for job in self._jobs]
        assert isinstance(stop, Stop)
        stop.preempts = lambda: any(flag[0] for flag in flags if flag is not None)
        try:
            yield
        finally:
            stop.preempts = lambda: False

    def take[T](self, stage: Callable[..., T], *arguments: Any) -> T:
        """Return the outcome of a stage."""
        if (job := self._find(stage, arguments)) is None:
            return stage(self.check, *arguments)
        try:
            outcome = self.peek(stage, *arguments)
            if job.error is not None:
                raise job.error
            return cast(T, outcome)
        finally:
            self._end(job)

    def peek[T](self, stage: Callable[..., T], *arguments: Any) -> T | None:
        """Return the outcome of a stage that has been started, and keep it for `take`. Return None if it raises."""
        job = self._find(stage, arguments)
        assert job is not None
        self._wait(job)
        if not job.outcomes and job.error is None:
            try:
                with job.guesses.restored():
                    job.outcomes = [stage(self.check, *arguments)]
            except QuorateError as error:
                job.error = error
        return cast(T, job.outcomes[0]) if job.outcomes else None

    def cancel(self, stage: Callable[..., object], *, only: Arguments | None = None) -> None:
        """Forget the calls of a stage, or `only` that with some arguments, and kill their processes."""
        for job in list(self._jobs):
            if job.stage == stage and (only is None or job.arguments == only):
                self._end(job)

    def _find(self, stage: Callable[..., object], arguments: Arguments) -> _Job | None:
        return next((job for job in self._jobs if (job.stage, job.arguments) == (stage, arguments)), None)

    def _end(self, job: _Job) -> None:
        self._jobs.remove(job)
        if job.connection is not None:
            job.connection.close()
        if job.pid:
            with suppress(OSError):
                _end_process(job.pid)

    def _wait(self, job: _Job) -> None:
        """Listen to all children until one has ended."""
        if job.connection is None:
            return
        from multiprocessing.connection import wait

        stopped = self.check.options.stopped
        with suppress(OSError):
            job.connection.send("progress")
        while job.is_running:
            if stopped is not None and stopped():
                os.kill(job.pid, signal.SIGINT)  # it returns what it has so far
            running = {each.connection: each for each in self._jobs if each.is_running and each.connection}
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
            self.check.announce(message)
        elif not isinstance(message, Progress):
            job.outcomes, job.is_running = [message], False
        elif (show := self.check.options.progress) is not None:
            show(message)

    def _serve(
        self, job: _Job, is_finding: Callable[[Any], bool] | None, connection: Connection, parent: int
    ) -> NoReturn:
        try:
            for each in self._jobs:  # or this process would never see its parent's end close
                if each.connection is not None:
                    each.connection.close()
            on_passes.set(connection.send)
            interrupts: list[object] = []
            signal.signal(signal.SIGINT, lambda *_: interrupts.append(None))
            signal.signal(signal.SIGUSR1, _exit_child)
            os.nice(NICENESS if is_finding is None else 0)
            watchdog.alive.clear()
            watching = watchdog.Watchdog(
                self.check.seconds_left(), lambda: bool(interrupts) or os.getppid() != parent
            )

            def report(progress: Progress) -> None:
                if connection.poll():  # before the parent has asked, nothing would empty the pipe
                    connection.send(progress)

            check = evolve(self.check, options=evolve(self.check.options, stopped=watching, progress=report))
            outcome = watching.run(lambda: job.stage(check, *job.arguments))
            if job.has_finding is not None and is_finding is not None:
                job.has_finding[0] = is_finding(outcome)
            connection.send(outcome)
            connection.recv()  # closing with unread data would reset the connection
        finally:
            _exit_child()


def _exit_child(*_: object) -> NoReturn:
    """This raises nothing, because Python ignores an exception in a signal handler that has interrupted a callback."""
    try:
        if cache := sys.modules.get("checker.engine.native.cache"):
            cache.stop_all_compilers()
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
