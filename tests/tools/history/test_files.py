"""Histories from the literature and from practice. Each file name gives the expected verdicts."""

from pathlib import Path

import pytest

from checker.tools.history import Operation, check_history, read_history

FILES = sorted((Path(__file__).parent / "files").iterdir())
VERDICTS = ("linearizable", "sequential", "causal", "serialisable")
CASES = [
    pytest.param(file, word, id=f"{file.name}-{word}")
    for file in FILES
    for word in file.name.split(".")[2:-1]
]


@pytest.mark.parametrize(("file", "word"), CASES)
def test_a_history_gets_the_verdict_in_its_name(file: Path, word: str) -> None:
    model = word.removeprefix("not-")
    assert model in VERDICTS
    result = check_history(read_history(file).operations, model=model)
    assert result.object == file.name.split(".")[1]
    assert result.holds is not word.startswith("not-")
    assert result.unknown is None


def test_a_numeric_key_can_have_an_initial_value() -> None:
    """JSON can only write such a key as a string."""
    read = [Operation(0, "get", key=0, result=5, called=0, returned=1)]
    assert check_history(read, object="kv", initial={"0": 5}).holds
    assert check_history(read, object="kv", initial={0: 5}).holds
    assert not check_history(read, object="kv", initial={"0": 4}).holds


def test_a_key_used_as_both_number_and_string_gets_a_note() -> None:
    result = check_history(
        [
            Operation(0, "put", 5, key=1, called=0, returned=1),
            Operation(0, "get", key="1", called=2, returned=3),
        ]
    )
    assert result.notes == ('1 and "1" are treated as two keys: one is a number, the other a string',)


SILENT = {
    "register": [("write", 1), ("write", 2)],
    "kv": [("put", 1), ("delete", None)],
    "set": [("add", 1), ("remove", 1)],
    "queue": [("enqueue", 1)],
    "bank": [("transfer", {"from": "a", "to": "b", "amount": 1})],
    "transactions": [("txn", [["w", "x", 1]])],
}


@pytest.mark.parametrize("model", ["linearizable", "serialisable"])
@pytest.mark.parametrize("name", SILENT)
def test_a_history_without_reads_is_inconclusive(name: str, model: str) -> None:
    changes = [
        Operation(0, f, value, called=index, returned=index + 0.5)
        for index, (f, value) in enumerate(SILENT[name])
    ]
    result = check_history(changes, object=name, model=model)
    assert result.unknown == "no read completed, so nothing was checked"
    assert result.says_nothing
    assert result.exit_code == 3


def test_known_initial_balances_reveal_an_overdraft_without_a_read() -> None:
    transfer = Operation(0, "transfer", {"from": "a", "to": "b", "amount": 5}, called=0, returned=1)
    assert not check_history([transfer], initial={"a": 4, "b": 0}).holds
    assert check_history([transfer], initial={"a": 5, "b": 0}).holds
