"""The properties shared by two-phase locking and timestamp ordering.

Source: Philip Bernstein, Vassos Hadzilacos and Nathan Goodman, "Concurrency Control and Recovery in Database
Systems", 1987, chapter 2.

Each model derives from `ConcurrencyControl` and defines which of its transactions have committed. The
properties of those transactions are stated in terms of `specs.locks.serialisation`, independently of the
scheduler.
"""

from abc import ABC, abstractmethod
from typing import Protocol

from quorate import Model, always, final, frozen, sometimes

from specs.locks.serialisation import History, Transaction


class Recorded(Protocol):
    """A state that records what transactions have done."""

    @property
    def history(self) -> History:
        """The reads and writes of each transaction, and the order of those that conflict."""


@frozen(slots=False)
class ConcurrencyControl[S: Recorded](Model[S], ABC):
    """Transactions that each commit once, and are serializable. Schedules are strict: they use only committed data."""

    @abstractmethod
    def committed(self, s: S) -> frozenset[Transaction]:
        """The transactions that have committed."""

    @final
    def all_have_committed(self, s: S) -> bool:
        """Every transaction has committed."""
        return self.committed(s) == self.every(Transaction)

    @always
    def serializability(self, s: S) -> bool:
        """The serialization graph of the committed transactions has no cycle."""
        return s.history.is_serialisable(self.committed(s))

    @always
    def no_update_is_lost(self, s: S) -> bool:
        """No committed write falls between another committed transaction's read and write of the item."""
        return not s.history.has_lost_update(self.committed(s))

    def lanes(self, s: S) -> tuple[Transaction, ...]:
        """A trace has a lane for each transaction."""
        return tuple(s.history.done)

    @always
    def no_dirty_reads_or_writes(self, before: S, after: S) -> bool:
        """No transaction reads or overwrites another's uncommitted write."""
        return not after.history.uses_uncommitted(before.history, self.committed(before))

    @sometimes
    def commits_are_out_of_order(self, s: S) -> bool:
        """A transaction has committed although one that precedes it has not."""
        return any(
            s.history.comes_before(a, b)
            for a in self.every(Transaction) - self.committed(s)
            for b in self.committed(s)
        )
