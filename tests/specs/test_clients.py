"""The clients that the models of the node protocols share."""

from __future__ import annotations

import asyncio

from checker.api import check
from specs.client.updates import merge_vector
from specs.fault_tolerance.quorum_replicas import QuorumReplicas


def test_running_out_of_request_ids_is_no_deadlock() -> None:
    """`quorate check` tries more requests by itself, but not always with more ids."""
    result = check(QuorumReplicas(max_id=1, requests=2), engine="python", properties=["deadlock_freedom"])
    assert result.exit_code == 0


def test_a_request_beyond_the_bound_is_explained_too() -> None:
    """Invariants are also checked on a successor that leaves the bounds, here with a third request."""
    model = QuorumReplicas(max_id=3, requests=2, values=1, crashes=0, lossy=False)
    result = check(model, engine="python", properties=["linearizable"], max_depth=4)
    assert result.exit_code == 3  # the depth limit, not a violation


def test_a_merge_keeps_the_higher_count() -> None:
    """In `vector-client` each site increments once, so no merge there sees a lower entry."""

    class OneKey:
        async def read(self, key):
            return {"east": 2, "west": 1}, 1

        async def write(self, key, value, revision):
            return True

    merged = asyncio.run(merge_vector(OneKey(), "counter", {"east": 1, "west": 3, "north": 1}))
    assert merged == {"east": 2, "west": 3, "north": 1}
