from quorate import Model, Shared, action, always, final, frozen


class State(Shared):
    log: list[int] = []
    snapshot: list[int] = []
    snapshot_length: int = 0


@frozen
class Spec(Model[State]):
    @action
    def append(self, s: State) -> None:
        if len(s.log) < 2:
            s.log.append(1)

    @action
    def take_snapshot(self, s: State) -> None:
        s.snapshot = s.log
        s.snapshot_length = len(s.log)

    @final
    def full(self, s: State) -> bool:
        return len(s.log) == 2

    @always
    def snapshot_is_stable(self, s: State) -> bool:
        return len(s.snapshot) == s.snapshot_length
