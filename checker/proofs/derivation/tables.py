"""Evaluates terms in sampled states, and picks the clauses that hold in all of them and are worth stating.

A row is one binding of a subject's variables in one state. A set of rows is an integer with a bit for each, so testing
a clause takes a few operations. Thousands of clauses hold, and most follow from others. So each row has a few
*variants*, in which some terms have other values. A clause is kept only if it excludes a variant that no simpler one does.
"""

from __future__ import annotations

import json
import operator
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from enum import Enum
from functools import cache, reduce
from random import Random
from typing import Any

from attrs import frozen

from checker.lang import types as ty
from checker.lang.plain import is_guessed, is_text
from checker.proofs.derivation.subjects import Term, Vocabulary, snake_case

MAX_ROWS, VARIANTS = 6000, 12

MIN_SUPPORT = 5
"""A clause must apply to this many rows."""

UNDEFINED = object()

_WORDS = {"==": "is", "!=": "is_not", "<": "below", "<=": "at_most", ">": "above", ">=": "at_least"}
_TESTS = dict(
    zip(_WORDS, (operator.eq, operator.ne, operator.lt, operator.le, operator.gt, operator.ge), strict=True)
)


@frozen(eq=False)
class Atom:
    """A test of some terms, and the rows in which it is true and false. Where its `needs` fail, it is neither."""

    text: str
    name: str
    needs: tuple[str, ...]
    terms: tuple[Term, ...]
    operator: str
    true: int
    false: int


@frozen
class Clause:
    """A lemma: for each binding of `loop` that meets the premises, the conclusion holds."""

    name: str
    loop: str
    premises: tuple[str, ...]
    conclusion: str

    @property
    def text(self) -> str:
        """The lemma as an expression."""
        condition = f" if {' and '.join(self.premises)}" if self.premises else ""
        return f"all({self.conclusion} {self.loop}{condition})"


Guard = tuple[Atom, ...]


def state_clause(
    subject: str, loop: str, guard: Guard, name: str, conclusion: str, needs: Iterable[str]
) -> Clause:
    """Return the clause that a guard implies a conclusion."""
    premises = [*(text for atom in guard for text in (*atom.needs, atom.text)), *needs]
    condition = f"_if_{'_and_'.join(atom.name for atom in guard)}" if guard else ""
    return Clause(f"{subject}_{name}{condition}", loop, tuple(dict.fromkeys(premises)), conclusion)


class Table:
    """The rows of a loop in the first of the states, which come with their models."""

    def __init__(self, vocabulary: Vocabulary, loop: str, variables: str, states: Sequence[Any]) -> None:
        self.vocabulary, self.loop, self._variables = vocabulary, loop, f"self, w, {variables}"
        bind = self._compile("self, w", f"[({self._variables}) {loop}]")
        self.rows: list[tuple[Any, ...]] = []
        for state in states:
            self.rows += bind(*state)
            if len(self.rows) >= MAX_ROWS:
                break
        self.real = (1 << len(self.rows)) - 1
        self._open = ((1 << len(self.rows) * (VARIANTS + 1)) - 1) ^ self.real
        self._random = Random(0)
        self.list_values, self._split = cache(self._list_values), cache(self._split_rows)
        self._atoms: dict[str, Atom] = {}

    def _compile(self, parameters: str, body: str) -> Callable[..., Any]:
        function: Callable[..., Any] = eval(f"lambda {parameters}: {body}", self.vocabulary.classes)  # noqa: S307 - names of fields and classes
        return function

    def compile(self, text: str, needs: Sequence[str] = ()) -> Callable[..., Any]:
        """Return an expression as a function of a row. It returns UNDEFINED where the needs fail."""
        self.vocabulary.classes["UNDEFINED"] = UNDEFINED
        return self._compile(self._variables, f"({text}) if {' and '.join(needs) or True} else UNDEFINED")

    def _list_values(self, term: Term) -> list[Any]:
        evaluate = self.compile(term.text, term.needs)
        return [evaluate(*row) for row in self.rows]

    def _split_rows(self, term: Term) -> Mapping[Any, int]:
        """Return the rows and variants in which a term has each value. An integer varies by a little."""
        size, random, values = len(self.rows), self._random, self.list_values(term)
        codes = {value: chr(index) for index, value in enumerate(dict.fromkeys(values))}
        text, zeros = "".join(map(codes.__getitem__, reversed(values))), "0" * len(codes)
        real = {x: int(text.translate(zeros[:i] + "1" + zeros[i + 1 :]), 2) for i, x in enumerate(codes)}
        real.pop(UNDEFINED, None)
        domain, rows = self._list_domain(term, real), defaultdict(int, real)
        for copy in range(1, VARIANTS + 1):
            varied = reduce(operator.and_, (random.getrandbits(size) for _ in range(2 + copy % 3)))
            shift = (
                random.choice((-1, 1, -1, 1, -2, 2))
                if domain is None
                else random.randrange(1, max(2, len(domain)))
            )
            for value, mask in real.items():
                if domain is not None:
                    other = domain[(domain.index(value) + shift) % len(domain)]
                else:
                    other = value + shift if is_guessed(term.type) else max(value + shift, term.type.low or 0)
                changed = 0 if term.text.startswith("self.") else mask & varied
                rows[value] |= (mask ^ changed) << copy * size
                rows[other] |= changed << copy * size
        return rows

    def _list_domain(self, term: Term, seen: Iterable[Any]) -> list[Any] | None:
        if isinstance(term.type, ty.IntType):
            return None
        return sorted({*seen, *list_constants(term)}, key=str)

    # -- atoms --

    def compare(self, a: Term, relation: str, b: Term, offset: Term | int = 0) -> Atom:
        """Return the atom that compares one term with another, to which it adds a number or a constant."""
        amount = offset if isinstance(offset, int) else self.list_values(offset)[0]
        true = false = 0
        for left, left_rows in self._split(a).items():
            passing = failing = 0
            for right, rows in self._split(b).items():
                if _TESTS[relation](left, right + amount if amount else right):
                    passing |= rows
                else:
                    failing |= rows
            true, false = true | left_rows & passing, false | left_rows & failing
        extra = f" + {getattr(offset, 'text', offset)}" if offset else ""
        text, name = f"{a.text} {relation} {b.text}{extra}", f"{a.name}_{_WORDS[relation]}_{b.name}"
        name += f"_plus_{getattr(offset, 'name', offset)}" if offset else ""
        return self._add(Atom(text, name, (*a.needs, *b.needs), (a, b), relation, true, false))

    def test(self, term: Term, relation: str, value: Any) -> Atom:
        """Return the atom that compares a term with a constant."""
        split = self._split(term)
        true = reduce(operator.or_, (rows for x, rows in split.items() if _TESTS[relation](x, value)), 0)
        text, name = format_test(self.vocabulary, term, relation, value)
        false = reduce(operator.or_, split.values(), 0) ^ true
        return self._add(Atom(text, name, term.needs, (term,), relation, true, false))

    def _add(self, atom: Atom) -> Atom:
        return self._atoms.setdefault(atom.text, atom)

    def list_modes(self, terms: Iterable[Term]) -> Iterator[Atom]:
        """Yield the tests of each flag and enumeration, and whether each integer is 0, which often stands for none."""
        for term in terms:
            constants = list_constants(term)
            yield from (self.test(term, "==", value) for value in constants)
            yield from (self.test(term, "!=", value) for value in constants if len(constants) > 2)
            if (
                isinstance(term.type, ty.IntType)
                and term.origin
                and (is_guessed(term.type) or not term.type.low)
            ):
                yield from (self.test(term, relation, 0) for relation in ("==", ">"))

    # -- clauses --

    def list_guards(self, guards: Iterable[Guard]) -> list[tuple[Guard, int]]:
        """Return each guard with its rows, shortest first. It must apply to enough rows, and no earlier one to the same."""
        distinct: dict[int, tuple[Guard, int]] = {}
        for guard in sorted(guards, key=len):
            rows = reduce(operator.and_, (atom.true for atom in guard), -1)
            if (rows & self.real).bit_count() >= MIN_SUPPORT:
                distinct.setdefault(rows & self.real, (guard, rows))
        return list(distinct.values())

    def assume(self, guard: Sequence[str], conclusion: str) -> None:
        """Exclude the variants that violate a known clause, if the table has its atoms."""
        atoms = [self._atoms.get(text) for text in (conclusion, *guard)]
        if atoms[0] is not None and None not in atoms:
            self._open &= ~reduce(operator.and_, (atom.true for atom in atoms[1:] if atom), atoms[0].false)

    def find_clauses(
        self, guards: Iterable[Guard], conclusions: Iterable[Atom]
    ) -> list[tuple[Guard, Atom, int]]:
        """Return the implications that hold in every row, each with the variants that it excludes. The best come first."""
        found = []
        goals = [(x, x.true & self.real, x.false & self.real) for x in dict.fromkeys(conclusions)]
        for guard, rows in self.list_guards(guards):
            real, variants = rows & self.real, rows & self._open
            for atom, true, false in goals:
                if not real & false and (bool(guard) == bool(false)) and (excluded := variants & atom.false):
                    if (real & true).bit_count() >= MIN_SUPPORT:
                        found.append((guard, atom, excluded))
        return sorted(found, key=lambda each: (len(each[0]), -each[2].bit_count()))


def drop_implied(
    subject: str, loop: str, clauses: Iterable[tuple[Guard, Atom, int]], rejected: Container[Clause]
) -> Iterator[tuple[Clause, Guard]]:
    """Yield the clauses that exclude a variant which no earlier one excludes."""
    covered = 0
    for guard, atom, excluded in clauses:
        if excluded & ~covered:
            clause = state_clause(subject, loop, guard, atom.name, atom.text, atom.needs)
            if clause not in rejected:
                covered |= excluded
                yield clause, guard


def list_constants(term: Term) -> Sequence[Any]:
    """Return the values of a flag or an enumeration."""
    if isinstance(term.type, ty.EnumType):
        return [member.value if is_text(term.type) else member for member in term.type.cls]
    return (True, False) if isinstance(term.type, ty.BoolType) else ()


def format_test(vocabulary: Vocabulary, term: Term, relation: str, value: Any) -> tuple[str, str]:
    """Return the text and the name of the comparison of a term with a constant."""
    if isinstance(value, bool):
        return (term.text, term.name) if value else term.opposite
    word = value.name if isinstance(value, Enum) else str(value)
    literal = f"{vocabulary.refer_to(type(value))}.{word}" if isinstance(value, Enum) else json.dumps(value)
    return f"{term.text} {relation} {literal}", f"{term.name}_{_WORDS[relation]}_{snake_case(word)}"
