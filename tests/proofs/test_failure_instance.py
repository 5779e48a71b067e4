"""A search says nothing about a counterexample to induction from another instance."""

from attrs import evolve

from checker.api import check_model as check
from checker.proofs.attempt import classify_failure
from checker.result.proof import InductionFailure
from tests.proofs.broken_locks import Mutex


def test_reachability_is_unknown_in_another_instance():
    result = check(Mutex(), engine="python")
    failure = InductionFailure("mutual_exclusion", "acquires", trace=None)
    assert classify_failure(failure, result).reachable is False
    assert classify_failure(evolve(failure, has_other_constants=True), result).reachable is None
