"""Mistakes in `reference-retry`. Each variant changes one thing."""

from quorate import NodeId, System, each, frozen

from specs.reference.retry import Call, Client, Executed, ReferenceRetry, Result, Server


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
