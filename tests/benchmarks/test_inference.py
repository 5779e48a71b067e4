"""The protocols for lemma inference are safe and not vacuous, and the benchmark counts only complete proofs."""

import json
import signal
import sys
from pathlib import Path
from typing import Any

import pytest

from checker.engine.declare import declare
from checker.library.constants import instantiate
from checker.library.discovery import find
from checker.result.result import Evidence
from tests.benchmarks import inference
from tests.benchmarks.inference import PROVED, Attempt
from tests.benchmarks.measure import Process, WrongResult, measured
from tests.one_search import check

PROTOCOLS = [path for half in inference.HALVES for path in inference.list_protocols(half)]
MAX_STATES = 1_000
SMALLER = {
    "paxos": ["acceptors=2"],
    "two_phase_commit": ["participants=2"],
    "client_server_database": ["keys=1", "values=1"],
}
PARTIAL = {"ticket_lock": 100, "learning_switch": 100}
"""State limits for protocols whose smallest interesting instance is infinite, or too large for a cheap test."""


@pytest.mark.parametrize("path", PROTOCOLS, ids=lambda path: path.stem)
def test_protocol_is_safe_and_not_vacuous(path: Path) -> None:
    model = declare(instantiate(find(str(path)), SMALLER.get(path.stem, [])))
    assert not model.lemmas
    result = check(model, engine="python", deadlock=False, max_states=PARTIAL.get(path.stem, MAX_STATES))
    assert {prop.kind for prop in result.properties} >= {"always", "sometimes"}
    assert all(prop.holds for prop in result.properties if prop.kind == "sometimes")
    assert result.verdict.evidence is (Evidence.UNKNOWN if path.stem in PARTIAL else Evidence.EXHAUSTIVE)


def fake_process(verdict: str = PROVED, **proof: Any) -> Process:
    result = {
        "constants": {"nodes": 3, "max_term": 2},
        "properties": [
            {"name": "validity", "kind": "always", "verdict": PROVED},
            {"name": "agreement", "kind": "always", "verdict": verdict},
            {"name": "decides", "kind": "sometimes", "verdict": "exhaustive for this size"},
        ],
        "proof": {"found": [{}, {}], "any_size": ["nodes"], "any_bound": ["max_term"], "bounds": [], **proof},
    }
    return Process(json.dumps(result), "", 0, 1.0, 0, 1.0)


@pytest.mark.parametrize(
    ("process", "cells"),
    [
        (fake_process(), f"{PROVED} | 2"),
        (fake_process("proved for this size"), "unknown | -"),
        (fake_process(any_bound=[]), "only for fixed max_term | -"),
        (fake_process(bounds=["term"]), "only within bounds | -"),
        (Process("", "", 2, 1.0, 0, 1.0), "refused | -"),
        (Process("", "", 70, 1.0, 0, 1.0), "crashed, exit 70 | -"),
        (Process("", "", -9, inference.KILL_S, 0, 1.0), "timeout | -"),
    ],
)
def test_only_complete_proofs_count(
    process: Process, cells: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(inference, "measured", lambda *_, **__: process)
    lines = inference.section(tmp_path, runs=1, quick=True)
    assert lines[2].startswith(f"| tuning | lock_server | {cells} |")
    assert ("1 of 1" in lines[-1]) == cells.startswith(PROVED)


def test_violation_fails_the_benchmark() -> None:
    with pytest.raises(WrongResult, match="agreement is violated"):
        inference.read_verdict(PROTOCOLS[0], fake_process("violated"))


def test_fast_failures_do_not_lower_the_median() -> None:
    fast, slow, failed = Attempt(PROVED, 1, 2, 2), Attempt(PROVED, 1, 8, 8), Attempt("unknown", 0, 1, 1)
    attempts = {
        Path("tuning/a.py"): [fast, fast],
        Path("tuning/b.py"): [slow, slow],
        Path("tuning/c.py"): [fast, failed],
        Path("held_out/d.py"): [failed, failed],
    }
    assert inference.format_halves(attempts)[2:] == [
        "| tuning | 2 of 3 | 8.0 | 5.0 |",
        "| held_out | 0 of 1 | - | - |",
    ]


def test_command_is_killed_at_its_limit() -> None:
    process = measured([sys.executable, "-c", "import time; time.sleep(60)"], limit_s=0.01)
    assert process.exit_code == -signal.SIGKILL
