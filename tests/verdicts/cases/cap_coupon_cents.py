from quorate import KeyValueStore, Model, Shared, Size, Sort, at_end, frozen, process


class Client(Sort):
    pass


class State(Shared):
    store: KeyValueStore


@frozen
class Spec(Model[State]):
    clients: Size[Client] = 3

    @process
    async def redeem(self, s: State, me: Client) -> None:
        if (await s.store.get("uses") or 0) < 2:
            await s.store.incr("cents", 100)
            await s.store.incr("uses")

    @at_end
    def at_most_two_uses(self, s: State) -> bool:
        return s.store.data["uses"] <= 2
