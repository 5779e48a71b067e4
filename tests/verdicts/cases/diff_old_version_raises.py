from quorate import Model, Service, Shared, always, frozen, process


class Store(Service):
    files: dict[str, int] = {"current": 1, "old": 0}

    async def delete(self, name: str) -> None:
        del self.files[name]

    async def read(self, name: str) -> int:
        return self.files[name]


class State(Shared):
    store: Store


@frozen
class Before(Model[State]):
    garbage: str = "current"

    @process
    async def client(self, s: State) -> None:
        await s.store.delete(self.garbage)
        assert await s.store.read("current") == 1

    @always
    def current_exists(self, s: State) -> bool:
        return "current" in s.store.files


@frozen
class After(Before):
    garbage: str = "old"
