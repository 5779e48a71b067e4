"""What a proof of a cluster relies on is decided with the types of that proof, whatever short runs have guessed."""

import pytest
from quorate import Evidence, SpecError, prove

from checker.proofs.clusters import prover
from tests.engine.network.oracle import load

LATE = """
from dataclasses import dataclass
from quorate import *

@dataclass(frozen=True)
class Bump: ...

@dataclass(frozen=True)
class Alarm: ...

class Counter(BaseNode):
    count: Durable[int] = 0
    mode: Durable[str] = "early"

    @on_request
    def bump(self, request: Bump) -> None:
        self.count += 1
        if self.count > {threshold}:
            self.mode = "late"
            self.send(self.me, Alarm())

    @on_message
    def hear(self, message: Alarm) -> None:
        pass

@frozen
class Spec(System[Counter]):
    nodes: int = 1
    duplicating: bool = True

    @always
    def safe(self, w: SystemState[Counter]) -> bool:
        return all(n.mode != "late" or any(True for p in w.in_flight) for n in w.nodes.values())
"""


@pytest.mark.parametrize(("threshold", "evidence"), [(0, Evidence.VIOLATED), (5000, Evidence.UNKNOWN)])
def test_a_use_of_the_network_behind_an_unseen_string_counts(tmp_path, monkeypatch, threshold, evidence):
    """The property is false for every threshold. It would hold if messages stayed in flight for good."""
    monkeypatch.setattr(prover._ClusterProver, "_find_larger_violation", lambda *_: None)
    monkeypatch.setattr(prover._ClusterProver, "_find_real_violation", lambda *_: None)
    model = load(tmp_path, LATE.format(threshold=threshold)).Spec()
    assert prove(model, any_size=True)["safe"].verdict.evidence is evidence


def test_a_refusal_behind_an_unseen_string_is_an_error(tmp_path):
    remembers = """
    def remember(self, history, me, before, after):
        return self.max_in_flight if after.mode == "late" else history

    def begin_history(self):
        return 0
"""
    text = LATE.format(threshold=5000).replace("[Counter]", "[Counter, int]").replace("any(True", "all(True")
    with pytest.raises(SpecError, match=r"`remember` reads `self\.max_in_flight`"):
        prove(load(tmp_path, text + remembers).Spec(), any_size=True)


TICKS = """
from dataclasses import dataclass
from typing import Annotated, Literal
from quorate import *

class Node(Sort): ...

@dataclass
class Local:
    ticks: Durable[Annotated[int, Between(0, 100)]] = 0
    total: Durable[int] = 0

@frozen
class Base(Cluster[Node, Local, Literal["x"], Literal["t"], bool, None, str]):
    nodes: Size[Node] = 1

    def boot(self, me): return Local()
    def start(self, me, node): return node, [SetTimer("t")]
    def begin_history(self): return "fresh"
    def request(self, me, node, command): return node, []
    def receive(self, me, node, sender, message): return node, []

@frozen
class Grows(Base):
    requests: int = 0

    def timeout(self, me, node, timer):
        return Local(min(node.ticks + 1, 100), node.total + (1000 if node.ticks == 100 else 0)), [SetTimer("t")]

    @always
    def safe(self, w): return all(n.total // 1000 < 50 for n in w.nodes.values())

@frozen
class Waits(Base):
    def timeout(self, me, node, timer): return Local(1), [Send(me, "x"), SetTimer("t")]
    def remember(self, history, me, before, after): return "used" if after.ticks else history
    def may_fire(self, w, node, timer): return w.history != "used" or w.in_flight.total() == 0

    @always
    def safe(self, w): return all(w.nodes[p.sender].ticks == 1 for p in w.in_flight)
"""


def test_a_search_confirms_a_proof_that_assumes_a_cap(tmp_path, monkeypatch):
    """Only the search for wider types reaches the cap, and the property fails beyond it."""
    monkeypatch.setattr("checker.proofs.pipeline.WIDENING_STATES", 20)
    monkeypatch.setattr("checker.frontend.probe.CALLS", 20)
    assert (
        prove(load(tmp_path, TICKS).Grows(), properties=["safe"])["safe"].verdict.evidence
        is Evidence.VIOLATED
    )


def test_an_error_in_an_outdated_abstraction_does_not_rule_it_out(tmp_path):
    assert "requests" in prove(load(tmp_path, TICKS).Waits(), any_size=True).proof.any_bound
