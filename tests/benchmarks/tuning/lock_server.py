"""A server lends one lock to its clients, by asynchronous messages.

Written anew; the benchmark is `lock_server_async` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from dataclasses import dataclass
from typing import Literal

from quorate import (
    Model,
    Shared,
    Size,
    Sort,
    action,
    always,
    frozen,
    one_of,
    sometimes,
)


class Client(Sort):
    """The identity of a client."""


@dataclass(frozen=True)
class Message:
    type: Literal["acquire", "grant", "release"]
    client: Client


class State(Shared):
    free: bool = True
    holders: set[Client] = set()
    network: set[Message] = set()


@frozen
class LockServer(Model[State]):
    clients: Size[Client] = 3

    @action
    def client_requests(self, s: State, client: Client) -> None:
        s.network.add(Message("acquire", client))

    @action
    def server_receives(self, s: State, m: Message = one_of(State.network)) -> None:
        if m.type == "acquire" and s.free:
            s.network.remove(m)
            s.free = False
            s.network.add(Message("grant", m.client))
        elif m.type == "release":
            s.network.remove(m)
            s.free = True

    @action
    def client_receives(self, s: State, m: Message = one_of(State.network)) -> None:
        if m.type == "grant":
            s.network.remove(m)
            s.holders.add(m.client)

    @action
    def client_releases(self, s: State, client: Client = one_of(State.holders)) -> None:
        s.holders.remove(client)
        s.network.add(Message("release", client))

    @always
    def mutual_exclusion(self, s: State) -> bool:
        return len(s.holders) <= 1

    @sometimes
    def lock_is_contended(self, s: State) -> bool:
        return any(m.type == "acquire" and m.client != holder for m in s.network for holder in s.holders)
