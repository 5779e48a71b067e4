"""From a model to the result of a proof for any size: `quorate prove --any-size`.

1. The prover for one size is asked first, with the constants that the model has.  What it refutes there is refuted, and
   its counterexample is shown.  If lemmas are to be found, it finds them there.
2. What it proves there is proved for any size, as far as that can be done (`checker.proofs.first_order`).
3. Of what is left, the prover for one size is asked at other sizes.  A behaviour that violates a property there is the
   result.  Otherwise the verdict is `unknown`, with the sizes for which the property holds.
4. What is proved is cross-checked by searching two larger instances (`checker.proofs.cross_check`).

Only an answer "unsat" of step 2 is ever called `proved for any size`.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from attrs import evolve, frozen

from checker.compiler.compile_model import compile_model
from checker.diagnostics import Diagnostic, NoteCode
from checker.explore.search import DEADLOCK
from checker.lang.declarations import FAIRNESS, Declaration
from checker.lang.errors import InternalError
from checker.proofs.api import RECURSION, ProofRequest, attempted_proof, proof_of
from checker.proofs.attempt import Plan
from checker.proofs.cross_check import cross_check
from checker.proofs.first_order.claims import Claims
from checker.proofs.first_order.evidence import ask_again, write
from checker.proofs.first_order.free_constants import FreeConstants, free_constants, with_unread
from checker.proofs.first_order.induction import Induction, Inductor
from checker.proofs.first_order.instances import small_instances
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.refinements import Refined
from checker.proofs.first_order.transition_formulas import FormulaModel
from checker.proofs.first_order.uniform import require_uniform
from checker.proofs.session import Session
from checker.proofs.solvers.z3_library import version
from checker.proofs.verdicts import overall
from checker.result.proof import WELL_DEFINED, Obligation
from checker.result.result import Evidence, PropertyResult, Result, Verdict

KNOWN = (Evidence.PROVED, Evidence.EXHAUSTIVE)
"""The verdicts of one size that say that a property holds there."""

RECHECK_S = 10.0
"""The most time for one question to the second solver, unless told otherwise."""

INSTANCE_S = 15.0
"""The most time for one other instance: large ones of some models take hours."""

ONE_SIZE = Plan("induction", None, find_lemmas=False)


def proof_for_any_size(request: ProofRequest, session: Session) -> Result:
    """The result of a proof for any size, within the budgets of a session."""
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(max(limit, RECURSION))
    try:
        session.begin("formulas for any size")
        claims, free = claims_of(request)
        plan = evolve(ONE_SIZE, find_lemmas=bool(request.plan.find_lemmas))
        small, attempt = attempted_proof(evolve(request, plan=plan, emit=None, recheck=False), session)
        if _real(small):
            return small
        for lemma in attempt.lemmas.found:  # proved or given up for any size like all others
            claims.add(lemma.predicate)
        return _AnySize(request, session, claims, free, small, attempt.rests_on).result()
    finally:
        sys.setrecursionlimit(limit)


def _real(result: Result) -> bool:
    """Whether a behaviour violates a property, and not only a lemma."""
    return any(one.kind != "lemma" for one in result.violated)


def claims_of(request: ProofRequest) -> tuple[Claims, FreeConstants]:
    """The claims about the model; SpecError where an action has no formula for any size."""
    declaration = request.declaration
    if request.refined is not None:
        declaration = evolve(declaration, properties=request.refined.own)
    program = compile_model(declaration)
    free = with_unread(free_constants(declaration), declaration, program)
    require_uniform(declaration, program, free)
    model = FormulaModel(program, free)
    about = "the state"
    try:
        refined = () if request.refined is None else request.refined.mappings.values()
        refinements, without = [], {}
        for one in refined:
            try:
                refinements.append(Refined(declaration, one.refinement, model))
            except Outside as outside:
                without[one.name] = outside
        claims = Claims(model, [one for one in program.properties if one.kind != "sometimes"], refinements)
        claims.outside.update(without)
        for transition in (*program.initial, *program.actions):
            about = transition.name
            model.steps(transition, None if transition.state is None else model.state)
    except Outside as outside:
        raise outside.error(about) from outside
    return claims, free


@frozen
class _AnySize:
    """Judges the properties of one model; `small` is the result for one size."""

    request: ProofRequest
    session: Session
    claims: Claims
    free: FreeConstants
    small: Result
    rests_on: Mapping[tuple[str, str], frozenset[str]]
    """What each claim follows from for the constants of the model: a good guess for others."""

    def result(self) -> Result:
        """The result for any size, or that of a size at which a property is violated."""
        assert self.small.proof is not None
        self.session.obligations = []
        names = self._candidates(self.small.proof.invariant)
        goals = [one.name for one in self.small.properties if one.name in names and one.kind != "lemma"]
        inductor = Inductor(self.claims, self.session, guesses=self.rests_on)
        found = inductor.largest(names, [*goals, WELL_DEFINED])
        if self._proves(found):
            self.session.begin("bounds that steps can leave")
            found.bounds = inductor.bounds_left(found)
        open_ones = [one.name for one in self.small.properties if self._is_open(one, found)]
        tried: list[tuple[int, Result | None]] = []
        for instance in small_instances(self.request.declaration, self.free) if open_ones else ():
            other = self._at(instance.declaration, open_ones)
            if other is not None and _real(other):
                return other
            if instance.size is not None:
                tried.append((instance.size, other))
        held = {name: self._holds_for(name, tried) for name in open_ones}
        shown = [one for one in self.small.properties if one.name not in found.unneeded]
        judged = tuple(self._judged(one, found, held) for one in shown)
        notes = self._cross_checked(
            [one.name for one in judged if one.verdict.evidence is Evidence.PROVED_ANY]
        )
        return evolve(self._composed(judged, found), notes=(*self.small.notes, *notes))

    def _cross_checked(self, proved: Sequence[str]) -> list[Diagnostic]:
        """Cross-check what is proved; returns a note that says how far."""
        if not proved:
            return []
        refinements = {} if self.request.refined is None else self.request.refined.mappings
        refined = any(name in refinements for name in proved)
        checks = cross_check(self.request.declaration, self.free, proved, self.session, refined=refined)
        if checks:
            text = f"cross-checked by a search with {' and with '.join(map(str, checks))}."
            return [Diagnostic(NoteCode.CROSS_CHECKED, text)]
        why = self.session.out_of_budget() or "no larger instance is allowed and small enough"
        return [Diagnostic(NoteCode.NOT_CROSS_CHECKED, f"not cross-checked by a search: {why}.")]

    def _holds_for(self, name: str, tried: Sequence[tuple[int, Result | None]]) -> str:
        """For which sizes a property holds in all instances that were tried, and what their other constants are."""
        failed = {size for size, result in tried if not _holds(name, result)}
        sizes = sorted({size for size, _ in tried} - failed)
        if not sizes:
            return ""
        given = ["all sorts of that size"] if len(self.free.sizes) > 1 else []
        given += [f"each admissible {one} from 0 to that size" for one in self.free.quorums]
        given += [f"{one}={self.free.values[one]}" for one in self.free.highest]
        if any(result is not None and result.limits for size, result in tried if size in sizes):
            given.append("within the bounds")
        return f"holds for {_sizes(sizes)}" + (f" ({', '.join(given)})" if given else "")

    def _candidates(self, invariant: Sequence[str]) -> list[str]:
        """What is inductive at one size, and has a formula: nothing else can be inductive for any."""
        known = {*self.claims.predicates, *self.claims.refinements, WELL_DEFINED, DEADLOCK}
        return [name for name in invariant if name in known and name not in self.claims.outside]

    def _proves(self, found: Induction) -> bool:
        """Whether anything is proved that a reader asked for."""
        return any(self._proved(one, found) for one in self.small.properties)

    @staticmethod
    def _proved(one: PropertyResult, found: Induction) -> bool:
        return one.name in found.invariant and WELL_DEFINED in found.invariant

    def _is_open(self, one: PropertyResult, found: Induction) -> bool:
        return one.kind != "lemma" and not self._settled(one) and not self._proved(one, found)

    @staticmethod
    def _settled(one: PropertyResult) -> bool:
        """Whether a result says all that there is to say: no proof by induction is about what happens for ever."""
        return (
            one.kind == "sometimes"
            or one.verdict.evidence is Evidence.VIOLATED
            or one.name.endswith(FAIRNESS)
        )

    def _judged(self, one: PropertyResult, found: Induction, held: Mapping[str, str]) -> PropertyResult:
        if self._settled(one):
            return one
        if self._proved(one, found):
            if one.verdict.evidence is not Evidence.PROVED:
                raise InternalError(
                    f"`{one.name}` is proved for any size, and for this one it is {one.verdict}"
                )
            others = sum(name in self.claims.here and name != one.name for name in found.invariant)
            ground = f"inductive together with {others} other{'s' * (others != 1)}" if others else "inductive"
            if found.bounds:
                ground = f"{ground}; for states within the bounds only"
            return evolve(one, verdict=Verdict(Evidence.PROVED_ANY), evidence=ground)
        ground = f"{held.get(one.name, '')}; not proved for any size: {self._why_not(one, found)}"
        return evolve(one, verdict=Verdict(Evidence.UNKNOWN), evidence=ground.removeprefix("; "))

    def _why_not(self, one: PropertyResult, found: Induction) -> str:
        """What stands in the way of a proof for any size."""
        if one.name in self.claims.outside:
            return str(self.claims.outside[one.name].error(one.name).problem.what)
        if one.name in found.undecided:
            return found.undecided[one.name]
        if WELL_DEFINED in found.undecided:
            return f"an error could not be ruled out in {found.undecided[WELL_DEFINED]}"
        return f"for the constants of the model it is {one.verdict} ({one.evidence})"

    def _at(self, declaration: Declaration, names: Sequence[str]) -> Result | None:
        """The result for one instance; None where nothing is to be shown of it, or time is over."""
        if self.session.out_of_budget():
            return None
        selected = tuple(one for one in declaration.properties if one.name in names)
        request = evolve(
            self.request,
            declaration=declaration,
            selected=selected,
            deadlock=DEADLOCK in names,
            plan=ONE_SIZE,
            refined=None,
            emit=None,
            recheck=False,
        )
        if not selected and not request.deadlock:
            return None
        with self.session.within(INSTANCE_S, "looking at one instance"):
            return proof_of(request, self.session)

    def _evidence(self, found: Induction) -> tuple[str, frozenset[tuple[str, str]]] | None:
        """Write the conditions down and ask the second solver, as far as that is wanted."""
        request, signature = self.request, self.claims.model.signature
        folder = None if request.emit is None else Path(request.emit)
        about = f"{request.spec}, for any {', '.join(self.free.names)}"
        if request.recheck and found.proofs:
            self.session.begin("asking cvc5")
            limit, stopped = (
                self.session.query_timeout_s or RECHECK_S,
                lambda: bool(self.session.out_of_budget()),
            )
            return ask_again(found.proofs, signature, folder, about, timeout_s=limit, stopped=stopped)
        if folder is not None:
            write(found.proofs, signature, folder, about)
        return None

    @staticmethod
    def _agreed(
        one: Obligation, first: str, second: tuple[str, frozenset[tuple[str, str]]] | None
    ) -> tuple[str, ...]:
        if not one.solvers:
            return ()
        agrees = second is not None and one.outcome == "proved" and (one.conjunct, one.action) in second[1]
        return (first, second[0]) if agrees and second is not None else (first,)

    def _composed(self, judged: tuple[PropertyResult, ...], found: Induction) -> Result:
        assert self.small.proof is not None
        solver = f"Z3 {version()}"
        second = self._evidence(found)
        obligations = [evolve(one, solvers=self._agreed(one, solver, second)) for one in found.obligations]
        proof = evolve(
            self.small.proof,
            invariant=tuple(found.invariant),
            obligations=tuple(obligations),
            bounds=found.bounds,
            found=tuple(one for one in self.small.proof.found if one.name in found.invariant),
            queries=self.session.queries,
            memory_mib=self.session.memory_mib,
            solvers=(solver,) if second is None else (solver, second[0]),
            emitted=self.request.emit if found.proofs else None,
            any_size=tuple(self.free.sizes),
            any_bound=(*self.free.quorums, *self.free.highest),
            provided=self.free.conditions,
        )
        seconds, verdict = self.session.seconds, overall(judged)
        return evolve(self.small, properties=judged, verdict=verdict, seconds=seconds, proof=proof)


def _holds(name: str, result: Result | None) -> bool:
    properties = () if result is None else result.properties
    return any(one.name == name and one.verdict.evidence in KNOWN for one in properties)


def _sizes(sizes: Sequence[int]) -> str:
    """Some sizes in words."""
    if len(sizes) > 1 and list(sizes) == list(range(sizes[0], sizes[-1] + 1)):
        return f"sizes {sizes[0]} to {sizes[-1]}"
    return f"size{'s' * (len(sizes) > 1)} {', '.join(map(str, sizes))}"
