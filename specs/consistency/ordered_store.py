"""What sequential-store and linearizable-store have in common: all replicas do the same things in the same order.

Sources: Hagit Attiya and Jennifer Welch, "Sequential Consistency versus Linearizability", TOCS 12(2), 1994; Fred
Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach: A Tutorial", ACM Computing Surveys
22(4), 1990.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Annotated, Any

from checker.lang import (
    Between,
    Formula,
    LaneEvent,
    Map,
    MaxLen,
    action,
    all_of,
    always,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    lemma,
    sometimes,
    weakly_fair,
)
from specs.consistency.histories import History, Key, Operation, Replica, Store, Value

__all__ = ["History", "Item", "Key", "OrderedStore", "Replica", "State", "Value"]


@frozen
class Item:
    """A client asks for a key to be read or written."""

    by: Replica
    key: Key
    value: Value | None  # None: it is a read


@frozen
class State:
    """The clients' history, what is under way to be ordered, the order, and how far each replica is in it."""

    history: History
    sent: Map[Replica, Item | None]
    order: Annotated[tuple[Item, ...], MaxLen("replicas * operations")]
    applied: Map[Replica, Annotated[int, Between(0, "replicas * operations")]]
    copies: Map[Replica, Map[Key, Value | None]]
    cut: frozenset[Replica]


@frozen
class OrderedStore(Store[State], ABC):
    """Replicas that carry out the same operations in the same order, and clients that ask the one near them."""

    @initial
    def begins(self) -> State:
        """Nothing was asked, and nothing is in the store."""
        nothing: Map[Replica, Item | None] = Map.fill(self.every(Replica), None)
        empty: Map[Key, Value | None] = Map.fill(self.every(Key), None)
        return State(
            history=self.nothing_asked(),
            sent=nothing,
            order=(),
            applied=Map.fill(self.every(Replica), 0),
            copies=Map.fill(self.every(Replica), empty),
            cut=frozenset(),
        )

    # -- the clients --

    @action
    def client_writes(self, s: State, r: Replica, key: Key) -> State | None:
        """Ask for a write, which is sent to be ordered."""
        if not self.may_ask(s.history, r):
            return None
        item = Item(r, key, self.next_value(s.history, r))
        return self.write_sent(s, r, item)

    def write_sent(self, s: State, r: Replica, item: Item) -> State | None:
        """The client waits until its own replica has carried it out."""
        if s.sent[r] is not None:  # only if it did not wait for the one before
            return None
        return evolve(
            s,
            history=self.begun(s.history, r, item.key, writes=True),
            sent=s.sent.set(r, item),
        )

    @action
    def client_reads(self, s: State, r: Replica, key: Key) -> State | None:
        """Ask for a read."""
        return self.read_asked(s, r, key) if self.may_ask(s.history, r) else None

    @abstractmethod
    def read_asked(self, s: State, r: Replica, key: Key) -> State | None:
        """What a read does when it is asked for."""

    def read_at_once(self, s: State, r: Replica, key: Key) -> State:
        """Answer from the replica's own copy."""
        asked = self.begun(s.history, r, key, writes=False)
        return evolve(s, history=self.ended(asked, r, s.copies[r][key]))

    def read_sent(self, s: State, r: Replica, key: Key) -> State | None:
        """Send the read to be ordered, like a write."""
        if s.sent[r] is not None:  # likewise
            return None
        return evolve(
            s,
            history=self.begun(s.history, r, key, writes=False),
            sent=s.sent.set(r, Item(r, key, None)),
        )

    # -- the order --

    @action
    def network_orders(self, s: State, r: Replica) -> State | None:
        """What was sent gets its place in the order."""
        item = s.sent[r]
        if item is None or r in s.cut:
            return None
        return evolve(s, sent=s.sent.set(r, None), order=(*s.order, item))

    @action
    def replica_applies(self, s: State, r: Replica) -> State | None:
        """Carry out what is next in the order; if the replica's own client has asked for it, answer."""
        if r in s.cut or s.applied[r] == len(s.order):
            return None
        item = s.order[s.applied[r]]
        copy = s.copies[r] if item.value is None else s.copies[r].set(item.key, item.value)
        return evolve(
            s,
            applied=s.applied.set(r, s.applied[r] + 1),
            copies=s.copies.set(r, copy),
            history=self.told(s.history, item, copy[item.key]) if item.by == r else s.history,
        )

    def told(self, h: History, item: Item, value: Value | None) -> History:
        """A client that waits for its replica has its answer."""
        return self.ended(h, item.by, value)

    @action(when="partitions", fault=True)
    def network_cuts(self, s: State, r: Replica) -> State | None:
        """A replica is cut off from the place where the order is made, for ever."""
        return None if len(s.cut) > 0 else evolve(s, cut=s.cut | {r})

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Besides, what each replica carries out, and whose it is."""
        if action != "replica_applies":
            return super().lane_event(action, arguments, after)
        r = arguments["r"]
        item = after.order[after.applied[r] - 1]
        if item.value is None:
            return r, ("reads ", item.key, " = ", *self.named(after.copies[r][item.key])), item.by
        return r, (item.key, " = ", *self.named(item.value)), item.by

    # -- what is guaranteed --

    @always
    def replicas_agree(self, s: State) -> bool:
        """Replicas that are as far as each other hold the same."""
        return all(
            s.copies[a] == s.copies[b] for a in s.copies for b in s.copies if s.applied[a] == s.applied[b]
        )

    @always
    def nothing_crosses_the_cut(self, before: State, after: State) -> bool:
        """Nothing that is sent by who is cut off gets a place in the order, and nothing of the order arrives there."""
        return all(
            after.applied[r] == before.applied[r]
            and (before.sent[r] is None or after.sent[r] == before.sent[r])
            for r in before.cut
        )

    # -- why it is guaranteed --

    @lemma
    def copies_follow_the_order(self, s: State) -> bool:
        """The copy of a replica is what the items that it has applied make of an empty store."""
        # So a read returns the last write before some place in the order.
        return all(
            s.applied[r] <= len(s.order) and s.copies[r][key] == self.last_write(s, key, s.applied[r])
            for r in s.copies
            for key in s.copies[r]
        )

    def last_write(self, s: State, key: Key, place: int) -> Value | None:
        """The value of a key before a place in the order."""
        value: Value | None = None
        for at, item in enumerate(s.order):
            if at < place and item.key == key and item.value is not None:
                value = item.value
        return value

    @lemma
    def clients_ask_one_thing_at_a_time(self, s: State) -> bool:
        """Only the last operation of a client is not over, none comes after that, and each write has its own value."""
        # So an answer ends the operation that it is for, and a value names its write.
        return all(
            (o.over or number == len(s.history[r]) - 1)
            and (not o.writes or o.value == Value(r, number + 1))
            and all(o.after[q] <= self.number_over(s.history, q) for q in o.after)
            for r in s.history
            for number, o in enumerate(s.history[r])
        )

    @lemma
    def the_order_has_what_clients_have_asked(self, s: State) -> bool:
        """The items of a replica are its operations that need the order, and each is over once it is applied there."""
        # This ties the history, which the promises are about, to what the replicas do.
        return all(self.has_its_items(s, r) for r in s.history)

    def has_its_items(self, s: State, r: Replica) -> bool:
        """Whether the items of a replica, in the order and on their way there, are those of its operations."""
        asked = [o for o in s.history[r] if self.needs_the_order(o)]
        places = [at for at, item in enumerate(s.order) if item.by == r]
        if len(asked) != len(places) + int(s.sent[r] is not None):
            return False
        return all(
            s.order[places[n]] == self.item_of(r, o) and o.over == (places[n] < s.applied[r])
            if n < len(places)
            else s.sent[r] == self.item_of(r, o) and not o.over
            for n, o in enumerate(asked)
        )

    def needs_the_order(self, operation: Operation) -> bool:
        """Whether an operation waits for its place in the order."""
        return True

    def item_of(self, r: Replica, operation: Operation) -> Item:
        """What a replica sends for an operation."""
        return Item(r, operation.key, operation.value if operation.writes else None)

    @lemma
    def the_order_explains_each_operation(self, s: State) -> bool:
        """The operations of a client have rising places in the order, and each knows only what lies before its place."""
        # The order, with the reads at these places, is the sequence that the consistency models ask for.
        return all(self.is_in_order(s, r) for r in s.history)

    def is_in_order(self, s: State, r: Replica) -> bool:
        """Whether the order explains the operations of one client."""
        passed = 0
        for o in s.history[r]:
            own = min(
                [at for at, item in enumerate(s.order) if at >= passed and item.by == r], default=len(s.order)
            )
            place = own if self.needs_the_order(o) else max(passed, self.end_of(s, o.value))
            if place > own or not self.fits(s, o, place):
                return False
            passed = place + 1 if self.needs_the_order(o) else place
            if o.over and passed > s.applied[r]:
                return False
        return True

    def end_of(self, s: State, value: Value | None) -> int:
        """The place behind a write in the order; 0 if it is not there."""
        return max(
            [at + 1 for at, item in enumerate(s.order) if value is not None and item.value == value],
            default=0,
        )

    def fits(self, s: State, o: Operation, place: int) -> bool:
        """Whether its result, its causes, and all that was over when it began lie before a place in the order."""
        return (
            (o.writes or not o.over or o.value == self.last_write(s, o.key, place))
            and all(0 < self.end_of(s, cause) <= place for cause in o.past)
            and all(
                o.after[q] <= len([at for at, item in enumerate(s.order) if at < place and item.by == q])
                for q in o.after
            )
        )

    # -- what happens in the end --

    @fairness
    def everybody_goes_on(self) -> Formula[State]:
        return all_of(self.clients_ask(), self.the_order_grows())

    def clients_ask(self) -> Formula[State]:
        """A client that waits for nothing asks for more."""
        return all_of(weakly_fair(self.client_writes), weakly_fair(self.client_reads))

    def the_order_grows(self) -> Formula[State]:
        """What was sent is ordered, and what is ordered is carried out."""
        return all_of(weakly_fair(self.network_orders), weakly_fair(self.replica_applies))

    @final
    def all_is_done(self, s: State) -> bool:
        """Where the order arrives, clients have all their answers, and everything is carried out."""
        return all(
            r in s.cut or (self.number_over(s.history, r) == self.operations and s.applied[r] == len(s.order))
            for r in s.applied
        )

    # -- what can happen --

    @sometimes
    def a_replica_is_behind(self, s: State) -> bool:
        """A write is over, and some replica has not carried it out yet."""
        return any(
            item.value is not None and self.written(s.history, item.value).over
            for r in s.applied
            for item in s.order[s.applied[r] :]
        )
