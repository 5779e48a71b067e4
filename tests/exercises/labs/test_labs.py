"""Each lab accepts solutions of different designs, and rejects the usual mistakes with their reason."""

import shlex
import shutil

import pytest
from attrs import evolve

from checker.exercises.exercise import find_exercise
from checker.exercises.grading import validate_exercise
from checker.exercises.limits import Limits
from checker.exercises.marking import grade_path
from checker.lang.errors import CallError
from tests.exercises.labs.mistakes import MISTAKES, SOLUTIONS, name_lab
from tests.exercises.manual import quorate

COUNTER = SOLUTIONS / "exactly_once_counter.py"
JAVASCRIPT = SOLUTIONS / "exactly_once.js"


def tiers(cases, key, name):
    """CI runs the first case of each key, and the full tier the others."""
    first = {key(case): case for case in reversed(cases)}.values()
    return [
        pytest.param(case, id=name(case), marks=pytest.mark.slow if case in first else pytest.mark.full)
        for case in cases
    ]


def grade(lab, source, folder, check=None):
    exercise = find_exercise(lab)
    if check is not None:
        exercise = evolve(
            exercise, lab={"protocol": exercise.lab["protocol"], "checks": [exercise.lab["checks"][check]]}
        )
    (folder / "work").mkdir()
    (folder / "work" / "mine.py").write_text(source)
    return grade_path(exercise, folder, Limits())


@pytest.mark.parametrize("file", tiers(sorted(SOLUTIONS.glob("*.py")), name_lab, lambda file: file.stem))
def test_a_correct_solution_earns_all_points(file, tmp_path):
    result = grade(name_lab(file), file.read_text(), tmp_path)
    assert (result.right, result.score) == (True, 10), result.feedback


@pytest.mark.parametrize(
    "mistake", tiers(MISTAKES, lambda each: (each.lab, each.reason), lambda each: f"{each.lab}: {each.name}")
)
def test_a_mistake_fails_a_visible_check_with_its_reason(mistake, tmp_path):
    result = grade(mistake.lab, mistake.source, tmp_path, mistake.check)
    assert (result.right, result.run is not None) == (False, True), result.feedback
    assert mistake.reason in result.feedback


@pytest.mark.slow
@pytest.mark.parametrize("lab", ["exactly-once", "primary-backup", "raft-election", "log-replication"])
def test_the_starter_runs_and_earns_nothing(lab, tmp_path):
    result = grade(lab, find_exercise(lab).start, tmp_path)
    assert (result.score, result.run is not None) == (0, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("while True: pass", "does not return within 2 s"),
        ("import os; print('PASS'); os._exit(0)", "exit"),
        ("bytearray(2 << 30)", "memory"),
        ("import os; self.noise = os.urandom(8)", "random numbers"),
        ("Server.shared = id", "class variable"),
        (f"open({str(COUNTER)!r})", "may not read"),
        ("import tests.exercises.labs.solutions.exactly_once_log", "No module named"),
        ("import os; os.system('true')", "may not start a program"),
    ],
)
def test_a_solution_that_breaks_the_rules_earns_nothing(line, reason, tmp_path):
    source = COUNTER.read_text().replace("operation, value):\n", f"operation, value):\n        {line}\n")
    result = grade("exactly-once", source, tmp_path, 0)
    assert (result.score, reason in result.feedback) == (0, True), result.feedback


@pytest.mark.slow
def test_a_solution_may_use_the_standard_library(tmp_path):
    source = "import dataclasses, decimal, heapq, logging\n" + COUNTER.read_text()
    assert grade("exactly-once", source, tmp_path, 0).right


@pytest.mark.slow
@pytest.mark.skipif(shutil.which("node") is None, reason="Node.js is not installed")
def test_a_solution_in_another_language(tmp_path):
    run = quorate("test", "--lab", "exactly-once", "--command", shlex.join(["node", str(JAVASCRIPT)]))
    assert (run.exit_code, "10 of 10 points" in run.stdout) == (0, True), run.output
    (tmp_path / "mine.js").write_text(JAVASCRIPT.read_text().replace("seq > (", "seq >= ("))
    run = quorate("exercise", "exactly-once", tmp_path / "mine.js")
    assert (run.exit_code, "at_most_once" in run.stdout) == (1, True), run.output


@pytest.mark.slow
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
