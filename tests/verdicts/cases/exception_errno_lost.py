import asyncio
import errno

from quorate import KeyValueStore, Model, Service, Shared, at_end, frozen, process


class Gateway(Service):
    charges: int = 0

    async def charge(self) -> None:
        self.charges += 1
        if self.charges == 1:
            raise OSError(errno.EIO, "reply lost")


class State(Shared):
    store: KeyValueStore
    gateway: Gateway


@frozen
class Spec(Model[State]):
    @process
    async def rival(self, s: State) -> None:
        for _ in range(3):
            await s.store.incr("version")

    @process
    async def client(self, s: State) -> None:
        for _ in range(3):
            seen = await s.store.get("version")
            if await s.store.compare_and_set("version", seen, (seen or 0) + 1):
                return
        # The fallback, after three conflicts.
        results = await asyncio.gather(s.gateway.charge(), return_exceptions=True)
        if isinstance(results[0], OSError) and results[0].errno == errno.EIO:
            await s.gateway.charge()

    @at_end
    def charged_once(self, s: State) -> bool:
        return s.gateway.charges <= 1
