"""The parts that a service needs to run on a node."""

from __future__ import annotations

from collections.abc import Callable, Collection, Coroutine, Mapping
from typing import Any, TypeVar

from attrs import frozen

from checker.lang import NodeProtocol, Sort
from checker.lang.errors import CallError
from checker.lang.hints import type_arguments
from checker.lang.protocol import M
from impl.cluster.settings import Timing
from impl.codec import Codec
from impl.host import Host
from impl.labels import number_in
from impl.monitoring.logs import Log, unread
from impl.network.peers import Roster
from impl.node import Node, Service
from impl.storage.journal import VERSION, Kinds, Script
from impl.timers import Delays

P = TypeVar("P")
S = TypeVar("S", bound=Sort)


@frozen
class Place:
    """The place of a node in its cluster: its label, the names of the first nodes, and the URLs of all nodes for clients."""

    name: str  # the label
    nodes: tuple[str, ...]
    urls: Mapping[str, str]
    timing: Timing
    token: str
    journal: int = VERSION  # that of an earlier version is explained by the protocol of that time
    cluster: str = ""  # the identity of the cluster
    log: Log = unread

    def members(self, sort: type[Sort]) -> dict[Sort, str]:
        """The members of a sort, with the names of the first nodes, for which they stand."""
        return {sort(number): name for number, name in enumerate(self.nodes, 1)}

    def member(self, sort: type[S]) -> S:
        """The member of a sort that this node is."""
        return sort(number_in(self.name) or self.nodes.index(self.name) + 1)


@frozen
class Assembly:
    """A node with its service, ready to run."""

    node: Node
    service: Service
    codec: Codec
    names: Mapping[Sort, str]
    delays: Delays
    application: Callable[[Host], Any]  # the ASGI application
    patient: Collection[Any] = ()  # timers that wait for messages: put off while a long message arrives
    heartbeat: Any = None  # the timer for heartbeats, which a node also sends during a write
    noted: Codec | None = None  # the codec for journals, if they need another one
    brief: Codec | None = None  # the codec for digests of states, if they need another one
    for_released: Callable[[Any], Any] = lambda message: (
        message
    )  # what released versions get in place of a message
    leave: Callable[[Host], Coroutine[Any, Any, None]] | None = None  # what the node does before it stops
    forgets: bool = False  # whether nodes may lose their disks, since they promise nothing
    runs: type[Any] | None = None  # the most general protocol that the service runs, if not the usual one
    roster: Roster | None = None  # who the nodes are, if that can change

    @property
    def message(self) -> Any:
        """The type of messages."""
        return type_arguments(type(self.node.protocol), NodeProtocol)[M]

    def script(self) -> Script:
        """How the journal of the node is written."""
        protocol = self.node.protocol
        kinds = Kinds.of(protocol, type(protocol.boot(self.node.me)))
        return Script(self.noted or self.codec, self.brief or self.codec, kinds)


def fitting(spec: type[Any] | None, usual: type[P]) -> type[P]:
    """The protocol for a service: the usual one, or a subclass of it.

    Raises:
        CallError: if it is not a subclass.
    """
    if spec is None:
        return usual
    if not issubclass(spec, usual):
        raise CallError(
            "cluster/other-protocol",
            f"`{spec.__name__}` is no {usual.__name__}",
            why="A service runs on protocols whose nodes hold and say the same things.",
            instead=f"Give a spec that derives from {usual.__name__}.",
        )
    return spec
