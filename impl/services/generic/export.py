"""Exports a service that has no single authoritative node, by merging the states of its nodes.

The file has the store's format, so `quorate cluster init --from` turns it into a `store`.
"""

from collections.abc import Sequence
from pathlib import Path

from checker.lang.errors import CallError
from impl.cluster import settings
from impl.cluster.client import Client, Unanswered, error_message
from impl.cluster.node_config import build_node_config
from impl.services.assembly import Export, States
from impl.services.generic.routes import REPLICA
from impl.services.registry import assemble
from specs.store import machine
from specs.store import operations as op

ENCODING_S = 300
"""Seconds that a node may take to encode its state."""


def cannot_export(service: str) -> CallError:
    """Build the error for a service without keys or counters."""
    return CallError(
        "cluster/other-service",
        f"this cluster runs `{service}`, which cannot be exported",
        why="An export holds keys and counters, and this service has neither.",
        instead="Stop all nodes (`quorate cluster stop`), and copy the whole folder of the cluster: the copy can be "
        "started in its place, also on other machines.",
    )


def fetch_merged(folder: Path) -> machine.State:
    """Read the running nodes, and return a state with every write that was acknowledged before this call.

    Raises:
        Unanswered: if too few nodes answer to guarantee that.
        CallError: if the service cannot be exported.
    """
    cluster = settings.read(folder)
    parts = assemble(cluster.service, build_node_config(folder, cluster, next(iter(cluster.nodes))))
    export, nodes, silent = parts.export, [], []
    if export is None:
        raise cannot_export(cluster.service)
    hint = dict[str, type(parts.node.protocol.boot(parts.node.me))]  # type: ignore[misc, valid-type]  # a computed type
    for name in cluster.nodes:
        try:
            with Client(folder, 2, name) as client:
                response = client.persist("GET", REPLICA, timeout=(2, ENCODING_S))
        except Unanswered:
            silent.append(name)
            continue
        if not response.is_success:
            raise Unanswered(f"{name}: {error_message(response)}", done=False)
        nodes.append(parts.codec.unpack(response.content, hint))
    if len(nodes) < export.quorum:
        raise Unanswered(
            f"no answer from {', '.join(silent)}. An export of `{cluster.service}` needs {export.quorum} of "
            f"{len(cluster.nodes)} nodes to include every acknowledged write.",
            done=False,
        )
    return to_store_state(export, nodes)


def to_store_state(export: Export, nodes: Sequence[States]) -> machine.State:
    """Return the state of a store that has the merged keys and counters."""
    rules, state = machine.Machine(max_size=1 << 62), machine.State()
    for name, value in sorted(export.merge(nodes).items()):
        state, _ = rules.perform(
            state, op.Add(name, value) if isinstance(value, int) else op.Put(name, value)
        )
    return state
