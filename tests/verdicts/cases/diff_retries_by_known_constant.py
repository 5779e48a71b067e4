from quorate import KeyValueStore, Model, Shared, at_end, frozen, process


class State(Shared):
    store: KeyValueStore


@frozen
class Old(Model[State]):
    timeouts: int = 2
    batch: int = 20

    @process
    async def p(self, s: State) -> None:
        for _ in range(2):
            try:
                await s.store.set("a", self.batch)
                return
            except TimeoutError:
                pass

    @at_end
    def saved(self, s: State) -> bool:
        return "a" in s.store.data


@frozen
class New(Model[State]):
    timeouts: int = 2
    batch: int = 20

    @process
    async def p(self, s: State) -> None:
        for _ in range(self.batch):
            try:
                await s.store.set("a", self.batch)
                return
            except TimeoutError:
                pass

    @at_end
    def saved(self, s: State) -> bool:
        return "a" in s.store.data
