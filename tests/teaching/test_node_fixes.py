"""Fix exercises whose methods belong to a node class."""

from pathlib import Path

import pytest
from attrs import evolve

from checker.lang.errors import CallError
from checker.teaching.answers import build_source
from checker.teaching.exercise import Exercise, read_exercise
from checker.teaching.grading import grade_source, validate_exercise
from checker.teaching.traces import build_shown_trace
from checker.teaching.verification import verify_exercise

SPEC = """
from dataclasses import dataclass

from quorate import Constant, NodeId, Role, System, SystemState
from quorate import always, frozen, on_message, on_request, on_timer, sometimes

@dataclass(frozen=True)
class Ask: ...

@dataclass(frozen=True)
class Answer:
    granted: bool

class Server(Role, count=1):
    lease: Constant[int] = 2
    holders: list[NodeId] = []

    @on_message
    def grant(self, m: Ask, client: NodeId) -> None:
        self.holders.append(client)
        self.set_timer("expire", self.lease)

    @on_timer
    def expire(self) -> None:
        self.holders = []

class Client(Role, replies=Answer):
    @on_request
    def ask(self, request: Ask) -> None:
        self.multicast(self.all(Server), request)

    @on_message
    def hear(self, m: Answer) -> None:
        self.reply(m)

@frozen
class Lock(System[Server | Client]):
    requests: int = 2
    lease: int = 2

    @always
    def one_holder(self, w: SystemState[Server | Client]) -> bool:
        return all(len(s.holders) <= 1 for s in w.nodes.values() if isinstance(s, Server))

    @sometimes
    def one_is_refused(self, w: SystemState[Server | Client]) -> bool:
        return w.replies == {Answer(True), Answer(False)}
"""

EXERCISE = """
kind = "fix"
lecture = "mine"
title = "A lock"
question = "Which request may the server grant?"
spec = "lock.py"
methods = ["grant"]
properties = ["one_holder", "one_is_refused"]
allows = ["n2: request Ask()", "n1: Ask()", "time_passes()", "time_passes()", "n1: expire timeout"]
start = '''
from lock import Answer, Ask, Client, Server
from quorate import NodeId

class Mine(Server):
    def grant(self, m: Ask, client: NodeId) -> None:
        pass
'''
"""

SOLUTION = """
self.send(client, Answer(not self.holders))
if not self.holders and client in self.all(Client):
    self.holders.append(client)
    self.set_timer("expire", self.lease)
"""


@pytest.fixture(scope="module")
def exercise(tmp_path_factory: pytest.TempPathFactory) -> Exercise:
    folder: Path = tmp_path_factory.mktemp("lock")
    (folder / "lock.py").write_text(SPEC)
    (folder / "own.toml").write_text(EXERCISE)
    return read_exercise(folder / "own.toml")


@pytest.mark.parametrize("isolated", [True, False])
def test_a_handler_changes_fields_sends_and_sets_timers(exercise: Exercise, isolated: bool) -> None:
    grade = grade_source(exercise, build_source(exercise, SOLUTION), isolated=isolated)
    assert grade.right, grade.feedback


@pytest.mark.parametrize(
    ("old", "new", "feedback"),
    [
        (SOLUTION, "pass", "makes no progress"),
        ("self.send(client, Answer(not self.holders))", "", "`one_is_refused` is never reached"),
        (SOLUTION, "self.holders.append(client)", "`one_holder` fails"),  # it misses the goal too
        ("self.lease", "self.lease + 1", "`n1: expire timeout`, is not possible"),
        ("self.lease)", "self.lease)\n    self.cancel_timer('expire')", "makes no progress"),
        ("Answer(not self.holders)", "Ask()", "`Client` has no @on_message handler"),
        ("self.send(client,", "self.reply(", "not among the `replies=`"),
        (SOLUTION, "super().grant(m, client)", "the spec's own"),
    ],
    ids=["idle", "silent", "unsafe", "late", "cancelled", "unhandled", "reply", "inherited"],
)
def test_a_wrong_handler_is_rejected(exercise: Exercise, old: str, new: str, feedback: str) -> None:
    grade = grade_source(exercise, build_source(exercise, SOLUTION.replace(old, new)), isolated=False)
    assert not grade.right
    assert feedback in grade.feedback


@pytest.mark.parametrize(
    "member", ["waiting: set[NodeId] = set()", "holders = []", "lease = 3", "def expire(self): ..."]
)
def test_an_answer_changes_no_other_member_of_the_node(exercise: Exercise, member: str) -> None:
    with pytest.raises(CallError) as error:
        grade_source(exercise, f"{build_source(exercise, SOLUTION)}    {member}\n", isolated=False)
    assert error.value.problem.code == "exercise/other-method"


def test_the_search_begins_after_the_steps(exercise: Exercise) -> None:
    given = evolve(exercise, steps=("n2: request Ask()", "n1: Ask()"))
    source = build_source(exercise, "self.holders.append(client)")
    for each, count in ((exercise, 4), (given, 2)):
        assert f"fails after {count} steps" in grade_source(each, source, isolated=False).feedback
    assert (build_shown_trace(exercise), len(build_shown_trace(given).steps)) == (None, 3)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"methods": ("start",)}, "`Server` and `Client` have such `methods`"),
        ({"role": "Sever"}, "no node class `Sever`"),
        ({"role": "Client"}, "has no `grant`"),
        ({"sees": ("nodes",)}, "`sees` has no effect"),
        ({"steps": ("n1: Ask()",)}, "is not possible there"),
    ],
    ids=["ambiguous", "unknown", "other", "sees", "steps"],
)
def test_a_mistake_in_the_exercise_is_reported(exercise: Exercise, keys: dict, message: str) -> None:
    with pytest.raises(CallError, match=message) as error:
        validate_exercise(evolve(exercise, **keys))
    assert error.value.problem.code == "exercise/malformed"


def test_verifying_checks_an_accepted_mutant_of_a_handler_again(exercise: Exercise) -> None:
    findings = list(verify_exercise(evolve(exercise, solution=SOLUTION)))
    assert any("accepted, and it violates no property" in finding.text for finding in findings)
    assert all(finding.ok for finding in findings)


def test_a_goal_is_not_taken_for_a_progress_property(exercise: Exercise, tmp_path: Path) -> None:
    text = SPEC.partition("    @sometimes")[0].replace("Constant, ", "Constant, Goal, ")
    (spec := tmp_path / "served.py").write_text(f"{text}    serves = Goal.answers()\n")
    with pytest.raises(CallError, match="cannot check the goal `serves`"):
        validate_exercise(evolve(exercise, spec=str(spec), properties=(), allows=()))
