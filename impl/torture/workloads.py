"""The requests that torture clients send: to a store, to another key-value or counter service, or to any protocol."""

import json
import time
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from random import Random
from typing import Any, Never

import httpx

from checker.lang.errors import CallError
from impl.cluster import settings
from impl.cluster.node_config import build_node_config
from impl.services.generic.notation import format_value, parse_value
from impl.services.generic.request_ids import RequestIds
from impl.services.generic.service import ProtocolService
from impl.services.registry import assemble
from impl.services.store.client import StoreClient
from impl.services.store.histories import Event, completion_event, invocation_event
from impl.storage.journal import decode_bytes
from impl.torture.recovery import RECOVERS_S
from specs.store import operations as op

KEYS = 5
LEASE_MS = 500
TRANSACTIONS = 0.2
"""Fraction of a store's operations that are transactions."""
COUNTER = "crdt-counter"
MODELS = {
    "store": "linearizable",
    "paxos": "linearizable",
    "zab": "linearizable",
    "quorum-register": "linearizable",
    "failover": "linearizable",
    "sequential-store": "sequential",
    "timestamp-store": "causal",
    "causal-store": "causal",
}
"""The consistency model of each service that has keys."""

Operation = tuple[Event, Callable[[StoreClient], Event]]
"""The fields of an invocation, and a function that sends the request and returns the fields of the completion."""


class Workload(ABC):
    """What the clients of one cluster do."""

    pause_s = 0.05  # between a client's requests, so that messages and timers get their share of the steps

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._cluster = settings.read(folder)
        self._service, self._nodes = self._cluster.service, [*self._cluster.nodes]

    def connect(self, number: int) -> list[StoreClient]:
        """Return the connections of a client, which picks one for each request. By default it stays with one node."""
        return [StoreClient(self._folder, 0.5, self._nodes[number % len(self._nodes)])]

    @abstractmethod
    def draw(self, rng: Random, value: str, history: Sequence[Event]) -> Operation:
        """Draw an operation. If that is a write, it must write `value`."""

    def find_violation(self, history: Sequence[Event]) -> str | None:
        """Check what a consistency model does not. The clients must have stopped, and all nodes must be connected.

        Raises:
            Unanswered: if a node does not answer.
        """
        return None


def choose_workload(folder: Path) -> Workload:
    """Return the workload for a cluster's service.

    Raises:
        CallError: if there is none.
    """
    service = settings.read(folder).service
    if service == "store":
        return StoreWorkload(folder)
    return RegisterWorkload(folder) if service in {*MODELS, COUNTER} else ProtocolWorkload(folder)


# -- any protocol --


class ProtocolWorkload(Workload):
    """Random requests of the protocol's command type, sent to random nodes."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        service = assemble(self._service, build_node_config(folder, self._cluster, self._nodes[0])).service
        if not isinstance(service, ProtocolService):
            raise CallError(
                "cluster/other-service",
                f"there is no torture workload for `{self._service}`",
                instead=f"Use `quorate cluster simulate {self._service}`.",
            )
        self._types, self.protocol = service.types, service.types.protocol
        self._ids = RequestIds(service.types)

    def connect(self, number: int) -> list[StoreClient]:
        return [StoreClient(self._folder, 0.1, node) for node in self._nodes]

    def draw(self, rng: Random, value: str, history: Sequence[Event]) -> Operation:
        """If the protocol takes no requests, read the state, to see that the node works."""
        types = self._types
        text = None if types.command is Never else format_value(types.draw(types.command, rng))

        def send(client: StoreClient) -> Event:
            response = (
                client.persist("POST", "/v1/requests", again=False, json={"text": text})
                if text
                else client.persist("GET", "/v1/state")
            )
            outcome = {200: "ok", 409: "fail"}.get(response.status_code, "info")
            return {**request, "type": outcome, "node": client.node, "response": response.json()}

        request = {"f": "request" if text else "state", "value": text}
        return request, send

    def decode(self, event: Event) -> tuple[Any, Any]:
        """Return the request of an event, and its reply or else None. Both get the id 0, since the node chose its own."""
        types, ids = self._types, self._ids
        request = parse_value(types, event["value"], types.command)
        if "reply" not in event.get("response", ()):
            return ids.with_id(request, 0), None
        data = json.loads(json.dumps(event["response"]["reply"]), object_hook=decode_bytes)
        return ids.with_id(request, 0), ids.with_id(types.codec.value(data, types.reply), 0)


# -- registers and counters --


class RegisterWorkload(Workload):
    """Gets and puts, or additions."""

    def draw(self, rng: Random, value: str, history: Sequence[Event]) -> Operation:
        first = len(history) // 20 if self._service == "paxos" else 0  # a key is written only once
        key = f"k{first + rng.randrange(KEYS)}"
        if self._service == COUNTER:
            request: Event = {"f": "add", "key": key, "value": rng.choice((-2, 1, 5))}
        elif rng.random() < 0.5:
            request = {"f": "write", "key": key, "value": value}
        else:
            request = {"f": "read", "key": key, "value": None}
        return request, lambda client: {**request, **send_request(client, request)}

    def find_violation(self, history: Sequence[Event]) -> str | None:
        """Check that keys are write-once, or that the nodes converge."""
        if self._service == "paxos":
            return self._find_second_value(history)
        if MODELS.get(self._service) == "linearizable":
            return None
        deadline = time.monotonic() + RECOVERS_S
        with ExitStack() as stack:
            clients = [stack.enter_context(StoreClient(self._folder, node=node)) for node in self._nodes]
            while (violation := self._find_divergence(history, clients)) and time.monotonic() < deadline:
                time.sleep(0.1)
        return violation

    def _find_second_value(self, history: Sequence[Event]) -> str | None:
        values = defaultdict(set)
        for event in history:
            if event["type"] == "ok" and event["value"] is not None:
                values[event["key"]].add(event["value"])
        return next(
            (f"{key} had the values {sorted(seen)}" for key, seen in values.items() if len(seen) > 1), None
        )

    def _find_divergence(self, history: Sequence[Event], clients: list[StoreClient]) -> str | None:
        for key in (f"k{number}" for number in range(KEYS)):
            if self._service == COUNTER:
                values = [client.add(key, 0).json()["value"] for client in clients]
                if values[0] not in self._possible_sums(history, key):
                    return f"{key} is {values[0]}, which is not the sum of its additions"
            else:
                values = [client.get(key).text for client in clients]
            if len({*values}) > 1:
                return f"the nodes do not converge on {key}: {values}"
        return None

    def _possible_sums(self, history: Sequence[Event], key: str) -> set[int]:
        """Count each acknowledged addition once, and each one with an unknown outcome at most once."""
        additions = [event for event in history if event["key"] == key]
        sums = {sum(event["value"] for event in additions if event["type"] == "ok")}
        for event in additions:
            if event["type"] == "info":
                sums |= {total + event["value"] for total in sums}
        return sums


def send_request(client: StoreClient, request: Event) -> Event:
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


# -- the store --


def draw_operation(rng: Random, value: str) -> op.Operation:
    """Draw a single-key operation."""
    key = f"k{rng.randrange(KEYS)}"
    operations: list[op.Operation] = [
        op.Get(key),
        op.Get(key),
        op.Put(key, value.encode()),
        op.Delete(key),
        op.Add(key, 1),
    ]
    return rng.choices(operations, weights=[4, 4, 6, 1, 3])[0]


def draw_with_transactions(rng: Random, value: str) -> op.Operation:
    """Draw a single-key operation or a transaction."""
    first, second = (f"k{number}" for number in rng.sample(range(KEYS), 2))
    both = tuple(op.Write(key, value.encode()) for key in (first, second))
    operations: list[op.Operation] = [
        op.Transact((), both, (first,)),
        op.Transact((op.Condition(first),), (op.Write(second, value.encode(), LEASE_MS),), (first, second)),
        op.Transact((), (), (first, second)),
    ]
    return rng.choice(operations) if rng.random() < TRANSACTIONS else draw_operation(rng, value)


def execute(store: StoreClient, operation: op.Operation) -> op.Answer:
    """Execute an operation and return its result."""
    match operation:
        case op.Get(key):
            response = store.get(key)
            if response.status_code == 404:
                return op.Missing()
            return op.Entry(response.content, int(response.headers["Revision"]))
        case op.Put(key, value):
            return _write_result(store.put(key, value))
        case op.Delete(key):
            return _write_result(store.delete(key))
        case op.Add(counter, amount):
            return op.Count(store.add(counter, amount).json()["value"])
        case op.Transact():
            return _execute_transaction(store, operation)
    raise ValueError(f"unsupported operation: {operation}")


def _execute_transaction(store: StoreClient, transaction: op.Transact) -> op.Answer:
    """Execute a transaction that has no deletions and uses at most one lease duration."""
    lease_ms = max((write.lease_ms for write in transaction.writes), default=0) or None
    puts = {write.key: write.value for write in transaction.writes if write.value is not None}
    answer = store.transact(transaction.conditions, puts, get=transaction.reads, lease_ms=lease_ms).json()
    raw_entries = [answer["entries"][key] for key in transaction.reads]
    entries = tuple(
        op.Entry(entry["value"].encode(), entry["revision"]) if entry else None for entry in raw_entries
    )
    if "failed" in answer:
        failed = tuple((each["condition"] - 1, each["revision"]) for each in answer["failed"])
        return op.Unmet(failed, entries)
    return op.Committed(answer["revision"], entries)


def _write_result(response: httpx.Response) -> op.Answer:
    if response.status_code == 404:
        return op.Missing()
    return op.Written(response.json()["revision"])


class StoreWorkload(Workload):
    """Single-key operations and transactions, sent to any node without a pause."""

    pause_s = 0

    def connect(self, number: int) -> list[StoreClient]:
        return [StoreClient(self._folder, patience_s=5)]

    def draw(self, rng: Random, value: str, history: Sequence[Event]) -> Operation:
        operation = draw_with_transactions(rng, value)
        return invocation_event(0, 0, operation), lambda store: completion_event(
            0, 0, operation, execute(store, operation)
        )
