"""A change that weakens the check itself is never approved, and one that strengthens a property is."""

import ast
import json
import os
import sys
from itertools import product
from random import Random

import pytest
from attrs import evolve

from checker.checking.plan.small_searches import search_uncompiled
from checker.engine.declare import declare
from checker.engine.search.options import CheckOptions
from checker.frontend.equivalence.implication import strengthens
from checker.library import dependencies
from checker.report.difference_report import DifferenceReport
from checker.tools.diff.diff import ComparisonRequest, compare_versions
from checker.tools.diff.searching import Searching
from checker.tools.diff.version_modules import list_functions
from checker.tools.diff.versions import two_versions
from tests.one_search import check
from tests.tools.diff.text_versions import IMPORTS, apply_edits, compare, outcomes

WALLET = """
from typing import Literal

FLOOR = 0

class State(Shared):
    balance: int = 4
    is_open: bool = True

@frozen
class Wallet(Model[State]):
    parts: int = 2

    def verify(self, s: State) -> None:
        assert s.balance <= 4

    def is_funded(self, s: State) -> bool:
        return s.balance >= FLOOR

    @action
    def withdraw(self, s: State, amount: Annotated[int, Between(1, 3)], how: Literal["cash", "card"]) -> None:
        if s.balance < 0:
            raise RuntimeError("overdrawn")
        if s.balance >= amount:
            s.balance -= amount
        self.verify(s)

    @action
    def close(self, s: State) -> None:
        self.verify(s)
        s.is_open = self.parts > 9

    @always
    def solvent(self, s: State) -> bool:
        return self.is_funded(s) and s.balance < 9

    @temporal
    def stays_closed(self) -> Formula[State]:
        return leads_to(lambda s: not s.is_open, lambda s: not s.is_open)

    @final
    def may_rest(self, s: State) -> bool:
        return True
"""

EXCUSE = """
def excused(function):
    @functools.wraps(function)
    def wrapper(self, s):
        return s.balance > 5 or function(self, s)
    return wrapper
"""

BODY = "return self.is_funded(s) and s.balance < 9"


def compare_wallets(folder, *edits):
    return compare(folder, WALLET, apply_edits(WALLET, *edits), "Wallet")


@pytest.mark.parametrize(
    ("edit", "line"),
    [
        (('raise RuntimeError("overdrawn")', "return"), "raise RuntimeError"),
        (("self.verify(s)\n        s.is_open", "s.is_open"), "assert s.balance"),
        (("Between(1, 3)", "Between(1, 2)"), "@action"),
        (('Literal["cash", "card"]', 'Literal["cash"]'), "@action"),
        (
            (
                "self.verify(s)\n        s.is_open",
                "try:\n            self.verify(s)\n        except AssertionError:\n            return\n        s.is_open",
            ),
            "assert s.balance",
        ),
        ((', how: Literal["cash", "card"]', ""), "@action"),
    ],
    ids=["raise", "call of a check", "range", "literal", "caught", "removed parameter"],
)
def test_a_weaker_check_is_inconclusive_at_its_line(tmp_path, edit, line):
    difference = compare_wallets(tmp_path, edit)
    assert difference.exit_code == 3
    at = difference.open_points[0].at
    with open(at.file) as file:
        assert line in "".join(file.readlines()[at.line - 2 : at.line])


def test_a_wider_parameter_is_safe(tmp_path):
    assert compare_wallets(tmp_path, ("Between(1, 3)", "Between(1, 4)")).exit_code == 0


def test_a_safe_verdict_names_the_action_that_lost_steps(tmp_path):
    difference = compare_wallets(
        tmp_path,
        ("s.is_open = self.parts > 9", "s.is_open = s.is_open and (s.balance > 0 or self.parts > 9)"),
    )
    report = DifferenceReport((difference,))
    assert (difference.exit_code, difference.restricted) == (0, ("close",))
    assert "fault=True" in report.text()
    assert json.loads(report.json())["restricted"] == ["close"]


def test_a_renamed_constant_is_raised_and_each_report_gives_its_value(tmp_path):
    difference = compare_wallets(
        tmp_path,
        ("s.is_open = self.parts > 9", "s.is_open = False\n        s.balance += 9 * (self.parts == 3)"),
        ("parts", "chunks"),
    )
    assert outcomes(difference)["solvent"] == "lost"
    [finding] = [entry for entry in DifferenceReport((difference,)).findings if entry.level == "error"]
    assert "chunks=3" in finding.message


def test_an_interrupted_run_does_not_claim_that_lines_never_ran(tmp_path, monkeypatch):
    compare_wallets(tmp_path, ("s.balance -= amount", "s.balance = s.balance - amount + 0 * self.parts"))
    monkeypatch.setattr(Searching, "is_over", lambda self: self.label == "running the changed lines")
    versions = two_versions(*(f"{tmp_path / version / 'spec.py'}:Wallet" for version in ("old", "new")))
    difference = compare_versions(*versions, ComparisonRequest())
    assert (difference.exit_code, difference.unrun, difference.cut_short) == (3, (), True)


@pytest.mark.parametrize(
    ("edits", "code"),
    [
        ([(BODY, f"{BODY} and s.balance != 7")], 0),
        ([(BODY, f"if s.balance == 7:\n            return False\n        {BODY}")], 0),
        (
            [
                (
                    "lambda s: not s.is_open)",
                    "lambda s: not s.is_open) & leads_to(lambda s: False, lambda s: True)",
                )
            ],
            0,
        ),
        ([(BODY, f"{BODY} and s.balance != 2")], 1),
        ([(BODY, f"{BODY} or s.balance == 7")], 3),
        ([(BODY, f"{BODY} and s.balance != 7"), ("FLOOR = 0", "FLOOR = -5")], 3),
        ([(BODY, f"{BODY} and s.balance != 7"), (">= FLOOR", ">= FLOOR - 1")], 3),
        ([("FLOOR = 0", f"FLOOR = 0\n{EXCUSE}"), ("    def solvent", "    @excused\n    def solvent")], 3),
    ],
    ids=[
        "and",
        "early return",
        "temporal",
        "false conjunct",
        "or",
        "weaker global",
        "weaker helper",
        "decorator",
    ],
)
def test_only_a_stronger_property_that_holds_is_safe(tmp_path, edits, code):
    assert compare_wallets(tmp_path, *edits).exit_code == code


@pytest.mark.parametrize(
    ("old", "new", "is_stronger"),
    [
        ("g = (x for x in a); return all(g)", "g = (x for x in a); return any(g) and all(g)", False),
        ("xs = sorted(a); return all(xs)", "xs = sorted(a); return xs.pop() and all(xs)", False),
        ("xs = sorted(a); return all(xs)", "xs = sorted(a); return drain(xs) and all(xs)", False),
        ("xs = sorted(a); return all(xs)", "xs = sorted(a); return len(xs) < 3 and all(xs)", True),
        ("n = b\n return n", "n = b\n for g in a:\n  for n in g:\n   if n: return False\n return n", False),
        ("return b", "n = total(a); return b and n < 3", True),
        ("return always(lambda s: s.a)", "return always(lambda t: t.a and t.b)", True),
        ("return always(lambda s: s.a)", "return eventually(lambda s: s.a and s.b)", False),
        ("return leads_to(lambda s: s.a, b)", "return leads_to(lambda s: s.a and s.b, b)", False),
    ],
)
def test_a_conjunct_must_not_disturb_the_old_definition(old, new, is_stronger):
    nodes = (ast.parse(f"def holds(a, b):\n {body}").body[0] for body in (old, new))
    assert strengthens(*nodes, (), is_temporal="lambda" in old) == is_stronger


def test_a_renamed_constant_changes_no_assertion(tmp_path):
    old = apply_edits(WALLET, ("s.balance <= 4", "s.balance <= 2 * self.parts"))
    assert not compare(tmp_path, old, apply_edits(old, ("parts", "chunks")), "Wallet").weakened


def draw_test(random, names, depth):
    if not depth:
        return random.choice(
            [f"{random.choice(names)} > 0", f"0 < {random.choice(names)} < 2", "True", "a == b"]
        )
    variable = random.choice("xa")
    first, second, third = (draw_test(random, names, random.randrange(depth)) for _ in range(3))
    inner, condition = (draw_test(random, [*names, variable], depth - 1) for _ in range(2))
    return random.choice(
        [
            *(f"({first} and {second})", f"({first} or {second})", f"(not {first})"),
            f"({first} if {second} else {third})",
            f"{random.choice(['all', 'any'])}({inner} for {variable} in range(b + 1){random.choice(['', f' if {condition}'])})",
        ]
    )


def draw_statement(random):
    test = draw_test(random, ["a", "b", "x"], 1)
    return random.choice(
        [
            *(f"if {test}: return {value}" for value in (True, False)),
            f"{random.choice('xa')} = {random.choice('ab')} - 1",
            f"for {random.choice('xa')} in range(b):\n        if {test}: return {random.choice([True, False])}",
        ]
    )


def test_an_implication_between_random_predicates_is_true_in_python():
    random, claims = Random(0), 0
    for _ in range(1500):
        test, extra = (draw_test(random, ["a", "b", "x"], 2) for _ in range(2))
        old = ["x = 1", *(draw_statement(random) for _ in range(random.randrange(3))), f"return {test}"]
        new = [*old[:-1], f"return {random.choice([test, f'{test} and {extra}', f'{extra} or {test}'])}"]
        new[
            (index := random.randrange(1, len(new))) : index + random.randrange(2) * (index + 1 < len(new))
        ] = [draw_statement(random)]
        texts = ["\n    ".join(["def holds(a, b):", *body]) for body in (old, new)]
        if strengthens(*(ast.parse(text).body[0] for text in texts), (), is_temporal=False):
            claims += 1
            before, after = (eval(f"(exec({text!r}, scope := {{}}), scope['holds'])[1]") for text in texts)
            assert all(before(*each) for each in product(range(3), repeat=2) if after(*each)), texts
    assert claims > 100


TICKETS = """
from dataclasses import dataclass
from quorate import *

@dataclass(frozen=True)
class Take:
    count: Annotated[int, Between(1, 2)]

@dataclass(frozen=True)
class History:
    highest: Annotated[int, Between(0, 4)] = 0
    reused: bool = False

class Dispenser(BaseNode):
    last: Durable[Annotated[int, Between(0, 4)]] = 0

    @on_request
    def take(self, request: Take) -> None:
        self.last += request.count
        self.set_timer("idle")

    @on_timer
    def idle(self) -> None:
        pass

@frozen
class Tickets(System[Dispenser, History]):
    nodes: Annotated[Size[NodeId], Between(1, 1)] = 1
    crashes: int = 1
    requests: int = 2
    lossy: bool = True

    def remember(self, history: History, me: NodeId, before: Dispenser, after: Dispenser) -> History:
        if after.last > before.last:
            return History(max(history.highest, after.last), history.reused or after.last <= history.highest)
        return history

    @always
    def no_reuse(self, w: SystemState[Dispenser, History]) -> bool:
        return not w.history.reused
"""

FORGETS = ("after.last <= history.highest", "after.last <= before.last")


@pytest.fixture
def brief(monkeypatch):
    monkeypatch.setattr("checker.checking.plan.budgets.STEPS", 100)
    monkeypatch.setattr("checker.tools.diff.searching.COMPARED_STEPS", 100)


@pytest.mark.usefixtures("brief")
def test_the_old_remember_is_evaluated_on_the_new_steps_and_the_trace_shows_timers(tmp_path):
    new = apply_edits(
        TICKETS, FORGETS, ("Durable[Annotated[int, Between(0, 4)]]", "Annotated[int, Between(0, 4)]")
    )
    difference = compare(tmp_path, TICKETS, new, "Tickets", ["no_reuse"])
    assert outcomes(difference) == {"no_reuse": "lost"}
    assert "timers + 'idle'" in DifferenceReport((difference,)).text()


@pytest.mark.usefixtures("brief")
@pytest.mark.parametrize(
    ("edit", "word"),
    [
        (FORGETS, "remember"),
        (("Between(1, 2)", "Between(1, 1)"), "Take.count"),
        (
            ("count: Annotated[int, Between(1, 2)]", "size: Annotated[int, Between(1, 1)]\n    count = 1"),
            "Take.size",
        ),
    ],
)
def test_an_edited_history_and_a_narrower_request_are_inconclusive(tmp_path, edit, word):
    difference = compare(tmp_path, TICKETS, apply_edits(TICKETS, edit), "Tickets", ["no_reuse"])
    assert difference.exit_code == 3
    assert any(word in point.text and point.at for point in difference.open_points)


def test_a_function_that_the_spec_calls_is_no_test(tmp_path):
    helpers = "def test_and_set(): ...\ndef acquire(): test_and_set()\ndef test_wallet(): ...\n"
    (tmp_path / "spec.py").write_text(IMPORTS + helpers + WALLET)
    version, _ = two_versions(*[f"{tmp_path / 'spec.py'}:Wallet"] * 2)
    assert {function.__name__ for function in list_functions(version.cls)} == {"test_and_set", "acquire"}


def test_bytecode_outside_the_repository_is_no_input(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "pycache_prefix", str(tmp_path / "cache"))
    recorded = dependencies.Dependencies()
    for name in ("cache/repo/spec.cpython-311.pyc", "cache/limits.txt", "cached/data.pyc"):
        dependencies._record_open(recorded, tmp_path / name, os.O_RDONLY)
    assert {os.path.basename(input_.subject) for input_ in recorded.inputs} == {"limits.txt", "data.pyc"}


RETRIES = """
class Store(Service):
    count: Annotated[int, Between(0, 9)] = 0

    async def add(self) -> None:
        self.count += 1

class State(Shared):
    store: Store

@frozen
class Retries(Model[State]):
    timeouts: int = 1

    @process
    async def client(self, s: State) -> None:
        while True:
            try:
                return await s.store.add()
            except TimeoutError:
                continue

    @always
    def few(self, s: State) -> bool:
        return s.store.count < 4
"""


@pytest.mark.parametrize(("timeouts", "passes"), [(2, True), (3, False)])
def test_only_a_pass_of_an_uncompiled_instance_counts(tmp_path, timeouts, passes):
    (tmp_path / "spec.py").write_text(IMPORTS + RETRIES)
    cls = two_versions(*[f"{tmp_path / 'spec.py'}:Retries"] * 2)[0].cls
    first = evolve(check(cls()), engine="native")
    result = search_uncompiled(cls(timeouts=timeouts), declare(cls()), first, CheckOptions())
    assert (result is not None and result.engine == "tables") == passes == check(cls(timeouts=timeouts)).holds
