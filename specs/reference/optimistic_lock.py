"""An optimistic lock with versions: a transaction commits only if nothing that it has read has changed.

Locks cost time even when no two transactions conflict, and a crashed holder blocks the others. Here every row has a
version, which each write raises. In its read phase, a transaction reads rows one by one and notes their versions.
It then sends those with its write. The store validates the versions and applies the write in one atomic step. If a
version has changed, the transaction starts again.

An unchanged version shows that the row still has the value that was read. So the transaction might as well have run
entirely at the moment of its validation, and those moments are a serial order. All rows that it has read must be
validated, also those that it does not write. In this example, two accounts may be overdrawn as long as their sum is
not. Two withdrawals from different accounts write different rows, but each depends on the other's.

Messages may be lost, duplicated and reordered. The store remembers each client's last commit, so that a repeated
one is not taken for a conflict. Some transaction always succeeds, but a particular one can starve. Left out:
inserts, range reads and backoff.

Source: H. T. Kung and John Robinson, "On Optimistic Methods for Concurrency Control", 1981, with a version for each
row in place of their transaction numbers.
"""

from dataclasses import dataclass
from typing import Annotated, Literal

from quorate import Between, Durable, Goal, Linearizable, NodeId, Role, System, SystemState
from quorate import always, each, frozen, on_message, on_request, on_timer

Account = Literal["checking", "savings"]
Attempt = Annotated[int, Between(0, "max_attempt")]  # the bound only limits a search


@dataclass(frozen=True)
class Change:
    account: Account
    amount: int  # negative for a withdrawal


@dataclass(frozen=True)
class Total:
    amount: int  # of both accounts, afterwards


@dataclass(frozen=True)
class Read:
    account: Account


@dataclass(frozen=True)
class Row:
    account: Account
    version: int
    balance: int


@dataclass(frozen=True)
class Commit:
    attempt: Attempt
    checking: Row
    savings: Row
    write: Row


@dataclass(frozen=True)
class Verdict:
    attempt: Attempt
    committed: bool


class Store(Role, count=1):
    rows: Durable[dict[Account, Row]] = {"checking": Row("checking", 0, 1), "savings": Row("savings", 0, 0)}
    last_commit: Durable[dict[NodeId, Attempt]] = each(0)

    @on_message
    def read(self, m: Read, client: NodeId) -> None:
        """A read takes no lock, and leaves no trace."""
        self.send(client, self.rows[m.account])

    @on_message
    def commit(self, m: Commit, client: NodeId) -> None:
        """The validation and the write are one step. A repeated commit gets the same verdict."""
        if self.is_valid(m):
            self.rows[m.write.account] = m.write
            self.last_commit[client] = m.attempt
        self.send(client, Verdict(m.attempt, self.last_commit[client] == m.attempt))

    def is_valid(self, m: Commit) -> bool:
        return self.is_current(m.checking) and self.is_current(m.savings)

    def is_current(self, row: Row) -> bool:
        return row.version == self.rows[row.account].version


class Client(Role, replies=Total):
    attempt: Durable[Attempt] = 0
    pending: Change | None = None
    read_set: dict[Account, Row] = {}

    def start(self) -> None:
        self.set_timer("resend")

    @on_request
    def begin(self, request: Change) -> None:
        """A client runs one transaction at a time."""
        if self.pending is None:
            self.pending = request
            self.restart()

    def restart(self) -> None:
        self.attempt, self.read_set = self.attempt + 1, {}
        self.resend()

    @on_timer
    def resend(self) -> None:
        """A transaction reads both accounts, and then asks to commit. It repeats each message until that is answered."""
        self.set_timer("resend")
        if self.pending is not None:
            if "checking" not in self.read_set:
                self.multicast(self.all(Store), Read("checking"))
            elif "savings" not in self.read_set:
                self.multicast(self.all(Store), Read("savings"))
            else:
                row = self.read_set[self.pending.account]
                write = Row(row.account, row.version + 1, row.balance + self.allow(self.pending))
                commit = Commit(self.attempt, self.read_set["checking"], self.read_set["savings"], write)
                self.multicast(self.all(Store), commit)

    def total(self) -> int:
        return self.read_set["checking"].balance + self.read_set["savings"].balance

    def allow(self, change: Change) -> int:
        """A withdrawal that would overdraw the sum changes nothing. That refusal must be validated too."""
        return change.amount if self.total() + change.amount >= 0 else 0

    @on_message
    def note(self, row: Row) -> None:
        """A row that arrives late may be out of date, which the validation will find."""
        if self.pending is not None and row.account not in self.read_set:
            self.read_set[row.account] = row
            self.resend()

    @on_message
    def finish(self, m: Verdict) -> None:
        """A transaction that fails its validation starts again with new reads."""
        if self.pending is not None and m.attempt == self.attempt:
            if m.committed:
                self.reply(Total(self.total() + self.allow(self.pending)))
                self.pending, self.read_set = None, {}
            else:
                self.restart()


class Bank:
    """What clients must see: transactions that run one at a time."""

    total: int = 1

    def apply(self, change: Change) -> Total:
        if self.total + change.amount >= 0:
            self.total += change.amount
        return Total(self.total)


State = SystemState[Store | Client]


@frozen
class ReferenceOptimisticLock(System[Store | Client]):
    """Serializable transactions that take no locks, and validate versions when they commit."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    max_attempt: int = 2
    smallest_int: int = -1  # the amounts that clients send
    largest_int: int = 0

    strictly_serializable = Linearizable(Bank)
    serves = Goal.answers(connected="all", all_accepted=True)

    @always
    def never_overdrawn(self, w: State) -> bool:
        """Each transaction alone keeps the sum from going negative, so a serializable execution does too."""
        return all(
            store.rows["checking"].balance + store.rows["savings"].balance >= 0
            for store in w.nodes.values()
            if isinstance(store, Store)
        )
