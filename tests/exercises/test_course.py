"""Each exercise of the course, answered rightly and wrongly."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from checker.browser.explorer import Explorer
from checker.browser.links import LinkedTrace, encode_link
from checker.exercises.exercise import Exercise, course, read_exercise
from checker.exercises.grading import grade_answer, is_same_value
from checker.exercises.traces import parse_steps
from checker.lang.errors import CallError
from checker.library.discovery import find

COURSE = {exercise.id: exercise for exercise in course()}


def answer(exercise: Exercise, text: str, folder: Path) -> str:
    """What a student gives: a value, or a file."""
    if exercise.kind == "fix":
        file = folder / "mine.py"
        body, _, last = exercise.start.rstrip().rpartition("\n")
        file.write_text(f"{body}\n{last[: len(last) - len(last.lstrip())]}{text}\n")
        return str(file)
    if exercise.kind == "reach":
        (folder / "run.txt").write_text(text)
        return str(folder / "run.txt")
    return text


@pytest.mark.slow
@pytest.mark.parametrize("name", COURSE)
def test_the_solution_is_right_and_wrong_answers_are_not(name: str, tmp_path: Path) -> None:
    exercise = COURSE[name]
    judged = grade_answer(exercise, answer(exercise, exercise.solution, tmp_path))
    assert judged.right, judged.feedback
    assert exercise.wrong
    for number, (text, said) in enumerate(exercise.wrong):
        (tmp_path / f"{number}").mkdir()
        judged = grade_answer(exercise, answer(exercise, text, tmp_path / f"{number}"))
        assert not judged.right, text
        assert said in judged.feedback


def test_every_lecture_has_each_kind_that_it_needs() -> None:
    kinds: dict[str, set[str]] = {lecture: set() for lecture in ("consensus", "commitment")}
    for exercise in COURSE.values():
        kinds[exercise.lecture].add(exercise.kind)
        assert exercise.hints
    assert all({"predict", "reach", "too late", "fix"} <= found for found in kinds.values())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "given", "said"),
    [
        ("lost-patience", "late", "is not a step number"),
        ("lost-update", "run", "is neither a file nor a link"),
        ("lost-update", "http://127.0.0.1/#xyz", "the link does not contain a valid trace"),
        ("what-it-rests-on", "7", "there is no assumption 7"),
        ("who-must-be-asked", "two-phase-commit", "is not a subclass of `TwoPhaseCommitDecidesEarly`"),
    ],
)
def test_an_answer_of_another_form_is_told(name: str, given: str, said: str) -> None:
    with pytest.raises(CallError, match=said):
        grade_answer(COURSE[name], given)


def test_whoever_changes_a_property_is_told(tmp_path: Path) -> None:
    exercise = COURSE["who-must-be-asked"]
    cheat = exercise.start + "\n    def no_disagreement(self, s: State) -> bool:\n        return True\n"
    (tmp_path / "cheat.py").write_text(cheat)
    with pytest.raises(CallError, match="also has `no_disagreement`"):
        grade_answer(exercise, str(tmp_path / "cheat.py"))


def test_whoever_changes_a_property_in_a_class_between_is_told(tmp_path: Path) -> None:
    exercise = COURSE["who-must-be-asked"]
    between = """
@frozen
class Between(TwoPhaseCommitDecidesEarly):
    def no_disagreement(self, s: State) -> bool:
        return True
"""
    head, mark, mine = exercise.start.rpartition("@frozen")
    cheat = head + between + mark + mine.replace("(TwoPhaseCommitDecidesEarly)", "(Between)")
    (tmp_path / "cheat.py").write_text(cheat)
    with pytest.raises(CallError, match="also has `no_disagreement`"):
        grade_answer(exercise, f"{tmp_path / 'cheat.py'}:Mine")


def test_a_run_of_the_explorer_is_an_answer() -> None:
    """The explorer has more room on its network than a search: both candidates ask before anybody answers."""
    explorer = Explorer("raft-sketch", find("raft-sketch"))
    game = explorer.get_simulator(LinkedTrace())
    steps = parse_steps(game, [f"timer_fires(node={node}, timer=ELECTION)" for node in ("n1", "n2")])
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


def own(folder: Path, text: str) -> Exercise:
    """An exercise that a teacher writes."""
    (folder / "own.toml").write_text(OWN + text)
    return read_exercise(folder / "own.toml")


def test_a_teacher_writes_what_is_needed_and_no_more(tmp_path: Path) -> None:
    exercise = own(tmp_path, 'kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phase[rm1]"')
    assert grade_answer(exercise, "prepared").right


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ('kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phase[rm3]"', "the state has no `phase"),
        ('kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phases"', "the state has no `phases`"),
        ('kind = "predict"\nnext = "rm_prepares(rm1)"\nasks = "phase[rm1].x"', "the state has no `phase"),
        ('kind = "predict"\nnext = ""\nasks = "phase"\nwrong = ["a"]', "`wrong` has 'a'"),
        ('kind = "reach"\ngoal = "no_agreement"', "has no property `no_agreement`"),
        ('kind = "too late"\ngoal = "no_disagreement"\ntrace = "none.json"', "none.json` cannot be read"),
    ],
)
def test_a_slip_of_a_teacher_is_told(text: str, said: str, tmp_path: Path) -> None:
    (tmp_path / "run.txt").write_text("rm_prepares(rm1)")
    with pytest.raises(CallError, match=said):
        grade_answer(own(tmp_path, text), str(tmp_path / "run.txt") if "reach" in text else "1")


BROKEN = [
    ("kind = 'guess'", "`kind` is 'guess'"),
    ("kind = 'predict'", "it has no `lecture`"),
    ("kind = [", "it is not TOML"),
]


@pytest.mark.parametrize(("text", "said"), BROKEN)
def test_a_file_that_is_no_exercise_is_refused(text: str, said: str, tmp_path: Path) -> None:
    (tmp_path / "own.toml").write_text(text)
    with pytest.raises(CallError, match=said):
        read_exercise(tmp_path / "own.toml")


def quorate(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "checker", "exercise", *arguments], capture_output=True, text=True
    )


@pytest.mark.slow
def test_the_command_lists_shows_and_judges(tmp_path: Path) -> None:
    listed = quorate()
    assert all(name in listed.stdout for name in COURSE)
    shown = quorate("what-the-manager-knows", "--hint", "--solution")
    assert "next: tm_receives_prepared(rm2)" in shown.stdout
    assert "rm_prepares(rm1)" in shown.stdout
    assert "solution:\n  {rm2}" in shown.stdout
    assert quorate("what-the-manager-knows", "{rm2}").returncode == 0
    wrong = quorate("what-the-manager-knows", "{rm1}")
    assert (wrong.returncode, "not yet" in wrong.stdout) == (1, True)
    begun = quorate("who-must-be-asked", "--start", str(tmp_path / "mine.py"))
    assert (begun.returncode, (tmp_path / "mine.py").is_file()) == (0, True)
    assert quorate("who-must-be-asked", "--start", str(tmp_path / "mine.py")).returncode == 2
    assert quorate("nothing").returncode == 2


@pytest.mark.parametrize(
    ("alias", "kind", "keys"),
    [("mend", "fix", 'methods = []\nstart = ""'), ("rests on", "assumptions", 'goal = "no_disagreement"')],
)
def test_a_kind_may_be_written_as_its_alias(tmp_path: Path, alias: str, kind: str, keys: str) -> None:
    exercise = own(tmp_path, f'kind = "{alias}"\n{keys}')
    assert exercise.kind == kind
    assert exercise == own(tmp_path, f'kind = "{kind}"\n{keys}')
