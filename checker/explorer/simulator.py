"""Executes traces for the explorer: computes their states and the steps that are enabled in each.

`Simulator.follow` takes the steps in order, and stops with a reason at the first one that the model cannot
take. A link is therefore never trusted: every step in it is checked.
"""

import json
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import islice, takewhile
from string import ascii_lowercase
from time import process_time
from typing import Any, Literal

from attrs import define, evolve, field, frozen

from checker.engine.declare import declare, declare_tabulated, lift_caps
from checker.engine.reference.system import ReferenceSystem
from checker.engine.reference.witnesses import Enumerator
from checker.engine.search.bounds import bound_text
from checker.engine.search.system import Arguments, State
from checker.engine.why.named_steps import StepRefused, decode_arguments, find_action, take_step
from checker.explorer.bounds import REQUEST, is_any_value, resize
from checker.explorer.links import MAX_STEPS, NamedStep
from checker.explorer.packets import extract_packet, iter_in_flight
from checker.frontend.declared import Action
from checker.frontend.display.drawing import draw_event
from checker.frontend.display.show import call, show
from checker.frontend.probe import ending_probes_when
from checker.lang.errors import CallError
from checker.lang.guesses import guesses_for
from checker.lang.model import Model, constants_of
from checker.lang.node_handlers import parts_of
from checker.lang.node_picture import format_class, format_named
from checker.lang.types import MapType, SortType
from checker.lang.values import Sort, order
from checker.lang.world import World
from checker.result.codec import encode
from checker.result.exploration import Move
from checker.result.trace import Event, Lane
from checker.tools.replay.tabulated import align_step, needs_tables

MAX_INITIAL_STATES = 60
"""Maximum number of initial states offered per initial-state function."""

MAX_INITIAL_ARGUMENTS = 20_000
"""Maximum number of arguments that are tried for those."""

MAX_CACHED_STATES = 2 * MAX_STEPS
"""Maximum number of cached states, which make stepping back instant. A full cache is cleared."""


@frozen
class Arrow:
    """A request from a process to a service, or its reply. A reply that is only "sent" arrives in a later step."""

    sender: str
    receiver: str
    text: str
    fate: Literal["received", "sent", "lost"]
    is_reply: bool = False


@define(eq=False)
class TraceState:
    """A state of a trace, with the step that led to it. `action` is None for an initial state.

    `truth` gives the value of each state property in this state, and of each step property on that step.
    `successors` caches the following states, keyed by the JSON of their step. `arrows` caches the calls of the
    step, and `memo` whatever else follows from the trace that ends here.
    """

    state: State
    taken: NamedStep
    action: int | None
    arguments: Arguments
    event: Event
    truth: dict[str, bool]
    successors: dict[str, TraceState] = field(factory=dict)
    memo: dict[str, Any] = field(factory=dict)
    arrows: tuple[Arrow, ...] | None = None

    @property
    def action_name(self) -> str:
        """The name of the action, or of the function that built an initial state."""
        return self.taken[0]

    @property
    def move(self) -> Move:
        """The step and its resulting state, in the form that searches and explanations use."""
        return Move(self.state, self.action, () if self.action is None else self.arguments)


def fold[T](states: Sequence[TraceState], key: str, first: T, extend: Callable[[T, int], T]) -> T:
    """Fold `extend` over the indices of a trace. Each state caches its result, so a new step costs one call."""
    known = next((index for index in reversed(range(len(states))) if key in states[index].memo), -1)
    value: T = states[known].memo[key] if known >= 0 else first
    for index in range(known + 1, len(states)):
        value = states[index].memo[key] = extend(value, index)
    return value


@frozen
class RefusedStep:
    """The step at which a trace cannot continue: its number, its description and the reason."""

    step: int
    what: str
    why: tuple[str, ...]


@frozen
class Execution:
    """The prefix of a trace that the model can take, and the refused step, if any."""

    states: tuple[TraceState, ...]
    refused: RefusedStep | None = None


@frozen
class Choice:
    """A step that is enabled in a state. If `bound` is set, that bound prevents it."""

    taken: NamedStep
    event: Event
    fault: bool
    changes: bool
    bound: str
    arguments: Arguments
    after: State

    @property
    def action_name(self) -> str:
        """The name of the action."""
        return self.taken[0]


@define(eq=False)
class Simulator:
    """Executes and caches the traces of one model. If it `is_tabulated`, even coroutines that can be lowered are run.

    In free play, `declared` is the model before its bounds were lifted.
    """

    model: Model[Any]
    is_tabulated: bool = False
    declared: Model[Any] | None = None
    counterparts: dict[str, Simulator] = field(init=False, factory=dict)
    system: ReferenceSystem = field(init=False)
    drawing: Model[Any] = field(init=False)
    _initial_cache: dict[str, TraceState] = field(init=False, factory=dict)
    _latest: tuple[TraceState, ...] = field(init=False, default=())
    _choices: tuple[Any, Any, dict[int, list[Choice]]] = field(init=False, default=(None, None, {}))
    _cache_size: int = field(init=False, default=0)
    _tabulated: Simulator | None = field(init=False, default=None)

    sorts: frozenset[type[Sort]] = field(init=False)
    """The sorts that are used as map keys in the state, such as `RM` in `Map[RM, Phase]`."""

    def __attrs_post_init__(self) -> None:
        guesses = guesses_for(type(self.model), constants_of(self.model))
        # Start with wide guesses in free play, because each outgrown one costs a replay of the trace.
        if self.declared is not None and not guesses.samples:
            guesses.samples = frozenset(ascii_lowercase)
            guesses.saturate()
        # A probe would only save such replays, and with the many requests of free play it takes longer than they do.
        with ending_probes_when(lambda: self.declared is not None):
            declaration = declare_tabulated(self.model) if self.is_tabulated else declare(self.model)
            self.system = ReferenceSystem(lift_caps(declaration))
        self.drawing = self.system.declaration.drawing
        keys = [kind.key for _, kind in self.system.declaration.state.fields if isinstance(kind, MapType)]
        self.sorts = frozenset(key.cls for key in keys if isinstance(key, SortType))

    def is_current(self) -> bool:
        """True unless a guessed type has been widened, after which a new simulator is needed."""
        source = self.system.declaration.adapter or self.system.declaration.tabulation
        return source is None or source.is_current()

    def for_steps(self, steps: Iterable[NamedStep]) -> Simulator:
        """Return this simulator, or the one that runs the coroutines if the steps come from doing so."""
        if not needs_tables(self.system.declaration, steps):
            return self
        if self._tabulated is None or not self._tabulated.is_current():
            self._tabulated = Simulator(self.model, is_tabulated=True)
        return self._tabulated

    # -- initial states --

    def starts(self, most: int | None = MAX_INITIAL_STATES) -> Iterator[TraceState]:
        """Yield the initial states, at most `most` per initial-state function."""
        declaration = self.system.declaration
        for source in declaration.initial:
            # Most arguments may give no state, as most sequences of nodes are no `Ordering`.
            tried = islice(self._list_arguments(source, {}), most and MAX_INITIAL_ARGUMENTS)
            built = ((arguments, self.system.build_initial(source, arguments)) for arguments in tried)
            for arguments, state in islice((pair for pair in built if pair[1] is not None), most):
                yield self._build_initial(source, arguments, state)

    def _list_arguments(self, source: Action, original: dict[str, Any]) -> Iterable[Arguments]:
        """List the arguments of an initial state. With lifted bounds, `every(...)` is one value, like the `original`."""
        parameters = tuple(
            evolve(each, function=lambda _, each=each: [resize(each.type, original.get(each.name))])
            if self.declared is not None and is_any_value(self.model, each)
            else each
            for each in source.parameters
        )
        return Enumerator(self.system.declaration, None).of(evolve(source, parameters=parameters))(None)

    def adopt(self, states: Sequence[TraceState]) -> Execution:
        """Execute a trace of the same cluster with other bounds."""
        first, *steps = (state.taken for state in states)
        source = next(each for each in self.system.declaration.initial if each.name == first[0])
        pairs = zip(source.parameters, states[0].arguments, strict=True)
        resized = {
            each.name: encode(resize(each.type, value), each.type)
            for each, value in pairs
            if is_any_value(self.model, each)
        }
        return self.follow([(first[0], {**first[1], **resized}), *steps])

    def _build_initial(self, source: Action, arguments: Arguments, state: State) -> TraceState:
        fault = self.system.fault(state, None)
        if fault is not None:
            raise self.system.not_in_type(fault, state, None, -1, ())
        names = [parameter.name for parameter in source.parameters]
        named = dict(zip(names, arguments, strict=True))
        is_generated = source.name == "boots" and parts_of(type(self.model))
        event = Event(
            None, _describe_start(named, state) if is_generated else call(source.name, named.items())
        )
        return TraceState(
            state,
            encode_step(source, arguments),
            None,
            arguments,
            event,
            self._evaluate_properties(None, state),
        )

    def _start(self, taken: NamedStep) -> TraceState:
        """Return the initial state that the first item of a trace names."""
        name, data = taken
        source = next((initial for initial in self.system.declaration.initial if initial.name == name), None)
        if source is None:
            raise StepRefused(f"begin with `{name}`", ["the model has no such initial state"])
        arguments = _decode_arguments(source, data)
        allowed = self._list_arguments(
            source, {p.name: a for p, a in zip(source.parameters, arguments, strict=True)}
        )
        state = self.system.build_initial(source, arguments) if arguments in allowed else None
        if state is None:
            raise StepRefused("start in this state", [f"`{name}` does not produce this initial state"])
        return self._build_initial(source, arguments, state)

    # -- traces --

    def follow(self, steps: Sequence[NamedStep]) -> Execution:
        """Execute steps up to the first impossible one. Without any steps, return the first initial state."""
        if not steps:
            first = next(self.starts(), None)
            if first is None:
                self.system.validate_initial()  # raises the error that explains why there is no initial state
            return Execution(() if first is None else (first,))
        if self.system.declaration.tabulation is not None:
            steps = self._align(steps)
        if self._cache_size > MAX_CACHED_STATES:
            self._initial_cache, self._latest, self._cache_size = {}, (), 0
        shared = takewhile(lambda pair: pair[0].taken == pair[1], zip(self._latest, steps, strict=False))
        states = [state for state, _ in shared]
        cache = states[-1].successors if states else self._initial_cache
        for number, taken in enumerate(steps[len(states) :], len(states)):
            text = json.dumps(taken, sort_keys=True)
            state = cache.get(text)
            if state is None:
                try:
                    state = self.take(states[-1], taken) if states else self._start(taken)
                except StepRefused as error:
                    return Execution(tuple(states), RefusedStep(number, error.what, error.why))
                cache[text] = state
                self._cache_size += 1
            states.append(state)
            cache = state.successors
        self._latest = tuple(states)
        return Execution(self._latest)

    def _align(self, steps: Sequence[NamedStep]) -> Sequence[NamedStep]:
        """Return the steps as the current tables name them, up to the first that they lack."""
        try:
            state, aligned = self._start(steps[0]).state, [steps[0]]
        except StepRefused:
            return steps
        for number, (name, data) in enumerate(steps[1:], start=1):
            if (moves := align_step(self.system, state, name, data)) is None:
                return [*aligned, *steps[number:]]
            for index, arguments in moves:
                state = take_step(self.system, index, arguments, state)
                aligned.append(encode_step(self.system.declaration.actions[index], arguments))
        return aligned

    def take(self, before: TraceState, taken: NamedStep) -> TraceState:
        """Take one step; raise StepRefused if the model cannot take it."""
        name, data = taken
        index = find_action(self.system.declaration, name)
        if self.system.declaration.adapter is not None and not self.is_out_of_bounds(before.state):
            self.system.available(index, before.state)  # widens the types of the parameters, if necessary
        arguments = _decode_arguments(self.system.declaration.actions[index], data)
        attempt = f"take {self.system.describe(index, arguments)}"
        if self.is_out_of_bounds(before.state):
            raise StepRefused(attempt, ["the previous state is outside the bounds of its types"])
        if not self.system.inside(before.state):
            raise StepRefused(attempt, ["the previous state is outside the declared boundary"])
        try:
            state = take_step(self.system, index, arguments, before.state)
        except StepRefused:
            for packet in filter(None, map(extract_packet, arguments)):
                if isinstance(before.state, World) and packet not in dict(iter_in_flight(before.state)):
                    raise StepRefused(attempt, [f"no such message is in flight: {show(packet)}"]) from None
            raise
        if bound := self._forbidding_bound(before.state, index, arguments, state):
            raise StepRefused(attempt, [f"it would exceed a bound of the model: {bound}"])
        return self._build_state(before.state, index, arguments, state)

    def is_out_of_bounds(self, state: State) -> bool:
        """True if a state exceeds the bounds of its type. Only the last state of a counterexample can."""
        return self.system.fault(state, None) is not None

    def _forbidding_bound(self, before: State, index: int, arguments: Arguments, state: State) -> str:
        """Describe the bound that prevents a step, or return an empty string. A step that violates a property
        may exceed the bounds.
        """
        fault = self.system.fault(state, before)
        if fault is None:
            return ""
        if fault.bound is None:
            raise self.system.not_in_type(fault, state, before, index, arguments)
        old, new = self._evaluate_properties(None, before), self._evaluate_properties(before, state)
        violates = any(old.get(name, True) and not holds for name, holds in new.items())
        return "" if violates else bound_text(fault)

    def _build_state(self, before: State, index: int, arguments: Arguments, state: State) -> TraceState:
        taken = encode_step(self.system.declaration.actions[index], arguments)
        event = self._build_event(index, arguments, state)
        start, truth = process_time(), self._evaluate_properties(before, state)
        return TraceState(
            state, taken, index, arguments, event, truth, memo={"seconds": process_time() - start}
        )

    def _evaluate_properties(self, before: State | None, state: State) -> dict[str, bool]:
        """Evaluate the properties in a state and on the step to it. Step properties are skipped for a
        stuttering step.
        """
        properties = self.system.declaration.properties
        moved = before is not None and before != state
        if self.is_out_of_bounds(state):
            properties = tuple(prop for prop in properties if prop.kind != "sometimes")
        names = [prop.name for prop in properties if prop.kind != "step" or moved]
        steps = {prop.name for prop in properties if prop.kind == "step"}
        return {
            predicate.name: predicate.holds(before, state)
            if predicate.name in steps
            else predicate.holds(state)
            for predicate in self.system.predicates(names)
        }

    # -- enabled steps --

    def choices(
        self, before: State, excluded: Collection[str] = (), commands: Collection[Any] | None = None
    ) -> Iterator[Choice]:
        """Yield every step from a state, including those that a bound prevents, except for the actions in
        `excluded`, and for requests other than the `commands`.
        """
        if self.is_out_of_bounds(before) or not self.system.inside(before):
            return
        if self._choices[0] is not before or self._choices[1] is not commands:
            self._choices = before, commands, {}  # the view of a state and the next step need the same ones
        cache = self._choices[2]
        for index, action in enumerate(self.system.declaration.actions):
            if action.name in excluded:
                continue
            if index not in cache:
                is_limited = commands is not None and action.name == REQUEST
                is_offered = (lambda arguments: arguments[1] in (commands or ())) if is_limited else None
                cache[index] = [
                    Choice(
                        encode_step(action, arguments),
                        self._build_event(index, arguments, state),
                        action.fault,
                        state != before,
                        self._forbidding_bound(before, index, arguments, state),
                        arguments,
                        state,
                    )
                    for arguments, state in self.system.transitions(index, before, is_offered)
                ]
            yield from cache[index]

    def _build_event(self, index: int, arguments: Arguments, state: State) -> Event:
        """Return the lane and the label of a step in the sequence chart.

        If the model gives none, the lane is the first argument whose sort is a map key in the state, such as
        a node.
        """
        name = self.system.action_names[index]
        view = self.system.processes
        if name in view.steps:
            return Event(
                Lane(view.instance_of(view.steps[name], arguments).name), view.label(name, arguments)
            )
        named = dict(zip(self.system.parameter_names[index], arguments, strict=True))
        try:
            event = draw_event(self.drawing, name, named, state)
        except Exception:  # if the model's drawing hook fails, use the default label
            event = None
        if event is not None:
            return Event(*event)
        position = next(
            (position for position, value in enumerate(arguments) if type(value) in self.sorts), None
        )
        if position is None:
            return Event(None, self.system.describe(index, arguments))
        others = [show(value) for value in (*arguments[:position], *arguments[position + 1 :])]
        return Event(arguments[position], " ".join([name, *others]))


def _describe_start(arguments: dict[str, Any], state: Any) -> str:
    """Say what was chosen for the initial state of node classes."""
    roles = [
        f"{me} as {format_class(type(node))}" for me, node in state.nodes.items() if "roles" in arguments
    ]
    ordering = [f"in the order {format_named(arguments['order'])}"] if "order" in arguments else []
    lost = [f"losing {out.sender} → {out.to}" for out in sorted(arguments["lost"], key=order)]
    return ", ".join(["the nodes start", *roles, *ordering, *lost])


def encode_step(action: Action, arguments: Arguments) -> NamedStep:
    """Encode a step as it appears in a link."""
    pairs = zip(action.parameters, arguments, strict=True)
    return action.name, {parameter.name: encode(value, parameter.type) for parameter, value in pairs}


def _decode_arguments(action: Action, data: Any) -> Arguments:
    """Decode the arguments of a step; raise StepRefused if they do not fit its parameters."""
    try:
        return decode_arguments(action, data)
    except CallError as error:
        raise StepRefused(f"take `{action.name}`", [error.problem.what]) from error
