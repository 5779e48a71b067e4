"""The greeting: the first frame on a peer connection, with the wire version and the sender's identity."""

import re

import msgpack
from attrs import frozen

from impl.codec import Codec, Malformed, unpack_plain
from impl.labels import JOINED_LABEL, name_in
from impl.network.frames import FrameType, header

VERSION = 1.0
"""The version of the wire format. Nodes with different versions refuse each other. Only 0.1.0 sends an integer."""
LEVEL, MIN_LEVEL = 3, 2
"""The level counts the additions to the messages, and is a field of the introduction.

Versions 0.2.0 to 0.4.0 have level 2, and level 3 adds writes that keep the expiry of a key.
"""
MAX_GREETING = 1024
REMOVED = b"removed"
"""Sent instead of an introduction to tell a node that it was removed from the cluster."""
FAREWELL = header(len(REMOVED), FrameType.INTRODUCTION) + REMOVED
ADDRESS = re.compile(r"[A-Za-z0-9._:%\[\]-]{1,300}:([1-9][0-9]{0,4})")
CODEC = Codec({})


@frozen
class Greeting:
    """The first frame that a node sends on a connection."""

    label: str
    address: str | None  # sent by nodes that joined later, which the peer may not know yet

    @classmethod
    def read(cls, frame: bytes) -> Greeting:
        """Decode a greeting.

        Raises:
            Malformed: if the frame is not a greeting, or the peer uses a different wire version.
        """
        fields = unpack_plain(frame)
        if not isinstance(fields, list) or len(fields) not in {2, 3}:
            raise Malformed("a greeting expected")
        version, label, *rest = fields
        if version != VERSION:
            raise Malformed(f"the peer uses version {version!r:.20} of the schema, not {VERSION}")
        if not isinstance(label, str):
            raise Malformed(f"there is no peer named {label!r:.40} in this cluster")
        if not isinstance(version, float):
            raise _too_old(f"{label:.40}")
        port = ADDRESS.fullmatch(str(rest[0])) if rest else None
        has_address = (
            JOINED_LABEL.fullmatch(label) is not None and port is not None and int(port[1]) < 1 << 16
        )
        return cls(label, str(rest[0]) if has_address else None)


def greeting(label: str, address: object) -> bytes:
    """Encode the greeting of the node that listens at `address`."""
    if label == name_in(label):
        return CODEC.pack((VERSION, label), tuple[float, str])
    return CODEC.pack((VERSION, label, str(address)), tuple[float, str, str])


def with_level(introduction: bytes) -> bytes:
    """Add this node's `LEVEL` to an introduction, which is a MessagePack map."""
    packed: bytes = msgpack.packb({**unpack_plain(introduction), "level": LEVEL})
    return packed


def read_level(name: str, introduction: bytes) -> int:
    """Return the level of the node that sent an introduction. Raises Malformed if it is below `MIN_LEVEL`."""
    fields = unpack_plain(introduction)
    if not isinstance(fields, dict):
        raise Malformed("an introduction expected")
    if not isinstance(level := fields.get("level"), int) or level < MIN_LEVEL:
        raise _too_old(name)
    return level


def _too_old(name: str) -> Malformed:
    return Malformed(
        f"{name} runs a version of Quorate that is too old to connect to this one: upgrade it too"
    )
