"""State-based replication: each replica updates its own payload and merges those of others.

Sources: Marc Shapiro, Nuno Preguiça, Carlos Baquero and Marek Zawirski, "Conflict-free Replicated Data
Types", SSS 2011, and "A comprehensive study of Convergent and Commutative Replicated Data Types", INRIA
RR-7506, 2011, section 2.

Each replica holds a payload, which it reads and updates without coordination. It periodically sends the
payload to the others, which merge it into theirs. The payload, its updates and the merge are defined by the
subclass, as in `grow_only_counter.py`.

Guarantees and their assumptions:

- Replicas that have seen the same updates hold the same payload: strong eventual consistency. This depends on
  a merge that is insensitive to the order and the duplication of payloads.
- Once updates stop, all replicas converge. This assumes that some payloads arrive. Losing one is harmless,
  since every later payload contains it.

Modelling decisions.

- Sending is not a step. Any payload that a replica has ever held may have been sent, and may arrive late,
  more than once, in any order, or never.
- A replica that crashes and comes back with its disk was only slow. `disks_lost` is how many replicas come
  back without, and go on under their old name.
- Each replica makes `updates` updates at most.
- The set of updates that a payload reflects is a history variable.
"""

from typing import Annotated, Any, ClassVar, Protocol

from quorate import (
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
    """A server that holds a payload, updates it, and sends it to the others."""


class Made(Protocol):
    """A uniquely identifiable update."""

    @property
    def by(self) -> Replica:
        """The replica that made the update."""


@frozen
class Copy[P, U: Made]:
    """A replica's payload, and the updates that it reflects."""

    shown_as: ClassVar[str] = "{payload} from {heard}"
    payload: P
    heard: frozenset[U]


@frozen
class Replicas[P, U: Made]:
    """Each replica's current copy, and all copies that it has held and may have sent."""

    copies: Map[Replica, Copy[P, U]]
    sent: Map[
        Replica, Annotated[frozenset[Copy[P, U]], Capacity("1 + replicas * updates * (1 + disks_lost)")]
    ]
    disks_lost: Annotated[int, Between(0, "disks_lost")]


@frozen
class StateBased[P, U: Made](Model[Replicas[P, U]]):  # P is the payload, and U an update
    """Replicas that hold a payload each, and send it to each other."""

    replicas: Size[Replica] = 2
    updates: Annotated[int, Between(1, 9)] = 2
    disks_lost: Annotated[int, Between(0, 9), Relaxed(1, "a replica loses its disk and rejoins")] = 0

    def zero(self) -> P:
        """The payload before any update."""
        raise NotImplementedError

    def merged(self, mine: P, theirs: P) -> P:
        """The payload after merging a received one."""
        raise NotImplementedError

    def value(self, payload: P) -> int:
        """The counter's value for a payload."""
        raise NotImplementedError

    def nothing(self) -> Copy[P, U]:
        """A copy before any update."""
        return Copy(self.zero(), frozenset())

    @initial
    def begins(self) -> Replicas[P, U]:
        """No replica has made an update."""
        return Replicas(
            copies=Map.fill(self.every(Replica), self.nothing()),
            sent=Map.fill(self.every(Replica), frozenset({self.nothing()})),
            disks_lost=0,
        )

    # -- updates --

    def may_update(self, s: Replicas[P, U], r: Replica) -> bool:
        """True if a replica has updates left to make."""
        return len(self.made_by(s, r)) < self.updates

    def updated(self, s: Replicas[P, U], r: Replica, update: U, payload: P) -> Replicas[P, U]:
        """The state after a replica makes an update that results in `payload`."""
        return self.holding(s, r, Copy(payload, s.copies[r].heard | {update}))

    def holding(self, s: Replicas[P, U], r: Replica, copy: Copy[P, U]) -> Replicas[P, U]:
        """The state in which a replica holds `copy`, and may send it."""
        return evolve(s, copies=s.copies.set(r, copy), sent=s.sent.set(r, s.sent[r] | {copy}))

    def ever_held(self, s: Replicas[P, U]) -> frozenset[Copy[P, U]]:
        """All copies that any replica has held."""
        return frozenset(copy for r in s.sent for copy in s.sent[r])

    def made_by(self, s: Replicas[P, U], r: Replica) -> frozenset[U]:
        """The updates that a replica has made, including any that it has lost."""
        return frozenset(update for copy in self.ever_held(s) for update in copy.heard if update.by == r)

    # -- merging --

    def sent_by(self, s: Replicas[P, U], sender: Replica) -> frozenset[Copy[P, U]]:
        """The copies that may arrive from a replica."""
        return s.sent[sender]

    @action
    def replica_receives(
        self, s: Replicas[P, U], r: Replica, sender: Replica, message: Copy[P, U] = one_of(sent_by)
    ) -> Replicas[P, U] | None:
        """A replica merges a current or past copy of another replica."""
        if r == sender:
            return None
        mine = s.copies[r]
        merged = self.merged(mine.payload, message.payload)
        return self.holding(s, r, Copy(merged, mine.heard | message.heard))

    @action(when="disks_lost > 0", fault=True)
    def replica_loses_its_disk(self, s: Replicas[P, U], r: Replica) -> Replicas[P, U] | None:
        """A replica loses its state and restarts under its old name."""
        if s.disks_lost == self.disks_lost:
            return None
        return evolve(s, copies=s.copies.set(r, self.nothing()), disks_lost=s.disks_lost + 1)

    # -- trace display --

    def lanes(self, s: Replicas[P, U]) -> tuple[Replica, ...]:
        return tuple(s.copies)

    def lane_event(self, action: str, arguments: dict[str, Any], after: Replicas[P, U]) -> LaneEvent:
        """Describe a replica's step, and its payload and value afterwards."""
        r, sender = arguments["r"], arguments.get("sender")
        payload = after.copies[r].payload
        holds = ("; holds ", payload, ", counts ", self.value(payload))
        if sender is None:
            return r, (action.removeprefix("replica_").replace("_", " "), *holds)
        return r, ("receives ", arguments["message"].payload, *holds), sender

    # -- safety --

    @always
    def strong_eventual_consistency(self, s: Replicas[P, U]) -> bool:
        """Replicas that have seen the same updates hold the same payload."""
        return all(a == b for a in self.ever_held(s) for b in self.ever_held(s) if a.heard == b.heard)

    # -- liveness --

    @fairness
    def payloads_arrive(self) -> Formula[Replicas[P, U]]:
        """As long as some payload would tell a replica something new, some such payload arrives."""
        return weakly_fair(self.replica_receives)

    @temporal
    def replicas_converge(self) -> Formula[Replicas[P, U]]:
        """Once updates stop, all replicas converge permanently."""
        return eventually_always(self.all_agree)

    @final
    def all_agree(self, s: Replicas[P, U]) -> bool:
        """All replicas have seen the same updates, and hold the same payload."""
        return all(a == b for a in s.copies.values() for b in s.copies.values())

    # -- reachability --

    @sometimes
    def updates_are_concurrent(self, s: Replicas[P, U]) -> bool:
        """Each of two replicas has seen an update that the other has not."""
        return any(
            not a.heard <= b.heard and not b.heard <= a.heard
            for a in s.copies.values()
            for b in s.copies.values()
        )

    @sometimes
    def all_updates_are_delivered(self, s: Replicas[P, U]) -> bool:
        """Every update was made, and has reached every replica."""
        return all(len(copy.heard) == self.replicas * self.updates for copy in s.copies.values())
