"""Exactly-once calls: a client retries with the same id, and the server executes each id once.

Source: Andrew Birrell and Bruce Nelson, "Implementing Remote Procedure Calls", ACM TOCS 2(1), 1984.

A call that times out may have taken effect, may take effect later, or may be lost. The server's state is on disk, so its
crash is just a timeout. Left out: several clients, their crashes, and liveness, which `retry` has.
"""

from contextlib import suppress

from quorate import Model, Service, Shared, action, always, frozen, process, sometimes


class Server(Service):
    last_id: int = 0
    executed: list[str] = []

    async def execute(self, request_id: int, command: str) -> None:
        if request_id > self.last_id:
            self.last_id = request_id
            self.executed.append(command)


class State(Shared):
    server: Server
    completed: list[str] = []  # the commands for which the client has a reply


@frozen
class SimpleRetry(Model[State]):
    """Retries on one page: each call takes effect exactly once."""

    timeouts: int = 2
    late: bool = True

    @process
    async def client(self, s: State) -> None:
        for request_id, command in [(1, "pay"), (2, "ship")]:
            await self.call(s.server, request_id, command)
            s.completed.append(command)

    async def call(self, server: Server, request_id: int, command: str) -> None:
        while True:
            with suppress(TimeoutError):
                return await server.execute(request_id, command)

    @always
    def at_most_once(self, s: State) -> bool:
        """No command is executed twice."""
        return len(set(s.server.executed)) == len(s.server.executed)

    @always
    def at_least_once(self, s: State) -> bool:
        """Every completed command has been executed."""
        return all(command in s.server.executed for command in s.completed)

    @sometimes
    def both_complete(self, s: State) -> bool:
        return s.completed == ["pay", "ship"]


@frozen
class SimpleRetryVolatileIds(SimpleRetry):
    """Broken: the server keeps the last id in memory, and forgets it in a crash."""

    @action
    def server_restarts(self, s: State) -> None:
        s.server.last_id = 0


@frozen
class SimpleRetryGivesUp(SimpleRetry):
    """Broken: the client assumes that a call which timed out has arrived."""

    async def call(self, server: Server, request_id: int, command: str) -> None:
        with suppress(TimeoutError):
            await server.execute(request_id, command)
