"""The state of a store's Raft server: typed access to it, and its form on disk and in journals.

On disk the snapshot and the entries that follow are two fields.  In memory they are one log (`impl.services.store.snapshot`).  So the rules
may change their record, and what released versions have written stays readable.
"""

from __future__ import annotations

from typing import Any, cast

from checker.lang import Durable, Map, Volatile, frozen
from impl import node
from impl.codec import Form
from impl.services.store.snapshot import Applied, CompactedLog, log_of
from specs.consensus.raft_server import Entry, Node, Role
from specs.consensus.raft_snapshots import Compacted
from specs.consensus.raft_store import StoreState


def server_of(running: node.Node) -> StoreState:
    """Return the current state of a node's Raft server. The node must have started."""
    return cast(StoreState, running.states[""])


def is_leader(running: node.Node) -> bool:
    """True if a node has started and is the leader."""
    return "" in running.states and server_of(running).role is Role.LEADER


@frozen
class StoredServer:
    """The fields of a server, in the order of its digests."""

    current_term: Durable[int]
    voted_for: Durable[Node | None]
    snapshot: Durable[Applied]
    log: Durable[tuple[Entry, ...]]  # the entries that follow the snapshot
    role: Volatile[Role]
    commit_index: Volatile[int]
    votes: Volatile[frozenset[Node]]
    next_index: Volatile[Map[Node, int]]
    match_index: Volatile[Map[Node, int]]


def stored(server: Compacted) -> StoredServer:
    """A server as it is written."""
    log = log_of(server)
    return StoredServer(
        current_term=server.current_term,
        voted_for=server.voted_for,
        snapshot=log.snapshot,
        log=cast(Any, log.entries),
        role=server.role,
        commit_index=server.commit_index,
        votes=server.votes,
        next_index=server.next_index,
        match_index=server.match_index,
    )


def form_of(kind: type[Compacted]) -> Form[Any]:
    """How servers are written whose state is of this type.  What released versions lack is volatile, and not written."""

    def held(record: StoredServer) -> Compacted:
        log: Any = CompactedLog(record.snapshot, record.log)
        return kind(
            current_term=record.current_term,
            voted_for=record.voted_for,
            log=log,
            role=record.role,
            commit_index=record.commit_index,
            votes=record.votes,
            next_index=record.next_index,
            match_index=record.match_index,
            covered=len(record.snapshot),
        )

    return Form(StoredServer, stored, held)
