"""Candidate lemmas: short clauses over a spec's vocabulary that hold in the reachable states of a small instance.

`generate_candidates` builds atoms (`checker.proofs.vocabulary`) and evaluates them in the given states. It
keeps every minimal clause of up to three literals that holds in all of those states, except for tautologies.
A candidate is only a conjecture: the prover decides whether it is inductive, or an invariant of any other
instance.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable

from attrs import frozen

from checker.compiler.ir.nodes import BOOL, Expr, For, Or, Quantifier
from checker.compiler.ir.program import Predicate, Program
from checker.frontend.declarations import Declaration
from checker.proofs.lemmas.atoms import SignedAtom, rename_bound
from checker.proofs.lemmas.clauses import ClauseSearch, FrameClause
from checker.proofs.lemmas.evaluator import Frame
from checker.proofs.lemmas.formatting import format_formula, format_method, premises_first, suggest_name
from checker.proofs.lemmas.instances import Instance
from checker.proofs.lemmas.scope import Scope, scope_of


@frozen
class Candidate:
    """A conjectured lemma: a clause, universally quantified over the variables of `frame`."""

    scope: Scope
    name: str
    frame: Frame
    literals: tuple[SignedAtom, ...]
    cost: tuple[int, int]

    @property
    def predicate(self) -> Predicate:
        """The candidate as a predicate in the program's IR."""
        state = self.scope.state.source
        return Predicate(self.name, "lemma", (state,), self.body, self.text)

    @property
    def body(self) -> Expr:
        """The body of the predicate, in which the state has the name that the scope gives it."""
        parts = tuple(
            rename_bound(literal.expr, str(index))
            for index, literal in enumerate(premises_first(self.literals))
        )
        clause: Expr = parts[0] if len(parts) == 1 else Or(parts, type=BOOL)
        if not self.frame.variables:
            return clause
        loops = tuple(For(variable.name, variable.every) for variable in self.frame.variables)
        return Quantifier("all", loops, clause, type=BOOL)

    @property
    def source(self) -> str:
        """Python source of a `@lemma` method for the model class."""
        return format_method(self.scope, self.name, self.frame, self.literals)

    @property
    def text(self) -> str:
        """The candidate as a one-line Python expression."""
        return format_formula(self.frame, self.literals)


def generate_candidates(
    program: Program,
    declaration: Declaration,
    instance: Instance,
    *,
    limit: int = 5000,
    seconds: float = 3.0,
    stopped: Callable[[], bool] | None = None,
) -> list[Candidate]:
    """Return the simplest clauses that hold in all sampled states of a small instance.

    The program and its declaration may have larger constants than the instance.
    """
    deadline = time.monotonic() + seconds
    scope = scope_of(program, declaration)
    search = ClauseSearch(scope, instance, deadline, stopped or (lambda: False))
    names = _NameAllocator(set(dir(type(declaration.model))))
    return [_candidate(scope, clause, names) for clause in search.simplest(limit)]


def _candidate(scope: Scope, clause: FrameClause, names: _NameAllocator) -> Candidate:
    return Candidate(scope, names.allocate(clause.literals), clause.frame, clause.literals, clause.cost)


class _NameAllocator:
    """Allocates unique names for candidates, avoiding the model's existing attributes."""

    def __init__(self, taken: set[str]) -> None:
        self._taken = taken
        self._given: Counter[str] = Counter()

    def allocate(self, literals: tuple[SignedAtom, ...]) -> str:
        """Return a name derived from the literals (or "lemma"), with a numeric suffix if needed."""
        preferred = suggest_name(literals)
        name = preferred or self._add_number("lemma")
        while name in self._taken:
            name = self._add_number(preferred or "lemma")
        self._taken.add(name)
        return name

    def _add_number(self, stem: str) -> str:
        self._given[stem] += 1
        return f"{stem}_{self._given[stem] + (stem != 'lemma')}"
