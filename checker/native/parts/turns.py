"""Which parts of a search are in memory, and what becomes of them: the loop over levels and turns.

    a level:  for some parts at a time     load their states, take in their parcels, expand them, save what is new
              when all had their turn      the parcels that they have written are those of the next level

While all parts fit into memory there is one turn, which lasts for many levels: nothing is loaded again, and no parcel is
written.  Where a turn ends does not matter, so every reason to stop ends one.

The rule it keeps: what is counted in a level ends up in the result only if an uninterrupted search counts it as well.  So the
parts of a level are decided on together, though some may have been expanded by then.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence

from attrs import define, field

from checker.native.library import Reason
from checker.native.parts import checkpoint
from checker.native.parts.checkpoint import Checkpoint, Parcel, Part, damaged, no_parcels
from checker.native.parts.checkpoint_writer import CheckpointWriter
from checker.native.parts.divided import Divided, Tally, Totals
from checker.native.parts.limits import Limits
from checker.native.parts.loaded_parts import LoadedParts
from checker.native.parts.parcel_filter import ParcelFilter
from checker.native.parts.parcels import Parcels
from checker.native.parts.part_files import PartFiles

TABLE_BYTES = 11
"""What a state takes in a table that is filled to three quarters."""

SAVE_EVERY_S = 20.0
"""Between two checkpoints."""

SAVE_SHARE = 1 / 30
"""Checkpoints take no more than this part of the time."""

CROWDED = 4
"""A checkpoint comes early if the parcels that it frees take more than one part in so many of the room that is left."""

FINISHED = (Reason.EXHAUSTED, Reason.VIOLATED, Reason.INITIAL_ESCAPED, Reason.FAILED)
"""Reasons after which the runtime does not go on."""


def pause_after(save_s: float) -> float:
    """How long no checkpoint is needed after one that took so many seconds."""
    return max(SAVE_EVERY_S, save_s / SAVE_SHARE)


@define
class Turns:
    """Takes a search as far as it can be taken.

    `run` waits until the search is set aside or has finished, and says why.  `room_for` raises if the disk has no room for
    so many bytes, and returns the bytes that are left.  `describe` adds to a checkpoint what is not known here.
    """

    running: Divided
    files: PartFiles
    saved: Checkpoint
    limits: Limits
    memory_bytes: int
    workers: int
    run: Callable[[], Reason]
    counted: Tally
    settled: Tally
    room_for: Callable[[int], int]
    describe: Callable[[Checkpoint], None] = lambda _: None
    told: bool = False
    """The runtime itself has ended the search, and has the counts of all of it."""
    decided: bool = False
    """The search has ended at the end of a level, and `settled` is what an uninterrupted one would have counted."""
    regular: bool = False
    """Nothing has interrupted the last turn: what is known of the search can be saved."""
    saved_at: float = field(factory=time.monotonic)
    """When the last checkpoint was begun."""
    loaded: LoadedParts = field(init=False)
    writer: CheckpointWriter = field(init=False)
    _parcels: Parcels = field(init=False)
    _most: int = field(init=False)
    _written_bytes: int = 0
    _room_bytes: int = 0
    _spent_bytes: int = 0
    """Of parcels that were taken in since the last checkpoint, which still needs them."""
    _freed_bytes: int = 0
    """Of these, what the checkpoint frees that is being written."""
    _save_s: float = 0.0
    """How long the last checkpoint has held up the search."""
    _given: bool = False
    """The runtime has the counts of all that was searched."""

    def __attrs_post_init__(self) -> None:
        self._most = len(self.saved.parts)
        everything = range(self._most)
        self.loaded = LoadedParts(self.running, self.files, self.saved, self.run, everything)
        self._parcels = Parcels(self.running, self.files, self.saved)
        self.writer = CheckpointWriter(self.files)

    @property
    def in_memory(self) -> bool:
        """Whether all states are in memory, in breadth-first order."""
        return len(self.loaded.group) == len(self.saved.parts)

    # -- the loop --

    def begin(self) -> Reason:
        """Search from the initial states on, and say why it ends."""
        self._given = True
        self.running.call("ask_save", 0)  # so there is something to resume, whatever ends the search
        self.running.must("start")
        reason = self._ended(self.loaded.group, self._while_all_fits())
        return self.go_on() if reason is Reason.LEVEL else reason

    def go_on(self) -> Reason:
        """Search from where the checkpoint stands, and say why it ends."""
        saved = self.saved
        if saved.decided:
            self.running.call("tally_close", self.settled.room)
        while True:
            self.regular = True
            if saved.decided and self.limits.ends_at(saved.depth):
                self.save()
                return Reason.DEPTH
            if all(saved.taken) and not saved.decided:
                reason = self._decided()
                if reason is not Reason.NONE:
                    self.decided = True
                    if reason not in FINISHED:
                        self.save()
                    return reason
            group = self._next_parts()
            if not group:
                self._next_level()
                continue
            self.regular = False
            reason = self._ended(group, self._turn(group)) if self._load(group) else self._with_fewer(group)
            if reason is not Reason.LEVEL:
                return reason

    def _decided(self) -> Reason:
        """What follows when all states of a depth are known: `NONE` to go on."""
        saved = self.saved
        if not any(len(part.in_level(saved.depth)) for part in saved.parts):
            return Reason.EXHAUSTED
        reason = self.limits.reached(saved.depth, self.settled)
        if reason is not Reason.NONE:
            return reason
        saved.decided = True
        self.running.call("tally_close", self.settled.room)
        return Reason.NONE

    def _next_level(self) -> None:
        """All parts are expanded: what they have sent is taken in next."""
        saved = self.saved
        saved.depth += 1
        saved.parcels, saved.next_parcels = saved.next_parcels, no_parcels(len(saved.parts))
        saved.taken, saved.decided = [False] * len(saved.parts), False
        self.settled = self.counted.copy()
        self.room_for(2 * self._written_bytes)
        self._parcels.to_files()

    @property
    def elsewhere(self) -> Totals:
        """What was counted and is not among the counts of the runtime; its states in memory are."""
        found = self.counted.totals if not self._given else Totals()
        found.distinct = self.saved.states - self.loaded.states
        return found

    def level_done(self, of_turn: float | None) -> float | None:
        """Which share of the level is expanded, where the turn has expanded a share of its own; parts are equally large."""
        if self.in_memory:
            return of_turn
        saved, group = self.saved, self.loaded.group
        others = (number for number in range(len(saved.parts)) if number not in group and saved.taken[number])
        done = sum(saved.parts[number].expanded == saved.parts[number].complete for number in others)
        return (done + len(group) * (of_turn or 0)) / len(saved.parts)

    def _tally(self) -> Tally:
        self._given = False
        return self.running.tally()

    def _give(self) -> None:
        self._given = True
        self.running.give(self.counted)

    # -- which parts --

    def _next_parts(self) -> range:
        """The next parts that have something to do and fit into memory together; none at the end of a level."""
        saved = self.saved
        todo = [not taken for taken in saved.taken]
        if not any(todo):
            todo = [part.expanded < part.complete for part in saved.parts]
        if not any(todo):
            return range(0)
        same = len(set(saved.taken)) == 1
        if same and self._most == len(todo) and self._fits(saved.parts):
            return range(len(todo))
        first = last = todo.index(True)
        while last < len(todo) and todo[last] and last - first < self._most:
            last += 1
            if not self._fits(saved.parts[first:last]):
                return range(first, max(first + 1, last - 1))
        return range(first, last)

    def _fits(self, parts: Sequence[Part]) -> bool:
        """Whether the states of some parts fit into memory, with what a turn will add."""
        states = sum(part.states + part.growth for part in parts)
        return states * (self.files.state_bytes + TABLE_BYTES) <= self.memory_bytes

    def _load(self, group: range) -> bool:
        """Bring as much of some parts into memory as their turn needs; False if there is not enough."""
        if len(group) == len(self.saved.parts):
            return self.loaded.load(group, by_level=True)
        through = ParcelFilter(self.running.library, self.files, self.saved, self.workers)
        return self.loaded.load(
            group, by_level=False, through=through if through.is_worth_it(group) else None
        )

    def _with_fewer(self, group: range) -> Reason:
        """Memory was too small for some parts: fewer have a turn together."""
        if len(group) == 1:
            self.save()
            return Reason.MEMORY
        self._most = max(1, len(group) // 2)
        return Reason.LEVEL

    # -- a turn --

    def _turn(self, group: range) -> Reason:
        """Take some parts on, whose states are in memory; why that ends."""
        if not self.saved.taken[group.start]:
            self._parcels.need_files()
            reason = self._take(group)
            if reason is not Reason.LEVEL or self.in_memory:
                return reason  # with all parts in memory the search does not stop between levels any more
            if self.limits.ends_at(self.saved.depth) or (
                self.settled.violated and not self.limits.keep_going
            ):
                return Reason.LEVEL  # this level is the last one
        return self._expand()

    def _ended(self, group: range, reason: Reason) -> Reason:
        """Write what a turn has found, unless that was the end of the search; `LEVEL` if there is more to do."""
        self.regular = reason not in (Reason.INITIAL_ESCAPED, Reason.FAILED)
        if reason in FINISHED:
            return reason
        self.regular = False
        self.write()
        self.regular = True
        if reason is Reason.MEMORY:
            return self._with_fewer(group)
        if reason in (Reason.LEVEL, Reason.SAVE):
            if not self.writer.is_busy:
                self.finish_save()
            if CROWDED * self._spent_bytes > self._room_bytes:
                self.save()
            elif time.monotonic() >= self.saved_at + self.pause_s:
                self.begin_save()
            return Reason.LEVEL
        self.save()
        return reason

    def _take(self, group: range) -> Reason:
        """Take in what was sent to some parts; `LEVEL` if all of it is there."""
        reason, saved = Reason.LEVEL, self.saved
        for number in group:
            reason = self._take_one(number, saved.parcels[number])
            if reason is not Reason.LEVEL:
                break
        else:
            self.running.must("close")
            for number in group:
                saved.taken[number] = True
                self._spent_bytes += saved.parcels[number].records * self.files.record_bytes
        found = self._tally()
        self.settled.add(found)
        self.counted.add(found)
        return reason

    def _take_one(self, number: int, parcel: Parcel) -> Reason:
        total, depth = 0, self.saved.depth
        for room, count in self.files.parcel(depth, number, parcel.records, self.files.at_once):
            self.running.must("take", depth, room, count)
            reason = self.run()
            total += int(self.running.call("taken"))
            if reason is not Reason.LEVEL:
                return reason
        if total % 2**64 != parcel.total:
            raise damaged(self.files.parcel_path(depth, number), "its content has changed")
        return Reason.LEVEL

    def _expand(self) -> Reason:
        """Expand the states of this depth that are in memory; all further depths as well, where all states are."""
        if self.in_memory and not any(parcel.records for parcel in self.saved.next_parcels):
            self._parcels.wait()
            self._give()
            self.running.must("expand", self.saved.depth, 1)
            return self._while_all_fits()
        self._parcels.need_files()
        self.running.must("expand", self.saved.depth, 0)
        reason = self.run()
        self.counted.add(self._tally())
        return reason

    def _while_all_fits(self) -> Reason:
        """Go from level to level until there is a reason to stop; save now and then."""
        while (reason := self.run()) is Reason.SAVE and self._at_level_end():
            self.save_from_memory()
            self.running.must("resume")
        self.told = reason in FINISHED
        if not self.told:
            self.counted = self._tally()
        return reason

    def _at_level_end(self) -> bool:
        place = self.running.place()
        return bool(place.stored == place.numbered)

    def bring_back(self) -> bool:
        """Bring the states of a search that has ended into memory, as the runtime would have them; False if they do not fit."""
        saved = self.saved
        for part in saved.parts:  # the last level was empty
            part.ends.pop()
        saved.depth -= 1
        return self._fits(saved.parts) and self.loaded.load(range(len(saved.parts)), by_level=True)

    # -- saving --

    @property
    def pause_s(self) -> float:
        """How long no checkpoint is needed after the last one."""
        return pause_after(self._save_s + self.writer.took_s)

    def save_end(self) -> None:
        """Save a search that has a result: resuming the search gives the same result."""
        if self.told:
            self.counted = self._tally()
            self.write()
            self.settled, self.saved.decided = self.counted.copy(), False
            self._give()
        self.save()

    def write(self) -> None:
        """Write all that was found since the last time; OSError if the disk is full."""
        saved, place, size = self.saved, self.running.place(), self.files.bytes
        self._room_bytes = self.room_for(self.loaded.new_bytes)
        if self.in_memory and place.depth > saved.depth:
            saved.depth = int(place.depth)
            saved.next_parcels = no_parcels(len(saved.parts))
        self._parcels.flush()
        self.loaded.write()
        self._written_bytes = self.files.bytes - size

    def save_from_memory(self) -> None:
        """Begin a checkpoint of a search whose states are written for this purpose only."""
        began = time.monotonic()
        self.counted = self._tally()
        self._give()  # at once: the checkpoint needs only a copy
        self.write()
        self.begin_save()
        self._save_s = self.saved_at - began

    def save(self) -> None:
        """Let all that was written count: a search that is resumed goes on from here."""
        self.begin_save()
        self.finish_save()

    def begin_save(self) -> None:
        """The same, but the search goes on while the disk works; only the first checkpoint is waited for."""
        began, saved = time.monotonic(), self.saved
        self.finish_save()
        saved.counted, saved.settled = self.counted.content, self.settled.content
        saved.offered = self.running.offered()
        self.describe(saved)
        is_first = not checkpoint.exists(self.files.folder)
        self.writer.begin(saved)
        self._freed_bytes = self._spent_bytes
        self.saved_at = time.monotonic()
        self._save_s = self.saved_at - began
        if is_first:
            self.finish_save()

    def finish_save(self) -> None:
        """Wait for the checkpoint that was begun, if any; OSError if it could not be written."""
        try:
            if self.writer.finish():
                self._spent_bytes -= self._freed_bytes
        except OSError:
            self.regular = False  # a second sync would succeed, though the system has dropped the data
            raise
