import asyncio
from typing import NamedTuple

from quorate import KeyValueStore, Model, Shared, at_end, frozen, process


class Config(NamedTuple):
    epoch: int


class State(Shared):
    store: KeyValueStore
    config: Config = Config(1)
    alarm: bool = False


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
        before = s.config
        await asyncio.sleep(1)
        if s.config is before:
            s.alarm = True

    @at_end
    def no_alarm(self, s: State) -> bool:
        return not s.alarm
