"""Violated after one step: `go` stores its own list, whatever the helper has bound to the same name."""

from quorate import Model, Shared, action, always, frozen


class State(Shared):
    stored: list[int] = [0]
    done: bool = False


def retry(s: State, items: list[int]) -> None:
    for _ in range(2):
        if s.done:
            s.stored = items
            return
        items = [2]


@frozen
class SameName(Model[State]):
    @action
    def go(self, s: State) -> None:
        if not s.done:
            items = [1]
            retry(s, items)
            s.stored = items
            s.done = True

    @always
    def is_never_one(self, s: State) -> bool:
        return s.stored[0] != 1
