"""Checkpoint and recovery: a server rebuilds its state after a crash, from a checkpoint and the rest of a log.

A server keeps its state in memory, where a crash erases it. So it writes each command to a log before it applies
and acknowledges it, and recovers by applying the log again. The log would grow forever, so the server also saves
checkpoints: copies of its state, each with the position in the log that it has reached. The log is then truncated
to that position.

The log and the checkpoints are on different devices, which no write updates together. The order of the writes keeps
them consistent: the log is truncated only after the checkpoint is stored, and a checkpoint never replaces a newer
one. So at every moment, the checkpoint and the log together hold every command. An append names the position that
it expects, so it is safe to repeat, and one that arrives late cannot slip in before commands that were applied
meanwhile. For the same reason, several servers can share the log.

Messages may be lost, duplicated and reordered. Each single write is atomic, and a device keeps what it has stored.
Left out: torn writes, checksums, and undoing transactions.

Source: Andrew Birrell, Michael Jones and Edward Wobber, "A Simple and Efficient Implementation for Small
Databases", 1987.
"""

from dataclasses import dataclass

from quorate import Durable, Goal, Linearizable, NodeId, RequestId, Role, System, SystemState
from quorate import always, frozen, on_message, on_request, on_timer, sometimes


@dataclass(frozen=True)
class Deposit:
    id: RequestId[int]
    amount: int


@dataclass(frozen=True)
class Balance:
    id: RequestId[int]
    amount: int


@dataclass(frozen=True)
class Unknown:
    id: RequestId[int]


@dataclass(frozen=True)
class Checkpoint:
    position: int  # how many commands have been applied
    balance: int


@dataclass(frozen=True)
class Append:
    position: int
    command: Deposit | None  # None only reads the position


@dataclass(frozen=True)
class Entry:
    position: int
    command: Deposit


@dataclass(frozen=True)
class Truncate:
    position: int


class Log(Role, count=1):
    first: Durable[int] = 0  # the position of entries[0]
    entries: Durable[list[Deposit]] = []

    @on_message
    def append(self, m: Append, server: NodeId) -> None:
        """A command is appended only at the end. The answer is the command that the position holds."""
        index = m.position - self.first
        if m.command is not None and index == len(self.entries):
            self.entries.append(m.command)
        if 0 <= index < len(self.entries):
            self.send(server, Entry(m.position, self.entries[index]))

    @on_message
    def truncate(self, m: Truncate) -> None:
        """The commands that a stored checkpoint covers are discarded."""
        if m.position > self.first:
            self.first, self.entries = m.position, self.entries[m.position - self.first :]


class CheckpointStore(Role, count=1):
    latest: Durable[Checkpoint] = Checkpoint(0, 0)

    @on_message
    def save(self, m: Checkpoint, server: NodeId) -> None:
        """A newer checkpoint is stored, and only then is the log truncated. A server that is behind gets the stored one."""
        if m.position >= self.latest.position:
            self.latest = m
            self.multicast(self.all(Log), Truncate(m.position))
        else:
            self.send(server, self.latest)


class Server(Role, replies=Balance | Unknown):
    state: Checkpoint = Checkpoint(0, 0)
    pending: Deposit | None = None

    def start(self) -> None:
        """Recovery needs no rule of its own: the server is behind, so both devices send what it lacks."""
        self.set_timer("checkpoint")
        self.set_timer("resend")

    @on_request
    def deposit(self, command: Deposit) -> None:
        """A command goes to the log before it is applied."""
        if self.pending is None:
            self.pending = command
            self.resend()

    @on_timer
    def resend(self) -> None:
        """A server asks for the next command, and offers its own in case the log ends there."""
        self.multicast(self.all(Log), Append(self.state.position, self.pending))
        self.set_timer("resend")

    @on_message
    def apply(self, m: Entry) -> None:
        """Commands are applied in the order of the log, each once, whether they are new or replayed."""
        if m.position == self.state.position:
            self.state = Checkpoint(m.position + 1, self.state.balance + m.command.amount)
            if m.command == self.pending:
                self.reply(Balance(m.command.id, self.state.balance))
                self.pending = None
            self.resend()

    @on_timer(seconds=(0.2, 0.5))
    def checkpoint(self) -> None:
        """A checkpoint may be taken at any time, since it names the position that it covers."""
        self.multicast(self.all(CheckpointStore), self.state)
        self.set_timer("checkpoint")

    @on_message
    def restore(self, m: Checkpoint) -> None:
        """A checkpoint skips commands. The pending one may be among them, so it must not be appended again."""
        if m.position > self.state.position:
            if self.pending is not None:
                self.reply(Unknown(self.pending.id))
            self.state, self.pending = m, None


class Account:
    """What clients must see: an account that never crashes."""

    balance: int = 0

    def apply(self, command: Deposit) -> Balance:
        self.balance += command.amount
        return Balance(command.id, self.balance)


Node = Log | CheckpointStore | Server
State = SystemState[Node]


@frozen
class ReferenceCheckpointRecovery(System[Node]):
    """A server that recovers every acknowledged command from a checkpoint and a truncated log."""

    lossy: bool = True
    duplicating: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    smallest_int: int = 1  # the amounts and ids that clients send
    largest_int: int = 2

    linearizable = Linearizable(Account)
    # With all nodes connected, a new deposit succeeds.
    serves = Goal.answers(where=lambda reply: isinstance(reply, Balance), connected="all")

    @always
    def recoverable(self, w: State) -> bool:
        """The log continues the checkpoint without a gap, and reaches every command that a server has applied."""
        return all(
            log.first <= store.latest.position
            and max(store.latest.position, server.state.position) <= log.first + len(log.entries)
            for log in w.nodes.values()
            for store in w.nodes.values()
            for server in w.nodes.values()
            if isinstance(log, Log) and isinstance(store, CheckpointStore) and isinstance(server, Server)
        )

    @sometimes
    def the_log_is_truncated(self, w: State) -> bool:
        return any(isinstance(log, Log) and log.first > 0 for log in w.nodes.values())
