"""Whether a cluster has recovered from its faults: a dead cluster violates nothing, and proves nothing."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path

from impl.cluster import local, settings

RECOVERS_S = 60.0
"""Seconds within which a cluster answers again after the last fault."""


class NoRecovery(Exception):
    """The cluster has not recovered; the text says how that shows."""


def must_run(folder: Path) -> None:
    """NoRecovery if a node has ended that no fault has killed."""
    if ended := [name for name in settings.read(folder).nodes if local.running(folder, name) is None]:
        raise NoRecovery(f"no process runs {', '.join(ended)}; log.jsonl in the folder of a node may say why")


def must_answer(answers: Callable[[], int], clients: int) -> None:
    """Wait until a request is answered that began after this call; NoRecovery if that takes too long."""
    earlier, deadline = answers() + clients, time.monotonic() + RECOVERS_S
    while answers() <= earlier:
        if time.monotonic() > deadline:
            raise NoRecovery(f"clients got no answer for {RECOVERS_S:.0f} s")
        time.sleep(0.2)
