from dataclasses import dataclass

from quorate import Model, Shared, Table, frozen, process


class Overdrawn(Exception):
    pass


@dataclass
class Account:
    balance: int = 0

    def withdraw(self) -> None:
        if self.balance < 1:
            raise Overdrawn
        self.balance -= 1


class State(Shared):
    db: Table = Table(rows={"a": Account()})


@frozen
class Spec(Model[State]):
    @process
    async def client(self, s: State) -> None:
        account = await s.db.get("a")
        try:
            account.withdraw()
        except Overdrawn:
            return
        await s.db.put("a", account)
