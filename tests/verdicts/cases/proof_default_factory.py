"""Violated in Python, or an error for the clock; never proved. A retry builds a new key, so the charge is repeated."""

import time
from dataclasses import dataclass, field

from quorate import Model, Shared, Size, Sort, action, always, frozen


class Client(Sort): ...


@dataclass(frozen=True)
class Request:
    hour: int = field(default_factory=lambda: time.gmtime().tm_hour)


class State(Shared):
    charged: set[int] = set()


@frozen
class Retry(Model[State]):
    clients: Size[Client] = 2

    @action
    def send(self, s: State, c: Client) -> None:
        s.charged.add(Request().hour)

    @always
    def once(self, s: State) -> bool:
        return len(s.charged) <= 1
