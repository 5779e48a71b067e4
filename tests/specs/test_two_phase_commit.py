"""What the traces of two-phase commit show. The manifest has its state counts and the verdicts of its variants."""

from checker.api import check_model as check
from specs.transactions.two_phase_commit import TwoPhaseCommit, TwoPhaseCommitDecidesEarly


def test_the_shortest_commit_involves_every_resource_manager() -> None:
    """It takes three steps for each (prepare, receive its vote, learn the outcome), and one for the decision."""
    trace = check(TwoPhaseCommit(rms=3))["all_commit"].trace
    assert trace is not None
    assert len(trace.steps) - 1 == 3 * 3 + 1


def test_deciding_early_violates_commit_validity() -> None:
    """The trace has five steps: two of three prepare, their votes arrive, and the coordinator commits."""
    result = check(TwoPhaseCommitDecidesEarly(rms=3))
    assert [prop.name for prop in result.violated] == ["commit_validity"]
    trace = result["commit_validity"].trace
    assert trace is not None
    assert sorted(step.action for step in trace.steps if step.action) == [
        "rm_prepares",
        "rm_prepares",
        "tm_commits",
        "tm_receives_prepared",
        "tm_receives_prepared",
    ]
    assert any("Prepared(rm) in s.sent" in line for line in result.violated[0].why)


def test_deciding_early_leads_to_disagreement() -> None:
    """A resource manager that has not prepared may abort after the others have committed."""
    result = check(TwoPhaseCommitDecidesEarly(rms=3), properties=["consistency"])
    assert [prop.name for prop in result.violated] == ["consistency"]
