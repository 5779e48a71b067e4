"""The first frame on a connection between nodes: the version of the schema, and who sends it."""

from __future__ import annotations

import re

from attrs import frozen

from impl.codec import Codec, Malformed, unpacked
from impl.labels import LATER, name_in
from impl.network.frames import Holds, header

VERSION = 1
"""The version of the schema of frames.  Nodes with different ones do not talk."""
GREETS_AS = 1.0
"""The same number with another type in MessagePack.  Released versions greet with an integer, and take both for equal.

So nodes know which others understand introductions, pieces of messages, and the messages that released versions do not have.
Released versions let them in.
"""
MAX_GREETING = 1024
REMOVED = b"removed"
"""In place of an introduction, this tells a node that it was removed from the cluster."""
FAREWELL = header(len(REMOVED), Holds.INTRODUCTION) + REMOVED
ADDRESS = re.compile(r"[A-Za-z0-9._:%\[\]-]{1,300}:([1-9][0-9]{0,4})")
CODEC = Codec({})


@frozen
class Greeting:
    """What a node says first."""

    label: str
    address: str | None  # of a node that has joined later: the other one may not know it yet
    released: bool  # whether the node runs a released version

    @classmethod
    def read(cls, frame: bytes) -> Greeting:
        """The greeting in a frame.

        Raises:
            Malformed: if there is none, or the node speaks another version of the schema.
        """
        found = unpacked(frame)
        if not isinstance(found, list) or len(found) not in {2, 3}:
            raise Malformed("a greeting expected")
        version, label, *place = found
        if version != VERSION:
            raise Malformed(f"it speaks version {version!r:.20} of the schema, not {VERSION}")
        if not isinstance(label, str):
            raise Malformed(f"there is no other node {label!r:.40} in this cluster")
        port = ADDRESS.fullmatch(str(place[0])) if place else None
        is_place = LATER.fullmatch(label) is not None and port is not None and int(port[1]) < 1 << 16
        return cls(label, str(place[0]) if is_place else None, not isinstance(version, float))


def greeting(label: str, address: object) -> bytes:
    """The greeting of a node that listens at an address."""
    if label == name_in(label):
        return CODEC.pack((GREETS_AS, label), tuple[float, str])
    return CODEC.pack((GREETS_AS, label, str(address)), tuple[float, str, str])
