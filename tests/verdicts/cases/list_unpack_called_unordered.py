from quorate import KeyValueStore, Model, Shared, Size, Sort, always, frozen, process, sometimes

KEYS = ["a", "b"]


class Client(Sort): ...


class State(Shared):
    store: KeyValueStore


@frozen
class Unpack(Model[State]):
    clients: Size[Client] = 2

    @process
    async def client(self, s: State, me: Client) -> None:
        primary, *others = KEYS
        await s.store.set(primary, len(others))

    @always
    def only_primary(self, s: State) -> bool:
        return "b" not in s.store.data

    @sometimes
    def written(self, s: State) -> bool:
        return "a" in s.store.data
