"""The journal of a running node: `journal.jsonl` in its folder, for `quorate validate`.

The first line names the node and its cluster.  Then there is a line for each start, with the states that were on the
disk, and a line for each step, with the event, the effects and a digest of the next state.  `turn` is the number of
the first line of a batch of steps.  Bytes are {"#bytes": "base64"}.

The journal is not synchronised, so its last lines may be lost when the machine crashes.  But lines are numbered, and
the number of the last line is stored together with the states.  So the next start knows how many lines are missing,
and leaves out their numbers.  `impl.storage.journal_reader` reads the journal.
"""

from __future__ import annotations

import json
import os
import re
import shutil
from base64 import b64encode
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from hashlib import blake2b
from mmap import mmap
from pathlib import Path
from typing import Any, Never, Union

from attrs import frozen

from checker.lang import (
    CancelTimer,
    NodeProtocol,
    Receive,
    Reply,
    Request,
    Send,
    SetTimer,
    Start,
    Timeout,
)
from checker.lang.hints import type_arguments
from checker.lang.protocol import C, Content, M, N, Node, R, T
from impl.codec import Codec
from impl.monitoring.logs import Log, put_away, unread
from impl.node import Batch, Changes, Records
from impl.storage.file_errors import reason

FILE = "journal.jsonl"
FORMAT = "quorate-journal"
VERSION = 5
"""All versions have the same format.  Their steps are those of different protocols of the store."""
EARLIER = 2
"""The released version, whose store knows no pre-votes and no changes of members."""
PROBING = 4
"""The first version whose leaders probe followers that lag behind."""
SPARING_LEARNERS = 5
"""The first version whose leaders send a long log to a learner in portions, and do not ask learners to confirm reads."""
VERSIONS = range(EARLIER, VERSION + 1)
LAST = "journal/last"
"""The record with the number of the last line whose steps are on the disk."""
RESERVE = 1 << 30
"""Bytes that a journal leaves free on the disk, or a tenth of a small disk."""
LOOKS = 1 << 20
"""Bytes between two looks at the room on the disk."""


@frozen
class Kinds:
    """The types of a protocol's states, events and effects."""

    state: Any
    event: Any
    effects: Any

    @classmethod
    def of(cls, protocol: NodeProtocol[Any, Any, Any, Any, Any, Any], state: Any) -> Kinds:
        """The types of a protocol, from its type parameters."""
        given = type_arguments(type(protocol), NodeProtocol)
        events, effects = (
            _there_are((Start, Receive, Timeout, Request), given),
            _there_are((Send, SetTimer, CancelTimer, Reply), given),
        )
        return cls(state, Union[events], tuple[(Union[effects], ...)])  # type: ignore[valid-type]  # noqa: UP007 - computed types


def _there_are(generics: Iterable[Any], given: Mapping[Any, Any]) -> tuple[Any, ...]:
    """The events or effects that a protocol can have, with its own types."""
    found = []
    for generic in generics:
        arguments = tuple(
            given[{Node: N, Content: CONTENTS[generic]}[parameter]]
            for parameter in getattr(generic, "__parameters__", ())
        )
        if Never not in arguments:
            found.append(generic[arguments] if arguments else generic)
    return tuple(found)


CONTENTS: dict[Any, Any] = {
    Receive: M,
    Timeout: T,
    Request: C,
    Send: M,
    SetTimer: T,
    CancelTimer: T,
    Reply: R,
}
"""The contents of events and effects, as type parameters of protocols."""


@frozen
class Script:
    """How the journals of a protocol are written and read.  `brief` is the codec for digests."""

    codec: Codec
    brief: Codec
    kinds: Kinds

    def digest(self, state: Any) -> str:
        """Sixteen letters, which are different for different states, but for a negligible chance."""
        return blake2b(self.brief.pack(state, self.kinds.state), digest_size=8).hexdigest()


class Journal:
    """The journal of a node that runs.  It ends at `most` bytes, or when the disk has no room for it: the node goes on without."""

    def __init__(
        self,
        folder: Path,
        script: Script,
        service: str,
        node: str,
        nodes: Sequence[str],
        most: int = 0,
        keeps: int = 0,
        log: Log = unread,
    ) -> None:
        """A `most` of 0 stands for no limit.  `keeps` is how many earlier journals are kept."""
        self._script = script
        self._heading = {
            "format": FORMAT,
            "version": VERSION,
            "service": service,
            "node": node,
            "nodes": [*nodes],
        }
        self._last = mend(folder / FILE)
        put_aside(folder / FILE)
        if (folder / FILE).exists() and 0 < most <= 2 * (folder / FILE).stat().st_size:
            put_away(folder / FILE, keeps)
        self._file = (folder / FILE).open("ab", buffering=0)
        self._most = most
        self._log = log
        self._looks_at = self._file.tell()  # the size at which the room on the disk is looked at
        self._ended = False

    def starts(self, states: Mapping[str, Any], records: Records) -> None:
        """The node starts, with these states and records."""
        self._last = max(self._last, int(records.get(LAST, 0)))
        plain = {
            name: self._script.codec.plain(state, self._script.kinds.state) for name, state in states.items()
        }
        self._write([*([] if self._file.tell() else [self._heading]), {"starts": plain}])

    def add(self, batch: Batch) -> Changes:
        """Add the steps of a batch, before it is written.  Returns the records that belong to the same write.

        Messages leave early only if the journal has their steps: if that write fails as well, nothing else would tell of them.
        """
        if not batch.steps:
            return {}
        if self._ended:
            batch.early = ()
            self._last += len(batch.steps)  # the next start knows how many lines are missing
            return {LAST: b"%d" % self._last}
        codec, kinds = self._script.codec, self._script.kinds
        first = self._last + 1
        forgets = {"forgets": sorted(batch.forgotten)} if batch.forgotten else {}
        is_there = self._write(
            {
                **(forgets if step is batch.steps[-1] else {}),
                "turn": first,
                "instance": step.instance,
                "event": codec.plain(step.event, kinds.event),
                "effects": codec.plain(step.effects, kinds.effects),
                "after": self._script.digest(step.after),
                **({"early": True} if any(step is early for early in batch.early) else {}),
            }
            for step in batch.steps
        )
        if not is_there:
            batch.early = ()
        return {LAST: b"%d" % self._last}

    def _write(self, lines: Iterable[Mapping[str, Any]]) -> bool:
        """Write all of these lines, or none and end the journal.  Returns whether they are there."""
        texts = []
        for line in lines:
            self._last += 1
            numbered = {**line, "line": self._last}
            texts.append(json.dumps(numbered, default=_text_of, separators=(",", ":")) + "\n")
        content, begins = "".join(texts).encode(), self._file.tell()
        why = self._objection(begins + len(content))
        try:
            while content and not why:
                content = content[self._file.write(content) :]
        except OSError as error:
            why = reason(error, Path(self._file.name))
        if why:
            self._end(begins, why)
        return not why

    def _end(self, size: int, why: str) -> None:
        """Cut the journal off at a size.

        The last line is that of a start before which lines are missing.  So `quorate validate` does not expect what this node
        has sent later.
        """
        self._file.truncate(size)
        self._ended = True
        self._log("the journal ends", level="warning", why=why)
        self._last += 1
        if size:
            with suppress(OSError):  # the next start has such a line as well
                self._file.write(b'{"starts":{},"line":%d}\n' % self._last)

    def _objection(self, size: int) -> str:
        """Why the journal may not get this size; an empty text if it may."""
        if 0 < self._most < size:
            return f"it would have more than {self._most} bytes.  See `logs` in cluster.toml"
        if size >= self._looks_at:
            self._looks_at = size + LOOKS
            disk = shutil.disk_usage(Path(self._file.name).parent)
            if disk.free < min(RESERVE, disk.total // 10):
                return "the disk is almost full, and the data of the node need the rest"
        return ""


class Silence:
    """Stands for the journal of a node that keeps none.  Each run counts as one line, which a later journal will lack."""

    def __init__(self, folder: Path) -> None:
        self._last = mend(folder / FILE)
        self._unsaid: Changes = {}

    def starts(self, states: Mapping[str, Any], records: Records) -> None:
        """The node starts, with these states and records."""
        self._unsaid = {LAST: b"%d" % (max(self._last, int(records.get(LAST, 0))) + 1)}

    def add(self, batch: Batch) -> Changes:
        """Add the steps of a batch, before it is written.  Returns the records that belong to the same write."""
        unsaid, self._unsaid = self._unsaid, {}
        return unsaid


def mend(file: Path) -> int:
    """Cut off incomplete lines that a crash has left.  Returns the number of the last line, or 0."""
    if not file.exists() or not file.stat().st_size:
        return 0
    with file.open("rb+") as opened, mmap(opened.fileno(), 0) as content:
        end = whole(content)
        last = content[content.rfind(b"\n", 0, max(end - 1, 0)) + 1 : end]
    os.truncate(file, end)
    number = re.search(rb'"line":(\d+)}\n$', last)
    return int(number[1]) if number else 0


def put_aside(file: Path) -> None:
    """Rename a journal of an earlier version: the steps that follow are those of another protocol."""
    if file.exists():
        with file.open("rb") as opened:
            heading = opened.readline()
        for version in VERSIONS[:-1]:
            if f'"version":{version},'.encode() in heading:
                file.rename(file.with_suffix(f".{version}{file.suffix}"))


def whole(content: bytes | mmap) -> int:
    """The end of the last complete line.  After a crash an incomplete line may follow, or zeros."""
    zeros = content.find(b"\0")
    return content.rfind(b"\n", 0, len(content) if zeros < 0 else zeros) + 1


def _text_of(value: Any) -> dict[str, str]:
    return {"#bytes": b64encode(value).decode()}
