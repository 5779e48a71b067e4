"""What the stages of the plan share: their attempts, their deadline, fair shares of a budget, and how they become a result."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from typing import Any

from attrs import Factory, define, evolve, field

from checker.engine.search.budget import label_progress
from checker.engine.search.options import CheckOptions, WidestInstance
from checker.lang.goals import Goal
from checker.lang.model import Model
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.larger import Larger, WithLarger
from checker.result.places import locate
from checker.result.result import Counts, Evidence, PropertyResult, Result, Verdict

on_passes: ContextVar[Callable[[WithLarger], None] | None] = ContextVar("on_passes", default=None)
"""Gets each instance as soon as it is known to pass."""

_OF_COVERAGE = (WarningCode.ACTION_NOT_TAKEN, WarningCode.NO_STEPS, WarningCode.VACUOUS_PROPERTY)


@define
class Allowance:
    """What is `left` of a budget. A stored state costs 1, and so does a row on an unbounded network."""

    left: int

    def divide(self, instances: Sequence[Larger]) -> Iterator[tuple[Larger, int]]:
        """Yield each instance with an equal share. What one does not spend goes to the later ones."""
        for index, larger in enumerate(instances):
            before = self.left
            yield larger, (share := before // (len(instances) - index))
            self.left = max(self.left, before - share)  # a search that overruns must not starve the others


@define
class Check:
    """What every stage knows: the model, the options, the `goals` that only the simulator checks, and when it `began`."""

    model: Model[Any]
    options: CheckOptions
    goals: Mapping[str, Goal]
    began: float
    widest: WidestInstance | None = field(default=None, kw_only=True)

    def announce(self, attempt: WithLarger) -> None:
        """Tell the listener in `on_passes` of a search that has finished."""
        if attempt.outcome == "holds" and (listener := on_passes.get()) is not None:
            listener(attempt)

    def options_for(
        self, names: Sequence[str], larger: Larger, max_states: int | None = None, label: str = ""
    ) -> CheckOptions:
        """Return the options of one attempt, which has the time that is left of the whole check."""
        seconds = self.seconds_left()
        budget = evolve(
            self.options.budget,
            max_states=max_states,
            whole_levels=max_states is not None,
            timeout_s=None if seconds is None else max(0.001, seconds),
        )
        label = label or f"recheck with {format_constants(larger) or 'more messages'}"
        return evolve(
            self.options,
            properties=names,
            budget=budget,
            search="bfs",
            progress=label_progress(self.options.progress, label),
            advice=False,
            witnesses=False,
            cut_loops=False,  # only the warnings of the first check are reported
            widest=self.widest
            if self.widest and all(name in self.widest.variables for name, _ in larger)
            else None,
        )

    def must_stop(self) -> bool:
        """True if the user interrupted the check, or its time is spent."""
        seconds, stopped = self.seconds_left(), self.options.stopped
        return (stopped is not None and stopped()) or (seconds is not None and seconds <= 0)

    def seconds_left(self) -> float | None:
        """Return what is left of the time limit, if there is one."""
        timeout = self.options.budget.timeout_s
        return None if timeout is None else timeout - (time.monotonic() - self.began)


@define
class Recheck(Check):
    """The outcomes of the stages that follow the `first` search."""

    first: Result
    sampled: list[PropertyResult] = Factory(list)
    tried: list[WithLarger] = Factory(list)
    notes: list[Diagnostic] = Factory(list)
    warnings: list[Diagnostic] = Factory(list)

    @property
    def counts(self) -> Counts:
        """The size of the first search."""
        assert self.first.states is not None
        return self.first.states

    @property
    def properties(self) -> list[PropertyResult]:
        """The properties to recheck. A `sometimes` that has its witness needs no other."""
        return [prop for prop in self.first.properties if prop.kind != "sometimes" or not prop.holds]

    @property
    def _caveats(self) -> Result:
        """The first result, without the warning that it has checked no property if a goal is one."""
        notes, warnings = (
            [each for each in texts if not (self.goals and each.code is WarningCode.NO_PROPERTIES)]
            for texts in (self.first.notes, self.first.warnings)
        )
        return evolve(self.first, notes=notes, warnings=warnings)

    def forget_own_network(self) -> None:
        """Drop the attempt on an unbounded network with the model's own constants, which something else replaces."""
        self.tried = [each for each in self.tried if each.constants or not each.unbounded]

    def report_pass(self) -> Result:
        """Return the first result with the attempts added."""
        if self.must_stop():
            is_interrupted = self.options.stopped is not None and self.options.stopped()
            text = f"the recheck was cut short: {'interrupted' if is_interrupted else 'time ran out'}."
            self.notes.append(Diagnostic(NoteCode.RECHECK_CUT_SHORT, text))
        added = locate(self.warnings, self.first.places)
        notes = (*self._caveats.notes, *dict.fromkeys(self.notes), *added)
        warnings = (*self._caveats.warnings, *added)
        attempts, goals = tuple(self.tried), tuple(self.sampled)
        result = evolve(self.first, notes=notes, warnings=warnings, larger_bounds=attempts, goals=goals)
        if self.options.properties is None or (len(goals) == len(self.goals) and all(goals)):
            return result
        unknown = Verdict(Evidence.UNKNOWN)  # a goal that was asked for must not pass unchecked
        asked = (
            PropertyResult(name, "temporal", goal.doc, unknown, "not checked")
            for name, goal in self.goals.items()
        )
        return evolve(result, verdict=unknown, properties=(*result.properties, *asked), goals=())

    def report_violation(self, result: Result, attempt: WithLarger) -> Result:
        """Turn a violation under larger constants into the result of the whole check.

        The warnings come from the first check, which covered every property. If that was cut short, what it has not
        reached means nothing.
        """
        is_cut = bool(self.first.stopped)
        warnings = [each for each in self._caveats.warnings if not (is_cut and each.code in _OF_COVERAGE)]
        notes = [
            note
            for note in result.notes
            if isinstance(note.code, NoteCode) and note.code is not NoteCode.SOMETIMES_SKIPPED
        ]
        return evolve(
            result,
            notes=(*notes, *warnings),
            warnings=warnings,
            larger_bounds=(*self.tried, attempt),
        )


def list_reached(result: Result) -> tuple[str, ...]:
    """Return the names of the `sometimes` properties that were reached."""
    return tuple(prop.name for prop in result.properties if prop.kind == "sometimes" and prop.holds)


def list_taken(result: Result) -> tuple[str, ...]:
    """Return the names of the actions that were taken."""
    return tuple(action.name for action in result.actions if action.taken)


def format_constants(larger: Larger) -> str:
    """Format constants for a sentence."""
    return ", ".join(f"{name}={value}" for name, value in larger)


def explain_error(larger: Larger, *options: str) -> str:
    """Return a note for an error that only a recheck meets, with the options that reproduce it."""
    arguments = " ".join([*options, *(f"-c {name}={str(value).lower()}" for name, value in larger)])
    return f"The first search passed. This happens in the recheck with {arguments}."
