"""The messages of a node, from the node to the frames of its connections."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from impl.codec import Codec, NotYet
from impl.frames import MAX_FRAME, FrameWriter
from impl.logs import Log


class Outbox:
    """Packs and writes messages, which are of type `kind`."""

    def __init__(self, codec: Codec, kind: Any, log: Log) -> None:
        self._codec = codec
        self._kind = kind
        self._log = log
        self._latest: Any = None  # the last message that was packed
        self._parts: Sequence[bytes] = ()  # of that message

    def send(self, line: FrameWriter, to: str, message: Any) -> bool:
        """Send a message to a node.  Returns False if it is lost: too many bytes wait, or it is too long, or not packed yet."""
        parts = None if line.is_full() else self._packed(line, message)
        if parts is None:
            return False
        if (length := sum(map(len, parts))) > MAX_FRAME:
            self._log("message too long", level="error", to=to, bytes=length, limit=MAX_FRAME)
            return False
        return line.write(message, *parts)

    def _packed(self, line: FrameWriter, message: Any) -> Sequence[bytes] | None:
        """A message in parts.  If packing takes long, or the peer has just got the message, announce it and return None."""
        try:
            if not line.repeats(message):
                if message != self._latest:  # often all other nodes get the same one
                    self._latest, self._parts = message, self._codec.parts(message, self._kind)
                return self._parts
        except NotYet:
            pass
        line.announce()
        return None
