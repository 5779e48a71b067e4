"""Rechecks a passing model with larger bounds.

A bound that is too small hides bugs, and a search cannot detect that. So each bound is raised by one, then
all of them together, then by two, and so on, until a fixed multiple of the first search's states is spent.
The budget counts states and not seconds, so the outcome is the same on every machine. Constants from the
library's manifest are tried first.

A bound is an integer constant that appears in the model's types and that no function writes into a state. The
size of a sort is not a bound, and neither is an assumption: one more node or a first crash would be a
different model.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator
from contextlib import suppress
from math import inf
from typing import Any, cast

import attrs
from attrs import define, evolve

from checker.checking.engines import skipping_trial
from checker.checking.one_check import run_check
from checker.diagnostics import NoteCode
from checker.explore.budget import Budget, ProgressSink
from checker.explore.options import CheckOptions
from checker.frontend.bounding import written_constants
from checker.frontend.declarations import Declaration, declare, written_types
from checker.frontend.relaxed import relaxed_constants
from checker.lang.bounds import SizeOf
from checker.lang.errors import CallError, SpecError
from checker.lang.hints import field_hints
from checker.lang.model import Model, constants_of, identify
from checker.library.manifest import instances
from checker.result.larger import Outcome, WithLarger
from checker.result.result import Evidence, PropertyResult, Result

MULTIPLE = 4
"""The state budget of all searches with larger bounds, as a multiple of the original search's state count."""

MIN_STATES = 100_000
"""Minimum state budget of the searches with larger bounds."""

ROUNDS = 4
"""Maximum number of rounds. Each round raises the bounds by one."""

Larger = tuple[tuple[str, int], ...]
"""The raised constants, as (name, value) pairs."""


def with_larger_bounds(
    model: Model[Any], first: Result, options: CheckOptions, free: bool | Collection[str]
) -> Result:
    """Recheck a passing model with larger bounds.

    Returns the first result with a violation. If there is none, returns the original result, `first`, with a
    list of the attempts. `free` names the constants that may be raised; True means all that have their
    default values. Constants that the model rejects are reported in the result and do not raise.
    """
    if first.states is None or first.stopped or not all(map(_passes, first.properties)):
        return first
    bounds = bounds_among(model, _free(model, free))
    if not bounds:
        return first
    return _LargerBoundsSearch(model, first, options, bounds).result()


def _passes(prop: PropertyResult) -> bool:
    """True if a property counts as passed. An undecided `sometimes` does too, since larger bounds may reach it."""
    return prop.holds or (prop.kind == "sometimes" and prop.verdict.evidence is Evidence.UNKNOWN)


# -- which constants are bounds -------------------------------------------------------------------


def _free(model: Model[Any], free: bool | Collection[str]) -> list[str]:
    """Return the names of the constants that may be raised, in order of definition."""
    fields = attrs.fields(cast(Any, type(model)))
    if free is True:
        return [field.name for field in fields if getattr(model, field.name) == field.default]
    return [field.name for field in fields if free and field.name in free]


def bounds_among(model: Model[Any], free: Collection[str]) -> dict[str, int]:
    """Return the name and value of each constant in `free` that is a bound.

    A bound only limits the search and does not affect the protocol.
    """
    cls = type(model)
    marks = relaxed_constants(cls)
    types, written = written_types(model), written_constants(cls)
    bounds = {}
    for name in free:
        value = getattr(model, name)
        if type(value) is not int or _is_size(cls, name) or name in (*marks, *written):
            continue
        larger = _raised(model, ((name, value + 1),))
        with suppress(CallError):  # the constant is outside its type
            if larger is not None and written_types(larger) != types:
                bounds[name] = value
    return bounds


def _is_size(cls: type[Model[Any]], name: str) -> bool:
    """True if a constant is the size of a sort."""
    return any(isinstance(mark, SizeOf) for mark in getattr(field_hints(cls)[name], "__metadata__", ()))


def larger_models(model: Model[Any], free: bool | Collection[str]) -> Iterator[Model[Any]]:
    """Yield a copy of the model for each set of larger constants that is tried first."""
    for larger in _first_round(model, bounds_among(model, _free(model, free))):
        raised = _raised(model, larger)
        if raised is not None and _declared(raised) is not None:
            yield raised


def _first_round(model: Model[Any], bounds: dict[str, int]) -> list[Larger]:
    """Return the constants to try first: those from the manifest, each bound raised by one, and all raised together."""
    if not bounds:
        return []
    each = [((name, value + 1),) for name, value in bounds.items()]
    together = tuple((name, value + 1) for name, value in bounds.items())
    return list(dict.fromkeys([*_manifest_constants(model, bounds), *each, together]))


def _raised(model: Model[Any], larger: Larger) -> Model[Any] | None:
    """Return the model with larger constants, or None if its class rejects them."""
    try:
        return cast("Model[Any]", evolve(cast(Any, model), **dict(larger)))
    except Exception:
        return None  # the class validates its own constants


def _declared(model: Model[Any] | None) -> Declaration | None:
    """Return the declaration of a model, or None if a constant is outside its type."""
    try:
        return None if model is None else declare(model)
    except CallError:
        return None


def _manifest_constants(model: Model[Any], bounds: dict[str, int]) -> Iterator[Larger]:
    """Yield larger bounds for this model, taken from the instances in specs/models.toml.

    Instances of its base classes count too. An instance that changes anything else is skipped.
    """
    values = constants_of(model)
    ids = {identify(cls) for cls in type(model).__mro__ if issubclass(cls, Model)}
    for instance in instances():
        if instance.spec in ids and instance.constants.keys() <= values.keys():
            changed = {name: value for name, value in instance.constants.items() if value != values[name]}
            if changed and all(name in bounds and value > bounds[name] for name, value in changed.items()):
                yield tuple(changed.items())


# -- the further checks ---------------------------------------------------------------------------


@define
class _LargerBoundsSearch:
    """Runs the checks with larger bounds after a pass."""

    model: Model[Any]
    first: Result
    options: CheckOptions
    bounds: dict[str, int]
    tried: list[WithLarger] = attrs.Factory(list)
    left: int = 0
    until: float = inf

    def result(self) -> Result:
        """Return the first result with a violation, or else the original result with the attempts added."""
        assert self.first.states is not None
        self.left = max(MULTIPLE * self.first.states.distinct, MIN_STATES)
        timeout = self.options.budget.timeout_s
        if timeout is not None:
            self.until = time.monotonic() + max(0.0, timeout - self.first.seconds)
        for candidates in self._rounds():
            for index, larger in enumerate(candidates):
                violation = self._check(larger, self.left // (len(candidates) - index))
                if violation is not None:
                    return self._violated(violation, larger)
                if self._is_exhausted():
                    return self._passed()
        return self._passed()

    def _rounds(self) -> Iterator[list[Larger]]:
        """Yield the constants to try in each round, while the budget is likely to suffice."""
        assert self.first.states is not None
        before, last = self.left, self.first.states.distinct
        yield _first_round(self.model, self.bounds)
        for step in range(2, ROUNDS + 1):
            seen = before - self.left
            expected = seen * seen / max(1, last)  # assume the same growth as in the last round
            if expected > self.left or any(one.outcome != "holds" for one in self.tried):
                return
            before, last = self.left, seen
            each = [((name, value + step),) for name, value in self.bounds.items()]
            yield list(dict.fromkeys([*each, tuple(pair for one in each for pair in one)]))

    def _check(self, larger: Larger, max_states: int) -> Result | None:
        """Check with larger constants, up to a number of states. Return the result only if it has a violation."""
        model = _raised(self.model, larger)
        names = [prop.name for prop in self.first.properties if prop.kind != "sometimes" or not prop.holds]
        if model is None or _declared(model) is None or max_states <= 0 or not names:
            return None
        budget = evolve(
            self.options.budget, max_states=max_states, whole_levels=True, timeout_s=self._seconds()
        )
        try:
            with skipping_trial(self.first.engine == "native"):
                result = run_check(model, self._options(names, budget, larger))
        except (SpecError, CallError) as error:
            self.tried.append(WithLarger(larger, "refused", said=error.problem.what))
            return None
        assert result.states is not None
        self.left -= result.states.distinct
        if any(prop.kind != "sometimes" for prop in result.violated):
            return result
        outcome: Outcome = "not finished" if result.stopped else "holds"
        reached = tuple(prop.name for prop in result.properties if prop.kind == "sometimes" and prop.holds)
        self.tried.append(WithLarger(larger, outcome, result.states.distinct, result.stopped or "", reached))
        return None

    def _options(self, names: list[str], budget: Budget, larger: Larger) -> CheckOptions:
        return evolve(
            self.options,
            properties=names,
            budget=budget,
            search="bfs",
            progress=self._progress_sink(larger),
            cut_loops=False,  # only the warnings of the first check are reported
        )

    def _progress_sink(self, larger: Larger) -> ProgressSink | None:
        """Return a progress callback that also shows the constants being tried."""
        sink = self.options.progress
        if sink is None:
            return None
        about = f"passed; now checking {', '.join(f'{name}={value}' for name, value in larger)}"
        return lambda progress: sink(evolve(progress, about=about))

    def _seconds(self) -> float | None:
        """Return the time left for the whole check, or None if there is no timeout."""
        return None if self.until == inf else max(0.001, self.until - time.monotonic())

    def _is_exhausted(self) -> bool:
        """True if the user interrupted the check, or its budget of states or time is spent."""
        pressed = self.options.stopped is not None and self.options.stopped()
        return pressed or self.left <= 0 or time.monotonic() >= self.until

    def _passed(self) -> Result:
        return evolve(self.first, larger_bounds=tuple(self.tried))

    def _violated(self, result: Result, larger: Larger) -> Result:
        """Turn a violation under larger constants into the result of the whole check.

        The warnings come from the first check, which covered every property.
        """
        assert result.states is not None
        notes = [
            note
            for note in result.notes
            if isinstance(note.code, NoteCode) and note.code is not NoteCode.SOMETIMES_SKIPPED
        ]
        return evolve(
            result,
            notes=(*notes, *self.first.warnings),
            warnings=self.first.warnings,
            larger_bounds=(*self.tried, WithLarger(larger, "violated", result.states.distinct)),
        )
