from quorate import Clock, Model, Shared, Size, Sort, action, always, frozen, process, sometimes


class Client(Sort):
    pass


class State(Shared):
    clock: Clock
    expiry: int | None = None
    inside: int = 0


@frozen
class Old(Model[State]):
    clients: Size[Client] = 2
    lease: int = 1

    @process
    async def client(self, s: State, me: Client) -> None:
        if s.expiry is None or s.expiry < s.clock.time():
            s.expiry = s.clock.time() + self.lease
            s.inside += 1
            await s.clock.pause()
            s.inside -= 1

    @action
    def tick(self, s: State) -> None:
        s.clock.tick()

    @always
    def exclusive(self, s: State) -> bool:
        return s.inside <= 1

    @sometimes
    def entered(self, s: State) -> bool:
        return s.inside == 1


@frozen
class New(Old):
    lease: int = 5
