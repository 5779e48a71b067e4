"""Search for the simplest clauses that hold in all sampled states.

For each frame of variables, the atoms are evaluated into a truth table, whose minimal clauses are the
candidates. Four kinds of clause are skipped:

- Clauses that do not use every variable, because a smaller frame covers them.
- Clauses that equal an earlier one up to renaming of variables.
- Clauses with the literal `a != b`, which are equivalent to a clause over one variable.
- Clauses that also hold in random states, because they say nothing about the protocol.
"""

from __future__ import annotations

import heapq
import re
import time
from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Any

from attrs import frozen

from checker.frontend.declarations import Declaration, declare
from checker.proofs.lemmas.atoms import Atom, SignedAtom
from checker.proofs.lemmas.evaluator import Evaluator, Frame, frames
from checker.proofs.lemmas.hitting_sets import Clause, Table, minimal_clauses
from checker.proofs.lemmas.instances import Instance
from checker.proofs.lemmas.random_states import random_value
from checker.proofs.lemmas.scope import Scope
from checker.proofs.lemmas.truth_tables import TruthTables
from checker.proofs.vocabulary import generate_atoms

MAX_LITERALS = 3
"""Maximum number of literals in a clause."""

RANDOM_STATES = 400
"""Number of random, possibly unreachable states that are used to detect tautologies."""

MIN_EXPECTED_FAILURES = 10.0
"""Threshold for treating a clause as a tautology.

The clause must never fail in the random states, although chance alone predicts at least this many failures.
"""

MAX_CLAUSES = 400_000
"""The search stops after finding this many clauses."""


@frozen
class FrameClause:
    """A clause with its quantified variables (`frame`). `cost` is the sort key (number of literals, complexity)."""

    cost: tuple[int, int]
    frame: Frame
    literals: tuple[SignedAtom, ...]


class ClauseSearch:
    """A search for clauses over the states of one instance. It stops early at the deadline `until`."""

    def __init__(self, scope: Scope, instance: Instance, until: float, stopped: Callable[[], bool]) -> None:
        self._scope = scope
        self._until = until
        self._stopped = stopped
        seconds = max(0.0, until - time.monotonic()) / 4
        declaration = declare(instance.model)
        states, random_states = instance.states, _random_states(declaration)
        if declaration.plain:
            states = tuple(map(declaration.thaw, states))
        evaluator = Evaluator(scope, instance.model)
        variable_sets = {part for frame in frames(scope) for part in frame.subsets}
        candidates = [atom for atom in generate_atoms(scope) if atom.uses in variable_sets]
        atoms = evaluator.select_evaluable(candidates, [*states, *random_states])
        try:
            self._reached = TruthTables(evaluator, atoms, states, seconds)
            self._random = TruthTables(evaluator, atoms, random_states, seconds)
        except Exception:  # a method of the spec raised in a state outside the pilot sample
            atoms = [atom for atom in atoms if not atom.may_raise]
            self._reached = TruthTables(evaluator, atoms, states, seconds)
            self._random = TruthTables(evaluator, atoms, random_states, seconds)

    def simplest(self, limit: int) -> list[FrameClause]:
        """Return up to `limit` clauses, simplest first. The result is deterministic unless the search stops early."""
        all_frames = list(frames(self._scope))
        clauses: list[FrameClause] = []
        for index, frame in enumerate(all_frames):
            now = time.monotonic()
            if now >= self._until or self._stopped() or len(clauses) > MAX_CLAUSES:
                break
            frame_deadline = now + (self._until - now) / (len(all_frames) - index)
            clauses.extend(self._search_frame(frame, frame_deadline, MAX_CLAUSES - len(clauses)))
        return heapq.nsmallest(limit, clauses, key=lambda clause: clause.cost)

    def _search_frame(self, frame: Frame, until: float, limit: int) -> Iterator[FrameClause]:
        atoms = self._reached.atoms(frame)
        unused = [2 * index + 1 for index, atom in enumerate(atoms) if atom.guard is not None]
        reached = Table(len(atoms), sorted(set(self._reached.columns(frame))), unused)
        random_table = Table(len(atoms), self._random.columns(frame))
        variants = _Variants(frame, atoms)
        for count, clause in enumerate(minimal_clauses(reached, MAX_LITERALS, until)):
            if count > limit or (not count & 255 and self._stopped()):
                return
            used = frozenset(name for literal in clause for name in atoms[literal // 2].uses)
            if used != frame.names or not variants.is_first(clause) or _is_tautology(random_table, clause):
                continue
            literals = tuple(SignedAtom(atoms[literal // 2], literal % 2 == 0) for literal in clause)
            if any(_is_disequality(frame, signed) for signed in literals):
                continue
            weight = len(frame.variables) + sum(signed.atom.weight for signed in literals)
            yield FrameClause((len(literals), weight), frame, literals)


def _is_disequality(frame: Frame, literal: SignedAtom) -> bool:
    """True if the literal is `a != b`, which makes the clause equivalent to one over a single variable."""
    if literal.holds or len(frame.variables) < 2:
        return False
    first, second = (variable.name for variable in frame.variables)
    return literal.atom.source in (f"{first} == {second}", f"{second} == {first}")


def _random_states(declaration: Declaration) -> list[Any]:
    """Return a deterministic sample of well-typed states, which need not be reachable."""
    rng = Random(0)
    try:
        states = [random_value(declaration.state, rng) for _ in range(RANDOM_STATES)]
        return list(map(declaration.thaw, states)) if declaration.plain else states
    except Exception:
        return []  # an unbounded type, or a class that rejects some values


def _is_tautology(random_table: Table, clause: Clause) -> bool:
    """True if a clause is probably a tautology: it holds in all random states, and that is unlikely to be chance."""
    if not random_table.columns or not random_table.holds(clause):
        return False
    return len(clause) == 1 or random_table.expected_failures(clause) >= MIN_EXPECTED_FAILURES


class _Variants:
    """Picks one representative among clauses that differ only by swapping the two variables."""

    def __init__(self, frame: Frame, atoms: Sequence[Atom]) -> None:
        self._swapped: dict[int, int] | None = None
        types = {variable.type for variable in frame.variables}
        if len(frame.variables) == 2 and len(types) == 1:
            first, second = (variable.name for variable in frame.variables)
            self._swapped = _swap_variables(atoms, first, second)

    def is_first(self, clause: Clause) -> bool:
        """True if the clause sorts no later than the clause with its variables swapped."""
        if self._swapped is None:
            return True
        swapped = [self._swapped.get(literal) for literal in clause]
        return None in swapped or clause <= tuple(sorted(index for index in swapped if index is not None))


def _swap_variables(atoms: Sequence[Atom], first: str, second: str) -> dict[int, int]:
    """Map each literal to the literal that results from swapping the two variables."""
    literal_by_source: dict[str, int] = {}
    for index, atom in enumerate(atoms):
        for source, literal in ((atom.source, 2 * index), (atom.negated, 2 * index + 1),
                                (atom.flipped[0], 2 * index), (atom.flipped[1], 2 * index + 1)):  # fmt: skip
            literal_by_source.setdefault(source, literal)
    names = re.compile(rf"(?<![.\w])({first}|{second})(?!\w)")
    swap = {first: second, second: first}
    mapping = {}
    for index, atom in enumerate(atoms):
        for literal, source in ((2 * index, atom.source), (2 * index + 1, atom.negated)):
            changed = names.sub(lambda match: swap[match.group()], source)
            if changed in literal_by_source:
                mapping[literal] = literal_by_source[changed]
    return mapping
