"""Periodic checks of a running node's files, certificates and health. They run every second, and immediately
on SIGHUP.
"""

import asyncio
import os
import signal
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime

from attrs import define

from impl.cluster.log_file import OUT, LogFile
from impl.cluster.renewal import Renewal
from impl.cluster.supervisor import notify
from impl.monitoring.logs import ERR, Log
from impl.monitoring.metrics import STARTS, NodeMetrics, Vitals
from impl.storage.disk import SQLiteDisk

INTERVAL_S = 1.0
"""Seconds between checks."""
MIN_STREAK = 3
"""Number of consecutive checks that a problem must persist before it is logged."""
SIZE_THRESHOLDS = (50, 75, 90, 95)
"""Percentages of the size limit at which a warning is logged."""
HYSTERESIS = 5
"""Percentage points by which the size must drop below a warning threshold before that warning can repeat."""
EXPIRY_WARNING_DAYS = (30, 14, 7, 3, 1, 0)
"""Days before certificate expiry at which a warning is logged."""


class HealthLogger:
    """Logs changes in a node's health, once each."""

    def __init__(self, log: Log) -> None:
        self._log = log
        self._logged_trouble = STARTS
        self._last_trouble, self._streak = STARTS, 0  # the streak counts consecutive checks
        self._logged_threshold = 0
        self._logged_expiry: tuple[datetime | None, int | None] = None, None  # the date, and the days left

    def update(self, vitals: Vitals, certificate_ends: datetime | None) -> None:
        """Log whatever has changed since the last check."""
        self._log_readiness(vitals.trouble)
        if vitals.limit:
            self._log_size(vitals)
        if certificate_ends:
            self._log_expiry(certificate_ends)

    def _log_readiness(self, trouble: str) -> None:
        """Log a change in readiness. A problem must last three checks, which is longer than an election takes."""
        self._streak = self._streak + 1 if trouble == self._last_trouble else 1
        self._last_trouble = trouble
        if trouble == self._logged_trouble or (trouble and self._streak < MIN_STREAK):
            return
        self._logged_trouble = trouble
        if trouble:
            self._log("not ready", level="warning", why=trouble)
        else:
            self._log("ready")

    def _log_size(self, vitals: Vitals) -> None:
        percent = 100 * vitals.size // vitals.limit
        reached = max((threshold for threshold in SIZE_THRESHOLDS if threshold <= percent), default=0)
        if reached > self._logged_threshold:
            self._log("fills up", level="warning", percent=percent, bytes=vitals.size, limit=vitals.limit)
        if reached > self._logged_threshold or percent < self._logged_threshold - HYSTERESIS:
            self._logged_threshold = reached

    def _log_expiry(self, ends: datetime) -> None:
        days_left = (ends - datetime.now(UTC)).total_seconds() / 86400
        reached = min((days for days in EXPIRY_WARNING_DAYS if days_left <= days), default=None)
        if (ends, reached) == self._logged_expiry:
            return
        self._logged_expiry = ends, reached
        if reached is not None:
            what = "certificate has expired" if reached == 0 else "certificate expires soon"
            self._log(what, level="warning", at=f"{ends:%Y-%m-%d %H:%M} UTC", renew="quorate cluster certify")


@define(eq=False)
class Maintenance:
    """Runs the periodic checks of one node. A cluster without TLS has no `renewal`."""

    _disk: SQLiteDisk
    _log_file: LogFile
    _health_logger: HealthLogger
    _renewal: Renewal | None
    _vitals: Callable[[], Vitals]
    _metrics: NodeMetrics

    async def run(self) -> None:
        """Run the checks until cancelled.

        Raises:
            DiskError: if the node's files were deleted, so that deleting a cluster also stops its nodes.
        """
        hangup = asyncio.Event()
        if not any(map(os.isatty, (0, OUT, ERR))):  # a node in a terminal ends with the terminal
            asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, hangup.set)
        while True:
            await self.run_once()
            with suppress(TimeoutError):
                async with asyncio.timeout(INTERVAL_S):
                    await hangup.wait()
            hangup.clear()

    async def run_once(self) -> None:
        """Run all checks once."""
        self._disk.check()
        self._log_file.rotate_if_needed()
        if self._renewal:
            await self._renewal.poll()
            self._metrics.certificate_ends = self._renewal.expiry
        self._health_logger.update(self._vitals(), self._metrics.certificate_ends)
        notify("WATCHDOG=1")
