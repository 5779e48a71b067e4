"""Formulas for any size, grounded at small sizes, are compared with the fixed-size prover.

Both decide, for each conjunct, whether a step from a state that satisfies the invariant can violate it. A formula
that differs from the spec could yield a wrong proof, and shows up here as a different answer.
"""

from typing import Any

import pytest

from checker.library.discovery import find
from tests.proofs.broken_locks import Mutex
from tests.proofs.first_order.two_encodings import TwoEncodings

CASES: list[tuple[str, dict[str, Any]]] = [
    *(("two-phase-commit", {"rms": size}) for size in (1, 2, 3, 4)),
    *(("transaction-commit", {"rms": size}) for size in (1, 2, 3, 4)),
    *(("consensus", {"values": size}) for size in (1, 2, 3, 4)),
    ("voting", {"acceptors": 2, "values": 2}),
    ("voting-without-safety", {"acceptors": 3, "values": 2}),
    ("paxos", {"acceptors": 2, "values": 1}),
]


def agree(model: Any, drop: frozenset[str] = frozenset()) -> None:
    """Assert that the grounded formulas and the fixed-size prover give the same answers."""
    both = TwoEncodings(model, drop)
    expected, outcomes = both.unrolled(), both.written_out()
    assert outcomes == expected


@pytest.mark.parametrize(
    ("spec", "constants"),
    [pytest.param(spec, sizes, id=f"{spec} {sizes}") for spec, sizes in CASES],
)
def test_a_claim_has_the_same_answer_at_a_known_size(spec: str, constants: dict[str, Any]) -> None:
    agree(find(spec)(**constants))


@pytest.mark.parametrize("clients", [1, 2, 3, 4])
def test_the_size_of_a_set_has_the_same_answer_at_a_known_size(clients: int) -> None:
    agree(Mutex(clients=clients))
