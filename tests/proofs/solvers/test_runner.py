"""A second solver on systems that set no limit of memory: it answers, and says that it had none."""

from __future__ import annotations

import os
import threading
from pathlib import Path

import pytest

from checker.api import prove
from checker.proofs.solvers.deadlines import STACK_SIZES, SolverThread, Stopwatch
from checker.proofs.solvers.recheck import recheck
from tests.proofs.small import RingWithLemma

REFUSES = """
RLIM_INFINITY, RLIMIT_STACK, RLIMIT_AS = -1, 3, 9

def getrlimit(what):
    return RLIM_INFINITY, RLIM_INFINITY

def setrlimit(what, limits):
    raise {error}("current limit exceeds maximum limit")
"""
KINDS = {
    "macOS": (REFUSES.format(error="ValueError"), "RLIMIT_AS cannot be set: current limit exceeds maximum limit"),
    "container": (REFUSES.format(error="OSError"), "RLIMIT_AS cannot be set: current limit exceeds maximum limit"),
    "no such limit": ("RLIM_INFINITY = -1", "RLIMIT_AS cannot be set: module 'resource' has no attribute 'RLIMIT_AS'"),
    "Windows": ("raise ImportError", "Python's `resource` module is not available on this platform"),
}  # fmt: skip


def pretend(source: str, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Have the processes that start from now on find this module `resource`."""
    (folder / "resource.py").write_text(source)
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join([str(folder), os.environ.get("PYTHONPATH", "")]))


@pytest.mark.parametrize("kind", KINDS)
def test_a_solver_answers_without_a_limit_of_memory(
    kind: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As on macOS, in some containers, and on Windows."""
    source, why = KINDS[kind]
    pretend(source, tmp_path, monkeypatch)
    file = tmp_path / "false.smt2"
    file.write_text("(set-logic QF_UF)\n(assert false)\n(check-sat)\n")
    answer = recheck(file, "z3")
    assert (answer.status, answer.unlimited) == ("unsat", why)
    assert "\t" not in answer.version


def test_where_there_are_limits_nothing_is_said(tmp_path: Path) -> None:
    """Which is what most systems have."""
    file = tmp_path / "false.smt2"
    file.write_text("(set-logic QF_UF)\n(assert false)\n(check-sat)\n")
    assert recheck(file, "z3").unlimited == ""


def test_a_proof_goes_on_with_a_note(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Both solvers agree, and the reader knows that one had no limit."""
    pytest.importorskip("cvc5")
    pretend(KINDS["macOS"][0], tmp_path, monkeypatch)
    found = prove(RingWithLemma(), method="induction", recheck=True)
    (note,) = (note for note in found.notes if "memory limit" in note)
    assert note.startswith("cvc5 ")
    assert found.proof is not None
    assert all(len(each.solvers) != 1 for each in found.proof.obligations)


def test_a_solver_takes_a_smaller_stack_where_there_is_no_room(monkeypatch: pytest.MonkeyPatch) -> None:
    """As with `ulimit -v`; and the size for other threads is what it was."""
    start, tried = threading.Thread.start, []

    def limited(thread: threading.Thread) -> None:
        tried.append(threading.stack_size())
        if tried[-1] > STACK_SIZES[-1]:
            raise RuntimeError("can't start new thread")
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", limited)
    before = threading.stack_size()
    assert SolverThread(lambda: 7, lambda: None).result(Stopwatch(None, None)) == (7, "")
    assert tried == list(STACK_SIZES)
    assert threading.stack_size() == before
