"""A new node catches up: it stores a snapshot atomically, then gets the rest of the log in batches."""

import asyncio
from collections import deque
from random import Random
from types import SimpleNamespace

import msgpack
import pytest

from checker.lang import Map, Receive, Send, Start, evolve
from checker.lang.errors import CallError
from impl.cluster import local, membership
from impl.cluster.membership import MembershipView
from impl.cluster.settings import Timing
from impl.codec import Malformed
from impl.host import Host
from impl.network import frames
from impl.node import Input
from impl.services.assembly import NodeConfig
from impl.services.registry import assemble
from impl.services.store.leadership import CATCHING_UP
from impl.services.store.members import Joined, members
from impl.services.store.protocol import (
    BATCH_ENTRIES,
    EMPTY,
    FULL_STATE,
    NO_OP,
    REQUESTS,
    apply,
    encode_command,
)
from impl.services.store.snapshot import CompactedLog
from impl.services.store.snapshot_records import split_snapshot
from impl.services.store.state_encoding import unpack_state
from impl.services.store.timing import MAX_LAG
from impl.storage.archive import Archive
from impl.storage.disk import SQLiteDisk
from impl.storage.journal import SPARING_LEARNERS, VERSION, NullJournal
from specs.consensus.raft.reads import Read
from specs.consensus.raft.server import AppendEntries, AppendReply, Entry, Node, Role
from specs.consensus.raft.snapshots import InstallSnapshot
from specs.store import operations as op
from tests.impl.hosts import NODES
from tests.impl.store_nodes import CODEC, NAMES, PROTOCOL
from tests.impl.test_early_entries import collect_batch
from tests.impl.test_frames import LONG, Wire
from tests.impl.test_links import pair, secured, wait_until  # noqa: F401 - a fixture

ONE, TWO, THREE, NEW = map(Node, range(1, 5))
LEARNS = members(NAMES, [NEW], 4, [Joined(NEW, "n4", "127.0.0.1:1", "127.0.0.1:2")])
NOTHING = Entry(1, NO_OP)


def node(label, journal=VERSION):
    parts = assemble("store", NodeConfig(label, NODES, dict.fromkeys(NODES, ""), Timing(), "", journal))
    parts.node.handle(parts.service.start(parts.node, {}))
    return parts


def snapshot(keys, length=10):
    """Build a snapshot as it would arrive from another node."""
    puts = (Entry(1, encode_command(op.Put(str(key), bytes(length)), 0, 0)) for key in keys)
    image = EMPTY.after((Entry(1, LEARNS), *puts))
    state = FULL_STATE.from_data(REQUESTS.pack(image.state, type(image.state))).state
    return evolve(image, state=state)


def installs(image):
    return Receive(ONE, InstallSnapshot(1, CompactedLog(image)))


# -- the disk ---------------------------------------------------------------------------------------


def apply_changes(records, changes):
    return {key: value for key, value in {**records, **changes}.items() if value is not None}


def install_snapshot(records, image):
    """The records of a new node after it has installed a snapshot."""
    parts, stored = node("n4.4"), Archive(PROTOCOL, NEW, CODEC)
    parts.node.states.update(stored.states(records))
    return apply_changes(records, stored.changes(parts.node.handle([Input("", installs(image))])))


def stored_snapshot(records):
    return Archive(PROTOCOL, NEW, CODEC).states(records)[""].log.snapshot


def test_an_unfinished_snapshot_of_an_earlier_version_is_discarded():
    """Commit 56017d89 wrote a first snapshot in several transactions, and marked it as unfinished until the last."""
    first, second = snapshot(range(10)), snapshot(range(5, 20))
    complete = install_snapshot({}, first)
    assert (stored_snapshot(complete), stored_snapshot(complete).configuration) == (first, LEARNS)
    prefix = "state//snapshot/"
    keys = [key for key in complete if key.startswith(prefix)]
    assert len(keys) == 12
    for count in range(len(keys) + 1):
        crashed = {f"{prefix}unfinished": b"", **{key: complete[key] for key in keys[:count]}}
        assert stored_snapshot(crashed) == EMPTY
        assert install_snapshot(crashed, second) == install_snapshot({}, second)


def test_a_snapshot_replaces_another():
    records = install_snapshot(install_snapshot({}, snapshot(range(10))), snapshot(range(5, 20)))
    assert stored_snapshot(records) == snapshot(range(5, 20))


def test_values_that_a_follower_has_are_not_written_again():
    assert len(split_snapshot(snapshot(range(103)), snapshot(range(100)))) == 1 + 3


def test_a_node_answers_only_after_it_has_written_the_snapshot(tmp_path):
    image, happened = snapshot(range(10)), []

    class Disk(SQLiteDisk):
        def write(self, changes):
            happened.extend("w" * bool(changes))
            super().write(changes)

    async def live():
        parts = node("n4.4")
        host = Host(
            *(parts.node, parts.service, Archive(PROTOCOL, NEW, CODEC), Disk(tmp_path), {}, parts.names),
            *(lambda to, instance, message: happened.append(message), NullJournal(tmp_path)),
        )
        runs = asyncio.create_task(host.run())
        await wait_until(lambda: host.metrics.turns and host.metrics.write_began is None)
        happened.clear()
        host.submit(Input("", installs(image)))
        await wait_until(lambda: len(parts.service.applied))
        runs.cancel()
        await asyncio.gather(runs, return_exceptions=True)

    asyncio.run(live())
    assert happened == ["w", AppendReply(1, True, len(image))]
    disk = SQLiteDisk(tmp_path)
    assert stored_snapshot(disk.load()) == image
    disk.close()


# -- the message ------------------------------------------------------------------------------------


def test_a_large_state_is_unpacked_whole():
    state = snapshot(range(1250), 1000).state
    assert unpack_state(apply, REQUESTS.pack(state, type(state))).state == state


@pytest.mark.parametrize(
    "plain", [[], {"entries": 1}, {"entries": [1]}, {"entries": [["k", 1]]}, {"more": []}], ids=str
)
def test_a_state_of_another_form_is_malformed(plain):
    log = {"length": 0, "last": None, "state": msgpack.packb(plain)}
    assert CODEC.value({"term": 1, "snapshot": {**log, "state": b"\x80"}}, InstallSnapshot)
    with pytest.raises(Malformed):
        CODEC.value({"term": 1, "snapshot": log}, InstallSnapshot)


def test_other_tasks_run_between_the_pieces_of_a_long_message():
    async def pour():
        line, seen = frames.FrameWriter(Wire()), set()
        line.write("long", LONG)
        while line._stream_task:
            await asyncio.sleep(0)
            seen.add(line.progress)
        return seen

    assert asyncio.run(pour()) == {
        (min(len(LONG), frames.CHUNK_BYTES * (piece + 1)), len(LONG)) for piece in range(17)
    }


def test_a_long_message_is_resent_if_its_reply_may_be_lost(secured, monkeypatch):  # noqa: F811 - the fixture
    monkeypatch.setattr(frames, "MIN_COOLDOWN_S", 3600)
    long = AppendEntries(1, 0, 0, (Entry(1, LONG),), 0)

    async def talk():
        async with pair(secured) as (first, second, _):
            first.links.send("n2", "", long)
            await wait_until(lambda: second.heard)
            first.links.send("n2", "", long)
            assert first.links.traffic.sent == 1
            second.links._frame_writers["n1"]._writer.transport.abort()
            await wait_until(lambda: first.links.send("n2", "", long) or len(second.heard) == 2)

    asyncio.run(talk())


def test_a_short_lived_connection_causes_no_resend(secured, monkeypatch):  # noqa: F811 - the fixture
    """A new node dials all initial nodes, and hangs up if one of them has been replaced."""
    monkeypatch.setattr(frames, "MIN_COOLDOWN_S", 3600)
    monkeypatch.setattr("impl.network.links.STABLE_AFTER_S", 3600)
    long = AppendEntries(1, 0, 0, (Entry(1, LONG),), 0)

    async def talk():
        async with pair(secured) as (left, second, _):
            left.links.send("n2", "", long)
            await wait_until(lambda: second.heard)
            first = left.links._incoming["n2"]
            call = asyncio.create_task(second.links._connect("n1"))
            await wait_until(lambda: left.links._incoming["n2"] is not first)
            call.cancel()
            await wait_until(lambda: left.links._incoming.get("n2") in {None, first})
            assert left.links._frame_writers["n2"].is_duplicate(("", long))

    asyncio.run(talk())


# -- the entries after the snapshot -----------------------------------------------------------------


def leader(length, has, *, covered=0, journal=VERSION, uncommitted=0):
    """Return a leader with a learner. `has` gives the match index of some nodes; the others are up to date."""
    parts = node("n1", journal)
    log = CompactedLog(EMPTY, [Entry(1, LEARNS), *[NOTHING] * (length + uncommitted - 1)]).compacted(covered)
    match = {**dict.fromkeys(LEARNS.all, length), **has}
    parts.node.states[""] = evolve(
        parts.node.states[""],
        current_term=1,
        role=Role.LEADER,
        log=log,
        covered=covered,
        commit_index=length,
        match_index=Map(match),
        next_index=Map({peer: index + 1 for peer, index in match.items()}),
        backers=LEARNS.all,
    )
    parts.roster.follow(LEARNS, is_settled=True)
    parts.service.connected = lambda: ["n2", "n4.4"]
    return parts


@pytest.mark.parametrize(
    ("peer", "journal", "uncommitted", "entries"),
    [
        (NEW, VERSION, 0, BATCH_ENTRIES),
        (NEW, VERSION, 7, BATCH_ENTRIES + 14),
        (TWO, VERSION, 0, 999),
        (NEW, SPARING_LEARNERS - 1, 0, 999),
    ],
)
def test_a_learner_gets_a_long_log_in_chunks(peer, journal, uncommitted, entries):
    parts = leader(1000, {peer: 1}, journal=journal, uncommitted=uncommitted)
    assert len(parts.node.protocol.append_to(parts.node.states[""], peer).message.entries) == entries


@pytest.mark.parametrize(("limit", "round_trip"), [(1, 1), (50, 1), (3000, 1), (100, 8), (40, 16)])
def test_a_learner_catches_up_while_clients_write(limit, round_trip):
    """Each round has up to `limit` new entries, and answers come some rounds later."""
    rng, parts = Random(limit), leader(3 * MAX_LAG, {NEW: 1})
    protocol, server = parts.node.protocol, parts.node.states[""]
    answers = deque([0] * (round_trip - 1))
    while server.commit_index - server.match_index[NEW] > MAX_LAG:
        server = evolve(server, log=server.log + (NOTHING,) * rng.randint(1, limit))
        answers.append(server.match_index[NEW] + len(protocol.append_to(server, NEW).message.entries))
        server = evolve(protocol.matched(server, NEW, answers.popleft()), commit_index=len(server.log))
        assert len(server.log) < 100_000


@pytest.mark.parametrize(
    ("journal", "asked"), [(VERSION, {TWO, THREE}), (SPARING_LEARNERS - 1, {TWO, THREE, NEW})]
)
def test_a_learner_confirms_no_reads(journal, asked):
    parts = leader(10, {}, journal=journal)
    _, effects = parts.node.protocol.request(ONE, parts.node.states[""], Read())
    assert {effect.to for effect in effects if isinstance(effect, Send)} == asked


def test_a_snapshot_in_a_message_keeps_no_entries_in_memory():
    parts = leader(10, {NEW: 0}, covered=5)
    assert parts.node.protocol.append_to(parts.node.states[""], NEW).message.snapshot.entries._items == []


@pytest.mark.parametrize(
    ("label", "lacks", "kept"), [("n4.4", MAX_LAG + 1, 0), ("n4.4", MAX_LAG, 3), ("n2", MAX_LAG + 1, 3)]
)
def test_a_learner_that_is_far_behind_writes_only_the_result_of_entries(label, lacks, kept):
    parts, put = node(label), Entry(1, encode_command(op.Put("k", b"v"), 0, 0))
    batch = collect_batch(
        parts, Receive(ONE, AppendEntries(1, 0, 0, (Entry(1, LEARNS), put, put), 3 + lacks))
    )
    parts.service.after_write(batch)
    assert len(parts.node.states[""].log.entries) == kept
    assert (len(parts.service.applied), parts.service.applied.state.entries["k"]) == (3, op.Entry(b"v", 2))


# -- what the operator sees -------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("member", "expected"),
    [
        ({}, "99 MB to copy"),
        ({"snapshot": {"sent": 41_000_000, "bytes": 100_000_000}}, "41 of 100 MB copied"),
        ({"snapshot": {"sent": 100_000_000, "bytes": 100_000_000}}, "stores 100 MB"),
        ({"has": 1}, "12,000 entries to go"),
    ],
)
def test_each_stage_of_catch_up_has_a_progress_message(member, expected):
    standing = MembershipView({"n4.4": {"has": 0, "lacks": 12_000, **member}}, [], 99_000_000)
    assert standing.progress("n4.4") == expected


def test_a_new_node_reports_that_it_is_catching_up_and_when_it_votes():
    """Its snapshot may be older than the entry that adds it to the cluster."""
    lines = []
    config = NodeConfig(
        "n4.4", NODES, dict.fromkeys(NODES, ""), Timing(), "", log=lambda event, **_: lines.append(event)
    )
    parts = assemble("store", config)
    host = SimpleNamespace(metrics=SimpleNamespace(turns=1), node=parts.node)
    parts.service.start(parts.node, {})

    def after(event):
        parts.service.after_write(collect_batch(parts, event))
        return parts.roster.learns(NEW), parts.service.vitals(host).trouble

    votes = members(LEARNS.all, (), 4, LEARNS.joined)
    assert after(Start()) == after(Receive(ONE, AppendEntries(1, 9, 1, (), 9))) == (True, CATCHING_UP)
    assert after(installs(EMPTY.after((NOTHING,)))) == (True, "")
    assert after(Receive(ONE, AppendEntries(1, 1, 1, (Entry(1, LEARNS),), 2))) == (True, "")
    assert after(Receive(ONE, AppendEntries(1, 2, 1, (Entry(1, votes),), 2))) == (False, "")
    assert lines == ["has no vote yet", "follows", "votes"]


def test_the_command_reports_a_new_node_that_exits_before_it_catches_up(tmp_path, monkeypatch):
    pids = iter([1, None])
    monkeypatch.setattr(local, "running", lambda folder, name: next(pids))
    standing = MembershipView({"n4.4": {"has": 0, "lacks": 9}}, [], 0)
    with pytest.raises(CallError, match="`n4` exited before it had caught up"):
        membership._catch_up(
            SimpleNamespace(folder=tmp_path, fetch_membership=lambda: standing), "n4", "n4.4", print
        )
