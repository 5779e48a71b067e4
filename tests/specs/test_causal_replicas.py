"""Replicas of a causally consistent store: their handlers as plain functions, and a long run of three."""

from random import Random
from typing import Any

from checker.lang import Map, Reply, Send, evolve
from specs.consistency.causal_replica import (
    Answer,
    CausalReplica,
    Local,
    Message,
    Progress,
    Read,
    Timer,
    Update,
    Value,
    Write,
)
from specs.consistency.requests import Key, Replica

MODEL = CausalReplica(replicas=3, keys=2, writes=9, batch=2)
A, B, C = Replica(1), Replica(2), Replica(3)
X, Y = Key(1), Key(2)
V = Value(1)
RANKS = {A: 0, B: 1, C: 2}


def boot_replica(me: Replica) -> Local:
    return evolve(MODEL.boot(me), rank=RANKS[me])


def write(me: Replica, local: Local, key: Key, value: Value | None) -> tuple[Local, Update]:
    """Return a replica's state after a client's write, and the update that it sends to the others."""
    step = MODEL.request(me, local, Write(key, value))
    assert step is not None
    after, (reply, *sends) = step
    assert reply == Reply(Answer(value))
    (update,) = {send.message for send in sends if isinstance(send, Send)}
    assert {send.to for send in sends if isinstance(send, Send)} == {A, B, C} - {me}
    assert isinstance(update, Update)
    return after, update


def deliver(me: Replica, local: Local, *messages: tuple[Replica, Message]) -> Local:
    """A replica after some messages have arrived."""
    for sender, message in messages:
        local, _ = MODEL.receive(me, local, sender, message)
    return local


def read(me: Replica, local: Local, key: Key) -> Value | None:
    step = MODEL.request(me, local, Read(key))
    assert step is not None
    (reply,) = step[1]
    assert isinstance(reply, Reply)
    return reply.value.value


def test_an_update_is_buffered_until_its_dependencies_arrive() -> None:
    """The whole chain of buffered updates is then applied in one step."""
    _, question = write(A, boot_replica(A), X, V)
    b, answer = write(B, deliver(B, boot_replica(B), (A, question)), Y, V)
    b, second = write(B, b, Y, None)
    waiting = deliver(C, boot_replica(C), (B, second), (B, answer))
    assert (read(C, waiting, X), read(C, waiting, Y)) == (None, None)
    assert waiting.known[C] == Map({A: 0, B: 0, C: 0})
    receiver = deliver(C, waiting, (A, question))
    assert (read(C, receiver, X), read(C, receiver, Y)) == (V, None)
    assert receiver.known[C] == b.known[B] == Map({A: 1, B: 2, C: 0})


def test_all_replicas_keep_the_same_one_of_two_concurrent_writes() -> None:
    """Both have the same number of predecessors, so the higher rank wins."""
    a, first = write(A, boot_replica(A), X, V)
    b, other = write(B, boot_replica(B), X, None)
    replicas = [
        deliver(A, a, (B, other)),
        deliver(B, b, (A, first)),
        deliver(C, boot_replica(C), (B, other), (A, first)),
    ]
    assert [local.copies[X] for local in replicas] == [other] * 3


def test_missed_updates_come_in_batches_from_any_replica_that_has_them() -> None:
    """Each progress message gets a limited number of writes per origin."""
    a = boot_replica(A)
    updates = []
    for _ in range(5):
        a, update = write(A, a, X, V)
        updates.append((A, update))
    b, c, rounds = deliver(B, boot_replica(B), *updates), boot_replica(C), 0
    while c.known[C] != b.known[B]:
        _, sends = MODEL.receive(B, b, C, Progress(c.known[C]))
        c = deliver(C, c, *[(B, send.message) for send in sends if isinstance(send, Send)])
        rounds += 1
    assert rounds == 3


def test_updates_and_tombstones_are_dropped_once_all_replicas_have_them() -> None:
    """They stay until every replica has acknowledged them."""
    a, update = write(A, boot_replica(A), X, None)
    b = deliver(B, boot_replica(B), (A, update))
    progress = (B, Progress(b.known[B]))
    assert deliver(A, a, progress).log[A, 1] == deliver(A, a, progress).copies[X] == update
    everybody = deliver(A, a, progress, (C, Progress(b.known[B])))
    assert everybody.log[A, 1] is None
    assert everybody.copies[X] is None


def test_a_tombstone_is_kept_while_an_older_write_may_be_in_flight() -> None:
    """The other replica wrote before it saw the deletion, and that write has not arrived yet."""
    model = CausalReplica(replicas=2, writes=9)
    step = model.request(A, evolve(model.boot(A), rank=1), Write(X, None))
    assert step is not None
    after, _ = model.receive(A, step[0], B, Progress(Map({A: 1, B: 1})))
    assert after.copies[X] is not None


class Table:
    """The runtime's replacement for a total map. It grows, and supports only lookups of single keys."""

    def __init__(self, content: dict[Any, Any] | None = None) -> None:
        self.content = content or {}

    def __getitem__(self, key: Any) -> Any:
        return self.content.get(key)

    def set(self, key: Any, value: Any) -> Table:
        rest = {k: v for k, v in self.content.items() if k != key}
        return Table(rest if value is None else {**rest, key: value})


class Running(CausalReplica):
    """A replica without the bounds of a model."""

    def boot(self, me: Replica) -> Local:
        growing: Any = Table()
        known = Map.fill(self.every(Replica), Map.fill(self.every(Replica), 0))
        return Local(rank=RANKS[me], copies=growing, log=growing, known=known)


def test_a_long_run_converges_and_keeps_only_live_data() -> None:
    """Half of the messages are lost at first. In the end the replicas agree, with no log entries or tombstones."""
    random, model = Random(1), Running(replicas=3, writes=10**18, batch=5)
    nodes = {me: model.boot(me) for me in RANKS}
    under_way: list[tuple[Replica, Send[Replica, Message]]] = []
    for moment in range(3000):
        me = random.choice([A, B, C])
        step = model.timeout(me, nodes[me], Timer.GOSSIP)
        if moment < 1000 and random.random() < 0.5:
            transition = model.request(
                me, nodes[me], Write(Key(random.randint(1, 50)), random.choice([V, None]))
            )
            assert transition is not None
            step = transition
        nodes[me], effects = step
        under_way += [
            (me, e) for e in effects if isinstance(e, Send) and (moment > 1000 or random.random() < 0.5)
        ]
        random.shuffle(under_way)
        while len(under_way) > 3:
            sender, send = under_way.pop()
            nodes[send.to], effects = model.receive(send.to, nodes[send.to], sender, send.message)
            under_way += [(send.to, e) for e in effects if isinstance(e, Send)]
    copies: list[Any] = [local.copies for local in nodes.values()]
    logs: list[Any] = [local.log for local in nodes.values()]
    assert copies[0].content == copies[1].content == copies[2].content
    assert {update.value for update in copies[0].content.values()} == {V}
    assert [log.content for log in logs] == [{}, {}, {}]
    assert sum(nodes[A].known[A].values()) > 400
