"""Node classes are proved with derived lemmas, and never when they are wrong."""

from pathlib import Path

import pytest
from attrs import evolve

from checker.api import prove_model as prove
from checker.frontend import probe
from checker.library.discovery import find
from checker.proofs.clusters import prover
from checker.proofs.derivation import adviser, counterexamples, samples
from checker.proofs.derivation.tables import Clause
from checker.proofs.derivation.witnesses import Alternatives
from checker.proofs.first_order.relevance import Rank
from checker.proofs.lemmas.saving import save_lemmas
from checker.result.result import Evidence

PROTOCOLS = Path(__file__).with_name("protocols.py")


def load(name, folder=None, *edit):
    path = PROTOCOLS
    if edit:
        assert path.read_text().count(edit[0]) == 1
        (path := folder / "changed.py").write_text(PROTOCOLS.read_text().replace(*edit))
    return find(f"{path}:{name}")()


def prove_any_size(model, **options):
    return prove(model, any_size=True, deadlock=False, **options)


@pytest.fixture
def few_samples(monkeypatch):
    """Shorten the simulations, for tests that assert what they find. Other tests use the default budgets."""
    monkeypatch.setattr(samples, "STEPS", (100, 600, 1200, 200))
    monkeypatch.setattr(prover, "WALKS", evolve(prover.WALKS, behaviours=2, depth=10))
    monkeypatch.setattr(prover, "LATE_STEPS", 100)
    monkeypatch.setattr(probe, "CALLS", 100)


@pytest.mark.usefixtures("few_samples")
@pytest.mark.parametrize(
    ("name", "fragment"),
    [
        ("Election", "2 * len({u for u in w.nodes if u =="),
        ("Lock", "for p in w.pending if isinstance(p.message, Granted)"),
        ("Broadcast", ".log[p.message.index] == p.message.value"),
        ("Gossip", "for k, v in s.v"),
    ],
    ids=["a quorum", "pending messages", "positions of a list", "keys of a dict"],
)
def test_a_node_class_without_lemmas_is_proved(name, fragment):
    result = prove_any_size(load(name))
    assert result.verdict.evidence is Evidence.PROVED_ANY
    assert any(fragment in lemma.text for lemma in result.proof.found)


def test_two_phase_commit_needs_no_lemma():
    assert prove_any_size(find("reference-two-phase-commit")()).verdict.evidence is Evidence.PROVED_ANY


def test_the_election_safety_of_raft_needs_no_lemma():
    result = prove_any_size(find("reference-raft")(), properties=["election_safety"])
    assert result.verdict.evidence is Evidence.PROVED_ANY


def test_saved_lemmas_prove_the_spec_on_their_own(tmp_path):
    model = load(
        "Lock",
        tmp_path,
        "requests: int = 2\n\n    @always\n    def mutual",
        "requests: int = 1\n\n    @always\n    def mutual",
    )
    lemmas = prove_any_size(model).proof.found
    save_lemmas(type(model), lemmas, tmp_path / "lemmas.py")
    again = prove_any_size(find(f"{tmp_path / 'lemmas.py'}:LockWithLemmas")(), find_lemmas=False)
    assert again.verdict.evidence is Evidence.PROVED_ANY
    assert 0 < len(lemmas) < 25


def test_a_fixed_quorum_that_fails_from_six_nodes_is_violated(tmp_path):
    model = load("Election", tmp_path, "self.is_majority(self.supporters)", "len(self.supporters) >= 3")
    result = prove_any_size(model)
    assert (result.verdict.evidence, ("nodes", 6) in result.constants) == (Evidence.VIOLATED, True)


LATE_BUG = "if m.round > self.round:", "if m.round > self.round or m.round == self.round == 5000:"


def test_a_bug_that_no_sample_reaches_is_not_proved(tmp_path):
    """Every derived lemma holds in the samples, and together they imply the property."""
    result = prove_any_size(load("Election", tmp_path, *LATE_BUG))
    assert result["one_coordinator"].verdict.evidence is Evidence.UNKNOWN


def test_a_false_derived_lemma_is_dropped(tmp_path, monkeypatch):
    false = (
        Clause("nothing_is_sent", "all(False for p in w.sent)"),
        Clause("no_rounds", "all(s.round == 0 for s in w.nodes.values())"),
    )
    groups = [Alternatives([(clause, lambda: True)], rank=Rank.PLAIN) for clause in false]
    monkeypatch.setattr(adviser.NodeAdviser, "_list_groups", lambda _: groups)
    result = prove_any_size(load("Election", tmp_path, *LATE_BUG))
    assert result["one_coordinator"].verdict.evidence is Evidence.UNKNOWN
    assert not result.proof.found


TALLY = """
from dataclasses import dataclass
from quorate import BaseNode, System, SystemState, always, frozen, lemma, on_message, on_request

@dataclass(frozen=True)
class Add: ...

@dataclass(frozen=True)
class Report:
    total: int

class Counter(BaseNode):
    left: int = 0
    right: int = 0
    total: int = 0
    seen: int = 0
    is_wrong: bool = False

    @on_request
    def add(self, request: Add) -> None:
        self.left, self.right, self.total = self.left + 1, self.right + 2, self.total + 3
        self.is_wrong = self.total != self.left + self.right
        self.broadcast(Report(self.total))

    @on_message
    def hear(self, m: Report) -> None:
        self.seen = m.total

@frozen
class Tally(System[Counter]):
    requests: int = 2

    @always
    def adds_up(self, w: SystemState[Counter]) -> bool:
        return all(not s.is_wrong and s.seen >= 0 for s in w.nodes.values())

@frozen
class WithSum(Tally):
    @lemma
    def total_is_the_sum(self, w: SystemState[Counter]) -> bool:
        return all(s.total == s.left + s.right for s in w.nodes.values())

    @lemma
    def reports_are_positive(self, w: SystemState[Counter]) -> bool:
        return all(p.message.total > 0 for p in w.sent)
"""


@pytest.fixture
def tally(tmp_path):
    (tmp_path / "tally.py").write_text(TALLY)
    return lambda name: find(f"{tmp_path / 'tally.py'}:{name}")()


@pytest.mark.usefixtures("few_samples")
def test_a_missing_fact_is_announced_with_a_state_before_the_proof_ends(tally):
    reports = []
    result = prove_any_size(tally("Tally"), progress=reports.append)
    (failure,) = result.proof.failures
    assert (failure.conjunct, failure.action) == ("adds_up", "client_requests")
    assert any(f"`{name}` of `Counter`" in failure.explanation for name in ("left", "right", "total"))
    before = failure.trace.steps[0].state.nodes.values()
    assert any(node.total != node.left + node.right for node in before)
    assert any(
        report.failure == failure and report.phase == "simulating a larger cluster" for report in reports
    )


@pytest.mark.usefixtures("few_samples")
def test_a_lemma_of_the_spec_can_rely_on_derived_ones(tally):
    result = prove(tally("WithSum"), deadlock=False)
    assert result["adds_up"].verdict.evidence is Evidence.PROVED_ANY
    assert {"total_is_the_sum"} < set(result.proof.invariant)
    assert result.proof.found


def test_a_lemma_about_the_network_can_be_selected(tally):
    result = prove_any_size(tally("WithSum"), properties=["reports_are_positive"])
    assert result["reports_are_positive"].verdict.evidence is Evidence.PROVED_ANY
    assert "adds_up" not in {prop.name for prop in result.properties}


COMMANDS = """
from dataclasses import dataclass
from quorate import BaseNode, System, SystemState, frozen, lemma, on_request

@dataclass(frozen=True)
class Run:
    command: str

class Server(BaseNode):
    saw_long_command: bool = False

    @on_request
    def run(self, request: Run) -> None:
        if len(request.command) > 5:
            self.saw_long_command = True

@frozen
class Commands(System[Server]):
    strings: int = 2

    @lemma
    def commands_are_short(self, w: SystemState[Server]) -> bool:
        return not any(s.saw_long_command for s in w.nodes.values())
"""


def test_a_proof_of_only_a_lemma_warns_of_the_values_that_it_keeps(tmp_path):
    """The lemma holds for the two strings that the proof covers, but a running node also accepts longer ones."""
    (tmp_path / "commands.py").write_text(COMMANDS)
    result = prove_any_size(find(str(tmp_path / "commands.py"))(), properties=["commands_are_short"])
    assert result["commands_are_short"].verdict.evidence is Evidence.PROVED_ANY
    assert any("the proof keeps strings=2" in warning for warning in result.warnings)


def test_a_false_lemma_about_the_network_is_not_proved(tmp_path):
    (tmp_path / "tally.py").write_text(TALLY.replace("p.message.total > 0", "p.message.total < 9000"))
    result = prove_any_size(find(f"{tmp_path / 'tally.py'}:WithSum")(), properties=["reports_are_positive"])
    assert not result.holds


LARGE = """
from dataclasses import dataclass
from quorate import BaseNode, System, SystemState, always, frozen, on_request

@dataclass(frozen=True)
class Go: ...

class ROLE(BaseNode):
    FIELD: bool = True

    @on_request
    def go(self, request: Go) -> None:
        if len(self.nodes) >= 13:
            self.FIELD = False

@frozen
class Large(System[ROLE]):
    requests: int = 2

    @always
    def at_most_one_fails(self, w: SystemState[ROLE]) -> bool:
        return all(a == b or w.nodes[a].FIELD or w.nodes[b].FIELD for a in w.nodes for b in w.nodes)
"""


@pytest.mark.usefixtures("few_samples")
@pytest.mark.parametrize(("role", "field"), [("Node", "is_fine"), ("Well", "defined"), ("s", "w")])
def test_a_goal_is_unproved_when_the_only_lemma_that_implies_it_is_dropped(
    tmp_path, monkeypatch, role, field
):
    """The lemma is added and dropped in one round, and its name may be that of a built-in goal or a variable."""
    monkeypatch.setattr(prover._ClusterProver, "_find_larger_violation", lambda *_: None)
    monkeypatch.setattr(counterexamples, "MAX_STEPS", 0)
    (tmp_path / "spec.py").write_text(LARGE.replace("ROLE", role).replace("FIELD", field))
    result = prove_any_size(find(str(tmp_path / "spec.py"))())
    assert result["at_most_one_fails"].verdict.evidence is Evidence.UNKNOWN
    assert "inferred lemma" in result["at_most_one_fails"].evidence


@pytest.mark.parametrize(
    "name",
    [
        "primary_backup",
        "barrier",
        "at_most_once",
        "gcounter",
        "presumed_abort",
        "fencing",
        "election",
        "stop_and_wait",
    ],
)
def test_a_first_draft_is_proved(name):
    result = prove_any_size(find(str(PROTOCOLS.parent / "drafts" / f"{name}.py"))())
    assert result.verdict.evidence is Evidence.PROVED_ANY
