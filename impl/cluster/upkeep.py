"""What a running node looks at every second, and at once upon SIGHUP: its files, its certificates, and its health."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime

from impl.cluster.log_file import OUT, LogFile
from impl.cluster.renewal import Renewal
from impl.cluster.supervisor import notify
from impl.monitoring.logs import ERR, Log
from impl.monitoring.metrics import STARTS, Figures, Vitals
from impl.storage.disk import SQLiteDisk

LOOKS_S = 1.0
"""Seconds between two looks."""
LASTS = 3
"""Looks after which trouble has a line."""
SHARES = (50, 75, 90, 95)
"""Percent of the limit at which the size has a line."""
FALLS = 5
"""Percent by which the size has to fall below such a share before the share has a line again."""
DAYS = (30, 14, 7, 3, 1, 0)
"""Days before the end of a certificate at which it has a line."""


class Notices:
    """Compares the health of a node with what its log has said already."""

    def __init__(self, log: Log) -> None:
        self._log = log
        self._trouble = STARTS  # as the log has it
        self._before, self._looks = STARTS, 0  # as it was at the last look, and at how many before
        self._share = 0
        self._days: tuple[datetime | None, int | None] = None, None

    def look(self, vitals: Vitals, certificate_ends: datetime | None) -> None:
        """Log what is new."""
        self._say_whether_ready(vitals.trouble)
        if vitals.limit:
            self._say_how_full(vitals)
        if certificate_ends:
            self._say_how_long(certificate_ends)

    def _say_whether_ready(self, trouble: str) -> None:
        """Trouble counts from the third look on: an election takes less time."""
        self._looks = self._looks + 1 if trouble == self._before else 1
        self._before = trouble
        if trouble == self._trouble or (trouble and self._looks < LASTS):
            return
        self._trouble = trouble
        if trouble:
            self._log("not ready", level="warning", why=trouble)
        else:
            self._log("ready")

    def _say_how_full(self, vitals: Vitals) -> None:
        percent = 100 * vitals.size // vitals.limit
        reached = max((share for share in SHARES if share <= percent), default=0)
        if reached > self._share:
            self._log("fills up", level="warning", percent=percent, bytes=vitals.size, limit=vitals.limit)
        if reached > self._share or percent < self._share - FALLS:
            self._share = reached

    def _say_how_long(self, ends: datetime) -> None:
        left = (ends - datetime.now(UTC)).total_seconds() / 86400
        reached = min((days for days in DAYS if left <= days), default=None)
        if (ends, reached) == self._days:
            return
        self._days = ends, reached
        if reached is not None:
            what = "certificate has expired" if reached == 0 else "certificate expires soon"
            self._log(what, level="warning", at=f"{ends:%Y-%m-%d %H:%M} UTC", renew="quorate cluster certify")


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
