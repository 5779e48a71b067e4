"""The state of a service depends on its keys, not on its history. Nodes run in this process, without sockets."""

from collections import deque
from random import Random

import pytest

from checker.lang import Receive, Reply, Request, Send, SetTimer, Timeout, frozen
from impl.cluster.settings import Timing
from impl.node import Input
from impl.services.assembly import NodeConfig
from impl.services.generic.request_ids import new_id
from impl.services.registry import SIMPLE, assemble
from impl.simulation.protocols import NullCaller
from impl.storage.archive import Archive
from impl.storage.journal import COMPACTING, VERSION
from impl.timers import AWAKE_S, Timers
from specs.consistency import causal_replica
from specs.consistency.requests import Get, Put
from specs.consistency.timestamp_replica import TimestampReplica
from specs.counters import counter_replica

NAMES = ("n1", "n2", "n3")
LOGGED = ("zab", "sequential-store", "timestamp-store", "causal-store")


class Cluster:
    def __init__(self, service, version=VERSION):
        self.service, self.disks = service, {name: {} for name in NAMES}
        self.parts, self.archives, self.queue, self.replies = {}, {}, deque(), []
        self.down, self.sent = set(), 0
        for name in NAMES:
            self.start(name, version)

    def start(self, name, version=VERSION):
        self.down.discard(name)
        parts = self.parts[name] = assemble(self.service, NodeConfig(name, NAMES, {}, Timing(), "", version))
        self.archives[name] = Archive(parts.node.protocol, parts.node.me, parts.codec)
        parts.node.states.update(self.archives[name].states(self.disks[name]))
        self.run(name, *parts.service.start(parts.node, {}))

    def run(self, name, *inputs):
        """Handle inputs, and all messages that follow from them."""
        self.queue.extend((name, input_) for input_ in inputs)
        while self.queue:
            name, input_ = self.queue.popleft()
            if name not in self.down:
                self._step(self.parts[name], name, input_)

    def _step(self, parts, name, input_):
        batch = parts.node.handle([input_])
        parts.service.records(batch)
        for key, value in self.archives[name].changes(batch).items():
            self.disks[name][key] = value
            if value is None:
                del self.disks[name][key]
        parts.node.forget(batch.forgotten)
        parts.service.after_write(batch)
        assert parts.node.failures == 0
        for effect in (effect for step in batch.steps for effect in step.effects):
            if isinstance(effect, Send):
                self.sent += 1
                message = parts.codec.unpack(parts.codec.pack(effect.message, parts.message), parts.message)
                self.queue.append(
                    (parts.names[effect.to], Input(input_.instance, Receive(parts.node.me, message)))
                )
            elif isinstance(effect, Reply):
                self.replies.append(effect.value)

    def tick(self, *names):
        """Fire the timers that are set. Only the named nodes stand for election."""
        for name in NAMES:
            timers = sorted(self.parts[name].node.timers, key=repr)
            self.run(
                name, *(Input(at, Timeout(t)) for at, t in timers if t.name != "ELECTION" or name in names)
            )

    def ask(self, name, command, instance=""):
        self.replies.clear()
        self.run(name, Input(instance, Request(command), NullCaller()))
        (reply,) = self.replies
        return reply.value

    def put(self, name, key, value):
        is_causal = self.service == "causal-store"
        self.ask(name, causal_replica.Write(key, value) if is_causal else Put(new_id(), key, value))

    def get(self, name, key):
        return self.ask(
            name, causal_replica.Read(key) if self.service == "causal-store" else Get(new_id(), key)
        )

    def size(self, name):
        return sum(map(len, self.disks[name].values()))


def write(cluster, rng, count, expected, deletes=True):
    for _ in range(count):
        key = f"k{rng.randrange(10)}"
        expected[key] = None if deletes and rng.random() < 0.1 else rng.randbytes(100)
        cluster.put(rng.choice(NAMES[:2]), key, expected[key])


def assert_caught_up(cluster, expected):
    for name in NAMES:
        cluster.start(name)
    for _ in range(3):
        cluster.tick("n2")
    for name in NAMES:
        assert {key: cluster.get(name, key) for key in expected} == expected


@pytest.mark.parametrize("service", LOGGED)
def test_state_stays_bounded_while_a_node_is_away(service):
    cluster, rng, expected, sizes = Cluster(service), Random(0), {}, []
    cluster.down.add("n3")
    cluster.tick("n1")
    for _ in range(30):
        write(cluster, rng, 100, expected)
        sizes.append(cluster.size("n1"))
    assert max(sizes[15:]) < 1.2 * max(sizes[:15])
    assert_caught_up(cluster, expected)


@pytest.mark.parametrize("service", LOGGED)
def test_full_cluster_of_the_previous_version_continues(service):
    cluster, rng, expected = Cluster(service, COMPACTING - 1), Random(0), {}
    cluster.down.add("n3")
    cluster.tick("n1")
    write(cluster, rng, 1000, expected, deletes=False)
    full = cluster.size("n1")
    assert_caught_up(cluster, expected)
    write(cluster, rng, 10, expected)
    assert_caught_up(cluster, expected)
    assert cluster.size("n1") < full / 2


def test_lagging_zab_server_cannot_lead():
    cluster, expected = Cluster("zab"), {}
    cluster.down.add("n3")
    cluster.tick("n1")
    write(cluster, Random(0), 500, expected)
    cluster.start("n3")
    cluster.down.add("n1")
    cluster.tick("n3")
    assert cluster.parts["n2"].node.states[""].leader != cluster.parts["n3"].node.me
    cluster.tick("n2")
    assert {key: cluster.get("n3", key) for key in expected} == expected


def test_converged_counters_are_silent():
    cluster = Cluster("crdt-counter")
    cluster.down.add("n3")
    cluster.ask("n1", counter_replica.Add(1, 5), "a")
    for _ in range(3):
        cluster.tick()
    assert cluster.parts["n1"].node.timers
    cluster.start("n3")
    for _ in range(4):
        cluster.tick()
    assert [parts.node.timers for parts in cluster.parts.values()] == [set()] * 3
    assert cluster.ask("n3", counter_replica.Get(2), "a") == 5


def test_reads_of_missing_keys_leave_no_instances():
    cluster = Cluster("quorum-register")
    cluster.ask("n1", Put(1, "a", b"1"), "a")
    for number in range(20):
        assert cluster.ask("n1", Get(number + 2, f"k{number % 7}"), f"k{number % 7}") is None
    assert [len(parts.node.states) for parts in cluster.parts.values()] == [2] * 3
    assert cluster.ask("n2", Get(99, "a"), "a") == b"1"


def test_idle_timers_are_slow_until_woken():
    now, scheduled, fired = [0.0], [], []
    timers = Timers(
        {"t": (1, 1)},
        Random(0),
        lambda: now[0],
        lambda s, call: scheduled.append((s, call)),
        fired.append,
        30,
    )
    timers.apply("a", [SetTimer("t")])
    timers.wake("a")
    assert [seconds for seconds, _ in scheduled] == [30, 1]
    now[0] = AWAKE_S
    scheduled[1][1]()
    timers.apply("a", [SetTimer("t")])
    scheduled[0][1]()  # superseded
    assert (len(fired), [seconds for seconds, _ in scheduled]) == (1, [30, 1, 30])


def test_layer_does_not_hide_the_rules_of_a_subclass():
    @frozen
    class Wrong(TimestampReplica):
        def read(self, local, key):
            return b"wrong"

    node = assemble("timestamp-store", NodeConfig("n1", NAMES, {}, Timing(), ""), Wrong).node
    assert node.protocol.read(node.protocol.boot(node.me), "a") == b"wrong"


@pytest.mark.parametrize("service", SIMPLE)
def test_a_service_knows_the_schema_of_the_previous_version(service):
    now, before = (
        assemble(service, NodeConfig("n1", NAMES, {}, Timing(), "", version))
        for version in (VERSION, COMPACTING - 1)
    )
    assert (now.earlier_schema or now.schema) == before.schema
