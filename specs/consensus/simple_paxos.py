"""Paxos: acceptors choose one value, although proposers compete and messages are lost.

Source: Leslie Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001.

A message stays in the state once it is sent, so it can arrive late, twice or never. A crashed node takes no more steps.
Each ballot has its own proposer. Left out: learners, timeouts and restarts, which `paxos-nodes` has.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import Between, Model, Shared, Size, Sort, majorities
from quorate import action, always, each, final, frozen, one_of, sometimes


class Acceptor(Sort, label="a"): ...


class Value(Sort, label="v"): ...


Ballot = Annotated[int, Between(0, "max_ballot")]
Quorum = frozenset[Acceptor]


@dataclass(frozen=True)
class Proposal:
    ballot: Ballot
    value: Value


@dataclass(frozen=True)
class Promise:
    acceptor: Acceptor
    ballot: Ballot
    accepted: Proposal | None


class State(Shared):
    # What each acceptor has on disk.
    promised: dict[Acceptor, int] = each(-1)
    accepted: dict[Acceptor, Proposal | None] = each(None)
    # The messages of phases 1a, 1b, 2a and 2b.
    prepares: set[Ballot] = set()
    promises: set[Promise] = set()
    proposals: set[Proposal] = set()
    votes: set[tuple[Acceptor, Proposal]] = set()


@frozen
class SimplePaxos(Model[State]):
    """Paxos on one page: at most one value is chosen."""

    acceptors: Size[Acceptor] = 3
    values: Size[Value] = 2
    max_ballot: int = 1

    def quorums(self) -> frozenset[Quorum]:
        return majorities(self.every(Acceptor))

    @action
    def prepare(self, s: State, ballot: Ballot) -> None:
        """Phase 1a: a proposer starts a ballot."""
        s.prepares.add(ballot)

    @action
    def promise(self, s: State, a: Acceptor, ballot: Ballot = one_of(State.prepares)) -> None:
        """Phase 1b: an acceptor promises to ignore lower ballots, and reports what it accepted last."""
        if ballot > s.promised[a]:
            s.promised[a] = ballot
            s.promises.add(Promise(a, ballot, s.accepted[a]))

    @action
    def propose(self, s: State, ballot: Ballot, value: Value, quorum: Quorum = one_of(quorums)) -> None:
        """Phase 2a: with the promises of a quorum, the proposer makes the one proposal of its ballot."""
        promises = {m for m in s.promises if m.ballot == ballot and m.acceptor in quorum}
        reported = {m.accepted for m in promises if m.accepted is not None}
        is_first = all(p.ballot != ballot for p in s.proposals)
        if is_first and {m.acceptor for m in promises} == quorum and self.is_safe(value, reported):
            s.proposals.add(Proposal(ballot, value))

    @action
    def accept(self, s: State, a: Acceptor, proposal: Proposal = one_of(State.proposals)) -> None:
        """Phase 2b: an acceptor votes for a proposal, unless it has promised not to."""
        if self.may_accept(s, a, proposal):
            s.promised[a] = proposal.ballot
            s.accepted[a] = proposal
            s.votes.add((a, proposal))

    def is_safe(self, value: Value, reported: set[Proposal]) -> bool:
        """True for the value of the highest ballot reported, and for any value if there is none."""
        return all(p.value == value or any(q.ballot > p.ballot for q in reported) for p in reported)

    def may_accept(self, s: State, a: Acceptor, proposal: Proposal) -> bool:
        return proposal.ballot >= s.promised[a]

    def chosen(self, s: State) -> set[Value]:
        """The values of the proposals that a quorum has voted for."""
        return {p.value for p in s.proposals for q in self.quorums() if all((a, p) in s.votes for a in q)}

    @always
    def agreement(self, s: State) -> bool:
        """At most one value is chosen."""
        return len(self.chosen(s)) <= 1

    @always
    def promised_is_highest(self, s: State) -> bool:
        """An acceptor remembers the highest ballot that it has promised or voted in."""
        covers_votes = all(p.ballot <= s.promised[a] for a, p in s.votes)
        return covers_votes and all(m.ballot <= s.promised[m.acceptor] for m in s.promises)

    @sometimes
    def value_chosen(self, s: State) -> bool:
        return len(self.chosen(s)) > 0

    @sometimes
    def every_ballot_succeeds(self, s: State) -> bool:
        return len(s.votes) == self.acceptors * (self.max_ballot + 1)

    @final
    def out_of_ballots(self, s: State) -> bool:
        return all(ballot == self.max_ballot for ballot in s.promised.values())


@frozen
class SimplePaxosIgnoresReports(SimplePaxos):
    """Broken: a proposer proposes its own value, whatever the acceptors report."""

    def is_safe(self, value: Value, reported: set[Proposal]) -> bool:
        return True


@frozen
class SimplePaxosIgnoresPromise(SimplePaxos):
    """Broken: an acceptor votes in a ballot below the one that it has promised."""

    def may_accept(self, s: State, a: Acceptor, proposal: Proposal) -> bool:
        return True
