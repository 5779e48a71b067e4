"""`quorate replay` confirms that a recorded trace is a behaviour, or says where and why it diverges."""

import json
import re

import pytest


@pytest.fixture
def trace_file(quorate, specs, tmp_path):
    """A trace file with a counterexample of three steps."""
    file = tmp_path / "trace.json"
    quorate("check", specs / "counter.py", "-c", "paces={SLOW,FAST}", "--save-trace", file)
    return file


def edit(file, change):
    """Change a JSON file in place."""
    data = json.loads(file.read_text())
    change(data)
    file.write_text(json.dumps(data))


def test_a_recorded_trace_is_a_behaviour_of_its_spec(quorate, specs, trace_file):
    result = quorate("replay", specs / "counter.py", trace_file)
    assert result.stdout == (
        "`stays_below` is false in the last state\nPASS: the trace is a behaviour of Counter: 3 steps replayed"
        " (this checks the trace, not the property)\n"
    )
    assert result.exit_code == 0


def test_a_whole_result_is_replayed_with_its_constants(quorate, specs, tmp_path):
    file = tmp_path / "result.json"
    arguments = ("-c", "jump=5", "--keep-going", "--format", "json", "--output", file)
    quorate("check", specs / "counter.py", *arguments)
    assert "`stays_below` is false" in quorate("replay", specs / "counter.py", file).stdout
    chosen = quorate("replay", specs / "counter.py", file, "--property", "reaches_limit")
    assert "`reaches_limit` is true in the last state" in chosen.stdout
    assert chosen.exit_code == 0


@pytest.mark.parametrize("spec", ["paxos-ignores-promise", "two-phase-commit-unilateral-abort"])
def test_every_broken_variant_replays_its_own_counterexample(quorate, spec, tmp_path):
    file = tmp_path / "trace.json"
    assert quorate("check", spec, "--save-trace", file).exit_code == 1
    result = quorate("replay", spec, file)
    assert re.search("is false (in the last state|for the last step)", result.stdout)
    assert result.exit_code == 0


def test_the_trace_of_a_refinement_is_checked_by_its_last_step(quorate, tmp_path):
    file = tmp_path / "trace.json"
    spec = "two-phase-commit-unilateral-abort"
    assert quorate("check", spec, "--property", "as_transaction_commit", "--save-trace", file).exit_code == 1
    told = "`as_transaction_commit` is {} for the {}"
    assert told.format("false", "last step") in quorate("replay", spec, file).stdout
    edit(file, lambda data: data["steps"].pop())
    assert told.format("true", "last step") in quorate("replay", spec, file).stdout
    edit(file, lambda data: data.update(steps=data["steps"][:1]))
    assert told.format("true", "initial state") in quorate("replay", spec, file).stdout


def test_a_replayed_deadlock_is_still_a_deadlock(quorate, specs, tmp_path):
    file = tmp_path / "trace.json"
    quorate("check", specs / "counter.py", "-c", "paces={}", "--save-trace", file)
    assert "the last state is a deadlock" in quorate("replay", specs / "counter.py", file).stdout


def test_the_counterexample_of_a_variant_diverges_on_the_right_protocol(quorate, tmp_path, golden):
    """The report shows the impossible step, the guard that failed, and the steps that were available."""
    file = tmp_path / "trace.json"
    quorate("check", "two-phase-commit-unilateral-abort", "--save-trace", file)
    result = quorate("replay", "two-phase-commit", file)
    assert result.exit_code == 1
    golden("replay/disabled.txt", result.stdout)


DIVERGENCES = {
    "successor": lambda data: data["steps"][2]["state"].update(count=2),
    "initial": lambda data: data["steps"][0]["state"].update(count=1),
    "unknown-action": lambda data: data["steps"][1].update(action="tickz"),
    "parameters": lambda data: data["steps"][1].update(arguments={"speed": "SLOW"}),
    "disabled": lambda data: data["steps"].append(data["steps"][3]),
    "constants": lambda data: data["constants"].update(paces={"#set": ["SLOW"]}),
}


@pytest.mark.parametrize("name", DIVERGENCES)
def test_a_changed_trace_diverges_where_it_was_changed(quorate, specs, trace_file, golden, name):
    edit(trace_file, DIVERGENCES[name])
    result = quorate("replay", specs / "counter.py", trace_file)
    assert result.exit_code == 1
    golden(f"replay/changed-{name}.txt", result.stdout)


def test_constants_on_the_command_line_override_those_of_the_file(quorate, specs, trace_file):
    result = quorate("replay", specs / "counter.py", trace_file, "-c", "limit=9")
    assert "`stays_below` is true in the last state" in result.stdout
    assert result.exit_code == 0


BAD_FILES = {
    "not JSON": ("{", "replay/not-json"),
    "a list": ("[]", "replay/no-trace"),
    "another object": ("{}", "replay/no-trace"),
    "ITF": ('{"vars": [], "states": []}', "replay/no-trace"),
    "no steps": ('{"steps": []}', "replay/no-trace"),
    "a schema of another version": (
        '{"schema": "quorate.trace/2", "steps": [{"action": null, "state": {"count": 0, "last": null}}]}',
        "replay/no-trace",
    ),
    "a schema that is none": ('{"schema": [], "steps": []}', "replay/no-trace"),
    "a step that is none": ('{"steps": [3]}', "replay/no-trace"),
    "arguments that are none": (
        '{"steps": [{"action": null, "state": {}, "arguments": 3}]}',
        "replay/no-trace",
    ),
    "no trace": ('{"properties": [{"name": "x", "trace": null}]}', "replay/no-trace"),
    "unknown constant": (
        '{"constants": {"limits": 3}, "steps": [{"action": null, "state": {}}]}',
        "constant/unknown",
    ),
    "constants that are none": (
        '{"constants": [], "steps": [{"action": null, "state": {}}]}',
        "replay/no-trace",
    ),
    "a field missing": ('{"steps": [{"action": null, "state": {}}]}', "trace/fields"),
    "a value out of bounds": (
        '{"steps": [{"action": null, "state": {"count": 77, "last": null}}]}',
        "trace/outside-type",
    ),
    "a value of another type": (
        '{"steps": [{"action": null, "state": {"count": "x", "last": null}}]}',
        "trace/bad-value",
    ),
}


@pytest.mark.parametrize("description", BAD_FILES)
def test_a_file_without_a_suitable_trace_is_a_call_error(quorate, specs, tmp_path, description):
    text, code = BAD_FILES[description]
    file = tmp_path / "bad.json"
    file.write_text(text)
    result = quorate("replay", specs / "counter.py", file)
    assert result.stderr.startswith(f"error[{code}]")
    assert result.stdout == ""
    assert result.exit_code == 2


def test_an_unknown_property_names_the_nearest(quorate, specs, tmp_path):
    file = tmp_path / "result.json"
    quorate("check", specs / "counter.py", "-c", "jump=5", "--format", "json", "--output", file)
    result = quorate("replay", specs / "counter.py", file, "--property", "stays_bellow")
    assert "Did you mean `stays_below`?" in result.stderr
    assert result.exit_code == 2


def test_a_trace_file_of_another_property_says_so(quorate, specs, trace_file):
    """The requested property is not silently replaced with the one in the file."""
    result = quorate("replay", specs / "counter.py", trace_file, "--property", "reaches_limit")
    assert "error[replay/no-such-property]: the trace is of `stays_below`, not of" in result.stderr
    assert result.stdout == ""
    assert result.exit_code == 2
    selected = quorate("replay", specs / "counter.py", trace_file, "--property", "stays_below")
    assert selected.exit_code == 0


def test_an_unknown_schema_is_named_with_those_that_are_known(quorate, specs, trace_file):
    """A file with another schema version is not read as if it had the current one."""
    edit(trace_file, lambda data: data.update(schema="quorate.trace/2"))
    stderr = quorate("replay", specs / "counter.py", trace_file).stderr
    assert 'its schema is "quorate.trace/2", and this version reads quorate.trace/1' in stderr


def test_simulate_refuses_contradicting_options(quorate, specs):
    options = ("--property", "deadlock_freedom", "--no-deadlock")
    result = quorate("simulate", specs / "counter.py", *options)
    assert result.stderr.startswith("error[call/contradiction]")
    assert result.exit_code == 2
