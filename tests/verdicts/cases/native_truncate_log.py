from typing import Annotated

from quorate import Between, Model, Shared, action, always, frozen


class State(Shared):
    log: list[int] = []


@frozen
class Spec(Model[State]):
    @action
    def append(self, s: State, term: Annotated[int, Between(0, 4)]) -> None:
        if len(s.log) < 6:
            s.log.append(term)

    @action
    def truncate(self, s: State, index: Annotated[int, Between(0, 2)]) -> None:
        del s.log[index:]

    @always
    def short(self, s: State) -> bool:
        return len(s.log) <= 6
