"""Flexible Paxos (Howard, Malkhi and Spiegelman): only quorums of different phases must intersect.

Written anew; the benchmark is `flexible_paxos` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    Between,
    Model,
    Provided,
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
    last_vote: int  # a ballot, or 0
    value: Value | None


class State(Shared):
    promised: dict[Acceptor, int] = each(0)
    last_vote: dict[Acceptor, int] = each(0)
    value: dict[Acceptor, Value | None] = each(None)
    promises: set[Promise] = set()
    proposal: dict[Ballot, Value | None] = each(None)
    voters: dict[Ballot, set[Acceptor]] = each(set())
    decided: set[Value] = set()


@frozen
class FlexiblePaxos(Model[State]):
    acceptors: Size[Acceptor] = 2
    values: Size[Value] = 2
    max_ballot: int = 2
    phase1_quorum: Annotated[int, Between(1, 9), Provided("phase1_quorum <= acceptors")] = 2
    phase2_quorum: Annotated[
        int,
        Between(1, 9),
        Provided("phase2_quorum <= acceptors and phase1_quorum + phase2_quorum > acceptors"),
    ] = 1

    @action
    def acceptor_promises(self, s: State, a: Acceptor, ballot: Ballot) -> None:
        if s.promised[a] < ballot:
            s.promises.add(Promise(a, ballot, s.last_vote[a], s.value[a]))
            s.promised[a] = ballot

    @action
    def leader_proposes(self, s: State, value: Value, latest: Promise = one_of(State.promises)) -> None:
        """`latest` reports the highest vote in the leader's quorum."""
        if s.proposal[latest.ballot] is None and (latest.value is None or latest.value == value):
            quorum = {
                m.acceptor
                for m in s.promises
                if m.ballot == latest.ballot and m.last_vote <= latest.last_vote
            }
            if len(quorum) >= self.phase1_quorum:
                s.proposal[latest.ballot] = value

    @action
    def acceptor_votes(self, s: State, a: Acceptor, ballot: Ballot) -> None:
        if s.proposal[ballot] is not None and s.promised[a] <= ballot:
            s.voters[ballot].add(a)
            s.promised[a] = ballot
            s.last_vote[a] = ballot
            s.value[a] = s.proposal[ballot]

    @action
    def learner_decides(self, s: State, ballot: Ballot) -> None:
        value = s.proposal[ballot]
        if value is not None and len(s.voters[ballot]) >= self.phase2_quorum:
            s.decided.add(value)

    @always
    def agreement(self, s: State) -> bool:
        return len(s.decided) <= 1

    @sometimes
    def decision_after_votes_in_two_ballots(self, s: State) -> bool:
        return len(s.decided) == 1 and len({b for b in s.voters if s.voters[b]}) > 1
