"""A failure detector: each node shows which nodes it suspects.

The protocol is `specs.availability.heartbeat_node`.  A tick is the time between two heartbeats.
"""

from __future__ import annotations

from functools import partial
from typing import Any, cast

from impl.codec import Codec
from impl.host import Host
from impl.http.application import application
from impl.node import Node
from impl.services.assembly import Assembly, Place, fitting
from impl.services.replicas.reply_service import ReplyService
from specs.availability.failure_detector import Process
from specs.availability.heartbeat_node import HeartbeatNode, Timer

SHORTEST, LONGEST = 3, 100
"""Ticks without a heartbeat until a node is suspected: at the start, and after many false suspicions."""


def assemble(place: Place, spec: type[Any] | None = None) -> Assembly:
    """A node that watches the others."""
    names = place.members(Process)
    protocol = fitting(spec, HeartbeatNode)(processes=len(names), shortest=SHORTEST, longest=LONGEST)

    def status(host: Host) -> dict[str, Any]:
        local, watching = host.node.states.get(""), cast(Any, protocol)
        suspects = (
            [] if local is None else [name for peer, name in names.items() if watching.suspects(local, peer)]
        )
        return {"role": "detector", "suspects": suspects}

    def app(host: Host) -> Any:
        return application(
            "Quorate failure detector", __doc__ or "", [], host, partial(status, host), place.token
        )

    delays = {Timer.TICK: place.timing.heartbeat}
    return Assembly(
        Node(protocol, place.member(Process)),
        ReplyService([""]),
        Codec(names),
        names,
        delays,
        app,
        forgets=True,
    )
