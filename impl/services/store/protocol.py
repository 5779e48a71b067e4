"""Raft as the store runs it: the functions of `specs.consensus`, with other representations of commands and snapshots."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache, partial
from hashlib import blake2b
from typing import Any, cast, get_args

from checker.lang import evolve, frozen
from impl.codec import Codec, Divided, Names, Values
from impl.services.store import machine
from impl.services.store import operations as op
from impl.services.store.lagging_nodes import rules_of
from impl.services.store.members import COMMANDS, nodes_named, size_of
from impl.services.store.packed_states import STATES, whole_states
from impl.services.store.pieces import joined, pieces
from impl.services.store.running_membership import RunningMembership
from impl.services.store.server_state import form_of
from impl.services.store.snapshot import Applied, CompactedLog, log_of
from impl.storage.journal import VERSION
from specs.consensus.raft_membership import MembershipServer
from specs.consensus.raft_reads import Read
from specs.consensus.raft_server import Command, Entry, Node, Timer
from specs.consensus.raft_snapshots import Compacted, Compaction, SnapshotServer
from specs.consensus.raft_store import HintingServer, StoreRequest, StoreServer, StoreState, StoreTimer

Entries = tuple[Entry, ...]
MAX_ENTRIES = 4 << 20
"""Bytes of commands in one message."""
REQUESTS = Codec({}, {machine.State: STATES})
"""The codec of requests, and of states.  Commands are requests as bytes, since servers do not read them."""


def storing(
    server: type[SnapshotServer],
    usual: type[HintingServer[Any, Any, Any]] = StoreServer,
    *,
    journal: int = VERSION,
) -> type[SnapshotServer]:
    """The same protocol on logs whose beginning is the state of the store.

    It also does what the usual servers of the store do, unless its own rules say otherwise.  With `journal` it is the
    protocol of that version of journals.
    """

    # Other servers know neither backers nor learners.
    lagging = rules_of(journal) if issubclass(usual, StoreServer) else ()
    whole = server if issubclass(server, usual) else frozen(type(server.__name__, (server, usual), {}))
    if issubclass(whole, MembershipServer):
        whole = frozen(type(server.__name__, (*lagging, RunningMembership, whole), {}))

    @frozen
    class Storing(whole):  # type: ignore[valid-type, misc]  # any of them
        def boot(self, me: Node) -> Compacted:
            server: Compacted = super().boot(me)
            return evolve(server, log=cast(Any, CompactedLog(Applied(apply, machine.State()))))

        def compacted(self, server: Compacted) -> Compacted:
            """What the snapshot covers becomes a part of the state."""
            after: Compacted = super().compacted(server)
            return evolve(after, log=cast(Any, log_of(after).compacted(after.covered)))

        def first_entries(self, leader: Compacted) -> Entries:
            """A read, which changes nothing, so that a new leader soon knows what is committed."""
            return (Entry(leader.current_term, cast(Any, NOTHING_TO_DO)),)

        def follower_of(self, follower: StoreState, leader: Node) -> StoreState:
            """A usual server that hears a leader is such a follower already, unless its members have changed."""
            if (
                server is StoreServer
                and follower.hears_leader
                and self.members(follower) == follower.next_index.keys()
            ):
                return follower
            return cast(StoreState, super().follower_of(follower, leader))

        def in_one_message(self, entries: Entries) -> Entries:
            """The first entries, up to some megabytes; the next heartbeat sends more."""
            size = 0
            for fitting, entry in enumerate(entries):
                size += size_of(entry.command)
                if size > MAX_ENTRIES:
                    return entries[: max(1, fitting)]
            return entries

    Storing.__name__ = Storing.__qualname__ = f"Storing{server.__name__}"
    return Storing


def command_of(operation: op.Operation, read_ms: int, clock: int, session: int = 0, serial: int = 0) -> bytes:
    """The command for a client's operation, with a clock and its reading."""
    digest = b""
    if session:
        digest = blake2b(REQUESTS.pack(operation, op.Operation), digest_size=16).digest()
    request = op.Request(operation, read_ms, session, serial, clock, digest)
    command = REQUESTS.pack(request, op.Request)
    if type(operation) is op.Put and type(operation.value) is bytes and len(command) <= SHORT:
        if len(MADE) >= MOST_MADE:  # of other leaders, or never committed
            MADE.clear()
        MADE[command] = request
    return command


MADE: dict[bytes, op.Request] = {}
"""Short writes that this process has packed, and not applied yet: a leader need not unpack what it has packed."""
MOST_MADE = 10_000
SHORT = 1000
"""Bytes of a command that is kept in memory for later use."""


def request_of(command: bytes) -> op.Request:
    """The request that a command stands for."""
    request: op.Request = REQUESTS.unpack(command, op.Request)
    return request


NOTHING_TO_DO = command_of(op.Get(""), read_ms=0, clock=0)
"""A command without effect, which released versions know."""

remembered = lru_cache(maxsize=10_000)(request_of)
"""The same with a cache, for short commands: each is applied twice, when it is committed and in a snapshot."""


def apply(state: machine.State, command: bytes) -> machine.Outcome:
    """Apply a committed command to the state of the store."""
    known = MADE.pop(command, None)
    return machine.apply(state, known or (remembered if len(command) <= SHORT else request_of)(command))


EMPTY = Applied(apply, machine.State())
"""The store before any request."""


WHOLE = whole_states(apply)
"""The state of a snapshot in a message."""


def codec_of(names: Names, content: Values[Applied] = WHOLE) -> Codec:
    """The codec of messages and states.  `content` converts the state of a snapshot."""
    nodes = nodes_named(names)
    plain = Codec(names, {Command: COMMANDS, Node: nodes})

    def snapshot_to_data(snapshot: Applied) -> Any:
        last = plain.plain(snapshot.last, Entry | None)
        members = (
            {} if snapshot.configuration is None else {"members": COMMANDS.to_data(snapshot.configuration)}
        )
        return {"length": snapshot.length, "last": last, "state": content.to_data(snapshot), **members}

    def snapshot_from_data(data: Any) -> Applied:
        last, length = plain.value(data["last"], Entry | None), plain.value(data["length"], int)
        if length < 0 or (last is None) is not (length == 0):
            raise ValueError("a snapshot has a last entry unless it is empty")
        members = COMMANDS.from_data(data["members"]) if "members" in data else None
        return evolve(content.from_data(data["state"]), length=length, last=last, configuration=members)

    def log_to_data(log: Any) -> Any:
        """In a message a log is some entries, or a snapshot."""
        return snapshot_to_data(log.snapshot) if isinstance(log, CompactedLog) else plain.plain(log, Entries)

    def log_from_data(data: Any) -> Any:
        if isinstance(data, Mapping):
            return CompactedLog(snapshot_from_data(data))
        return plain.value(data, Entries)

    values: dict[Any, Values[Any]] = {
        Command: COMMANDS,
        Node: nodes,
        Entries: Values(log_to_data, log_from_data),
        Applied: Values(snapshot_to_data, snapshot_from_data, Divided(pieces, partial(joined, apply))),
        Command | Read: REQUESTED,
        StoreRequest: REQUESTED,
        Timer | Compaction: TIMERS,
        StoreTimer: TIMERS,
    }
    return Codec(names, values, {state: form_of(state) for state in (Compacted, StoreState)})


REQUESTED: Values[Any] = Values(
    lambda command: None if isinstance(command, Read) else COMMANDS.to_data(command),
    lambda data: Read() if data is None else COMMANDS.from_data(data),
)
"""What a server is asked: a command, or None for a read."""
ALL_TIMERS: dict[str, Any] = {timer.value: timer for kind in get_args(StoreTimer) for timer in kind}
TIMERS: Values[Any] = Values(lambda timer: timer.value, ALL_TIMERS.__getitem__)
"""All timers have different values, so these are enough."""
