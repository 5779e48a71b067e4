"""Reads and validates what a model class declares. Every engine starts from the result.

`declare_lowered(model)` returns the constants and their types, the state type, the initial states, the actions with
their parameter domains, and the properties. An invalid declaration raises one `SpecError` with all its
mistakes; a constant outside its type raises a `CallError`. For a model with processes, the result describes the
model that `lowering` generates from it.
"""

import ast
import inspect
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, cast, get_args, get_origin

import attrs

from checker.frontend.adapter import Adapter
from checker.frontend.checks.class_bodies import check_body
from checker.frontend.checks.fault_constants import check_fault_constants
from checker.frontend.checks.goals import check_goals
from checker.frontend.checks.node_protocols import check_types
from checker.frontend.checks.review import review, review_for_running
from checker.frontend.checks.stray_marks import check_stray_marks
from checker.frontend.checks.unused import likely_mark
from checker.frontend.checks.value_classes import classes_of
from checker.frontend.classes import user_classes
from checker.frontend.confinement.guard import guard_for
from checker.frontend.constants import constants_in
from checker.frontend.declared import (
    Action,
    Declaration,
    Fairness,
    Property,
    PropertyKind,
    Refinement,
    Temporal,
)
from checker.frontend.definitions import definition
from checker.frontend.frozen_cluster import FrozenCluster
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.marks import Marked, marked_methods, owner_of, roles_in
from checker.frontend.network_lemmas import proof_fields_in
from checker.frontend.parameters import Signature, parameters_of
from checker.frontend.per_class import once_per_class
from checker.frontend.probe import probe
from checker.frontend.processes import is_lowering_obstacle, is_lowering_optional
from checker.lang import source
from checker.lang.arithmetic import evaluate_condition
from checker.lang.cluster import Cluster
from checker.lang.errors import MANUAL, CallError, Errors, SpecError
from checker.lang.extensions import REPLACED, RecordSubstitutions, method_hints
from checker.lang.guesses import Guesses, Observed, guesses_for
from checker.lang.hints import Place, sort_sizes, substitute, type_arguments
from checker.lang.introspection import is_plain_class, is_record_class, own_annotations, signature
from checker.lang.lazy_imports import resolve_lazy_imports
from checker.lang.model import Model, Role, constants_of
from checker.lang.owners import is_spec_code
from checker.lang.plain import field_names, is_guessed, is_mutable, is_plain, python_class
from checker.lang.records import is_frozen
from checker.lang.resolve import Resolver
from checker.lang.system_cluster import TimedCluster
from checker.lang.temporal import Strength
from checker.lang.types import NOTHING, FiniteType, RecordType
from checker.lang.wrappers import as_written

Function = Callable[..., Any]

GROUPS = ("initial", "actions", "properties", "lemmas", "final", "boundary")
"""The parts of a declaration whose functions take or return states."""


@contextmanager
def trying_to_lower() -> Iterator[None]:
    """Mark a block whose caller runs the processes if they cannot be lowered."""
    with is_lowering_optional.set(True):
        yield


def has_processes(model: Model[Any]) -> bool:
    """True if a model has a process."""
    return any(role.kind == "process" for role in roles_in(type(model)).values())


def declare_lowered(model: object) -> Declaration:
    """Read a model for a tool that analyses or compiles its actions. Whatever cannot be lowered is an error.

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
    _resolve_imports_once(type(model))
    errors = Errors()
    model = _lowered(model, errors)
    reader = Reader(model, errors)
    declaration = reader.declaration()
    if declaration.adapter is None or not declaration.adapter.guesses or not reader.guesses.needs_probe:
        return declaration
    return probe(declaration, reader.guesses, reader.declaration)


@once_per_class
def _resolve_imports_once(_: type[Any]) -> None:
    """A command declares a class dozens of times, and each scan visits every loaded module."""
    resolve_lazy_imports()


def declare_written(model: Model[Any], guesses: Guesses | None = None) -> Declaration:
    """Declare a model without running any of its code. The types that it leaves open have blank or given guesses."""
    errors = Errors()
    try:
        with trying_to_lower():
            return Reader(_lowered(model, errors), errors, guesses or Guesses()).declaration()
    except SpecError as error:
        if not (has_processes(model) and is_lowering_obstacle(error)):
            raise
    return Reader(model, Errors(), Guesses(), runs_processes=True).declaration()


def written_types(model: Model[Any]) -> tuple[FiniteType, ...]:
    """Return the types of the state and of all parameters, as far as the spec writes them: with blank guesses.

    The steps of processes are left out, because which of them exist depends on the fault constants.
    """
    declaration = declare_written(model)
    generated = lowering.steps if (lowering := lowering_of(declaration.model)) else {}
    steps = [step for step in (*declaration.initial, *declaration.actions) if step.name not in generated]
    return declaration.state, *(parameter.type for step in steps for parameter in step.parameters)


def declared_class(model: Model[Any]) -> type[Model[Any]]:
    """Return the class of a model's declaration without declaring it: the generated subclass, if it has processes."""
    return type(_lowered(model, Errors()))


def _lowered(model: Model[Any], errors: Errors) -> Model[Any]:
    """Return the generated model for one with processes; the model itself if it has none, or if they are faulty."""
    cls = type(model)
    if lowering_of(cls) is None and has_processes(model):
        from checker.frontend.lowering.assembly import lower  # most models never need this import

        with errors.collect():
            lowered = lower(cls)
            if is_frozen(cls):
                check_fault_constants(model, errors)
                return with_class(model, lowered)
    return model


def with_class(model: Model[Any], cls: type[Model[Any]]) -> Model[Any]:
    """Return a model of another class with the same constants."""
    return cls(**{field.alias: getattr(model, field.name) for field in attrs.fields(cast(Any, type(model)))})


def _keep_default(self: Model[Any], s: Any) -> None:
    """The initial state has the default value in every field."""


class Reader:
    """Builds the declaration of one model from its decorated methods, and collects every mistake in `errors`.

    If it `runs_processes`, the state needs no finite type, and the result has the user's own functions.
    """

    def __init__(
        self,
        model: Model[Any],
        errors: Errors,
        guesses: Guesses | None = None,
        *,
        runs_processes: bool = False,
    ):
        self.model, self.runs_processes = model, runs_processes
        self.cls = cls = type(model)
        self.errors = errors
        for owner in user_classes(cls):
            with errors.collect():
                check_body(owner)
        check_goals(cls)
        with errors.collect():
            check_types(cls)
        try:
            self.values = constants_of(model)
        except SpecError as error:  # without @frozen, the defaults are still in the class
            errors.add(error)
            names = (name for owner in cls.__mro__ for name in own_annotations(owner))
            self.values = {name: getattr(model, name, 1) for name in names}
        self.sizes = self._required(lambda: sort_sizes(cls, self.values))
        self.guesses = guesses or guesses_for(cls, self.values)
        self.marked: Marked | None = None

    def _required[T](self, read: Callable[[], T]) -> T:
        """Return something without which reading cannot continue. If it is faulty, raise all errors so far."""
        try:
            return read()
        except SpecError as error:
            self.errors.add(error)
            self.errors.raise_all()
            raise

    def declaration(self) -> Declaration:
        """Return the declaration under the current guesses. A later call repeats only what depends on them."""
        self.types = Resolver(
            self.cls.__name__, self.values, self.sizes, RecordSubstitutions(self.cls), self.guesses
        )
        constants = self._required(lambda: constants_in(self.cls, self.values, self.types, self.errors))
        state = self._required(self._state)
        known_errors = len(self.errors)
        marked = self.marked = self.marked or marked_methods(self.cls, self.errors)

        def read[T](kinds: str, reader: Callable[[str, Function, Role], T | None]) -> tuple[T, ...]:
            items = []
            for name, (function, role) in marked.items():
                with self.errors.collect():
                    if role.kind in kinds.split():
                        items.append(reader(name, function, role))
            return tuple(item for item in items if item is not None)

        result = Declaration(
            model=self.model,
            name=self.cls.__name__,
            doc=inspect.cleandoc(self.cls.__doc__ or ""),  # not what it inherits
            constants=constants,
            state=state,
            initial=read("initial", partial(self._initial, state)),
            actions=read("action", partial(self._action, state)),
            properties=read("always sometimes", partial(self._property, state)),
            lemmas=read("lemma", partial(self._lemma, state)),
            final=read("final", partial(self._property, state)),
            boundary=read("boundary", partial(self._property, state)),
            refinements=read("refines", partial(self._refinement, state)),
            temporal=read("temporal", partial(self._temporal, state)),
            fairness=read(
                "fairness", lambda n, f, _: Fairness(n, self._require_only_self(f), _first_line(f))
            ),
        )
        kept = {lemma.name for lemma in result.lemmas}
        result = attrs.evolve(
            result, network_lemmas=read("lemma", lambda name, *_: None if name in kept else name)
        )
        has_processes = any(role.kind == "process" for _, role in marked.values())
        read("at_end", partial(self._property, state) if has_processes else self._reject_at_end)
        if self.runs_processes:
            result = self._with_initial(result, marked)
            notes = review_for_running(self.cls, state, marked, self.errors)
            self.errors.raise_all()
            return attrs.evolve(result, diagnostics=notes)
        if len(self.errors) == known_errors and not has_processes:  # a faulty method is not a missing one
            with self.errors.collect():
                result = self._with_steps(result, marked)
        parameters = [
            parameter.type for step in (*result.initial, *result.actions) for parameter in step.parameters
        ]
        types = [*(constant.type for constant in constants), *parameters]
        notes = review(self.cls, state, marked, types, self.errors)
        self.errors.raise_all()
        lowering = lowering_of(self.cls)
        result = attrs.evolve(result, diagnostics=(*notes, *(lowering.notes if lowering else ())))
        types += [state, *(parameter.type for prop in result.temporal for parameter in prop.parameters)]
        plain = is_plain(*types) or self.types.infers or any(source.draft for source in result.initial)
        result = attrs.evolve(result, guard=guard_for([self.cls, *classes_of(types)], plain=plain))
        result = _wrap_in_guard(result, plain=plain)
        if not plain and not is_guessed(*types):
            return result
        adapter = Adapter(
            self.model,
            state,
            self.types,
            result.guard,
            plain=plain,
            guesses=self.types.infers or is_guessed(*types),
        )
        return _adapt(result, adapter) if plain else attrs.evolve(result, adapter=adapter)

    def _with_steps(self, declaration: Declaration, marked: Marked) -> Declaration:
        """Check that a model can start and move."""
        if not declaration.initial or not declaration.actions:
            check_stray_marks(self.cls, [declaration.state])  # the likely reason
        declaration = self._with_initial(declaration, marked)
        if not declaration.actions:
            raise self._missing_method_error("action", marked, declaration.state, "it can never take a step")
        return declaration

    def _with_initial(self, declaration: Declaration, marked: Marked) -> Declaration:
        """Without an @initial method, a model starts in the default state."""
        state = declaration.state
        if not declaration.initial:
            if self._unmarked("initial", marked, state) or not self._has_default(state):
                raise self._missing_method_error("initial", marked, state, "it has no initial state")
            default = Action("default_state", _keep_default, (), _first_line(_keep_default), draft=True)
            declaration = attrs.evolve(declaration, initial=(default,))
        return declaration

    @staticmethod
    def _has_default(state: RecordType) -> bool:
        """True if the state's constructor needs no arguments."""
        try:
            signature(python_class(state.cls)).bind()
        except TypeError:
            return False
        return True

    def _unmarked(self, kind: str, marked: Marked, state: RecordType) -> list[str]:
        """Return the names of the methods that look as if they lack the decorator `kind`."""
        return [
            name
            for owner in user_classes(self.cls)
            for name, function in vars(owner).items()
            if inspect.isfunction(function)
            and name not in marked
            and likely_mark(self.cls, function, python_class(state.cls)) == kind
        ]

    def _missing_method_error(self, kind: str, marked: Marked, state: RecordType, why: str) -> SpecError:
        """Build the error for a model that has no @initial or no @action method under the current constants."""
        likely = self._unmarked(kind, marked, state)
        return SpecError(
            f"model/no-{kind}",
            f"the model `{self.cls.__name__}` has no method marked @{kind}, so {why}",
            instead=f"Write @{kind} above `{likely[0]}`, if that is what you meant."
            if likely
            else f"See {MANUAL}/writing-a-spec.md for the shape of a model.",
            at=source.at_class(self.cls),
        )

    def _state(self) -> RecordType:
        arguments = type_arguments(self.cls, Model)
        hint = substitute(next(iter(arguments.values()), None), getattr(self.cls, REPLACED, {}))
        if not is_record_class(get_origin(hint) or hint):
            raise SpecError(
                "model/no-state",
                f"the model `{self.cls.__name__}` does not declare its state type",
                why="A state is an instance of a class whose fields are the variables.",
                instead=f"Write class {self.cls.__name__}(Model[State]), with class State(Shared) above it.",
                at=source.at_class(self.cls),
            )
        place = Place(f"the state of `{self.cls.__name__}`", lambda: source.at_class(self.cls))
        state = self.types.resolve(
            hint, place, seen=Observed(), errors=Errors() if self.runs_processes else self.errors
        )
        if not isinstance(state, RecordType):  # the class itself is faulty; its methods can still be read
            cls = cast("type[Any]", get_origin(hint) or hint)
            return RecordType(cls, tuple((name, NOTHING) for name in field_names(cls)))
        if is_plain_class(cls := python_class(state.cls)) and state.fields and _takes_no_fields(cls):
            self.errors.add(
                SpecError(
                    "type/mutable-record",
                    f"the record `{cls.__name__}` is not frozen, and has no constructor that sets its fields",
                    why="Annotations alone do not make the fields of an instance.",
                    instead=f"Write class {cls.__name__}(Shared) to change it in place, or @frozen (from quorate) "
                    "above the class.",
                    at=source.at_class(cls),
                )
            )
        return state

    def _property(self, state: RecordType, name: str, function: Function, role: Role) -> Property:
        names = _parameters(function)
        is_step_property = (
            role.kind == "always"
            and len(names) == 3
            and self._takes_state(function, names[2], state)
            and (names[2] == "after" or names[2] in method_hints(self.cls, function))
        )
        self._require_states(function, state, 2 if is_step_property else 1)
        if _returns_nothing(function):
            raise SpecError(
                "property/not-a-bool",
                f"`{name}` of `{self.cls.__name__}` returns None, not True or False",
                why="A property is a condition on the state. An `assert` in it is an error, not a violation.",
                instead="Return the condition, on every path through the function: `return s.free`.",
                at=source.at_function(function),
            )
        kind: PropertyKind = "step" if is_step_property else "always"
        if role.kind == "sometimes" or role.kind == "lemma":
            kind = role.kind
        return Property(name, kind, function, _own_first_line(function))

    def _lemma(self, state: RecordType, name: str, function: Function, role: Role) -> Property | None:
        """Read a lemma. Return None if it is about the network of a proof, and this state has another one."""
        lemma = self._property(state, name, function, role)
        needed = proof_fields_in(self.cls, name) if isinstance(self.model, Cluster) else frozenset()
        return lemma if needed <= dict(state.fields).keys() else None

    def _reject_at_end(self, name: str, function: Function, role: Role) -> Property:
        raise SpecError(
            "model/no-process",
            f"`{name}` is marked @at_end, and `{self.cls.__name__}` has no process",
            why="It must hold when all processes have ended, so it would never be checked.",
            instead="Write @always, and begin with the condition for the end: return not done or ...",
            at=source.at_function(function),
        )

    def _refinement(self, state: RecordType, name: str, function: Function, role: Role) -> Refinement:
        self._require_states(function, state, 1)
        return Refinement(name, function, role.abstract, _own_first_line(function), role.given)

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
        return hint is None or (get_origin(hint) or hint) is python_class(state.cls)

    def _require_state_parameter(self, function: Callable[..., Any], name: str, state: RecordType) -> None:
        if not self._takes_state(function, name, state):
            raise SpecError(
                "action/state-parameter",
                f"parameter `{name}` of `{function.__name__}` should be the state, of type `{state}`",
                why="The first parameter after self is the current state.",
                instead=f"Write {name}: {state}.",
                at=source.at_parameter(function, name),
            )

    def _temporal(self, state: RecordType, name: str, function: Function, _: Role) -> Temporal:
        method = Signature(self.cls, owner_of(self.cls, name), function, state, initial=True)
        parameters = parameters_of(method, _parameters(function)[1:], self.types, self.errors)
        for parameter in parameters:
            if not parameter.over_type:
                raise SpecError(
                    "temporal/parameters",
                    f"{method.describe(parameter.name)} ranges over a collection in the state",
                    why="A temporal property describes whole behaviours, so it has no current state.",
                    instead="Let the parameter range over its type, and test the state inside the formula.",
                    at=method.at(parameter.name),
                )
        return Temporal(name, function, parameters, _own_first_line(function))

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

    def _initial(self, state: RecordType, name: str, function: Function, _: Role) -> Action:
        names = _parameters(function)[1:]
        # A method that returns a frozen state and takes one ranges over all states.
        draft = (
            bool(names)
            and self._takes_state(function, names[0], state)
            and signature(function).parameters[names[0]].default is inspect.Parameter.empty
            and (is_mutable(state) or not source.returns_value(function))
        )
        if draft and not self._has_default(state):
            raise SpecError(
                "model/no-initial-state",
                f"`{name}` changes the default state, but {state}() needs arguments",
                instead=f"Give every field of `{state}` a default, or remove `{names[0]}` and return a {state}(...).",
                at=source.at_parameter(function, names[0]),
            )
        method = Signature(self.cls, owner_of(self.cls, name), function, state, initial=True)
        parameters = parameters_of(method, names[draft:], self.types, self.errors)
        return Action(name, function, parameters, _first_line(function), draft=draft)

    def _action(self, state: RecordType, name: str, function: Function, role: Role) -> Action | None:
        """Read an action. Return None if it does not exist under the model's constants: `when` is false, or a
        parameter has an empty type.
        """
        if role.when is not None and not self._condition(function, role.when):
            return None
        names = _parameters(function)[1:]
        if not names:
            raise SpecError(
                "action/state-parameter",
                f"the action `{name}` does not take a state",
                why="An action is a function from a state, and parameters, to the next state.",
                instead=f"Write def {name}(self, s: {state}) -> {state} | None.",
                at=source.at_function(function),
            )
        with self.errors.collect():
            self._require_state_parameter(function, names[0], state)
        method = Signature(self.cls, owner_of(self.cls, name), function, state, initial=False)
        parameters = parameters_of(method, names[1:], self.types, self.errors)
        draft = is_plain(state) and not source.returns_value(function)
        action = Action(
            name, function, parameters, _first_line(function), role.fair, role.per, role.fault, draft
        )
        self._check_fairness(action)
        is_empty = any(
            parameter.type == NOTHING and not is_guessed(parameter.type) for parameter in parameters
        )
        return None if is_empty else action

    def _check_fairness(self, action: Action) -> None:
        """Validate the `fair` and `per` options of an action."""
        names = _parameters(action.function)[2:]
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
        return evaluate_condition(when, self.values, place)


def _wrap_in_guard(declaration: Declaration, *, plain: bool) -> Declaration:
    """Wrap the functions of a declaration, except those that the adapter of a `plain` one calls."""

    def wrap(item: Any) -> Any:
        if isinstance(item, Action):
            item = attrs.evolve(item, parameters=tuple(map(wrap, item.parameters)))
        return attrs.evolve(
            item,
            function=item.function
            and declaration.guard.wrap(item.function, compares=not isinstance(item, Temporal | Fairness)),
        )

    if not declaration.guard.is_needed:
        return declaration
    names = ("fairness",) if plain else (*GROUPS, "temporal", "fairness")
    groups: dict[str, Any] = {group: tuple(map(wrap, getattr(declaration, group))) for group in names}
    return attrs.evolve(declaration, **groups)


def _adapt(declaration: Declaration, adapter: Adapter) -> Declaration:
    """Replace the functions of a declaration by wrappers that take and return frozen values."""

    def step(action: Action, wrap: Callable[..., Function]) -> Action:
        parameters = tuple(
            parameter
            if parameter.over_type
            else attrs.evolve(
                parameter,
                function=adapter.domain(parameter, action.parameters, action.function),
                arguments=parameter.arguments if parameter.field is None else ("",),
            )
            for parameter in action.parameters
        )
        function = wrap(action.function, parameters, draft=action.draft)
        return attrs.evolve(action, function=function, parameters=parameters)

    def speed_up(actions: tuple[Action, ...]) -> tuple[Action, ...]:
        commands = [action.parameters[-1] for action in actions if action.name == "client_requests"]
        events = [parameter.type for action in actions for parameter in action.parameters]
        if not FrozenCluster.applies_to(declaration.model, commands):
            return actions
        wrap = FrozenCluster(declaration.model, declaration.state, adapter, commands, events).speed_up
        return tuple(
            attrs.evolve(
                action,
                function=wrap(action.function, is_domain=False),
                parameters=tuple(
                    attrs.evolve(p, function=p.function and wrap(p.function, is_domain=True))
                    for p in action.parameters
                ),
            )
            if hasattr(TimedCluster, action.name)
            else action
            for action in actions
        )

    def predicates(group: tuple[Property, ...]) -> tuple[Property, ...]:
        return tuple(
            attrs.evolve(
                p, function=adapter.reader(p.function, [declaration.state] * (2 if p.kind == "step" else 1))
            )
            for p in group
        )

    return attrs.evolve(
        declaration,
        initial=tuple(step(action, adapter.initial) for action in declaration.initial),
        actions=speed_up(tuple(step(action, adapter.action) for action in declaration.actions)),
        properties=predicates(declaration.properties),
        lemmas=predicates(declaration.lemmas),
        final=predicates(declaration.final),
        boundary=predicates(declaration.boundary),
        temporal=tuple(
            attrs.evolve(prop, function=adapter.formula(prop.function, prop.parameters))
            for prop in declaration.temporal
        ),
        adapter=adapter,
    )


def _takes_no_fields(cls: type[Any]) -> bool:
    """True for a class with only annotations, some of which have no value."""
    has_constructor = cls.__init__ is not object.__init__ or issubclass(cls, tuple)
    return not has_constructor and not all(hasattr(cls, name) for name in field_names(cls))


def _returns_nothing(function: Function) -> bool:
    """True if a function certainly returns None. A decorator may change that, and `raise` or `while` prevent it."""
    node = definition(cast(Any, function))
    if not isinstance(node, ast.FunctionDef) or source.returns_value(function):
        return False
    return not any(isinstance(inner, ast.Raise | ast.While) for inner in source.statements(node.body))


def _parameters(function: Callable[..., Any]) -> list[str]:
    return list(signature(function).parameters)


def _first_line(function: Callable[..., Any]) -> str:
    return (inspect.getdoc(function) or "").partition("\n")[0]


def _own_first_line(function: Callable[..., Any]) -> str:
    """An override of a property states something else, so it does not inherit the description."""
    return _first_line(function) if function.__doc__ else ""


def is_isolated(declaration: Declaration) -> bool:
    """True for a cluster in which only handlers can change an object. They get copies, so sharing has no effect."""
    files = (
        as_written(step.function).__code__.co_filename
        for step in (*declaration.initial, *declaration.actions)
    )
    is_written = (is_spec_code(file) and not source.is_generated(file) for file in files)
    return (
        isinstance(declaration.model, Cluster)
        and lowering_of(declaration.model) is None
        and not any(is_written)
    )
