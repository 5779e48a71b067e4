"""After a pass: does the model hold with larger bounds too?

A bound that is too small hides mistakes, and a search cannot know that.  So a model that has passed is
checked again with each bound a step larger, then with all of them, then with the next step, until a fixed
multiple of the states of the first search is spent.  States are counted and not seconds, so that what is found
is the same on every machine.  Constants that the manifest of the library knows to show something come first.

A bound is an integer constant that types of the model name, and that no function writes into a state.  The size of
a sort is none, and neither is an assumption: another node or a first crash would make it another question.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator
from math import inf
from typing import Any, cast

import attrs
from attrs import define, evolve

from checker.checking.one_check import run_check
from checker.diagnostics import NoteCode
from checker.explore.budget import Budget, ProgressSink
from checker.explore.options import CheckOptions, processors
from checker.lang.bounding import written_constants
from checker.lang.bounds import SizeOf
from checker.lang.declarations import Declaration, declare
from checker.lang.errors import CallError, SpecError
from checker.lang.hints import field_hints
from checker.lang.model import Model, constants_of, identify
from checker.lang.relaxed import relaxed_constants
from checker.library.manifest import instances
from checker.result.larger import Outcome, WithLarger
from checker.result.result import Evidence, PropertyResult, Result

MULTIPLE = 4
"""So many times the states of the first search may be seen in all further ones."""

LEAST = 100_000
"""States that these may see however few the first one saw."""

ROUNDS = 4
"""By so much each bound is raised at most, a step a round."""

Larger = tuple[tuple[str, int], ...]
"""Constants that are larger than those of the model, with their values."""


def with_larger_bounds(
    model: Model[Any], first: Result, options: CheckOptions, free: bool | Collection[str]
) -> Result:
    """The result of a check, and what became of larger bounds; or the first violation that these show.

    `free` names the constants that may be raised; True stands for those that have their defaults.  Only a model
    that passes is looked at again.

    Raises nothing that the first check did not: constants that the model refuses are reported.
    """
    if first.states is None or first.stopped or not all(map(_passes, first.properties)):
        return first
    bounds = bounds_among(model, _free(model, free))
    if not bounds:
        return first
    return _Raising(model, first, options, bounds).result()


def _passes(prop: PropertyResult) -> bool:
    """Whether a property holds, or is a `sometimes` that the bounds may keep from being reached."""
    return prop.holds or (prop.kind == "sometimes" and prop.verdict.evidence is Evidence.UNKNOWN)


# -- which constants are bounds -------------------------------------------------------------------


def _free(model: Model[Any], free: bool | Collection[str]) -> list[str]:
    """The constants that may be raised, in the order of their definition."""
    fields = attrs.fields(cast(Any, type(model)))
    if free is True:
        return [field.name for field in fields if getattr(model, field.name) == field.default]
    return [field.name for field in fields if free and field.name in free]


def bounds_among(model: Model[Any], free: Collection[str]) -> dict[str, int]:
    """Those of some constants that bound a search, and mean nothing to the protocol, with their values."""
    cls = type(model)
    marks = relaxed_constants(cls)
    here, written = _types(declare(model)), written_constants(cls)
    found = {}
    for name in free:
        value = getattr(model, name)
        if type(value) is not int or _is_size(cls, name) or name in (*marks, *written):
            continue
        larger = _declared(_raised(model, ((name, value + 1),)))
        if larger is not None and _types(larger) != here:
            found[name] = value
    return found


def _is_size(cls: type[Model[Any]], name: str) -> bool:
    """Whether a constant is the number of members of a sort."""
    return any(isinstance(mark, SizeOf) for mark in getattr(field_hints(cls)[name], "__metadata__", ()))


def larger_models(model: Model[Any], free: bool | Collection[str]) -> Iterator[Model[Any]]:
    """The model with the bounds that are tried first after it has passed."""
    for larger in _first_round(model, bounds_among(model, _free(model, free))):
        raised = _raised(model, larger)
        if raised is not None and _declared(raised) is not None:
            yield raised


def _first_round(model: Model[Any], bounds: dict[str, int]) -> list[Larger]:
    """Constants that are known to show something, then each bound a step larger, and all of them together."""
    if not bounds:
        return []
    each = [((name, value + 1),) for name, value in bounds.items()]
    together = tuple((name, value + 1) for name, value in bounds.items())
    return list(dict.fromkeys([*_known(model, bounds), *each, together]))


def _types(declaration: Declaration) -> tuple[object, ...]:
    """Everything whose values bounds limit: states, and what parameters range over."""
    steps = (*declaration.initial, *declaration.actions)
    return declaration.state, *(parameter.type for step in steps for parameter in step.parameters)


def _raised(model: Model[Any], larger: Larger) -> Model[Any] | None:
    """The model with larger constants; None where its class refuses them."""
    try:
        return cast("Model[Any]", evolve(cast(Any, model), **dict(larger)))
    except Exception:
        return None  # the class says itself which constants go together


def _declared(model: Model[Any] | None) -> Declaration | None:
    """What a model declares; None where a constant lies outside its type."""
    try:
        return None if model is None else declare(model)
    except CallError:
        return None


def _known(model: Model[Any], bounds: dict[str, int]) -> Iterator[Larger]:
    """The constants of the manifest's instances of this model, or of what it derives from, that only raise bounds."""
    values = constants_of(model)
    ids = {identify(cls) for cls in type(model).__mro__ if issubclass(cls, Model)}
    for one in instances():
        if one.spec in ids and one.constants.keys() <= values.keys():
            changed = {name: value for name, value in one.constants.items() if value != values[name]}
            if changed and all(name in bounds and value > bounds[name] for name, value in changed.items()):
                yield tuple(changed.items())


# -- the further checks ---------------------------------------------------------------------------


@define
class _Raising:
    """The checks with larger bounds that follow one that passed."""

    model: Model[Any]
    first: Result
    options: CheckOptions
    bounds: dict[str, int]
    tried: list[WithLarger] = attrs.Factory(list)
    left: int = 0
    until: float = inf

    def result(self) -> Result:
        """The first result with what was tried, or that of the first check that shows a violation."""
        assert self.first.states is not None
        self.left = max(MULTIPLE * self.first.states.distinct, LEAST)
        timeout = self.options.budget.timeout_s
        if timeout is not None:
            self.until = time.monotonic() + max(0.0, timeout - self.first.seconds)
        for candidates in self._rounds():
            for place, larger in enumerate(candidates):
                found = self._check(larger, self.left // (len(candidates) - place))
                if found is not None:
                    return self._violated(found, larger)
                if self._over():
                    return self._passed()
        return self._passed()

    def _rounds(self) -> Iterator[list[Larger]]:
        """What to try next, with larger and larger bounds."""
        assert self.first.states is not None
        before, last = self.left, self.first.states.distinct
        yield _first_round(self.model, self.bounds)
        for step in range(2, ROUNDS + 1):
            seen = before - self.left
            expected = seen * seen / max(1, last)  # as many times more as in this round
            if expected > self.left or any(one.outcome != "holds" for one in self.tried):
                return
            before, last = self.left, seen
            each = [((name, value + step),) for name, value in self.bounds.items()]
            yield list(dict.fromkeys([*each, tuple(pair for one in each for pair in one)]))

    def _check(self, larger: Larger, most: int) -> Result | None:
        """Check with larger constants, within so many states; the result if something is violated."""
        model = _raised(self.model, larger)
        asked = [prop.name for prop in self.first.properties if prop.kind != "sometimes" or not prop.holds]
        if model is None or _declared(model) is None or most <= 0 or not asked:
            return None
        budget = evolve(self.options.budget, max_states=most, whole_levels=True, timeout_s=self._seconds())
        try:
            found = run_check(model, self._options(asked, budget, larger))
        except (SpecError, CallError) as error:
            self.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            return None
        assert found.states is not None
        self.left -= found.states.distinct
        if any(prop.kind != "sometimes" for prop in found.violated):
            return found
        outcome: Outcome = "not finished" if found.stopped else "holds"
        reached = tuple(prop.name for prop in found.properties if prop.kind == "sometimes" and prop.holds)
        self.tried.append(WithLarger(larger, outcome, found.states.distinct, found.stopped or "", reached))
        return None

    def _options(self, asked: list[str], budget: Budget, larger: Larger) -> CheckOptions:
        return evolve(
            self.options,
            properties=asked,
            budget=budget,
            search="bfs",
            progress=self._telling(larger),
            workers=self._workers(),
            cut_loops=False,  # only the warnings of the first check are reported
        )

    def _workers(self) -> int | None:
        """As many threads as before, said aloud: after a search that was too large for CPython none begins with it."""
        if self.options.workers or self.first.engine != "native":
            return self.options.workers
        return processors()

    def _telling(self, larger: Larger) -> ProgressSink | None:
        """The display of progress, told what is being tried."""
        sink = self.options.progress
        if sink is None:
            return None
        about = f"it holds; now with {', '.join(f'{name}={value}' for name, value in larger)}"
        return lambda progress: sink(evolve(progress, about=about))

    def _seconds(self) -> float | None:
        """The time that is left of the whole check, if it has an end."""
        return None if self.until == inf else max(0.001, self.until - time.monotonic())

    def _over(self) -> bool:
        """Whether nothing more is to be tried."""
        pressed = self.options.stopped is not None and self.options.stopped()
        return pressed or self.left <= 0 or time.monotonic() >= self.until

    def _passed(self) -> Result:
        return evolve(self.first, larger_bounds=tuple(self.tried))

    def _violated(self, found: Result, larger: Larger) -> Result:
        """A violation with larger constants as the result of the whole check.

        Warnings are those of the first check, which asked for every property.
        """
        assert found.states is not None
        notes = [
            note
            for note in found.notes
            if note.severity == "note" and note.code is not NoteCode.SOMETIMES_SKIPPED
        ]
        return evolve(
            found,
            notes=(*notes, *self.first.warnings),
            warnings=self.first.warnings,
            larger_bounds=(*self.tried, WithLarger(larger, "violated", found.states.distinct)),
        )
