"""A spec with plain types and guessed bounds, whose mutants drop statements, outgrow a guess, or change `Queue`."""

from quorate import Model, Shared, action, always, final, frozen


class Queue(Shared):
    waiting: list[int] = []  # noqa: RUF012 - `Shared` copies a default

    def join(self, ticket: int) -> None:
        self.waiting.append(ticket)


class State(Shared):
    queue: Queue = Queue()
    issued: int = 0
    served: int = 0


@frozen
class Tickets(Model[State]):
    @action
    def issue(self, s: State) -> None:
        if s.issued < 3:
            s.queue.join(s.issued)
            s.issued += 1

    @action
    def serve(self, s: State) -> None:
        if s.served < s.issued:
            del s.queue.waiting[0]
            s.served += 1

    @always
    def none_is_lost(self, s: State) -> bool:
        return s.served + len(s.queue.waiting) == s.issued

    @final
    def all_served(self, s: State) -> bool:
        return s.served >= 3
