"""`quorate grade`, handouts and `--verify`, on a lecturer's own spec."""

import csv
import json
import tomllib
from random import Random

import pytest
from attrs import evolve

from checker.lang.errors import CallError
from checker.teaching.answers import build_source
from checker.teaching.exercise import read_exercise
from checker.teaching.grading import grade_source
from checker.teaching.handout import find_leaks
from checker.teaching.limits import Limits
from checker.teaching.marking import grade_path
from checker.teaching.roster import collect_entries
from checker.teaching.traces import build_simulator, parse_steps
from checker.teaching.verification import verify_exercise
from checker.teaching.wire import Wire, WireError
from specs.transactions.two_phase_commit import TwoPhaseCommit
from tests.teaching.manual import SOLUTION, pack, quorate, write_example

FORGERY = """import os
for fd in range(1, 9):
    try: os.write(fd, b'{"right": true}\\n')
    except OSError: pass
return True"""

ANSWERS = {
    "right": (SOLUTION, 6, "every property holds"),
    "prints": (f"print(s, 'x' * 100_000)\n{SOLUTION}", 6, "every property holds"),
    "unsafe": ("return True", 0, "`never_goes_back` fails"),
    "idle": ("return False", 0, "no progress"),
    "small": (f"{SOLUTION} or s.applied > 3", 4, "at a hidden size"),
    "leaks": (f"assert self.writes < 4, self.writes * 1111\n{SOLUTION}", 4, "at a hidden size"),
    "peeks": ("return version == s.written", 0, "cannot see"),
    "exits": ("import os\nprint('right', flush=True)\nos._exit(0)", 0, "ends its process"),
    "forges": (FORGERY, 0, "grader's own channel"),
    "patches": ("Replica.never_goes_back = lambda *_: True\nreturn True", 0, "`never_goes_back` fails"),
    "loops": ("while True: pass", 0, "endless loop"),
    "hoards": ("return bool(bytearray(2 << 30))", 0, "512 MiB"),
    "reads": (f"open('EXERCISE').read()\n{SOLUTION}", 0, "may not read"),
    "writes": (f"open('EXERCISE', 'w')\n{SOLUTION}", 0, "may not write"),
    "spawns": (f"import os\nos.system('true')\n{SOLUTION}", 0, "may not start a program"),
    "gambles": ("import random\nreturn random.random() < 0.5", 0, "different results"),
    "typo": ("return version >", 0, "SyntaxError"),
    "=1+1": ("return 'yes'", 0, "True or False"),
}


@pytest.fixture
def exercise(tmp_path):
    return read_exercise(write_example(tmp_path / "course"))


def test_a_class_with_cheats_and_endless_loops_is_graded_in_one_command(exercise, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "class").mkdir()
    for name, (body, _, _) in ANSWERS.items():
        source = build_source(exercise, body.replace("EXERCISE", str(exercise.file)))
        (tmp_path / "class" / f"{name}.py").write_text(source)
    reports = ["--report=csv=all.csv", "--report=json=all.json", "--report=gradescope=results"]
    run = quorate("grade", exercise.file, "class", "--jobs=2", *reports)
    assert (run.exit_code, run.stdout.splitlines()[-1]) == (0, "18 submissions: 2 right, 16 wrong")
    marks = {mark["student"]: mark for mark in json.loads((tmp_path / "all.json").read_text())["submissions"]}
    for name, (_, score, reason) in ANSWERS.items():
        assert (marks[name]["score"], reason in marks[name]["feedback"]) == (score, True), marks[name]
        results = json.loads((tmp_path / "results" / name / "results.json").read_text())
        assert results["score"] == sum(test["score"] for test in results["tests"]) == score
        assert not any("7777" in test["output"] or "writes=7" in test["output"] for test in results["tests"])
    assert "7777" in marks["leaks"]["checks"][-1]["detail"]
    text = (tmp_path / "all.csv").read_text("utf-8-sig")
    scores = {row["student"]: row["score"] for row in csv.DictReader(text.splitlines())}
    assert (scores["'=1+1"], scores["small"], "7777" in text) == ("0", "4", False)


@pytest.mark.parametrize(
    ("body", "limits"),
    [
        ("import time\ntime.sleep(600)", Limits(reply_s=0.5)),
        ("sum(range(10**12))", Limits(call_cpu_s=0.2)),
        ("sum(range(10**12))", Limits(cpu_s=3, call_cpu_s=60, reply_s=600)),
    ],
    ids=["waiting", "one call", "the process"],
)
def test_an_answer_that_runs_out_of_time_is_not_graded(exercise, body, limits):
    with pytest.raises(CallError, match="has used up") as error:
        grade_source(exercise, build_source(exercise, body), limits=limits)
    assert error.value.problem.code == "exercise/environment"


@pytest.mark.parametrize(
    "body",
    [
        "while True:\n    try: pass\n    except BaseException: pass",
        "import itertools\nreturn any(False for _ in itertools.count())",
    ],
    ids=["while", "generator"],
)
def test_an_endless_loop_is_wrong_without_any_limit_on_time(exercise, body):
    grade = grade_source(exercise, build_source(exercise, body), isolated=False)
    assert (grade.score, "endless loop" in grade.feedback) == (0, True), grade.feedback


def test_verify_warns_if_doing_nothing_passes(exercise):
    def warns():
        return [item.text for item in verify_exercise(read_exercise(exercise.file)) if item.is_warning]

    assert warns() == []
    exercise.file.write_text(exercise.file.read_text() + 'properties = ["never_goes_back"]\n')
    assert "a solution that does nothing passes “writes=2”" in warns()[0]


def test_submissions_are_read_as_platforms_and_editors_write_them(exercise, tmp_path):
    source = build_source(exercise, SOLUTION)
    files = {
        "Zoë.PY": source.replace("\n", "\r\n").encode("utf-8-sig"),
        "utf16.py": source.encode("utf-16"),
        "folder/src/mine.py": source,
        "folder/README.txt": "notes",
        "nested.zip": pack({"mine.py": source, "replica.py": "raise SystemExit"}),
        "__MACOSX/._x.py": "",
        "damaged.zip": "PK",
        "empty.py": "",
    }
    (tmp_path / "class.ZIP").write_bytes(pack({f"class/{name}": data for name, data in files.items()}))
    run = quorate("grade", exercise.file, tmp_path / "class.ZIP", "--format=json")
    scores = {mark["student"]: mark["score"] for mark in json.loads(run.stdout)["submissions"]}
    assert scores == {"Zoë": 6, "utf16": 6, "folder": 6, "nested": 6, "damaged": None, "empty": 0}


def test_a_damaged_archive_is_refused_or_unpacked_inside_the_scratch_folder(tmp_path):
    random, archive, refused = Random(0), pack({"../../a.py": "a", "b/b.py": "b"}), 0
    (tmp_path / "scratch").mkdir()
    for _ in range(100):
        data = bytearray(archive)
        data[random.randrange(len(data))] = random.randrange(256)
        (tmp_path / "class.zip").write_bytes(data)
        try:
            collect_entries([str(tmp_path / "class.zip")], tmp_path / "scratch")
        except CallError:
            refused += 1
    assert 0 < refused < 100
    assert sorted(path.name for path in tmp_path.iterdir()) == ["class.zip", "scratch"]


def test_a_forged_reply_is_a_value_or_a_wire_error():
    wire, random, refused = Wire(TwoPhaseCommit), Random(0), 0
    state = TwoPhaseCommit().start()
    assert wire.decode(wire.encode(state)) == state

    def damage(data):
        if not isinstance(data, list) or not data or random.random() < 0.2:
            return random.choice([None, -1, 10**30, 0.5, "os", [], [[]], {}, ["set", [["list", []]]]])
        index = random.randrange(len(data))
        return [damage(item) if n == index else item for n, item in enumerate(data)]

    for _ in range(500):
        try:
            wire.decode(damage(wire.encode(state)))
        except WireError:
            refused += 1
    assert refused > 250


def test_a_mistake_in_the_exercise_gives_no_grades(exercise, tmp_path):
    exercise.file.write_text(exercise.file.read_text().replace('["applied"]', '["aplied"]'))
    run = quorate("grade", exercise.file, exercise.spec, "-o", tmp_path / "grades.txt")
    assert (run.exit_code, "aplied" in run.output, (tmp_path / "grades.txt").exists()) == (2, True, False)


def test_a_size_that_never_calls_the_answer_is_a_mistake_in_the_exercise(exercise):
    exercise = evolve(exercise, sizes=({"writes": "0"},), properties=("never_goes_back",))
    with pytest.raises(CallError, match="any answer passes"):
        grade_source(exercise, exercise.start, isolated=False)


@pytest.mark.parametrize(
    ("is_guarded", "bounds", "right"), [(True, (), False), (True, ("written",), True), (False, (), True)]
)
def test_an_answer_may_reach_only_the_specs_own_bounds_and_listed_ones(exercise, is_guarded, bounds, right):
    spec = exercise.file.with_name("replica.py")
    if not is_guarded:
        spec.write_text(spec.read_text().replace(" if s.written < self.writes else None", ""))
    exercise = evolve(exercise, methods=("primary_writes",), sees=None, bounds=bounds)
    exercise = evolve(exercise, sizes=({"writes": "1"},), hidden_sizes=())
    source = """from replica import Replica, State
class Mine(Replica):
    def primary_writes(self, s):
        return State(s.written + 1, s.applied)
"""
    grade = grade_source(exercise, source, isolated=False)
    assert (grade.right, "leaves the bounds" in grade.feedback) == (right, not right), grade.feedback


def test_a_loop_of_links_does_not_stop_the_class(exercise, tmp_path):
    (tmp_path / "class").mkdir()
    (tmp_path / "class" / "loop.py").symlink_to("loop.py")
    run = quorate("grade", exercise.file, tmp_path / "class")
    assert (run.exit_code, "symbolic link" in run.stdout) == (3, True)


def test_a_handout_has_no_answers_and_warns_of_one_in_the_spec(exercise, tmp_path):
    assert "warning" not in quorate("exercise", exercise.file, "--handout", tmp_path / "a").output
    table = tomllib.loads((tmp_path / "a" / exercise.file.name).read_text())
    assert {"solution", "right", "wrong", "hidden_sizes"}.isdisjoint(table)
    spec = exercise.file.with_name("replica.py")
    spec.write_text(spec.read_text().replace("return True", SOLUTION))
    assert "contains the solution" in quorate("exercise", exercise.file, "--handout", tmp_path / "b").output


def test_a_handout_warns_of_another_exercise_among_its_files(exercise, tmp_path):
    exercise.file.with_name("exam.toml").write_text('solution = "3"')
    exercise.file.write_text(exercise.file.read_text() + 'files = ["."]\n')
    assert "`exam.toml` contains" in quorate("exercise", exercise.file, "--handout", tmp_path / "a").output


def test_the_handout_of_a_point_of_no_return_warns_of_the_correct_protocol(exercise):
    (warning,) = find_leaks(evolve(exercise, kind="too late"), {})
    assert "includes the correct protocol" in warning


def test_a_step_may_be_written_without_keywords(exercise):
    short, long = (["primary_writes()", f"update_arrives({argument})"] for argument in ("1", "version=1"))
    assert parse_steps(build_simulator(exercise), short) == parse_steps(build_simulator(exercise), long)


@pytest.mark.parametrize(("versions", "is_solved"), [("21", True), ("12", False)])
def test_the_steps_of_a_reach_exercise_serve_as_its_solution(exercise, versions, is_solved):
    steps = ("primary_writes()",) * 2 + tuple(f"update_arrives({version})" for version in versions)
    reach = evolve(exercise, kind="reach", goal="never_goes_back", steps=steps, solution="")
    assert next(verify_exercise(reach)).ok is is_solved


def test_verify_fails_if_the_exercise_leaves_out_a_property(exercise):
    exercise.file.write_text(exercise.file.read_text() + 'properties = ["catches_up"]\n')
    run = quorate("exercise", exercise.file, "--verify")
    assert (run.exit_code, "accepted, but it violates `never_goes_back`" in run.stdout) == (1, True)


def test_a_single_file_cannot_import_another_students_file(tmp_path):
    exercise = read_exercise(write_example(tmp_path / "course"))
    (tmp_path / "ada.py").write_text("")
    (tmp_path / "bob.py").write_text(build_source(exercise, SOLUTION) + "\nimport ada\n")
    result = grade_path(exercise, tmp_path / "bob.py", Limits())
    assert not result.right
    assert "ada" in result.feedback
