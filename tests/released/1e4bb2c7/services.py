"""Specs with the services and the engine that this release added. Traces were saved from them; do not edit."""

import asyncio

from quorate import LockingTable, Model, ObjectStore, Shared, Size, Sort, always, frozen, process


class Client(Sort): ...


class State(Shared):
    db: LockingTable = LockingTable(rows={"count": 0})
    done: int = 0


async def increment(s: State) -> None:
    async with s.db.transaction() as tx:
        await tx.put("count", await tx.get("count") + 1)
    s.done += 1


@frozen
class LostUpdate(Model[State]):
    """The row is read without a lock."""

    clients: Size[Client] = 2

    @process
    async def client(self, s: State, me: Client) -> None:
        await increment(s)

    @always
    def safe(self, s: State) -> bool:
        return s.db.rows["count"] >= s.done


@frozen
class WithTasks(LostUpdate):
    """The same in a task, which cannot be lowered."""

    @process
    async def client(self, s: State, me: Client) -> None:
        await asyncio.create_task(increment(s))


class BucketState(Shared):
    bucket: ObjectStore
    owners: int = 0


@frozen
class Overwrite(Model[BucketState]):
    """The write is not conditional."""

    clients: Size[Client] = 2

    @process
    async def client(self, s: BucketState, me: Client) -> None:
        if not await s.bucket.list_keys():
            await s.bucket.put("owner", me)
            s.owners += 1

    @always
    def safe(self, s: BucketState) -> bool:
        return s.owners <= 1
