"""The parts of a node of the store."""

from __future__ import annotations

from functools import partial
from typing import Any

from impl.host import Host
from impl.http.application import application
from impl.labels import name_in
from impl.node import Node
from impl.services.assembly import Assembly, Place, fitting
from impl.services.store import http
from impl.services.store.digests import DIGEST, NOTHING
from impl.services.store.earlier_versions import readable
from impl.services.store.export_route import ExportRoute
from impl.services.store.leadership import Leadership, Observed
from impl.services.store.membership_route import Membership
from impl.services.store.packed_states import whole_states
from impl.services.store.protocol import EMPTY, apply, codec_of, storing
from impl.services.store.roster import Roster
from impl.services.store.server import StoreNode, leave
from impl.services.store.watch_route import Watch
from impl.storage.journal import EARLIER
from specs.consensus.raft_server import Node as Server
from specs.consensus.raft_server import Timer
from specs.consensus.raft_snapshots import SnapshotServer
from specs.consensus.raft_store import HintingServer, StoreServer
from specs.consensus.raft_transfer import Transfer


def assemble(place: Place, spec: type[Any] | None = None) -> Assembly:
    """A server of Raft with a state machine, and HTTP in front of it."""
    names = place.members(Server)
    usual: type[Any] = HintingServer if place.journal == EARLIER else StoreServer
    server = storing(fitting(spec or usual, SnapshotServer), usual, journal=place.journal)
    protocol = server(nodes=len(names))
    roster = Roster(names, place.urls)
    service = Observed(EMPTY, Leadership(name_in(place.name), roster.name, place.log), roster)
    node = Node(protocol, place.member(Server))

    def app(host: Host) -> Any:
        store = StoreNode(host, service, roster)
        service.connected = lambda: host.figures.connected()
        routes = [
            *http.Store(store.ask, service.changes).routes,
            *Watch(store).routes,
            *ExportRoute(store, {"cluster": place.cluster}).routes,
            *Membership(store).routes,
        ]
        return application(
            "Quorate store",
            http.__doc__ or "",
            routes,
            host,
            store.status,
            place.token,
            partial(service.vitals, host),
        )

    return Assembly(
        node=node,
        service=service,
        codec=codec_of(names, whole_states(apply)),
        noted=codec_of(names, DIGEST),
        brief=codec_of(names, NOTHING),
        names=roster.names,
        delays={
            Timer.ELECTION: place.timing.patience,
            Timer.HEARTBEAT: place.timing.heartbeat,
            Transfer.PATIENCE: place.timing.patience,
        },
        patient={Timer.ELECTION},
        heartbeat=Timer.HEARTBEAT,
        application=app,
        for_released=readable,
        leave=leave,
        runs=SnapshotServer,
        roster=roster,
    )
