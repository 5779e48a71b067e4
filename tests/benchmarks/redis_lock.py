"""redis-py's own `Lock` on a real Redis server."""

from quorate import Model, RedisServer, Shared, Size, Sort, always, frozen, process


class Client(Sort): ...


class State(Shared):
    redis: RedisServer
    inside: int = 0


@frozen
class Locking(Model[State]):  # quorate: accept[no-expiry]
    clients: Size[Client] = 4

    @process
    async def client(self, s: State, me: Client) -> None:
        redis = s.redis.client()
        async with redis.lock("lock", timeout=30):
            s.inside += 1
            await redis.ping()
            s.inside -= 1

    @always
    def mutual_exclusion(self, s: State) -> bool:
        return s.inside <= 1
