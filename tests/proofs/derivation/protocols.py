"""Node classes without lemmas, on which the derivation was tuned. Every invariant holds for any size."""

from dataclasses import dataclass
from typing import Literal

from quorate import (
    BaseNode,
    Durable,
    NodeId,
    Role,
    System,
    SystemState,
    always,
    frozen,
    on_message,
    on_request,
    on_timer,
)

State = SystemState[None]


@dataclass(frozen=True)
class Go: ...


@dataclass(frozen=True)
class Put:
    value: int


# -- an election --


@dataclass(frozen=True)
class Nominate:
    round: int


@dataclass(frozen=True)
class Support:
    round: int


@dataclass(frozen=True)
class Victory:
    round: int


class Member(BaseNode):
    round: Durable[int] = 0
    status: Literal["idle", "running", "elected"] = "idle"
    supporters: set[NodeId] = set()
    coordinator: NodeId | None = None

    def start(self) -> None:
        self.set_timer("suspect")

    def join(self, round: int) -> None:
        self.round, self.status, self.supporters, self.coordinator = round, "idle", set(), None

    @on_timer
    def suspect(self) -> None:
        self.join(self.round + 1)
        self.status, self.supporters = "running", {self.me}
        self.broadcast(Nominate(self.round))
        self.set_timer("suspect")

    @on_message
    def support(self, m: Nominate, sender: NodeId) -> None:
        if m.round > self.round:
            self.join(m.round)
            self.send(sender, Support(m.round))

    @on_message
    def count(self, m: Support, sender: NodeId) -> None:
        if m.round == self.round and self.status == "running":
            self.supporters.add(sender)
            if self.has_won():
                self.status, self.coordinator = "elected", self.me
                self.broadcast(Victory(self.round))

    def has_won(self) -> bool:
        return self.is_majority(self.supporters)

    @on_message
    def concede(self, m: Victory, sender: NodeId) -> None:
        if m.round >= self.round:
            self.join(m.round)
            self.coordinator = sender


@frozen
class Election(System[Member]):
    lossy: bool = True
    crashes: int = 1
    max_in_flight: int = 3

    @always
    def one_coordinator(self, w: State) -> bool:
        known = [s for s in w.nodes.values() if s.coordinator is not None]
        return all(a.coordinator == b.coordinator for a in known for b in known if a.round == b.round)


# -- a lock server, which does not tolerate duplicates --


@dataclass(frozen=True)
class Acquire: ...


@dataclass(frozen=True)
class Granted: ...


@dataclass(frozen=True)
class Release: ...


class LockServer(Role, count=1):
    owner: NodeId | None = None

    @on_message
    def grant(self, m: Acquire, client: NodeId) -> None:
        if self.owner is None:
            self.owner = client
            self.send(client, Granted())

    @on_message
    def free(self, m: Release) -> None:
        self.owner = None


class LockClient(Role):
    holds: bool = False

    @on_request
    def ask(self, request: Go) -> None:
        self.multicast(self.all(LockServer), Acquire())

    @on_message
    def enter(self, m: Granted) -> None:
        self.holds = True
        self.set_timer("leave")

    @on_timer
    def leave(self) -> None:
        self.holds = False
        self.multicast(self.all(LockServer), Release())


@frozen
class Lock(System[LockServer | LockClient]):
    requests: int = 2

    @always
    def mutual_exclusion(self, w: State) -> bool:
        holders = {n for n, s in w.nodes.items() if isinstance(s, LockClient) and s.holds}
        return len(holders) <= 1


# -- a log that a sequencer orders --


@dataclass(frozen=True)
class Ordered:
    index: int
    value: int


@dataclass(frozen=True)
class Stored:
    length: int


class Sequencer(Role, count=1):
    log: Durable[list[int]] = []
    stored: dict[NodeId, int] = {}
    stable: int = 0

    @on_request
    def append(self, request: Put) -> None:
        self.multicast(self.all(Follower), Ordered(len(self.log), request.value))
        self.log.append(request.value)

    @on_message
    def count(self, m: Stored, follower: NodeId) -> None:
        self.stored[follower] = max(self.stored.get(follower, 0), m.length)
        if all(self.stored.get(n, 0) >= m.length for n in self.all(Follower)):
            self.stable = max(self.stable, m.length)


class Follower(Role):
    log: Durable[list[int]] = []

    @on_message
    def store(self, m: Ordered, sender: NodeId) -> None:
        if m.index == len(self.log):
            self.log.append(m.value)
        self.send(sender, Stored(len(self.log)))


@frozen
class Broadcast(System[Sequencer | Follower]):
    lossy: bool = True
    crashes: int = 1
    requests: int = 2

    @always
    def logs_agree(self, w: State) -> bool:
        nodes = w.nodes.values()
        return all(x == b.log[i] for a in nodes for b in nodes for i, x in enumerate(a.log) if i < len(b.log))

    @always
    def stable_entries_are_everywhere(self, w: State) -> bool:
        nodes = w.nodes.values()
        return all(a.stable <= len(b.log) for a in nodes if isinstance(a, Sequencer) for b in nodes)


# -- versions in a dict --


@dataclass(frozen=True)
class Update:
    origin: NodeId
    version: int
    value: int


class Gossiper(BaseNode):
    version: Durable[int] = 0
    value: Durable[int] = 0
    versions: dict[NodeId, int] = {}
    values: dict[NodeId, int] = {}

    @on_request
    def put(self, request: Put) -> None:
        self.version, self.value = self.version + 1, request.value
        self.broadcast(Update(self.me, self.version, self.value))

    @on_message
    def relay(self, m: Update) -> None:
        if m.version > self.versions.get(m.origin, 0):
            self.versions[m.origin], self.values[m.origin] = m.version, m.value
            self.broadcast(m)


@frozen
class Gossip(System[Gossiper]):
    lossy: bool = True
    crashes: int = 1
    requests: int = 2

    @always
    def current_copies_are_right(self, w: State) -> bool:
        return all(
            s.values[k] == w.nodes[k].value
            for s in w.nodes.values()
            for k, version in s.versions.items()
            if version == w.nodes[k].version
        )
