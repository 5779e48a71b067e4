"""A proof of node classes first simulates the written lemmas, and names those that fail."""

import pytest

from checker.api import prove_model as prove
from checker.frontend import probe
from checker.library.discovery import find
from checker.proofs.api import blank_result
from checker.proofs.clusters import false_lemmas, prover
from checker.report.evidence import list_wordings
from checker.result.diagnostics import WarningCode
from checker.result.result import Evidence

SPEC = """
from dataclasses import dataclass
from quorate import BaseNode, Durable, System, SystemState, always, frozen, lemma, on_message, on_request

State = SystemState[None]

@dataclass(frozen=True)
class Go: ...

@dataclass(frozen=True)
class Ping: ...

class Node(BaseNode):
    asked: Durable[bool] = False
    heard: Durable[bool] = False
    heard_twice: Durable[bool] = False
    is_fresh: bool = True

    @on_request
    def go(self, request: Go) -> None:
        if not self.asked:
            self.asked, self.is_fresh = True, False
            self.broadcast(Ping())

    @on_message
    def hear(self, m: Ping) -> None:
        self.heard, self.heard_twice = True, self.heard

@frozen
class Base(System[Node]):
    nodes: int = 2
    requests: int = 1

    @always
    def caused(self, w: State) -> bool:
        return all(not a.heard or any(b.asked for b in w.nodes.values()) for a in w.nodes.values())

@frozen
class Lemmas(Base):
    @lemma
    def CLAIM(self, w: State) -> bool:
        return BODY

@frozen
class Heir(Lemmas): ...
"""

DEAF = "not any(a.heard for a in w.nodes.values())"
SILENT = "all(p.sender == p.to for p in w.sent)"
DIVIDES = "all(1 // (0 if a.heard else 1) == 1 for a in w.nodes.values())"


@pytest.fixture(autouse=True)
def few_steps(monkeypatch):
    monkeypatch.setattr(false_lemmas, "STEPS", 150)
    monkeypatch.setattr(probe, "CALLS", 100)


@pytest.fixture
def without_solver(monkeypatch):
    monkeypatch.setattr(
        prover, "_prove_cluster", lambda request, session, _widen, **_: blank_result(request, session)
    )


def load(folder, name="Heir", text=SPEC, **lemmas):
    head, lemma, tail = text.partition(
        "    @lemma\n    def CLAIM(self, w: State) -> bool:\n        return BODY\n"
    )
    methods = "".join(lemma.replace("CLAIM", key).replace("BODY", body) for key, body in lemmas.items())
    (folder / "pings.py").write_text(head + methods + tail)
    return find(f"{folder / 'pings.py'}:{name}")


@pytest.mark.parametrize("any_size", [False, True])
def test_each_inherited_lemma_that_fails_is_named_with_a_short_trace(tmp_path, any_size):
    model = load(tmp_path, deaf=DEAF, silent=SILENT, divides=DIVIDES, true="len(w.nodes) > 0")()
    result = prove(model, any_size=any_size)
    lengths = {prop.name: len(prop.trace.steps) - 1 for prop in result.violated}
    assert lengths == {"silent": 1, "deaf": 2, "divides": 2}
    assert "ZeroDivisionError" in result["divides"].why[0]
    assert result["caused"].verdict.evidence is Evidence.UNKNOWN
    assert result.exit_code == 3
    assert list_wordings(result, 3)[-1] == "not proved, because of 3 false lemmas"


@pytest.mark.usefixtures("without_solver")
@pytest.mark.parametrize(
    ("body", "constants", "false_with"),
    [
        ("not any(a.heard_twice for a in w.nodes.values())", {}, {"duplicating": True}),
        ("not any(a.asked and a.is_fresh for a in w.nodes.values())", {}, {"crashes": 1}),
        ("sum(a.asked for a in w.nodes.values()) <= 1", {}, {"requests": 2}),
        ("all(p.to == q.to for p in w.sent for q in w.sent)", {}, {"nodes": 3}),
        (
            "all(any(p.sender == n for p in w.sent) for n in w.nodes if w.nodes[n].asked)",
            {"crashes": 1},
            None,
        ),
        (
            "all(any(p.sender == n for p in w.sent) for n in w.nodes if w.nodes[n].asked)",
            {"lossy": True},
            None,
        ),
        ("all(not w.nodes[p.to].heard for p in w.in_flight)", {}, None),
        ("all(not w.nodes[p.to].heard for p in w.pending)", {}, None),
    ],
    ids=["duplicates", "crashes", "requests", "nodes", "crash in a step", "loss", "in_flight", "pending"],
)
def test_a_lemma_is_false_only_with_the_faults_and_constants_of_the_model(
    tmp_path, body, constants, false_with
):
    cls = load(tmp_path, claim=body)
    assert not prove(cls(**constants)).violated
    if false_with:
        assert prove(cls(**false_with)).refuted == ("claim",)


def test_a_proof_for_any_size_simulates_more_nodes(tmp_path):
    result = prove(load(tmp_path, claim="len(w.nodes) < 3")(), any_size=True)
    assert result["claim"].why[-1] == "with nodes=3"


@pytest.mark.usefixtures("without_solver")
def test_a_lemma_that_was_not_selected_does_not_end_the_proof(tmp_path):
    assert not prove(load(tmp_path, deaf=DEAF)(), properties=["caused"]).violated


@pytest.mark.usefixtures("without_solver")
def test_a_violated_invariant_ends_the_proof_as_a_violation(tmp_path):
    result = prove(load(tmp_path, text=SPEC.replace("any(b.asked", "all(b.asked"), silent=SILENT)())
    assert (result.refuted, result.exit_code) == (("caused",), 1)


def test_a_proof_may_do_without_a_false_lemma_of_the_class_itself(tmp_path):
    result = prove(load(tmp_path, "Lemmas", deaf=DEAF)(), any_size=True, deadlock=False)
    assert result.exit_code == 0
    assert any(each.code is WarningCode.BROKEN_PROOF and "deaf" in each for each in result.warnings)
