"""The torture workload for any protocol: random requests of its command type, sent to random nodes."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
from random import Random
from typing import Never

from checker.lang.errors import CallError
from impl.cluster import settings
from impl.cluster.client import Client, Unanswered
from impl.cluster.node_config import build_node_config
from impl.services.generic.notation import format_value
from impl.services.generic.service import ProtocolService
from impl.services.registry import assemble
from impl.torture.clients import KEYS, Clients

PAUSE_S = 0.05
"""Seconds between a client's requests, so that messages and timers get their share of the steps."""
EVENT_TYPES = {200: "ok", 409: "fail"}


class ProtocolClients(Clients):
    """Threads that send random requests. The history has one event per request, with its outcome."""

    def __init__(self, folder: Path, count: int, seed: int) -> None:
        super().__init__(folder, count, seed)
        cluster = settings.read(folder)
        self._nodes = [*cluster.nodes]
        service = assemble(cluster.service, build_node_config(folder, cluster, self._nodes[0])).service
        if not isinstance(service, ProtocolService):
            raise CallError(
                "cluster/other-service",
                f"there is no torture workload for `{cluster.service}`",
                instead=f"Use `quorate cluster simulate {cluster.service}`.",
            )
        self._service = service

    def count_answers(self) -> int:
        """Count the requests that a node accepted or refused."""
        return sum(event["type"] != "info" for event in self.history)

    def _send_request(self, process: int, rng: Random) -> None:
        with ExitStack() as stack:
            clients = [stack.enter_context(Client(self._folder, 0.1, node)) for node in self._nodes]
            while not self._stop.wait(PAUSE_S):
                self._send_one(process, rng.choice(clients), rng)

    def _send_one(self, process: int, client: Client, rng: Random) -> None:
        """Send a random request. If the protocol takes none, read the state, to see that the node works."""
        types = self._service.types
        query = {"instance": f"k{rng.randrange(KEYS)}"} if self._service.keyed else {}
        text = None if types.command is Never else format_value(types.draw(types.command, rng))
        event = {"process": process, "f": "request" if text else "state", "node": client.node, "value": text}
        try:
            response = (
                client.persist("POST", "/v1/requests", again=False, params=query, json={"text": text})
                if text
                else client.persist("GET", "/v1/state", params=query)
            )
        except Unanswered:
            self.note({**event, **query, "type": "info"})
        else:
            outcome = EVENT_TYPES.get(response.status_code, "info")
            self.note({**event, **query, "type": outcome, "response": response.json()})
