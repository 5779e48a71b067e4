"""Turns the outcome of a search into verdicts that claim no more than the search has shown.

violated                    a behaviour refutes the property
exhaustive for this size    the search finished and reached no bound
exhaustive within bounds    the search finished, but skipped the states out of bounds
bounded to depth k          a budget ran out, and no behaviour of k states violates it; or a `sometimes` was reached there
sampled                     random behaviours only
unknown                     a budget ran out too early, or a `sometimes` was not reached within bounds
"""

from collections.abc import Iterable, Sequence
from typing import Literal

from attrs import evolve

from checker.checking.caveats import action_coverage, declaration_warnings, search_notes, search_warnings
from checker.checking.decisive import decisive_step
from checker.checking.drawn_trace import format_label as format_label
from checker.checking.drawn_trace import trace_of as trace_of
from checker.checking.unexplained import explain_operations
from checker.checking.unfinished import summarise_unfinished
from checker.engine.search.behaviour import gc_paused
from checker.engine.search.search import DEADLOCK
from checker.engine.temporal.refinement.explain import abstract_trace, explain_refinement
from checker.engine.temporal.refinement.mapping import Mapping
from checker.engine.why.explain import explain_deadlock, explain_false, explain_step
from checker.frontend.declared import Declaration, Property, Temporal
from checker.frontend.display.process_view import ProcessView
from checker.lang.consistency import list_consistency_models
from checker.lang.errors import counted
from checker.result.cluster import measure_cluster
from checker.result.diagnostics import Diagnostic, NoteCode
from checker.result.exploration import BoundReached, Exploration, TemporalOutcome, Violation
from checker.result.places import locate, places_of
from checker.result.result import (
    Counts,
    Evidence,
    PropertyKind,
    PropertyResult,
    Result,
    SymmetryUsed,
    Verdict,
)
from checker.result.trace import Trace
from checker.result.unfinished import Unfinished

Mode = Literal["check", "simulate"]

DEADLOCK_DOC = "Every reachable state that is not final has a successor."

STRENGTH = [
    Evidence.VIOLATED,
    Evidence.UNKNOWN,
    Evidence.SAMPLED,
    Evidence.BOUNDED,
    Evidence.WITHIN_BOUNDS,
    Evidence.EXHAUSTIVE,
    Evidence.PROVED,
    Evidence.PROVED_ANY,
]


def build_result(
    declaration: Declaration,
    selected: Sequence[Property | Temporal | Mapping],
    exploration: Exploration,
    *,
    spec: str,
    engine: str,
    mode: Mode,
    deadlock: bool,
    notes: Iterable[Diagnostic] = (),
    warnings: Iterable[Diagnostic] = (),
    not_native: str | None = None,
    sorts: tuple[tuple[str, int], ...] = (),
    advice: bool = True,
    explains: bool = True,
) -> Result:
    """Build the result of a search, with one verdict for each selected property.

    `notes`, `warnings` and `not_native` come from outside the exploration; see `Result`. `sorts` lists the
    sorts used for symmetry reduction, with their sizes.
    """
    if not explains:
        violations, reached = (
            tuple(evolve(each, left_out="no trace was requested") for each in found)
            for found in (exploration.violations, exploration.reached)
        )
        exploration = evolve(exploration, violations=violations, reached=reached)
    builder = _VerdictBuilder(declaration, exploration, mode)
    results = [builder.decide(prop) for prop in selected]
    if deadlock:
        results.append(builder.deadlock())
    places = places_of(declaration, (prop.name for prop in results))
    warnings = [
        *warnings,
        *declaration_warnings(declaration),
        *search_warnings(exploration, results, declaration),
    ]
    warnings = locate(warnings, places)
    notes = search_notes(exploration, results, declaration, notes)
    if sorts and exploration.represented is None and not exploration.counts_boxes:
        text = (
            "the orbits represent at least 2^128 states, so `represented` is not known; no verdict "
            "depends on it."
        )
        notes.append(Diagnostic(NoteCode.COUNT_OVERFLOW, text))
    return Result(
        spec=spec,
        constants=tuple((constant.name, constant.value) for constant in declaration.constants),
        engine=engine,
        mode=mode,
        verdict=find_weakest(results, builder.evidence()),
        states=Counts(
            exploration.distinct, exploration.generated, exploration.depth, exploration.represented
        ),
        seconds=exploration.seconds,
        properties=tuple(results),
        actions=action_coverage(exploration, declaration),
        bounds_reached=tuple(_reword_bound(bound, declaration) for bound in exploration.bounds),
        stopped=exploration.stopped,
        notes=(*notes, *warnings),
        warnings=warnings,
        not_native=not_native,
        symmetry=SymmetryUsed(sorts, exploration.samples) if sorts else None,
        workers=exploration.workers,
        compaction=exploration.compaction,
        unfinished=builder.unfinished(results, symmetry=bool(sorts)) if advice else None,
        places=places,
        abandoned=exploration.abandoned,
        cluster=measure_cluster(declaration),
    )


def _reword_bound(bound: BoundReached, declaration: Declaration) -> BoundReached:
    """Name a bound that was reached inside the frame of a process after the user's local."""
    path = ProcessView(declaration).describe_path(bound.path)
    return evolve(bound, bound=path + bound.bound.removeprefix(bound.path))


def find_weakest(results: Sequence[PropertyResult], default: Verdict) -> Verdict:
    """Return the weakest of the properties' verdicts. A property checked only up to some depth counts as unknown."""
    if not results:
        return default
    verdicts = [
        Verdict(Evidence.UNKNOWN) if p.verdict.evidence is Evidence.BOUNDED and not p.holds else p.verdict
        for p in results
    ]
    return min(verdicts, key=lambda v: STRENGTH.index(v.evidence))


class _VerdictBuilder:
    """Decides the verdict of each property from one exploration."""

    def __init__(self, declaration: Declaration, exploration: Exploration, mode: Mode) -> None:
        self.declaration = declaration
        self.exploration = exploration
        self.mode = mode
        self.refuted = {violation.name: violation for violation in exploration.violations}
        self.reached = {violation.name: violation for violation in exploration.reached}
        self.findings = {finding.name: finding for finding in exploration.findings}

    def evidence(self) -> Verdict:
        """Return the verdict that this search supports for a property that it did not refute."""
        if self.mode == "simulate":
            return Verdict(Evidence.UNKNOWN if self.exploration.stopped else Evidence.SAMPLED)
        if self._ran_out() or self._cut_short() or self.exploration.distinct == 0:
            return Verdict(Evidence.UNKNOWN)
        limited = self.exploration.bounds or self.exploration.compaction
        return Verdict(Evidence.WITHIN_BOUNDS if limited else Evidence.EXHAUSTIVE)

    def _ran_out(self) -> bool:
        """True if a budget ran out during the search itself, and not in a later phase."""
        return self.exploration.stopped is not None and not self.exploration.complete

    def _cut_short(self) -> bool:
        """True if the search stopped at a violation with states left to expand."""
        return bool(self.exploration.violations) and not self.exploration.complete

    def _describe_evidence(self) -> str:
        """Summarise what the search covered, such as "all 288 states, depth 11", or why it stopped."""
        exploration = self.exploration
        number = exploration.distinct if exploration.represented is None else exploration.represented
        coverage = f"{counted(number, 'state')}, depth {exploration.depth}"
        if exploration.counts_boxes:
            coverage = f"{counted(number, 'set')} of states, on an unbounded network"
        if exploration.compaction is not None:
            coverage += f"; the probability of a missed state is at most {exploration.compaction.missed:.1g}"
        if self.mode == "simulate":
            return (
                exploration.stopped
                or f"{counted(exploration.behaviours, 'random behaviour')}, {exploration.generated:,} steps"
            )
        if exploration.bounds:
            coverage += "; bounds were reached"
        if self._ran_out():
            return f"{exploration.stopped}, after {coverage}"
        if self._cut_short():
            return "a violation ended the search"
        if exploration.distinct == 0:
            return "the boundary excludes every initial state"
        return coverage if number == 1 else f"all {coverage}"

    def decide(self, prop: Property | Temporal | Mapping) -> PropertyResult:
        """Return the result of a property of any kind."""
        match prop:
            case Temporal():
                return self.temporal(prop)
            case Mapping():
                return self.refinement(prop)
            case _:
                return self.property(prop)

    def refinement(self, mapping: Mapping) -> PropertyResult:
        """Return the result of a refinement. A counterexample includes the abstract behaviour."""
        name, doc = mapping.name, mapping.refinement.doc
        violation = self.refuted.get(name)
        if violation is None:
            return self._abstract_fairness(mapping)
        if violation.left_out:
            return self._violated_without_trace(violation, "refinement", doc)
        trace = self._trace(violation, "counterexample")
        abstract = abstract_trace(mapping, violation.behaviour, "counterexample")
        why = tuple(explain_refinement(mapping, violation.behaviour))
        return self._violated(name, "refinement", doc, why, evolve(trace, beside=abstract))

    def _abstract_fairness(self, mapping: Mapping) -> PropertyResult:
        """Return the result of a refinement whose steps all match. It depends on the abstract model's fairness."""
        name, doc = mapping.name, mapping.refinement.doc
        finding = self.findings.get(name)
        if finding is None and mapping.refinement.steps_only:
            return self._unrefuted(name, "refinement", doc)
        if finding is None:
            return PropertyResult(name, "refinement", doc, self.evidence(), self._describe_evidence())
        result = evolve(self._temporal(finding, doc), kind="refinement")
        if finding.holds:
            kept = f"{self._describe_evidence()}; the fairness of {mapping.abstract.name} is kept"
            return evolve(result, evidence=kept)
        if finding.holds is None:
            return result
        why = (f"the fairness of {mapping.abstract.name} is not kept", *result.why)
        assert result.trace is not None
        return evolve(
            result,
            why=why,
            trace=evolve(result.trace, beside=abstract_trace(mapping, finding.behaviour, "counterexample")),
        )

    def property(self, prop: Property) -> PropertyResult:
        """Return the result of an invariant, lemma, step property or `sometimes`."""
        hidden = self.findings.get(prop.name)
        if hidden is not None and hidden.holds is None and prop.name not in self.refuted:
            return PropertyResult(prop.name, prop.kind, prop.doc, Verdict(Evidence.UNKNOWN), hidden.ground)
        if prop.kind == "sometimes":
            return self._sometimes(prop)
        violation = self.refuted.get(prop.name)
        if violation is None:
            return self._unrefuted(prop.name, prop.kind, prop.doc)
        if violation.left_out:
            return self._violated_without_trace(violation, prop.kind, prop.doc)
        trace = self._trace(violation, "counterexample")
        if prop.kind == "step":
            why = explain_step(self.declaration, prop, violation.behaviour)
        elif (model := list_consistency_models(type(self.declaration.model)).get(prop.name)) is not None:
            history = self.declaration.thaw(violation.behaviour[-1].state).operations
            why = self.declaration.guard.call(
                explain_operations, type(self.declaration.model), model, history
            )
        else:
            why = explain_false(self.declaration, prop, violation.behaviour)
        trace = evolve(trace, decisive=decisive_step(self.declaration, violation.behaviour, prop.name))
        return self._violated(prop.name, prop.kind, prop.doc, tuple(why), trace)

    def temporal(self, prop: Temporal) -> PropertyResult:
        """Return the result of a temporal property."""
        finding = self.findings.get(prop.name)
        if finding is None:
            verdict = Verdict(Evidence.UNKNOWN)
            return PropertyResult(prop.name, "temporal", prop.doc, verdict, self._describe_evidence())
        return self._temporal(finding, prop.doc)

    def _temporal(self, finding: TemporalOutcome, doc: str) -> PropertyResult:
        name = finding.name
        if finding.holds is None:  # on a partial graph, the stop reason is the only evidence
            ground = self._describe_evidence() if self._ran_out() else finding.ground
            return PropertyResult(name, "temporal", doc, Verdict(Evidence.UNKNOWN), ground)
        if finding.holds:
            verdict, limits = self.evidence(), self._describe_evidence()
            ground = (
                finding.ground if verdict.evidence is Evidence.EXHAUSTIVE else f"{finding.ground}; {limits}"
            )
            return PropertyResult(name, "temporal", doc, verdict, ground)
        trace = self._trace(finding, "counterexample")
        lasso = evolve(trace, loop=finding.loop, fairness=finding.fairness)
        verdict = Verdict(Evidence.VIOLATED)
        return PropertyResult(
            name, "temporal", doc, verdict, finding.ground, finding.why, lasso, finding.hints
        )

    def deadlock(self) -> PropertyResult:
        """Return the result of the deadlock check."""
        violation = self.refuted.get(DEADLOCK)
        doc = DEADLOCK_DOC
        hidden = self.findings.get(DEADLOCK)
        if hidden is not None and hidden.holds is None:
            return PropertyResult(DEADLOCK, "deadlock", doc, Verdict(Evidence.UNKNOWN), hidden.ground)
        if hidden is not None and not hidden.holds:
            trace = self._trace(hidden, "counterexample")
            doc = "From every reachable state that is not final, some process can make progress."
            return self._violated(DEADLOCK, "deadlock", doc, hidden.why, trace)
        if violation is None:
            return self._unrefuted(DEADLOCK, "deadlock", doc, unseen=1)
        if violation.left_out:
            return self._violated_without_trace(violation, "deadlock", doc)
        trace = self._trace(violation, "counterexample")
        why = tuple(explain_deadlock(self.declaration, violation.behaviour[-1].state))
        return self._violated(DEADLOCK, "deadlock", doc, why, trace)

    def _violated_without_trace(self, violation: Violation, kind: PropertyKind, doc: str) -> PropertyResult:
        """Return the result of a violated property whose trace could not be reconstructed in time."""
        steps = violation.depth - 1
        ground = f"a counterexample of {steps} step{'s' if steps != 1 else ''}, omitted: {violation.left_out}"
        return PropertyResult(violation.name, kind, doc, Verdict(Evidence.VIOLATED), ground)

    def _unrefuted(self, name: str, kind: PropertyKind, doc: str, *, unseen: int = 0) -> PropertyResult:
        """Return the result of a state or step property that has no counterexample.

        If a budget ran out, the verdict is "bounded" to the depth of the completed levels. `unseen` is
        subtracted from that depth, for a property that needs successors and so was not checked on the last
        levels.
        """
        depth = self.exploration.complete_depth - unseen
        bounded = self._ran_out() and depth > 0
        verdict = Verdict(Evidence.BOUNDED, depth) if bounded else self.evidence()
        return PropertyResult(name, kind, doc, verdict, self._describe_evidence())

    def unfinished(self, results: Sequence[PropertyResult], *, symmetry: bool) -> Unfinished | None:
        """Return the progress of a search that ran out of budget without a violation; otherwise None."""
        if self.mode == "simulate" or not self._ran_out() or self.exploration.violations:
            return None
        temporal = bool(self.findings) or any(prop.kind == "temporal" for prop in results)
        return summarise_unfinished(self.exploration, self.declaration, symmetry=symmetry, temporal=temporal)

    def _violated(
        self,
        name: str,
        kind: PropertyKind,
        doc: str,
        why: tuple[str, ...],
        trace: Trace,
    ) -> PropertyResult:
        steps = len(trace.steps) - 1
        ground = f"a counterexample of {steps} step{'s' if steps != 1 else ''}"
        return PropertyResult(name, kind, doc, Verdict(Evidence.VIOLATED), ground, why, trace)

    def _sometimes(self, prop: Property) -> PropertyResult:
        witness = self.reached.get(prop.name)
        if witness is not None:
            trace = None if witness.left_out else self._trace(witness, "witness")
            depth = witness.depth
            verdict = self.evidence()
            if verdict.evidence in (Evidence.UNKNOWN, Evidence.SAMPLED):
                verdict = Verdict(Evidence.BOUNDED, depth)
            ground = f"reached at depth {depth}"
            return PropertyResult(prop.name, "sometimes", prop.doc, verdict, ground, (), trace)
        if self.evidence().evidence is Evidence.EXHAUSTIVE:
            why = ("no reachable state satisfies it, so the situation that it describes cannot occur.",)
            ground = f"never reached in {self._describe_evidence()}"
            verdict = Verdict(Evidence.VIOLATED)
            return PropertyResult(prop.name, "sometimes", prop.doc, verdict, ground, why)
        verdict = Verdict(Evidence.UNKNOWN)
        ground = f"not reached: {self._describe_evidence()}"
        return PropertyResult(prop.name, "sometimes", prop.doc, verdict, ground)

    def _trace(self, finding: Violation | TemporalOutcome, kind: str) -> Trace:
        with gc_paused():
            return trace_of(self.declaration, finding.behaviour, kind)
