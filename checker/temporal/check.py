"""Temporal properties checked on the graph of an exploration: the way into this package for engines.

`Liveness` is made before a search, for it says which letters the graph must have and which sorts symmetry
has to leave alone.  `look_for_lassos` is the step after the search.  A claim holds where no fair lasso of the
graph refutes it; `checker.checking.judge` weighs that against bounds and budgets.  A refutation is believed
only when the lasso was rebuilt by the spec's own functions, is fair, and makes the claim false by the
definition.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import AbstractContextManager

from attrs import evolve, field, frozen

from checker.diagnostics import Diagnostic
from checker.explore.exploration import BoundReached, Exploration, Finding
from checker.explore.system import OutOfBudget
from checker.lang.declarations import Declaration, Temporal
from checker.lang.errors import InternalError, counted
from checker.lang.values import Sort
from checker.temporal.alphabet import Letters
from checker.temporal.asymmetric_sorts import sorts_told_apart
from checker.temporal.automaton import ANYTHING, automaton_of
from checker.temporal.claims import Claim, claims_of, model_fairness
from checker.temporal.cut_loops import CutLoops
from checker.temporal.evaluate import Evaluation
from checker.temporal.explain import why_fair, why_false
from checker.temporal.first_state import first_state_warning
from checker.temporal.graph import Constraint, Source, StateGraph
from checker.temporal.hints import Candidate, candidates, hints
from checker.temporal.lasso import Lasso, real_lasso
from checker.temporal.vacuity import Untested, no_cause, no_premise, vacuity_warnings, what_tests

LEAST_HINT_S = 2.0
"""Hints are looked for at least so long, and no longer than a few times what the refutation took."""


@frozen(eq=False)
class Liveness:
    """The temporal claims of one run, and the letters that they need."""

    letters: Letters
    claims: tuple[Claim, ...]
    apart: dict[type[Sort], str]
    """Sorts whose members some claim tells apart, with the words that do."""
    offered: tuple[Candidate, ...] = field(factory=tuple)
    cut_loops: bool = True
    """Whether to warn about claims that may hold only because of a bound."""


def liveness_of(
    declaration: Declaration, properties: Sequence[Temporal], *, symmetry: bool = True, cut_loops: bool = True
) -> Liveness | None:
    """What is to be checked for some temporal properties; None for none.

    With `symmetry` the search may exchange the members of all sorts that nothing here tells apart.
    Raises SpecError for what is wrong with their formulas, or with fairness.
    """
    if not properties:
        return None
    letters = Letters(declaration)
    fairness = model_fairness(declaration, letters)
    claims = [claim for prop in properties for claim in claims_of(declaration, prop, letters, fairness)]
    apart = sorts_told_apart(letters)
    offered = candidates(declaration, letters, None if not symmetry else set(apart))
    return Liveness(letters, tuple(claims), apart, offered, cut_loops)


def look_for_lassos(
    found: Exploration, liveness: Liveness, source: Source, graph: AbstractContextManager[StateGraph]
) -> Exploration:
    """What a search found, with what the graph of its states says of temporal properties.

    The graph is made here: the time that this takes counts, and where a budget runs out the properties are undecided.
    """
    began = time.monotonic()
    try:
        with graph as states:
            known = findings(liveness, states, source, whole=found.complete, bounds=found.bounds)
    except OutOfBudget as spent:
        known = undecided(liveness, spent.reason)
    seconds = found.seconds + time.monotonic() - began
    stopped = found.stopped or next((one.stopped for one in known if one.stopped), None)
    return evolve(found, findings=known, stopped=stopped, seconds=seconds)


def findings(
    liveness: Liveness, graph: StateGraph, source: Source, *, whole: bool, bounds: Sequence[BoundReached] = ()
) -> tuple[Finding, ...]:
    """What a graph says of every property; `whole` says that no state of the model is missing but for `bounds`.

    Raises OutOfBudget where it runs out before anything is known.
    """
    by_name: dict[str, list[Claim]] = {}
    for claim in liveness.claims:
        by_name.setdefault(claim.name, []).append(claim)
    fair = sum({1 << each.mark for claim in liveness.claims for each in claim.constraints})
    cut_loops = CutLoops(graph, source, bounds if whole and liveness.cut_loops else (), fair)
    return tuple(
        _Property(liveness, graph, source, whole, cut_loops).finding(name, own)
        for name, own in by_name.items()
    )


def undecided(liveness: Liveness, reason: Diagnostic) -> tuple[Finding, ...]:
    """What is known of every property where a budget ran out before there was a graph."""
    return tuple(_undecided(name, reason) for name in dict.fromkeys(claim.name for claim in liveness.claims))


def _undecided(name: str, reason: Diagnostic) -> Finding:
    return Finding(name, None, reason, stopped=reason)


@frozen
class _Property:
    """Checks the claims of one property after the other."""

    liveness: Liveness
    graph: StateGraph
    source: Source
    whole: bool
    cut_loops: CutLoops

    def finding(self, name: str, claims: Sequence[Claim]) -> Finding:
        """What is found out about a property: the first refutation ends it."""
        untested: list[Untested] = []
        empty: str | None = None
        try:
            for place, claim in enumerate(claims):
                began = time.monotonic()
                path = self.graph.find(automaton_of(claim.counter), claim.constraints)
                if path is not None:
                    forms = [self.graph.state(number) for number in path.states]
                    lasso = real_lasso(self.source, path, forms)
                    return self._violated(claims[place:], lasso, time.monotonic() - began)
                empty = empty or self._empty(claim)  # another claim may be refuted all the same
                untested += () if empty else self._untested(claim)
            if empty is not None:
                return Finding(name, None, empty)
            tested = [claim for claim in claims if all(claim is not each.claim for each in untested)]
            at_start = next(filter(None, (first_state_warning(claim, self.source) for claim in tested)), None)
            hidden = next(filter(None, map(self.cut_loops.warning, claims)), None)
        except OutOfBudget as spent:
            return _undecided(name, spent.reason)
        seen = f"{counted(self.graph.states, 'state')} and {counted(self.graph.edges, 'step')}"
        warnings = (*vacuity_warnings(claims, untested), *filter(None, (at_start, hidden)))
        return Finding(name, True, f"no fair lasso in {seen} refutes it", warnings=warnings)

    def _violated(self, claims: Sequence[Claim], lasso: Lasso, seconds: float) -> Finding:
        """What to say of the first of these claims; the others were not looked at yet."""
        claim = claims[0]
        evaluation = Evaluation(lasso, self.liveness.letters)
        if evaluation.of(claim.formula)[0] or not all(evaluation.fair(one) for one in claim.constraints):
            raise InternalError(
                f"a lasso that was found for `{claim.name}` does not refute it: {lasso.moves!r}"
            )
        stem, round_ = lasso.loop, len(lasso.round)
        steps = f"{stem} step{'s' * (stem != 1)}"
        ground = f"a fair lasso: {steps}, then a loop of {round_}"
        if lasso.stops:
            ground = f"a fair behaviour that stops after {steps}"
        return Finding(
            claim.name,
            False,
            ground,
            lasso.moves,
            lasso.loop,
            why_false(claim, evaluation),
            why_fair(claim.assumptions, lasso),
            self._hints(claims, lasso, max(LEAST_HINT_S, 3 * seconds)),
        )

    def _hints(self, claims: Sequence[Claim], lasso: Lasso, seconds: float) -> tuple[str, ...]:
        claim = claims[0]
        counters = [(automaton_of(one.counter), one.constraints) for one in claims]
        tested = automaton_of(what_tests(claim, self.liveness.letters))

        def helps(more: tuple[Constraint, ...]) -> bool:
            """Whether all claims would hold, the first not for want of behaviours that test it."""
            if any(self.graph.has(automaton, (*fair, *more)) for automaton, fair in counters):
                return False
            return self.graph.has(tested, (*claim.constraints, *more))

        if not self.whole:
            return ()
        try:
            return hints(lasso, self.liveness.offered, helps, seconds)
        except OutOfBudget:
            return ()

    # -- holding for nothing --

    def _empty(self, claim: Claim) -> str | None:
        """Why a claim that nothing refutes says nothing: no behaviour at all is fair within the bounds."""
        if self.graph.has(ANYTHING, claim.constraints):
            return None
        return "no fair behaviour stays within the bounds: it would hold for want of behaviours"

    def _untested(self, claim: Claim) -> list[Untested]:
        """The claim, if nothing tests it; of a part of the graph that is not known."""
        if not self.whole:
            return []
        premise = None if claim.premise is None else automaton_of(claim.premise)
        if premise is not None and not self.graph.has(premise, claim.constraints):
            return [no_premise(claim)]
        found = no_cause(claim, self.liveness.letters, self.graph.ever()[0])
        return [] if found is None else [found]
