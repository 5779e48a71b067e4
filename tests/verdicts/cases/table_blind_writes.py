from quorate import Model, Shared, Size, Sort, Table, frozen, process


class Client(Sort):
    pass


class State(Shared):
    db: Table


@frozen
class Spec(Model[State]):
    clients: Size[Client] = 2

    @process
    async def client(self, s: State, me: Client) -> None:
        async with s.db.transaction() as tx:
            await tx.put("last-writer", me)
