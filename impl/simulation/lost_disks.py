"""Lost disks in simulated time: nodes introduce themselves, as in `impl.cluster.introductions`.

Between real nodes an introduction comes before the first message of a connection, and again whenever a node has news.  So what
the receiver knows is the same as if each message came with an introduction, which is how it is here.
"""

from __future__ import annotations

from collections.abc import Collection

from impl.cluster.identity import Forgotten, Identities, Introduction
from impl.node import Changes


class Memory:
    """What the machine of one node knows of the memories of all nodes."""

    def __init__(self, me: str, nodes: Collection[str], disk: dict[str, bytes], life: int) -> None:
        """`life` says how many disks the node has had."""
        self._disk = disk
        self._nodes = nodes
        self._identities = Identities(me, "", disk)
        if self._identities.is_new():
            self._write(self._identities.begin(f"{me}/{life}"))
        self._met: dict[str, Introduction] = {}
        self._mine = self._identities.introduction(self._nodes)

    @property
    def halted(self) -> bool:
        """Whether the node knows that it has lost its memory."""
        return self._identities.has_lost_memory()

    def introduction(self) -> Introduction:
        """What the node says of itself and the others with each message."""
        return self._mine

    def is_guarded(self) -> bool:
        """Whether this node says that a lost memory of any node would be noticed."""
        return not self.halted and not self._identities.unguarded(self._nodes)

    def admits(self, introduction: Introduction) -> bool:
        """Whether a message that comes with this introduction may be heard."""
        if self.halted:
            return False
        name = introduction.name
        if self._met.get(name) is not introduction:
            try:
                news = self._identities.news(introduction)
            except Forgotten as error:
                if error.name == self._identities.me:
                    self._write(self._identities.lose(introduction))
                return False
            if news:
                self._write(self._identities.learn(news))
                self._mine = self._identities.introduction(self._nodes)
            self._met[name] = introduction
        return self._identities.refusal(name) is None

    def _write(self, changes: Changes) -> None:
        self._disk.update({key: value for key, value in changes.items() if value is not None})
