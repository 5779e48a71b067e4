"""The documented guarantees of `aiojobs.Scheduler`: it keeps its limit, and closing it ends all its jobs."""

import asyncio

import aiojobs
from quorate import Model, Shared, always, at_end, frozen, process


class State(Shared):
    running: int = 0
    accepted: int = 0
    finished: int = 0
    closed: bool = False


async def work(s: State) -> None:
    s.running += 1
    try:
        await asyncio.sleep(1)
        s.finished += 1
    finally:
        s.running -= 1


@frozen
class Scheduling(Model[State]):
    """Requests spawn jobs, and the server shuts down gracefully after the last request."""

    requests: int = 3

    async def handle_request(self, s: State, scheduler: aiojobs.Scheduler) -> None:
        await asyncio.sleep(1)
        if not scheduler.closed:
            await scheduler.spawn(work(s))
            s.accepted += 1

    @process
    async def server(self, s: State) -> None:
        # Any timeout can expire, and the jobs would then be cancelled.
        scheduler = aiojobs.Scheduler(limit=1, pending_limit=1, wait_timeout=None, close_timeout=None)
        async with scheduler:
            await asyncio.gather(*(self.handle_request(s, scheduler) for _ in range(self.requests)))
        s.closed = True

    @always
    def limit_is_kept(self, s: State) -> bool:
        return s.running <= 1

    @always
    def no_job_runs_after_close(self, s: State) -> bool:
        return not (s.closed and s.running)

    @at_end
    def accepted_jobs_finish(self, s: State) -> bool:
        return s.finished == s.accepted


@frozen
class Closing(Scheduling):
    """The server closes the scheduler at any time, which cancels the jobs."""

    @process
    async def server(self, s: State) -> None:
        # Any timeout can expire, and aiojobs would report that as an error.
        scheduler = aiojobs.Scheduler(limit=1, pending_limit=1, close_timeout=None)
        async with asyncio.TaskGroup() as group:
            for _ in range(self.requests):
                group.create_task(self.handle_request(s, scheduler))
            await asyncio.sleep(1)
            await scheduler.close()
            s.closed = True

    @at_end
    def accepted_jobs_finish(self, s: State) -> bool:
        return True
