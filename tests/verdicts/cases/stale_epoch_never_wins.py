"""A replica with an outdated config epoch never wins a failover (Valkey issue 2169, pull request 2178).

Right answer: Failover violates replica_takes_over: the voters refuse it forever. In FailoverFixed a refusal
carries the newer epoch, and the next attempt succeeds.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    Between,
    Formula,
    NodeId,
    Role,
    System,
    SystemState,
    all_of,
    eventually,
    fairness,
    final,
    frozen,
    on_message,
    on_timer,
    strongly_fair,
    temporal,
)

Epoch = Annotated[int, Between(0, "max_epoch")]


@dataclass(frozen=True)
class Update:
    config_epoch: int


@dataclass(frozen=True)
class AuthRequest:
    epoch: Epoch
    config_epoch: int


@dataclass(frozen=True)
class AuthAck:
    epoch: Epoch


class Dying(Role, count=1):
    """Bumps its config epoch, tells whom it can, and is never heard again."""

    def start(self) -> None:
        self.broadcast(Update(1))


class Voter(Role):
    config_epoch: int = 0
    last_vote: Epoch = 0

    @on_message
    def update(self, m: Update) -> None:
        self.config_epoch = max(self.config_epoch, m.config_epoch)

    def refuse(self, replica: NodeId) -> None:
        pass

    @on_message
    def request(self, m: AuthRequest, sender: NodeId) -> None:
        if m.config_epoch < self.config_epoch:
            self.refuse(sender)
        elif m.epoch > self.last_vote:
            self.last_vote = m.epoch
            self.send(sender, AuthAck(m.epoch))


class Replica(Role, count=1):
    config_epoch: int = 0
    epoch: Epoch = 0
    votes: set[NodeId] = set()
    promoted: bool = False

    def start(self) -> None:
        self.set_timer("attempt")

    @on_message
    def update(self, m: Update) -> None:
        self.config_epoch = max(self.config_epoch, m.config_epoch)

    @on_timer
    def attempt(self) -> None:
        if not self.promoted:
            self.epoch += 1
            self.votes = set()
            self.multicast(self.all(Voter), AuthRequest(self.epoch, self.config_epoch))
            self.set_timer("attempt")

    @on_message
    def ack(self, m: AuthAck, sender: NodeId) -> None:
        if m.epoch == self.epoch:
            self.votes.add(sender)
            if 2 * len(self.votes) > len(self.all(Voter)) + 1:
                self.promoted = True


State = SystemState[Dying | Replica | Voter]


@frozen
class Failover(System[Dying | Replica | Voter]):
    nodes: int = 4
    lossy: bool = True
    max_epoch: int = 3

    def promoted(self, w: State) -> bool:
        return any(isinstance(n, Replica) and n.promoted for n in w.nodes.values())

    @fairness
    def progress(self) -> Formula[State]:
        timers = all_of(*(strongly_fair(self.timer_fires, n) for n in self.every(NodeId)))
        return timers & strongly_fair(self.network_delivers)

    @temporal
    def replica_takes_over(self) -> Formula[State]:
        return eventually(self.promoted)

    @final
    def done(self, w: State) -> bool:
        return self.promoted(w)


class HelpfulVoter(Voter):
    def refuse(self, replica: NodeId) -> None:
        self.send(replica, Update(self.config_epoch))


@frozen
class FailoverFixed(Failover, System[Dying | Replica | HelpfulVoter]): ...
