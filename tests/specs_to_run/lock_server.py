"""A lock whose release answers the next client in the queue, and not the client that releases it."""

from typing import Annotated

from checker.lang import Between, Durable, MaxLen, NodeProtocol, Reply, Size, Sort, Step, frozen

Client = Annotated[int, Between(1, 3)]


class Server(Sort, label="s"):
    pass


@frozen
class Acquire:
    client: Client


@frozen
class Release:
    client: Client


@frozen
class Granted:
    pass


@frozen
class Lock:
    queue: Durable[Annotated[tuple[Client, ...], MaxLen(3)]]  # the holder comes first


@frozen
class LockServer(NodeProtocol[Server, Lock, None, None, Acquire | Release, Granted]):
    servers: Size[Server] = 1

    def boot(self, me: Server) -> Lock:
        return Lock(())

    def request(
        self, me: Server, node: Lock, command: Acquire | Release
    ) -> Step[Lock, Server, None, None, Granted] | None:
        match command:
            case Acquire(client) if client not in node.queue:
                return Lock((*node.queue, client)), () if node.queue else (Reply(Granted()),)
            case Release(client) if node.queue[:1] == (client,):
                return Lock(node.queue[1:]), (Reply(Granted()),) if node.queue[1:] else ()
        return None

    def receive(
        self, me: Server, node: Lock, sender: Server, message: None
    ) -> Step[Lock, Server, None, None, Granted]:
        return node, ()
