"""Right answer: `prop` is violated. `up` counts to `cap + 1`, and the abstract model stops at `cap`.

With a plain `int` for `State.n`, the check finds that. An invariant is checked on that step either way.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import Between, Model, Shared, action, frozen, refines, sometimes


@dataclass
class A:
    n: int = 0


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
        if s.n <= self.cap:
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
