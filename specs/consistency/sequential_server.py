"""A sequentially consistent store, one server: Zab orders the writes, and reads are local.

Sources: those of `specs.reference.sequential_store` and `specs.consensus.zab_store_server`. ZooKeeper serves
reads in the same way. See `specs.consistency.sequential_servers` for the guarantees.
"""

from quorate import Reply, frozen

from specs.consensus.zab_messages import Node
from specs.consensus.zab_store_server import Command, Next, StoreServer, ZabStoreServer
from specs.consistency.requests import Answer, Get


@frozen
class SequentialServer(ZabStoreServer):
    """The protocol of one server. A write completes when this server has executed it."""

    def request(self, me: Node, server: StoreServer, command: Command) -> Next | None:
        """Answer a read from the server's own copy, even without a primary."""
        if isinstance(command, Get):
            return server, (Reply(Answer(command.id, self.read(server, command.key))),)
        return super().request(me, server, command)
