"""Evaluate atoms on concrete states in CPython, exactly as they would run if pasted into the spec.

A *frame* is the set of at most two variables that a clause quantifies over.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from itertools import islice, product
from math import gcd
from typing import Any

from attrs import frozen

from checker.lang.model import Model
from checker.lang.values import order
from checker.proofs.lemmas.atoms import Atom, Variable
from checker.proofs.lemmas.awaits import namespace_of
from checker.proofs.lemmas.scope import Scope

MAX_ATOMS_PER_GROUP = 48
"""Maximum number of atoms evaluated for each set of variables. The simplest are kept."""

PILOT_STATES = 8
"""Number of states used to estimate the evaluation time of an atom."""

MAX_CALL_S = 2e-4
"""An atom that calls a method of the spec is dropped if one call takes longer than this."""

Cells = dict[tuple[Any, ...], int]
"""The truth values of atoms in one state: a bit mask for each assignment of the quantified variables."""


@frozen
class Frame:
    """The universally quantified variables of a clause: none, one or two."""

    variables: tuple[Variable, ...]

    @property
    def names(self) -> frozenset[str]:
        """The names of the variables."""
        return frozenset(variable.name for variable in self.variables)

    @property
    def subsets(self) -> list[frozenset[str]]:
        """The subsets of the variables that an atom may use."""
        return [frozenset(), *[frozenset({variable.name}) for variable in self.variables], self.names]


def frames(scope: Scope) -> Iterator[Frame]:
    """Yield every set of at most two variables that a clause may quantify over, smallest first."""
    domains = scope.domains
    yield Frame(())
    yield from (Frame((domain.first,)) for domain in domains)
    yield from (Frame((domain.first, domain.second)) for domain in domains)
    for index, left in enumerate(domains):
        yield from (Frame((left.first, right.first)) for right in domains[index + 1 :])


class Evaluator:
    """Evaluates atoms on the states of one model."""

    def __init__(self, scope: Scope, model: Model[Any]) -> None:
        self._scope = scope
        self._model = model
        self._namespace = {**scope.namespace, **namespace_of(scope)}
        variables = [v for frame in frames(scope) for v in frame.variables]
        self.values = {variable.name: self._values_of(variable) for variable in variables}

    def select_evaluable(self, atoms: Sequence[Atom], states: Sequence[Any]) -> list[Atom]:
        """Return the simplest atoms, dropping those that raise or are too slow on a sample of the states."""
        usable: list[Atom] = []
        for group in group_by_variables(atoms).values():
            simplest = sorted(group, key=lambda atom: atom.weight)
            safe = (atom for atom in simplest if not atom.may_raise or self._is_evaluable(atom, states))
            usable.extend(islice(safe, MAX_ATOMS_PER_GROUP))
        return usable

    def _is_evaluable(self, atom: Atom, states: Sequence[Any]) -> bool:
        """True if the atom evaluates quickly and without raising on a sample of the states."""
        sample = scatter(states)[: PILOT_STATES * 4]
        try:
            # CPU time and a second trial, so that neither a busy machine nor a garbage collection drops an atom.
            return any(self._cpu_seconds_per_call(atom, sample) <= MAX_CALL_S for _ in range(2))
        except Exception:
            return False

    def _cpu_seconds_per_call(self, atom: Atom, states: Sequence[Any]) -> float:
        started = time.thread_time()
        calls = sum(len(cells) for cells in self.cells([atom], states))
        return (time.thread_time() - started) / calls

    def cells(self, group: Sequence[Atom], states: Sequence[Any]) -> list[Cells]:
        """Evaluate a group of atoms that use the same variables, and return their truth values for each state."""
        names = [name for name in self.values if name in group[0].uses] if group else []
        choices = list(product(*[self.values[name] for name in names]))
        evaluate, model = self._compile(group, names), self._model
        masks: dict[tuple[Any, ...], int] = {}
        rows = []
        for state in states:
            cells = {}
            for binding in choices:
                truths = evaluate(model, state, *binding)
                mask = masks.get(truths)
                if mask is None:
                    mask = masks[truths] = _bits(truths)
                cells[binding] = mask
            rows.append(cells)
        return rows

    def _compile(self, atoms: Sequence[Atom], names: Sequence[str]) -> Callable[..., tuple[Any, ...]]:
        parameters = ", ".join(["self", self._scope.state.source, *names])
        text = f"lambda {parameters}: ({''.join(atom.source + ', ' for atom in atoms)})"
        function: Callable[..., tuple[Any, ...]] = eval(text, self._namespace)  # noqa: S307 - generated source
        return function

    def _values_of(self, variable: Variable) -> list[Any]:
        every = eval(f"lambda self: self.every({variable.text})", self._namespace)  # noqa: S307 - generated source
        return sorted(every(self._model), key=order)


def _bits(truths: tuple[Any, ...]) -> int:
    """Pack Booleans into an integer, lowest bit first. Raises TypeError for any other value."""
    if any(type(value) is not bool for value in truths):
        raise TypeError("an atom is neither true nor false")
    return sum(1 << index for index, value in enumerate(truths) if value)


def group_by_variables(atoms: Sequence[Atom]) -> dict[frozenset[str], list[Atom]]:
    """Group atoms by the set of variables that they use."""
    groups: dict[frozenset[str], list[Atom]] = {}
    for atom in atoms:
        groups.setdefault(atom.uses, []).append(atom)
    return groups


def scatter(states: Sequence[Any]) -> list[Any]:
    """Reorder the states so that every prefix is an even sample of the whole list."""
    count = len(states)
    step = max(1, int(count * 0.618))
    while gcd(step, count) > 1:
        step += 1
    return [states[index * step % count] for index in range(count)]
