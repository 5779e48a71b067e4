"""`quorate test`: the native search against its definition, the plan, the audit, replays and reports."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner, Result

from checker.api import check_model as check
from checker.cli.app import group
from checker.engine.search.budget import Budget, Meter
from checker.explorer.implementations import open_explorer
from checker.lang import always, sometimes
from checker.lang.errors import CallError
from checker.report.lanes import step_label
from checker.result.diagnostics import StopReason
from checker.tools.test.adapter import Adapter
from checker.tools.test.api import Settings, check_implementation, run_test
from checker.tools.test.bounds import Bounds, Stimulus
from checker.tools.test.counterexamples import build_trace
from checker.tools.test.interface import Timeout
from checker.tools.test.model import build_model
from checker.tools.test.plan import Stage
from checker.tools.test.player import Player
from checker.tools.test.properties import ANSWERED
from checker.tools.test.runner import Runner
from tests.tools.test import toys
from tests.tools.test.toys import build_system

TOYS = toys.__file__
QUICK = 0.01


def run(adapter: str, *arguments: object) -> Result:
    return CliRunner().invoke(
        group, ["test", f"{TOYS}:{adapter}", "--effort", str(QUICK), *map(str, arguments)]
    )


@pytest.mark.parametrize("network", ["tcp", "fifo", "unordered", "fifo duplicating", "unordered duplicating"])
@pytest.mark.parametrize(
    ("adapter", "nodes", "bounds"),
    [
        (toys.ToyRaft, 2, Bounds(2, requests=1, restarts=1, schedule=((Stimulus.TIMEOUT, 0),))),
        (toys.TwoPhase, 3, Bounds(3, timeouts=1, restarts=1)),
        (toys.Register, 2, Bounds(2, requests=2, retries=1, restarts=1)),
        (toys.Diverges, 2, Bounds(2, requests=2, restarts=2)),
    ],
)
def test_the_native_search_counts_what_the_cluster_does(
    adapter: type[Adapter], nodes: int, bounds: Bounds, network: str
) -> None:
    variant = type("Variant", (adapter,), {"network": network.split()[0], "duplicating": " " in network})
    system = build_system(variant, nodes)
    native, trace = Runner(system, Meter(Budget())).search(Stage("", bounds, endings=0), Player(system))
    model = build_model(build_system(variant, nodes), bounds)
    defined = check(model, engine="python", symmetry=False, deadlock=False)
    assert trace is None
    assert native.is_exhaustive
    assert defined.holds
    assert defined.states is not None
    assert native.states == defined.states.distinct > 50
    assert (native.generated + 1, native.depth) == (defined.states.generated, defined.states.depth)
    resets = next(action.taken for action in defined.actions if action.name == "connection_resets")
    assert (resets > 0) == (network == "tcp")
    copies = next(action.taken for action in defined.actions if action.name == "network_delivers_a_copy")
    assert (copies > 0) == (" " in network)


@pytest.mark.parametrize("adapter", [toys.ToyRaft, toys.Register])
def test_a_correct_implementation_passes(adapter: type[Adapter]) -> None:
    result = check_implementation(adapter, effort=QUICK)
    assert result
    assert result.exit_code == 0


@pytest.mark.parametrize(
    ("adapter", "name", "steps", "effort"),
    [
        (toys.ForgetsVote, "election_safety", 7, 0.1),
        (toys.CommitsOnFirstYes, "ac3_a_commit_needs_every_yes", 4, QUICK),
        (toys.ForgetsDecision, "ac2_decisions_are_kept", 4, QUICK),
        (toys.ReadsLocally, "linearizable", 2, QUICK),
        (toys.RepliesTwice, "linearizable", 2, 0.1),
        (toys.CopiesAreEqual, "copies_are_equal", 1, QUICK),
        (toys.Raises, "no_exception", 2, QUICK),
    ],
)
def test_a_bug_is_found_with_a_shortest_trace(
    adapter: type[Adapter], name: str, steps: int, effort: float
) -> None:
    result = check_implementation(adapter, effort=effort)
    assert not result
    assert [prop.name for prop in result.violated] == [name]
    trace = result[name].trace
    assert trace is not None
    assert len(trace.steps) == steps + 1


def test_a_write_that_is_retried_must_not_take_effect_twice():
    assert [prop.name for prop in check_implementation(toys.RetriesWrites, effort=0.1).violated] == [
        "linearizable"
    ]


def test_applied_commands_are_compared_without_a_view() -> None:
    (violated,) = check_implementation(toys.AppliesAtOnce, effort=QUICK).violated
    assert violated.name == "applied_commands_agree"
    assert "at index 1" in violated.why[0]


def test_a_simulated_run_is_shortened() -> None:
    result = check_implementation(toys.Counter, effort=QUICK)
    trace = result["stays_small"].trace
    assert trace is not None
    assert len(trace.steps) == 9
    assert any("found by simulation" in note for note in result.notes)


def test_faults_and_properties_can_be_left_out() -> None:
    assert check_implementation(toys.ForgetsDecision, restarts=False, effort=QUICK)
    result = check_implementation(
        toys.ForgetsDecision, properties=["ac3_a_commit_needs_every_yes"], effort=QUICK
    )
    assert result
    assert [prop.name for prop in result.properties] == [
        "ac3_a_commit_needs_every_yes",
        "no_exception",
    ]


@pytest.mark.parametrize(
    ("adapter", "reason"),
    [
        ("TakesNoWrites", "no entry was committed"),
        ("OnlyReads", "no read returned a written value"),
        ("Silent", "no command was applied"),
    ],
)
def test_a_run_that_checks_nothing_is_inconclusive(adapter: str, reason: str) -> None:
    result = run(adapter)
    assert (result.exit_code, result.stdout.splitlines()[-1]) == (3, f"INCONCLUSIVE: {reason}")
    assert "\ntry: " in result.stdout


def test_skipping_exceptions_leaves_out_the_steps_that_raise() -> None:
    result = check_implementation(toys.Raises, skip_properties=["no_exception", ANSWERED], effort=QUICK)
    assert result
    assert [prop.name for prop in result.properties] == ["linearizable"]
    assert "raised an exception" in result.notes[-1]


def test_a_failure_counts_the_exceptions_of_the_whole_search() -> None:
    result = check_implementation(toys.RaisesAndDisagrees, skip_properties=["no_exception"])
    assert result.violated
    assert re.match("[1-9] real steps raised an exception", result.notes[-1])


def test_runs_that_cannot_take_a_step_end() -> None:
    assert check_implementation(toys.AlwaysRaises, skip_properties=["no_exception"]).exit_code == 3


def test_a_pass_names_the_stages_that_did_not_run() -> None:
    notes = check_implementation(toys.Register, effort=QUICK).notes
    assert any(
        "skipped, because no node accepts a timeout" in note and "warm start" in note for note in notes
    )


def test_a_violation_of_a_nondeterministic_node_is_a_fault_of_the_adapter() -> None:
    with pytest.raises(CallError) as caught:
        check_implementation(toys.AppliesTheTime)
    assert caught.value.problem.code == "test/nondeterministic"


def test_a_stopped_run_is_inconclusive() -> None:
    result = check_implementation(toys.ToyRaft, memory_gib=0.001)
    assert (result.exit_code, result.stop_reason) == (3, StopReason.MEMORY_LIMIT)


@pytest.mark.parametrize(
    ("adapter", "code"),
    [
        (toys.Nondeterministic, "test/nondeterministic"),
        (toys.FailsOnce, "test/nondeterministic"),
        (toys.HidesValue, "test/fingerprint"),
        (toys.OmitsVote, "test/fingerprint"),
        (toys.OmitsDisk, "test/fingerprint"),
        (toys.OmitsPendingWrite, "test/fingerprint"),
        (toys.LosesSnapshots, "test/snapshot"),
    ],
)
def test_the_audit_shows_two_runs_that_differ(adapter: type[Adapter], code: str) -> None:
    with pytest.raises(CallError) as caught:
        check_implementation(adapter, effort=0.2 if adapter is toys.OmitsPendingWrite else 0.1)
    first, second = caught.value.problem.notes
    assert re.search(r"n1 \(node 0\)|n2 \(node 1\)|n3 \(node 2\)", caught.value.problem.what)
    assert caught.value.problem.code == code
    assert first.partition("=>")[2] != second.partition("=>")[2]


class Raising:
    @always
    def divides(self, views: list[Any]) -> bool:
        return 1 / len(views[2:]) > 0


class Hopeful(toys.Register):
    @sometimes
    def has_a_value(self, views: list[Any]) -> bool:
        return any(views)


class Vague:
    @always
    def forgets_to_return(self, views: list[Any]) -> Any:
        pass


@pytest.mark.parametrize(
    ("adapter", "arguments", "code"),
    [
        (toys.HasNoLog, {}, "test/view"),
        (toys.TwoPhase, {"options": {"last_vote": "maybe"}}, "test/view"),
        (toys.AnswersNobody, {}, "test/unknown-request"),
        (toys.Floods, {}, "test/too-many-messages"),
        (toys.Register, {"properties": ["linearisable"]}, "test/property"),
        (toys.Register, {"properties_from": Raising}, "test/property"),
        (toys.Register, {"properties_from": Vague}, "test/property"),
        (toys.Register, {"properties_from": object}, "test/property"),
        (Hopeful, {}, "test/property"),
        (toys.Register, {"properties": "linearizable", "skip_properties": "linearizable"}, "test/property"),
        (toys.Register, {"nodes": 10}, "call/invalid-option"),
    ],
)
def test_mistakes_are_errors(adapter: type[Adapter], arguments: dict[str, Any], code: str) -> None:
    with pytest.raises(CallError) as caught:
        check_implementation(adapter, effort=QUICK, **arguments)
    assert caught.value.problem.code == code


def test_a_step_property_comes_from_a_file(tmp_path: Path) -> None:
    file = tmp_path / "rules.py"
    file.write_text(
        "from quorate import always\n"
        "class Rules:\n"
        "    @always\n"
        "    def value_grows(self, before, after):\n"
        "        return (before or 0) <= after\n"
    )
    result = run("Register", "--properties", file)
    assert result.exit_code == 1
    assert "FAIL: value_grows is violated" in result.stdout


def test_a_pass_names_its_bounds_network_fakes_and_audit() -> None:
    result = run("TwoPhase", "-o", "last_vote=no")
    text = " ".join(result.stdout.split())
    assert result.exit_code == 0
    assert "correct" not in text
    for part in (
        "network: unordered",
        "faked: transport",
        "1 restart, 1 in flight",
        "the audit compared",
        "PASS: no",
    ):
        assert part in text


def test_a_failure_has_every_report(tmp_path: Path) -> None:
    files = {form: tmp_path / form for form in ("json", "junit", "svg")}
    options = [part for form, file in files.items() for part in ("--report", f"{form}={file}")]
    result = run("Raises", "--page", tmp_path / "page.html", *options)
    assert result.exit_code == 1
    for text in (result.stdout, files["junit"].read_text()):
        assert "LookupError" in text
        assert "toys.py" in text
    assert "replayed on fresh nodes" in result.stdout
    (trace,) = (
        prop["trace"] for prop in json.loads(files["json"].read_text())["properties"] if prop["trace"]
    )
    assert [step["action"] for step in trace["steps"]] == [None, "request", "deliver"]
    assert ElementTree.parse(files["junit"]).find(".//failure") is not None
    assert "--skip-property" in files["junit"].read_text()
    assert "--keep-going" not in files["junit"].read_text()
    assert "request 1: write" in (tmp_path / "page.html").read_text()


@pytest.mark.parametrize(
    ("adapter", "reason"),
    [
        (
            toys.ForgetsVote,
            r"n\d and n\d were both leaders in term 1\n  n1: role=\w+ term=1 log=\[\] commit=0\n",
        ),
        (toys.CommitsOnFirstYes, r"n\d has committed, but n\d has not voted yes\n"),
        (toys.ForgetsDecision, r"n\d before: vote=\w+ decision=abort\nn\d after: vote=\w+ decision=null\n"),
    ],
)
def test_a_property_of_a_family_is_explained_by_the_views(adapter: type[Adapter], reason: str) -> None:
    (violated,) = check_implementation(adapter, effort=0.1).violated
    assert re.match(reason, "\n".join(violated.why))
    assert "site" not in violated.doc


def test_a_label_separates_the_received_message_from_the_sent_ones() -> None:
    def act(self: toys.Register, timer: str) -> None:
        self.state = (self.state or 0) + 1
        if self.state == 1:
            self.send(1, "ping")
        else:
            self.applied(1, "x")

    def answer(self: toys.Register, sender: int, message: Any) -> None:
        self.send(0, "pong")
        self.applied(1, "y")

    members = {"timers": lambda self: ["tick"], "timeout": act, "receive": answer}
    player = Player(build_system(type("Late", (toys.Silent,), members)))
    assert player.give(0, Timeout("tick"))
    assert player.give(0, Timeout("tick"))
    assert player.deliver(player.in_flight[0], lost=[(0, 0)])
    label = step_label(3, build_trace(player).steps[3])
    assert label == "ping (sent in step 1); sends to n1 (lost); applies y at index 1"


def test_a_failed_assertion_shows_the_counterexample_once(tmp_path: Path) -> None:
    (tmp_path / "test_toy.py").write_text(
        "from quorate import check_implementation\n"
        f"def test_toy(): assert check_implementation({TOYS + ':ReadsLocally'!r})\n"
    )
    result = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True)
    assert "FAIL: linearizable is violated" in result.stdout
    assert result.stdout.count("request 1: write") == 1


def test_the_explorer_steps_through_real_nodes() -> None:
    with run_test(Settings(adapter=toys.ReadsLocally), Meter(Budget())) as outcome:
        assert outcome.player is not None
        explorer, link = open_explorer(outcome.player)
        write = explorer.look({"run": link, "at": 0})["steps"]["cards"]["n1"][0]
        link = explorer.look({"run": link, "at": 0, "take": write["do"]})["run"]
        (message,) = explorer.look({"run": link, "at": 1})["steps"]["messages"]
        delivered = explorer.look({"run": link, "at": 1, "take": message["deliver"]["do"]})
        assert [card["hint"] for card in delivered["state"]["cards"]] == [["1"], ["1"]]
        assert delivered["state"]["shared"] == []
        assert explorer.relatives({}) == {"relatives": []}
        assert not explorer.hunt({"run": link})["answer"]["found"]


def test_a_saved_trace_is_a_regression_test(tmp_path: Path) -> None:
    file = tmp_path / "trace.json"
    assert check_implementation(toys.ForgetsVote, effort=0.1, save=file).violated
    assert check_implementation(toys.ForgetsVote, replay=file)["election_safety"].trace is not None
    assert check_implementation(toys.ToyRaft, replay=file)
    result = run("NeverCampaigns", "--replay", file)
    assert result.exit_code == 3
    assert "no longer applies: step 1 of 7" in result.stdout


def test_a_trace_of_an_unordered_network_is_replayed(tmp_path: Path) -> None:
    file = tmp_path / "trace.json"
    assert run("CommitsOnFirstYes", "--save", file).exit_code == 1
    assert run("CommitsOnFirstYes", "--replay", file).exit_code == 1
    assert run("TwoPhase", "--replay", file).exit_code == 3  # there is no commit message to deliver
    assert "test/trace-file" in run("TwoPhase", "--replay", file, "--nodes", 4).stderr


@pytest.mark.parametrize(
    "change",
    [
        {"schema": "quorate.implementation-trace/3"},
        {"connected": [2]},
        {"steps": [{"action": "deliver", "node": 0, "peer": 1, "copy": 1}]},
        {"steps": [{"action": "deliver", "node": 0}]},
        {"steps": [{"action": "restart", "node": 2}]},
        {"steps": [{"action": "fly", "node": 0}]},
        {"steps": [{"action": "restart", "node": 0, "lost": [1]}]},
        {"steps": 3},
        {"property": "unknown"},
    ],
)
def test_a_damaged_trace_is_an_error(tmp_path: Path, change: dict[str, Any]) -> None:
    file = tmp_path / "trace.json"
    check_implementation(toys.Raises, save=file)
    file.write_text(json.dumps(json.loads(file.read_text()) | change))
    with pytest.raises(CallError) as caught:
        check_implementation(toys.Register, replay=file)
    assert caught.value.problem.code == "test/trace-file"


@pytest.mark.parametrize("is_complete", [True, False])
def test_a_pass_names_what_it_has_not_covered(is_complete):
    skipped = [] if is_complete else ["linearizable"]
    result = check_implementation(toys.Register, effort=QUICK, restarts=is_complete, skip_properties=skipped)
    notes = dict(note.split(": ", 1) for note in result.notes if ": " in note)
    assert "loss of unsynced writes" in notes["faults not injected"]
    assert ("linearizable" in notes["properties not checked"]) != is_complete
    assert ("restarts" in notes["faults not injected"]) != is_complete
