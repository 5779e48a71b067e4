"""A busy leader writes once in a round, and hurries only for the followers that a commit needs."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest

from checker.lang import Map, Receive, Request, Timeout, frozen
from impl import host
from impl.calls import ask
from impl.disk import SQLiteDisk
from impl.node import Input
from impl.simulation.faults import Faults
from impl.simulation.schedules import play, schedule
from impl.store import operations as op
from impl.store import replicated
from impl.store.protocol import command_of
from impl.store.simulated import SimulatedStore
from impl.store.spare_followers import NEARLY, spare_followers
from impl.store.timing import MAX_BYTES, MOST_GATHERED, compacts_soon
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_reads import Read
from specs.consensus.raft_server import AppendReply, Node, Timer
from specs.consensus.raft_store import StoreServer
from specs.consensus.raft_transfer import Transfer
from tests.impl.hosts import NODES, Hosts, parts_of
from tests.impl.test_early_entries import BEAT, written_together
from tests.impl.test_replicated import ONE, THREE, TWO, WRITE, Client, due, leading, started


def leader_with(commit_index, *match_index):
    """A leader `ONE` without a snapshot, and how far the nodes from `TWO` on have come."""
    known = {Node(number): index for number, index in enumerate((0, *match_index), 1)}
    return SimpleNamespace(commit_index=commit_index, covered=0, match_index=Map(known), backers={*known})


def nodes(*numbers):
    return frozenset(map(Node, numbers))


# -- spare followers --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("voters", "have", "spare"),
    [
        ((1,), (), ()),
        ((1, 2), (0,), ()),
        ((1, 2, 3), (5, 5), (3,)),
        ((1, 2, 3), (4, 5), (2,)),
        ((1, 2, 3, 4), (5, 3, 4), (3,)),
        ((1, 2, 3, 4, 5), (1, 5, 2, 5), (2, 4)),
        ((2, 3, 4), (3, 5, 4), (2,)),  # a leader that is being removed does not count
    ],
)
def test_the_voters_beyond_a_majority_are_spare(voters, have, spare):
    members = Configuration(nodes(*voters), nodes())
    assert {*spare_followers(ONE, leader_with(5, *have), members)} == nodes(*spare)


def unhurried(parts, *events):
    return [[*parts.service.unhurried(step)] for step in written_together(parts, *events).steps]


def test_only_heartbeats_of_a_leader_wait():
    assert unhurried(leading(10), Request(WRITE)) == [[], [THREE]]
    assert unhurried(leading(10), Timeout(Transfer.TRANSFER)) == [[]]
    assert unhurried(leading(10), Receive(THREE, AppendReply(1, False, 0))) == [[]]


def test_nothing_waits_while_a_read_does():
    """Its question would take the place of the entries, or the entries that of the question."""
    assert unhurried(leading(10), Request(Read()), BEAT) == [[], []]


def test_nothing_waits_before_a_compaction():
    """A follower that lacks entries then would need the whole snapshot."""
    parts = leading(2)
    due(parts, Request(WRITE))
    due(parts, Receive(TWO, AppendReply(1, True, 2)))
    assert unhurried(parts, BEAT) == [[]]


def test_a_follower_that_may_get_a_probe_is_not_spare():
    leader = leader_with(5, 5, 5)
    leader.backers = {TWO}
    assert spare_followers(ONE, leader, Configuration(nodes(1, 2, 3), nodes())) == []


@pytest.mark.slow
@pytest.mark.parametrize("value", [b"", bytes(MAX_BYTES // 20)], ids=["short", "long"])
def test_no_follower_compacts_what_the_spare_one_was_not_sent(tmp_path, monkeypatch, value):
    """If the leader failed then, nothing would be committed until the spare follower had a whole snapshot."""
    monkeypatch.setattr(host, "PACE_S", 3600)

    async def live():
        hosts = Hosts(tmp_path, max_log=25)
        await hosts.start(*NODES, journal=False)
        lags = []
        monkeypatch.setattr(
            replicated, "compacts_soon", lambda *limits: False
        )  # the leader's own are out of phase
        await hosts.elect("n1")
        for _ in range(60):
            await ask(hosts.up["n1"], "", command_of(op.Put("k", value), 0, 0))
            covered = max(hosts.state(name).covered for name in ("n2", "n3"))
            await hosts.until(
                lambda covered=covered: all(len(hosts.state(name).log) >= covered for name in NODES)
            )
            lags.append(abs(len(hosts.state("n2").log) - len(hosts.state("n3").log)))
        assert covered >= 50
        assert value or max(lags) > 10
        await hosts.stop(*NODES)

    asyncio.run(live())


def test_no_message_waits_longer_than_a_heartbeat(tmp_path):
    """Otherwise a spare follower would lose its patience, if the operator has chosen short times."""

    async def interval(heartbeat):
        parts, disk, delays = parts_of("n1"), SQLiteDisk(tmp_path), {Timer.HEARTBEAT: heartbeat}
        made = host.Host(
            parts.node, parts.service, None, disk, delays, parts.names, print, None, (), Timer.HEARTBEAT
        )
        disk.close()
        return made._pacing._interval_s

    assert [asyncio.run(interval(times)) for times in ((0.01, 0.02), (1, 1))] == [0.01, host.PACE_S]


@pytest.mark.parametrize(
    ("length", "slowest", "size", "soon"),
    [
        (1999, 1999, 0, False),
        (2000, 2000 - NEARLY, 0, True),
        (10, 0, MAX_BYTES, True),
        (2000, 0, 0, False),  # it waits for a node that is far behind
        (5999, 0, 0, False),
        (6000, 0, 0, True),
        (2000, 0, 3 * MAX_BYTES, True),
    ],
)
def test_a_leader_knows_when_it_is_about_to_compact(length, slowest, size, soon):
    assert compacts_soon(ONE, leader_with(length, length, slowest), size, 2000, 4) is soon


def test_a_spare_follower_takes_the_place_of_one_that_stops(tmp_path):
    """No timer of the protocol fires here."""

    async def live():
        hosts = Hosts(tmp_path)
        await hosts.start(*NODES)
        await hosts.elect("n1")
        await hosts.until(
            lambda: hosts.state("n1").match_index[TWO] == hosts.state("n1").match_index[THREE] == 1
        )
        hosts.up["n1"]._pacing._interval_s = 3600  # only now: the first entry may have waited too
        for _ in range(3):
            await ask(hosts.up["n1"], "", WRITE)
        assert [len(hosts.state(name).log) for name in NODES] == [4, 4, 1]
        await hosts.stop("n2")
        asked = asyncio.create_task(ask(hosts.up["n1"], "", WRITE))
        await hosts.until(lambda: len(hosts.state("n1").log) == 5)
        hosts.up["n1"]._pacing._interval_s = 0  # the hour is over
        hosts.up["n1"]._pacing._look("n3")
        hosts.up["n1"]._pacing._interval_s = 3600
        await asked
        await ask(hosts.up["n1"], "", WRITE)
        assert len(hosts.state("n3").log) == 6
        await hosts.stop("n1", "n3")

    asyncio.run(live())


# -- one write in a round ---------------------------------------------------------------------------


def waits(parts, *events):
    return parts.service.waits_for_more(written_together(parts, *events))


def in_a_round():
    """A leader that waits for the commit of an entry."""
    parts = leading(10)
    due(parts, Request(WRITE))
    return parts


def test_requests_that_cannot_be_sent_yet_are_not_written_yet():
    assert waits(in_a_round(), *[Request(WRITE)] * (MOST_GATHERED - 1))
    assert not waits(in_a_round(), *[Request(WRITE)] * MOST_GATHERED)
    assert not waits(leading(10), Request(WRITE))
    assert not waits(in_a_round())


@pytest.mark.parametrize("event", [BEAT, Request(Read()), Receive(TWO, AppendReply(1, True, 2))], ids=str)
def test_any_other_step_ends_the_wait(event):
    assert not waits(in_a_round(), Request(WRITE), event)


def test_a_refusal_does_not_wait():
    parts = in_a_round()
    batch = written_together(parts, Request(WRITE))
    batch.refused.append(Input("", Request(WRITE), Client()))
    assert not parts.service.waits_for_more(batch)
    assert not waits(started(TWO), Request(WRITE))


@pytest.mark.slow
def test_a_leader_without_followers_writes_with_its_next_heartbeat(tmp_path):
    async def live():
        hosts = Hosts(tmp_path)
        await hosts.start(*NODES)
        await hosts.elect("n1")
        await hosts.put("n1", "a")
        await hosts.stop("n2", "n3")
        leader, before = hosts.up["n1"], len(hosts.state("n1").log)
        turns = []
        for count in (1, 2, 3):
            leader.ask(Input("", Request(WRITE), Client()))
            await hosts.until(lambda count=count: len(hosts.state("n1").log) == before + count)
            turns.append(leader.figures.turns)
        assert turns == [turns[0]] * 3
        hosts.fires("n1", Timer.HEARTBEAT)
        await hosts.until(lambda: leader.figures.turns > turns[0] and leader.figures.write_began is None)
        await hosts.stop("n1")
        await hosts.start("n1")
        assert len(hosts.state("n1").log) == before + 3
        await hosts.stop("n1")

    asyncio.run(live())


# -- followers --------------------------------------------------------------------------------------


@frozen
class Twin(StoreServer):
    """The same rules.  As a subclass it takes no short cut where a follower hears its leader again."""


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_a_follower_takes_the_steps_of_the_spec(seed):
    """Also while members come and go."""
    first, second = (
        play(store, schedule(store, seed, Faults(), 4)) for store in (SimulatedStore(), SimulatedStore(Twin))
    )
    assert (first.failed, first.notes.logs) == (None, second.notes.logs)
