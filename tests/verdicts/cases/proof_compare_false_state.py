"""Violated in two steps at the default size, so `prove` must not pass.

Jobs are equal if their priorities are, as is usual for a heap. The set therefore drops the second client's job.
"""

from dataclasses import dataclass, field

from quorate import Model, Shared, Size, Sort, action, always, frozen


class Client(Sort): ...


@dataclass(frozen=True)
class Job:
    priority: int
    owner: Client = field(compare=False)


class State(Shared):
    queue: set[Job] = set()
    accepted: set[Client] = set()


@frozen
class Jobs(Model[State]):
    clients: Size[Client] = 2

    @action
    def submit(self, s: State, c: Client) -> None:
        s.queue.add(Job(1, c))
        s.accepted.add(c)

    @action
    def drain(self, s: State) -> None:
        s.queue.clear()
        s.accepted.clear()

    @always
    def no_job_is_lost(self, s: State) -> bool:
        return all(any(job.owner == c for job in s.queue) for c in s.accepted)
