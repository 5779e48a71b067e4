"""Builds a node for any protocol. A service adds its own value types and routes."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from enum import Enum
from typing import Any, Never

from starlette.routing import Route

from checker.lang import NodeProtocol
from checker.lang.consistency import checks_every_reply
from checker.lang.errors import CallError, suggestion
from checker.lang.hints import type_arguments
from checker.lang.node_class import list_periods
from checker.lang.node_handlers import list_running_classes, parts_of
from checker.lang.node_steps import find_original
from checker.lang.protocol import N
from impl.codec import Codec, Conversion, Names
from impl.countdowns import DEFAULT_TICK_S
from impl.host import Host
from impl.http.application import application
from impl.monitoring.metrics import STARTS, Vitals
from impl.services.assembly import Assembly, NodeConfig
from impl.services.generic.node import CheckedNode, InPlaceNode
from impl.services.generic.notation import format_value
from impl.services.generic.request_ids import RequestIds
from impl.services.generic.routes import Gateway
from impl.services.generic.service import ProtocolService
from impl.services.generic.types import Types
from impl.timers import Delays

SHORT, LONG = (0.1, 0.2), (0.5, 1.0)
"""Default timeout ranges in seconds. Heartbeats must be much more frequent than the timeouts that await them."""
PERIODIC = ("beat", "tick", "ping", "gossip", "sync", "alive", "resend", "retransmit")
"""A timer whose name contains one of these words gets the short range."""
PERIOD = (0.2, 0.3)
"""Seconds between the retransmissions, heartbeats or rounds of gossip of a library service."""
UNBOUNDED = 1 << 62
"""An effectively unlimited bound. Only a model needs a real one."""
INTEGER: Conversion[int] = Conversion(to_data=int, from_data=int)


def assemble_protocol(
    protocol: Any,
    config: NodeConfig,
    *,
    conversions: Mapping[Any, Conversion[Any]] | None = None,
    keyed: bool = False,
    id_of: Callable[[Any], Hashable] | None = None,
    concurrent: bool = False,
    routes: Callable[[Gateway], Sequence[Route]] = lambda gateway: (),
    status: Callable[[Gateway], Mapping[str, Any]] = lambda gateway: {},
    vitals: Callable[[Gateway], Vitals] = lambda gateway: Vitals(),
    service_class: Callable[..., ProtocolService] = ProtocolService,
    delays: Delays | None = None,
    reads_back: bool = True,
    title: str = "",
) -> Assembly:
    """Build a node that runs `protocol`, whose node sort must have one member for each node in `config`.

    `conversions` replace model types at run time. With `keyed`, there is one instance of the protocol per name.
    `id_of` returns the unique id that a command and its reply share, by default their `RequestId`;
    `concurrent` then lets requests overlap.
    `routes` and `status` add to or replace the generic ones, `vitals` reports the node's health, and `delays`
    replaces default timeouts. `reads_back` decodes what a step has changed before the step takes effect.

    Raises:
        CallError: if a type cannot be encoded, or `config` names a timer that the protocol lacks.
    """
    types = build_types(protocol, config, conversions or {})
    schema = types.schema()
    me, tick_s = config.member(_find_node_sort(protocol)), config.tick or DEFAULT_TICK_S
    if list_running_classes(type(find_original(protocol))) and reads_back and not (keyed or conversions):
        node: CheckedNode = InPlaceNode(types, me, config.log, tick_s=tick_s)
    else:
        node = CheckedNode(types, me, config.log, reads_back=reads_back, tick_s=tick_s)
    if ids := RequestIds(types):
        id_of = ids.id_of
    concurrent = concurrent and id_of is not None
    if id_of is None and checks_every_reply(type(find_original(protocol))):
        id_of = without_ids  # the check has paired each reply with the latest request too
    service = service_class(types, keyed=keyed, id_of=id_of)

    def find_vitals(gateway: Gateway) -> Vitals:
        names = sorted(timer_name(timer) for _, timer in node.failing_timers & node.timers)
        return Vitals(f"the handler of the timer `{names[0]}` fails") if names else vitals(gateway)

    def app(host: Host) -> Any:
        gateway = Gateway(host, service, ids, concurrent=concurrent)
        by_path = {route.path: route for route in (*gateway.routes, *routes(gateway))}
        return application(
            title or f"Quorate {type(protocol).__name__}",
            type(protocol).__doc__ or "",
            [*by_path.values()],
            host,
            lambda: {"role": "node", **status(gateway), "failed steps": node.failures},
            config.token,
            lambda: find_vitals(gateway) if host.metrics.turns else Vitals(STARTS),
        )

    declared = {
        name: seconds
        for part in parts_of(type(protocol))
        for name, seconds in list_periods(part.code).items()
    }
    chosen = choose_delays(types, {**declared, **(delays or {})}, config.timers)
    return Assembly(node, service, types.codec, types.nodes, chosen, app, schema=schema)


def build_types(protocol: Any, config: NodeConfig, conversions: Mapping[Any, Conversion[Any]]) -> Types:
    """Return the types of a protocol that runs on the nodes of `config`."""
    return Types(protocol, config.members(_find_node_sort(protocol)), conversions)


def _find_node_sort(protocol: Any) -> Any:
    return type_arguments(type(protocol), NodeProtocol)[N]


def table_conversion(
    names: Names,
    conversions: Mapping[Any, Conversion[Any]],
    key: Any,
    value: Any,
    table: Callable[[Any], Any],
) -> Conversion[Any]:
    """Return the conversion for a map that runs as a `table` with any keys. It is encoded as a list of pairs."""
    codec, pairs = Codec(names, conversions), tuple[tuple[key, value], ...]
    return Conversion(
        to_data=lambda items: codec.plain(
            tuple(sorted(items.items(), key=lambda item: repr(item[0]))), pairs
        ),
        from_data=lambda data: table(codec.value(data, pairs)),
    )


def without_ids(value: Any) -> None:
    """An `id_of` for a protocol that replies to the last request that it has accepted, if to any."""


def timer_name(timer: Any) -> str:
    """Return the key of a timer in the `[timers]` table of `cluster.toml`."""
    if isinstance(timer, Enum):
        return timer.name
    return timer if isinstance(timer, str) else format_value(timer)


def choose_delays(types: Types, preset: Delays, configured: Mapping[str, tuple[float, float]]) -> Delays:
    """Return each timer's timeout range: from `cluster.toml`, else from the service or the spec, else a default."""
    timers = {
        timer_name(timer): timer for timer in ([] if types.timer is Never else types.values(types.timer))
    }
    # Earlier releases wrote the name of a string timer in quotes.
    quoted = {format_value(timer): name for name, timer in timers.items()}
    configured = {quoted.get(name, name): delay for name, delay in configured.items()}
    for name in configured:
        if name not in timers:
            raise CallError(
                "cluster/unreadable",
                f"[timers] in cluster.toml names `{name}`, and the protocol has no such timer",
                instead=suggestion(name, timers),
            )
    return {
        timer: configured.get(name)
        or preset.get(timer)
        or (SHORT if any(word in name.lower() for word in PERIODIC) else LONG)
        for name, timer in timers.items()
    }
