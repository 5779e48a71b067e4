"""Digests of the store's state, for journals.

A leader sends the same snapshot again and again to a server that lacks it.  With the whole state in each line, a
journal would soon fill the disk.  Raft does not read the contents of a snapshot, so its steps can be checked without
the state.  Where both sides have a digest, the digests must be equal.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Any

import msgpack
from attrs import frozen

from impl.codec import Values, exactly
from impl.services.store import machine
from impl.services.store.pieces import CODEC, REST, TABLES
from impl.services.store.snapshot import Applied

AT_ONCE = 1 << 18
"""Bytes of keys and values that can be packed without a noticeable delay.  Larger states have no digest."""


@frozen(eq=False)
class Unseen:
    """A state of which at most the digest is known.  It equals each state that it may stand for."""

    digest: str | None = None

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Unseen | machine.State):
            return NotImplemented
        theirs = other.digest if isinstance(other, Unseen) else digest(other)
        return self.digest is None or theirs is None or self.digest == theirs

    __hash__ = None  # type: ignore[assignment]  # equal to too many


def unseen(state: Any, command: Any) -> tuple[Unseen, None]:
    """Apply a command to such a state: the result is unknown."""
    return Unseen(), None


def digest(state: machine.State) -> str | None:
    """Sixteen letters, which are different for different states, but for a negligible chance; None for a large state."""
    if state.size > AT_ONCE:
        return None
    found = blake2b(msgpack.packb([getattr(state, name) for name in REST]), digest_size=8)
    for name, (key_kind, value_kind) in TABLES.items():
        items = getattr(state, name).items()  # their order differs between processes
        if not items and name in machine.ADDED:
            continue  # the released version has the same digest
        packed = [(CODEC.pack(key, key_kind), CODEC.pack(value, value_kind)) for key, value in items]
        found.update(msgpack.packb(sorted(packed)))
    return found.hexdigest()


def _read(data: Any) -> Applied:
    return Applied(unseen, Unseen(None if data is None else exactly(str, data)))


DIGEST: Values[Applied] = Values(lambda snapshot: digest(snapshot.state), _read)
"""The state of a snapshot in a journal: its digest."""
NOTHING: Values[Applied] = Values(lambda snapshot: None, _read)
"""The state of a snapshot in a digest of a server: nothing, so that the digest does not depend on it."""
