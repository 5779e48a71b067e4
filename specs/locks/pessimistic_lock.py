"""A lock service with leases, and why the resource itself must have the last word.

Sources: Cary Gray and David Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache
Consistency", SOSP 1989; Mike Burrows, "The Chubby Lock Service for Loosely-Coupled Distributed Systems", OSDI
2006, section 2.4 (sequencers); Martin Kleppmann, "How to do distributed locking", 2016 (fencing tokens).

A client asks a service for a lock, and gets it for so long: a lease.  When that ends, the service may give the
lock to another client, whether or not the first has noticed.  With each lease comes a token, a number that grows.
A client sends it with everything that it asks of the resource, and the resource refuses what comes with a
lower token than it has seen.

Guaranteed, each with what it rests on:

- The resource never goes back to an earlier holder's writes once it has seen a later one's.  This rests on the tokens,
  and on a resource that does not forget them: not on clocks, not on how long messages or pauses take.
- No two clients believe at the same time that they hold the lock, and a client begins a write only with it.  This rests
  on clocks: they may not drift further apart during a lease than the margin that a client leaves.
- The lock is free again and again, whatever becomes of those who hold it.  This rests on time that passes.

That nobody writes once the lock was given to another client is not guaranteed.  A client may look at its clock, and
pause before it writes; so a lease alone does not make a resource safe.

What goes wrong where one of these is missing is in `specs.locks.pessimistic_lock_mistakes`.

Modelling decisions.

- Time passes in ticks, by the service's clock.  A client's clock may miss some of them: `drift` is how many
  during one lease.  Only the difference of the two clocks matters, so the service's clock is taken to be right.
- A client counts its lease from the moment at which it asks, and gives it up `margin` ticks early.
- All messages take any time.  Whether a client has paused before it writes, or the network was slow, is all the same
  to the resource.  A client waits for the answer before it goes on.
- A client that crashes does nothing more, or begins anew, and then its write is lost.  One whose write survives it
  is a client that does nothing more.
- The service may crash.  Its token is on disk; who holds the lock is not, so that after a restart it waits for
  as long as a lease can last (Gray and Cheriton 1989).
- The resource keeps the highest token that it has seen on disk, written in one step with what came with it.  So a
  crash changes nothing for it, and there is none.
- Leases have true numbers, which only properties look at; tokens are what the protocol has.
"""

from __future__ import annotations

from enum import Enum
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
    always,
    evolve,
    fairness,
    final,
    frozen,
    infinitely_often,
    initial,
    lemma,
    one_of,
    refines,
    sometimes,
    subset_of,
    temporal,
    weakly_fair,
)
from specs.locks.mutex import Client, Holders, Mutex


class Phase(Enum):
    """What a client is doing."""

    IDLE = "idle"
    ASKING = "asking"  # its request is under way
    GRANTED = "granted"  # and now the answer is
    HOLDING = "holding"
    WRITING = "writing"  # it has looked at its clock, and its write is under way


class Party(Enum):
    """The parties besides the clients: traces have a lane for each."""

    SERVICE = "service"
    RESOURCE = "resource"


Span = Annotated[int, Between(0, "lease")]
Lease = Annotated[int, Between(0, "max_leases")]


@frozen
class Local:
    """A client: what is left of its lease by its own clock, its token, and the true number of its lease."""

    phase: Phase
    left: Span
    missed: Annotated[int, Between(0, "drift")]  # the ticks that its clock has missed
    token: Lease
    number: Lease


@frozen
class State:
    """The clients, the service, and the resource."""

    local: Map[Client, Local]
    held: bool  # whether the service has given the lock to somebody, or cannot know
    left: Span  # what is left of the last lease, given back or not
    token: Lease  # the last one that it has given
    releases: frozenset[Lease]  # the tokens that are given back, on their way to the service
    fence: Lease  # the highest token that the resource has seen
    leases: Lease  # how many there were
    applied: Lease  # the number of the lease with which the resource was last written
    crashes: Annotated[int, Between(0, "crashes")]


@frozen
class PessimisticLock(Model[State]):
    """Clients that lock a resource by leases and fencing tokens."""

    clients: Size[Client] = 2
    lease: Annotated[int, Between(1, 5)] = 3
    margin: Annotated[int, Between(0, 3)] = 1
    drift: Annotated[int, Between(0, 3), Relaxed(2, "clocks drift further apart than the margin")] = 1
    crashes: Annotated[int, Between(0, 2), Relaxed(1, "the service crashes")] = 1
    max_leases: Annotated[int, Between(1, 4)] = 3

    @initial
    def begins(self) -> State:
        return State(
            local=Map.fill(self.every(Client), self.idle()),
            held=False,
            left=0,
            token=0,
            releases=frozenset(),
            fence=0,
            leases=0,
            applied=0,
            crashes=0,
        )

    def idle(self) -> Local:
        """A client that wants nothing."""
        return Local(phase=Phase.IDLE, left=0, missed=0, token=0, number=0)

    # -- time --

    def clocks(self, s: State) -> frozenset[Client]:
        """The clients whose clocks may miss a tick."""
        return frozenset(c for c in s.local if s.local[c].missed < self.drift)

    @action
    def time_passes(self, s: State, slow: frozenset[Client] = subset_of(clocks)) -> State:
        """A tick, which the clocks of some clients miss."""
        left = max(0, s.left - 1)
        return evolve(
            s,
            left=left,
            held=s.held and left > 0,
            local=Map({c: self.later(s.local[c], c in slow) for c in s.local}),
        )

    def later(self, local: Local, slow: bool) -> Local:
        """A client after a tick."""
        if slow:
            return evolve(local, missed=local.missed + 1)
        return evolve(local, left=max(0, local.left - 1))

    # -- the clients and the service --

    @action
    def client_asks(self, s: State, c: Client) -> State:
        """Ask for the lock, start to count, and forget about whatever was before."""
        asking = evolve(self.idle(), phase=Phase.ASKING, left=self.lease - self.margin)
        return evolve(s, local=s.local.set(c, asking))

    @action
    def service_grants(self, s: State, c: Client) -> State | None:
        """Give the lock to a client that has asked, with a token that nobody has had."""
        local = s.local[c]
        if local.phase is not Phase.ASKING or s.held or s.leases == self.max_leases:
            return None
        granted = evolve(local, phase=Phase.GRANTED, token=s.token + 1, number=s.leases + 1)
        return evolve(
            s,
            held=True,
            left=self.lease,
            token=s.token + 1,
            leases=s.leases + 1,
            local=s.local.set(c, granted),
        )

    @action
    def client_learns(self, s: State, c: Client) -> State | None:
        """The answer arrives."""
        local = s.local[c]
        if local.phase is not Phase.GRANTED:
            return None
        return evolve(s, local=s.local.set(c, evolve(local, phase=Phase.HOLDING, left=self.counted(local))))

    def counted(self, local: Local) -> Span:
        """What is left of a lease when the client learns of it: it counts from when it has asked."""
        return local.left

    @action
    def client_releases(self, s: State, c: Client) -> State | None:
        """Give the lock back, or forget about a lease that has ended."""
        if s.local[c].phase is not Phase.HOLDING:
            return None
        return evolve(s, releases=s.releases | {s.local[c].token}, local=s.local.set(c, self.idle()))

    @action
    def service_learns(self, s: State, token: Lease = one_of(State.releases)) -> State:
        """A release arrives; one of an earlier lease says nothing of the present one."""
        return evolve(s, releases=s.releases - {token}, held=s.held and not self.frees(s, token))

    def frees(self, s: State, token: Lease) -> bool:
        """Whether a release is of the present lease."""
        return token == s.token

    @action(when="crashes > 0", fault=True)
    def service_restarts(self, s: State) -> State | None:
        """The service crashes, and comes back with its token, and without knowing who holds the lock."""
        if s.crashes == self.crashes:
            return None
        wait = self.waits_after_restart()
        return evolve(s, crashes=s.crashes + 1, token=self.kept(s), held=wait > 0, left=wait)

    def kept(self, s: State) -> Lease:
        """What the service knows of its tokens after a crash."""
        return s.token

    def waits_after_restart(self) -> Span:
        """For how long the service gives the lock to nobody after a crash."""
        return self.lease

    # -- the resource --

    @action
    def client_writes(self, s: State, c: Client) -> State | None:
        """Look at the clock, and write if the lease has not ended."""
        local = s.local[c]
        if local.phase is not Phase.HOLDING or local.left == 0:
            return None
        return evolve(s, local=s.local.set(c, evolve(local, phase=Phase.WRITING)))

    @action
    def resource_receives(self, s: State, c: Client) -> State | None:
        """A write arrives, is applied unless it comes with a lower token than one that was seen, and is answered."""
        local = s.local[c]
        if local.phase is not Phase.WRITING:
            return None
        answered = evolve(s, local=s.local.set(c, evolve(local, phase=Phase.HOLDING)))
        if not self.accepts(s, local.token):
            return answered
        return evolve(answered, fence=local.token, applied=local.number)

    def accepts(self, s: State, token: Lease) -> bool:
        """Whether the resource has seen no higher token."""
        return token >= s.fence

    @final
    def no_lease_is_left(self, s: State) -> bool:
        """All leases that there are have been given."""
        return s.leases == self.max_leases

    # -- what is guaranteed --

    @always
    def writes_never_go_back(self, before: State, after: State) -> bool:
        """Once the resource has a write of a later lease, it applies none of an earlier one."""
        return before.applied <= after.applied

    @always
    def at_most_one_believes_it_holds(self, s: State) -> bool:
        """No two clients have something left of a lease by their own clocks."""
        return len([c for c in s.local if self.believes(s, c)]) <= 1

    @refines(Mutex)
    def as_mutex(self, s: State) -> Holders:
        """A client that believes that it holds the lock does hold it."""
        return Holders(frozenset(c for c in s.local if self.believes(s, c)))

    def believes(self, s: State, c: Client) -> bool:
        """Whether a client holds the lock as far as it can tell."""
        return s.local[c].phase in {Phase.HOLDING, Phase.WRITING} and s.local[c].left > 0

    @always
    def whoever_begins_to_write_holds_the_lock(self, before: State, after: State) -> bool:
        """When a client looks at its clock, no later lease was given; when its write arrives, one may have been."""
        return all(
            before.local[c].number == before.leases or before.local[c].phase is Phase.WRITING
            for c in before.local
            if after.local[c].phase is Phase.WRITING
        )

    @always
    def the_lock_goes_to_who_has_asked(self, before: State, after: State) -> bool:
        """Nobody is given a lock for which it does not wait."""
        return all(
            after.local[c].phase is not Phase.GRANTED
            or before.local[c].phase in {Phase.ASKING, Phase.GRANTED}
            for c in before.local
        )

    @always
    def what_is_given_back_stays_free(self, before: State, after: State) -> bool:
        """The next client can have the lock at once, unless the service has crashed and cannot know."""
        taken = after.held and not before.held
        return not taken or after.leases > before.leases or after.crashes > before.crashes

    @always
    def the_last_holder_is_not_refused(self, s: State) -> bool:
        """The resource accepts the write of a client that has the last lease."""
        return all(
            self.accepts(s, local.token)
            for local in s.local.values()
            if local.phase is Phase.WRITING and local.number == s.leases
        )

    # Why this holds.  Tokens number the leases (the first lemmas), so the resource never goes back.  A client with time
    # left of a lease by its own clock has the last one, and the service has lent it for at least as long (the others).

    @lemma
    def tokens_number_the_leases(self, s: State) -> bool:
        """The service, the clients and the resource have as token the true number of a lease."""
        # Properties are about leases, and the resource compares tokens.
        return (
            s.token == s.leases
            and s.fence == s.applied
            and all(local.token == local.number for local in s.local.values())
        )

    @lemma
    def no_token_is_from_the_future(self, s: State) -> bool:
        """No client, resource or release has a token that was not given yet."""
        # So a new token is higher than all that there are.
        return (
            s.fence <= s.token
            and all(token <= s.token for token in s.releases)
            and all(local.token <= s.token for local in s.local.values())
        )

    def has_lease(self, local: Local) -> bool:
        """Whether a client was given a lease, and has not given it back."""
        return local.phase in {Phase.GRANTED, Phase.HOLDING, Phase.WRITING}

    @lemma
    def each_lease_has_one_client(self, s: State) -> bool:
        """No two clients have the same lease."""
        # The last lease is then that of one client.
        return all(
            a == b or s.local[a].token != s.local[b].token
            for a in s.local
            for b in s.local
            if self.has_lease(s.local[a]) and self.has_lease(s.local[b])
        )

    @lemma
    def what_is_given_back_is_not_used(self, s: State) -> bool:
        """Nobody has a lease of which the release is under way."""
        # The service gives the lock to another client when the release arrives.
        return all(local.token not in s.releases for local in s.local.values() if self.has_lease(local))

    @lemma
    def clients_count_from_the_request(self, s: State) -> bool:
        """No client expects its lease to last for longer than one that is given now, less the margin."""
        # The service may give it at any moment.  A tick that a clock has missed makes up for one of the margin.
        return all(
            local.left == 0 or local.left + self.margin <= self.lease + local.missed
            for local in s.local.values()
        )

    @lemma
    def the_lock_is_lent_to_who_believes_it(self, s: State) -> bool:
        """A client with time left on a lease has the last lease, and the service has lent the lock at least as long."""
        # So nobody else gets it before.
        return all(
            s.held and local.token == s.token and local.left + self.margin <= s.left + local.missed
            for local in s.local.values()
            if self.has_lease(local) and local.left > 0
        )

    # -- what happens in the end --

    @fairness
    def time_goes_on(self) -> Formula[State]:
        """Time passes, however much happens meanwhile."""
        return weakly_fair(self.time_passes)

    @temporal
    def the_lock_is_free_again(self) -> Formula[State]:
        """Whatever became of the holder, its lease ends, again and again."""
        return infinitely_often(lambda s: not s.held)

    # -- what can happen --

    @sometimes
    def a_lease_ends_unnoticed(self, s: State) -> bool:
        """The service has given the lock to another client before the first one has released it."""
        return any(
            s.local[a].phase is Phase.HOLDING
            and s.local[b].phase is Phase.HOLDING
            and s.local[a].number < s.local[b].number
            for a in s.local
            for b in s.local
        )

    @sometimes
    def a_clock_is_slow(self, s: State) -> bool:
        """A client holds the lock by its own clock in the last tick of its lease."""
        return s.left == 1 and any(self.believes(s, c) for c in s.local)

    @sometimes
    def two_have_written(self, s: State) -> bool:
        """The second holder has written, and gives the lock back."""
        return s.applied == 2 and s.token in s.releases

    @sometimes
    def the_lock_is_given_back_early(self, s: State) -> bool:
        """The lock is free before the last lease would have ended."""
        return not s.held and s.left > 0

    @sometimes
    def a_late_release_is_ignored(self, s: State) -> bool:
        """The lock was given anew while the release of an earlier lease was under way."""
        return s.held and any(token < s.token for token in s.releases)

    @sometimes
    def a_late_write_is_refused(self, s: State) -> bool:
        """A write is under way of somebody who has lost the lock, and the next holder has written already."""
        return any(
            local.phase is Phase.WRITING and not self.accepts(s, local.token) for local in s.local.values()
        )

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Any, ...]:
        return *s.local, *Party

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Messages as arrows; a client that is late does not know of it."""
        c = arguments.get("c")
        local = self.idle() if c is None else after.local[c]
        match action:
            case "time_passes":
                slow = arguments["slow"]
                missed = (", missed by ", slow) if slow else ()
                return Party.SERVICE, ("a tick", *missed)
            case "client_asks":
                return c, "asks for the lock"
            case "service_grants":
                return Party.SERVICE, f"gives the lock: token {local.token}", c
            case "client_learns":
                return c, "has the lock", Party.SERVICE
            case "client_writes":
                return c, "checks its clock, writes"
            case "resource_receives":
                verdict = "applied" if after.applied == local.number else "refused"
                return Party.RESOURCE, f"write of token {local.token}: {verdict}", c
            case "service_learns":
                return Party.SERVICE, f"token {arguments['token']} is given back"
        return (Party.SERVICE, "crashes, and comes back") if c is None else (c, "gives the lock back")

    def lane_state(self, lane: object, s: State) -> tuple[object, ...]:
        """A client with its lease by its own clock, the service with the right one, the resource with its fence."""
        if lane is Party.SERVICE:
            return "lent" if s.held else "free", f"{s.left} left"
        if lane is Party.RESOURCE:
            return (f"fence {s.fence}",)
        (local,) = (s.local[c] for c in s.local if c == lane)
        return local.phase.value, f"{local.left} left", f"token {local.token}" if local.token else ""
