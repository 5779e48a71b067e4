"""raftos 0.2.6: the real node, roles and storage classes, stepped without asyncio. It takes no snapshots."""

import asyncio
import io
from contextlib import suppress
from importlib.metadata import version
from types import SimpleNamespace

from quorate import Adapter
from raftos import configure, serializers, server, state, storage

configure({"serializer": serializers.JSONSerializer, "log_path": "."})
TIMERS = {
    "follower": {"election": "election_timer"},
    "candidate": {"give up": "election_timer"},
    "leader": {"heartbeat": "heartbeat_timer", "step down": "step_down_timer"},
}


class Timer:
    """A timer that only the search fires. Those of the current role are always running."""

    def __init__(self, interval, callback):
        self.fire = callback
        self.start = self.stop = self.reset = lambda: None


class Future:
    """A result that the adapter does not wait for."""

    def __init__(self, loop):
        self.set_result = lambda _: None

    def __await__(self):
        yield


class File(io.BytesIO):
    """A file in a dictionary."""

    def __init__(self, files, name, mode):
        if "r" in mode and name not in files:
            raise FileNotFoundError(name)
        super().__init__(b"" if "w" in mode else files.get(name, b""))
        self.seek(0, io.SEEK_END if "a" in mode else io.SEEK_SET)
        self.files, self.name = files, name

    def close(self):
        self.files[self.name] = self.getvalue()
        super().close()


class Raftos(Adapter):
    """One node. After each event it runs its tasks in the order of their creation, as asyncio does."""

    name = f"raftos {version('raftos')}"
    network = "unordered"  # UDP
    max_nodes = 5
    family = "raft"
    fakes = ("transport", "files", "timers", "event loop")

    def boot(self):
        self.files, self.tasks = {}, []
        self.restart()

    def restart(self):
        self._install_fakes()
        node = server.Node(("node", self.me), loop=None)
        server.Node.nodes.clear()
        for peer in self.peers:
            node.update_cluster(("node", peer))
        node.cluster = sorted(node.cluster)  # the order of a set of strings differs between processes
        self.state, apply = node.state, node.state.state_machine.apply

        def record(command):
            apply(command)
            self.applied(node.state.log.last_applied + 1, command["key"])

        self.state.state_machine.apply = record
        self._run(self.state.start)

    def _install_fakes(self):
        """Point the library's globals at this node, since all nodes share them."""
        state.Timer, storage.open = Timer, lambda name, mode: File(self.files, name, mode)
        state.asyncio = server.asyncio = SimpleNamespace(
            ensure_future=lambda task, loop: self.tasks.append(task),
            iscoroutinefunction=lambda _: False,
            Future=Future,
            futures=asyncio,
            Queue=lambda loop: SimpleNamespace(put=self._put),
        )

    async def _put(self, datagram):
        self.send(datagram["destination"][1], datagram["data"])

    def _run(self, callback, *arguments):
        self._install_fakes()
        try:
            callback(*arguments)
        finally:
            while self.tasks:
                with suppress(StopIteration):
                    self.tasks.pop(0).send(None)

    @property
    def role(self):
        return type(self.state.state).__name__.lower()

    def receive(self, sender, message):
        self._run(self.state.request_handler, message | {"sender": ("node", sender)})

    def timers(self):
        return TIMERS[self.role]

    def timeout(self, timer):
        self._run(getattr(self.state.state, TIMERS[self.role][timer]).fire)

    def operations(self):
        return ["write"] if self.role == "leader" else []

    def request(self, id, operation, value):
        self._run(self.tasks.append, self.state.state.execute_command({"key": value}))

    def view(self):
        log = self.state.log
        entries = [(entry["term"], entry["command"]["key"]) for entry in log.cache]
        return {
            "role": self.role,
            "term": self.state.storage.term,
            "log": entries,
            "commit": log.commit_index,
        }

    def fingerprint(self):
        role = self.state.state  # the rest of its fields are timers and references
        counters = [getattr(role, name, None) for name in ("vote_count", "request_id")]
        responses = {id: sorted(peers) for id, peers in getattr(role, "response_map", {}).items()}
        log = {name: field for name, field in vars(self.state.log).items() if name != "serializer"}
        return repr((self.role, counters, responses, log, sorted(self.files.items())))
