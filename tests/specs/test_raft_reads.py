"""Raft's reads on a running server: which requests are answered when, and after how many rounds."""

from typing import Any

from checker.lang import Receive, Reply, Request, Send, Start, Timeout, frozen
from specs.consensus.raft.reads import Confirm, Read, Reader, ReadIndex, ReadServer
from specs.consensus.raft.server import Command, Entry, Log, Node, Role, Timer
from tests.one_search import check
from tests.specs.extensions.fresh import RaftFresh


@frozen
class Running(ReadServer):
    """As a running server: a leader begins with an empty command."""

    def first_entries(self, leader: Reader) -> Log:
        return (Entry(leader.current_term, Command(1)),)


class Servers:
    """Some servers, and the messages between them, in the order in which they are sent."""

    def __init__(self, protocol: ReadServer) -> None:
        self.protocol = protocol
        self.nodes = [Node(n) for n in range(1, protocol.nodes + 1)]
        self.states = {node: protocol.boot(node) for node in self.nodes}
        self.under_way: list[tuple[Node, Node, Any]] = []
        self.answers: list[ReadIndex] = []
        for node in self.nodes:
            self.step(node, Start())

    def step(self, me: Node, event: Any) -> None:
        step = self.protocol.step(me, self.states[me], event)
        assert step is not None
        self.states[me], effects = step
        self.under_way += [(me, effect.to, effect.message) for effect in effects if isinstance(effect, Send)]
        self.answers += [effect.value for effect in effects if isinstance(effect, Reply)]

    def settle(self, cut_off: Node | None = None) -> int:
        """Deliver all messages except those of `cut_off`, and return the number of confirmation requests."""
        requests = 0
        while self.under_way:
            sender, to, message = self.under_way.pop(0)
            if cut_off in (sender, to):
                continue
            requests += isinstance(message, Confirm)
            self.step(to, Receive(sender, message))
        return requests


def elect_leader(nodes: int = 3) -> tuple[Servers, Node]:
    """Return servers that have just elected a leader, and that leader."""
    servers = Servers(Running(nodes=nodes))
    leader = servers.nodes[0]
    servers.step(leader, Timeout(Timer.ELECTION))
    servers.settle()
    assert servers.states[leader].role is Role.LEADER
    return servers, leader


def test_one_round_answers_all_reads_that_wait() -> None:
    """The first read begins a round; those that come during it share the next."""
    servers, leader = elect_leader()
    servers.step(leader, Timeout(Timer.HEARTBEAT))
    servers.settle()
    for _ in range(100):
        servers.step(leader, Request(Read()))
    assert servers.settle() == 4  # two others, two rounds
    assert servers.answers == [ReadIndex(1, 1, 1), ReadIndex(1, 100, 1)]


def test_a_read_waits_for_the_first_entry_of_a_leader() -> None:
    """It needs no write of a client."""
    servers, leader = elect_leader()
    servers.step(leader, Request(Read()))
    assert (servers.settle(), servers.answers) == (0, [])
    servers.step(leader, Timeout(Timer.HEARTBEAT))
    servers.settle()
    assert servers.answers == [ReadIndex(1, 1, 1)]


def test_a_leader_repeats_its_confirmation_request_with_the_heartbeat() -> None:
    """Otherwise a read would wait forever if the request was lost."""
    servers, leader = elect_leader()
    servers.step(leader, Timeout(Timer.HEARTBEAT))
    servers.settle()
    servers.step(leader, Request(Read()))
    servers.under_way.clear()
    servers.step(leader, Timeout(Timer.HEARTBEAT))
    servers.settle()
    assert servers.answers == [ReadIndex(1, 1, 1)]


def test_a_deposed_leader_drops_its_reads() -> None:
    """No server confirms it, and the reply to its next heartbeat makes it step down."""
    servers, leader = elect_leader()
    servers.step(leader, Timeout(Timer.HEARTBEAT))
    servers.settle()
    servers.step(servers.nodes[1], Timeout(Timer.ELECTION))
    servers.settle(cut_off=leader)
    servers.step(leader, Request(Read()))
    assert servers.settle() == 2
    assert (servers.answers, servers.states[leader].reads) == ([], 1)
    servers.step(leader, Timeout(Timer.HEARTBEAT))
    servers.settle()
    assert (servers.answers, servers.states[leader].reads) == ([], 0)


def test_a_single_server_answers_at_once() -> None:
    """It is a majority by itself."""
    servers, leader = elect_leader(nodes=1)
    servers.step(leader, Request(Read()))
    assert servers.answers == [ReadIndex(1, 1, 1)]


def test_reads_and_snapshots_work_together() -> None:
    """Reads stay fresh, and some read is answered from a snapshot."""
    result = check(RaftFresh(), engine="python")
    assert result["reads_are_fresh"].holds
    assert result["a_read_is_answered_from_a_snapshot"].holds
