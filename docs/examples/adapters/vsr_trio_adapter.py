"""vsr-trio 0.3.2, Viewstamped Replication: the real replica and storage code, stepped without Trio."""

import pickle
import types
from contextlib import nullcontext, suppress
from dataclasses import is_dataclass
from importlib.metadata import version
from pathlib import Path

from quorate import Adapter
from vsr import model, replica, storage


@types.coroutine
def sleep(_):
    """Suspend the caller. Nothing else does, so a handler runs to its end in one `send`."""
    yield


replica.trio = types.SimpleNamespace(sleep=sleep, current_time=lambda: 0, move_on_after=nullcontext)
WIRING = {"cfg", "network", "app", "storage", "node_dir", "path", "host"}
GENERATIONS = {"generation", "superblock"}  # these only select a file slot, and grow with every write


class Host:
    """The replica's disk, network and application. It queues what the replica emits."""

    def __init__(self, nodes):
        self.nodes, self.files, self.emitted = nodes, {}, []

    def exists(self, path):
        return path.name in self.files

    def read_bytes(self, path):
        return self.files[path.name]

    def size(self, path):
        return len(self.files[path.name])

    def list_paths(self, parent, pattern):
        return ()  # the log never outgrows its first segment

    async def append_fsync(self, path, data):
        self.files[path.name] = self.files.get(path.name, b"") + data

    async def replace_fsync(self, path, data):
        self.files[path.name] = data

    async def send(self, src, dst, message):
        self.emitted.append(("send", dst, message))

    async def broadcast(self, src, message, include_self=False):
        self.emitted += [("send", dst, message) for dst in range(self.nodes) if include_self or dst != src]

    def validate(self, command):
        return None

    def apply(self, state, command):
        state["count"] = state.get("count", 0) + 1
        self.emitted.append(("applied", state["count"], f"{command.kind} {command.key}"))
        if command.kind == "read":
            return state.get("value")
        state["value"] = command.value
        return None


class Client:
    """The channel on which the replica answers one request."""

    def __init__(self, host, id):
        self.host, self.id = host, id

    async def send(self, response):
        if isinstance(response, model.ClientReply):
            self.host.emitted.append(("reply", self.id, response.result))


def encode(value):
    """Convert a message to JSON data."""
    if is_dataclass(value):
        return {"type": type(value).__name__} | {name: encode(field) for name, field in vars(value).items()}
    return [encode(item) for item in value] if isinstance(value, tuple) else value


def decode(value):
    """Invert `encode`."""
    if isinstance(value, dict):
        return getattr(model, value.pop("type"))(**{name: decode(field) for name, field in value.items()})
    return tuple(map(decode, value)) if isinstance(value, list) else value


def capture(value):
    """Return a hashable copy of all the state that is reachable from a value."""
    if isinstance(value, int | float | str | bytes | model.Prepare | None):
        return value
    if isinstance(value, dict):
        return frozenset((key, capture(item)) for key, item in value.items())
    if isinstance(value, list | tuple | set):
        return frozenset(value) if isinstance(value, set) else tuple(map(capture, value))
    return capture({name: field for name, field in vars(value).items() if name not in WIRING | GENERATIONS})


class VsrTrio(Adapter):
    """One replica of a register. It handles the messages that it sends to itself at once."""

    name = f"vsr-trio {version('vsr-trio')}"
    network = "unordered"  # each message has its own TCP connection
    max_nodes = 5
    object = "register"
    fakes = ("transport", "files", "clock", "event loop", "batch delay (0)")

    def boot(self):
        self._start(Host(self.nodes))

    def restart(self):
        self._start(self.replica.app)

    def _start(self, host):
        config = model.VSRConfig(self.nodes, primary_timeout=0, max_batch_delay=0)
        store = storage.NodeStore.open(Path(), storage=host)
        self.replica = replica.Replica(self.me, config, host, store, host)
        self._flush()

    def _handle(self, message):
        with suppress(StopIteration, ValueError):  # the replica's receive loop also ignores a ValueError
            self.replica.handle(message).send(None)

    def _flush(self):
        emitted = self.replica.app.emitted
        while emitted:
            method, key, value = emitted.pop(0)
            if method == "send" and key == self.me:
                self._handle(value)
            else:
                getattr(self, method)(key, encode(value))

    def receive(self, sender, message):
        self._handle(decode(message))
        self._flush()

    def timers(self):
        return ["heartbeat" if self.operations() else "view change"]

    def timeout(self, timer):
        is_heartbeat = timer == "heartbeat"
        loop = self.replica._heartbeat_loop() if is_heartbeat else self.replica._view_change_watchdog()
        for _ in range(2 if is_heartbeat else 3):  # past the initial sleeps, and once through the loop
            loop.send(None)
        self._flush()

    def operations(self):
        return ["write", "read"] if self.replica.is_primary and self.replica.status == "normal" else []

    def request(self, id, operation, value):
        command = model.Command(operation, str(id), value)
        self._handle(model.LocalRequest(str(id), 1, command, Client(self.replica.app, id)))
        self._flush()

    def view(self):
        node = self.replica
        log = [(entry.view, entry.requests[0].client_id) for entry in node.wal.entries()]
        return {"status": node.status.value, "view": node.view, "log": log, "commit": node.commit_op}

    def fingerprint(self):
        return capture(self.replica)  # `wal` and `store` mirror the files

    def save(self):
        return pickle.dumps(self.replica)

    def load(self, snapshot):
        self.replica = pickle.loads(snapshot)  # noqa: S301
