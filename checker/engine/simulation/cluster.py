"""A `Cluster` as the scheduler's nodes. It runs the spec's own actions on Python values, without checking types.

Calling the actions, and not the handlers, keeps what a spec overrides: its first state, history and timing assumptions.
Nothing here is trusted: a counterexample is reported only after the reference engine has replayed it.
"""

import copy
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from inspect import isfunction
from itertools import islice
from random import Random
from typing import Any, NamedTuple

from checker.engine.simulation.library import DISK_LOSSES, MAX_IN_FLIGHT
from checker.engine.simulation.scheduler import Message
from checker.frontend.declared import Action, Declaration, Property
from checker.frontend.parameters import Parameter
from checker.frontend.touched_fields import find_touched_fields
from checker.lang.cluster import Cluster
from checker.lang.errors import Location, SpecError
from checker.lang.freezing import thaw
from checker.lang.goals import takes_model
from checker.lang.node_class import list_countdowns
from checker.lang.node_handlers import list_running_classes
from checker.lang.node_runner import Runners
from checker.lang.node_steps import STEPS, copy_value, isolate
from checker.lang.plain import field_names, python_class
from checker.lang.protocol import Send
from checker.lang.records import evolve
from checker.lang.system_cluster import LOSE_DISK, TICK, list_environment_methods
from checker.lang.thawed import seal
from checker.lang.values import order
from checker.lang.world import Packet
from checker.lang.wrappers import as_written

DELIVER, COPY, FIRE, REQUEST = "network_delivers", "network_delivers_a_copy", "timer_fires", "client_requests"
CRASH, RESTART, LOSE = "node_crashes", "node_restarts", "network_loses"

PARAMETERS = {
    DELIVER: ["packet"],
    COPY: ["packet"],
    FIRE: ["node", "timer"],
    REQUEST: ["node", "command"],
    CRASH: ["node"],
    RESTART: ["node"],
    LOSE: ["begun", "lost"],
    LOSE_DISK: ["node"],
    TICK: [],
}
"""The actions that the scheduler knows. Any other gets random arguments."""

RAISES = "raises "
"""The prefix of a finding's name if the spec has raised an exception."""

MAX_VALUES = 20_000
"""Maximum number of values of a type that are listed."""


class Taken(NamedTuple):
    """A step: its action, the state after it, and the effects of each node that has acted."""

    action: str
    arguments: tuple[Any, ...]
    world: Any
    effects: Sequence[tuple[Any, Sequence[Any]]] = ()


Trace = Sequence[Taken]


class Violated(Exception):
    """The last step of a trace has violated a property, or has raised an exception."""

    def __init__(self, name: str, trace: Sequence[Taken]) -> None:
        self.name, self.trace = name, list(trace)


class Flooded(Exception):
    """More than `MAX_IN_FLIGHT` messages are in flight."""


class SimulatedModel:
    """A cluster with given constants, and the properties to check. `steps` counts the calls of its actions.

    If it `drops_errors`, a step that raises is not taken, as on a running node. `poll` may raise to end a run.
    An ending tries the `spare_commands` if no other is accepted, as when every bid must be higher than the last.
    """

    def __init__(self, declaration: Declaration, properties: Sequence[Property]) -> None:
        self.declaration, self.steps, self.drops_errors = declaration, 0, False
        self.poll: Callable[[], None] = lambda: None
        self.spare_commands: Sequence[Any] = ()
        self.model: Any = copy.copy(isolate(declaration.model))
        self.runners = Runners(declaration.model) if list_running_classes(type(declaration.model)) else None
        self.actions = {action.name: action for action in (*declaration.initial, *declaration.actions)}
        self._environment = list_environment_methods(type(declaration.model))
        self.known = {
            name
            for name, action in self.actions.items()
            if [parameter.name for parameter in action.parameters] == PARAMETERS.get(name)
            and name in self._environment
        }
        self.others = [action for action in declaration.actions if action.name not in self.known]
        self.properties = properties
        self._checks = [(prop, as_written(prop.function), self._find_read(prop)) for prop in properties]
        self._functions = {name: as_written(action.function) for name, action in self.actions.items()}
        self._effects: list[tuple[Any, Sequence[Any]]] = []
        self._domains: dict[int, list[Any]] = {}
        self.starts: list[Taken] = []
        self._calls, self._costs = 0, Counter[str]()
        self._install_hooks()

    def focus(self, name: str, properties: Sequence[Property]) -> SimulatedModel:
        """Return a copy that looks for one finding: a violation of one of the properties, or an exception."""
        is_error = name.startswith(RAISES)
        focused = SimulatedModel(
            self.declaration, [prop for prop in properties if is_error or prop.name == name]
        )
        focused.drops_errors, focused.spare_commands = not is_error, self.spare_commands
        return focused

    def _install_hooks(self) -> None:
        model, after, remember = self.model, self.model.after, self.model.remember

        def watch(w: Any, me: Any, step: Any) -> Any:
            self._effects.append((me, effects := tuple(step[1])))
            return after(w, me, (step[0], effects))

        def call(handler: Callable[..., Any], *arguments: Any) -> Any:
            self._calls += 1
            return handler(*arguments)

        handlers = self.runners or model
        vars(model).update({name: partial(call, getattr(handlers, name)) for name in STEPS}, after=watch)
        if self.declaration.plain and type(model).remember is not Cluster.remember:
            vars(model)["remember"] = lambda history, *rest: remember(copy_value(history), *rest)

    def _find_read(self, prop: Property) -> Collection[str]:
        function, cls = as_written(prop.function), type(self.declaration.model)
        is_step = prop.kind == "step"  # it may forbid a step that leaves its fields unchanged
        world = python_class(self.declaration.state.cls)
        read = None if is_step else find_touched_fields(function, 1, cls, world, may_return=False)
        return frozenset(field_names(world)) if read is None else read

    def start(self, random: Random) -> Trace:
        """Return a trace of one initial state, if there is any. Most arguments may give none, so a few are kept."""
        for _ in range(0 if self.starts else MAX_VALUES):
            source = random.choice(self.declaration.initial)
            if (arguments := self.draw_arguments(source, None, random, subsets=False)) is not None:
                self.starts += filter(None, [self.apply(source.name, None, arguments)])
            if len(self.starts) == 8:
                break
        return [random.choice(self.starts)] if self.starts else []

    def apply(self, action: str, world: Any, arguments: tuple[Any, ...]) -> Taken | None:
        """Call an action, or with no `world` an initial function. Return None if it is disabled."""
        self.steps += 1
        if not self.steps % 64:
            self.poll()
        effects = self._effects = list[tuple[Any, Sequence[Any]]]()
        function = self._functions[action]
        if world is None:
            after = function(self.model, *arguments)
        elif self.declaration.plain and self.is_own(action):
            draft = copy_world(world)  # an action of the spec's own may change a node in place
            after = function(self.model, draft, *arguments) or (draft if self.actions[action].draft else None)
        else:
            after = function(self.model, world, *arguments)
        return None if after is None else Taken(action, arguments, after, effects)

    def list_commands(self) -> Sequence[Any]:
        """Return the commands, unless they depend on the state."""
        is_fixed = REQUEST in self.known and self.actions[REQUEST].parameters[1].over_type
        return self.list_values(self.actions[REQUEST], 1, None, ()) if is_fixed else ()

    def limit_commands(self, commands: Sequence[Any]) -> None:
        """Let clients send only these commands."""
        self._domains[id(self.actions[REQUEST].parameters[1])] = list(commands)

    def is_own(self, action: str) -> bool:
        """True if the spec defines or overrides an action."""
        return self._functions[action] is not self._environment.get(action)

    def is_inside(self, world: Any) -> bool:
        """True if a state is within the model's boundary."""
        return all(as_written(prop.function)(self.model, world) for prop in self.declaration.boundary)

    def list_values(self, action: Action, index: int, world: Any, earlier: Sequence[Any]) -> Sequence[Any]:
        """Return the domain of a parameter, in a fixed order."""
        parameter = action.parameters[index]
        if (values := self._domains.get(id(parameter))) is not None:
            return values
        if parameter.over_type:
            values = [
                seal(thaw(parameter.type, each)) for each in islice(parameter.type.members(), MAX_VALUES)
            ]
        else:
            values = sorted(self._find_domain(action, parameter, world, earlier), key=order)
        if parameter.field is None and not parameter.arguments:
            self._domains[id(parameter)] = values
        return values

    def _find_domain(self, action: Action, parameter: Parameter, world: Any, earlier: Sequence[Any]) -> Any:
        if parameter.field is not None:
            return getattr(world, parameter.field)
        assert parameter.function is not None
        named = {"": world} | {
            each.name: value for each, value in zip(action.parameters, earlier, strict=False)
        }
        return as_written(parameter.function)(self.model, *map(named.get, parameter.arguments))

    def allows(self, name: str, world: Any, arguments: Sequence[Any]) -> bool:
        """True if arguments are in the domains that depend on the state."""
        action = self.actions[name]
        for index, (parameter, value) in enumerate(zip(action.parameters, arguments, strict=True)):
            if parameter.function and as_written(parameter.function) is Cluster.deliverable:
                is_allowed = value.to not in world.down and value in list_heads(world, value.sender, value.to)
            elif parameter.over_type:
                is_allowed = True
            else:
                domain = self._find_domain(action, parameter, world, arguments[:index])
                is_allowed = all(member in domain for member in (value if parameter.subsets else [value]))
            if not is_allowed:
                return False
        return True

    def draw_arguments(
        self, action: Action, world: Any, random: Random, *, subsets: bool = True
    ) -> tuple[Any, ...] | None:
        """Return random arguments; None if a domain is empty. Without `subsets`, each subset is empty."""
        arguments: list[Any] = []
        for index, parameter in enumerate(action.parameters):
            values = (
                () if parameter.subsets and not subsets else self.list_values(action, index, world, arguments)
            )
            if parameter.subsets:
                arguments.append(frozenset(value for value in values if random.random() < 0.5))
            elif values:
                arguments.append(random.choice(values))
            else:
                return None
        return tuple(arguments)

    def find_false(self, lemmas: Iterable[Property], world: Any) -> Property | None:
        """Return a lemma that is false in a state. One that raises says nothing."""
        for lemma in lemmas:
            with suppress(Exception):
                if not as_written(lemma.function)(self.model, world):
                    return lemma
        return None

    def find_violation(self, before: Any, after: Any, *, is_thorough: bool) -> str | None:
        """Return the first property that a step violates. An invariant whose fields are unchanged still holds.

        A property that calls the handlers can cost a hundred steps. Unless `is_thorough`, it gets a share of the calls.
        """
        changed = {
            name
            for name in field_names(type(after))
            if before is None
            or ((old := getattr(before, name)) is not (new := getattr(after, name)) and old != new)
        }
        for prop, holds, read in self._checks:
            states = (before, after) if prop.kind == "step" else (after,)
            is_affordable = is_thorough or self._costs[prop.name] <= self.steps // 2
            if states[0] is not None and is_affordable and not changed.isdisjoint(read):
                calls = self._calls
                if not holds(self.model, *states):
                    return prop.name
                self._costs[prop.name] += self._calls - calls
        return None


class ClusterNodes:
    """One trace of an instance, which the scheduler extends by at most `requests` requests. Raises Violated.

    It stays within the boundary unless it `may_leave`. After that, properties are no longer checked.
    """

    def __init__(self, instance: SimulatedModel, trace: Sequence[Taken], requests: int = 0) -> None:
        self.instance, self.trace, self.world = instance, list(trace), trace[-1].world
        self.names = list(self.world.nodes)
        self.size, self.requests = len(self.names), requests
        model = instance.model
        self.is_ordered, self.is_lossy = model.fifo, LOSE in instance.known
        self.is_duplicating = COPY in instance.known
        self.is_thorough = self.may_leave = self._has_left = False
        self.delays: dict[int, int] = {}
        """For each length of the trace, how late the message was that changed a node in its last step."""
        self._seen = self._sent = 0

    def take(self, action: str, *arguments: Any) -> bool:
        """Take a step and check it. Return False if it is disabled, or changes nothing."""
        instance, before, step = self.instance, self.world, None
        if action not in instance.actions:
            return False
        try:
            if instance.allows(action, before, arguments):
                step = instance.apply(action, before, arguments)
            if step is None or (action == REQUEST and _is_ignored(before, step)):
                return False
            name = (
                None
                if self._has_left
                else instance.find_violation(before, step.world, is_thorough=self.is_thorough)
            )
            if name is None and not instance.is_inside(step.world):
                if not self.may_leave:
                    return False
                self._has_left = True
        except SpecError:
            raise
        except Exception as error:
            if instance.drops_errors:
                return False
            raise Violated(
                RAISES + type(error).__name__, [*self.trace, Taken(action, arguments, None)]
            ) from error
        self.trace.append(step)
        self.world = step.world
        if name is not None:
            raise Violated(name, self.trace)
        return True

    def evaluate(self, function: Callable[..., Any], *arguments: Any, returns: Any = object) -> Any:
        """Call a function of a goal, whose result must be an instance of the class that it `returns`."""
        try:
            value = function(*([self.instance.model] if takes_model(function) else []), *arguments)
            if not isinstance(value, returns):
                raise TypeError(
                    f"it returns a {type(value).__name__}, and not a {'bool' if returns is bool else 'number'}"
                )
        except Exception as error:
            at = (
                Location(function.__code__.co_filename, function.__code__.co_firstlineno)
                if isfunction(function)
                else None
            )
            raise SpecError(
                "model/goal", f"the function of a goal has failed: {type(error).__name__}: {error}", at=at
            ) from error
        return value

    def list_link(self, sender: Any, to: Any) -> list[Any]:
        """Return the messages in flight on a link, oldest first."""
        return [each for each in list_in_flight(self.world) if each.sender is sender and each.to is to]

    def lose_all(self, is_lost: Callable[[Any], bool]) -> None:
        """Lose the messages of some links, if the network is lossy."""
        for packet in filter(is_lost, list_in_flight(self.world) if self.is_lossy else ()):
            self.world = self.instance.model.without(self.world, packet)

    def rewind(self, length: int, world: Any) -> None:
        """Return to an earlier point of the trace."""
        del self.trace[length:]
        self.world = world

    # -- the scheduler's interface --

    def take_sent(self) -> Iterator[Message]:
        """See `Nodes`. Raises Flooded."""
        later = (packet for index in range(self._seen, len(self.trace)) for packet in self._list_sent(index))
        packets, self._seen = later if self._seen else list_in_flight(self.world), len(self.trace)
        for packet in packets:
            if self._sent % 64 == 0 and len(list_in_flight(self.world)) > MAX_IN_FLIGHT:
                raise Flooded
            sender, to = self.names.index(packet.sender), self.names.index(packet.to)
            self._sent += 1
            yield Message(self._sent, sender, to, type(packet.message).__name__, packet)

    def _list_sent(self, index: int) -> Iterable[Any]:
        """An action of the spec's own may put messages into the network without any effect of a node."""
        before, step = self.trace[index - 1 : index + 1]
        sent = [packet for _, packet in list_sends(step)]
        if not self.instance.is_own(step.action):
            return sent
        expected = Counter([*sent, *list_in_flight(before.world)])
        return *sent, *(Counter(list_in_flight(step.world)) - expected).elements()

    def is_up(self, node: int) -> bool:
        """See `Nodes`."""
        return self.names[node] not in self.world.down

    def list_timers(self, node: int) -> list[Any]:
        """See `Nodes`. Whether one may fire is left to the action."""
        return sorted(self.world.timers[self.names[node]], key=order) if FIRE in self.instance.known else []

    def fire(self, node: int, timer: Any) -> None:
        """See `Nodes`. Time passes until this timer may fire, or another one must, which then fires instead.

        So the chosen timer is as early as the drift allows, and all others are as late.
        """
        while TICK in self.instance.known and self.list_countdowns(node).get(timer, 0) > 0:
            if overdue := self.find_overdue():
                self.take(FIRE, *overdue)
                return
            if not self.tick():
                return
        self.take(FIRE, self.names[node], timer)

    def list_countdowns(self, node: int) -> Mapping[Any, int]:
        """Return the ticks that are left of each timer with a duration."""
        return list_countdowns(self.world.nodes[self.names[node]])

    def find_overdue(self) -> tuple[Any, Any] | None:
        """Return a node with a timer that must fire before time can pass, and that timer."""
        for node, name in enumerate(self.names):
            for timer, ticks in self.list_countdowns(node).items():
                if ticks <= -self.instance.model.drift:
                    return name, timer
        return None

    def tick(self) -> bool:
        """Let one tick pass, or return False. If a message holds time up, it arrives instead."""
        if self.take(TICK):
            return True
        oldest = sorted(self.world.waited[-1], key=order) if self.world.waited else list_in_flight(self.world)
        if self.instance.model.max_delay is not None:
            for head in (head for packet in oldest for head in self._find(packet)):
                if self.take(DELIVER, head):
                    break
        return False

    def list_commands(self, node: int) -> Sequence[Any]:
        """Return the commands that clients may send to a node."""
        if REQUEST not in self.instance.known:
            return ()
        return self.instance.list_values(self.instance.actions[REQUEST], 1, self.world, [self.names[node]])

    def request(self, node: int, random: Random) -> bool:
        """See `Nodes`."""
        commands = self.list_commands(node) if self.world.requests < self.requests else ()
        chosen = random.sample(commands, min(4, len(commands)))
        return any(self.take(REQUEST, self.names[node], command) for command in chosen)

    def deliver(self, message: Message, *, keep: bool) -> None:
        """See `Nodes`."""
        for packet in self._find(message.content):
            nodes = self.world.nodes
            if self.take(COPY if keep else DELIVER, packet) and self.world.nodes != nodes:
                self.delays[len(self.trace)] = self._sent - message.serial

    def lose(self, message: Message) -> None:
        """See `Nodes`. The trace does not record this, since the model loses a message when it is sent."""
        for packet in self._find(message.content):
            self.world = self.instance.model.without(self.world, packet)

    def _find(self, packet: Any) -> Sequence[Any]:
        heads = list_heads(self.world, packet.sender, packet.to)
        return list(heads) if self.is_ordered else ([packet] if packet in heads else [])

    def crash(self, node: int, random: Random) -> None:
        """See `Nodes`."""
        if CRASH in self.instance.known and self.world.crashes < self.instance.model.crashes:
            has_crashed = self.take(CRASH, self.names[node])
            if has_crashed and LOSE_DISK in self.instance.known and random.random() < DISK_LOSSES:
                self.take(LOSE_DISK, self.names[node])

    def restart(self, node: int) -> None:
        """See `Nodes`."""
        if RESTART in self.instance.known:
            self.take(RESTART, self.names[node])

    def take_other_step(self, random: Random) -> None:
        """See `Nodes`."""
        if TICK in self.instance.known:
            self.take(TICK)
        if self.instance.others:
            action, length, world = random.choice(self.instance.others), len(self.trace), self.world
            self.take_any(action, random)
            if self.world.crashes > self.instance.model.crashes or self.world.requests > self.requests:
                self.rewind(length, world)

    def take_any(self, action: Action, random: Random) -> bool:
        """Try an action with a few random arguments."""
        for _ in range(4):
            arguments = None
            # A domain may call a handler that raises, which the plain step will show.
            with suppress(Exception):
                arguments = self.instance.draw_arguments(action, self.world, random)
            if arguments is not None and self.take(action.name, *arguments):
                return True
        return False


def list_in_flight(world: Any) -> list[Any]:
    """Return all messages in flight, those of a link oldest first."""
    queued = (Packet(a, b, message) for (a, b), messages in world.links.pairs() for message in messages)
    return [*queued, *world.in_flight.elements()]


def list_heads(world: Any, sender: Any, to: Any) -> Collection[Any]:
    """Return a collection with the messages of a link that may arrive next, and perhaps those of other links."""
    link = world.links[sender, to]
    return [Packet(sender, to, link[0])] if link else world.in_flight


def list_sends(step: Taken) -> Iterator[tuple[int, Any]]:
    """Yield each message of a step, with its position among the effects of its sender."""
    for me, effects in step.effects:
        for index, effect in enumerate(effects):
            if isinstance(effect, Send):
                yield index, Packet(me, effect.to, effect.message)


def copy_world(world: Any) -> Any:
    """Return a state that shares no mutable object with this one."""
    return evolve(world, nodes=copy_value(world.nodes), history=copy_value(world.history))


def _is_ignored(before: Any, step: Taken) -> bool:
    return step.world.nodes == before.nodes and not any(effects for _, effects in step.effects)
