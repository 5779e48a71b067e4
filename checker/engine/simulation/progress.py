"""Checks the goals of a `Cluster` in a fault-free ending, from the last state of a run.

A timer is routine if it only sends. Any other timer waits while the messages of a round keep setting it again, as a
follower's election timer does. Each ending draws one group of nodes, and one type of request for each goal.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from checker.engine.simulation.cluster import (
    DELIVER,
    FIRE,
    MAX_IN_FLIGHT,
    REQUEST,
    RESTART,
    ClusterNodes,
    Flooded,
    Instance,
    Taken,
    list_in_flight,
)
from checker.engine.simulation.ending import FAIR, SCHEDULES, Ending, Loop, Schedule, Stuck, Unmet
from checker.frontend.declared import Action
from checker.frontend.display.show import show
from checker.lang.cluster import Cluster, RecordingCluster
from checker.lang.goals import Goal, find_id_field
from checker.lang.node_class import BaseNode, handled_types
from checker.lang.protocol import Reply, SetTimer
from checker.lang.world import Packet

SPARE_REQUESTS = 3
"""How many request ids a run leaves for its ending."""


class Stall(NamedTuple):
    """The faults have stopped after `healed` states of the trace, but the `connected` nodes do not reach a goal."""

    connected: Sequence[Any]
    healed: int
    trace: Sequence[Taken]
    loop: Loop


class Progress:
    """Checks some goals for one group of nodes. Every call with the same `seed` asks the same of the nodes.

    The last call has `reached` some goals with a `schedule`, or else found one `unmet`.
    """

    def __init__(self, goals: Mapping[str, Goal], group: Sequence[int], seed: int) -> None:
        self.goals, self.group, self.seed = goals, group, seed
        self.reached: list[str] = []
        self.schedule, self.unmet = FAIR, ""

    def check(
        self, instance: Instance, trace: Sequence[Taken], schedules: Sequence[Schedule] = SCHEDULES
    ) -> Stall | None:
        """Return a stall if every schedule fails. Raises Violated."""
        failed = []
        for schedule in schedules:
            ending, self.schedule = _Ending(ClusterNodes(instance, trace), self, schedule), schedule
            try:
                self.reached = ending.run()
                return None
            except Stuck:
                failed.append(ending)
            except (_Excused, Flooded):
                return None
        # An unlucky schedule may fail earlier than the bug. Among the others, a fair one shows most.
        ending = max(failed, key=lambda each: (each.reached, each.schedule == FAIR))
        self.unmet = ending.rounds[-1].unmet.goal
        loop, nodes = ending.find_loop(self.unmet), ending.cluster
        return Stall(
            [nodes.names[node] for node in self.group], len(trace), nodes.trace[: loop.last.length], loop
        )


def choose_group(nodes: ClusterNodes, goal: Goal, random: Random) -> list[int]:
    """Return all nodes that can run, or as few as the goal allows. This may crash the others. Raises Violated.

    A node stays out only by a fault that the spec declares. Timing assumptions may tell a partition from a crash.
    """
    model = nodes.instance.model
    may_cut = nodes.is_lossy and type(model).may_fire is Cluster.may_fire
    group = [node for node in range(nodes.size) if nodes.is_up(node) or RESTART in nodes.instance.known]
    for node in random.sample(group, len(group)) if random.random() < 0.7 else ():
        smaller = [other for other in group if other != node]
        if is_quorum(nodes, goal, smaller):
            if not may_cut:
                nodes.crash(node, random)
            group = smaller if may_cut or not nodes.is_up(node) else group
    return group


def is_quorum(nodes: ClusterNodes, goal: Goal, group: Sequence[int]) -> bool:
    """True if a group of nodes must reach a goal on its own."""
    if callable(goal.connected):
        connected = frozenset(nodes.names[node] for node in group)
        return bool(group and nodes.evaluate(goal.connected, nodes.world, connected, returns=bool))
    sizes = {"majority": nodes.size // 2 + 1, "all": nodes.size}
    return len(group) >= (sizes.get(str(goal.connected)) or int(goal.connected))


def count_usable_requests(nodes: ClusterNodes) -> int:
    """Return how many requests a run may make, so that some ids are left for its ending."""
    ids, most = len(set(map(identify_request, nodes.list_commands(0)))), nodes.instance.model.requests
    requests: int = min(most, ids) if ids > SPARE_REQUESTS else most
    return max(requests - SPARE_REQUESTS, (requests + 1) // 2)


def identify_request(value: Any) -> Hashable:
    """Return the id of a command or a reply; the whole value if it has none."""
    field = find_id_field(type(value))
    identity: Hashable = value if field is None else getattr(value, field)
    return identity


class _Excused(Exception):
    """The group need not make progress any more, or its clients have run out of requests."""


class _Ending(Ending):
    def __init__(self, cluster: ClusterNodes, progress: Progress, schedule: Schedule) -> None:
        super().__init__(progress.group, schedule, Random(f"{progress.seed} {schedule}"))
        self.cluster, self._progress, cluster.may_leave = cluster, progress, True
        self._names = [cluster.names[node] for node in self.nodes]
        self._routine: dict[tuple[int, Any], tuple[Any, bool]] = {}  # for the last state of each node

    def run(self) -> list[str]:
        """Pursue the goals that apply to the group, and return their names."""
        cluster, reached = self.cluster, []
        cluster.lose_all(lambda _: True)
        for node in self.nodes:
            cluster.restart(node)
        self.drain()
        for name, goal in self._progress.goals.items():
            self._name, self._goal = name, goal
            if all(map(cluster.is_up, self.nodes)) and is_quorum(cluster, goal, self.nodes):
                if goal.makes_requests:
                    self._pursue_with_requests(goal)
                else:
                    self.pursue(self._find_unmet)
                reached.append(name)
        return reached

    # -- goals --

    def _find_unmet(self) -> Unmet | None:
        cluster, function = self.cluster, self._goal.function
        assert function is not None
        if self._goal.kind == "reaches":
            holds = cluster.evaluate(function, cluster.world, frozenset(self._names), returns=bool)
            return None if holds else Unmet(self._name, "its condition stays false")
        values = [cluster.evaluate(function, cluster.world.nodes[name]) for name in self._names]
        other = next((index for index, value in enumerate(values) if value != values[0]), None)
        if other is None:
            return None
        first, second = (f"{self._names[index]} has {show(values[index])}" for index in (0, other))
        return Unmet(self._name, f"{first}, while {second}")

    def _pursue_with_requests(self, goal: Goal) -> None:
        cluster, start, choice = self.cluster, self.length, Random(self._progress.seed)
        servers = [node for node in self.nodes if _takes_requests(cluster.world.nodes[cluster.names[node]])]
        targets = [choice.choice(servers)] if goal.everywhere and servers else self.nodes
        offered = (type(command) for node in targets for command in self._list_commands(node))
        types = sorted(set(offered), key=lambda cls: cls.__name__)
        choice.shuffle(types)
        types = types[:1] if goal.requests and goal.kind == "answers" else types
        baseline = (
            cluster.evaluate(goal.function, cluster.world, returns=int | float | tuple)
            if goal.kind == "grows" and goal.function
            else None
        )
        where = f"at {cluster.names[targets[0]]}" if goal.everywhere else "at any of them"

        def find_unmet() -> Unmet | None:
            requests = _list_requests(cluster.trace[start:])
            if goal.kind == "reaches":
                return self._find_unmet()
            if goal.kind == "grows":
                assert goal.function is not None
                is_met = (
                    cluster.evaluate(goal.function, cluster.world, returns=int | float | tuple) > baseline
                )
                reason = f"the number stays {baseline}"
            elif requests:
                is_met = self._is_answered(cluster.trace[start:])
                reason = f"a new `{type(requests[0]).__name__}` {where} gets no reply"
            else:
                is_met, reason = False, f"no request is accepted {where}"
            return None if is_met else Unmet(self._name, reason)

        def submit() -> None:
            groups = [types]
            if goal.kind == "answers":
                # The first type that is accepted stays, or an answered read would excuse a write.
                accepted = [type(request) for request in _list_requests(cluster.trace[start:])]
                groups = [[cls] for cls in accepted[:1] or types]
            for group in groups:
                if self._submit(targets, group, find_unmet):
                    break

        try:
            self.pursue(find_unmet, submit)
        except Stuck:
            if self._lacks_requests(targets) and not _list_requests(cluster.trace[start:]):
                raise _Excused from None
            raise

    def _lacks_requests(self, nodes: Sequence[int]) -> bool:
        """True if every id has been used, and none twice. Nodes may then refuse all requests with good reason."""
        commands = [command for node in nodes for command in self._list_commands(node)]
        if not commands:
            return self._goal.kind == "answers"
        used = [identify_request(command) for command in _list_requests(self.cluster.trace)]
        ids = {identify_request(command) for command in commands if find_id_field(type(command))}
        is_unique = len(ids) > 1 or isinstance(self.cluster.instance.model, RecordingCluster)
        return is_unique and not any(map(self._list_new_commands, nodes)) and len(set(used)) == len(used)

    def _list_commands(self, node: int) -> list[Any]:
        return [
            each
            for each in self.cluster.list_commands(node)
            if isinstance(each, self._goal.requests or object)
        ]

    def _list_new_commands(self, node: int) -> list[Any]:
        used = set(map(identify_request, _list_requests(self.cluster.trace)))
        return [each for each in self._list_commands(node) if identify_request(each) not in used]

    def _submit(
        self, nodes: Sequence[int], types: Sequence[type], find_unmet: Callable[[], Unmet | None]
    ) -> bool:
        """Submit one request, and prefer one that succeeds at once. The others are undone, since ids are scarce."""
        cluster, accepted = self.cluster, None
        start, world = list(cluster.trace), cluster.world
        for node in self.random.sample(nodes, len(nodes)):
            offers = self._list_new_commands(node), self._list_commands(node), cluster.instance.spare_commands
            for cls in self.random.sample(types, len(types)):
                new, every, spare = ([command for command in each if type(command) is cls] for each in offers)
                chosen = [
                    x for each in (new or every, spare) for x in self.random.sample(each, min(8, len(each)))
                ]
                if any(cluster.take(REQUEST, cluster.names[node], command) for command in chosen):
                    self.drain()
                    if find_unmet() is None:
                        return True
                    accepted = accepted or (cluster.trace, cluster.world)
                    cluster.trace, cluster.world = list(start), world
        if accepted:
            cluster.trace, cluster.world = accepted
        return accepted is not None

    def _is_answered(self, steps: Sequence[Taken]) -> bool:
        requests, where = list[Any](), self._goal.function
        for step in steps:
            requests += _list_requests([step])
            outputs = (each for _, effects in step.effects for each in effects)
            for reply in (each.value for each in outputs if isinstance(each, Reply)):
                is_new = any(
                    identify_request(reply) == identify_request(command)
                    or None in map(find_id_field, (type(reply), type(command)))
                    for command in requests
                )
                if is_new and (where is None or self.cluster.evaluate(where, reply, returns=bool)):
                    return True
        return False

    # -- rounds --

    @property
    def length(self) -> int:
        return len(self.cluster.trace)

    @property
    def in_flight(self) -> Sequence[Any]:
        packets = [
            x for x in list_in_flight(self.cluster.world) if x.sender in self._names and x.to in self._names
        ]
        if len(packets) > MAX_IN_FLIGHT:
            raise Flooded
        return packets

    def deliver(self, message: Any) -> Iterable[Hashable]:
        self.steps += 1
        if self.cluster.is_ordered:
            message = self.cluster.list_link(message.sender, message.to)[0]
        if not self.cluster.take(DELIVER, message):
            return ()
        steps = self.cluster.trace[-1].effects
        return [(me, each.timer) for me, effects in steps for each in effects if isinstance(each, SetTimer)]

    def list_timers(self, node: int) -> Sequence[Any]:
        """The spec's own actions count as timers of one node, unless they are faults."""
        others = self.cluster.instance.others if node == self.nodes[0] else ()
        return [*self.cluster.list_timers(node), *(action for action in others if not action.fault)]

    def is_routine(self, node: int, timer: Any) -> bool:
        if isinstance(timer, Action):
            return False
        cluster = self.cluster
        length, world = len(cluster.trace), cluster.world
        state = world.nodes[cluster.names[node]]
        if (known := self._routine.get((node, timer))) is None or known[0] != state:
            if not self.fire(node, timer):
                return False
            known = self._routine[node, timer] = state, cluster.world.nodes == world.nodes
            cluster.rewind(length, world)
        return known[1]

    def is_postponed(self, node: int, timer: Any, heard: set[Any]) -> bool:
        is_set = not isinstance(timer, Action) and (self.cluster.names[node], timer) in heard
        return is_set and not self.is_routine(node, timer)

    def fire(self, node: int, timer: Any) -> bool:
        if isinstance(timer, Action):
            return self.cluster.take_any(timer, self.random)
        return self.cluster.take(FIRE, self.cluster.names[node], timer)

    def end_round(self) -> object:
        cluster = self.cluster
        cluster.lose_all(lambda packet: packet.to not in self._names)
        if not is_quorum(cluster, self._goal, self.nodes):
            raise _Excused
        return cluster.world

    def list_shapes(self, start: int, stop: int) -> Sequence[object]:
        return [
            [
                (each.sender, each.to, type(each.message)) if type(each) is Packet else each
                for each in step.arguments
            ]
            for step in self.cluster.trace[start:stop]
        ]


def _list_requests(steps: Iterable[Taken]) -> list[Any]:
    return [step.arguments[-1] for step in steps if step.action == REQUEST]


def _takes_requests(state: Any) -> bool:
    return not isinstance(state, BaseNode) or bool(handled_types(type(state), "request"))
