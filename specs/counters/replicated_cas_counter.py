"""A counter in a register that a majority of acceptors keeps, incremented by CASPaxos.

Sources: Denis Rystsov, "CASPaxos: Replicated State Machines without Logs", arXiv:1802.07000, 2018, section
2.2 and appendix A; Leslie Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001.

If a register can only be read and written, two clients that increment it may read the same value, and one
increment is lost.  With CASPaxos a client submits a change, which is applied to whatever the register holds.
It is Paxos with one difference.  Once a majority has promised a ballot, its proposer takes the value of the
highest vote, and proposes not that, but what the change makes of it.  So the register changes again and
again, and there is no log.

A client that waits in vain cannot know whether its increment has taken effect.  It begins again, in a higher
ballot.  So that it is not counted twice, the register also holds what each client that was counted is told.
A client that finds itself there changes nothing, but has that accepted all the same: what it has found may be
on a minority only.

Guaranteed, each with what it rests on:

- Each increment takes effect once, at one moment between its call and its return, and returns what the
  counter held then: the counter is linearizable.  This rests on majorities, which meet, and on promises.
- What a higher ballot proposes contains every increment that has returned.  This rests on the same.
- An increment returns, sooner or later.  This rests on a majority of acceptors that work, on messages of
  which some arrive, and on a client that nobody overtakes.  Two that overtake each other may go on for ever;
  here the highest ballot stays the highest.

Modelling decisions.

- Each client makes one increment, and is its own proposer.
- A ballot belongs to the client that starts it first.  In the paper it contains a name, so that no two can
  start it.
- A proposal may arrive at any time, even if its client has long begun again.  So what was ever proposed is
  kept.
- A request to prepare that arrives when its client has begun again is left out: nobody waits for the promise.
- An answer is taken as it is given.  If it is late or lost, that is a client which is slow to go on.
- An acceptor that fails stays down.  One that comes back with its disk was only slow.

Its state is in `specs.counters.replicated_cas_counter_world`, and why its promises hold in
`specs.counters.replicated_cas_counter_lemmas`.
"""

from __future__ import annotations

from typing import Annotated, Any

from checker.lang import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Model,
    Relaxed,
    Size,
    action,
    all_of,
    always,
    eventually,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    lemma,
    sometimes,
    temporal,
    weakly_fair,
)
from specs.counters.linearizable import Client, Linearizable
from specs.counters.replicated_cas_counter_lemmas import ReplicatedCasCounterLemmas
from specs.counters.replicated_cas_counter_world import (
    Acceptor,
    Ballot,
    Copy,
    Local,
    Phase,
    Register,
    State,
    Value,
    Vote,
)

__all__ = [
    "Acceptor",
    "Ballot",
    "Copy",
    "Local",
    "Phase",
    "Register",
    "ReplicatedCasCounter",
    "ReplicatedCasCounterCountsAgain",
    "ReplicatedCasCounterReadsThenWrites",
    "ReplicatedCasCounterSkipsNoChange",
    "State",
    "Value",
    "Vote",
]


@frozen
class ReplicatedCasCounter(Linearizable[Value], ReplicatedCasCounterLemmas, Model[State]):
    """Clients that increment a register by CASPaxos."""

    clients: Size[Client] = 2
    acceptors: Size[Acceptor] = 3
    max_ballot: Annotated[int, Between(1, 9)] = 3
    failures: Annotated[int, Between(0, 9), Relaxed(2, "a majority of the acceptors fails")] = 1

    @initial
    def begins(self) -> State:
        """The register holds zero, and nobody has called."""
        nothing: Map[int, Register | None] = Map.fill(range(self.max_ballot + 1), None)
        return State(
            copies=Map.fill(self.every(Acceptor), Copy(promised=0, vote=self.zero())),
            down=frozenset(),
            clients=Map.fill(self.every(Client), self.entering(Phase.IDLE, 0)),
            started=frozenset({0}),
            proposals=nothing,
            ways=self.nothing_called(self.every(Client), 0),
        )

    def zero(self) -> Vote:
        """What was there from the beginning, as if all had voted for it."""
        return Vote(0, Register(0, told=Map.fill(self.every(Client), 0)))

    def entering(self, phase: Phase, b: Ballot) -> Local:
        """A client at the beginning of a phase, when nobody has answered yet."""
        return Local(phase, ballot=b, heard=frozenset(), best=self.zero())

    def plus_one(self, value: Value) -> Value:
        return value + 1

    def is_majority(self, acceptors: frozenset[Acceptor]) -> bool:
        return 2 * len(acceptors) > self.acceptors

    # -- phase 1: what does the register hold? --

    @action
    def client_prepares(self, s: State, c: Client, b: Ballot) -> State | None:
        """Call, or begin again: ask all acceptors to join a ballot of one's own."""
        local = s.clients[c]
        if local.phase is Phase.RETURNED or b <= local.ballot or b in s.started:
            return None
        return evolve(s, clients=s.clients.set(c, self.entering(Phase.PREPARING, b)), started=s.started | {b})

    @action
    def acceptor_promises(self, s: State, a: Acceptor, c: Client) -> State | None:
        """Take part in no lower ballot any more, and tell the client the last vote."""
        local, copy = s.clients[c], s.copies[a]
        if a in s.down or local.phase is not Phase.PREPARING or local.ballot <= copy.promised:
            return None
        best = copy.vote if copy.vote.ballot > local.best.ballot else local.best
        return evolve(
            s,
            copies=s.copies.set(a, evolve(copy, promised=self.promise(copy, local.ballot))),
            clients=s.clients.set(c, evolve(local, heard=local.heard | {a}, best=best)),
        )

    def promise(self, copy: Copy, b: Ballot) -> Ballot:
        """What an acceptor promises when it is asked to join a ballot."""
        return b

    # -- phase 2: let it hold one more --

    @action
    def client_proposes(self, s: State, c: Client) -> State | None:
        """A majority has promised: change what the highest vote was for, and ask all to accept that."""
        local = s.clients[c]
        if local.phase is not Phase.PREPARING or not self.is_majority(local.heard):
            return None
        return self.proposed(s, c, self.changed(local.best.register, c))

    def proposed(self, s: State, c: Client, register: Register) -> State:
        """A client has made a proposal in its ballot."""
        b = s.clients[c].ballot
        return evolve(
            s,
            clients=s.clients.set(c, self.entering(Phase.ACCEPTING, b)),
            proposals=s.proposals.set(b, register),
        )

    def changed(self, register: Register, c: Client) -> Register:
        """The register after an increment, which changes nothing if the client was counted before."""
        return register if register.told[c] > 0 else self.incremented(register, c)

    def incremented(self, register: Register, c: Client) -> Register:
        """One more, and what the client is told."""
        return Register(register.value + 1, told=register.told.set(c, register.value + 1))

    @action
    def acceptor_accepts(self, s: State, a: Acceptor, b: Ballot) -> State | None:
        """Vote for what was proposed in a ballot, unless a higher one was promised."""
        copy, proposal = s.copies[a], s.proposals[b]
        if a in s.down or proposal is None or b < copy.promised:
            return None
        return evolve(
            s,
            copies=s.copies.set(a, Copy(promised=b, vote=Vote(b, proposal))),
            clients=s.clients.map(lambda local: self.hearing(local, a, b)),
        )

    def hearing(self, local: Local, a: Acceptor, b: Ballot) -> Local:
        """A client after a vote, of which it is told if it waits for votes in that ballot."""
        waits = local.phase is Phase.ACCEPTING and local.ballot == b
        return evolve(local, heard=local.heard | {a}) if waits else local

    @action
    def client_returns(self, s: State, c: Client) -> State | None:
        """A majority has accepted the proposal: the increment is over."""
        local = s.clients[c]
        proposal = s.proposals[local.ballot]
        if proposal is None or not self.is_majority(local.heard):
            return None
        return self.returned(s, c, proposal)

    def returned(self, s: State, c: Client, register: Register) -> State:
        """A client is told what the counter held after its increment."""
        waiting = frozenset(d for d in s.clients if s.clients[d].phase in {Phase.PREPARING, Phase.ACCEPTING})
        return evolve(
            s,
            clients=s.clients.set(c, self.entering(Phase.RETURNED, s.clients[c].ballot)),
            ways=self.after_return(s.ways, waiting, c, register.told[c]),
        )

    @action(when="failures > 0", fault=True)
    def acceptor_fails(self, s: State, a: Acceptor) -> State | None:
        """Stop for ever."""
        if len(s.down) == self.failures:
            return None
        return evolve(s, down=s.down | {a})

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Client | Acceptor, ...]:
        return (*s.clients, *s.copies)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Requests to join a ballot as arrows, and what was proposed, accepted and returned."""
        a, b, c = (arguments.get(name) for name in "abc")
        if action == "client_prepares":
            return c, ("begins ballot ", b)
        if action == "acceptor_promises":
            return a, ("joins ballot ", after.clients[arguments["c"]].ballot), c
        if action == "acceptor_accepts":
            return a, ("accepts ", after.proposals[arguments["b"]], " in ballot ", b)
        if action == "acceptor_fails":
            return a, "fails"
        local = after.clients[arguments["c"]]
        done = "returns" if local.phase is Phase.RETURNED else "proposes"
        return c, (done, " ", after.proposals[local.ballot] or "what it has read")

    # -- what is guaranteed --

    @always
    def is_linearizable(self, s: State) -> bool:
        """Calls and returns can be explained by increments that each take effect at one moment in between."""
        return len(s.ways) > 0

    @always
    def what_has_returned_stays(self, s: State) -> bool:
        """What is proposed in a higher ballot contains every increment that has returned."""
        return all(
            self.contains(s.proposals[b], c)
            for c in s.clients
            for b in s.started
            if self.has_returned(s, c) and b >= s.clients[c].ballot
        )

    def contains(self, proposal: Register | None, c: Client) -> bool:
        """Whether a proposal, if there is one, has counted a client."""
        return proposal is None or proposal.told[c] > 0

    def has_returned(self, s: State, c: Client) -> bool:
        return s.clients[c].phase is Phase.RETURNED

    @always
    def nobody_is_counted_twice(self, s: State) -> bool:
        """Whatever is proposed is the number of clients that it has counted."""
        return all(
            proposal is None or proposal.value == len([c for c in s.clients if proposal.told[c] > 0])
            for proposal in s.proposals.values()
        )

    @always
    def the_failed_do_nothing(self, before: State, after: State) -> bool:
        """An acceptor that has failed neither promises nor accepts."""
        return all(after.copies[a] == before.copies[a] for a in before.down)

    @lemma
    def the_highest_ballot_can_go_on(self, s: State) -> bool:
        """A client is in the highest ballot, and has heard all that have joined it; few acceptors have failed."""
        # So there is always a next step.
        highest = max(local.ballot for local in s.clients.values())
        return (
            len(s.down) <= self.failures
            and all(b <= highest for b in s.started)
            and all(copy.promised in s.started for copy in s.copies.values())
            and all(
                a in local.heard
                for local in s.clients.values()
                for a in s.copies
                if local.phase is Phase.PREPARING and s.copies[a].promised == local.ballot
            )
        )

    # -- what happens in the end --

    @fairness
    def those_that_work_go_on(self) -> Formula[State]:
        return all_of(self.acceptors_answer(), self.clients_go_on())

    def acceptors_answer(self) -> Formula[State]:
        """As long as an acceptor that works is asked something, some acceptor answers."""
        return all_of(weakly_fair(self.acceptor_promises), weakly_fair(self.acceptor_accepts))

    def clients_go_on(self) -> Formula[State]:
        """As long as a client can begin, begin again, or go on, some client does."""
        return all_of(
            weakly_fair(self.client_prepares),
            weakly_fair(self.client_proposes),
            weakly_fair(self.client_returns),
        )

    @final
    def an_increment_has_returned(self, s: State) -> bool:
        """The other clients may have run out of ballots."""
        return any(self.has_returned(s, c) for c in s.clients)

    @temporal
    def somebody_returns(self) -> Formula[State]:
        """An increment returns, sooner or later."""
        return eventually(self.an_increment_has_returned)

    # -- what can happen --

    @sometimes
    def all_return(self, s: State) -> bool:
        return all(self.has_returned(s, c) for c in s.clients)

    @sometimes
    def somebody_is_counted_by_another(self, s: State) -> bool:
        """A client still waits, and its increment is in what another one has had accepted."""
        return any(
            self.has_returned(s, c)
            and not self.has_returned(s, d)
            and self.contains(s.proposals[s.clients[c].ballot], d)
            for c in s.clients
            for d in s.clients
        )

    @sometimes
    def somebody_finds_itself_counted(self, s: State) -> bool:
        """A client has begun again, and its increment had taken effect before."""
        return any(
            local.phase is Phase.PREPARING and local.best.register.told[c] > 0
            for c, local in s.clients.items()
        )


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class ReplicatedCasCounterReadsThenWrites(ReplicatedCasCounter):
    """Broken: nothing is promised: the register is read by a majority, and then written by a majority.

    That is how Hagit Attiya, Amotz Bar-Noy and Danny Dolev share a register (JACM 42(1), 1995), with ballots
    for their timestamps.  It is linearizable for reads and writes, but two clients may read the same value
    before either writes.  No better register helps: Maurice Herlihy, "Wait-Free Synchronization", ACM TOPLAS
    13(1), 1991.
    """

    def promise(self, copy: Copy, b: Ballot) -> Ballot:
        return copy.promised


@frozen
class ReplicatedCasCounterSkipsNoChange(ReplicatedCasCounter):
    """Broken: a client whose change changes nothing returns what it has read, and has nothing accepted.

    What it has read may be on a minority only, and be overlooked by the next client.  Cassandra's lightweight
    transactions did this where a condition did not hold: CASSANDRA-12126.
    """

    def proposed(self, s: State, c: Client, register: Register) -> State:
        if register == s.clients[c].best.register:
            return self.returned(s, c, register)
        return super().proposed(s, c, register)


@frozen
class ReplicatedCasCounterCountsAgain(ReplicatedCasCounter):
    """Broken: a client that waits in vain submits its increment again, and is counted twice.

    DataStax's Java driver did this by itself when a connection broke: JAVA-819.
    """

    def changed(self, register: Register, c: Client) -> Register:
        return self.incremented(register, c)
