"""The key-value services whose requests have ids: on Paxos, on Zab, on quorums, and on timestamps."""

from collections.abc import Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any

from attrs import evolve

from checker.lang import Map
from checker.lang.errors import CallError
from impl.codec import BYTES, OPTIONAL_BYTES, TEXT, Conversion
from impl.monitoring.metrics import Vitals
from impl.node import Instance
from impl.services.assembly import (
    Assembly,
    NodeConfig,
    States,
    select_layered,
    select_protocol,
    with_growing_tables,
)
from impl.services.generic.instance_names import name_of
from impl.services.generic.key_value import Copy, KeyValueApi
from impl.services.generic.request_ids import new_id
from impl.services.generic.routes import Gateway
from impl.services.generic.setup import INTEGER, PERIOD, UNBOUNDED, build_types, table_conversion
from impl.services.registry import QUORUMS
from impl.storage.journal import COMPACTING
from specs.consensus import consensus, paxos_node, paxos_register_node, zab_messages, zab_store_server
from specs.consensus.paxos_register_node import PaxosRegisterNode
from specs.consensus.zab_server import Phase
from specs.consensus.zab_snapshot_server import ZabSnapshotServer
from specs.consensus.zab_store_server import ZabStoreServer
from specs.consistency import timestamp_replica
from specs.consistency.requests import Data, Get, Key, Put, Replica
from specs.consistency.sequential_server import SequentialServer
from specs.consistency.timestamp_replica import TimestampReplica, Update
from specs.consistency.timestamp_snapshot_replica import TimestampSnapshotReplica
from specs.fault_tolerance import quorum_replica
from specs.fault_tolerance.quorum_replica import QuorumReplica
from specs.store.tables import Table

ID = attrgetter("id")
ZAB_KEEPS = 200
"""The number of executed transactions that a Zab server retains, so that a short lag needs no snapshot."""


def choose_conversions(journal: int) -> dict[Any, Conversion[Any]]:
    """Return the types that replace the sorts in a journal version. Earlier versions had no deletions."""
    data: Conversion[Any] = OPTIONAL_BYTES if journal >= COMPACTING else BYTES
    return {Key: TEXT, Data: data, zab_messages.Value: INTEGER}  # Zab orders request ids


def with_earlier_schema(parts: Assembly, unlayered: Any, config: NodeConfig) -> Assembly:
    """Add the schema of the versions that ran the protocol `unlayered`, without deletions."""
    earlier = build_types(unlayered, config, choose_conversions(COMPACTING - 1))
    return evolve(parts, earlier_schema=earlier.schema())


class RequestsApi(KeyValueApi):
    """A protocol that takes the requests of `specs.consistency.requests`."""

    def get(self, key: Any) -> Any:
        return Get(new_id(), key)

    def put(self, key: Any, value: Any) -> Any:
        return Put(new_id(), key, value)


# -- Paxos --


class PaxosApi(KeyValueApi):
    """A write-once register for each key."""

    keyed = True
    deletes = False

    def get(self, key: Any) -> Any:
        return paxos_register_node.Get(new_id())

    def put(self, key: Any, value: Any) -> Any:
        return paxos_register_node.Put(new_id(), value)

    def copies(self, instance: Instance, state: Any) -> Iterable[Copy]:
        """If a value is chosen, the highest vote of any majority is for it."""
        return [] if state.voted is None else [(name_of(instance), state.voted.bal, state.voted.val)]


def assemble_paxos(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a node with a write-once register for each key."""
    protocol = select_protocol(spec, PaxosRegisterNode)(acceptors=len(config.nodes), max_ballot=UNBOUNDED)
    return PaxosApi("paxos", protocol, config).assemble(
        PaxosRegisterNode,
        ID,
        conversions={consensus.Value: BYTES, paxos_register_node.RequestId: INTEGER},
        delays={paxos_node.Timer.RETRY: (0.2, 0.6)},
    )


# -- Zab --


class ZabApi(RequestsApi):
    """One history for all keys."""

    max_value = 1024

    def copies(self, instance: Instance, state: Any) -> Iterable[Copy]:
        """Execute the whole history, as a new leader would. Later writes to a key have higher versions."""
        tail = [transaction.value for transaction in state.history[state.applied :]]
        commands = {command.id: command for command in state.commands}
        writes = [*state.copies, *(commands[id_] for id_ in tail if isinstance(commands[id_], Put))]
        return [(put.key, position, put.value) for position, put in enumerate(writes)]

    def count_copies(self, states: States) -> int:
        return sum(len(server.copies) + len(server.history) - server.applied for server in states.values())

    def merge(self, nodes: Sequence[States]) -> dict[str, bytes]:
        """Use only the best history, as an election does."""
        servers = [server for states in nodes for server in states.values()]
        best = sorted(servers, key=lambda server: (server.current_epoch, self.protocol.zxid(server.history)))
        return super().merge([{"": server} for server in best[-1:]])

    def status(self, gateway: Gateway) -> Mapping[str, Any]:
        """Report the primary and its epoch as the store reports its leader and term."""
        node = gateway.host.node
        server = node.states[""]
        role = "leader" if server.leader == node.me else "follower"
        role = role if server.phase is Phase.BROADCAST else "candidate"
        return {"term": server.current_epoch, **super().status(gateway), "role": role}

    def vitals(self, gateway: Gateway) -> Vitals:
        vitals, is_serving = super().vitals(gateway), gateway.host.node.states[""].phase is Phase.BROADCAST
        return vitals if vitals.trouble or is_serving else Vitals("it has no leader")


def assemble_zab(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a node of the linearizable store on Zab."""
    return _assemble_on_zab("zab", ZabStoreServer, config, spec)


def assemble_sequential(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a node of the store on Zab that reads locally."""
    return _assemble_on_zab("sequential-store", SequentialServer, config, spec)


def _assemble_on_zab(
    service: str, default: type[Any], config: NodeConfig, spec: type[Any] | None
) -> Assembly:
    cls = select_layered(spec, default, ZabSnapshotServer, config)
    keep = {"keep": ZAB_KEEPS} if issubclass(cls, ZabSnapshotServer) else {}
    constants = {"nodes": len(config.nodes), "max_epoch": UNBOUNDED, "max_iteration": UNBOUNDED}
    parts = ZabApi(service, cls(**constants, **keep), config).assemble(
        default,
        ID,
        concurrent=True,
        conversions=choose_conversions(config.journal),
        delays={zab_store_server.Timer.HEARTBEAT: PERIOD, zab_store_server.Timer.ELECTION: (1.0, 2.0)},
    )
    return with_earlier_schema(parts, default(**constants), config)


# -- timestamps --


class TimestampApi(RequestsApi):
    """The latest timestamp wins."""

    max_value = 1024

    def copies(self, instance: Instance, state: Any) -> Iterable[Copy]:
        """Only a stopped node of an earlier version has a log."""
        updates = [*state.log, *(update for _, update in state.copies.items())]
        return [(u.write.key, (u.clock, u.write.id), u.write.value) for u in updates]

    def count_copies(self, states: States) -> int:
        return sum(len(local.copies) for local in states.values())


def assemble_timestamp(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a replica of the store in which the latest timestamp wins."""
    cls = select_layered(spec, TimestampReplica, TimestampSnapshotReplica, config)
    if issubclass(cls, TimestampSnapshotReplica):
        cls = with_growing_tables(cls, empty_copies=lambda self: Table())
    conversions = choose_conversions(config.journal)
    conversions[Map[Key, Update | None]] = table_conversion(
        config.members(Replica), conversions, Key, Update, Table
    )
    constants = {"replicas": len(config.nodes), "max_id": UNBOUNDED, "batch": 100}
    parts = TimestampApi("timestamp-store", cls(**constants), config, quorum=1).assemble(
        TimestampReplica,
        ID,
        concurrent=True,
        conversions=conversions,
        delays={timestamp_replica.Timer.GOSSIP: PERIOD},
    )
    return with_earlier_schema(parts, TimestampReplica(**constants), config)


# -- quorums --


class QuorumApi(RequestsApi):
    """A quorum register for each key."""

    keyed = True

    def copies(self, instance: Instance, state: Any) -> Iterable[Copy]:
        return [(copy.key, (copy.version, copy.writer), copy.value) for copy in state.copies]

    def count_witnesses(self) -> int:
        return len(self.config.nodes) - int(self.protocol.write_quorum) + 1

    def status(self, gateway: Gateway) -> Mapping[str, Any]:
        quorums = {"read quorum": self.protocol.read_quorum, "write quorum": self.protocol.write_quorum}
        return {"role": "replica", **quorums, **super().status(gateway)}


def assemble_quorum(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a replica with a quorum register for each key."""
    quorums = read_quorums(config)
    protocol = select_protocol(spec, QuorumReplica)(replicas=len(config.nodes), max_id=UNBOUNDED, **quorums)
    parts = QuorumApi("quorum-register", protocol, config, quorum=max(quorums.values())).assemble(
        QuorumReplica,
        ID,
        conversions=choose_conversions(config.journal),
        delays={quorum_replica.Timer.RETRY: PERIOD},
    )
    return with_earlier_schema(parts, protocol, config)


def read_quorums(config: NodeConfig) -> dict[str, int]:
    """Return the quorum sizes that the cluster's constants set. The default is a majority.

    Raises:
        CallError: if a constant is invalid, or a read quorum could miss a write quorum.
    """
    nodes = len(config.nodes)
    quorums = dict.fromkeys(QUORUMS, nodes // 2 + 1)
    for constant in config.spec.constants:
        name, _, size = (part.strip() for part in constant.partition("="))
        if name not in quorums or size not in map(str, range(1, nodes + 1)):
            raise CallError(
                "cluster/quorums",
                f"`quorum-register` cannot run with `{constant}`",
                instead=f"Set only read_quorum and write_quorum, each to a number from 1 to {nodes}.",
            )
        quorums[name] = int(size)
    if sum(quorums.values()) <= nodes:
        raise CallError(
            "cluster/quorums",
            f"read_quorum={quorums['read_quorum']} and write_quorum={quorums['write_quorum']} "
            f"are too small for {nodes} nodes",
            why="A read could miss every node that has the latest write.",
            instead=f"Choose quorums whose sum is at least {nodes + 1}.",
        )
    return quorums
