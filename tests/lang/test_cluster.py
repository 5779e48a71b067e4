"""The cluster environment injects exactly the faults that it is configured for."""

from enum import Enum
from typing import Annotated

import pytest

from checker.engine.declare import declare
from checker.lang import (
    Between,
    Cluster,
    Durable,
    NodeProtocol,
    Reply,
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
from checker.result.result import Result
from tests.one_search import check


class Node(Sort, label="n"):
    """A server."""


class Letter(Enum):
    A = "a"
    B = "b"


class Timer(Enum):
    GO = "go"


@frozen
class Server:
    got: Volatile[frozenset[Letter]]
    done: Durable[bool]


@frozen
class Do:
    """A client request."""


Next = Step[Server, Node, Letter, Timer, bool]
W = World[Node, Server, Letter, Timer, bool]


@frozen
class Posts(NodeProtocol[Node, Server, Letter, Timer, Do, bool]):
    """A node that starts or gets a request sends letters to the others, and replies."""

    nodes: Size[Node] = 2
    at_start: bool = False

    def boot(self, me: Node) -> Server:
        return Server(got=frozenset(), done=False)

    def post(self, me: Node, *letters: Letter) -> tuple[Send[Node, Letter], ...]:
        return tuple(Send(n, letter) for n in self.every(Node) if n != me for letter in letters)

    def start(self, me: Node, server: Server) -> Next:
        if not self.at_start:
            return server, ()
        return server, (*self.post(me, Letter.A), SetTimer(Timer.GO))

    def timeout(self, me: Node, server: Server, timer: Timer) -> Next:
        return server, self.post(me, Letter.B)

    def request(self, me: Node, server: Server, command: Do) -> Next | None:
        return evolve(server, done=True), (*self.post(me, Letter.A, Letter.B), Reply(True))

    def receive(self, me: Node, server: Server, sender: Node, message: Letter) -> Next:
        return evolve(server, got=server.got | {message}), ()


@frozen
class Post(Posts, Cluster[Node, Server, Letter, Timer, Do, bool]):
    """Properties that observe such a cluster."""

    max_in_flight: Annotated[int, Between(1, 64)] = 8

    @always
    def a_before_b(self, w: W) -> bool:
        return all(Letter.A in w.nodes[n].got or Letter.B not in w.nodes[n].got for n in w.nodes)

    @sometimes
    def done_but_not_answered(self, w: W) -> bool:
        return any(w.nodes[n].done for n in w.nodes) and True not in w.replies

    @sometimes
    def a_crash_forgets(self, w: W) -> bool:
        return w.crashes > 0 and any(w.nodes[n].done and n in w.down for n in w.nodes)


def outcome(model: Post) -> dict[str, str]:
    """Run a complete search without the deadlock check, and return each property's verdict."""
    result = check(model, deadlock=False, keep_going=True)
    assert result.stopped is None
    return {prop.name: str(prop.verdict) for prop in result.properties}


def holds(result: Result, name: str) -> bool:
    return result[name].holds


@frozen
class Named(Post):
    """A spec's helpers may have any name that the environment does not reserve."""

    def called(self, server: Server, letter: Letter) -> bool:
        return letter in server.got


def test_drawing_takes_no_name_from_a_spec() -> None:
    model = Named()
    declare(model)
    event = model.lane_event("timer_fires", {"node": Node(1), "timer": Timer.GO}, model.boots(frozenset()))
    assert event == (Node(1), ("go", " timeout"))


def test_fifo_links_keep_the_order_without_faults() -> None:
    """Two messages to one node arrive in the order in which they were sent."""
    assert outcome(Post(fifo=True))["a_before_b"] == "exhaustive within bounds"
    assert outcome(Post())["a_before_b"] == "violated"


def test_fifo_links_keep_the_order_when_the_sender_crashes() -> None:
    """A crash can lose the last messages to a node, but not only the first."""
    assert outcome(Post(fifo=True, crashes=1, restarts=False))["a_before_b"] == "exhaustive within bounds"


def test_a_lossy_fifo_link_may_lose_the_first_message() -> None:
    assert outcome(Post(fifo=True, lossy=True))["a_before_b"] == "violated"


def test_messages_sent_at_boot_may_be_lost() -> None:
    """A is sent only once, at boot, so no other step could lose it."""
    assert outcome(Post(fifo=True, at_start=True, requests=0))["a_before_b"] == "exhaustive for this size"
    assert outcome(Post(fifo=True, at_start=True, requests=0, lossy=True))["a_before_b"] == "violated"


def test_a_crash_may_come_between_the_write_and_the_reply() -> None:
    """This is the classic reason to retry: the request took effect, but the client got no reply."""
    without = check(Post(), deadlock=False, keep_going=True)
    assert not holds(without, "done_but_not_answered")
    crashing = check(Post(crashes=1), deadlock=False, keep_going=True)
    assert holds(crashing, "done_but_not_answered")
    losing = check(Post(lossy=True), deadlock=False, keep_going=True)
    assert holds(losing, "done_but_not_answered")


def test_a_crash_resets_exactly_the_volatile_fields() -> None:
    """A crashed node keeps its durable fields. Its volatile fields have the values from `boot`."""
    model = Post(crashes=1, restarts=False)
    result = check(model, deadlock=False, keep_going=True)
    trace = result["a_crash_forgets"].trace
    assert trace is not None
    world = trace.steps[-1].state
    assert [world.nodes[n] for n in world.down] == [Server(got=frozenset(), done=True)]


@pytest.mark.parametrize(("limit", "model"), [("requests", Post()), ("crashes", Post(requests=0, crashes=1))])
def test_an_exhausted_fault_or_request_budget_is_a_reached_bound(limit: str, model: Post) -> None:
    result = check(model, properties=["a_before_b"], keep_going=True)
    assert [bound.bound.partition(":")[0] for bound in result.bounds_reached] == [limit]


def test_a_duplicating_network_delivers_copies() -> None:
    """A copy stays in flight, so a message may arrive again after a later one."""
    once = check(Post(at_start=True, requests=0), deadlock=False)
    again = check(Post(at_start=True, requests=0, duplicating=True), deadlock=False)
    names = [action.name for action in again.actions]
    assert "network_delivers_a_copy" in names
    assert "network_delivers_a_copy" not in [action.name for action in once.actions]


@frozen
class Punctual(Post):
    """A timer fires only where A has arrived everywhere."""

    def may_fire(self, w: W, node: Node, timer: Timer) -> bool:
        return all(Letter.A in w.nodes[n].got for n in w.nodes)


@pytest.mark.parametrize("faults", [{}, {"lossy": True}, {"crashes": 1, "restarts": False}], ids=str)
def test_a_model_can_restrict_when_timers_fire(faults: dict[str, bool]) -> None:
    """The restriction also applies to timer steps that a fault cuts short."""
    assert outcome(Post(at_start=True, requests=0, **faults))["a_before_b"] == "violated"
    assert outcome(Punctual(at_start=True, requests=0, **faults))["a_before_b"] != "violated"
