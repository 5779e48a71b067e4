"""Process specs as users wrote them for this release. The files beside this one were saved from them; do not edit."""

from quorate import (
    Clock,
    Conflict,
    KeyValueStore,
    MessageQueue,
    Model,
    Shared,
    Size,
    Sort,
    Table,
    action,
    always,
    frozen,
    process,
)


class Client(Sort): ...


class LockState(Shared):
    store: KeyValueStore
    holders: set[Client]


@frozen
class ExpiringLock(Model[LockState]):
    """The key expires while its holder still works."""

    clients: Size[Client] = 2

    @process
    async def client(self, s: LockState, me: Client) -> None:
        if await s.store.set("lock", me, ex=2, nx=True):
            s.holders.add(me)

    @action
    def tick(self, s: LockState) -> None:
        s.store.tick()

    @always
    def safe(self, s: LockState) -> bool:
        return len(s.holders) <= 1


class ShopState(Shared):
    db: Table = Table(rows={"stock": 1})


@frozen
class Oversell(Model[ShopState]):
    """The stock is tested outside the transaction."""

    clients: Size[Client] = 2

    @process
    async def client(self, s: ShopState, me: Client) -> None:
        if await s.db.get("stock") > 0:
            try:
                async with s.db.transaction() as tx:
                    await tx.put("stock", await tx.get("stock") - 1)
            except Conflict:
                pass

    @always
    def safe(self, s: ShopState) -> bool:
        return s.db.rows["stock"] >= 0


class AlarmState(Shared):
    clock: Clock
    early: bool = False


@frozen
class EarlyAlarm(Model[AlarmState]):
    """A fast clock ends the sleep too soon."""

    clients: Size[Client] = 1

    @process(daemon=True)
    async def client(self, s: AlarmState, me: Client) -> None:
        await s.clock.sleep(2, me)
        s.early = s.clock.now < 2

    @action
    def tick(self, s: AlarmState) -> None:
        s.clock.tick()

    @action
    def drift(self, s: AlarmState, node: Client, forward: bool) -> None:
        s.clock.drift(node, forward)

    @always
    def safe(self, s: AlarmState) -> bool:
        return not s.early


class BillingState(Shared):
    queue: MessageQueue
    charged: int = 0


@frozen
class DoubleCharge(Model[BillingState]):
    """A message is delivered twice."""

    @process
    async def producer(self, s: BillingState) -> None:
        await s.queue.send(20)

    @process(daemon=True)
    async def consumer(self, s: BillingState) -> None:
        while True:
            delivery = await s.queue.receive()
            s.charged += delivery.body
            await s.queue.ack(delivery.id)

    @always
    def safe(self, s: BillingState) -> bool:
        return s.charged <= 20


class GridState(Shared):
    x: int = 0
    marks: list[bool]


@frozen
class Grid(Model[GridState]):
    """Neither field has explicit bounds. There are 41 × 63 states."""

    @action
    def move(self, s: GridState) -> None:
        s.x = (s.x + 1) % 41

    @action
    def mark(self, s: GridState, value: bool) -> None:
        if len(s.marks) < 5:
            s.marks.append(value)

    @always
    def safe(self, s: GridState) -> bool:
        return s.x + len(s.marks) <= 45
