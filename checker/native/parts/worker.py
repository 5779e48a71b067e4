"""One of several processes that search together: it keeps some parts of the states in memory.

A worker knows no spec.  It is given generated code, and what that code leaves to CPython goes back to the leader of the
search.  All that goes in and out are numbers, texts and bytes.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import wraps
from itertools import pairwise
from pathlib import Path
from threading import Lock
from typing import Concatenate, ParamSpec, TypeVar

import psutil
from attrs import field, frozen

from checker.lang.errors import CallError, InternalError
from checker.native import cache
from checker.native.compiler import needed_compiler
from checker.native.library import Kind, Library, Offer, Options, Reason, Status, Words
from checker.native.parts.checkpoint import Checkpoint, Part
from checker.native.parts.divided import Divided, Recalled, Tally
from checker.native.parts.loaded_parts import LoadedParts
from checker.native.parts.part_files import PartFiles
from checker.native.parts.records import RecordRoom, Records
from checker.native.parts.stored_trace import first_by_seed

AT_ONCE = 1 << 18
"""States that are copied between memory and files at a time."""


@frozen
class Job:
    """What every worker of a search is told; `options` are those of `Options`.

    `groups` are the parts that each of them keeps, and `neighbours` is how many workers share a machine.
    """

    source: cache.Source
    options: dict[str, int]
    parts: int
    groups: tuple[range, ...]
    faults: tuple[int, ...]
    neighbours: int = 1
    folder: Path | None = None


@frozen
class Suspension:
    """Why a search was set aside, and what it leaves to CPython: actions of states, and predicates."""

    reason: Reason
    escapes: list[tuple[Words, int]] = field(factory=list)
    questions: list[tuple[Kind, int, list[Words]]] = field(factory=list)

    def __bool__(self) -> bool:
        return bool(self.escapes or self.questions)


Answers = tuple[list[list[Offer]], list[bool]]
"""The transitions of each escape, with the bounds that they leave, and what each predicate says."""


P = ParamSpec("P")
R = TypeVar("R")


def working(
    method: Callable[Concatenate[PartitionWorker, P], R],
) -> Callable[Concatenate[PartitionWorker, P], R]:
    """A method of a worker that searches: `halt` waits for its end."""

    @wraps(method)
    def at_work(self: PartitionWorker, /, *given: P.args, **options: P.kwargs) -> R:
        with self.at_work:
            return method(self, *given, **options)

    return at_work


class PartitionWorker:
    """Keeps the parts of one group; `number` says which."""

    def __init__(self, job: Job, number: int) -> None:
        self._job, self._group = job, job.groups[number]
        self._reason = Reason.NONE
        self._offered = False
        self._arrived = RecordRoom()  # the runtime reads it until the level is closed
        self._leaving = [RecordRoom() for _ in job.groups]
        self.at_work = Lock()
        if cache.content(job.source.text) != job.source.identity:
            raise CallError(
                "ray/another-version",
                f"{self.where()} has another version of Quorate than the machine that runs the command",
                instead="Install the same version on all machines of the cluster.",
            )
        library = Library(cache.library(job.source.text, job.source.name, needed_compiler()))
        options = Options(**job.options)
        if not options.memory_bytes:
            options.memory_bytes = int(0.7 * psutil.virtual_memory().available / job.neighbours)
        self._running = Divided(library, options, job.parts)
        for action in job.faults:
            self._running.must("fault", action)
        self._running.must("keep", self._group.start, self._group.stop)
        self._loaded: LoadedParts | None = None

    def where(self) -> str:
        """The name of this machine."""
        return os.uname().nodename

    # -- a level --

    @working
    def begin(self, initial: bool) -> Suspension:
        """Find the initial states, or have none.

        All workers begin with the smallest table.  So their tables grow in the same level, and none waits for that alone.
        """
        if initial:
            self._running.must("begin")
        else:
            self._running.clear(0)
            self._running.recall(Recalled(depth=0, states=0, numbered=0, expanded=0, expected=0))
        return self._aside()

    @working
    def take(self, depth: int, *parcels: Records) -> Suspension:
        """Take in what others have found at a depth.  If that raises questions, their `answer` goes on with it."""
        count = self._arrived.gather(parcels) // self._running.record_bytes
        self._running.must("take", depth, self._arrived.address, count)
        return self._aside()

    def close(self) -> tuple[int, bytes]:
        """Close the level: how many states it has here, and all that was counted since the last time."""
        self._running.call("taken")
        before = int(self._running.place().numbered)
        self._running.must("close")
        return int(self._running.place().numbered) - before, self._running.tally().content

    @working
    def expand(self, depth: int) -> Suspension:
        """Expand the level."""
        self._running.must("expand", depth, 0)
        return self._aside()

    def collect(self) -> tuple[Records, ...]:
        """What was found for each group of parts; it lasts until the next call."""
        return tuple(map(self._collected, self._job.groups, self._leaving))

    def _collected(self, group: range, room: RecordRoom) -> Records:
        counts = [int(self._running.call("collect", part, None)) for part in group]
        content = room.of_size(sum(counts) * self._running.record_bytes)
        place = room.address
        for part, count in zip(group, counts, strict=True):
            if count:
                self._running.call("collect", part, place)
                place += count * self._running.record_bytes
        return Records(content)

    @working
    def answer(self, answers: Answers) -> Suspension:
        """Go on with what CPython says.

        Steps come first: predicates may be asked of the states to which they lead.
        """
        running, (escapes, holds) = self._running, answers
        if escapes:
            for number, ((_, action), steps) in enumerate(zip(running.escapes(), escapes, strict=True)):
                running.offer(number, action, steps)
            self._offered = True
            if running.call("questions"):
                return self._asked()
        for number, one in enumerate(holds):
            running.must("answer", number, int(one))
        left = int(running.call("settle"))
        if left < 0:
            raise InternalError(f"the runtime's settle failed ({left})")
        self._offered = False
        if left or self._reason is not Reason.NONE:
            return self._asked()  # answers may raise new questions
        running.must("resume")
        return self._aside()

    def _aside(self) -> Suspension:
        """Wait until the search is set aside."""
        while (status := self._running.wait(1000)) is Status.RUNNING:
            continue
        finished = status is Status.FINISHED
        self._reason = Reason(self._running.call("reason")) if finished else self._running.aside()
        return Suspension(self._reason) if finished else self._asked()

    def _asked(self) -> Suspension:
        """What is left to CPython: steps, or if there are none, predicates."""
        escapes = [] if self._offered else self._running.escapes()
        return Suspension(self._reason, escapes, [] if escapes else self._running.questions())

    # -- at any time --

    def progress(self) -> tuple[int, int, int, int]:
        """States so far, states generated since the last level, and how many of how many states of the level are expanded."""
        seen = self._running.progress()
        return seen.states, seen.generated, seen.level_done, seen.level

    def halt(self) -> None:
        """Search no more.  What was found up to the last level can be asked for afterwards."""
        self._running.call("stop")
        with self.at_work:
            return

    # -- what it keeps --

    def close_properties(self, tally: bytes) -> None:
        """Ask no more for what has a witness."""
        self._running.call("tally_close", Tally(self._running.library, tally).room)

    def offered(self) -> list[tuple[int, Words, Words]]:
        """The steps that CPython has found."""
        return self._running.offered()

    def before(self, target: Words, depth: int) -> Words | None:
        """The first state of a depth, in the order of the seed, from which a step leads to another state."""
        running, starts = self._running, self._running.level_starts()
        end = starts[depth] if depth < len(starts) else int(running.place().numbered)
        library, first = running.library, starts[depth - 1]
        seed = self._job.options["seed"]
        room, best, found = library.room(AT_ONCE), library.room(), []
        while first < end:
            count = min(AT_ONCE, end - first)
            running.call("states", first, count, room)
            if library.call(
                "before", self._job.options["symmetry"], library.packed(target), room, count, seed, best
            ):
                found.append(library.split(best, 1)[0])
            first += count
        return first_by_seed(found, seed)

    # -- on disk --

    def keep_in_folder(self, saved: Checkpoint, *, load: bool) -> None:
        """Save states in the folder of the search from now on; with `load`, those that are there come into memory."""
        running = self._running
        assert self._job.folder is not None
        files = PartFiles(self._job.folder, 8 * running.library.facts.words, running.record_bytes, AT_ONCE)
        files.open(saved.parts)
        self._loaded = LoadedParts(running, files, saved, lambda: self._aside().reason, self._group)
        if not load:
            return
        running.offer_again(saved.offered)
        if not self._loaded.load(self._group, by_level=True):
            raise MemoryError(f"the states of {len(self._group)} parts do not fit into memory")

    def save(self, depth: int) -> list[Part]:
        """Write what was found since the last time, up to a depth; what is known of these parts then."""
        assert self._loaded is not None
        self._loaded.saved.depth = depth
        self._loaded.write()
        self._loaded.files.sync(self._loaded.files.take_unsynced())
        return self._loaded.parts


def groups_of(parts: int, workers: int) -> tuple[range, ...]:
    """The parts, shared out evenly."""
    ends = [parts * number // workers for number in range(workers + 1)]
    return tuple(range(first, last) for first, last in pairwise(ends))
