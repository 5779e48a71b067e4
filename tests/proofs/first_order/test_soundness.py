"""A claim that is false for some size is never proved for any size.

These tests call the prover for any size directly, without the fixed-size prover that `quorate prove` runs first.
"""

from typing import Any

import pytest

from checker.engine.declare import declare
from checker.lang import Model, Size, Sort, action, always, evolve, frozen, initial, lemma
from checker.library.discovery import find
from checker.proofs.first_order.claims import Claims
from checker.proofs.first_order.efforts import QUICK
from checker.proofs.first_order.induction import InductionProver, InductionResult
from checker.proofs.session import Session
from checker.result.proof import WELL_DEFINED
from tests.proofs import broken_locks as locks
from tests.proofs.first_order.two_encodings import TwoEncodings

FALSE = {
    "two-phase-commit-decides-early": "consistency",
    "two-phase-commit-unilateral-abort": "consistency",
    "transaction-commit-without-looking": "consistency",
    "transaction-commit-aborts-late": "consistency",
    "voting-without-safety": "agreement",
    "voting-two-values-per-ballot": "agreement",
    "paxos-ignores-promise": "agreement",
    "paxos-ignores-reports": "agreement",
    "paxos-any-report": "agreement",
    "paxos-half-is-enough": "agreement",
    "paxos-commit-half-is-enough": "one_value_is_chosen",
    "paxos-commit-leader-aborts": "one_value_is_chosen",
    "paxos-commit-ignores-promise": "one_value_is_chosen",
    "paxos-commit-unilateral-abort": "consistency",
    "majority-vote-sketch": "accepted_result_is_correct",
    "majority-vote-of-those-so-far": "accepted_result_is_correct",
    "majority-vote-common-cause": "accepted_result_is_correct",
    "abstract-register-reads-one": "timestamps_respect_real_time",
    "abstract-register-no-write-back": "timestamps_respect_real_time",
    "abstract-lease-ignores-tokens": "writes_are_fenced",
    "abstract-lease-reuses-tokens": "writes_are_fenced",
    "abstract-log-without-sync": "acknowledged_commands_survive",
    "abstract-log-truncates-early": "acknowledged_commands_survive",
}
"""For each broken variant, a property that some behaviour violates."""


def proved_claims(model: Any, without: frozenset[str] = frozenset()) -> list[str]:
    """Return the claims that the prover for any size proves at low effort."""
    return induction(TwoEncodings(model).claims, without).invariant


def induction(claims: Claims, without: frozenset[str]) -> InductionResult:
    steps = [name for name, predicate in claims.predicates.items() if predicate.kind == "step"]
    names = [*(name for name in (*claims.pre_state, *steps) if name not in without), WELL_DEFINED]
    return InductionProver(claims, Session(), (QUICK,)).find_inductive_subset(names, ())


@pytest.mark.parametrize("variant", FALSE)
def test_a_broken_variant_is_not_proved(variant: str) -> None:
    assert FALSE[variant] not in proved_claims(find(variant)())


@pytest.mark.parametrize("variant", [locks.MutexWithoutLooking, locks.MutexOneTooMany])
def test_a_broken_bound_on_a_set_is_not_proved(variant: type[locks.Mutex]) -> None:
    assert "mutual_exclusion" in proved_claims(locks.Mutex())
    assert "mutual_exclusion" not in proved_claims(variant())


@pytest.mark.parametrize("variant", [locks.WithoutFencing, locks.ForgetsFence])
def test_a_broken_step_is_not_proved(variant: type[locks.Fencing]) -> None:
    assert "stale_writes_are_fenced" in proved_claims(locks.Fencing())
    assert "stale_writes_are_fenced" not in proved_claims(variant())


LEMMAS = [lemma.name for lemma in declare(find("two-phase-commit")()).lemmas]


@pytest.fixture(scope="module")
def claims() -> Claims:
    """The claims of two-phase commit, which are proved together."""
    claims = TwoEncodings(find("two-phase-commit")()).claims
    assert set(claims.pre_state) <= set(induction(claims, frozenset()).invariant)
    return claims


@pytest.mark.parametrize("lemma", LEMMAS)
def test_two_phase_commit_is_not_proved_without_a_lemma(lemma: str, claims: Claims) -> None:
    """Each lemma is needed for three resource managers, and therefore in a proof for any number."""
    assert set(induction(claims, frozenset({lemma})).invariant) < {*claims.pre_state, WELL_DEFINED} - {lemma}


class Guest(Sort):
    """A guest at a party."""


@frozen
class Room:
    """The guests that are inside."""

    inside: frozenset[Guest]


@frozen
class Party(Model[Room]):
    """Guests enter a room for four."""

    guests: Size[Guest] = 3

    @initial
    def begins(self) -> Room:
        return Room(frozenset())

    @action
    def guest_enters(self, s: Room, g: Guest) -> Room:
        return evolve(s, inside=s.inside | {g})

    @always
    def four_fit(self, s: Room) -> bool:
        """True for up to four guests."""
        return len(s.inside) <= 4


@frozen
class FewGuests(Party):
    """The same claim, stated about the constant."""

    @lemma
    def there_are_few(self, s: Room) -> bool:
        return self.guests <= 4


@pytest.mark.parametrize("model", [Party(), Party(guests=1), FewGuests()], ids=repr)
def test_a_claim_that_fails_from_size_five_is_not_proved(model: Party) -> None:
    assert proved_claims(model) == [WELL_DEFINED]


@pytest.mark.parametrize(("guests", "holds"), [(4, True), (5, False)])
def test_the_grounded_claim_fails_from_size_five(guests: int, holds: bool) -> None:
    """This shows that the previous test does not pass merely for lack of solver effort."""
    outcomes = TwoEncodings(Party(guests=guests)).written_out()
    assert outcomes["four_fit", "guest_enters"] is not holds
