"""A native search that keeps its states on disk, so that it can exceed memory and be resumed.

It runs the same generated code and checks as `NativeSearch`, with two differences: `PassScheduler` decides
what happens between BFS levels, and the counts include the work of earlier processes.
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
"""How long an overdue checkpoint waits for the end of a level before it is taken mid-level."""

MOST_AT_ONCE = 1 << 20
"""Maximum number of states copied between memory and files at a time."""

ROOM_BYTES = 64 << 20
"""Disk space that a search always leaves free."""


@define
class DiskSearch(NativeSearch):
    """A `NativeSearch` whose states are stored in a folder."""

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
        with ExitStack() as stack:
            saved = stack.enter_context(claimed(self.disk, self.model, self.spec, c_options))
            running = self._divided(saved, c_options)
            self._held = stack.pop_all()
        return running

    def _divided(self, saved: Checkpoint, c_options: Options) -> Running:
        c_options.memory_bytes = max(1_000_000, int(c_options.memory_bytes * 0.9))
        c_options.max_states, c_options.level_states = (
            0,
            c_options.max_states,
        )  # only whole levels can be counted
        running = WholeSearch(self.model.library, c_options, len(saved.parts))
        state_bytes = 8 * self.model.library.facts.words
        chunk_size = max(4096, min(MOST_AT_ONCE, c_options.memory_bytes // (64 * state_bytes)))
        files = PartFiles(self.disk.folder, state_bytes, running.record_bytes, chunk_size)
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
        """Return how many bytes the folder may still grow after `needed` more. Raises OutOfBudget if they do
        not fit.
        """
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

    def leave(self, exploration: Exploration) -> Exploration:
        """Remove the files if the search has a result. Otherwise keep them so that it can be resumed."""
        scheduler, folder = self._turns, self.disk.folder
        if exploration.stopped is None and not scheduler.saved.kept:
            scheduler.writer.abandon()
            part_files.remove(folder, made=scheduler.saved.made_folder)
            return exploration
        self._finish_save()
        ended = scheduler.told or scheduler.decided
        if scheduler.regular and (not self.saved or (ended and exploration.stopped is None)):
            scheduler.save_end()
        return evolve(exploration, saved_in=str(folder) if self.saved else "")

    def _finish_save(self) -> None:
        """Wait for a checkpoint still in flight when the search ends. If it fails, the previous one remains valid."""
        with suppress(OSError):
            self._turns.finish_save()

    @property
    def saved(self) -> bool:
        """True if the folder has a checkpoint to resume from."""
        return checkpoint.exists(self.disk.folder)

    def has_all_states(self) -> bool:
        """Load all states into memory if necessary, to build the state graph. Return False if they do not fit."""
        return self._turns.told or (self._ended is Reason.EXHAUSTED and self._turns.bring_back())

    # -- the search --

    def _reason(self) -> Reason:
        return self._ended

    def _watch(self, audit: Audit) -> Diagnostic | None:
        """Search as far as possible. Return the stop reason if Python stopped the search."""
        self._audit = audit
        self._began = time.monotonic()
        scheduler = self._turns
        try:
            self._ended = scheduler.go_on() if self.disk.resume else scheduler.begin()
        except (OutOfBudget, OSError) as error:
            self._ended = Reason.STOPPED
            self._stopped_for = error.reason if isinstance(error, OutOfBudget) else not_written(error)
        if not scheduler.told:
            self._tell_all()
        if self._ended is Reason.EXHAUSTED:
            self._must_have_counted_all()
        return self._stopped_for

    def _must_have_counted_all(self) -> None:
        """Raise InternalError unless the tally accounts for every stored state. A lost tally could hide a violation."""
        scheduler = self._turns
        stored = scheduler.running.counts().distinct if scheduler.told else scheduler.saved.states
        added = sum(new for _, new in scheduler.running.actions())
        if added != stored:
            raise InternalError(f"the search has stored {stored:,} states, but its tally has {added:,}")

    def _until_aside(self) -> Reason:
        """Supervise the search until it is suspended or finishes, and return the reason."""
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
        scheduler = self._turns
        elapsed = now - scheduler.saved_at
        if elapsed > scheduler.pause_s:
            scheduler.running.call("request_save", int(elapsed > scheduler.pause_s + LONG_LEVEL_S))

    def _describe(self, saved: Checkpoint) -> None:
        saved.left_to_python = dict(self.host.escaped)

    def _finished(self) -> Reason:
        """Return why the runtime ended the search. Raises OSError if a spill file could not be written."""
        running = self._turns.running
        reason = Reason(running.call("reason"))
        if reason is Reason.FAILED and (error := int(running.call("send"))):
            raise OSError(error, os.strerror(error))
        return reason

    def _look(self) -> Diagnostic | None:
        """Report progress and check the budgets when due, counting the states on disk as well."""
        if not self.meter.due():
            return None
        progress, before = self._turns.running.progress(), self._turns.elsewhere
        states = before.distinct + progress.states
        expanded = before.expanded + max(0, progress.states - progress.queue)
        generated = before.generated + progress.generated
        self.meter.level_done = self._turns.level_done(share_of_level(progress))
        reason = self.meter.look(
            states, generated, max(progress.depth, self._turns.saved.depth), max(0, states - expanded)
        )
        if reason is not None:
            self._turns.running.call("stop")
        return reason

    def _detail(self) -> str:
        """Format the disk usage and the growth of the saved levels for the progress line."""
        scheduler = self._turns
        levels, complete = scheduler.saved.levels(settled=True)
        return format_detail(
            levels[:complete], scheduler.files.bytes, scheduler.writer.written_at if self.saved else None
        )

    def _tell_all(self) -> None:
        """Make the search handle report totals for all partitions, not only the loaded ones."""
        scheduler, running = self._turns, self._turns.running
        assert isinstance(running, WholeSearch)
        saved, tally = scheduler.saved, scheduler.settled if scheduler.decided else scheduler.counted
        if not scheduler.regular:  # a pass failed midway, so only the last checkpoint is reliable
            self._finish_save()
            if not self.saved:
                running.whole = Whole(tally, (), 0, Unreachable(self._stopped_for or "nothing was saved"))
                return
            saved = checkpoint.read(self.disk.folder)
            if self._stopped_for is not None:
                self._stopped_for = self._stopped_for.with_suffix(" (the last checkpoint counts)")
            tally = Tally(self.model.library, saved.counted)
        running.tally()  # discard the counts since the last level
        running.give(tally)
        levels, complete = saved.levels(settled=scheduler.decided)
        symmetry = self.symmetry is not None
        states = StoredStates(
            running, scheduler.files, saved, symmetry, self.options.threads, self.seed, self.meter.poll
        )
        running.whole = Whole(tally, levels, complete, states)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        super().__exit__(kind, error, trace)
        self._turns.writer.abandon()
        self._turns.files.close()
        self._held.close()
