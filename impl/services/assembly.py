"""The configuration and components that a service needs to run on a node."""

from collections.abc import Callable, Collection, Coroutine, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from attrs import Factory, frozen

from checker.lang import NodeProtocol, Sort
from checker.lang.errors import CallError
from checker.lang.hints import members, type_arguments
from checker.lang.protocol import M
from checker.lang.protocol import S as State
from impl.cluster.settings import SpecSettings, Timing
from impl.codec import Codec
from impl.host import Host
from impl.labels import number_in
from impl.monitoring.logs import Log, null_log
from impl.network.peers import Roster
from impl.node import Instance, Node, Service
from impl.schema import Schema
from impl.storage.journal import COMPACTING, VERSION, JournalCodec, ProtocolTypes
from impl.timers import Delays

if TYPE_CHECKING:
    from impl.services.generic.evolution import Evolution


@frozen
class NodeConfig:
    """A node's view of its cluster: its own label, the names of the initial nodes, and every node's client URL."""

    name: str  # the label
    nodes: tuple[str, ...]
    urls: Mapping[str, str]
    timing: Timing
    token: str
    journal: int = VERSION  # journal version; an older one selects the protocol of its release
    cluster: str = ""  # cluster ID
    log: Log = null_log
    folder: Path = Path()  # of the cluster
    spec: SpecSettings = Factory(SpecSettings)
    timers: Mapping[str, tuple[float, float]] = Factory(dict)
    tick: float | None = None  # in seconds
    lifts_bounds: bool = True  # whether a spec runs without the limits of its `SearchBound` constants

    def members(self, sort: type[Sort]) -> dict[Sort, str]:
        """Map the members of a sort to the names of the initial nodes that they represent."""
        return {sort(number): name for number, name in enumerate(self.nodes, 1)}

    def member[S: Sort](self, sort: type[S]) -> S:
        """Return the member of a sort that represents this node."""
        return sort(number_in(self.name) or self.nodes.index(self.name) + 1)


States = Mapping[Instance, Any]
"""The states of one node's instances."""


@frozen
class Export:
    """Computes the contents of a cluster, keys or counters, from the states of its nodes.

    The states of any `quorum` nodes include every acknowledged write.
    """

    quorum: int
    merge: Callable[[Sequence[States]], Mapping[str, bytes | int]]


@frozen
class Assembly:
    """A node with its service, ready to run."""

    node: Node
    service: Service
    codec: Codec
    names: Mapping[Sort, str]
    delays: Delays
    application: Callable[[Host], Any]  # the ASGI application
    deferrable_timers: Collection[Any] = ()  # timers that are postponed while a long message is arriving
    heartbeat: Any = None  # the heartbeat timer; heartbeats are also sent during a disk write
    journal_codec: Codec | None = None  # codec for journals, if different from `codec`
    digest_codec: Codec | None = None  # codec for state digests, if different from `codec`
    downgrade: Callable[[Any], Any] = lambda message: message  # for a peer of a lower `greetings.LEVEL`
    leave: Callable[[Host], Coroutine[Any, Any, None]] | None = None  # shutdown hook
    tolerates_disk_loss: bool = False  # True if no state must be durable, so a node may lose its disk
    runs: type[Any] | None = None  # the most general protocol supported, if not the default
    roster: Roster | None = None  # the membership, if it can change
    # What peers and the database must agree on. Links between nodes that have a schema also keep messages in order.
    schema: Schema | None = None
    # The schema before journal version `COMPACTING`, if it differed. A database that has it is still readable.
    earlier_schema: Schema | None = None
    evolution: Evolution | None = None  # accepts other schemas, for a spec that its user may change
    # True if a message to or from a peer would only repeat a large one that this peer is still receiving. It is dropped.
    is_redundant: Callable[[Any, Any], bool] = lambda message, large: False
    idle_slowdown: float = 1  # stretches the timers of instances that no client uses (`impl.timers`)
    export: Export | None = None  # how to merge the states of the nodes, if there is no leader to ask

    @property
    def message(self) -> Any:
        """The protocol's message type."""
        return type_arguments(type(self.node.protocol), NodeProtocol)[M]

    def script(self) -> JournalCodec:
        """Return the codecs and types for writing this node's journal."""
        protocol = self.node.protocol
        declared = type_arguments(type(protocol), NodeProtocol)[State]
        has_roles = len(members(declared)) > 1  # one codec reads the journals of all nodes
        kinds = ProtocolTypes.of(protocol, declared if has_roles else type(protocol.boot(self.node.me)))
        return JournalCodec(self.journal_codec or self.codec, self.digest_codec or self.codec, kinds)


def select_protocol[P](spec: type[Any] | None, default: type[P]) -> type[P]:
    """Return the protocol class for a service: `spec` if given, else the default.

    Raises:
        CallError: if `spec` is not a subclass of the default.
    """
    if spec is None:
        return default
    if not issubclass(spec, default):
        raise CallError(
            "cluster/other-protocol",
            f"`{spec.__name__}` is not a subclass of {default.__name__}",
            why="A service can only run protocols with the same state and messages as its own.",
            instead=f"Use a spec that derives from {default.__name__}.",
        )
    return spec


def select_layered(
    spec: type[Any] | None, default: type[Any], layer: type[Any], config: NodeConfig
) -> type[Any]:
    """Like `select_protocol`, with a layer on top of `default`. The journals of versions before `COMPACTING` lack it.

    The overrides of `spec` come first, so that the layer cannot hide them.
    """
    cls = select_protocol(spec, default)
    if issubclass(cls, layer) or config.journal < COMPACTING:
        return cls
    layered = layer if issubclass(layer, default) else frozen(type(default.__name__, (layer, default), {}))
    return layered if cls is default else frozen(type(cls.__name__, (cls, layered), {}))


def with_growing_tables(protocol: type[Any], **hooks: Callable[..., Any]) -> type[Any]:
    """Subclass a protocol to replace the representation hooks that tie its tables to the sorts of a model."""
    return frozen(type(f"Growing{protocol.__name__}", (protocol,), hooks))
