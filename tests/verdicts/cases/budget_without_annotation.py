from quorate import KeyValueStore, Model, Shared, frozen, process


class State(Shared):
    store: KeyValueStore


@frozen
class Spec(Model[State]):
    timeouts = 1

    @process
    async def client(self, s: State) -> None:
        await s.store.incr("n")
