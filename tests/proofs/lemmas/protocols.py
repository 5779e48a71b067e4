"""Small specs without lemmas, one for each family of atoms and for each kind of goal."""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    Between,
    Model,
    Provided,
    Shared,
    Size,
    Sort,
    action,
    always,
    each,
    frozen,
    lemma,
    one_of,
)


class Node(Sort): ...


class Value(Sort): ...


class TokenState(Shared):
    free: bool = True
    holds: set[Node] = set()
    inside: set[Node] = set()


@frozen
class Token(Model[TokenState]):
    nodes: Size[Node] = 2

    @action
    def take(self, s: TokenState, n: Node) -> None:
        if s.free:
            s.free = False
            s.holds.add(n)

    @action
    def enter(self, s: TokenState, n: Node) -> None:
        if n in s.holds:
            s.inside.add(n)

    @action
    def leave(self, s: TokenState, n: Node) -> None:
        if n in s.inside:
            s.inside.discard(n)
            s.holds.discard(n)
            s.free = True

    @always
    def exclusion(self, s: TokenState) -> bool:
        return len(s.inside) <= 1


@frozen
class TokenWithGoals(Token):
    @always
    def stays_empty(self, s: TokenState) -> bool:
        return not s.inside

    @always
    def entry_needs_the_token(self, s: TokenState, t: TokenState) -> bool:
        return t.inside <= s.inside or not s.free


@frozen
class TokenWithLemma(Token):
    @lemma
    def one_holder(self, s: TokenState) -> bool:
        return len(s.holds) <= 1


Amount = Annotated[int, Between(0, 6)]


class BankState(Shared):
    balance: dict[Node, Amount] = each(0)
    in_transit: Amount = 6


@frozen
class Bank(Model[BankState]):
    nodes: Size[Node] = 3

    @action
    def withdraw(self, s: BankState, n: Node) -> None:
        if s.balance[n] > 0:
            s.balance[n] -= 1
            s.in_transit += 1

    @action
    def deposit(self, s: BankState, n: Node) -> None:
        if s.in_transit > 0:
            s.balance[n] += 1
            s.in_transit -= 1

    @always
    def no_money_is_created(self, s: BankState) -> bool:
        return s.in_transit > 0 or sum(s.balance[n] for n in s.balance) == 6


class LogState(Shared):
    primary: list[Value] = []
    backup: dict[Node, list[Value]] = each([])


@frozen
class Replication(Model[LogState]):
    nodes: Size[Node] = 2
    values: Size[Value] = 2

    @action
    def append(self, s: LogState, v: Value) -> None:
        s.primary.append(v)

    @action
    def copy(self, s: LogState, n: Node) -> None:
        if len(s.backup[n]) < len(s.primary):
            s.backup[n].append(s.primary[len(s.backup[n])])

    @always
    def backups_agree(self, s: LogState) -> bool:
        return all(a == b for a in s.backup.values() for b in s.backup.values() if len(a) == len(b))


class VoteState(Shared):
    vote: dict[Node, Value | None] = each(None)
    decided: set[Value] = set()


@frozen
class SizedQuorums(Model[VoteState]):
    nodes: Size[Node] = 3
    values: Size[Value] = 2
    needed: Annotated[int, Between(1, 9), Provided("needed <= nodes and 2 * needed > nodes")] = 2

    @action
    def cast(self, s: VoteState, n: Node, v: Value) -> None:
        if s.vote[n] is None:
            s.vote[n] = v

    def is_enough(self, voters: set[Node]) -> bool:
        return len(voters) >= self.needed

    @action
    def decide(self, s: VoteState, v: Value) -> None:
        if self.is_enough({n for n in s.vote if s.vote[n] == v}):
            s.decided.add(v)

    @always
    def agreement(self, s: VoteState) -> bool:
        return len(s.decided) <= 1


@frozen
class TwoVotes(SizedQuorums):
    """Safe for three nodes, and not for four."""

    def is_enough(self, voters: set[Node]) -> bool:
        return len(voters) >= 2


@dataclass(frozen=True)
class Transfer:
    to: Node
    epoch: int


class EpochState(Shared):
    started: bool = False
    held: set[Node] = set()
    epoch: dict[Node, int] = each(0)
    transfers: set[Transfer] = set()


@frozen
class Epochs(Model[EpochState]):
    """A lock that is passed on in messages with a plain `int`."""

    nodes: Size[Node] = 2

    @action
    def grant(self, s: EpochState, n: Node, to: Node) -> None:
        if n in s.held or not s.started:
            s.started = True
            s.held.discard(n)
            s.transfers.add(Transfer(to, s.epoch[n] + 1))

    @action
    def accept(self, s: EpochState, m: Transfer = one_of(EpochState.transfers)) -> None:
        if m.epoch > s.epoch[m.to]:
            s.epoch[m.to] = m.epoch
            s.held.add(m.to)

    @always
    def exclusion(self, s: EpochState) -> bool:
        return len(s.held) <= 1


class CounterState(Shared):
    x: Annotated[int, Between(0, 40)] = 0


@frozen
class Parity(Model[CounterState]):
    """No atom says that a number is even."""

    nodes: Size[Node] = 1

    @action
    def step(self, s: CounterState) -> None:
        s.x = (s.x + 2) % 40

    @always
    def avoids(self, s: CounterState) -> bool:
        return s.x != 21

    @always
    def avoids_small(self, s: CounterState) -> bool:
        return s.x != 40
