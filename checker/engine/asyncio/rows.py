"""The table of one machine: for a heap and an event, the next heaps. A missing row is computed by a rerun."""

import ast
from asyncio import TaskGroup
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from itertools import count, takewhile
from types import FrameType
from typing import Any, NamedTuple

from attrs import define, field

from checker.engine.asyncio.context import Context
from checker.engine.asyncio.loop import Wait, WaitKind
from checker.engine.asyncio.ranking import measure_ranks
from checker.engine.asyncio.run import Event, ProcessCopy, Progress, Request, Run, describe_stack
from checker.engine.asyncio.shared_state import Memo, Value, View
from checker.engine.asyncio.snapshots import Path, Unstorable
from checker.engine.asyncio.step import Blocked, Script, list_scripts
from checker.frontend.display.process_view import format_place
from checker.frontend.references import static_value
from checker.lang import source
from checker.lang.errors import Location, SpecError
from checker.lang.owners import Owner, owner_of
from checker.lang.processes import Service
from checker.lang.types import Fault, Guess
from checker.result.diagnostics import Diagnostic, WarningCode

ALWAYS_TWICE, SAMPLE = 100, 16
"""Number of rows that are computed twice and compared. After those, one in `SAMPLE` is."""

RERUN_WORK, KEY_BYTES_PER_WORK = 10, 400
"""The cost of a rerun and of serialising its heap, in steps."""

RANK_PER_REPEAT = 8
"""A loop with a known end is followed to it, if it has at most this multiple of `max_repeats` iterations."""

ITERATIONS_PER_REPEAT = 16
"""Any loop is cut off after this multiple of `max_repeats` iterations in all, whatever its ranks do."""

OTHER_DATE = 3_457_777 * 10**6
"""An offset in microseconds that changes every part of a date and a time."""

Writes = tuple[tuple[int, Value], ...]

SHARING_ADVICE = (
    "The processes were checked as tasks of one interpreter, which share it. If each has a machine of its own, create "
    "it inside the process."
)


class Waiting(NamedTuple):
    """What a heap waits for."""

    kind: WaitKind
    member: int
    at: Location | None = None
    label: str = ""
    is_due: bool = False
    position: tuple[Any, ...] | None = None
    callback: str = ""
    delay: float = 0
    is_early: bool = False


class Status(NamedTuple):
    """One process in a heap. `tasks` has the line and the locals of each task, and `position` their instructions.

    It `is_endless` if a task is inside a loop that has no exit.
    """

    has_started: bool = False
    is_running: bool = False
    has_crashed: bool = False
    is_ready: bool = False
    is_mid_iteration: bool = False
    tasks: tuple[tuple[Location, str], ...] = ()
    position: tuple[Any, ...] = ()
    is_endless: bool = False
    unretrieved: str = ""
    failure: str = ""
    forgotten: tuple[Location | None, ...] = ()
    """The line of each task that the process has left behind without cancelling it."""

    @property
    def has_returned(self) -> bool:
        """True if the process's own coroutine is over. It may have left tasks behind."""
        return self.has_crashed or (self.has_started and not self.is_running)


class Origin(NamedTuple):
    """The step that first led to a heap."""

    parent: Heap
    event: Event
    view: View
    choices: tuple[int, ...]
    callbacks: int
    writes: Writes


@define(eq=False)
class Heap:
    """A local state of a machine. `held` are the paths of the shared objects that it refers to.

    It can change the fields in `exposed` without going through the state. `fault` is the bound that it exceeds.
    `ranks` fall as its finite loops advance, `iterations` counts those of all loops, and `repeats` those in which no
    rank has fallen.
    """

    machine: Machine
    origin: Origin | None
    waits: tuple[Waiting, ...]
    statuses: dict[int, Status]
    seeds: Mapping[str, Any]
    held: frozenset[Path] = frozenset()
    exposed: tuple[int, ...] = ()
    fault: Fault | None = None
    has_failed: bool = False
    ranks: Counter[Any] = field(factory=Counter, repr=False)
    iterations: dict[Any, int] = field(factory=dict, repr=False)
    repeats: dict[Any, int] = field(factory=dict, repr=False)
    rows: dict[Event, Memo[tuple[Row, ...]]] = field(factory=dict, repr=False)

    def history(self) -> list[Origin]:
        """Return the steps that lead here."""
        steps, heap = [], self
        while heap.origin is not None:
            steps.append(heap.origin)
            heap = heap.origin.parent
        return steps[::-1]


class Row(NamedTuple):
    """One outcome of an event. For each wait of `heap`, `waits` has its earlier index, a new request, or None.

    `abandoned` are the requests that the step has both made and cancelled. `samples` are the `notes` about sampled
    numbers, and `delays` the lengths of the new sleeps.
    """

    heap: Heap
    waits: tuple[int | Request | None, ...]
    abandoned: tuple[Request, ...]
    writes: Writes
    replaced: frozenset[Path]
    touched: bool
    progress: Progress
    notes: tuple[str, ...]
    samples: tuple[str, ...]
    delays: tuple[float, ...]
    origin: Origin

    @property
    def effect(self) -> tuple[Any, ...]:
        """What the step does, apart from the heap that it leaves."""
        return self.waits, self.abandoned, self.writes, self.replaced

    @property
    def result(self) -> tuple[Any, ...]:
        """Where the step leads."""
        return self.heap, self.effect

    @property
    def key(self) -> tuple[Any, ...]:
        """Equal for interchangeable rows. Two ways to one result can still race with other events differently."""
        return self.result, self.touched, self.progress


class Machine:
    """The processes that share one heap. A position may recur `max_repeats` times without a fall of any rank."""

    def __init__(self, context: Context, instances: Mapping[int, ProcessCopy], max_repeats: int) -> None:
        self.context, self.instances, self.max_repeats = context, instances, max_repeats
        self.work = 0
        """The cost of all reruns so far, in steps."""
        self._heaps: dict[Any, Heap] = {}
        self._constants: dict[int, Any] = {}
        self._computed = count(1)

    def start(self, seeds: Mapping[str, Any]) -> Heap:
        """Return the heap before any process has started. `seeds` are the initial values of the live fields."""
        waits = tuple(Waiting(WaitKind.START, index) for index in self.instances)
        exposed = tuple(self.context.layout.indices[name] for name in seeds)
        heap = Heap(self, None, waits, dict.fromkeys(self.instances, Status()), seeds, exposed=exposed)
        return heap if seeds else self._heaps.setdefault(None, heap)

    def list_rows(self, heap: Heap, event: Event, view: View) -> tuple[Row, ...]:
        """Return the outcomes of an event."""
        memo = heap.rows.get(event) or heap.rows.setdefault(event, Memo())
        if (rows := memo.get(view)) is not None:
            return rows
        reads: set[int] = set()
        distinct: dict[Any, Row] = {}
        for script in list_scripts():
            row, order_site, probe_site = self._compute(heap, event, view, script, reads)
            if probe_site is not None:
                if row is not None and all(row.result != other.result for other in distinct.values()):
                    self.context.warn_of_built_set(probe_site)
                continue
            if (number := next(self._computed)) <= ALWAYS_TWICE or not number % SAMPLE:
                again, *_ = self._compute(heap, event, view, Script(script.given), reads)
                if (row and row.result) != (again and again.result):
                    raise self._nondeterministic(heap, event)
            if self.context.facts.reads_clock and not self.context.facts.shares_clock:
                self._require_private_time(heap, event, view, script, row)
            if row is not None and not _is_only_jitter(row, distinct.values()):
                if order_site is not None and all(row.result != other.result for other in distinct.values()):
                    self.context.warn_of_order(order_site)
                distinct.setdefault(row.key, row)
        return memo.put(view, frozenset(reads), tuple(distinct.values()))

    def _require_private_time(
        self, heap: Heap, event: Event, view: View, script: Script, row: Row | None
    ) -> None:
        """Restart with one clock for all, if a step shows anything else to the others when it happens at another date."""
        try:
            with self.rerun(heap, OTHER_DATE) as run:
                known = {*run.loop.waits}
                run.take(event, view, Script(script.given), heap.exposed, None)
                writes, _ = run.final_writes or run.commit()
                new = [wait for wait in run.loop.waits if wait not in known and wait.kind is WaitKind.CALL]
                shown = writes, [*(wait.subject for wait in new), *run.abandoned]
            waits = () if row is None else (*row.waits, *row.abandoned)
            requests = [each for each in waits if type(each) is Request]
            is_private = row is not None and (row.heap.has_failed or shown == (row.writes, requests))
        except Blocked:
            is_private = row is None
        except SpecError:
            is_private = False
        if not is_private:
            self.context.learn(shares_clock=True)

    @contextmanager
    def rerun(self, heap: Heap, start: int = 0) -> Iterator[Run]:
        """Bring new coroutines to a heap."""
        history = heap.history()
        self.work += RERUN_WORK + len(history)
        self.context.poll()
        run = Run(self.context, self.instances, heap.seeds, start)
        with run.opened():
            self.context.watch_model()
            for origin, after in zip(history, [*(each.parent for each in history[1:]), heap], strict=False):
                before = origin.parent
                try:
                    run.take(
                        origin.event, origin.view, Script(origin.choices), before.exposed, origin.callbacks
                    )
                except Blocked:
                    raise self._nondeterministic(before, origin.event) from None
                kinds = [(wait.kind, wait.member.index) for wait in run.loop.waits]
                if (
                    run.failure
                    or run.commit()[0] != origin.writes
                    or kinds != [(wait.kind, wait.member) for wait in after.waits]
                ):
                    raise self._nondeterministic(before, origin.event)
            yield run

    def _compute(
        self, heap: Heap, event: Event, view: View, script: Script, reads: set[int]
    ) -> tuple[Row | None, Location | None, Location | None]:
        with self.rerun(heap) as run:
            before = {wait: index for index, wait in enumerate(run.loop.waits)}
            try:
                progress = run.take(event, view, script, heap.exposed, None)
                writes, replaced = run.final_writes or run.commit()
            except Blocked:
                return None, None, run.probe_site
            except Unstorable as error:
                self.context.make_live(*error.args)
            finally:
                reads |= run.state.reads
            origin = Origin(heap, event, view, tuple(script.given), progress.callbacks, writes)
            after = self._intern(run, origin)
            waits = [
                before.get(wait, wait.subject if wait.kind is WaitKind.CALL else None)
                for wait in run.loop.waits
            ]
            abandoned = tuple(run.abandoned)
            delays = tuple(w.delay for w in run.loop.waits if w not in before and w.kind is WaitKind.SLEEP)
            kept = () if after.has_failed else tuple(waits)
            row = Row(
                after,
                kept,
                abandoned,
                writes,
                replaced,
                run.state.touched,
                progress,
                tuple(run.notes),
                tuple(run.samples),
                delays,
                origin,
            )
            return row, run.order_site, run.probe_site

    def _intern(self, run: Run, origin: Origin) -> Heap:
        context, mover = self.context, origin.event.member
        changes = context.statics.list_changes()
        for _, cell, _ in changes:
            if cell.is_users and context.facts.sharing is None:
                text = f"a process changes {cell.title}, which is not in the state. {SHARING_ADVICE}"
                context.learn(sharing=Diagnostic(WarningCode.MODEL_LIMIT, text))
            if not cell.is_users:
                context.private.setdefault(cell.name)
        key: Any
        key, serialiser = run.serialise(self._constants, changes)
        self.work += len(key) // KEY_BYTES_PER_WORK
        if run.failure is not None:
            what, at = run.failure
            failure = what + (f" ({format_place(at)})" if at else "")
            context.reject_mistake(what, at)
            statuses = origin.parent.statuses | {mover: Status(has_started=True, failure=failure)}
            failed = Heap(self, origin, (), statuses, origin.parent.seeds, has_failed=True)
            return self._heaps.setdefault(
                (origin.parent if context.facts.sharing else None, mover, failure), failed
            )
        if serialiser.opaque is not None:
            # A heap that cannot be read is identified by the step that has led to it.
            inputs = tuple(origin.view[index] for index in sorted(run.state.reads))
            key = key, origin.parent, origin.event, origin.choices, inputs
        if (heap := self._heaps.get(key)) is not None:
            return heap
        context.has_object_sets |= serialiser.has_object_set
        if serialiser.iterates_set:
            at = next((at for at, _ in _describe(run, mover).tasks), None)
            context.warn(
                f"a loop{f' around {format_place(at)}' if at else ''} awaits in the order of a set: the other orders "
                "are not explored. Use sorted(...) or any_order(...).",
                at,
                WarningCode.ORDER_DEPENDENT_CHOICE,
            )
        if not run.loop.waits and (at := run.find_collectable()) is not None:
            context.warn(
                f"a task waits forever at {format_place(at)}. If nothing refers to it, Python may collect it and run its "
                "cleanup, which is not explored. Keep the task, and cancel it.",
                at,
            )
        held = {path: value for path, value in serialiser.held.items() if path}
        wiring = {(context.layout.names[index],) for index in context.layout.wiring}
        names = {
            path[0] for path, value in held.items() if not isinstance(value, Service) and path not in wiring
        }
        names |= context.layout.live
        waits = (
            Waiting(
                w.kind,
                w.member.index,
                w.at,
                w.label,
                run.is_due(w),
                run.locate_task(w),
                _name_callback(w),
                w.delay,
                w.is_early,
            )
            for w in run.loop.waits
        )
        statuses = {index: _describe(run, index) for index in self.instances}
        exposed = {context.layout.indices[name] for name in names}
        heap = Heap(
            self, origin, tuple(waits), statuses, origin.parent.seeds, frozenset(held), tuple(sorted(exposed))
        )
        heap.ranks = measure_ranks(serialiser.objects, RANK_PER_REPEAT * self.max_repeats)
        heap.ranks[WaitKind.TIMER] = sum(wait.kind is WaitKind.TIMER for wait in heap.waits)
        for own in (each for each in run.members.values() if each.point):
            heap.ranks[own.position] = -own.point.count_progress()
        heap.iterations, heap.repeats = _count_iterations(heap, mover)
        heap.fault = self._find_fault(heap, mover)
        return self._heaps.setdefault(key, heap)

    def _find_fault(self, heap: Heap, mover: int) -> Fault | None:
        """Bound a loop whose heap never repeats, because it counts, draws ids or reads the clock."""
        max_iterations = ITERATIONS_PER_REPEAT * self.max_repeats
        for counts, cap in ((heap.repeats, self.max_repeats), (heap.iterations, max_iterations)):
            looping = [wait.at for wait in heap.waits if counts.get(wait.position, 0) >= cap]
            if looping or counts[mover] >= cap:
                lines = looping or dict(heap.statuses[mover].tasks)
                places = ", ".join(dict.fromkeys(format_place(at) for at in lines if at))
                title = f"the loop at {places}" if places else f"a loop of `{self.instances[mover].process}`"
                return Fault(title, None, "", f"at most {cap} iterations", guess=Guess.CAPPED)
        return None

    def _nondeterministic(self, heap: Heap, event: Event) -> SpecError:
        instance = self.instances[event.member]
        at = heap.waits[event.wait].at if event.wait >= 0 else None
        return SpecError(
            "process/nondeterministic",
            f"`{instance.name}` did something else when the step that starts here was run again",
            why="The checker reruns a process, and needs it to do the same each time. The usual causes are a generator "
            "of random numbers without a seed, the order of a set of functions, an extension module, and a new NaN, which "
            "equals no other.",
            instead="Use the functions of `random`, sort the set, create the object inside the process, or use math.nan.",
            at=at or source.at_function(getattr(type(self.context.model), instance.process)),
        )


def _count_iterations(heap: Heap, mover: int) -> tuple[dict[Any, int], dict[Any, int]]:
    """Count all iterations, and those in which no rank has fallen: of the process that has moved, and of each waiting task.

    Each count is the length of the longest chain of heaps, so that an iteration of many steps counts once.
    """
    repeats: dict[Any, int] = {mover: 0} | {wait.position: 0 for wait in heap.waits if wait.position}
    iterations, position = dict(repeats), heap.statuses[mover].position
    for origin in heap.history():
        earlier = origin.parent
        # One task may also go round while the others move on.
        keys: list[Any] = [earlier.waits[origin.event.wait].position] if origin.event.wait >= 0 else []
        if _is_covered(earlier.statuses[mover].position, position):
            keys.append(mover)
        for key in keys:
            if key in repeats and key in earlier.repeats:
                iterations[key] = max(iterations[key], earlier.iterations[key] + 1)
                if earlier.repeats[key] >= repeats[key] and earlier.ranks <= heap.ranks:
                    repeats[key] = earlier.repeats[key] + 1
    return iterations, repeats


def _is_covered(earlier: tuple[Any, ...], later: tuple[Any, ...]) -> bool:
    """True if a process has the same frames as before, or these and more of them."""
    if len(earlier) >= len(later):
        return earlier == later
    return {*earlier} == {*later} and Counter(earlier) <= Counter(later)


def _is_only_jitter(row: Row, others: Iterable[Row]) -> bool:
    """True if another sample of a random number has had the same effect, apart from the length of a sleep."""

    def summarise(row: Row) -> Any:
        choices = [note.partition(" picks ")[0] if note in row.samples else note for note in row.notes]
        return choices, row.effect, [status.position for status in row.heap.statuses.values()]

    return bool(row.samples) and any(
        other.delays != row.delays and summarise(other) == summarise(row) for other in others
    )


def _name_callback(wait: Wait) -> str:
    function = wait.timer.function if wait.timer and wait.kind is WaitKind.TIMER else None
    return str(getattr(function, "__name__", ""))


def _describe(run: Run, index: int) -> Status:
    own, stacks = run.members[index], run.list_stacks(index)
    is_running = own.main is not None and not own.main.done() and not own.has_crashed
    instructions = [(frame.f_code, frame.f_lasti) for stack in stacks for frame in stack]
    at = own.point and own.point.message.at
    is_ready = bool(own.ready) and not own.has_crashed
    return Status(
        own.main is not None,
        is_running,
        own.has_crashed,
        is_ready,
        is_ready and own.remaining > 0,
        ((at, ""),) if at else tuple(filter(None, map(describe_stack, stacks))),
        (len(own.ready), *instructions, *own.position),
        any(_is_in_endless_loop(frame) for stack in stacks[:1] for frame in stack),
        run.describe_unretrieved(index),
        forgotten=() if is_running else run.locate_forgotten_tasks(index),
    )


def _is_in_endless_loop(frame: FrameType) -> bool:
    code, line = frame.f_code, frame.f_lineno
    node = source.code_node(code) if owner_of(code.co_filename) in (Owner.USER, Owner.LIBRARY) else None
    nodes = [each for each in ast.walk(node) if isinstance(each, ast.stmt)] if node else []
    around = [each for each in nodes if each.lineno <= line <= (each.end_lineno or 0)]  # outermost first
    # A handler around the loop shows that an exception is meant to end it.
    unguarded = takewhile(lambda each: not _may_catch(each, frame), around)
    return any(
        isinstance(loop, ast.While)
        and isinstance(loop.test, ast.Constant)
        and not any(isinstance(inner, ast.Break | ast.Return | ast.Raise) for inner in ast.walk(loop))
        for loop in unguarded
    )


def _may_catch(node: ast.stmt, frame: FrameType) -> bool:
    if isinstance(node, ast.With | ast.AsyncWith):
        # A lock or a transaction comes from a local object. What a module provides may be `suppress` or `timeout`.
        makers = (static_value(getattr(x.context_expr, "func", x), frame.f_globals.get) for x in node.items)
        return any(callable(maker) and maker is not TaskGroup for maker in makers)
    return isinstance(node, ast.Try) and bool(node.handlers)
