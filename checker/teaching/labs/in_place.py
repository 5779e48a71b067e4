"""Simulates a whole lab in one process of a Python solution, many times faster than the grader's own search.

That search keeps each node in its own process, and can return to any state. Here a step runs one handler on a live node.
This process runs the student's code, so nothing that it says is believed. It only suggests traces, which the grader
replays on the real nodes.
"""

import json
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from random import Random, getstate, setstate
from types import ModuleType
from typing import Any, NamedTuple

from checker.engine.simulation.library import MIN_AGE
from checker.engine.simulation.scheduler import STORM, Message, draw_partitions
from checker.teaching.lab_driver import Driver, InPlaceDriver, LabNames
from checker.teaching.lab_node import LabNodeHost
from checker.teaching.labs.lab import Lab, LabNode, SolutionNode, read_manifest
from checker.teaching.loop_budget import EndlessLoop
from checker.tools.test.bounds import Stimulus, build_request
from checker.tools.test.interface import Event, Receive, Restart, Timeout, freeze, thaw
from checker.tools.test.labels import name_message
from checker.tools.test.properties import Monitor
from checker.tools.test.simulation import FRAGILITIES, choose_style, play_style
from checker.tools.test.system import CONVENTIONAL_TIMERS
from checker.tools.test.table import Row

MAX_STEPS = 1500
"""Maximum length of a run."""

MAX_TICKS = 10
"""How often an election timer fires in a row until the node sends something. A solution may count ticks."""

EAGER_RUNS = 0.7
"""The share of the runs in which a heartbeat follows each step that changes a node but sends nothing.

A solution that replicates only on its timer would otherwise use up a run's turns before anything happens.
"""

MAX_LATE = 6
"""How many late messages arrive again after each request."""

HEARTBEAT = "heartbeat"

REPEATS = (0, 0, 0.3)
"""In each run, a message arrives twice in a row with one of these probabilities."""

PLANNED_RUNS = 0.8
"""The share of a lab's runs that draw the order of their requests and configuration changes in advance.

Otherwise the clients use up their requests early, and none is left to observe what a later change has lost.
"""

TURNS_PER_ITEM = 20
"""How many turns such a run takes, for each item of its plan, before it gives up."""

BACKLOG_CHANCE, MAX_BACKLOG = 0.8, 30
"""How often a node that has just heard of a configuration change gets its earlier messages again, and how many."""


class _End(BaseException):
    """The run has reached its length."""


class _Suspected(Exception):
    """The run seems to have violated a property."""


class _LiveNode(SolutionNode):
    """Replaces the table behind a `SolutionNode` by the solution's node itself."""

    host: LabNodeHost
    _view: Any = None
    _random_state: Any = None
    _is_stale = True

    def boot(self) -> None:
        options = json.loads(json.dumps(self.options()))
        cluster = {"me": self.me, "nodes": self.nodes, "names": [*self.lab.cluster()]}
        self._run({"type": "boot", **cluster, "options": options})

    def restart(self) -> None:
        self._run({"type": "restart"})

    def receive(self, sender: int, message: Any) -> None:
        self._run({"type": "receive", "sender": sender, "message": message})

    def timeout(self, timer: str) -> None:
        self._run({"type": "timeout", "timer": timer})

    def request(self, id: int, operation: str, value: Any) -> None:
        self._run({"type": "request", "id": id, "operation": operation, "value": value})

    def view(self) -> Any:
        if self._is_stale:
            self._view, self._is_stale = self.host.read_view(self._view), False
        return self._view

    def _run(self, event: dict[str, Any]) -> None:
        sends: list[Any] = []
        outputs: list[Any] = []
        self._is_stale = True
        if self.host.uses_random and self._random_state is not None:  # real nodes share no generator
            setstate(self._random_state)
        self.host.run(event, sends, outputs)
        if self.host.uses_random:
            self._random_state = getstate()
        for send in sends:
            if isinstance(send, tuple):  # the message is still the solution's own object
                self._sends.append(send)
            else:
                self.send(send["to"], send["message"])
        for output in outputs:
            self.reply(output["id"], output["value"])


class _Step(NamedTuple):
    """An event at a node. A message may still be the solution's own object."""

    node: int
    event: Event


class Simulator:
    """The runs of one check. `load` runs the solution's modules, and `on_step` renews the limit on time."""

    def __init__(
        self, lab: Lab, load: Callable[[], Sequence[ModuleType]], on_step: Callable[[], object]
    ) -> None:
        self.lab, self.on_step = lab, on_step
        classes, modules = [*lab.cluster().values()], load()
        # Nodes keep no state in their modules, so they share them. If the lab reads no message, none becomes JSON.
        is_direct = all(
            (cls.send, cls.receive) == (SolutionNode.send, SolutionNode.receive) for cls in classes
        )
        names = LabNames(lab.fired_timers, lab.grader_messages)
        driver = InPlaceDriver if is_direct else Driver
        self.hosts = [
            LabNodeHost((), modules, repr, names, driver) for cls in classes if issubclass(cls, SolutionNode)
        ]
        self.is_direct = is_direct
        self.classes = [_bring_to_life(cls) for cls in classes]
        self.monitor: Monitor | None = None

    def search(self, steps: int, seed: str) -> dict[str, Any]:
        """Take runs of about this many steps in all. Return their counts, and the first suspect's events or None."""
        random, taken, runs = Random(seed), 0, 0
        self.monitor = None  # its tables would grow without limit
        while taken < steps:
            cluster, runs = _Cluster(self, random), runs + 1
            try:
                with suppress(_End):
                    cluster.play()
            except MemoryError:
                raise
            except Exception, SystemExit, EndlessLoop:
                events: list[Any] = []
                with suppress(TypeError):  # the real node has failed earlier, when it sent that message
                    events.extend(map(self._encode, cluster.steps))
                return {"steps": taken + 1, "runs": runs, "events": events}
            taken += max(len(cluster.steps), 10)
        return {"steps": taken, "runs": runs, "events": None}

    def _encode(self, step: _Step) -> list[Any]:
        match step.event:
            case Receive(sender, message):
                data = self.hosts[sender].encode(message) if self.is_direct else thaw(message)
                return [step.node, "receive", sender, data]
            case Timeout(timer):
                return [step.node, "timeout", timer]
            case Restart():
                return [step.node, "restart"]
        return [step.node, "request", step.event.id, step.event.operation]


def _bring_to_life(cls: type[LabNode]) -> type[LabNode]:
    """Return a class in which the lab's calls of `super()` reach `_LiveNode`."""
    if not issubclass(cls, SolutionNode):
        return cls
    return _LiveNode if cls is SolutionNode else type(cls.__name__, (cls, _LiveNode), {})


class _Cluster:
    """Implements the scheduler's `Nodes` for one run. The scheduler holds the messages, so losing one is no step."""

    is_ordered, is_lossy, is_duplicating = False, True, True

    def __init__(self, simulator: Simulator, random: Random) -> None:
        self._simulator, self._random, self.size = simulator, random, len(simulator.classes)
        self._nodes = [cls(me, self.size) for me, cls in enumerate(simulator.classes)]
        self._left = {"timeouts": 0, "requests": 0, "changes": 0, "restarts": 0, **simulator.lab.bounds()}
        self.steps: list[_Step] = []
        self._sent: list[Message] = []
        self._serial = self._requests = self._history = 0
        self._is_eager, self._repeats = random.random() < EAGER_RUNS, random.choice(REPEATS)
        self._plan: list[str] = []  # the budgets of the next operations, last first
        if self._left["changes"] and random.random() < PLANNED_RUNS:
            self._plan = [budget for budget in ("requests", "changes") for _ in range(self._left[budget])]
            random.shuffle(self._plan)
        self._backlogs: list[list[Message]] = [[] for _ in self._nodes]  # including the lost messages
        # For each link whose receiver has not heard of the sender's last change, the serial number at that change.
        self._unaware: dict[tuple[int, int], int] = {}
        self._fragile, self._fragility = random.randrange(self.size), random.choice(FRAGILITIES)
        self._epochs = [0] * self.size  # the serial number at which each node's timers last changed
        self._late: list[list[Message]] = [[] for _ in self._nodes]  # what it has got since from before that

    def play(self) -> None:
        """Boot the nodes, and take a run."""
        self._boot()
        offers = {(tuple(self._timers[me]), tuple(node.operations())) for me, node in enumerate(self._nodes)}
        style = choose_style(self.size, self._random, are_peers=len(offers) == 1)
        left = self._left
        size = max(left["timeouts"] // 2, left["requests"], left["changes"], left["restarts"])
        if self._plan:
            size = 0  # the plan uses up the bounds, so a short run is enough to finish the last requests
        for _ in range(TURNS_PER_ITEM * len(self._plan)):
            if not self._plan:
                break
            self.take_other_step(self._random)
            draw_partitions(self._random, [STORM], [1]).play(self, self._random)
        play_style(self, style, 2 * size, self._random)

    # -- the scheduler's interface --

    def take_sent(self) -> Iterable[Message]:
        sent, self._sent = self._sent, []
        return sent

    def is_up(self, node: int) -> bool:
        return True

    def list_timers(self, node: int) -> Sequence[str]:
        return self._timers[node]

    def fire(self, node: int, timer: str) -> None:
        stimulus, serial = CONVENTIONAL_TIMERS.get(timer), self._serial
        if timer not in self._timers[node] or not (self._left["timeouts"] or stimulus is Stimulus.ROUTINE):
            return
        before = _copy_fields(self._nodes[node]) if stimulus is None else None
        for _ in range(MAX_TICKS if stimulus is Stimulus.TIMEOUT else 1):
            if serial == self._serial and timer in self._timers[node]:
                self._take(node, Timeout(timer))
        # As in `System.classify`, a timer that only sends again is free.
        if stimulus is Stimulus.TIMEOUT or (stimulus is None and before != _copy_fields(self._nodes[node])):
            self._left["timeouts"] -= 1

    def request(self, node: int, random: Random) -> bool:
        if not (operations := sorted(self._nodes[node].operations())):
            return False
        operation = random.choice(operations)
        budget = "changes" if self._monitor.is_change(operation, operations) else "requests"
        if not self._left[budget] or (self._plan and self._plan[-1] != budget):
            return False
        if self._plan:
            self._plan.pop()
        if budget == "changes":
            self._unaware = {(node, other): self._serial for other in range(self.size)}
        self._left[budget], self._requests = self._left[budget] - 1, self._requests + 1
        self._prompt(node, build_request(self._requests, operation))
        for message in self._late[node][-MAX_LATE:]:  # the request may have made one of them look current
            self._take(node, Receive(message.sender, message.content))
        return True

    def deliver(self, message: Message, *, keep: bool) -> None:
        if message.serial < self._epochs[message.to] - MIN_AGE:
            self._late[message.to].append(message)
        for _ in range(2 if self._repeats and self._random.random() < self._repeats else 1):
            self._prompt(message.to, Receive(message.sender, message.content))
        if message.serial > self._unaware.get(message.link, message.serial):
            del self._unaware[message.link]
            if self._random.random() < BACKLOG_CHANCE:
                for old in self._backlogs[message.to][-MAX_BACKLOG:]:
                    self._take(old.to, Receive(old.sender, old.content))
        if message.to == self._fragile and self._random.random() < self._fragility:
            self.crash(message.to, self._random)

    def lose(self, message: Message) -> None:
        pass

    def crash(self, node: int, random: Random) -> None:
        if self._left["restarts"] and self._nodes[node].may_restart():
            self._left["restarts"] -= 1
            self._take(node, Restart())

    def restart(self, node: int) -> None:
        pass

    def take_other_step(self, random: Random) -> None:
        for node in random.sample(range(self.size), self.size):
            if self.request(node, random):
                break

    # -- steps --

    def _boot(self) -> None:
        simulator = self._simulator
        for me, node in enumerate(self._nodes):
            node.lab = simulator.lab
            if isinstance(node, _LiveNode):
                node.host = simulator.hosts[me]
            simulator.on_step()
            node.boot()
            self._post(me)
        self._timers = [sorted(node.timers()) for node in self._nodes]
        self._views = [node.view() for node in self._nodes]
        if simulator.monitor is None:
            booted = [*map(freeze, self._views)]
            simulator.monitor = Monitor(read_manifest(simulator.lab), booted, [simulator.lab])
        self._monitor = simulator.monitor
        self._numbers = [self._monitor.number_view(freeze(view)) for view in self._views]

    def _prompt(self, me: int, event: Event) -> None:
        """Give an event to a node. In an eager run, a heartbeat then announces any change that it has kept quiet."""
        node, serial = self._nodes[me], self._serial
        before = _copy_fields(node) if self._is_eager and HEARTBEAT in self._timers[me] else None
        self._take(me, event)
        is_quiet = self._is_eager and serial == self._serial and HEARTBEAT in self._timers[me]
        if is_quiet and before != _copy_fields(node):
            self._take(me, Timeout(HEARTBEAT))

    def _take(self, me: int, event: Event) -> None:
        if len(self.steps) >= MAX_STEPS:
            raise _End
        self._simulator.on_step()
        self.steps.append(_Step(me, event))
        node, monitor = self._nodes[me], self._monitor
        number, node._outputs = self._numbers[me], []
        match event:
            case Receive(sender, message):
                node.receive(sender, message if self._simulator.is_direct else thaw(message))
            case Timeout(timer):
                node.timeout(timer)
            case Restart():
                node.restart()
            case _:
                node.request(event.id, event.operation, event.value)
        if monitor.reads_views and (view := node.view()) is not self._views[me] and view != self._views[me]:
            self._views[me], self._numbers[me] = view, monitor.number_view(freeze(view))
        row = Row(0, (), tuple(node._outputs))
        if observation := monitor.observe(me, event, (number, self._numbers[me]), row):
            if (history := monitor.record(self._history, observation)) is None:
                self.steps.pop()  # `may_fire` rules the step out, but it cannot be undone
                self._numbers[me] = number
                raise _End
            self._history = history
            self._check()
        self._post(me)
        if (timers := sorted(node.timers())) != self._timers[me]:
            self._timers[me], self._epochs[me], self._late[me] = timers, self._serial, []

    def _check(self) -> None:
        if self._monitor.find_violations((*self._numbers, self._monitor.summarise(self._history))):
            raise _Suspected

    def _post(self, me: int) -> None:
        node, is_direct = self._nodes[me], self._simulator.is_direct
        for to, content in node._sends:
            self._serial += 1
            name: Any = type(content) if is_direct else name_message(content)
            self._sent.append(message := Message(self._serial, me, to, name, content))
            if self._left["changes"] and all(old.content != content for old in self._backlogs[to]):
                self._backlogs[to].append(message)
        node._sends = []


def _copy_fields(node: LabNode) -> Any:
    """Return a shallow copy of a node's state. It misses deeper changes, which only makes a run less eager."""
    if not isinstance(node, _LiveNode):
        return [node.state]
    return {name: x.copy() if type(x) in (list, dict, set) else x for name, x in vars(node.host.node).items()}
