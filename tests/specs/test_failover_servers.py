"""Failover among equals: what a node does, as plain functions, and more messages under way at a time."""

from __future__ import annotations

from checker.api import check_model as check
from checker.lang import Reply, Send
from checker.result.result import Evidence
from specs.availability.failover_server import (
    Call,
    Copy,
    FailoverServer,
    Join,
    Keep,
    Local,
    Message,
    Node,
    Read,
    Store,
    Stored,
    Timer,
    Value,
)
from specs.availability.failover_servers import FailoverServers

MODEL = FailoverServer(max_epoch=9, max_number=9)
A, B, C = Node(1), Node(2), Node(3)
V = Value(1)


def given(me: Node, local: Local, *messages: tuple[Node, Message]) -> Local:
    """A node after some messages have arrived."""
    for sender, message in messages:
        local, _ = MODEL.receive(me, local, sender, message)
    return local


def primary(copy: Copy) -> Local:
    """A node that has called the others into epoch 1, of whom one has come with this copy."""
    caller, effects = MODEL.timeout(A, MODEL.boot(A), Timer.SUSPICION)
    assert {e.to for e in effects if isinstance(e, Send) and e.message == Call(1)} == {B, C}
    return given(A, caller, (B, Join(1, copy)))


def asked(local: Local, command: Keep | Read) -> Local:
    step = MODEL.request(A, local, command)
    assert step is not None
    return step[0]


def test_the_caller_goes_on_with_the_latest_copy() -> None:
    """Under its own epoch, and once a majority has joined."""
    begun = primary(Copy(0, 3, V))
    assert begun.members == {A, B}
    assert begun.copy == Copy(1, 3, V)


def test_a_node_joins_one_caller_of_an_epoch_and_obeys_no_older_one() -> None:
    """Neither another call nor a copy changes anything."""
    joined, effects = MODEL.receive(C, MODEL.boot(C), A, Call(2))
    assert Send(A, Join(2, Copy(0, 0, None))) in effects
    assert MODEL.receive(C, joined, B, Call(2)) == (joined, ())
    assert MODEL.receive(C, joined, B, Store(Copy(1, 7, V))) == (joined, ())


def test_a_client_waits_for_every_member_also_for_those_who_came_late() -> None:
    """A majority is enough to begin, and not to answer."""
    waits = given(A, asked(primary(Copy(0, 0, None)), Keep(V)), (C, Stored(1, 0)))
    assert waits.members == {A, B, C}
    assert MODEL.request(A, waits, Read()) is None
    half, nothing = MODEL.receive(A, waits, B, Stored(1, 1))
    assert (half.asked, nothing) == (True, ())
    done, effects = MODEL.receive(A, half, C, Stored(1, 1))
    assert not done.asked
    assert Reply(Copy(1, 1, V)) in effects


def test_a_primary_that_misses_a_member_calls_for_the_next_epoch() -> None:
    """It is the primary no more, until a majority has joined."""
    calls, _ = MODEL.timeout(A, asked(primary(Copy(0, 0, None)), Read()), Timer.SUSPICION)
    assert (calls.epoch, calls.members, calls.asked) == (2, frozenset({A}), False)


def test_it_holds_with_two_messages_under_way() -> None:
    """An old primary may then hear a late answer when clients have heard from the new one."""
    found = check(FailoverServers(max_in_flight=2, crashes=0), engine="native", deadlock=False)
    assert found["no_stale_replies"].verdict.evidence is Evidence.WITHIN_BOUNDS
    assert not found.violated
