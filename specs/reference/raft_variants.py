"""Mistakes in `reference-raft`. Each variant changes one field or one method of the server."""

from quorate import NodeId, System, frozen

from specs.reference.raft import ReferenceRaft, RequestVote, Server


class ForgetfulServer(Server):
    voted_for: NodeId | None = None


@frozen
class ReferenceRaftForgetsVote(ReferenceRaft, System[ForgetfulServer]):
    """Broken: `voted_for` is not durable, so a server that restarts votes twice in a term."""

    nodes: int = 3
    requests: int = 0
    max_term: int = 1


class CredulousServer(Server):
    def is_up_to_date(self, m: RequestVote) -> bool:
        return True


@frozen
class ReferenceRaftElectsAnyLog(ReferenceRaft, System[CredulousServer]):
    """Broken: without the election restriction, a server that lacks a committed entry can lead."""

    nodes: int = 3
    crashes: int = 0
    requests: int = 1
    strings: int = 1


class SelfElectedServer(Server):
    def lead_if_elected(self) -> None:
        self.votes = set(self.nodes)  # one vote counts for all
        super().lead_if_elected()


@frozen
class ReferenceRaftSketch(ReferenceRaft, System[SelfElectedServer]):
    """Broken: any vote makes a leader, and every candidate has its own."""


class CountingServer(Server):
    def can_commit(self, index: int) -> bool:
        return self.is_majority({n for n in self.nodes if n == self.me or self.match_index[n] >= index})


@frozen
class ReferenceRaftCommitsEarlierTerms(ReferenceRaft, System[CountingServer]):
    """Broken: a leader commits an entry of an earlier term once a majority stores it (figure 8)."""

    nodes: int = 3
    crashes: int = 0
    max_in_flight: int = 1
    max_term: int = 4
    max_log: int = 1
    strings: int = 1
