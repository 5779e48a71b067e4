from quorate import KeyValueStore, Model, Shared, action, frozen, process


class State(Shared):
    store: KeyValueStore
    remaining: int = 0


@frozen
class Spec(Model[State]):
    @process
    async def client(self, s: State) -> None:
        assert await s.store.set("token", 1, ex=s.remaining)

    @action
    def tick(self, s: State) -> None:
        s.store.tick()
