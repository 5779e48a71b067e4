"""Small specs that a heuristic could get wrong. The docstring of each gives the right answer."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from checker.checking.plan import budgets
from checker.cli.app import group
from checker.result.diagnostics import WarningCode
from tests.checking.small_budgets import lower_budgets
from tests.engine.simulation.epochs import Epochs
from tests.one_search import check

CASES = Path(__file__).parent / "cases"
GOAL_STEPS = budgets.MIN_STEPS
"""The usual budget, since only a few runs end in the stalls of these specs."""


@pytest.fixture(autouse=True)
def _small_budgets(monkeypatch):
    lower_budgets(monkeypatch)


def run(folder, command, name, *options, changes=()):
    file, _, model = name.partition(":")
    text = (CASES / f"{file}.py").read_text()
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    (folder / f"{file}.py").write_text(text)
    target = f"{folder / file}.py{model and ':'}{model}"
    result = CliRunner().invoke(group, [command, target, "--strict", "--no-deadlock", *options])
    return result.exit_code, " ".join(result.output.split())


@pytest.mark.parametrize(
    ("name", "code", "text"),
    [
        ("goal_max_batch", 1, "syncs is violated"),
        ("goal_reply_at_other_node", 1, "a new `Put` at n"),
        ("goal_half_full_batch", 1, "gets no reply"),
        ("goal_endless_storm", 3, "kept answering each other"),
        ("order_ok_oldest_entry", 0, "PASS"),
        ("order_ok_untried_peer", 0, "PASS"),
        ("refinement_off_by_one:M", 1, "prop is violated"),
        ("request_string_literal", 1, "Cmd('delete')"),
        ("request_negative_amount", 1, "Deposit(amount=-1)"),
        ("named_tuple_replies", 2, "are equal in Python"),
        ("stale_cached_property", 3, "the cached property `size`"),
        ("multicast_generator", 1, "safe is violated"),
        ("handler_sender_default", 0, "PASS"),
        ("retries_named_max", 0, "SearchBound[int]"),
        ("stale_epoch_never_wins:Failover", 3, "Goal.reaches"),
    ],
)
def test_check(name, code, text, tmp_path, monkeypatch):
    if name.startswith("goal_"):
        lower_budgets(monkeypatch, MIN_STEPS=GOAL_STEPS)
    elif name.startswith("stale_epoch"):  # with fewer steps, the correct protocol would miss the goal too
        monkeypatch.undo()
    actual, output = run(tmp_path, "check", name)
    assert (actual, text in output) == (code, True), output


def test_a_goal_that_stays_in_reach_passes(tmp_path):
    _, output = run(tmp_path, "check", "stale_epoch_never_wins:FailoverFixed", "--no-larger-bounds")
    assert "holds: replica_takes_over" in output


def test_a_marked_bound_is_raised(tmp_path):
    changes = [
        ("    max_retries: Constant[int] = 2", "    max_retries: SearchBound[int] = 2"),
        ("    BaseNode,", "    BaseNode, SearchBound,"),
    ]
    assert run(tmp_path, "check", "retries_named_max", changes=changes)[0] == 1


FLUSH = """
    @on_timer
    def flush(self) -> None:
        for id in self.batch[:{}]:
            self.reply(Done(id))
        self.batch = []

    @on_message"""


@pytest.mark.parametrize(("answered", "code"), [(1, 1), (9, 0)])
def test_a_request_must_be_answered_beside_another(answered, code, tmp_path):
    changes = [
        ("len(self.batch) == 2", "len(self.batch) == 3"),
        ("self.broadcast(Seen())", "self.broadcast(Seen())\n        self.set_timer('flush')"),
        ("\n    @on_message", FLUSH.format(answered)),
        ("    on_request,", "    on_request, on_timer,"),
    ]
    assert run(tmp_path, "check", "goal_half_full_batch", changes=changes)[0] == code


def test_an_order_that_matters_only_with_larger_bounds_is_refused(tmp_path):
    changes = [
        ("dict[str, int] = {}", "set[str] = set()"),
        ("self.waiting[r.name] = 1", "self.waiting.add(r.name)"),
        ("del self.waiting[next(iter(self.waiting))]", "self.waiting.pop()"),
        ("requests: int = 2", "requests: int = 1"),
    ]
    code, output = run(tmp_path, "check", "order_ok_oldest_entry", changes=changes)
    assert (code, "depends on the order of a set" in output) == (2, True)


def test_clients_send_an_empty_string_if_a_handler_tests_for_it(tmp_path):
    assert (
        run(tmp_path, "check", "request_string_literal", changes=[('r.op == "delete"', "not r.op")])[0] == 1
    )


def test_a_refinement_that_cannot_check_a_step_says_so(tmp_path):
    changes = [("    n: int = 0", '    n: Annotated[int, Between(0, "cap")] = 0')]
    code, output = run(tmp_path, "check", "refinement_off_by_one:M", changes=changes)
    assert (code, "was not checked beyond the bound" in output) == (3, True)


@pytest.mark.parametrize(
    ("test", "code"),
    [("r.amount == 1000", 1), ("r.amount > 7", 1), ("r.amount < -40", 1), ("r.amount * r.amount < 0", 3)],
)
def test_clients_send_the_numbers_that_handlers_mention(test, code, tmp_path):
    changes = [("self.balance += r.amount", f"self.balance = -1 if {test} else 0")]
    assert run(tmp_path, "check", "request_negative_amount", changes=changes)[0] == code


def test_a_declared_least_number_is_kept(tmp_path):
    changes = [
        ("    largest_int: int = 2", "    smallest_int: int = 0\n    largest_int: int = 2"),
        ("+= r.amount", "= r.amount"),
    ]
    assert run(tmp_path, "check", "request_negative_amount", changes=changes)[0] == 0


@pytest.mark.parametrize(
    ("name", "changes", "code", "text"),
    [
        ("request_string_literal", [], 1, "Cmd('delete')"),
        ("request_string_literal", [('r.op == "delete"', "len(r.op) > 5")], 3, "the proof keeps strings=2"),
        ("request_string_literal", [('r.op == "delete"', "r.op.isdigit()")], 3, "the proof keeps strings=2"),
        ("request_string_literal", [('r.op == "delete"', "r.op not in [r.op]")], 0, "proved for any size"),
        ("request_negative_amount", [], 1, "Deposit(amount=-1)"),
        ("request_negative_amount", [("+= r.amount", "= max(0, r.amount)")], 0, "any smallest_int"),
        (
            "request_negative_amount",
            [("+= r.amount", "= r.amount + 70")],
            3,
            "the proof keeps smallest_int=0",
        ),
        ("proof_falls_back_to_one_request", [], 3, "the proof keeps requests=1"),
    ],
    ids=["literal", "length", "method", "opaque", "negative", "any-negative", "far-negative", "requests"],
)
def test_a_proof_for_any_size_names_what_it_keeps(name, changes, code, text, tmp_path):
    actual, output = run(tmp_path, "prove", name, "--any-size", changes=changes)
    assert (actual, text in output) == (code, True), output


def test_a_goal_that_the_api_skips_is_a_warning():
    model = Epochs()
    (warning,) = (each for each in check(model).warnings if each.code is WarningCode.GOAL_NOT_CHECKED)
    assert "an option turned it off" in warning
    assert WarningCode.GOAL_NOT_CHECKED not in {
        warning.code for warning in check(model, temporal=False).warnings
    }


@pytest.mark.parametrize(
    ("name", "names", "code"),
    [
        ("goal_max_batch", "max_batch items gossip Gossip syncs", 1),
        ("retries_named_max", "max_retries attempts", 0),
        ("goal_half_full_batch", "id batch put note Put", 1),
        ("refinement_off_by_one:M", "cap flag toggle up", 1),
        ("order_ok_oldest_entry", "waiting name go ping", 0),
    ],
    ids=lambda value: value if str(value).count(" ") == 0 else "",
)
@pytest.mark.parametrize(("pattern", "seed"), [("max_{}_limit", "1"), ("z{}", "2")])
def test_neither_names_nor_the_hash_seed_change_a_verdict(name, names, code, pattern, seed, tmp_path):
    file, _, model = name.partition(":")
    text = (CASES / f"{file}.py").read_text()
    for number, old in enumerate(reversed(names.split())):
        text, count = re.subn(rf"\b{old}\b", pattern.format(number), text)
        assert count
    (tmp_path / "renamed.py").write_text(text)
    command = [
        sys.executable,
        "-m",
        "checker",
        "check",
        f"{tmp_path / 'renamed.py'}{model and ':'}{model}",
        "--no-deadlock",
    ]
    result = subprocess.run(
        command, env=os.environ | {"PYTHONHASHSEED": seed}, capture_output=True, text=True, check=False
    )
    assert result.returncode == code, result.stdout + result.stderr
