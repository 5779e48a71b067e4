import asyncio

from quorate import KeyValueStore, Model, Shared, at_end, frozen, process


class State(Shared):
    store: KeyValueStore


@frozen
class Spec(Model[State]):
    max_timeouts: int = 1

    @process
    async def count(self, s: State) -> None:
        while True:
            try:
                await s.store.incr("visits")
                return
            except TimeoutError:
                await asyncio.sleep(1)

    @at_end
    def counted_once(self, s: State) -> bool:
        return s.store.data["visits"] == 1
