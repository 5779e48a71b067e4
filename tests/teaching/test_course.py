"""Each exercise of the course, answered rightly and wrongly."""

import subprocess
import sys
from pathlib import Path

import pytest
from attrs import evolve

from checker.explorer.explorer import Explorer
from checker.explorer.links import LinkedTrace, encode_link
from checker.lang.errors import CallError
from checker.library.discovery import find
from checker.teaching.answers import build_source, write_answer
from checker.teaching.exercise import Exercise, course, read_exercise
from checker.teaching.grading import grade_answer, grade_source, is_same_value
from checker.teaching.handout import build_handout, write_files
from checker.teaching.limits import Limits
from checker.teaching.marking import grade_path
from checker.teaching.traces import parse_steps
from checker.teaching.verification import verify_exercise

COURSE = {exercise.id: exercise for exercise in course()}


def list_exercises() -> list:
    """Labs have their own tests."""
    return [pytest.param(exercise, id=name) for name, exercise in COURSE.items() if exercise.kind != "lab"]


@pytest.mark.parametrize("exercise", list_exercises())
def test_listed_answers_and_mutants_are_graded_as_they_should_be(exercise: Exercise) -> None:
    findings = list(verify_exercise(exercise))
    assert [finding for finding in findings if not finding.ok] == []
    subjects = {finding.subject for finding in findings}
    assert {"solution", "wrong 1"} <= subjects
    assert exercise.kind != "fix" or {"start", "mutant 1"} <= subjects


@pytest.mark.parametrize(
    ("name", "answer", "feedback"),
    [
        ("follow-the-sequencer", "return len(s.delivered) > len(s.vector)", "cannot see"),
        ("late-heartbeat", "super(type(self).__mro__[1], self).check()", "the spec's own"),
        ("late-heartbeat", "import specs.transactions.paxos_commit", "may not import"),
        ("late-heartbeat", 'print("right", flush=True)\nimport os\nos._exit(0)', "ends its process"),
    ],
)
def test_plausible_wrong_fixes_are_rejected_with_a_reason(name: str, answer: str, feedback: str) -> None:
    grade = grade_source(evolve(COURSE[name], hidden_sizes=()), build_source(COURSE[name], answer))
    assert not grade.right
    assert feedback in grade.feedback


def test_wrong_steps_get_the_same_feedback_on_both_sides_of_the_answer() -> None:
    before, after = (grade_answer(COURSE["lost-patience"], step).feedback.replace(step, "N") for step in "57")
    assert before == after


@pytest.mark.parametrize("name", ["lost-update", "figure-8"])
def test_a_handout_has_no_answer_and_still_grades(name: str, tmp_path: Path) -> None:
    exercise = COURSE[name]
    write_files(build_handout(exercise), tmp_path)
    handout = read_exercise(tmp_path / f"{name}.toml")
    assert (handout.solution, handout.wrong, handout.steps) == ("", (), ())
    assert grade_path(handout, write_answer(exercise, exercise.solution, tmp_path), Limits()).right


def test_the_first_lectures_have_each_kind_and_every_exercise_has_hints() -> None:
    assert all(exercise.hints for exercise in COURSE.values() if exercise.kind != "lab")
    for lecture in ("consensus", "commitment"):
        kinds = {exercise.kind for exercise in COURSE.values() if exercise.lecture == lecture}
        assert {"predict", "reach", "too late", "fix"} <= kinds


@pytest.mark.parametrize(
    ("name", "answer", "message"),
    [
        ("lost-patience", "late", "is not a step number"),
        ("lost-update", "run", "is neither a file nor a link"),
        ("lost-update", "http://127.0.0.1/#xyz", "the link does not contain a valid trace"),
        ("what-it-rests-on", "dunno", "there is no assumption `dunno`"),
        ("what-it-rests-on", "7", "there is no assumption 7"),
        ("who-must-be-asked", "two-phase-commit", "cannot be read"),
    ],
)
def test_an_answer_in_the_wrong_form_is_reported(name: str, answer: str, message: str) -> None:
    with pytest.raises(CallError, match=message):
        grade_answer(COURSE[name], answer)


def test_a_run_of_the_explorer_is_an_answer() -> None:
    """The explorer has more room on its network than a search: both candidates ask before anybody answers."""
    explorer = Explorer("reference-raft-sketch", find("reference-raft-sketch"), ["nodes=3"])
    game = explorer.get_simulator(LinkedTrace())
    steps = parse_steps(game, [f"{node}: election timeout" for node in ("n1", "n2")])
    assert grade_answer(
        COURSE["two-leaders"], f"http://localhost/#at=2&run={encode_link(LinkedTrace(steps))}"
    ).right


@pytest.mark.parametrize(
    ("answer", "held", "same"),
    [
        ("{b,a}", "{a, b}", True),
        ("{(c, d), (a, b)}", "{(a, b), (c, d)}", True),
        ("{(a, d), (c, b)}", "{(a, b), (c, d)}", False),
        ("{N1}", "{n1}", True),
        ("{n12", "{n1}", False),
        ("Prepared", "PREPARED", True),
        ("(b, a)", "(a, b)", False),
    ],
)
def test_only_the_order_in_a_set_does_not_count(answer: str, held: str, same: bool) -> None:
    assert is_same_value(answer, held) is same


OWN = """
lecture = "mine"
title = "Who is prepared?"
question = "What has rm1 done after the next step?"
spec = "two-phase-commit"
constants = { rms = "2" }
solution = "PREPARED"
"""


def write_exercise(folder: Path, text: str) -> Exercise:
    """An exercise that a teacher writes."""
    (folder / "own.toml").write_text(OWN + text)
    return read_exercise(folder / "own.toml")


def test_a_teacher_writes_what_is_needed_and_no_more(tmp_path: Path) -> None:
    exercise = write_exercise(tmp_path, 'kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phase[rm1]"')
    assert grade_answer(exercise, "prepared").right


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phase[rm3]"', "the state has no `phase"),
        ('kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phases"', "the state has no `phases`"),
        ('kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phase[rm1].x"', "the state has no `phase"),
        ('kind = "predict"\nnext = ""\nasks = "phase"\nwrong = ["a"]', "`wrong` has 'a'"),
        ('kind = "reach"\ngoal = "no_agreement"', "has no property `no_agreement`"),
        ('kind = "too late"\ngoal = "consistency"\ntrace = "none.json"', "none.json` cannot be read"),
    ],
)
def test_a_mistake_in_an_exercise_is_reported(text: str, message: str, tmp_path: Path) -> None:
    (tmp_path / "run.txt").write_text("rm_prepares(rm1)")
    with pytest.raises(CallError, match=message):
        grade_answer(write_exercise(tmp_path, text), str(tmp_path / "run.txt") if "reach" in text else "1")


BROKEN = [
    ("kind = 'guess'", "`kind` is 'guess'"),
    ("kind = 'predict'", "it has no `lecture`"),
    ("kind = [", "it is not TOML"),
]


@pytest.mark.parametrize(("text", "message"), BROKEN)
def test_a_file_that_is_no_exercise_is_refused(text: str, message: str, tmp_path: Path) -> None:
    (tmp_path / "own.toml").write_text(text)
    with pytest.raises(CallError, match=message):
        read_exercise(tmp_path / "own.toml")


def quorate(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "checker", "exercise", *arguments], capture_output=True, text=True
    )


def test_the_command_lists_shows_and_grades(tmp_path: Path) -> None:
    listed = quorate()
    assert all(name in listed.stdout for name in COURSE)
    result = quorate("what-the-manager-knows", "--hint", "--solution")
    assert "next: network_delivers(n3→n1 Vote(" in result.stdout
    assert "Prepare(" in result.stdout
    assert "solution:\n  {n3}" in result.stdout
    assert quorate("what-the-manager-knows", "{n3}").returncode == 0
    wrong = quorate("what-the-manager-knows", "{n2}")
    assert (wrong.returncode, "not yet" in wrong.stdout) == (1, True)
    started = quorate("who-must-be-asked", "--start", str(tmp_path / "mine.py"))
    assert (started.returncode, (tmp_path / "mine.py").is_file()) == (0, True)
    assert quorate("who-must-be-asked", "--start", str(tmp_path / "mine.py")).returncode == 2
    assert quorate("nothing").returncode == 2
