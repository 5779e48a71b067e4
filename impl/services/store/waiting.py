"""The clients that wait for an answer of the replicated log: each gets one, or hears whether the request may have been done."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from checker.lang import Reply
from impl.calls import Caller


class Waiting:
    """The clients of one server."""

    def __init__(self) -> None:
        self.bytes = 0  # of all requests that are in the log, and not applied
        self._requests: dict[
            int, tuple[int, Caller]
        ] = {}  # by index: the term of the request, and the client
        self._bytes: dict[int, int] = {}  # by index
        self._reads: dict[int, Caller] = {}  # by their numbers in the term in which this server leads

    def request(self, index: int, term: int, size: int, caller: Caller) -> None:
        """The leader has put a request into its log."""
        _, lost = self._requests.pop(index, (None, None))
        if lost is not None:  # from the log of this server; another one may still have that request
            lost.refuse(done=None)
        self._requests[index] = term, caller
        self._settle(index)  # another leader's entry may have taken the place of an earlier one
        self._bytes[index] = size
        self.bytes += size

    def applied(self, index: int, term: int, answer: Any) -> None:
        """The entry at an index is applied.  It was proposed in this term."""
        self._settle(index)
        asked, caller = self._requests.pop(index, (None, None))
        if caller is None:
            return
        if asked == term:
            caller.answer(answer)
        else:
            caller.refuse(done=False)  # another leader's entry has taken its place

    def skipped(self, last: int) -> None:
        """This server has got a snapshot with all entries up to an index.  What became of the requests is unknown here."""
        for index in [index for index in self._bytes if index <= last]:
            self._settle(index)
        for index in [index for index in self._requests if index <= last]:
            _, caller = self._requests.pop(index)
            caller.refuse(done=None)

    def _settle(self, index: int) -> None:
        self.bytes -= self._bytes.pop(index, 0)

    # -- reads --

    def read(self, number: int, caller: Caller) -> None:
        """A read begins."""
        self._reads[number] = caller

    def confirmed(self, effects: Iterable[Any]) -> list[Caller]:
        """The reads that the effects of a step answer."""
        if not self._reads:
            return []
        last = max((effect.value.reads for effect in effects if isinstance(effect, Reply)), default=0)
        return [self._reads.pop(number) for number in [*self._reads] if number <= last]

    def drop_reads(self) -> None:
        """This server does not lead any more: another one has to answer."""
        reads, self._reads = self._reads, {}
        for read in reads.values():
            read.refuse(done=False)
