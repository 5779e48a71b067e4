"""A runner computes the same states and effects as the generated handlers, and leaves the earlier state alone."""

from copy import deepcopy
from dataclasses import dataclass
from functools import cached_property
from random import Random

import pytest
from quorate import BaseNode, Map, NodeId, Send, System, frozen, on_message, on_request, on_timer

from checker.engine.simulation.cluster import SimulatedModel
from checker.frontend.reader import declare_written
from checker.lang.node_handlers import list_running_classes
from checker.lang.node_runner import Runners
from checker.lang.node_steps import isolate
from specs.reference.multi_paxos import MultiPaxos
from specs.reference.raft import ReferenceRaft
from specs.reference.two_phase_commit import ReferenceTwoPhaseCommit


@dataclass(frozen=True)
class Put:
    value: int


@dataclass(frozen=True)
class Items:
    items: list[int]


@dataclass(frozen=True)
class Sizes:
    sizes: Map[NodeId, int]


@dataclass
class Cell:
    value: int


class Sharer(BaseNode):
    """It shares objects between its fields and its messages in every way that a check must undo."""

    first: list[int] = []
    second: list[int] = []
    groups: dict[NodeId, list[int]] = {}
    cells: list[Cell] = []
    waiting: set[NodeId] = set()
    queue: dict[int, int] = {}
    sizes: dict[NodeId, int] = {}
    log: list[Sizes] = []

    @cached_property
    def size(self) -> int:
        return len(self.first)

    def start(self) -> None:
        self.second, self.waiting = self.first, self.peers
        self.set_timer("grow")

    @on_request
    def put(self, request: Put) -> None:
        self.queue[request.value] = self.queue.pop(request.value, 0)
        self.groups = dict.fromkeys(self.peers, self.first[:2])
        self.cells = [Cell(self.size)] * 2
        self.sizes = dict.fromkeys(self.nodes, request.value)
        self.log = [*self.log[-1:], Sizes(self.sizes)]  # a dict in the place of a `Map`
        self.broadcast(self.log[-1])

    @on_message
    def note(self, m: Sizes, sender: NodeId) -> None:
        self.sizes[sender] = m.sizes[sender] + 1
        self.log[:1] = [m]

    @on_timer
    def grow(self) -> None:
        self.set_timer("grow")
        self.broadcast(Items(self.first))
        self.first.append(self.size)
        for cell in self.cells[:1]:
            cell.value += 1

    @on_message
    def hear(self, m: Items, sender: NodeId) -> None:
        self.waiting.discard(sender)
        self.groups.get(sender, []).append(len(m.items))
        self.first = self.second = m.items
        m.items.append(0)


@frozen
class Sharing(System[Sharer]): ...


@pytest.mark.parametrize("cls", [Sharing, ReferenceRaft, MultiPaxos, ReferenceTwoPhaseCommit])
def test_random_steps_agree_with_the_generated_handlers(cls):
    model, random = cls(nodes=3), Random(0)
    instance, generated, runners = SimulatedModel(declare_written(model), ()), isolate(model), Runners(model)
    world, commands = instance.start(random)[0].world, instance.list_commands()
    slow, fast = world.nodes.as_dict(), world.nodes.as_dict()
    events = [(me, "start") for me in slow]
    for _ in range(300):
        me, name, *arguments = random.choice(
            [*events[-6:], (random.choice([*slow]), "request", random.choice(commands))]
        )
        earlier = deepcopy(fast[me])
        try:
            expected = getattr(generated, name)(me, slow[me], *arguments)
        except KeyError:  # a timer that was cancelled
            with pytest.raises(KeyError):
                getattr(runners, name)(me, fast[me], *arguments)
            continue
        step = getattr(runners, name)(me, fast[me], *arguments)
        assert fast[me] == earlier
        assert (step and (vars(step[0]), tuple(step[1]))) == (expected and (vars(expected[0]), expected[1]))
        if step is not None:
            slow[me], fast[me] = expected[0], step[0]
            assert [*getattr(fast[me], "queue", ())] == [*getattr(slow[me], "queue", ())]
            events += [(x.to, "receive", me, x.message) for x in step[1] if isinstance(x, Send)]
            events += [(me, "timeout", x.timer) for x in step[1] if hasattr(x, "timer")]
    assert {name for _, name, *_ in events} >= {"receive", "timeout"}


@frozen
class Deaf(Sharing):
    def receive(self, me, node, sender, message):
        return node, ()


def test_a_model_with_a_handler_of_its_own_has_no_runner():
    assert list_running_classes(Sharing)
    assert not list_running_classes(Deaf)
