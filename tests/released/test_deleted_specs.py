"""What users have of the specs that references have replaced: ids, saved traces, and imports."""

import json
import re
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest
import quorate as api

from checker.lang.errors import CallError
from checker.library.discovery import find, library
from impl.services.generic.from_spec import prepare
from tests.released.test_stored import HERE, quorate

RELEASED = json.loads((HERE / "specs.json").read_text())
IDS = {entry.id for entry in library()[0]}
DELETED = [spec for spec in RELEASED["others"] if spec not in IDS]
SAME_NAME = """cas-counter causal-store failover failure-detector linearizable-store optimistic-lock pessimistic-lock
quorum-register raft retry sequential-store three-phase-commit timestamp-store versioned-counter"""
REFERENCES = {name: f"reference-{name}" for name in SAME_NAME.split()} | {
    "check-and-recover": "reference-checkpoint-recovery",
    "lease-lock": "reference-pessimistic-lock",
    "mutex": "reference-pessimistic-lock",
    "paxos": "multi-paxos",
    "plus-minus-counter": "reference-versioned-counter",
    "replicated-cas-counter": "reference-cas-counter",
}
"""By the start of a deleted id, after any `simple-`."""

SPEC = "cas-counter-without-compare"


@pytest.fixture(autouse=True)
def old_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with tarfile.open(HERE / "deleted-specs.tar.gz") as archive:
        archive.extractall(tmp_path, filter="data")
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("start", REFERENCES)
def test_a_deleted_id_gets_an_error_that_names_its_reference(start: str) -> None:
    specs = [spec for spec in DELETED if spec.removeprefix("simple-").startswith(start)]
    assert specs
    for spec in specs:
        with pytest.raises(CallError) as error:
            find(spec)
        suggested = re.findall("`(.*?)`", error.value.problem.instead)[-1]
        assert suggested in (REFERENCES[start], f"reference-{spec}"), spec


def test_every_deleted_id_has_a_reference() -> None:
    assert [spec for spec in DELETED if not spec.removeprefix("simple-").startswith(tuple(REFERENCES))] == []


@pytest.mark.parametrize("spec", [SPEC, "reference-cas-counter"])
@pytest.mark.parametrize("file", ["trace.json", "result.json", "trace.itf.json", "trace.run.json"])
@pytest.mark.parametrize("command", ["replay {} {}", "explore {} --load-trace {} --save page.html"])
def test_a_trace_shows_its_steps_and_says_why_it_cannot_be_replayed(
    command: str, file: str, spec: str
) -> None:
    code, output = quorate(*command.format(spec, file).split())
    assert code == 2
    assert "   1  client_calls(c=c1)\n" in output
    assert "   6  client_swaps(c=c2)\n" in output
    assert ("effects = 2\n" in output) == (file != "trace.run.json")
    assert f"error[replay/no-spec]: the trace cannot be replayed: its spec `{SPEC}` is not in" in output
    assert "`reference-cas-counter" in output


@pytest.mark.parametrize(
    ("spec", "file", "text"),
    [
        ("cas-counter-is-wait-free", "lasso.json", "the loop begins in state 1 and repeats forever"),
        ("causal-store-applies-at-once", "causal.json", "client_writes(r=r1, key=k1)"),
    ],
)
def test_other_traces_show_their_steps(spec: str, file: str, text: str) -> None:
    assert text in quorate("replay", spec, file)[1]


def test_a_damaged_trace_is_shown_safely() -> None:
    trace = json.loads(Path("trace.json").read_text())
    trace["steps"][1] |= {
        "action": "\x1b[2J",
        "changes": [1],
        "state": {"a": {"#map": [1]}, "b": {"#set": 1}},
    }
    trace["steps"][2]["state"] = None
    Path("trace.json").write_text(json.dumps(trace))
    code, output = quorate("replay", SPEC, "trace.json")
    assert (code, "\x1b" in output, "error[replay/no-spec]" in output) == (2, False, True)


def test_a_regression_test_says_why_its_trace_cannot_be_replayed() -> None:
    with pytest.raises(CallError, match=f"its spec `{SPEC}` is not in the library"):
        api.replay(SPEC, "trace.json")


@pytest.mark.parametrize(
    ("spec", "file", "code"),
    [
        ("two-phase-comit", "trace.json", "call/unknown-spec"),
        ("mutex.py", "trace.json", "constant/unknown"),
        ("paxos", HERE / "trace.json", "constant/unknown"),
    ],
    ids=["misspelt id", "own file", "spec that exists"],
)
def test_other_mistakes_keep_their_errors(spec: str, file: str, code: str) -> None:
    assert quorate("replay", spec, file)[1].startswith(f"error[{code}]")


def test_a_trace_replays_on_a_copy_of_its_spec() -> None:
    assert quorate("replay", "mutex.py:MutexOneTooMany", "mutex.json")[0] == 0


def test_every_spec_that_a_cluster_may_name_exists() -> None:
    """`cluster.toml` and journals name a spec of the library by its id. Only a node protocol can run."""
    assert set(RELEASED["node protocols"]) - IDS == set()


@pytest.mark.parametrize("file", ["quorum_replicas.py", "timestamp_replicas.py", "two_phase_commit_proof.py"])
def test_an_old_copy_of_a_spec_still_runs(file: str) -> None:
    """A cluster has its own copy of a user's spec. These import from modules whose content was deleted."""
    assert prepare(file, [], ["n1", "n2", "n3"]).assembly.schema is not None


def test_a_spec_that_imports_a_deleted_module_runs_with_a_copy_of_it() -> None:
    source = Path("quorum_replicas.py").read_text()
    Path("mine.py").write_text(f"{source}\nfrom specs.locks.mutex import Mutex\n")
    init = [sys.executable, "-m", "checker", "cluster", "init", "--service", "mine.py", "--unchecked"]
    refusal = subprocess.run(init, capture_output=True, text=True)
    assert "The library has no module `specs.locks.mutex`" in refusal.stderr
    Path("specs/locks").mkdir(parents=True)
    Path("mutex.py").rename("specs/locks/mutex.py")
    subprocess.run(init, check=True)
