"""The terms and atoms of candidate lemmas, each held both as Python source and as an IR expression.

Invariant: the source and the expression have the same meaning. The source is shown to the user and evaluated
on the states of a small instance; the expression goes to the prover.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import evolve, field, frozen

from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    Coerce,
    Equal,
    Every,
    Expr,
    For,
    Length,
    Less,
    Literal,
    Local,
    Member,
    Not,
    Or,
    Quantifier,
)
from checker.compiler.ir.traversal import binders, iter_subexpressions, rewrite_bottom_up
from checker.compiler.ir.typing import same_type
from checker.lang.plain import is_text
from checker.lang.types import FiniteType, SetType


@frozen
class Variable:
    """A quantified variable. `text` is the spec's name for its type."""

    name: str
    type: FiniteType
    text: str

    @property
    def every(self) -> Expr:
        """The set of all values of the variable's type, as an IR expression."""
        return Every(type=SetType(self.type))

    @property
    def local(self) -> Expr:
        """The variable as an expression."""
        return Local(self.name, type=self.type)

    @property
    def loop(self) -> str:
        """The comprehension clause that ranges over the variable, as Python source."""
        return f"for {self.name} in self.every({self.text})"


@frozen
class Guard:
    """A test that an optional value is absent, such as `s.read[a] is None` guarding `s.read[a].version`."""

    source: str
    expr: Expr = field(repr=False)


@frozen
class Term:
    """An expression that can appear in a candidate lemma.

    It records the variables that it uses, words from which to name the lemma, and a complexity weight. The
    term is undefined when its `guard` holds.
    """

    source: str
    expr: Expr
    uses: frozenset[str] = frozenset()
    words: tuple[str, ...] = ()
    weight: int = 1
    guard: Guard | None = None

    @property
    def type(self) -> FiniteType:
        """The type of the term."""
        return self.expr.type


@frozen
class Atom:
    """An atomic formula from which candidate lemmas are built, such as `a in s.heard`.

    - `source` is its Python text, and `negated` is the text of its negation.
    - `flipped` holds both texts with their operands swapped, where an equivalent form exists.
    - `may_raise` is true if it calls a method of the spec.
    - `guard`, if set, makes it `guard or test`. Such an atom is never negated, because two shorter clauses
      say the same.
    - `negative` is true if its test is negated.
    """

    source: str
    negated: str
    expr: Expr = field(repr=False)
    uses: frozenset[str] = frozenset()
    words: tuple[str, ...] = ()
    weight: int = 1
    may_raise: bool = False
    flipped: tuple[str, str] = ("", "")
    guard: Guard | None = None
    negative: bool = False


@frozen
class SignedAtom:
    """A literal: an atom or its negation."""

    atom: Atom
    holds: bool

    @property
    def source(self) -> str:
        """The literal as Python source."""
        return self.atom.source if self.holds else self.atom.negated

    @property
    def disjuncts(self) -> tuple[str, ...]:
        """The literal's disjuncts as Python source: the guard, if there is one, and then the test."""
        guard = self.atom.guard
        if guard is None or not self.holds:
            return (self.source,)
        return (guard.source, self.source.removeprefix(f"{guard.source} or "))

    @property
    def is_premise(self) -> bool:
        """True for a negative literal, which acts as a premise when the clause is read as an implication."""
        return self.holds == self.atom.negative

    @property
    def expr(self) -> Expr:
        """The literal as an IR expression."""
        return self.atom.expr if self.holds else Not(self.atom.expr, type=BOOL)


# -- terms ----------------------------------------------------------------------------------------


def as_type(term: Term, type_: FiniteType) -> Expr:
    """Return the term's expression, coerced to a type that includes all of its values."""
    expr = term.expr
    if same_type(expr.type, type_):
        return expr
    if isinstance(expr, Literal):
        return evolve(expr, type=type_)
    return Coerce(expr, type=type_)


def constant_term(value: Any, source: str, type_: FiniteType, word: str = "") -> Term:
    """Return the term for a constant."""
    return Term(source, Literal(value, type=type_), frozenset(), (word,) if word else (), 1)


# -- atoms ----------------------------------------------------------------------------------------


def identical(term: Term, value: Term) -> Atom:
    """Build the atom `term is value`, for Enum members and None. A string is compared with `==`."""
    if is_text(value.type):
        return equal(term, value)
    expr = Equal(term.expr, as_type(value, term.type), type=BOOL)
    words = (*term.words, *value.words)
    return Atom(f"{term.source} is {value.source}", f"{term.source} is not {value.source}", expr,
                term.uses, words, term.weight)  # fmt: skip


def equal(left: Term, right: Term) -> Atom:
    """Build the atom `left == right`. The right term must fit the type of the left."""
    expr = Equal(left.expr, as_type(right, left.type), type=BOOL)
    words = (*left.words, "is", *right.words)
    flipped = (f"{right.source} == {left.source}", f"{right.source} != {left.source}")
    return Atom(f"{left.source} == {right.source}", f"{left.source} != {right.source}", expr,
                left.uses | right.uses, words, left.weight + right.weight - 1, flipped=flipped)  # fmt: skip


def less(left: Term, right: Term, *, strict: bool = False) -> Atom:
    """Build the integer atom `left <= right`, or `left < right` if `strict`."""
    expr = Less(left.expr, right.expr, strict, type=BOOL)
    sign, negated_sign, word = ("<", ">=", "below") if strict else ("<=", ">", "at_most")
    words = (*left.words, word, *right.words)
    flipped_sign, flipped_negated_sign = (">", "<=") if strict else (">=", "<")
    flipped = (
        f"{right.source} {flipped_sign} {left.source}",
        f"{right.source} {flipped_negated_sign} {left.source}",
    )
    return Atom(f"{left.source} {sign} {right.source}", f"{left.source} {negated_sign} {right.source}", expr,
                left.uses | right.uses, words, left.weight + right.weight, flipped=flipped)  # fmt: skip


def member(item: Term, collection: Term, item_type: FiniteType) -> Atom:
    """Build the atom `item in collection`, given the collection's item type."""
    expr = Member(as_type(item, item_type), collection.expr, type=BOOL)
    words = (*item.words, "in", *collection.words)
    return Atom(f"{item.source} in {collection.source}", f"{item.source} not in {collection.source}", expr,
                item.uses | collection.uses, words, item.weight + collection.weight - 1)  # fmt: skip


def empty(collection: Term) -> Atom:
    """Build the atom `len(collection) == 0`."""
    length = Length(collection.expr, type=INT)
    expr = Equal(length, Literal(0, type=INT), type=BOOL)
    return Atom(f"len({collection.source}) == 0", f"len({collection.source}) > 0", expr, collection.uses,
                ("no", *collection.words), collection.weight + 1)  # fmt: skip


def bool_atom(term: Term, *, may_raise: bool = False) -> Atom:
    """Build an atom from a Boolean term."""
    return Atom(term.source, f"not {term.source}", term.expr, term.uses, term.words, term.weight, may_raise)


def at_most(collection: Term, limit: int) -> Atom:
    """Build the atom `len(collection) <= limit`."""
    length = length_of(collection)
    atom = less(length, constant_term(limit, str(limit), INT, str(limit)))
    return evolve(atom, weight=collection.weight + 2)


def length_of(collection: Term) -> Term:
    """Build the term `len(collection)`."""
    expr = Length(collection.expr, type=INT)
    return evolve(collection, source=f"len({collection.source})", expr=expr,
                  words=("number", "of", *collection.words), weight=collection.weight + 1)  # fmt: skip


def add_guard(guard: Guard, atom: Atom) -> Iterator[Atom]:
    """Yield the atoms `guard or atom` and `guard or not atom`."""
    for source, expr, negative in ((atom.source, atom.expr, False),
                                   (atom.negated, Not(atom.expr, type=BOOL), True)):  # fmt: skip
        whole = f"{guard.source} or {source}"
        yield evolve(atom, source=whole, negated=f"not ({whole})", expr=Or((guard.expr, expr), type=BOOL),
                     weight=atom.weight + 1, flipped=("", ""), guard=guard, negative=negative)  # fmt: skip


def for_all(variable: Variable, literal: SignedAtom) -> Atom:
    """Build the atom `all(literal for variable in self.every(...))`."""
    body, atom = literal.expr, literal.atom
    expr = Quantifier("all", (For(variable.name, variable.every),), body, type=BOOL)
    source = f"all({literal.source} {variable.loop})"
    opposite = SignedAtom(atom, not literal.holds).source
    words = ("all" if literal.holds else "nowhere", *atom.words)
    return Atom(source, f"any({opposite} {variable.loop})", expr, atom.uses - {variable.name}, words,
                atom.weight + 2, atom.may_raise)  # fmt: skip


# -- names in expressions -------------------------------------------------------------------------


def rename_bound(expr: Expr, suffix: str) -> Expr:
    """Add a suffix to every name that the expression binds, so that the literals of a clause bind distinct names."""
    bound = {name for node in iter_subexpressions(expr) for name in binders(node)}

    def rename(node: Expr) -> Expr:
        if isinstance(node, Local) and node.name in bound:
            return evolve(node, name=f"{node.name}_{suffix}")
        if isinstance(node, Quantifier):
            loops = tuple(evolve(q, name=f"{q.name}_{suffix}") if isinstance(q, For) else q
                          for q in node.qualifiers)  # fmt: skip
            return evolve(node, qualifiers=loops)
        return node

    return rewrite_bottom_up(expr, rename) if bound else expr
