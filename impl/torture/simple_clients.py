"""The torture workload for the simple services: gets and puts, or additions, with each client on one node."""

from __future__ import annotations

import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path
from random import Random
from typing import Any

from impl.cluster import settings
from impl.cluster.client import Unanswered
from impl.services.registry import NODE_BOUND
from impl.services.store.client import StoreClient
from impl.torture.clients import KEYS, Clients
from impl.torture.protocol_clients import PAUSE_S
from impl.torture.recovery import RECOVERS_S

COUNTER = "crdt-counter"
MODELS = {
    "paxos": "linearizable",
    "zab": "linearizable",
    "quorum-register": "linearizable",
    "sequential-store": "sequential",
    "timestamp-store": "causal",
}
"""The consistency model of each service that has registers."""


class SimpleClients(Clients):
    """Threads that send requests, and record a history of registers or of additions."""

    def __init__(self, folder: Path, count: int, seed: int) -> None:
        super().__init__(folder, count, seed)
        cluster = settings.read(folder)
        self._service, self._nodes = cluster.service, [*cluster.nodes]
        self._answers = 0

    def count_answers(self) -> int:
        """Count the requests that a node answered, if only to say that it is full."""
        return self._answers

    def _send_request(self, process: int, rng: Random) -> None:
        serial = 0
        with StoreClient(self._folder, 0.5, self._nodes[process % len(self._nodes)]) as client:
            while not self._stop.wait(PAUSE_S):
                serial += 1
                request = {"process": process, **self._draw_request(rng, f"{process}.{serial}")}
                self.note({**request, "type": "invoke"})
                try:
                    outcome = send(client, request)
                except Unanswered as error:
                    outcome = {"type": "info" if error.done is None else "fail"}
                else:
                    with self._lock:
                        self._answers += 1
                self.note({**request, **outcome})
                if outcome["type"] == "info":  # it may still take effect, so continue as a new process
                    process = self._next()

    def _draw_request(self, rng: Random, value: str) -> dict[str, Any]:
        first = len(self.history) // 20 if self._service == "paxos" else 0  # a key is written only once
        key = f"k{first + rng.randrange(KEYS)}"
        if self._service == COUNTER:
            return {"f": "add", "key": key, "value": rng.choice((-2, 1, 5))}
        if rng.random() < 0.5:
            return {"f": "write", "key": key, "value": value}
        return {"f": "read", "key": key, "value": None}

    def find_violation(self) -> str | None:
        """Check what a consistency model does not: that keys are write-once, or that the nodes converge.

        The clients must have stopped, and all nodes must be connected.

        Raises:
            Unanswered: if a node does not answer.
        """
        if self._service == "paxos":
            return self._find_second_value()
        if self._service not in {COUNTER, *NODE_BOUND}:
            return None
        deadline = time.monotonic() + RECOVERS_S
        with ExitStack() as stack:
            clients = [stack.enter_context(StoreClient(self._folder, node=node)) for node in self._nodes]
            while (violation := self._find_divergence(clients)) and time.monotonic() < deadline:
                time.sleep(0.1)
        return violation

    def _find_second_value(self) -> str | None:
        values = defaultdict(set)
        for event in self.history:
            if event["type"] == "ok" and event["value"] is not None:
                values[event["key"]].add(event["value"])
        return next(
            (f"{key} had the values {sorted(seen)}" for key, seen in values.items() if len(seen) > 1), None
        )

    def _find_divergence(self, clients: list[StoreClient]) -> str | None:
        for key in (f"k{number}" for number in range(KEYS)):
            if self._service == COUNTER:
                values = [client.add(key, 0).json()["value"] for client in clients]
                if values[0] not in self._possible_sums(key):
                    return f"{key} is {values[0]}, which is not the sum of its additions"
            else:
                values = [client.get(key).text for client in clients]
            if len({*values}) > 1:
                return f"the nodes do not converge on {key}: {values}"
        return None

    def _possible_sums(self, key: str) -> set[int]:
        """Count each acknowledged addition once, and each one with an unknown outcome at most once."""
        additions = [event for event in self.history if event["key"] == key]
        sums = {sum(event["value"] for event in additions if event["type"] == "ok")}
        for event in additions:
            if event["type"] == "info":
                sums |= {total + event["value"] for total in sums}
        return sums


def send(client: StoreClient, request: dict[str, Any]) -> dict[str, Any]:
    """Send a request, and return the fields of its completion event."""
    f, key, value = request["f"], request["key"], request["value"]
    if f == "read":
        response = client.get(key)
    else:
        response = client.add(key, value) if f == "add" else client.put(key, value.encode())
    status = response.status_code
    if f == "read" and status in {200, 404}:
        return {"type": "ok", "value": response.text if status == 200 else None}
    return {"type": "ok" if status == 200 else "fail"}
