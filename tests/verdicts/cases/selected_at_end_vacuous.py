import asyncio

from quorate import Model, Shared, at_end, frozen, process


class State(Shared):
    total: int = 0


@frozen
class Spec(Model[State]):
    @process
    async def worker(self, s: State) -> None:
        s.total = 1

    @process(daemon=True)
    async def heartbeat(self, s: State) -> None:
        while True:
            await asyncio.sleep(1)

    @at_end
    def total_is_two(self, s: State) -> bool:
        return s.total == 2
