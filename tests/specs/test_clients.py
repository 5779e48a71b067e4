"""The clients that the models of the node protocols share, and the models of the client library."""

import asyncio
from contextlib import suppress

import pytest

from checker.lang import frozen, process, step
from specs.client.update_models import (
    KEY,
    CasClient,
    Client,
    Request,
    RetryClient,
    RetryState,
    Site,
    Sites,
    State,
    VectorClient,
    add_one,
)
from specs.client.updates import Vector, merge_vector, update_once
from specs.client.vote_model import VoteClientWaitsForAll
from specs.fault_tolerance.quorum_replicas import QuorumReplicas
from tests.one_search import check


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


@frozen
class KeepsOldValue(CasClient):
    async def add(self, s: State) -> int:
        old, _ = await s.store.read(KEY)
        while not await s.store.swap(KEY, old, (old or 0) + 1):
            await s.store.read(KEY)
        return (old or 0) + 1


@frozen
class WaitsForReceipt(RetryClient):
    async def submit(self, s: RetryState, request: Request) -> int:
        while True:
            with suppress(TimeoutError):
                return await update_once(s.store, KEY, add_one, request, 1)
            while request not in s.store.values:
                await step()


@frozen
class MergesForever(VectorClient):
    timeouts: int = 0

    async def merge(self, s: Sites, target: Site, vector: Vector) -> None:
        while True:
            await s.stores[target].read(KEY)
            await step()


@frozen
class NeverIncrements(VectorClient):
    timeouts: int = 0

    async def counter(self, s: Sites, me: Site) -> None:
        await step()


@pytest.mark.parametrize(
    ("cls", "name"),
    [
        (KeepsOldValue, "calls_return_or_time_out"),
        (WaitsForReceipt, "requests_are_answered"),
        (MergesForever, "retries_end"),
        (NeverIncrements, "increments_return_or_time_out"),
        (VoteClientWaitsForAll, "the_vote_ends"),
    ],
)
def test_a_stuck_client_violates_liveness(cls: type, name: str) -> None:
    assert [prop.name for prop in check(cls(), engine="python", properties=[name]).violated] == [name]


def test_liveness_needs_no_fairness_from_a_subclass() -> None:
    @frozen
    class Redeclared(CasClient):
        @process
        async def client(self, s: State, me: Client) -> None:
            with suppress(TimeoutError):
                result = await self.add(s)
                s.results[me] = result

    assert check(Redeclared(), engine="python").exit_code == 0
