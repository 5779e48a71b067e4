from typing import Annotated

from quorate import Between, Model, Shared, Size, Sort, always, frozen, initial, process, step, until


class Client(Sort):
    pass


class State(Shared):
    free: Annotated[int, Between(0, "permits")] = 0
    inside: int = 0


@frozen
class Spec(Model[State]):
    permits: int = 1
    clients: Size[Client] = 2

    @initial
    def begin(self, s: State) -> None:
        s.free = self.permits

    @process
    async def client(self, s: State, me: Client) -> None:
        await until(lambda: s.free > 0)
        s.free -= 1
        s.inside += 1
        await step()
        s.free += 1
        s.inside -= 1

    @always
    def exclusive(self, s: State) -> bool:
        return s.inside <= 1
