"""The schedule of attempts to refute one query: the encoding, step limit and seed of each attempt.

Z3's run time depends heavily on its search order. So a query gets several short attempts with different seeds
before any long one. Effort is measured in Z3's resource units (steps), so a slow machine takes longer but
gives the same answers.
"""

from collections.abc import Sequence

from attrs import frozen

from checker.proofs.first_order.conditions import Condition, Encoding


@frozen
class Effort:
    """One attempt at a query: the encoding, Z3's step limit, and an offset to the seed."""

    encoding: Encoding
    steps: int
    seed: int = 0


SHORT, SOON, LATER, LAST = 100_000, 400_000, 1_000_000, 4_000_000
"""Step limits for Z3, worth about 0.1 s, 0.4 s, 1 s and 4 s."""

HASTY = (Effort("triggers", SHORT),)
"""One attempt that costs next to nothing."""

WHOLE = (Effort("triggers", SOON),)
"""The one attempt at a claim before it is split into cases. Most claims need no other."""

OPTIONAL = (Effort("triggers", SOON, 1),)
"""The schedule for a derived lemma, which may well be false."""

QUICK = (
    Effort("triggers", LATER),
    Effort("integers", SHORT),
    Effort("repeated", SHORT),
    Effort("relations", SOON),
    Effort("relations", SOON, 1),
)
"""A short schedule of solver attempts. Optional queries use it, and so does a claim's most promising condition."""

BRIEF = QUICK[:1]
"""The schedule among hundreds of derived lemmas, where no other encoding gets anywhere."""

FIRST = (
    *QUICK,
    Effort("triggers", LAST, 1),
    Effort("integers", LATER, 1),
    Effort("functions", SOON),
    Effort("relations", LATER, 2),
    Effort("relations", LATER, 3),
)
"""The default schedule. Most claims in the library take under a million steps, and the hardest of Raft about four."""

UNAIDED = (*FIRST, Effort("triggers", 5 * LAST, 2), *(Effort("triggers", LAST, seed) for seed in range(3, 5)))
"""The schedule for a spec's own lemmas, with few derived ones. If one is missing, the triggers soon run dry."""

MORE = (
    *UNAIDED,
    *(Effort("integers", LATER, seed) for seed in range(2, 5)),
    Effort("integers", LAST, 5),
    *(Effort("relations", LATER, seed) for seed in range(6, 12)),
    *(Effort("relations", LAST, seed) for seed in range(12, 14)),
    Effort("functions", LAST, 14),
)
"""The extended schedule, used when the default leaves a goal unproved. Any one refutation proves the claim."""


@frozen
class ClaimProof:
    """A record of how Z3 proved a claim. `condition` keeps only the assumptions in the unsat core."""

    condition: Condition
    encoding: Encoding
    tried: int
    """The number of attempts that the proof took."""
    seconds: float


def schedule_attempts(conditions: int, efforts: Sequence[Effort]) -> list[tuple[Effort, int]]:
    """Return the (effort, condition index) pairs in the order in which to try them.

    The first condition is the most promising, so it gets all the quick attempts before the others get any. Only the
    last, which assumes everything, comes in between: needless hypotheses do little harm to triggers.
    """
    several = conditions > 1 and len(efforts) > len(QUICK)
    first = [(effort, 0) for effort in efforts[: len(QUICK)]] if several else []
    if efforts[0].encoding == "triggers" and len(efforts) > 1:
        first[:0] = [(efforts[0], 0), (efforts[0], conditions - 1)]
    rest = [(effort, index) for effort in efforts for index in range(conditions)]
    return list(dict.fromkeys((*first, *rest)))
