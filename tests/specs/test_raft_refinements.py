"""Raft's layers as refinements of Raft: a mapping that claims too much is refuted."""

from typing import Annotated

from checker.lang import Between, frozen
from specs.consensus.raft.refinements import RaftSnapshotsAsRaft
from tests.one_search import check


@frozen
class WithTwoEntries(RaftSnapshotsAsRaft):
    """The mapping beyond the bound that the library gives it."""

    max_log: Annotated[int, Between(2, 2)] = 2


def test_a_snapshot_of_a_log_prefix_matches_no_message_of_raft() -> None:
    """With two entries in the log, a snapshot may carry one, whereas a plain Raft leader sends both."""
    result = check(WithTwoEntries(), engine="native", properties=["as_raft"])["as_raft"]
    assert result.holds is False
    assert result.trace is not None
    assert len(result.trace.steps) == 11
