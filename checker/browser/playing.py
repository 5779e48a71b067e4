"""Executes a run in a model for the explorer: computes the states of the run and the steps that each state allows.

`Game.follow` takes the steps of a run one after the other, and stops at the first that the model does not make, with the reason.
So a link is never trusted: what it says was done has to be possible here.  Nothing here knows how anything is drawn.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any

from attrs import define, field, frozen

from checker.browser.links import Taken
from checker.browser.packets import packet_in, under_way
from checker.explore.bounds import bound_text
from checker.explore.exploration import Move
from checker.explore.reference.system import ReferenceSystem
from checker.explore.reference.witnesses import Enumerator
from checker.explore.system import Arguments, State
from checker.lang.declarations import Action, declare
from checker.lang.drawing import event_drawn
from checker.lang.errors import CallError
from checker.lang.model import Model
from checker.lang.show import call, show
from checker.lang.types import MapType, SortType
from checker.lang.values import Sort
from checker.lang.world import World
from checker.result.codec import encode
from checker.result.trace import Event
from checker.result.why.refused import StepRefused, decode_arguments, find_action, take_step

MOST_STARTS = 60
"""So many initial states are offered."""

REMEMBERED = 4_000
"""So many states are kept with what is known of them, so that a step back costs nothing; then all are made anew."""


UNKNOWN = object()


@define(eq=False)
class Moment:
    """One state of a run, and the step that led there; `action` is None for an initial state.

    `truth` has the properties of states by name, and those of steps for the step that led here.  `onward` are the states that
    were played after this one, by the texts of their steps.  `decisive` keeps the decisive step of the run that ends here, once
    somebody has asked for it.
    """

    state: State
    taken: Taken
    action: int | None
    arguments: Arguments
    event: Event
    truth: dict[str, bool]
    onward: dict[str, Moment] = field(factory=dict)
    decisive: object = UNKNOWN

    @property
    def move(self) -> Move:
        """The same as searches and explanations have it."""
        return Move(self.state, self.action, self.arguments)


@frozen
class Parted:
    """Where a run cannot go on: the number of the step that is impossible, which one it is, and why."""

    step: int
    what: str
    why: tuple[str, ...]


@frozen
class Played:
    """A run as far as the model makes it."""

    moments: tuple[Moment, ...]
    parted: Parted | None = None


@frozen
class Choice:
    """A step that a state allows, or that a bound forbids."""

    taken: Taken
    event: Event
    fault: bool
    changes: bool
    bound: str = ""


@define(eq=False)
class Game:
    """One model, ready to be played."""

    model: Model[Any]
    system: ReferenceSystem = field(init=False)
    _begun_with: dict[str, Moment] = field(init=False, factory=dict)
    _remembered: int = field(init=False, default=0)

    sorts: frozenset[type[Sort]] = field(init=False)
    """Those whose members have fields of their own in the state."""

    def __attrs_post_init__(self) -> None:
        self.system = ReferenceSystem(declare(self.model))
        keys = [kind.key for _, kind in self.system.declaration.state.fields if isinstance(kind, MapType)]
        self.sorts = frozenset(key.cls for key in keys if isinstance(key, SortType))

    # -- initial states --

    def starts(self, most: int | None = MOST_STARTS) -> Iterator[Moment]:
        """The initial states, so many of each source."""
        declaration = self.system.declaration
        enumerator = Enumerator(declaration, None)
        for source in declaration.initial:
            for arguments in islice(enumerator.of(source)(None), most):
                state = self.system.begun(source, arguments)
                if state is not None:
                    yield self._begun(source, arguments, state)

    def _begun(self, source: Action, arguments: Arguments, state: State) -> Moment:
        fault = self.system.fault(state, None)
        if fault is not None:
            raise self.system.not_in_type(fault, state, None, -1, ())
        names = [parameter.name for parameter in source.parameters]
        event = Event(None, call(source.name, zip(names, arguments, strict=True)))
        return Moment(state, taken_by(source, arguments), None, (), event, self._truth(None, state))

    def _start(self, taken: Taken) -> Moment:
        """The initial state that a run begins with."""
        name, given = taken
        source = next((each for each in self.system.declaration.initial if each.name == name), None)
        if source is None:
            raise StepRefused(f"begin with `{name}`", ["the model has no such initial state"])
        arguments = _read(source, given)
        allowed = Enumerator(self.system.declaration, None).of(source)(None)
        state = self.system.begun(source, arguments) if arguments in allowed else None
        if state is None:
            raise StepRefused("begin like this", [f"`{name}` does not give this initial state here"])
        return self._begun(source, arguments, state)

    # -- runs --

    def follow(self, steps: Sequence[Taken]) -> Played:
        """The states of a run, up to the first step that is impossible; the first initial state for an empty one."""
        if not steps:
            first = next(self.starts(), None)
            if first is None:
                self.system.begin()  # which says what is wrong
            return Played(() if first is None else (first,))
        moments: list[Moment] = []
        if self._remembered > REMEMBERED:
            self._begun_with, self._remembered = {}, 0
        known = self._begun_with
        for number, taken in enumerate(steps):
            text = json.dumps(taken, sort_keys=True)
            moment = known.get(text)
            if moment is None:
                try:
                    moment = self.after(moments[-1], taken) if moments else self._start(taken)
                except StepRefused as error:
                    return Played(tuple(moments), Parted(number, error.what, error.why))
                known[text] = moment
                self._remembered += 1
            moments.append(moment)
            known = moment.onward
        return Played(tuple(moments))

    def after(self, before: Moment, taken: Taken) -> Moment:
        """The state after one more step; StepRefused where the model does not take it."""
        name, given = taken
        index = find_action(self.system.declaration, name)
        arguments = _read(self.system.declaration.actions[index], given)
        described = f"take {self.system.describe(index, arguments)}"
        if self.is_out_of_bounds(before.state):
            raise StepRefused(described, ["the state before lies beyond the bounds of its types"])
        if not self.system.inside(before.state):
            raise StepRefused(described, ["the state before lies beyond the declared boundary"])
        try:
            state = take_step(self.system, index, arguments, before.state)
        except StepRefused:
            for packet in filter(None, map(packet_in, arguments)):
                if isinstance(before.state, World) and packet not in dict(under_way(before.state)):
                    raise StepRefused(described, [f"no such message is in flight: {show(packet)}"]) from None
            raise
        if bound := self._forbidding_bound(before.state, index, arguments, state):
            raise StepRefused(described, [f"it would exceed a bound of the model: {bound}"])
        return self._moment(before.state, index, arguments, state)

    def is_out_of_bounds(self, state: State) -> bool:
        """True for the last state of a counterexample that leaves the bounds of a type."""
        return self.system.fault(state, None) is not None

    def _forbidding_bound(self, before: State, index: int, arguments: Arguments, state: State) -> str:
        """The bound that rules out a step, if any.  A step that violates a property may leave the bounds."""
        fault = self.system.fault(state, before)
        if fault is None:
            return ""
        if fault.bound is None:
            raise self.system.not_in_type(fault, state, before, index, arguments)
        old, new = self._truth(None, before), self._truth(before, state)
        return (
            "" if any(old.get(name, True) and not holds for name, holds in new.items()) else bound_text(fault)
        )

    def _moment(self, before: State, index: int, arguments: Arguments, state: State) -> Moment:
        taken = taken_by(self.system.declaration.actions[index], arguments)
        event = self._event(index, arguments, state)
        return Moment(state, taken, index, arguments, event, self._truth(before, state))

    def _truth(self, before: State | None, state: State) -> dict[str, bool]:
        """What holds in a state, and for the step to it.  A step that changes nothing is none."""
        properties = self.system.declaration.properties
        moved = before is not None and before != state
        if self.is_out_of_bounds(state):
            properties = tuple(prop for prop in properties if prop.kind != "sometimes")
        asked = [prop.name for prop in properties if prop.kind != "step" or moved]
        steps = {prop.name for prop in properties if prop.kind == "step"}
        return {
            predicate.name: predicate.holds(before, state)
            if predicate.name in steps
            else predicate.holds(state)
            for predicate in self.system.predicates(asked)
        }

    # -- what is possible --

    def choices(self, before: State, leaving_out: frozenset[str] = frozenset()) -> Iterator[Choice]:
        """Every step out of a state, also those to states that a bound rules out; not of the actions left out."""
        if self.is_out_of_bounds(before) or not self.system.inside(before):
            return
        for index, action in enumerate(self.system.declaration.actions):
            if action.name in leaving_out:
                continue
            for arguments, state in self.system.transitions(index, before):
                yield Choice(
                    taken_by(action, arguments),
                    self._event(index, arguments, state),
                    action.fault,
                    state != before,
                    self._forbidding_bound(before, index, arguments, state),
                )

    def _event(self, index: int, arguments: Arguments, state: State) -> Event:
        """Where a step shows, and under which name; where the model does not say, at the first identity in its arguments."""
        name = self.system.action_names[index]
        given = dict(zip(self.system.parameter_names[index], arguments, strict=True))
        try:
            event = event_drawn(self.model, name, given, state)
        except Exception:  # a hint that fails only leaves a step undrawn
            event = None
        if event is not None:
            return Event(*event)
        place = next((place for place, value in enumerate(arguments) if type(value) in self.sorts), None)
        if place is None:
            return Event(None, self.system.describe(index, arguments))
        others = [show(value) for value in (*arguments[:place], *arguments[place + 1 :])]
        return Event(arguments[place], " ".join([name, *others]))


def taken_by(action: Action, arguments: Arguments) -> Taken:
    """A step as a link has it."""
    pairs = zip(action.parameters, arguments, strict=True)
    return action.name, {parameter.name: encode(value, parameter.type) for parameter, value in pairs}


def _read(action: Action, given: Any) -> Arguments:
    """The arguments of a step; StepRefused where they are no values of its parameters."""
    try:
        return decode_arguments(action, given)
    except CallError as error:
        raise StepRefused(f"take `{action.name}`", [error.problem.what]) from error
