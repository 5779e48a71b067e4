"""Checks the goals of a `Cluster` in a fault-free ending, from the last state of a run.

A timer is routine if it only sends. Any other timer waits while the messages of a round keep setting it again, as a
follower's election timer does. Each ending draws one group of nodes, and one request for each goal that wants an answer.

That request stays the same in every schedule, or an answered read would excuse a write. Once a node has accepted it, the
client waits for that node's reply, and sends another request only if the goal rejects the reply.
"""

from collections import Counter, deque
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from operator import is_
from random import Random
from typing import Any, NamedTuple

from checker.engine.simulation.cluster import (
    DELIVER,
    FIRE,
    REQUEST,
    RESTART,
    ClusterNodes,
    Flooded,
    SimulatedModel,
    Taken,
    list_in_flight,
)
from checker.engine.simulation.ending import FAIR, SCHEDULES, Ending, Loop, Schedule, Stuck, Unmet
from checker.engine.simulation.library import MAX_IN_FLIGHT
from checker.frontend.declared import Action
from checker.frontend.display.show import show
from checker.lang.cluster import Cluster, RecordingCluster
from checker.lang.goals import Goal, find_id_field
from checker.lang.node_class import BaseNode, handled_types
from checker.lang.protocol import Reply, SetTimer
from checker.lang.system_cluster import TICK
from checker.lang.world import Packet

SPARE_REQUESTS = 3
"""How many request ids a run leaves for its ending."""

RIVALS = 0.4
"""The share of the endings in which another client's request arrives just before the one that must be answered."""

DELAYS = (2, 0, 6, 14)
"""The rounds after which a client settles for a node that does not answer at once. Each failure tries the next."""


class Stall(NamedTuple):
    """The faults have stopped after `healed` states of the trace, but the `connected` nodes do not reach a goal."""

    connected: Sequence[Any]
    healed: int
    trace: Sequence[Taken]
    loop: Loop


class Progress:
    """Checks some goals for one group of nodes. Every call with the same `seed` asks the same of the nodes.

    The last call has `reached` some goals with a `schedule`, found one `unmet`, or given up on one that is `flooded`.
    `mismatched` is a goal that has counted a reply with another `id` than its request, although nothing declares ids.
    """

    def __init__(self, goals: Mapping[str, Goal], group: Sequence[int], seed: int) -> None:
        self.goals, self.group, self.seed = goals, group, seed
        self.reached: list[str] = []
        self.schedule, self.unmet, self.flooded, self.mismatched = FAIR, "", "", ""
        self.requests: dict[str, Any] = {}
        self.failures = Counter[str]()
        self.unanswered = Counter[
            tuple[str, int]
        ]()  # how often each node has been asked in vain, for each goal

    def check(
        self, instance: SimulatedModel, trace: Sequence[Taken], schedules: Sequence[Schedule] = SCHEDULES
    ) -> Stall | None:
        """Return a stall if every schedule fails. Raises Violated."""
        failed = []
        self.requests, self.unanswered, self.failures = {}, Counter(), Counter()
        for schedule in schedules:
            ending, self.schedule = _Ending(ClusterNodes(instance, trace), self, schedule), schedule
            try:
                self.reached = ending.run()
                return None
            except Stuck:
                failed.append(ending)
                self.failures[ending.name] += 1
            except _Excused:
                return None
            except Flooded:
                self.flooded = ending.name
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
    if random.random() >= 0.7:
        return group
    for node in random.sample(group, len(group)):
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
    commands, most = nodes.list_commands(0), nodes.instance.model.requests
    ids = len({identify_request(nodes, each) for each in commands})
    has_ids = ids > 1 and all(_find_id_field(nodes, each) for each in commands)
    requests: int = min(most, ids) if ids > SPARE_REQUESTS or has_ids else most
    return max(requests - SPARE_REQUESTS, (requests + 1) // 2)


def identify_request(nodes: ClusterNodes, value: Any) -> Hashable:
    """Return the id of a command or a reply; the whole value if it has none."""
    field = _find_id_field(nodes, value)
    identity: Hashable = value if field is None else getattr(value, field)
    return identity


def _find_id_field(nodes: ClusterNodes, value: Any) -> str | None:
    return find_id_field(type(nodes.instance.declaration.model), type(value))


class _Excused(Exception):
    """The group need not make progress any more, or its clients have run out of requests."""


class _Ending(Ending):
    def __init__(self, cluster: ClusterNodes, progress: Progress, schedule: Schedule) -> None:
        super().__init__(progress.group, schedule, Random(f"{progress.seed} {schedule}"))
        self.cluster, self._progress, cluster.may_leave = cluster, progress, True
        self._names = [cluster.names[node] for node in self.nodes]
        self._routine: dict[tuple[int, Any], tuple[Any, bool]] = {}  # for the last state of each node
        self._reset: set[tuple[Any, Any]] = set()  # running timers that a message has set again
        self._calls: tuple[Sequence[Taken], list[tuple[int, Taken]]] = (), []
        self.name = next(iter(progress.goals), "")
        self._max_in_flight = MAX_IN_FLIGHT + len(list_in_flight(cluster.world))

    def run(self) -> list[str]:
        """Pursue the goals that apply to the group, and return their names."""
        cluster, reached = self.cluster, []
        outsiders = (node for node in range(cluster.size) if node not in self.nodes)
        if TICK in cluster.instance.known and not cluster.is_lossy and any(map(cluster.is_up, outsiders)):
            raise _Excused  # shortening has dropped a crash, and the messages of that node would arrive in time
        cluster.lose_all(lambda _: True)
        for node in self.nodes:
            cluster.restart(node)
        self.drain()
        for name, goal in self._progress.goals.items():
            self.name, self._goal = name, goal
            if all(map(cluster.is_up, self.nodes)) and is_quorum(cluster, goal, self.nodes):
                if goal.all_accepted:
                    self.pursue(self._find_unanswered, check_first=True)
                if goal.kind == "answers":
                    self._pursue_answer(goal)
                elif goal.makes_requests:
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
            return None if holds else Unmet(self.name, "its condition stays false")
        values = [cluster.evaluate(function, cluster.world.nodes[name]) for name in self._names]
        other = next((index for index, value in enumerate(values) if value != values[0]), None)
        if other is None:
            return None
        first, second = (f"{self._names[index]} has {show(values[index])}" for index in (0, other))
        return Unmet(self.name, f"{first}, while {second}")

    def _list_calls(self, start: int = 0) -> list[tuple[int, Taken]]:
        """Return the numbered steps that concern clients: requests, replies and crashes. Each round reads only its own steps."""
        trace, (seen, calls) = self.cluster.trace, self._calls
        if len(seen) > len(trace) or not all(map(is_, seen, trace)):
            seen, calls = (), []
        calls += (
            (number, step)
            for number, step in enumerate(trace[len(seen) :], len(seen))
            if step.action == REQUEST
            or (number and step.world.down != trace[number - 1].world.down)
            or _list_replies([step])
        )
        self._calls = list(trace), calls
        return [each for each in calls if each[0] >= start]

    def _list_requests(self, start: int = 0) -> list[Any]:
        return [step.arguments[-1] for _, step in self._list_calls(start) if step.action == REQUEST]

    def _find_unanswered(self) -> Unmet | None:
        """Without ids, a node answers its requests in order. A crash ends the wait of its clients."""
        cluster, waiting = self.cluster, list[tuple[int, Any, Any]]()
        for number, step in self._list_calls():
            if step.action == REQUEST:
                waiting = [*waiting, (number, step.arguments[0], step.arguments[1])]
            for me, reply in _list_replies([step]):
                answered = [each for each in waiting if each[1] == me and self._matches(each[2], reply)]
                answered = (
                    answered if _find_id_field(cluster, reply) else answered[:1]
                )  # a retry has the same id
                waiting = [each for each in waiting if each not in answered]
            if step.world.down:
                waiting = [each for each in waiting if each[1] not in step.world.down]
        for number, node, request in waiting:
            if node in self._names and isinstance(request, self._goal.requests or object):
                return Unmet(self.name, f"{node} never answers the request {show(request)} of step {number}")
        return None

    def _matches(self, request: Any, reply: Any) -> bool:
        cluster = self.cluster
        has_ids = None not in (_find_id_field(cluster, reply), _find_id_field(cluster, request))
        return not has_ids or identify_request(cluster, reply) == identify_request(cluster, request)

    def _pursue_with_requests(self, goal: Goal) -> None:
        cluster, start, function = self.cluster, self.length, goal.function
        assert function is not None
        types = deque(self._shuffle_types(self.nodes, Random(self._progress.seed)))
        # An ending has only a few submissions, so each further attempt begins with another type.
        types.rotate(self._progress.failures[self.name])

        def measure() -> Any:
            return cluster.evaluate(function, cluster.world, returns=int | float | tuple)

        baseline = measure() if goal.kind == "grows" else None

        def find_unmet() -> Unmet | None:
            if goal.kind == "reaches":
                return self._find_unmet()
            return None if measure() > baseline else Unmet(self.name, f"the number stays {baseline}")

        def submit(_: int) -> None:
            nodes = self.random.sample(self.nodes, len(self.nodes))
            offers = ((node, self._draw_commands(node, cls, self.random)) for node in nodes for cls in types)
            self._submit(offers, find_unmet)
            # The first accepted request is kept. If that were always a read, no write would get time to commit.
            types.rotate(-1)

        try:
            self.pursue(find_unmet, submit)
        except Stuck:
            if self._lacks_requests(self.nodes, start) and not self._list_requests(start):
                raise _Excused from None
            raise

    def _pursue_answer(self, goal: Goal) -> None:
        cluster, start, progress = self.cluster, self.length, self._progress
        choice = Random(f"{progress.seed} {list(progress.goals).index(self.name)}")
        servers = [node for node in self.nodes if _takes_requests(cluster.world.nodes[cluster.names[node]])]
        targets = [choice.choice(servers)] if goal.everywhere and servers else self.nodes
        types = self._shuffle_types(targets, choice)[: 1 if goal.requests else None]
        where = f"at {cluster.names[targets[0]]}" if goal.everywhere else "at any of them"
        # A patient client lets the nodes settle first, which must not excuse the stall of a later goal.
        delay = DELAYS[(progress.seed % 2 + progress.failures[self.name]) % len(DELAYS)]
        seed = choice.random()
        has_rival = choice.random() < RIVALS
        used = {identify_request(cluster, each) for each in self._list_requests()}

        def find_unmet() -> Unmet | None:
            if not (requests := self._list_requests(start)):
                return Unmet(self.name, f"no request is accepted {where}")
            replies = self._list_answers()
            if any(
                not goal.function or cluster.evaluate(goal.function, each, returns=bool) for each in replies
            ):
                return None
            return Unmet(
                self.name, f"a new `{type(requests[-1]).__name__}` {where} {self._describe_answers()}"
            )

        def submit(number: int) -> None:
            requests = self._list_requests(start)
            if requests and not self._list_answers():
                return
            nodes = self.random.sample(targets, len(targets))
            nodes.sort(key=lambda node: progress.unanswered[self.name, node])
            for commands in self._list_candidates(targets[0], types, seed, used, requests):
                offers = ((node, commands) for node in nodes)
                if accepted := self._submit(
                    offers, find_unmet, waits=number >= delay, has_rival=has_rival and not requests
                ):
                    progress.requests.setdefault(self.name, accepted[0])
                    self.rounds.clear()  # a stall is shown after its request
                    break

        try:
            self.pursue(find_unmet, submit)
        except Stuck:
            steps = [step for step in cluster.trace[start:] if step.action == REQUEST]
            progress.unanswered.update((self.name, cluster.names.index(step.arguments[0])) for step in steps)
            if self._lacks_requests(targets, start) or (
                not steps and self._accepts_any(targets, types, seed)
            ):
                raise _Excused from None
            raise
        request = self._list_requests(start)[-1]
        ids = [getattr(each, "id", None) for each in (request, *self._list_answers())]
        if None not in ids and ids[0] not in ids[1:]:
            progress.mismatched = self.name

    def _list_candidates(
        self,
        node: int,
        types: Sequence[type],
        seed: float,
        used: Collection[Hashable],
        earlier: Sequence[Any],
    ) -> Iterable[list[Any]]:
        """Yield the requests to try, until some node accepts one. Every schedule tries the same ones."""
        chosen = self._progress.requests.get(self.name)
        if chosen is not None and not earlier and identify_request(self.cluster, chosen) not in used:
            return [[chosen]]
        types = types if chosen is None else [type(chosen)]
        return ([command] for cls in types for command in self._draw_commands(node, cls, Random(seed)))

    def _list_last_call(self) -> list[Taken]:
        """Return the last request, and the later steps that concern clients."""
        steps = [step for _, step in self._list_calls()]
        return steps[max(n for n, step in enumerate(steps) if step.action == REQUEST) :]

    def _list_answers(self) -> list[Any]:
        """Return what the client of the last request has heard."""
        asked, request = (steps := self._list_last_call())[0].arguments
        return [reply for me, reply in _list_replies(steps) if me == asked and self._matches(request, reply)]

    def _describe_answers(self) -> str:
        if self._list_answers():
            return "gets only replies that `where` rejects"
        steps = self._list_last_call()
        repliers = {me for me, _ in _list_replies(steps)}
        if steps[0].arguments[0] in repliers:
            return "gets no reply with its id"
        return "gets no reply from the node that was asked" if repliers else "gets no reply"

    def _accepts_any(self, nodes: Sequence[int], types: Sequence[type], seed: float) -> bool:
        """True if some request would be accepted, although not the one to which an earlier schedule has tied this one."""
        cluster, chosen = self.cluster, type(self._progress.requests.get(self.name))
        return chosen in types and any(
            cluster.instance.apply(REQUEST, cluster.world, (cluster.names[node], command))
            for node in nodes
            for cls in types
            if cls is not chosen
            for command in self._draw_commands(node, cls, Random(seed))
        )

    def _lacks_requests(self, nodes: Sequence[int], start: int) -> bool:
        """True if every id was used before `start`. Nodes may then ignore requests with good reason."""
        cluster = self.cluster
        commands = [command for node in nodes for command in self._list_commands(node)]
        if not commands:
            return self._goal.kind == "answers"
        earlier = (step.arguments[-1] for step in cluster.trace[:start] if step.action == REQUEST)
        used = [identify_request(cluster, command) for command in earlier]
        ids = {identify_request(cluster, command) for command in commands if _find_id_field(cluster, command)}
        is_unique = len(ids) > 1 or isinstance(cluster.instance.model, RecordingCluster)
        is_spent = {identify_request(cluster, command) for command in commands} <= set(used)
        return is_unique and is_spent and (len(ids) > 1 or len(set(used)) == len(used))

    def _list_commands(self, node: int) -> list[Any]:
        return [
            each
            for each in self.cluster.list_commands(node)
            if isinstance(each, self._goal.requests or object)
        ]

    def _shuffle_types(self, nodes: Sequence[int], random: Random) -> list[type]:
        types = list(dict.fromkeys(type(command) for node in nodes for command in self._list_commands(node)))
        random.shuffle(types)
        return types

    def _draw_commands(self, node: int, cls: type, random: Random) -> list[Any]:
        """Return a few commands of a type: new ones if there are any, and then some with larger values."""
        cluster = self.cluster
        used = {identify_request(cluster, each) for each in self._list_requests()}
        every, spare = (
            [command for command in offer if type(command) is cls]
            for offer in (self._list_commands(node), cluster.instance.spare_commands)
        )
        new, new_spare = (
            [x for x in each if identify_request(cluster, x) not in used] for each in (every, spare)
        )
        groups = (new, new_spare) if new else (new_spare, every)
        return [command for group in groups for command in random.sample(group, min(8, len(group)))]

    def _submit(
        self,
        offers: Iterable[tuple[int, Sequence[Any]]],
        find_unmet: Callable[[], Unmet | None],
        *,
        waits: bool = True,
        has_rival: bool = False,
    ) -> list[Any]:
        """Submit one request, and prefer one that succeeds at once. The others are undone, since ids are scarce.

        Unless the client `waits`, they all are. Return the requests that a node has accepted.
        """
        cluster, accepted, kept = self.cluster, [], None
        start, world = list(cluster.trace), cluster.world
        for node, commands in offers:
            if any(self._request(node, command, has_rival) for command in commands):
                accepted.append(cluster.trace[-1].arguments[-1])
                self.drain()
                if find_unmet() is None:
                    return accepted
                kept = kept or (cluster.trace, cluster.world)
                cluster.trace, cluster.world = list(start), world
        if kept and waits:
            cluster.trace, cluster.world = kept
        return accepted

    def _request(self, node: int, command: Any, has_rival: bool) -> bool:
        """Give a node a request, if possible just after one with another id. Return False if it is not accepted."""
        cluster, name = self.cluster, self.cluster.names[node]
        length, world = self.length, cluster.world
        if has_rival and _find_id_field(cluster, command):
            used = {identify_request(cluster, each) for each in (command, *self._list_requests())}
            rivals = (x for x in self._list_commands(node) if identify_request(cluster, x) not in used)
            rival = next((each for each in rivals if type(each) is type(command)), None)
            if (
                rival is not None
                and cluster.take(REQUEST, name, rival)
                and cluster.take(REQUEST, name, command)
            ):
                return True
            cluster.rewind(length, world)
        return bool(cluster.take(REQUEST, name, command))

    # -- rounds --

    @property
    def length(self) -> int:
        return len(self.cluster.trace)

    @property
    def in_flight(self) -> Sequence[Any]:
        packets = [
            x for x in list_in_flight(self.cluster.world) if x.sender in self._names and x.to in self._names
        ]
        if len(packets) > self._max_in_flight:
            raise Flooded
        return packets

    def deliver(self, message: Any) -> Iterable[Hashable]:
        self.steps += 1
        if self.cluster.is_ordered:
            message = self.cluster.list_link(message.sender, message.to)[0]
        armed = {(message.to, x) for x in self.cluster.list_timers(self.cluster.names.index(message.to))}
        if not self.cluster.take(DELIVER, message):
            return ()
        steps = self.cluster.trace[-1].effects
        heard = [(me, each.timer) for me, effects in steps for each in effects if isinstance(each, SetTimer)]
        self._reset.update(armed.intersection(heard))
        return heard

    def list_timers(self, node: int) -> Sequence[Any]:
        """The spec's own actions count as timers of one node, unless they are faults."""
        others = self.cluster.instance.others if node == self.nodes[0] else ()
        countdowns = self.cluster.list_countdowns(node)
        due = [timer for timer in self.cluster.list_timers(node) if countdowns.get(timer, 0) <= 0]
        return [*due, *(action for action in others if not action.fault)]

    def is_routine(self, node: int, timer: Any) -> bool:
        if isinstance(timer, Action) or (self.cluster.names[node], timer) in self._reset:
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
        if TICK in cluster.instance.known:
            self._wait_for_timer()
        cluster.lose_all(lambda packet: packet.to not in self._names)
        if not is_quorum(cluster, self._goal, self.nodes):
            raise _Excused
        return cluster.world

    def _wait_for_timer(self) -> None:
        """Let time pass until a timer of the group is due. The nodes that are cut off must not hold it up."""
        cluster = self.cluster
        while min((x for node in self.nodes for x in cluster.list_countdowns(node).values()), default=0) > 0:
            if overdue := cluster.find_overdue():
                if not cluster.take(FIRE, *overdue):
                    return
            elif not cluster.tick():
                return

    def list_shapes(self, start: int, stop: int) -> Sequence[object]:
        return [
            [
                (each.sender, each.to, type(each.message)) if type(each) is Packet else each
                for each in step.arguments
            ]
            for step in self.cluster.trace[start:stop]
        ]


def _list_replies(steps: Iterable[Taken]) -> list[tuple[Any, Any]]:
    """Return each reply with the node that gives it."""
    effects = (pair for step in steps for pair in step.effects)
    return [(me, each.value) for me, own in effects for each in own if isinstance(each, Reply)]


def _takes_requests(state: Any) -> bool:
    return not isinstance(state, BaseNode) or bool(handled_types(type(state), "request"))
