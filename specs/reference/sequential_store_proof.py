"""The lemmas that prove `reference-sequential-store` for any number of replicas, commands, messages and crashes."""

from quorate import frozen, lemma

from specs.reference.sequential_store import (
    Entry,
    Fetch,
    Put,
    ReferenceSequentialStore,
    Replica,
    Sequencer,
    State,
)


@frozen
class ReferenceSequentialStoreProof(ReferenceSequentialStore):
    """The sequential store with the lemmas of its proof."""

    # The proof covers all values of these bounds. Small ones shorten the searches that accompany it.
    max_in_flight: int = 1
    largest_int: int = 1

    strings: int = 2

    @lemma
    def entries_come_from_the_log(self, w: State) -> bool:
        return all(
            all(entry.position == i for i, entry in enumerate(s.log))
            and all(r.applied >= 0 for r in w.nodes.values() if isinstance(r, Replica))
            and all(p.message.position >= 0 for p in w.sent if isinstance(p.message, Fetch))
            and all(
                0 <= p.message.position < len(s.log) and s.log[p.message.position] == p.message
                for p in w.sent
                if isinstance(p.message, Entry)
            )
            for s in w.nodes.values()
            if isinstance(s, Sequencer)
        )

    def writes(self, entry: Entry, key: str) -> bool:
        request = entry.command.request
        return request.key == key

    @lemma
    def replicas_hold_the_last_writes(self, w: State) -> bool:
        """A replica has each key that its prefix of the log writes, with the value of the last such write."""
        return all(
            all(entry.command.request.key in r.data for i, entry in enumerate(s.log) if i < r.applied)
            and all(
                any(
                    i < r.applied
                    and entry.command.request == Put(key, value)
                    and not any(
                        i < j < r.applied and self.writes(later, key) for j, later in enumerate(s.log)
                    )
                    for i, entry in enumerate(s.log)
                )
                for key, value in r.data.items()
            )
            for s in w.nodes.values()
            for r in w.nodes.values()
            if isinstance(s, Sequencer) and isinstance(r, Replica)
        )
