"""Reading Porcupine's form of a history, with one record for each operation."""

import json
from pathlib import Path
from typing import Any

import pytest

from checker.lang.errors import CallError
from checker.tools.history import Judgement, Verdict, check_history, read_history

PUT = {
    "ClientId": 0,
    "Input": {"Op": "put", "Key": "x", "Value": "1"},
    "Call": 10,
    "Output": {},
    "Return": 20,
}
GET = {"ClientId": 1, "Input": {"Op": "get", "Key": "x"}, "Call": 30, "Output": {"Value": ""}, "Return": 40}


def check(tmp_path: Path, *records: dict[str, Any]) -> Judgement:
    path = tmp_path / "history.jsonl"
    path.write_text("\n".join(map(json.dumps, records)))
    return check_history(read_history(path))


def test_times_decide_the_order_and_intervals_are_closed(tmp_path: Path) -> None:
    assert check(tmp_path, GET, PUT).verdict is Verdict.VIOLATED
    assert check(tmp_path, PUT, GET | {"Call": 20}).holds


def test_operation_codes_and_zero_values_are_understood(tmp_path: Path) -> None:
    append = PUT | {"Input": {"Op": 2, "Key": "x", "Value": "a"}, "Output": {"Value": ""}}
    get = GET | {"Input": {"Op": 0, "Key": "x", "Value": ""}, "Output": {"Value": "a"}}
    assert check(tmp_path, append, get).holds


def test_a_client_continues_after_a_pending_operation(tmp_path: Path) -> None:
    result = check(tmp_path, PUT | {"Return": None}, GET | {"ClientId": 0})
    assert result.holds
    assert [op.process for op in result.operations] == [0, "0/2"]


def test_unknown_fields_are_ignored_and_named(tmp_path: Path) -> None:
    get = GET | {"Node": float("nan"), "Output": {"Value": "", "Term": 3, "Err": "OK", "Unknown": False}}
    assert check(tmp_path, PUT, get).verdict is Verdict.VIOLATED
    assert read_history(tmp_path / "history.jsonl").notes == ("these fields were ignored: `Output.Term`",)


def test_an_operation_with_an_unknown_outcome_is_pending(tmp_path: Path) -> None:
    assert check(tmp_path, PUT | {"Output": {"Ok": False, "Unknown": True}}, GET).holds


@pytest.mark.parametrize("name", ["type", ":type", " Type"])
def test_an_event_may_have_any_fields_of_an_operation(tmp_path: Path, name: str) -> None:
    event = {"process": 0, "f": "read", "value": None, "call": 1, "input": 2, "output": float("nan")}
    events = [event | {name: "invoke"}, event | {name: "ok"}]
    write = [{"process": 1, "type": event_type, "f": "write", "value": 1} for event_type in ("invoke", "ok")]
    assert check(tmp_path, *events, *write).holds


@pytest.mark.parametrize(
    ("record", "message"),
    [
        (GET | {"Output": {"Value": "", "Err": "timeout"}}, "reports a failure"),
        (PUT | {"Output": {"Ok": False}}, "reports a failure"),
        (PUT | {"Input": {"Op": "put", "Key": "x", "Val": "1"}}, "no `Value`, but `Val`"),
        (GET | {"Output": {"Val": "1"}}, "no `Output` with a `Value`"),
        (GET | {"Output": {"Value": float("nan")}}, "NaN"),
        (GET | {"Output": {}}, "no `Output` with a `Value`"),
        (GET | {"Call": "30"}, "must be a number"),
        (GET | {"Return": 5}, "returned before it was called"),
        (GET | {"Input": {"Op": 7, "Key": "x"}}, "must name the operation"),
        (GET | {"call": 1}, "twice"),
        ({name: value for name, value in GET.items() if name != "Return"}, "lacks the field `Return`"),
        ({"process": 1, "type": "invoke", "f": "get", "key": "x"}, "mixes events with whole operations"),
    ],
)
def test_a_malformed_record_is_refused(tmp_path: Path, record: dict[str, Any], message: str) -> None:
    with pytest.raises(CallError, match=message):
        check(tmp_path, PUT, record)
