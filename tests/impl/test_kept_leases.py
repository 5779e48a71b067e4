"""A node of 0.4.0 never gets a write that keeps the expiry of a key."""

import pytest
from starlette.exceptions import HTTPException

from checker.lang import evolve
from impl.services.store.kept_leases import downgrade_operation, withhold_kept_leases
from impl.services.store.protocol import encode_command
from specs.consensus.raft.server import AppendEntries, Entry
from specs.store import operations as op

KEEPING = op.Transact((), (op.Write("k", b"v", op.KEEP_LEASE),))
PLAIN = op.Transact((), (op.Write("k", b"v", 0),))


def test_the_leader_refuses_it_only_if_the_key_expires_and_a_peer_is_outdated() -> None:
    assert downgrade_operation(KEEPING, {"k"}, ()) == KEEPING
    assert downgrade_operation(KEEPING, (), {"n2"}) == PLAIN
    with pytest.raises(HTTPException, match="upgrade n2 first"):
        downgrade_operation(KEEPING, {"k"}, {"n2"})


def test_a_peer_that_connects_later_gets_the_entries_before_it() -> None:
    plain, keeping = (Entry(1, encode_command(each, 0, 0)) for each in (PLAIN, KEEPING))
    message = AppendEntries(1, 0, 0, (plain, keeping, plain), 0)
    assert withhold_kept_leases(message) == evolve(message, entries=(plain,))
