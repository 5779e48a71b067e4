"""Derives the lemmas which say that a packet was sent, or that the history has a record.

    a member of `votes`       some `Vote` from it, to this node, in this term
    a leader                  such a `Vote` from each node of a majority, apart from itself
    a decision to commit      a yes from every participant

A *pattern* is a set of equations between the fields of such a witness and the terms of a subject. Intersecting the
patterns that each row has gives the largest that all rows have.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from functools import cache, partial
from itertools import combinations, islice, starmap
from typing import Any

from attrs import frozen

from checker.lang import types as ty
from checker.proofs.derivation.facts import Analysis
from checker.proofs.derivation.subjects import Subject, Term, Vocabulary, rename
from checker.proofs.derivation.tables import (
    Clause,
    Guard,
    Table,
    format_guarded,
    format_test,
    list_constants,
    state_clause,
)

MAX_ROWS = 300
"""Maximum number of rows on which a pattern is tested."""

MIN_ROWS = 20
"""A guard must apply to this many rows. Some packet fits a few rows by chance."""

NAMES = {"p": "q", "k": "q"}


@frozen(eq=False)
class Equation:
    """A test of one field of a witness. It compares the field with a term, or else with a constant."""

    slot: Term
    text: str
    term: Term | None = None
    constant: Any = None


@frozen
class Alternatives:
    """Clauses, the strongest first, each with a function that tests it on the samples."""

    clauses: Sequence[tuple[Clause, Callable[[], bool]]]

    def choose(self, rejected: Container[Clause]) -> Iterator[Clause]:
        """Yield the first that holds, and that the prover has not rejected."""
        return islice((clause for clause, holds in self.clauses if clause not in rejected and holds()), 1)


class WitnessFinder:
    """Finds the witnesses of one class for one subject. Instances with `smallest` nodes may lack them."""

    def __init__(self, vocabulary: Vocabulary, own: Analysis, witness: Subject, smallest: int) -> None:
        self._vocabulary, self._own, self._witness, self._smallest = vocabulary, own, witness, smallest
        self._slots = [term for term in witness.terms if term.is_scalar]
        terms = [term for term in own.terms if term.is_scalar]
        terms += [
            Term(f"{x.text} - 1", x.name, x.type, x.origin, x.needs)
            for x in terms
            if isinstance(x.type, ty.IntType) and vocabulary.quantities.is_index(x.origin)
        ]
        self._equations: list[Equation] = []
        for slot in self._slots:
            text = rename(slot.text, NAMES)
            related = (term for term in terms if vocabulary.are_comparable(slot, term))
            self._equations += [Equation(slot, f"{text} == {term.text}", term) for term in related]
            for value in list_constants(slot):
                test = rename(format_test(vocabulary, slot, "==", value)[0], NAMES)
                self._equations.append(Equation(slot, test, constant=value))
        values = ", ".join(format_guarded(x.text, x.needs) for x in self._slots)
        self._list_items = own.table.compile(f"{{({values or None},) {witness.loop}}}")
        self._match = cache(self._list_patterns)

    def _list_patterns(self, row: int) -> list[int]:
        """Return the largest patterns that a witness has in a row, with a bit for each equation."""
        table, bits = self._own.table, {slot: defaultdict[Any, int](int) for slot in self._slots}
        for index, equation in enumerate(self._equations):
            value = equation.constant if equation.term is None else table.list_values(equation.term)[row]
            if value is not ...:
                bits[equation.slot][value] |= 1 << index
        columns = list(bits.values())
        return _keep_largest(
            sum(map(dict.get, columns, item, [0] * len(item))) for item in self._list_items(*table.rows[row])
        )

    def find(self) -> Iterator[Alternatives]:
        """Yield the claims for each guard, unless a wider guard has the same."""
        table, found = self._own.table, list[tuple[int, int]]()
        guards = [
            (guard, rows & table.real)
            for guard, rows in table.list_guards([(), *combinations(self._own.modes, 1)])
        ]
        for guard, mask in sorted(guards, key=lambda each: -each[1].bit_count()):
            if guard and mask.bit_count() < MIN_ROWS:
                continue
            patterns = [-1]
            for row in islice(
                (x for x in _list_bits(mask) if len(table.rows[x][1].nodes) > self._smallest), MAX_ROWS
            ):
                patterns = _keep_largest(a & b for a in patterns for b in self._match(row))
                if not any(patterns):
                    break
            for pattern in (each for each in patterns if each > 0):
                if not any(not mask & ~rows and not pattern & ~wider for rows, wider in found):
                    found.append((mask, pattern))
                    yield from self._state(table, guard, mask, pattern)

    def _state(self, table: Table, guard: Guard, mask: int, pattern: int) -> Iterator[Alternatives]:
        equations = {x.slot: x for x in reversed([self._equations[index] for index in _list_bits(pattern)])}
        rows = [table.rows[row] for row in _list_bits(mask)]
        rows = [*(row for row in rows if len(row[1].nodes) == self._smallest), *rows[:MAX_ROWS]][
            : 2 * MAX_ROWS
        ]
        if (
            not any(self._own.subject.is_mentioned_in(x.term.text) for x in equations.values() if x.term)
            and self._own.subject.owner
        ):
            return
        needs = [text for x in equations.values() if x.term for text in x.term.needs]

        def holds(text: str) -> bool:
            return all(starmap(table.compile(text, needs), rows))

        def state(forms: Iterable[tuple[str, str]]) -> Alternatives:
            subject, witness = self._own.subject, self._witness.name
            return Alternatives(
                [
                    (
                        state_clause(f"{subject.name}_has_{word}{witness}", subject.loop, guard, text, needs),
                        partial(holds, text),
                    )
                    for word, text in forms
                ]
            )

        some = [("", self._format_some(equations.values()))]
        for voter in (slot for slot in self._slots if slot.is_node and slot not in equations):
            forms = self._list_quorums(voter, list(equations.values()))
            if voter.text == "p.to":  # a broadcast of a single node sends nothing
                some += forms if self._own.subject.variables[0] == "n" else ()
            else:
                yield state(forms)
        if any(x.term for x in equations.values()) or not guard:
            yield state(some)

    def _format_some(self, equations: Iterable[Equation]) -> str:
        tests = (
            text for x in equations for text in (*(rename(need, NAMES) for need in x.slot.needs), x.text)
        )
        return f"any({' and '.join(dict.fromkeys(tests))} {rename(self._witness.loop, NAMES)})"

    def _list_quorums(self, voter: Term, equations: Sequence[Equation]) -> Iterator[tuple[str, str]]:
        """Yield that all nodes of a role have a witness, or that a quorum has. A node may count itself without one."""
        vocabulary = self._vocabulary
        some = self._format_some([Equation(voter, f"{rename(voter.text, NAMES)} == u"), *equations])
        selves = [x.term.text for x in equations if x.term and x.term.is_node]
        for body in (some, *(f"u == {name} or {some}" for name in selves)):
            for role in (each for each in vocabulary.roles if not vocabulary.is_single(each)):
                loop = " if ".join(["for u in w.nodes", *vocabulary.has_role("w.nodes[u]", role)])
                yield "every_", f"all({body} {loop})"
        for body in (some, *(f"u == {name} or {some}" for name in selves)):
            yield from (
                ("quorum_of_", text)
                for text in vocabulary.format_quorums(f"{{u for u in w.nodes if {body}}}")
            )


def _keep_largest(patterns: Iterable[int]) -> list[int]:
    largest: list[int] = []
    for pattern in sorted(set(patterns), key=lambda each: (-each.bit_count(), each)):
        if all(pattern & ~other for other in largest):
            largest.append(pattern)
    return largest


def _list_bits(mask: int) -> Iterator[int]:
    return (index for index, digit in enumerate(reversed(f"{mask:b}")) if digit == "1")
