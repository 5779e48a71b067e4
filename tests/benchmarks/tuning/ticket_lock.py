"""Threads draw increasing tickets, and enter the critical section in that order. Tickets have no bound.

Written anew; the benchmark is `ticket_lock` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from typing import Literal

from quorate import Model, Shared, Size, Sort, action, always, each, frozen, sometimes


class Thread(Sort):
    """The identity of a thread."""


class State(Shared):
    phase: dict[Thread, Literal["idle", "waiting", "critical"]] = each("idle")
    ticket: dict[Thread, int] = each(0)
    issued: int = 0
    serving: int = 0


@frozen
class TicketLock(Model[State]):
    threads: Size[Thread] = 2

    @action
    def thread_draws(self, s: State, t: Thread) -> None:
        if s.phase[t] == "idle":
            s.ticket[t] = s.issued
            s.issued += 1
            s.phase[t] = "waiting"

    @action
    def thread_enters(self, s: State, t: Thread) -> None:
        if s.phase[t] == "waiting" and s.ticket[t] == s.serving:
            s.phase[t] = "critical"

    @action
    def thread_leaves(self, s: State, t: Thread) -> None:
        if s.phase[t] == "critical":
            s.serving += 1
            s.phase[t] = "idle"

    @always
    def mutual_exclusion(self, s: State) -> bool:
        return len({t for t in s.phase if s.phase[t] == "critical"}) <= 1

    @sometimes
    def lock_is_reused_under_contention(self, s: State) -> bool:
        return s.serving > 0 and "critical" in s.phase.values() and "waiting" in s.phase.values()
