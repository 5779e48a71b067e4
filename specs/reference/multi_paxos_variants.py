"""Mistakes in `multi-paxos`. Each variant changes one field or one method of the server."""

from quorate import NodeId, System, frozen

from specs.reference.multi_paxos import Ballot, MultiPaxos, Prepare, Promise, Server


class ForgetfulServer(Server):
    promised: Ballot = 0


@frozen
class MultiPaxosForgetsPromise(MultiPaxos, System[ForgetfulServer]):
    """Broken: `promised` is not durable, so a server that restarts lets a ballot have two leaders."""

    nodes: int = 3
    max_ballot: int = 1
    max_log: int = 1


class SilentServer(Server):
    def promise(self, m: Prepare, proposer: NodeId) -> None:
        if m.ballot > self.promised:
            self.follow(m.ballot)
            self.send(proposer, Promise(m.ballot, ()))


@frozen
class MultiPaxosReportsNothing(MultiPaxos, System[SilentServer]):
    """Broken: a promise does not report the accepted proposals, so a new leader can replace a chosen command."""

    nodes: int = 3
    crashes: int = 0
    max_log: int = 1
