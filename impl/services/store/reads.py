"""Reads that wait for a leader's confirmation.

A node is asked for one read at a time.  All reads that come meanwhile are the next one together: a round of
confirmations costs the same for one read and for a thousand.  The rule it keeps: a read shares a request that the node
has not been given yet, so each round begins after all reads that it answers.
"""

from __future__ import annotations

import asyncio
import time
from bisect import bisect_right
from functools import partial
from operator import itemgetter
from typing import Any

from checker.lang import Request
from impl.calls import PATIENCE_S, Caller
from impl.host import Busy, Host
from impl.monitoring.metrics import Figures
from impl.node import Input
from specs.consensus.raft_reads import Read

LOOKS_S = 0.05
"""Seconds, at least, between two looks for reads that have waited too long."""

Waiting = list[tuple[float, Caller]]
"""Reads, and when they came, in their order."""


class Round:
    """Reads that are answered together: the caller of one read in the node."""

    def __init__(self, reads: Waiting, all_: Reads) -> None:
        self.reads = reads
        self._all = all_

    def answer(self, answer: Any) -> None:
        """Pass the state on.  Each client gets it by itself, so a fault of one connection does not reach the node."""
        now, loop = time.perf_counter(), asyncio.get_running_loop()
        for began, caller in self.reads:
            loop.call_soon(caller.answer, answer)
            self._all.figures.answers.took(now - began)
        self._all.end(self)

    def refuse(self, *, done: bool | None) -> None:
        """This node cannot answer."""
        loop = asyncio.get_running_loop()
        for _, caller in self.reads:
            loop.call_soon(partial(caller.refuse, done=done))
        self._all.end(self)


class Reads:
    """The reads of a node.  Each gets the state of the store, or a refusal."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._round: Round | None = None
        self._next: Waiting = []
        self._looks = False

    @property
    def figures(self) -> Figures:
        """The figures of the node."""
        return self._host.figures

    def __len__(self) -> int:
        """How many wait."""
        return len(self._next) + (0 if self._round is None else len(self._round.reads))

    def add(self, caller: Caller) -> None:
        """Let a client wait for the state."""
        self._next.append((time.perf_counter(), caller))
        if len(self._next) == 1:
            loop = asyncio.get_running_loop()
            if self._round is None:
                loop.call_soon(self._begin)  # after all requests that have arrived with this one
            if not self._looks:
                self._looks = True
                loop.call_later(PATIENCE_S, self._look)

    def end(self, round_: Round) -> None:
        """A round is over.  Reads that wait are the next one."""
        if round_ is self._round:
            self._round = None
            if self._next:
                asyncio.get_running_loop().call_soon(self._begin)

    def _begin(self) -> None:
        """Give the node a read for all that wait, unless it has one."""
        if self._round is not None or not self._next:
            return
        self._round, self._next = Round(self._next, self), []
        try:
            self._host.ask(Input("", Request(Read()), self._round))
        except Busy:
            self._round.refuse(done=False)

    def _look(self) -> None:
        """Refuse the reads that have waited too long, and look again when the next one will have."""
        latest = time.perf_counter() - PATIENCE_S
        late: Waiting = []
        if self._round is not None:
            gone, self._round.reads = _parted(self._round.reads, latest)
            late += gone
            if not self._round.reads:
                self.end(self._round)  # perhaps the node can answer the next read
        gone, self._next = _parted(self._next, latest)
        for _, caller in late + gone:
            caller.refuse(done=None)
        left = [*([] if self._round is None else self._round.reads[:1]), *self._next[:1]]
        self._looks = bool(left)
        if left:
            asyncio.get_running_loop().call_later(max(LOOKS_S, left[0][0] - latest), self._look)


def _parted(reads: Waiting, latest: float) -> tuple[Waiting, Waiting]:
    """The reads that came until some time, and those that came later."""
    count = bisect_right(reads, latest, key=itemgetter(0))
    return reads[:count], reads[count:]
