"""Parcels: files with the states that one part found for another part, which reads them when the next level begins.

While all parts are in memory, nothing leaves; only what finds no room there waits in the runtime, until there are files.
"""

from __future__ import annotations

import os

from attrs import define, field

from checker.native.parts.checkpoint import Checkpoint, Parcel
from checker.native.parts.divided import Divided
from checker.native.parts.part_files import PartFiles


@define
class Parcels:
    """The parcels for the depth after that of the search."""

    running: Divided
    files: PartFiles
    saved: Checkpoint
    _open: bool = False
    _before: list[Parcel] = field(factory=list)

    def to_files(self) -> None:
        """Let the runtime append what is sent to the files for the next depth."""
        saved = self.saved
        self.files.open_parcels(saved.next_parcels, saved.depth + 1)
        self._before = [Parcel(one.records, one.total) for one in saved.next_parcels]
        for number in range(len(saved.parts)):
            self.running.must("parcel_file", number, self.files.parcel_handle(number))
        self._open = True

    def wait(self) -> None:
        """Let what is sent wait in the runtime."""
        for number in range(len(self.saved.parts)):
            self.running.must("parcel_file", number, -1)
        self.files.close_parcels()
        self._open = False

    def need_files(self) -> None:
        """Have files for what will be sent."""
        if not self._open:
            self.to_files()

    def flush(self) -> None:
        """Write all that was sent, and what has found no room, and count it; OSError if the disk is full."""
        self.running.must("drain")
        if self.running.call("waiting"):
            self.need_files()
            error = int(self.running.call("send"))
            if error:
                raise OSError(error, os.strerror(error))
        if not self._open:
            return
        for number, before in enumerate(self._before):
            records, total = self.running.sent(number)
            self.saved.next_parcels[number] = Parcel(before.records + records, (before.total + total) % 2**64)
