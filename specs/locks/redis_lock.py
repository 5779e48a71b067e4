"""A lock with a lease on one Redis server, written as production code: this module does not import Quorate.

The checker runs it against `KeyValueStore`, and asyncio against `redis.asyncio.Redis`; see docs/services.md.
"""

from typing import Any, Protocol


class Store(Protocol):
    """The commands that the lock needs. On Redis, `compare_and_delete` is a short Lua script."""

    async def set(self, name: str, value: Any, *, ex: int, nx: bool) -> bool | None: ...

    async def compare_and_delete(self, name: str, expected: Any) -> bool: ...


class RedisLock:
    """A lock that expires after `ttl` seconds. The token must be unique to this attempt to take it.

    A holder that pauses can outlive its lease, so a resource that must stay consistent also needs fencing tokens.
    """

    def __init__(self, store: Store, name: str, token: Any, ttl: int) -> None:
        self.store = store
        self.name = name
        self.token = token
        self.ttl = ttl

    async def acquire(self) -> bool:
        """Take the lock if it is free. Return True on success."""
        return bool(await self.store.set(self.name, self.token, ex=self.ttl, nx=True))

    async def release(self) -> bool:
        """Give up the lock. Return False if the lease had expired, in which case another client may hold it."""
        return await self.store.compare_and_delete(self.name, self.token)
