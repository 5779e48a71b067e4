from quorate import KeyValueStore, Model, Shared, at_end, frozen, process


async def flush(store, pending, key):
    await store.set(key, pending.pop(key))


class State(Shared):
    store: KeyValueStore


@frozen
class Spec(Model[State]):
    @process
    async def rival(self, s: State) -> None:
        for _ in range(3):
            await s.store.incr("version")

    @process
    async def client(self, s: State) -> None:
        for _ in range(3):
            seen = await s.store.get("version")
            if await s.store.compare_and_set("version", seen, (seen or 0) + 1):
                return
        # The fallback, after three conflicts.
        pending = {"a": 1, "b": 2}
        for key in pending.keys():
            await flush(s.store, pending, key)

    @at_end
    def both_or_none(self, s: State) -> bool:
        return ("a" in s.store.data) == ("b" in s.store.data)
