"""Stops a node that is about to discard an entry which it knows to be committed.

Raft never asks for that, unless another node has forgotten what it had stored, as one does whose folder is restored from
a backup. This node may then have the only copy of an acknowledged write. Raft does not store the commit index, so the
guard stores the index and the term of one committed entry: now and then, and at shutdown. By the log matching
property, a log that still has that entry has all before it. That property fails if the restored node helps to elect a
second leader in a term that it has forgotten, and the guard does not notice the different entries of that term.
"""

import time

from checker.lang.errors import CallError
from impl.codec import Codec
from impl.node import Changes, Records
from impl.services.store.snapshot import log_of
from specs.consensus.raft.store import StoreState

KEY = "committed"
INTERVAL_S = 0.25
"""The least time between two records. Each may cost an idle node a write."""
CODEC, POSITION = Codec({}), tuple[int, int]


class CommitGuard:
    """The latest committed entry that one node knows of."""

    def __init__(self) -> None:
        self._known = self._stored = 0, 0
        self._due = 0.0

    def load(self, records: Records) -> None:
        """Recall the entry from before a restart."""
        if KEY in records:
            self._known = self._stored = CODEC.unpack(records[KEY], POSITION)

    def follow(self, server: StoreState) -> Changes:
        """Return the records to write along with a state. Raises CallError if that state must not be written."""
        log, (index, term) = log_of(server), self._known
        last_covered = max(index, server.covered)  # a snapshot has only the term of its last entry
        if index and not (
            len(log) >= index
            and (log[index - 1].term == term if index == last_covered else log[last_covered - 1].term >= term)
        ):
            raise CallError(
                "cluster/lost-commit",
                f"the leader lacks entry {index}, which this node knows to be committed",
                why="Another node has lost data, for example because its folder was restored from a backup. "
                "This node has stopped, and keeps its own.",
                instead="Stop all nodes, save each one with `quorate cluster export FILE --from-folder CLUSTER/NODE`, "
                "and create a cluster from the right file with `quorate cluster init --from FILE`.",
            )
        if server.commit_index > index:
            self._known = server.commit_index, log[server.commit_index - 1].term
        return self.take_record() if self._known != self._stored and time.monotonic() >= self._due else {}

    def take_record(self) -> Changes:
        """Return the record of the latest committed entry, unless it is stored already."""
        is_new, self._stored, self._due = (
            self._known != self._stored,
            self._known,
            time.monotonic() + INTERVAL_S,
        )
        return {KEY: CODEC.pack(self._known, POSITION)} if is_new else {}
