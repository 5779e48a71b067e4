"""Proves properties for every size of a model: `quorate prove --any-size`.

1. The first states of small instances are searched for a violation. Then the lemma search looks for lemmas that
hold at several sizes. If the spec has lemmas, they are tried alone first.
2. The finite-instance prover runs with the model's own constants. A counterexample found there is the result.
Whatever it proves is then attempted for all sizes in first-order logic (`checker.proofs.first_order`). It only
advises: if its circuit is too large, everything is attempted.
3. For the remaining properties, larger instances are searched, and the finite-instance prover tries small ones. A
counterexample found there is the result. Otherwise the verdict is `unknown`, with the sizes for which the property holds.
4. The proved properties are cross-checked by searching two larger instances (`checker.proofs.cross_check`).

Node classes skip the lemma search and the finite-instance prover. Their lemmas are derived when the first-order proof
needs them (`checker.proofs.derivation`), and the prover of clusters searches for a violation if it fails.

Only an "unsat" answer in step 2 yields the verdict `proved for any size`.

Guessed integers and lengths are unbounded. A constant marked `Relaxed` but not `Provided` keeps its value,
because the properties do not hold for all of its values. So does a constant that a bound or condition uses in
another way, such as `writes` in `Between(0, "replicas * writes")`.

A free bound that nothing reads does not limit the proof, since a behaviour that exceeds it is a behaviour of
a larger instance. A bound counts as read if an action, property or helper uses the constant, if it appears in
a `Provided`, or if it appears in the type of a parameter, a map key, an `every(...)` or another constant. In
a model with a refinement, all bounds count as read.

There is no encoding for a `while` loop over a collection, for the order of a sequence that is filtered or
built from a set, or for an unused value that only the replay can evaluate. Comparing a set's size with a
small number, the size of a sort, half that size or a `Provided` constant needs no arithmetic. Of other counts
and sums, the solver knows that large sets intersect, that larger addends give a larger sum, and how a change
to one or two addends changes the sum.

The solver's limits count its own resource units, so a seed gives the same proof on any machine.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path

from attrs import evolve, frozen

from checker.checking.selection import names_of
from checker.compiler.compile_model import compile_model
from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import OutOfBudget
from checker.frontend.declared import FAIRNESS, Declaration
from checker.lang.errors import InternalError, counted
from checker.lang.node_handlers import parts_of
from checker.lang.plain import is_capped, is_guessed
from checker.lang.type_parts import all_parts
from checker.lang.types import IntType, SetType
from checker.proofs.api import (
    ProofRequest,
    attempt_proof,
    blank_result,
    deep_recursion,
    never_taken,
    program_of,
    proof_of,
    reject_reserved_names,
    result_of_violation,
)
from checker.proofs.attempt import Attempt, LemmaSearch, Plan, stop_reason_for
from checker.proofs.clusters.abstraction import is_abstraction
from checker.proofs.cross_check import cross_check
from checker.proofs.derivation.adviser import GoalViolated, NodeAdviser, list_own_lemmas
from checker.proofs.evidence import list_solvers
from checker.proofs.first_order.claims import Claims
from checker.proofs.first_order.efforts import FIRST, MORE, QUICK
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.evidence import ClaimKey, recheck_conditions, write_conditions
from checker.proofs.first_order.free_constants import FreeConstants, free_constants, with_unread
from checker.proofs.first_order.induction import InductionProver, InductionResult
from checker.proofs.first_order.instances import SmallInstance, small_instances
from checker.proofs.first_order.polling import polling
from checker.proofs.first_order.refinements import RefinementFormulas
from checker.proofs.first_order.transition_formulas import FormulaModel
from checker.proofs.first_order.uniformity import require_uniform
from checker.proofs.larger_violations import find_larger_violation
from checker.proofs.lemmas.awaits import step_titles
from checker.proofs.lemmas.search import LemmaFinder
from checker.proofs.other_core import fetch_ahead
from checker.proofs.reachable_states import search_in_session
from checker.proofs.session import Session
from checker.proofs.small_violations import find_shallow_violation
from checker.proofs.solvers.z3_library import version
from checker.proofs.symbolic.circuit import TooLarge
from checker.proofs.verdicts import Verdicts, overall
from checker.result.diagnostics import Diagnostic, NoteCode
from checker.result.proof import WELL_DEFINED, FoundLemma, InductionFailure, Obligation, Recheck
from checker.result.result import Evidence, PropertyResult, Result, Verdict

CONCLUSIVE = (Evidence.PROVED, Evidence.EXHAUSTIVE)
"""The verdicts that establish a property for one instance."""

RECHECK_S = 10.0
"""Default time limit for one query to the second solver."""

INSTANCE_S = 15.0
"""Time limit for each additional instance. Large instances of some models take hours."""

EARLY_STATES, EARLY_S, EARLY_SHARE = 50, 5.0, 0.25
"""Limits for the search before a proof: the states of each instance, and the seconds and part of the timeout for all."""

LATE_STATES = 2_000
"""Maximum number of states of each small instance that are searched after a proof has failed."""

FORMULAS_S = 120.0
"""Time limit for encoding the actions, unless there is a timeout. Their number of paths can explode."""

LEMMAS_S = 120.0
"""Time limit for the lemma search, unless it was requested."""

MAX_GATES = 300_000
"""An instance with a larger circuit is left to the first-order prover."""

ONE_SIZE = Plan("induction", None, find_lemmas=False, max_gates=MAX_GATES)


@deep_recursion()
def proof_for_any_size(request: ProofRequest, session: Session) -> Result:
    """Run a proof for any size within the session's budgets and return its result."""
    session.begin("formulas for any size")
    try:
        with session.time_limit(None if session.timeout_s else FORMULAS_S, "building formulas"):
            claims, free = claims_of(request, session.out_of_budget)
    except OutOfBudget as spent:
        return _unfinished(request, session, spent.reason)
    if (violation := _find_early_violation(request, session, free)) is not None:
        return result_of_violation(request, session, violation)
    if derives_lemmas(request):
        result, is_settled = _prove_node_classes(request, session, claims, free)
        if is_settled or not request.plan.find_lemmas:
            return result
    is_hard = is_capped(request.declaration.state) or bool(parts_of(type(request.declaration.model)))
    if list_own_lemmas(request.declaration) and is_hard:
        # Wide integers and networks make one instance harder than all of them, so it only serves to explain a failure.
        direct = _prove_with(LemmaSearch(), request, session, claims, free, skips_circuit=True)
        if direct.is_settled:
            return direct.result()
    if not request.plan.infers_lemmas:
        return _prove_with(LemmaSearch(), request, session, claims, free).result()
    first = None
    if list_own_lemmas(request.declaration):
        first = _prove_with(LemmaSearch(), request, session, claims, free)
        if first.is_settled:
            return first.result()
    search = _search_lemmas(request, session, free)
    if first is not None and not search.found and not search.failures:
        return first.result()
    second = _prove_with(search, request, session, claims, free)
    if (
        first is not None
        and not _has_violation(second.small)
        and len(second.undecided) > len(first.undecided)
    ):
        return first.result()  # time ran out in the second attempt
    return second.result()


def derives_lemmas(request: ProofRequest) -> bool:
    """True for a model of node classes, unless the inference of lemmas is turned off."""
    return request.plan.infers_lemmas and bool(parts_of(type(request.declaration.model)))


def _prove_node_classes(
    request: ProofRequest, session: Session, claims: Claims, free: FreeConstants
) -> tuple[Result, bool]:
    """Prove with derived lemmas and without any circuit. Also return whether another attempt would be pointless."""
    claims = claims.copy()
    adviser = NodeAdviser(request.declaration, claims, _goals(request), session)
    attempt = _prove_with(LemmaSearch(), request, session, claims, free, skips_circuit=True)
    try:
        with fetch_ahead(request, session, partial(_cross_check, request, free, _goals(request))) as note:
            attempt = evolve(attempt, adviser=adviser, cross_check_goals=note)
            return attempt.result(), attempt.is_settled
    except GoalViolated as violation:  # of an abstraction, so the caller needs no trace
        violated = PropertyResult(violation.name, "always", "", Verdict(Evidence.VIOLATED), "")
        blank = blank_result(evolve(request, declaration=violation.instance), session)
        return evolve(blank, properties=(violated,), verdict=violated.verdict), True


def _goals(request: ProofRequest) -> list[str]:
    goals = [prop.name for prop in request.selected if prop.kind != "sometimes"]
    return [*goals, DEADLOCK] if request.deadlock else goals


def _find_early_violation(request: ProofRequest, session: Session, free: FreeConstants) -> Result | None:
    """Search small instances briefly. A violation with the model's own constants takes precedence."""
    declaration, goals = request.declaration, _goals(request)
    with session.time_share(EARLY_SHARE), session.time_limit(EARLY_S, "searching small instances"):
        violation = find_shallow_violation(declaration, free, goals, EARLY_STATES, session)
    if violation is None:
        return None
    own = search_in_session(
        declaration.model,
        [prop.name for prop in violation.properties if prop.name in goals],
        request.search,
        session,
    )
    if own is None or not own.violated:
        return violation
    return own if is_capped(declaration.state) else None  # with narrow types, induction quickly adds detail


def _search_lemmas(request: ProofRequest, session: Session, free: FreeConstants) -> LemmaSearch:
    """Search for lemmas, unless a sampled state violates a property, which ends the proof anyway."""
    goals = _goals(request)
    try:
        program = program_of(request, checks_order=False)
        with LemmaFinder(request.declaration, program, goals, session, free, MAX_GATES) as finder:
            if finder.refuted([WELL_DEFINED, *goals]):
                return LemmaSearch(is_refuted=True)
            return finder.run(goals, None if request.plan.find_lemmas else LEMMAS_S)
    except (TooLarge, OutOfBudget) as error:
        return LemmaSearch(stopped=stop_reason_for(error))


def _prove_with(
    search: LemmaSearch,
    request: ProofRequest,
    session: Session,
    claims: Claims,
    free: FreeConstants,
    *,
    skips_circuit: bool = False,
) -> _AnySize:
    """Run the finite-instance prover with the inferred lemmas, and prepare the proof for any size."""
    plan = evolve(ONE_SIZE, inferred=search, is_advisory=not search.is_refuted)
    is_hard = search.is_narrowed or is_abstraction(request.declaration.model)
    has_advised = is_hard and set(_goals(request)) <= set(search.proved)
    if skips_circuit or has_advised or (request.declaration.lemmas and _has_wide_sets(request.declaration)):
        plan = evolve(plan, max_gates=0)
    program = claims.model.program if skips_circuit and derives_lemmas(request) else None
    small, attempt = attempt_proof(evolve(request, plan=plan, emit=None, recheck=False), session, program)
    for lemma in search.found:
        claims.add(lemma.predicate)
    return _AnySize(request, session, claims, free, small, attempt)


def _cross_check(
    request: ProofRequest, free: FreeConstants, proved: Sequence[str], session: Session
) -> Diagnostic:
    """Cross-check the proved properties, and return a note on the extent of the check."""
    refined = request.refined is not None and any(name in request.refined.mappings for name in proved)
    if checks := cross_check(request.declaration, free, proved, session, refined=refined):
        text = f"cross-checked by a search with {' and with '.join(map(str, checks))}."
        return Diagnostic(NoteCode.CROSS_CHECKED, text)
    why = session.out_of_budget() or "no larger instance is both valid and small enough to search"
    return Diagnostic(NoteCode.NOT_CROSS_CHECKED, f"not cross-checked by a search: {why}.")


def _has_wide_sets(declaration: Declaration) -> bool:
    """True if the state has a set of records with a plain `int`. Its circuit may be small, but Z3 takes minutes."""
    sets = [each for each in all_parts(declaration.state) if isinstance(each, SetType)]
    records = [each.item for each in sets if not isinstance(each.item, IntType)]
    return any(isinstance(each, IntType) and is_guessed(each) for each in all_parts(*records))


def _has_violation(result: Result) -> bool:
    """True if a property other than a lemma is violated."""
    return any(prop.kind != "lemma" for prop in result.violated)


def _unfinished(request: ProofRequest, session: Session, reason: str) -> Result:
    """Return the result of a proof that stopped before it had formulas."""
    properties = Verdicts(request.declaration, Attempt(stopped=reason), ()).all(
        request.selected, request.deadlock
    )
    if request.refined is not None:
        properties = request.refined.convert_results(properties)
    return evolve(blank_result(request, session), properties=properties, stopped=reason)


def claims_of(
    request: ProofRequest, out_of_budget: Callable[[], str] = lambda: ""
) -> tuple[Claims, FreeConstants]:
    """Encode the model and its properties in first-order logic.

    Raises SpecError if an action cannot be encoded, and OutOfBudget once the callback returns a stop reason.
    """
    declaration = request.declaration
    reject_reserved_names(declaration)
    if request.refined is not None:
        declaration = evolve(declaration, properties=request.refined.own)
    program = compile_model(declaration)
    free = with_unread(free_constants(declaration), declaration, program)
    require_uniform(declaration, program, free)
    model = FormulaModel(program, free)
    subject = "the state"
    try:
        refined = () if request.refined is None else request.refined.mappings.values()
        refinements, without = [], {}
        for item in refined:
            try:
                refinements.append(RefinementFormulas(declaration, item.refinement, model))
            except Unsupported as outside:
                without[item.name] = outside
        with polling(out_of_budget):
            claims = Claims(
                model, [item for item in program.properties if item.kind != "sometimes"], refinements
            )
            claims.unsupported.update(without)
            for transition in (*program.initial, *program.actions):
                subject = transition.name
                claims.steps(transition.name)  # kept for the proof
    except Unsupported as outside:
        raise outside.to_spec_error(step_titles(declaration).get(subject, subject)) from outside
    return claims, free


@frozen
class _AnySize:
    """Decides a model's properties for all sizes. `small` is the result for the model's own constants."""

    request: ProofRequest
    session: Session
    claims: Claims
    free: FreeConstants
    small: Result
    attempt: Attempt
    adviser: NodeAdviser | None = None
    cross_check_goals: Callable[[], Diagnostic] | None = None

    @cached_property
    def induction(self) -> InductionResult:
        """The first-order proof. For each obligation it first tries the hypotheses that a fixed size needed."""
        self.session.obligations = []
        if reason := self.session.out_of_budget():
            return InductionResult([], undecided={prop.name: reason for prop in self.small.properties})
        everything = [*self.claims.pre_state, *_goals(self.request), WELL_DEFINED]
        names = self._candidates(
            list(dict.fromkeys(everything)) if self.attempt.is_too_large else self.attempt.invariant
        )
        goals = [name for name in _goals(self.request) if name in names]
        guesses = {**self.attempt.cores, **self.attempt.lemmas.cores}
        efforts = (QUICK,) if self.adviser is not None and self.adviser.is_draft else (FIRST, MORE)
        inductor = InductionProver(self.claims, self.session, efforts, guesses, self.adviser)
        induction = inductor.find_inductive_subset(names, [*goals, WELL_DEFINED])
        if self._proves(induction):
            self.session.begin("checking which bounds a step can exceed")
            inductor.record_exceeded_bounds(induction)
        return induction

    @property
    def undecided(self) -> list[str]:
        """The properties that the first-order proof leaves open."""
        return [prop.name for prop in self.small.properties if self._is_open(prop, self.induction)]

    @property
    def is_settled(self) -> bool:
        """True if another attempt could not improve on this one."""
        return _has_violation(self.small) or not self.undecided or bool(self.session.out_of_budget())

    def result(self) -> Result:
        """Return the result for all sizes, or the result for an instance that violates a property."""
        if _has_violation(self.small):
            return self.small
        induction, undecided = self.induction, self.undecided
        is_open = bool(undecided) and self.adviser is None  # a cluster is searched by its own prover
        if is_open and (violation := self._find_late_violation()) is not None:
            return result_of_violation(self.request, self.session, violation)
        if undecided and not self.free.names and (searched := self._search_only_instance()) is not None:
            return searched
        tried: list[tuple[int, Result | None]] = []
        instances = self._instances() if is_open and not self.session.out_of_budget() else ()
        for instance in instances:
            other = self._prove_instance(instance.declaration, undecided)
            if other is not None and _has_violation(other):
                return other
            if instance.size is not None:
                tried.append((instance.size, other))
            if self.session.out_of_budget() or (
                instance.size and other is not None and other.stopped and _has_wide_sets(instance.declaration)
            ):
                break
        held = {name: self._holds_for(name, tried) for name in undecided}
        reported = [prop for prop in self.small.properties if prop.name not in induction.unneeded]
        results = tuple(self._decide(prop, induction, held) for prop in reported)
        proved = [prop.name for prop in results if prop.verdict.evidence is Evidence.PROVED_ANY]
        is_idle = self.adviser is not None and set(proved).isdisjoint(_goals(self.request))
        notes = []
        if self.cross_check_goals is not None and set(proved) >= set(_goals(self.request)):
            notes = [self.cross_check_goals()]
        elif proved and not is_idle:
            notes = [_cross_check(self.request, self.free, proved, self.session)]
        warnings = self._never_taken()
        return evolve(
            self._build_result(results, induction),
            notes=(*warnings, *self.small.notes, *notes),
            warnings=(*self.small.warnings, *warnings),
        )

    def _find_late_violation(self) -> Result | None:
        """Search larger instances. First search the small ones further, if Z3 may spend their time on wide integers."""
        declaration, violation = self.request.declaration, None
        if is_capped(declaration.state):
            with self.session.time_limit(INSTANCE_S, "searching small instances"):
                violation = find_shallow_violation(
                    declaration, self.free, self.undecided, LATE_STATES, self.session
                )
        if violation is not None or is_abstraction(declaration.model):
            return violation
        names = [name for name in self.undecided if name in names_of(declaration)]
        return find_larger_violation(declaration, names, self.request.search, self.session)

    def _search_only_instance(self) -> Result | None:
        """Without free constants there is one instance. Return its result if that is as strong as a proof."""
        if is_abstraction(self.request.declaration.model):
            return None
        result = proof_of(evolve(self.request, plan=Plan("induction", None, find_lemmas=False)), self.session)
        return result if result.has_passed and not result.limits else None

    def _list_failures(self) -> tuple[InductionFailure, ...]:
        """Return counterexamples to induction. If the lemmas that were found fail at other sizes, ignore them."""
        assert self.small.proof is not None
        if self.adviser is not None:
            return tuple(self.adviser.failures.values())
        goals = [name for name in self.undecided if name in _goals(self.request)]
        failures = self.small.proof.failures or (self.attempt.lemmas.failures if goals else ())
        if failures or not goals or self.session.out_of_budget():
            return failures
        declaration, program = self.request.declaration, program_of(self.request, checks_order=False)
        with (
            suppress(TooLarge, OutOfBudget),
            self.session.time_limit(INSTANCE_S, "finding a counterexample to induction"),
            LemmaFinder(declaration, program, _goals(self.request), self.session, None, MAX_GATES) as finder,
        ):
            return tuple(finder.list_first_failures(goals))
        return ()

    def _never_taken(self) -> tuple[Diagnostic, ...]:
        """Warn about disabled actions, if the finite-instance prover could not look for them."""
        if not self.attempt.is_too_large or self.attempt.idle or not self._proves(self.induction):
            return ()
        disabled = InductionProver(self.claims, self.session).find_disabled_actions(self.induction)
        return never_taken(disabled, self.request.declaration)

    def _instances(self) -> Iterator[SmallInstance]:
        """Yield the instances to try for a violation. If the model's own is too large for Z3, so are larger ones."""
        declaration = self.request.declaration
        for instance in small_instances(declaration, self.free):
            if not self.attempt.is_too_large or _has_wide_sets(declaration) or instance.size in (1, 2):
                yield instance
        if self.attempt.is_too_large:
            own = declaration.properties if self.request.refined is None else self.request.refined.own
            yield SmallInstance(None, evolve(declaration, properties=own))

    def _holds_for(self, name: str, tried: Sequence[tuple[int, Result | None]]) -> str:
        """Format a "holds for ..." note that lists the sizes at which a property was confirmed.

        A size counts only if every instance tried at that size passed. The note also gives the other
        constants.
        """
        failed = {size for size, result in tried if not _holds(name, result)}
        sizes = sorted({size for size, _ in tried} - failed)
        if not sizes:
            return ""
        settings = ["all sorts of that size"] if len(self.free.sizes) > 1 else []
        settings += [f"each admissible {constant} from 0 to that size" for constant in self.free.quorums]
        settings += [f"{constant}={self.free.values[constant]}" for constant in self.free.upper_bounds]
        if any(result is not None and result.limits for size, result in tried if size in sizes):
            settings.append("within the bounds")
        return f"holds for {_format_sizes(sizes)}" + (f" ({', '.join(settings)})" if settings else "")

    def _candidates(self, invariant: Sequence[str]) -> list[str]:
        """Return the conjuncts worth trying for all sizes.

        A conjunct can be proved only if it is inductive in the finite instance and has a first-order
        encoding.
        """
        encoded = {*self.claims.predicates, *self.claims.refinements, WELL_DEFINED, DEADLOCK}
        return [name for name in invariant if name in encoded and name not in self.claims.unsupported]

    def _proves(self, induction: InductionResult) -> bool:
        """True if at least one requested property is proved."""
        return any(self._is_proved(prop, induction) for prop in self.small.properties)

    @staticmethod
    def _is_proved(prop: PropertyResult, induction: InductionResult) -> bool:
        return {prop.name, WELL_DEFINED} <= set(induction.invariant)

    def _is_open(self, prop: PropertyResult, induction: InductionResult) -> bool:
        is_goal = prop.kind != "lemma" or (self.adviser is not None and prop.name in _goals(self.request))
        return is_goal and not self._is_final(prop) and not self._is_proved(prop, induction)

    @staticmethod
    def _is_final(prop: PropertyResult) -> bool:
        """True if a fixed-size result should be reported as it is, without attempting a proof for any size.

        That applies to violations, and to reachability and fairness properties, which induction cannot prove.
        """
        return (
            prop.kind == "sometimes"
            or prop.verdict.evidence is Evidence.VIOLATED
            or prop.name.endswith(FAIRNESS)
        )

    def _decide(
        self, prop: PropertyResult, induction: InductionResult, held: Mapping[str, str]
    ) -> PropertyResult:
        if self._is_final(prop):
            return prop
        if self._is_proved(prop, induction):
            if prop.verdict.evidence is not Evidence.PROVED and not self.attempt.is_too_large:
                raise InternalError(
                    f"`{prop.name}` is proved for any size, but at this size it is {prop.verdict}"
                )
            others = sum(name in self.claims.pre_state and name != prop.name for name in induction.invariant)
            evidence = f"inductive together with {counted(others, 'other')}" if others else "inductive"
            if induction.bounds or prop.name in self.free.bounded_lemmas:
                evidence = f"{evidence}; for states within the bounds only"
            return evolve(prop, verdict=Verdict(Evidence.PROVED_ANY), evidence=evidence)
        evidence = f"{held.get(prop.name, '')}; not proved for any size: {self._why_not(prop, induction)}"
        return evolve(prop, verdict=Verdict(Evidence.UNKNOWN), evidence=evidence.removeprefix("; "))

    @property
    def _inferred(self) -> set[str]:
        return {
            *(lemma.name for lemma in self.attempt.lemmas.found),
            *(self.adviser.ranks if self.adviser else ()),
        }

    def _why_not(self, prop: PropertyResult, induction: InductionResult) -> str:
        """Explain why a property is not proved for any size."""
        if prop.name in self.claims.unsupported:
            return str(self.claims.unsupported[prop.name].to_spec_error(prop.name).problem.what)
        if prop.name in induction.undecided:
            if prop.kind == "lemma":
                return induction.undecided[prop.name]
            unproved = [each for each in induction.obligations if each.outcome == "unknown"]
            dropped = {each.conjunct for each in unproved} & self._inferred
            others = [
                f"{each.conjunct} in {each.step or 'the initial states'}"
                for each in unproved
                if each.conjunct not in {prop.name, *dropped}
            ]
            if dropped:  # a derived one held in every simulated run, so it hints at the missing argument
                example = "" if self.adviser is None else f", such as {min(sorted(dropped), key=len)}"
                others.append(counted(len(dropped), "inferred lemma") + example)
            return induction.undecided[prop.name] + (
                f"; also unproved: {', '.join(others)}" if others else ""
            )
        if WELL_DEFINED in induction.undecided:
            return f"an error could not be ruled out in {induction.undecided[WELL_DEFINED]}"
        return f"with the model's own constants, the verdict is {prop.verdict} ({prop.evidence})"

    def _prove_instance(self, declaration: Declaration, names: Sequence[str]) -> Result | None:
        """Run the finite-instance prover on one instance; None if it has nothing to prove or time has run out."""
        if self.session.out_of_budget():
            return None
        selected = tuple(prop for prop in declaration.properties if prop.name in names)
        request = evolve(
            self.request,
            declaration=declaration,
            selected=selected,
            deadlock=DEADLOCK in names,
            plan=evolve(ONE_SIZE, max_gates=0) if _has_wide_sets(declaration) else ONE_SIZE,
            refined=None,
            emit=None,
            recheck=False,
        )
        if not selected and not request.deadlock:
            return None
        with self.session.time_limit(INSTANCE_S, "checking one instance"):
            return proof_of(request, self.session)

    def _emit_and_recheck(self, induction: InductionResult) -> tuple[Recheck, frozenset[ClaimKey]] | None:
        """Write the verification conditions and recheck them with the second solver, if requested."""
        request, signature = self.request, self.claims.model.signature
        folder = None if request.emit is None else Path(request.emit)
        title = f"{request.spec}, for any {', '.join(self.free.names)}"
        if request.recheck and induction.proofs:
            self.session.begin("asking cvc5")
            return recheck_conditions(
                induction.proofs,
                signature,
                folder,
                title,
                timeout_s=self.session.query_timeout_s or RECHECK_S,
                stopped=lambda: bool(self.session.out_of_budget()),
            )
        if folder is not None:
            write_conditions(induction.proofs, signature, folder, title)
        return None

    @staticmethod
    def _agreeing_solvers(
        obligation: Obligation, first: str, second: tuple[Recheck, frozenset[ClaimKey]] | None
    ) -> tuple[str, ...]:
        if not obligation.solvers:
            return ()
        if second is None or obligation.outcome != "proved":
            return (first,)
        summary, confirmed = second
        return (first, summary.solver) if (obligation.conjunct, obligation.action) in confirmed else (first,)

    def _list_found(self, induction: InductionResult) -> list[FoundLemma]:
        assert self.small.proof is not None
        if (adviser := self.adviser) is None:
            return [item for item in self.small.proof.found if item.name in induction.invariant]
        return [adviser.format_lemma(name) for name in induction.invariant if name in adviser.ranks]

    def _build_result(self, results: tuple[PropertyResult, ...], induction: InductionResult) -> Result:
        assert self.small.proof is not None
        solver = f"Z3 {version()}"
        second = self._emit_and_recheck(induction)
        obligations = [
            evolve(item, solvers=self._agreeing_solvers(item, solver, second))
            for item in induction.obligations
            if item.conjunct in induction.invariant or item.conjunct not in self._inferred
        ]
        proof = evolve(
            self.small.proof,
            invariant=tuple(induction.invariant),
            obligations=tuple(obligations),
            bounds=induction.bounds,
            failures=self._list_failures(),
            found=tuple(self._list_found(induction)),
            queries=self.session.queries,
            memory_mib=self.session.memory_mib,
            solvers=list_solvers(solver, second[0] if second else None),
            recheck=second[0] if second else None,
            emitted=self.request.emit if induction.proofs else None,
            any_size=tuple(self.free.sizes),
            any_bound=(*self.free.quorums, *self.free.upper_bounds),
            provided=self.free.conditions,
        )
        seconds, verdict = self.session.seconds, overall(results)
        stopped: str | None = self.small.stopped
        if self.attempt.is_too_large:
            stopped = (self.session.out_of_budget() or None) if self.undecided else None
        return evolve(
            self.small, stopped=stopped, properties=results, verdict=verdict, seconds=seconds, proof=proof
        )


def _holds(name: str, result: Result | None) -> bool:
    properties = () if result is None else result.properties
    return any(prop.name == name and prop.verdict.evidence in CONCLUSIVE for prop in properties)


def _format_sizes(sizes: Sequence[int]) -> str:
    """Format a list of sizes, as a range if they are consecutive."""
    if len(sizes) > 1 and list(sizes) == list(range(sizes[0], sizes[-1] + 1)):
        return f"sizes {sizes[0]} to {sizes[-1]}"
    return f"size{'s' if len(sizes) > 1 else ''} {', '.join(map(str, sizes))}"
