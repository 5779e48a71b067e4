"""Compares the steps of two versions with plain types or processes, by their effect on the shared state."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from checker.changes.counterparts import field_names_in
from checker.changes.one_sided_steps import list_changes
from checker.changes.written import state_type
from checker.checking.drawn_trace import trace_of
from checker.display.process_view import ProcessView
from checker.explore.budget import Budget, Meter, ProgressSink, label_progress
from checker.explore.exploration import Move
from checker.explore.reference.projection import Graph, TooLarge, shared_fields, unmatched_behaviour, view_of
from checker.frontend.declarations import Declaration
from checker.lang.errors import SpecError
from checker.result.difference import OneSided
from checker.result.trace import Trace

MAX_STATES = 3_000
"""Maximum number of states of each version to expand. Only the Python engine can compare them."""

TRACE_STATES = 500
"""The same for following one trace."""


def list_shared_changes(declaration: Declaration, behaviour: Sequence[Move]) -> list[str]:
    """Format what the last step of a behaviour changes in the shared state."""
    view = ProcessView(declaration)
    return list_changes(*(view.visible(move.state) for move in behaviour[-2:]))


def find_impossible_step(old: Declaration, trace: Trace, stopped: Callable[[], bool]) -> int | None:
    """Return the first step of a trace whose change to the shared fields the old version cannot make there."""
    fields = [name for name in shared_fields(old) if name in dict(trace.state_type.fields)]
    common = field_names_in(state_type(old)) & field_names_in(trace.state_type)
    view = view_of(fields, lambda names: [name for name in names if name in common] or names)
    graph, states, seen = Graph(old, TRACE_STATES, stopped), frozenset[Any]([None]), None
    with suppress(TooLarge):
        for number, step in enumerate(trace.steps):
            if seen != (seen := view(step.state)) and not (states := graph.follow(states, view, seen)):
                return number or None  # if even the first state differs, the types are too different to tell
    return None


class SharedSteps:
    """Finds histories of the shared state that only one version has. It ignores fields that only one has."""

    def __init__(
        self, old: Declaration, new: Declaration, stopped: Callable[[], bool], progress: ProgressSink | None
    ) -> None:
        self._stopped = stopped
        self._progress = progress
        self.old, self.new = Graph(old, MAX_STATES, self._poll), Graph(new, MAX_STATES, self._poll)
        self.limit(MAX_STATES)
        self.fields = [name for name in shared_fields(new) if name in shared_fields(old)]
        self.common = field_names_in(state_type(old)) & field_names_in(state_type(new))
        self._is_typed = old.tabulation is None and new.tabulation is None

    def limit(self, states: int) -> None:
        """Expand at most this many states of each version."""
        self.old.limit = self.new.limit = states
        self._meter = Meter(Budget(), label_progress(self._progress, f"comparing steps (budget {states:,})"))

    def _select(self, names: list[str]) -> list[str]:
        """Return the fields of a record that both versions have; all of them if no type mentions the record."""
        common = [name for name in names if name in self.common]
        return common if common or self._is_typed else names

    def _poll(self) -> bool:
        """Report progress, and return True if the comparison must stop."""
        if self._meter.due():
            states = self.old.expanded + self.new.expanded
            self._meter.look(states, states, 0, 0)
        return self._stopped()

    def compare(self) -> tuple[OneSided | None, OneSided | None, str | None]:
        """Return the first new-only step, the first old-only step, and a message if the comparison is incomplete."""
        if not self.fields:
            return None, None, "behaviours were not compared: the states have no field in common"
        view = view_of(self.fields, self._select)
        sides: list[OneSided | None] = [None, None]
        caveat = None
        for index, (own, other, title) in enumerate(
            [(self.new, self.old, "old"), (self.old, self.new, "new")]
        ):
            try:
                moves = unmatched_behaviour(own, other, view)
            except TooLarge:
                limit = "the run was stopped" if self._stopped() else f"the limit is {own.limit:,} states"
                caveat = f"not all behaviours were compared: {limit}"
                continue
            except SpecError as error:
                caveat = f"not all behaviours were compared: {error.problem.what}"
                continue
            if moves is None:
                continue
            why = [f"the {title} version cannot start in this state"]
            if len(moves) > 1:
                heading = (
                    f"after the same changes to the shared state, the {title} version cannot make this one:"
                )
                why = [heading, *list_shared_changes(own.declaration, moves)]
            sides[index] = OneSided(trace_of(own.declaration, moves, "behaviour"), tuple(why))
        return sides[0], sides[1], caveat
