"""A store that is sequentially consistent: writes wait for their place in one order, reads wait for nothing.

Sources: Hagit Attiya and Jennifer Welch, "Sequential Consistency versus Linearizability", TOCS 12(2), 1994
(the algorithm with fast reads); Leslie Lamport, "How to Make a Multiprocessor Computer That Correctly
Executes Multiprocess Programs", IEEE Transactions on Computers C-28(9), 1979 (the model).

A write is sent to be ordered among all writes, and every replica carries out the writes in that order.  A client's
write is over when the replica near it has carried it out.  A read is answered at once by that replica.

Guaranteed, each with what it rests on:

- There is one order of all operations, in which each client's are in the client's own order, and which explains
  what every read has returned.  This rests on the order of writes, which is the same for all, and on the wait for
  one's own write: without it a client might not read what it has written.
- A client may read what was overwritten long ago, as long as it has seen nothing newer.  So the store is not
  linearizable: a client that is told by telephone that a write is over may still not see it.
- Reads go on under a partition.  Writes of a client that is cut off from the order do not.

Modelling decisions.

- The order is made by the network: it is what a total-order broadcast gives, by a leader or by consensus.  How it
  is made is the subject of the specs on consensus.
- A write that is under way to be ordered may take any time, and so may what is ordered, on its way to a replica.
- What was asked and answered is recorded in a history, of which the guarantees are properties
  (`specs.consistency.histories`).  Protocols do not look at it.
- A replica that is cut off is so for ever, so that waiting for the end of the partition is no way out.
- Replicas do not crash.  One that came back without its disk would have to carry out the order from its beginning.
"""

from __future__ import annotations

from checker.lang import always, evolve, frozen
from specs.consistency.histories import Operation
from specs.consistency.models import Linearizable, Sequential
from specs.consistency.ordered_store import History, Item, Key, OrderedStore, Replica, State, Value


@frozen
class SequentialStore(Sequential[State], OrderedStore):
    """Ordered writes, and reads from the replica nearby."""

    def read_asked(self, s: State, r: Replica, key: Key) -> State | None:
        return self.read_at_once(s, r, key)

    # -- what is guaranteed --

    @always
    def nobody_waits_to_read(self, s: State) -> bool:
        """A client that may ask can read, and has the answer at once, partition or not."""
        return all(o.writes or o.over for r in s.history for o in s.history[r]) and all(
            self.client_reads(s, r, key) is not None
            for r in s.history
            if self.may_ask(s.history, r)
            for key in self.every(Key)
        )

    # -- why it is guaranteed --

    def needs_the_order(self, operation: Operation) -> bool:
        """Only writes do: a read lies at a place that its replica has reached."""
        return operation.writes


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class SequentialStoreAgainstAll(Linearizable[State], SequentialStore):
    """Broken: held against every model, and cut off: reads return old values, and writes may never end.

    Attiya and Welch 1994: what is missing is real time.  Seth Gilbert and Nancy Lynch, "Brewer's
    Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services", SIGACT News 33(2),
    2002, show for linearizable stores: what is consistent is not available.  The same goes for this one.
    """

    partitions: bool = True


@frozen
class SequentialStoreDoesNotWait(SequentialStore):
    """Broken: a write is over as soon as it was sent, and its client does not read what it has written.

    Attiya and Welch 1994: with fast reads, it is the writes that must wait.
    """

    def write_sent(self, s: State, r: Replica, item: Item) -> State | None:
        sent = super().write_sent(s, r, item)
        return None if sent is None else evolve(sent, history=self.ended(sent.history, r, item.value))

    def told(self, h: History, item: Item, value: Value | None) -> History:
        return h
