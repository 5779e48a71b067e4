"""Introductions between the nodes of a running cluster: `impl.cluster.identity` with a disk and a log."""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Callable, Collection, Coroutine
from typing import Any

from impl.cluster.identity import PREFIX, Forgotten, Identities, Introduction
from impl.codec import Malformed
from impl.host import Host
from impl.labels import are_namesakes
from impl.monitoring.logs import Log
from impl.network.peers import Namesake
from impl.node import Changes
from impl.storage.disk import SQLiteDisk
from impl.storage.integrity import Owner

BITS = 64
"""The length of a `born`, which is drawn at random."""
Write = Callable[[Changes], Coroutine[Any, Any, None]]
"""Puts records on the disk of a running node."""


class Introductions:
    """The `Guard` of a node: it lets no node take part that has lost its memory, this one included."""

    def __init__(self, identities: Identities, write: Write, halt: Callable[[], None], log: Log) -> None:
        """`halt` ends all steps of this node."""
        self._identities = identities
        self._write = write
        self._halt = halt
        self._log = log
        self._one_by_one = asyncio.Lock()  # otherwise a node could be heard while its record is being written
        if identities.has_lost_memory():
            self._stop(str(identities.refusal(identities.me)))

    def introduction(self, nodes: Collection[str]) -> bytes:
        """What this node knows."""
        return self._identities.introduction(nodes).packed()

    async def meet(self, name: str, introduction: bytes) -> bool:
        """Write down who the other node is.  Returns whether that was news.

        Raises:
            Malformed: if it must not be heard.
        """
        told = Introduction.read(introduction)
        if told.name != name:
            if are_namesakes(name, told.name):
                raise Namesake(name, told.name)
            raise Malformed(f"{name} introduces itself as {told.name!r:.40}")
        async with self._one_by_one:
            try:
                news = self._identities.news(told)
            except Forgotten as error:
                if error.name == self._identities.me and not self._identities.has_lost_memory():
                    self._stop(str(error))
                    await self._write(self._identities.lose(told))
                raise
            if news:
                await self._write(self._identities.records(news))
                self._identities.learn(news)
        return bool(news)

    def status(self, nodes: Collection[str]) -> dict[str, Any]:
        """What operators have to know of the memories of some nodes."""
        return self._identities.status(nodes)

    def check(self, name: str) -> None:
        """Refuse a node that was accepted, if another one has met an earlier memory of it.

        Raises:
            Forgotten: if so.
        """
        if refusal := self._identities.refusal(name):
            raise refusal

    def _stop(self, why: str) -> None:
        self._halt()
        self._log("this node takes no part", level="error", why=why)


def guard_of(host: Host, disk: SQLiteDisk, owner: Owner, log: Log) -> Introductions:
    """The guard of a node that starts.  At its first start the node gets its `born`, and waits for `Host.go_on`.

    The others then have time to say that they know it, and that it has lost its memory.

    Raises:
        DiskError: if its `born` cannot be written.
    """
    identities = Identities(owner.node, owner.cluster, disk.find(PREFIX))
    if identities.is_new():
        disk.write(identities.begin(f"{secrets.randbits(BITS):016x}"))
        host.hold()
    return Introductions(identities, host.keep, host.halt, log)
