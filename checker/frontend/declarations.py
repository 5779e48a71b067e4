"""Reads and validates what a model class declares. Every engine starts from the result.

`declare(model)` returns the constants and their types, the state type, the initial states, the actions with
their parameter domains, and the properties. An invalid declaration raises a `SpecError` with a source
location; a constant outside its type raises a `CallError`.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, get_args, get_origin

import attrs

from checker.frontend.checks.class_bodies import check_body
from checker.frontend.checks.node_protocols import check_types
from checker.frontend.checks.review import review
from checker.frontend.checks.stray_marks import check_stray_marks
from checker.frontend.checks.unused import likely_mark
from checker.frontend.classes import user_classes
from checker.frontend.constants import constant_types, constants_in, describe
from checker.frontend.declared import (
    FAIRNESS,
    STEPS,
    Action,
    Constant,
    Declaration,
    Fairness,
    Property,
    PropertyKind,
    Refinement,
    Temporal,
)
from checker.frontend.marks import Marked, marked_methods, owner_of
from checker.frontend.parameters import Signature, parameters_of
from checker.lang import source
from checker.lang.arithmetic import evaluate_condition
from checker.lang.errors import CallError, SpecError
from checker.lang.extensions import method_hints
from checker.lang.hints import Place, type_arguments
from checker.lang.introspection import own_annotations, signature
from checker.lang.model import Model, Role, constants_of, resolver
from checker.lang.resolve import Resolver, require_frozen
from checker.lang.temporal import Strength
from checker.lang.types import NOTHING, RecordType

__all__ = [
    "FAIRNESS",
    "STEPS",
    "Action",
    "Constant",
    "Declaration",
    "Fairness",
    "Property",
    "PropertyKind",
    "Refinement",
    "Temporal",
    "constant_types",
    "declare",
    "describe",
]


def declare(model: object) -> Declaration:
    """Read and check everything that a model declares.

    Raises SpecError for a mistake in the spec, CallError for a constant outside its type.
    """
    if not isinstance(model, Model):
        description, instead = repr(model), "Pass an instance of a class derived from Model"
        if isinstance(model, type):
            description = f"class {model.__name__}"
            instead = f"Write {model.__name__}()" if issubclass(model, Model) else instead
        raise CallError(
            "call/not-a-model",
            f"expected a model instance, got {description}",
            instead=f"{instead}, with other constants in the parentheses, as in check(Paxos(acceptors=3)).",
        )
    for owner in user_classes(type(model)):
        check_body(owner)
    check_types(type(model))
    constants = constants_in(model)
    return _Reader(model, resolver(model)).declaration(constants)


class _Reader:
    """Builds the declaration of one model from its decorated methods."""

    def __init__(self, model: Model[Any], types: Resolver):
        self.model = model
        self.cls = type(model)
        self.types = types

    def declaration(self, constants: tuple[Constant, ...]) -> Declaration:
        state = self._state()
        marked = marked_methods(self.cls)
        result = Declaration(
            model=self.model,
            name=self.cls.__name__,
            doc=inspect.cleandoc(self.cls.__doc__ or ""),  # not what it inherits
            constants=constants,
            state=state,
            initial=tuple(
                self._action(n, f, state, initial=True) for n, f in self._methods_with_role(marked, "initial")
            ),
            actions=tuple(self._actions(marked, state)),
            properties=tuple(
                self._property(name, function, role, state)
                for name, (function, role) in marked.items()
                if role.kind in ("always", "sometimes")
            ),
            lemmas=self._predicates(marked, "lemma", state, "lemma"),
            final=self._predicates(marked, "final", state),
            boundary=self._predicates(marked, "boundary", state),
            refinements=tuple(
                Refinement(
                    name,
                    self._require_states(function, state, 1),
                    role.abstract,
                    _first_line(function),
                    role.given,
                )
                for name, (function, role) in marked.items()
                if role.kind == "refines"
            ),
            temporal=tuple(
                self._temporal(n, f, state) for n, f in self._methods_with_role(marked, "temporal")
            ),
            fairness=tuple(
                Fairness(n, self._require_only_self(f), _first_line(f))
                for n, f in self._methods_with_role(marked, "fairness")
            ),
        )
        if not result.initial or not result.actions:
            check_stray_marks(self.cls, [state])  # the likely reason
        if not result.initial:
            raise self._missing_method_error("initial", marked, state, "it has no initial state")
        if not result.actions:
            raise self._missing_method_error("action", marked, state, "it can never take a step")
        parameters = [
            parameter.type for step in (*result.initial, *result.actions) for parameter in step.parameters
        ]
        types = [*(constant.type for constant in constants), *parameters]
        return attrs.evolve(result, diagnostics=review(self.cls, state, marked, types))

    def _missing_method_error(self, kind: str, marked: Marked, state: RecordType, why: str) -> SpecError:
        """Build the error for a model that has no @initial or no @action method under the current constants."""
        likely = [
            name
            for owner in user_classes(self.cls)
            for name, function in vars(owner).items()
            if inspect.isfunction(function)
            and name not in marked
            and likely_mark(self.cls, function, state.cls) == kind
        ]
        return SpecError(
            f"model/no-{kind}",
            f"the model `{self.cls.__name__}` has no method marked @{kind}, so {why}",
            instead=f"Write @{kind} above `{likely[0]}`, if that is what you meant."
            if likely
            else "See docs/writing-a-spec.md for the shape of a model.",
            at=source.at_class(self.cls),
        )

    def _state(self) -> RecordType:
        arguments = type_arguments(self.cls, Model)
        hint = next(iter(arguments.values()), None)
        origin = get_origin(hint) or hint
        if isinstance(origin, type) and own_annotations(origin):
            require_frozen(origin)
        if not (isinstance(origin, type) and attrs.has(origin)):
            raise SpecError(
                "model/no-state",
                f"the model `{self.cls.__name__}` does not declare its state type",
                why="A state is a frozen record.",
                instead=f"Write class {self.cls.__name__}(Model[State]), with @frozen class State above it.",
                at=source.at_class(self.cls),
            )
        place = Place(f"the state of `{self.cls.__name__}`", lambda: source.at_class(self.cls))
        state_type = self.types.resolve(hint, place)
        assert isinstance(state_type, RecordType)
        return state_type

    @staticmethod
    def _methods_with_role(marked: Marked, kind: str) -> list[tuple[str, Callable[..., Any]]]:
        return [(name, function) for name, (function, role) in marked.items() if role.kind == kind]

    def _predicates(
        self,
        marked: Marked,
        kind: str,
        state: RecordType,
        property_kind: PropertyKind = "always",
    ) -> tuple[Property, ...]:
        return tuple(
            Property(name, property_kind, self._require_states(function, state, 1), _first_line(function))
            for name, function in self._methods_with_role(marked, kind)
        )

    def _property(self, name: str, function: Callable[..., Any], role: Role, state: RecordType) -> Property:
        names = _parameters(function)
        is_step_property = (
            role.kind == "always" and len(names) == 3 and self._takes_state(function, names[2], state)
        )
        states = 2 if is_step_property else 1
        self._require_states(function, state, states)
        kind: PropertyKind = "step" if states == 2 else "sometimes" if role.kind == "sometimes" else "always"
        return Property(name, kind, function, _first_line(function))

    def _require_states(
        self, function: Callable[..., Any], state: RecordType, states: int
    ) -> Callable[..., Any]:
        """Check that a function takes `self`, the given number of states, and nothing else."""
        names = _parameters(function)
        if len(names) != states + 1:
            raise SpecError(
                "property/parameters",
                f"`{function.__name__}` takes {len(names)} parameters, but it should take self and one state",
                why="A property is a predicate over a state; an `always` may also compare two, "
                "before and after a step.",
                instead=f"Write def {function.__name__}(self, s: {state}) -> bool, and quantify inside it "
                "with all(...) or any(...).",
                at=source.at_function(function),
            )
        for name in names[1:]:
            self._require_state_parameter(function, name, state)
        return function

    def _takes_state(self, function: Callable[..., Any], name: str, state: RecordType) -> bool:
        hint = method_hints(self.cls, function).get(name)
        return (get_origin(hint) or hint) is state.cls

    def _require_state_parameter(self, function: Callable[..., Any], name: str, state: RecordType) -> None:
        if not self._takes_state(function, name, state):
            raise SpecError(
                "action/state-parameter",
                f"parameter `{name}` of `{function.__name__}` should be the state, of type `{state}`",
                why="The first parameter after self is the current state.",
                instead=f"Write {name}: {state}.",
                at=source.at_parameter(function, name),
            )

    def _temporal(self, name: str, function: Callable[..., Any], state: RecordType) -> Temporal:
        method = Signature(self.cls, owner_of(self.cls, name), function, state, initial=True)
        parameters = parameters_of(method, _parameters(function)[1:], self.types)
        for parameter in parameters:
            if not parameter.over_type:
                raise SpecError(
                    "temporal/parameters",
                    f"{method.describe(parameter.name)} ranges over a collection in the state",
                    why="A temporal property describes whole behaviours, so it has no current state.",
                    instead="Let the parameter range over its type, and test the state inside the formula.",
                    at=method.at(parameter.name),
                )
        return Temporal(name, function, parameters, _first_line(function))

    def _require_only_self(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """Check that a function takes only `self`."""
        if len(_parameters(function)) != 1:
            raise SpecError(
                "fairness/parameters",
                f"`{function.__name__}` takes parameters other than self",
                why="A @fairness method returns all of its assumptions as one formula.",
                instead="Write all_of(*(weakly_fair(self.act, p) for p in self.every(P))).",
                at=source.at_function(function),
            )
        return function

    def _actions(self, marked: Marked, state: RecordType) -> Iterator[Action]:
        """Yield the actions that exist under the model's constants: `when` holds, and no parameter has an
        empty type.
        """
        for name, (function, role) in marked.items():
            if role.kind != "action":
                continue
            if role.when is not None and not self._condition(function, role.when):
                continue
            action = attrs.evolve(
                self._action(name, function, state), fair=role.fair, per=role.per, fault=role.fault
            )
            self._check_fairness(action)
            if not any(parameter.type == NOTHING for parameter in action.parameters):
                yield action

    def _check_fairness(self, action: Action) -> None:
        """Validate the `fair` and `per` options of an action."""
        names = [parameter.name for parameter in action.parameters]
        unknown = next((name for name in action.per if name not in names), None)
        is_valid_strength = action.fair is None or action.fair in get_args(Strength)
        if unknown is None and is_valid_strength and (action.fair or not action.per):
            return
        what = f"`{action.name}` has no parameter `{unknown}`, but per= names it"
        if not is_valid_strength:
            what = f"fairness of `{action.name}` is {action.fair!r}"
        elif unknown is None:
            what = f"`{action.name}` has per= without fair="
        raise SpecError(
            "fairness/action",
            what,
            why="Fairness applies to a whole action, or separately to each value of the parameters in per=.",
            instead='Write @action(fair="weak") or fair="strong", and per= with names of parameters.',
            at=source.at_function(action.function),
        )

    def _condition(self, function: Callable[..., Any], when: str) -> bool:
        if not isinstance(when, str):
            raise SpecError(
                "action/condition",
                f"the condition of `{function.__name__}` is the value {when!r}, not a string",
                why="The condition is evaluated under each model's constants, not once for the class.",
                instead='Write it in quotes, as in @action(when="lossy and crashes > 0").',
                at=source.at_function(function),
            )
        place = Place(f"the condition of `{function.__name__}`", partial(source.at_function, function))
        return evaluate_condition(when, constants_of(self.model), place)

    def _action(
        self, name: str, function: Callable[..., Any], state: RecordType, *, initial: bool = False
    ) -> Action:
        names = _parameters(function)[1:]
        if not initial:
            if not names:
                raise SpecError(
                    "action/state-parameter",
                    f"the action `{name}` does not take a state",
                    why="An action is a function from a state, and parameters, to the next state.",
                    instead=f"Write def {name}(self, s: {state}) -> {state} | None.",
                    at=source.at_function(function),
                )
            self._require_state_parameter(function, names[0], state)
            names = names[1:]
        method = Signature(self.cls, owner_of(self.cls, name), function, state, initial)
        parameters = parameters_of(method, names, self.types)
        return Action(name, function, parameters, _first_line(function))


def _parameters(function: Callable[..., Any]) -> list[str]:
    return list(signature(function).parameters)


def _first_line(function: Callable[..., Any]) -> str:
    return (inspect.getdoc(function) or "").partition("\n")[0]
