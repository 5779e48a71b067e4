from quorate import Model, Shared, Size, Sort, always, frozen, process, step, until


class Client(Sort):
    pass


class State(Shared):
    inside: int = 0


@frozen
class Old(Model[State]):
    clients: Size[Client] = 2
    debug: bool = False

    @process
    async def client(self, s: State, me: Client) -> None:
        await until(lambda: s.inside == 0)
        s.inside += 1
        await step()
        assert s.inside == 1
        s.inside -= 1

    @always
    def counted(self, s: State) -> bool:
        return 0 <= s.inside <= self.clients


@frozen
class New(Old):
    @process
    async def client(self, s: State, me: Client) -> None:
        s.inside += 1
        await step()
        if self.debug:
            assert s.inside == 1
        s.inside -= 1
