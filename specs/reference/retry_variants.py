"""Mistakes in `reference-retry`. Each variant changes one thing."""

from quorate import Durable, NodeId, System, always, each, frozen

from specs.reference.retry import Call, Client, Executed, Order, ReferenceRetry, Result, Server, State


class ForgetfulServer(Server):
    completed: dict[NodeId, Result] = each(Result(0, 0))


@frozen
class ReferenceRetryForgetsRecords(ReferenceRetry, System[ForgetfulServer | Client]):
    """Broken: the completion records are only in memory, so a retry after a crash is executed again."""


class LastCallServer(Server):
    def serve(self, m: Call, client: NodeId) -> None:
        if m.sequence != self.completed[client].sequence:
            self.orders.append(Executed(client, m))
            self.completed[client] = Result(m.sequence, len(self.orders))
        self.send(client, self.completed[client])


@frozen
class ReferenceRetryKnowsOnlyLastCall(ReferenceRetry, System[LastCallServer | Client]):
    """Broken: the server recognises only a repeat of the latest call, so a delayed older one is executed again."""


class NaiveServer(Server):
    def serve(self, m: Call, client: NodeId) -> None:
        self.orders.append(Executed(client, m))
        self.send(client, Result(m.sequence, len(self.orders)))


@frozen
class ReferenceRetryWithoutDeduplication(ReferenceRetry, System[NaiveServer | Client]):
    """Broken: the server executes every call that arrives, so a retry is executed again."""

    duplicating: bool = False


class UnsyncedServer(Server):
    orders: list[Executed] = []


@frozen
class ReferenceRetryForgetsEffects(ReferenceRetry, System[UnsyncedServer | Client]):
    """Broken: the completion record reaches the disk without the effect, so a crash undoes a completed call."""


class ForgetfulClient(Client):
    pending: Order | None = None
    heard: Durable[int] = 0  # the latest call that has completed; only the property reads it

    def finish(self, m: Result) -> None:
        if self.pending is not None and m.sequence == self.sequence:
            self.heard = m.sequence
        super().finish(m)


@frozen
class ReferenceRetryForgetsCalls(ReferenceRetry, System[Server | ForgetfulClient]):
    """Broken: a client keeps its call only in memory, so after a crash it never learns the outcome."""

    nodes: int = 2
    lossy: bool = False

    @always
    def outcomes_are_reported(self, w: State) -> bool:
        """A client that waits for nothing has heard the result of its latest executed call."""
        return all(
            client.pending is not None or server.completed[n].sequence <= client.heard
            for n, client in w.nodes.items()
            for server in w.nodes.values()
            if isinstance(client, ForgetfulClient) and isinstance(server, Server)
        )
