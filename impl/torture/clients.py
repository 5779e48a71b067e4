"""The torture workload: threads that send random requests to a store and record a history."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from random import Random

import httpx

from impl.cluster.client import Unanswered
from impl.services.store.client import StoreClient
from impl.services.store.histories import WATCH, Event, completion_event, invocation_event
from specs.store import operations as op

KEYS = 5
LEASE_MS = 500
TRANSACTIONS = 0.2
"""Fraction of operations that are transactions."""


class Clients:
    """Threads that send requests until they are stopped."""

    def __init__(
        self, folder: Path, count: int, seed: int, draw: Callable[[Random, str], op.Operation] | None = None
    ) -> None:
        """`draw(rng, value)` returns a random operation. If that is a write, it must write `value`."""
        self._draw = draw or draw_operation
        self.history: list[Event] = []
        self._folder = folder
        self._lock = threading.Lock()
        self._stop = threading.Event()
        self._processes = count
        self._failed: list[Exception] = []
        self._threads = [
            threading.Thread(target=self._work, args=(n, Random(f"{seed} {n}"))) for n in range(count)
        ]

    def start(self) -> None:
        """Start the threads."""
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Stop the threads, and wait for their last answers."""
        self._stop.set()
        for thread in self._threads:
            if thread.is_alive():  # no thread has started if the cluster did not start
                thread.join()
        if self._failed:
            raise self._failed[0]

    def count_answers(self) -> int:
        """Count the requests that the cluster has answered."""
        return count_completed(self.history)

    def _work(self, process: int, rng: Random) -> None:
        try:
            self._send_request(process, rng)
        except Exception as error:
            self._failed.append(error)

    def _send_request(self, process: int, rng: Random) -> None:
        serial = 0
        with StoreClient(self._folder, patience_s=5) as store:
            while not self._stop.is_set():
                serial += 1
                operation = self._draw(rng, f"{process}.{serial}")
                self.note(invocation_event(process, 0, operation))
                try:
                    answer = execute(store, operation)
                except Unanswered:
                    answer = None
                self.note(completion_event(process, 0, operation, answer))
                if answer is None:  # the request may still take effect, so continue as a new process
                    process = self._next()

    def _next(self) -> int:
        with self._lock:
            self._processes += 1
            return self._processes

    def note(self, event: Event) -> None:
        """Add an event to the history."""
        with self._lock:
            self.history.append({**event, "time": time.monotonic()})


def count_completed(history: Sequence[Event]) -> int:
    """Count the client operations that completed successfully."""
    return sum(event["type"] == "ok" and event["f"] != WATCH for event in history)


def draw_operation(rng: Random, value: str) -> op.Operation:
    """Draw a single-key operation, which older releases support too."""
    key = f"k{rng.randrange(KEYS)}"
    operations: list[op.Operation] = [
        op.Get(key),
        op.Get(key),
        op.Put(key, value.encode()),
        op.Delete(key),
        op.Add(key, 1),
    ]
    return operations[rng.choices(range(5), [4, 4, 6, 1, 3])[0]]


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
    entries = tuple(entry and op.Entry(entry["value"].encode(), entry["revision"]) for entry in raw_entries)
    if "failed" in answer:
        failed = tuple((each["condition"] - 1, each["revision"]) for each in answer["failed"])
        return op.Unmet(failed, entries)
    return op.Committed(answer["revision"], entries)


def _write_result(answer: httpx.Response) -> op.Answer:
    if answer.status_code == 404:
        return op.Missing()
    return op.Written(answer.json()["revision"])
