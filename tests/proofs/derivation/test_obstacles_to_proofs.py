"""Valid proofs for any size that a circuit, a guess or Quorate's own code must not block."""

from pathlib import Path

import pytest

from checker.api import prove_model as prove
from checker.lang.errors import SpecError
from checker.library.discovery import find
from checker.proofs.clusters import prover
from checker.proofs.derivation import counterexamples, samples
from checker.result.result import Evidence

CASES = Path(__file__).with_name("cases")


def load(name):
    return find(str(CASES / name))()


def test_a_capacity_that_only_a_larger_instance_guesses_is_no_obstacle():
    result = prove(load("set_of_large_records.py"), any_size=True, deadlock=False)
    assert result.verdict.evidence is Evidence.PROVED_ANY


def test_a_circuit_that_cannot_rule_out_an_error_is_no_obstacle():
    options = {"properties": ["votes_can_be_counted"], "find_lemmas": False}
    result = prove(load("guessed_capacity.py:Roles"), any_size=True, deadlock=False, **options)
    assert result["votes_can_be_counted"].verdict.evidence is Evidence.PROVED_ANY


SPEC = """
from dataclasses import dataclass
from quorate import BaseNode, NodeId, System, SystemState, always, frozen, on_timer

class Node(BaseNode):
    count: int = 0
    seen: set[int] = set()
    queue: list[int] = []

    def start(self) -> None:
        self.set_timer("tick")

    @on_timer
    def tick(self) -> None:
        self.count += 1
        TICK

@dataclass(frozen=True)
class History:
    total: int = 0

@frozen
class Counts(System[Node, History]):
    def remember(self, history: History, me: NodeId, before: Node, after: Node) -> History:
        return History(2 * history.total + 1) if after.count > before.count else history

    @always
    def is_plausible(self, w: SystemState[Node, History]) -> bool:
        return w.history.total >= 0
"""


def prove_spec(folder, tick="pass"):
    (folder / "spec.py").write_text(SPEC.replace("TICK", tick))
    return prove(find(str(folder / "spec.py"))(), any_size=True, deadlock=False)


def test_a_history_that_the_start_leaves_alone_is_no_obstacle(tmp_path):
    assert prove_spec(tmp_path).verdict.evidence is Evidence.PROVED_ANY


STARTS = """
from dataclasses import dataclass
from quorate import BaseNode, NodeId, System, SystemState, always, frozen, on_timer

class Node(BaseNode):
    is_on: bool = False

    def start(self) -> None:
        self.set_timer("tick")
        self.is_on = FIRST

    @on_timer
    def tick(self) -> None:
        self.is_on = False

@dataclass(frozen=True)
class History:
    total: int = 0

@frozen
class Starts(System[Node, History]):
    nodes: int = 2
    crashes: int = 0

    def remember(self, history: History, me: NodeId, before: Node, after: Node) -> History:
        return History(2 * history.total + 1) if after.is_on and not before.is_on else history

    @always
    def is_small(self, w: SystemState[Node, History]) -> bool:
        return w.history.total < 1000
"""


def test_a_history_that_every_start_changes_is_not_taken_for_unchanged(tmp_path, monkeypatch):
    """With ten nodes, the first total is over 1,000. It doubles, since a mere count has an exact summary."""
    monkeypatch.setattr(prover._ClusterProver, "_find_larger_violation", lambda *_: None)
    monkeypatch.setattr(counterexamples, "MAX_STEPS", 0)
    monkeypatch.setattr(samples, "STEPS", (50,))
    for first, holds in ((False, True), (True, False)):
        (file := tmp_path / f"starts_{holds}.py").write_text(STARTS.replace("FIRST", str(first)))
        assert prove(find(str(file))(), any_size=True, deadlock=False, find_lemmas=False).holds == holds


DRAIN = "self.queue.append(self.count)\n        while len(self.queue) > self.count % 3: self.count += self.queue.pop()"


def test_a_while_loop_that_cannot_be_unrolled_is_refused_at_its_line(tmp_path):
    with pytest.raises(SpecError, match="number of iterations") as raised:
        prove_spec(tmp_path, tick=DRAIN)
    at = raised.value.problem.at
    assert Path(at.file).read_text().splitlines()[at.line - 1].strip().startswith("while")


def test_a_loop_over_a_sorted_set_is_refused_at_its_line(tmp_path):
    with pytest.raises(SpecError, match="sorting") as raised:
        prove_spec(
            tmp_path, tick="self.seen.add(self.count)\n        for x in sorted(self.seen): self.count += x"
        )
    assert Path(raised.value.problem.at.file).name == "spec.py"
