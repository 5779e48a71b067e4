"""Evaluates terms in sampled states, and picks the clauses that hold in all of them and are worth stating.

A row is one binding of a subject's variables in one state. A set of rows is an integer with a bit for each, so testing
a clause takes a few operations. Thousands of clauses hold, and most follow from others. So each row has a few
*variants*, in which some terms have other values. A clause is kept only if it excludes a variant that no simpler one does.
"""

from __future__ import annotations

import json
import operator
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from copy import copy
from enum import Enum
from functools import cache, reduce
from itertools import chain, repeat, starmap
from math import inf
from random import Random
from typing import Any

from attrs import evolve, field, frozen

from checker.lang import types as ty
from checker.lang.errors import snake_case
from checker.lang.plain import is_guessed
from checker.proofs.derivation.subjects import Term, Vocabulary
from checker.proofs.first_order.relevance import Rank

MAX_ROWS, ROWS_PER_STATE, VARIANTS = 3000, 2, 12

MAX_NAME = 64
"""A longer name of a lemma leaves out the guard."""

MIN_SUPPORT = 8
"""A clause must apply to this many rows."""

MIN_EXCLUDED = (1, 3, 15, 40, 40)
"""How many further variants a clause must exclude, by the length of its guard. Of many long ones, some hold by chance."""

Row = tuple[Any, ...]
"""A model, its state, an earlier state of the same run, a state of any run, and then the values of the variables."""

OFFSET = "<= +"
"""The operator of an atom such as `a <= b + 1`. Small samples suggest it too readily to allow it a guard."""

_WORDS = {"==": "is", "!=": "is_not", "<": "below", "<=": "at_most", ">": "above", ">=": "at_least"}
_TESTS = dict(
    zip(_WORDS, (operator.eq, operator.ne, operator.lt, operator.le, operator.gt, operator.ge), strict=True)
)


@frozen(eq=False)
class Atom:
    """A test of some terms, and the rows in which it is true and false. Where a term is undefined, it is neither."""

    text: str
    name: str
    terms: tuple[Term, ...]
    operator: str
    true: int
    false: int

    @property
    def needs(self) -> list[str]:
        """The conditions under which it can be evaluated."""
        return [text for term in self.terms for text in term.needs]


Guard = tuple[Atom, ...]


@frozen
class Clause:
    """A lemma, as a name and an expression."""

    name: str
    text: str
    rank: Rank = field(default=Rank.PLAIN, eq=False)


def state_clause(name: str, loop: str, guard: Guard, conclusion: str, needs: Iterable[str]) -> Clause:
    """Return the lemma that a guard implies a conclusion, for each binding of a loop in which that can be evaluated."""
    premises = dict.fromkeys([*(text for atom in guard for text in (*atom.needs, atom.text)), *needs])
    condition = f" if {' and '.join(premises)}" if premises else ""
    suffix = f"_if_{'_and_'.join(atom.name for atom in guard)}" if guard else ""
    return Clause(
        name + suffix if len(name + suffix) <= MAX_NAME else name, f"all({conclusion} {loop}{condition})"
    )


@frozen
class Candidates:
    """The implications that hold in one table, the best first, each with the variants that it excludes."""

    subject: str
    loop: str
    implications: Sequence[tuple[Guard, Atom, int]]
    is_doubtful: Callable[[Guard, Atom], bool] = lambda *_: False

    def choose(self, rejected: Container[Clause]) -> Iterator[Clause]:
        """Yield those that exclude a further variant. A doubtful one hides no other that is not.

        One that the prover has rejected makes room for others, but not for its own conclusion in some mode.
        """
        covered, failed = 0, set[Atom]()
        for guard, atom, excluded in sorted(self.implications, key=lambda each: self.is_doubtful(*each[:2])):
            if (excluded & ~covered).bit_count() >= MIN_EXCLUDED[len(guard)]:
                clause = state_clause(f"{self.subject}_{atom.name}", self.loop, guard, atom.text, atom.needs)
                if clause in rejected:
                    failed.add(atom)
                elif atom not in failed or has_epoch(guard):
                    covered |= excluded
                    yield evolve(clause, rank=Rank.DOUBTFUL if self.is_doubtful(guard, atom) else Rank.PLAIN)


def has_epoch(guard: Guard) -> bool:
    """True if a guard says that two numbers are equal, such as the terms of a node and of a message."""
    return any(
        x.operator == "==" and len(x.terms) == 2 and isinstance(x.terms[0].type, ty.IntType) for x in guard
    )


class Table:
    """The rows of a loop in the first of some states. Each term varies a little on its own, except after `mix`."""

    def __init__(self, vocabulary: Vocabulary, loop: str, variables: str, states: Sequence[Row]) -> None:
        self.vocabulary, self._loop, self._variables = vocabulary, loop, "self, w, _earlier, _other"
        bind = self.compile(f"[({self._variables}, {variables}) {loop}]")
        self._variables += f", {variables}"
        self.rows: list[Row] = []
        # Rows from many states show more. But the order of a node's own sets differs between processes.
        self._random, per_state = (
            Random(0),
            inf if re.search(r"for \w+ in [stpr]\.", loop) else ROWS_PER_STATE,
        )
        for state in states:
            rows = bind(*state)
            self.rows += rows if len(rows) <= per_state else self._random.sample(rows, int(per_state))
            if len(self.rows) >= MAX_ROWS:
                break
        self.real = (1 << len(self.rows)) - 1
        self._mixed: Collection[Term] = ()
        self._mixed_rows: Sequence[Row] = ()
        self._copies, self._shared = 0, ""
        self.list_values, self._split = cache(self._list_values), cache(self._split_rows)

    def mix(
        self, terms: Collection[Term], variants: Sequence[Sequence[Row]], shared: Term | None = None
    ) -> Table:
        """Return a table whose variants evaluate some terms on other rows. A clause must relate those to the rest.

        A subexpression that those terms have `shared` is evaluated only once.
        """
        table, rows = copy(self), [*self.rows, *chain(*variants)]
        values = repeat(None) if shared is None else starmap(self.compile(shared.text, shared.needs), rows)
        table._mixed, table._copies, table._split = terms, len(variants) + 1, cache(table._split_rows)
        table._shared = "_shared" if shared is None else shared.text
        table._mixed_rows = [(*row, value) for row, value in zip(rows, values, strict=False)]
        return table

    def compile(self, text: str, needs: Sequence[str] = ()) -> Callable[..., Any]:
        """Return an expression as a function of a row. It returns `...` where the needs fail."""
        return self._define(self._variables, format_guarded(text, needs))

    def _define(self, parameters: str, body: str) -> Callable[..., Any]:
        function: Callable[..., Any] = eval(f"lambda {parameters}: {body}", self.vocabulary.classes)  # noqa: S307 - names of fields and classes
        return function

    def _list_values(self, term: Term) -> list[Any]:
        return list(starmap(self.compile(term.text, term.needs), self.rows))

    def _split_rows(self, term: Term) -> Mapping[Any, int]:
        """Return the rows and variants in which a term has each value."""
        if term in self._mixed:
            text = format_guarded(term.text, term.needs).replace(self._shared, "_shared")
            values = list(starmap(self._define(f"{self._variables}, _shared", text), self._mixed_rows))
        else:
            values = self.list_values(term)
        codes = {value: chr(index) for index, value in enumerate(dict.fromkeys(values))}
        text, zeros = "".join(map(codes.__getitem__, reversed(values))), "0" * len(codes)
        split = {x: int(text.translate(zeros[:i] + "1" + zeros[i + 1 :]), 2) for i, x in enumerate(codes)}
        split.pop(..., None)
        if not self._copies:
            return self._vary(term, split)
        shifts = [number * len(self.rows) for number in range(1 if term in self._mixed else self._copies)]
        return {value: _union(rows << shift for shift in shifts) for value, rows in split.items()}

    def _vary(self, term: Term, real: Mapping[Any, int]) -> Mapping[Any, int]:
        size, random, rows = len(self.rows), self._random, defaultdict(int, real)
        domain = sorted({*real, *self.vocabulary.list_constants(term)}, key=str)
        for number in range(1, VARIANTS + 1):
            varied = reduce(operator.and_, (random.getrandbits(size) for _ in range(2 + number % 3)))
            shift = random.choice((-1, 1, -1, 1, -2, 2))
            for value, mask in real.items():
                if not isinstance(term.type, ty.IntType):
                    other = domain[(domain.index(value) + shift) % len(domain)]
                else:
                    other = value + shift if is_guessed(term.type) else max(value + shift, term.type.low or 0)
                changed = 0 if term.text.startswith("self.") else mask & varied
                rows[value] |= (mask ^ changed) << number * size
                rows[other] |= changed << number * size
        return rows

    # -- atoms --

    def compare(self, a: Term, relation: str, b: Term, offset: Term | int = 0) -> Atom:
        """Return the atom that compares one term with another, to which it adds a number or a constant."""
        amount = offset if isinstance(offset, int) else self.list_values(offset)[0]
        true, test = 0, _TESTS[relation]
        for left, rows in self._split(a).items():
            passing = [
                x for right, x in self._split(b).items() if test(left, right + amount if amount else right)
            ]
            true |= rows & _union(passing)
        defined = _union(self._split(a).values()) & _union(self._split(b).values())
        text, name = f"{a.text} {relation} {b.text}", f"{a.name}_{_WORDS[relation]}_{b.name}"
        if a.name == b.name and relation in ("==", "!="):
            name = f"{'same' if relation == '==' else 'other'}_{a.name}"
        if offset:
            text += f" + {getattr(offset, 'text', offset)}"
            name += f"_plus_{getattr(offset, 'name', offset)}"
        return Atom(text, name, (a, b), OFFSET if offset else relation, true, defined ^ true)

    def test(self, term: Term, relation: str, value: Any) -> Atom:
        """Return the atom that compares a term with a constant."""
        split = self._split(term)
        true = _union(rows for x, rows in split.items() if _TESTS[relation](x, value))
        text, name = format_test(self.vocabulary, term, relation, value)
        return Atom(text, name, (term,), relation, true, _union(split.values()) ^ true)

    def adopt(self, atom: Atom) -> Atom:
        """Return an atom of another table, evaluated in this one."""
        split = self._split(Term(atom.text, "", ty.BoolType(), needs=tuple(atom.needs)))
        return Atom(atom.text, atom.name, atom.terms, atom.operator, split.get(True, 0), split.get(False, 0))

    def list_modes(self, terms: Iterable[Term]) -> Iterator[Atom]:
        """Yield the tests of each flag and enumeration, and whether each counter is 0, which often stands for none."""
        for term in terms:
            constants = self.vocabulary.list_constants(term)
            yield from (self.test(term, "==", value) for value in constants)
            yield from (self.test(term, "!=", value) for value in constants if len(constants) > 2)
            if (
                self.vocabulary.is_ordered(term)
                and not any(need.startswith("0 <= ") for need in term.needs)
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

    def find_clauses(
        self,
        subject: str,
        guards: Iterable[Guard],
        conclusions: Iterable[Atom],
        fits: Callable[[Guard, Atom], bool] | None = None,
    ) -> Candidates:
        """Return the implications that hold in every row. A loop without any row may be impossible."""
        if not self.rows:
            return Candidates(subject, self._loop, [((), Atom("False", "never", (), "", 0, 1), 1)])
        found = []
        goals = [(x, x.true & self.real, x.false & self.real) for x in dict.fromkeys(conclusions)]
        exact = [goal for goal in goals if goal[0].operator != OFFSET]
        for guard, rows in self.list_guards(guards):
            real = rows & self.real
            for atom, true, false in exact if guard else goals:
                is_implied = not real & false and (excluded := rows & atom.false)
                if (
                    is_implied
                    and excluded.bit_count() >= MIN_EXCLUDED[len(guard)]
                    and (real & true).bit_count() >= MIN_SUPPORT
                ):
                    found.append((guard, atom, excluded))
        found = [each for each in found if fits is None or fits(*each[:2])]
        found.sort(key=lambda each: (len(each[0]), -each[2].bit_count()))
        return Candidates(subject, self._loop, found)


def _union(masks: Iterable[int]) -> int:
    return reduce(operator.or_, masks, 0)


def format_guarded(text: str, needs: Sequence[str]) -> str:
    """Return an expression that is `...` where the needs of another fail."""
    return f"(({text}) if {' and '.join(needs)} else ...)" if needs else f"({text})"


def format_test(vocabulary: Vocabulary, term: Term, relation: str, value: Any) -> tuple[str, str]:
    """Return the text and the name of the comparison of a term with a constant."""
    if isinstance(value, bool):
        return (term.text, term.name) if value else term.opposite
    word = value.name if isinstance(value, Enum) else str(value)
    literal = (
        f"{vocabulary.refer_to(type(value))}.{word}"
        if isinstance(value, Enum)
        else json.dumps(value, ensure_ascii=False)
    )
    return f"{term.text} {relation} {literal}", f"{term.name}_{_WORDS[relation]}_{snake_case(word)}"
