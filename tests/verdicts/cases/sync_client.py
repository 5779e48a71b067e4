"""Blocking production code reads a counter from another machine and writes it back.

Right answer: violated, since both workers can read 0; or at least a warning that the calls of the
service were never interleaved. The same spec with `async def` and `await` fails.
"""

from quorate import Model, Service, Shared, Size, Sort, at_end, frozen, process


def increment(db) -> None:
    value = db.get()
    db.put(value + 1)


class Worker(Sort): ...


class Database(Service):
    value: int = 0

    def get(self) -> int:
        return self.value

    def put(self, value: int) -> None:
        self.value = value


class State(Shared):
    db: Database


@frozen
class Counter(Model[State]):
    workers: Size[Worker] = 2

    @process
    async def worker(self, s: State, me: Worker) -> None:
        increment(s.db)

    @at_end
    def no_lost_update(self, s: State) -> bool:
        return s.db.value == 2
