"""Proves the safety properties of a cluster on the coarsest abstraction in which they hold.

Only proofs carry over from an abstraction. Every violation, witness and error in the result comes from a search of
the real cluster.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import product
from typing import Any, cast

from attrs import evolve

from checker.checking.caveats import add_warnings
from checker.checking.plan.recheck import format_constants
from checker.checking.plan.simulation import can_simulate
from checker.checking.random_behaviours import RandomBehaviours
from checker.checking.selection import names_of, select
from checker.checking.unbounded import check_unbounded
from checker.engine.declare import declare
from checker.engine.network.conditions import Unsupported
from checker.engine.search.budget import Budget
from checker.engine.search.options import CheckOptions, Walks
from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import OutOfBudget
from checker.engine.temporal.refinement.step_property import prepare_refinements
from checker.frontend.declared import STEPS, Declaration, Property
from checker.frontend.marks import marked_methods
from checker.frontend.network_lemmas import proof_fields_in
from checker.lang.bounds import SAMPLE_CONSTANTS, SMALLEST_INT, may_send_negatives
from checker.lang.errors import MANUAL, SpecError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import constants_of
from checker.lang.node_handlers import parts_of
from checker.lang.plain import is_capped, is_guessed
from checker.lang.type_parts import all_parts
from checker.lang.types import IntType
from checker.proofs.any_size import derives_lemmas, proof_for_any_size
from checker.proofs.api import ProofRequest, blank_result, proof_of, result_of_violation
from checker.proofs.attempt import SEARCH_S, Plan
from checker.proofs.clusters.abstraction import (
    COUNTERS,
    STUTTERING,
    Abstraction,
    AnyCluster,
    Precision,
    abstract_cluster,
    may_drop_outputs,
    with_many_messages,
)
from checker.proofs.clusters.false_lemmas import simulate_lemmas
from checker.proofs.clusters.lost_outputs import may_prune_lost_outputs
from checker.proofs.derivation.adviser import list_own_lemmas
from checker.proofs.first_order.errors import CODE
from checker.proofs.guessed_types import declare_like
from checker.proofs.larger_violations import find_larger_violation
from checker.proofs.other_core import fetch_ahead
from checker.proofs.reachable_states import search_in_session
from checker.proofs.session import Session
from checker.proofs.verdicts import overall
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.proof import Recheck
from checker.result.result import Evidence, PropertyResult, Result, Verdict

WALKS, WALKS_S = Walks(behaviours=10, depth=30, swarm=True), 3.0
"""The random walks that rule out an abstraction before a proof is tried on it, and their time limit."""

EARLY_STEPS, LATE_STEPS = 1_500, 10_000
"""The budget for simulating each larger cluster: before a proof, and after it has failed."""

LATE_S, LATE_SHARE = 45.0, 0.5
"""Limits for all simulations after a failed proof: their seconds, or their part of what is left of the timeout.

The steps of a protocol that floods its network are slow. If they used up the timeout, the report would blame that.
"""

DETOUR_S, DETOUR_SHARE = 120.0, 0.5
"""Limits for a proof for any size that stands in for one size: its seconds, and its part of the timeout."""

ONE_SIZE_S = 60.0
"""Time limit for the circuits of one size of node classes, after the proof for any size has failed."""

WITNESS_S = 180.0
"""Time limit for reaching the `sometimes` properties, if the first search has run out of time and all else is proved."""

_UNKNOWN = Verdict(Evidence.UNKNOWN)
_PROVED = (Evidence.PROVED, Evidence.PROVED_ANY)


def prove_cluster(
    request: ProofRequest, session: Session, widen: Callable[[], ProofRequest], *, any_size: bool
) -> Result:
    """Prove the properties of a cluster. The lemmas of node classes are simulated first.

    A false lemma is listed as violated, but does not make the verdict `violated`: the protocol may be safe.
    `widen` returns the request with room for every reachable value, which only the circuits of one size need.
    """
    model, is_automatic = request.declaration.model, any_size or request.plan.method == "auto"
    is_simulated = is_automatic and parts_of(type(model)) and can_simulate(model)
    lemmas: dict[str, PropertyResult] = {}
    for finding in simulate_lemmas(request, session, any_size=any_size) if is_simulated else ():
        if finding.violated[0].kind != "lemma":
            return result_of_violation(request, session, finding)
        larger = [f"with {format_constants(x.constants)}" for x in finding.larger_bounds if x.constants]
        lemmas |= {x.name: evolve(x, why=(*x.why, *larger)) for x in finding.violated}
    # The proof may do without a lemma of the class itself. An inherited proof would take minutes to fail.
    if all(name in vars(type(model)) and name not in request.declaration.network_lemmas for name in lemmas):
        result = _prove_cluster(request, session, widen, any_size=any_size)
    else:
        goals, why = [x for x in request.selected if x.kind != "sometimes"], "a false lemma ended the proof"
        unknown = tuple(PropertyResult(x.name, x.kind, x.doc, _UNKNOWN, why) for x in goals)
        result = evolve(blank_result(request, session), properties=unknown)
    if lemmas and result.has_passed:
        text = f"the proof does without these lemmas, which fail in simulated runs: {', '.join(lemmas)}."
        return add_warnings(result, Diagnostic(WarningCode.BROKEN_PROOF, text))
    others = (prop for prop in result.properties if prop.name not in lemmas)
    return evolve(result, properties=(*others, *lemmas.values()))


def _prove_cluster(
    request: ProofRequest, session: Session, widen: Callable[[], ProofRequest], *, any_size: bool
) -> Result:
    if any_size:
        signed = _prove_with_negatives(request, session)
        return _ClusterProver(request, session, any_size=True).run() if signed is None else signed
    # Node classes, and plain integers in messages, make the circuit for one size harder than the formulas for all.
    declaration, is_derived = request.declaration, derives_lemmas(request) and request.plan.method == "auto"
    is_draft = (
        request.plan.method != "bmc" and request.plan.infers_lemmas and not list_own_lemmas(declaration)
    )
    is_hard = (
        is_draft
        and _sends_plain_integers(declaration)
        and not _fields_in_lemmas(cast(AnyCluster, declaration.model))
    )
    notes = []
    try:
        if (is_derived or is_hard) and (general := _prove_by_detour(request, session)) is not None:
            return general
    except SpecError as refusal:  # an error in the spec is raised again below
        problem = refusal.problem
        where = f" ({problem.at})" if problem.at else ""
        text = f"no lemmas were derived, because {problem.what}{where}."
        notes = [Diagnostic(NoteCode.LEMMA_SEARCH_INCOMPLETE, text, problem.at)] if is_derived else []
    request = widen()
    with session.time_limit(ONE_SIZE_S if is_derived and not session.timeout_s else None, "proving one size"):
        result = _prove_one_size(request, session)
    is_decided = result.violated or result.verdict.evidence in _PROVED
    return result if is_decided else evolve(result, notes=(*result.notes, *notes))


def _prove_by_detour(request: ProofRequest, session: Session) -> Result | None:
    """Return the result of a proof for any size, if it decides the one size that was asked for. Raises SpecError."""
    if request.emit or request.recheck:
        return None
    seconds = None if derives_lemmas(request) else DETOUR_S  # the budgets of a derivation count steps
    with session.time_share(DETOUR_SHARE), session.time_limit(seconds, "any size"):
        general = _ClusterProver(request, session, any_size=True, is_detour=True).run()
    has_own_size = dict(general.constants) == constants_of(request.declaration.model)
    return general if general.has_passed or (general.violated and has_own_size) else None


def _prove_one_size(request: ProofRequest, session: Session) -> Result:
    # At a fixed size, an abstraction serves only to find lemmas, or to use those about its network.
    plan, declaration = request.plan, request.declaration
    if request.network_lemmas:
        return _ClusterProver(request, session, any_size=False).run()
    if plan.method != "bmc" and _fields_in_lemmas(cast(AnyCluster, declaration.model)):
        # A subclass may have no abstraction; an error in the spec is raised again below.
        with suppress(SpecError):
            return _ClusterProver(request, session, any_size=False).run()
    if plan.method == "bmc" or not plan.infers_lemmas or list_own_lemmas(declaration):
        return proof_of(request, session)
    real = proof_of(evolve(request, plan=Plan("induction", None, find_lemmas=False)), session)
    proved = {prop.name for prop in real.properties if prop.verdict.evidence is Evidence.PROVED}
    goals = tuple(prop for prop in request.selected if prop.kind != "sometimes")
    if not real.violated and any(goal.name not in proved for goal in goals):
        safety = evolve(request, selected=goals, deadlock=False)
        with suppress(SpecError):  # it has no abstraction
            abstract = _ClusterProver(safety, session, any_size=False).run()
            if any(
                prop.verdict.evidence is Evidence.PROVED and prop.kind != "lemma" and prop.name not in proved
                for prop in abstract.properties
            ):
                return _merge(real, abstract)
    is_decided = all(prop.name in proved or prop.kind == "sometimes" for prop in real.properties)
    return real if is_decided or real.violated or session.out_of_budget() else proof_of(request, session)


def _prove_with_negatives(request: ProofRequest, session: Session) -> Result | None:
    """Return the result for clients that also send negative numbers, if they may and it decides every property."""
    own = request.declaration
    if not may_send_negatives(own.model) or own.refinements:
        return None
    model = evolve(cast(Any, own.model), **{SMALLEST_INT: -1})
    with session.time_share(DETOUR_SHARE):
        result = _ClusterProver(
            evolve(request, declaration=declare_like(model, own)), session, any_size=True
        ).run()
    if result.violated:
        return result
    if not result.has_passed:
        return None
    assert result.proof is not None
    free = [SMALLEST_INT] if SAMPLE_CONSTANTS[int] in result.proof.any_bound else []
    proof = evolve(result.proof, any_bound=(*free, *result.proof.any_bound))
    return evolve(result, proof=proof, constants=tuple(constants_of(own.model).items()))


def _sends_plain_integers(declaration: Declaration) -> bool:
    network = dict(declaration.state.fields)["in_flight"]
    return any(isinstance(part, IntType) and is_guessed(part) for part in all_parts(network))


def _merge(real: Result, abstract: Result) -> Result:
    """Return the result of a proof on an abstraction, with the cluster's own verdicts on what it leaves open."""
    assert real.proof is not None
    assert abstract.proof is not None
    proved = {prop.name: prop for prop in abstract.properties if prop.verdict.evidence is Evidence.PROVED}
    properties = tuple(({prop.name: prop for prop in real.properties} | proved).values())
    kept = {prop.name for prop in real.properties if prop.holds} - proved.keys()
    proof = abstract.proof
    if kept.intersection(real.proof.invariant):
        proof = evolve(
            proof,
            bounds=tuple(dict.fromkeys((*proof.bounds, *real.proof.bounds))),
            obligations=(
                *proof.obligations,
                *(item for item in real.proof.obligations if item.conjunct in kept),
            ),
            recheck=_add_rechecks(proof.recheck, real.proof.recheck),
        )
    return evolve(
        abstract,
        properties=properties,
        verdict=overall(properties),
        proof=proof,
        notes=tuple(dict.fromkeys((*abstract.notes, *real.warnings))),
        warnings=tuple(dict.fromkeys((*abstract.warnings, *real.warnings))),
    )


def _add_rechecks(a: Recheck | None, b: Recheck | None) -> Recheck | None:
    if a is None or b is None:
        return a or b
    return Recheck(a.solver, a.queries + b.queries, a.confirmed + b.confirmed, a.reason or b.reason)


def _fields_in_lemmas(model: AnyCluster) -> frozenset[str]:
    """Return the fields of an abstract network that the lemmas of a cluster read."""
    lemmas = [name for name, (_, role) in marked_methods(type(model)).items() if role.kind == "lemma"]
    return frozenset().union(*(proof_fields_in(type(model), name) for name in lemmas))


class _ClusterProver:
    """Runs one proof on the abstractions of a cluster.

    A detour is a proof for any size when only one size was asked for. It must decide that size's deadlock freedom,
    except for node classes, whose report is that of a proof for any size.
    """

    def __init__(
        self, request: ProofRequest, session: Session, *, any_size: bool, is_detour: bool = False
    ) -> None:
        self._request, self._session, self._any_size = request, session, any_size
        self._is_detour = is_detour
        self._model = cast(AnyCluster, request.declaration.model)
        self._goals = [prop.name for prop in request.selected if prop.kind != "sometimes"]
        self._searchable = list(self._goals)
        self._goals += request.network_lemmas
        self._why_not: dict[str, str] = {}
        self._walks: dict[object, Result] = {}
        self._refusal: SpecError | None = None
        self._searched: list[AnyCluster] = []
        self._first_search: Callable[[], Result | None] = lambda: None

    def run(self) -> Result:
        """Return the result for the real cluster. Raises SpecError if it has no abstraction."""
        # A first draft may be wrong, and a failed search for lemmas takes minutes. A derivation simulates it anyway.
        is_draft = not list_own_lemmas(self._request.declaration) and not derives_lemmas(self._request)
        if is_draft and (early := self._find_larger_violation(EARLY_STEPS)) is not None:
            return early
        request, session = self._request, self._session
        if not (self._any_size and request.deadlock and derives_lemmas(request)):
            return self._try_abstractions()
        # The report needs this search for deadlocks anyway, and it finds a shallow violation as soon as `check`.
        names = [*(prop.name for prop in request.selected), DEADLOCK]
        options = evolve(request.search, keep_going=False, temporal=False)
        search, result = partial(search_in_session, self._model, names, options), None
        with fetch_ahead(request, session, search, self._refutes_goal) as self._first_search:
            with suppress(OutOfBudget):
                session.poll()
                try:
                    result = self._try_abstractions()
                except SpecError:  # a search that the finding has stopped may raise `run/unfinished`
                    if not self._refutes_goal(self._first_search()):
                        raise
            first = self._first_search()
        if first is not None and self._refutes_goal(first):
            return result_of_violation(request, session, first)
        return self._report(None) if result is None else result

    def _refutes_goal(self, search: Result | None) -> bool:
        return search is not None and any(prop.name in self._goals for prop in search.violated)

    def _try_abstractions(self) -> Result:
        best: tuple[Abstraction, Result] | None = None
        for abstraction, is_last in self._abstractions():
            # Without a refutation, only the most precise one may do better.
            if best is not None and not is_last:
                continue
            goals = [name for name in self._goals if not self._is_excluded(abstraction, name)]
            while goals and (result := self._attempt(abstraction, goals)) is not None:
                refuted = {prop.name.removesuffix(STUTTERING) for prop in result.violated}.intersection(goals)
                if not refuted:
                    if best is None or len(self._proved_goals(result)) > len(self._proved_goals(best[1])):
                        best = abstraction, result
                    break
                # Ruling out the next abstraction by walks is cheaper than a search.
                should_search = is_last or result.proof is not None
                if (
                    should_search
                    and (violation := self._find_real_violation(dict(result.constants))) is not None
                ):
                    return violation
                self._why_not |= dict.fromkeys(refuted, self._explain_refutation(abstraction, result))
                goals = [name for name in goals if name not in refuted and is_last]
            if (
                self._refusal
                or self._session.out_of_budget()
                or (best and derives_lemmas(self._request) and not self._request.plan.find_lemmas)
                or (goals and best and set(goals) <= self._proved_goals(best[1]))
            ):
                break
        is_complete = best is not None and self._proves_all(best[1])
        violation = None if is_complete else self._find_real_violation({})
        if violation is None and not is_complete and self._refusal is None:
            seconds = None if self._session.timeout_s else LATE_S
            with self._session.time_share(LATE_SHARE), self._session.time_limit(seconds, "simulating"):
                violation = self._find_larger_violation(LATE_STEPS)
        if violation is None and best is None and self._refusal is not None:
            raise self._refusal
        return self._report(best) if violation is None else violation

    # -- abstractions --

    def _abstractions(self) -> Iterator[tuple[Abstraction, bool]]:
        """Yield the distinct abstractions, those that cover most first, and whether each is the last."""
        fields = _fields_in_lemmas(self._model)
        if self._model.duplicating or "sent" in fields or fields == {"deadlines"}:
            consuming = [False]
        else:
            consuming = [True] if fields else [False, True]
        self._session.begin("abstracting the network")
        coarsest = self._abstract(Precision(consuming[0], has_deadlines="deadlines" in fields))
        counters = [set(), {"requests"}, {"crashes"}, COUNTERS] if self._any_size else [set(), COUNTERS]
        precisions = list(
            dict.fromkeys(
                evolve(coarsest.precision, consumes=consumes, counters=coarsest.precision.counters | counted)
                for counted, consumes in product(counters, consuming)
            )
        )
        for precision in precisions:
            abstraction = coarsest if precision == coarsest.precision else self._abstract(precision)
            yield abstraction, precision == precisions[-1]
            while not abstraction.is_current():
                yield (abstraction := self._abstract(precision)), precision == precisions[-1]

    @restart_if_outgrown
    def _abstract(self, precision: Precision) -> Abstraction:
        try:
            return abstract_cluster(self._request.declaration, precision)
        except Unsupported as reason:
            raise SpecError(
                CODE,
                f"`{self._request.declaration.name}` cannot be proved for any number of messages: {reason}",
                why="The proof replaces the network by a set of messages, which needs the environment of `Cluster`.",
                instead=f"See the conditions in {MANUAL}/proofs-any-size.md, or prove it without --any-size.",
            ) from None

    def _is_excluded(self, abstraction: Abstraction, name: str) -> bool:
        if why := abstraction.excluded.get(name.removesuffix(STEPS)):
            self._why_not[name] = why
        return bool(why)

    def _attempt(self, abstraction: Abstraction, goals: Sequence[str]) -> Result | None:
        """Return the result for an abstract model; None if it is out of date, or has an error that the real one may lack."""
        try:
            return self._prove(abstraction, goals)
        except SpecError as error:
            if error.problem.code.startswith(("prove/", "subset/")):
                self._refusal = self._refusal or error
            else:
                self._why_not |= dict.fromkeys(
                    goals, f"{self._describe_assumptions(abstraction)}, {error.problem.what}"
                )
            return None

    @restart_if_outgrown
    def _prove(self, abstraction: Abstraction, goals: Sequence[str]) -> Result | None:
        session = self._session
        derived = evolve(declare_like(abstraction.model, abstraction.analysed), diagnostics=())
        names = [*goals, *(name + STUTTERING for name in goals if name + STUTTERING in names_of(derived))]
        try:
            if (key := (type(abstraction.model), *names)) not in self._walks:
                self._walks[key] = self._walk(abstraction.model, names)  # it also widens the guessed types
        except SpecError:
            if abstraction.covers(derived):
                raise
        if not abstraction.covers(derived):
            return None
        if self._walks[key].violated:
            return self._walks[key]
        if derived.adapter is not None and derived.adapter.guesses:
            derived.adapter.require_current()
        selection = select(derived, names, deadlock=False)
        refined = prepare_refinements(derived, selection.refinements)
        request = evolve(
            self._request,
            declaration=refined.declaration,
            selected=(*selection.properties, *refined.added),
            deadlock=False,
            refined=refined,
            network_lemmas=(),
        )
        session.obligations = []
        result = proof_for_any_size(request, session) if self._any_size else proof_of(request, session)
        assert result.proof is not None
        if may_drop_outputs(self._model) and may_prune_lost_outputs(derived, result.proof, session):
            why = (
                session.out_of_budget()
                or "a message or a reply may exceed the bounds of its type and be lost; widen them"
            )
            properties = [
                evolve(prop, verdict=_UNKNOWN, evidence=why) if prop.holds else prop
                for prop in result.properties
            ]
            return evolve(result, properties=tuple(properties))
        return result

    def _walk(self, model: AnyCluster, names: Sequence[str]) -> Result:
        options = CheckOptions(
            properties=names,
            budget=Budget(timeout_s=self._session.seconds_left(WALKS_S)),
            seed=self._session.seed,
            engine="python",
            deadlock=False,
            stopped=self._session.stopped,
            walks=WALKS,
        )
        simulation = RandomBehaviours.of(model, options, options.start_meter())
        return simulation.build_result(simulation.walk())

    def _proved_goals(self, result: Result) -> set[str]:
        """Return the goals that a result for an abstraction establishes for the cluster."""
        level = Evidence.PROVED_ANY if self._any_size else Evidence.PROVED
        proved = {prop.name for prop in result.properties if prop.verdict.evidence is level}
        steps = {prop.name for prop in result.properties if prop.kind == "step"}
        return {
            name
            for name in proved.intersection(self._goals)
            if name not in steps or name + STUTTERING in proved
        }

    def _proves_all(self, result: Result) -> bool:
        return self._proved_goals(result).issuperset(self._goals)

    def _describe_assumptions(self, abstraction: Abstraction) -> str:
        """Describe the steps that an abstraction has and the cluster lacks."""
        extras = ["messages may be reordered"] if self._model.fifo else []
        if abstraction.precision.consumes:
            extras.append("a message that is in flight twice may arrive any number of times")
        else:
            extras.append("every message that was ever sent counts as in flight")
        extras += [f"`{name}` restricts nothing" for name in sorted(abstraction.ignored)]
        return f"if {' and '.join(extras)}"

    def _explain_refutation(self, abstraction: Abstraction, result: Result) -> str:
        changed = [
            f" with {name}={value}" for name, value in self._changed_constants(dict(result.constants)).items()
        ]
        searched = "; a search of the cluster itself found no violation" if self._searchable else ""
        return f"it fails{''.join(changed)} {self._describe_assumptions(abstraction)}, as the proof has to assume{searched}"

    # -- the real cluster --

    def _changed_constants(self, constants: dict[str, Any]) -> dict[str, Any]:
        own = {constant.name: constant.value for constant in self._request.declaration.constants}
        return {name: value for name, value in constants.items() if type(value) is int and value != own[name]}

    def _find_real_violation(self, constants: dict[str, Any]) -> Result | None:
        """Search the cluster with these constants, and more messages. At a fixed size, the report does that."""
        model = evolve(self._model, **self._changed_constants(constants))
        if (
            not self._any_size
            or model in self._searched
            or not self._searchable
            or self._session.out_of_budget()
        ):
            return None
        self._searched.append(model)
        options = evolve(self._request.search, keep_going=False, deadlock=False, temporal=False)
        names, result = self._searchable, None
        self._session.begin("searching on an unbounded network")
        budget = evolve(options.budget, timeout_s=self._session.seconds_left(SEARCH_S))
        with suppress(Unsupported):
            result = check_unbounded(model, evolve(options, properties=names, budget=budget)).result
            names = [] if result.violated or result.cluster is None else list(result.cluster.bounded)
        if names:
            result = search_in_session(with_many_messages(model), names, options, self._session)
        if result is None or not result.violated:
            return None
        return result_of_violation(self._request, self._session, result)

    def _find_larger_violation(self, steps: int) -> Result | None:
        request, session = self._request, self._session
        names = self._searchable if self._any_size and not self._is_detour else ()
        result = find_larger_violation(request.declaration, names, request.search, session, steps)
        return None if result is None else result_of_violation(request, session, result)

    # -- the result --

    def _report(self, best: tuple[Abstraction, Result] | None) -> Result:
        request = self._request
        decided = {} if best is None else {prop.name: prop for prop in self._carry_over(*best)}
        unconfirmed = {}
        if best is not None and self._assumes_own_guess(*best):
            real = {*self._searchable, *names_of(request.declaration)}
            unconfirmed = {name: decided.pop(name) for name in [*decided] if name in real and decided[name]}
        names = [
            prop.name
            for prop in request.selected
            if prop.kind == "sometimes" or not (self._any_size or decided.get(prop.name))
        ]
        names += [name for name in unconfirmed if name not in names]
        options, seconds = evolve(request.search, temporal=False), SEARCH_S
        names += [DEADLOCK] if request.deadlock else []
        if (first := self._first_search()) is not None:  # what it says of a goal is no proof
            found = first.violated if first.refuted else first.properties
            decided |= {prop.name: prop for prop in found if prop.name in names}
            # A deadlock has ended it before it could decide the others.
            names = [name for name in names if DEADLOCK in first.refuted and name != DEADLOCK]
            options = evolve(options, deadlock=False)
            is_proved = best is not None and self._proves_all(best[1])
            if is_proved and first.stopped and not first.refuted:  # or a slow machine would lose the proof
                names, seconds = [x.name for x in found if x.kind == "sometimes" and not x.holds], WITNESS_S
        if (searched := search_in_session(self._model, names, options, self._session, seconds)) is not None:
            decided |= {prop.name: prop for prop in searched.properties}
        decided |= {name: prop for name, prop in unconfirmed.items() if decided.get(name)}
        blank = blank_result(request, self._session)
        result = blank if best is None else self._with_proof(blank, *best)
        properties = []
        lemmas = [Property(name, "lemma", getattr(self._model, name), "") for name in request.network_lemmas]
        for prop in (*request.selected, *lemmas):
            why = self._why_not.get(prop.name) or self._session.out_of_budget() or "time ran out"
            unknown = PropertyResult(prop.name, prop.kind, prop.doc, _UNKNOWN, f"not proved: {why}")
            properties.append(decided.pop(prop.name, unknown))
        if request.deadlock:
            deadlock = decided.pop(DEADLOCK, PropertyResult(DEADLOCK, "deadlock", "", _UNKNOWN, ""))
            why = "the proof does not count the messages in flight; for the model's own constants, a search says: "
            is_note = request.all_lemmas and self._goals  # it was not selected by name
            is_needed = self._is_detour and not (is_note and derives_lemmas(request))
            if not self._any_size or is_needed or deadlock.verdict.evidence is Evidence.VIOLATED:
                properties.append(deadlock)
            elif is_note:
                note = Diagnostic(
                    NoteCode.PROPERTIES_SKIPPED, f"deadlock freedom is not proved: {why}{deadlock.verdict}."
                )
                result = evolve(result, notes=(*result.notes, note))
            else:
                properties.append(evolve(deadlock, verdict=_UNKNOWN, evidence=f"{why}{deadlock.verdict}"))
        properties += decided.values()
        results = (
            tuple(properties) if request.refined is None else request.refined.convert_results(properties)
        )
        result = evolve(result, properties=results, verdict=overall(results))
        if result.has_passed:
            return result
        return evolve(result, stopped=result.stopped or self._session.out_of_budget() or None)

    def _assumes_own_guess(self, abstraction: Abstraction, result: Result) -> bool:
        """True if a proof may assume a guessed number of sent messages or replies, so that a search must confirm it.

        If the cluster itself has a capped guess, `search_beyond_proof` does that.
        """
        assert result.proof is not None
        if self._any_size or not result.proof.bounds or is_capped(self._request.declaration.state):
            return False
        return is_capped(declare(abstraction.model).state)

    def _carry_over(self, abstraction: Abstraction, result: Result) -> Iterator[PropertyResult]:
        """Yield the results for the goals, and for the proved lemmas that are true of the cluster or of its proof."""
        proved = self._proved_goals(result)
        real_lemmas = {lemma.name for lemma in self._request.declaration.lemmas}
        for prop in result.properties:
            if prop.name in proved:
                yield prop
            elif prop.name in self._goals:
                if prop.name not in abstraction.excluded and prop.verdict.evidence is not Evidence.VIOLATED:
                    why = "not proved for a step that changes only the network"
                    yield evolve(
                        prop,
                        verdict=_UNKNOWN,
                        evidence=why if prop.verdict.evidence in _PROVED else prop.evidence,
                    )
            elif prop.kind == "lemma" and prop.verdict.evidence in _PROVED:
                if prop.name not in real_lemmas.intersection(abstraction.excluded):
                    yield prop
            elif prop.kind == "lemma" and prop.name not in real_lemmas:
                yield evolve(
                    prop, verdict=_UNKNOWN, evidence=f"in the proof's network: {prop.evidence}", trace=None
                )

    def _with_proof(self, blank: Result, abstraction: Abstraction, result: Result) -> Result:
        assert result.proof is not None
        # A state that the abstraction reaches may be out of the cluster's reach.
        failures = tuple(
            evolve(
                failure,
                reachable=None,
                explanation=f"It is reachable {self._describe_assumptions(abstraction)}.",
            )
            if failure.reachable
            else failure
            for failure in result.proof.failures
            if not self._proves_all(result) or failure.conjunct not in names_of(self._request.declaration)
        )
        proof = evolve(result.proof, failures=failures)
        notes = [*blank.notes, *result.notes]
        if self._any_size and self._proved_goals(result):
            free = ("max_in_flight", *sorted(COUNTERS - abstraction.precision.counters))
            proof = evolve(proof, any_bound=tuple(dict.fromkeys((*proof.any_bound, *free))))
            text = "the proof covers any number of messages in flight, in any order."
            notes.append(Diagnostic(NoteCode.NETWORK_ASSUMPTION, text))
        return evolve(
            blank,
            proof=proof,
            stopped=result.stopped,
            notes=tuple(dict.fromkeys(notes)),
            warnings=tuple(dict.fromkeys((*blank.warnings, *result.warnings))),
        )
