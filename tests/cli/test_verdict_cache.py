"""The verdict cache answers only if nothing has changed."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cli.test_several_specs import SPEC

CACHED = "from the cache"


@pytest.fixture
def check(tmp_path, monkeypatch, quorate):
    """Check the spec in an empty folder with its own cache. Return whether the result was cached, and the exit code."""
    monkeypatch.setenv("QUORATE_CACHE", str(tmp_path / "cache"))
    monkeypatch.delenv("QUORATE_NO_CACHE", raising=False)
    monkeypatch.chdir(tmp_path)
    Path("spec.py").write_text(SPEC)
    Path("limits.py").write_text("LIMIT = 2\n")

    def run(*options: object) -> tuple[bool, int]:
        result = quorate("check", "spec.py", *options)
        return CACHED in result.stdout, result.exit_code

    return run


def entries(folder: Path) -> list[Path]:
    return list((folder / "cache" / "verdicts").glob("*"))


def test_a_repeated_check_is_cached(check, quorate):
    first = quorate("check", "spec.py", "--format", "json").stdout
    again = quorate("check", "spec.py", "--format", "json").stdout
    assert json.loads(first) == json.loads(again) | {"from_cache": None}
    assert json.loads(again)["from_cache"]
    assert check() == (True, 0)
    assert check("--brief") == (True, 0)
    assert check("--no-cache") == (False, 0)


def test_a_cached_violation_includes_its_counterexample(check, quorate):
    assert check("-c", "most=1") == (False, 1)
    result = quorate("check", "spec.py", "-c", "most=1", "--save-trace", "trace.json")
    assert (CACHED in result.stdout, result.exit_code) == (True, 1)
    assert "counterexample of 1 step" in result.stdout
    quorate("check", "spec.py", "-c", "most=1", "--save-trace", "fresh.json", "--no-cache")
    assert Path("trace.json").read_text() == Path("fresh.json").read_text()


PROCESSES = """
from quorate import Model, Shared, always, frozen, process, step


class State(Shared):
    done: bool = False


@frozen
class Finishing(Model[State]):
    @process()
    async def worker(self, s: State) -> None:
        await step()
        s.done = True

    @always
    def is_never_done(self, s: State) -> bool:
        return not s.done
"""


def test_a_cached_trace_of_processes_is_restored_in_a_new_process(check):
    Path("spec.py").write_text(PROCESSES)
    command = [sys.executable, "-P", "-m", "checker", "check", "spec.py", "--format", "json"]
    first, again = (json.loads(subprocess.run(command, capture_output=True).stdout) for _ in range(2))
    assert first["verdict"] == "violated"
    assert again["from_cache"]
    assert first == again | {"from_cache": None}


@pytest.mark.parametrize(
    "change",
    [
        lambda: Path("spec.py").write_text(SPEC.replace("s.n == 1", "s.n == 2")),
        lambda: Path("limits.py").write_text("LIMIT = 4\n"),
        lambda: os.environ.update(CFLAGS="-O0"),
    ],
    ids=["spec", "import", "flags"],
)
def test_a_change_invalidates_the_cache(check, change, monkeypatch):
    monkeypatch.setenv("CFLAGS", "-O1")
    assert check() == (False, 0)
    assert check() == (True, 0)
    change()
    assert check()[0] is False


@pytest.mark.parametrize(
    "options",
    [("-c", "most=4"), ("--property", "one"), ("--no-deadlock",), ("--search", "dfs"), ("--seed", 1)],
)
def test_other_options_get_their_own_entry(check, options):
    assert check() == (False, 0)
    assert check(*options)[0] is False
    assert check(*options)[0] is True


def test_an_unknown_verdict_is_never_cached(check, tmp_path):
    assert check("--max-states", 1) == (False, 3)
    assert check("--max-states", 1) == (False, 3)
    assert entries(tmp_path) == []


def test_a_damaged_or_exchanged_entry_is_ignored(check, tmp_path):
    assert check() == (False, 0)
    (good,) = entries(tmp_path)
    intact = good.read_bytes()
    assert check("-c", "most=1") == (False, 1)
    (bad,) = [entry for entry in entries(tmp_path) if entry != good]
    for damaged in (b"", intact[:-1], intact[:40] + b"x" + intact[41:], bad.read_bytes()):
        good.write_bytes(damaged)
        assert check() == (False, 0)
        assert check() == (True, 0)


def test_another_version_of_quorate_invalidates_the_cache(check, monkeypatch, tmp_path):
    from checker.cli import verdict_cache

    assert check() == (False, 0)
    changed = tmp_path / "changed.py"
    changed.write_text("")
    ours = list(verdict_cache._own_code())
    monkeypatch.setattr(verdict_cache, "_own_code", lambda: [*ours, str(changed)])
    assert check() == (False, 0)
