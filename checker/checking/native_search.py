"""A search by the native engine: the spec is compiled to C, which searches in threads of its own.

    Task ──► compiled ──► NativeSearch ──► lassos in the graph of the states ──► Explored

The lasso search reads the states that the first search stored, so both run inside one `with`. A search in memory
starts on a quick build, and restarts if it lasts until the optimised one is ready (`optimised_build.py`).
"""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager

from attrs import evolve

from checker.checking.task import Explored, Task, symmetry_of
from checker.compiler.errors import order_error
from checker.engine.native.audit import Mismatch
from checker.engine.native.compiled_model import NativeModel, NativeSymmetry, compiled, with_optimised_library
from checker.engine.native.engine import CannotStart, NativeSearch
from checker.engine.native.escapes import explain_escapes
from checker.engine.native.finished_search import FinishedSearch
from checker.engine.native.graph import native_graph
from checker.engine.native.optimised_build import (
    BackgroundBuild,
    Superseded,
    build_optimised,
    is_worth_waiting_for,
)
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.search import Checks
from checker.engine.search.stopwatch import timed
from checker.engine.search.system import OutOfBudget
from checker.engine.symmetry.reduction import Reduction
from checker.engine.temporal.check import check_liveness
from checker.engine.temporal.graph import Source, StateGraph
from checker.lang.errors import CallError, SpecError
from checker.lang.model import identify
from checker.result.diagnostics import Diagnostic, NoteCode, StopReason
from checker.result.exploration import Exploration

NOT_READY = Diagnostic(
    NoteCode.NATIVE_UNAVAILABLE,
    "time ran out while the spec was being compiled for the native engine. Raise --timeout once; the next "
    "run finds the code in the cache.",
)

RESTARTED = (
    "the search in {folder} was started again from the initial states: it was saved by a different version of "
    "Quorate, so its states cannot be reused."
)


def search_by_native_code(task: Task, *, checks_order: bool = True) -> Explored:
    """Run a search or a simulation in generated code.

    Raises SpecError `subset/...` or `native/...` if the spec cannot be compiled, and CallError `native/...`
    if this machine has no working compiler.
    """
    adapter, disk = task.declaration.adapter, task.options.disk
    if adapter is not None and disk is not None and disk.resume:
        from checker.engine.native.partitions import checkpoint

        if guesses := checkpoint.read(disk.folder).guesses:
            adapter.restore(guesses)
    system = ReferenceSystem(task.declaration)
    checks = task.checks(system)
    reduction, notes = symmetry_of(task, system, checks)
    model = _compile_in_time(task, reduction, checks_order)
    is_canonical = bool(model.warnings) and not task.declaration.plain
    must_be_native = task.options.engine == "native" or task.options.is_large
    may_be_canonical = must_be_native and not (is_canonical or task.declaration.plain)
    if adapter is not None and disk is not None:
        model = evolve(model, guesses=adapter.table.to_json())
    if disk is not None and disk.resume:
        from checker.engine.native.partitions.folder import discard_outdated

        if fresh := discard_outdated(disk, identify(type(task.declaration.model)), model):
            task = evolve(task, options=evolve(task.options, disk=fresh))
            notes = (*notes, Diagnostic(NoteCode.SEARCH_RESTARTED, RESTARTED.format(folder=fresh.folder)))
    try:
        with _run_search(task, model, system, checks, reduction) as (search, exploration):
            if exploration.abandoned and adapter and adapter.guesses:
                search.replay_escapes()
                adapter.saturate()
            if task.liveness is not None and (exploration.complete or exploration.stopped):
                symmetry = None if reduction is None else NativeSymmetry(search.model, reduction)
                fresh_system = ReferenceSystem(task.declaration, poll=task.meter.poll)
                graph_source = Source(fresh_system, task.liveness.letters, (), symmetry, task.meter.poll)
                graph: AbstractContextManager[StateGraph]
                if search.has_all_states():
                    graph = native_graph(_finished(task, search))
                else:
                    graph = _NoGraph(
                        exploration.distinct, "without --ray" if task.options.ray else "with more --memory"
                    )
                exploration = check_liveness(exploration, task.liveness, graph_source, graph)
            exploration = search.finalise(exploration)
            if task.options.explains:
                notes += explain_escapes(
                    task.declaration, search.host, exploration.distinct, checks_order=not is_canonical
                )
    except Mismatch:
        if is_canonical:
            raise order_error(model.warnings[0].at) from None
        raise
    except CannotStart:
        # Initial states cannot escape to CPython. If it may not take over either, canonical order is used, with a warning.
        if may_be_canonical:
            return search_by_native_code(task, checks_order=False)
        raise SpecError(
            "native/initial-states",
            f"the initial states of `{task.declaration.name}` cannot be computed by generated code",
            why="An initial state needs a value that does not fit its storage, raises an exception, "
            "or depends on the order of a set.",
            instead="Run with --engine python, or iterate over sorted(...).",
        ) from None
    except CallError as error:
        # The saved search may have fallen back to canonical order. If not, its code still differs, and it is refused.
        if may_be_canonical and error.problem.code == "disk/another-version":
            return search_by_native_code(task, checks_order=False)
        raise
    return Explored(exploration, "native", reduction.sorts if reduction else (), notes, model.warnings)


def _compile_in_time(task: Task, reduction: Reduction | None, checks_order: bool) -> NativeModel:
    """Compile the model. If time runs out first, the stop reason says that the native engine never ran."""
    sorts = reduction.group.sorts if reduction else ()
    letters = None if task.liveness is None else task.liveness.letters
    options, poll = task.options, task.meter.report_compiling
    try:
        with timed("compiling"), task.meter.ending_within(1.0):  # stopping a compilation loses no results
            model = compiled(
                task.declaration,
                sorts,
                letters,
                poll,
                not options.is_large,
                checks_order=checks_order,
                widest=options.widest,
            )
            if model.is_quick and is_worth_waiting_for(model.source):
                path = build_optimised(model.source, poll)
                return model if path is None else with_optimised_library(model, path, task.declaration)
            return model
    except OutOfBudget as spent:
        spent.not_native = NOT_READY
        raise


@contextmanager
def _run_search(
    task: Task, model: NativeModel, system: ReferenceSystem, checks: Checks, reduction: Reduction | None
) -> Iterator[tuple[NativeSearch, Exploration]]:
    """Run a search and yield it with its outcome. Its states stay readable inside the `with` block."""
    abandoned_s = 0.0
    if model.is_quick:
        try:
            with _create_search(task, model, system, checks, reduction) as search:
                with BackgroundBuild(model.source, task.meter) as build:
                    search.on_poll = build.poll
                    exploration = search.run()
                yield search, exploration
                return
        except Superseded as superseded:
            model = with_optimised_library(model, superseded.path, task.declaration)
            abandoned_s = superseded.seconds
    with _create_search(task, model, system, checks, reduction) as search:
        exploration = search.run()
        yield search, evolve(exploration, seconds=exploration.seconds + abandoned_s)


def _create_search(
    task: Task, model: NativeModel, system: ReferenceSystem, checks: Checks, reduction: Reduction | None
) -> NativeSearch:
    """Return a search in memory, on disk or on a Ray cluster, as the options say."""
    options = task.options
    arguments = model, system, checks, task.meter, options, reduction
    spec = identify(type(task.declaration.model))
    if options.ray is not None:
        from checker.engine.native.partitions import ray_pool
        from checker.engine.native.partitions.distributed_search import DistributedSearch

        return DistributedSearch(*arguments, plan=ray_pool.plan_pool(options), spec=spec)
    if options.disk is not None:
        from checker.engine.native.partitions.disk_search import DiskSearch

        return DiskSearch(*arguments, spec=spec)
    return NativeSearch(*arguments)


class _NoGraph(AbstractContextManager[StateGraph]):
    """A placeholder for a state graph that cannot be built because some states are not in memory.

    Entering this context manager raises OutOfBudget.
    """

    def __init__(self, states: int, remedy: str) -> None:
        self._states, self._remedy = states, remedy

    def __enter__(self) -> StateGraph:
        text = (
            f"the graph of {self._states:,} states must fit in the memory of one process; "
            f"{self._remedy} it may fit, and a new search with --no-temporal skips these properties"
        )
        raise OutOfBudget(Diagnostic(StopReason.TOO_LARGE, text))

    def __exit__(self, *_: object) -> None:
        return


def _finished(task: Task, search: NativeSearch) -> FinishedSearch:
    assert task.liveness is not None
    workers = task.options.threads
    symmetry = search.symmetry is not None
    return FinishedSearch(search.running, search.host, task.liveness.letters, task.meter, workers, symmetry)
