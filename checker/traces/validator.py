"""Validates logs whose lines describe steps of a model: is there a behaviour that explains all of them?

`checker.traces.search` finds such a behaviour. This module also looks for one that satisfies the safety
properties, and builds the result.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve, frozen

from checker.checking.verdicts import trace_of
from checker.explore.budget import Meter
from checker.explore.reference.system import ReferenceSystem
from checker.explore.reference.watchdog import Watchdog
from checker.explore.system import OutOfBudget
from checker.frontend.declarations import Declaration, declare
from checker.lang.errors import CallError, suggestion
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import Model, identify
from checker.result.why.named_steps import describe_enabled_steps
from checker.traces.events import (
    Event,
    instantiate_from_logs,
    is_timestamped,
    parse_events,
    parse_initial_states,
)
from checker.traces.log_values import Line, Log
from checker.traces.outcome import Validation
from checker.traces.partial_values import PartialValue
from checker.traces.refusal import (
    add_missing_steps,
    explain_line,
    explain_no_initial_state,
    select_relevant_fields,
)
from checker.traces.safety import SafetyChecker
from checker.traces.search import (
    Search,
    SearchPath,
    StepFilter,
    allow_all,
    describe_move,
    find_implicit_actions,
)
from checker.traces.unknown_keys import describe_ignored, select_spec_lines

FORMAT = "quorate-log"
"""The only value that `format` may have in a log's header."""

DEFAULT_SKIP = 2
"""Default number of unlogged steps allowed before each line, if some line names no action."""

DIAGNOSTIC_SKIP = 2
"""Number of unlogged steps to try after validation fails, so that the report can suggest missing steps."""


@frozen
class ValidationRequest:
    """The logs to validate, the model class, and constants given as NAME=VALUE.

    `skip` is the number of unlogged steps allowed before each line; None selects the default.
    """

    cls: type[Model[Any]]
    logs: tuple[Log, ...]
    constants: tuple[str, ...]
    skip: int | None
    meter: Meter


def validate(request: ValidationRequest) -> Validation:
    """Check whether the model explains the logs; raise CallError for a malformed log."""
    for log in request.logs:
        _check_format(log)
    return Watchdog(request.meter.budget.timeout_s, request.meter.stopped).run(lambda: _validate(request))


def _check_format(log: Log) -> None:
    """Raise CallError if the first line declares an unknown format."""
    first = next(iter(select_spec_lines(log)), None)
    if first is not None and (name := first.data.get("format", FORMAT)) != FORMAT:
        raise CallError(
            "log/unknown-format",
            f"the format of the log is {name!r}, which is not known",
            why="The first line may declare the format of the log.",
            instead=suggestion(str(name), [FORMAT]),
            at=first.root["format"].at,
        )


@restart_if_outgrown
def _validate(request: ValidationRequest) -> Validation:
    declaration = declare(instantiate_from_logs(request.cls, request.logs, request.constants))
    system = ReferenceSystem(declaration, poll=request.meter.poll)
    initial = parse_initial_states(declaration, request.logs)
    events = parse_events(declaration, request.logs, request.meter.poll)
    names_actions = all(not event.is_observation for log in events for event in log)
    skip = request.skip if request.skip is not None else 0 if names_actions else DEFAULT_SKIP
    return _Validator(
        request, declaration, system, initial, events, skip, is_timestamped(events)
    ).validation()


@frozen(eq=False)
class _Validator:
    """The validation of parsed logs against one model."""

    request: ValidationRequest
    declaration: Declaration
    system: ReferenceSystem
    beginnings: Sequence[tuple[Line, PartialValue]]
    events: Sequence[Sequence[Event]]
    skip: int
    timed: bool

    def validation(self) -> Validation:
        """Search for a matching behaviour. If it violates a property, search again for one that does not."""
        search = self._search()
        path = search.run()
        if path is None:
            with self.request.meter.grace_period():
                return self._report_failure(search)
        checker = SafetyChecker(self.declaration, self.system)
        violation = checker.find_violation(path)
        if violation is None:
            return self._report(path)
        other = self._search(allows=checker.allows)
        better = other.run()
        if better is not None:
            return self._report(better)
        sure = not (other.stopped or other.bounds)
        return evolve(self._report(path), verdict="violated", broken=evolve(violation, sure=sure))

    def _search(self, *, skip: int | None = None, allows: StepFilter = allow_all) -> Search:
        return Search(
            self.system,
            [known for _, known in self.beginnings],
            self.events,
            skip=self.skip if skip is None else skip,
            timed=self.timed,
            meter=self.request.meter,
            allows=allows,
        )

    # -- reports --

    def _report(self, path: SearchPath) -> Validation:
        """Build a passing result for a path. Callers override the verdict as needed."""
        moves = [taken.move for taken in path if taken.move is not None]
        is_unlogged = [taken.event is None for taken in path if taken.move is not None]
        implicit = find_implicit_actions(self.system)
        return Validation(
            spec=identify(type(self.declaration.model)),
            constants=tuple((constant.name, constant.value) for constant in self.declaration.constants),
            verdict="explained",
            lines=sum(map(len, self.events)),
            explained=sum(taken.event is not None for taken in path),
            skip=self.skip,
            trace=trace_of(self.declaration, moves, "behaviour") if moves else None,
            unlogged=tuple(
                (number, describe_move(self.system, move))
                for number, move in enumerate(moves)
                if number and is_unlogged[number] and move.action not in implicit
            ),
            notes=self._notes(),
        )

    def _report_failure(self, search: Search) -> Validation:
        """Build the result for logs that are only partly explained."""
        result = evolve(
            self._report(search.path_to(search.furthest[0]) if search.furthest else ()),
            verdict="unknown" if search.stopped or search.bounds else "not explained",
            bounds=tuple(search.bounds.items()),
            stopped=search.stopped,
        )
        if search.stopped:
            return result  # the search ended early, so the next line may still be explainable
        if not search.furthest:
            return evolve(result, refusals=explain_no_initial_state(self.system, self.beginnings))
        try:
            return self._add_refusals(search, result)
        except OutOfBudget as error:
            return evolve(
                result, notes=(*result.notes, f"the reason for the mismatch was not computed: {error.reason}")
            )

    def _add_refusals(self, search: Search, result: Validation) -> Validation:
        """Add to a result the reasons why the next line of each log is not explained."""
        node = search.furthest[0]
        heads = [event for _, event in search.next_lines(node)]
        refusals = [explain_line(self.system, event, node.state) for event in heads]
        if self.skip < DIAGNOSTIC_SKIP:
            refusals = add_missing_steps(self._search(skip=DIAGNOSTIC_SKIP), node, refusals)
        return evolve(
            result,
            refusals=tuple(refusals),
            state=select_relevant_fields(self.system, node.state, refusals),
            available=describe_enabled_steps(self.system, node.state),
            others=len({other.state for other in search.furthest}) - 1,
        )

    def _notes(self) -> tuple[str, ...]:
        """Return notes on ignored input, and on timestamps that could not be used."""
        return (*describe_ignored(self.request.logs), *self._times())

    def _times(self) -> Iterator[str]:
        events = [event for log in self.events for event in log]
        untimed = next((event for event in events if event.time is None), None)
        if len(self.events) < 2 or untimed is None or not any("time" in event.line.data for event in events):
            return
        lacks = "has a non-numeric `time`" if "time" in untimed.line.data else "has no `time`"
        yield f"`time` is not used to order the lines, since {untimed.line} {lacks}"
