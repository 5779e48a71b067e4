"""Brings checkpoints to the disk in a thread, so that a search does not wait for the disk.

The search only appends to its files meanwhile, and a checkpoint names their lengths.  The rule it keeps: `search.json` is
replaced after all that it names has reached the disk, and parcels are removed after that.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from copy import deepcopy
from pathlib import Path
from threading import Event

from attrs import define, field

from checker.native.parts import checkpoint
from checker.native.parts.checkpoint import Checkpoint
from checker.native.parts.part_files import PartFiles


@define
class CheckpointWriter:
    """Writes one checkpoint at a time into the folder of some files."""

    files: PartFiles
    written_at: float = field(factory=time.monotonic)
    """When the last checkpoint was complete, by `time.monotonic`."""
    took_s: float = 0.0
    """How long the disk needed for that checkpoint."""
    _pending: tuple[Checkpoint, Future[None]] | None = None
    _abandoned: Event = field(factory=Event)

    @property
    def is_busy(self) -> bool:
        """Whether `finish` would have to wait."""
        return self._pending is not None and not self._pending[1].done()

    def begin(self, saved: Checkpoint) -> None:
        """Begin to write what a search says now; the search may go on."""
        assert self._pending is None
        thread, snapshot = ThreadPoolExecutor(1), deepcopy(saved)
        self._pending = snapshot, thread.submit(self._write, snapshot, self.files.take_unsynced())
        thread.shutdown(wait=False)

    def _write(self, saved: Checkpoint, paths: Sequence[Path]) -> None:
        began = time.monotonic()
        self.files.sync(path for path in paths if not self._abandoned.is_set())
        if not self._abandoned.is_set():
            checkpoint.write(self.files.folder, saved)
            self.written_at = time.monotonic()
            self.took_s = self.written_at - began

    def finish(self) -> bool:
        """Wait for the checkpoint that was begun, and remove the parcels that it frees; False if none was begun.

        OSError if it could not be written.
        """
        if self._pending is None:
            return False
        saved, written = self._pending
        written.exception()  # Ctrl-C may end the wait, and then the checkpoint is still pending
        self._pending = None
        written.result()
        self.files.remove_parcels(saved.depth, saved.taken)
        return True

    def abandon(self) -> None:
        """Write nothing more; the folder keeps the last checkpoint that was complete."""
        self._abandoned.set()
        if self._pending is not None:
            self._pending[1].exception()
            self._pending = None
