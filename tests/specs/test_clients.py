"""The clients that the models of the node protocols share."""

from __future__ import annotations

import pytest

from checker.api import check
from specs.fault_tolerance.quorum_replicas import QuorumReplicas


@pytest.mark.slow
def test_running_out_of_request_ids_is_no_deadlock() -> None:
    """`quorate check` tries more requests by itself, but not always with more ids."""
    result = check(QuorumReplicas(max_id=1, requests=2), engine="python", properties=["deadlock_freedom"])
    assert result.exit_code == 0
