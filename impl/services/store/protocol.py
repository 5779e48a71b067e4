"""Raft as the store runs it: the code of `specs.consensus`, with runtime representations of commands and snapshots."""

from collections.abc import Mapping
from functools import lru_cache, partial
from hashlib import blake2b
from typing import Any, get_args

from checker.lang import evolve, frozen
from impl.codec import Codec, Conversion, Names, Splitter
from impl.services.store.members import COMMANDS, node_conversion
from impl.services.store.representation import CompactedLogs, NumberedMembers
from impl.services.store.server_state import representation_of
from impl.services.store.snapshot import Applied, CompactedLog
from impl.services.store.snapshot_records import join_snapshot, split_snapshot
from impl.services.store.state_encoding import STATES, full_state_conversion
from impl.storage.journal import PROBING, SPARING_LEARNERS, VERSION
from specs.consensus.raft.deployed import BatchingServer, DeployedServer
from specs.consensus.raft.reads import Read
from specs.consensus.raft.server import Command, Entry, Node, Timer
from specs.consensus.raft.snapshots import Compacted, Compaction, SnapshotServer
from specs.consensus.raft.store import HintingServer, StoreRequest, StoreServer, StoreState, StoreTimer
from specs.store import machine
from specs.store import operations as op

Entries = tuple[Entry, ...]
MAX_MESSAGE_BYTES = 4 << 20
"""Maximum total size in bytes of the commands in one message."""
PROBE_LAG = 16
"""Number of committed entries that a follower may lack before the leader switches to probing it."""
BATCH_ENTRIES = 256
"""Initial number of entries per message to a lagging learner."""
GROWS_AFTER = 64
"""A learner's batch grows by one entry each time it has accepted this many."""
REQUESTS = Codec({}, {machine.State: STATES})
"""The codec for requests and states. Raft treats commands as opaque, so a command is an encoded request."""


def with_store_log(
    server: type[SnapshotServer],
    default: type[HintingServer[Any, Any, Any]] = StoreServer,
    *,
    journal: int = VERSION,
) -> type[SnapshotServer]:
    """Return a subclass of the Raft server `server` whose snapshots hold the store's state.

    The subclass inherits from `default` too, but `server` takes precedence. It adds the rules of
    `specs.consensus.raft.deployed` with the store's constants. `journal` is a journal version, and selects the
    protocol that nodes of that version ran.
    """
    base = server if issubclass(server, default) else frozen(type(server.__name__, (server, default), {}))
    rules: type[Any] = BatchingServer
    hooks: tuple[type[Any], ...] = (CompactedLogs,)
    constants: dict[str, Any] = {"max_message_size": MAX_MESSAGE_BYTES}
    if issubclass(base, StoreServer):
        rules, hooks = DeployedServer, (*hooks, NumberedMembers)
        constants |= {
            "no_op": NO_OP,
            "probes": journal >= PROBING,
            "probe_lag": PROBE_LAG,
            "spares_learners": journal >= SPARING_LEARNERS,
            "batch_entries": BATCH_ENTRIES,
            "grows_after": GROWS_AFTER,
            # The fast paths would bypass the overrides of a server that was written without them.
            "fast_paths": server is StoreServer or issubclass(server, DeployedServer),
        }
    bases = (base,) if issubclass(base, rules) else (rules, base)
    namespace = {"__module__": __name__, "empty_log": empty_log, **constants}
    return frozen(type(f"Storing{server.__name__}", (*hooks, *bases), namespace))


def empty_log(server: object) -> CompactedLog:
    """Return a log whose snapshot is the empty store."""
    return CompactedLog(Applied(apply, machine.State()))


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
"""A command that changes nothing."""

decode_cached = lru_cache(maxsize=10_000)(decode_command)
"""Cached decoding for short commands. Each is applied twice: when it commits and when it is compacted."""


def apply(state: machine.State, command: bytes) -> machine.Outcome:
    """Apply a committed command to the state of the store."""
    decode = decode_cached if len(command) <= MAX_CACHED_BYTES else decode_command
    cached = ENCODED.pop(command, None)
    return machine.apply(state, cached or decode(command))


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
