"""A leader may send new entries before they are on its disk, if it does not count itself among those that have them."""

from __future__ import annotations

import asyncio
from pathlib import Path
from threading import Event
from typing import Any

from checker.api import check_model as check
from checker.cli.journals import explain
from checker.lang import Receive, Request, Timeout
from impl.calls import submit_and_wait
from impl.node import Batch, Input
from impl.services.store.early_entries import early_steps
from impl.services.store.protocol import with_store_log
from impl.simulation.cluster import Parts
from impl.storage.journal import FILE, Journal
from specs.consensus.raft.pre_vote import PreVoteReply
from specs.consensus.raft.server import AppendEntries, AppendReply, Timer, VoteReply
from specs.consensus.raft.snapshots import Compaction
from specs.consensus.raft.store import StoreServer
from tests.impl.hosts import NODES, Hosts, parts_of
from tests.impl.parts import store_parts
from tests.impl.raft_early_entries import RaftCountsUnwritten, RaftEarlyEntries
from tests.impl.test_replicated import ONE, THREE, TWO, WRITE, Client, due, leading, started

BEAT = Timeout(Timer.HEARTBEAT)


def test_leaders_that_send_early_lose_nothing() -> None:
    """In any order of messages, crashes and writes within the bounds."""
    result = check(RaftEarlyEntries())
    assert result.holds, result


def test_a_leader_that_counts_itself_too_early_loses_a_committed_entry() -> None:
    """So the model would show a mistake."""
    result = check(RaftCountsUnwritten())
    assert [one.name for one in result.violated] == ["committed_entries_are_safe"]


def written_together(parts: Parts, *events: Any) -> Batch:
    """What a server writes at once after some events."""
    batch = parts.node.handle([Input("", event, Client()) for event in events])
    parts.node.handle(parts.service.before_write(batch), batch=batch)
    return batch


def test_new_entries_leave_early() -> None:
    """With the heartbeat that follows the requests, also if answers to earlier entries come with them."""
    parts = leading(10)
    batch = written_together(parts, Receive(THREE, AppendReply(1, True, 1)), Request(WRITE), Request(WRITE))
    assert [step.event for step in early_steps(batch)] == [BEAT]
    assert early_steps(batch)[0] is batch.steps[-1]


def test_whoever_is_elected_writes_its_vote_first() -> None:
    """Its entries say that it leads this term."""
    parts = started(ONE)
    due(parts, Timeout(Timer.ELECTION), Receive(TWO, PreVoteReply(1, granted=True)))
    batch = written_together(parts, Receive(TWO, VoteReply(1, granted=True)), BEAT)
    assert BEAT in [step.event for step in batch.steps]
    assert early_steps(batch) == ()


def test_whoever_does_not_lead_any_more_sends_nothing_early() -> None:
    """The term is another one, which is not written yet."""
    parts = leading(10)
    batch = written_together(parts, Request(WRITE), BEAT, Receive(TWO, AppendEntries(2, 0, 0, (), 0)))
    assert early_steps(batch) == ()


def test_a_new_snapshot_is_written_first() -> None:
    """Though it holds committed entries alone."""
    parts = leading(2)
    due(parts, Request(WRITE), Request(WRITE))
    for other in (TWO, THREE):
        due(parts, Receive(other, AppendReply(1, True, 3)))
    batch = written_together(parts, Request(WRITE), Timeout(Compaction.COMPACTION))
    assert early_steps(batch) == ()


def test_whoever_votes_alone_writes_what_it_commits() -> None:
    """Those that learn from it would take an entry for committed that a crash may take away."""
    parts = store_parts(ONE, with_store_log(StoreServer)(nodes=1))
    due(parts, *[input_.event for input_ in parts.service.start(parts.node, {})])
    due(parts, Timeout(Timer.ELECTION))
    batch = written_together(parts, Request(WRITE))
    assert BEAT in [step.event for step in batch.steps]
    assert early_steps(batch) == ()


def test_a_journal_explains_what_a_leader_has_sent_and_lost(tmp_path: Path) -> None:
    """The leader crashes before its disk has the new entry, and the others go on with that."""

    async def live() -> None:
        hosts, write_ends = Hosts(tmp_path), Event()
        await hosts.start(*NODES)
        await hosts.elect("n1")
        await hosts.put("n1", "a")
        disk: Any = hosts.up["n1"]._disk
        before, write = len(hosts.state("n1").log), disk.write

        def write_slowly(changes: Any) -> None:
            """Only the new entry waits: a write before it would keep the request waiting, which is never sent then."""
            if len(hosts.state("n1").log) > before:
                write_ends.wait()
            else:
                write(changes)

        disk.write = write_slowly
        asked = asyncio.create_task(submit_and_wait(hosts.up["n1"], "", WRITE))
        try:
            await hosts.until(lambda: len(hosts.state("n2").log) > before)
        finally:
            asyncio.get_running_loop().call_soon(write_ends.set)  # the crash comes first
        await hosts.stop("n1")
        asked.cancel()
        await hosts.start("n1")
        assert len(hosts.state("n1").log) == before
        await hosts.elect("n2")
        await hosts.put("n2", "b")
        assert len(hosts.state("n1").log) == before + 3
        await hosts.stop(*NODES)

    asyncio.run(live())
    journals = [tmp_path / name / FILE for name in NODES]
    text, code = explain(journals, None)
    assert code == 0, text
    noted = journals[0].read_text()
    assert '"early":true' in noted
    journals[0].write_text(noted.replace('"early":true,', ""))
    text, code = explain(journals, None)
    assert (code, "Receive(sender=n1, message=AppendEntries" in text) == (1, True), text


def test_clients_are_answered_during_the_next_write() -> None:
    """If their requests are committed, which needs nothing of that write."""
    parts, client = leading(10), Client()
    due(parts, Request(WRITE), client=client)
    batch = written_together(parts, Receive(TWO, AppendReply(1, True, 2)), Request(WRITE))
    batch.early = early_steps(batch)
    parts.service.during_write(batch)
    assert len(client.heard) == 1
    parts.service.after_write(batch)
    assert len(client.heard) == 1


def test_whoever_votes_alone_answers_after_its_write() -> None:
    """A crash during the write may take the request back."""
    parts, client = store_parts(ONE, with_store_log(StoreServer)(nodes=1)), Client()
    due(parts, *[input_.event for input_ in parts.service.start(parts.node, {})])
    due(parts, Timeout(Timer.ELECTION))
    batch = parts.node.handle([Input("", Request(WRITE), client)])
    parts.node.handle(parts.service.before_write(batch), batch=batch)
    batch.early = early_steps(batch)
    parts.service.during_write(batch)
    assert client.heard == []
    parts.service.after_write(batch)
    assert len(client.heard) == 1


def test_nothing_leaves_early_that_the_journal_lacks(tmp_path: Path) -> None:
    """On a full disk neither the journal nor the data get the step, and nobody could tell who has sent its messages."""
    parts = leading(1000)
    journal = Journal(tmp_path, parts_of("n1").script(), "store", "n1", NODES, most=20_000)
    journal.starts({}, {})
    early = []
    for _ in range(30):
        batch = written_together(parts, Request(WRITE))
        due(parts, Receive(TWO, AppendReply(1, True, len(parts.node.states[""].log))))
        batch.early = batch.steps[-1:]
        journal.add(batch)
        early.append(len(batch.early))
    assert {*early} == {0, 1}
    assert early == sorted(early, reverse=True)
