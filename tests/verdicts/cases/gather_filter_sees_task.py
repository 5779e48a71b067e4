import asyncio

from quorate import KeyValueStore, Model, Shared, at_end, frozen, process


async def notify(store, notified, user):
    notified.add(user)
    await store.incr("mails")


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
        notified = set()
        await asyncio.gather(*[notify(s.store, notified, u) for u in ["ann", "ann"] if u not in notified])

    @at_end
    def one_mail(self, s: State) -> bool:
        return s.store.data.get("mails", 0) <= 1
