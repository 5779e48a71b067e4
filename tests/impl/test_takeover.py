"""A new node takes over the store in portions, gives way to clients, and has all of a snapshot or nothing of it."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from random import Random
from types import SimpleNamespace

import msgpack
import pytest

from checker.lang import Map, Receive, Send, Start, evolve
from checker.lang.errors import CallError
from impl import archive, frames
from impl.archive import Archive
from impl.cluster import local, membership
from impl.cluster.assembly import Place, assemble
from impl.cluster.membership import Standing
from impl.cluster.settings import Timing
from impl.codec import Malformed
from impl.disk import SQLiteDisk
from impl.host import Host
from impl.journal import SPARING_LEARNERS, VERSION, Silence
from impl.node import Input
from impl.store import operations as op
from impl.store import takeover
from impl.store.leadership import TAKES_OVER
from impl.store.members import Joined, members
from impl.store.packed_states import unpack_state
from impl.store.pieces import pieces
from impl.store.protocol import EMPTY, NOTHING_TO_DO, REQUESTS, WHOLE, apply, command_of
from impl.store.snapshot import CompactedLog
from impl.store.spare_followers import NEARLY, PORTION_ENTRIES, late_learners
from impl.throttle import Throttle
from specs.consensus.raft_reads import Read
from specs.consensus.raft_server import AppendEntries, AppendReply, Entry, Node, Role
from specs.consensus.raft_snapshots import InstallSnapshot
from tests.impl.hosts import NODES
from tests.impl.parts import CODEC, NAMES, PROTOCOL
from tests.impl.test_early_entries import written_together
from tests.impl.test_frames import LONG, Wire
from tests.impl.test_links import pair, secured, until  # noqa: F401 - a fixture

ONE, TWO, THREE, NEW = map(Node, range(1, 5))
LEARNS = members(NAMES, [NEW], 4, [Joined(NEW, "n4", "127.0.0.1:1", "127.0.0.1:2")])
NOTHING = Entry(1, NOTHING_TO_DO)


def node(label, journal=VERSION):
    parts = assemble("store", Place(label, NODES, dict.fromkeys(NODES, ""), Timing(), "", journal))
    parts.node.handle(parts.service.start(parts.node, {}))
    return parts


def snapshot(keys, length=10):
    """As another node sends it."""
    puts = (Entry(1, command_of(op.Put(str(key), bytes(length)), 0, 0)) for key in keys)
    made = EMPTY.after((Entry(1, LEARNS), *puts))
    state = WHOLE.from_data(REQUESTS.pack(made.state, type(made.state))).state
    return evolve(made, state=state)


def installs(made):
    return Receive(ONE, InstallSnapshot(1, CompactedLog(made)))


# -- the disk ---------------------------------------------------------------------------------------


def written(records, changes):
    return {key: value for key, value in {**records, **changes}.items() if value is not None}


def writes_of(records, made, *, ahead=True):
    """The disk of a new node after each write for a snapshot."""
    parts, stored = node("n4.4"), Archive(PROTOCOL, NEW, CODEC)
    parts.node.states.update(stored.states(records))
    batch = parts.node.handle([Input("", installs(made))])
    for portion in stored.ahead(batch) if ahead else ():
        yield (records := written(records, portion))
    yield written(records, stored.changes(batch))


def on_disk(records):
    return Archive(PROTOCOL, NEW, CODEC).states(records)[""].log.snapshot


@pytest.mark.parametrize("ahead", [True, False])
def test_after_a_crash_between_portions_nothing_of_the_snapshot_counts(ahead, monkeypatch):
    """The next snapshot has other keys, and none of the first remains."""
    monkeypatch.setattr(archive, "PORTION_BYTES", 3 * archive.RECORD)
    first, second = snapshot(range(10)), snapshot(range(5, 20))
    *crashes, whole = writes_of({}, first)
    assert len(crashes) == 5
    assert (on_disk(whole), on_disk(whole).configuration) == (first, LEARNS)
    assert [whole] == [*writes_of({}, first, ahead=False)]
    (expected,) = writes_of({}, second, ahead=False)
    for records in crashes:
        *again, after = writes_of(records, second, ahead=ahead)
        assert all(on_disk(disk) == EMPTY for disk in (records, *again))
        assert after == expected


def test_a_snapshot_that_replaces_another_is_one_write():
    *_, records = writes_of({}, snapshot(range(10)))
    (after,) = writes_of(records, snapshot(range(5, 20)))
    assert on_disk(after) == snapshot(range(5, 20))


def test_values_that_a_follower_has_are_not_written_again():
    assert len(pieces(snapshot(range(103)), snapshot(range(100)))) == 1 + 3


def test_a_node_answers_only_after_the_last_portion(tmp_path, monkeypatch):
    monkeypatch.setattr(archive, "PORTION_BYTES", 3 * archive.RECORD)
    made, happened = snapshot(range(10)), []

    class Disk(SQLiteDisk):
        def write(self, changes):
            happened.extend("w" * bool(changes))
            super().write(changes)

    async def live():
        parts = node("n4.4")
        slow = Throttle(0.5, lambda: happened.append("r"))
        host = Host(
            *(parts.node, parts.service, Archive(PROTOCOL, NEW, CODEC), Disk(tmp_path), {}, parts.names),
            *(lambda to, instance, message: happened.append(message), Silence(tmp_path)),
            throttle=lambda: parts.throttle_of("n4.4") and slow,
        )
        runs = asyncio.create_task(host.run())
        await until(lambda: happened and host.figures.write_began is None)
        happened.clear()
        host.ask(Input("", installs(made)))
        await until(lambda: len(parts.service.applied))
        assert parts.throttle_of("n4.4") is None
        runs.cancel()
        await asyncio.gather(runs, return_exceptions=True)

    asyncio.run(live())
    assert happened == [*"wr" * 5, "w", AppendReply(1, True, len(made))]
    disk = SQLiteDisk(tmp_path)
    assert on_disk(disk.load()) == made
    disk.close()


# -- the message ------------------------------------------------------------------------------------


def test_a_large_state_is_unpacked_slowly_and_whole(monkeypatch):
    monkeypatch.setattr("impl.throttle.PORTION_S", 0)
    for keys, groups in ((250, 0), (1250, 13)):
        state, rests = snapshot(range(keys), 1000).state, []
        slow = Throttle(1.0, lambda rests=rests: rests.append(1))
        assert unpack_state(apply, slow, REQUESTS.pack(state, type(state))).state == state
        assert len(rests) == groups


@pytest.mark.parametrize(
    "plain", [[], {"entries": 1}, {"entries": [1]}, {"entries": [["k", 1]]}, {"more": []}], ids=str
)
def test_a_state_of_another_form_is_malformed(plain):
    log = {"length": 0, "last": None, "state": msgpack.packb(plain)}
    assert CODEC.value({"term": 1, "snapshot": {**log, "state": b"\x80"}}, InstallSnapshot)
    with pytest.raises(Malformed):
        CODEC.value({"term": 1, "snapshot": log}, InstallSnapshot)


@pytest.mark.parametrize("is_new", [True, False])
def test_a_new_node_gets_its_snapshot_slowly_and_has_longer_to_store_it(is_new, monkeypatch):
    monkeypatch.setattr(frames, "PORTION_S", 0)
    monkeypatch.setattr(frames, "READS", len(LONG) / 1000)
    seen = []

    async def pour():
        slow = Throttle(1.0, lambda: seen.append(line.progress))
        line = frames.FrameWriter(Wire(), lambda: slow if is_new else None)
        line.takes_pieces = True
        line.write("long", LONG)
        await line._pouring
        return line._rests_until - time.monotonic()

    assert (asyncio.run(pour()) > 1001) is is_new
    assert seen == [(min(len(LONG), frames.PART * (piece + 1)), len(LONG)) for piece in range(17 * is_new)]


@pytest.mark.slow
def test_a_long_message_goes_again_if_its_answer_may_be_lost(secured, monkeypatch):  # noqa: F811 - the fixture
    monkeypatch.setattr(frames, "REST_S", 3600)
    long = AppendEntries(1, 0, 0, (Entry(1, LONG),), 0)

    async def talk():
        async with pair(secured) as (one, two, _):
            one.links.send("n2", "", long)
            await until(lambda: two.heard)
            one.links.send("n2", "", long)
            assert one.links.traffic.sent == 1
            two.links._lines["n1"].end()
            await until(lambda: one.links.send("n2", "", long) or len(two.heard) == 2)

    asyncio.run(talk())


def test_a_connection_that_ends_at_once_repeats_no_message(secured, monkeypatch):  # noqa: F811 - the fixture
    """A new node calls all first nodes, and hangs up where another node has taken the place of one."""
    monkeypatch.setattr(frames, "REST_S", 3600)
    monkeypatch.setattr("impl.links.LASTS_S", 3600)
    long = AppendEntries(1, 0, 0, (Entry(1, LONG),), 0)

    async def talk():
        async with pair(secured) as (one, two, _):
            one.links.send("n2", "", long)
            await until(lambda: two.heard)
            first = one.links._heard["n2"]
            call = asyncio.create_task(two.links._connect("n1"))
            await until(lambda: one.links._heard["n2"] is not first)
            call.cancel()
            await until(lambda: one.links._heard.get("n2") in {None, first})
            assert one.links._lines["n2"].repeats(("", long))

    asyncio.run(talk())


# -- who waits --------------------------------------------------------------------------------------


def leader(length, has, *, covered=0, journal=VERSION, uncommitted=0):
    """A leader with a learner.  `has` says how far some nodes have come; the others have all."""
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
    ("has", "slow"),
    [
        ({NEW: 0}, True),
        ({NEW: 0, THREE: 0}, True),  # has no connection
        ({NEW: 0, TWO: 1}, False),
        ({NEW: 0, TWO: 5}, True),  # needs no snapshot
    ],
)
def test_packing_is_slow_unless_a_voter_needs_the_snapshot(has, slow):
    parts = leader(10, has, covered=5)
    assert parts.throttle_of("n4.4").applies() is slow
    assert parts.throttle_of("n2") is parts.throttle_of("n3") is None


def test_a_second_snapshot_is_not_throttled():
    """Also if the node has not confirmed the first: otherwise no snapshot might ever be packed in time."""
    assert leader(10, {NEW: 1}, covered=5).throttle_of("n4.4") is None
    parts = leader(10, {NEW: 0}, covered=5)
    throttle = parts.throttle_of("n4.4")
    assert throttle.applies()
    parts.node.states[""] = parts.node.protocol.compacted(parts.node.states[""])
    assert (parts.throttle_of("n4.4"), throttle.applies()) == (None, False)


def test_a_snapshot_that_is_under_way_hurries_once_no_node_needs_it():
    parts = leader(10, {NEW: 0}, covered=5)
    throttle = parts.throttle_of("n4.4")
    parts.node.states[""] = parts.node.protocol.matched(parts.node.states[""], NEW, 5)
    assert not throttle.applies()


def test_a_voter_that_has_joined_is_not_throttled():
    parts = leader(10, {NEW: 0})
    parts.roster.follow(members(LEARNS.all, (), 4, LEARNS.joined), is_settled=True)
    assert parts.throttle_of("n4.4") is None


@pytest.mark.parametrize("label", ["n1", "n4.4"])
def test_without_other_work_nothing_rests(label, monkeypatch):
    """The leader has no clients, and the machine of the new node has no other programs."""
    monkeypatch.setattr("impl.throttle.SAMPLE_S", 0)
    monkeypatch.setattr("impl.throttle.STALE_S", 3600)
    monkeypatch.setattr(takeover, "time_of_others", float)
    throttle = (leader(10, {NEW: 0}, covered=5) if label == "n1" else node(label)).throttle_of("n4.4")
    assert throttle.share == (takeover.SENDING if label == "n1" else takeover.STORING)
    assert [throttle.applies(), throttle.applies()] == [True, False]


# -- the entries after the snapshot -----------------------------------------------------------------


@pytest.mark.parametrize(
    ("peer", "journal", "uncommitted", "entries"),
    [
        (NEW, VERSION, 0, PORTION_ENTRIES),
        (NEW, VERSION, 7, PORTION_ENTRIES + 14),
        (TWO, VERSION, 0, 999),
        (NEW, SPARING_LEARNERS - 1, 0, 999),
    ],
)
def test_a_learner_gets_a_long_log_in_portions(peer, journal, uncommitted, entries):
    parts = leader(1000, {peer: 1}, journal=journal, uncommitted=uncommitted)
    assert len(parts.node.protocol.append_to(parts.node.states[""], peer).message.entries) == entries


@pytest.mark.parametrize(("lacks", "late"), [(NEARLY, []), (NEARLY + 1, [NEW])])
def test_portions_wait_until_the_learner_is_about_to_get_its_vote(lacks, late):
    assert late_learners(leader(2000, {NEW: 2000 - lacks}).node.states[""], LEARNS, 2000) == late


@pytest.mark.parametrize(("most", "round_trip"), [(1, 1), (50, 1), (3000, 1), (100, 8), (40, 16)])
def test_a_learner_catches_up_with_clients(most, round_trip):
    """No message that can wait ever leaves here.  Each round has up to `most` new entries, and answers come some rounds later."""
    chance, parts = Random(most), leader(3 * NEARLY, {NEW: 1})
    protocol, server = parts.node.protocol, parts.node.states[""]
    answers = deque([0] * (round_trip - 1))
    while server.commit_index - server.match_index[NEW] > NEARLY:
        sent = len(server.log)
        server = evolve(server, log=server.log + (NOTHING,) * chance.randint(1, most))
        waits = NEW in late_learners(server, LEARNS, sent)
        answers.append(
            0 if waits else server.match_index[NEW] + len(protocol.append_to(server, NEW).message.entries)
        )
        server = evolve(protocol.matched(server, NEW, answers.popleft()), commit_index=len(server.log))
        assert len(server.log) < 100_000


@pytest.mark.parametrize(
    ("journal", "asked"), [(VERSION, {TWO, THREE}), (SPARING_LEARNERS - 1, {TWO, THREE, NEW})]
)
def test_a_learner_confirms_no_reads(journal, asked):
    """A question would also take the place of a portion that waits."""
    parts = leader(10, {}, journal=journal)
    _, effects = parts.node.protocol.request(ONE, parts.node.states[""], Read())
    assert {effect.to for effect in effects if isinstance(effect, Send)} == asked


def test_a_snapshot_in_a_message_keeps_no_entries_in_memory():
    parts = leader(10, {NEW: 0}, covered=5)
    assert parts.node.protocol.append_to(parts.node.states[""], NEW).message.snapshot.entries.items == []


@pytest.mark.parametrize(
    ("label", "lacks", "kept"), [("n4.4", NEARLY + 1, 0), ("n4.4", NEARLY, 3), ("n2", NEARLY + 1, 3)]
)
def test_a_learner_that_is_far_behind_writes_only_the_result_of_entries(label, lacks, kept):
    parts, put = node(label), Entry(1, command_of(op.Put("k", b"v"), 0, 0))
    batch = written_together(
        parts, Receive(ONE, AppendEntries(1, 0, 0, (Entry(1, LEARNS), put, put), 3 + lacks))
    )
    parts.service.after_write(batch)
    assert len(parts.node.states[""].log.entries) == kept
    assert (len(parts.service.applied), parts.service.applied.state.entries["k"]) == (3, op.Entry(b"v", 2))


# -- what the operator sees -------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("member", "told"),
    [
        ({}, "99 MB to copy"),
        ({"snapshot": {"sent": 41_000_000, "bytes": 100_000_000}}, "41 of 100 MB copied"),
        ({"snapshot": {"sent": 100_000_000, "bytes": 100_000_000}}, "stores 100 MB"),
        ({"has": 1}, "12,000 entries to go"),
    ],
)
def test_each_stage_has_its_words(member, told):
    standing = Standing({"n4.4": {"has": 0, "lacks": 12_000, **member}}, [], 99_000_000)
    assert standing.progress("n4.4") == told


def test_a_new_node_says_that_it_takes_over_and_when_it_votes():
    """Its snapshot may be older than the entry that names it."""
    lines = []
    place = Place(
        "n4.4", NODES, dict.fromkeys(NODES, ""), Timing(), "", log=lambda event, **_: lines.append(event)
    )
    parts = assemble("store", place)
    host = SimpleNamespace(figures=SimpleNamespace(turns=1), node=parts.node)
    parts.service.start(parts.node, {})

    def after(event):
        parts.service.after_write(written_together(parts, event))
        return parts.roster.learns(NEW), parts.service.vitals(host).trouble

    votes = members(LEARNS.all, (), 4, LEARNS.joined)
    assert after(Start()) == after(Receive(ONE, AppendEntries(1, 9, 1, (), 9))) == (True, TAKES_OVER)
    assert after(installs(EMPTY.after((NOTHING,)))) == (True, "")
    assert after(Receive(ONE, AppendEntries(1, 1, 1, (Entry(1, LEARNS),), 2))) == (True, "")
    assert after(Receive(ONE, AppendEntries(1, 2, 1, (Entry(1, votes),), 2))) == (False, "")
    assert lines == ["has no vote yet", "follows", "votes"]


def test_the_command_says_that_a_new_node_has_ended(tmp_path, monkeypatch):
    pids = iter([1, None])
    monkeypatch.setattr(local, "running", lambda folder, name: next(pids))
    standing = Standing({"n4.4": {"has": 0, "lacks": 9}}, [], 0)
    with pytest.raises(CallError, match="`n4` has ended before it had all data"):
        membership._catch_up(SimpleNamespace(folder=tmp_path, standing=lambda: standing), "n4", "n4.4", print)
