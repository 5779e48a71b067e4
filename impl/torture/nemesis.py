"""Injects faults into a running cluster, one at a time: each ends before the next begins."""

from __future__ import annotations

import os
import resource
import signal
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from random import Random

from impl.cluster import local, membership, settings
from impl.cluster.client import Unanswered
from impl.cluster.settings import Settings
from impl.torture.lost_disks import LostDisks
from impl.torture.proxies import Proxies
from impl.torture.recovery import NoRecovery

TRIES = 20
"""How often a change is asked for."""
CHANGES_S = 300.0
"""Seconds for which a new node may catch up."""


class Nemesis:
    """Injects faults into one cluster, and records them."""

    def __init__(
        self, folder: Path, proxies: Proxies, chance: Random, *, members: bool = False, wipe: bool = False
    ) -> None:
        """With `members`, nodes also come and go.  With `wipe`, every other fault is a lost disk."""
        self.done: list[str] = []
        self.disks = LostDisks(folder)
        self._wipe = wipe
        self._folder = folder
        self._members = members
        self._proxies = proxies
        self._chance = chance
        self._left: list[Callable[[str], None]] = []

    def strike(self) -> None:
        """Inject a fault, wait, and undo it.  Each kind of fault comes once before any comes again."""
        if not self._left:
            self._left = [self.kills, self.pauses, self.cuts_off, self.slows, self.fills_the_disk_of]
            if self._members:
                self._left += [self.replaces, self.adds_one_and_removes]
            self._left += [self.wipes] * len(self._left) if self._wipe else []
            self._chance.shuffle(self._left)
        harm, victim = self._left.pop(), self._chance.choice([*self._cluster.nodes])
        self.done.append(f"{harm.__name__.replace('_', ' ')} {victim}")
        harm(victim)

    def _wait(self, least: float = 0.5, most: float = 3) -> None:
        time.sleep(self._chance.uniform(least, most))

    @property
    def _cluster(self) -> Settings:
        return settings.read(self._folder)

    def replaces(self, name: str) -> None:
        """Kill a node, destroy its data, and replace it."""
        local.kill(self._folder, name)
        for file in (self._folder / name).glob("node.db*"):
            file.unlink()
        self._change(partial(membership.replace, self._folder, name, tied=True))

    def adds_one_and_removes(self, name: str) -> None:
        """Add a node, and then remove another one.

        The new node gets the name that has proxies and is free.  Otherwise no link would be left to cut in the end.
        """
        new = min({sender for sender, _ in self._proxies.ways} - self._cluster.nodes.keys())
        self._change(partial(membership.add, self._folder, new, None, tied=True))
        self._change(partial(membership.remove, self._folder, name))

    def _change(self, command: Callable[..., None]) -> None:
        """Repeat a change until it is done, as an operator would."""
        deadline = time.monotonic() + CHANGES_S

        def listen(progress: str) -> None:
            if time.monotonic() > deadline:
                raise NoRecovery(f"a change of the members has not ended within {CHANGES_S:.0f} s")

        for _ in range(TRIES):
            try:
                command(say=listen)
                return
            except (membership.Unchanged, Unanswered) as error:
                why = error
                self._wait(0.1, 0.5)
        raise why

    def kills(self, name: str) -> None:
        """Kill a node, and start it again."""
        local.kill(self._folder, name)
        self._wait(0, 2)
        local.start(self._folder, self._cluster, [name], tied=True)

    def wipes(self, name: str) -> None:
        """Let a node lose its disk, and put that back once the others have noticed."""
        self.disks.lose(name)

    def pauses(self, name: str) -> None:
        """Suspend a node, which does not notice."""
        pid = local.running(self._folder, name)
        if pid is None:
            return
        os.kill(pid, signal.SIGSTOP)
        self._wait()
        os.kill(pid, signal.SIGCONT)

    def cuts_off(self, name: str) -> None:
        """Cut the traffic to a node, from a node, or both."""
        directions = self._chance.choice([(0,), (1,), (0, 1)])
        for way in self._proxies.ways:
            if any(way[direction] == name for direction in directions):
                self._proxies.cut(way)
        self._wait()
        self._proxies.heal()

    def slows(self, name: str) -> None:
        """Delay the traffic of a node for longer than the others wait."""
        for way, state in self._proxies.ways.items():
            if name in way:
                state.delay_s = self._chance.uniform(0.01, 0.5)
        self._wait()
        self._proxies.heal()

    def fills_the_disk_of(self, name: str) -> None:
        """Let no file of a node grow, as on a full disk.  The node has to stop.  Then start it again."""
        pid = local.running(self._folder, name)
        if pid is None:
            return
        largest = max(file.stat().st_size for file in (self._folder / name).glob("node.db*"))
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (largest, largest))
        deadline = time.monotonic() + 3
        while local.running(self._folder, name) is not None and time.monotonic() < deadline:
            time.sleep(0.05)
        local.kill(self._folder, name)
        local.start(self._folder, self._cluster, [name], tied=True)
