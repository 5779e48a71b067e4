"""Each ready-made service passes a correct model, exposes a typical mistake, and works under plain asyncio."""

import asyncio

import pytest
from quorate import (
    Clock,
    Conflict,
    Delivery,
    KeyValueStore,
    MessageQueue,
    Model,
    Shared,
    Size,
    Sort,
    Table,
    action,
    always,
    at_end,
    frozen,
    process,
)

from tests.one_search import check


class Node(Sort):
    pass


class StoreState(Shared):
    store: KeyValueStore


@frozen
class Increments(Model[StoreState]):
    nodes: Size[Node] = 2
    conditional: bool = True
    ttl: int = 0

    @process
    async def client(self, s: StoreState, me: Node) -> None:
        while True:
            old = await s.store.get("n")
            if not self.conditional:
                await s.store.set("n", (old or 0) + 1)
                return
            if await s.store.compare_and_set("n", old, (old or 0) + 1, ex=self.ttl or None):
                return

    @action
    def tick(self, s: StoreState) -> None:
        s.store.tick()

    @at_end
    def is_correct(self, s: StoreState) -> bool:
        return s.store.data.get("n") == self.nodes


class QueueState(Shared):
    queue: MessageQueue
    handled: list[str]


@frozen
class Consumer(Model[QueueState]):
    deduplicates: bool = True
    acks_first: bool = False
    crashes: int = 0

    @process(restart=True, daemon=True)
    async def consumer(self, s: QueueState) -> None:
        if s.queue.sent == 0:
            await s.queue.send("a")
        while True:
            message = await s.queue.receive()
            if self.acks_first:
                await s.queue.ack(message.id)
            if not self.deduplicates or message.body not in s.handled:
                s.handled.append(message.body)
            await s.queue.ack(message.id)

    @at_end
    def is_correct(self, s: QueueState) -> bool:
        return s.handled == ["a"]


class TableState(Shared):
    table: Table = Table(rows={"on call": {"count": 2}})


@frozen
class OnCall(Model[TableState]):
    nodes: Size[Node] = 2
    reads_inside: bool = True

    @process
    async def doctor(self, s: TableState, me: Node) -> None:
        try:
            async with s.table.transaction() as tx:
                if self.reads_inside:
                    row = await tx.get("on call")
                else:
                    row = await s.table.get("on call")
                if row["count"] > 1:
                    row["count"] -= 1
                    await tx.put("on call", row)
                    await tx.put(me, {"count": 0})
        except Conflict:
            pass

    @at_end
    def is_correct(self, s: TableState) -> bool:
        return sum(1 for node in self.every(Node) if node in s.table.rows) == 1


class ClockState(Shared):
    clock: Clock = Clock(horizon=4)
    acted_at: int | None


@frozen
class Lease(Model[ClockState]):
    """A lease ends at the true time 2. Its successor waits for that on a clock that drifts."""

    nodes: Size[Node] = 1
    margin: int = 2  # the clock can be behind at the start and ahead at the end

    @process
    async def successor(self, s: ClockState, me: Node) -> None:
        await s.clock.sleep(2 + self.margin, me)
        s.acted_at = s.clock.now

    @action
    def tick(self, s: ClockState) -> None:
        s.clock.tick()

    @action
    def drift(self, s: ClockState, node: Node, forward: bool) -> None:
        s.clock.drift(node, forward)

    @always
    def is_correct(self, s: ClockState) -> bool:
        return s.acted_at is None or s.acted_at >= 2


@frozen
class PausedHolder(Lease):
    async def successor(self, s: ClockState, me: Node) -> None:
        if s.clock.time() < 2:
            await s.clock.pause()
            s.acted_at = s.clock.now

    def is_correct(self, s: ClockState) -> bool:
        return s.acted_at is None or s.acted_at < 2


@pytest.mark.parametrize("model", [Increments(), Consumer(crashes=1), OnCall(), Lease()], ids=repr)
def test_a_correct_model_passes(model):
    result = check(model, engine="python")
    verdict = "exhaustive within bounds" if isinstance(model, Lease) else "exhaustive for this size"
    assert (str(result.verdict), result.exit_code) == (verdict, 0)


@pytest.mark.parametrize(
    "model",
    [
        Increments(conditional=False),
        Increments(ttl=1),
        Consumer(deduplicates=False),
        Consumer(acks_first=True, crashes=1),
        OnCall(reads_inside=False),
        Lease(margin=1),
        PausedHolder(),
    ],
    ids=repr,
)
def test_a_mistake_is_found(model):
    assert [violation.name for violation in check(model, engine="python").violated] == ["is_correct"]


def test_the_store_writes_conditionally():
    async def run(store):
        assert await store.set("k", 1, xx=True) is None
        assert await store.set("k", [1], nx=True)
        assert await store.set("k", 2, nx=True) is None
        assert not await store.compare_and_set("k", 2, 3)
        assert await store.compare_and_set("k", [1], 3)
        assert await store.incr("k", 2) == 5
        assert not await store.compare_and_delete("k", 3)
        assert await store.compare_and_delete("k", 5)
        assert not await store.compare_and_delete("k", None)
        assert await store.incr("k") == 1
        assert [await store.exists("k"), await store.delete("k"), await store.delete("k")] == [1, 1, 0]

    asyncio.run(run(KeyValueStore()))


def test_keys_expire_as_time_passes():
    async def run(store):
        await store.set("seconds", 1, ex=1)
        await store.incr("seconds")
        await store.set("milliseconds", 1, px=1001)
        await store.set("overwritten", 1, ex=1)
        await store.set("overwritten", 2)
        await store.set("expired", 1)
        assert await store.expire("expired", 0)
        assert not await store.expire("expired", 1)
        store.tick()
        assert store.data == {"milliseconds": 1, "overwritten": 2}
        store.tick()
        assert store == KeyValueStore(data={"overwritten": 2})

    asyncio.run(run(KeyValueStore()))


def test_the_queue_refuses_to_acknowledge_a_whole_delivery():
    """Ignoring it, like an unknown id, would let a check pass in which no message is ever removed."""
    with pytest.raises(TypeError, match=r"ack\(delivery.id\)"):
        asyncio.run(MessageQueue().ack(Delivery(1, "a")))


def test_the_queue_redelivers_until_a_message_is_acknowledged():
    async def run(queue):
        first, message_id = await asyncio.gather(queue.receive(), queue.send("a"))
        assert first == await queue.receive() == Delivery(message_id, "a")
        await queue.ack(message_id)
        await queue.ack(message_id)
        assert queue.messages == {}
        assert await queue.send("a") != message_id

    asyncio.run(run(MessageQueue(lost_acks=0)))


def test_a_transaction_writes_everything_or_nothing():
    async def move(table, interference):
        async with table.transaction() as tx:
            row = await tx.get("a")
            row.append(2)
            await tx.put("b", row)
            await tx.delete("a")
            assert [await tx.get("a"), await tx.get("b")] == [None, row]
            await interference()

    async def fail():
        raise KeyError

    async def run(table):
        assert [await table.insert("a", [0]), await table.insert("a", [9])] == [True, False]
        with pytest.raises(KeyError):
            await move(table, fail)
        with pytest.raises(Conflict):
            await move(table, lambda: table.put("a", [1]))
        assert await table.scan() == {"a": [1]}
        await move(table, lambda: table.put("unrelated", 1))
        await table.delete("unrelated")
        assert await table.scan() == {"b": [1, 2]}

    asyncio.run(run(Table()))


def test_a_clock_stays_within_its_drift_and_its_horizon():
    async def run(clock):
        sleeper = asyncio.create_task(clock.sleep(2, "a"))
        await clock.pause()
        for _ in range(2):
            clock.drift("a", True)
        assert (clock.time("a"), clock.time("b"), sleeper.done()) == (1, 0, False)
        for _ in range(2):
            clock.tick()
        await sleeper
        clock.drift("a", False)
        assert clock == Clock(now=1, horizon=1)

    asyncio.run(run(Clock(horizon=1)))
