"""What `prove` does first for node classes, and what it keeps for the next attempt."""

import os

import pytest

from checker.api import prove_model as prove
from checker.checking.plan.background import owning_process
from checker.engine.search.options import CheckOptions
from checker.library.discovery import find
from checker.proofs import any_size
from checker.proofs.api import blank_result
from checker.proofs.clusters import prover
from checker.proofs.first_order import logic
from checker.proofs.solvers.stored_answers import compute_key, storing_answers
from checker.proofs.solvers.z3_first_order import FirstOrderQuery
from checker.result.result import Evidence

SPEC = """
from dataclasses import dataclass
from quorate import BaseNode, Durable, System, SystemState, always, final, frozen, on_message, on_request, sometimes

@dataclass(frozen=True)
class Go: ...

class Node(BaseNode):
    asked: Durable[bool] = False
    heard: Durable[bool] = False

    @on_request
    def go(self, request: Go) -> None:
        self.asked = ASKED
        self.broadcast(request)

    @on_message
    def hear(self, m: Go) -> None:
        self.heard = True

@frozen
class Echo(System[Node]):
    nodes: int = 2

    @always
    def has_a_cause(self, w: SystemState[Node]) -> bool:
        return any(n.asked for n in w.nodes.values()) or not any(n.heard for n in w.nodes.values())

    @final
    def may_rest(self, w: SystemState[Node]) -> bool:
        return True
"""


def load(folder, name, asked):
    (folder / name).write_text(SPEC.replace("ASKED", asked))
    return find(str(folder / name))()


def test_a_second_proof_asks_nothing_again_and_a_false_claim_gains_nothing(tmp_path, monkeypatch):
    asked, check = [], FirstOrderQuery.answer
    monkeypatch.setattr(FirstOrderQuery, "answer", lambda self: asked.append(self) or check(self))
    model, file, counts = load(tmp_path, "right.py", "True"), tmp_path / "answers", []
    for is_damaged in (False, False, True):
        if is_damaged:
            file.write_bytes(file.read_bytes().replace(b"unsat", b"sat"))
        asked.clear()
        with storing_answers(file):
            assert prove(model).verdict.evidence is Evidence.PROVED_ANY
        counts.append(len(asked))
    assert counts[0] == counts[2] > counts[1] == 0
    with storing_answers(file):  # this claim is false only with three nodes, so the first search misses it
        assert prove(load(tmp_path, "wrong.py", "len(self.peers) < 2"), any_size=True).violated


@pytest.mark.parametrize(
    ("text", "assumed", "steps", "is_same"),
    [
        ("(=> |a| (|g| |y| |z| |y|))", "a", 1, True),
        ("(=> |a| (|f| |x| |y| |y|))", "a", 1, False),
        ("(=> |b| (|f| |x| |y| |x|))", "b", 1, False),
        ("(=> |a| (|f| |x| |y| |x|))", "a", 2, False),
    ],
)
def test_a_key_ignores_only_the_names_of_symbols(text, assumed, steps, is_same):
    assert (
        compute_key(text, [assumed], steps) == compute_key("(=> |a| (|f| |x| |y| |x|))", ["a"], 1)
    ) is is_same


def test_an_unfinished_search_for_deadlocks_is_a_note_unless_they_were_selected(tmp_path, monkeypatch):
    monkeypatch.setattr(prover, "search_in_session", lambda *_: None)
    monkeypatch.setattr(prover, "_prove_one_size", blank_result)
    model = load(tmp_path, "right.py", "True")
    result = prove(model)
    assert result.verdict.evidence is Evidence.PROVED_ANY
    assert any("deadlock freedom is not proved" in note for note in result.notes)
    assert not prove(model, properties=["has_a_cause", "deadlock_freedom"]).holds


def test_a_witness_beyond_the_first_search_is_sought_again(tmp_path, monkeypatch):
    search = prover.search_in_session

    def search_briefly(model, names, options, *rest):
        is_first = "deadlock_freedom" in names
        return search(model, names, options.with_budget(max_states=1) if is_first else options, *rest)

    monkeypatch.setattr(prover, "search_in_session", search_briefly)
    witness = "\n    @sometimes\n    def one_hears(self, w): return any(n.heard for n in w.nodes.values())\n"
    (tmp_path / "deep.py").write_text(SPEC.replace("ASKED", "True") + witness)
    result = prove(find(str(tmp_path / "deep.py"))(), any_size=True)
    assert (result.has_passed, result["one_hears"].holds) == (True, True)


def test_a_shallow_violation_is_found_before_any_abstraction(tmp_path, monkeypatch):
    monkeypatch.delattr(prover, "abstract_cluster")
    assert [prop.name for prop in prove(load(tmp_path, "wrong.py", "False")).violated] == ["has_a_cause"]


@pytest.mark.parametrize("asked", ["True", "False", "len(self.peers) < 2"])
def test_another_core_changes_no_verdict(tmp_path, monkeypatch, asked):
    forks, fork, outcomes = [], os.fork, []
    monkeypatch.setattr(os, "fork", lambda: forks.append(None) or fork())
    for cores in (1, 2):
        assert not forks
        monkeypatch.setattr(CheckOptions, "threads", cores)
        with owning_process(True):
            result = prove(load(tmp_path, f"on_{cores}.py", asked), any_size=True)
        outcomes.append(([(x.name, x.verdict) for x in result.properties], [*map(str, result.notes)]))
    assert forks
    assert outcomes[0] == outcomes[1]
    assert result.exit_code == (asked != "True")


def test_only_unused_formulas_are_forgotten(monkeypatch):
    def build(name):
        x = logic.fresh(logic.Sort("s", None))
        return logic.forall([x], logic.holds(logic.Symbol(name, (x.sort,), None), x))

    kept = build("kept")
    build("dropped")
    monkeypatch.setattr(logic, "MAX_KEPT", 0)
    logic.forget_unused()
    assert not any("dropped" in key for key in logic._instances)
    assert build("kept") is kept


def test_an_interruption_keeps_a_deadlock_that_was_found(tmp_path, monkeypatch):
    once = 'def start(self) -> None:\n        self.set_timer("go")\n\n    @on_timer\n    def go(self)'
    text = SPEC.replace("@on_request\n    def go(self, request: Go)", once).replace("on_request", "on_timer")
    text = text.replace("ASKED", "True").replace("(request)", "(Go())").partition("    @final")[0]
    (file := tmp_path / "stuck.py").write_text(text)
    interrupts = []
    monkeypatch.setattr(any_size, "cross_check", lambda *_, **__: interrupts.append(None))
    result = prove(find(str(file))(), stopped=lambda: bool(interrupts))
    assert interrupts
    assert [prop.name for prop in result.violated] == ["deadlock_freedom"]
