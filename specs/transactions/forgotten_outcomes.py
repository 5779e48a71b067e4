"""When the outcome of a transaction may be forgotten, so that logs do not grow for ever.

Source: C. Mohan, Bruce Lindsay and Ron Obermarck, "Transaction Management in the R* Distributed Database Management
System", ACM TODS 11(4), 1986 (presumed abort).

Two- or three-phase commit has decided a transaction, and each site has the outcome in its log.  A site that was down may
still ask for it.  A client that got no answer may send its request again, to any site.  So a site waits until every site
has acknowledged that it has decided.  Only then may a site forget, and it says so to all others.

The acknowledgements are votes: to end the transaction is a transaction itself, on which every site votes yes once it has
decided.  One such vote can end thousands of transactions.  No site commits it without a yes of all (AC3), and AC3 rests
on the logs alone.

A site that has forgotten still knows that the transaction is old, since the numbers of transactions are in order.

- A site that asks for an old transaction is told that it was aborted: no site is left that has to ask.
- An old transaction that a site does not know never begins again.  A site refuses it from its acknowledgement on.

Modelling decisions.

- One transaction, which a client may begin at any site, at several, and again when it is over.
- Messages are never removed: each may arrive late, repeatedly, or never.  The question for votes is not modelled: a site
  votes of its own accord, also when a late question reaches it.
- Everything is on disk.  So a crash is a pause, and a coordinator that has lost its votes aborts, as it may at any time.
- The transaction that ends the first is `specs.transactions.transaction_commit`, which two- and three-phase commit refine.
  A step of it looks at all sites at once.  It is tried once.
"""

from __future__ import annotations

from typing import Annotated, Any

from checker.lang import (
    Between,
    LaneEvent,
    Map,
    Model,
    Size,
    action,
    always,
    evolve,
    final,
    frozen,
    initial,
    lemma,
    sometimes,
)
from specs.transactions.atomic_commitment import Decision, Site
from specs.transactions.transaction_commit import Outcome, Phase
from specs.transactions.two_phase_commit import Prepared
from specs.transactions.two_phase_commit_site import Record

Message = Prepared | Decision


@frozen
class State:
    """The whole system."""

    log: Map[
        Site, Record | Outcome | None
    ]  # the last record; None if a site knows nothing, or nothing any more
    end: Map[Site, Phase]  # how far each site is in the transaction that ends the first
    sent: frozenset[Message]  # every message ever sent
    moved: Map[Site, Annotated[int, Between(0, 2)]]  # how often each site has moved its money


@frozen
class ForgottenOutcomes(Model[State]):
    """Sites forget a transaction once all have decided it, and never take it for a new one."""

    sites: Size[Site] = 3

    @initial
    def start(self) -> State:
        return State(
            log=Map.fill(self.every(Site), None),
            end=Map.fill(self.every(Site), Phase.WORKING),
            sent=frozenset(),
            moved=Map.fill(self.every(Site), 0),
        )

    # -- the transaction --

    @action
    def client_asks(self, s: State, n: Site) -> State | None:
        """A site that knows nothing of the transaction coordinates it."""
        if s.log[n] is not None or self.refuses(s, n):
            return None
        return evolve(s, log=s.log.set(n, Record.START))

    @action
    def site_votes_yes(self, s: State, n: Site) -> State | None:
        if s.log[n] is not None or self.refuses(s, n):
            return None
        return evolve(s, log=s.log.set(n, Record.YES), sent=s.sent | {Prepared(n)})

    @action
    def coordinator_commits(self, s: State, n: Site) -> State | None:
        """Every other site has voted yes."""
        if s.log[n] is not Record.START or not all(Prepared(m) in s.sent for m in s.log if m != n):
            return None
        return self.decide(s, n, Outcome.COMMIT)

    @action
    def site_aborts(self, s: State, n: Site) -> State | None:
        """A site that has not voted yes may abort, and so may the coordinator."""
        if s.log[n] not in {None, Record.START} or self.is_over(s, n):
            return None
        return self.decide(s, n, Outcome.ABORT)

    @action
    def site_learns(self, s: State, n: Site, outcome: Outcome) -> State | None:
        """A site that has voted yes hears the decision, or the answer to its question."""
        if s.log[n] is not Record.YES or Decision(outcome) not in s.sent:
            return None
        return self.decide(s, n, outcome)

    def decide(self, s: State, n: Site, outcome: Outcome) -> State:
        """Write the decision to the log, move the money if it is to commit, and tell any site that asks."""
        moved = s.moved[n] + 1 if outcome is Outcome.COMMIT else s.moved[n]
        return evolve(
            s, log=s.log.set(n, outcome), moved=s.moved.set(n, moved), sent=s.sent | {Decision(outcome)}
        )

    # -- its end --

    @action
    def site_acknowledges(self, s: State, n: Site) -> State | None:
        """A site that waits for no decision votes for the end, and will not begin the transaction any more."""
        if s.end[n] is not Phase.WORKING or isinstance(s.log[n], Record):
            return None
        return evolve(s, end=s.end.set(n, Phase.PREPARED))

    @action
    def site_forgets(self, s: State, n: Site) -> State | None:
        """The end is committed, and the record deleted in the same write."""
        if not self.may_forget(s, n):
            return None
        return evolve(s, end=s.end.set(n, Phase.COMMITTED), log=s.log.set(n, None))

    @action
    def site_gives_up_the_end(self, s: State, n: Site) -> State | None:
        """The end is aborted, since a site is down or still waits for a decision."""
        if any(self.is_over(s, m) for m in s.end):
            return None
        return evolve(s, end=s.end.set(n, Phase.ABORTED))

    @action
    def site_presumes_abort(self, s: State, n: Site) -> State | None:
        """A late question reaches a site that has forgotten."""
        if not self.is_over(s, n):
            return None
        return evolve(s, sent=s.sent | {Decision(Outcome.ABORT)})

    def may_forget(self, s: State, n: Site) -> bool:
        """Whether every site has acknowledged."""
        return all(s.end[m] in {Phase.PREPARED, Phase.COMMITTED} for m in s.end)

    def is_over(self, s: State, n: Site) -> bool:
        """Whether a site has forgotten the transaction."""
        return s.end[n] is Phase.COMMITTED

    def refuses(self, s: State, n: Site) -> bool:
        """Whether a site takes the transaction for an old one, if it has no record of it."""
        return s.end[n] in {Phase.PREPARED, Phase.COMMITTED}

    # -- what is guaranteed --

    @always
    def money_moves_once(self, s: State) -> bool:
        """However often and wherever a client asks."""
        return all(s.moved[n] <= 1 for n in s.moved)

    @always
    def money_moves_at_all_sites_or_at_none(self, s: State) -> bool:
        """Nobody has aborted, or forgotten without a commit, what another site has committed."""
        return all(s.moved[n] == 0 for n in s.moved) or not any(
            s.moved[n] == 0 and (s.log[n] is Outcome.ABORT or self.is_over(s, n)) for n in s.moved
        )

    @always
    def nobody_forgets_what_another_waits_for(self, s: State) -> bool:
        """Once a site has forgotten, no site waits for the decision, and none begins to."""
        return not any(self.is_over(s, n) for n in s.end) or not any(
            isinstance(s.log[n], Record) for n in s.log
        )

    @always
    def what_is_forgotten_stays_so(self, s: State) -> bool:
        """Whatever arrives late, no record comes back."""
        return all(s.log[n] is None for n in s.log if self.is_over(s, n))

    # -- why it is guaranteed --

    @lemma
    def whoever_acknowledges_waits_for_nothing(self, s: State) -> bool:
        """A site that has acknowledged the end neither coordinates nor is uncertain."""
        # The others may forget as soon as all have acknowledged.
        return not any(self.refuses(s, n) and isinstance(s.log[n], Record) for n in s.log)

    @lemma
    def all_have_acknowledged_what_one_forgets(self, s: State) -> bool:
        """Once a site has forgotten, all have acknowledged the end."""
        # So nobody begins the transaction again, and nobody believes an abort that is only presumed.
        return not self.is_forgotten(s) or all(self.refuses(s, n) for n in s.end)

    def is_forgotten(self, s: State) -> bool:
        """Whether some site has forgotten the transaction."""
        return any(self.is_over(s, n) for n in s.end)

    @lemma
    def money_moves_by_a_commit(self, s: State) -> bool:
        """Where money has moved, a commit was announced, and it is in the log or forgotten."""
        # Such a site is not uncertain, so it does not commit again.
        return all(
            Decision(Outcome.COMMIT) in s.sent and (s.log[n] is Outcome.COMMIT or self.is_over(s, n))
            for n in s.moved
            if s.moved[n] > 0 or s.log[n] is Outcome.COMMIT
        )

    @lemma
    def a_commit_leaves_nobody_out(self, s: State) -> bool:
        """After a commit each site has moved its money, or is uncertain."""
        # A site that is uncertain neither aborts by itself nor acknowledges.
        return Decision(Outcome.COMMIT) not in s.sent or all(
            s.moved[n] > 0 or s.log[n] is Record.YES for n in s.log
        )

    @lemma
    def a_yes_is_in_the_log(self, s: State) -> bool:
        """A site that has voted yes is uncertain, has learnt a decision, or has forgotten."""
        # The coordinator sees the votes, and not the logs.
        return all(
            s.log[n] is Record.YES or self.has_learnt(s, n) or self.is_over(s, n)
            for n in s.log
            if Prepared(n) in s.sent
        )

    def has_learnt(self, s: State, n: Site) -> bool:
        """Whether the log of a site has a decision that was announced."""
        return any(s.log[n] is outcome and Decision(outcome) in s.sent for outcome in self.every(Outcome))

    @lemma
    def an_abort_begins_without_a_yes(self, s: State) -> bool:
        """Until a site forgets, an abort goes back to a site that has not voted yes."""
        # That vote is missing for ever, so nobody commits.
        return (
            Decision(Outcome.ABORT) not in s.sent
            or self.is_forgotten(s)
            or any(s.log[n] is Outcome.ABORT and Prepared(n) not in s.sent for n in s.log)
        )

    # -- what can happen --

    @sometimes
    def all_forget_a_commit(self, s: State) -> bool:
        return all(self.is_over(s, n) and s.moved[n] == 1 for n in s.end)

    @sometimes
    def all_forget_an_abort(self, s: State) -> bool:
        return all(self.is_over(s, n) and s.moved[n] == 0 for n in s.end)

    @sometimes
    def one_forgets_what_another_still_has(self, s: State) -> bool:
        return any(self.is_over(s, n) for n in s.end) and any(s.log[n] is Outcome.COMMIT for n in s.log)

    @final
    def nothing_is_left_to_do(self, s: State) -> bool:
        """All have decided, and have forgotten or will not."""
        return all(s.end[n] in {Phase.COMMITTED, Phase.ABORTED} for n in s.end)

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Site, ...]:
        return tuple(s.log)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent:
        """What a site does, or hears."""
        n: Site = arguments["n"]
        match action:
            case "client_asks":
                return n, "a client asks: coordinates"
            case "site_votes_yes":
                return n, "votes yes"
            case "site_learns":
                return n, ("hears ", arguments["outcome"])
            case "coordinator_commits":
                return n, "has all votes: commits"
            case "site_aborts":
                return n, "aborts"
            case "site_acknowledges":
                return n, "acknowledges"
            case "site_forgets":
                return n, "forgets"
            case "site_presumes_abort":
                return n, "is asked, and says ABORT"
            case _:
                return n, "will not forget"

    def lane_state(self, lane: Site, s: State) -> tuple[object, ...]:
        """The last record, and how often the money has moved."""
        log = s.log[lane]
        return (f"log: {'empty' if log is None else log.value}", f"moved: {s.moved[lane]}")


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class ForgottenOutcomesTooEarly(ForgottenOutcomes):
    """Broken: a site forgets as soon as it has decided, and does not wait for the others.

    One that has voted yes and has not heard the decision asks, and is told that the transaction was aborted.
    """

    def may_forget(self, s: State, n: Site) -> bool:
        return s.end[n] is Phase.PREPARED


@frozen
class ForgottenOutcomesTakenForNew(ForgottenOutcomes):
    """Broken: a site that has forgotten a transaction takes it for a new one.

    A client that had no answer asks again, and the money moves twice.
    """

    def refuses(self, s: State, n: Site) -> bool:
        return False
