"""Faults in a cluster never count as progress, and a crash loses what the node had not written."""

from typing import Annotated, Any

import pytest

from checker.api import prove
from checker.engine.search.options import Engine
from checker.lang import (
    Between,
    Cluster,
    Durable,
    MaxLen,
    NodeProtocol,
    Packet,
    Send,
    Size,
    Sort,
    Step,
    World,
    always,
    evolve,
    frozen,
)
from tests.one_search import check

ENGINES: tuple[Engine, ...] = ("python", "native")


class Node(Sort, label="n"):
    """A server."""


@frozen
class Question:
    """A query from one node to the other."""


@frozen
class Waiter:
    waits: Durable[bool]


@frozen
class Go:
    """A client request."""


@frozen
class Asks(NodeProtocol[Node, Waiter, Question, None, Go]):
    """On a client request, a node queries its peer, and accepts no other request until the reply."""

    nodes: Size[Node] = 2
    answers: bool = False

    def boot(self, me: Node) -> Waiter:
        return Waiter(waits=False)

    def request(self, me: Node, node: Waiter, command: Go) -> Step[Waiter, Node, Question, None] | None:
        if node.waits:
            return None
        asked = tuple(Send(other, Question()) for other in self.every(Node) if other != me)
        return evolve(node, waits=not self.answers), asked

    def receive(
        self, me: Node, node: Waiter, sender: Node, message: Question
    ) -> Step[Waiter, Node, Question, None]:
        return node, ()


@frozen
class Asking(Asks, Cluster[Node, Waiter, Question, None, Go]):
    """Two nodes. Without `answers`, both wait forever."""

    requests: Annotated[int, Between(0, 9)] = 2

    @always
    def nothing_is_sent_to_the_dead(self, w: World[Node, Waiter, Question, None]) -> bool:
        """Of what is under way; one that comes back may still get something."""
        links = [link for (_, to), link in w.links.items() if to in w.down]
        return self.restarts or (all(p.to not in w.down for p in w.in_flight) and all(x == () for x in links))


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    "faults", [{}, {"crashes": 1}, {"crashes": 1, "lossy": True}, {"duplicating": True}], ids=str
)
def test_a_fault_beyond_its_budget_does_not_prevent_a_deadlock(
    engine: Engine, faults: dict[str, Any]
) -> None:
    """All nodes wait for each other, and one more crash would not help."""
    result = check(Asking(**faults), engine=engine, properties=["deadlock_freedom"])
    assert not result["deadlock_freedom"].holds
    trace = result["deadlock_freedom"].trace
    assert trace is not None
    assert all(waiter.waits for waiter in trace.steps[-1].state.nodes.values())


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("faults", [{}, {"crashes": 1}], ids=str)
def test_a_cluster_that_waits_for_clients_is_not_deadlocked(engine: Engine, faults: dict[str, Any]) -> None:
    """It would accept another request if the budget allowed one."""
    result = check(Asking(answers=True, **faults), engine=engine, properties=["deadlock_freedom"])
    assert result["deadlock_freedom"].holds


def test_a_fault_does_not_prevent_a_deadlock_in_a_proof() -> None:
    """The prover agrees with the search on both the deadlocked cluster and the one that waits for clients."""
    stuck = prove(Asking(crashes=1), properties=["deadlock_freedom"])
    assert str(stuck["deadlock_freedom"].verdict) == "violated"
    waiting = prove(Asking(crashes=1, answers=True), properties=["deadlock_freedom"])
    assert str(waiting["deadlock_freedom"].verdict) == "proved for this size"


@pytest.mark.parametrize("fifo", [False, True], ids=["bag", "fifo"])
def test_messages_to_a_node_that_stays_down_are_dropped(fifo: bool) -> None:
    """Otherwise they would fill the network, and its bound would cut off the behaviours of the live nodes."""
    model = Asking(answers=True, crashes=1, restarts=False, fifo=fifo, max_in_flight=2, requests=3)
    assert check(model, deadlock=False)["nothing_is_sent_to_the_dead"].holds


# -- a crash between receiving and writing --------------------------------------------------------

Item = Annotated[int, Between(0, 2)]


@frozen
class Append:
    """An entry of the sender's, by its number."""

    item: Item


@frozen
class Copier:
    sent: Durable[Item]
    log: Durable[Annotated[tuple[Item, ...], MaxLen(2)]]


@frozen
class Copies(NodeProtocol[Node, Copier, Append, None, Go]):
    """On a request, a node sends the next entry to its peer, which stores it on disk."""

    nodes: Size[Node] = 2

    def boot(self, me: Node) -> Copier:
        return Copier(sent=0, log=())

    def request(self, me: Node, node: Copier, command: Go) -> Step[Copier, Node, Append, None] | None:
        if node.sent == 2:
            return None
        appends = tuple(Send(other, Append(node.sent)) for other in self.every(Node) if other != me)
        return evolve(node, sent=node.sent + 1), appends

    def start(self, me: Node, node: Copier) -> Step[Copier, Node, Append, None]:
        """After a crash it is unknown which entries were sent, so resend all of them."""
        others = [other for other in self.every(Node) if other != me]
        return node, tuple(Send(other, Append(item)) for item in range(node.sent) for other in others)

    def receive(
        self, me: Node, node: Copier, sender: Node, message: Append
    ) -> Step[Copier, Node, Append, None]:
        if message.item in node.log:
            return node, ()
        return evolve(node, log=(*node.log, message.item)), ()


@frozen
class Copying(Copies, Cluster[Node, Copier, Append, None, Go]):
    """Uses ordered, lossless links."""

    fifo: bool = True
    requests: Annotated[int, Between(0, 9)] = 2

    @always
    def no_gap(self, w: World[Node, Copier, Append, None]) -> bool:
        """Item 0 comes before item 1."""
        return all(w.nodes[n].log in {(), (0,), (0, 1)} for n in w.nodes)


@frozen
class CopyingOverQueues(Copying):
    """Uses queues that keep a message until its effects are written."""

    def taken_off(self, w: World[Node, Copier, Append, None]) -> frozenset[Packet[Node, Append]]:
        return frozenset()


@pytest.mark.parametrize("engine", ENGINES)
def test_a_crash_may_come_between_receiving_and_writing(engine: Engine) -> None:
    """The message has left the link, but none of its effects is on disk."""
    assert check(Copying(), engine=engine, deadlock=False)["no_gap"].holds
    crashing = check(Copying(crashes=1), engine=engine, deadlock=False)
    assert not crashing["no_gap"].holds
    assert check(CopyingOverQueues(crashes=1), engine=engine, deadlock=False)["no_gap"].holds
