"""Run mutation testing on a spec, checking several mutants at a time in separate processes."""

import os
import sys
import time
from collections.abc import Callable, Collection, Generator, Iterable, Sequence
from contextlib import closing
from functools import lru_cache
from pathlib import Path
from typing import Any

from attrs import evolve, field, frozen

from checker.checking.plan.background import may_fork, owning_process
from checker.checking.plan.simulation import can_simulate
from checker.checking.selection import select
from checker.compiler.ir.program import RUNNING_MUTANT
from checker.engine.declare import declare
from checker.engine.reference.projection import Graph
from checker.engine.reference.watchdog import Watchdog
from checker.frontend.marks import marked_methods
from checker.frontend.methods import PROPERTIES
from checker.frontend.per_class import once_per_class
from checker.frontend.probe import ending_probes_when
from checker.lang.errors import CallError
from checker.lang.model import constants_of
from checker.library.constants import instantiate
from checker.library.discovery import find, is_path
from checker.library.imports import ROOT
from checker.library.manifest import Expected, instances
from checker.result.mutation import SURVIVES, InheritedCoverage, MutantResult, Mutation, MutationTarget
from checker.tools.diff.git_files import changed_files, repository_of
from checker.tools.diff.in_place import list_processes
from checker.tools.mutate.baseline import (
    Accepted,
    find_stale,
    read_baseline,
    read_pinned_constants,
    with_reasons,
)
from checker.tools.mutate.changed_lines import changed_lines
from checker.tools.mutate.mutant_owners import count_by_spec, find_other_owners
from checker.tools.mutate.mutant_schema import build_schema, save_guesses, select_joinable, with_guesses
from checker.tools.mutate.mutant_steps import (
    MAX_STATES,
    complete_graph,
    describe_difference,
    describe_shared_difference,
)
from checker.tools.mutate.mutants import Mutant, applied, mutants_of, mutated, unmutated_functions
from checker.tools.mutate.survival import (
    Constants,
    MutationLimits,
    ReferenceRun,
    check_mutant,
    check_reference,
    passes_simulation,
    simulate_mutant,
)
from checker.tools.mutate.survival import tried as as_tried
from checker.tools.parallel_map import is_distributed, side_by_side

LARGE_STATES = 200_000
"""Maximum number of states of the larger library instance on which surviving mutants are retried."""

ORIGINAL = 0
"""The number of the unmutated model. Those of the mutants start at 1."""

LIBRARY_BASELINE = Path(ROOT, "specs", "mutants.toml")


every_mutant = once_per_class(mutants_of)

Progress = Callable[[MutantResult, int, int], None]
"""A callback that receives each mutant's result, its number, and the total number of mutants."""


@frozen
class MutationRequest:
    """The spec to mutate, and the options for the run.

    Each of `constants` is NAME=VALUE. If none is given, the baseline's constants apply. A spec without any
    there uses its defaults, and a library spec also uses other instances from its manifest.

    `since` restricts mutation to the code changed since that revision. Methods that another spec tests are
    mutated only if `inherited` is set.
    """

    spec: str
    constants: tuple[str, ...] = ()
    properties: tuple[str, ...] = ()
    operators: Collection[str] | None = None
    since: str | None = None
    baseline: str | None = None
    budget: MutationLimits = field(factory=MutationLimits)
    at_once: int | None = None
    inherited: bool = False


@frozen
class _Task:
    """A mutant, identified by number, for a worker process. The worker reloads the spec, since its class
    cannot be pickled.
    """

    spec: str
    number: int
    together: tuple[int, ...]
    """The numbers of the mutants that share one compiled library."""
    texts: tuple[str, ...]
    reference: ReferenceRun
    """If it is the requested instance, `texts` replace its constants, which may not be picklable either."""
    properties: tuple[str, ...] | None
    budget: MutationLimits

    def load(self) -> tuple[type[Any], Mutant, ReferenceRun]:
        """Return the model, the mutant and the reference with its constants."""
        cls, reference = _loaded(self.spec), self.reference
        if reference.is_requested:
            reference = evolve(reference, constants=_constants(cls, self.texts))
        return cls, every_mutant(cls)[self.number - 1], reference


type _Run[T] = Callable[[_Task, Callable[[], bool]], T]


def mutate(
    request: MutationRequest, progress: Progress | None = None, stopped: Callable[[], bool] | None = None
) -> Mutation:
    """Check each mutant and return the results, which are partial if `stopped` returns True.

    Raises CallError if the request is invalid or the original model violates a property.
    """
    start = time.monotonic()
    request = _with_pinned_constants(request)
    _loaded.cache_clear()  # the file may have changed since the last run
    _joined.cache_clear()
    cls = _loaded(request.spec)

    def should_stop() -> bool:
        return request.budget.is_over or (stopped is not None and stopped())

    numbers, skipped = _select_mutants(cls, request)
    accepted = _drop_skipped(accepted_for(request, cls, "steps"), skipped)
    elsewhere = count_by_spec(skipped)
    unmutated = tuple(unmutated_functions(cls, every_mutant(cls)))
    if not numbers:
        return evolve(_empty_result(cls, request, accepted, elsewhere), unmutated=unmutated)
    mutants = {number: mutant for number, mutant in enumerate(every_mutant(cls), 1) if number in numbers}
    constants = _constants(cls, request.constants)
    watchdog = Watchdog(request.budget.left_s, stopped)  # declaring a model runs its code
    watchdog.run(lambda: declare(cls(**constants)))
    together = tuple(select_joinable(cls, mutants, constants, should_stop))
    family = _joined(request.spec, together) if together else cls
    with_guesses(family(**constants), save_guesses(cls(**constants)))
    original = check_original(family, request, stopped)
    tried: dict[int, MutantResult] = {}

    def run_each[T](
        run: _Run[T], selected: Sequence[int], reference: ReferenceRun
    ) -> Generator[tuple[T, int]]:
        with closing(_results(request, selected, together, reference, should_stop, run)) as results:
            yield from zip(results, selected, strict=False)

    def list_survivors() -> list[int]:
        return [number for number, result in tried.items() if result.survives]

    for result, number in run_each(_run, numbers, original):
        (tried[number],) = with_reasons([result], accepted)
        if progress is not None:
            progress(tried[number], len(tried), len(numbers))
    # An accepted mutant is simulated too, so that a reason which no longer holds becomes stale.
    unkilled = [number for number, result in tried.items() if result.fate in SURVIVES]
    if unkilled and can_simulate(cls(**constants)):
        # The original and the accepted mutants use their whole budget. They go first, so that all workers end together.
        unkilled.sort(key=lambda number: tried[number].survives)
        with closing(run_each(_simulate, [ORIGINAL, *unkilled], original)) as outcomes:
            if next(outcomes, None) == (True, ORIGINAL):
                tried |= {number: kill for kill, number in outcomes if isinstance(kill, MutantResult)}
    is_open = list_survivors() and not should_stop()
    if larger := check_larger_instance(family, request, original, stopped) if is_open else None:
        results = run_each(_run, list_survivors(), larger)
        tried |= {number: result for result, number in results if result.fate == "noticed"}
    for step, number in run_each(_describe_survivor, list_survivors(), original):
        tried[number] = evolve(tried[number], note="; ".join(filter(None, (tried[number].note, step))))
    finished = len(tried) == len(numbers) and not should_stop()
    stop_reason = "the time limit was reached" if request.budget.is_over else "interrupted"
    is_full_run = finished and request.since is None and request.operators is None and not request.properties
    return Mutation(
        spec=request.spec,
        about="steps",
        sizes=tuple(tuple(each.constants.items()) for each in (original, larger) if each),
        tried=tuple(tried.values()),
        total=len(numbers),
        stale=tuple(find_stale([*tried.values()], accepted)) if is_full_run else (),
        stopped=None if finished else stop_reason,
        seconds=time.monotonic() - start,
        elsewhere=elsewhere,
        unmutated=unmutated,
    )


def _empty_result(
    cls: type[Any],
    request: MutationRequest,
    accepted: Sequence[Accepted],
    elsewhere: tuple[InheritedCoverage, ...],
) -> Mutation:
    """Return the result of a run with no mutants. Raise CallError for an unknown constant or property."""
    select(declare(instantiate(cls, request.constants)), request.properties or None, True)
    unchanged = request.since is not None and _is_unchanged(cls, request.since)
    entries = [] if request.since or request.operators else accepted
    return Mutation(
        request.spec,
        "steps",
        (),
        (),
        0,
        tuple(find_stale([], entries)),
        unchanged=unchanged,
        elsewhere=elsewhere,
    )


def _is_unchanged(cls: type[Any], revision: str) -> bool:
    """True if no Python file in the repository has changed since the revision."""
    repository = repository_of(Path(sys.modules[cls.__module__].__file__ or ".").resolve().parent)
    if repository is None:
        return False
    return not changed_files(repository, revision)


def _with_pinned_constants(request: MutationRequest) -> MutationRequest:
    """Fill in the constants that the baseline pins, unless the request has its own."""
    file = _baseline_of(request)
    if request.constants or file is None:
        return request
    return evolve(request, constants=read_pinned_constants(file, request.spec))


def _baseline_of(request: MutationRequest) -> Path | None:
    """Return the request's baseline file. Library specs default to the library's baseline."""
    if request.baseline is not None:
        return Path(request.baseline)
    return None if is_path(request.spec) or not LIBRARY_BASELINE.exists() else LIBRARY_BASELINE


def accepted_for(request: MutationRequest, cls: type[Any], about: MutationTarget) -> list[Accepted]:
    """Return the spec's baseline entries for one mutation target: "steps" or "properties"."""
    file = _baseline_of(request)
    if file is None:
        return []
    properties = {name for name, (_, role) in marked_methods(cls).items() if role.kind in PROPERTIES}
    return [
        entry
        for entry in read_baseline(file, request.spec)
        if (entry.method.rpartition(".")[2] in properties) == (about == "properties")
    ]


def check_original(
    cls: type[Any], request: MutationRequest, stopped: Callable[[], bool] | None = None
) -> ReferenceRun:
    """Check the unmutated model. Raise CallError if it violates a property or the search does not finish."""
    constants = _constants(cls, request.constants)
    reference, result = check_reference(cls, constants, request.properties or None, request.budget, stopped)
    if result.refuted:
        raise CallError(
            "call/contradiction",
            f"`{request.spec}` violates {result.refuted[0]} without any change",
            why="A mutant is killed only if it violates a property that the original satisfies.",
            instead="Correct the spec first, or name properties that hold with --property.",
        )
    if result.stopped is not None:
        raise CallError(
            "call/contradiction",
            f"`{request.spec}` could not be checked completely, even without mutations: {result.stopped}",
            instead="Increase --timeout, or choose smaller constants with -c.",
        )
    return reference


def check_larger_instance(
    cls: type[Any],
    request: MutationRequest,
    requested: ReferenceRun,
    stopped: Callable[[], bool] | None = None,
) -> ReferenceRun | None:
    """Check the unmutated model on the largest affordable library instance, if that is larger than the default.

    Mutants that survive the default instance are retried on this one.
    """
    candidates = [
        instance
        for instance in _list_instances(request, requested.constants)
        if requested.states < (instance.distinct or 0) <= LARGE_STATES
    ]
    if not candidates:
        return None
    properties = request.properties or None
    larger, result = check_reference(cls, candidates[-1].constants, properties, request.budget, stopped)
    return evolve(larger, is_requested=False) if result.stopped is None and not result.refuted else None


def _list_instances(request: MutationRequest, given: Constants) -> list[Expected]:
    """Return the spec's other library instances, smallest first, unless the request has its own constants."""
    if request.constants or is_path(request.spec):
        return []
    by_constants = {
        repr(instance.constants): instance
        for instance in instances()
        if instance.spec == request.spec
        and instance.verdict != "violated"
        and any(given.get(name) != value for name, value in instance.constants.items())
    }
    return sorted(by_constants.values(), key=lambda instance: instance.distinct or 0)


def _constants(cls: type[Any], texts: Sequence[str]) -> dict[str, Any]:
    constants = constants_of(instantiate(cls, texts))
    return {name: value for name, value in constants.items() if name != RUNNING_MUTANT}


def _drop_skipped(accepted: Sequence[Accepted], skipped: Iterable[Mutant]) -> list[Accepted]:
    """Drop the baseline entries that match skipped mutants. They apply only when inherited methods are mutated."""
    others = [as_tried(entry, "undecided") for entry in skipped]
    return [entry for entry in accepted if not any(entry.matches(other) for other in others)]


def _select_mutants(cls: type[Any], request: MutationRequest) -> tuple[list[int], dict[Mutant, type[Any]]]:
    """Choose the mutants to run, and return their numbers.

    Also return the skipped mutants, each mapped to the other model that tests it.
    """
    selected = [
        (number, mutant)
        for number, mutant in enumerate(every_mutant(cls), 1)
        if request.operators is None or mutant.operator in request.operators
    ]
    if request.since is not None:
        lines = changed_lines(
            [mutant.at.file for _, mutant in selected if mutant.at is not None], request.since
        )
        selected = [
            (number, mutant)
            for number, mutant in selected
            if mutant.at is not None and not lines[mutant.at.file].isdisjoint(mutant.lines)
        ]
    elsewhere = (
        {} if request.inherited else find_other_owners(cls, [mutant for _, mutant in selected], every_mutant)
    )
    return [number for number, mutant in selected if mutant not in elsewhere], elsewhere


def _results[T](
    request: MutationRequest,
    numbers: Sequence[int],
    together: tuple[int, ...],
    reference: ReferenceRun,
    stopped: Callable[[], bool],
    run: _Run[T],
) -> Generator[T]:
    """Yield the result of `run` for each of the numbered mutants, in order."""
    sent = evolve(reference, constants={}) if reference.is_requested else reference
    tasks = [
        _Task(
            request.spec,
            number,
            together,
            request.constants,
            sent,
            request.properties or None,
            request.budget,
        )
        for number in numbers
    ]
    at_once = request.at_once or os.cpu_count() or 1
    if is_distributed() or (at_once > 1 and len(tasks) > 1):
        cls = _loaded(request.spec)
        forks = not list_processes(cls) and may_fork(cls(**reference.constants))
        yield from side_by_side(run, tasks, at_once, stopped, forks=forks)
        return
    for task in tasks:
        if stopped():
            return
        yield run(task, stopped)


def _run(task: _Task, stopped: Callable[[], bool]) -> MutantResult:
    cls, mutant, reference = task.load()
    among = (_joined(task.spec, task.together), task.number) if task.number in task.together else None
    with ending_probes_when(stopped), owning_process(False):  # the other cores have mutants of their own
        return check_mutant(cls, mutant, reference, task.properties, task.budget, stopped, among)


def _simulate(task: _Task, stopped: Callable[[], bool]) -> MutantResult | bool | None:
    """Return the result of a mutant that the simulator kills. For the original, return whether it passes."""
    if task.number == ORIGINAL:
        cls = _loaded(task.spec)
        model = with_guesses(cls(**_constants(cls, task.texts)), task.reference.guesses)
        return passes_simulation(model, task.properties, task.budget, stopped)
    return simulate_mutant(*task.load(), task.properties, task.budget, stopped)


def _describe_survivor(task: _Task, stopped: Callable[[], bool]) -> str:
    """Describe the nearest step that distinguishes a mutant from the original."""
    cls, mutant, reference = task.load()
    constants, guesses = reference.constants, reference.guesses
    if not reference.is_run and not declare(with_guesses(cls(**constants), guesses)).adapter:
        return describe_difference(cls(**constants), mutated(cls, [mutant])(**constants), stopped)
    if reference.states > MAX_STATES:
        return ""
    if (own := _original_graph(task.spec, task.texts, stopped, is_run=reference.is_run)) is None:
        return ""
    with applied(cls, mutant) as changed:
        return describe_shared_difference(own, with_guesses(changed(**constants), guesses), stopped)


@lru_cache(maxsize=1)  # every survivor is compared with it
def _original_graph(
    spec: str, texts: tuple[str, ...], stopped: Callable[[], bool], *, is_run: bool
) -> Graph | None:
    cls = _loaded(spec)
    return complete_graph(cls(**_constants(cls, texts)), stopped, is_run=is_run)


@lru_cache(maxsize=4)
def _joined(spec: str, numbers: tuple[int, ...]) -> type[Any]:
    cls = _loaded(spec)
    return build_schema(cls, {number: every_mutant(cls)[number - 1] for number in numbers})


@lru_cache(maxsize=4)
def _loaded(spec: str) -> type[Any]:
    """Load a spec once in each process. Loading a file again makes new classes, to which no guess applies."""
    return find(spec)
