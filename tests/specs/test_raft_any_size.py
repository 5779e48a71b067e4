"""The proof of Raft for any size is about the behaviours of `raft`, and fails for a broken server."""

import pytest
from attrs import evolve

from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.lang import frozen
from checker.proofs.clusters.abstraction import Precision, abstract_cluster
from checker.proofs.first_order.claims import Claims
from checker.proofs.first_order.conditions import Condition
from checker.proofs.first_order.efforts import FIRST
from checker.proofs.first_order.free_constants import free_constants
from checker.proofs.first_order.query_scheduler import prove_each
from checker.proofs.first_order.transition_formulas import FormulaModel
from checker.proofs.session import Session
from specs.consensus import raft
from specs.consensus.raft.any_size import RaftAnySize
from tests.one_search import check


@frozen
class ComparesHistories(RaftAnySize):
    def remember(self, history, me, before, after):
        full = super().remember(history, me, before, after)
        plain = raft.Raft.remember(self, history, me, before, after)
        assert plain == evolve(history, elections=full.elections, committed=full.committed)
        return full


def test_history_extends_that_of_raft():
    assert check(ComparesHistories(nodes=2, crashes=0, requests=1), engine="python", deadlock=False).holds


def is_preserved(cls, lemma):
    """True if a delivery provably preserves the lemma, given all of them."""
    declaration = declare(abstract_cluster(declare(cls()), Precision()).model)
    program = compile_model(declaration)
    model = FormulaModel(program, free_constants(declaration))
    claims = Claims(model, [predicate for predicate in program.properties if predicate.kind == "lemma"])
    assumed = {name: claims.hypothesis(name) for name in claims.pre_state}
    conditions = ([Condition(claim, assumed)] for claim in claims.preserved(lemma, "network_delivers"))
    return not any(
        isinstance(answer, str) for answer in prove_each(Session(), model.signature, conditions, FIRST)
    )


@pytest.mark.parametrize(
    ("rule", "lemma"),
    [
        (raft.RaftKeepsConflicts.merge, "logs_follow_leaders"),
        (raft.RaftCommitsEarlierTerms.may_commit, "commits_have_majorities"),
        (raft.RaftHeartbeatTruncates.merge, "acceptors_keep_choosable_entries"),
    ],
)
def test_broken_rule_breaks_its_lemma(rule, lemma):
    broken = frozen(type("Broken", (RaftAnySize,), {rule.__name__: rule, "__module__": __name__}))
    assert is_preserved(RaftAnySize, lemma)
    assert not is_preserved(broken, lemma)
