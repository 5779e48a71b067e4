"""Raft: servers elect a leader for each term, which copies its log to the others.

Source: Diego Ongaro and John Ousterhout, "In Search of an Understandable Consensus Algorithm", USENIX ATC 2014.

A call and its reply are one step, which may happen at any time or never. A crashed server takes no more steps, and a
log entry is just its term. Left out: messages in flight, rejections, timers, restarts and commands, which `raft` has.
"""

from typing import Annotated, Literal

from quorate import Between, Model, Shared, Size, Sort
from quorate import action, always, each, final, frozen, sometimes, tolerates


class Node(Sort, label="n"): ...


Index = Annotated[int, Between(0, "max_log - 1")]


class Server(Shared):
    role: Literal["follower", "candidate", "leader"] = "follower"
    term: int = 0
    voted_for: Node | None = None
    log: list[int] = []
    commit_index: int = 0  # the number of entries known to be committed

    def observe(self, term: int) -> None:
        """A server that sees a later term becomes a follower in it."""
        if term > self.term:
            self.role, self.term, self.voted_for = "follower", term, None

    def last_entry(self) -> tuple[int, int]:
        """The term and index of the last entry. The log with the higher pair is more up-to-date."""
        return (self.log[-1] if self.log else 0, len(self.log))

    def committed(self) -> list[int]:
        return self.log[: self.commit_index]


class State(Shared):
    servers: dict[Node, Server] = each(Server())


@tolerates(max_term=4, max_log=1)  # also checked: figure 8 needs four terms
@frozen
class SimpleRaft(Model[State]):
    """Raft on two pages: all servers commit the same entries in the same order."""

    nodes: Size[Node] = 3
    max_term: int = 2
    max_log: int = 2

    # Leader election

    @action
    def timeout(self, s: State, n: Node) -> None:
        server = s.servers[n]
        if server.role != "leader" and server.term < self.max_term:
            server.role, server.term, server.voted_for = "candidate", server.term + 1, n

    @action
    def request_vote(self, s: State, n: Node, to: Node) -> None:
        candidate, voter = s.servers[n], s.servers[to]
        if candidate.role == "candidate" and candidate.term >= voter.term:
            voter.observe(candidate.term)
            if self.may_vote(voter, candidate):
                voter.voted_for = n

    def may_vote(self, voter: Server, candidate: Server) -> bool:
        return voter.voted_for is None and candidate.last_entry() >= voter.last_entry()

    @action
    def become_leader(self, s: State, n: Node) -> None:
        candidate = s.servers[n]
        votes = [v for v in s.servers.values() if v.term == candidate.term and v.voted_for == n]
        if 2 * len(votes) > self.nodes:
            candidate.role = "leader"

    # Log replication

    @action
    def client_request(self, s: State, n: Node) -> None:
        leader = s.servers[n]
        if leader.role == "leader" and len(leader.log) < self.max_log:
            leader.log.append(leader.term)

    @action
    def append_entries(self, s: State, n: Node, to: Node, i: Index) -> None:
        """The leader sends entry i. The follower stores it if the entry before it matches."""
        leader, follower = s.servers[n], s.servers[to]
        if leader.role == "leader" and n != to and leader.term >= follower.term and i < len(leader.log):
            follower.observe(leader.term)
            follower.role = "follower"
            if i == 0 or (i <= len(follower.log) and follower.log[i - 1] == leader.log[i - 1]):
                if i == len(follower.log) or follower.log[i] != leader.log[i]:
                    follower.log = [*follower.log[:i], leader.log[i]]
                follower.commit_index = max(follower.commit_index, min(leader.commit_index, i + 1))

    @action
    def advance_commit_index(self, s: State, n: Node, i: Index) -> None:
        """The leader commits up to entry i, which a majority has stored."""
        leader = s.servers[n]
        if leader.role == "leader" and leader.commit_index <= i < len(leader.log):
            peers = [v for v in s.servers.values() if v.term == leader.term]
            copies = [v for v in peers if i < len(v.log) and v.log[i] == leader.log[i]]
            if 2 * len(copies) > self.nodes and self.may_commit(leader, i):
                leader.commit_index = i + 1

    def may_commit(self, leader: Server, i: int) -> bool:
        return leader.log[i] == leader.term

    # The properties of the paper's figure 3

    @always
    def election_safety(self, s: State) -> bool:
        """A term has at most one leader."""
        leaders = [v for v in s.servers.values() if v.role == "leader"]
        return len({v.term for v in leaders}) == len(leaders)

    @always
    def log_matching(self, s: State) -> bool:
        """Two logs that have the same term at an index are identical up to it."""
        return all(
            a.log[:i] == b.log[:i]
            for a in s.servers.values()
            for b in s.servers.values()
            for i in range(min(len(a.log), len(b.log)))
            if a.log[i] == b.log[i]
        )

    @always
    def leader_completeness(self, s: State) -> bool:
        """A leader has every entry that was committed in its term or before."""
        return all(
            leader.log[: v.commit_index] == v.committed()
            for leader in s.servers.values()
            for v in s.servers.values()
            if leader.role == "leader" and leader.term >= v.term
        )

    @always
    def state_machine_safety(self, s: State) -> bool:
        """No two servers commit different entries at an index."""
        return all(
            a.committed() == b.log[: a.commit_index]
            for a in s.servers.values()
            for b in s.servers.values()
            if a.commit_index <= b.commit_index
        )

    @sometimes
    def all_commit(self, s: State) -> bool:
        return all(v.commit_index == self.max_log for v in s.servers.values())

    @final
    def out_of_terms(self, s: State) -> bool:
        return any(v.term == self.max_term for v in s.servers.values())


@frozen
class SimpleRaftVotesTwice(SimpleRaft):
    """Broken: a server votes for every candidate whose log is up-to-date."""

    def may_vote(self, voter: Server, candidate: Server) -> bool:
        return candidate.last_entry() >= voter.last_entry()


@frozen
class SimpleRaftCommitsEarlierTerms(SimpleRaft):
    """Broken: a leader commits any entry that a majority has stored. This is the paper's figure 8."""

    max_term: int = 4
    max_log: int = 1

    def may_commit(self, leader: Server, i: int) -> bool:
        return True
