"""Ordinary pull requests in the tutorial's syntax: a safe one exits with 0, and a regression never does."""

import json
import shlex

import pytest

from checker.checking.plan.simulation import Simulation
from checker.lang.errors import SpecError
from checker.report.difference_report import DifferenceReport
from checker.result.difference import Safety
from checker.result.result import Evidence
from checker.tools.diff import compared_properties
from checker.tools.diff.versions import two_versions
from tests.tools.diff.text_versions import apply_edits, compare, outcomes

BILLING = """
from quorate import *

class Worker(Sort): ...

class Gateway(Service):
    keys: set[str] = set()

    async def charge(self, key: str) -> None:
        self.keys.add(key)

class State(Shared):
    gateway: Gateway
    confirmed: set[Worker] = set()

@frozen
class Spec(Model[State]):
    workers: Size[Worker] = 1
    timeouts: int = 1

    @process
    async def bill(self, s: State, me: Worker) -> None:
        while True:
            try:
                await s.gateway.charge("invoice")
                break
            except TimeoutError:
                continue
        s.confirmed.add(me)

    @always
    def confirmed_is_charged(self, s: State) -> bool:
        return not s.confirmed or "invoice" in s.gateway.keys
"""

VOTES = """
from quorate import *

class Voter(Sort): ...

@frozen
class State:
    yes: frozenset[Voter] = frozenset()
    no: frozenset[Voter] = frozenset()
    accepted: bool = False
    rejected: bool = False

@frozen
class Spec(Model[State]):
    voters: Size[Voter] = 3

    @action
    def votes(self, s: State, v: Voter, yes: bool) -> State | None:
        if v in s.yes | s.no:
            return None
        return evolve(s, yes=s.yes | {v}) if yes else evolve(s, no=s.no | {v})

    @action
    def counts(self, s: State) -> State:
        quorum = self.voters // 2 + 1
        return evolve(s, accepted=len(s.yes) >= quorum, rejected=len(s.no) >= quorum)

    @always
    def one_outcome(self, s: State) -> bool:
        return not (s.accepted and s.rejected)
"""

BACKUP = """
from dataclasses import dataclass
from quorate import *

@dataclass(frozen=True)
class Write: ...

@dataclass(frozen=True)
class Copy: ...

@dataclass(frozen=True)
class Ack: ...

class Replica(BaseNode):
    written: Durable[bool] = False
    stored: Durable[bool] = False
    acks: set[NodeId] = set()
    done: Durable[bool] = False

    def start(self) -> None:
        if self.written:
            self.set_timer("resend")

    @on_request
    def write(self, request: Write) -> None:
        self.written = self.stored = True
        self.set_timer("resend")

    @on_timer
    def resend(self) -> None:
        if not self.done:
            self.broadcast(Copy())
            self.set_timer("resend")  # again

    @on_message
    def store(self, m: Copy, sender: NodeId) -> None:
        self.stored = True
        self.send(sender, Ack())

    @on_message
    def count(self, m: Ack, sender: NodeId) -> None:
        self.acks.add(sender)
        self.done = self.done or self.is_majority(self.acks | {self.me})

@frozen
class Spec(System[Replica]):
    nodes: int = 3
    lossy: bool = True
    crashes: int = 1
    requests: int = 1
    max_in_flight: int = 2

    @always
    def done_is_stored_twice(self, w: SystemState[Replica]) -> bool:
        return not any(n.done for n in w.nodes.values()) or sum(n.stored for n in w.nodes.values()) > 1

    @sometimes
    def done(self, w: SystemState[Replica]) -> bool:
        return any(n.done for n in w.nodes.values())

    @final
    def may_end(self, w: SystemState[Replica]) -> bool:
        return True
"""

QUORUM = "self.voters // 2 + 1"


def diff(folder, spec, *edits):
    return compare(folder, spec, apply_edits(spec, *edits), "Spec")


def report(difference):
    return DifferenceReport((difference,)).text()


@pytest.mark.parametrize(
    ("quorum", "voters"), [("2", 4), ("min(3, self.voters // 2 + 1) - self.voters // 5", 5)]
)
def test_a_regression_that_needs_more_members_is_lost(tmp_path, quorum, voters):
    """With three voters, both are the same program as the old version."""
    difference = diff(tmp_path, VOTES, (QUORUM, quorum))
    assert (difference.exit_code, outcomes(difference)) == (1, {"one_outcome": "lost"})
    assert report(difference).endswith(f"FAIL: the change breaks one_outcome (voters={voters})\n")


def test_a_violation_that_the_old_version_has_too_does_not_count(tmp_path):
    difference = diff(
        tmp_path, apply_edits(VOTES, (QUORUM, "2")), ("len(s.no) >= quorum", "len(s.no) > len(s.yes) * 0 + 1")
    )
    assert difference.exit_code == 0
    assert "4  holds (except one_outcome)" in report(difference)


def test_an_exception_that_needs_more_members_is_an_error(tmp_path):
    with pytest.raises(SpecError, match="voters=4"):
        diff(tmp_path, VOTES, (QUORUM, "(1, 1, 2, 2)[len(s.yes | s.no)] * 0 + " + QUORUM))


def test_a_type_that_excludes_the_regression_is_a_weaker_assumption(tmp_path):
    difference = diff(
        tmp_path, VOTES, (QUORUM, "2"), ("Size[Voter]", "Annotated[Size[Voter], Between(1, 3)]")
    )
    assert (difference.exit_code, difference.narrowed) == (3, ("voters",))


@pytest.mark.parametrize("attempts", [3, 40])
def test_a_regression_that_needs_more_faults_is_lost(tmp_path, attempts):
    difference = diff(tmp_path, BILLING, ("while True", f"for _ in range({attempts})"))
    assert (difference.exit_code, dict(difference.constants)["timeouts"]) == (1, attempts)
    assert report(difference).count("impossible before") == 1


@pytest.mark.usefixtures("small_budgets")
def test_a_loop_that_no_search_exhausts_is_inconclusive(tmp_path, monkeypatch):
    monkeypatch.setattr("checker.tools.diff.larger_systems.FURTHER_STATES", 200)
    monkeypatch.setattr("checker.engine.coroutine_replay.coverage.MAX_TRANSITIONS", 50)
    difference = diff(tmp_path, BILLING, ("while True", "for _ in range(10_000_000)"))
    assert (difference.exit_code, difference.out_of_reach) == (3, (("timeouts", 10_000_000),))


def test_a_budget_that_excludes_the_regression_is_a_weaker_assumption(tmp_path):
    capped = "timeouts: int", "timeouts: Annotated[int, Between(0, 2)]"
    difference = diff(tmp_path, BILLING, ("while True", "for _ in range(3)"), capped)
    assert (difference.exit_code, difference.narrowed) == (3, ("timeouts",))


def test_a_line_that_needs_a_second_fault_has_run(tmp_path):
    edits = (
        ("while True:", "failed = False\n        while True:"),
        ("continue", "if failed:\n                    await step('pause')\n                failed = True"),
    )
    difference = diff(tmp_path, BILLING, *edits)
    assert (difference.safety, difference.unrun) == (Safety.SAME_BEHAVIOURS, ())
    assert report(difference).splitlines()[-1].startswith("PASS: the same behaviours")


NEVER = {
    "a statement": ("        quorum =", "        if s.yes & s.no:\n            return State()\n        quorum =", "return State()"),
    "an operand": ("accepted=len(s.yes) >= quorum", "accepted=len(s.yes) >= quorum or (len(s.yes) > 9 and s.rejected)", "s.rejected"),
    "an element": ("accepted=len(s.yes) >= quorum", "accepted=len(s.yes) >= quorum + sum(len(s.no) for v in s.yes & s.no)", "len(s.no)"),
    "an arm": ("accepted=len(s.yes) >= quorum", "accepted=not s.rejected if s.yes & s.no else len(s.yes) >= quorum", "not s.rejected"),
}  # fmt: skip


@pytest.mark.parametrize("change", NEVER)
@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.usefixtures("small_budgets", "no_larger_systems")
def test_a_changed_line_that_never_ran_is_named(tmp_path, change, is_deleted):
    *edit, text = NEVER[change]
    versions = [VOTES, apply_edits(VOTES, edit)]
    difference = compare(tmp_path, *(reversed(versions) if is_deleted else versions), "Spec")
    (line,) = difference.unrun
    assert (difference.exit_code, line.text, line.is_old) == (3, text, is_deleted)
    *_, point, command, verdict = report(difference).splitlines()
    assert point.startswith(f"spec.py:{line.at.line}: ")
    assert shlex.split(command)[1:] == json.loads(DifferenceReport((difference,)).json())["next"][0]
    assert verdict.startswith("INCONCLUSIVE: ")


def test_a_dead_line_that_only_moves_is_unchanged(tmp_path):
    old = apply_edits(VOTES, NEVER["a statement"][:2])
    difference = diff(
        tmp_path,
        old,
        ("        if s.yes & s.no:", "        s = evolve(s, accepted=False)\n        if s.yes & s.no:"),
    )
    assert difference.exit_code == 0


def test_a_quick_proof_covers_every_size(tmp_path):
    old = apply_edits(VOTES, ("not (s.accepted and s.rejected)", "not s.yes & s.no"))
    difference = diff(tmp_path, old, ("len(s.no) >= quorum", "len(s.no) > 0"))
    sizes = [dict(attempt.constants) for attempt in difference.attempts]
    assert difference.exit_code == 0
    assert (difference.proved, sizes) in (
        (("one_outcome",), [{"voters": 4}, {"voters": 5}]),
        (("one_outcome",), []),
    )


def test_a_fix_that_breaks_the_same_property_in_a_larger_system_is_lost(tmp_path):
    old = apply_edits(VOTES, (QUORUM, f"1 if self.voters == 3 else {QUORUM}"))
    difference = compare(tmp_path, old, apply_edits(VOTES, (QUORUM, "2")), "Spec")
    assert (difference.exit_code, dict(difference.constants)["voters"]) == (1, 4)


def test_a_sometimes_that_only_the_old_version_reaches_in_a_larger_system_is_lost(tmp_path):
    old = VOTES + "\n    @sometimes\n    def accepts(self, s: State) -> bool:\n        return s.accepted\n"
    difference = diff(tmp_path, old, (QUORUM, "2 * self.voters - 3"))
    assert (difference.exit_code, outcomes(difference)) == (1, {"accepts": "lost"})


def test_an_exception_is_not_excused_by_another_violation(tmp_path):
    with pytest.raises(SpecError, match="ZeroDivisionError"):
        diff(
            tmp_path, apply_edits(VOTES, (QUORUM, "2")), ("quorum = 2", "quorum = 2 + 0 // (4 - len(s.yes))")
        )


UNUSED = apply_edits(
    VOTES,
    ("@frozen\nclass Spec", "pick = max\n\n@frozen\nclass Rule:\n    least: int = 1\n\n@frozen\nclass Spec"),
    ("    @always", "    def tie(self, s: State, extra: int = 1) -> int:\n        if s.yes & s.no:\n            first = extra\n"
     "            second = pick(first, 0)\n            return second + Rule().least\n        return 0\n\n    @always"),
    (QUORUM, f"{QUORUM} + self.tie(s)"),
)  # fmt: skip


@pytest.mark.parametrize(
    "edit", [("extra: int = 1", "extra: int = 2"), ("= max", "= min"), ("least: int = 1", "least: int = 2")]
)
@pytest.mark.usefixtures("small_budgets", "no_larger_systems")
def test_a_value_that_only_dead_code_reads_is_not_tested(tmp_path, edit):
    difference = diff(tmp_path, UNUSED, edit)
    assert (difference.exit_code, len(difference.unrun)) == (3, 1)


def test_a_regression_that_needs_a_larger_parameter_is_lost(tmp_path):
    old = apply_edits(
        VOTES,
        ("    @action\n    def votes", "    margin: int = 0\n\n    @action\n    def votes"),
        (QUORUM, f"{QUORUM} + self.margin"),
    )
    difference = diff(tmp_path, old, ("+ self.margin", "- self.margin"))
    assert (difference.exit_code, dict(difference.constants)["margin"]) == (1, 1)


@pytest.mark.parametrize(
    ("spec", "old", "new"),
    [
        (VOTES, "rejected", "refused"),
        (VOTES, "one_outcome", "agrees"),
        (BILLING, "Gateway", "Bank"),
        (BACKUP, "Copy", "Replicate"),
        (BACKUP, "acks", "confirmations"),
    ],
    ids=["field", "property", "service", "message", "field of a node"],
)
def test_a_renamed_definition_is_the_same_program(tmp_path, spec, old, new):
    difference = diff(tmp_path, spec, (old, new))
    assert (difference.safety, difference.renames) == (Safety.SAME_PROGRAM, ((old, new),))


def test_a_rename_hides_no_regression(tmp_path):
    difference = diff(
        tmp_path,
        VOTES,
        ("rejected", "refused"),
        ("one_outcome", "agrees"),
        (QUORUM, "1"),
        ("s.accepted and", "False and"),
    )
    assert (difference.exit_code, outcomes(difference)) == (1, {"agrees": "lost"})


@pytest.mark.parametrize(
    "edit",
    [
        ("class State(Shared):", "class Timer(Clock):\n    horizon: int = 5\n\nclass State(Shared):"),
        ("class State(Shared):", "NAME = 'hori' 'zon'\n\nclass State(Shared):\n    horizon: int = 5"),
    ],
    ids=["inherited", "in a string"],
)
def test_a_name_that_other_code_may_know_is_not_renamed(tmp_path, edit):
    for name, text in ("old", "horizon"), ("new", "furthest"):
        (tmp_path / f"{name}.py").write_text(
            apply_edits(BILLING, edit)
            .replace("horizon:", f"{text}:")
            .replace("'hori' 'zon'", "'hori' 'zon'" if name == "old" else "''")
        )
    assert two_versions(str(tmp_path / "old.py"), str(tmp_path / "new.py"))[0].renames == ()


def test_a_rename_does_not_cover_the_function_of_a_module(tmp_path):
    field = ("class State(Shared):", "import math\n\nclass State(Shared):\n    floor: int = math.floor(2.5)")
    (tmp_path / "old.py").write_text(text := apply_edits(BILLING, field))
    (tmp_path / "new.py").write_text(text.replace("floor", "ceil"))
    assert two_versions(str(tmp_path / "old.py"), str(tmp_path / "new.py"))[0].renames == ()


def test_a_log_call_that_raises_in_a_larger_system_is_an_error(tmp_path):
    with pytest.raises(SpecError, match="IndexError"):
        diff(
            tmp_path, VOTES, ("        quorum =", "        name = (0, 1, 2, 3)[len(s.yes)]\n        quorum =")
        )


def test_an_assertion_whose_local_is_read_after_the_write_is_weaker(tmp_path):
    read, write = "        low = len(s.confirmed)\n", "        s.confirmed.add(me)\n"
    old = apply_edits(BILLING, (write, f"{read}{write}        assert low <= len(s.confirmed)\n"))
    assert diff(tmp_path, old, (read + write, write + read)).weakened == ("assert low <= len(s.confirmed)",)


STALLS = {
    "no retransmission": ('self.set_timer("resend")  # again', "pass"),
    "no timer after a restart": ("if self.written:", "if self.written and self.acks:"),
    "all instead of a majority": ("self.is_majority(self.acks | {self.me})", "self.acks == self.peers"),
}


@pytest.mark.parametrize("change", STALLS)
@pytest.mark.usefixtures("small_budgets", "no_recheck")
def test_a_cluster_that_no_longer_recovers_is_a_regression(tmp_path, change):
    difference = diff(tmp_path, BACKUP, STALLS[change])
    (lost,) = difference.lost
    assert lost.name.startswith("recovers_to_done")
    assert lost.new.trace is not None
    assert lost.old.holds


@pytest.mark.usefixtures("small_budgets", "no_recheck")
def test_a_cluster_that_never_recovered_loses_nothing(tmp_path):
    old = apply_edits(BACKUP, STALLS["no retransmission"])
    difference = diff(
        tmp_path, old, ("self.broadcast(Copy())", "self.multicast(self.peers - self.acks, Copy())")
    )
    assert (difference.exit_code, difference.lost) == (0, ())


@pytest.mark.usefixtures("small_budgets", "no_recheck")
def test_a_field_that_loses_durable_needs_a_crash(tmp_path):
    old = apply_edits(BACKUP, ("crashes: int = 1", "crashes: int = 0"))
    new = apply_edits(old, ("stored: Durable[bool]", "stored: bool"))
    difference = compare(tmp_path, old, new, "Spec", ["done_is_stored_twice"])
    assert (difference.exit_code, difference.volatile) == (3, ("stored",))
    assert "-c crashes=1" in report(difference)


@pytest.mark.parametrize(
    ("quorum", "outcome", "evidence"),
    [("3", "lost", Evidence.SAMPLED), ("1 + 1", "violated in both", Evidence.VIOLATED)],
)
@pytest.mark.usefixtures("small_budgets", "no_larger_systems")
def test_a_simulated_violation_in_a_large_model_is_simulated_in_the_old_version(
    tmp_path, monkeypatch, quorum, outcome, evidence
):
    monkeypatch.setattr(compared_properties, "LARGE_STATES", 1)
    monkeypatch.setattr(Simulation.run, "__defaults__", (500,))
    spec = apply_edits(
        BACKUP,
        ("@frozen\nclass Spec", "@tolerates(nodes=4)\n@frozen\nclass Spec"),
        ("nodes: int = 3", "nodes: int = 2"),
        ("lossy: bool = True\n    crashes: int = 1", ""),
        ("> 1\n", "> self.nodes / 2\n"),
        ("self.is_majority(self.acks | {self.me})", "len(self.acks) + 1 >= min(QUORUM, len(self.nodes))"),
    )
    old, new = (spec.replace("QUORUM", each) for each in (quorum, "2"))
    prop = compare(tmp_path, old, new, "Spec", ["done_is_stored_twice"]).properties[0]
    assert (prop.name, prop.outcome, prop.old.verdict.evidence) == ("done_is_stored_twice", outcome, evidence)
