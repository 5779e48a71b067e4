"""Truth tables of atoms over states and variable bindings.

Each atom is evaluated once per state and per binding of the variables that it uses. The columns for each
frame are assembled from those results, in the format of `checker.proofs.lemmas.hitting_sets`.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from itertools import product
from typing import Any

from checker.proofs.lemmas.atoms import Atom
from checker.proofs.lemmas.evaluator import PILOT_STATES, Evaluator, Frame, group_by_variables, scatter

MIN_STATES = 100
"""Minimum number of states to evaluate, regardless of the time budget."""


class TruthTables:
    """The truth values of atoms on as many of the states as the time budget allows."""

    def __init__(
        self, evaluator: Evaluator, atoms: Sequence[Atom], states: Sequence[Any], seconds: float
    ) -> None:
        self._values = evaluator.values
        self._groups = group_by_variables(atoms)
        sample = self._fit_budget(evaluator, scatter(states), seconds)
        self._states = len(sample)
        self._cells = {uses: evaluator.cells(group, sample) for uses, group in self._groups.items()}

    def atoms(self, frame: Frame) -> list[Atom]:
        """Return the atoms that use only the quantified variables in `frame`."""
        return [atom for uses, group in self._groups.items() if uses <= frame.names for atom in group]

    def columns(self, frame: Frame) -> list[int]:
        """Return a bit mask of the true atoms for each state and each binding of the variables in `frame`."""
        names = [variable.name for variable in frame.variables]
        choices = list(product(*[self._values[name] for name in names]))
        masks = [0] * (self._states * len(choices))
        shift = 0
        for uses, group in self._groups.items():
            if not uses <= frame.names:
                continue
            keys = [tuple(x for name, x in zip(names, binding, strict=True) if name in uses)
                    for binding in choices]  # fmt: skip
            bits = (cells[key] << shift for cells in self._cells[uses] for key in keys)
            masks = [before | more for before, more in zip(masks, bits, strict=True)]
            shift += len(group)
        return masks

    def _fit_budget(self, evaluator: Evaluator, states: Sequence[Any], seconds: float) -> Sequence[Any]:
        """Return the longest prefix of the states that can be evaluated in about `seconds`."""
        pilot = states[:PILOT_STATES]
        started = time.monotonic()
        for group in self._groups.values():
            evaluator.cells(group, pilot)
        seconds_per_state = (time.monotonic() - started) / max(1, len(pilot))
        return states[: max(MIN_STATES, int(seconds / max(seconds_per_state, 1e-9)))]
