"""Builds a store node."""

from functools import partial
from typing import Any

from impl.host import Host
from impl.http.application import application
from impl.labels import name_in
from impl.node import Node
from impl.services.assembly import Assembly, NodeConfig, select_protocol
from impl.services.store import http
from impl.services.store.commit_guard import CommitGuard
from impl.services.store.digests import DIGEST, OMITTED
from impl.services.store.export_route import ExportRoute
from impl.services.store.kept_leases import withhold_kept_leases
from impl.services.store.leadership import Leadership, MonitoredService
from impl.services.store.listing_route import Listings
from impl.services.store.membership_route import Membership
from impl.services.store.protocol import EMPTY, apply, build_codec, with_store_log
from impl.services.store.roster import Roster
from impl.services.store.server import StoreNode, prepare_shutdown
from impl.services.store.state_encoding import full_state_conversion
from impl.services.store.watch_route import Watch
from impl.storage.journal import EARLIER
from specs.consensus.raft.server import Node as Server
from specs.consensus.raft.server import Timer
from specs.consensus.raft.snapshots import SnapshotServer
from specs.consensus.raft.store import HintingServer, StoreServer
from specs.consensus.raft.transfer import Transfer


def assemble(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a store node: a Raft server, its state machine and its HTTP application."""
    names = config.members(Server)
    default: type[Any] = HintingServer if config.journal == EARLIER else StoreServer
    server = with_store_log(select_protocol(spec or default, SnapshotServer), default, journal=config.journal)
    protocol = server(nodes=len(names))
    roster = Roster(names, config.urls)
    service = MonitoredService(EMPTY, Leadership(name_in(config.name), roster.name, config.log), roster)
    node = Node(protocol, config.member(Server))

    def app(host: Host) -> Any:
        store = StoreNode(host, service, roster)
        service.commit_guard = CommitGuard()
        service.connected = lambda: host.metrics.connected()
        routes = [
            *http.Store(store.execute, service.changes).routes,
            *Listings(store.read_through_log).routes,
            *Watch(store).routes,
            *ExportRoute(store, {"cluster": config.cluster}).routes,
            *Membership(store).routes,
        ]
        return application(
            "Quorate store",
            http.__doc__ or "",
            routes,
            host,
            store.status,
            config.token,
            partial(service.vitals, host),
        )

    return Assembly(
        node=node,
        service=service,
        codec=build_codec(names, full_state_conversion(apply)),
        journal_codec=build_codec(names, DIGEST),
        digest_codec=build_codec(names, OMITTED),
        names=roster.names,
        delays={
            Timer.ELECTION: config.timing.patience,
            Timer.HEARTBEAT: config.timing.heartbeat,
            Transfer.PATIENCE: config.timing.patience,
        },
        deferrable_timers={Timer.ELECTION},
        heartbeat=Timer.HEARTBEAT,
        application=app,
        downgrade=withhold_kept_leases,
        leave=prepare_shutdown,
        runs=SnapshotServer,
        roster=roster,
    )
