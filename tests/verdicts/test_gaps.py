"""A check that leaves out something which the spec's own code or claims distinguish is inconclusive."""

import json
import re
import xml.etree.ElementTree as ET

import pytest
from quorate import CallError, Evidence, WarningCode, check, prove

from checker.library.discovery import find
from checker.result.codes import load_sections
from checker.result.diagnostics import GAP_CODES
from tests.checking.small_budgets import lower_budgets
from tests.verdicts.test_cases import FOLDER, run


@pytest.fixture
def write(tmp_path, monkeypatch):
    """Copy a case with some replacements into the current folder. Small budgets are enough for these specs."""
    monkeypatch.chdir(tmp_path)
    lower_budgets(monkeypatch, MIN_STEPS=500, VARIANT_STEPS=500)

    def copy(case, *edits, name="spec.py"):
        text = (FOLDER / f"gap_{case}.py").read_text()
        for old, new in edits:
            assert old in text
            text = text.replace(old, new)
        (tmp_path / name).write_text(text)
        return name

    return copy


def report(*arguments):
    outcome = run(*arguments, "--format", "json")
    assert outcome.exit_code in (0, 1, 3), outcome.output
    return json.loads(outcome.stdout)


def list_gaps(data, key="gaps"):
    return [(each["code"], each["location"]["line"]) for each in data[key]]


def test_the_manual_lists_exactly_the_gaps_as_such():
    (section,) = (each for each in load_sections() if each.title == "Gaps")
    assert {each.code for each in section.explanations} == {code.value for code in GAP_CODES}


# -- code that never ran --

GUARD, FIELDS = "if self.pending > COMPACT_AFTER:", "    compacted: Durable[int] = 0\n"
BODY = "            self.compacted += COMPACT_AFTER\n            self.pending = 0\n"
FLAG = [("Durable, S", "Constant, Durable, S"), (FIELDS, f"    compacts: Constant[bool] = False\n{FIELDS}")]
RECOVERY = [
    (GUARD, "if False:"),
    (
        "    @on_request",
        "    def start(self) -> None:\n        if self.pending:\n            self.compacted += 1\n\n    @on_request",
    ),
]
NODES = "    nodes: int = 1\n"
COMPACT = "\n    def compact(self) -> bool:\n        self.pending = 0\n        return True\n"
THRESHOLD = "            if self.pending > 100:\n                self.pending = 0\n"

UNRUN = {
    "a threshold": ([], [("code-not-run", 28)]),
    "a large constant": (
        [FLAG[0], (FIELDS, f"    batch: Constant[int] = 100\n{FIELDS}"), ("> COMPACT_AFTER", "> self.batch")],
        [("code-not-run", 29)],
    ),
    "an arm of an expression": (
        [(f"{GUARD}\n{BODY}", "self.pending = 0 if self.pending > 1000 else self.pending\n")],
        [("code-not-run", 27)],
    ),
    "a helper": (
        [
            (
                f"        {GUARD}\n{BODY}",
                f"        compact(self)\n\n\ndef compact(self: Log) -> None:\n        {GUARD}\n{BODY}",
            )
        ],
        [("code-not-run", 32)],
    ),
    "a field with the name of a constant": ([("pending", "requests")], [("code-not-run", 28)]),
    "a call whose result is assigned": (
        [(BODY, f"            _ = self.compact()\n{COMPACT}"), ("> COMPACT_AFTER", "> 1000")],
        [("code-not-run", 28)],
    ),
    "a call in a test": (
        [(f"{GUARD}\n{BODY}", f"if self.pending > 1000 and self.compact():\n            return\n{COMPACT}")],
        [("code-not-run", 27)],
    ),
    "an accepted fault before a threshold": (
        [
            *RECOVERY,
            ("compacted += 1\n", f"compacted += 1  # quorate: accept[fault-not-injected]\n{THRESHOLD}"),
        ],
        [("code-not-run", 27)],
    ),
    "a timer that only a flag sets": (
        [
            ("on_request,", "on_request, on_timer,"),
            (GUARD, "if COMPACT_AFTER < 0:"),
            (
                BODY,
                '            self.set_timer("compact")\n\n    @on_timer'
                + COMPACT.replace("bool", "None")[:-20],
            ),
        ],
        [],
    ),
    "a node that is alone": (
        [(GUARD, "if self.is_majority({self.me}):"), (NODES, "    nodes: int = 3\n")],
        [],
    ),
    "a fault that the model does not mention": (RECOVERY, [("fault-not-injected", 25)]),
    "a fault that the model rules out": ([*RECOVERY, (NODES, f"{NODES}    crashes: int = 0\n")], []),
    "a line without an effect": ([(BODY, "            return\n")], []),
    "a flag in the guard": ([*FLAG, (GUARD, "if self.compacts and self.pending > 100:")], []),
    "a flag that returns early": (
        [
            *FLAG,
            (f"{GUARD}\n{BODY}", "if not self.compacts:\n            return\n        self.compacted += 1\n"),
        ],
        [],
    ),
    "a flag that is on": (
        [*FLAG, ("= False", "= True"), (GUARD, "if self.compacts and self.pending > 100:")],
        [("code-not-run", 29)],
    ),
}


@pytest.mark.parametrize("name", UNRUN)
def test_a_line_that_never_ran_is_a_gap_unless_the_constants_rule_it_out(name, write):
    edits, gaps = UNRUN[name]
    data = report("check", write("batch_threshold", *edits), "--engine", "python")
    assert (list_gaps(data), data["exit_code"]) == (gaps, 3 if gaps else 0)
    assert bool(data["accepted"]) == ("accepted" in name)


@pytest.mark.parametrize("command", [["check", "--unbounded-network"], ["prove"]])
def test_other_ways_to_check_find_the_line_too(command, write):
    data = report(*command, write("batch_threshold"), "--no-deadlock")
    assert (list_gaps(data), data["exit_code"]) == ([("code-not-run", 28)], 3)


def test_handlers_are_simulated_although_there_is_no_invariant(write):
    edits = [
        ("@always", "@sometimes"),
        ("AFTER = 100", "AFTER = 8"),
        ("+= COMPACT_AFTER", "//= self.compacted"),
    ]
    outcome = run("check", write("batch_threshold", *edits), "--no-deadlock")
    assert (outcome.exit_code, "ZeroDivisionError" in outcome.output) == (2, True)


def test_a_small_threshold_shows_the_bug(write):
    assert report("check", write("batch_threshold", ("AFTER = 100", "AFTER = 2")))["exit_code"] == 1


def test_a_pragma_on_the_block_accepts_its_lines(write):
    data = report(
        "check", write("batch_threshold", (GUARD, f"{GUARD}  # pragma: no cover")), "--engine", "python"
    )
    assert (data["exit_code"], list_gaps(data, "accepted")) == (0, [("code-not-run", 28)])


def test_the_function_follows_the_same_rule_unless_the_recheck_is_turned_off(write):
    model = find(write("batch_threshold"))()
    result = check(model)
    assert (result.holds, bool(result), result.has_passed, result.exit_code) == (False, False, True, 3)
    assert result.verdict.evidence is Evidence.UNKNOWN
    assert [gap.code for gap in result.gaps] == [WarningCode.CODE_NOT_RUN]
    assert check(model, larger_bounds=False).holds


TOGGLE = "        s.flag = not s.flag\n"
UNREFINED = (
    ("frozen, refines", "always, frozen"),
    ("@refines(Abs)", "@always"),
    ("-> A:\n        return A(s.n)", "-> bool:\n        return s.n >= 0"),
)


@pytest.mark.parametrize(("guard", "exit_code"), [("s.n > 100", 3), ("s.n > 2", 0), ("self.toggles", 0)])
def test_an_action_that_no_search_takes_within_its_bounds_is_a_gap(guard, exit_code, write):
    constant = "class M(Model[State]):\n", "class M(Model[State]):\n    toggles: bool = False\n"
    spec = write(
        "refinement_missing_guard", *UNREFINED, constant, (TOGGLE, f"        if {guard}:\n    {TOGGLE}")
    )
    assert check(find(f"{spec}:M")(), deadlock=False).exit_code == exit_code
    fixed = run("check", f"{spec}:M", "--no-deadlock", "-c", "cap=2", "-c", "toggles=False")
    assert fixed.exit_code == (0 if guard == "self.toggles" else 3)


# -- claims --


def test_a_gap_of_a_declared_instance_is_a_gap_of_the_check(write):
    edits = [
        ("process, sometimes", "process, sometimes, tolerates"),
        (
            "@frozen\nclass Job(Model[State]):",
            "@tolerates(waits=False)\n@frozen\nclass Job(Model[State]):\n    waits: bool = True\n",
        ),
        (
            "await job(s.store)",
            "await job(s.store)\n        if self.waits:\n            await audit(s.store)",
        ),
    ]
    assert [code for code, _ in list_gaps(report("check", write("forgotten_task", *edits)))] == [
        "end-not-checked"
    ]


def test_a_declared_instance_that_the_check_did_not_get_to_is_a_gap(write):
    stops = []
    model = find(write("timeout_passes"))()
    result = check(model, before_recheck=stops.append, stopped=lambda: bool(stops))
    assert result.has_passed
    assert any("nodes=3, requests=2" in gap for gap in result.gaps)


def test_the_function_checks_goals_by_default(write):
    goal = [
        ("Durable, S", "Durable, Goal, S"),
        (NODES, f"{NODES}    serves = Goal.answers()\n"),
        (GUARD, "if False:"),
    ]
    model = find(write("batch_threshold", *goal))()
    assert [each.name for each in check(model).goals if each.holds] == ["serves"]
    skipped = check(model, larger_bounds=False)
    assert skipped.holds
    assert WarningCode.GOAL_NOT_CHECKED in {warning.code for warning in skipped.warnings}


def test_a_selected_goal_has_the_verdict_that_it_has_in_the_whole_check():
    """Without the other goal the false stall comes after 21,000 steps, so this needs the usual budget."""
    outcome = run("check", "reference-raft", "--property", "followers_catch_up")
    assert outcome.exit_code == 0, outcome.output
    assert "serves" not in outcome.output


# -- refinements and tasks --

LITERAL = ('Between(0, "cap")', "Between(0, 2)")
WIPE = "        s.n += 1\n\n    @action\n    def wipe(self, s: State) -> None:\n"
REFINEMENTS = {
    "no guard": ([], 3),
    "no guard, and no constant in the types": ([LITERAL], 3),
    "a distant bound": ([("cap: int = 2", "cap: int = 600")], 3),
    "another action is accepted": (
        [
            (
                "s: State) -> None:\n        if True:",
                f"s: State) -> None:  # quorate: accept[model-limit]\n{WIPE}        if True:",
            )
        ],
        3,
    ),
    "the same guard": ([("if True:", "if s.n < self.cap:")], 0),
    "no guard in either": ([("if s.n < self.cap:", "if True:")], 0),
    "a guard that keeps the search finite": (
        [("Model, S", "Model, SearchBound, S"), ("cap: int", "cap: SearchBound[int]")],
        0,
    ),
    "a bounded parameter": (
        [
            (
                "s: A) -> None:\n        if s.n < self.cap:",
                's: A, n: Annotated[int, Between(0, "cap")]) -> None:\n        if n == s.n + 1:',
            )
        ],
        0,
    ),
}


@pytest.mark.parametrize("name", REFINEMENTS)
def test_a_step_beyond_the_bounds_must_be_a_step_of_the_abstract_model(name, write):
    edits, exit_code = REFINEMENTS[name]
    model = find(f"{write('refinement_missing_guard', *edits)}:M")()
    assert check(model, deadlock=False).exit_code == exit_code


FROZEN = """
from typing import Annotated
from quorate import Between, Model, action, frozen, initial, refines

@frozen
class Count:
    n: Annotated[int, Between(0, 2)]

@frozen
class Stops(Model[Count]):
    @initial
    def start(self) -> Count:
        return Count(0)

    @action
    def up(self, s: Count) -> Count | None:
        return Count(s.n + 1) if s.n < 2 else None

@frozen
class GoesOn(Stops):
    @action
    def up(self, s: Count) -> Count | None:
        return Count(s.n + 1)

    @refines(Stops)
    def stops(self, s: Count) -> Count:
        return s
"""


def test_a_proof_has_that_gap_too(tmp_path):
    (spec := tmp_path / "spec.py").write_text(FROZEN)
    result = prove(find(f"{spec}:GoesOn")(), deadlock=False)
    assert (result.has_passed, [gap.code for gap in result.gaps]) == (True, [WarningCode.MODEL_LIMIT])


FORGET = "asyncio.create_task(audit(store))"
CLEANUP = '    await asyncio.sleep(0.01)\n    await store.set("audit", 1)'
READER = """    @process
    async def reader(self, s: State) -> None:
        while await s.store.get("audit") is None:
            await asyncio.sleep(1)
"""
TASKS = {
    "forgotten": ([], 3),
    "awaited": ([(FORGET, f"await {FORGET}")], 0),
    "without code of the user": ([(FORGET, 'asyncio.create_task(store.set("audit", 1))')], 3),
    "polled for": ([("    @at_end", f"{READER}\n    @at_end")], 3),
    "not needed": ([('"audit" in s.store.data', '"paid" in s.store.data')], 0),
    "cancelled, with a cleanup": (
        [
            (
                FORGET,
                "task = asyncio.create_task(audit(store, started := asyncio.Event()))\n    await started.wait()\n    task.cancel()",
            ),
            ("audit(store):", "audit(store, started):"),
            (
                CLEANUP,
                '    try:\n        started.set()\n        await asyncio.Event().wait()\n    finally:\n        await store.set("audit", 1)',
            ),
        ],
        0,
    ),
}


@pytest.mark.parametrize("name", TASKS)
def test_the_end_must_not_depend_on_a_task_that_nothing_awaits(name, write):
    edits, exit_code = TASKS[name]
    assert report("check", write("forgotten_task", *edits))["exit_code"] == exit_code


@pytest.mark.parametrize("engine", ["auto", "asyncio"])
@pytest.mark.parametrize(("constant", "exit_code"), [("max_timeouts: int = 1", 3), ("timeouts: int = 0", 0)])
def test_a_fault_that_the_user_has_turned_off_is_no_gap(constant, exit_code, engine, tmp_path):
    text = (FOLDER / "limit_handler_never_runs.py").read_text()
    (spec := tmp_path / "spec.py").write_text(text.replace("max_timeouts: int = 1", constant))
    assert report("check", spec, "--engine", engine)["exit_code"] == exit_code
    assert report("check", spec, "--engine", engine, "--strict")["exit_code"] == 3


# -- accepting --


@pytest.mark.parametrize(
    ("old", "comment", "exit_code"),
    [
        ("def audit(store):", "# quorate: accept[end-not-checked]", 0),
        ("def audit(store):", "#Quorate: accept [model-limit, END-NOT-CHECKED] reviewed", 0),
        ("def audit(store):", "# quorate: accept[model-limit]", 3),
        ("def audit(store):", "# pragma: no cover", 3),
        ("def job(store):", "# quorate: accept[end-not-checked]", 3),
    ],
)
def test_a_comment_accepts_one_code_at_one_place(old, comment, exit_code, write):
    outcome = run("check", write("forgotten_task", (old, f"{old}  {comment}")), "--strict")
    assert outcome.exit_code == exit_code
    assert ("accepted: spec.py:" in outcome.output) == (exit_code == 0)


@pytest.mark.parametrize(
    ("table", "exit_code"),
    [
        ('accept = ["end-not-checked"]', 0),
        ('specs = [{ spec = "spec.py", accept = ["end-not-checked"] }]', 0),
        ('specs = ["spec.py", { spec = "other.py", accept = ["end-not-checked"] }]', 3),
        ('accept = ["model-limit"]', 3),
    ],
)
def test_a_project_accepts_a_code(table, exit_code, write, tmp_path):
    (tmp_path / "pyproject.toml").write_text(f"[tool.quorate]\n{table}\n")
    assert run("check", spec := write("forgotten_task")).exit_code == exit_code
    assert check(find(spec)()).exit_code == exit_code


def test_a_misspelt_code_in_a_project_is_an_error(write, tmp_path):
    (tmp_path / "pyproject.toml").write_text('[tool.quorate]\naccept = ["end-not-check"]\n')
    with pytest.raises(CallError, match="not the code of a warning"):
        check(find(write("forgotten_task"))())


def test_accepting_one_line_that_parses_a_string_leaves_the_others(write):
    test = 'request.key.split("/")[0].lower() != "tmp" or "/" not in request.key:'
    edits = (
        (test, "len(request.key) < 9:  # quorate: accept[inspected-string]"),
        (
            "        self.reply(request)",
            "        if len(request.key) < 8:\n            self.reply(request)",
        ),
    )
    data = report("check", write("string_prefix", *edits), "--no-larger-bounds")
    assert (list_gaps(data, "accepted"), list_gaps(data)) == (
        [("inspected-string", 18)],
        [("inspected-string", 20)],
    )


# -- the other commands and formats --


def test_a_comparison_is_inconclusive_unless_the_gap_is_accepted_or_nothing_has_changed(write):
    old, change = write("forgotten_task", name="old.py"), ('set("paid", 1)', 'set("paid", 2)')
    accept = "def audit(store):", "def audit(store):  # quorate: accept[end-not-checked]"
    assert run("diff", old, write("forgotten_task", name="same.py")).exit_code == 0
    assert run("diff", old, write("forgotten_task", change, name="new.py")).exit_code == 3
    accepted = run("diff", old, write("forgotten_task", change, accept, name="reviewed.py"))
    assert (accepted.exit_code, "accepted: " in accepted.output) == (0, True)


def test_junit_has_an_error_for_a_gap(write):
    outcome = run("check", write("forgotten_task"), "--format", "junit")
    (error,) = ET.fromstring(outcome.stdout).iter("error")
    assert "asyncio.run" in error.text


def test_a_pass_is_short_and_in_the_terms_of_the_spec(write):
    lines = run("check", write("batch_threshold", (GUARD, "if False:"))).stdout.splitlines()
    assert len(lines) <= 13
    assert not re.search("network_delivers|if fifo|warning", "\n".join(lines))
    assert re.fullmatch(r"PASS: 2 properties hold, .*, without crashes or loss", lines[-1])


def test_an_error_shows_the_nodes_and_not_the_whole_cluster(write):
    outcome = run(
        "check", write("batch_threshold", ("self.pending += 1", "self.pending += 1 // self.compacted"))
    )
    text = " ".join(outcome.output.split())
    assert "n1 is Log(compacted=0, pending=0)" in text
    assert not re.search("SystemWorld|client_requests", text)
