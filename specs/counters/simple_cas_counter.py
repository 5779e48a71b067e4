"""A lock-free counter: read it, and compare-and-swap until no other client has come between.

Source: IBM System/370 Principles of Operation, appendix A, "Updating Counters".

Each client increments once. Left out: endless clients, overflow and the check of lock-freedom, which `cas-counter` has.
"""

from quorate import Model, Service, Shared, Size, Sort, always, at_end, frozen, process, sometimes


class Client(Sort, label="c"): ...


class Register(Service):
    value: int = 0

    async def read(self) -> int:
        return self.value

    async def write(self, value: int) -> None:
        self.value = value

    async def compare_and_swap(self, old: int, new: int) -> bool:
        if self.value != old:
            return False
        self.value = new
        return True


class State(Shared):
    counter: Register
    results: dict[Client, int] = {}  # what each finished increment has returned


@frozen
class SimpleCasCounter(Model[State]):
    """A compare-and-swap counter on one page: no increment is lost."""

    clients: Size[Client] = 3

    @process
    async def client(self, s: State, me: Client) -> None:
        s.results[me] = await self.increment(s.counter)

    async def increment(self, counter: Register) -> int:
        while True:
            old = await counter.read()
            if await counter.compare_and_swap(old, old + 1):
                return old + 1

    @always
    def unique_results(self, s: State) -> bool:
        """No two increments return the same number."""
        return all(a == b or s.results[a] != s.results[b] for a in s.results for b in s.results)

    @at_end
    def no_lost_update(self, s: State) -> bool:
        """The counter has counted every client."""
        return s.counter.value == self.clients

    @sometimes
    def all_return(self, s: State) -> bool:
        return len(s.results) == self.clients


@frozen
class SimpleCasCounterPlainWrite(SimpleCasCounter):
    """Broken: read, add one and write, as `counter += 1` does."""

    async def increment(self, counter: Register) -> int:
        old = await counter.read()
        await counter.write(old + 1)
        return old + 1


@frozen
class SimpleCasCounterNoRetry(SimpleCasCounter):
    """Broken: the client ignores a failed swap."""

    async def increment(self, counter: Register) -> int:
        old = await counter.read()
        await counter.compare_and_swap(old, old + 1)
        return old + 1
