"""Violated with workers=6, so it must not be proved for any size.

`OSError(errno.EACCES, ...)` is a PermissionError, so the sixth worker takes the first handler.
"""

import errno

from quorate import Model, Service, Shared, Size, Sort, always, frozen, process


class Worker(Sort): ...


class Pool(Service):
    users: set[Worker] = set()

    async def connect(self, worker: Worker) -> None:
        if len(self.users) >= 5:
            raise OSError(errno.EACCES, "pool is full")
        self.users.add(worker)


class State(Shared):
    pool: Pool
    failed_over: bool = False


@frozen
class Connect(Model[State]):
    workers: Size[Worker] = 2

    @process
    async def worker(self, s: State, me: Worker) -> None:
        try:
            await s.pool.connect(me)
        except PermissionError:
            s.failed_over = True
        except OSError:
            return

    @always
    def no_needless_failover(self, s: State) -> bool:
        return not s.failed_over
