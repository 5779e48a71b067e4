"""Compares the steps of two versions by their effect on the shared state.

This explains a verdict and decides none, so a small budget is enough.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from checker.checking.drawn_trace import trace_of
from checker.engine.reference.projection import (
    Graph,
    TooLarge,
    View,
    shared_fields,
    unmatched_behaviour,
    view_of,
)
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.budget import Budget, Meter, ProgressSink, label_progress
from checker.engine.why.explain import explain_disabled
from checker.frontend.counterparts import field_names_in, pair_classes, translate
from checker.frontend.declared import Declaration
from checker.frontend.display.changes import changes, describe_changes
from checker.frontend.display.show import show
from checker.lang.errors import SpecError
from checker.lang.node_class import BaseNode
from checker.lang.plain import python_class
from checker.result.difference import OneSided
from checker.result.trace import Step, Trace
from checker.tools.diff.written import is_plain, state_type

MAX_STATES = 3_000
"""Maximum number of states of each version to expand. Only the Python engine can compare them."""

DETAIL_STATES = 500
"""The same if the search could not finish anyway, or a property is lost or gained."""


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
        self._is_frozen = not (is_plain(old) or is_plain(new)) and len(self.fields) == len(old.state.fields)

    def limit(self, states: int) -> None:
        """Expand at most this many states of each version."""
        self.old.limit = self.new.limit = states
        self._meter = Meter(Budget(), label_progress(self._progress, f"comparing steps (budget {states:,})"))

    def _create_view(self) -> View:
        """A subclass of a node class counts as its base, or even the initial states would differ."""
        pairs = pair_classes(self.old.declaration.state, self.new.declaration.state).items()
        names = {new.__name__: old.__name__ for new, old in pairs if issubclass(python_class(new), BaseNode)}
        return view_of(self.fields, self._select, lambda name: names.get(name, name))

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
        view = self._create_view()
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
            if moves is not None:
                trace = trace_of(own.declaration, moves, "behaviour")
                sides[index] = self._explain(trace, other.declaration, f"the {title} version")
        return sides[0], sides[1], caveat

    def list_restricted(self, origins: Mapping[str, str]) -> list[str]:
        """Return the actions that are disabled in a shared state in which their `origins` in the old version are not.

        Only as many states are considered as `compare` expands.
        """
        view, enabled = self._create_view(), []
        for graph in (self.old, self.new):
            names, calls = graph.system.action_names, defaultdict[Any, set[tuple[str, str]]](set)
            with suppress(TooLarge, SpecError):
                for state in graph.states():
                    moves = [move for move in graph.moves(state) if move.state != state]
                    calls[view(state)] |= {(names[move.action or 0], show(move.arguments)) for move in moves}
            enabled.append(calls)
        before, after = enabled
        renamed = {origin: name for name, origin in origins.items()}
        lost = {
            renamed[origin]
            for state in after.keys() & before.keys()
            for origin, arguments in before[state]
            if origin in renamed and (renamed[origin], arguments) not in after[state]
        }
        return [name for name in origins if name in lost]

    def follow(self, trace: Trace) -> OneSided | None:
        """Cut a trace of the new version after the first change that the old version cannot make there."""
        view, states, seen = self._create_view(), frozenset[Any]([None]), None
        self.old.limit += DETAIL_STATES
        with suppress(TooLarge, SpecError):
            for number, step in enumerate(trace.steps):
                if seen != (seen := view(step.state)) and not (states := self.old.follow(states, view, seen)):
                    start = Trace("behaviour", trace.steps[: number + 1], trace.state_type, trace.lanes)
                    return self._explain(start, self.old.declaration, "the old version")
        return None

    def _explain(self, trace: Trace, other: Declaration, title: str) -> OneSided:
        if len(trace.steps) == 1:
            return OneSided(trace, (f"{title} cannot start in this state",))
        before, step = trace.steps[-2:]
        why = [f"after the same changes to the shared state, {title} cannot make this one:"]
        why += _list_changes(before.visible, step.visible)
        with suppress(Exception):  # the other version may have no such state, or fail in it
            if self._is_frozen:
                values = before.state, tuple(value for _, value in step.arguments)
                why += _same_action(
                    other, title, step, *translate(values, pair_classes(other.state, trace.state_type))
                )
        return OneSided(trace, tuple(why))


def _same_action(
    other: Declaration, title: str, step: Step, before: Any, arguments: tuple[Any, ...]
) -> list[str]:
    names = [action.name for action in other.actions]
    if step.action not in names:
        return [f"{title} has no action {step.action}, and none with this effect"]
    index, system = names.index(step.action), ReferenceSystem(other)
    action = other.actions[index]
    if arguments not in system.available(index, before):
        return [f"in {title}, {action.name} cannot be called with these arguments here"]
    after = system.apply(index, before, arguments)
    if after is None:
        guard, *details = explain_disabled(other, action, before, arguments)
        return [f"in {title}, {action.name} is {guard}", *(f"  {line}" for line in details)]
    if after == before:
        return [f"in {title}, {action.name} changes nothing here"]
    return [f"in {title}, {action.name} does this instead:", *_list_changes(before, after)]


def _list_changes(before: Any, after: Any) -> list[str]:
    return [f"  {line}" for line in describe_changes(changes(before, after))]
