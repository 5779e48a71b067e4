"""The lemmas that prove `reference-checkpoint-recovery` for any number of servers, commands, messages and crashes.

The history follows a server that never crashes, so that the proof can compare the real ones with it.
"""

from dataclasses import dataclass

from quorate import NodeId, System, SystemState, always, frozen, lemma

from specs.reference.checkpoint_recovery import (
    Checkpoint,
    CheckpointStore,
    Deposit,
    Entry,
    Log,
    Node,
    ReferenceCheckpointRecovery,
    Server,
    Truncate,
)


@dataclass(frozen=True)
class History:
    """The latest and the earlier states of a server that applies each appended command, and never crashes."""

    latest: Checkpoint = Checkpoint(0, 0)
    earlier: frozenset[Checkpoint] = frozenset()


State = SystemState[Node, History]


@frozen
class ReferenceCheckpointRecoveryProof(ReferenceCheckpointRecovery, System[Node, History]):
    """Checkpoint and recovery with the history and the lemmas of its proof."""

    # The proof covers all values of this bound. A small one shortens the searches that accompany it.
    max_in_flight: int = 1

    def remember(self, history: History, me: NodeId, before: Node, after: Node) -> History:
        if isinstance(before, Log) and isinstance(after, Log) and len(after.entries) > len(before.entries):
            return History(
                self.advance(history.latest, after.entries[-1]), history.earlier | {history.latest}
            )
        return history

    def advance(self, state: Checkpoint, command: Deposit) -> Checkpoint:
        return Checkpoint(state.position + 1, state.balance + command.amount)

    def is_correct(self, w: State, state: Checkpoint) -> bool:
        return state == w.history.latest or state in w.history.earlier

    @always
    def recovery_is_exact(self, w: State) -> bool:
        """A server is always in a state that it would have reached without crashes."""
        return self.is_correct(w, Checkpoint(0, 0)) and all(
            self.is_correct(w, server.state) for server in w.nodes.values() if isinstance(server, Server)
        )

    @lemma
    def checkpoints_are_correct(self, w: State) -> bool:
        return (
            all(0 <= state.position < w.history.latest.position for state in w.history.earlier)
            and all(self.is_correct(w, p.message) for p in w.sent if isinstance(p.message, Checkpoint))
            and all(self.is_correct(w, s.latest) for s in w.nodes.values() if isinstance(s, CheckpointStore))
        )

    @lemma
    def truncations_follow_checkpoints(self, w: State) -> bool:
        return all(
            p.message.position <= store.latest.position
            for p in w.sent
            for store in w.nodes.values()
            if isinstance(p.message, Truncate) and isinstance(store, CheckpointStore)
        )

    def is_logged(self, w: State, position: int, command: Deposit) -> bool:
        return position < w.history.latest.position and all(
            self.is_correct(w, self.advance(state, command))
            for state in w.history.earlier
            if state.position == position
        )

    @lemma
    def entries_lead_to_the_next_state(self, w: State) -> bool:
        return all(
            log.first + len(log.entries) == w.history.latest.position
            and all(self.is_logged(w, log.first + i, command) for i, command in enumerate(log.entries))
            for log in w.nodes.values()
            if isinstance(log, Log)
        ) and all(
            self.is_logged(w, p.message.position, p.message.command)
            for p in w.sent
            if isinstance(p.message, Entry)
        )
