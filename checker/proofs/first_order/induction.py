"""Induction for any size: the largest part of some conjuncts that is proved to be inductive.

Begins with all of them.  A conjunct whose claim is not proved is given up, and what rested on it is asked again.  That a
claim is not proved does not say that it is false: counterexamples come from the prover for one size alone.

Three things keep questions small:

- A property that *follows* from the others in any state needs no claim about steps, and is never assumed.
- Of a step that has to satisfy something itself, both states are known to satisfy the invariant.
- What says that something exists is assumed only where the rest is not enough.
- What the same claim follows from at one size is tried first.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from functools import cache, partial
from itertools import islice

from attrs import define, field

from checker.explore.search import DEADLOCK
from checker.proofs.first_order.alternation import cycle, edges, turns
from checker.proofs.first_order.asking import prove_each
from checker.proofs.first_order.claims import Claim, Claims
from checker.proofs.first_order.conditions import Condition
from checker.proofs.first_order.efforts import FIRST, MORE, QUICK, Effort, Proved
from checker.proofs.first_order.outside import Outside
from checker.proofs.session import Session
from checker.proofs.theory import EVERY_STATE, INITIAL
from checker.result.proof import Obligation

Place = tuple[str, str]
"""A conjunct and an action."""


@define
class Induction:
    """What came of it: the conjuncts that are left, and why others are not."""

    invariant: list[str]
    follows: dict[str, list[Proved]] = field(factory=dict)
    """Conjuncts that follow from others in any state, and in any successor that exceeds a bound."""
    tried: set[str] = field(factory=set)
    """Conjuncts of which it was asked whether they follow."""
    undecided: dict[str, str] = field(factory=dict)
    """Conjuncts that were given up, with the action and the reason."""
    proved: dict[Place, list[Proved]] = field(factory=dict)
    obligations: tuple[Obligation, ...] = ()
    bounds: tuple[str, ...] = ()
    """The bounds that the proof does not look beyond, in words."""
    unneeded: tuple[str, ...] = ()
    """Lemmas of which nothing is known, since no goal rests on them."""

    @property
    def proofs(self) -> list[Proved]:
        """Every proof that the invariant rests on."""
        mine = [one for (name, _), some in self.proved.items() if name in self.invariant for one in some]
        return [
            *(one for name, some in self.follows.items() if name in self.invariant for one in some),
            *mine,
        ]


class Inductor:
    """Looks for the largest part of some conjuncts that it can prove to be inductive, as far as goals rest on it."""

    def __init__(
        self,
        claims: Claims,
        session: Session,
        efforts: Sequence[Sequence[Effort]] = (FIRST, MORE),
        guesses: Mapping[Place, frozenset[str]] | None = None,
    ) -> None:
        self.claims = claims
        self.session = session
        self.efforts = efforts
        self.guesses = guesses or {}
        """For each conjunct and action some conjuncts from which its claim may follow."""
        self._trying = efforts[0]
        self._boundary = claims.boundary()

    def largest(self, names: Sequence[str], goals: Sequence[str]) -> Induction:
        """The largest part that is proved, of what some goals rest on; without goals, of everything.

        Only where a goal is not among it, more effort is spent.  `well_defined` and `deadlock_freedom` may be among the
        names.
        """
        self.session.begin("induction for any size", names, (INITIAL, *self.claims.actions))
        found = Induction([])
        for efforts in self.efforts:
            self._trying = efforts
            found = Induction(list(names), found.follows, proved=found.proved)
            while self._round(found, goals or names):
                pass
            if set(goals) <= set(found.invariant) or self.session.out_of_budget():
                break
        reached = self._reached(found, goals or names)
        found.unneeded = tuple(name for name in found.invariant if name not in reached)
        found.invariant = [name for name in found.invariant if name in reached]
        found.obligations = tuple(self.session.obligations)
        return found

    def blame(self, name: str) -> str:
        """Why solvers may not end on a conjunct; empty where there is no such reason."""
        if name not in self.claims.here:
            return ""
        assumed = [self.claims.hypothesis(name)]
        around = [
            sort.name for sort in cycle(edges([*assumed, *self.claims.model.signature.axioms(assumed)]))
        ]
        if not around:
            return ""
        return f"it leads from {' to '.join([*around, around[0]])}, on which solvers may not end"

    # -- what is left after giving up --

    def _round(self, found: Induction, goals: Sequence[str]) -> bool:
        """Ask once what goals rest on, and is not known to follow; whether something was given up."""
        before = list(found.invariant)
        waiting = sorted(goals, key=lambda name: not self._may_follow(name))
        seen = set(waiting)
        while waiting:
            name = waiting.pop(0)
            if name not in found.invariant:
                continue
            self._asked(found, name)
            further = [one for one in found.invariant if one in self._needed(found, name) - seen]
            waiting += further
            seen.update(further)
        return found.invariant != before

    def _reached(self, found: Induction, goals: Sequence[str]) -> set[str]:
        """The goals, what they rest on, and what that rests on."""
        reached, waiting = set(goals), list(goals)
        while waiting:
            new = self._needed(found, waiting.pop()) - reached
            reached |= new
            waiting += new
        return reached

    def _needed(self, found: Induction, name: str) -> set[str]:
        """What the proofs of one conjunct assume."""
        follows = found.follows.get(name, [])
        proofs = [one for (mine, _), some in found.proved.items() if mine == name for one in some]
        return {other for one in (*follows, *([] if follows else proofs)) for other in one.condition.assumed}

    def _may_follow(self, name: str) -> bool:
        return name in self.claims.here and self.claims.predicates[name].kind == "always"

    def _asked(self, found: Induction, name: str) -> None:
        """Ask whether a conjunct follows from others, or else whether all actions preserve it."""
        if name in found.follows and not self._stands(found, found.follows[name]):
            del found.follows[name]
            found.tried.discard(name)
        if name not in found.follows and name not in found.tried and self._may_follow(name):
            found.tried.add(name)
            self._follow(found, name)
        actions = (EVERY_STATE,) if name == DEADLOCK else (INITIAL, *self.claims.actions)
        if name not in found.follows:
            known = {action: found.proved.get((name, action)) for action in actions}
            self._settle(
                found, name, [one for one, by in known.items() if by is None or not self._stands(found, by)]
            )

    @staticmethod
    def _stands(found: Induction, proved: Iterable[Proved]) -> bool:
        """Whether nothing that proofs rest on was given up."""
        return all(set(one.condition.assumed) <= set(found.invariant) for one in proved)

    def _follow(self, found: Induction, name: str) -> None:
        """Find out whether a conjunct follows from others, none of which was found to follow itself."""
        conditions = partial(self._conditions, found, without=name)
        in_bounds = [conditions(self.claims.violated(name))]
        out_of_bounds = (
            [*conditions(exceeds), *conditions(violates)]
            for exceeds, violates in self.claims.violated_out_of_bounds(name)
        )
        proofs = []
        for questions in (in_bounds, out_of_bounds):
            try:
                with closing(self._answers(questions, QUICK)) as answers:
                    for answer in answers:
                        if isinstance(answer, str):
                            return
                        proofs.append(answer)
            except Outside:
                return
        found.follows[name] = proofs
        seconds = sum(one.seconds for one in proofs)
        self.session.settle(Obligation(name, EVERY_STATE, "proved", seconds, ("z3",)))

    # -- one conjunct --

    def _settle(self, found: Induction, name: str, actions: Sequence[str]) -> None:
        """Prove all claims of a conjunct about some actions; give it up at the first that is not proved."""
        asked = cache(partial(self._questions, found, name))
        with closing(
            self._answers((one for action in actions for one in asked(action)[0]), self._trying)
        ) as answers:
            for action in actions:
                began, proved = self.session.seconds, []
                questions, reason = asked(action)
                for answer in islice(answers, len(questions)):
                    if isinstance(answer, str):
                        reason = answer
                        break
                    proved.append(answer)
                if reason or len(proved) != len(questions):
                    self._give_up(found, name, action, reason, self.session.seconds - began)
                    return
                found.proved[name, action] = proved
                seconds = sum(one.seconds for one in proved)
                self.session.settle(Obligation(name, action, "proved", seconds, ("z3",) if proved else ()))

    def _give_up(self, found: Induction, name: str, action: str, reason: str, seconds: float) -> None:
        found.invariant.remove(name)
        found.undecided[name] = f"{action or 'the initial states'}: {reason}"
        self.session.settle(Obligation(name, action, "unknown", seconds, (), reason))

    def _questions(self, found: Induction, name: str, action: str) -> tuple[list[list[Condition]], str]:
        """The conditions for each claim of a conjunct about an action; or none, and why."""
        try:
            return [self._conditions(found, claim) for claim in self._claims(name, action)], ""
        except Outside as outside:
            return [], f"{outside} has no formula for any size"

    def _answers(
        self, claims: Iterable[Sequence[Condition]], efforts: Sequence[Effort]
    ) -> Generator[Proved | str, None, None]:
        return prove_each(self.session, self.claims.model.signature, claims, efforts)

    def _claims(self, name: str, action: str) -> Iterable[Claim]:
        if action == INITIAL:
            return self.claims.initially(name)
        return self.claims.no_deadlock() if name == DEADLOCK else self.claims.preserved(name, action)

    def _conditions(self, found: Induction, claim: Claim, without: str = "") -> list[Condition]:
        """The conditions, any of which proves a claim, the most likely one first.

        To show that the conjunct `without` follows, no other that follows is assumed: the argument could be circular.
        """
        if claim.action == INITIAL:
            return [Condition(claim, {})]
        uses_derived = claim.after is not None and not without
        assumed = {
            name: self.claims.hypothesis(name, claim.after)
            for name in found.invariant
            if name in self.claims.here and (uses_derived or name not in found.follows) and name != without
        }
        # No step leaves a state beyond the boundary, but it is judged.
        is_judged_alone = claim.action == EVERY_STATE and claim.conjunct != DEADLOCK
        inside = [] if is_judged_alone else self._boundary
        conditions = []
        guess = self.guesses.get((claim.conjunct, claim.action))
        if guess is not None and claim.after is None and not without:
            some = {name: self.claims.hypothesis(name) for name in guess if name in found.invariant}
            conditions = [Condition(claim, some, inside)]
        if uses_derived:  # what follows says most in the fewest words
            some = {name: one for name, one in assumed.items() if name in found.follows}
            conditions = [Condition(claim, some, inside)]
        for most in sorted({0, *(turns(one) for one in assumed.values())}):
            some = {name: one for name, one in assumed.items() if turns(one) <= most}
            if not conditions or some != conditions[-1].assumed:
                conditions.append(Condition(claim, some, inside))
        return conditions

    def bounds_left(self, found: Induction) -> tuple[str, ...]:
        """The bounds that initial states and actions are not proved to stay within, in words."""
        left: dict[str, None] = {}
        asked: deque[str] = deque()

        def questions() -> Iterator[list[Condition]]:
            for claim in self.claims.begins_beyond_boundary():
                asked.append("an initial state may lie beyond the boundary")
                yield self._conditions(found, claim)
            for action in self.claims.actions:
                for what, claim in self.claims.leaves_bounds(action):
                    text = f"`{action}` may leave {what}"
                    if text not in left:
                        asked.append(text)
                        yield self._conditions(found, claim)

        for answer in self._answers(questions(), QUICK):
            text = asked.popleft()
            if isinstance(answer, str):
                left[text] = None
        return tuple(left)
