import asyncio
import contextlib

from quorate import Model, Shared, frozen, process, step, until


class State(Shared):
    version: int = 0
    ready: bool = False
    blocking: bool = True


@frozen
class Spec(Model[State]):
    timeouts: int = 1

    @process
    async def rival(self, s: State) -> None:
        for _ in range(3):
            await step()
            s.version += 1

    @process
    async def client(self, s: State) -> None:
        for _ in range(3):
            seen = s.version
            await step()
            if s.version == seen:
                return
            await step()
        # The fallback, after three conflicts.
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if s.blocking else 5):
                await until(lambda: s.ready)
