"""Cache-aside with leases in two forms that have the same state graph: as processes, and as actions."""

from enum import Enum, auto
from typing import Annotated

from checker.lang import (
    Between,
    Map,
    Model,
    Service,
    Shared,
    Size,
    Sort,
    action,
    always,
    evolve,
    frozen,
    initial,
    process,
)


class Reader(Sort):
    pass


class Writer(Sort):
    pass


# -- as processes --


class Database(Service):
    version: int = 0

    async def read(self) -> int:
        return self.version

    async def write(self) -> None:
        self.version += 1


class Cache(Service):
    value: int | None = None
    lease: Reader | None = None
    invalidations: int = 0

    async def is_miss(self, reader: Reader) -> bool:
        if self.value is None:
            self.lease = reader
        return self.value is None

    async def fill(self, reader: Reader, value: int) -> None:
        if self.lease == reader:
            self.value = value
            self.lease = None

    async def invalidate(self) -> None:
        self.value = None
        self.lease = None
        self.invalidations += 1


class Services(Shared):
    database: Database
    cache: Cache


@frozen
class AsProcesses(Model[Services]):
    readers: Size[Reader] = 2
    writers: Size[Writer] = 2

    @process
    async def reader(self, s: Services, me: Reader) -> None:
        while True:
            if await s.cache.is_miss(me):
                await s.cache.fill(me, await s.database.read())

    @process
    async def writer(self, s: Services, me: Writer) -> None:
        await s.database.write()
        await s.cache.invalidate()

    @action
    def evict(self, s: Services) -> None:
        s.cache.value = None

    @always
    def fresh_when_quiet(self, s: Services) -> bool:
        version = s.database.version
        return s.cache.invalidations < version or s.cache.value is None or s.cache.value == version


# -- as actions --

Version = Annotated[int, Between(0, "writers")]


class Next(Enum):
    LOOK_UP = auto()
    READ = auto()


class Writing(Enum):
    WRITE = auto()
    INVALIDATE = auto()
    DONE = auto()


@frozen
class Fill:
    value: Version


@frozen
class State:
    version: Version
    value: Version | None
    lease: Reader | None
    invalidations: Version
    readers: Map[Reader, Next | Fill]
    writers: Map[Writer, Writing]


@frozen
class AsActions(Model[State]):
    readers: Size[Reader] = 2
    writers: Size[Writer] = 2

    @initial
    def start(self) -> State:
        readers = Map.fill(self.every(Reader), Next.LOOK_UP)
        return State(0, None, None, 0, readers, Map.fill(self.every(Writer), Writing.WRITE))

    @action
    def look_up(self, s: State, r: Reader) -> State | None:
        if s.readers[r] is not Next.LOOK_UP:
            return None
        if s.value is not None:
            return s
        return evolve(s, lease=r, readers=s.readers.set(r, Next.READ))

    @action
    def read(self, s: State, r: Reader) -> State | None:
        if s.readers[r] is not Next.READ:
            return None
        return evolve(s, readers=s.readers.set(r, Fill(s.version)))

    @action
    def fill(self, s: State, r: Reader) -> State | None:
        reader = s.readers[r]
        if not isinstance(reader, Fill):
            return None
        if s.lease == r:
            s = evolve(s, value=reader.value, lease=None)
        return evolve(s, readers=s.readers.set(r, Next.LOOK_UP))

    @action
    def write(self, s: State, w: Writer) -> State | None:
        if s.writers[w] is not Writing.WRITE:
            return None
        return evolve(s, version=s.version + 1, writers=s.writers.set(w, Writing.INVALIDATE))

    @action
    def invalidate(self, s: State, w: Writer) -> State | None:
        if s.writers[w] is not Writing.INVALIDATE:
            return None
        writers = s.writers.set(w, Writing.DONE)
        return evolve(s, value=None, lease=None, invalidations=s.invalidations + 1, writers=writers)

    @action
    def evict(self, s: State) -> State | None:
        return None if s.value is None else evolve(s, value=None)

    @always
    def fresh_when_quiet(self, s: State) -> bool:
        return s.invalidations < s.version or s.value is None or s.value == s.version
