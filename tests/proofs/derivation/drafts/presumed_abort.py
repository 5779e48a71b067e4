"""Presumed-abort commit logs only commits, and answers inquiries from the log."""

from dataclasses import dataclass

from quorate import Durable, NodeId, Role, System, SystemState, always, frozen, on_message, on_request


@dataclass(frozen=True)
class Vote:
    yes: bool


@dataclass(frozen=True)
class Inquire: ...


@dataclass(frozen=True)
class Outcome:
    commit: bool


class Coordinator(Role, count=1):
    begun: Durable[bool] = False
    committed: Durable[bool] = False
    collecting: bool = False
    yes: set[NodeId] = set()

    def start(self) -> None:
        self.collecting, self.begun = not self.begun, True

    @on_message
    def vote(self, m: Vote, sender: NodeId) -> None:
        if self.collecting and m.yes:
            self.yes.add(sender)
            self.committed = self.yes == self.all(Participant)
        self.collecting = self.collecting and m.yes and not self.committed

    @on_message
    def inquire(self, m: Inquire, sender: NodeId) -> None:
        if not self.collecting:
            self.send(sender, Outcome(self.committed))


class Participant(Role):
    prepared: Durable[bool] = False
    outcome: Durable[bool | None] = None

    @on_request
    def finish(self, request: Vote) -> None:
        if self.prepared:
            self.send(self.one(Coordinator), Inquire())
        elif self.outcome is None:
            self.prepared, self.outcome = request.yes, None if request.yes else False
            self.send(self.one(Coordinator), request)

    @on_message
    def learn(self, m: Outcome) -> None:
        self.outcome = m.commit


@frozen
class PresumedAbort(System[Coordinator | Participant]):
    lossy: bool = True
    crashes: int = 1
    requests: int = 4

    @always
    def agreement(self, w: SystemState[Coordinator | Participant]) -> bool:
        return (
            len({p.outcome for p in w.nodes.values() if isinstance(p, Participant) and p.outcome is not None})
            <= 1
        )
