"""A leader that is told to stop hands over, also while it has much to do."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from impl import host
from impl.services.store import server
from specs.consensus.raft.server import AppendReply, Role
from tests.impl.hosts import NODES, Hosts


def test_a_leader_without_room_for_a_request_hands_over(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It waits until there is room, and the stop goes on in good order."""
    monkeypatch.setattr(host, "MAX_WAITING", 1)
    monkeypatch.setattr(server, "TRANSFER_TIMEOUT_S", 60)

    async def hand_over() -> list[str]:
        cluster = Hosts(tmp_path)
        await cluster.start(*NODES, journal=False)
        await cluster.elect("n1")
        cluster.up["n1"].deliver("n2", "", AppendReply(0, False, 0), 0)
        await server.transfer_leadership(cluster.up["n1"])
        await cluster.until(lambda: any(cluster.state(name).role is Role.LEADER for name in NODES))
        leaders = [name for name in NODES if cluster.state(name).role is Role.LEADER]
        await cluster.stop(*NODES)
        return leaders

    assert asyncio.run(hand_over()) in (["n2"], ["n3"])


def test_a_leader_that_only_hands_over_still_serves_those_who_watch(tmp_path: Path) -> None:
    """Before it is removed it hands over, and it stays if it is not removed after all."""

    async def ended() -> list[bool]:
        cluster = Hosts(tmp_path)
        await cluster.start(*NODES, journal=False)
        await cluster.elect("n1")
        watchers, found = cluster.up["n1"].service.watchers, []  # type: ignore[attr-defined]  # it is that of the store
        for end in (server.transfer_leadership, server.prepare_shutdown):
            await end(cluster.up["n1"])
            found.append(watchers.ended)
        await cluster.stop(*NODES)
        return found

    assert asyncio.run(ended()) == [False, True]
