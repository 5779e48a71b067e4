"""The list of commands, and options that several commands share."""

import json
from pathlib import Path

import pytest

from checker.cli.app import COMMANDS
from checker.tools.diff import searching

HISTORIES = Path(__file__).parents[1] / "tools" / "history" / "files"
WRITE_SKEW = HISTORIES / "write-skew.transactions.not-linearizable.not-serialisable.jsonl"


def test_help_lists_each_command_once(quorate) -> None:
    sections = quorate("--help").stdout.partition("Inspect specs:")[2].partition("Exit codes")[0]
    rows = [line for line in sections.splitlines() if line.startswith("  ") and line[2:3].isalpha()]
    assert [row.split()[0] for row in rows] == list(COMMANDS)


@pytest.mark.parametrize("spelling", ["serializable", "serialisable", "strict-serializable"])
def test_serializable_may_be_spelled_either_way(quorate, spelling: str) -> None:
    result = quorate("history", "check", WRITE_SKEW, "--consistency", spelling, "--format", "json")
    assert (result.exit_code, json.loads(result.stdout)["model"]) == (1, spelling.replace("liz", "lis"))


def test_diff_passes_workers_to_every_search(quorate, monkeypatch) -> None:
    requested = []
    check = searching.check_with_recheck

    def record(model, options, *arguments):
        if options.engine != "python":
            requested.append(options.workers)
        return check(model, options, *arguments)

    monkeypatch.setattr(searching, "check_with_recheck", record)
    assert quorate("diff", "transaction-commit-aborts-late", "-c", "rms=2", "--workers", 3).exit_code == 1
    assert set(requested) == {3}
