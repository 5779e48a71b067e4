"""The native engine with its states on disk: a search that may be larger than memory, and that can be resumed.

The same questions are asked of the same generated code as in `NativeSearch`.  Two things differ: `Turns` decides
between levels, and the counts of the whole search are not those of the process that ends it.
"""

from __future__ import annotations

import os
import time
from contextlib import ExitStack, suppress
from types import TracebackType

from attrs import define, evolve, field

from checker.diagnostics import Diagnostic, StopReason
from checker.explore.exploration import Exploration
from checker.explore.storage import DiskOptions
from checker.explore.system import OutOfBudget
from checker.lang.errors import InternalError
from checker.native.audit import Audit
from checker.native.engine import PATIENCE_MS, NativeSearch, share_of_level
from checker.native.library import Options, Reason, Running, Status
from checker.native.parts import checkpoint, part_files
from checker.native.parts.checkpoint import Checkpoint
from checker.native.parts.divided import Tally
from checker.native.parts.folder import claimed
from checker.native.parts.limits import Limits
from checker.native.parts.part_files import PartFiles, not_written, out_of_disk, size_text
from checker.native.parts.progress import format_detail
from checker.native.parts.stored_trace import StoredStates
from checker.native.parts.turns import Turns
from checker.native.parts.whole import Unreachable, Whole, WholeSearch

LONG_LEVEL_S = 300.0
"""In the midst of a level there is a checkpoint after so long."""

MOST_AT_ONCE = 1 << 20
"""States that are copied between memory and files at a time."""

ROOM_BYTES = 64 << 20
"""So much of a disk stays free."""


@define
class DiskSearch(NativeSearch):
    """One search whose states lie in a folder: see `NativeSearch`."""

    spec: str = field(kw_only=True)
    _turns: Turns = field(init=False)
    _ended: Reason = field(init=False, default=Reason.NONE)
    _audit: Audit = field(init=False)
    _began: float = field(init=False, default=0.0)
    _stopped_for: Diagnostic | None = field(init=False, default=None)
    _held: ExitStack = field(init=False, factory=ExitStack)

    @property
    def disk(self) -> DiskOptions:
        """The disk options, which this kind of search always has."""
        assert self.options.disk is not None
        return self.options.disk

    # -- the folder --

    def _begun(self, c_options: Options) -> Running:
        with ExitStack() as held:
            saved = held.enter_context(claimed(self.disk, self.model, self.spec, c_options))
            running = self._divided(saved, c_options)
            self._held = held.pop_all()
        return running

    def _divided(self, saved: Checkpoint, c_options: Options) -> Running:
        c_options.memory_bytes = max(1_000_000, int(c_options.memory_bytes * 0.9))
        c_options.max_states, c_options.level_states = (
            0,
            c_options.max_states,
        )  # only whole levels can be counted
        running = WholeSearch(self.model.library, c_options, len(saved.parts))
        state_bytes = 8 * self.model.library.facts.words
        at_once = max(4096, min(MOST_AT_ONCE, c_options.memory_bytes // (64 * state_bytes)))
        files = PartFiles(self.disk.folder, state_bytes, running.record_bytes, at_once)
        files.open(saved.parts)
        budget = self.meter.budget
        self._turns = Turns(
            running=running,
            files=files,
            saved=saved,
            limits=Limits(budget.max_states, budget.max_depth, self.options.keep_going),
            memory_bytes=c_options.memory_bytes,
            workers=self.options.threads,
            run=self._until_aside,
            counted=Tally(self.model.library, saved.counted or None),
            settled=Tally(self.model.library, saved.settled or None),
            room_for=self._must_have_room,
            describe=self._describe,
        )
        running.offer_again(saved.offered)
        self.host.escaped.update(saved.left_to_python)
        self.host.known = lambda kind, number: self._turns.counted.met(kind, number)
        self.meter.detail = self._detail
        self.meter.generated_before = int(self._turns.counted.totals.generated)
        return running

    def _must_have_room(self, needed: int) -> int:
        """By how many bytes the folder may grow after so many; OutOfBudget if it may not grow by these."""
        files, limit = self._turns.files, self.disk.limit_bytes
        left = files.free - needed - ROOM_BYTES
        if left < 0:
            text = (
                f"the disk of {files.folder} has {size_text(files.free)} left, and the search needs "
                f"{size_text(needed + ROOM_BYTES)} more"
            )
            raise OutOfBudget(Diagnostic(StopReason.DISK_ERROR, text))
        if limit is not None and (left := min(left, limit - files.bytes - needed)) < 0:
            raise OutOfBudget(out_of_disk(limit))
        return left

    def leave(self, found: Exploration) -> Exploration:
        """Remove the files of a search that has a result; of another one they stay, to be resumed."""
        turns, folder = self._turns, self.disk.folder
        if found.stopped is None and not turns.saved.kept:
            turns.writer.abandon()
            part_files.remove(folder, made=turns.saved.made_folder)
            return found
        self._finish_save()
        ended = turns.told or turns.decided
        if turns.regular and (not self.saved or (ended and found.stopped is None)):
            turns.save_end()
        return evolve(found, saved_in=str(folder) if self.saved else "")

    def _finish_save(self) -> None:
        """Wait for a checkpoint that the end of the search has overtaken; if it fails, the earlier one counts."""
        with suppress(OSError):
            self._turns.finish_save()

    @property
    def saved(self) -> bool:
        """Whether there is something to resume."""
        return checkpoint.exists(self.disk.folder)

    def has_all_states(self) -> bool:
        """Whether all states are in memory, or can be brought there, so that a graph can be made of them."""
        return self._turns.told or (self._ended is Reason.EXHAUSTED and self._turns.bring_back())

    # -- the search --

    def _reason(self) -> Reason:
        return self._ended

    def _watch(self, audit: Audit) -> Diagnostic | None:
        """Search as far as possible; why the search was stopped from here, if it was."""
        self._audit = audit
        self._began = time.monotonic()
        turns = self._turns
        try:
            self._ended = turns.go_on() if self.disk.resume else turns.begin()
        except (OutOfBudget, OSError) as error:
            self._ended = Reason.STOPPED
            self._stopped_for = error.reason if isinstance(error, OutOfBudget) else not_written(error)
        if not turns.told:
            self._tell_all()
        if self._ended is Reason.EXHAUSTED:
            self._must_have_counted_all()
        return self._stopped_for

    def _must_have_counted_all(self) -> None:
        """Raise InternalError unless an action has counted each state.  The tally also holds the violations that were met."""
        turns = self._turns
        stored = turns.running.counts().distinct if turns.told else turns.saved.states
        added = sum(new for _, new in turns.running.actions())
        if added != stored:
            raise InternalError(f"the search has stored {stored:,} states, but its tally has {added:,}")

    def _until_aside(self) -> Reason:
        """Wait until the search is set aside or has ended; answer, audit, watch the budgets."""
        running = self._turns.running
        while True:
            status = running.wait(PATIENCE_MS)
            if status is Status.FINISHED:
                return self._finished()
            if status is Status.NEEDS_HOST:
                reason = running.aside()
                while running.call("escapes") or running.call("questions"):
                    with self.meter.patient():
                        self.host.answer(running)
                    running.must("settle")
                if reason is not Reason.NONE:
                    return reason
                running.must("resume")
            self._watch_on(time.monotonic())

    def _watch_on(self, now: float) -> None:
        if self._stopped_for is None:
            self._audit.go_on(now + PATIENCE_MS / 1000, now - self._began)
            self._stopped_for = self._look()
        turns = self._turns
        since = now - turns.saved_at
        if since > turns.pause_s:
            turns.running.call("ask_save", int(since > turns.pause_s + LONG_LEVEL_S))

    def _describe(self, saved: Checkpoint) -> None:
        saved.left_to_python = dict(self.host.escaped)

    def _finished(self) -> Reason:
        """Why the runtime has ended the search; OSError where a parcel could not be written."""
        running = self._turns.running
        reason = Reason(running.call("reason"))
        if reason is Reason.FAILED and (error := int(running.call("send"))):
            raise OSError(error, os.strerror(error))
        return reason

    def _look(self) -> Diagnostic | None:
        """Ask the meter, if it is time, about all states and not only those in memory."""
        if not self.meter.due():
            return None
        seen, before = self._turns.running.progress(), self._turns.elsewhere
        states = before.distinct + seen.states
        expanded = before.expanded + max(0, seen.states - seen.queue)
        generated = before.generated + seen.generated
        self.meter.level_done = self._turns.level_done(share_of_level(seen))
        reason = self.meter.look(
            states, generated, max(seen.depth, self._turns.saved.depth), max(0, states - expanded)
        )
        if reason is not None:
            self._turns.running.call("stop")
        return reason

    def _detail(self) -> str:
        """What is on the disk, and how the levels grow, as far as they are there."""
        turns = self._turns
        levels, complete = turns.saved.levels(settled=True)
        return format_detail(
            levels[:complete], turns.files.bytes, turns.writer.written_at if self.saved else None
        )

    def _tell_all(self) -> None:
        """Let the search tell of all that was counted, though only a part of the states is in memory."""
        turns, running = self._turns, self._turns.running
        assert isinstance(running, WholeSearch)
        saved, tally = turns.saved, turns.settled if turns.decided else turns.counted
        if not turns.regular:  # something has failed in the midst of a turn: what was saved before is certain
            self._finish_save()
            if not self.saved:
                running.whole = Whole(tally, (), 0, Unreachable(self._stopped_for or "nothing was saved"))
                return
            saved = checkpoint.read(self.disk.folder)
            if self._stopped_for is not None:
                self._stopped_for = self._stopped_for.with_suffix(" (the last checkpoint counts)")
            tally = Tally(self.model.library, saved.counted)
        running.tally()  # what was counted since the last level
        running.give(tally)
        levels, complete = saved.levels(settled=turns.decided)
        symmetry = self.symmetry is not None
        states = StoredStates(
            running, turns.files, saved, symmetry, self.options.threads, self.seed, self.meter.poll
        )
        running.whole = Whole(tally, levels, complete, states)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        super().__exit__(kind, error, trace)
        self._turns.writer.abandon()
        self._turns.files.close()
        self._held.close()
