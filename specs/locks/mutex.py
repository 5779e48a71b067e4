"""Mutual exclusion: what a lock is for, however it is kept.

Source: Edsger Dijkstra, "Solution of a Problem in Concurrent Programming Control", CACM 8(9), 1965.

A client takes the lock while nobody has it, and gives it back.  Nothing is said of how it comes to know that nobody
has it: `specs.locks.pessimistic_lock` does, and says so with a refinement mapping.

Modelling decisions.

- A step looks at all clients at once.
- Nobody has to give the lock back, and nobody has to take it.  So there is no fairness here, and no promise that
  a client that wants the lock gets it.
"""

from __future__ import annotations

from checker.lang import Model, Size, Sort, action, always, frozen, initial, sometimes


class Client(Sort, label="c"):
    """Wants something for itself, for a while."""


@frozen
class Holders:
    """The clients that have the lock."""

    holders: frozenset[Client]


@frozen
class Mutex(Model[Holders]):
    """One client at a time has the lock."""

    clients: Size[Client] = 2

    @initial
    def begins(self) -> Holders:
        """Nobody has the lock."""
        return Holders(frozenset())

    @action
    def client_takes(self, s: Holders, c: Client) -> Holders | None:
        return Holders(s.holders | {c}) if self.may_take(s) else None

    def may_take(self, s: Holders) -> bool:
        """Whether nobody has the lock."""
        return len(s.holders) == 0

    @action
    def client_gives_back(self, s: Holders, c: Client) -> Holders:
        return Holders(s.holders - {c})

    @always
    def no_two_hold(self, s: Holders) -> bool:
        """At most one client has the lock."""
        return len(s.holders) <= 1

    @sometimes
    def somebody_holds(self, s: Holders) -> bool:
        return len(s.holders) > 0


@frozen
class MutexWithoutLooking(Mutex):
    """Broken: a client takes the lock without looking whether somebody has it.

    So does one that creates a lock file without `O_EXCL`: that succeeds where the file exists.
    """

    def may_take(self, s: Holders) -> bool:
        return True


@frozen
class MutexOneTooMany(Mutex):
    """Broken: it is a semaphore that was released once too often, and two clients pass.

    The documentation of Java's `Semaphore` says that a thread that releases a permit need not have acquired one.
    """

    def may_take(self, s: Holders) -> bool:
        return len(s.holders) < 2
