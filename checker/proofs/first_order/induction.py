"""Induction for any size: find the largest subset of the conjuncts that is provably inductive.

The search starts with all conjuncts. A conjunct with an unproved claim is dropped, and the proofs that
depended on it are redone. An unproved claim is not necessarily false: counterexamples come only from the
fixed-size prover, or from an `Adviser`.

When a conjunct of the spec fails, the adviser may add further ones, such as the lemmas derived for node classes. Such an
*optional* conjunct is checked only once a proof assumes it, and then like any other.

These measures keep the queries small:

- A property that the others imply in every state is *derived*. It needs no consecution proof, and is not used
  as an induction hypothesis.
- A claim about a step property may assume the invariant in both states.
- Hypotheses are added in tiers (`relevance`), and a claim is split into cases only after it has failed.
- The unsat core of the same claim at a fixed size is tried first, or else those of the conjunct's earlier claims.
"""

from collections import deque
from collections.abc import Collection, Container, Generator, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import closing, suppress
from functools import cache, partial
from itertools import chain
from typing import Protocol

from attrs import define, evolve, field, frozen

from checker.engine.search.behaviour import gc_paused
from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import OutOfBudget
from checker.lang.errors import InternalError
from checker.proofs.first_order.claims import Claim, Claims
from checker.proofs.first_order.conditions import Condition
from checker.proofs.first_order.efforts import (
    BRIEF,
    FIRST,
    HASTY,
    MORE,
    OPTIONAL,
    QUICK,
    SHORT,
    UNAIDED,
    WHOLE,
    ClaimProof,
    Effort,
)
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.logic import Formula
from checker.proofs.first_order.polling import polling
from checker.proofs.first_order.query_scheduler import prove_each
from checker.proofs.first_order.relevance import Rank, select_by_depth, select_related
from checker.proofs.session import Session
from checker.proofs.theory import EVERY_STATE, INITIAL
from checker.result.proof import Obligation

ClaimKey = tuple[str, str]
"""A (conjunct, action) pair."""


@define
class InductionResult:
    """The result of induction: the conjuncts of the inductive invariant, and why the others were dropped."""

    invariant: list[str]
    derived: dict[str, list[ClaimProof]] = field(factory=dict)
    """The conjuncts that follow from the others without induction, each with its proofs.

    The implication holds in every state, including successors that exceed a bound.
    """
    tried: set[str] = field(factory=set)
    """The conjuncts that the prover has already tried to derive from the others."""
    undecided: dict[str, str] = field(factory=dict)
    """The dropped conjuncts, each with the action and the reason."""
    proved: dict[ClaimKey, list[ClaimProof]] = field(factory=dict)
    obligations: tuple[Obligation, ...] = ()
    bounds: tuple[str, ...] = ()
    """Descriptions of the bounds that a behaviour might exceed. The proof holds only within them."""
    unneeded: tuple[str, ...] = ()
    """The lemmas that were not checked, because no goal depends on them."""

    @property
    def proofs(self) -> list[ClaimProof]:
        """All proofs that the invariant depends on."""
        inductive = [
            proof for (name, _), proofs in self.proved.items() if name in self.invariant for proof in proofs
        ]
        return [
            *(proof for name, proofs in self.derived.items() if name in self.invariant for proof in proofs),
            *inductive,
        ]


@frozen
class _Schedule:
    """The solver attempts at each case of a claim, and the `longer` ones with fewer hypotheses if those fail."""

    efforts: Sequence[Effort]
    longer: Sequence[Effort] = ()
    is_hasty: bool = False
    """True if the attempt to derive the conjunct is short too. A failing one can take longer than the induction."""


class Adviser(Protocol):
    """A source of further conjuncts, which it adds to the claims. They are proved like any other, or dropped."""

    @property
    def ranks(self) -> Mapping[str, Rank]:
        """Its conjuncts so far. The mapping is updated in place."""

    @property
    def is_draft(self) -> bool:
        """True if the spec has no lemmas of its own, so that its conjuncts alone deserve little effort."""

    @property
    def failures(self) -> Collection[str]:
        """The conjuncts that it has refuted."""

    def derive(self) -> Sequence[str]:
        """Return its next group of conjuncts, or none if it has no more."""

    def replace(self, name: str) -> Sequence[str]:
        """Return further conjuncts, in place of one that was dropped."""

    def refute(self, name: str, hypotheses: Collection[str]) -> bool:
        """True if it finds a counterexample to induction, so that more effort would be wasted."""


class InductionProver:
    """Finds the largest provably inductive subset of the conjuncts that the goals depend on."""

    def __init__(
        self,
        claims: Claims,
        session: Session,
        efforts: Sequence[Sequence[Effort]] = (FIRST, MORE),
        guesses: Mapping[ClaimKey, frozenset[str]] | None = None,
        adviser: Adviser | None = None,
    ) -> None:
        self.claims = claims
        self.session = session
        self.efforts = efforts
        self.guesses = guesses or {}
        """For each (conjunct, action) pair, a set of hypotheses that is likely to suffice."""
        self._adviser = adviser
        self._optional: Mapping[str, Rank] = {} if adviser is None else adviser.ranks
        self._needed: set[str] = set()
        """The optional conjuncts that some proof has assumed."""
        self._current_efforts = efforts[0]
        self._claims_for = cache(lambda name, action: list(self._claims(name, action)))
        self._cases: dict[Claim, list[Claim]] = {}
        """The cases of each claim that was too hard as a whole."""
        self._proofs: dict[Claim, ClaimProof] = {}
        self._overflows: dict[Claim, ClaimProof | str] = {}
        self._boundary = claims.boundary()

    def find_inductive_subset(self, names: Sequence[str], goals: Sequence[str]) -> InductionResult:
        """Return the largest subset of `names` that can be proved inductive.

        Only the conjuncts that the goals depend on are checked, or all of them if there are no goals. The
        solver gets more effort only if a goal remains unproved. `names` may include `well_defined` and
        `deadlock_freedom`.
        """
        self.session.begin("induction for any size", names, (INITIAL, *self.claims.actions))
        result = InductionResult([])
        for efforts in self.efforts:
            self._current_efforts = efforts
            optional = [name for name in result.invariant if name in self._optional]
            result = InductionResult([*names, *optional], result.derived, proved=result.proved)
            with gc_paused():
                while self._run_round(result, goals or names):
                    pass
            is_refuted = self._adviser is not None and bool(self._adviser.failures)
            if set(goals) <= set(result.invariant) or is_refuted or self.session.out_of_budget():
                break
        reached = self._dependency_closure(result, goals or names)
        result.unneeded = tuple(name for name in result.invariant if name not in reached)
        result.invariant = [name for name in result.invariant if name in reached]
        result.obligations = tuple(self.session.obligations)
        self._require_closed(result)
        return result

    def _require_closed(self, result: InductionResult) -> None:
        """Raise InternalError unless each conjunct has all its proofs, and those assume only other conjuncts."""
        for name in result.invariant:
            is_proved = name in result.derived or all(
                (name, x) in result.proved for x in self._list_actions(name)
            )
            if not is_proved or not self._dependencies(result, name) <= set(result.invariant):
                raise InternalError(f"the proof of `{name}` is incomplete, or assumes what was not proved")

    def _list_actions(self, name: str) -> tuple[str, ...]:
        return (EVERY_STATE,) if name == DEADLOCK else (INITIAL, *self.claims.actions)

    # -- the fixpoint --

    def _run_round(self, result: InductionResult, goals: Sequence[str]) -> bool:
        """Make one pass over the goals and their dependencies, checking those that lack a valid proof.

        Return True if a conjunct was dropped.
        """
        before = len(result.undecided)
        worklist = sorted(goals, key=lambda name: not self._may_be_derived(name))
        seen = set(worklist)
        while worklist:
            name = worklist.pop(0)
            if name in result.invariant:
                self._check_conjunct(result, name)
            # What a dropped goal has assumed is reported too, so its proofs must stay valid.
            assumed = self._dependencies(result, name) - seen
            dependencies = [other for other in result.invariant if other in assumed]
            worklist += dependencies
            seen.update(dependencies)
        return len(result.undecided) != before

    def _dependency_closure(self, result: InductionResult, goals: Sequence[str]) -> set[str]:
        """Return the goals, and their transitive dependencies that have not been dropped."""
        reached, worklist = set(goals), list(goals)
        while worklist:
            new = self._dependencies(result, worklist.pop()).intersection(result.invariant) - reached
            reached |= new
            worklist += new
        return reached

    def _dependencies(self, result: InductionResult, name: str) -> set[str]:
        """Return the conjuncts that the proofs of one conjunct assume."""
        proofs = result.derived.get(name) or [
            proof for (conjunct, _), group in result.proved.items() if conjunct == name for proof in group
        ]
        return {other for proof in proofs for other in proof.condition.assumed}

    def _may_be_derived(self, name: str) -> bool:
        return name in self.claims.pre_state and self.claims.predicates[name].kind == "always"

    def _check_conjunct(self, result: InductionResult, name: str) -> None:
        """Prove that the other conjuncts imply a conjunct, or else that it is inductive."""
        started, failure = self.session.seconds, None
        for schedule in self._escalate(result, name):
            if name in result.derived and not self._is_still_valid(result, result.derived[name]):
                del result.derived[name]
                result.tried.discard(name)
            if name not in result.derived and name not in result.tried and self._may_be_derived(name):
                if schedule.is_hasty:
                    self._try_to_derive(result, name, HASTY)
                else:
                    result.tried.add(name)
                    self._try_to_derive(result, name, BRIEF if self._optional else QUICK)
            if name in result.derived:
                return
            failure = self._prove_inductive(result, name, schedule)
            if failure is None:
                return
        assert failure is not None
        self._give_up(result, name, *failure, self.session.seconds - started)

    def _escalate(self, result: InductionResult, name: str) -> Iterator[_Schedule]:
        """Yield the schedule of each attempt at a conjunct, and consult the adviser after one has failed."""
        adviser, session = self._adviser, self.session
        if adviser is None:
            yield _Schedule(self._current_efforts)
            return
        brief = _Schedule(BRIEF, longer=() if adviser.is_draft else UNAIDED)
        if not (self._optional or adviser.is_draft) and self._may_be_derived(name):
            yield _Schedule(WHOLE, is_hasty=True)
        if name in self._optional:
            yield _Schedule(OPTIONAL, longer=QUICK)
        elif adviser.is_draft or self._optional:
            yield evolve(brief, is_hasty=not self._optional)
        else:  # the spec's own lemmas may well be enough
            yield _Schedule(UNAIDED)
        with suppress(OutOfBudget):
            session.poll()
            if name in self._optional:
                result.invariant += adviser.replace(name)
                return
            while lemmas := session.call_aside(adviser.derive):
                result.invariant += lemmas
                result.tried.clear()
                yield brief
            is_refuted = session.call_aside(partial(adviser.refute, name, result.invariant))
            if not is_refuted:
                yield _Schedule(self._current_efforts)

    @staticmethod
    def _is_still_valid(result: InductionResult, proved: Iterable[ClaimProof]) -> bool:
        """True if none of the proofs depends on a dropped conjunct."""
        return {name for proof in proved for name in proof.condition.assumed} <= set(result.invariant)

    def _try_to_derive(self, result: InductionResult, name: str, efforts: Sequence[Effort]) -> None:
        """Try to prove, without induction, that the other conjuncts imply this one.

        Other derived conjuncts are not assumed, since that could be circular.
        """
        lemmas = {other for other, predicate in self.claims.predicates.items() if predicate.kind == "lemma"}
        lemmas -= set(self._optional) - self._needed
        conditions = partial(self._conditions, result, without=name, guess=lemmas)
        (in_bounds,) = self._prove_each([conditions(self.claims.holds_in_state(name))], efforts)
        if isinstance(in_bounds, str):
            return
        proofs = [self._minimise(in_bounds, {x for x in result.invariant if x not in self._optional})]
        try:
            for overflow, successor in self.claims.overflows():
                answer = self._overflows.get(overflow)
                if answer is None or (
                    isinstance(answer, ClaimProof) and not self._is_still_valid(result, [answer])
                ):
                    (answer,) = self._prove_each([conditions(overflow, guess=())], QUICK)
                    self._overflows[overflow] = answer
                if isinstance(answer, str):
                    (answer,) = self._prove_each(
                        [conditions(self.claims.holds_out_of_bounds(name, overflow, successor))], QUICK
                    )
                if isinstance(answer, str):
                    return
                proofs.append(answer)
        except Unsupported:
            return
        result.derived[name] = proofs
        seconds = sum(proof.seconds for proof in proofs)
        self.session.settle(Obligation(name, EVERY_STATE, "proved", seconds, ("z3",)))

    # -- one conjunct --

    def _prove_inductive(
        self, result: InductionResult, name: str, schedule: _Schedule
    ) -> tuple[str, str] | None:
        """Prove the claims of a conjunct that lack a valid proof. Return the first action that fails, and why."""
        useful, failure = {name}, None
        proofs: dict[str, list[ClaimProof]] = {}

        def list_claims() -> Iterator[Claim]:
            """Encode the next action while Z3 is busy with the last."""
            nonlocal failure
            for action in self._list_actions(name):
                known = result.proved.get((name, action))
                if known is None or not self._is_still_valid(result, known):
                    claims, reason = self._encode_claims(name, action)
                    proofs[action] = []
                    if reason:
                        failure = action, reason
                        return
                    yield from claims

        with closing(self._prove_claims(result, list_claims(), useful, schedule)) as answers:
            for action, answer in answers:
                if isinstance(answer, str):
                    failure = action, answer
                    break
                proof = self._minimise(answer, useful.union(self.guesses.get((name, action), ())))
                useful.update(proof.condition.assumed)
                proofs[action].append(proof)
                self._proofs[answer.condition.claim] = proof
        for action, proved in proofs.items():  # the answers came in this order
            if failure is not None and action == failure[0]:
                break
            result.proved[name, action] = proved
            seconds = sum(entry.seconds for entry in proved)
            self.session.settle(Obligation(name, action, "proved", seconds, ("z3",) if proved else ()))
        return failure

    def _prove_claims(
        self, result: InductionResult, claims: Iterable[Claim], useful: Set[str], schedule: _Schedule
    ) -> Generator[tuple[str, ClaimProof | str]]:
        """Yield proofs that cover the claims, or the reason for a failure, in order and each with its action.

        A claim is split only after it has failed. Each query is built when its turn comes, and so starts with the
        hypotheses that earlier ones found `useful`.
        """

        def guess(claim: Claim) -> Set[str]:
            return self.guesses.get((claim.conjunct, claim.action), useful)

        def prove(some: Iterable[Claim], *, is_whole: bool) -> Iterator[tuple[Claim, ClaimProof | str]]:
            asked: deque[tuple[Claim, ClaimProof | None]] = deque()

            def list_conditions(claim: Claim) -> list[Condition]:
                known = self._proofs.get(claim)
                if known is not None and not self._is_still_valid(result, [known]):
                    known = None
                asked.append((claim, known))
                if known is not None or (is_whole and claim in self._cases):
                    return []
                each = self._conditions(result, claim, guess=guess(claim) | self._needed)
                return [each[0], each[-1]] if is_whole and not self._optional and len(each) > 1 else each

            efforts = WHOLE if is_whole else schedule.efforts
            with closing(self._prove_each(map(list_conditions, some), efforts)) as answers:
                for answer in answers:
                    claim, known = asked.popleft()
                    yield claim, known or answer

        for claim, answer in prove(claims, is_whole=True):
            if isinstance(answer, ClaimProof):
                yield claim.action, answer
                continue
            if claim not in self._cases:
                self._cases[claim] = claim.split()
            for case, outcome in prove(self._cases[claim], is_whole=False):
                retried = None
                if isinstance(outcome, str) and schedule.longer:
                    retried = self._try_harder(result, case, guess(case), schedule.longer)
                yield claim.action, retried or outcome

    def _try_harder(
        self, result: InductionResult, claim: Claim, guess: Set[str], efforts: Sequence[Effort]
    ) -> ClaimProof | None:
        """Make longer attempts without the derived lemmas that nothing has needed. A claim may be hard, yet need little."""
        conditions = self._conditions(result, claim, guess=guess)
        if claim.conjunct in self._optional:
            conditions = conditions[:1]
        else:
            unused = self._optional.keys() - self._needed
            conditions = [each for each in conditions if unused.isdisjoint(each.assumed)]
        (answer,) = self._prove_each([conditions], efforts)
        return answer if isinstance(answer, ClaimProof) else None

    def _minimise(self, proof: ClaimProof, expected: Container[str]) -> ClaimProof:
        """Try to do without each unexpected hypothesis of a proof. It would need a proof too, and may have none."""
        if proof is self._proofs.get(proof.condition.claim):
            return proof
        unexpected = [x for x in proof.condition.assumed if x not in expected and x not in self._needed]
        for name in reversed(unexpected):
            if name in proof.condition.assumed:
                weaker = proof.condition.restrict_to(frozenset(proof.condition.assumed) - {name})
                (answer,) = self._prove_each([[weaker]], [Effort(proof.encoding, SHORT)])
                proof = proof if isinstance(answer, str) else answer
        self._needed.update(name for name in proof.condition.assumed if name in self._optional)
        return proof

    def _give_up(self, result: InductionResult, name: str, action: str, reason: str, seconds: float) -> None:
        result.invariant.remove(name)
        result.undecided[name] = f"{self.session.title(action) or 'the initial states'}: {reason}"
        self.session.settle(Obligation(name, action, "unknown", seconds, (), reason))

    def _encode_claims(self, name: str, action: str) -> tuple[list[Claim], str]:
        """Return the claims for one conjunct and action, and an error message if they cannot be encoded."""
        try:
            with polling(self.session.out_of_budget):
                return self._claims_for(name, action), ""
        except OutOfBudget as spent:
            return [], spent.reason
        except Unsupported as error:
            return [], f"{error} is not supported in a proof for any size"

    def _prove_each(
        self, claims: Iterable[Sequence[Condition]], efforts: Sequence[Effort]
    ) -> Generator[ClaimProof | str]:
        return prove_each(self.session, self.claims.model.signature, claims, efforts)

    def _claims(self, name: str, action: str) -> Iterable[Claim]:
        if action == INITIAL:
            return self.claims.initially(name)
        return self.claims.no_deadlock() if name == DEADLOCK else self.claims.preserved(name, action)

    def _conditions(
        self, result: InductionResult, claim: Claim, without: str = "", guess: Container[str] | None = None
    ) -> list[Condition]:
        """Return verification conditions of which any one proves a claim, the most promising first.

        When deriving the conjunct `without`, no other derived conjunct is assumed, since that could be
        circular.
        """
        if claim.action == INITIAL:
            return [Condition(claim, {})]
        uses_derived = claim.after is not None and not without
        assumed = {
            name: self.claims.hypothesis(name, None if name in self._optional else claim.after)
            for name in result.invariant
            if name in self.claims.pre_state
            and (uses_derived or name not in result.derived)
            and name != without
        }
        # A state beyond the boundary has no successors, but its invariants are still checked.
        is_state_claim = claim.action == EVERY_STATE and claim.conjunct != DEADLOCK
        boundary = [] if is_state_claim else self._boundary
        conditions = []
        if guess is not None and claim.after is None:
            hypotheses = {
                name: self.claims.hypothesis(name)
                for name in result.invariant
                if name in guess and name in (assumed if without else self.claims.pre_state)
            }
            conditions = [Condition(claim, hypotheses, boundary)]
        if uses_derived:  # derived properties are the most concise hypotheses
            hypotheses = {name: formula for name, formula in assumed.items() if name in result.derived}
            conditions = [Condition(claim, hypotheses, boundary)]
        if assumed.keys().isdisjoint(self._optional):
            tiers = select_by_depth(assumed)
        else:
            ranks = {name: rank for name, rank in self._optional.items() if name not in self._needed}
            own = {name: formula for name, formula in assumed.items() if name not in self._optional}
            tiers = chain([own], select_related(assumed, claim.violation, ranks))
        for hypotheses in tiers:
            if not conditions or hypotheses != conditions[-1].assumed:
                conditions.append(Condition(claim, hypotheses, boundary))
        return conditions

    def find_disabled_actions(self, result: InductionResult) -> tuple[str, ...]:
        """Return the actions that a brief attempt shows to be disabled in every state of the invariant."""

        def is_impossible(action: str, taken: Formula) -> bool:
            strongest = self._conditions(result, Claim("taken", action, taken), guess=result.invariant)[:1]
            (answer,) = self._prove_each([strongest], HASTY)
            return isinstance(answer, ClaimProof)

        return tuple(
            action
            for action in self.claims.actions
            if all(is_impossible(action, step.taken) for step in self.claims.steps(action).steps)
        )

    def record_exceeded_bounds(self, result: InductionResult) -> None:
        """Record the bounds that initial states and actions are not proved to stay within."""
        groups = {"an initial state may lie beyond the boundary": list(self.claims.starts_within_boundary())}
        for action in self.claims.actions:
            for name, claim in self.claims.stays_in_bounds(action):
                bound = "the boundary" if name is None else f"the bounds of `{name}`"
                groups.setdefault(f"`{self.session.title(action)}` may leave {bound}", []).append(claim)

        def may_fail(claims: Sequence[Claim]) -> bool:
            with closing(self._prove_claims(result, claims, set(), _Schedule(QUICK))) as answers:
                return any(isinstance(answer, str) for _, answer in answers)

        result.bounds = tuple(text for text, claims in groups.items() if may_fail(claims))
