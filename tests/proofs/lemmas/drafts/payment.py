"""Correct for any size: the gateway charges once per key, and an order is marked paid only after a charge returned."""

from quorate import Model, Service, Shared, Size, Sort, always, each, frozen, process, sometimes


class Order(Sort): ...


class Gateway(Service):
    seen: set[Order] = set()
    charged: dict[Order, int] = each(0)

    async def charge(self, key: Order, cents: int) -> None:
        if key not in self.seen:
            self.seen.add(key)
            self.charged[key] += cents


class Orders(Service):
    status: dict[Order, str] = each("new")

    async def get(self, order: Order) -> str:
        return self.status[order]

    async def put(self, order: Order, status: str) -> None:
        self.status[order] = status


class State(Shared):
    gateway: Gateway
    db: Orders


@frozen
class Payment(Model[State]):
    orders: Size[Order] = 2
    price: int = 5
    crashes: int = 1
    timeouts: int = 1

    @process(restart=True)
    async def checkout(self, s: State, me: Order) -> None:
        for _ in range(3):
            try:
                if await s.db.get(me) == "paid":
                    return
                await s.gateway.charge(me, self.price)
                await s.db.put(me, "paid")
                return
            except TimeoutError:
                continue

    @always
    def never_overcharged(self, s: State) -> bool:
        return all(c <= self.price for c in s.gateway.charged.values())

    @always
    def paid_means_charged(self, s: State) -> bool:
        return all(s.gateway.charged[o] == self.price for o in self.every(Order) if s.db.status[o] == "paid")

    @sometimes
    def paid(self, s: State) -> bool:
        return "paid" in s.db.status.values()
