"""A key-value store on Zab, one server: leader election, lost messages, and the state machine.

Sources: those of `specs.consensus.zab_server`; Patrick Hunt, Mahadev Konar, Flavio Junqueira and Benjamin Reed,
"ZooKeeper: Wait-free coordination for Internet-scale systems", USENIX ATC 2010.

The rules of `specs.consensus.zab_server` assume an oracle, and FIFO connections that end with an iteration.
This layer provides the oracle, and discards the messages that such a connection would not deliver. Zab orders
request ids, and the requests travel with them. See `specs.consensus.zab_store` for the guarantees and the
modelling decisions.
"""

from enum import Enum
from typing import Annotated, ClassVar

from quorate import (
    Between,
    Capacity,
    Durable,
    Map,
    Reply,
    Send,
    SetTimer,
    Size,
    Volatile,
    evolve,
    extend,
    frozen,
)

from specs.consensus import zab_messages
from specs.consensus.zab_messages import (
    Ack,
    AckEpoch,
    CEpoch,
    Commit,
    Count,
    Epoch,
    NewLeader,
    Node,
    Propose,
    Value,
)
from specs.consensus.zab_server import Phase, RuleStep, Server, ZabRules
from specs.consistency.requests import Answer, Data, Get, Key, Put


class Timer(Enum):
    """The timers of a server."""

    ELECTION = "election"
    HEARTBEAT = "heartbeat"


Command = Put[Value] | Get[Value]
"""A request. Its id is the value that Zab broadcasts."""
Commands = Annotated[frozenset[Command], Capacity("requests")]
Iteration = Annotated[int, Between(0, "max_iteration")]


@frozen
class Envelope:
    """A message of Zab, with the requests that its transactions refer to."""

    shown_as: ClassVar[str] = "{message}"
    message: zab_messages.Message
    iteration: Iteration  # of the follower, which is the sender or the receiver
    epoch: Epoch  # the last epoch that the sender has promised
    commands: Commands


@frozen
class Candidacy:
    """From a server that hears no primary: asks the others to follow it."""


@frozen
class Heartbeat:
    """From a primary to all: the length of its history, and how much of it is committed."""

    epoch: Epoch
    length: Count
    committed: Count


@frozen
class Forward:
    """From a follower to its leader: a client's request."""

    command: Command


Added = Envelope | Candidacy | Heartbeat | Forward
Message = zab_messages.Message | Added


@frozen
class StoreServer(Server):
    """The state of a server, with its store."""

    iterations: Volatile[Map[Node, Iteration]]  # leader only: the iteration in which each follower has joined
    iteration: Durable[Iteration] = 0  # the number of iterations that it has begun as a follower
    commands: Durable[Commands] = frozenset()  # includes the requests in its history
    applied: Durable[Count] = 0  # the length of the executed prefix of the history
    copies: Durable[Annotated[frozenset[Put[Value]], Capacity("requests")]] = frozenset()  # one for each key
    pending: Volatile[Commands] = frozenset()  # the requests of its own clients


Next = RuleStep[StoreServer, Added, Timer, Answer[Value]]


@frozen
class ZabStoreServer(ZabRules[StoreServer, Added, Timer, Command, Answer[Value]]):
    """The protocol of one server. Reads are ordered like writes."""

    nodes: Size[Node] = 2
    values: Size[Value] = 2
    max_epoch: Annotated[int, Between(1, 9)] = 1
    keys: Size[Key] = 1
    data: Size[Data] = 1
    max_iteration: Annotated[int, Between(1, 9)] = 1

    def boot(self, me: Node) -> StoreServer:
        return extend(super().boot(me), StoreServer, iterations=Map.fill(self.every(Node), 0))

    def start(self, me: Node, server: StoreServer) -> Next:
        return server, (SetTimer(Timer.ELECTION), SetTimer(Timer.HEARTBEAT))

    def receive(self, me: Node, server: StoreServer, sender: Node, message: Message) -> Next:
        match message:
            case Envelope():
                return self.finish(me, self.on_envelope(me, server, sender, message))
            case Candidacy():
                return self.finish(me, self.follow(me, server, sender))
            case Heartbeat():
                return self.finish(me, self.on_heartbeat(me, server, sender, message))
            case Forward():
                return self.finish(me, self.propose(me, server, message.command))
            case _:
                return server, ()  # the messages of Zab travel only in envelopes

    # the oracle

    def timeout(self, me: Node, server: StoreServer, timer: Timer) -> Next:
        """A primary sends heartbeats. Any other server stands for election when it has heard none for a while."""
        is_primary = server.leader == me and server.phase is Phase.BROADCAST
        if timer is Timer.ELECTION and not is_primary:
            candidate, _ = self.begin_iteration(me, server, me)
            return candidate, (*self.to_others(me, Candidacy()), SetTimer(timer))
        if timer is Timer.HEARTBEAT and is_primary:
            heartbeat = Heartbeat(server.current_epoch, len(server.history), server.delivered)
            after, effects = self.finish(me, self.submit_pending(me, server))
            return after, (*self.to_others(me, heartbeat), *effects, SetTimer(timer))
        return server, (SetTimer(timer),)

    def follow(self, me: Node, server: StoreServer, leader: Node) -> Next:
        """Begin an iteration as a follower. Its number tells the leader's replies from older ones."""
        follower, effects = self.begin_iteration(me, evolve(server, iteration=server.iteration + 1), leader)
        return follower, (*effects, SetTimer(Timer.ELECTION))

    def on_heartbeat(self, me: Node, server: StoreServer, sender: Node, m: Heartbeat) -> Next:
        """Join the primary if a proposal is missing. Otherwise repeat whatever else may have been lost."""
        if m.epoch < server.accepted_epoch:
            return server, ()
        if server.leader != sender or not self.takes_part(server, m.epoch) or len(server.history) < m.length:
            return self.follow(me, server, sender)
        follower, _ = self.on_commit(server, Commit(m.epoch, m.committed))
        ack = (Send(sender, Ack(m.epoch, len(server.history))),) if m.committed < m.length else ()
        after, effects = self.submit_pending(me, follower)
        return after, (*ack, *effects, SetTimer(Timer.ELECTION))

    def looking(self, me: Node, server: StoreServer) -> StoreServer:
        """A new iteration keeps the store and the pending requests."""
        return evolve(
            super().looking(me, server),
            iteration=server.iteration,
            commands=server.commands,
            applied=server.applied,
            copies=server.copies,
            pending=server.pending,
        )

    # connections

    def on_envelope(self, me: Node, server: StoreServer, sender: Node, m: Envelope) -> Next:
        """Pass a message to Zab, unless it is stale or comes after a gap."""
        if not self.is_in_order(me, server, m):
            return server, ()
        if isinstance(m.message, CEpoch):
            server = evolve(server, iterations=server.iterations.set(sender, m.iteration))
        return super().receive(me, self.learn(server, m.commands), sender, m.message)

    def is_in_order(self, me: Node, server: StoreServer, m: Envelope) -> bool:
        """True if a message belongs to the current iteration, and all that it depends on has arrived."""
        message = m.message
        if server.leader == me:
            return not isinstance(message, AckEpoch) or m.epoch == server.accepted_epoch
        if m.iteration != server.iteration:
            return False
        if isinstance(message, Propose):
            return message.transaction.counter == self.next_counter(server.history, message.epoch)
        return not isinstance(message, Commit) or message.length <= len(server.history)

    def finish(self, me: Node, step: Next) -> Next:
        """Put the messages of Zab into envelopes, and execute what the step has delivered."""
        server, effects = step
        sealed = tuple(
            Send(effect.to, self.seal(me, server, effect.to, effect.message))
            if isinstance(effect, Send)
            else effect
            for effect in effects
        )
        after, replies = self.execute(server)
        return after, (*sealed, *replies)

    def seal(self, me: Node, server: StoreServer, to: Node, message: Message) -> Message:
        """The envelope for a message of Zab; any other message is sent as it is."""
        if isinstance(message, Envelope | Candidacy | Heartbeat | Forward):
            return message
        commands: Commands = frozenset()
        if isinstance(message, Propose):
            commands = frozenset(c for c in server.commands if c.id == message.transaction.value)
        elif isinstance(message, AckEpoch | NewLeader):
            commands = server.commands
        iteration = server.iterations[to] if server.leader == me else server.iteration
        return Envelope(message, iteration, server.accepted_epoch, commands)

    def to_others(self, me: Node, message: Message) -> tuple[Send[Node, Message], ...]:
        return tuple(Send(node, message) for node in self.every(Node) - {me})

    # the store

    def request(self, me: Node, server: StoreServer, command: Command) -> Next | None:
        """Submit a request for ordering, if the server has a primary. It replies when it executes the request."""
        if server.phase is not Phase.BROADCAST:
            return None
        return self.finish(me, self.submit(me, evolve(server, pending=server.pending | {command}), command))

    def submit(self, me: Node, server: StoreServer, command: Command) -> Next:
        """Forward a request to the leader, or propose it if this server leads."""
        if server.leader is None or server.leader == me:
            return self.propose(me, server, command)
        return server, (Send(server.leader, Forward(command)),)

    def submit_pending(self, me: Node, server: StoreServer) -> Next:
        """Submit the pending requests again, since a message or a leader may have been lost."""
        ordered = frozenset(t.value for t in server.history) if server.pending else frozenset()
        missing = frozenset(command for command in server.pending if command.id not in ordered)
        return server, tuple(Send(server.leader or me, Forward(command)) for command in missing)

    def propose(self, me: Node, server: StoreServer, command: Command) -> Next:
        """As the primary, broadcast a request that is not in the history yet."""
        if any(t.value == command.id for t in server.history):
            return server, ()
        return self.broadcast(me, self.learn(server, frozenset({command})), command.id) or (server, ())

    def learn(self, server: StoreServer, commands: Commands) -> StoreServer:
        """Store the requests whose ids are new."""
        known = frozenset(command.id for command in server.commands) if commands else frozenset()
        new = frozenset(command for command in commands if command.id not in known)
        return evolve(server, commands=server.commands | new) if new else server

    def execute(self, server: StoreServer) -> tuple[StoreServer, tuple[Reply[Answer[Value]], ...]]:
        """Apply the delivered requests in order, and reply to those of this server's clients."""
        replies: tuple[Reply[Answer[Value]], ...] = ()
        for transaction in server.history[server.applied : server.delivered]:
            command = next(c for c in server.commands if c.id == transaction.value)
            if isinstance(command, Put):
                others = frozenset(put for put in server.copies if put.key != command.key)
                server = evolve(server, copies=others | {command})
            if command in server.pending:
                replies = (*replies, Reply(Answer(command.id, self.read(server, command.key))))
            server = evolve(server, applied=server.applied + 1, pending=server.pending - {command})
        return server, replies

    def read(self, server: StoreServer, key: Key) -> Data | None:
        """The server's value for a key."""
        return next((put.value for put in server.copies if put.key == key), None)
