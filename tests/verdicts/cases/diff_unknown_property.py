from quorate import Model, Shared, Size, Sort, at_end, frozen, process


class Client(Sort):
    pass


class State(Shared):
    sold: int = 0
    refused: int = 0


@frozen
class Old(Model[State]):
    clients: Size[Client] = 2

    def has_room(self, s: State) -> bool:
        return s.sold < 1

    def is_consistent(self, s: State) -> bool:
        return s.sold <= 1

    @process
    async def buy(self, s: State, me: Client) -> None:
        if self.has_room(s):
            s.sold += 1
        else:
            s.refused += 1
        assert self.is_consistent(s)

    @at_end
    def all_answered(self, s: State) -> bool:
        return s.sold + s.refused == self.clients


@frozen
class New(Old):
    def has_room(self, s: State) -> bool:
        return s.sold <= 1

    def is_consistent(self, s: State) -> bool:
        return s.sold <= 2
