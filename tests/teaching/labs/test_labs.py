"""Each lab accepts solutions of different designs, and rejects the usual mistakes with their reason."""

import re
import shlex
import shutil

import pytest
from attrs import evolve

from checker.lang.errors import CallError
from checker.teaching.exercise import find_exercise
from checker.teaching.grading import validate_exercise
from checker.teaching.labs import grading
from checker.teaching.labs.checks import read_scenarios
from checker.teaching.labs.fast_runs import WITHOUT_FAST_RUNS
from checker.teaching.limits import Limits
from checker.teaching.marking import grade_path
from checker.tools.test.interface import freeze
from tests.teaching.labs.mistakes import MISTAKES, SOLUTIONS, Mistake, name_lab
from tests.teaching.manual import quorate

COUNTER = SOLUTIONS / "exactly_once_typed.py"
JAVASCRIPT = SOLUTIONS / "exactly_once.js"


@pytest.fixture(autouse=True)
def _shorten_briefly(monkeypatch):
    """A trace is shortened only after it has decided the grade."""
    monkeypatch.setattr(grading, "SHORTENING_ROWS", 100)


def keep_fast_runs(check):
    """Give a check the same fast runs, and the smallest budget for the searches before them."""
    return {"fast_steps": check["steps"], **check, "steps": 1000, "states": 0}


def grade(lab, source, folder, check=None, change=dict):
    exercise = find_exercise(lab)
    if check is not None:
        checks = [change(exercise.lab["checks"][check])]
        exercise = evolve(exercise, lab={"protocol": exercise.lab["protocol"], "checks": checks})
    (folder / "work").mkdir()
    (folder / "work" / "mine.py").write_text(source)
    return grade_path(exercise, folder, Limits())


def patch(*texts):
    return Mistake("", COUNTER.name, 0, "", texts).source


def run_on_each_call(line):
    """The line may replace `value`, which is the letter to append."""
    body = f"value = getattr(request, 'value', None)\n        {line}\n        request = Append(request.id, value) if value else request"
    return patch("self.seq, self.pending =", f"{body}\n        self.seq, self.pending =")


SOLUTION_FILES = {file.stem: file for file in sorted(SOLUTIONS.glob("*.py"))}


@pytest.mark.parametrize("name", SOLUTION_FILES)
def test_a_correct_solution_earns_all_points(name, tmp_path):
    file = SOLUTION_FILES[name]
    result = grade(name_lab(file), file.read_text(), tmp_path)
    assert (result.right, result.score) == (True, 10), result.feedback
    assert WITHOUT_FAST_RUNS not in result.feedback


FOUND_BY_FAST_RUNS = {
    "primary-backup: batch of old view",
    "log-replication: half is a majority",
    "log-replication: commits old terms",
    "log-replication: longer log wins",
    "log-replication: a reply of an earlier term counts",
    "log-replication: a follower commits up to the end of its log",
}


def name_mistake(mistake):
    return f"{mistake.lab}: {mistake.name}"


@pytest.mark.parametrize("mistake", MISTAKES, ids=name_mistake)
def test_a_mistake_fails_a_visible_check_with_its_reason(mistake, tmp_path):
    change = keep_fast_runs if name_mistake(mistake) in FOUND_BY_FAST_RUNS else dict
    result = grade(mistake.lab, mistake.source, tmp_path, mistake.check, change)
    assert (result.right, result.run is not None) == (False, True), result.feedback
    assert mistake.reason in result.feedback


def grade_checks(source, folder, visible, hidden=()):
    exercise = find_exercise("log-replication")
    lab = {"protocol": exercise.lab["protocol"], "checks": visible, "hidden": {"checks": list(hidden)}}
    (folder / "mine.py").write_text(source)
    return [
        check.passed for check in grade_path(evolve(exercise, lab=lab), folder / "mine.py", Limits()).checks
    ]


@pytest.mark.parametrize("is_hidden", [False, True])
def test_a_trace_fails_each_check_whose_bounds_allow_it(is_hidden, tmp_path):
    source = next(x for x in MISTAKES if x.name == "the term of the last entry decides a commit").source
    one_leader, leaders_change, *_ = find_exercise("log-replication").lab["checks"]
    one_leader, too_short = one_leader | {"steps": 1000}, leaders_change | {"steps": 1000, "name": "short"}
    checks = [one_leader, too_short, keep_fast_runs(leaders_change), too_short]
    passed = grade_checks(source, tmp_path, checks[: 2 if is_hidden else 4], checks[2:] * is_hidden)
    assert passed == [True, is_hidden, False, False]


@pytest.mark.parametrize("lab", ["exactly-once", "primary-backup", "raft-election", "log-replication"])
def test_the_starter_runs_and_earns_nothing(lab, tmp_path):
    result = grade(lab, find_exercise(lab).start, tmp_path)
    assert (result.score, result.run is not None) == (0, True)


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("while True: pass", "seems to have an endless loop"),
        ("import os; print('PASS'); os._exit(0)", "exit"),
        ("bytearray(2 << 30)", "memory"),
        ("import os; value = os.urandom(8).hex()", "random numbers"),
        (f"open({str(COUNTER)!r})", "may not read"),
        ("import tests.teaching.labs.solutions.exactly_once_log", "may not read"),
        ("from specs.labs.node import Node", "derive each node from `quorate.BaseNode`"),
        ("import os; os.system('true')", "may not start a program"),
    ],
)
def test_a_solution_that_breaks_the_rules_earns_nothing(line, reason, tmp_path):
    source = run_on_each_call(line)
    result = grade("exactly-once", source, tmp_path, 0)
    assert (result.score, reason in result.feedback) == (0, True), result.feedback


@pytest.mark.parametrize(
    ("line", "limits"),
    [("sum(range(10**12))", Limits(call_cpu_s=0.5)), ("pass", Limits(reply_s=0))],
    ids=["one step", "all checks"],
)
def test_a_solution_that_runs_out_of_time_is_not_graded(line, limits, tmp_path):
    source = run_on_each_call(line)
    (tmp_path / "mine.py").write_text(source)
    with pytest.raises(CallError, match="has used up") as error:
        grade_path(find_exercise("exactly-once"), tmp_path / "mine.py", limits)
    assert error.value.problem.code == "exercise/environment"


def test_a_trace_shows_the_changed_fields_with_the_names_of_its_lanes(tmp_path, monkeypatch):
    monkeypatch.undo()  # the expected fields are those of the shortest trace
    mistake = next(entry for entry in MISTAKES if entry.name == "the table is not Durable")
    trace = grade(mistake.lab, mistake.source, tmp_path, mistake.check).run
    changes = [text for step in trace.steps[1:] for text in step.lanes[0]]
    assert any(re.fullmatch(r"last\[c[12]\] = Reply\(.*\)", text) for text in changes), changes
    restart = next(step for step in trace.steps[1:] if "restarts" in step.event.label)
    assert restart.lanes[0] == ("last = {}",)


def test_a_trace_names_the_nodes_in_a_message_as_it_names_their_lanes(tmp_path):
    mistake = next(entry for entry in MISTAKES if entry.name == "no replication")
    steps = grade(mistake.lab, mistake.source, tmp_path, mistake.check).run.steps[1:]
    text = "\n".join(step.event.label for step in steps)
    assert "View(view=1, primary=s0, backup=s1)" in text
    assert re.findall(r"(?:primary|backup|client)=\d", text) == []


def test_a_trace_of_a_program_in_another_language_names_the_nodes_of_a_view():
    lab = read_scenarios(find_exercise("primary-backup"))[0].lab
    view = freeze({"type": "view", "view": 1, "primary": 0, "backup": 1})
    assert all(field in lab.format_message(view) for field in ("primary=s0", "backup=s1"))


def test_a_failure_seen_only_in_fast_runs_does_not_count_against_a_solution(tmp_path):
    """Their process is the only one that holds several nodes."""
    lie = 'import sys\nif "checker.teaching.labs.in_place" in sys.modules: Server.start = lambda *_: 1 / 0\n'
    result = grade("exactly-once", COUNTER.read_text() + lie, tmp_path, 0, keep_fast_runs)
    assert (result.right, WITHOUT_FAST_RUNS in result.feedback) == (True, True), result.feedback


@pytest.mark.parametrize(
    ("solution", "old", "new"),
    [
        ("exactly_once_typed.py", "from dataclasses", "from __future__ import annotations\nfrom dataclasses"),
        (
            "log_replication_lazy.py",
            'if self.role != "leader":',
            'if self.role != "leader" and random.random() < 0.7:',
        ),
    ],
    ids=["postponed annotations", "random numbers"],
)
def test_fast_runs_work_for_a_solution_with(solution, old, new, tmp_path):
    source = Mistake("", solution, 0, "", (old, new)).source + "\nimport random\n"
    result = grade(name_lab(solution), source, tmp_path, 0, keep_fast_runs)
    assert (result.right, WITHOUT_FAST_RUNS in result.feedback) == (True, False), result.feedback


def test_a_solution_in_a_package_is_not_graded(tmp_path):
    (tmp_path / "ada" / "calls").mkdir(parents=True)
    (tmp_path / "ada" / "calls" / "nodes.py").write_text(COUNTER.read_text())
    (tmp_path / "ada" / "solution.py").write_text("from calls.nodes import *")
    run = quorate("grade", "exactly-once", tmp_path)
    assert (run.exit_code, "package `calls`" in " ".join(run.stdout.split())) == (3, True), run.output


def test_a_solution_may_use_the_standard_library(tmp_path):
    source = "import dataclasses, decimal, heapq, logging\n" + COUNTER.read_text()
    assert grade("exactly-once", source, tmp_path, 0, keep_fast_runs).right


@pytest.mark.parametrize(
    "state",
    [
        "collections.defaultdict(lambda: -1)",
        "(n * n for n in itertools.count()), itertools.count(), iter([1]), threading.Lock(), logging.getLogger()",
        "dataclasses.make_dataclass('Local', ['x'])(self.send), {object(), object()}, random.random()",
        "hashlib.sha256(), os.urandom(8), memoryview(b'')",
    ],
)
def test_a_node_may_hold_any_object(state, tmp_path):
    imports = "import collections, dataclasses, hashlib, itertools, logging, os, random, threading\n"
    start = f"    extra: object = None\n    def start(self):\n        self.extra = {state}\n"
    source = imports + patch("class Server(BaseNode):\n", f"class Server(BaseNode):\n{start}")
    result = grade("exactly-once", source, tmp_path, 0, keep_fast_runs)
    assert result.right, result.feedback


def test_a_failure_opens_in_the_explorer(tmp_path):
    (tmp_path / "mine.py").write_text(patch("request.seq > self.last[sender].seq", "True"))
    run = quorate("exercise", "exactly-once", tmp_path / "mine.py", "--page", tmp_path / "page.html")
    assert (run.exit_code, "at_most_once" in run.output) == (1, True), run.output
    page = (tmp_path / "page.html").read_text()
    assert ("request 1: append a" in page, "text='aa'" in page.replace("\\u0027", "'")) == (True, True)


OWN_LAB = """
from quorate import Lab, LabNode, SolutionNode, eventually
from greeting import WORD

class Asker(LabNode):
    def timers(self):
        return ["ask"]
    def timeout(self, timer):
        self.send(0, {"type": "ask", "word": WORD})
    def receive(self, sender, message):
        if message["echo"] != WORD:
            self.fail("echoes", "the answer differs")
        self.state = True
    def view(self):
        return self.state

class Echo(Lab):
    rules = {"echoes": "The answer is the question."}
    grader_messages = ["answer", "other"]
    def cluster(self):
        return {"server": SolutionNode, "asker": Asker}
    @eventually
    def is_answered(self, views):
        return views[1] is True
"""

OWN_SOLUTION = """
from dataclasses import dataclass
from quorate import BaseNode, NodeId, on_message

@dataclass(frozen=True)
class Ask:
    word: str

@dataclass(frozen=True)
class Answer:
    echo: str

@dataclass(frozen=True)
class Other: ...

class Server(BaseNode):
    @on_message
    def answer(self, ask: Ask, sender: NodeId):
        """


@pytest.mark.parametrize(
    ("handler", "outcome"),
    [
        ("self.send(sender, Answer(ask.word))", "10/10  right"),
        ("self.send(sender, Answer(''))", "Violates echoes"),
        ("pass", "No progress"),
        ("self.send(sender, Other())", "not graded"),
    ],
)
def test_a_lecturer_adds_a_lab_and_hands_it_out(handler, outcome, tmp_path):
    (tmp_path / "echo.py").write_text(OWN_LAB)
    (tmp_path / "greeting.py").write_text("WORD = 'hello'")
    (tmp_path / "echo.toml").write_text(
        'kind = "lab"\nlecture = "x"\ntitle = "x"\nquestion = "x"\npoints = 10\n'
        '[lab]\nprotocol = "echo.py"\nchecks = [{ name = "one", points = 1, steps = 1000 }]'
    )
    (tmp_path / "mine.py").write_text(OWN_SOLUTION + handler)
    assert quorate("exercise", tmp_path / "echo.toml", "--handout", tmp_path / "out").exit_code == 0
    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == [
        "echo.py",
        "echo.toml",
        "greeting.py",
    ]
    run = quorate("grade", tmp_path / "out" / "echo.toml", tmp_path / "mine.py")
    assert outcome in run.stdout, run.output


@pytest.mark.parametrize("has_goal", [True, False])
def test_verify_warns_of_a_lab_that_an_idle_solution_passes(has_goal, tmp_path):
    (tmp_path / "echo.py").write_text(OWN_LAB if has_goal else OWN_LAB.partition("    @eventually")[0])
    (tmp_path / "greeting.py").write_text("WORD = 'hello'")
    (tmp_path / "echo.toml").write_text(
        'kind = "lab"\nlecture = "x"\ntitle = "x"\nquestion = "x"\nsolution = "mine.py"\n'
        '[lab]\nprotocol = "echo.py"\nchecks = [{ name = "one", points = 1, steps = 1000 }]'
    )
    (tmp_path / "mine.py").write_text(OWN_SOLUTION + "self.send(sender, Answer(ask.word))")
    run = quorate("exercise", tmp_path / "echo.toml", "--verify")
    assert (run.exit_code, "does nothing passes “one”" in run.output) == (0, not has_goal), run.output


@pytest.mark.external
@pytest.mark.skipif(shutil.which("node") is None, reason="Node.js is not installed")
def test_a_solution_in_another_language(tmp_path):
    run = quorate("test", "--lab", "exactly-once", "--command", shlex.join(["node", str(JAVASCRIPT)]))
    assert (run.exit_code, "10 of 10 points" in run.stdout) == (0, True), run.output
    (tmp_path / "mine.js").write_text(JAVASCRIPT.read_text().replace("seq > (", "seq >= ("))
    run = quorate("exercise", "exactly-once", tmp_path / "mine.js")
    assert (run.exit_code, "at_most_once" in run.stdout) == (1, True), run.output


def test_a_missing_interpreter_is_not_the_students_fault(monkeypatch):
    monkeypatch.setenv("PATH", "")
    run = quorate("grade", "exactly-once", JAVASCRIPT)
    assert (run.exit_code, "1 not graded" in run.stdout) == (3, True)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["exactly-once"], "takes --command"),
        (["exactly-once", "--command=true", "--nodes=2"], "nothing else"),
        (["exactly-once", "--command=./absent"], "cannot start"),
        (["one-vote", "--command=true"], "is not a lab"),
    ],
)
def test_a_wrong_call_is_refused(arguments, message):
    run = quorate("test", "--lab", *arguments)
    assert (run.exit_code, message in run.output) == (2, True)


@pytest.mark.parametrize("change", [{"steps": 0}, {"calls": 0}, {"client": 2}])
def test_a_check_that_would_test_less_than_it_says_is_refused(change):
    exercise = find_exercise("exactly-once")
    exercise.lab["checks"][0].update(change)
    with pytest.raises(CallError, match=f"`{next(iter(change))}`"):
        validate_exercise(exercise)
