"""Builds the nodes of the simple services. Each runs its spec unchanged, with large bounds."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from operator import attrgetter
from typing import Any

from attrs import evolve

from checker.lang.errors import CallError
from impl.codec import BYTES, TEXT, Conversion
from impl.services.assembly import Assembly, NodeConfig, select_protocol
from impl.services.generic.routes import Gateway
from impl.services.generic.setup import assemble_protocol
from impl.services.simple.routes import CounterRoutes, KeyValueApi, KeyValueRoutes
from impl.timers import Delays
from specs.consensus import consensus, paxos_node, paxos_register_node, zab_messages, zab_store_server
from specs.consensus.zab_server import Phase
from specs.consistency import timestamp_replica
from specs.consistency.histories import Key
from specs.consistency.requests import Data, Get, Put
from specs.consistency.sequential_server import SequentialServer
from specs.counters import counter_replica
from specs.fault_tolerance import quorum_replica

UNBOUNDED = 1 << 62
"""An effectively unlimited bound. Only a model needs a real one."""
INTEGER: Conversion[int] = Conversion(to_data=int, from_data=int)
CONVERSIONS: dict[Any, Conversion[Any]] = {
    Key: TEXT,
    Data: BYTES,
    consensus.Value: BYTES,
    zab_messages.Value: INTEGER,  # Zab orders request ids
    paxos_register_node.RequestId: INTEGER,
    counter_replica.RequestId: INTEGER,
}
PERIOD = (0.2, 0.3)
"""Seconds between retransmissions, heartbeats or rounds of gossip."""
ZAB_DELAYS: Delays = {zab_store_server.Timer.HEARTBEAT: PERIOD, zab_store_server.Timer.ELECTION: (1.0, 2.0)}

QUORUM = KeyValueApi(
    "quorum-register", Put, Get, 4096, 4000, "keys that were read or written", used=len, keyed=True
)
PAXOS = evolve(
    QUORUM,
    service="paxos",
    put=lambda request, key, value: paxos_register_node.Put(request, value),
    get=lambda request, key: paxos_register_node.Get(request),
)
# The other stores rewrite their whole log with each write, and Zab sends it in one message to a node that joins.
SEQUENTIAL = KeyValueApi(
    "sequential-store",
    Put,
    Get,
    1024,
    1000,
    "writes",
    used=lambda states: sum(len(server.history) + len(server.pending) for server in states.values()),
)
ZAB = evolve(SEQUENTIAL, service="zab", unit="reads and writes", logs_reads=True)
TIMESTAMP = evolve(
    SEQUENTIAL,
    service="timestamp-store",
    used=lambda states: sum(len(local.log) for local in states.values()),
)


def assemble_paxos(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a node with a write-once register for each key."""
    cls = select_protocol(spec, paxos_register_node.PaxosRegisterNode)
    protocol = cls(acceptors=len(config.nodes), max_ballot=UNBOUNDED)
    return _assemble_store(
        PAXOS, protocol, config, {paxos_node.Timer.RETRY: (0.2, 0.6)}, len(config.nodes) // 2 + 1
    )


def assemble_zab(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a node of the linearizable store on Zab."""
    return _assemble_on_zab(ZAB, select_protocol(spec, zab_store_server.ZabStoreServer), config)


def assemble_sequential(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a node of the store on Zab that reads locally."""
    return _assemble_on_zab(SEQUENTIAL, select_protocol(spec, SequentialServer), config)


def assemble_quorum(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a replica with a quorum register for each key."""
    quorums = read_quorums(config)
    protocol = select_protocol(spec, quorum_replica.QuorumReplica)(
        replicas=len(config.nodes), max_id=UNBOUNDED, **quorums
    )
    shown = {name.replace("_", " "): size for name, size in quorums.items()}
    return _assemble_store(
        QUORUM, protocol, config, {quorum_replica.Timer.RETRY: PERIOD}, max(quorums.values()), lambda _: shown
    )


def assemble_timestamp(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a replica of the store in which the latest timestamp wins."""
    cls = select_protocol(spec, timestamp_replica.TimestampReplica)
    protocol = cls(replicas=len(config.nodes), max_id=UNBOUNDED, batch=100)
    return _assemble_store(TIMESTAMP, protocol, config, {timestamp_replica.Timer.GOSSIP: PERIOD}, quorum=1)


def assemble_counter(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a replica with a PN-Counter for each name."""
    cls = select_protocol(spec, counter_replica.CounterReplica)
    return assemble_protocol(
        cls(replicas=len(config.nodes), max_amount=UNBOUNDED, updates=UNBOUNDED),
        config,
        conversions=CONVERSIONS,
        keyed=True,
        id_of=attrgetter("id"),
        concurrent=True,
        routes=lambda gateway: CounterRoutes("crdt-counter", gateway).routes,
        status=lambda gateway: {"role": "replica", "counters": len(gateway.host.node.states)},
        delays={counter_replica.Timer.GOSSIP: PERIOD},
        title="Quorate crdt-counter",
    )


def read_quorums(config: NodeConfig) -> dict[str, int]:
    """Return the quorum sizes that the cluster's constants set. The default is a majority.

    Raises:
        CallError: if a constant is invalid, or a read quorum could miss a write quorum.
    """
    nodes = len(config.nodes)
    quorums = dict.fromkeys(("read_quorum", "write_quorum"), nodes // 2 + 1)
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


def _assemble_on_zab(api: KeyValueApi, cls: type[Any], config: NodeConfig) -> Assembly:
    protocol = cls(nodes=len(config.nodes), max_epoch=UNBOUNDED, max_iteration=UNBOUNDED)
    return _assemble_store(api, protocol, config, ZAB_DELAYS, len(config.nodes) // 2 + 1, _zab_status)


def _zab_status(gateway: Gateway) -> dict[str, Any]:
    """Report the primary and its epoch as the store reports its leader and term."""
    node = gateway.host.node
    server = node.states[""]
    role = "leader" if server.leader == node.me else "follower"
    return {"role": role if server.phase is Phase.BROADCAST else "candidate", "term": server.current_epoch}


def _assemble_store(
    api: KeyValueApi,
    protocol: Any,
    config: NodeConfig,
    delays: Delays,
    quorum: int,
    status: Callable[[Gateway], Mapping[str, Any]] = lambda gateway: {},
) -> Assembly:
    def find_trouble(gateway: Gateway) -> str:
        if api.logs_reads and api.used(gateway.host.node.states) >= api.capacity:
            return f"it has reached its limit of {api.capacity:,} {api.unit}"
        if (reached := 1 + len(gateway.host.metrics.connected())) < quorum:
            return f"it reaches {reached} of {len(config.nodes)} nodes, and needs {quorum}"
        return "it has no leader" if status(gateway).get("role") == "candidate" else ""

    return assemble_protocol(
        protocol,
        config,
        conversions=CONVERSIONS,
        keyed=api.keyed,
        id_of=attrgetter("id"),
        concurrent=not api.keyed,
        routes=lambda gateway: KeyValueRoutes(api, gateway).routes,
        status=lambda gateway: {
            "role": "replica",
            **status(gateway),
            "used": api.used(gateway.host.node.states),
            "capacity": api.capacity,
        },
        trouble=find_trouble,
        delays=delays,
        reads_back=api.keyed,  # too slow for a log
        title=f"Quorate {api.service}",
    )
