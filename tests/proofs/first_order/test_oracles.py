"""Formulas for any size, written out at small sizes, against the prover for one size.

Both are asked whether a step from a state of the invariant can violate each conjunct.  A formula that means something
else than the spec, from which a wrong proof would come, gives another answer somewhere.
"""

from __future__ import annotations

from typing import Any

import pytest

from checker.library.discovery import find
from tests.proofs.first_order.both_ways import BothWays

CASES: list[tuple[str, dict[str, Any]]] = [
    *(("two-phase-commit", {"rms": size}) for size in (1, 2, 3, 4)),
    *(("transaction-commit", {"rms": size}) for size in (1, 2, 3, 4)),
    *(("consensus", {"values": size}) for size in (1, 2, 3, 4)),
    *(("mutex", {"clients": size}) for size in (1, 2, 3, 4)),
    ("voting", {"acceptors": 2, "values": 2}),
    ("voting-without-safety", {"acceptors": 3, "values": 2}),
    ("paxos", {"acceptors": 2, "values": 1}),
]


def agree(model: Any, drop: frozenset[str] = frozenset()) -> None:
    """Both ways have the same answers."""
    both = BothWays(model, drop)
    expected, found = both.unrolled(), both.written_out()
    assert found == expected


@pytest.mark.parametrize(
    ("spec", "constants"),
    [pytest.param(spec, sizes, id=f"{spec} {sizes}") for spec, sizes in CASES],
)
def test_a_claim_has_the_same_answer_at_a_known_size(spec: str, constants: dict[str, Any]) -> None:
    agree(find(spec)(**constants))
