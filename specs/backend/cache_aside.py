"""Cache-aside with leases: readers fill a cache from the database, and writers invalidate it.

Source: Rajesh Nishtala and others, "Scaling Memcache at Facebook", NSDI 2013.

After a miss, a reader puts a lease into the empty slot, reads the database, and replaces the lease with the value.
A writer's delete also removes the lease, so a value that was read before the write cannot be cached after it.

Modelling decisions. There is one key. Each client makes one request, so a reader's id serves as its lease token,
and a writer's id as the value that it writes. Leases expire at any time, and values never do.
"""

from typing import Annotated, NamedTuple

from quorate import Model, Relaxed, Shared, Size, Sort, action, at_end, frozen, process, sometimes

from specs.services.key_value_store import KeyValueStore
from specs.services.table import Table

KEY = "price"


class Reader(Sort):
    """A request that reads the key."""


class Writer(Sort):
    """A request that writes the key."""


class Lease(NamedTuple):
    """A placeholder in the cache, which only its holder may replace with a value."""

    holder: Reader | None


class State(Shared):
    """A database with one row, and an empty cache."""

    db: Table = Table(rows={KEY: "original"})
    cache: KeyValueStore


@frozen
class CacheAside(Model[State]):
    """Cache-aside with leases leaves no stale value in the cache."""

    readers: Size[Reader] = 2
    writers: Size[Writer] = 2
    crashes: Annotated[int, Relaxed(1, "a client crashes in the middle of a request")] = 0

    @process
    async def reader(self, s: State, me: Reader) -> None:
        if await s.cache.get(KEY) is None:
            await self.fill(s, Lease(me))

    async def fill(self, s: State, lease: Lease) -> None:
        if await s.cache.set(KEY, lease, ex=1, nx=True):
            value = await s.db.get(KEY)
            await s.cache.compare_and_set(KEY, lease, value)

    @process
    async def writer(self, s: State, me: Writer) -> None:
        await s.db.put(KEY, me)
        await s.cache.delete(KEY)

    @action
    def tick(self, s: State) -> None:
        s.cache.tick()

    @at_end
    def cache_converges_to_database(self, s: State) -> bool:
        """After all requests, a cached value equals the one in the database."""
        cached = s.cache.data.get(KEY)
        return cached is None or isinstance(cached, Lease) or cached == s.db.rows[KEY]

    @sometimes
    def a_write_is_cached(self, s: State) -> bool:
        """A written value can reach the cache."""
        return isinstance(s.cache.data.get(KEY), Writer)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class CacheAsideWithoutLeases(CacheAside):
    """Broken: a reader caches whatever it has read, even if a write has invalidated the key since."""

    async def fill(self, s: State, lease: Lease) -> None:
        value = await s.db.get(KEY)
        await s.cache.set(KEY, value)


@frozen
class CacheAsideDeletesFirst(CacheAside):
    """Broken: a writer invalidates the cache before it writes to the database."""

    async def writer(self, s: State, me: Writer) -> None:
        await s.cache.delete(KEY)
        await s.db.put(KEY, me)


@frozen
class CacheAsideUpdatesCache(CacheAside):
    """Broken: a writer stores its value in the cache instead of deleting the key."""

    async def writer(self, s: State, me: Writer) -> None:
        await s.db.put(KEY, me)
        await s.cache.set(KEY, me)


@frozen
class CacheAsideSharedLease(CacheAside):
    """Broken: all readers use the same placeholder, so one reader can redeem the lease of another."""

    async def fill(self, s: State, lease: Lease) -> None:
        await super().fill(s, Lease(None))
