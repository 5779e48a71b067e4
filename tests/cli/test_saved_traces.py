"""Replaying traces that were reformatted, compressed, or written as ITF by Quorate or by other tools."""

import gzip
import json

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from checker.engine.declare import declare
from checker.lang.errors import CallError
from checker.tools.replay.recorded import parse, read_trace
from checker.tools.replay.replay import replay
from specs.transactions.two_phase_commit import TwoPhaseCommit

SPEC = "two-phase-commit-unilateral-abort"


@pytest.fixture(scope="module")
def traces(tmp_path_factory):
    """One counterexample, with non-default constants, as a trace file, a JSON result and ITF."""
    from click.testing import CliRunner

    from checker.cli.app import group

    folder = tmp_path_factory.mktemp("traces")
    for name in ("trace.json", "trace.itf.json"):
        CliRunner().invoke(group, ["check", SPEC, "-c", "rms=2", "--save-trace", str(folder / name)])
    arguments = ["check", SPEC, "-c", "rms=2", "--format", "json", "--output", str(folder / "result.json")]
    CliRunner().invoke(group, arguments)
    return {file.name: file.read_text() for file in folder.iterdir()}


def reformat_json(data):
    """Return the same data with keys in reverse order and integers as floats, as some tools write them."""
    if isinstance(data, dict):
        return {name: reformat_json(data[name]) for name in reversed(data)}
    if isinstance(data, list):
        return [reformat_json(item) for item in data]
    return float(data) if type(data) is int else data


SAVED = {
    "as it was": str.encode,
    "byte-order mark": lambda text: text.encode("utf-8-sig"),
    "UTF-16, CRLF": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "compressed": lambda text: gzip.compress(text.encode()),
    "laid out anew": lambda text: json.dumps(reformat_json(json.loads(text))).encode(),
}


@pytest.mark.parametrize("form", SAVED)
@pytest.mark.parametrize("name", ["trace.json", "result.json", "trace.itf.json"])
def test_a_reformatted_trace_still_replays(quorate, traces, tmp_path, name, form):
    file = tmp_path / name
    file.write_bytes(SAVED[form](traces[name]))
    result = quorate("replay", SPEC, file)
    assert "`consistency` is false in the last state\nPASS: " in result.stdout, result.output


def to_old_format(data):
    """Convert ITF to the form of version 0.1.0: arguments as an object, no constants, and the tag `None`."""
    for state in data["states"]:
        if "arguments" in state["#meta"]:
            state["#meta"]["arguments"] = json.loads(state["#meta"]["arguments"])
    for name in ("constants", "property"):
        del data["#meta"][name]
    text = json.dumps(data).replace(
        '{"tag": "Nothing", "value": {}}', '{"tag": "None", "value": {"#tup": []}}'
    )
    return json.loads(text)


def foreign(data):
    """Convert ITF to the form that Quint writes, with Quint's names for options and without actions."""
    for state in data["states"]:
        state["#meta"] = {"index": state["#meta"]["index"]}
        state["mbt::actionTaken"] = "step"
    data["#meta"] = {"format": "ITF"}
    text = json.dumps(data).replace(
        '{"tag": "Nothing", "value": {}}', '{"tag": "None", "value": {"#tup": []}}'
    )
    return json.loads(text.replace('"tag": "Outcome"', '"tag": "Some"'))


@pytest.mark.parametrize(("change", "concluded"), [(to_old_format, True), (foreign, False)])
def test_itf_from_older_versions_and_other_tools_replays(quorate, traces, tmp_path, change, concluded):
    file = tmp_path / "trace.itf.json"
    file.write_text(json.dumps(change(json.loads(traces["trace.itf.json"]))))
    result = quorate("replay", SPEC, file, "-c", "rms=2")
    assert "PASS: the trace is a behaviour of" in result.stdout, result.output
    assert ("`consistency` is false" in result.stdout) is concluded


def test_a_state_that_no_action_leads_to_is_reported(quorate, traces, tmp_path):
    """The trace names no actions, and the correct protocol has no step to that state."""
    file = tmp_path / "trace.itf.json"
    file.write_text(json.dumps(foreign(json.loads(traces["trace.itf.json"]))))
    result = quorate("replay", "two-phase-commit", file, "-c", "rms=2")
    assert "no action leads to the recorded state" in result.stdout
    assert result.exit_code == 1


def test_a_foreign_lasso_need_not_repeat_the_first_state_of_its_loop(quorate, tmp_path):
    """ITF allows both forms."""
    spec = tmp_path / "lamp.py"
    spec.write_text(
        "from checker.lang import *\n\n@frozen\nclass S:\n    on: bool\n\n@frozen\nclass Lamp(Model[S]):\n"
        "    @initial\n    def off(self) -> S:\n        return S(False)\n\n"
        "    @action\n    def turns(self, s: S) -> S | None:\n        return S(not s.on)\n"
    )
    states = [{"on": False}, {"on": True}, {"on": False}]
    for subset in (states, states[:2]):
        file = tmp_path / "lasso.itf.json"
        file.write_text(json.dumps({"vars": ["on"], "states": subset, "loop": 0}))
        stdout = quorate("replay", spec, file).stdout
        assert "the loop begins in state 0 and repeats forever\n   1  turns()\n   2  turns()\n" in stdout


LOOKS = {
    '<?xml version="1.0"?>\n<testsuites/>': "a JUnit report",
    "<!DOCTYPE html><html>": "a web page",
    "TLC2 Version 2.18\nError: Invariant is violated.\n": "the output of TLC",
    "two-phase-commit  rms=3\nviolated: a\n": "the text report of a check",
    "rm1 prepares": "text that begins with `rm1 prepares`",
    "": "an empty file",
    '{"format": "quorate-journal", "version": 2}': "the journal of a node",
    '{"counterexample": {"state": [], "action": []}}': "a trace of TLC",
    '[{"action": "x"}]': "a JSON array",
    '{"a": 1}': "an object with `a`",
    '{"states": 3}': "`states` is not a list",
    '{"schema": "quorate.trace/1", "steps": [': "the file is truncated",
    '{"process": 0, "type": "invoke"}\n{"process": 0, "type": "ok"}\n': "begins with a history",
    '{"action": "tm_commits", "state": {}}\n{"action": "tm_aborts"}\n': "begins with a line of a log, followed by extra data",
}


@pytest.mark.parametrize("text", LOOKS)
def test_the_error_says_what_a_file_holds_instead_of_a_trace(quorate, tmp_path, text):
    file = tmp_path / "trace.json"
    file.write_text(text)
    result = quorate("replay", SPEC, file)
    assert result.exit_code == 2
    assert LOOKS[text] in " ".join(result.stderr.split())


JSON = st.recursive(
    st.sampled_from([None, True, 0, 1.5, -1, "rm1", "", "{}", "[", "COMMIT", {"#bigint": "x"}, {"tag": [], "value": 0}]),
    lambda inner: st.lists(inner, max_size=3)
    | st.dictionaries(st.sampled_from(["#meta", "#set", "#map", "tag", "value", "state", "action", "rm"]), inner, max_size=3),
    max_leaves=5,
)  # fmt: skip


@seed(1)
@settings(max_examples=300, deadline=None, database=None)
@given(data=st.data())
def test_any_json_is_a_trace_or_refused(traces, data):
    """One part of a valid file is replaced with arbitrary JSON."""
    whole = json.loads(traces[data.draw(st.sampled_from(sorted(traces)))])
    inner = whole
    while True:
        step = data.draw(st.sampled_from(list(inner) if isinstance(inner, dict) else list(range(len(inner)))))
        if not (isinstance(inner[step], dict | list) and inner[step]) or data.draw(st.integers(0, 3)) == 0:
            inner[step] = data.draw(JSON)
            break
        inner = inner[step]
    try:
        replay(declare(TwoPhaseCommit(rms=2)), read_trace(parse(json.dumps(whole))))
    except CallError:
        return
