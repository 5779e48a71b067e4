"""Induction for any size: find the largest subset of the conjuncts that is provably inductive.

The search starts with all conjuncts. A conjunct with an unproved claim is dropped, and the proofs that
depended on it are redone. An unproved claim is not necessarily false: counterexamples come only from the
fixed-size prover.

These measures keep the queries small:

- A property that the others imply in every state is *derived*. It needs no consecution proof, and is not used
  as an induction hypothesis.
- A claim about a step property may assume the invariant in both states.
- Hypotheses with quantifier alternation are added only if the simpler ones are not enough.
- The unsat core of the same claim at a fixed size is tried first, or else those of the conjunct's earlier claims.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Container, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from functools import cache, lru_cache, partial
from itertools import islice

from attrs import define, field

from checker.engine.search.search import DEADLOCK
from checker.engine.search.system import OutOfBudget
from checker.proofs.first_order.claims import Claim, Claims
from checker.proofs.first_order.conditions import Condition
from checker.proofs.first_order.efforts import FIRST, MORE, QUICK, SHORT, ClaimProof, Effort
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.logic import Formula, Junction, Quantified
from checker.proofs.first_order.polling import polling
from checker.proofs.first_order.query_scheduler import prove_each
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


class InductionProver:
    """Finds the largest provably inductive subset of the conjuncts that the goals depend on."""

    def __init__(
        self,
        claims: Claims,
        session: Session,
        efforts: Sequence[Sequence[Effort]] = (FIRST, MORE),
        guesses: Mapping[ClaimKey, frozenset[str]] | None = None,
    ) -> None:
        self.claims = claims
        self.session = session
        self.efforts = efforts
        self.guesses = guesses or {}
        """For each (conjunct, action) pair, a set of hypotheses that is likely to suffice."""
        self._current_efforts = efforts[0]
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
            result = InductionResult(list(names), result.derived, proved=result.proved)
            while self._run_round(result, goals or names):
                pass
            if set(goals) <= set(result.invariant) or self.session.out_of_budget():
                break
        reached = self._dependency_closure(result, goals or names)
        result.unneeded = tuple(name for name in result.invariant if name not in reached)
        result.invariant = [name for name in result.invariant if name in reached]
        result.obligations = tuple(self.session.obligations)
        return result

    # -- the fixpoint --

    def _run_round(self, result: InductionResult, goals: Sequence[str]) -> bool:
        """Make one pass over the goals and their dependencies, checking those that lack a valid proof.

        Return True if a conjunct was dropped.
        """
        before = list(result.invariant)
        worklist = sorted(goals, key=lambda name: not self._may_be_derived(name))
        seen = set(worklist)
        while worklist:
            name = worklist.pop(0)
            if name not in result.invariant:
                continue
            self._check_conjunct(result, name)
            dependencies = [
                other for other in result.invariant if other in self._dependencies(result, name) - seen
            ]
            worklist += dependencies
            seen.update(dependencies)
        return result.invariant != before

    def _dependency_closure(self, result: InductionResult, goals: Sequence[str]) -> set[str]:
        """Return the goals and their transitive dependencies."""
        reached, worklist = set(goals), list(goals)
        while worklist:
            new = self._dependencies(result, worklist.pop()) - reached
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
        if name in result.derived and not self._is_still_valid(result, result.derived[name]):
            del result.derived[name]
            result.tried.discard(name)
        if name not in result.derived and name not in result.tried and self._may_be_derived(name):
            result.tried.add(name)
            self._try_to_derive(result, name)
        actions = (EVERY_STATE,) if name == DEADLOCK else (INITIAL, *self.claims.actions)
        if name not in result.derived:
            existing = {action: result.proved.get((name, action)) for action in actions}
            unproved = [
                action
                for action, proofs in existing.items()
                if proofs is None or not self._is_still_valid(result, proofs)
            ]
            self._prove_inductive(result, name, unproved)

    @staticmethod
    def _is_still_valid(result: InductionResult, proved: Iterable[ClaimProof]) -> bool:
        """True if none of the proofs depends on a dropped conjunct."""
        return all(set(proof.condition.assumed) <= set(result.invariant) for proof in proved)

    def _try_to_derive(self, result: InductionResult, name: str) -> None:
        """Try to prove, without induction, that the other conjuncts imply this one.

        Other derived conjuncts are not assumed, since that could be circular.
        """
        lemmas = {other for other, predicate in self.claims.predicates.items() if predicate.kind == "lemma"}
        conditions = partial(self._conditions, result, without=name, guess=lemmas)
        (in_bounds,) = self._prove_each([conditions(self.claims.holds_in_state(name))], QUICK)
        if isinstance(in_bounds, str):
            return
        proofs = [in_bounds]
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

    def _prove_inductive(self, result: InductionResult, name: str, actions: Sequence[str]) -> None:
        """Prove all claims of a conjunct for the given actions, and drop the conjunct at the first failure."""
        claims_for = cache(partial(self._encode_claims, name))
        useful = {name}
        # Each query is built when its turn comes, and so starts with the hypotheses that earlier ones needed.
        pending = (
            self._conditions(result, claim, guess=self.guesses.get((name, action), useful))
            for action in actions
            for claim in claims_for(action)[0]
        )
        with closing(self._prove_each(pending, self._current_efforts)) as answers:
            for action in actions:
                started, proved = self.session.seconds, []
                queries, reason = claims_for(action)
                for answer in islice(answers, len(queries)):
                    if isinstance(answer, str):
                        reason = answer
                        break
                    proved.append(self._minimise(answer, useful.union(self.guesses.get((name, action), ()))))
                    useful.update(proved[-1].condition.assumed)
                if reason or len(proved) != len(queries):
                    self._give_up(result, name, action, reason, self.session.seconds - started)
                    return
                result.proved[name, action] = proved
                seconds = sum(entry.seconds for entry in proved)
                self.session.settle(Obligation(name, action, "proved", seconds, ("z3",) if proved else ()))

    def _minimise(self, proof: ClaimProof, expected: Container[str]) -> ClaimProof:
        """Try to do without each unexpected hypothesis of a proof. It would need a proof too, and may have none."""
        for name in reversed([name for name in proof.condition.assumed if name not in expected]):
            if name in proof.condition.assumed:
                weaker = proof.condition.restrict_to(frozenset(proof.condition.assumed) - {name})
                (answer,) = self._prove_each([[weaker]], [Effort(proof.encoding, SHORT)])
                proof = proof if isinstance(answer, str) else answer
        return proof

    def _give_up(self, result: InductionResult, name: str, action: str, reason: str, seconds: float) -> None:
        result.invariant.remove(name)
        result.undecided[name] = f"{self.session.title(action) or 'the initial states'}: {reason}"
        self.session.settle(Obligation(name, action, "unknown", seconds, (), reason))

    def _encode_claims(self, name: str, action: str) -> tuple[list[Claim], str]:
        """Return the claims for one conjunct and action, and an error message if they cannot be encoded."""
        try:
            with polling(self.session.out_of_budget):
                return list(self._claims(name, action)), ""
        except OutOfBudget as spent:
            return [], spent.reason
        except Unsupported as error:
            return [], f"{error} is not supported in a proof for any size"

    def _prove_each(
        self, claims: Iterable[Sequence[Condition]], efforts: Sequence[Effort]
    ) -> Generator[ClaimProof | str, None, None]:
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
            name: self.claims.hypothesis(name, claim.after)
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
        for max_depth in sorted({0, *(_alternation_depth(formula) for formula in assumed.values())}):
            hypotheses = {
                name: formula for name, formula in assumed.items() if _alternation_depth(formula) <= max_depth
            }
            if not conditions or hypotheses != conditions[-1].assumed:
                conditions.append(Condition(claim, hypotheses, boundary))
        return conditions

    def find_disabled_actions(self, result: InductionResult) -> tuple[str, ...]:
        """Return the actions that a brief attempt shows to be disabled in every state of the invariant."""

        def is_impossible(action: str, taken: Formula) -> bool:
            strongest = self._conditions(result, Claim("taken", action, taken), guess=result.invariant)[:1]
            (answer,) = self._prove_each([strongest], [Effort("triggers", SHORT)])
            return isinstance(answer, ClaimProof)

        return tuple(
            action
            for action in self.claims.actions
            if all(is_impossible(action, step.taken) for step in self.claims.steps(action).steps)
        )

    def record_exceeded_bounds(self, result: InductionResult) -> None:
        """Record the bounds that initial states and actions are not proved to stay within."""
        exceeded: dict[str, None] = {}
        pending: deque[str] = deque()

        def queries() -> Iterator[list[Condition]]:
            for claim in self.claims.starts_within_boundary():
                pending.append("an initial state may lie beyond the boundary")
                yield self._conditions(result, claim)
            for action in self.claims.actions:
                for name, claim in self.claims.stays_in_bounds(action):
                    bound = "the boundary" if name is None else f"the bounds of `{name}`"
                    text = f"`{self.session.title(action)}` may leave {bound}"
                    if text not in exceeded:
                        pending.append(text)
                        yield self._conditions(result, claim, guess=())

        for answer in self._prove_each(queries(), QUICK):
            text = pending.popleft()
            if isinstance(answer, str):
                exceeded[text] = None
        result.bounds = tuple(exceeded)


@lru_cache(1000)
def _alternation_depth(formula: Formula, universal: bool = True) -> int:
    """Return the number of quantifier alternations in a formula. Each one makes it harder for a solver to use."""
    if isinstance(formula, Junction):
        return max((_alternation_depth(part, universal) for part in formula.parts), default=0)
    if isinstance(formula, Quantified):
        return (formula.every != universal) + _alternation_depth(formula.body, formula.every)
    return 0
