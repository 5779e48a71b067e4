"""A prediction is read against the type of its field."""

import random
from enum import Enum
from typing import ClassVar

import pytest
from quorate import Sort, frozen

from checker.frontend.display.show import mark_lists, show
from checker.lang import types
from checker.lang.errors import CallError
from checker.teaching.exercise import read_exercise
from checker.teaching.grading import grade_answer, validate_exercise
from checker.teaching.notation import read_value
from tests.teaching.manual import quorate

SPEC = """
from dataclasses import dataclass
from typing import Annotated
from quorate import Bag, Capacity, Model, Shared, action, frozen

@dataclass(frozen=True)
class Entry:
    term: int
    done: bool

class State(Shared):
    log: list[int]
    seen: set[int]
    entries: dict[str, Entry]
    mail: Annotated[Bag[bool], Capacity(3)] = Bag()
    notes: dict[int, str]
    tags: set[str]
    phase: str = "idle"

@frozen
class Draft(Model[State]):
    @action
    def work(self, s: State) -> None:
        s.log = [1, 2]
        s.entries["a"] = Entry(1, True)
        s.mail = Bag([False, True, True])
        s.notes[1] = "absent"
        s.tags = {"a", "A"}
        s.phase = "busy"
"""

EXERCISE = """
lecture = "mine"
title = "Work"
question = "What changes?"
spec = "predicted.py"
kind = "predict"
next = "work()"
solution = ""
"""

ANSWERS = {
    "log": (
        ["[1, 2]", "log = [1,2,].", "(1, 2)"],
        ["[2, 1]", "[12]", "[]"],
        ["[1 2]", "[1.0, 2]", "[one, two]"],
    ),
    "seen": (["{}", "set()"], ["{0}"], ["none", "empty", "{1,000}", "{0, 0}"]),
    "entries": (["{a: Entry(1, true)}", "{'a': Entry(done=True, term=1)}"], ["{}"], ["{a: Entry(1, 1)}"]),
    "entries['a'].done": (["true", "done = True"], ["False"], ["yes", "1", "T"]),
    "mail": (["[True x2, False]", "[True, False, True]"], ["[False, True]"], ["[False, 2 True]"]),
    "phase": (["busy", "'Busy'"], ["idle", "'done'", "''"], ["not idle"]),
    "notes": (["{1: absent}"], ["{}"], []),
    "tags": (["{a, A}"], ["{'a'}"], ["{'a, A'}"]),
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("exercise")
    (folder / "predicted.py").write_text(SPEC)
    return folder


@pytest.mark.parametrize("question", ANSWERS)
def test_a_prediction_about_a_plain_spec(question, folder):
    (folder / "own.toml").write_text(f'{EXERCISE}asks = "{question}"')
    exercise = read_exercise(folder / "own.toml")
    validate_exercise(exercise)
    right, wrong, unreadable = ANSWERS[question]
    assert [answer for answer in (*right, *wrong) if grade_answer(exercise, answer).right] == right
    for answer in unreadable:
        with pytest.raises(CallError, match="cannot be read"):
            grade_answer(exercise, answer)


QUEUED = """
import asyncio
from quorate import Model, Shared, frozen, process

class State(Shared):
    done: bool = False

@frozen
class Queued(Model[State]):
    @process
    async def work(self, s: State) -> None:
        s.done = asyncio.Queue().empty()
"""

GROWING = """
from quorate import Model, Shared, action, frozen

class State(Shared):
    total: int = 0
    phase: str = "idle"

@frozen
class Growing(Model[State]):
    @action
    def work(self, s: State, odd: bool) -> None:
        s.total = (2 * s.total + odd) % 2**20
        if s.total == 2**20 - 1:
            s.phase = s.phase.upper()
"""


def test_a_prediction_about_coroutines_that_are_run(tmp_path):
    (tmp_path / "predicted.py").write_text(QUEUED)
    (tmp_path / "own.toml").write_text(EXERCISE.replace("work()", "work: starts") + 'asks = "done"')
    exercise = read_exercise(tmp_path / "own.toml")
    assert [grade_answer(exercise, answer).right for answer in ("True", "False")] == [True, False]
    with pytest.raises(CallError, match="cannot be read"):
        grade_answer(exercise, "1")


@pytest.mark.parametrize(
    ("command", "output"),
    [(["exercise"], "next: work"), (["exercise", "'IDLE'"], "is right"), (["grade", "ada.txt"], "1/1")],
)
def test_a_trace_may_outgrow_a_guessed_type(command, output, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    text = f'{EXERCISE}asks = "phase"\nsteps = {["work(True)"] * 20}'
    (tmp_path / "predicted.py").write_text(GROWING)
    (tmp_path / "own.toml").write_text(text.replace("work()", "work(False)"))
    (tmp_path / "ada.txt").write_text("IDLE")
    assert output in quorate(command[0], "own.toml", *command[1:]).stdout


class Node(Sort):
    pass


@frozen
class Stamp:
    shown_as: ClassVar[str] = "t{time}@{node}"
    time: int
    node: Node


NUMBER, NODE = types.IntType(-1, 1), types.SortType(Node, 2)
VOTE = types.EnumType(Enum("Vote", "NO NO_2 NO2 X x NONE"))
ITEM = types.UnionType(
    (
        types.NoneType(),
        NUMBER,
        VOTE,
        types.RecordType(Stamp, (("time", NUMBER), ("node", NODE))),
    )
)
KINDS = {
    "sort": types.SortType(Node, 12),
    "list": types.SeqType(ITEM, 2, mutable=True),
    "tuples": types.SeqType(types.TupleType((NUMBER, VOTE)), 2),
    "set": types.SetType(ITEM, 2),
    "bag": types.BagType(ITEM, 2, 2),
    "map": types.MapType(NODE, types.SetType(VOTE, 2)),
}


@pytest.mark.parametrize("type_", KINDS.values(), ids=KINDS)
def test_every_value_is_read_and_no_two_alike(type_):
    texts = [show(mark_lists(value, type_)) for value in type_.members()]
    assert len({read_value(text, type_) for text in texts} - {None}) == len(texts)


@pytest.mark.parametrize("type_", KINDS.values(), ids=KINDS)
def test_a_stray_character_makes_a_value_unreadable(type_):
    rng = random.Random(0)
    for value in type_.members():
        text = show(mark_lists(value, type_))
        cut = rng.randint(0, len(text))
        assert read_value(text[:cut] + rng.choice("([{}]):=?²\0") + text[cut:], type_) is None


@pytest.mark.parametrize("text", ["{node1: 1}", "{node1: 1, node1: 0, node2: 0}"])
def test_a_total_map_needs_each_key_once(text):
    assert read_value(text, types.MapType(NODE, NUMBER)) is None
