"""All mutants of a spec, several at a time, each searched in a process of its own."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any, TypeVar, cast

import attrs
from attrs import evolve, field, frozen

from checker.changes.baseline import Accepted, constants_reviewed, read_baseline, stale, with_reasons
from checker.changes.changed_lines import changed_lines
from checker.changes.git_files import changed_files, deleted_files, repository_of
from checker.changes.joined import joinable, joined
from checker.changes.judged_elsewhere import judges, told_by_spec
from checker.changes.methods import PROPERTIES
from checker.changes.mutant_steps import difference
from checker.changes.mutants import Mutant, mutants_of, mutated
from checker.changes.survival import Constants, MutationLimits, Usual, refuted, survival, usual
from checker.changes.survival import tried as as_tried
from checker.checking.choice import select
from checker.compiler.ir.program import RUNNING
from checker.frontend.per_class import once_per_class
from checker.lang.declarations import declare
from checker.lang.errors import CallError
from checker.lang.marks import marked_methods
from checker.library.constants import instantiate
from checker.library.finding import find, is_path
from checker.library.imports import ROOT
from checker.library.manifest import Expected, instances
from checker.result.mutation import About, Elsewhere, Mutation, Tried
from checker.surveys.processes import is_spread, side_by_side

LARGE_STATES = 200_000
"""The largest instance of the library with no more states is searched where nothing has noticed a mutant."""

LIBRARY_BASELINE = Path(ROOT, "specs", "mutants.toml")

T = TypeVar("T")

every_mutant = once_per_class(mutants_of)

Progress = Callable[[Tried, int, int], None]
"""Told each mutant, its number, and how many there are."""


@frozen
class MutationRequest:
    """What is to be mutated, and how.

    `constants` are each NAME=VALUE.  Without any, they are those of the baseline; a spec that has none there is searched with
    its defaults, and one of the library also with other constants of its manifest.
    `since` is a revision: only what has changed since then is mutated.  Methods that another spec judges are mutated
    only if they are `inherited` on purpose.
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
    """A mutant by its number, for another process: a class of a file cannot be sent, and is loaded there again."""

    spec: str
    number: int
    together: tuple[int, ...]
    """The mutants that one library holds."""
    texts: tuple[str, ...]
    sizes: tuple[Usual, ...]
    properties: tuple[str, ...]
    budget: MutationLimits


def mutate(
    asked: MutationRequest, progress: Progress | None = None, stopped: Callable[[], bool] | None = None
) -> Mutation:
    """What becomes of each mutant; once `stopped`, what is known.

    Raises CallError for a mistake in the call, and where the original is violated itself.
    """
    begun = time.monotonic()
    asked = _as_reviewed(asked)
    cls = find(asked.spec)

    def ends() -> bool:
        return asked.budget.is_over or (stopped is not None and stopped())

    numbers, left_out = _chosen(cls, asked)
    accepted = _without(accepted_for(asked, cls, "steps"), left_out)
    elsewhere = told_by_spec(left_out)
    if not numbers:
        return _nothing(cls, asked, accepted, elsewhere)
    mutants = {number: one for number, one in enumerate(every_mutant(cls), 1) if number in numbers}
    together = tuple(joinable(cls, mutants, _constants(cls, asked.constants)))
    family = joined(cls, {number: mutants[number] for number in together}) if together else cls
    sizes = [original(family, asked, stopped)]
    tried: list[Tried] = []
    for one in _results(asked, numbers, together, sizes, ends, _run):
        tried += with_reasons([one], accepted)
        if progress is not None:
            progress(tried[-1], len(tried), len(numbers))
    left = [place for place, one in enumerate(tried) if one.survives]
    more = larger(family, asked, sizes, stopped) if left and not ends() else None
    if more is not None:
        sizes = [*sizes, more]
        again = _results(asked, [numbers[at] for at in left], together, [more], ends, _run)
        for place, one in zip(left, again, strict=False):
            tried[place] = one if one.fate == "noticed" else tried[place]
    left = [place for place, one in enumerate(tried) if one.survives]
    steps = _results(asked, [numbers[at] for at in left], together, sizes, ends, _compared)
    for place, nearest in zip(left, steps, strict=False):
        notes = filter(None, (tried[place].note, nearest))
        tried[place] = evolve(tried[place], note="; ".join(notes))
    whole = len(tried) == len(numbers) and not ends()
    everything = whole and asked.since is None and asked.operators is None and not asked.properties
    return Mutation(
        spec=asked.spec,
        about="steps",
        sizes=tuple(tuple(one.constants.items()) for one in sizes),
        tried=tuple(tried),
        total=len(numbers),
        stale=tuple(stale(tried, accepted)) if everything else (),
        stopped=None if whole else ("the time is over" if asked.budget.is_over else "interrupted"),
        seconds=time.monotonic() - begun,
        elsewhere=elsewhere,
    )


def _nothing(
    cls: type[Any], asked: MutationRequest, accepted: Sequence[Accepted], elsewhere: tuple[Elsewhere, ...]
) -> Mutation:
    """A run without any mutant.  Raises CallError for a constant or a property that the model does not have."""
    select(declare(instantiate(cls, asked.constants)), asked.properties or None, True)
    unchanged = asked.since is not None and _is_unchanged(cls, asked.since)
    entries = [] if asked.since or asked.operators else accepted
    return Mutation(
        asked.spec, "steps", (), (), 0, tuple(stale([], entries)), unchanged=unchanged, elsewhere=elsewhere
    )


def _is_unchanged(cls: type[Any], revision: str) -> bool:
    """Whether the repository has the same Python files as a revision."""
    repository = repository_of(Path(sys.modules[cls.__module__].__file__ or ".").resolve().parent)
    if repository is None:
        return False
    return not changed_files(repository, revision) and not deleted_files(repository, revision)


def _as_reviewed(asked: MutationRequest) -> MutationRequest:
    """A call with the constants that its baseline is about, unless it has some."""
    file = _baseline_of(asked)
    if asked.constants or file is None:
        return asked
    return evolve(asked, constants=constants_reviewed(file, asked.spec))


def _baseline_of(asked: MutationRequest) -> Path | None:
    """The baseline of a call; the library has one for its own specs."""
    if asked.baseline is not None:
        return Path(asked.baseline)
    return None if is_path(asked.spec) or not LIBRARY_BASELINE.exists() else LIBRARY_BASELINE


def accepted_for(asked: MutationRequest, cls: type[Any], about: About) -> list[Accepted]:
    """What the baseline of a call accepts about steps, or about properties."""
    file = _baseline_of(asked)
    if file is None:
        return []
    properties = {name for name, (_, role) in marked_methods(cls).items() if role.kind in PROPERTIES}
    return [
        one
        for one in read_baseline(file, asked.spec)
        if (one.method.rpartition(".")[2] in properties) == (about == "properties")
    ]


def original(cls: type[Any], asked: MutationRequest, stopped: Callable[[], bool] | None = None) -> Usual:
    """What the original gives.  Raises CallError where it is violated itself, or was not searched to its end."""
    given = _constants(cls, asked.constants)
    mine, found = usual(cls, given, asked.properties or None, asked.budget, stopped)
    if refuted(found):
        raise CallError(
            "call/contradiction",
            f"`{asked.spec}` violates {refuted(found)[0]} without any change",
            why="A mutant counts as noticed if a property fails that holds otherwise.",
            instead="Correct the spec first, or name properties that hold with --property.",
        )
    if found.stopped is not None:
        raise CallError(
            "call/contradiction",
            f"`{asked.spec}` itself was not searched to its end: {found.stopped}",
            instead="Allow more --timeout, or choose smaller constants with -c.",
        )
    return mine


def larger(
    cls: type[Any], asked: MutationRequest, sizes: Sequence[Usual], stopped: Callable[[], bool] | None = None
) -> Usual | None:
    """The original with the largest constants that the library has within reach, where those are larger than usual.

    What they are for is a mutant that nothing notices otherwise.
    """
    given = next(one for one in sizes if one.asked)
    found = [
        one
        for one in _of_manifest(asked, given.constants)
        if given.states < (one.distinct or 0) <= LARGE_STATES
    ]
    return _other(cls, found[-1], asked, stopped) if found else None


def _other(
    cls: type[Any], one: Expected, asked: MutationRequest, stopped: Callable[[], bool] | None
) -> Usual | None:
    other, result = usual(cls, one.constants, asked.properties or None, asked.budget, stopped)
    return evolve(other, asked=False) if result.stopped is None and not refuted(result) else None


def _of_manifest(asked: MutationRequest, given: Constants) -> list[Expected]:
    """Other constants that the library checks a spec with, small models first; none where somebody has chosen some."""
    if asked.constants or is_path(asked.spec):
        return []
    known = {
        repr(one.constants): one
        for one in instances()
        if one.spec == asked.spec and one.verdict != "violated" and not _is_usual(one.constants, given)
    }
    return sorted(known.values(), key=lambda one: one.distinct or 0)


def _is_usual(constants: Constants, given: Constants) -> bool:
    return all(given.get(name) == value for name, value in constants.items())


def _constants(cls: type[Any], texts: Sequence[str]) -> dict[str, Any]:
    model = instantiate(cls, texts)
    return {one.name: getattr(model, one.name) for one in attrs.fields(cast(Any, cls)) if one.name != RUNNING}


def _without(accepted: Sequence[Accepted], left_out: Iterable[Mutant]) -> list[Accepted]:
    """A baseline without entries that only matter where inherited methods are changed as well."""
    others = [as_tried(one, "undecided") for one in left_out]
    return [one for one in accepted if not any(one.is_about(other) for other in others)]


def _chosen(cls: type[Any], asked: MutationRequest) -> tuple[list[int], dict[Mutant, type[Any]]]:
    """The numbers of the mutants that are asked for, among all, and the others that a spec judges, with that spec."""
    found = [
        (number, one)
        for number, one in enumerate(every_mutant(cls), 1)
        if asked.operators is None or one.operator in asked.operators
    ]
    if asked.since is not None:
        lines = changed_lines([one.at.file for _, one in found if one.at is not None], asked.since)
        found = [
            (number, one)
            for number, one in found
            if one.at is not None and not lines[one.at.file].isdisjoint(one.lines)
        ]
    elsewhere = {} if asked.inherited else judges(cls, [one for _, one in found], every_mutant)
    return [number for number, one in found if one not in elsewhere], elsewhere


def _results(
    asked: MutationRequest,
    numbers: Sequence[int],
    together: tuple[int, ...],
    sizes: Sequence[Usual],
    stopped: Callable[[], bool],
    run: Callable[[_Task, Callable[[], bool]], T],
) -> Iterator[T]:
    """What becomes of the mutants of these numbers, in their order."""
    wire = tuple(evolve(one, constants={}) if one.asked else one for one in sizes)
    tasks = [
        _Task(asked.spec, number, together, asked.constants, wire, asked.properties, asked.budget)
        for number in numbers
    ]
    at_once = asked.at_once or os.cpu_count() or 1
    if is_spread() or (at_once > 1 and len(tasks) > 1):
        yield from side_by_side(run, tasks, at_once, stopped)
        return
    for task in tasks:
        if stopped():
            return
        yield run(task, stopped)


def _run(task: _Task, stopped: Callable[[], bool]) -> Tried:
    cls, mutants = _loaded(task.spec)
    among = (_joined(task.spec, task.together), task.number) if task.number in task.together else None
    own = _constants(cls, task.texts)
    sizes = [evolve(one, constants=own) if one.asked else one for one in task.sizes]
    mutant = mutants[task.number - 1]
    return survival(cls, mutant, sizes, task.properties or None, task.budget, stopped, among)


def _compared(task: _Task, stopped: Callable[[], bool]) -> str:
    """The nearest step that only one of a mutant and the original takes."""
    cls, mutants = _loaded(task.spec)
    constants = _constants(cls, task.texts)
    return difference(cls(**constants), mutated(cls, [mutants[task.number - 1]])(**constants), stopped)


@lru_cache(maxsize=4)
def _joined(spec: str, numbers: tuple[int, ...]) -> type[Any]:
    cls, mutants = _loaded(spec)
    return joined(cls, {number: mutants[number - 1] for number in numbers})


@lru_cache(maxsize=4)
def _loaded(spec: str) -> tuple[type[Any], list[Mutant]]:
    cls = find(spec)
    return cls, every_mutant(cls)
