"""The services by name. Each is imported on first use, so a node loads only the service that it runs."""

from __future__ import annotations

from importlib import import_module
from typing import Any

from checker.lang.errors import CallError, suggestion
from impl.services.assembly import Assembly, Place

SERVICES = {
    "store": "impl.services.store.setup:assemble",
    "two-phase-bank": "impl.services.bank.setup:assemble_two_phase",
    "three-phase-bank": "impl.services.bank.setup:assemble_three_phase",
    "causal-store": "impl.services.replicas.causal:assemble",
    "failover": "impl.services.replicas.failover:assemble",
    "failure-detector": "impl.services.replicas.detector:assemble",
}
"""The services by their names in `cluster.toml`, each with a function that makes an `Assembly` for a `Place`."""


def check_service(service: str, nodes: int) -> None:
    """Check that a service exists, and that it can run on this number of nodes.

    Raises:
        CallError: if not.
    """
    if service not in SERVICES:
        raise CallError(
            "cluster/no-service",
            f"there is no service `{service}`",
            why="`service` in cluster.toml says what the nodes run.",
            instead=suggestion(service, SERVICES),
        )
    if service == "failover" and nodes == 1:
        raise CallError(
            "cluster/alone",
            "one node alone cannot run `failover`",
            why="A primary needs another node that can take over.",
            instead="Take two nodes or more; or `--service store`, which also one node runs.",
        )


def assemble(service: str, place: Place, spec: type[Any] | None = None) -> Assembly:
    """The parts of a node.  With `spec`, the node runs that protocol in place of the usual one.

    Raises:
        CallError: if the service does not exist, or cannot run on this protocol.
    """
    check_service(service, len(place.nodes))
    module, _, function = SERVICES[service].partition(":")
    made: Assembly = getattr(import_module(module), function)(place, spec)
    return made
