from quorate import Model, Shared, always, frozen, process, step


class State(Shared):
    audit: list[str] = []
    stock: int = 5


@frozen
class Spec(Model[State]):
    @process
    async def sell(self, s: State) -> None:
        while s.stock >= 0:
            for event in ("reserved", "charged", "packed"):
                s.audit.append(event)
                await step()
            s.stock -= 1

    @always
    def never_oversold(self, s: State) -> bool:
        return s.stock >= 0
