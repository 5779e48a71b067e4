import contextlib

from quorate import Conflict, Model, Shared, Table, frozen, process


class State(Shared):
    db: Table = Table(rows={"a": 1, "b": 0})


@frozen
class Spec(Model[State]):
    @process
    async def move(self, s: State) -> None:
        with contextlib.suppress(Conflict):
            async with s.db.transaction() as tx:
                await tx.put("a", 0)
                await tx.put("b", 1)

    @process
    async def audit(self, s: State) -> None:
        with contextlib.suppress(Conflict):
            async with s.db.transaction() as tx:
                assert await tx.get("a") + await tx.get("b") == 1
