"""Violated with max_in_flight=5, so a pass must not claim "any messages".

A full network drops a message. A node queues five jobs for itself at start-up, and the last one is poison.
"""

from typing import Annotated

from quorate import (
    Between,
    Cluster,
    NodeProtocol,
    Packet,
    Send,
    Size,
    Sort,
    Step,
    Volatile,
    World,
    always,
    frozen,
    sometimes,
)


class Node(Sort): ...


Job = Annotated[int, Between(0, 5)]


@frozen
class Local:
    last: Volatile[Job]


Next = Step[Local, Node, Job, None]
State = World[Node, Local, Job, None]


@frozen
class Worker(NodeProtocol[Node, Local, Job]):
    nodes: Size[Node] = 1

    def boot(self, me: Node) -> Local:
        return Local(0)

    def start(self, me: Node, node: Local) -> Next:
        return node, tuple(Send(me, job) for job in range(1, 6))

    def receive(self, me: Node, node: Local, sender: Node, message: Job) -> Next:
        return Local(message), ()


@frozen
class Workers(Worker, Cluster[Node, Local, Job]):
    requests: int = 0

    def with_message(self, w: State, packet: Packet[Node, Job]) -> State:
        return w if len(w.in_flight) >= self.max_in_flight else super().with_message(w, packet)

    @always
    def no_poison(self, w: State) -> bool:
        return all(w.nodes[n].last != 5 for n in w.nodes)

    @sometimes
    def works(self, w: State) -> bool:
        return any(w.nodes[n].last > 0 for n in w.nodes)
