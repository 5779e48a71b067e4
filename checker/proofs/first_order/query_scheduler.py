"""Run Z3 on several claims in parallel, with the same results as a sequential run.

Invariant: timing never affects the outcome. Answers are consumed in the order in which the queries started,
and only those answers decide which query starts next. So each claim is proved by its first successful
attempt, on any number of cores. Formulas are built only in the calling thread; Z3 runs in worker threads.
"""

from collections import deque
from collections.abc import Generator, Iterable, Iterator, Sequence

from attrs import frozen

from checker.proofs.first_order.conditions import EXACT, Condition, Encoding
from checker.proofs.first_order.efforts import ClaimProof, Effort, schedule_attempts
from checker.proofs.first_order.signature import Signature
from checker.proofs.first_order.smtlib import ASSUMED
from checker.proofs.session import Session
from checker.proofs.solvers.stored_answers import compute_key, stored_answers
from checker.proofs.solvers.z3_first_order import FirstOrderAnswer, FirstOrderQuery

MAX_IN_FLIGHT, MAX_PER_CLAIM = 6, 2
"""Maximum numbers of queries in flight. Answers are consumed in order, so a hard query must not leave the cores idle."""

PARALLEL_AFTER = 2
"""After this many failed attempts at a claim, further attempts run in parallel."""

NO_PROOF = "Z3 finds no proof"

Key = tuple[int, Encoding]
"""The index of a verification condition, and its encoding."""


def prove_each(
    session: Session, signature: Signature, claims: Iterable[Sequence[Condition]], efforts: Sequence[Effort]
) -> Generator[ClaimProof | str]:
    """Yield a proof for each claim in order, or the reason why none was found.

    Each claim is a list of alternative verification conditions, the most promising first. The generator reads
    a few claims ahead; close it to stop Z3 if the remaining answers are not needed.
    """
    unstarted = (_Search(session, signature, conditions, efforts) for conditions in claims)
    searches: deque[_Search] = deque()
    running: deque[_Attempt] = deque()
    try:
        while True:
            while searches and (outcome := searches[0].outcome) is not None:
                searches.popleft()
                yield outcome
            search = _next_search(searches, unstarted) if len(running) < MAX_IN_FLIGHT else None
            if search is not None:
                running.extend(search.start_attempt() if search.is_ready else ())
            elif running:
                search = running[0].search
                search.finish_attempt(running[0])
                running.popleft()
                for needless in [attempt for attempt in running if attempt.search.outcome is not None]:
                    needless.close()
                    running.remove(needless)
            else:
                return
    finally:
        for attempt in running:
            attempt.close()


def _next_search(searches: deque[_Search], unstarted: Iterator[_Search]) -> _Search | None:
    """Pick the claim to attempt next. Earlier claims go first, because if one fails, later ones may not be needed."""
    search = next((candidate for candidate in searches if candidate.is_ready), None)
    if search is None and (search := next(unstarted, None)) is not None:
        searches.append(search)
    return search


@frozen(eq=False)
class _Attempt:
    """A query in flight, or the answer that it had in an earlier proof. `digest` is its key among the stored answers."""

    search: _Search
    key: Key
    digest: str
    query: FirstOrderQuery | FirstOrderAnswer

    def close(self) -> None:
        if not isinstance(self.query, FirstOrderAnswer):
            self.query.close()


class _Search:
    """Tracks the solver attempts at one claim. A query that answers "sat" is not retried with other seeds."""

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
        self._schedule = deque(schedule_attempts(len(conditions), efforts) if conditions else ())
        self._texts: dict[Key, str] = {}
        self._satisfiable: set[Key] = set()
        self._started = self._finished = 0
        self._seconds = 0.0
        self._reason = NO_PROOF
        self._proved: ClaimProof | None = None

    @property
    def outcome(self) -> ClaimProof | str | None:
        """The proof, the reason why there is none, or None while the search is unfinished."""
        if self._proved is not None:
            return self._proved
        if self._schedule or self._started > self._finished:
            return None
        return self._session.out_of_budget() or self._reason

    @property
    def is_ready(self) -> bool:
        """True if another solver attempt at this claim can start."""
        may_start = self._started - self._finished < (
            MAX_PER_CLAIM if self._finished >= PARALLEL_AFTER else 1
        )
        return may_start and bool(self._schedule) and self._proved is None

    def start_attempt(self) -> list[_Attempt]:
        """Start the next scheduled solver attempt. Return `[attempt]`, or `[]` if it was skipped."""
        session = self._session
        if reason := session.out_of_budget():
            self._reason = reason
            self._schedule.clear()
            return []
        effort, index = self._schedule.popleft()
        key, condition = (index, effort.encoding), self._conditions[index]
        if any((index, encoding) in self._satisfiable for encoding in EXACT):
            self._satisfiable.add(key)
        elif key not in self._texts:
            self._texts[key] = condition.text(self._signature, effort.encoding)
        if key in self._satisfiable or not self._texts[key]:
            self._reason = NO_PROOF
            return []
        session.queries += 1
        self._started += 1
        seed, model_based, digest = session.seed + effort.seed, effort.encoding != "triggers", ""
        if (stored := stored_answers.get()) is not None:
            digest = compute_key(self._texts[key], condition.names, effort.steps, seed, model_based)
            if digest in stored.earlier:
                return [_Attempt(self, key, digest, stored.earlier[digest])]
        query = FirstOrderQuery(
            self._texts[key],
            condition.names,
            steps=effort.steps,
            seed=seed,
            model_based=model_based,
            memory_mb=session.memory_mb,
            timeout_s=session.seconds_left(session.query_timeout_s),
            stopped=session.stopped,
            pool=session.contexts,
        )
        return [_Attempt(self, key, digest, query)]

    def finish_attempt(self, attempt: _Attempt) -> None:
        """Wait for the answer to this claim's oldest attempt in flight, and record it."""
        answer = attempt.query if isinstance(attempt.query, FirstOrderAnswer) else attempt.query.answer()
        if (stored := stored_answers.get()) is not None and answer.is_reproducible:
            stored.current[attempt.digest] = answer
        self._finished += 1
        self._seconds += answer.seconds
        self._reason = answer.reason or NO_PROOF
        if answer.status == "sat":
            self._satisfiable.add(attempt.key)
        elif answer.status == "unsat":
            index, encoding = attempt.key
            core = frozenset(name.removeprefix(ASSUMED) for name in answer.core)
            self._proved = ClaimProof(
                self._conditions[index].restrict_to(core), encoding, self._finished, self._seconds
            )
