"""Warns about a temporal property that may hold only because a bound cuts off the behaviours that violate it.

The lasso search takes no step beyond a bound.  So when a claim holds and a bound was reached:

1. If the claim is settled on every path before the path leaves the bounds, nothing beyond them matters.
2. Otherwise the model is unrolled beyond its bounds, and a fair lasso that refutes the claim there gives a warning.  If
   there is none, it is unrolled again with a lookahead, for what changes only some way beyond the bounds.
3. If the model is too large to unroll, or is undefined beyond its bounds, nothing is known, which gives a warning too.

Nearly every cluster fills its network or uses up its requests, so step 3 would warn about all large ones.  If no other
bound was reached, only the surroundings of one lasso that is stuck at such a bound are unrolled.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property

from attrs import frozen

from checker.explore.bounds import BOUNDARY
from checker.explore.exploration import BoundReached
from checker.explore.system import State
from checker.lang.world import World
from checker.temporal.automaton import Automaton, Edge, automaton_of
from checker.temporal.claims import Claim
from checker.temporal.graph import Path, Source, StateGraph
from checker.temporal.normal_form import Bit
from checker.temporal.steps import Step, steps_from
from checker.temporal.unrolling import Unrolling

MAX_STATES = 5_000
"""Maximum number of states of a model that is unrolled as a whole."""

MAX_STEPS = 60_000
"""Maximum number of steps that CPython computes for it."""

MAX_LOCAL_STEPS = 1_500
"""Maximum number of steps around one lasso of a cluster."""

CLUSTER_BOUNDS = frozenset({"in_flight", "links[]", "crashes", "requests"})
"""The paths of the bounds that every `World` has."""


@frozen(eq=False, slots=False)
class CutLoops:
    """Examines the claims that hold on the complete graph of a search that reached `bounds`."""

    graph: StateGraph
    source: Source
    bounds: Sequence[BoundReached]
    fair: int
    """A bit for each mark that some claim assumes fairness of."""

    def warning(self, claim: Claim) -> str | None:
        """The warning for a claim, or None if the bounds hide no violation of it."""
        if not self.bounds:
            return None
        counter = automaton_of(claim.counter)
        if self._only_cluster_bounds():
            stuck = self.graph.find(counter, claim.constraints, beyond=True)
            return None if stuck is None else self._refuted(claim, self._unroll_around(stuck))
        unsettled = self.graph.find(_until_exit(counter, self.source.letters.beyond), (), beyond=True)
        if unsettled is None:
            return None
        if self._unrolled is not None:
            warning = self._refuted(claim, self._unrolled)
            if warning is not None:
                return warning
            if self._unrolled.is_complete:
                return self._refuted(claim, self._unrolled_further)
        return self._unknown(claim, unsettled)

    def _only_cluster_bounds(self) -> bool:
        is_cluster = issubclass(self.source.letters.declaration.state.cls, World)
        return is_cluster and all(bound.path in CLUSTER_BOUNDS for bound in self.bounds)

    @cached_property
    def _unrolled(self) -> Unrolling | None:
        return self._unroll(lookahead=False) if self.graph.states <= MAX_STATES else None

    @cached_property
    def _unrolled_further(self) -> Unrolling:
        return self._unroll(lookahead=True)

    def _unroll(self, *, lookahead: bool) -> Unrolling:
        states = map(self.graph.state, range(self.graph.states))
        return Unrolling(self.source, (), states, MAX_STEPS, self.fair, lookahead=lookahead)

    def _unroll_around(self, lasso: Path) -> Unrolling:
        states = [self.graph.state(number) for number in lasso.states]
        return Unrolling(self.source, states[: lasso.loop], states[lasso.loop :], MAX_LOCAL_STEPS, self.fair)

    def _refuted(self, claim: Claim, unrolled: Unrolling) -> str | None:
        lasso = unrolled.graph.find(automaton_of(claim.counter), claim.constraints)
        leaving = None if lasso is None else unrolled.exit_of(lasso)
        if leaving is None:
            return None
        return f"{self._describe(claim, *leaving)} Raise this bound, and see whether it still holds."

    def _unknown(self, claim: Claim, path: Path) -> str:
        letters = self.source.letters
        position = next(index for index, marks in enumerate(path.marks) if marks >> letters.beyond & 1)
        state = self.graph.state(path.states[position])
        step = next(step for step in steps_from(self.source.system, letters, state) if not step.inside)
        return (
            f"{self._describe(claim, position, state, step)} This could not be ruled out: the model is too large to "
            "follow beyond its bounds, or is not defined there. Check it with smaller constants too, or guard the action."
        )

    def _describe(self, claim: Claim, position: int, state: State, step: Step) -> str:
        system = self.source.system
        fault = system.fault(step.after, state)
        bound = BOUNDARY if fault is None else f"`{fault.path}: {fault.bound}`"
        return (
            f"`{claim.name}` may hold only because a bound ends the behaviours that would break it: after {position} "
            f"{'step' if position == 1 else 'steps'}, {system.describe(step.action, step.arguments)} leads beyond {bound}."
        )


def _until_exit(automaton: Automaton, beyond: int) -> Automaton:
    """An automaton for the behaviours that leave the bounds while `automaton` could still accept them."""
    sink = automaton.states

    def edges(edge: Edge) -> tuple[Edge, Edge]:
        of_state = frozenset(bit for bit in edge.bits if bit.kind != "taken")
        stays = Edge(edge.bits | {Bit("taken", beyond, False)}, edge.target, 0)
        return stays, Edge(of_state | {Bit("taken", beyond, True)}, sink, 0)

    rows = [tuple(dict.fromkeys(new for edge in row for new in edges(edge))) for row in automaton.edges]
    return Automaton((*rows, (Edge(frozenset(), sink, 1),)), 1)
