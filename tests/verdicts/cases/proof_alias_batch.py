"""Violated with clients=6, so it must not be proved for any size.

`write` hands over a full buffer without a copy, and `reset` then clears both: acknowledged writes are lost.
"""

from quorate import Model, Shared, Size, Sort, action, always, frozen


class Client(Sort): ...


class State(Shared):
    buffer: set[Client] = set()
    disk: set[Client] = set()
    acked: set[Client] = set()


@frozen
class Batch(Model[State]):
    clients: Size[Client] = 3

    @action
    def write(self, s: State, c: Client) -> None:
        s.buffer.add(c)
        if len(s.buffer) >= 6 and not s.disk:
            s.disk = s.buffer
            s.acked = set(s.buffer)

    @action
    def reset(self, s: State) -> None:
        s.buffer.clear()

    @always
    def acked_is_on_disk(self, s: State) -> bool:
        return s.acked <= s.disk
