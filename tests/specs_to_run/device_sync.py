"""Devices that replicate a set with tombstones. It is correct on FIFO links only."""

from enum import Enum
from typing import Annotated

from checker.lang import (
    Between,
    Cluster,
    Durable,
    NodeProtocol,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    World,
    always,
    evolve,
    frozen,
    sometimes,
)


class Device(Sort, label="d"):
    pass


class Timer(Enum):
    SYNC = "sync"
    GC = "gc"


@frozen
class Item:
    author: Device
    serial: Annotated[int, Between(1, "items")]


@frozen
class Replica:
    made: Durable[Annotated[int, Between(0, "items")]]
    live: Durable[frozenset[Item]]
    dead: Durable[frozenset[Item]]
    acks: Durable[frozenset[tuple[Device, Item]]]  # this peer has this tombstone


@frozen
class Snapshot:
    live: frozenset[Item]
    dead: frozenset[Item]


@frozen
class Create:
    pass


@frozen
class Delete:
    item: Item


@frozen
class History:
    knew_dead: frozenset[tuple[Device, Item]]


Next = Step[Replica, Device, Snapshot, Timer]
W = World[Device, Replica, Snapshot, Timer, None, History]


@frozen
class Sync(NodeProtocol[Device, Replica, Snapshot, Timer, Create | Delete]):
    devices: Size[Device] = 2
    items: int = 1

    def boot(self, me: Device) -> Replica:
        return Replica(0, frozenset(), frozenset(), frozenset())

    def start(self, me: Device, node: Replica) -> Next:
        return node, (SetTimer(Timer.SYNC), SetTimer(Timer.GC))

    def request(self, me: Device, node: Replica, command: Create | Delete) -> Next | None:
        match command:
            case Create() if node.made < self.items:
                return evolve(node, made=node.made + 1, live=node.live | {Item(me, node.made + 1)}), ()
            case Delete(item) if item in node.live:
                return evolve(node, live=node.live - {item}, dead=node.dead | {item}), ()
        return None

    def collectable(self, me: Device, node: Replica, item: Item) -> bool:
        return all((peer, item) in node.acks for peer in self.every(Device) if peer != me)

    def timeout(self, me: Device, node: Replica, timer: Timer) -> Next:
        if timer is Timer.GC:
            dead = frozenset(i for i in node.dead if not self.collectable(me, node, i))
            return evolve(node, dead=dead, acks=frozenset(a for a in node.acks if a[1] in dead)), (
                SetTimer(timer),
            )
        sends = tuple(Send(peer, Snapshot(node.live, node.dead)) for peer in self.every(Device) if peer != me)
        return node, (*sends, SetTimer(timer))

    def receive(self, me: Device, node: Replica, sender: Device, message: Snapshot) -> Next:
        dead = node.dead | message.dead
        acks = node.acks | {(sender, i) for i in message.dead}
        return evolve(node, live=(node.live | message.live) - dead, dead=dead, acks=acks), ()


@frozen
class SyncWorld(Sync, Cluster[Device, Replica, Snapshot, Timer, Create | Delete, None, History]):
    fifo: bool = True
    lossy: bool = True
    requests: int = 2
    max_in_flight: int = 2

    def begin_history(self) -> History:
        return History(frozenset())

    def remember(self, history: History, me: Device, before: Replica, after: Replica) -> History:
        return History(history.knew_dead | {(me, i) for i in after.dead})

    @always
    def no_resurrection(self, w: W) -> bool:
        """An item that a device has known to be deleted is never live on that device again."""
        return all(i not in w.nodes[d].live for d, i in w.history.knew_dead)

    @sometimes
    def everything_is_collected(self, w: W) -> bool:
        return len(w.history.knew_dead) >= self.devices and all(not w.nodes[d].dead for d in w.nodes)


@frozen
class SyncWithTimedGc(SyncWorld):
    """Broken: a tombstone is collected on a timer, even if a peer lacks it."""

    def collectable(self, me: Device, node: Replica, item: Item) -> bool:
        return True
