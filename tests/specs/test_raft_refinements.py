"""Layers of Raft as implementations of Raft: a mapping is refused where it says too much."""

from __future__ import annotations

from typing import Annotated

from checker import check
from checker.lang import Between, frozen
from specs.consensus.raft.refinements import RaftSnapshotsAsRaft


@frozen
class WithTwoEntries(RaftSnapshotsAsRaft):
    """The mapping beyond the bound that the library gives it."""

    max_log: Annotated[int, Between(2, 2)] = 2


def test_a_snapshot_is_no_message_of_raft_where_the_log_goes_on() -> None:
    """With two entries a snapshot may bring one, where a leader of Raft sends both."""
    found = check(WithTwoEntries(), engine="native", properties=["as_raft"])["as_raft"]
    assert found.holds is False
    assert found.trace is not None
    assert len(found.trace.steps) == 11
