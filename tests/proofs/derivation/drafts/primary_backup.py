"""A primary commits a version once every backup has stored it."""

from dataclasses import dataclass

from quorate import Durable, NodeId, Role, System, SystemState, always, frozen, on_message, on_timer


@dataclass(frozen=True)
class Update:
    version: int


@dataclass(frozen=True)
class Ack:
    version: int


class Primary(Role, count=1):
    version: Durable[int] = 0
    committed: Durable[int] = 0
    acks: set[NodeId] = set()

    def start(self) -> None:
        self.set_timer("write")

    @on_timer
    def write(self) -> None:
        if self.committed == self.version:
            self.version, self.acks = self.version + 1, set()
        self.broadcast(Update(self.version))
        self.set_timer("write")

    @on_message
    def ack(self, m: Ack, sender: NodeId) -> None:
        if m.version == self.version:
            self.acks.add(sender)
            if self.acks == self.peers:
                self.committed = self.version


class Backup(Role):
    version: Durable[int] = 0

    @on_message
    def update(self, m: Update, sender: NodeId) -> None:
        self.version = max(self.version, m.version)
        self.send(sender, Ack(m.version))


@frozen
class PrimaryBackup(System[Primary | Backup]):
    lossy: bool = True
    crashes: int = 1

    @always
    def committed_is_everywhere(self, w: SystemState[Primary | Backup]) -> bool:
        nodes = w.nodes.values()
        return all(p.committed <= b.version for p in nodes if isinstance(p, Primary) for b in nodes)
