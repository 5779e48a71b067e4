"""Three-phase commit among sites that crash: messages, timeouts, and who takes over.

Sources: Dale Skeen, "Nonblocking Commit Protocols", SIGMOD 1981; Philip Bernstein, Vassos Hadzilacos and Nathan
Goodman, "Concurrency Control and Recovery in Database Systems", 1987, section 7.5.  What the third phase is for is told
in `specs.transactions.three_phase_commit`, where a step looks at all sites at once.

A client asks one site to commit, and says in which order the others take over.  That site coordinates: it asks for
votes, then tells all that all have voted yes, then commits.  It waits for the live sites to answer.  A site that waits
for the coordinator in vain waits for the next in the line, and the next is the new coordinator.  So nobody needs to be
elected, and no two sites take over at the same time.

A site that crashes takes no more part.  When it comes back it asks the others.  If all have crashed, nobody has gone on
without them: once all are back and nobody has decided, they abort.

Guaranteed, each with what it rests on:

- AC1: one decision.  It rests on timers: nobody is taken for failed that is not, and so no message may be lost.
- AC2, AC3: no decision is reversed, and no commit without every yes.  They rest on the logs alone.
- AC4: if nobody crashes and all vote yes, all commit.  This rests on timers as well, and on clients that ask one site:
  of two that coordinate neither gets all votes, and both abort.
- Nobody is blocked: every site that does not crash decides, even if the others never come back.
- AC5: every site decides.  For those that have crashed, this rests on the others: that they come back, if need be.

    three_phase_commit_site.py   the protocol of one site
    three_phase_commit_sites.py  the sites in a world, what they guarantee, and broken variants

Modelling decisions.

- A timer carries no time.  Instead it fires only when what its site waits for cannot come any more: the site to send
  it has crashed or decided, and nothing from there is under way.  That is what a real timer must come to.
- A site that has not voted may lose patience at any moment.  This is how it comes to vote no.
- No message is lost but those to a site that is down.  (With `lossy` others are, and a timer then takes that for a crash.)
- A site that has crashed asks only when somebody can tell it more.  Questions in vain would change nothing.
- One transaction, on which every site has done its work when the model begins; a crash does not undo that.
"""

from __future__ import annotations

from typing import Annotated, Never

from checker.lang import (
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


@frozen
class ThreePhaseCommitSites(ThreePhaseCommitSite, AtomicCommitment[Local, Message, Timer, Successors]):
    """Sites that crash and come back: all commit, or all abort, and nobody waits for those that are down."""

    crashes: Annotated[int, Between(0, 9)] = 3
    max_in_flight: Annotated[int, Between(1, 64)] = 8
    suspicions: Annotated[bool, Relaxed(True, "some are taken for failed that are not")] = False

    # -- a network and timers that can be relied on --

    def crashed(self, w: State, me: Site, node: Local) -> State:
        """What is under way to a site that crashes is lost."""
        left = Bag(packet for packet in w.in_flight if packet.to != me)
        return super().crashed(evolve(w, in_flight=left), me, node)

    def may_fire(self, w: State, node: Site, timer: Timer) -> bool:
        """Whether what a site waits for cannot come any more.  A site that has not voted waits for nothing."""
        return self.suspicions or not self.can_still_come(w, node, w.nodes[node])

    def can_still_come(self, w: State, me: Site, local: Local) -> bool:
        """Whether a question or an answer is under way, or will be."""
        awaited = self.awaited(me, local)
        if any({p.sender, p.to} == {me, other} for p in w.in_flight for other in awaited):
            return True
        if self.has_crashed(local):
            return not any(self.has_news(w, n, local) for n in awaited)
        return not self.coordinates(me, local) and any(self.takes_part(w, n) for n in awaited)

    def awaited(self, me: Site, local: Local) -> frozenset[Site]:
        """Whose word a site waits for: a coordinator for answers, a participant for its coordinator."""
        if self.coordinates(me, local):
            return frozenset(local.line[1:]) - local.heard
        return self.others(me) if self.has_crashed(local) else frozenset(local.line[:1])

    def takes_part(self, w: State, n: Site) -> bool:
        """Whether a site has voted yes, has not crashed since, and has not decided yet."""
        return w.nodes[n].line != ()

    def has_news(self, w: State, n: Site, asking: Local) -> bool:
        """Whether a site that is up would tell something new to one that has crashed."""
        knows_no_more = self.takes_part(w, n) or n in asking.heard
        return n not in w.down and (self.has_decided(w, n) or not knows_no_more)

    # -- what is guaranteed, besides what holds for all `AtomicCommitment` --

    @always
    def nobody_commits_while_one_is_uncertain(self, w: State) -> bool:
        """So sites that are all uncertain may abort.  This is what two-phase commit lacks."""
        return Outcome.COMMIT not in self.logs(w) or not self.somebody_is(w, HowFar.UNCERTAIN)

    @always
    def nobody_aborts_while_one_is_committable(self, w: State) -> bool:
        """So sites of which one is committable may commit."""
        return Outcome.ABORT not in self.logs(w) or not self.somebody_is(w, HowFar.COMMITTABLE)

    @always
    def only_the_crashed_drop_out(self, before: State, after: State) -> bool:
        """A site that has voted yes takes part until it decides or crashes."""
        return all(
            n in before.down | after.down or self.has_crashed(before.nodes[n])
            for n in after.nodes
            if self.has_crashed(after.nodes[n])
        )

    @temporal
    def ac4_a_yes_of_all_commits(self) -> Formula[State]:
        """AC4: if nobody crashes, one site is asked, and all vote yes, all commit."""
        nothing_happens = always(lambda w: w.crashes == 0 and w.requests <= 1)
        return implies(nothing_happens & eventually(self.all_vote_yes), eventually(self.all_commit))

    @temporal
    def nobody_is_blocked(self) -> Formula[State]:
        """Every site that does not crash decides, whether or not the others come back."""
        return eventually_always(self.only_the_crashed_are_undecided)

    @temporal
    def ac5_everyone_decides(self) -> Formula[State]:
        """AC5: in the end every site has decided."""
        return eventually(lambda w: all(self.has_decided(w, n) for n in w.nodes))

    def logs(self, w: State) -> frozenset[Record | Outcome | None]:
        """What the logs end with."""
        return frozenset(w.nodes[n].log for n in w.nodes)

    def somebody_is(self, w: State, how_far: HowFar) -> bool:
        return any(w.nodes[n].log is Record.YES and self.how_far(n, w.nodes[n]) is how_far for n in w.nodes)

    def all_vote_yes(self, w: State) -> bool:
        return self.logs(w) == {Record.YES}

    def only_the_crashed_are_undecided(self, w: State) -> bool:
        return all(n in w.down or self.has_decided(w, n) or self.has_crashed(w.nodes[n]) for n in w.nodes)

    # -- what happens in the end --

    @fairness
    def whoever_can_act_acts(self) -> Formula[State]:
        return all_of(self.messages_arrive(), self.timers_end(), self.sites_come_back())

    def messages_arrive(self) -> Formula[State]:
        """While messages are under way, one arrives some time."""
        return weakly_fair(self.network_delivers)

    def timers_end(self) -> Formula[State]:
        """Nobody waits for ever for what cannot come."""
        return weakly_fair(self.timer_fires)

    # -- what can happen --

    @sometimes
    def all_commit(self, w: State) -> bool:
        return self.logs(w) == {Outcome.COMMIT}

    @sometimes
    def the_last_one_commits(self, w: State) -> bool:
        """All others have crashed before they could."""
        last = w.nodes.keys() - w.down
        return len(last) == 1 and all((w.nodes[n].log is Outcome.COMMIT) == (n in last) for n in w.nodes)

    @sometimes
    def a_no_aborts_all(self, w: State) -> bool:
        """Nobody has crashed, and one has voted no."""
        return w.crashes == 0 and w.requests == 1 and self.logs(w) == {Outcome.ABORT}

    @sometimes
    def they_will_abort_though_all_voted_yes(self, w: State) -> bool:
        """Every site that knew of all the votes has crashed before it could tell."""
        nobody_knows = len(w.in_flight) == 0 and not self.somebody_is(w, HowFar.COMMITTABLE)
        return self.all_vote_yes(w) and nobody_knows and len(w.down) == 1

    @sometimes
    def all_have_crashed(self, w: State) -> bool:
        """All have voted yes, and nobody is left who takes part."""
        return self.crashes < self.sites or all(self.has_crashed(w.nodes[n]) for n in w.nodes)

    @final
    def nothing_is_left_to_do(self, w: State) -> bool:
        return all(n in w.down or self.has_decided(w, n) for n in w.nodes)

    # -- how traces show it --

    def lane_state(self, lane: Site, w: State) -> tuple[object, ...]:
        """How far a site is."""
        local = w.nodes[lane]
        how_far = self.how_far(lane, local) if local.log is Record.YES else self.phase(local)
        return (how_far.value,)


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class ThreePhaseCommitSitesFalseSuspicion(ThreePhaseCommitSites):
    """Broken: a coordinator that is slow, or cut off, is taken for failed."""

    suspicions: bool = True


@frozen
class ThreePhaseCommitSitesEachForItself(ThreePhaseCommitSites):
    """Broken: if the coordinator fails, each site decides by itself: the committable commit, the uncertain abort.

    This is how three-phase commit is often told, with timeouts in place of the termination protocol.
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
    """Broken: a coordinator commits as soon as it knows that all have voted yes, and not only once all know it."""

    def may_commit(self, local: Local) -> bool:
        return len(local.committable) > 0


@frozen
class ThreePhaseCommitSitesRecoverAlone(ThreePhaseCommitSites):
    """Broken: a site that was committable when it crashed commits when it is back, and asks nobody.

    All have voted yes, but those that were left may not have known it (Skeen and Stonebraker 1983).
    """

    def recover(self, me: Site, node: Local) -> Local:
        return evolve(super().recover(me, node), committable=node.committable)

    def start(self, me: Site, local: Local) -> Next:
        return self.decide(me, local, Outcome.COMMIT) if me in local.committable else super().start(me, local)


@frozen
class ThreePhaseCommitSitesRejoin(ThreePhaseCommitSites):
    """Broken: a site that comes back goes on where it was, as if it had never been away."""

    def recover(self, me: Site, node: Local) -> Local:
        return evolve(super().recover(me, node), line=node.line)
