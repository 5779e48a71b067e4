"""State-based replication: each replica changes what it holds, and merges what it hears of others.

Sources: Marc Shapiro, Nuno Preguiça, Carlos Baquero and Marek Zawirski, "Conflict-free Replicated Data
Types", SSS 2011, and "A comprehensive study of Convergent and Commutative Replicated Data Types", INRIA
RR-7506, 2011, section 2.

Each replica holds a payload.  It answers from it and updates it at once, and asks nobody.  Now and then it
sends the payload to the others, which merge it into theirs.  What a payload is, how it is updated and how two
are merged is left to the counters that build on this: `grow_only_counter.py`, `plus_minus_counter.py` and
`versioned_counter.py`.

Guaranteed, each with what it rests on:

- Replicas that have heard of the same updates hold the same payload: strong eventual consistency.  This rests
  on the merge, to which it must not matter in which order payloads arrive, nor how often.
- Once there are no more updates, all replicas come to hold the same.  This rests on payloads of which some
  arrive.  What is lost does no harm, for whatever is sent later contains it.

Modelling decisions.

- Sending is no step.  Whatever a replica has ever held, it may have sent; that may arrive late, more than
  once, in any order, or never.
- A replica that crashes and comes back with its disk was only slow.  `disks_lost` is how many replicas come
  back without, and go on under their old name.
- Each replica makes `updates` updates at most.
- Which updates have gone into a payload, only properties see.
"""

from __future__ import annotations

from typing import Annotated, Any, ClassVar, Generic, Protocol, TypeVar

from checker.lang import (
    Between,
    Capacity,
    Formula,
    LaneEvent,
    Map,
    Model,
    Relaxed,
    Size,
    Sort,
    action,
    always,
    eventually_always,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    one_of,
    sometimes,
    temporal,
    weakly_fair,
)


class Replica(Sort, label="r"):
    """Holds a payload, updates it, and tells the others."""


class Made(Protocol):
    """An update, which can be told from all others."""

    @property
    def by(self) -> Replica:
        """The replica that made the update."""


P = TypeVar("P")  # what a replica holds
U = TypeVar("U", bound=Made)


@frozen
class Copy(Generic[P, U]):
    """What a replica holds, and the updates that have gone into it."""

    shown_as: ClassVar[str] = "{payload} from {heard}"
    payload: P
    heard: frozenset[U]


@frozen
class Replicas(Generic[P, U]):
    """What every replica holds, and all that it has ever held and may have sent."""

    copies: Map[Replica, Copy[P, U]]
    sent: Map[
        Replica, Annotated[frozenset[Copy[P, U]], Capacity("1 + replicas * updates * (1 + disks_lost)")]
    ]
    disks_lost: Annotated[int, Between(0, "disks_lost")]


@frozen
class StateBased(Model[Replicas[P, U]], Generic[P, U]):
    """Replicas that hold a payload each, and send it to each other."""

    replicas: Size[Replica] = 2
    updates: Annotated[int, Between(1, 9)] = 2
    disks_lost: Annotated[int, Between(0, 9), Relaxed(1, "a replica loses its disk, and goes on")] = 0

    def zero(self) -> P:
        """The payload before any update."""
        raise NotImplementedError

    def merged(self, mine: P, theirs: P) -> P:
        """What a replica holds once it has received another payload."""
        raise NotImplementedError

    def value(self, payload: P) -> int:
        """What a replica answers when it is asked for the value."""
        raise NotImplementedError

    def nothing(self) -> Copy[P, U]:
        """A copy before any update."""
        return Copy(self.zero(), frozenset())

    @initial
    def begins(self) -> Replicas[P, U]:
        """Nobody has made an update."""
        return Replicas(
            copies=Map.fill(self.every(Replica), self.nothing()),
            sent=Map.fill(self.every(Replica), frozenset({self.nothing()})),
            disks_lost=0,
        )

    # -- updates --

    def may_update(self, s: Replicas[P, U], r: Replica) -> bool:
        """Whether a replica has updates left to make."""
        return len(self.made_by(s, r)) < self.updates

    def updated(self, s: Replicas[P, U], r: Replica, update: U, payload: P) -> Replicas[P, U]:
        """A replica has made an update, and holds this payload now."""
        return self.holding(s, r, Copy(payload, s.copies[r].heard | {update}))

    def holding(self, s: Replicas[P, U], r: Replica, copy: Copy[P, U]) -> Replicas[P, U]:
        """A replica holds this now, and may send it."""
        return evolve(s, copies=s.copies.set(r, copy), sent=s.sent.set(r, s.sent[r] | {copy}))

    def ever_held(self, s: Replicas[P, U]) -> frozenset[Copy[P, U]]:
        """All copies that any replica has held."""
        return frozenset(copy for r in s.sent for copy in s.sent[r])

    def made_by(self, s: Replicas[P, U], r: Replica) -> frozenset[U]:
        """The updates that a replica has made, whether it still knows or not."""
        return frozenset(update for copy in self.ever_held(s) for update in copy.heard if update.by == r)

    # -- what replicas hear of each other --

    def sent_by(self, s: Replicas[P, U], sender: Replica) -> frozenset[Copy[P, U]]:
        """What may arrive from a replica."""
        return s.sent[sender]

    @action
    def replica_receives(
        self, s: Replicas[P, U], r: Replica, sender: Replica, message: Copy[P, U] = one_of(sent_by)
    ) -> Replicas[P, U] | None:
        """Merge what another replica has held, now or long ago."""
        if r == sender:
            return None
        mine = s.copies[r]
        merged = self.merged(mine.payload, message.payload)
        return self.holding(s, r, Copy(merged, mine.heard | message.heard))

    @action(when="disks_lost > 0", fault=True)
    def replica_loses_its_disk(self, s: Replicas[P, U], r: Replica) -> Replicas[P, U] | None:
        """Begin anew, under the old name."""
        if s.disks_lost == self.disks_lost:
            return None
        return evolve(s, copies=s.copies.set(r, self.nothing()), disks_lost=s.disks_lost + 1)

    # -- how traces show it --

    def lanes(self, s: Replicas[P, U]) -> tuple[Replica, ...]:
        return tuple(s.copies)

    def lane_event(self, action: str, arguments: dict[str, Any], after: Replicas[P, U]) -> LaneEvent:
        """What a replica does, what it holds then, and what that comes to."""
        r, sender = arguments["r"], arguments.get("sender")
        payload = after.copies[r].payload
        holds = ("; holds ", payload, ", counts ", self.value(payload))
        if sender is None:
            return r, (action.removeprefix("replica_").replace("_", " "), *holds)
        return r, ("receives ", arguments["message"].payload, *holds), sender

    # -- what is guaranteed --

    @always
    def strong_eventual_consistency(self, s: Replicas[P, U]) -> bool:
        """Replicas that have heard of the same updates hold the same payload."""
        return all(a == b for a in self.ever_held(s) for b in self.ever_held(s) if a.heard == b.heard)

    # -- what happens in the end --

    @fairness
    def payloads_arrive(self) -> Formula[Replicas[P, U]]:
        """As long as some payload would tell a replica something new, some such payload arrives."""
        return weakly_fair(self.replica_receives)

    @temporal
    def replicas_converge(self) -> Formula[Replicas[P, U]]:
        """Once there are no more updates, all replicas come to hold the same, and keep it."""
        return eventually_always(self.all_agree)

    @final
    def all_agree(self, s: Replicas[P, U]) -> bool:
        """Whether all replicas have heard of the same updates, and hold the same payload."""
        return all(a == b for a in s.copies.values() for b in s.copies.values())

    # -- what can happen --

    @sometimes
    def two_update_at_the_same_time(self, s: Replicas[P, U]) -> bool:
        """Each of two replicas has heard of something that the other has not."""
        return any(
            not a.heard <= b.heard and not b.heard <= a.heard
            for a in s.copies.values()
            for b in s.copies.values()
        )

    @sometimes
    def all_have_heard_of_all(self, s: Replicas[P, U]) -> bool:
        """Every update was made, and has reached every replica."""
        return all(len(copy.heard) == self.replicas * self.updates for copy in s.copies.values())
