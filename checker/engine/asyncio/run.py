"""One execution of the real coroutines of a machine, event by event.

An event takes effect between two iterations of the loop, where asyncio polls its sockets and timers. The process then
runs until it is idle, or until another process could observe or change what it does next.
"""

import asyncio
import contextvars
import copy
import gc
import sys
import warnings
import weakref
from collections.abc import AsyncGenerator, Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from enum import Enum
from functools import partial
from hashlib import blake2b
from types import FrameType, FunctionType
from typing import TYPE_CHECKING, Any, NamedTuple

from attrs import frozen

from checker.engine.asyncio import threads
from checker.engine.asyncio.context import Context
from checker.engine.asyncio.heap import Serialiser
from checker.engine.asyncio.live_variables import list_live_locals
from checker.engine.asyncio.loop import Callback, Future, Loop, Member, Wait, WaitKind, member
from checker.engine.asyncio.shared_state import Time, View
from checker.engine.asyncio.snapshots import Freezer, Path, Snapshot, Unstorable, freeze, thaw, to_display
from checker.engine.asyncio.stacks import list_frames
from checker.engine.asyncio.step import Blocked, ProcessStep, Script, describe_assertion, describe_mistake
from checker.frontend.confinement.barrier import Abort, locate, refuse
from checker.frontend.display.process_view import format_locals, format_place
from checker.frontend.enclosing_statements import has_cleanup
from checker.lang import source
from checker.lang.errors import Location, SpecError
from checker.lang.owners import Owner, is_spec_file, owner_of, owner_of_class
from checker.lang.processes import LOCAL_METHOD, Service, is_always_true, scheduler
from checker.lang.tracing import get_profiler, set_profiler
from checker.result.diagnostics import WarningCode

if TYPE_CHECKING:
    from checker.engine.asyncio.blocking.messages import RemoteCall

MAX_ITERATIONS = 16
"""A step ends after this many iterations of the loop, so that spinning on `sleep(0)` is a cycle of states."""

MAX_CLEANUP_ROUNDS = 50
"""Maximum number of times that the tasks are cancelled when a run is closed. Their `finally` blocks may await."""

INSTANT = 0.001
"""A deadline that is nearer than this, in seconds, can pass between any two iterations of the loop."""

NEAR = 4
"""A deadline counts the sleeps of its process once it is at most this many of them away."""

MAX_SHOWN_LOCALS = 100
"""Maximum length of the locals in a trace, in characters."""


@frozen
class ProcessCopy:
    """One running copy of a process. `identity` is empty, or holds its `me`."""

    process: str
    identity: tuple[Any, ...]
    name: str
    restart: bool
    daemon: bool
    driver: Callable[[Run, ProcessCopy], Coroutine[Any, Any, None]] | None = None
    """The coroutine that stands for a process that is a plain `def`."""


class Request(NamedTuple):
    """A call of a service. `arguments` is the snapshot of the positional and the keyword arguments."""

    path: Path
    method: Callable[..., Any]
    arguments: Snapshot


class Reply(NamedTuple):
    """The snapshot of a call's result, or of its exception."""

    is_error: bool
    value: Snapshot


class EventKind(Enum):
    """What can happen to a process. `RESUME` only lets it run on."""

    WAKE = "wake"
    RESUME = "resume"
    CANCEL = "cancel"
    CRASH = "crash"


class Event(NamedTuple):
    """An event for the process with the index `member`, after which at most `limit` iterations of its loop run.

    `wait` is an index into the machine's waits. The `payload` is a reply, or the next incarnation after a crash.
    """

    kind: EventKind
    member: int
    wait: int = -1
    payload: Any = None
    limit: int = MAX_ITERATIONS


class Progress(NamedTuple):
    """How far a step has run: its callbacks, its iterations, and the last one of these that may run the program's code.

    `boundaries` has, before each iteration, the number of earlier ones and the kinds of waits, each with `is_due`.
    """

    callbacks: int = 0
    iterations: int = 0
    last_busy: int = 0
    boundaries: tuple[tuple[int, frozenset[tuple[WaitKind, bool]]], ...] = ()


class Run(ProcessStep):
    """The processes of one machine on a real event loop. `seeds` has the initial value of each live field,
    and the machine's own clock shows `start` at first.
    """

    def __init__(
        self, context: Context, instances: Mapping[int, ProcessCopy], seeds: Mapping[str, Any], start: int = 0
    ) -> None:
        super().__init__(context)
        self.own_time = Time(start)
        self.instances, self.state.wiring = instances, context.layout.wiring
        self.loop = Loop(self, self.now)  # type: ignore[abstract]
        self.loop.inherit = lambda context: context.run(scheduler.set, self)
        self.loop.on_error, self._is_new = self._report, False
        self.loop.submit = partial(threads.submit, self, self.loop)
        self._loop_attributes = frozenset(vars(self.loop))
        self.members = {index: Member(index) for index in instances}
        self.loop.waits += [Wait(WaitKind.START, each) for each in self.members.values()]
        self.abandoned: list[Request] = []
        """The calls that the last step has made, and whose replies nothing awaits."""
        self.final_writes: Any = None
        self._seeds = seeds
        self._identities: dict[int, tuple[object, int]] = {}
        self._crashed: list[Member] = []
        self._generators: list[Any] = []
        self._is_closing = False

    def __quorate_parts__(self) -> tuple[()]:
        return ()

    @contextmanager
    def opened(self) -> Iterator[None]:
        """Make the loop the running one inside the sandbox, and unwind every coroutine afterwards."""
        gc.collect(0)  # or closing would run the finalisers of unrelated objects in the sandbox
        with ExitStack() as stack:
            stack.enter_context(self.confined())
            stack.enter_context(self.state.observing_services())
            stack.callback(asyncio._set_running_loop, asyncio._get_running_loop())
            stack.callback(sys.set_asyncgen_hooks, *sys.get_asyncgen_hooks())
            stack.enter_context(warnings.catch_warnings(action="ignore"))  # closing drops coroutines
            stack.callback(set_profiler, get_profiler())
            stack.callback(self._close)
            # Closing runs handlers that no step has run.
            stack.callback(set_profiler, self.context.statics.observe)
            asyncio._set_running_loop(self.loop)
            sys.set_asyncgen_hooks(self._adopt_generator, self._finalise_generator)
            for name, seed in copy.deepcopy(dict(self._seeds)).items():
                object.__setattr__(self.state.root, name, seed)
            yield

    # -- events --

    def take(
        self, event: Event, view: View, script: Script, held: Sequence[int], count: int | None
    ) -> Progress:
        """Take a step. `held` are the fields that the heap refers into. `count` repeats an earlier step exactly."""
        self.begin(view, script)
        before, self._is_new = list(self.loop.waits), count is None
        self.loop.current, self.abandoned = self.members[event.member], []
        for index in held:
            self.state.read(index)
        self.state.touched = False
        is_exposed = bool(held) or self.context.facts.sharing is not None

        def proceed() -> Progress:
            self._apply(event)
            return self._run(event.limit, len(before), is_exposed, count)

        try:
            return self._call_confined(proceed, is_new=count is None)
        except Abort:
            return Progress()  # an assertion has failed
        except SpecError as error:
            if error.problem.at is not None or event.wait < 0:
                raise
            what, why, instead = error.problem.what, error.problem.why, error.problem.instead
            raise SpecError(
                error.problem.code, what, why=why, instead=instead, at=before[event.wait].at
            ) from None
        finally:
            new = self.loop.waits[len(before) :]
            self.abandoned += [wait.subject for wait in new if wait.kind is WaitKind.CALL and wait.is_over]
            self.loop.waits = [wait for wait in self.loop.waits if not wait.is_over]
            for wait in self.loop.waits:
                wait.is_early &= bool(wait.member.ready)

    def _apply(self, event: Event) -> None:
        own = self.loop.current
        if event.kind is EventKind.CANCEL:
            assert own.main is not None
            own.was_cancelled = True
            own.main.cancel()
        elif event.kind is EventKind.CRASH:
            self.take_leave(own)
            own.has_crashed = True
            self._crashed.append(own)
            if len(self.members) == 1:
                self.context.statics.undo_changes()
                self.generator = None
            if self.instances[own.index].restart:
                self.loop.current = self.members[own.index] = Member(own.index, event.payload)
                self.loop.waits.append(Wait(WaitKind.START, self.loop.current))
        elif event.kind is EventKind.WAKE:
            self._wake(self.loop.waits[event.wait], event.payload)

    def _wake(self, wait: Wait, reply: Reply | None) -> None:
        if wait.timer is not None:
            self.advance(wait.subject)
            self._count_down(wait)
            self._invoke(wait.timer)
            wait.timer.handle.cancel()
        elif wait.future is None:
            instance, context = self.instances[wait.member.index], contextvars.Context()
            wait.future = self.loop.create_future()
            wait.future.cancel()
            if instance.driver is not None:
                main = instance.driver(self, instance)
            else:
                main = getattr(self.context.model, instance.process)(self.state.root, *instance.identity)
            wait.member.main = self.loop.create_task(main, context=context)
        elif reply is not None:
            wait.future.set_result((reply.is_error, thaw(reply.value, self.state.iteration)))
        elif wait.subject():
            wait.future.set_result(None)
        else:
            self.abort(Blocked())

    def _count_down(self, fired: Wait) -> None:
        """Bring a deadline nearer by a sleep that has ended. A distant one stays, so that polling under it can close."""
        timers = [
            wait
            for wait in self.loop.waits
            if wait.member is fired.member and wait.timer and wait is not fired
        ]
        timers = [w for w in timers if w.kind is not WaitKind.DEADLINE or w.delay <= NEAR * fired.delay]
        if any(wait.kind is WaitKind.DEADLINE and not wait.is_over for wait in timers):
            for wait in timers:
                wait.delay = max(0, round(wait.delay - fired.delay, 6))

    def _run(self, limit: int, known_waits: int, is_exposed: bool, count: int | None) -> Progress:
        own = self.loop.current
        ran = iterations = last_busy = 0
        boundaries = []
        # An `until` and the code after it are atomic, so what the event itself has read does not end the step.
        was_read, self.state.touched, has_called = self.state.touched, False, False
        while own.ready and not own.has_crashed and ran != count and self.failure is None:
            if not own.remaining:
                has_called = any(wait.kind is WaitKind.CALL for wait in self.loop.waits[known_waits:])
            entry = own.ready[0]
            is_busy = not entry.is_internal and not entry.handle.cancelled()
            is_over = not own.remaining and iterations == limit
            if count is None and (is_over or (is_busy and (self.state.touched or has_called))):
                last_busy = iterations + 1
                break
            if not own.remaining and count is None:
                waits = (w for w in self.loop.waits if w.member is own and not w.is_over and not w.is_early)
                boundaries.append((iterations, frozenset((wait.kind, self.is_due(wait)) for wait in waits)))
            for wait in self.loop.waits if not own.remaining else ():
                wait.is_early &= wait.member is not own
            if not own.remaining or not ran:
                own.remaining, iterations = own.remaining or len(own.ready), iterations + 1
            own.ready.popleft()
            own.remaining, ran = own.remaining - 1, ran + 1
            if is_busy:
                last_busy = iterations
                self.state.touched |= is_exposed or was_read
            self._invoke(entry)
        self.state.touched |= was_read
        return Progress(ran, iterations, last_busy, tuple(boundaries))

    def _invoke(self, entry: Callback) -> None:
        if entry.handle.cancelled():
            return
        try:
            entry.context.run(entry.function, *entry.arguments)
        except (Exception, SystemExit, asyncio.CancelledError) as raised:
            self._fail(raised, " in a callback")
        if self.aborted is not None:
            raise Abort
        for outer in _list_failed_gathers(entry.function):  # a finaliser may report them too late
            self.loop.current.tasks[id(outer)] = outer
        task: Any = entry.task
        if task is not None and task.done():
            error = task._exception  # unlike `exception()`, this does not count as retrieving it
            is_ours = not isinstance(error, Exception) and owner_of_class(type(error)) is Owner.QUORATE
            if is_ours or isinstance(error, KeyboardInterrupt):
                raise error  # Quorate's own, such as the end of the time limit
            own = self.loop.current
            is_main = id(task) == id(own.main)
            if is_main and error is not None:
                self._fail(error, "")
            elif is_main and task.cancelled() and not own.was_cancelled:
                self.failure = "uncaught CancelledError", None

    def _fail(self, error: BaseException, where: str) -> None:
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        if self.failure is None and not self._is_closing:
            text = f"uncaught {type(error).__name__}{where}" + (f": {error}" if str(error) else "")
            self.failure = text, source.at_raise(error, is_spec_file)

    def notice_exception(self, frame: FrameType, error: BaseException) -> None:
        """End the process at a false `assert`, whatever catches it, and report a swallowed mistake."""
        super().notice_exception(frame, error)
        if line := describe_assertion(frame, error):
            self.failure = self.failure or (line, locate(frame))
            self.final_writes = self.final_writes or self.commit()  # its `finally` blocks are about to run
            raise Abort
        if (text := describe_mistake(frame, error)) and (at := locate(frame)) and not self._is_closing:
            try:
                self.context.reject_mistake(f"uncaught {type(error).__name__}", at)
            except SpecError as foreseen:
                self.abort(foreseen)
            self.context.warn(f"{format_place(at)} {text}", at)

    def identify(self, value: object) -> int:
        """Replace `id`."""
        if id(value) in self.context.statics.objects:
            return id(value)
        self.context.replaced.setdefault("id", "fresh")
        if id(value) not in self._identities:
            number = int.from_bytes(blake2b(self._next_seed(), digest_size=6).digest())
            self._identities[id(value)] = value, number
        return self._identities[id(value)][1]

    def _next_seed(self) -> bytes:
        own = self.loop.current
        own.draws += 1
        return b"%d %d %d" % (own.index, own.incarnation, own.draws)

    # -- the scheduler --

    async def call(
        self,
        service: Service,
        method: Callable[..., Any],
        arguments: tuple[Any, ...],
        keywords: Mapping[str, Any],
        effect: object,
    ) -> Any:
        """Send a request, and wait for its reply."""
        future = self._send(service, method, arguments, keywords)
        del service, arguments, keywords, effect
        is_error, result = await future
        if is_error:
            raise result
        return result

    def _send(self, service: Service, method: Callable[..., Any], *arguments: Any) -> asyncio.Future[Any]:
        if (path := self.state.locate(service)) is None:
            why = "Only a service in the state has a value that the search can store."
            what = f"this calls a `{type(service).__name__}` that is not part of the state"
            self.abort(refuse(what, why, "Make it a field of the state, and pass that.", "process/service"))
        try:
            request = Request(path, method, freeze(arguments))
        except Unstorable as error:
            what, why = f"this passes a `{error.args[0].__name__}` to a service", "Arguments are copied."
            self.abort(refuse(what, why, "Pass plain data.", "process/service"))
        return self._add_wait(WaitKind.CALL, request)

    def send(self, call: RemoteCall) -> asyncio.Future[Any]:
        """Send the request of a blocking process."""
        return self._add_wait(WaitKind.CALL, _to_request(call))

    def post(self, call: RemoteCall) -> None:
        """Send a request of a blocking process, whose reply it does not await."""
        self.abandoned.append(_to_request(call))

    def take_leave(self, own: Member) -> None:
        """Tell the services what they would notice of the end of a blocking process."""
        point, own.point = own.point, None
        if point:
            for call in point.message.farewells:
                self.post(call)

    async def wait(self, condition: Any, label: str) -> None:
        """Wait until the search lets the process continue."""
        if not callable(condition):
            why = "The checker must evaluate it again in every state."
            self.abort(refuse("`until` needs a function", why, "Write until(lambda: ...).", "process/until"))
        await self._add_wait(
            WaitKind.SLEEP if condition is is_always_true else WaitKind.UNTIL, condition, label
        )

    def _add_wait(self, kind: WaitKind, subject: Any, label: str = "") -> asyncio.Future[Any]:
        future = self.loop.create_future()
        at, task = self.loop.locate_caller(), asyncio.current_task(self.loop)
        self.loop.waits.append(Wait(kind, member.get(), at, future, None, subject, label, 0, task))
        return future

    # -- asynchronous generators --

    def _adopt_generator(self, generator: AsyncGenerator[Any, Any]) -> None:
        self._generators.append(weakref.ref(generator))

    def _finalise_generator(self, generator: AsyncGenerator[Any, Any]) -> None:
        if asyncio._get_running_loop() is self.loop:
            self.loop.call_soon(self.loop.create_task, generator.aclose())

    # -- the result of a step --

    def serialise(self, constants: dict[int, Any], changes: Sequence[Any]) -> tuple[bytes, Serialiser]:
        """Return the key of the heap, and fail if an exception is lost: nothing can retrieve it any more."""
        statics, layout = self.context.statics, self.context.layout
        places = {key: place for places in self.state.places.values() for key, place in places.items()}
        places[id(self.state.root)] = (), None
        serialiser = Serialiser(statics.objects, places, constants)
        roots: list[Any] = [object.__getattribute__(self.state.root, name) for name in sorted(layout.live)]
        roots.append(
            {name: item for name, item in vars(self.loop).items() if name not in self._loop_attributes}
        )
        for own in self.members.values():
            roots.append(own)
            if not own.has_crashed:
                ready = [entry if not entry.handle.cancelled() else None for entry in own.ready]
                is_running = own.main is not None and not own.main.done()
                roots += [own.incarnation, own.draws, own.remaining, ready, own.was_cancelled and is_running]
                roots += [own.main is None, own.main if is_running else None, own.point]
                roots.append([task for task in own.tasks.values() if not task.done()])
        for wait in self.loop.waits:
            subject = wait.subject if wait.timer is None or self.context.facts.reads_clock else None
            roots += [
                wait.kind,
                wait.member,
                wait.future,
                wait.timer,
                wait.label,
                self.is_due(wait),
                wait.is_early,
            ]
            # A deadline is compared with later timers, and another task may set a deadline beside this timer.
            is_compared = wait.kind is WaitKind.DEADLINE or len(self.list_stacks(wait.member.index)) > 1
            roots.append(round(wait.delay, 6) if is_compared else None)
            roots.append(subject if wait.kind is not WaitKind.CALL else None)
        roots += [self.own_time, self.generator]
        roots += [each for reference in self._generators if (each := reference()) and each.ag_frame]
        key = serialiser.serialise([*roots, *((number, contents) for number, _, contents in changes)])
        known = [
            (serialiser.visited.get(address), number) for address, (_, number) in self._identities.items()
        ]
        key += repr([pair for pair in known if pair[0] is not None]).encode()
        members = [own for own in self.members.values() if not own.has_crashed]
        has_ended = not self.loop.waits and all(
            own.main and own.main.done() and not own.ready for own in members
        )
        for own in members:
            for task in list(own.tasks.values()):
                if task.done() and task is not own.main and (has_ended or id(task) not in serialiser.visited):
                    self._check_retrieved(task)
        return key, serialiser

    def describe_unretrieved(self, index: int) -> str:
        """Describe an exception that a task of a process has ended with, and that nothing has retrieved so far."""
        own = self.members[index]
        tasks: Any = () if own.has_crashed else own.tasks.values()
        error = next(
            (t._exception for t in tasks if t.done() and t._log_traceback and t is not own.main), None
        )
        at = error and source.at_raise(error, is_spec_file)
        where = f" ({format_place(at)})" if at else ""
        return f"uncaught {type(error).__name__} in a task that nothing awaits{where}" if error else ""

    def _check_retrieved(self, task: Any) -> None:
        if task._log_traceback:
            self._fail(task._exception, " in a task that nothing awaits")

    def _report(self, details: dict[str, Any]) -> None:
        """Handle what asyncio would log. Code often gives an exception to a plain future in case something waits."""
        error, future = details.get("exception"), details.get("future")
        if not isinstance(error, Exception) or self._is_closing or not self._is_new:
            return
        if future is None:
            self._fail(error, ", reported to the loop's exception handler")
        elif type(future) is not Future:
            self._fail(error, " in a task that nothing awaits")
        else:
            text = f"a future gets a {type(error).__name__} that nothing retrieves. asyncio only logs that."
            self.context.warn(text, None, WarningCode.SUSPICIOUS_CODE)

    def is_due(self, wait: Wait) -> bool:
        """True for a deadline that passes without a fault: nothing that its process waits for comes sooner."""
        others = (other for other in self.loop.waits if other.member is wait.member and not other.is_over)
        is_first = all(other.timer is not None and other.delay >= wait.delay for other in others)
        return wait.kind is WaitKind.DEADLINE and (
            wait.delay < INSTANT or (is_first and not wait.member.ready)
        )

    def list_stacks(self, index: int) -> list[list[FrameType]]:
        """Return the frames of each unfinished task of a process, outermost first."""
        own = self.members[index]
        tasks = () if own.has_crashed else own.tasks.values()
        return [list(list_frames(task.get_coro())) for task in tasks if not task.done()]

    def locate_forgotten_tasks(self, index: int) -> tuple[Location | None, ...]:
        """Return the user's line, if any, of each unfinished task of a process that nothing has cancelled."""
        own = self.members[index]
        tasks = (x for x in own.tasks.values() if not (own.has_crashed or x.done() or x.cancelling()))
        stacks = (describe_stack([*list_frames(task.get_coro())]) for task in tasks)
        return tuple(stack[0] if stack else None for stack in stacks)

    def find_collectable(self) -> Location | None:
        """Return the user's line inside a `try` or `with` at which a task waits, after all processes have returned."""
        if not all(
            own.main is not None and own.main.done() and not own.ready for own in self.members.values()
        ):
            return None
        frames = (frame for index in self.members for stack in self.list_stacks(index) for frame in stack)
        return next((locate(frame) for frame in frames if has_cleanup(frame)), None)

    def locate_task(self, wait: Wait) -> tuple[Any, ...] | None:
        """Return the task of a wait, and the instructions at which it is."""
        task = wait.task
        frames = () if task is None or task.done() else list_frames(task.get_coro())
        instructions = [(frame.f_code, frame.f_lasti) for frame in frames]
        return None if task is None else (getattr(task, "_number", 0), *instructions, *wait.member.position)

    def _close(self) -> None:
        """Unwind all tasks, which would otherwise run the user's `finally` blocks whenever they are collected."""
        self._is_closing, self.failure = True, None
        self.begin(self.state.view, Script())
        for _ in range(MAX_CLEANUP_ROUNDS):
            pending = [task for task in self.loop.tasks.values() if not task.done()]
            generators = [each for reference in self._generators if (each := reference()) and each.ag_frame]
            if not pending and not generators:
                break
            for task in pending:
                task.cancel()
            if not pending:
                for generator in generators:
                    self.loop.create_task(generator.aclose())
            for own in (*self.members.values(), *self._crashed):
                for _ in range(len(own.ready) + 2 * len(pending)):
                    if own.ready:
                        entry = own.ready.popleft()
                        with suppress(Exception, Abort, SystemExit, asyncio.CancelledError):
                            entry.handle.cancelled() or entry.context.run(entry.function, *entry.arguments)
        for task in self.loop.tasks.values():
            if not task.done():
                with suppress(Exception, Abort, asyncio.CancelledError):  # it ignores the cancellation
                    task.get_coro().close()  # type: ignore[union-attr]  # only a finished task has none
            asyncio._unregister_task(task)
        for holder in (
            self.loop.tasks,
            self.loop.waits,
            self.members,
            self._crashed,
            self.abandoned,
            self._identities,
        ):
            holder.clear()
        self.loop.current = Member(-1)
        gc.collect(0)  # finalisers run now, where their effects are undone


def _to_request(call: RemoteCall) -> Request:
    method = getattr(call.cls, call.method)
    return Request(call.path, getattr(method, LOCAL_METHOD, method), call.arguments)


def _list_failed_gathers(callback: Any) -> list[Any]:
    """Return the future of a `gather`, if it holds an exception and `callback` is the one that completes it."""
    if type(callback) is not FunctionType or callback.__code__ not in asyncio.gather.__code__.co_consts:
        return []
    futures = [
        part for part in gc.get_referents(*callback.__closure__ or ()) if isinstance(part, asyncio.Future)
    ]
    return [each for each in futures if each._log_traceback and isinstance(each._exception, Exception)]


def describe_stack(frames: Sequence[FrameType]) -> tuple[Location, str] | None:
    """Return the user's line at which a task waits, and the plain values among its live locals."""
    for owner in (Owner.USER, Owner.LIBRARY):
        frame = next((each for each in reversed(frames) if owner_of(each.f_code.co_filename) is owner), None)
        if frame is not None and (at := locate(frame)) is not None:
            values, shown = frame.f_locals, []
            for name in list_live_locals(frame.f_code, frame.f_lasti):
                value = values.get(name)
                is_builtin = type(value) in (int, float, bool, str, bytes, list, tuple)
                if is_builtin or isinstance(value, Enum):
                    with suppress(Exception):
                        shown.append((name, to_display(Freezer(lenient=True).freeze(value))))
            while len(format_locals(shown)) > MAX_SHOWN_LOCALS:
                shown.pop()
            return at, format_locals(shown)
    return None
