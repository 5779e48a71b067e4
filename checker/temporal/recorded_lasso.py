"""Evaluates a temporal property on a recorded lasso: whether the lasso violates the property, and whether it is fair.

For replays.  Nothing is searched: the definitions are asked, under the fairness that the model has now.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise

from checker.explore.exploration import Move
from checker.explore.system import State, System
from checker.lang.declarations import Declaration, Temporal
from checker.temporal.alphabet import Letters
from checker.temporal.claims import Claim, claims_of, model_fairness
from checker.temporal.evaluate import Evaluation
from checker.temporal.explain import why_false
from checker.temporal.graph import Path, Source
from checker.temporal.lasso import real_lasso
from checker.temporal.steps import steps_from


def told_of(
    declaration: Declaration,
    prop: Temporal,
    system: System,
    moves: Sequence[Move],
    loop: int,
    meaning: str | None = None,
) -> tuple[str, ...]:
    """Lines on whether a lasso of the model refutes a property; each step of it changes the state.

    `meaning` says what it means that the property is false, where its name does not.

    Raises SpecError for what is wrong with the property's formula, or with fairness.
    """
    letters = Letters(declaration)
    claims = claims_of(declaration, prop, letters, model_fairness(declaration, letters))
    evaluation = _evaluation(system, letters, moves, loop)
    refuted = [claim for claim in claims if not evaluation.of(claim.formula)[0]]
    if not refuted:
        return (f"`{prop.name}` is true of this behaviour",)
    claim, unfair = min(((one, _unfair(one, evaluation)) for one in refuted), key=lambda pair: len(pair[1]))
    about = () if meaning is None else (meaning,)
    if not unfair:
        why = why_false(claim, evaluation)
        return (f"`{prop.name}` is false of this behaviour, which is fair", *about, *why)
    head = f"`{prop.name}` is false of this behaviour, but it is not fair, so it does not count"
    return (head, *about, *unfair)


def _evaluation(system: System, letters: Letters, moves: Sequence[Move], loop: int) -> Evaluation:
    source = Source(system, letters, (), None, lambda: None)
    states = [move.state for move in moves]
    marks = tuple(_marks(system, letters, before.state, after.state) for before, after in pairwise(moves))
    return Evaluation(real_lasso(source, Path(tuple(range(len(states))), marks, loop), states), letters)


def _marks(system: System, letters: Letters, before: State, after: State) -> int:
    """The marks of a step, by all actions that make it; none where the model takes it no more."""
    return next((step.marks for step in steps_from(system, letters, before) if step.after == after), 0)


def _unfair(claim: Claim, evaluation: Evaluation) -> list[str]:
    """The assumptions that the lasso does not satisfy."""
    return [
        f"it breaks {assumption.title}"
        for assumption in claim.assumptions
        if not evaluation.fair(assumption.constraint)
    ]
