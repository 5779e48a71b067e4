"""A lock that expires, and the fencing tokens that protect the storage from its former holders.

Source: Martin Kleppmann, "How to do distributed locking", 2016.

A lease may expire at any moment, which covers every pause of a client and every delay of a message.
Left out: clocks, their drift, and restarts of the lock service, which `pessimistic-lock` has.
"""

from quorate import Model, Service, Shared, Size, Sort, action, always, frozen, process, sometimes, until


class Client(Sort, label="c"): ...


class LockService(Service):
    held: bool = False
    token: int = 0

    async def acquire(self) -> int:
        await until(lambda: not self.held)
        self.held = True
        self.token += 1
        return self.token

    async def release(self, token: int) -> None:
        if token == self.token:
            self.held = False


class Storage(Service):
    fence: int = 0  # the highest token seen
    writers: list[Client] = []  # the client of each accepted write

    async def write(self, client: Client, token: int) -> None:
        if token >= self.fence:
            self.fence = token
            self.writers.append(client)


class State(Shared):
    lock: LockService
    storage: Storage


@frozen
class SimpleLeaseLock(Model[State]):
    """A lease with fencing tokens on one page: the writes of different holders never interleave."""

    clients: Size[Client] = 2

    @process
    async def client(self, s: State, me: Client) -> None:
        token = await s.lock.acquire()
        await s.storage.write(me, token)
        await s.storage.write(me, token)
        await s.lock.release(token)

    @action
    def lease_expires(self, s: State) -> None:
        s.lock.held = False

    @always
    def mutual_exclusion(self, s: State) -> bool:
        """No other client writes between two writes of a client."""
        log = s.storage.writers
        return all(log[i] == log[i - 1] or log[i] not in log[:i] for i in range(1, len(log)))

    @sometimes
    def holder_is_overtaken(self, s: State) -> bool:
        log = s.storage.writers
        return len(log) == 2 and log[0] != log[1]

    @sometimes
    def all_writes_accepted(self, s: State) -> bool:
        return len(s.storage.writers) == 2 * self.clients


@frozen
class SimpleLeaseLockWithoutFencing(SimpleLeaseLock):
    """Broken: clients trust the lock, and send no token to the storage."""

    async def client(self, s: State, me: Client) -> None:
        token = await s.lock.acquire()
        await s.storage.write(me, token=0)
        await s.storage.write(me, token=0)
        await s.lock.release(token)


@frozen
class SimpleLeaseLockReusesTokens(SimpleLeaseLock):
    """Broken: the lock service keeps its counter in memory, so tokens repeat after a restart."""

    @action
    def lock_service_restarts(self, s: State) -> None:
        s.lock.token = 0
