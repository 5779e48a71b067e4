"""`quorate check --unbounded-network`: its options, its limits, and the bounded search that follows it."""

import json
import os
import signal
import subprocess
import sys

import pytest
from click.testing import CliRunner
from quorate import SpecError, StopReason, WarningCode

from checker.checking import unbounded
from checker.cli.app import group
from checker.engine.network import search
from checker.engine.reference import watchdog
from checker.library.discovery import find
from tests.engine.network.pings import (
    BELOW_THREE,
    BELOW_TWO,
    COUNTS_COPIES,
    write_method,
    write_property,
    write_spec,
)
from tests.one_search import check

FAILS, HOLDS = write_property(BELOW_TWO, "below_two"), write_property(BELOW_THREE, "below_three")
REACHED = write_property(f"not {BELOW_TWO}", "two", "sometimes")
NEVER = write_property(f"not {BELOW_THREE}", "three", "sometimes")
QUIET = write_property("not w.in_flight", "quiet")
SMALL = write_property("all(p.message < 3 for p in w.in_flight)", "small")
LIVE = "@temporal\n" + write_method("live(self) -> Formula[State]", "eventually(lambda w: w.requests > 0)")
TIMEOUT = write_method("timeout(self, me, node, timer)", "node, ()")
STOPS = write_method(
    "request(self, me, node, command)", "None if node.sent else super().request(me, node, command)"
)
LARGE = [
    sys.executable,
    "-m",
    "checker",
    "check",
    "raft",
    "-c",
    "max_term=4",
    "--unbounded-network",
    "--no-cache",
]


def invoke(*arguments):
    return CliRunner().invoke(group, [*map(str, arguments)], prog_name="quorate")


@pytest.fixture
def command(tmp_path):
    def check_file(members, *options):
        (tmp_path / "spec.py").write_text(write_spec(TIMEOUT, *members))
        spec = f"{tmp_path}/spec.py:Spec"
        return invoke("check", spec, "--unbounded-network", "--engine", "python", "--no-cache", *options)

    return check_file


@pytest.mark.parametrize(
    ("members", "options", "violated"),
    [
        ([HOLDS, REACHED, SMALL], {}, set()),
        ([HOLDS, STOPS, "requests: int = 2"], {}, {"deadlock_freedom"}),
        ([HOLDS, LIVE], {}, {"live"}),
        ([HOLDS, REACHED, LIVE], {}, {"live"}),
        ([HOLDS, REACHED, QUIET], {"keep_going": True}, {"quiet"}),
        ([NEVER, QUIET], {}, {"quiet"}),
        ([FAILS, HOLDS, REACHED, QUIET, LIVE], {"keep_going": True}, {"below_two", "quiet", "live"}),
        ([FAILS, HOLDS, QUIET], {"properties": ["below_three"]}, set()),
        ([FAILS, HOLDS, COUNTS_COPIES], {"keep_going": True}, {"below_two"}),
    ],
    ids=range(9),
)
def test_merge_with_the_bounded_search(run, members, options, violated):
    result = run(write_spec(*members), deadlock=True, **options)
    assert {prop.name for prop in result.violated} == violated
    assert result.has_passed != bool(violated)


ABSTRACT = """
@frozen
class Flag:
    is_set: bool

@frozen
class Once(Model[Flag]):
    @initial
    def begins(self) -> Flag: return Flag(False)
    @action
    def sets(self, s: Flag) -> Flag: return Flag(True)
    @fairness
    def is_fair(self) -> Formula[Flag]: return weakly_fair(self.sets)
"""


@pytest.mark.parametrize(
    ("flag", "temporal", "exit_code"),
    [
        ("w.requests > 0", False, 0),
        ("w.requests > 0", True, 1),
        ("True", False, 1),
        ("any(x.count == 1 for x in w.nodes.values())", False, 1),
        ("len(w.in_flight) > 0", False, 1),
    ],
    ids=["holds", "fairness", "initial", "step", "network"],
)
def test_refinement(run, flag, temporal, exit_code):
    mapping = "@refines(Once)\n" + write_method("as_once(self, w: State) -> Flag", f"Flag({flag})")
    assert run(write_spec(mapping, header=ABSTRACT), temporal=temporal).exit_code == exit_code


def test_cut_bounded_search_is_named_and_hides_no_invariant(run, monkeypatch):
    monkeypatch.setattr(unbounded, "BOUNDED_STATES", 1)
    result = run(write_spec(HOLDS), deadlock=True)
    assert [prop.name for prop in result.properties] == ["below_three"]
    assert WarningCode.BOUNDED_NETWORK in [warning.code for warning in result.warnings]
    assert run(write_spec(HOLDS, QUIET)).violated
    monkeypatch.setattr(unbounded, "SAFETY_STATES", 1)
    assert run(write_spec(HOLDS, QUIET)).exit_code == 3


def test_expensive_property_is_checked_only_by_name(monkeypatch):
    monkeypatch.setattr(search, "MIN_EVALUATIONS", 0)
    monkeypatch.setattr(search, "EVALUATIONS_PER_STATE", 0)
    model, options = find("raft")(nodes=2), {"unbounded_network": True, "deadlock": False, "engine": "python"}
    assert check(model, properties=["log_matching"], **options).cluster.bounded == ()
    assert any("--property" in note for note in check(model, max_states=200, **options).notes)


@pytest.mark.parametrize("members", [[FAILS], [HOLDS, REACHED, SMALL], [COUNTS_COPIES, HOLDS]], ids=range(3))
@pytest.mark.parametrize("option", ["--verbose", "--format=json"])
def test_reports(command, members, option):
    result = command(members, option, "--any-crashes", "--no-deadlock", "--no-larger-bounds")
    assert result.exit_code == (1 if FAILS in members else 3), result.output
    assert json.loads(result.stdout) if option == "--format=json" else "below_t" in result.stdout


def test_strict_fails_only_if_the_network_stays_bounded(command):
    assert (result := command([HOLDS, REACHED], "--strict", "--no-deadlock")).exit_code == 0, result.output
    assert command([HOLDS, "fifo: bool = True"], "--strict").exit_code != 0


@pytest.mark.parametrize("options", [[], ["--any-crashes"], ["--keep-going"]], ids=range(3))
def test_saved_trace_replays(command, tmp_path, options):
    assert command([FAILS, REACHED], "--save-trace", tmp_path / "trace.json", *options).exit_code == 1
    result = invoke("replay", f"{tmp_path}/spec.py:Spec", tmp_path / "trace.json")
    assert (result.exit_code, "`below_two` is false" in result.stdout) == (0, True), result.output


@pytest.mark.parametrize("member", ["fifo: bool = True", SMALL], ids=["refused", "undecided"])
def test_recheck_follows_the_bounded_search(run, member):
    result = run(write_spec(member, HOLDS), larger_bounds=["max_in_flight"])
    assert result.has_passed
    assert result.larger_bounds
    assert WarningCode.BOUNDED_NETWORK in [warning.code for warning in result.warnings]


def test_witness_names_the_network_that_it_needs(run):
    assert any("max_in_flight=2" in note for note in run(write_spec(REACHED)).notes)


@pytest.mark.parametrize("options", [["--max-depth", 3], ["--search", "dfs"]], ids=range(2))
def test_contradictory_options(command, options):
    result = command([HOLDS], *options)
    assert (result.exit_code, "--unbounded-network" in result.stderr) == (2, True)


@pytest.mark.parametrize(
    ("limit", "reason"),
    [
        ({"max_states": 5}, StopReason.STATE_LIMIT),
        ({"timeout_s": 0.5}, StopReason.TIME_LIMIT),
        ({"memory_gib": 0.001}, StopReason.MEMORY_LIMIT),
    ],
)
def test_limit_is_inconclusive(limit, reason):
    result = check(find("raft")(max_term=4), unbounded_network=True, **limit)
    assert (result.exit_code, result.stop_reason) == (3, reason)


def test_progress_and_interruption():
    with subprocess.Popen(LARGE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert any("unbounded network" in line for line in process.stderr)
            process.send_signal(signal.SIGINT)
            output, errors = process.communicate(timeout=60)
        finally:
            process.kill()
    assert "interrupted" in output
    assert "Traceback" not in errors
    assert process.returncode not in (0, 1)


def test_missing_compiler(tmp_path):
    environment = os.environ | {"PATH": str(tmp_path), "QUORATE_CACHE": str(tmp_path), "CC": "missing"}
    result = subprocess.run(LARGE, env=environment, capture_output=True, text=True, timeout=60, check=False)
    assert (result.returncode, "compiler" in result.stderr) == (2, True), result.stderr


def write_loop(condition, body):
    lines = f"i = 0\nwhile {condition}: {body}\nreturn super().receive(me, node, sender, message)"
    return write_spec(write_method("receive(self, me, node, sender, message)", lines), HOLDS)


def test_endless_loop_on_an_impossible_input_is_no_error(run, monkeypatch):
    monkeypatch.setattr(watchdog, "SPECULATIVE_S", 0.3)
    result = run(write_loop("message == node.count == 1", "i += 1"))
    assert result.has_passed
    assert any("does not return" in warning for warning in result.warnings)


def test_endless_loop_on_a_reachable_input_is_an_error(run):
    with pytest.raises(SpecError, match="never returns"):
        run(write_loop("message == 1", "pass"))
