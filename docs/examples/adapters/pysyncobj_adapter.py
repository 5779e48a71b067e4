"""PySyncObj 0.3.11 to 0.3.17: the real `SyncObj` and `FileJournal` on a fake transport, disk and clock."""

import logging
from collections import defaultdict, deque
from functools import cache
from types import SimpleNamespace

from pysyncobj import SyncObj, SyncObjConf, journal, pickle, replicated, syncobj, version
from pysyncobj.node import Node
from pysyncobj.transport import Transport
from quorate import Adapter

syncobj.monotonicTime = lambda: 100.0  # a timer fires when `timeout` moves its deadline into the past
syncobj.random = SimpleNamespace(random=lambda: 0.0)
syncobj.createPoller = lambda _: SimpleNamespace(poll=lambda _: None)
logging.getLogger("pysyncobj").disabled = logging.getLogger("pysyncobj.syncobj").disabled = True

DEADLINES = {"election": "_SyncObj__raftElectionDeadline", "heartbeat": "_SyncObj__newAppendEntriesTime"}
# Fields that never change after boot. Every other field is state, including any that a new release adds.
CONSTANTS = (
    *("conf", "transport", "serializer", "_poller", "Lock", "lock", "properies", "Nodes", "FuncNames"),
    *("_methodToID", "_idToMethod", "raftLog", "commandsQueue", "journalFile", "metaStorer", "on_put"),
)
DICTS, LISTS = (dict, defaultdict), (list, deque)


class Disk:
    """Stands in for both files of a `FileJournal`, so the library decides what survives a restart."""

    def __init__(self):
        self.log, self.meta = b"", {}

    def open(self, name, defaultContent):  # noqa: N803
        """Open the journal, creating it if the disk is empty."""
        self.log = self.log or defaultContent
        return SimpleNamespace(read=lambda start, size: self.log[start : start + size], write=self._write)

    def _write(self, start, data):
        self.log = self.log[:start] + data + self.log[start + len(data) :]
        if start == journal.LAST_RECORD_OFFSET_OFFSET:  # deleted entries would only split equal states
            self.log = self.log[: int.from_bytes(data, "little")]


class Store(SyncObj):
    """The replicated object."""

    @replicated
    def put(self, value):
        """Apply a command."""
        self.count += 1
        self.on_put(self.count, value)


@cache
def decode(command):
    """Return the argument of `put` in a log entry's command, or None for a no-op."""
    return None if command == b"\1" else pickle.loads(command[1:])[1][0]


@cache
def encode(value):
    """Invert `decode`."""
    return b"\1" if value is None else b"\0" + pickle.dumps((0, (value,)))


def capture(value):
    """Return a hashable copy of a field."""
    kind = type(value)
    return frozenset(value.items()) if kind in DICTS else tuple(value) if kind in LISTS else value


class PySyncObj(Adapter):
    """One node. It ticks once after every event."""

    name = f"PySyncObj {version.VERSION}"
    network = "tcp"
    max_nodes = 5
    family = "raft"
    fakes = ("transport", "journal files", "clock", "randomness", "batch size (15 bytes unless set)")

    def boot(self, batch_bytes=15):
        """Start on an empty disk. A command has 14 bytes, so it nearly fills the default batch."""
        self.conf = SyncObjConf(autoTick=False, journalFile="-", appendEntriesBatchSizeBytes=int(batch_bytes))
        self.disk, self.members = Disk(), [Node(node) for node in range(self.nodes)]
        self.restart()

    def restart(self):
        disk, peers = self.disk, [self.members[peer] for peer in self.peers]
        meta = SimpleNamespace(getMeta=lambda: dict(disk.meta), storeMeta=disk.meta.update)
        journal.ResizableFile, journal.MetaStorer = disk.open, lambda _: meta
        self.transport = Transport(None, None, None)
        self.transport.send = self._send
        self.store = store = Store(self.members[self.me], peers, self.conf, transport=self.transport)
        store.count, store.on_put = 0, self.applied
        for peer in peers:
            self.transport._onNodeConnected(peer)
        store.doTick()
        parts = map(vars, (store, store._SyncObj__raftLog, store._SyncObj__commandsQueue, disk))
        self.fields = [(part, name) for part in parts for name in part if not name.endswith(CONSTANTS)]

    def _send(self, node, message):
        if "entries" in message:
            entries = [(decode(command), index, term) for command, index, term in message["entries"]]
            message = message | {"entries": entries}
        self.send(node.id, message)
        return True

    def receive(self, sender, message):
        if "entries" in message:
            message["entries"] = [(encode(value), index, term) for value, index, term in message["entries"]]
        self.transport._onMessageReceived(self.members[sender], message)
        self.store.doTick()

    def timers(self):
        return ["heartbeat" if self.store._isLeader() else "election"]

    def timeout(self, timer):
        setattr(self.store, DEADLINES[timer], 0)
        self.store.doTick()

    def operations(self):
        return ["write"] if self.store._isLeader() else []

    def request(self, id, operation, value):
        self.store.put(value)
        self.store.doTick()

    def view(self):
        store = self.store  # its log begins with a placeholder, which the view leaves out
        return {
            "role": ("follower", "candidate", "leader")[store._SyncObj__raftState],
            "term": store.raftCurrentTerm,
            "log": [(term, decode(command)) for command, _, term in store._SyncObj__raftLog[1:]],
            "commit": store.raftCommitIndex - 1,
        }

    def save(self):
        return tuple([capture(part[name]) for part, name in self.fields])

    fingerprint = save

    def load(self, snapshot):
        for (part, name), value in zip(self.fields, snapshot, strict=True):
            if type(field := part[name]) in DICTS + LISTS:
                field.clear()
                (field.update if type(field) in DICTS else field.extend)(value)
            else:
                part[name] = value
