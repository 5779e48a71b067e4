"""Selects the validator for a log: `format` in the first line names the kind of the log.

A kind is a module with a function `judge(asked) -> Validation`.  It is imported when a log of its kind is
there, and knows no other.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve, frozen

from checker.checking.judge import trace_of
from checker.explore.budget import Meter
from checker.explore.reference.system import ReferenceSystem
from checker.explore.reference.watchdog import Watchdog
from checker.explore.system import OutOfBudget
from checker.lang.declarations import Declaration, declare
from checker.lang.errors import CallError, suggestion
from checker.lang.model import Model, identify
from checker.result.why.refused import available_instead
from checker.traces.events import Event, beginnings, events_of, in_time, model_of
from checker.traces.outcome import Validation
from checker.traces.partial_values import Known
from checker.traces.pieces import Line, Log
from checker.traces.promises import Promises
from checker.traces.refusal import missing_steps, no_beginning, refusal, what_matters
from checker.traces.search import Allows, Search, Way, anything, described
from checker.traces.unknown_names import left_out, telling

FORMAT = "quorate-log"
"""The kind of logs that do not say of which they are: lines about steps of a model."""

SKIP = 2
"""So many steps may be missing before each line, if nothing else is said and a line names no action."""

MISSING = 2
"""So many steps are tried, where none may be missing, to say which would have explained a line."""


@frozen
class ValidationRequest:
    """What is to be validated: logs against a model, with constants as on the command line, NAME=VALUE.

    `skip` is how many steps may be missing from the logs before each line; None leaves that to the kind.
    """

    cls: type[Model[Any]]
    logs: tuple[Log, ...]
    constants: tuple[str, ...]
    skip: int | None
    meter: Meter


def validate(asked: ValidationRequest) -> Validation:
    """Whether the model explains the logs; CallError for a log that cannot be understood."""
    for log in asked.logs:
        _check_format(log)
    return Watchdog(asked.meter.budget.timeout_s, asked.meter.stopped).run(lambda: _validate(asked))


def _check_format(log: Log) -> None:
    """Raise CallError if the first line declares an unknown format."""
    first = next(iter(telling(log)), None)
    if first is not None and (name := first.data.get("format", FORMAT)) != FORMAT:
        raise CallError(
            "log/unknown-format",
            f"the format of the log is {name!r}, which is not known",
            why="The first line may declare the format of the log.",
            instead=suggestion(str(name), [FORMAT]),
            at=first.piece["format"].at,
        )


def _validate(asked: ValidationRequest) -> Validation:
    """Whether some behaviour of the model explains the logs."""
    declaration = declare(model_of(asked.cls, asked.logs, asked.constants))
    system = ReferenceSystem(declaration, poll=asked.meter.poll)
    begun = beginnings(declaration, asked.logs)
    events = events_of(declaration, asked.logs, asked.meter.poll)
    named = all(not event.observes for log in events for event in log)
    skip = asked.skip if asked.skip is not None else 0 if named else SKIP
    return _Case(asked, declaration, system, begun, events, skip, in_time(events)).validation()


@frozen(eq=False)
class _Case:
    """Logs that are understood, and the model that may explain them."""

    asked: ValidationRequest
    declaration: Declaration
    system: ReferenceSystem
    beginnings: Sequence[tuple[Line, Known]]
    events: Sequence[Sequence[Event]]
    skip: int
    timed: bool

    def validation(self) -> Validation:
        """Search, and search again where the behaviour that was found violates a property."""
        search = self._search()
        way = search.run()
        if way is None:
            with self.asked.meter.patient():
                return self._stuck(search)
        promises = Promises(self.declaration, self.system)
        broken = promises.broken(way)
        if broken is None:
            return self._report(way)
        other = self._search(allows=promises.kept)
        better = other.run()
        if better is not None:
            return self._report(better)
        sure = not (other.stopped or other.bounds)
        return evolve(self._report(way), verdict="violated", broken=evolve(broken, sure=sure))

    def _search(self, *, skip: int | None = None, allows: Allows = anything) -> Search:
        return Search(
            self.system,
            [known for _, known in self.beginnings],
            self.events,
            skip=self.skip if skip is None else skip,
            timed=self.timed,
            meter=self.asked.meter,
            allows=allows,
        )

    # -- reports --

    def _report(self, way: Way) -> Validation:
        """The fields of the report that every behaviour has."""
        moves = [taken.move for taken in way if taken.move is not None]
        alone = [taken.event is None for taken in way if taken.move is not None]
        return Validation(
            spec=identify(type(self.declaration.model)),
            constants=tuple((constant.name, constant.value) for constant in self.declaration.constants),
            verdict="explained",
            lines=sum(map(len, self.events)),
            explained=sum(taken.event is not None for taken in way),
            skip=self.skip,
            trace=trace_of(self.declaration, moves, "behaviour") if moves else None,
            unlogged=tuple(
                (number, described(self.system, move))
                for number, move in enumerate(moves)
                if number and alone[number]
            ),
            notes=self._notes(),
        )

    def _stuck(self, search: Search) -> Validation:
        """How far the logs are explained, and why no further."""
        found = evolve(
            self._report(search.way_to(search.furthest[0]) if search.furthest else ()),
            verdict="unknown" if search.stopped or search.bounds else "not explained",
            bounds=tuple(search.bounds.items()),
            stopped=search.stopped,
        )
        if search.stopped:
            return found  # the next line may well be explained; nobody has looked
        if not search.furthest:
            return evolve(found, refusals=no_beginning(self.system, self.beginnings))
        try:
            return self._refused(search, found)
        except OutOfBudget as spent:
            return evolve(found, notes=(*found.notes, f"why it is not explained is left out: {spent.reason}"))

    def _refused(self, search: Search, found: Validation) -> Validation:
        """What keeps the next lines from being explained."""
        node = search.furthest[0]
        heads = [event for _, event in search.next_lines(node)]
        refusals = [refusal(self.system, event, node.state) for event in heads]
        if self.skip < MISSING:
            refusals = missing_steps(self._search(skip=MISSING), node, refusals)
        return evolve(
            found,
            refusals=tuple(refusals),
            state=what_matters(self.declaration, node.state, refusals),
            available=available_instead(self.system, node.state),
            others=len({other.state for other in search.furthest}) - 1,
        )

    def _notes(self) -> tuple[str, ...]:
        """What was left out, and that times are there and order nothing."""
        return (*left_out(self.asked.logs), *self._times())

    def _times(self) -> Iterator[str]:
        events = [event for log in self.events for event in log]
        without = next((event for event in events if event.time is None), None)
        if len(self.events) < 2 or without is None or not any("time" in event.line.data for event in events):
            return
        lacks = "has text there" if "time" in without.line.data else "has none"
        yield f"`time` orders nothing here, since {without.line} {lacks}"
