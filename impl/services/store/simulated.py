"""The store in simulated time, and its clients."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import Any, cast

from checker.lang import Request, evolve
from checker.lang.values import number_of
from impl.node import Input
from impl.services.store import operations as op
from impl.services.store import simulated_changes
from impl.services.store.changes import Missing
from impl.services.store.histories import answered, called, watched
from impl.services.store.lease_timer import no_request, wait_ms
from impl.services.store.machine import State, is_read, perform
from impl.services.store.protocol import command_of
from impl.services.store.replicated import Replicated
from impl.services.store.simulated_changes import Change
from impl.services.store.watching import Keys, Watcher
from impl.simulation.cluster import Cluster, Host, Parts
from impl.simulation.services import Served
from impl.simulation.users import Event, History, User
from impl.timers import Delays
from specs.consensus.raft_reads import Read
from specs.consensus.raft_server import Role
from specs.consensus.raft_snapshots import SnapshotServer
from specs.consensus.raft_store import Candidacy
from specs.consensus.raft_transfer import Transfer

MAX_LOG = 6
GIVES_UP = 0.01
"""The share of retries at which a client gives up, and never learns the outcome."""
LEASE_MS = 100
EXPIRES_MS = 150
TELLS_S = 0.05
"""Seconds between two looks whether the log has to hear that time has passed."""
LOOKS_S = (0.02, 0.2)
"""Seconds between two looks of a watcher."""
MOVES = 0.1
"""How often it goes to another node without need."""
HANDS_OVER_S = (0.1, 3.0)
AT_ONCE_S = (0.01, 1.0)


class StoreUser(User):
    """A user whose operations are those of the store."""

    left: list[op.Operation]

    def called(self, time: float) -> Event | None:
        """All operations belong to the history, except for the opening of a session."""
        return None if isinstance(self.left[0], op.Open) else called(self.name, time, self.left[0])

    def answered(self, time: float, answer: op.Answer | None) -> Event | None:
        """The same for the end of an operation."""
        return None if isinstance(self.left[0], op.Open) else answered(self.name, time, self.left[0], answer)


class Client(StoreUser):
    """A client with a session of its own, in which a repeated request has its effect once."""

    def __init__(
        self, cluster: Cluster, name: int, operations: Sequence[op.Operation], history: History
    ) -> None:
        super().__init__(cluster, name, [op.Open(), *operations], history)
        self._session = 0
        self._serial = 0
        self._seen: dict[str, op.Answer] = {}  # by key: the last answer about an entry

    @classmethod
    def drawn(cls, chance: Random) -> op.Operation:
        """Operations on two keys, a counter and a lock.  Expected values are filled in when the request is sent."""
        key, value = chance.choice("xy"), b"%d" % chance.getrandbits(48)
        operations: list[op.Operation] = [
            op.Get(key),
            op.Get(key),
            op.Put(key, value),
            op.Put(key, value),
            op.Put(key, value, revision=0),
            op.Swap(key, None, value),
            op.Delete(key),
            op.Delete(key, revision=0),
            op.Add("c", 1),
            op.Add("c", 1),
            op.Acquire("l", "", LEASE_MS),
            op.Transact((), (), ("x", "y")),
            op.Transact((op.Condition(key, 0),), (op.Write("x", value), op.Write("y", value))),
            op.Transact((), (op.Write(key, value, EXPIRES_MS),)),
            op.Transact((), (op.Write(key, value, EXPIRES_MS), op.Write("z", value))),
            op.Transact((op.Condition(key, value=b""),), (op.Write("y", value), op.Write("x", None)), ("x",)),
        ]
        return chance.choice(operations)

    def ask(self) -> None:
        """Send the next request.  A conditional operation expects the value that the client saw last."""
        if self.left:
            self.left[0] = self._expecting(self.left[0])
        super().ask()

    def _expecting(self, operation: op.Operation) -> op.Operation:
        match operation:
            case op.Swap(key):
                seen = self._seen.get(key)
                return evolve(operation, old=seen.value if isinstance(seen, op.Entry) else None)
            case op.Put(key, revision=int()):
                return evolve(operation, revision=getattr(self._seen.get(key), "revision", 0))
            case op.Delete(key, revision=int()):
                return evolve(operation, revision=getattr(self._seen.get(key), "revision", 0) or None)
            case op.Transact(conditions=(condition,)):
                return evolve(operation, conditions=(self._known(condition),))
            case op.Acquire():
                return evolve(operation, owner=f"client {self.name}")
        return operation

    def _known(self, condition: op.Condition) -> op.Condition:
        """A condition with the value or the revision that the client saw last."""
        seen = self._seen.get(condition.key)
        if not isinstance(seen, op.Entry):
            return op.Condition(condition.key, 0)
        if condition.value is None:
            return op.Condition(condition.key, seen.revision)
        return op.Condition(condition.key, value=seen.value)

    def command(self, host: Host) -> tuple[str, Any]:
        """A request of the session, or a read."""
        if is_read(self.left[0], self._session):
            return "", Read()
        read_ms, clock = int(host.clock() * 1000), number_of(host.me)
        return "", command_of(self.left[0], read_ms, clock, self._session, self._serial)

    def retry(self, *, done: bool | None) -> None:
        """Send the request again, since it has its effect once.  From time to time the client gives up."""
        if self.cluster.chance.random() < GIVES_UP and not isinstance(self.left[0], op.Open):
            self.give_up()
        else:
            self.later()

    def learn(self, answer: op.Answer | State) -> None:
        """Remember the answer.  That to a read is the state."""
        if isinstance(answer, State):
            answer = perform(answer, self.left[0])[1]
        if isinstance(answer, op.Opened):
            self._session = answer.session
        elif isinstance(operation := self.left[0], op.Get | op.Put | op.Swap | op.Delete):
            self._seen[operation.key] = answer
            if isinstance(operation, op.Put) and isinstance(answer, op.Written):
                self._seen[operation.key] = op.Entry(operation.value, answer.revision)
        super().learn(answer)

    def end(self, answer: op.Answer | None) -> None:
        """The next request has the next number."""
        super().end(answer)
        self._serial += 1


class SimulatedWatcher:
    """Watches all keys at one node after the other, and goes on where it was."""

    def __init__(self, cluster: Cluster, name: str, history: History) -> None:
        self._cluster = cluster
        self._name = name
        self._history = history
        self._revision = 0
        self._service: Replicated | None = None
        self._watcher: Watcher | None = None

    def look(self) -> None:
        """Read the changes at the node, or go to another node that has come as far."""
        self._cluster.clockwork.after(self._cluster.chance.uniform(*LOOKS_S), self.look)
        there = [cast(Replicated, host.parts.service) for host in self._cluster.hosts.values() if host.up]
        if self._watcher is None or self._service not in there or self._cluster.chance.random() < MOVES:
            self._move([service for service in there if service.changes.revision >= self._revision])
        if self._service is None or self._watcher is None:
            return
        after = self._revision
        try:
            changes = self._service.watchers.take(self._watcher)
        except Missing as error:  # it would list the keys
            self._revision, self._watcher = max(after, error.since), None
            return
        self._revision = self._watcher.revision
        if self._revision > after:
            now = self._cluster.clockwork.now
            self._history.append(watched(self._name, now, after, self._revision, changes))

    def _move(self, there: list[Replicated]) -> None:
        if self._service is not None and self._watcher is not None:
            self._service.watchers.remove(self._watcher)
        self._service = self._cluster.chance.choice(there) if there else None
        self._watcher = None
        if self._service is not None:
            self._watcher = Watcher(Keys("", prefix=True), self._revision)
            self._service.watchers.add(self._watcher)


class Unheard:
    """Nobody waits for the answer."""

    def answer(self, answer: Any) -> None:
        """The log knows the time."""

    def refuse(self, *, done: bool | None) -> None:
        """Another node leads."""


class SimulatedStore(Served):
    """The store in a simulation.  `server` is its protocol, which may be a broken variant."""

    def __init__(self, server: type[SnapshotServer] | None = None) -> None:
        super().__init__("store", Client, server)

    def pace(self, chance: Random) -> Delays:
        """Leaders hand over now and then, and some candidates do not wait for pre-votes: operators and upgrades cause this."""
        return {**super().pace(chance), Transfer.TRANSFER: HANDS_OVER_S, Candidacy.AT_ONCE: AT_ONCE_S}

    def work(self, chance: Random, seconds: float) -> tuple[Any, ...]:
        """The operations of all users, and the changes of an operator."""
        return super().work(chance, seconds) + simulated_changes.drawn(chance, seconds / 2)

    def parts(self, me: Any) -> Parts:
        """A server whose log is compacted often, so that others need its snapshots."""
        parts = super().parts(me)
        service = cast(Replicated, parts.service)
        service.max_log, service.patience = MAX_LOG, 1
        return parts

    def begin(self, cluster: Cluster, work: Sequence[Any], history: History) -> Callable[[], bool]:
        """Start all users, two watchers, the operator, and what tells the log that time has passed."""
        for number in (1, 2):
            SimulatedWatcher(cluster, f"watcher {number}", history).look()
        tell_time(cluster)
        operator = tuple(item for item in work if isinstance(item, Change))
        simulated_changes.begin(cluster, operator)
        return super().begin(cluster, [item for item in work if not isinstance(item, Change)], history)


def tell_time(cluster: Cluster) -> None:
    """Let nodes that lead tell the log what their clock says, when a lease is over."""
    cluster.clockwork.after(TELLS_S, partial(tell_time, cluster))
    for host in cluster.hosts.values():
        server = host.parts.node.states.get("") if host.up else None
        if server is None or server.role is not Role.LEADER:
            continue
        read_ms, clock = int(host.clock() * 1000), number_of(host.me)
        if wait_ms(cast(Replicated, host.parts.service).applied.state, clock, read_ms) == 0:
            host.hear(Input("", Request(no_request(read_ms, clock)), Unheard()))
