"""Timestamped transactions pass a chain of shards, each with one key, and abort on a conflict.

Written anew; the benchmark is `database_chain_replication` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass
from typing import Annotated, Literal

from quorate import (
    Between,
    Model,
    Shared,
    action,
    always,
    each,
    frozen,
    sometimes,
)

Transaction = Annotated[int, Between(1, "transactions")]  # also its timestamp
Shard = Annotated[int, Between(0, "shards - 1")]  # a position in the chain


@dataclass(frozen=True)
class Read:
    transaction: int
    shard: int
    version: int  # the writer, or 0 for the initial value


class State(Shared):
    position: dict[Transaction, int] = each(0)
    reads: set[Read] = set()
    writers: dict[Shard, set[int]] = each(set())
    committed: set[int] = set()
    aborted: set[int] = set()


@frozen
class DatabaseChain(Model[State]):
    transactions: int = 2
    shards: int = 2

    @action
    def shard_executes(
        self, s: State, t: Transaction, shard: Shard, operation: Literal["read", "write", "skip"]
    ) -> None:
        if s.position[t] != shard or t in s.aborted:
            return
        if operation == "read":
            version = max((w for w in s.writers[shard] if w < t and w not in s.aborted), default=0)
            if version != 0 and version not in s.committed:
                return  # waits for the writer's outcome
            s.reads.add(Read(t, shard, version))
        elif operation == "write":
            if any(r.shard == shard and r.version < t < r.transaction for r in s.reads):
                s.aborted.add(t)
                return
            s.writers[shard].add(t)
        s.position[t] += 1

    @action
    def tail_commits(self, s: State, t: Transaction) -> None:
        if s.position[t] == self.shards:
            s.committed.add(t)

    @always
    def atomicity(self, s: State) -> bool:
        return not (s.committed & s.aborted) and all(r.version not in s.aborted for r in s.reads)

    @always
    def linearizability(self, s: State) -> bool:
        """A committed read misses no committed write that precedes it in timestamp order."""
        return not any(
            r.version < w < r.transaction
            for r in s.reads
            for w in s.writers[r.shard]
            if r.transaction in s.committed and w in s.committed
        )

    @sometimes
    def conflict_aborts(self, s: State) -> bool:
        return len(s.aborted) > 0

    @sometimes
    def committed_transaction_reads_a_write(self, s: State) -> bool:
        return any(r.version > 0 and r.transaction in s.committed for r in s.reads)
