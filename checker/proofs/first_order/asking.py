"""Asking Z3 about several claims at once, with the answers that one question after the other would have.

The rule that it keeps: no clock decides anything.  Answers are taken in the order in which the questions were put, and
only they decide which question is next.  So a claim is proved by the first of its attempts that refutes it, on any number
of cores.  Formulas are made in the caller's thread alone, while Z3 works in others.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Iterable, Iterator, Sequence

from attrs import frozen

from checker.proofs.first_order.conditions import Condition, Encoding
from checker.proofs.first_order.efforts import Effort, Proved, attempts
from checker.proofs.first_order.signature import Signature
from checker.proofs.first_order.smtlib import ASSUMED
from checker.proofs.session import Session
from checker.proofs.solvers.z3_first_order import Refuting

AT_ONCE = 3
"""So many questions are open at a time: one more than two cores work on, because answers are taken in order."""

HARD = 2
"""After so many attempts in vain, further ones at a claim begin without waiting for each other."""

NO_PROOF = "Z3 finds no proof"

Key = tuple[int, Encoding]
"""The place of a condition, and how it is said."""


def prove_each(
    session: Session, signature: Signature, claims: Iterable[Sequence[Condition]], efforts: Sequence[Effort]
) -> Generator[Proved | str, None, None]:
    """For each claim in turn its proof by one of its conditions, the most likely one first; or why there is none.

    Reads a few claims ahead.  A caller that does not need all answers closes the generator, which ends Z3's work.
    """
    new = (_Search(session, signature, conditions, efforts) for conditions in claims)
    searches: deque[_Search] = deque()
    running: deque[_Attempt] = deque()
    try:
        while True:
            while searches and (outcome := searches[0].outcome) is not None:
                searches.popleft()
                yield outcome
            search = _next(searches, new) if len(running) < AT_ONCE else None
            if search is not None:
                running.extend(search.begin())
            elif running:
                search = running[0].search
                search.take(running[0])
                running.popleft()
                for needless in [one for one in running if one.search.outcome is not None]:
                    needless.question.close()
                    running.remove(needless)
            else:
                return
    finally:
        for one in running:
            one.question.close()


def _next(searches: deque[_Search], new: Iterator[_Search]) -> _Search | None:
    """Whose attempt is to begin.  Earlier claims go first: where one has no proof, later ones may not be wanted."""
    search = next((one for one in searches if one.is_ready), None)
    if search is None and (search := next(new, None)) is not None:
        searches.append(search)
    return search


@frozen(eq=False)
class _Attempt:
    """A question that is open."""

    search: _Search
    key: Key
    question: Refuting


class _Search:
    """The attempts at one claim.  A condition that can hold is not asked again: with other seeds it still can."""

    def __init__(
        self,
        session: Session,
        signature: Signature,
        conditions: Sequence[Condition],
        efforts: Sequence[Effort],
    ) -> None:
        self._session = session
        self._signature = signature
        self._conditions = conditions
        self._left = deque(attempts(len(conditions), efforts))
        self._texts: dict[Key, str] = {}
        self._possible: set[Key] = set()
        self._begun = self._taken = 0
        self._seconds = 0.0
        self._reason = NO_PROOF
        self._proved: Proved | None = None

    @property
    def outcome(self) -> Proved | str | None:
        """The proof, or why there is none; None while that is open."""
        if self._proved is not None:
            return self._proved
        if self._left or self._begun > self._taken:
            return None
        return self._session.out_of_budget() or self._reason

    @property
    def is_ready(self) -> bool:
        """Whether another attempt may begin."""
        may = self._begun == self._taken or self._taken >= HARD
        return may and bool(self._left) and self._proved is None

    def begin(self) -> list[_Attempt]:
        """The next attempt, unless it is of no use."""
        session = self._session
        if reason := session.out_of_budget():
            self._reason = reason
            self._left.clear()
            return []
        effort, place = self._left.popleft()
        key, condition = (place, effort.encoding), self._conditions[place]
        if key not in self._texts:
            self._texts[key] = condition.text(self._signature, effort.encoding)
        if key in self._possible or not self._texts[key]:
            self._reason = NO_PROOF
            return []
        session.queries += 1
        self._begun += 1
        question = Refuting(
            self._texts[key],
            condition.names,
            steps=effort.steps,
            seed=session.seed + effort.seed,
            memory_mb=session.memory_mb,
            timeout_s=session.left(session.query_timeout_s),
            stopped=session.stopped,
        )
        return [_Attempt(self, key, question)]

    def take(self, attempt: _Attempt) -> None:
        """Wait for the answer to the earliest of its attempts that is open."""
        answer = attempt.question.answer()
        self._taken += 1
        self._seconds += answer.seconds
        self._reason = answer.reason or NO_PROOF
        if answer.status == "sat":
            self._possible.add(attempt.key)
        elif answer.status == "unsat":
            place, encoding = attempt.key
            core = frozenset(name.removeprefix(ASSUMED) for name in answer.core)
            self._proved = Proved(
                self._conditions[place].resting_on(core), encoding, self._taken, self._seconds
            )
