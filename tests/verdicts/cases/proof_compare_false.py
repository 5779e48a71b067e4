"""Violated from the first step that reaches the batch size (clients=5), so it must not be proved for any size.

`urgent` takes no part in equality, so the set keeps only the first of the two alerts.
"""

from dataclasses import dataclass, field

from quorate import Model, Shared, Size, Sort, action, always, frozen


class Client(Sort): ...


@dataclass(frozen=True)
class Alert:
    code: int
    urgent: bool = field(compare=False)


class State(Shared):
    waiting: set[Client] = set()
    overloaded: bool = False
    paged: bool = False


@frozen
class Alerts(Model[State]):
    clients: Size[Client] = 2

    @action
    def arrive(self, s: State, c: Client) -> None:
        s.waiting.add(c)
        if len(s.waiting) >= 5:
            s.overloaded = True
            alerts = {Alert(1, False), Alert(1, True)}
            s.paged = any(a.urgent for a in alerts)

    @action
    def leave(self, s: State, c: Client) -> None:
        s.waiting.discard(c)

    @always
    def overload_pages(self, s: State) -> bool:
        return s.paged or not s.overloaded
