"""Reduce the inferred lemmas to a minimal set: the proof needs every lemma that remains.

Following unsat cores transitively from the goals discards the lemmas that the proof does not use. The rest
are removed by bisection, costliest half first and down to single lemmas, as long as the goals stay proved. A
removal only rechecks the claims that depended on the removed lemmas. A lemma that cannot be removed now
cannot be removed later either, so each is tried once.

The reduction runs twice: from the lemmas that the proof happens to use, and from the cheapest lemmas that
suffice. The shorter result wins.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from checker.proofs.candidates import Candidate
from checker.proofs.consecution import Consecution, Undecided

TIME_SHARE = 0.6
"""Fraction of the remaining time that minimisation may use. The rest is needed to rerun the proof with the lemmas."""


class Support:
    """Finds the conjuncts that are needed, directly or indirectly, to prove some goals inductive."""

    def __init__(self, consecution: Consecution) -> None:
        self._consecution = consecution

    def find(self, goals: Sequence[str], among: frozenset[str]) -> frozenset[str] | None:
        """Return an inductive subset of `among` that proves the goals, or None if there is none.

        A goal that is a state predicate must itself be in `among`.
        """
        remaining = among
        if any(goal in self._consecution.theory.invariants and goal not in remaining for goal in goals):
            return None
        while True:
            reached, failed = self._follow_cores(goals, remaining)
            if failed is None:
                return reached
            if failed in goals:
                return None
            remaining -= {failed}

    def _follow_cores(self, goals: Sequence[str], among: frozenset[str]) -> tuple[frozenset[str], str | None]:
        """Collect the conjuncts that the goals depend on, by following unsat cores.

        Also return the first conjunct whose induction step fails, or None if none does.
        """
        reached = frozenset(goals) & among
        worklist, seen = list(goals), set(goals)
        while worklist:
            name = worklist.pop()
            for claim in self._consecution.claims(name):
                core = self._consecution.find_core(claim, reached)
                if core is None:
                    core = self._consecution.find_core(claim, among)
                if core is None:
                    return reached, name
                reached |= core
                worklist += sorted(core - seen)
                seen |= core
        return reached, None


def minimise_lemmas(
    consecution: Consecution, goals: Sequence[str], kept: Sequence[str], candidates: Sequence[Candidate]
) -> list[Candidate]:
    """Return a minimal subset of the kept candidates that still proves the goals.

    If time runs out, return the smallest subset found so far, which at worst is all of them.
    """
    session = consecution.session
    by_name = {candidate.name: candidate for candidate in candidates if candidate.name in set(kept)}
    everything, support = frozenset(kept), Support(consecution)
    results = [everything, everything]
    time_left = session.seconds_left()
    with session.time_limit(None if time_left is None else time_left * TIME_SHARE, "minimising the lemmas"):
        try:
            for index, start in enumerate((_start_from_cores, _start_from_cheapest)):
                for subset in _shrink(support, goals, everything, by_name, start):
                    results[index] = subset
                    needed = sum(name in subset for name in by_name)
                    session.begin(f"looking for lemmas: {needed} of {len(by_name)} suffice")
        except Undecided:
            pass
    alternatives = [[candidate for name, candidate in by_name.items() if name in names] for names in results]
    return min(alternatives, key=_reading_cost)


def _reading_cost(lemmas: Sequence[Candidate]) -> tuple[int, int]:
    """Return a sort key that measures how long the lemmas are to read."""
    return sum(len(lemma.literals) + 1 for lemma in lemmas), sum(lemma.cost[1] for lemma in lemmas)


def _shrink(
    support: Support,
    goals: Sequence[str],
    kept: frozenset[str],
    by_name: dict[str, Candidate],
    start: Callable[[Support, Sequence[str], frozenset[str], Sequence[str]], Iterator[frozenset[str]]],
) -> Iterator[frozenset[str]]:
    """Yield ever smaller subsets of `kept` that prove the goals."""
    costly = sorted(by_name.values(), key=lambda lemma: lemma.cost, reverse=True)
    order = [candidate.name for candidate in costly]
    remaining = kept
    for remaining in start(support, goals, kept, order):
        yield remaining
    worklist = [order]
    while worklist:
        batch = [name for name in worklist.pop(0) if name in remaining]
        without = support.find(goals, remaining - frozenset(batch)) if batch else None
        if without is not None:
            remaining = without
            yield remaining
        elif len(batch) > 1:
            middle = len(batch) // 2
            worklist[:0] = [batch[:middle], batch[middle:]]


def _start_from_cores(
    support: Support, goals: Sequence[str], kept: frozenset[str], order: Sequence[str]
) -> Iterator[frozenset[str]]:
    """Yield a starting point for minimisation: the members of `kept` that the goals' proofs actually use."""
    subset = support.find(goals, kept)
    if subset is not None:
        yield subset


def _start_from_cheapest(
    support: Support, goals: Sequence[str], kept: frozenset[str], order: Sequence[str]
) -> Iterator[frozenset[str]]:
    """Yield sets of conjuncts that prove the goals, excluding as many of the longest lemmas as possible."""
    low, high = 0, len(order)
    subset = support.find(goals, kept)
    while subset is not None:
        yield subset
        while low < high:
            middle = (low + high + 1) // 2
            subset = support.find(goals, kept - frozenset(order[:middle]))
            if subset is not None:
                low = middle
                break
            high = middle - 1
        else:
            return
