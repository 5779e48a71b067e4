"""Lets nodes of a running cluster lose their disks, and sees whether the others notice."""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from impl.cluster import local, settings
from impl.cluster.status import TROUBLES, survey
from impl.torture.recovery import NoRecovery

NOTICED_S = 30.0
"""Seconds within which a lost memory has to be noticed."""
MADE = ("node.pem", "node.key", "number")
"""The files that `quorate cluster init` or `quorate cluster add` has made for a node."""


class LostDisks:
    """Replaces the folder of a node by the one that was made for it, and puts the old one back in the end."""

    def __init__(self, folder: Path) -> None:
        self.noticed: list[str] = []
        self.unnoticed: list[str] = []
        self._folder = folder

    def lose(self, name: str) -> None:
        """A node is killed and loses its disk.  It starts again, and is refused.

        Raises:
            NoRecovery: if nobody has promised to notice that, or an earlier refusal would count again.
        """
        if not self._wait(lambda rows: not any(kind in row for row in rows for kind in TROUBLES)):
            raise NoRecovery(f"for {NOTICED_S:.0f} s a node has been unguarded or refused")
        cluster = settings.read(self._folder)
        mine, kept = self._folder / name, self._folder / f"{name}.kept"
        local.kill(self._folder, name)
        mine.rename(kept)
        try:
            mine.mkdir(mode=0o700)
            for file in MADE:
                if (kept / file).exists():
                    shutil.copy(kept / file, mine)
            local.start(self._folder, cluster, [name], tied=True)
            found = self._wait(lambda rows: any(name in row.get("refused", {}) for row in rows))
            (self.noticed if found else self.unnoticed).append(name)
        finally:  # the journal that is judged is the old one
            local.kill(self._folder, name)
            shutil.rmtree(mine, ignore_errors=True)
            kept.rename(mine)
        local.start(self._folder, cluster, [name], tied=True)

    def _wait(self, condition: Callable[[list[dict[str, Any]]], bool]) -> bool:
        """Wait until the nodes say something, but not for ever."""
        deadline = time.monotonic() + NOTICED_S
        while time.monotonic() < deadline:
            if condition(survey(self._folder)):
                return True
            time.sleep(0.05)
        return False
