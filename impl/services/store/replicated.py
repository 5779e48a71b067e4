"""State machine replication: applies the commands that Raft has committed, and answers the clients.

It sees the steps of a server, and controls only when timers fire (`impl.services.store.timing`).  `specs.consensus` decides which entries are
committed.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import count

from checker.lang import Receive, Request, Timeout
from impl.calls import Caller
from impl.node import Batch, Input, Node, Records, Service, Step
from impl.services.store.changes import Changes
from impl.services.store.early_entries import HEARTBEAT, early_steps
from impl.services.store.machine import State
from impl.services.store.members import size_of
from impl.services.store.roster import Roster
from impl.services.store.server_state import server_of
from impl.services.store.snapshot import Applied, log_of
from impl.services.store.timing import (
    KEY_BYTES,
    MANY_KEYS,
    MAX_BYTES,
    MAX_LOG,
    MOST_KEPT,
    PATIENCE,
    compactions,
    heartbeats,
    is_better_candidate,
    only_gathers,
    stays_far_behind,
)
from impl.services.store.waiting import Waiting
from impl.services.store.watching import Watchers
from specs.consensus.raft_reads import Read
from specs.consensus.raft_server import (
    AppendEntries,
    AppendReply,
    Role,
    Timer,
)
from specs.consensus.raft_server import Node as NodeId
from specs.consensus.raft_snapshots import Compaction
from specs.consensus.raft_store import Candidacy, StoreState
from specs.consensus.raft_transfer import Handover, Transfer


class Replicated(Service):
    """The service of one node: a state machine that follows the committed log."""

    def __init__(self, nothing: Applied, max_log: int = MAX_LOG, roster: Roster | None = None) -> None:
        self.applied = nothing
        self.heard = Counter[NodeId]()  # how often each server has answered a leader
        self._roster = roster
        self._covered = nothing  # the last snapshot
        self.changes = Changes()
        self.watchers = Watchers(self.changes)
        self.connected: Callable[[], Collection[str]] = (
            tuple  # the labels of the other servers with a connection
        )
        self.time_passes: Callable[[], None] = lambda: None  # called when requests were applied
        self.beats = 0  # how often a leader was heard
        self.max_log = max_log
        self.patience = PATIENCE
        self.waiting = Waiting()
        self.leader: NodeId | None = None  # the last leader that this node has heard
        self._bytes = 0  # of what was applied since the last snapshot
        self._keys: set[str] = set()  # those that were changed since then, together with other keys
        self._earlier_keys = 0  # how many of them before the last commit: followers have compacted these
        self._sent = 0  # up to which index a leader has sent its log
        self._offered_at: int | None = None  # `covered` at the last attempt to hand over

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """The log is applied again, from the snapshot on."""
        self._node = node
        if "" in node.states:
            self._look_around(server_of(node))
        return super().start(node, records)

    def is_new(self) -> bool:
        """Whether this node has neither a vote nor any data yet."""
        return self._roster is not None and self._roster.learns(self._node.me) and not len(self.applied)

    def _look_around(self, server: StoreState) -> None:
        """Take note of who the nodes are, by what is on the disk."""
        if self._roster is not None:
            settled = log_of(server).changed_at <= server.commit_index
            self._roster.follow(log_of(server).configuration, is_settled=settled)

    def before_write(self, batch: Batch) -> Iterable[Input]:
        """New requests are sent to the other servers at once.  A learner that catches up writes only their result."""
        if self._roster is not None:
            for step in batch.steps:  # each may send to nodes that only the log of that moment names
                if step.after.log is not step.before.log:
                    self._roster.expect(step.after.log.configuration)
            if self._roster.learns(self._node.me) and any(map(stays_far_behind, batch.steps)):
                return [Input("", Timeout(Compaction.COMPACTION))]
        return heartbeats(server_of(self._node), self._sent) if batch.steps else []

    def waits_for_more(self, batch: Batch) -> bool:
        """A leader writes new entries when it can send them, and so once in each round.  Its next heartbeat ends the wait."""
        return not batch.refused and only_gathers(batch.steps, self._sent)

    def early(self, batch: Batch) -> Sequence[Step]:
        """A leader sends new entries while it writes them."""
        return early_steps(batch)

    def during_write(self, batch: Batch) -> None:
        """A leader answers the clients whose requests are committed: all of these are on its disk if it sends early."""
        if batch.early:
            self._apply(server_of(self._node))

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Apply the committed entries, and answer the clients."""
        self._look_around(server_of(self._node))
        for refused in batch.refused:
            refused.caller.refuse(done=False)
        campaigns, reads = False, list[Caller]()
        for step in batch.steps:
            campaigns |= is_better_candidate(step, self._node, self.leader)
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
                self._notice(step)
            elif step.event == HEARTBEAT:
                self._sent = len(step.after.log)
            reads += self.waiting.confirmed(step.effects)
        server = server_of(self._node)
        self._apply(server)
        for read in reads:  # their index is committed, and so it is applied
            read.answer(self.applied.state)
        elections = [Input("", Timeout(Timer.ELECTION))] if campaigns else []
        if self.released and any(step.event == Timeout(Timer.ELECTION) for step in batch.steps):
            elections.append(Input("", Timeout(Candidacy.AT_ONCE)))
        if not batch.steps:
            return []  # the timers that should fire are not set, and would be asked for again without end
        return [*elections, *heartbeats(server, self._sent), *self._compactions(server)]

    def _compactions(self, server: StoreState) -> list[Input]:
        """Compaction, if it is due.  Before a long one, a leader tries once to hand over: its followers have compacted all along."""
        due = compactions(self._node.me, server, *self._limits(server))
        if not due or server.role is not Role.LEADER or self._earlier_keys < MANY_KEYS:
            return due
        if server.handover is not Handover.NONE:
            return []
        if self._offered_at == server.covered or not self._others_can_serve():
            return due
        self._offered_at = server.covered
        return [Input("", Timeout(Transfer.TRANSFER))]

    def _others_can_serve(self) -> bool:
        """Whether the other voters that are connected are a majority by themselves, and know how to take over."""
        if self._roster is None or self.released:
            return False
        names, voters, connected = self._roster.names, self._roster.members.voters, self.connected()
        return 2 * sum(names.get(node) in connected for node in voters - {self._node.me}) > len(voters)

    def _limits(self, server: StoreState) -> tuple[int, int, int, int]:
        """What `compactions` needs to know besides the server."""
        for_keys = KEY_BYTES * len(self._keys)
        if for_keys > MAX_BYTES and self._one_catches_up(server):
            for_keys = MAX_BYTES  # the compaction is due, and the leader is as patient as ever
        return self._bytes + for_keys, self.max_log, self.patience, self._worth_of_snapshot(server)

    def _one_catches_up(self, server: StoreState) -> bool:
        """True if a connected server is missing committed entries."""
        if self._roster is None:
            return False
        names, connected = self._roster.names, self.connected()
        late = (node for node, index in server.match_index.items() if index < server.commit_index)
        return any(names.get(node) in connected for node in late)

    def _worth_of_snapshot(self, server: StoreState) -> int:
        """How many entries a leader should rather keep than send another snapshot: two for each key or kilobyte of the store.

        A server that takes over a large store would otherwise need the next snapshot as soon as it has the last one.
        """
        is_short = 2 * (server.commit_index - server.covered) < self.max_log * self.patience
        if is_short or not self._one_catches_up(server):
            return 0
        state = self.applied.state
        return min(MOST_KEPT, 2 * max(len(state.entries), state.size // 1000))

    def _notice(self, step: Step) -> None:
        """A server that sends entries in the present term leads it."""
        match step.event:
            case Receive(sender, AppendReply()):
                self.heard[sender] += 1
            case Receive(sender, AppendEntries(term=term)) if term == step.after.current_term:
                self.leader = sender
                self.beats += 1

    def _apply(self, server: StoreState) -> None:
        """Apply the entries that are newly committed."""
        snapshot, covered = log_of(server).snapshot, server.covered
        if snapshot is self._covered and server.commit_index <= len(self.applied):
            return
        if covered > len(self.applied):
            self._skip(snapshot)
        if covered == len(self.applied):
            self.applied = snapshot  # both are equal, and so only one is kept in memory
            self._bytes, self._keys, self._earlier_keys = 0, set(), 0
        known, self._earlier_keys = len(self.applied), len(self._keys)
        entries = server.log[known : server.commit_index]
        self.applied, answers = self.applied.answering(entries, self._note)
        self._bytes += sum(size_of(entry.command) for entry in entries)
        if self._covered is not snapshot:
            self._covered.later.clear()  # otherwise the old snapshot would keep all later states in memory
            self._covered = snapshot
        if self.applied is not snapshot:
            snapshot.later[:] = [self.applied]
        self.watchers.look()
        self.time_passes()
        for index, entry, answer in zip(count(known + 1), entries, answers, strict=False):
            self.waiting.applied(index, entry.term, answer)

    def _note(self, before: State, after: State) -> None:
        """Keep the changes of a request, and count what they add to the next compaction."""
        if len(changes := self.changes.add(before, after)) > 1:
            self._keys.update(change.key for change in changes)

    def _skip(self, snapshot: Applied) -> None:
        """Take over another server's state.  The outcome of the requests in between is unknown here."""
        self.applied = snapshot
        self.changes.restart(snapshot.state)
        self.waiting.skipped(len(snapshot))
