"""A failure detector: each node reports which nodes it suspects.

The protocol is `specs.availability.heartbeat_node`. One tick is one heartbeat interval.
"""

from __future__ import annotations

from functools import partial
from typing import Any, cast

from impl.codec import Codec
from impl.host import Host
from impl.http.application import application
from impl.node import Node
from impl.services.assembly import Assembly, NodeConfig, select_protocol
from impl.services.replicas.reply_service import ReplyService
from specs.availability.failure_detector import Process
from specs.availability.heartbeat_node import HeartbeatNode, Timer

SHORTEST, LONGEST = 3, 100
"""Initial and maximum suspicion timeout in ticks. The timeout grows with each false suspicion."""


def assemble(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a failure detector node."""
    names = config.members(Process)
    protocol = select_protocol(spec, HeartbeatNode)(processes=len(names), shortest=SHORTEST, longest=LONGEST)

    def status(host: Host) -> dict[str, Any]:
        local, detector = host.node.states.get(""), cast(Any, protocol)
        suspects = (
            [] if local is None else [name for peer, name in names.items() if detector.suspects(local, peer)]
        )
        return {"role": "detector", "suspects": suspects}

    def app(host: Host) -> Any:
        return application(
            "Quorate failure detector", __doc__ or "", [], host, partial(status, host), config.token
        )

    delays = {Timer.TICK: config.timing.heartbeat}
    return Assembly(
        Node(protocol, config.member(Process)),
        ReplyService([""]),
        Codec(names),
        names,
        delays,
        app,
        tolerates_disk_loss=True,
    )
