"""State machine replication: applies the commands that Raft commits and replies to clients.

This service observes a server's steps and influences it only by firing timers early
(`impl.services.store.timing`). `specs.consensus` alone decides which entries are committed.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import count
from typing import cast

from checker.lang import Receive, Request, Timeout
from impl.calls import Caller
from impl.node import Batch, Input, Node, Records, Service, Step
from impl.services.store.changes import Changes
from impl.services.store.early_entries import HEARTBEAT, early_steps
from impl.services.store.members import size_of
from impl.services.store.pending_requests import PendingRequests
from impl.services.store.roster import Roster
from impl.services.store.server_state import server_of
from impl.services.store.snapshot import Applied, log_of
from impl.services.store.timing import (
    KEY_BYTES,
    LAG_FACTOR,
    MANY_KEYS,
    MAX_BYTES,
    MAX_LOG,
    MAX_RETAINED,
    compactions,
    heartbeats,
    is_better_candidate,
    is_still_batching,
    stays_far_behind,
)
from impl.services.store.watching import Watchers
from specs.consensus.raft.reads import Read
from specs.consensus.raft.server import (
    AppendEntries,
    AppendReply,
    RaftServer,
    Role,
    Timer,
)
from specs.consensus.raft.server import Node as NodeId
from specs.consensus.raft.snapshots import Compaction
from specs.consensus.raft.store import StoreState
from specs.consensus.raft.transfer import Handover, Transfer
from specs.store.machine import State


class Replicated(Service):
    """The store service on one node: a state machine that follows the committed log."""

    def __init__(self, initial: Applied, max_log: int = MAX_LOG, roster: Roster | None = None) -> None:
        self.applied = initial
        self.heard = Counter[NodeId]()  # number of AppendEntries replies from each peer
        self._roster = roster
        self._covered = initial  # the last snapshot
        self.changes = Changes()
        self.watchers = Watchers(self.changes)
        self.connected: Callable[[], Collection[str]] = tuple  # returns the labels of connected peers
        self.on_applied: Callable[[], None] = lambda: None  # called after requests are applied
        self.beats = 0  # number of AppendEntries received from a current leader
        self.max_log = max_log
        self.patience = LAG_FACTOR
        self.waiting = PendingRequests()
        self.leader: NodeId | None = None  # the last leader that this node heard from
        self._bytes = 0  # command bytes applied since the last snapshot
        self._keys: set[str] = set()  # keys changed by multi-key requests since the last snapshot
        self._earlier_keys = 0  # their count before the last commit; followers have compacted those
        self._sent = 0  # the last log index that this leader has sent
        self._transfer_tried_at: int | None = None  # `covered` at the last attempted leadership transfer

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Load the membership from disk and start the server. The log is replayed from the snapshot."""
        self._node = node
        if "" in node.states:
            self._update_roster(server_of(node))
        return super().start(node, records)

    def is_new(self) -> bool:
        """True if this node is a learner that has not applied any entry yet."""
        return self._roster is not None and self._roster.learns(self._node.me) and not len(self.applied)

    def _update_roster(self, server: StoreState) -> None:
        """Update the roster from the configuration in the durable log."""
        if self._roster is not None:
            is_committed = log_of(server).changed_at <= server.commit_index
            self._roster.follow(log_of(server).configuration, is_settled=is_committed)

    def before_write(self, batch: Batch) -> Iterable[Input]:
        """Trigger a heartbeat, so that a leader replicates new requests immediately.

        A learner that is far behind triggers a compaction instead, so that it writes a snapshot and not every
        entry.
        """
        if self._roster is not None:
            for step in batch.steps:  # a step may send to nodes that only its own log names
                if step.after.log is not step.before.log:
                    self._roster.expect(step.after.log.configuration)
            if self._roster.learns(self._node.me) and any(map(stays_far_behind, batch.steps)):
                return [Input("", Timeout(Compaction.COMPACTION))]
        return heartbeats(server_of(self._node), self._sent) if batch.steps else []

    def waits_for_more(self, batch: Batch) -> bool:
        """True if the leader should delay the write until it can send the new entries. The next heartbeat
        ends the wait.
        """
        return not batch.refused and is_still_batching(batch.steps, self._sent)

    def early(self, batch: Batch) -> Sequence[Step]:
        """Return the steps whose entries the leader may send in parallel with its own write."""
        return early_steps(batch)

    def during_write(self, batch: Batch) -> None:
        """Reply to committed requests without waiting for the current write.

        This applies only to a batch whose messages are sent early. Its committed entries are then known to be
        durable on this node already.
        """
        if batch.early:
            self._apply(server_of(self._node))

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Apply committed entries, reply to clients, and return the timeouts to fire early."""
        self._update_roster(server_of(self._node))
        for refused in batch.refused:
            refused.caller.refuse(done=False)
        should_campaign, reads = False, list[Caller]()
        for step in batch.steps:
            should_campaign |= is_better_candidate(step, self._node, self.leader)
            if step.after.current_term > step.before.current_term:
                self.leader = None
            if step.after.role is not Role.LEADER:
                self.waiting.drop_reads()
            if isinstance(step.event, Request) and isinstance(step.event.command, Read):
                self.waiting.read(step.after.reads, step.caller)
            elif isinstance(step.event, Request):
                log = step.after.log
                size = size_of(log[-1].command)
                self.waiting.request(len(log), step.after.current_term, size, step.caller)
            elif isinstance(step.event, Receive):
                self._observe_message(step)
            elif step.event == HEARTBEAT:
                self._sent = len(step.after.log)
            reads += self.waiting.confirmed(step.effects)
        server = server_of(self._node)
        self._apply(server)
        for read in reads:  # the read index is committed, so it has been applied
            read.answer(self.applied.state)
        elections = [Input("", Timeout(Timer.ELECTION))] if should_campaign else []
        if not batch.steps:
            return []  # the timers are not set, so firing them again would loop forever
        return [*elections, *heartbeats(server, self._sent), *self._compactions(server)]

    def _compactions(self, server: StoreState) -> list[Input]:
        """Return a timeout that triggers log compaction, if one is due.

        A leader that faces a long compaction first tries once to transfer leadership. Its followers have been
        compacting all along, so they can serve clients meanwhile.
        """
        size, retained = self._uncompacted_bytes(server), self._entries_to_retain(server)
        due = compactions(self._node.me, server, size, self.max_log, self.patience, retained)
        if not due or server.role is not Role.LEADER or self._earlier_keys < MANY_KEYS:
            return due
        if server.handover is not Handover.NONE:
            return []
        if self._transfer_tried_at == server.covered or not self._others_can_serve():
            return due
        self._transfer_tried_at = server.covered
        return [Input("", Timeout(Transfer.TRANSFER))]

    def _others_can_serve(self) -> bool:
        """True if the other connected voters form a majority on their own."""
        if self._roster is None:
            return False
        names, voters, connected = self._roster.names, self._roster.members.voters, self.connected()
        return 2 * sum(names.get(node) in connected for node in voters - {self._node.me}) > len(voters)

    def _uncompacted_bytes(self, server: StoreState) -> int:
        """Return the size that counts towards the next compaction: the applied commands and the keys they changed."""
        key_bytes = KEY_BYTES * len(self._keys)
        if key_bytes > MAX_BYTES and self._has_lagging_peer(server):
            key_bytes = MAX_BYTES  # makes compaction due without using up the wait for the lagging node
        return self._bytes + key_bytes

    def _has_lagging_peer(self, server: StoreState) -> bool:
        """True if a connected server is missing committed entries."""
        if self._roster is None:
            return False
        names, connected = self._roster.names, self.connected()
        lagging = (node for node, index in server.match_index.items() if index < server.commit_index)
        return any(names.get(node) in connected for node in lagging)

    def _entries_to_retain(self, server: StoreState) -> int:
        """Return how many log entries the leader should keep for a lagging peer.

        Without them, a peer that installs a large snapshot would need another one as soon as it finished.
        Entries are cheaper than a snapshot up to about two per key, or per kilobyte, of the store.
        """
        is_short = 2 * (server.commit_index - server.covered) < self.max_log * self.patience
        if is_short or not self._has_lagging_peer(server):
            return 0
        state = self.applied.state
        return min(MAX_RETAINED, 2 * max(len(state.entries), state.size // 1000))

    def _observe_message(self, step: Step) -> None:
        """Count replies from peers, and record the sender of AppendEntries in the current term as the leader."""
        match step.event:
            case Receive(sender, AppendReply()):
                self.heard[sender] += 1
            case Receive(sender, AppendEntries(term=term)) if term == step.after.current_term:
                self.leader = sender
                self.beats += 1

    def _apply(self, server: StoreState) -> None:
        """Apply newly committed entries and reply to their clients."""
        snapshot, covered = log_of(server).snapshot, server.covered
        if snapshot is self._covered and server.commit_index <= len(self.applied):
            return
        if covered > len(self.applied):
            self._install_snapshot(snapshot)
        if covered == len(self.applied):
            self.applied = snapshot  # they are equal, so keep only one in memory
            self._bytes, self._keys, self._earlier_keys = 0, set(), 0
        last_applied, self._earlier_keys = len(self.applied), len(self._keys)
        entries = cast(RaftServer, self._node.protocol).entries_to_apply(server, last_applied)
        self.applied, answers = self.applied.apply_entries(entries, self._record_changes)
        self._bytes += sum(size_of(entry.command) for entry in entries)
        if self._covered is not snapshot:
            self._covered.later.clear()  # otherwise the old snapshot would keep all later states in memory
            self._covered = snapshot
        if self.applied is not snapshot:
            snapshot.later[:] = [self.applied]
        self.watchers.notify()
        self.on_applied()
        for index, entry, answer in zip(count(last_applied + 1), entries, answers, strict=False):
            self.waiting.applied(index, entry.term, answer)

    def _record_changes(self, before: State, after: State) -> None:
        """Record a request's changes for watchers, and count its keys towards the next compaction."""
        if len(changes := self.changes.add(before, after)) > 1:
            self._keys.update(change.key for change in changes)

    def _install_snapshot(self, snapshot: Applied) -> None:
        """Replace the applied state with a snapshot. The outcomes of the skipped requests are unknown to this node."""
        self.applied = snapshot
        self.changes.restart(snapshot.state)
        self.waiting.skipped(len(snapshot))
