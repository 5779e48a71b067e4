"""The node protocols of the reference services, with the constants and values of a running system.

The models are too small for majorities of three with several leaders and long logs. Here each protocol runs
unchanged in simulated time, while messages are lost, duplicated and reordered and nodes crash.
"""

import heapq
from collections.abc import Callable
from itertools import count
from random import Random
from typing import Any

import pytest

from checker.lang import CancelTimer, Receive, Reply, Request, Send, SetTimer, Start, Timeout
from checker.lang.errors import Location
from checker.tools.history import check_history
from checker.tools.history.events import pair_events, parse_event
from specs.consensus import paxos_register_node as paxos
from specs.consensus.consensus import Acceptor
from specs.consensus.zab_messages import Node
from specs.consensus.zab_store_server import Forward, ZabStoreServer
from specs.consistency.requests import Get, Put, Replica
from specs.consistency.sequential_server import SequentialServer
from specs.consistency.timestamp_replica import TimestampReplica
from specs.counters import counter_replica as counter
from specs.counters import state_based
from specs.fault_tolerance.quorum_replica import QuorumReplica

BIG = 1 << 62
PROTOCOLS: dict[str, tuple[Any, Any]] = {
    "paxos": (paxos.PaxosRegisterNode(acceptors=3, max_ballot=BIG), Acceptor),
    "zab": (ZabStoreServer(nodes=3, max_epoch=BIG, max_iteration=BIG), Node),
    "sequential": (SequentialServer(nodes=3, max_epoch=BIG, max_iteration=BIG), Node),
    "quorum": (QuorumReplica(replicas=3, read_quorum=2, write_quorum=2, max_id=BIG), Replica),
    "timestamp": (TimestampReplica(replicas=3, max_id=BIG, batch=100), Replica),
    "counter": (counter.CounterReplica(replicas=3, max_amount=BIG, updates=BIG), state_based.Replica),
}
DELAYS = {"retry": (0.2, 0.6), "election": (1.0, 2.0), "heartbeat": (0.2, 0.2), "gossip": (0.2, 0.2)}
KEYS: list[Any] = ["a", "b"]
SEEDS = range(4)


def send_order(send: Any) -> tuple[str, int]:
    """A sort key for sends that are made from a set, whose order depends on the hash seed."""
    return str(send.to), send.message.command.id if isinstance(send.message, Forward) else 0


class Simulation:
    """Three nodes and their clients. Faults occur while `faulty` is set."""

    def __init__(self, name: str, seed: int) -> None:
        self.protocol, sort = PROTOCOLS[name]
        self.random = Random(seed)
        self.nodes = [sort(number) for number in (1, 2, 3)]
        self.states = {node: self.protocol.boot(node) for node in self.nodes}
        self.now, self.faulty, self.isolated = 0.0, True, None
        self.queue: list[tuple[float, int, Any, Any]] = []
        self.serials = count()
        self.timers: dict[tuple[Any, Any], int] = {}
        self.accepted: dict[int, Any] = {}
        self.answers: dict[int, Any] = {}
        self.log: list[tuple[str, Any, int]] = []  # "invoke" or "ok", the node, and the request id
        for node in self.nodes:
            self.handle(node, Start())

    def schedule(self, delay: float, node: Any, event: Any) -> int:
        serial = next(self.serials)
        heapq.heappush(self.queue, (self.now + delay, serial, node, event))
        return serial

    def handle(self, node: Any, event: Any) -> None:
        step = self.protocol.step(node, self.states[node], event)
        if step is None:
            return
        if isinstance(event, Request):
            self.accepted[event.command.id] = event.command
            self.log.append(("invoke", node, event.command.id))
        self.states[node], effects = step
        for send in sorted((effect for effect in effects if isinstance(effect, Send)), key=send_order):
            self.send(node, send)
        for effect in effects:
            match effect:
                case SetTimer(timer):
                    delay = self.random.uniform(*DELAYS[timer.value])
                    self.timers[node, timer] = self.schedule(delay, node, Timeout(timer))
                case CancelTimer(timer):
                    self.timers.pop((node, timer), None)
                case Reply(answer):
                    assert answer.id not in self.answers
                    self.answers[answer.id] = answer.value
                    self.log.append(("ok", node, answer.id))

    def send(self, node: Any, send: Any) -> None:
        if not self.faulty:
            self.schedule(0.005, send.to, Receive(node, send.message))
        elif self.isolated not in {node, send.to}:
            for _ in range(self.random.choices([0, 1, 2], [1, 8, 1])[0]):
                delay = self.random.uniform(0, self.random.choices([0.02, 3.0], [19, 1])[0])
                self.schedule(delay, send.to, Receive(node, send.message))

    def advance(self, seconds: float) -> None:
        end = self.now + seconds
        while self.queue and self.queue[0][0] <= end:
            self.now, serial, node, event = heapq.heappop(self.queue)
            if not isinstance(event, Timeout) or self.timers.get((node, event.timer)) == serial:
                self.handle(node, event)
        self.now = end

    def restart(self, node: Any) -> None:
        self.timers = {which: serial for which, serial in self.timers.items() if which[0] != node}
        self.states[node] = self.protocol.recover(node, self.states[node])
        self.handle(node, Start())

    def new_id(self) -> Any:
        return 1 + self.random.getrandbits(62)

    def run(self, new_command: Callable[[Simulation], Any], rounds: int = 120) -> None:
        """Submit requests during faults, then heal the network and let the nodes settle."""
        for _ in range(rounds):
            node = self.random.choice(self.nodes)
            if self.random.random() < 0.08:
                self.restart(node)
            if self.random.random() < 0.08:
                self.isolated = self.random.choice([None, node])
            self.handle(node, Request(new_command(self)))
            self.advance(self.random.choice([0.0, 0.01, 0.6]))
        self.faulty = False
        self.advance(15)

    def call(self, node: Any, command: Any) -> Any:
        """Return the answer to a request, which must arrive within two seconds of simulated time."""
        self.handle(node, Request(command))
        self.advance(2)
        return self.answers[command.id]

    def history(self) -> Any:
        """Return the operations on a store. A node's client continues as a new process if one is still pending."""
        events, current, process = [], dict.fromkeys(self.nodes, 0), {}
        for item, node, request in self.log:
            command = self.accepted[request]
            if item == "invoke":
                previous = current[node]
                is_free = any(event["type"] == "ok" and event["id"] == previous for event in events)
                process[request] = process[previous] if is_free else len(events)
                current[node] = request
            value = getattr(command, "value", self.answers[request] if item == "ok" else None)
            f = "write" if isinstance(command, Put) else "read"
            event = {"process": process[request], "type": item, "f": f, "key": command.key, "id": request}
            events.append({**event, "value": value and value.decode()})
        parsed = [
            parse_event({k: v for k, v in event.items() if k != "id"}, Location("history", line), strict=True)
            for line, event in enumerate(events, 1)
        ]
        return pair_events(parsed).operations


def new_value(simulation: Simulation) -> Any:
    return simulation.random.randbytes(8).hex().encode()


def new_store_command(simulation: Simulation) -> Any:
    key = simulation.random.choice(KEYS)
    if simulation.random.random() < 0.5:
        return Get(simulation.new_id(), key)
    return Put(simulation.new_id(), key, new_value(simulation))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(
    ("name", "model"),
    [
        ("zab", "linearizable"),
        ("quorum", "linearizable"),
        ("sequential", "sequential"),
        ("timestamp", "causal"),
    ],
)
def test_a_store_is_consistent_and_recovers(name: str, model: str, seed: int) -> None:
    simulation = Simulation(name, seed)
    simulation.run(new_store_command)
    assert len(simulation.answers) > 10
    for key in KEYS:
        assert len({simulation.call(node, Get(simulation.new_id(), key)) for node in simulation.nodes}) == 1
    for writer in simulation.nodes:
        value = new_value(simulation)
        simulation.call(writer, Put(simulation.new_id(), KEYS[0], value))
        assert {simulation.call(node, Get(simulation.new_id(), KEYS[0])) for node in simulation.nodes} == {
            value
        }
    assert check_history(simulation.history(), object="register", model=model).holds


@pytest.mark.parametrize("seed", range(20))
def test_a_write_once_register_keeps_its_first_value(seed: int) -> None:
    def new_command(simulation: Simulation) -> Any:
        if simulation.random.random() < 0.6:
            return paxos.Get(simulation.new_id())
        return paxos.Put(simulation.new_id(), new_value(simulation))

    simulation = Simulation("paxos", seed)
    simulation.run(new_command, rounds=30)
    chosen = simulation.call(simulation.nodes[0], paxos.Put(simulation.new_id(), new_value(simulation)))
    for node in simulation.nodes:
        simulation.restart(node)
        assert simulation.call(node, paxos.Get(simulation.new_id())) == chosen
    assert chosen in {put.value for put in simulation.accepted.values() if isinstance(put, paxos.Put)}
    is_known = False
    for event, _, request in simulation.log:
        answer = simulation.answers.get(request, chosen)
        may_be_unset = isinstance(simulation.accepted[request], paxos.Get) and not is_known
        assert event == "ok" or answer == chosen or (answer is None and may_be_unset)
        is_known = is_known or (event == "ok" and answer == chosen)


def test_a_read_of_an_unset_register_writes_nothing() -> None:
    simulation = Simulation("paxos", 0)
    simulation.faulty = False
    before = dict(simulation.states)
    assert simulation.call(simulation.nodes[0], paxos.Get(simulation.new_id())) is None
    assert simulation.states == before


@pytest.mark.parametrize("seed", SEEDS)
def test_counters_converge_to_the_sum(seed: int) -> None:
    simulation = Simulation("counter", seed)
    simulation.run(lambda s: counter.Add(s.new_id(), s.random.randint(-(10**12), 10**12)), rounds=60)
    assert len(simulation.answers) == 60
    total = sum(add.amount for add in simulation.accepted.values())
    assert {simulation.call(node, counter.Get(simulation.new_id())) for node in simulation.nodes} == {total}
