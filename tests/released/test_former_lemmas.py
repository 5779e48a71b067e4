"""The reference proofs keep the lemmas that they had in version 0.3, although they no longer assume them."""

import pytest
from quorate import frozen, lemma

from checker.api import check_model as check
from checker.api import prove_model as prove
from checker.frontend.marks import roles_in
from checker.result.result import Evidence
from specs.reference.multi_paxos_proof import MultiPaxosProof
from specs.reference.raft_proof import ReferenceRaftProof
from specs.reference.two_phase_commit_proof import ReferenceTwoPhaseCommitProof

MOVED = {
    ReferenceRaftProof: """only_leaders_have_heartbeats candidates_vote_for_themselves progress_is_within_the_log
        no_messages_to_self votes_are_recorded votes_are_binding one_vote_per_term""",
    MultiPaxosProof: """only_leaders_have_heartbeats counts_are_within_the_log no_messages_to_self
        one_proposal_per_ballot acceptances_are_recorded acknowledgements_are_accurate replies_are_decided""",
    ReferenceTwoPhaseCommitProof: """prepares_come_from_the_coordinator decisions_are_logged a_yes_binds
        the_current_transaction_is_undecided counted_participants_are_bound commits_bind_every_participant
        prepared_transactions_are_undecided""",
}


@frozen
class Subclass(ReferenceTwoPhaseCommitProof):
    @lemma
    def both(self, w) -> bool:
        return self.a_yes_binds(w) and self.decisions_are_logged(w)


@pytest.mark.parametrize("cls", MOVED)
def test_each_is_still_a_lemma(cls):
    assert {roles_in(cls)[name].kind for name in MOVED[cls].split()} == {"lemma"}


def test_a_search_can_select_one():
    model = ReferenceRaftProof(strings=1, crashes=0)
    assert check(model, properties=["one_vote_per_term"], deadlock=False)["one_vote_per_term"].holds


@pytest.mark.parametrize(
    ("cls", "options", "is_used"),
    [
        (ReferenceTwoPhaseCommitProof, {}, False),
        (ReferenceTwoPhaseCommitProof, {"find_lemmas": False}, True),
        (ReferenceTwoPhaseCommitProof, {"properties": ["a_yes_binds"]}, True),
        (Subclass, {}, True),
    ],
    ids=["by default", "without derived lemmas", "selected", "in a subclass"],
)
def test_a_proof_uses_them_only_where_a_released_program_may_rely_on_them(cls, options, is_used):
    result = prove(cls(), any_size=True, deadlock=False, **options)
    assert result.verdict.evidence is Evidence.PROVED_ANY
    assert ("a_yes_binds" in result.proof.invariant) is is_used
