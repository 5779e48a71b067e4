"""The schedule of attempts to refute one query: the encoding, step limit and seed of each attempt.

Whether Z3 finds a refutation soon hangs on the order in which it tries things.  So it is asked several times for a short
while, each time with another seed, before it is asked for longer.  Effort is counted in Z3's own steps: a slow machine
takes longer, and has the same answers.
"""

from __future__ import annotations

from collections.abc import Sequence

from attrs import frozen

from checker.proofs.first_order.conditions import Condition, Encoding


@frozen
class Effort:
    """One attempt at a question: how functions are said, how many steps Z3 may take, and what is added to the seed."""

    encoding: Encoding
    steps: int
    seed: int = 0


SHORT, SOON, LATER, LAST = 100_000, 400_000, 1_000_000, 4_000_000
"""Steps of Z3: a tenth of a second, less than half a second, one second, and four."""

QUICK = (Effort("repeated", SHORT), Effort("relations", SOON), Effort("relations", SOON, 1))
"""What is tried where nothing hangs on the answer, and of the assumptions that are most likely to be enough."""

FIRST = (*QUICK, Effort("functions", SOON), Effort("relations", LATER, 2), Effort("relations", LATER, 3))
"""What is tried of everything.  The hardest claim of the library takes 200,000 to 750,000 steps, depending on the seed."""

MORE = (
    *FIRST,
    *(Effort("relations", LATER, seed) for seed in range(6, 12)),
    *(Effort("relations", LAST, seed) for seed in range(12, 14)),
    Effort("functions", LAST, 14),
)
"""What is tried where a goal is not proved by less.  Any refutation proves the claim."""


@frozen
class Proved:
    """A claim that is proved, with what it rests on alone, and the encoding that Z3 refuted."""

    condition: Condition
    encoding: Encoding
    tried: int
    """How many attempts it took."""
    seconds: float


def attempts(conditions: int, efforts: Sequence[Effort]) -> list[tuple[Effort, int]]:
    """Each effort with the place of each of so many conditions, in the order in which they are tried.

    The first condition is the most likely one: it gets the quick efforts before the others get any.
    """
    several = conditions > 1 and len(efforts) > len(QUICK)
    first = [(effort, 0) for effort in efforts[: len(QUICK)]] if several else []
    rest = [(effort, place) for effort in efforts for place in range(conditions)]
    return list(dict.fromkeys((*first, *rest)))
