"""The job returns before its audit record is written. `asyncio.run` cancels that task."""

import asyncio

from quorate import KeyValueStore, Model, Shared, at_end, frozen, process, sometimes


async def job(store):
    await store.set("paid", 1)
    asyncio.create_task(audit(store))


async def audit(store):
    await asyncio.sleep(0.01)
    await store.set("audit", 1)


class State(Shared):
    store: KeyValueStore


@frozen
class Job(Model[State]):
    @process
    async def worker(self, s: State) -> None:
        await job(s.store)

    @at_end
    def audited(self, s: State) -> bool:
        return "audit" in s.store.data

    @sometimes
    def pays(self, s: State) -> bool:
        return "paid" in s.store.data


if __name__ == "__main__":
    store = KeyValueStore()
    asyncio.run(job(store))
    print("real asyncio:", dict(store.data))
