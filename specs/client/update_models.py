"""Models of the coroutines in `updates.py`: optimistic locking, two counters, and retries.

Modelling decisions. The store is linearizable, so each call is atomic. A call can time out before or after its
effect, and can take effect long after its caller has given up. Keys are not deleted and do not expire.
"""

from abc import abstractmethod
from contextlib import suppress
from typing import Any, Literal

from quorate import (
    Formula,
    Model,
    Service,
    Shared,
    Size,
    Sort,
    always,
    at_end,
    each,
    eventually,
    eventually_always,
    frozen,
    process,
    sometimes,
    temporal,
)

from specs.client.progress import any_step, unless_halted
from specs.client.updates import Vector, increment, increment_vector, merge_vector, update, update_once

KEY = "key"


class Client(Sort):
    """A client that makes one call."""


class Store(Service):
    """Implements `Keys`. The real store shares one sequence of revisions among all keys, which never repeats either."""

    values: dict[str, Any] = {}
    revisions: dict[str, int] = {}

    async def read(self, key: str) -> tuple[Any, int]:
        return self.values.get(key), self.revisions.get(key, 0)

    async def put(self, key: str, value: Any) -> None:
        self.values[key] = value
        self.revisions[key] = self.revisions.get(key, 0) + 1

    async def swap(self, key: str, old: Any, new: Any) -> bool:
        if self.values.get(key) != old:
            return False
        await self.put(key, new)
        return True

    async def write(self, key: str, value: Any, revision: int) -> bool:
        if self.revisions.get(key, 0) != revision:
            return False
        await self.put(key, value)
        return True

    async def write_with_receipt(self, key: str, value: Any, revision: int, receipt: str) -> bool:
        if receipt in self.values or not await self.write(key, value, revision):
            return False
        await self.put(receipt, value)
        return True


def add_one(value: int | None) -> int:
    """Add one to the value of a key, which may be absent."""
    return 1 if value is None else value + 1


# -- optimistic locking and compare-and-swap ------------------------------------------------------


class State(Shared):
    """A store, and the results of the calls that have returned."""

    store: Store
    results: dict[Client, int] = {}


@frozen
class _Increments(Model[State]):
    """Clients that each add one to a key."""

    clients: Size[Client] = 2
    timeouts: int = 1
    late: bool = True

    @abstractmethod
    async def add(self, s: State) -> int:
        """Add one, and return the sum."""

    @process
    async def client(self, s: State, me: Client) -> None:
        with suppress(TimeoutError):
            result = await self.add(s)
            s.results[me] = result

    @always
    def no_update_is_lost(self, s: State) -> bool:
        """Each call that has returned is counted, and has a result of its own."""
        return len(set(s.results.values())) == len(s.results) and all(
            1 <= result <= s.store.values.get(KEY, 0) for result in s.results.values()
        )

    @always
    def no_update_is_repeated(self, s: State) -> bool:
        """A call takes effect at most once, even if it times out."""
        return bool(s.store.values.get(KEY, 0) <= self.clients)

    @sometimes
    def every_call_returns(self, s: State) -> bool:
        """All clients can succeed."""
        return len(s.results) == self.clients

    @temporal
    def calls_return_or_time_out(self) -> Formula[State]:
        """No client retries forever, since each conflict is another's success. A timeout ends at most one call."""
        return unless_halted(
            eventually(lambda s: len(s.results) + (s.timeouts_so_far if self.timeouts else 0) >= self.clients)
        )


@frozen
class OptimisticClient(_Increments):
    """`update` loses no update, and applies none twice."""

    async def add(self, s: State) -> int:
        return await update(s.store, KEY, add_one)


@frozen
class OptimisticClientChecksThenWrites(OptimisticClient):
    """Broken: the client compares the revision itself, and then writes unconditionally."""

    async def add(self, s: State) -> int:
        while True:
            old, revision = await s.store.read(KEY)
            _, current = await s.store.read(KEY)
            if current == revision:
                await s.store.put(KEY, add_one(old))
                return add_one(old)


@frozen
class OptimisticClientRetriesTimeouts(OptimisticClient):
    """Broken: a timeout is treated like a conflict, although the write may have taken effect."""

    async def add(self, s: State) -> int:
        while True:
            with suppress(TimeoutError):
                return await update(s.store, KEY, add_one)


@frozen
class CasClient(_Increments):
    """`increment` loses no increment, and applies none twice."""

    async def add(self, s: State) -> int:
        return await increment(s.store, KEY, 1)


@frozen
class CasClientIgnoresFailure(CasClient):
    """Broken: the client does not check whether its swap has succeeded."""

    async def add(self, s: State) -> int:
        old, _ = await s.store.read(KEY)
        await s.store.swap(KEY, old, add_one(old))
        return add_one(old)


@frozen
class CasClientReadsBack(CasClient):
    """Broken: after a timeout, the client takes the expected value as proof that its own swap wrote it."""

    async def add(self, s: State) -> int:
        while True:
            old, _ = await s.store.read(KEY)
            try:
                swapped = await s.store.swap(KEY, old, add_one(old))
            except TimeoutError:
                current, _ = await s.store.read(KEY)
                swapped = current == add_one(old)
            if swapped:
                return add_one(old)


# -- retries --------------------------------------------------------------------------------------

Request = Literal["a", "b"]


class RetryState(Shared):
    """A store, and the results of the requests that have been answered."""

    store: Store
    results: dict[Request, int] = {}


@frozen
class RetryClient(Model[RetryState]):
    """`update_once` takes effect exactly once, although calls time out and callers crash and start over."""

    timeouts: int = 1
    crashes: int = 0
    late: bool = False

    async def submit(self, s: RetryState, request: Request) -> int:
        return await update_once(s.store, KEY, add_one, request, self.timeouts + 1)

    @process(restart=True)
    async def client(self, s: RetryState, me: Request) -> None:
        result = await self.submit(s, me)
        s.results[me] = result

    @at_end
    def exactly_once(self, s: RetryState) -> bool:
        """Both requests have taken effect once, and each was answered with its own result."""
        return s.store.values.get(KEY) == 2 and set(s.results.values()) == {1, 2}

    @temporal
    def requests_are_answered(self) -> Formula[RetryState]:
        """Once the timeouts and crashes are over, no client retries forever."""
        return unless_halted(eventually(lambda s: len(s.results) == 2))


@frozen
class RetryClientWithoutReceipt(RetryClient):
    """Broken: a retry cannot tell that an earlier attempt has taken effect."""

    async def submit(self, s: RetryState, request: Request) -> int:
        while True:
            with suppress(TimeoutError):
                return await update(s.store, KEY, add_one)


@frozen
class RetryClientSeparateReceipt(RetryClient):
    """Broken: the receipt is written after the update, instead of atomically with it."""

    async def submit(self, s: RetryState, request: Request) -> int:
        while True:
            with suppress(TimeoutError):
                result, _ = await s.store.read(request)
                if result is None:
                    result = await update(s.store, KEY, add_one)
                    await s.store.put(request, result)
                return int(result)


# -- versioned counters ---------------------------------------------------------------------------

Site = Literal["east", "west"]


class VectorStore(Service):
    """Implements `Revisions` for a single key."""

    vector: dict[str, int] = {}
    revision: int = 0

    async def read(self, key: str) -> tuple[Vector | None, int]:
        return (self.vector if self.revision > 0 else None), self.revision

    async def put(self, key: str, value: Vector) -> None:
        self.vector = value
        self.revision += 1

    async def write(self, key: str, value: Vector, revision: int) -> bool:
        if self.revision != revision:
            return False
        await self.put(key, value)
        return True


class Sites(Shared):
    """A store at each site. `heard` is a history variable: the sites whose increment each one must reflect."""

    stores: dict[Site, VectorStore] = each(VectorStore())
    heard: set[tuple[Site, str]] = set()


@frozen
class VectorClient(Model[Sites]):
    """`increment_vector` and `merge_vector` count each increment once, in whatever order they run."""

    timeouts: int = 1

    @process
    async def counter(self, s: Sites, me: Site) -> None:
        with suppress(TimeoutError):
            await increment_vector(s.stores[me], KEY, me)
            s.heard.add((me, me))

    @process
    async def replicator(self, s: Sites, me: Site) -> None:
        with suppress(TimeoutError):
            vector, _ = await s.stores["west" if me == "east" else "east"].read(KEY)
            if vector is not None:
                await self.merge(s, me, vector)
                s.heard |= {(me, site) for site in vector}

    async def merge(self, s: Sites, target: Site, vector: Vector) -> None:
        await merge_vector(s.stores[target], KEY, vector)

    @always
    def no_increment_is_lost(self, s: Sites) -> bool:
        """A copy keeps every increment that it has made or merged."""
        return all(s.stores[copy].vector.get(site, 0) >= 1 for copy, site in s.heard)

    @always
    def no_increment_is_counted_twice(self, s: Sites) -> bool:
        """Each site increments once, so no entry exceeds one."""
        return all(count <= 1 for store in s.stores.values() for count in store.vector.values())

    @sometimes
    def the_copies_converge(self, s: Sites) -> bool:
        """Both copies can reflect both increments."""
        return len(s.heard) == 4

    @temporal
    def increments_return_or_time_out(self) -> Formula[Sites]:
        """A timeout ends at most one of the two increments, and the others return."""
        return unless_halted(eventually(lambda s: self.count_ended_increments(s) >= 2))

    def count_ended_increments(self, s: Sites) -> int:
        returned = sum(1 for copy, site in s.heard if copy == site)
        return returned + (s.timeouts_so_far if self.timeouts else 0)

    @temporal
    def retries_end(self) -> Formula[Sites]:
        """No increment or merge starts over forever."""
        return eventually_always(~any_step())


@frozen
class VectorClientOverwrites(VectorClient):
    """Broken: the last writer wins, so a merge discards the increments that only the target has seen."""

    async def merge(self, s: Sites, target: Site, vector: Vector) -> None:
        await s.stores[target].put(KEY, vector)


@frozen
class VectorClientAdds(VectorClient):
    """Broken: a merge adds the other copy's increments, including those that the target has already seen."""

    async def merge(self, s: Sites, target: Site, vector: Vector) -> None:
        for site in sorted(vector):
            await increment_vector(s.stores[target], KEY, site)
