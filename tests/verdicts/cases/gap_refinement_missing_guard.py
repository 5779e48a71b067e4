"""Right answer: no silent pass. `up` has no guard, and the abstract model stops at `cap`."""

from dataclasses import dataclass
from typing import Annotated

from quorate import Between, Model, Shared, action, frozen, refines, sometimes


@dataclass
class A:
    n: Annotated[int, Between(0, "cap")] = 0


@frozen
class Abs(Model[A]):
    cap: int = 2

    @action
    def up(self, s: A) -> None:
        if s.n < self.cap:
            s.n += 1


class State(Shared):
    n: Annotated[int, Between(0, "cap")] = 0
    flag: bool = False


@frozen
class M(Model[State]):
    cap: int = 2

    @action
    def up(self, s: State) -> None:
        if True:
            s.n += 1

    @action
    def toggle(self, s: State) -> None:
        s.flag = not s.flag

    @refines(Abs)
    def prop(self, s: State) -> A:
        return A(s.n)

    @sometimes
    def full(self, s: State) -> bool:
        return s.n == self.cap
