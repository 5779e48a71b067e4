"""The abstraction of a cluster is analysed with the types of its proof, whatever short runs have guessed."""

import pytest
from quorate import Evidence, prove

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
