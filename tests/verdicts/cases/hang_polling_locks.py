import asyncio

from quorate import KeyValueStore, Model, Shared, at_end, frozen, process


class State(Shared):
    store: KeyValueStore
    done: int = 0


@frozen
class Spec(Model[State]):
    @process
    async def transfer(self, s: State, forward: bool) -> None:
        for name in ["a", "b"] if forward else ["b", "a"]:
            while not await s.store.set(name, 1, nx=True):
                await asyncio.sleep(0.1)
        s.done += 1
        await s.store.delete("a")
        await s.store.delete("b")

    @at_end
    def both_done(self, s: State) -> bool:
        return s.done == 2
