from quorate import KeyValueStore, Model, Shared, Size, Sort, always, frozen, process, sometimes, step


class Client(Sort):
    pass


class State(Shared):
    store: KeyValueStore
    inside: int = 0


@frozen
class Spec(Model[State]):
    clients: Size[Client] = 2

    @process
    async def client(self, s: State, me: Client) -> None:
        if await s.store.set("lock", me, ex=1, nx=True):
            s.inside += 1
            await step()
            s.inside -= 1
            await s.store.compare_and_delete("lock", me)

    @always
    def exclusive(self, s: State) -> bool:
        return s.inside <= 1

    @sometimes
    def entered(self, s: State) -> bool:
        return s.inside == 1
