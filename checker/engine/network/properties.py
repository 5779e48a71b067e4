"""Evaluates the properties of a cluster for the table engine, and reports what each evaluation has read."""

import copy
from collections.abc import Callable, Mapping, Sequence
from functools import cache, lru_cache
from typing import Any, Literal

import attrs
from attrs import frozen

from checker.engine.network.conditions import Unsupported
from checker.engine.network.conjuncts import Entangled, Forks, split_property
from checker.engine.network.tracking import FORBIDDEN
from checker.engine.network.transitions import ClusterTransitions
from checker.engine.search.system import Predicate
from checker.engine.tables.system import Scope, State
from checker.lang.errors import SpecError

ALWAYS_COMPARED, SAMPLE_MASK = 100, 63
"""A conjunct that holds is compared with the whole property at first, and then on a sample unless a guard may fail."""

_SCOPES = {
    "always": Scope.STATES | Scope.BEYOND,
    "lemma": Scope.STATES | Scope.BEYOND,
    "step": Scope.STATES | Scope.STEPS | Scope.BEYOND,
    "refinement": Scope.STATES | Scope.STEPS,
    "sometimes": Scope.STATES,
}


@frozen
class Goal:
    """A property. `predicate` decides it on frozen worlds, and `function` is the spec's own code or mapping."""

    kind: Literal["always", "lemma", "step", "refinement", "sometimes"]
    predicate: Predicate
    function: Callable[..., Any]

    @property
    def name(self) -> str:
        """The name of the property."""
        return self.predicate.name

    @property
    def scope(self) -> Scope:
        """Where it is checked."""
        return _SCOPES[self.kind]

    @property
    def is_about_steps(self) -> bool:
        """True if it takes two states."""
        return self.kind in ("step", "refinement")

    def is_met(self, before: Any, after: Any) -> bool:
        """True for a violation, or the witness of a `sometimes` property. Raises SpecError."""
        worlds = (before, after) if self.is_about_steps else (after,)
        return self.predicate.holds(*worlds) == (self.kind == "sometimes")


class ClusterProperties:
    """Implements `Properties`. Goal i has the index i + 1. `give_up` gets an index and the reason."""

    def __init__(
        self, transitions: ClusterTransitions, goals: Sequence[Goal], give_up: Callable[[int, str], None]
    ) -> None:
        self.goals = dict(enumerate(goals, start=1))
        self.scopes = [Scope.STATES, *(goal.scope for goal in goals)]
        self.evaluations = [0] * len(self.scopes)
        self._tracker = tracker = transitions.tracker
        self.read_local, self.read_shared = tracker.read_local, tracker.read_shared
        self._call = transitions.system.declaration.guard.call
        self._model, self._declaration = transitions.system.model, transitions.system.declaration
        self._needs_guards = cache(self._may_fail_a_guard)
        self._give_up = give_up
        self._join = lru_cache(1024)(transitions.join)
        self._track_mapping = lru_cache(1024)(self._list_mapping_reads)
        self._slots = {me: slot for slot, me in enumerate(tracker.identities)}
        self._conjuncts = {
            index: split_property(goal.function, goal.kind != "sometimes")
            for index, goal in self.goals.items()
            if goal.kind != "refinement"
        }

    def is_met(self, index: int, before: State, after: State) -> bool:
        """True if the whole property is violated, or reached, or raises an error."""
        try:
            return self.goals[index].is_met(self._join(before), self._join(after))
        except SpecError:
            return True

    def evaluate(
        self, index: int, before: State, after: State, forks: Mapping[int, int]
    ) -> tuple[bool, Sequence[int]]:
        """See `Properties`."""
        self.evaluations[index] += 1
        reads: list[int] = []
        try:
            if index in self._conjuncts:
                holds = self._evaluate_conjunct(index, before, after, Forks(forks, self._slots, reads), reads)
            else:
                reads += *self._track_mapping(index, before, 0), *self._track_mapping(index, after, 1)
                holds = not self.is_met(index, before, after)
            if FORBIDDEN in reads:
                raise Unsupported("it reads the network")
        except Unsupported as reason:
            self._give_up(index, str(reason))
            return True, ()
        return holds, [*dict.fromkeys(reads)]

    def _evaluate_conjunct(
        self, index: int, before: State, after: State, forks: Forks, reads: list[int]
    ) -> bool:
        goal, count = self.goals[index], self.evaluations[index]
        sides = ((0, before), (1, after)) if goal.is_about_steps else ((1, after),)
        worlds = [self._tracker.build_world(state, side, reads, goal.function) for side, state in sides]
        try:
            try:
                value = self._call(self._conjuncts[index], forks, self._model, *worlds)
            except Entangled:
                value = self._call(goal.function, self._model, *worlds)
            holds = bool(value) != (goal.kind == "sometimes")
        except Exception:
            value = holds = False
        # Only the whole property checks its result's type, that plain values are not changed, and that their order
        # is not used.
        is_sampled = count <= ALWAYS_COMPARED or not count & SAMPLE_MASK
        if holds and type(value) is bool and not is_sampled and not self._needs_guards(index):
            return True
        is_met = self.is_met(index, before, after)
        if not holds and not is_met:
            raise Unsupported("the fields that it reads cannot be tracked")
        if holds and is_met:
            reads += [read for side, _ in sides for read in self._tracker.list_all_reads(side)]
        return not is_met

    def _may_fail_a_guard(self, index: int) -> bool:
        """False for frozen values, and if the compiler shows that no guard can fail in a state where all conjuncts hold."""
        goal, adapter = self.goals[index], self._declaration.adapter
        if adapter is None or not adapter.plain:
            return False
        return not adapter.memo.is_pure(goal.function, is_needed=False, if_true=goal.kind != "sometimes")

    def _list_mapping_reads(self, index: int, state: State, side: int) -> Sequence[int]:
        function, reads = self.goals[index].function, list[int]()
        try:
            _touch(self._call(function, self._model, self._tracker.build_world(state, side, reads, function)))
        except Exception:
            if not self.is_met(index, state, state):
                raise Unsupported("the fields that it reads cannot be tracked") from None
        return reads


def _touch(value: Any) -> None:
    """Read every field of each proxy that a value contains."""
    try:
        if attrs.has(type(value)):
            hash(value)
        else:
            copy.deepcopy(value)
    except TypeError:
        copy.deepcopy(value)
