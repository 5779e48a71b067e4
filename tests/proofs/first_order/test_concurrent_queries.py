"""Concurrent solver queries give the same answers as sequential ones. A scripted fake replaces Z3."""

from collections.abc import Generator, Mapping, Sequence
from typing import Any, cast

import pytest
from attrs import define, field, frozen

from checker.proofs.first_order import query_scheduler
from checker.proofs.first_order.conditions import Condition
from checker.proofs.first_order.efforts import QUICK, ClaimProof, Effort
from checker.proofs.first_order.query_scheduler import MAX_IN_FLIGHT, NO_PROOF, prove_each
from checker.proofs.first_order.signature import Signature
from checker.proofs.session import Session
from checker.proofs.solvers.solver import Status
from checker.proofs.solvers.z3_first_order import FirstOrderAnswer

EFFORTS = tuple(Effort("relations", 1, seed) for seed in range(8))


@frozen
class Named:
    """A condition whose text is its name."""

    name: str
    names: tuple[str, ...] = ()

    def text(self, *_: object) -> str:
        return self.name

    def restrict_to(self, _: frozenset[str]) -> Named:
        return self


@define
class Script:
    """Answers by query text and seed, with "unknown" as the default. Waiting for `interrupted` raises Ctrl-C."""

    answers: Mapping[tuple[str, int], Status]
    interrupted: str = ""
    asked: list[tuple[str, int]] = field(factory=list)
    open: set[tuple[str, int]] = field(factory=set)
    most_open: int = 0

    def __call__(self, text: str, _: Sequence[str], *, seed: int, **__: Any) -> Question:
        self.asked.append((text, seed))
        self.open.add((text, seed))
        self.most_open = max(self.most_open, len(self.open))
        return Question(self, (text, seed))


@frozen
class Question:
    script: Script
    key: tuple[str, int]

    def answer(self) -> FirstOrderAnswer:
        if self.key[0] == self.script.interrupted:
            raise KeyboardInterrupt
        self.script.open.remove(self.key)
        status = self.script.answers.get(self.key, "unknown")
        return FirstOrderAnswer(status, 1.0, "no steps are left" if status == "unknown" else "")

    def close(self) -> None:
        self.script.open.discard(self.key)


def answers(
    monkeypatch: pytest.MonkeyPatch, script: Script, claims: Sequence[str], session: Session | None = None
) -> Generator[ClaimProof | str]:
    """Run `prove_each` on some claims. Each letter of a claim stands for one of its conditions."""
    monkeypatch.setattr(query_scheduler, "FirstOrderQuery", script)
    conditions = [[cast(Condition, Named(letter)) for letter in claim] for claim in claims]
    return prove_each(session or Session(), Signature(), conditions, EFFORTS)


def summarise(answer: ClaimProof | str) -> tuple[str, int] | str:
    """Return the condition that proved a claim and the number of attempts, or the reason why none did."""
    return answer if isinstance(answer, str) else (cast(Named, answer.condition).name, answer.tried)


def test_answers_come_in_the_order_of_the_claims(monkeypatch: pytest.MonkeyPatch) -> None:
    """The order holds even if later claims are decided first."""
    script = Script({("a", 5): "unsat", ("b", 0): "unsat", ("c", 0): "sat", ("e", 1): "unsat"})
    outcomes = [summarise(answer) for answer in answers(monkeypatch, script, "abcdefg")]
    assert outcomes == [
        ("a", 6),
        ("b", 1),
        NO_PROOF,
        "no steps are left",
        ("e", 2),
        *["no steps are left"] * 2,
    ]
    assert (script.most_open, script.open) == (MAX_IN_FLIGHT, set())


def test_the_first_unsat_attempt_is_the_proof(monkeypatch: pytest.MonkeyPatch) -> None:
    """Later attempts that have already started are cancelled."""
    script = Script({("b", 0): "unsat", ("c", 0): "unsat"})
    assert [summarise(answer) for answer in answers(monkeypatch, script, ["abc"])] == [("b", len(QUICK) + 1)]
    assert (("c", 0) in script.asked, script.open) == (True, set())


def test_no_further_attempt_follows_a_sat_or_unsat_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    script, session = Script({("a", 1): "unsat", ("b", 0): "sat"}), Session()
    list(answers(monkeypatch, script, "ab", session))
    assert (sorted(script.asked), session.queries) == ([("a", 0), ("a", 1), ("b", 0)], 3)


def test_an_empty_query_proves_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Named, "text", lambda *_: "")
    script = Script({})
    assert (list(answers(monkeypatch, script, "ab")), script.asked) == ([NO_PROOF, NO_PROOF], [])


def test_closing_the_generator_cancels_all_queries(monkeypatch: pytest.MonkeyPatch) -> None:
    script = Script({("a", 0): "unsat"})
    outcomes = answers(monkeypatch, script, "abcdefgh")
    assert (summarise(next(outcomes)), bool(script.open)) == (("a", 1), True)
    outcomes.close()
    assert (len(script.asked), script.open) == (MAX_IN_FLIGHT, set())


def test_ctrl_c_cancels_all_queries(monkeypatch: pytest.MonkeyPatch) -> None:
    script = Script({}, interrupted="b")
    with pytest.raises(KeyboardInterrupt):
        list(answers(monkeypatch, script, "abc"))
    assert script.open == set()


def test_a_stopped_session_sends_no_query(monkeypatch: pytest.MonkeyPatch) -> None:
    script = Script({("a", 0): "unsat"})
    outcomes = list(answers(monkeypatch, script, "ab", Session(stopped=lambda: True)))
    assert (outcomes, script.asked) == (["interrupted", "interrupted"], [])
