"""Single-decree Paxos (Lamport). Messages stay in their sets, so they can be duplicated and reordered.

Written anew; the benchmark is `paxos` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    Between,
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    one_of,
    sometimes,
)


class Acceptor(Sort):
    """The identity of an acceptor."""


class Value(Sort):
    """A value to agree on."""


Ballot = Annotated[int, Between(1, "max_ballot")]


@dataclass(frozen=True)
class Promise:
    acceptor: Acceptor
    ballot: int
    last_ballot: int  # 0 if the acceptor has not voted
    last_value: Value | None


@dataclass(frozen=True)
class Proposal:
    ballot: int
    value: Value


@dataclass(frozen=True)
class Vote:
    acceptor: Acceptor
    ballot: int
    value: Value


class State(Shared):
    promised: dict[Acceptor, int] = each(0)
    last_ballot: dict[Acceptor, int] = each(0)
    last_value: dict[Acceptor, Value | None] = each(None)
    prepares: set[int] = set()
    promises: set[Promise] = set()
    proposals: set[Proposal] = set()
    votes: set[Vote] = set()
    decided: set[Value] = set()


@frozen
class Paxos(Model[State]):
    acceptors: Size[Acceptor] = 3
    values: Size[Value] = 2
    max_ballot: int = 2

    @action
    def proposer_prepares(self, s: State, ballot: Ballot) -> None:
        s.prepares.add(ballot)

    @action
    def acceptor_promises(self, s: State, a: Acceptor, ballot: int = one_of(State.prepares)) -> None:
        if ballot > s.promised[a]:
            s.promised[a] = ballot
            s.promises.add(Promise(a, ballot, s.last_ballot[a], s.last_value[a]))

    @action
    def proposer_proposes(self, s: State, ballot: Ballot, value: Value, quorum: frozenset[Acceptor]) -> None:
        if 2 * len(quorum) <= self.acceptors or any(p.ballot == ballot for p in s.proposals):
            return
        replies = {m for m in s.promises if m.ballot == ballot and m.acceptor in quorum}
        if {m.acceptor for m in replies} != quorum:
            return
        latest = max(m.last_ballot for m in replies)
        if latest == 0 or any(m.last_ballot == latest and m.last_value == value for m in replies):
            s.proposals.add(Proposal(ballot, value))

    @action
    def acceptor_votes(self, s: State, a: Acceptor, p: Proposal = one_of(State.proposals)) -> None:
        if p.ballot >= s.promised[a]:
            s.promised[a] = p.ballot
            s.last_ballot[a] = p.ballot
            s.last_value[a] = p.value
            s.votes.add(Vote(a, p.ballot, p.value))

    @action
    def learner_decides(self, s: State, ballot: Ballot, value: Value) -> None:
        voters = {a for a in self.every(Acceptor) if Vote(a, ballot, value) in s.votes}
        if 2 * len(voters) > self.acceptors:
            s.decided.add(value)

    @always
    def agreement(self, s: State) -> bool:
        return len(s.decided) <= 1

    @sometimes
    def two_ballots_propose_the_decided_value(self, s: State) -> bool:
        return any(
            p.ballot < q.ballot and {p.value, q.value} == s.decided for p in s.proposals for q in s.proposals
        )
