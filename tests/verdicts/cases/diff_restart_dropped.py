from quorate import KeyValueStore, Model, Shared, always, frozen, process


class State(Shared):
    store: KeyValueStore


@frozen
class Old(Model[State]):
    crashes: int = 1

    @process(restart=True)
    async def charge(self, s: State) -> None:
        await s.store.incr("charges")

    @always
    def once(self, s: State) -> bool:
        return s.store.data.get("charges", 0) <= 1


@frozen
class New(Old):
    @process
    async def charge(self, s: State) -> None:
        await s.store.incr("charges")
