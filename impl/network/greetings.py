"""The greeting: the first frame on a peer connection, with the wire version and the sender's identity."""

import re
from enum import IntEnum

import msgpack
from attrs import frozen

from impl.codec import Codec, Malformed, unpack_plain
from impl.labels import JOINED_LABEL, name_in
from impl.network.frames import FrameType, header

VERSION = 1
"""The version of the wire format. Nodes with different versions refuse each other."""
GREETS_AS = 1.0
"""`VERSION` as a float, which marks this node as a newer release.

Older releases send an integer, and still accept the greeting because 1.0 == 1. A peer that sends a float
supports introductions, chunked messages and the newer message types.
"""


class Level(IntEnum):
    """What a node can decode. Each level adds to the one before.

    It is a field of the introduction, which earlier releases ignore and do not send.
    """

    FIRST_RELEASE = -1  # sends no introduction at all
    INTRODUCTIONS = 0  # also transactions, key leases and membership changes
    FENCES = 1  # fenced transactions
    CAUSAL_SNAPSHOTS = 2
    KEPT_LEASES = 3  # writes that keep a key's expiry


LEVEL = max(Level)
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
    released: bool  # True if the node runs an older release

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
        port = ADDRESS.fullmatch(str(rest[0])) if rest else None
        has_address = (
            JOINED_LABEL.fullmatch(label) is not None and port is not None and int(port[1]) < 1 << 16
        )
        return cls(label, str(rest[0]) if has_address else None, not isinstance(version, float))


def greeting(label: str, address: object) -> bytes:
    """Encode the greeting of the node that listens at `address`."""
    if label == name_in(label):
        return CODEC.pack((GREETS_AS, label), tuple[float, str])
    return CODEC.pack((GREETS_AS, label, str(address)), tuple[float, str, str])


def with_level(introduction: bytes) -> bytes:
    """Add this node's `LEVEL` to an introduction, which is a MessagePack map."""
    packed: bytes = msgpack.packb({**unpack_plain(introduction), "level": int(LEVEL)})
    return packed


def level_of(introduction: bytes | None) -> int:
    """Return the `Level` of the node that sent an introduction, or that sent none."""
    if introduction is None:
        return Level.FIRST_RELEASE
    fields = unpack_plain(introduction)
    level = fields.get("level") if isinstance(fields, dict) else None
    return level if isinstance(level, int) else Level.INTRODUCTIONS
