"""Two-phase commit, one site: what it does on a message, a timeout, or after a crash.

Source: Philip Bernstein, Vassos Hadzilacos and Nathan Goodman, "Concurrency Control and Recovery in Database
Systems", 1987, section 7.4: the protocol, its timeouts, cooperative termination, and recovery.

The idea, what it guarantees and the modelling decisions are in `specs.transactions.two_phase_commit_sites`,
where sites meet a network.  Nothing here knows of other sites but by their messages.
"""

from __future__ import annotations

from enum import Enum

from checker.lang import (
    CancelTimer,
    Durable,
    NodeProtocol,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    Volatile,
    evolve,
    frozen,
)
from specs.transactions.atomic_commitment import Decision, DecisionReq, Site
from specs.transactions.transaction_commit import Outcome


class Transaction(Sort, label="t"):
    """What a client asks to be committed."""


class Timer(Enum):
    """What a site can wait for."""

    PATIENCE = "patience"


class Record(Enum):
    """What a site writes to its log before there is a decision."""

    START = "start-2PC"  # by the coordinator: votes have been asked for
    YES = "yes"  # by a participant: it will commit if told to


# -- messages -------------------------------------------------------------------------------------


@frozen
class VoteReq:
    """From the coordinator, to all others: can you commit?"""


@frozen
class Vote:
    """The answer.  A site that says yes has promised to do as it is told."""

    yes: bool


Message = VoteReq | Vote | Decision | DecisionReq


# -- the protocol ---------------------------------------------------------------------------------


@frozen
class Local:
    """What a site holds."""

    log: Durable[Record | Outcome | None]  # the last record of its log
    yes: Volatile[frozenset[Site]]  # of the coordinator: who has voted yes


Next = Step[Local, Site, Message, Timer]


@frozen
class TwoPhaseCommitSite(NodeProtocol[Site, Local, Message, Timer, Transaction]):
    """What one site does.  The coordinator is a site like the others, which a client has asked."""

    sites: Size[Site] = 3
    transactions: Size[Transaction] = 1

    def boot(self, me: Site) -> Local:
        return Local(log=None, yes=frozenset())

    def start(self, me: Site, local: Local) -> Next:
        """The first start, or recovery: a site that has not decided waits, but not for ever."""
        return local, (() if isinstance(local.log, Outcome) else (SetTimer(Timer.PATIENCE),))

    def request(self, me: Site, local: Local, command: Transaction) -> Next | None:
        """The site that a client asks coordinates: it asks all others for their votes."""
        if local.log is not None:
            return None
        return evolve(local, log=Record.START), self.to_others(me, VoteReq())

    def timeout(self, me: Site, local: Local, timer: Timer) -> Next:
        """A site that has waited too long aborts, unless it has voted yes.  Then it is uncertain, and asks."""
        if local.log is Record.YES:
            return local, (SetTimer(Timer.PATIENCE), *self.to_others(me, DecisionReq()))
        return self.decide(local, Outcome.ABORT)

    def receive(self, me: Site, local: Local, sender: Site, message: Message) -> Next:
        match message:
            case VoteReq():
                return self.on_vote_req(local, sender)
            case Vote():
                return self.on_vote(me, local, sender, message)
            case Decision():
                return self.decide(local, message.outcome)
            case DecisionReq():
                return self.on_decision_req(local, sender)

    def on_vote_req(self, local: Local, sender: Site) -> Next:
        """Vote yes, unless something else is in the log; who is asked again says the same again."""
        if local.log not in {None, Record.YES}:
            return local, (Send(sender, Vote(yes=False)),)
        return evolve(local, log=Record.YES), (Send(sender, Vote(yes=True)),)

    def on_vote(self, me: Site, local: Local, sender: Site, m: Vote) -> Next:
        """One no is enough to abort; to commit, every other site must have voted yes."""
        if local.log is not Record.START:
            return local, ()
        if not m.yes:
            return self.decide(local, Outcome.ABORT)
        counted = evolve(local, yes=local.yes | {sender})
        if self.may_commit(me, counted):
            return self.decide(counted, Outcome.COMMIT)
        return counted, ()

    def may_commit(self, me: Site, local: Local) -> bool:
        """Whether every other site has voted yes."""
        return local.yes == self.others(me)

    def on_decision_req(self, local: Local, sender: Site) -> Next:
        """Cooperative termination: a site that knows the decision, or can still make it, answers."""
        match local.log:
            case Record():
                return local, ()  # it is no wiser
            case None:
                aborted, effects = self.decide(local, Outcome.ABORT)
                return aborted, (*effects, Send(sender, Decision(Outcome.ABORT)))
            case Outcome() as outcome:
                return local, (Send(sender, Decision(outcome)),)

    # helpers

    def decide(self, local: Local, outcome: Outcome) -> Next:
        """Write the decision to the log; the coordinator then tells those that wait for it."""
        tell = tuple(Send(peer, Decision(outcome)) for peer in local.yes)
        return evolve(local, log=outcome, yes=frozenset()), (CancelTimer(Timer.PATIENCE), *tell)

    def to_others(self, me: Site, message: Message) -> tuple[Send[Site, Message], ...]:
        return tuple(Send(peer, message) for peer in self.others(me))

    def others(self, me: Site) -> frozenset[Site]:
        return self.every(Site) - {me}
