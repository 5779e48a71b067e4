"""The history of reads and writes, and their order: whether transactions could have run one after the other.

Source: Philip Bernstein, Vassos Hadzilacos and Nathan Goodman, "Concurrency Control and Recovery in Database
Systems", 1987, chapter 2.

Two operations conflict if they use the same item, and one of them writes it.  Of two transactions with conflicting
operations, the one that was first comes first in any serial order that has the same effect.  There is such an order
if and only if no transactions come before each other in a circle.

Only properties look at a history.  Of what has happened it keeps no more than they need: what each transaction has
done, and who was first.  What is undone is struck out.
"""

from __future__ import annotations

from enum import Enum
from typing import ClassVar

from checker.lang import Map, Sort, frozen


class Item(Sort, label="x"):
    """Something that is read and written."""


class Transaction(Sort, label="t"):
    """Reads and writes that are to happen together, or not at all."""


class Use(Enum):
    """What can be done with an item."""

    READ = "read"
    WRITE = "write"


@frozen
class Operation:
    """To read an item, or to write it."""

    item: Item
    use: Use

    shown_as: ClassVar[str] = "{use} {item}"

    def conflicts_with(self, other: Operation) -> bool:
        """Whether it matters which of two operations is first."""
        return self.item == other.item and Use.WRITE in {self.use, other.use}

    def is_settled(self, done: frozenset[Operation]) -> bool:
        """Whether a transaction with these operations done can skip this one: it is among them, or the item was written."""
        return self in done or Operation(self.item, Use.WRITE) in done


@frozen
class History:
    """What transactions have done."""

    done: Map[Transaction, frozenset[Operation]]
    # For each pair of conflicting transactions, which came first.
    order: Map[Item, frozenset[tuple[Transaction, Transaction]]]

    def after(self, t: Transaction, operation: Operation) -> History:
        """A transaction does something, after all that has been done."""
        x = operation.item
        pairs = frozenset(
            (other, t) for other in self.done if other != t and self.conflicts(other, operation)
        )
        return History(
            done=self.done.set(t, self.done[t] | {operation}),
            order=self.order.set(x, self.order[x] | pairs),
        )

    def conflicts(self, t: Transaction, operation: Operation) -> bool:
        """Whether a transaction has done something that conflicts with an operation."""
        return any(operation.conflicts_with(other) for other in self.done[t])

    def without(self, t: Transaction) -> History:
        """What a transaction has done is undone."""
        return History(
            done=self.done.set(t, frozenset()),
            order=self.order.map(lambda pairs: frozenset((a, b) for a, b in pairs if t not in {a, b})),
        )

    def written(self, t: Transaction) -> frozenset[Item]:
        """The items that a transaction has written."""
        return frozenset(operation.item for operation in self.done[t] if operation.use is Use.WRITE)

    def comes_before(self, a: Transaction, b: Transaction) -> bool:
        """Whether, because of some item, a transaction must come before another in any serial order."""
        return any((a, b) in self.order[x] for x in self.order)

    def is_serialisable(self, some: frozenset[Transaction]) -> bool:
        """Whether some transactions come before each other in no circle: take away the first, until none is left."""
        for _ in self.done:
            some = frozenset(t for t in some if any(self.comes_before(other, t) for other in some))
        return len(some) == 0

    def has_lost_update(self, some: frozenset[Transaction]) -> bool:
        """Whether one of some transactions has written an item after another has read it and before it has written it."""
        return any(
            (a, b) in pairs and (b, a) in pairs for pairs in self.order.values() for a in some for b in some
        )

    def uses_uncommitted(self, before: History, committed: frozenset[Transaction]) -> bool:
        """Whether, since an earlier history, somebody has used what another one had written and not committed."""
        return any(
            other != t
            and other not in committed
            and Operation(operation.item, Use.WRITE) in before.done[other]
            for t in self.done
            for operation in self.done[t] - before.done[t]
            for other in self.done
        )


def nothing_done(transactions: frozenset[Transaction], items: frozenset[Item]) -> History:
    """Nobody has read or written anything."""
    nothing: frozenset[Operation] = frozenset()
    nobody: frozenset[tuple[Transaction, Transaction]] = frozenset()
    return History(done=Map.fill(transactions, nothing), order=Map.fill(items, nobody))
