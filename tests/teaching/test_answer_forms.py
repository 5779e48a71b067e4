"""A right answer in another notation is read or refused, and never graded as wrong."""

import json

import pytest

from checker.lang.errors import CallError
from checker.teaching.exercise import find_exercise
from checker.teaching.grading import grade_answer, is_same_value
from tests.teaching.manual import quorate


@pytest.mark.parametrize(
    ("name", "right", "wrong", "unreadable"),
    [
        (
            "one-vote",
            ["n1.", '"n1"', "“n1”.", "`N1`", "nodes[n3].voted_for = n1"],
            ["n2.", '"n3"', "None"],
            [
                "",
                "n11",
                "node1",
                "null",
                "it is n1",
                "n1, n2",
                "{n1}",
                "n1;",
                "Node.n1",
                "not n2",
                "n1 # by rule 2",
            ],
        ),
        (
            "what-the-manager-knows",
            ["{'n3'}", "{n3,}", '"{n3}".'],
            ["{}", "{n2, n3}."],
            ["n3", "[n3]", "{n3", "{n2 n3}"],
        ),
    ],
    ids=["name", "set"],
)
def test_a_prediction_is_read_or_refused(name, right, wrong, unreadable):
    exercise = find_exercise(name)
    for answer in (*right, *wrong):
        assert grade_answer(exercise, answer).right is (answer in right), answer
    for answer in unreadable:
        with pytest.raises(CallError, match="cannot be read"):
            grade_answer(exercise, answer)


def test_order_matters_only_in_sequences_at_any_depth():
    assert is_same_value("{n2: {b, a}, n1: (1, 2,)}", "{n1: (1, 2), n2: {a, b}}")
    for other in ("{n1: (2, 1)}", "{n1: (1, 2)", "{n1: [1, 2]}", "{n1: (12)}", "{n1: (1,, 2)}"):
        assert not is_same_value(other, "{n1: (1, 2)}")


def test_the_order_of_named_fields_does_not_matter():
    assert is_same_value("[Entry(b=2, a=1)]", "[Entry(a=1, b=2)]")
    assert not is_same_value("(y=2, x=1)", "(x=1, y=2)")  # a log of writes


def test_a_step_number_is_read_in_a_sentence():
    exercise = find_exercise("lost-patience")
    assert grade_answer(exercise, f'"Step {exercise.solution}."').right


def test_a_spreadsheet_and_an_unreadable_answer_are_not_graded(tmp_path):
    files = {"ada.txt": "n1.", "bo.csv": "n2\n", "cy.txt": "it is n1", "all.csv": "name,answer\r\ndee,n1\r\n"}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    run = quorate("grade", "one-vote", tmp_path, "--format=json", "--jobs=1")
    marks = {mark["student"]: mark["result"] for mark in json.loads(run.stdout)["submissions"]}
    assert marks == {"ada": "right", "bo": "wrong", "cy": "not graded", "all": "not graded"}
    assert run.exit_code == 3


UNREADABLE_FILES = {
    "rtf.rtf": rb"{\rtf1\ansi n1}",
    "disguised.py": rb"{\rtf1\ansi n1}",
    "pdf.pdf": b"%PDF-1.7",
    "photo.png": b"\x89PNG\r\n",
    "archive.7z": b"7z\xbc\xaf\x27\x1c",
    "damaged.zip": b"PK",
    "page.html": b"<p>n1</p>",
    "notebook.ipynb": b'{"cells": [], "nbformat": 4}',
}


@pytest.mark.parametrize("name", ["one-vote", "lost-update", "who-must-be-asked", "exactly-once"])
def test_a_format_that_cannot_be_read_is_not_graded_but_a_blank_file_is(name, tmp_path):
    for file, content in {**UNREADABLE_FILES, "blank.txt": b"\xef\xbb\xbf \r\n"}.items():
        (tmp_path / file).write_bytes(content)
    run = quorate("grade", name, tmp_path, "--format=json", "--jobs=1")
    marks = {mark["student"]: mark["result"] for mark in json.loads(run.stdout)["submissions"]}
    assert marks == {file.partition(".")[0]: "not graded" for file in UNREADABLE_FILES} | {"blank": "wrong"}
    assert run.exit_code == 3


def test_assumptions_are_not_picked_out_of_a_sentence():
    exercise = find_exercise("what-it-rests-on")
    for answer in ("3 and 4.", "{4, 3}", "Assumptions: 3 4"):
        assert grade_answer(exercise, answer).right, answer
    for answer in ("3; 4; 5", "None."):
        assert not grade_answer(exercise, answer).right, answer
    for answer in ("3, but not 4", "not 3, 4", "3-4", "and"):
        with pytest.raises(CallError, match="there is no assumption"):
            grade_answer(exercise, answer)


def test_a_trace_is_read_as_a_list_or_not_graded(tmp_path):
    steps = find_exercise("lost-update").solution.strip().splitlines()
    forms = {
        "numbered": [f"{number}. {step}" for number, step in enumerate(steps, 1)],
        "bullets": [f"- {step}." for step in steps],
        "capitals": [step.capitalize() for step in steps],
        "quotes": [step.replace("(", '("').replace(")", '")') for step in steps],
        "short": [f"- {step}" for step in steps[:-1]],
        "prose": ["both clients read, and then both write"],
        "blank": [""],
        "heading": ["Steps for n2 and n3:", *steps],
        "comments": [f"# not {steps[0]}", *steps[:-1], f"`{steps[-1]}`  # lost"],
        "disabled": [f"{steps[-1]}  # too early", *steps],
        "joined": [" -> ".join(steps)],
        "signed": ["Name: Ada", *steps],
        "sentence": [*steps[:-1], f"and then {steps[-1]} loses it"],
    }
    for name, lines in forms.items():
        (tmp_path / f"{name}.txt").write_text("\n".join(lines))
    run = quorate("grade", "lost-update", tmp_path, "--format=json", "--jobs=1")
    marks = {mark["student"]: mark["result"] for mark in json.loads(run.stdout)["submissions"]}
    assert marks == dict.fromkeys(forms, "right") | {
        **dict.fromkeys(("short", "blank", "disabled"), "wrong"),
        **dict.fromkeys(("prose", "joined", "signed", "sentence"), "not graded"),
    }


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("n1: restarts", "exercise/no-step"),
        ("n1: times out", "exercise/no-run"),
        ("timer_fires(n1)", "exercise/no-run"),
        ("n1: election timeout\nn2 - election timeout", "exercise/no-run"),
        ("n1: election timeout, n2: election timeout", "exercise/no-run"),
        ("n1: election timeout\nand then n2: election timeout", "exercise/no-run"),
        ("n1: election timeout\n**n2**: election timeout", "exercise/no-run"),
    ],
)
def test_only_a_single_disabled_step_of_a_node_is_wrong(line, code, tmp_path):
    (tmp_path / "answer.txt").write_text(line)
    with pytest.raises(CallError) as error:
        grade_answer(find_exercise("two-leaders"), str(tmp_path / "answer.txt"))
    assert error.value.problem.code == code
