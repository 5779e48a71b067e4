"""Keys move between shards with their values. Each key has an owner or is in transit.

Written anew; the benchmark is `sharded_kv_no_lost_keys` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass

from quorate import (
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    initial,
    one_of,
    sometimes,
)


class Shard(Sort):
    """The identity of a shard."""


class Key(Sort):
    """A key of the store."""


class Value(Sort):
    """A stored value."""


@dataclass(frozen=True)
class Transfer:
    receiver: Shard
    key: Key
    value: Value | None


class State(Shared):
    owned: dict[Shard, set[Key]] = each(set())
    table: dict[Shard, dict[Key, Value]] = each({})
    transfers: set[Transfer] = set()


@frozen
class ShardedKeys(Model[State]):
    shards: Size[Shard] = 2
    keys: Size[Key] = 2
    values: Size[Value] = 2

    @initial
    def setup(self, s: State, first: Shard) -> None:
        s.owned[first] = set(self.every(Key))

    @action
    def owner_writes(self, s: State, shard: Shard, key: Key, value: Value) -> None:
        if key in s.owned[shard]:
            s.table[shard][key] = value

    @action
    def owner_transfers(self, s: State, shard: Shard, key: Key, receiver: Shard) -> None:
        if key in s.owned[shard]:
            s.owned[shard].remove(key)
            value = s.table[shard].pop(key, None)
            s.transfers.add(Transfer(receiver, key, value))

    @action
    def shard_receives(self, s: State, m: Transfer = one_of(State.transfers)) -> None:
        s.transfers.remove(m)
        s.owned[m.receiver].add(m.key)
        if m.value is not None:
            s.table[m.receiver][m.key] = m.value

    @always
    def no_lost_keys(self, s: State) -> bool:
        return all(
            any(key in keys for keys in s.owned.values()) or any(m.key == key for m in s.transfers)
            for key in self.every(Key)
        )

    @sometimes
    def every_shard_stores_a_value(self, s: State) -> bool:
        return all(len(table) > 0 for table in s.table.values())
