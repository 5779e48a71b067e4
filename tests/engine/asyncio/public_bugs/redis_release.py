"""redis-py issue 3847: a cancelled `release()` forgets the token, so the lock can never be released."""

import asyncio
from contextlib import suppress
from typing import Annotated

from quorate import Cancellations, Model, RedisServer, Shared, at_end, check, frozen, process
from redis.exceptions import LockError


class State(Shared):
    redis: RedisServer


@frozen
class Release(Model[State]):
    cancellations: Annotated[int, Cancellations("redis.evalsha")] = 1

    @process
    async def client(self, s: State) -> None:
        lock = s.redis.client().lock("lock")
        await lock.acquire()
        try:
            await lock.release()
        except asyncio.CancelledError:
            with suppress(LockError):
                await lock.release()

    @at_end
    def lock_is_free(self, s: State) -> bool:
        return "lock" not in s.redis.data


def test_a_cancelled_release_can_be_repeated() -> None:
    assert check(Release()).holds
