"""Three-phase commit among sites that crash: messages, timeouts, and the termination protocol.

Sources: Dale Skeen, "Nonblocking Commit Protocols", SIGMOD 1981; Philip Bernstein, Vassos Hadzilacos and
Nathan Goodman, "Concurrency Control and Recovery in Database Systems", 1987, section 7.5. The purpose of the
third phase is explained in `specs.reference.three_phase_commit`, which decides by quorums.

A client asks one site to commit, and gives the order in which the others take over. That site coordinates: it
requests votes, then sends PRE-COMMIT, then commits, each time waiting for the live sites to reply. A site
that times out on the coordinator turns to the next in line, which becomes the new coordinator. So no election
is needed, and no two sites take over at the same time.

A site that crashes takes no further part, and asks the others when it recovers. If all have crashed, no site
has continued without them: once all have recovered and none has decided, they abort.

Guarantees and their assumptions:

- AC1: there is one decision. This depends on timers: no live site is presumed to have failed, and so no
  message may be lost.
- AC2, AC3: no decision is reversed, and no site commits unless all have voted yes. These depend on the logs
  alone.
- AC4: if no site crashes and all vote yes, all commit. This depends on timers as well, and on clients that
  ask one site: of two that coordinate neither gets all votes, and both abort.
- Non-blocking: every site that does not crash decides, even if the others never recover.
- AC5: every site decides. For a site that has crashed, this may require the others to recover.

    three_phase_commit_site.py   the protocol of one site
    three_phase_commit_sites.py  the cluster model, its properties, and broken variants

Modelling decisions.

- Timers have no duration. Instead, a timer fires only when the awaited message can no longer arrive: its
  sender has crashed or decided, and nothing from it is in flight. A real timeout must be long enough to
  ensure this.
- A site that has not voted may time out at any moment. This models voting no.
- Only messages to a site that is down are lost. (With `lossy` others are too, and a timeout then mistakes
  that for a crash.)
- A recovered site asks only when some site can tell it something new. Other requests would change nothing.
- One transaction, on which every site has done its work when the model begins; a crash does not undo that.
"""

from typing import Annotated, Never

from quorate import (
    Bag,
    Between,
    Formula,
    Relaxed,
    World,
    all_of,
    always,
    eventually,
    eventually_always,
    evolve,
    fairness,
    final,
    frozen,
    implies,
    sometimes,
    temporal,
    tolerates,
    weakly_fair,
)

from specs.transactions.atomic_commitment import AtomicCommitment, Site
from specs.transactions.three_phase_commit_site import (
    HowFar,
    Local,
    Message,
    Next,
    Record,
    Successors,
    ThreePhaseCommitSite,
    Timer,
)
from specs.transactions.transaction_commit import Outcome

State = World[Site, Local, Message, Timer, Never, None]


@tolerates(requests=2)
@frozen
class ThreePhaseCommitSites(ThreePhaseCommitSite, AtomicCommitment[Local, Message, Timer, Successors]):
    """Sites that crash and recover: all commit or all abort, and none waits for a crashed site."""

    crashes: Annotated[int, Between(0, 9)] = 3
    max_in_flight: Annotated[int, Between(1, 64)] = 8
    suspicions: Annotated[bool, Relaxed(True, "live sites are wrongly suspected of failure")] = False

    # -- a reliable network and accurate timeouts --

    def crashed(self, w: State, me: Site, node: Local) -> State:
        """Crash a site, and drop the messages in flight to it."""
        left = Bag(packet for packet in w.in_flight if packet.to != me)
        return super().crashed(evolve(w, in_flight=left), me, node)

    def may_fire(self, w: State, node: Site, timer: Timer) -> bool:
        """True if the awaited message can no longer arrive; a site that has not voted awaits none."""
        return self.suspicions or not self.can_still_come(w, node, w.nodes[node])

    def can_still_come(self, w: State, me: Site, local: Local) -> bool:
        """True if a request or a reply that the site awaits is in flight, or will be."""
        awaited = self.awaited(me, local)
        if any({p.sender, p.to} == {me, other} for p in w.in_flight for other in awaited):
            return True
        if self.has_crashed(local):
            return not any(self.has_news(w, n, local) for n in awaited)
        return not self.coordinates(me, local) and any(self.takes_part(w, n) for n in awaited)

    def awaited(self, me: Site, local: Local) -> frozenset[Site]:
        """The sites that this one awaits: successors for a coordinator, the coordinator for a participant."""
        if self.coordinates(me, local):
            return frozenset(local.line[1:]) - local.heard
        return self.others(me) if self.has_crashed(local) else frozenset(local.line[:1])

    def takes_part(self, w: State, n: Site) -> bool:
        """True if a site has voted yes, has not crashed since, and has not decided yet."""
        return w.nodes[n].line != ()

    def has_news(self, w: State, n: Site, asking: Local) -> bool:
        """True if a site that is up would tell something new to one that has crashed."""
        knows_no_more = self.takes_part(w, n) or n in asking.heard
        return n not in w.down and (self.has_decided(w, n) or not knows_no_more)

    # -- properties, in addition to those of `AtomicCommitment` --

    @always
    def no_commit_while_a_site_is_uncertain(self, w: State) -> bool:
        """No site commits while an operational site is uncertain; two-phase commit lacks this property."""
        return Outcome.COMMIT not in self.logs(w) or not self.somebody_is(w, HowFar.UNCERTAIN)

    @always
    def no_abort_while_a_site_is_committable(self, w: State) -> bool:
        """No site aborts while an operational site is committable."""
        return Outcome.ABORT not in self.logs(w) or not self.somebody_is(w, HowFar.COMMITTABLE)

    @always
    def only_crashed_sites_drop_out(self, before: State, after: State) -> bool:
        """A site that has voted yes takes part until it decides or crashes."""
        return all(
            n in before.down | after.down or self.has_crashed(before.nodes[n])
            for n in after.nodes
            if self.has_crashed(after.nodes[n])
        )

    @temporal
    def ac4_all_yes_commits(self) -> Formula[State]:
        """AC4: if no site crashes, one site is asked, and all vote yes, all commit."""
        nothing_happens = always(lambda w: w.crashes == 0 and w.requests <= 1)
        return implies(nothing_happens & eventually(self.all_vote_yes), eventually(self.all_commit))

    @temporal
    def non_blocking(self) -> Formula[State]:
        """Every site that does not crash decides, whether or not the others come back."""
        return eventually_always(self.only_the_crashed_are_undecided)

    @temporal
    def ac5_everyone_decides(self) -> Formula[State]:
        """AC5: every site eventually decides."""
        return eventually(lambda w: all(self.has_decided(w, n) for n in w.nodes))

    def logs(self, w: State) -> frozenset[Record | Outcome | None]:
        """The last records of all logs."""
        return frozenset(w.nodes[n].log for n in w.nodes)

    def somebody_is(self, w: State, how_far: HowFar) -> bool:
        return any(w.nodes[n].log is Record.YES and self.how_far(n, w.nodes[n]) is how_far for n in w.nodes)

    def all_vote_yes(self, w: State) -> bool:
        return self.logs(w) == {Record.YES}

    def only_the_crashed_are_undecided(self, w: State) -> bool:
        return all(n in w.down or self.has_decided(w, n) or self.has_crashed(w.nodes[n]) for n in w.nodes)

    # -- liveness --

    @fairness
    def fair_scheduling(self) -> Formula[State]:
        return all_of(self.messages_arrive(), self.timers_end(), self.sites_come_back())

    def messages_arrive(self) -> Formula[State]:
        """While messages are in flight, one is eventually delivered."""
        return weakly_fair(self.network_delivers)

    def timers_end(self) -> Formula[State]:
        """A site eventually times out on a message that cannot arrive."""
        return weakly_fair(self.timer_fires)

    # -- reachability --

    @sometimes
    def all_commit(self, w: State) -> bool:
        return self.logs(w) == {Outcome.COMMIT}

    @sometimes
    def the_last_live_site_commits(self, w: State) -> bool:
        """The last operational site commits, after all others crashed before committing."""
        last = w.nodes.keys() - w.down
        return len(last) == 1 and all((w.nodes[n].log is Outcome.COMMIT) == (n in last) for n in w.nodes)

    @sometimes
    def a_no_vote_aborts_all(self, w: State) -> bool:
        """No site has crashed, and all abort because one voted no."""
        return w.crashes == 0 and w.requests == 1 and self.logs(w) == {Outcome.ABORT}

    @sometimes
    def abort_is_due_despite_all_yes_votes(self, w: State) -> bool:
        """All voted yes, but the only site that knew this crashed before telling the others."""
        nobody_knows = len(w.in_flight) == 0 and not self.somebody_is(w, HowFar.COMMITTABLE)
        return self.all_vote_yes(w) and nobody_knows and len(w.down) == 1

    @sometimes
    def all_have_crashed(self, w: State) -> bool:
        """All sites have voted yes and crashed since."""
        return self.crashes < self.sites or all(self.has_crashed(w.nodes[n]) for n in w.nodes)

    @final
    def nothing_is_left_to_do(self, w: State) -> bool:
        return all(n in w.down or self.has_decided(w, n) for n in w.nodes)

    # -- trace display --

    def lane_state(self, lane: Site, w: State) -> tuple[object, ...]:
        """The state of a site."""
        local = w.nodes[lane]
        how_far = self.how_far(lane, local) if local.log is Record.YES else self.phase(local)
        return (how_far.value,)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class ThreePhaseCommitSitesFalseSuspicion(ThreePhaseCommitSites):
    """Broken: a slow or partitioned coordinator is presumed to have failed."""

    suspicions: bool = True


@frozen
class ThreePhaseCommitSitesEachForItself(ThreePhaseCommitSites):
    """Broken: if the coordinator fails, each site decides alone: it commits if committable, else aborts.

    This is how three-phase commit is often presented, with timeouts in place of the termination protocol.
    """

    def next_takes_over(self, me: Site, local: Local) -> Next:
        return self.go_on(me, evolve(local, line=(me,)))


@frozen
class ThreePhaseCommitSitesVoteTwice(ThreePhaseCommitSites):
    """Broken: a site says yes to every coordinator that asks for its vote.

    A client that finds a site slow, and asks another site for the same transaction, makes two coordinators.
    """

    requests: int = 2

    def has_promised(self, local: Local, coordinator: Site) -> bool:
        return False


@frozen
class ThreePhaseCommitSitesWithoutAcks(ThreePhaseCommitSites):
    """Broken: a coordinator commits once it knows that all voted yes, before all sites know it."""

    def may_commit(self, local: Local) -> bool:
        return len(local.committable) > 0


@frozen
class ThreePhaseCommitSitesRecoverAlone(ThreePhaseCommitSites):
    """Broken: a site that was committable when it crashed commits on recovery, without asking.

    All have voted yes, but those that were left may not have known it (Skeen and Stonebraker 1983).
    """

    def recover(self, me: Site, node: Local) -> Local:
        return evolve(super().recover(me, node), committable=node.committable)

    def start(self, me: Site, local: Local) -> Next:
        return self.decide(me, local, Outcome.COMMIT) if me in local.committable else super().start(me, local)


@frozen
class ThreePhaseCommitSitesRejoin(ThreePhaseCommitSites):
    """Broken: a site that recovers resumes where it was, as if it had never crashed."""

    def recover(self, me: Site, node: Local) -> Local:
        return evolve(super().recover(me, node), line=node.line)
