"""What a running node looks at every second, and at once upon SIGHUP: its files, its certificates, and its health."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Callable
from contextlib import suppress

from impl.cluster.log_file import OUT, LogFile
from impl.cluster.notices import Notices
from impl.cluster.renewal import Renewal
from impl.cluster.supervisor import notify
from impl.disk import SQLiteDisk
from impl.logs import ERR
from impl.metrics import Figures
from impl.vitals import Vitals

LOOKS_S = 1.0
"""Seconds between two looks."""


class Upkeep:
    """The looks of one node."""

    def __init__(
        self,
        disk: SQLiteDisk,
        log_file: LogFile,
        notices: Notices,
        renewal: Renewal | None,
        vitals: Callable[[], Vitals],
        figures: Figures,
    ) -> None:
        """A cluster without TLS has no `renewal`."""
        self._disk = disk
        self._log_file = log_file
        self._notices = notices
        self._renewal = renewal
        self._vitals = vitals
        self._figures = figures

    async def run(self) -> None:
        """Look for ever.

        Raises:
            DiskError: if the files of the node were deleted, so that it ends if its cluster is deleted.
        """
        told = asyncio.Event()
        if not any(map(os.isatty, (0, OUT, ERR))):  # a node in a terminal ends with the terminal
            asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, told.set)
        while True:
            await self.look()
            with suppress(TimeoutError):
                async with asyncio.timeout(LOOKS_S):
                    await told.wait()
            told.clear()

    async def look(self) -> None:
        """Look once."""
        self._disk.check()
        self._log_file.look()
        if self._renewal:
            await self._renewal.look()
            self._figures.certificate_ends = self._renewal.ends
        self._notices.look(self._vitals(), self._figures.certificate_ends)
        notify("WATCHDOG=1")
