"""The consistency models of the abstract store."""

from checker.lang import evolve
from checker.lang.operations import record_reply, record_request
from specs.consistency.linearizable_store import Key, LinearizableStore, Replica, Request


def test_a_read_that_waits_depends_on_the_later_write_that_it_returns() -> None:
    model, one, two, key = LinearizableStore(), Replica(1), Replica(2), Key(1)
    s = model.client_writes(model.client_reads(model.begins(), one, key), two, key)
    s = model.replica_applies(model.replica_applies(s, one, 1), one, 0)
    assert model.timestamp_ordered(s)
    stale = record_reply(record_request(s.history, one, Request(key, None)), 2, None)
    assert not model.timestamp_ordered(evolve(s, history=stale))
