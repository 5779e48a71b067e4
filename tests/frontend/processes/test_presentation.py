"""Reports, saved traces, logs, the explorer and the Hypothesis tools on specs with plain values and processes."""

import json
import re
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner
from hypothesis import Phase, given, settings

from checker.api import check_model as check
from checker.api import prove_model as prove
from checker.cli.replay import command as replay_command
from checker.cli.show import command as show_command
from checker.cli.validate import command as validate_command
from checker.engine.declare import declare
from checker.explorer.explorer import Explorer
from checker.explorer.saved import render_saved_page
from checker.explorer.stepper import Stepper
from checker.frontend import probe
from checker.lang import guesses
from checker.lang.errors import SpecError
from checker.pytest_support.machine import state_machine
from checker.pytest_support.strategies import values
from checker.report import as_itf, as_json, text
from checker.result.diagnostics import WarningCode
from checker.result.result import Result
from checker.tools.replay.recorded import read_trace
from checker.tools.replay.replay import replay
from tests.frontend.processes import shown_specs as specs

GENERATED = re.compile(
    r"ABSENT|Absent|Text|_so_far|isinstance|all_ended\(|group=|task=|choice=|(Client|Writer|Waiter|Leader|Checker)[A-Z]"
)


@cache
def check_spec(model: Any) -> Result:
    return check(model, engine="python", keep_going=isinstance(model, specs.Retry))


def report(model: Any) -> str:
    rendered = text.render(check_spec(model), width=100)
    assert max(map(len, rendered.splitlines())) <= 100
    return " ".join(rendered.split())


def trace_json(model: Any, render: Any = as_json.render_trace) -> Any:
    return json.loads(render(check_spec(model), check_spec(model).violated[0]))


@pytest.fixture
def narrow(monkeypatch: pytest.MonkeyPatch) -> Any:
    """A function that forgets all guesses, and keeps the next ones as narrow as the initial states allow."""

    def forget() -> None:
        monkeypatch.setattr(guesses, "_tables", type(guesses._tables)())
        monkeypatch.setattr(probe, "CALLS", 1)

    return forget


def validate(folder: Path, name: str, *lines: Any) -> tuple[int, str]:
    log = folder / "log.jsonl"
    log.write_text("".join(json.dumps(line) + "\n" for line in lines))
    result = CliRunner().invoke(
        validate_command, [f"{specs.__file__}:{name}", str(log)], catch_exceptions=False
    )
    return result.exit_code, " ".join(result.output.split())


@pytest.mark.parametrize(
    ("model", "expected"),
    [
        (specs.Notebook(), ["lines [] -> ['later']", "owners {}", "owners['now'] absent -> 2"]),
        (
            specs.LostUpdate(),
            [
                "client1 client2 changes",
                "store.get() → 0",
                "old = await s.store.get()",
                "now at `thinking`, with old = 0",
                "store.value 0 -> 1",
            ],
        ),
        (specs.Retry(), ["store.put(new=1), late effect", "timeout before the effect"]),
        (
            specs.Asserting(),
            ["choosing 2", "checker has failed: assert await s.store.get() == 1, 'overwritten' ("],
        ),
        (specs.Missing(), ["store.put(new=0) shown_specs.py:", "store.find() → None"]),
        (specs.Formatting(), ["no symmetry over `Client`: a process formats a value"]),
        (specs.Unfair(), ["it holds under weak fairness of the process `client` ("]),
        (specs.Polling(), ["repeat forever: waiter: `await s.store.get()` ("]),
        (specs.Broadcast(), ["replicas[client1].put(new=1), in task client1", "crashes"]),
        (specs.Skipping(), ["never taken: reader: `await s.store.put(0)`"]),
        (specs.Counting(), ["the local `total` of `counter`: "]),
    ],
    ids=lambda value: type(value).__name__,
)
def test_reports_use_the_terms_of_the_source(model: Any, expected: list[str]) -> None:
    assert [part for part in expected if part not in report(model)] == []


@pytest.mark.parametrize(
    ("model", "expected"),
    [
        (specs.LostUpdate(), "all processes have ended false: s.store.value == self.clients (1 == 2)"),
        (specs.Asserting(), "checker has failed: assert"),
        (specs.Waiting(), "waiter waits at `await until(lambda: s.store.value == wanted)`"),
        (specs.Retry(), "writer has failed: uncaught TimeoutError"),
        (specs.Broadcast(), "true until step 3, leader: crashes"),
    ],
    ids=lambda value: type(value).__name__,
)
def test_explanations_show_no_generated_code(model: Any, expected: str) -> None:
    assert expected in report(model)
    assert not GENERATED.search(report(model))


def test_awaits_that_only_a_fault_reaches_need_not_be_taken() -> None:
    result = check_spec(specs.Retry(timeouts=0))
    assert any(not action.taken for action in result.actions)
    assert result.holds
    assert [warning.code for warning in result.warnings] == [WarningCode.FAULT_NOT_INJECTED]


def test_a_proof_warns_only_about_awaits_of_the_source() -> None:
    result = prove(specs.Stuck(), deadlock=False, method="induction")
    (warning,) = [item for item in result.warnings if item.code is WarningCode.ACTION_NOT_TAKEN]
    assert re.match(
        r"never taken: waiter: `await until\(lambda: s.is_open\)` \(shown_specs.py:\d+\)\. ", warning
    )


def test_an_error_in_a_step_names_the_process() -> None:
    with pytest.raises(
        SpecError, match="the process `waiter` of `Dividing` raised ZeroDivisionError"
    ) as caught:
        check(specs.Dividing(), engine="python")
    notes = " ".join(caught.value.problem.notes)
    assert "waiter waits at `await s.store.get()`" in notes
    assert not GENERATED.search(notes)


def test_fairness_names_the_process() -> None:
    assert "weak fairness of the process waiter: " in report(specs.Starving())


def test_show_lists_types_and_awaits_as_written() -> None:
    output = "".join(
        CliRunner().invoke(show_command, [f"{specs.__file__}:{name}"]).output
        for name in ("Notebook", "Retry")
    )
    assert "dict[str, int]" in output
    assert "`await s.store.put(2)`" in output
    assert not GENERATED.search(output)


@pytest.mark.parametrize("render", [as_json.render_trace, as_itf.render_trace], ids=["json", "itf"])
def test_files_hold_plain_strings_and_only_present_keys(render: Any) -> None:
    data = trace_json(specs.Notebook(), render)
    state = data["steps"][1]["state"] if "steps" in data else data["states"][1]
    assert (state["lines"], state["owners"]) == (["later"], {"#map": [["later", 1]]})


@pytest.mark.parametrize(
    "render", [as_json.render_trace, as_json.render_run, as_itf.render_trace], ids=["json", "run", "itf"]
)
@pytest.mark.parametrize("cls", [specs.Notebook, specs.Long, specs.Asserting, specs.Retry, specs.Broadcast])
def test_a_saved_trace_loads_under_narrower_guesses(cls: Any, render: Any, narrow: Any) -> None:
    recorded = read_trace(trace_json(cls(), render))
    narrow()
    assert replay(declare(cls()), recorded).followed == len(recorded.steps) - 1
    narrow()
    explorer = Explorer("spec", cls)
    assert explorer.look({"run": explorer.link_of_file(recorded)})["at"] == len(recorded.steps) - 1


@pytest.mark.parametrize("change", [{"n": 200}, {"name": "never produced"}])
def test_a_value_that_the_spec_does_not_produce_diverges(change: Any, tmp_path: Path) -> None:
    data = trace_json(specs.Long())
    data["steps"][2]["state"] |= change
    (file := tmp_path / "trace.json").write_text(json.dumps(data))
    result = CliRunner().invoke(replay_command, [f"{specs.__file__}:Long", str(file), "--show"])
    assert result.exit_code == 1
    assert "diverges at step 2" in result.output


def test_a_log_may_outgrow_the_guesses(tmp_path: Path, narrow: Any) -> None:
    narrow()
    lines = [
        {"action": "count", "state": {"n": n, "name": "long" if n == 40 else "short"}} for n in range(1, 41)
    ]
    assert validate(tmp_path, "Long", *lines)[0] == 0
    assert validate(tmp_path, "Long", {"action": "count", "state": {"name": "other"}})[0] == 1


@pytest.mark.parametrize(
    ("owners", "code"), [({"now": 1}, 0), ({}, 1), ({"now": 2}, 1), ({"now": 1, "x": 1}, 1)]
)
def test_a_logged_dict_lists_all_its_keys(owners: Any, code: int, tmp_path: Path) -> None:
    line = {"action": "write", "state": {"lines": ["now"], "owners": owners}}
    assert validate(tmp_path, "Notebook", line)[0] == code


def test_a_log_names_steps_by_label_or_method(tmp_path: Path) -> None:
    get, think, put = (
        {"action": name, "arguments": {"me": "client1"}} for name in ("get", "thinking", "put")
    )
    assert validate(tmp_path, "LostUpdate", get, think, {**put, "state": {"store": {"value": 1}}})[0] == 0
    code, output = validate(tmp_path, "LostUpdate", get, put)
    assert code == 1
    assert "cannot take `put` here" in output
    assert "client1 waits" in output
    assert not GENERATED.search(output)


def test_the_explorer_shows_where_each_process_is() -> None:
    explorer = Explorer("spec", specs.LostUpdate)
    link = explorer.link_of_property("none_is_lost")
    view = explorer.look({"run": link, "at": 0})
    assert view["chart"]["lanes"] == ["client1", "client2", "store"]
    assert "waits at `await s.store.get()`" in view["state"]["cards"][0]["fields"][0]["value"]
    assert "await s.store.get()" in view["steps"]["cards"]["client1"][0]["label"]
    assert not GENERATED.search(json.dumps([view["state"], view["chart"]]))
    assert "has ended" in render_saved_page(explorer, link)


def test_the_stepper_outgrows_its_guesses(narrow: Any) -> None:
    narrow()
    stepper = Stepper(specs.Long())
    for _ in range(5):
        stepper.take(("count", {}))
    assert "<td>5</td>" in stepper.children[1].value


def test_values_of_a_plain_class_are_python_values() -> None:
    @settings(derandomize=True, database=None, deadline=None, max_examples=10)
    @given(values(specs.Notebook(), specs.Notes), values(specs.LostUpdate(), specs.Stored))
    def inspect(notes: specs.Notes, stored: specs.Stored) -> None:
        assert (type(notes), type(notes.lines), type(stored)) == (specs.Notes, list, specs.Stored)
        assert {*notes.lines, *notes.owners} <= {"now", "later"}
        assert all(type(count) is int for count in notes.owners.values())

    inspect()


@pytest.mark.parametrize(("cls", "name"), [(specs.Long, "is_small"), (specs.LostUpdate, "none_is_lost")])
def test_a_state_machine_finds_a_violation_beyond_its_first_guesses(cls: Any, name: str, narrow: Any) -> None:
    narrow()
    case = state_machine(cls()).TestCase
    case.settings = settings(
        derandomize=True, database=None, deadline=None, phases=[Phase.generate], stateful_step_count=60
    )
    with pytest.raises(AssertionError, match=name):
        case().runTest()
