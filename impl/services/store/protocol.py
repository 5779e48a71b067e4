"""Raft as the store runs it: the code of `specs.consensus`, with runtime representations of commands and snapshots."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache, partial
from hashlib import blake2b
from typing import Any, cast, get_args

from checker.lang import evolve, frozen
from impl.codec import Codec, Conversion, Names, Splitter
from impl.services.store import machine
from impl.services.store import operations as op
from impl.services.store.lagging_nodes import mixins_for
from impl.services.store.members import COMMANDS, node_conversion, size_of
from impl.services.store.running_membership import RunningMembership
from impl.services.store.server_state import representation_of
from impl.services.store.snapshot import Applied, CompactedLog, log_of
from impl.services.store.snapshot_records import join_snapshot, split_snapshot
from impl.services.store.state_encoding import STATES, full_state_conversion
from impl.storage.journal import VERSION
from specs.consensus.raft_membership import MembershipServer
from specs.consensus.raft_reads import Read
from specs.consensus.raft_server import Command, Entry, Node, Timer
from specs.consensus.raft_snapshots import Compacted, Compaction, SnapshotServer
from specs.consensus.raft_store import HintingServer, StoreRequest, StoreServer, StoreState, StoreTimer

Entries = tuple[Entry, ...]
MAX_MESSAGE_BYTES = 4 << 20
"""Maximum total size in bytes of the commands in one message."""
REQUESTS = Codec({}, {machine.State: STATES})
"""The codec for requests and states. Raft treats commands as opaque, so a command is an encoded request."""


def with_store_log(
    server: type[SnapshotServer],
    default: type[HintingServer[Any, Any, Any]] = StoreServer,
    *,
    journal: int = VERSION,
) -> type[SnapshotServer]:
    """Return a subclass of the Raft server `server` whose snapshots hold the store's state.

    The subclass inherits from `default` too, but `server` takes precedence. `journal` is a journal version, and
    selects the protocol that nodes of that version ran.
    """

    # Other server classes do not track responsive peers or learners.
    lagging = mixins_for(journal) if issubclass(default, StoreServer) else ()
    base = server if issubclass(server, default) else frozen(type(server.__name__, (server, default), {}))
    if issubclass(base, MembershipServer):
        base = frozen(type(server.__name__, (*lagging, RunningMembership, base), {}))

    @frozen
    class Storing(base):  # type: ignore[valid-type, misc]  # dynamic base class
        def boot(self, me: Node) -> Compacted:
            server: Compacted = super().boot(me)
            return evolve(server, log=cast(Any, CompactedLog(Applied(apply, machine.State()))))

        def compacted(self, server: Compacted) -> Compacted:
            """Compact the log, folding the covered entries into the snapshot's state."""
            after: Compacted = super().compacted(server)
            return evolve(after, log=cast(Any, log_of(after).compacted(after.covered)))

        def first_entries(self, leader: Compacted) -> Entries:
            """Return the no-op entry that a new leader appends to learn its commit index quickly."""
            return (Entry(leader.current_term, cast(Any, NO_OP)),)

        def follower_of(self, follower: StoreState, leader: Node) -> StoreState:
            """Become a follower of `leader`.

            Fast path for `StoreServer`: a follower that is already in contact with a leader keeps its state,
            unless the membership changed.
            """
            if (
                server is StoreServer
                and follower.hears_leader
                and self.members(follower) == follower.next_index.keys()
            ):
                return follower
            return cast(StoreState, super().follower_of(follower, leader))

        def in_one_message(self, entries: Entries) -> Entries:
            """Return the entries that fit in one message, at least one. The next heartbeat sends more."""
            size = 0
            for count, entry in enumerate(entries):
                size += size_of(entry.command)
                if size > MAX_MESSAGE_BYTES:
                    return entries[: max(1, count)]
            return entries

    Storing.__name__ = Storing.__qualname__ = f"Storing{server.__name__}"
    return Storing


def encode_command(
    operation: op.Operation, read_ms: int, clock: int, session: int = 0, serial: int = 0
) -> bytes:
    """Encode a client operation as a command, stamped with a clock ID and its reading."""
    digest = b""
    if session:
        digest = blake2b(REQUESTS.pack(operation, op.Operation), digest_size=16).digest()
    request = op.Request(operation, read_ms, session, serial, clock, digest)
    command = REQUESTS.pack(request, op.Request)
    if type(operation) is op.Put and type(operation.value) is bytes and len(command) <= MAX_CACHED_BYTES:
        if len(ENCODED) >= MAX_ENCODED:  # leftovers that went to another leader or never committed
            ENCODED.clear()
        ENCODED[command] = request
    return command


ENCODED: dict[bytes, op.Request] = {}
"""A cache from encoded commands to their requests, so that the leader need not decode its own commands.

It holds short writes until they are applied.
"""
MAX_ENCODED = 10_000
MAX_CACHED_BYTES = 1000
"""Maximum size in bytes of a command that is cached."""


def decode_command(command: bytes) -> op.Request:
    """Decode a command into a request."""
    request: op.Request = REQUESTS.unpack(command, op.Request)
    return request


NO_OP = encode_command(op.Get(""), read_ms=0, clock=0)
"""A no-op command that earlier versions also understand."""

decode_cached = lru_cache(maxsize=10_000)(decode_command)
"""Cached decoding for short commands. Each is applied twice: when it commits and when it is compacted."""


def apply(state: machine.State, command: bytes) -> machine.Outcome:
    """Apply a committed command to the state of the store."""
    cached = ENCODED.pop(command, None)
    return machine.apply(
        state, cached or (decode_cached if len(command) <= MAX_CACHED_BYTES else decode_command)(command)
    )


EMPTY = Applied(apply, machine.State())
"""The initial, empty store."""


FULL_STATE = full_state_conversion(apply)
"""The conversion that encodes a snapshot's full state in a message."""


def build_codec(names: Names, content: Conversion[Applied] = FULL_STATE) -> Codec:
    """Build the codec for Raft messages and server states. `content` converts the state inside a snapshot."""
    nodes = node_conversion(names)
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
            raise ValueError("a snapshot must have a last entry if and only if it is not empty")
        members = COMMANDS.from_data(data["members"]) if "members" in data else None
        return evolve(content.from_data(data["state"]), length=length, last=last, configuration=members)

    def log_to_data(log: Any) -> Any:
        """Encode the log field of a message, which holds either entries or a snapshot."""
        return snapshot_to_data(log.snapshot) if isinstance(log, CompactedLog) else plain.plain(log, Entries)

    def log_from_data(data: Any) -> Any:
        if isinstance(data, Mapping):
            return CompactedLog(snapshot_from_data(data))
        return plain.value(data, Entries)

    values: dict[Any, Conversion[Any]] = {
        Command: COMMANDS,
        Node: nodes,
        Entries: Conversion(log_to_data, log_from_data),
        Applied: Conversion(
            snapshot_to_data, snapshot_from_data, Splitter(split_snapshot, partial(join_snapshot, apply))
        ),
        Command | Read: CLIENT_REQUESTS,
        StoreRequest: CLIENT_REQUESTS,
        Timer | Compaction: TIMERS,
        StoreTimer: TIMERS,
    }
    return Codec(names, values, {state: representation_of(state) for state in (Compacted, StoreState)})


CLIENT_REQUESTS: Conversion[Any] = Conversion(
    lambda command: None if isinstance(command, Read) else COMMANDS.to_data(command),
    lambda data: Read() if data is None else COMMANDS.from_data(data),
)
"""Conversion for client requests: a command, or None for a read."""
ALL_TIMERS: dict[str, Any] = {timer.value: timer for kind in get_args(StoreTimer) for timer in kind}
TIMERS: Conversion[Any] = Conversion(lambda timer: timer.value, ALL_TIMERS.__getitem__)
"""Conversion for timers. Their values are unique across all timer enums, so no tag is needed."""
