from typing import Annotated

from quorate import Between, MaxLen, Model, action, always, final, frozen, initial

Value = Annotated[int, Between(0, 15)]


@frozen
class State:
    log: Annotated[tuple[Value, ...], MaxLen("most")]
    length: Annotated[int, Between(0, "most")]
    copied: Annotated[int, Between(0, "most")]


@frozen
class Old(Model[State]):
    most: int = 3

    @initial
    def start(self) -> State:
        return State((), 0, 0)

    def copy(self, s: State) -> int:
        return s.copied + 1

    @action
    def append(self, s: State, value: Value) -> State | None:
        return State((*s.log, value), s.length + 1, self.copy(s)) if s.length < self.most else None

    @final
    def full(self, s: State) -> bool:
        return len(s.log) == self.most

    @always
    def lags_by_one(self, s: State) -> bool:
        return s.copied >= s.length - 1


@frozen
class NewSteps(Old):
    def copy(self, s: State) -> int:
        return min(s.length, 4)


@frozen
class New(NewSteps):
    @always
    def lags_by_one(self, s: State) -> bool:
        return s.copied >= min(s.length - 1, 4)
