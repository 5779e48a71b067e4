from typing import Literal

from quorate import Model, Shared, at_end, frozen, process, step


class State(Shared):
    primary: dict[str, int] = {}
    backup: dict[str, int] = {}


@frozen
class Spec(Model[State]):
    @process
    async def write(self, s: State, key: Literal["x", "y"]) -> None:
        s.primary[key] = 1
        await step()
        s.backup[key] = 1

    @at_end
    def same_order(self, s: State) -> bool:
        return list(s.primary) == list(s.backup)
