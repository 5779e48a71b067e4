"""Clusters whose unusual shape could hide a bug from the simulator, or cause a false alarm."""

from dataclasses import dataclass
from enum import Enum
from typing import Annotated

from quorate import (
    BaseNode,
    Between,
    Cluster,
    Constant,
    Durable,
    Goal,
    NodeId,
    Packet,
    RequestId,
    Role,
    Send,
    System,
    SystemState,
    World,
    action,
    always,
    boundary,
    frozen,
    on_message,
    on_request,
    on_timer,
    one_of,
)

Count = Annotated[int, Between(0, "most")]
Id = RequestId[Annotated[int, Between(1, "ids")]]


@dataclass(frozen=True)
class Ping: ...


@dataclass(frozen=True)
class Pong: ...


class Counter(BaseNode):
    seen: Count = 0

    @on_message
    def count(self, m: Ping) -> None:
        self.seen += 1


@frozen
class Sensor(System[Counter]):
    """Its messages come from an action, and not from a node."""

    most: int = 1

    @action
    def senses(self, w: SystemState[Counter], a: NodeId, b: NodeId) -> SystemState[Counter] | None:
        return self.with_message(w, Packet(a, b, Ping()))

    @always
    def few_ticks(self, w: SystemState[Counter]) -> bool:
        return all(node.seen < 6 for node in w.nodes.values())


@dataclass(frozen=True)
class Put:
    id: Id


@dataclass(frozen=True)
class Get:
    id: Id


class Server(BaseNode, replies=Get):
    is_full: bool = False

    @on_request
    def put(self, request: Put) -> None:
        if not self.is_full:
            self.reply(Get(request.id))

    @on_request
    def get(self, request: Get) -> None:
        self.reply(request)


@frozen
class Store(System[Server]):
    nodes: int = 2
    ids: int = 1

    serves = Goal.answers(Put, Get)


class Full(Server):
    is_full: bool = True


@frozen
class RefusesPuts(Store, System[Full]): ...


@frozen
class OwnDelivery(Store):
    @action
    def network_delivers(self, w, packet=one_of(Cluster.deliverable)):
        return super().network_delivers(w, packet)


@frozen
class Uncalled(Store):
    serves = Goal.answers


@frozen
class Unassigned(Store):
    Goal.answers()


class Back(Role):
    @on_message
    def welcome(self, m: Ping, sender: NodeId) -> None:
        self.send(sender, Pong())


class Front(Role, count=1, replies=Pong):
    """It never resends its greeting, and its only request has no id."""

    is_connected: bool = False
    is_busy: bool = False

    @on_request
    def work(self, request: Ping) -> None:
        if self.is_connected:
            self.reply(Pong())
        elif not self.is_busy:
            self.is_busy = True
            self.multicast(self.all(Back), Ping())

    @on_message
    def connect(self, m: Pong) -> None:
        self.is_connected, self.is_busy = True, False
        self.reply(Pong())


@frozen
class Handshake(System[Back | Front]):
    nodes: int = 2
    lossy: bool = True

    serves = Goal.answers(connected="all")


class Name(Enum):
    SENDER = 1
    RECEIVER = 2


@frozen
class Tally:
    seen: Durable[Count]


@frozen
class NamedNodes(Cluster[Name, Tally, Ping, None, Ping]):
    most: int = 1

    def boot(self, me):
        return Tally(0)

    def request(self, me, node, command):
        return node, (Send(Name.RECEIVER, Ping()),)

    def receive(self, me, node, sender, message):
        return Tally(node.seen + 1), ()

    @always
    def sender_gets_nothing(self, w: World[Name, Tally, Ping, None]) -> bool:
        return w.nodes[Name.SENDER].seen == 0


@dataclass(frozen=True)
class Rumour:
    hops: Annotated[int, Between(0, "max_hops")]


class Gossip(BaseNode):
    max_hops: Constant[int] = 1

    @on_request
    def tell(self, request: Ping) -> None:
        self.broadcast(Rumour(self.max_hops))

    @on_message
    def hear(self, m: Rumour) -> None:
        if m.hops > 0:
            self.broadcast(Rumour(m.hops - 1))


@frozen
class Flood(System[Gossip]):
    """Its messages grow exponentially with a bound."""

    fifo: bool = True


class Clock(BaseNode):
    ticks: int = 0

    def start(self) -> None:
        self.set_timer("tick")

    @on_timer
    def tick(self) -> None:
        self.ticks += 1
        self.set_timer("tick")


@frozen
class Ticks(System[Clock]):
    """Its invariant holds only near the boundary."""

    all_tick = Goal.grows(lambda w: min(node.ticks for node in w.nodes.values()), connected="all")

    @boundary
    def is_early(self, w: SystemState[Clock]) -> bool:
        return all(node.ticks <= 2 for node in w.nodes.values())

    @always
    def few_ticks(self, w: SystemState[Clock]) -> bool:
        return all(node.ticks <= 3 for node in w.nodes.values())


class Slots(BaseNode):
    starts: Durable[Annotated[int, Between(0, "crashes + 1")]] = 0
    slot: bool = False

    def start(self) -> None:
        self.slot = (False, True)[self.starts]
        self.starts += 1

    @on_message
    def ignore(self, m: Ping) -> None: ...


@frozen
class TwoSlots(System[Slots]):
    """It raises after more crashes than it declares."""

    crashes: int = 1


class Candidate(BaseNode):
    max_faulty: Constant[int] = 1
    has_voted: Durable[bool] = False
    votes: set[NodeId] = set()
    leads: bool = False

    def start(self) -> None:
        self.set_timer("stand")

    @on_timer
    def stand(self) -> None:
        if not self.has_voted:
            self.has_voted = True
            self.broadcast(Ping())
            self.count(Pong(), self.me)

    @on_message
    def vote(self, m: Ping, sender: NodeId) -> None:
        if not self.has_voted:
            self.has_voted = True
            self.send(sender, Pong())

    @on_message
    def count(self, m: Pong, sender: NodeId) -> None:
        self.votes.add(sender)
        self.leads = len(self.votes) >= len(self.nodes) - self.max_faulty


@frozen
class Tolerant(System[Candidate]):
    """`max_faulty` is part of the protocol, and no bound."""

    @always
    def one_leader(self, w: SystemState[Candidate]) -> bool:
        return sum(node.leads for node in w.nodes.values()) <= 1


@dataclass(frozen=True)
class Lookup: ...


@dataclass(frozen=True)
class Scan: ...


class SlowStarter(BaseNode, replies=Ping):
    """Ignores writes until it has warmed up, which takes several rounds."""

    warmth: int = 0
    is_dirty: bool = False
    committed: int = 0

    def start(self) -> None:
        self.set_timer("warm_up")

    @on_timer
    def warm_up(self) -> None:
        if self.warmth < 8:
            self.warmth += 1
            self.set_timer("warm_up")

    @on_request
    def write(self, request: Ping) -> None:
        if self.warmth < 8:
            self.reply(Ping())
        else:
            self.is_dirty = True
            self.set_timer("flush")

    @on_timer
    def flush(self) -> None:
        if self.is_dirty:
            self.is_dirty = False
            self.committed += 1

    @on_request
    def look_up(self, request: Lookup) -> None:
        self.reply(Ping())

    @on_request
    def scan(self, request: Scan) -> None:
        self.reply(Ping())


@frozen
class MostlyReads(System[SlowStarter]):
    """Only one of its three types of request makes progress."""

    nodes: int = 2
    requests: int = 2
    crashes: int = 0
    commits = Goal.grows(lambda w: sum(node.committed for node in w.nodes.values()))
