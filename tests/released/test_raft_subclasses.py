"""A subclass that was written for a released `RaftServer` keeps working, and its overrides are still called."""

from typing import Any, Generic, Never

from quorate import Cluster, Receive, Request, Send, Start, Timeout, Volatile, evolve, extend, frozen
from specs.consensus.raft_server import (
    Answers,
    AppendEntries,
    Command,
    Entry,
    InTerm,
    M,
    Message,
    Next,
    Node,
    RaftServer,
    S,
    Server,
    T,
    Term,
    Timer,
    TimerChange,
)

from specs.consensus.raft import History, Raft
from tests.one_search import check

HOOKS = {
    "boot": "me",
    "start": "me server",
    "timeout": "me server timer",
    "request": "me server command",
    "receive": "me server sender message",
    "handle": "me server sender message",
    "start_election": "me server",
    "on_request_vote": "me server sender m",
    "may_vote_for": "server candidate",
    "is_up_to_date": "server m",
    "on_vote_reply": "me server sender m",
    "become_leader": "me server",
    "is_quorum": "server nodes",
    "is_majority": "nodes",
    "voters": "server",
    "append_to_all": "me leader",
    "append_to": "leader peer",
    "in_one_message": "entries",
    "on_append_entries": "me server sender m",
    "has_previous": "server m",
    "refusal_hint": "server",
    "log_with": "server m",
    "merge": "log index entries",
    "on_append_reply": "me server sender m",
    "next_after_refusal": "leader peer m",
    "matched": "leader peer index",
    "advance_commit": "leader",
    "is_replicated": "leader index",
    "may_commit": "leader index",
    "knows_committed": "leader",
    "follower": "server",
    "follower_of": "server leader",
    "steps_down": "server",
    "to_members": "me server message",
    "to_all": "me message",
    "term_at": "log index",
    "last_term": "log",
    "has_entry": "log index term",
}
"""The released methods, with their parameters."""


def test_every_released_hook_is_called() -> None:
    """n1 is elected with an entry that the others lack, backs up to it, and commits it with a new one."""
    called = set()

    def override(name: str) -> Any:
        def method(self: Any, *arguments: Any) -> Any:
            called.add(name)
            return getattr(RaftServer, name)(self, **dict(zip(HOOKS[name].split(), arguments, strict=True)))

        return method

    protocol = type("Traced", (RaftServer,), {name: override(name) for name in HOOKS})()
    servers = {me: protocol.boot(me) for me in protocol.every(Node)}
    n1, old = Node(1), Entry(1, Command(1))
    servers[n1] = evolve(servers[n1], current_term=1, log=(old,))
    for first in (Start(), Timeout(Timer.ELECTION), Request(Command(1)), Timeout(Timer.HEARTBEAT)):
        events: list[tuple[Node, Any]] = [(n1, first)]
        for me, event in events:
            servers[me], effects = protocol.step(me, servers[me], event)
            events += [(one.to, Receive(me, one.message)) for one in effects if isinstance(one, Send)]

    assert protocol.knows_committed(servers[n1])  # only layers call this one
    assert called == HOOKS.keys()
    assert protocol.entries_to_apply(servers[n1], 0) == (old, Entry(2, Command(1)))
    assert protocol.entries_to_apply(servers[n1], 2) == ()
    assert protocol.entries_to_apply(servers[Node(2)], 0) == ()  # it has both, but not the commit index
    assert servers[n1].match_index[n1] == 0  # `is_replicated` counts the leader separately


@frozen
class Confirm:
    term: Term


@frozen
class Confirmed(Server):
    by: Volatile[frozenset[Node]]


@frozen
class Layer(RaftServer[S, Confirm | M, T], Generic[S, M, T]):
    """A generic layer, with the released type parameters."""

    def on_append_entries(
        self, me: Node, server: S, sender: Node, m: AppendEntries
    ) -> Next[S, Confirm | M, T]:
        after, effects = super().on_append_entries(me, server, sender, m)
        return after, (*effects, Send(sender, Confirm(after.current_term)))

    def steps_down(self, server: S) -> tuple[TimerChange[T], ...]:
        return super().steps_down(server)


@frozen
class ConfirmedServer(Layer[Confirmed]):
    def boot(self, me: Node) -> Confirmed:
        return extend(super().boot(me), Confirmed, by=frozenset({me}))

    def handle(
        self, me: Node, server: Confirmed, sender: Node, message: Message | Confirm
    ) -> Next[Confirmed, Confirm]:
        if isinstance(message, Confirm):
            return evolve(server, by=server.by | {sender}), ()
        return super().handle(me, server, sender, message)


@frozen
class ConfirmedRaft(
    ConfirmedServer, Raft, Cluster[Node, Confirmed, Message | Confirm, Timer, Command, Never, History]
):
    """Raft with the layer."""


@frozen
class CountsOnlyConfirmed(ConfirmedRaft):
    """Broken: a server counts a majority among those that have confirmed it."""

    def voters(self, server: Confirmed) -> frozenset[Node]:
        return server.by


def test_the_type_parameters_keep_their_meaning() -> None:
    assert (Answers, M.__bound__, S.__bound__) == (Never, InTerm, Server)
    assert Next[Server] == Next[Server, Never, Never]


def test_a_released_layer_has_the_same_states() -> None:
    sizes: dict[str, Any] = {"nodes": 2, "max_term": 1, "max_log": 1, "requests": 1, "crashes": 0}
    options: dict[str, Any] = {"properties": ["election_safety"], "engine": "python"}
    result = check(ConfirmedRaft(**sizes, max_in_flight=2), **options)
    assert (result.holds, result.states.distinct) == (True, 171)  # as counted by the released version
    assert check(CountsOnlyConfirmed(**sizes), **options).violated
