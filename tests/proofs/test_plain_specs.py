"""Proofs of specs with guessed bounds, plain types and processes."""

from typing import Annotated, Any, Literal

import pytest

from checker.api import prove_model as prove
from checker.engine.declare import declare
from checker.lang import (
    Between,
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    evolve,
    frozen,
    initial,
    step,
    until,
)
from checker.report.text import render
from checker.result.result import Evidence, Result
from tests.benchmarks.cache_aside import AsProcesses
from tests.frontend.processes.pluscal.locks import Peterson, PetersonState, Side


class Node(Sort):
    pass


def evidence(result: Result, name: str) -> Evidence:
    return result[name].verdict.evidence


# -- guessed bounds --


@frozen
class Tally:
    voted: frozenset[Node] = frozenset()
    count: int = 0


@frozen
class Voting(Model[Tally]):
    nodes: Size[Node] = 2

    @initial
    def start(self) -> Tally:
        return Tally()

    @action
    def vote(self, s: Tally, n: Node) -> Tally | None:
        return None if n in s.voted else Tally(s.voted | {n}, s.count + 1)

    @always
    def not_negative(self, s: Tally) -> bool:
        return s.count >= 0


def test_a_guess_that_is_not_inductive_is_named_and_not_widened() -> None:
    before = declare(Voting()).state
    result = prove(Voting(), deadlock=False, method="induction")
    assert evidence(result, "not_negative") is Evidence.PROVED
    assert "within the bounds" in result["not_negative"].evidence
    (bound,) = result.proof.bounds
    assert "`count`" in bound
    assert "a guess" in bound
    assert declare(Voting()).state == before


def test_a_guess_that_grows_with_the_size_is_no_bound_for_any_size() -> None:
    result = prove(Voting(nodes=3), deadlock=False, any_size=True)
    assert evidence(result, "not_negative") is Evidence.PROVED_ANY
    assert not result.limits


@frozen
class Flag(Voting):
    @action
    def vote(self, s: Tally, n: Node) -> Tally | None:
        return Tally(s.voted | {n}, 1)


def test_a_guess_that_no_step_exceeds_is_proved_for_any_size() -> None:
    assert evidence(prove(Flag(), deadlock=False, any_size=True), "not_negative") is Evidence.PROVED_ANY


@frozen
class Climb(Voting):
    @action
    def vote(self, s: Tally, n: Node) -> Tally | None:
        return evolve(s, count=s.count + 1 if s.count < 100 else -1)


@pytest.mark.parametrize("method", ["auto", "induction"])
def test_a_violation_beyond_the_first_guess_is_found(method: Any) -> None:
    assert evidence(prove(Climb(), deadlock=False, method=method), "not_negative") is Evidence.VIOLATED


# -- stuck, but not an error in the spec --


class Door(Shared):
    forced: bool = False
    alarm: bool = False
    note: Any = None


@frozen
class Alarm(Model[Door]):
    """No reachable state has a note, so its inferred type is None."""

    @action
    def report(self, s: Door) -> None:
        if s.forced:
            s.note = 1

    @action
    def test(self, s: Door) -> None:
        s.alarm = not s.alarm

    @always
    def trivial(self, s: Door) -> bool:
        return s.alarm or not s.alarm


class Countdown(Shared):
    start: Annotated[int, Between(0, 5000)] = 1
    result: Annotated[int, Between(0, 1)] = 0


@frozen
class Loop(Model[Countdown]):
    """The loop is short in every reachable state, and longer than any unrolling in others."""

    @action
    def count(self, s: Countdown) -> None:
        left = s.start
        while left > 1:
            left -= 1
        s.result = left

    @always
    def trivial(self, s: Countdown) -> bool:
        return s.result <= 1


@pytest.mark.parametrize(("model", "name"), [(Alarm(), "report"), (Loop(), "count")])
def test_a_limit_of_the_compiled_code_is_neither_an_error_nor_ignored(model: Model[Any], name: str) -> None:
    result = prove(model, deadlock=False, method="induction")
    assert evidence(result, "trivial") is Evidence.EXHAUSTIVE
    assert f"`{name}` may exceed a guessed type, or the compiler's limit" in result["trivial"].evidence
    assert not result.proof.failures


def test_a_lemma_can_exclude_the_states_that_exceed_a_guess() -> None:
    assert evidence(prove(Alarm(), deadlock=False), "trivial") is Evidence.PROVED


@frozen
class LongLoop(Loop):
    @initial
    def begin(self, s: Countdown) -> None:
        s.start = 5000

    @always
    def never_counts(self, s: Countdown) -> bool:
        return s.result == 0


@pytest.mark.parametrize(("method", "expected"), [("bmc", Evidence.UNKNOWN), ("auto", Evidence.VIOLATED)])
def test_a_reachable_step_beyond_the_limit_never_passes(method: Any, expected: Evidence) -> None:
    assert evidence(prove(LongLoop(), deadlock=False, method=method), "never_counts") is expected


@frozen
class Raising(Alarm):
    @action
    def report(self, s: Door) -> None:
        if s.forced:
            raise ValueError("forced open")


def test_a_real_error_is_still_reported() -> None:
    (failure,) = prove(Raising(), deadlock=False, method="induction").proof.failures
    assert failure.conjunct == "well_defined"
    assert "forced open" in failure.why[0]


# -- plain types --


class Transaction(Shared):
    phase: dict[Node, Literal["working", "ready", "committed", "aborted"]] = each("working")
    decision: Literal["open", "committed", "aborted"] = "open"
    votes: dict[Node, bool]


@frozen
class Commit(Model[Transaction]):
    nodes: Size[Node] = 3
    needed: int = 3

    @action
    def vote(self, s, n: Node, yes: bool) -> None:
        if s.phase[n] == "working":
            s.phase[n] = "ready" if yes else "aborted"
            s.votes[n] = yes

    @action
    def decide(self, s, commit: bool) -> None:
        if s.decision == "open" and (not commit or sum(1 for yes in s.votes.values() if yes) >= self.needed):
            s.decision = "committed" if commit else "aborted"

    @action
    def learn(self, s, n: Node) -> None:
        if s.decision != "open":
            s.phase[n] = s.decision

    @always
    def consistent(self, s) -> bool:
        return "committed" not in s.phase.values() or "aborted" not in s.phase.values()


def test_lemmas_are_written_with_strings_and_dicts() -> None:
    result = prove(Commit(), deadlock=False)
    assert evidence(result, "consistent") is Evidence.PROVED
    text = "\n".join(lemma.source for lemma in result.proof.found)
    assert '"committed"' in text
    assert "s.votes[n1]" in text
    assert "s: Transaction" in text
    assert not any(word in text for word in ("Text", "Absent", "#"))


# -- processes --


def test_lemmas_about_labelled_awaits_can_be_pasted() -> None:
    result = prove(Peterson(), deadlock=False)
    assert evidence(result, "mutual_exclusion") is Evidence.PROVED
    assert result.proof.found
    assert all(
        lemma.source.startswith("@lemma") and "s.waits_at(" in lemma.source for lemma in result.proof.found
    )


def test_a_counterexample_to_induction_says_where_each_process_waits() -> None:
    (failure,) = prove(Peterson(), deadlock=False, method="induction").proof.failures
    lines = [line for line in failure.why if line.startswith("in state 0, side(")]
    assert len(lines) == 2
    assert all("waits at `await " in line and "locks.py:" in line for line in lines)


def test_lemmas_about_calls_and_locals_use_public_names() -> None:
    result = prove(AsProcesses(), deadlock=False)
    assert evidence(result, "fresh_when_quiet") is Evidence.PROVED
    report = " ".join(render(result, width=100).split())
    assert "s.waits_at(" in report
    assert "s.local_at(" in report
    assert "isinstance" not in report


@frozen
class SelfishPeterson(Peterson):
    async def side(self, s: PetersonState, me: Side) -> None:
        while True:
            await step()
            s.flag[me] = True
            await step()
            s.turn = me
            await until(lambda: s.turn == me or not s.flag[3 - me])
            await step("critical")
            await step("leave")
            s.flag[me] = False


@pytest.mark.parametrize(
    ("model", "name", "method"),
    [
        (Commit(needed=2), "consistent", "auto"),
        (SelfishPeterson(), "mutual_exclusion", "auto"),
        (SelfishPeterson(), "mutual_exclusion", "bmc"),
    ],
)
def test_a_false_property_is_violated(model: Model[Any], name: str, method: Any) -> None:
    assert evidence(prove(model, deadlock=False, method=method), name) is Evidence.VIOLATED
