"""A malformed history is refused with a location and a remedy. The reader never guesses."""

from pathlib import Path

import pytest

from checker.lang.errors import CallError
from checker.tools.history import check_history, read_history

CALL = '{"process": 0, "type": "invoke", "f": "write", "value": 1}\n'
OK = '{"process": 0, "type": "ok", "f": "write", "value": 1}\n'
EDN = "{:process 0, :type :invoke, :f :write, :value 1}\n"

WRONG = {
    "": ("history/empty", None),
    "\n\n": ("history/empty", None),
    CALL + "write 1\n": ("history/syntax", 2),
    CALL + '{"process": 0, "process": 1}\n': ("history/syntax", 2),
    '{"process": 0, "type": "invoke", "f": "write", "value": NaN}': ("history/syntax", 1),
    CALL + "[1]\n": ("history/event", 2),
    '{"type": "invoke", "f": "read"}': ("history/event", 1),
    '{"process": 0, "type": "call", "f": "read"}': ("history/event", 1),
    '{"process": true, "type": "invoke", "f": "read"}': ("history/event", 1),
    '{"process": 0, "type": "invoke", "f": "read", "kye": 1}': ("history/event", 1),
    '{"process": 0, "type": "invoke", "f": "put", "version": -1}': ("history/event", 1),
    OK: ("history/event", 1),
    CALL + CALL: ("history/event", 2),
    CALL + OK + OK: ("history/event", 3),
    CALL + OK.replace("write", "read"): ("history/event", 2),
    CALL + OK.replace('"ok"', '"info"') + OK: ("history/event", 3),
    EDN + "{:process 0, :type": ("history/syntax", 2),
    "0\t:invoke\t:read\tnil\n0\t:ok\t:cas\t[1 2\n": ("history/syntax", 2),
    EDN + "{:process 0, :process 1}": ("history/syntax", 2),
    EDN + "{:process 0]": ("history/syntax", 2),
    EDN + EDN: ("history/event", 2),
    "[" + EDN + "] :more": ("history/syntax", 2),
    "{:a " + "[" * 500: ("history/syntax", 1),
}


@pytest.mark.parametrize("text", WRONG, ids=range(len(WRONG)))
def test_a_malformed_history_is_refused_at_its_line(text: str, tmp_path: Path) -> None:
    code, line = WRONG[text]
    (tmp_path / "h.jsonl").write_text(text)
    with pytest.raises(CallError) as caught:
        read_history(tmp_path / "h.jsonl")
    problem = caught.value.problem
    assert problem.code == code
    assert (problem.at.line if problem.at else None) == line
    assert problem.instead


def read(tmp_path: Path, *events: str) -> str:
    """Write a history of one process and return its path. Each event is `f value result`, with values in JSON."""
    lines = []
    for event in events:
        f, value, result = event.split(" ")
        lines.append(f'{{"process": 0, "type": "invoke", "f": "{f}", "value": {value}}}\n')
        lines.append(f'{{"process": 0, "type": "ok", "f": "{f}", "value": {result}}}\n')
    (tmp_path / "h.jsonl").write_text("".join(lines))
    return str(tmp_path / "h.jsonl")


def test_json_that_contains_jepsen_log_text_is_read_as_json(tmp_path: Path) -> None:
    """The value is also a megabyte long, which must not slow the reader down."""
    value = '"jepsen.util - 0 :invoke :read nil' + "x" * 1_000_000 + '"'
    (tmp_path / "h.jsonl").write_text(CALL.replace("1}", f"{value}}}") + OK.replace("1}", f"{value}}}"))
    assert len(read_history(tmp_path / "h.jsonl").operations) == 1


def test_an_empty_string_makes_the_object_ambiguous(tmp_path: Path) -> None:
    history = read_history(read(tmp_path, 'put "a" "a"', 'get null ""'))
    with pytest.raises(CallError, match="several objects"):
        check_history(history.operations)


MEANINGLESS = {
    ("write 1 1", "enqueue 1 1"): ("history/object", None),
    ("read null 1",): ("history/which-object", None),
    ("write 1 2",): ("history/value", None),
    ("cas 1 1", "read null 1"): ("history/value", None),
    ("add 1.5 null",): ("history/value", "counter"),
    ("add true null",): ("history/value", "counter"),
    ("add 1 null", "read null 1.5"): ("history/value", None),
    ("add 1 null", "read null 1"): ("history/value", "set"),
    ("enqueue null null",): ("history/value", None),
    ("transfer 5 null",): ("history/value", None),
    ('transfer {"from":1,"to":2,"amount":-1} null',): ("history/value", None),
    ("dequeue null 1",): ("history/object", "lock"),
    ("put 1 1",): ("history/object", "register"),
}


@pytest.mark.parametrize("events", MEANINGLESS, ids=range(len(MEANINGLESS)))
def test_meaningless_operations_are_refused(events: tuple[str, ...], tmp_path: Path) -> None:
    code, expected = MEANINGLESS[events]
    history = read_history(read(tmp_path, *events))
    with pytest.raises(CallError) as caught:
        check_history(history.operations, object=expected)
    assert caught.value.problem.code == code


def test_true_is_not_one(tmp_path: Path) -> None:
    """They are equal in Python, but not in JSON."""
    history = read_history(read(tmp_path, "write 1 1", "read null true"))
    assert not check_history(history.operations).holds
