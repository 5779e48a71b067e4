"""A recheck that did not happen is never credited."""

import os

import pytest

from checker.api import prove
from checker.lang.errors import CallError
from checker.proofs.solvers.recheck import recheck
from checker.result.diagnostics import WarningCode
from specs.transactions.two_phase_commit import TwoPhaseCommit
from tests.proofs.small import Ring, RingWithLemma

FAILURES = {
    "another API": ("def Solver(): pass", "TypeError"),
    "does not import": ("raise ImportError('libcvc5.so is missing')", "libcvc5.so is missing"),
    "crashes": ("import os; os.kill(os.getpid(), 9)", "signal 9"),
    "exits silently": ("import os; os._exit(0)", "printed nothing"),
    "floods its output": ("print('x\\n' * 200_000); raise SystemExit", "neither `sat` nor `unsat`"),
}


@pytest.fixture
def install_cvc5(tmp_path, monkeypatch):
    def install(source):
        (tmp_path / "cvc5.py").write_text(f"__version__ = '9.9'\nTermManager = object\n{source}")
        monkeypatch.setenv("PYTHONPATH", os.pathsep.join([str(tmp_path), os.environ.get("PYTHONPATH", "")]))

    return install


def list_gaps(result):
    return [warning for warning in result.warnings if warning.code is WarningCode.RECHECK_INCOMPLETE]


@pytest.mark.parametrize("failure", FAILURES)
def test_a_failure_is_an_error_that_names_its_cause(failure, install_cvc5, tmp_path):
    source, cause = FAILURES[failure]
    install_cvc5(source)
    (tmp_path / "query.smt2").write_text("(set-logic QF_UF)(assert false)(check-sat)")
    with pytest.raises(CallError) as raised:
        recheck(tmp_path / "query.smt2")
    assert raised.value.problem.code == "prove/solver-failed"
    assert cause in raised.value.problem.why


@pytest.mark.parametrize("any_size", [False, True])
def test_a_proof_does_not_pass_if_the_second_solver_crashes(any_size, install_cvc5):
    install_cvc5("def Solver(): pass")
    with pytest.raises(CallError, match="was not rechecked"):
        prove(TwoPhaseCommit(rms=2), properties=["consistency"], any_size=any_size, recheck=True)


def test_a_solver_that_times_out_is_not_credited(install_cvc5, monkeypatch):
    install_cvc5("import time; time.sleep(3600)")
    monkeypatch.setattr("checker.proofs.api.DEFAULT_QUERY_S", 0.01)
    result = prove(RingWithLemma(), method="induction", recheck=True)
    second = result.proof.recheck
    assert second.confirmed == 0 < second.queries
    assert [name.split()[0] for name in result.proof.solvers] == ["Z3"]
    assert all(len(obligation.solvers) <= 1 for obligation in result.proof.obligations)
    (warning,) = list_gaps(result)
    assert f"did not confirm {second.queries} of {second.queries} queries" in warning


def test_a_property_that_holds_by_a_search_was_not_rechecked():
    result = prove(Ring(), properties=["never_6"], method="induction", recheck=True)
    assert result.holds
    (warning,) = list_gaps(result)
    assert warning.startswith("`never_6`: not rechecked")


def test_a_complete_recheck_is_counted():
    result = prove(RingWithLemma(), method="induction", recheck=True)
    assert result.proof.recheck.confirmed == result.proof.recheck.queries == len(result.proof.obligations)
    assert list_gaps(result) == []
