"""A majority grants each ticket number. A crash abandons a pending request, but replies name theirs."""

from enum import Enum
from typing import Annotated

from quorate import (
    Between,
    CancelTimer,
    Cluster,
    Durable,
    NodeProtocol,
    Reply,
    RequestId,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    Volatile,
    World,
    always,
    evolve,
    frozen,
    sometimes,
)


class Node(Sort, label="n"): ...


class Timer(Enum):
    RESEND = "resend"


Number = Annotated[int, Between(0, "limit")]
Id = Annotated[int, Between(0, 1)]


@frozen
class Take:
    id: RequestId[Id]


@frozen
class Claim:
    number: Number


@frozen
class Grant:
    number: Number


@frozen
class Ticket:
    id: RequestId[Id]
    number: Number
    by: Node


@frozen
class Local:
    highest: Durable[Number]
    wanted: Volatile[Number]
    grants: Volatile[frozenset[Node]]
    asked: Volatile[Id] = 0


Message = Claim | Grant
Next = Step[Local, Node, Message, Timer, Ticket]
State = World[Node, Local, Message, Timer, Ticket]


@frozen
class Dispenser(NodeProtocol[Node, Local, Message, Timer, Take, Ticket]):
    nodes: Size[Node] = 3
    limit: int = 2

    def boot(self, me: Node) -> Local:
        return Local(0, 0, frozenset())

    def claim(self, me: Node, node: Local) -> Next:
        n = node.highest + 1
        sends = tuple(Send(p, Claim(n)) for p in self.every(Node) if p != me)
        return Local(n, n, frozenset({me}), node.asked), (*sends, SetTimer(Timer.RESEND))

    def request(self, me: Node, node: Local, command: Take) -> Next | None:
        return None if node.wanted else self.claim(me, evolve(node, asked=command.id))

    def timeout(self, me: Node, node: Local, timer: Timer) -> Next:
        return self.claim(me, node)

    def receive(self, me: Node, node: Local, sender: Node, message: Message) -> Next:
        match message:
            case Claim(n) if n > node.highest:
                return evolve(node, highest=n), (Send(sender, Grant(n)),)
            case Grant(n) if n == node.wanted:
                grants = node.grants | {sender}
                if 2 * len(grants) > self.nodes:
                    return Local(node.highest, 0, frozenset()), (
                        Reply(Ticket(node.asked, n, me)),
                        CancelTimer(Timer.RESEND),
                    )
                return evolve(node, grants=grants), ()
        return node, ()


@frozen
class Tickets(Dispenser, Cluster[Node, Local, Message, Timer, Take, Ticket]):
    lossy: bool = True
    crashes: Annotated[int, Between(0, 9)] = 1
    requests: int = 2

    @always
    def tickets_are_unique(self, w: State) -> bool:
        return all(a == b or a.number != b.number for a in w.replies for b in w.replies)

    @sometimes
    def two_are_issued(self, w: State) -> bool:
        return len(w.replies) == 2
