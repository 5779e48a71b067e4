"""MessagePack in parts is the same as in one go."""

from __future__ import annotations

from contextlib import suppress

import msgpack
import pytest

from impl.codec import NotYet
from impl.packing import MANY, PART, Parts, in_parts
from impl.services.store import operations as op
from impl.services.store.machine import State
from impl.services.store.packed_states import Packing
from impl.services.store.protocol import REQUESTS, apply, command_of
from impl.services.store.snapshot import Applied
from specs.consensus.raft_server import Entry


@pytest.mark.parametrize("length", [0, 1, 255, 256, 65_535, 65_536, 3 * PART])
def test_a_binary_value_stays_in_parts(length: int) -> None:
    """With the header that its length has."""
    value = bytes(length)
    plain = {"few": [1, value, None], "many": [["k", value[:9]]] * MANY, "nothing": {}}
    parts = {**plain, "few": [1, Parts((value[:7], value[7:])), None]}
    assert b"".join(in_parts(parts)) == msgpack.packb(plain)


def test_a_snapshot_is_the_same_in_parts() -> None:
    """Released versions get the same bytes, and no part is much longer than the longest value."""
    state = State()
    for number in range(300):
        command = command_of(op.Put(f"k{number}", bytes(1000)), read_ms=0, clock=0)
        state, _ = apply(state, command)
    snapshot = Applied(apply, state, 300, Entry(1, command))  # type: ignore[arg-type]  # commands are bytes here
    packing, packed = Packing(), None
    while packed is None:
        with suppress(NotYet):
            packed = packing(snapshot)
    assert b"".join(packed.parts) == REQUESTS.pack(state, State)
    assert max(map(len, packed.parts)) < PART + 2000
