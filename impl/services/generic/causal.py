"""A causally consistent store: every replica responds immediately, even when partitioned from the others.

The protocol is `specs.consistency.causal_snapshot_replica`, with unbounded tables. Keys are strings and values are
bytes.

The store holds 128 MiB, at about 1 kB extra for each key, and then rejects writes but not deletes. While a
node is down, the others retain the latest write to each key, and the names of deleted keys.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Self, cast

from attrs import evolve

from checker.lang import Map
from checker.lang.values import number_of
from impl.codec import BYTES, TEXT, Conversion
from impl.http.requests import MAX_BODY
from impl.monitoring.metrics import Vitals
from impl.node import Instance
from impl.services.assembly import Assembly, NodeConfig, States, select_layered, with_growing_tables
from impl.services.generic.key_value import Copy, KeyValueApi
from impl.services.generic.limits import limit_reached
from impl.services.generic.routes import Gateway
from impl.services.generic.setup import UNBOUNDED, table_conversion, without_ids
from specs.consistency import causal_replica as causal
from specs.consistency.causal_replica import CausalReplica, Update
from specs.consistency.causal_snapshot_replica import CausalSnapshotReplica, Snapshot
from specs.consistency.requests import Key, Replica
from specs.store.tables import Table

BATCH = 1000
KEEP = 100
"""The backlog of writes from which a replica discards superseded ones."""
MAX_SIZE = 128 << 20
"""Size limit in bytes for each of a replica's two tables.

One table holds the latest write to each key, and the other the writes that peers may be missing. Client
writes beyond the limit are rejected. Replicated writes are always accepted, since their origin enforced the
same limit.
"""
OVERHEAD = 1000
"""Memory overhead of a write in bytes, beyond its key and value, rounded up."""


class Writes[K](Table[K, Update]):
    """A table of writes that tracks their total size in bytes."""

    __slots__ = ("size",)

    def __init__(self, content: Iterable[tuple[K, Update]] = ()) -> None:
        super().__init__(content)
        self.size = sum(map(size_of, self.content.values()))

    def set(self, key: K, value: Update | None) -> Self:
        """Return a copy of the table with a new write for `key`."""
        table = super().set(key, value)
        table.size = self.size + size_of(value) - size_of(self[key])
        return table


def size_of(update: Update | None) -> int:
    """Return the approximate size of a write in bytes."""
    if update is None:
        return 0
    key, value = cast(str, update.key), cast(bytes | None, update.value)
    return OVERHEAD + len(key.encode()) + len(value or b"")


def assemble(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a replica and its HTTP application."""
    names = config.members(Replica)
    cls = select_layered(spec, CausalReplica, CausalSnapshotReplica, config)
    keep = {"keep": KEEP} if issubclass(cls, CausalSnapshotReplica) else {}
    growing = with_growing_tables(
        cls,
        rank_of=lambda self, me: number_of(me) - 1,
        empty_copies=lambda self: Writes(),
        empty_log=lambda self: Writes(),
    )
    protocol = growing(replicas=len(names), writes=UNBOUNDED, batch=BATCH, **keep)
    sorts: dict[Any, Conversion[Any]] = {Key: TEXT, causal.Value: BYTES}
    tables = {
        Map[key, Update | None]: table_conversion(names, sorts, key, Update, Writes)  # type: ignore[valid-type]  # computed types
        for key in (Key, tuple[Replica, causal.Number])
    }
    api = CausalApi("causal-store", protocol, config, quorum=1)
    delays = {causal.Timer.GOSSIP: config.timing.heartbeat}
    parts = api.assemble(
        CausalReplica, without_ids, concurrent=True, conversions=sorts | tables, delays=delays
    )
    # Released nodes send no schema, and would be refused if this one had any.
    return evolve(parts, schema=None, is_redundant=is_redundant)


def is_redundant(message: Any, large: Any) -> bool:
    """True if a message would only repeat the snapshot `large`, which the peer is still receiving.

    The peer keeps asking meanwhile, and building a snapshot for each request would stall this node.
    """
    if not isinstance(large, Snapshot):
        return False
    if isinstance(message, causal.Progress):
        return any(message.vector[replica] < large.vector[replica] for replica in large.vector)
    return isinstance(message, Snapshot) and not large.updates.isdisjoint(message.updates)


class CausalApi(KeyValueApi):
    """One instance for all keys, limited by their size."""

    max_name = None
    max_value = MAX_BODY
    lists = True

    def get(self, key: Any) -> Any:
        return causal.Read(key)

    def put(self, key: Any, value: Any) -> Any:
        return causal.Write(key, value)

    def copies(self, instance: Instance, state: Any) -> Iterable[Copy]:
        return ((key, (sum(u.vector.values()), u.rank), u.value) for key, u in state.copies.items())

    def check_room(self, states: States, key: str, value: bytes | None) -> None:
        """Deleting a value makes room, but deleting a key that has none only adds a tombstone."""
        local = states.get("")
        if local is None or (value is None and self.protocol.value(local, key) is not None):
            return
        if local.log.size >= MAX_SIZE:
            why = (
                "accepts no more writes, because another replica is missing too many writes and must catch up"
            )
            raise limit_reached(self.service, why)
        if value is not None and local.copies.size >= MAX_SIZE:
            raise limit_reached(
                self.service, f"limits keys and values to {MAX_SIZE} bytes in total. Delete a key first"
            )

    def status(self, gateway: Gateway) -> Mapping[str, Any]:
        local = gateway.host.node.states.get("")
        if local is None:
            return {"role": "starts"}
        return {"role": "replica", "keys": len(local.copies), "writes others may lack": len(local.log)}

    def vitals(self, gateway: Gateway) -> Vitals:
        """The reported size is that of the larger of the two tables."""
        local = gateway.host.node.states[""]
        return Vitals(size=max(local.copies.size, local.log.size), limit=MAX_SIZE)
