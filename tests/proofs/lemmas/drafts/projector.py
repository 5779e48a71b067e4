"""Correct for any size: the view applies an event only at its own offset, so it is always a prefix of the topic."""

from quorate import Model, Service, Shared, Size, Sort, always, frozen, process, sometimes, until


class Producer(Sort): ...


class Consumer(Sort): ...


class Topic(Service):
    events: list[Producer] = []

    async def append(self, event: Producer) -> None:
        self.events.append(event)

    async def fetch(self, offset: int) -> Producer:
        await until(lambda: offset < len(self.events))
        return self.events[offset]


class View(Service):
    applied: list[Producer] = []

    async def offset(self) -> int:
        return len(self.applied)

    async def apply(self, offset: int, event: Producer) -> None:
        if offset == len(self.applied):
            self.applied.append(event)


class State(Shared):
    topic: Topic
    view: View


@frozen
class Projector(Model[State]):
    producers: Size[Producer] = 2
    consumers: Size[Consumer] = 2

    @process
    async def producer(self, s: State, me: Producer) -> None:
        await s.topic.append(me)

    @process(daemon=True)
    async def consumer(self, s: State, me: Consumer) -> None:
        while True:
            offset = await s.view.offset()
            event = await s.topic.fetch(offset)
            await s.view.apply(offset, event)

    @always
    def view_is_a_prefix(self, s: State) -> bool:
        return s.view.applied == s.topic.events[: len(s.view.applied)]

    @sometimes
    def caught_up(self, s: State) -> bool:
        return len(s.view.applied) == 2
