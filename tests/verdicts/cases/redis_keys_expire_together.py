from quorate import KeyValueStore, Model, Shared, action, frozen, process


class State(Shared):
    store: KeyValueStore


@frozen
class Spec(Model[State]):
    @process
    async def client(self, s: State) -> None:
        await s.store.set("page", 1, ex=1)
        await s.store.set("index", 1, ex=1)
        if await s.store.exists("page"):
            page = await s.store.exists("page")
            index = await s.store.exists("index")
            assert page or not index

    @action
    def tick(self, s: State) -> None:
        s.store.tick()
