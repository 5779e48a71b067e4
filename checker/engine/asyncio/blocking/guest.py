"""Runs one function in a forked interpreter, as the host of the sandbox. By itself, a guest asks the checker nothing."""

import asyncio
import os
import sys
import threading
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from pickle import PicklingError
from random import Random
from traceback import walk_stack, walk_tb
from types import FrameType
from typing import Any, NoReturn, Protocol

from checker.engine.asyncio.blocking import guest_loop
from checker.engine.asyncio.blocking.forks import Template
from checker.engine.asyncio.blocking.isolation import FAILURES, Descriptors, replace_references
from checker.engine.asyncio.blocking.messages import Channel, Frame, Kind, Message
from checker.engine.asyncio.context import Context
from checker.engine.asyncio.stacks import is_program, list_frames
from checker.frontend.confinement import sandbox
from checker.frontend.confinement.barrier import active, find_user_frame, paused, refuse_thread
from checker.lang.errors import Location, SpecError
from checker.lang.owners import Owner, owner_of
from checker.lang.tracing import set_profiler, set_tracer

DRIVERS = ("asyncpg.", "pg8000.", "psycopg.", "psycopg2.")
"""These may still be running when their request is served, so their frames would differ from run to run."""

PLUMBING = (
    *DRIVERS,
    "asgiref.",
    "django.",
    "peewee.",
    "redis.",
    "sqlalchemy.",
    "sqlmodel.",
)
"""A trace shows the line that has called these packages."""

_STAND_INS = ("checker.engine.servers.", "redis.connection", "redis.asyncio.connection", "redis._parsers.")

SETUP_S = 600
"""Time limit for a function that runs alone, such as a project's migrations."""

_current: list[Guest] = []
_sandbox = ExitStack()


class Gateway(Protocol):
    """Serves the sockets that a service has given to a driver. Its methods run while the guest's `lock` is held."""

    def flush(self) -> None:
        """Notice the connections that have been closed."""

    def serve_loop(self) -> bool:
        """Answer a request of an asynchronous driver. Return False if there is none."""


def current_guest() -> Any:
    """Return the guest that this interpreter is, or None in the checker."""
    return _current[0] if _current else None


def prepare_template(services: Iterable[type[Any]], replacements: dict[int, Any] | None = None) -> None:
    """Enter the sandbox for good, and let each class of service redirect its drivers."""
    set_tracer(None)
    set_profiler(None)
    asyncio._set_running_loop(None)
    sys.set_asyncgen_hooks(None, None)
    active.host, replacements = None, replacements or {}
    for cls in services:
        replacements |= cls.__quorate_redirect__()
    replace_references(replacements)
    _sandbox.enter_context(sandbox.confine(None))
    guest_loop.install(current_guest)


class Guest:
    """Its clock moves only when it sleeps, and each choice has its first outcome. `name` differs between guests."""

    def __init__(self, channel: Channel, name: str) -> None:
        self.name, self.lock = name, threading.RLock()
        self.generator: Random | None = None
        self.gateways: dict[type[Any], Gateway] = {}
        self.loop: asyncio.AbstractEventLoop | None = None
        self._channel, self._thread = channel, threading.get_ident()
        self._seconds, self._draws = 0.0, 0
        self._files: list[str] = []
        self._serials: dict[int, int] = {}
        sys.addaudithook(self._audit)
        # A gateway's thread reads the program's stack. If the program ran meanwhile, a generator of the driver could
        # yield and cut the stack off. So threads switch only where one of them blocks.
        sys.setswitchinterval(SETUP_S)
        self.descriptors = Descriptors()
        # The sandbox exempts imports, whose threads could use the moments in which the limit is lifted.
        advice = "If the thread is a connection pool's, connect without a pool, also in `setup`."
        threading.Thread.start = lambda _: self.abort(refuse_thread(advice))  # type: ignore[method-assign,assignment]
        _current.append(self)

    def run(self, function: Callable[[], object]) -> NoReturn:
        """Call the function, and report how it has ended. The guest stays, since an exit would close its sockets."""
        active.host, active.drivers = self, DRIVERS
        try:
            self._call_confined(function)
        except BaseException as error:
            if not isinstance(error, SystemExit) or error.code:
                self._fail(error)
        self.ask(Kind.END)
        os._exit(0)

    def _call_confined(self, function: Callable[[], object]) -> None:
        """Stack walks end at this frame."""
        if asyncio.iscoroutine(result := function()):
            asyncio.run(result)

    def _audit(self, event: str, arguments: Any) -> None:
        if event in ("open", "exec"):
            path = getattr(arguments[0], "co_filename", arguments[0])
            is_file = isinstance(path, str | os.PathLike) and not str(path).endswith((">", ".pyc"))
            if is_file and owner_of(str(path)) is Owner.USER:
                self._files.append(str(path))

    def _fail(self, error: BaseException) -> None:
        failures = self.descriptors.list_new_failures()
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        at = _locate([*walk_tb(error.__traceback__)])
        with paused():
            message = str(error).strip().partition("\n")[0]
        if isinstance(error, SpecError):
            self.abort(error)
        if (module := _find_failed_stand_in(error)) is not None:
            what = f"this uses a part of `{module}` that the checker does not replace ({type(error).__name__}: {message})"
            why = "The connection has no real socket, so this says nothing about your code."
            self.abort(
                SpecError("process/service", what, why=why, instead="Use its documented methods.", at=at)
            )
        mentioned = [failure for number, failure in FAILURES.items() if os.strerror(number) in str(error)]
        for what, why, instead in mentioned or failures:  # libpq's message can be empty
            self.abort(SpecError("process/outside", f"this {what}", why=why, instead=instead, at=at))
        self.ask(Kind.FAIL, (f"uncaught {type(error).__name__}" + (f": {message}" if message else ""), at))

    # -- requests --

    def ask(self, kind: Kind, subject: Any = None) -> Any:
        """Send a request to the checker, and return its reply."""
        with self.lock, paused():
            try:
                message = self._compose(kind, subject)
                files, self._files = tuple(self._files), []
                try:
                    self._channel.send(message._replace(files=files))
                except (TypeError, PicklingError) as error:
                    what = f"this passes a value that cannot leave its process ({error})"
                    self.refuse(what, "Values are copied between processes.", "Use plain data.")
                return self._channel.receive()
            except EOFError, OSError:  # the search has no more use for this guest
                os._exit(0)

    def _compose(self, kind: Kind, subject: Any) -> Message:
        stack = [line for stack in self.list_stacks() for line in stack]
        frames = tuple(
            Frame(
                frame.f_code.co_filename, frame.f_code.co_firstlineno, line, self._serials.get(id(frame), 0)
            )
            for frame, line in stack
            if not is_plumbing(frame, DRIVERS)
        )
        position = hash((*(each[:3] for each in frames), getattr(subject, "method", None)))
        return Message(kind, subject, _locate(stack), position, stack=frames if kind is not Kind.HOST else ())

    def locate(self, *, in_users_code: bool = False) -> Location | None:
        """Return the line of the program that is running."""
        stack = [line for stack in self.list_stacks() for line in stack]
        users = [each for each in stack if owner_of(each[0].f_code.co_filename) is Owner.USER]
        return _locate(users if in_users_code else stack)

    def list_stacks(self) -> list[list[tuple[FrameType, int]]]:
        """Return the lines of the function and then those of each suspended task, outermost first."""
        running = [*walk_stack(sys._current_frames()[self._thread])][::-1]
        start = max(
            (n for n, (frame, _) in enumerate(running) if frame.f_code.co_name == "_call_confined"), default=0
        )
        tasks = sorted(asyncio.all_tasks(self.loop) if self.loop else (), key=lambda task: task.get_name())
        suspended = (task for task in tasks if task is not asyncio.current_task(self.loop))
        stacks = ([(frame, frame.f_lineno) for frame in list_frames(task.get_coro())] for task in suspended)
        return [running[start:], *(stack for stack in stacks if _drop_plumbing(stack))]

    def refuse(self, what: str, why: str, instead: str, code: str = "process/service") -> NoReturn:
        """End the check with an error at the program's line."""
        self.abort(SpecError(code, what, why=why, instead=instead, at=self.locate()))

    # -- the host --

    def abort(self, error: BaseException) -> NoReturn:
        """End the check."""
        self.ask(Kind.REFUSE, error)
        os._exit(0)

    def read_clock(self, name: str, *, is_wall: bool) -> float:
        """Return the time that the guest has slept, or for a wall clock the start."""
        return 0 if is_wall else self._seconds

    def block(self, seconds: float | None) -> None:
        """Sleep, or with None wait forever."""
        if seconds is None:
            self.refuse(
                "this waits forever", "No task can wake it.", "Let every wait be a call of a service."
            )
        self._seconds += seconds

    def draw(self, name: str) -> bytes:
        """Return a fresh seed."""
        self._draws += 1
        return f"{self.name} {self._draws}".encode()

    def pick[T](self, name: str, options: Sequence[T], *, is_sample: bool) -> T:
        """Return the first option."""
        return options[0]

    def arrange[T](self, members: list[T]) -> list[T]:
        """Keep the order."""
        return members

    def preload(self, key: tuple[str, ...], load: Callable[[], object]) -> None:
        """Find the modules beside a spec, as while it was loaded."""
        frame = find_user_frame(sys._getframe())
        folder = os.path.dirname(frame.f_code.co_filename) if frame else ""
        if folder and folder not in sys.path:
            sys.path.append(folder)

    def identify(self, value: object) -> int:
        """Return the address."""
        return id(value)

    def note_server(self, product: str, host: Any, port: Any) -> None:
        """Note the address that the settings of a connection name."""
        host = "localhost" if host in ("127.0.0.1", "::1") else host
        self.note_target(f"{product} server", f"{host}:{port}" if port else str(host))

    def _ignore(self, *_: Any) -> None:
        """A guest's globals need no watch, and its output is dropped."""

    watch = write = report = note_target = _ignore


def is_plumbing(frame: FrameType, packages: tuple[str, ...] = PLUMBING) -> bool:
    """True for a frame of a driver or an ORM, and for one of Python or Quorate."""
    return not is_program(frame) or f"{frame.f_globals.get('__name__')}.".startswith(packages)


def _find_failed_stand_in(error: BaseException) -> str | None:
    """Return the module in which a redirected connection has failed in a way that no real one does."""
    modules = [str(frame.f_globals.get("__name__")) for frame, _ in walk_tb(error.__traceback__)][-1:]
    modules.append(type(getattr(error, "obj", None)).__module__ if isinstance(error, AttributeError) else "")
    is_mistake = isinstance(error, AttributeError | TypeError | LookupError | AssertionError)
    return next((each for each in modules if is_mistake and each.startswith(_STAND_INS)), None)


def _drop_plumbing(stack: Sequence[tuple[FrameType, int]]) -> list[tuple[FrameType, int]]:
    return [(frame, line) for frame, line in stack if not is_plumbing(frame)]


def _locate(stack: Sequence[tuple[FrameType, int]]) -> Location | None:
    return next(
        (Location(frame.f_code.co_filename, line) for frame, line in reversed(_drop_plumbing(stack))), None
    )


def run_alone(function: Callable[[], object], service: type[Any], context: Context) -> Message:
    """Call a function in a guest that may read files, and whose drivers a service redirects. Return how it has ended."""

    def main(channel: Channel) -> None:
        active.reads_files = True
        Guest(channel, "setup").run(function)

    template = Template(type(context.model), lambda: prepare_template([service]), main)
    try:
        channel = template.spawn()
        with channel.connection:
            return template.receive(channel, context.poll, SETUP_S)
    finally:
        template.stop()
