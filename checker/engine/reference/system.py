"""The reference backend. Running a spec in CPython defines its semantics.

`ReferenceSystem` is the transition system of a declared model. It enumerates action arguments in canonical
order, so every run visits the states in the same order. It does not trust the spec: it type-checks each
action's result, and reruns actions (always at first, then on a sample) to detect nondeterminism.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import cache, cached_property
from random import Random
from typing import TYPE_CHECKING

from attrs import evolve

from checker.engine.reference import faults
from checker.engine.reference.validity import checker_of
from checker.engine.reference.witnesses import ALWAYS_TWICE, SAMPLE_MASK, Enumerator, Witnesses
from checker.engine.search.system import Arguments, OutOfBudget, Predicate, State, Transition
from checker.frontend.declared import Action, Declaration, Property
from checker.frontend.display.process_view import ProcessView
from checker.frontend.display.show import call
from checker.lang.errors import SpecError
from checker.lang.types import Fault, Guess

if TYPE_CHECKING:
    from checker.compiler.facts import Facts

POLL_MASK = 63
"""The budget is checked once every `POLL_MASK + 1` calls of an action."""


class ReferenceSystem:
    """The transition system of a model, computed by calling its Python functions.

    If the spec does something that the language forbids, raises SpecError with the action, its arguments and
    the source location.
    """

    def __init__(
        self,
        declaration: Declaration,
        seed: int | None = None,
        poll: Callable[[], None] = lambda: None,
    ) -> None:
        self.declaration = declaration
        self.model = declaration.model
        self.action_names: Sequence[str] = [action.name for action in declaration.actions]
        self.parameter_names: Sequence[Sequence[str]] = [
            [parameter.name for parameter in action.parameters] for action in declaration.actions
        ]
        self.repeated = self._evaluations = 0
        self._tabulation = declaration.tabulation
        self._random = None if seed is None else Random(seed)
        self._enumerator = Enumerator(declaration, self._random)
        self._poll = poll
        self._runs = [0] * len(declaration.actions)
        self._plan = [
            (index, action.function, self._enumerator.of(action))
            for index, action in enumerate(declaration.actions)
        ]
        if self._random:
            self._random.shuffle(self._plan)
        self._boundary = [self._wrap_predicate(prop) for prop in declaration.boundary]
        self._final = [self._wrap_predicate(prop) for prop in declaration.final]
        self._fields = [(name, checker_of(kind)) for name, kind in declaration.state.fields]
        if declaration.adapter is not None and declaration.adapter.memo.shows_pure is None:
            declaration.adapter.memo.shows_pure = _make_purity_test(declaration)

    @property
    def calls(self) -> int:
        """The number of evaluations of actions and predicates so far, whether or not a memo has answered them."""
        return sum(self._runs) + self._evaluations

    # -- states and transitions --

    def initial(self) -> Iterator[State]:
        """Yield the initial state for each choice of arguments. Raises SpecError if there is none."""
        if self.declaration.first is not None:
            yield self.declaration.first
            return
        if self._tabulation is not None and (states := self._tabulation.initial()):
            yield from states
            return
        has_initial = False
        for source in self.declaration.initial:
            for count, arguments in enumerate(self._enumerator.of(source)(None), start=1):
                if not count & POLL_MASK:
                    self._poll()
                state = self.build_initial(source, arguments)
                if state is not None:
                    has_initial = True
                    yield state
        if not has_initial:
            raise faults.no_initial_state(self.declaration)

    def build_initial(self, source: Action, arguments: Arguments) -> State | None:
        """Return the initial state for these arguments, or None. Raises SpecError if the @initial method is faulty."""
        try:
            state = source.function(self.model, *arguments)
            again = source.function(self.model, *arguments)
        except Exception as error:
            raise faults.raised(self.declaration, source, error, None, arguments) from error
        if again != state:
            raise faults.nondeterministic(self.declaration, source, None, arguments)
        if state is not None and type(state) is not self.declaration.state.cls:
            raise faults.wrong_type(self.declaration, source, state, None, arguments)
        if self.declaration.adapter is not None and state is not None and self.declaration.state.fault(state):
            self.declaration.widen(state, initial=True)
        return state

    def validate_initial(self) -> None:
        """Validate all initial states. Raises if one cannot be built, is ill-typed, or makes the boundary
        predicate fail with an error.
        """
        for state in self.initial():
            fault = self.fault(state, None)
            if fault is not None:
                raise self.not_in_type(fault, state, None, -1, ())
            self.inside(state)

    def successors(self, state: State) -> Iterator[Transition]:
        """Yield every transition from a state, one for each enabled choice of arguments."""
        if self._tabulation is not None:
            self._poll()
            yield from self._tabulation.successors(state)
            return
        for index, function, witnesses in self._plan:
            yield from self._run_action(index, function, witnesses, state)

    def transitions(
        self, action: int, state: State, meant: Callable[[Arguments], bool] | None = None
    ) -> Iterator[tuple[Arguments, State]]:
        """Yield the arguments and successor of each transition of one action. `meant` filters the arguments."""
        index, function, witnesses = next(planned for planned in self._plan if planned[0] == action)
        filtered = witnesses if meant is None else lambda state: filter(meant, witnesses(state))
        for _, arguments, successor in self._run_action(index, function, filtered, state):
            yield arguments, successor

    def _run_action(
        self, index: int, function: Callable[..., State | None], witnesses: Witnesses, state: State
    ) -> Iterator[Transition]:
        """Yield the transitions of one action."""
        model, runs, cls = self.model, self._runs, self.declaration.state.cls
        for arguments in witnesses(state):
            try:
                successor = function(model, state, *arguments)
                runs[index] = count = runs[index] + 1
                if not count & POLL_MASK:
                    self._poll()
                if count <= ALWAYS_TWICE or not count & SAMPLE_MASK:
                    self._repeat(index, state, arguments, successor)
            except SpecError, OutOfBudget:
                raise
            except Exception as error:
                action = self.declaration.actions[index]
                raise faults.raised(self.declaration, action, error, state, arguments) from error
            if successor is None:
                continue
            if type(successor) is not cls:
                action = self.declaration.actions[index]
                raise faults.wrong_type(self.declaration, action, successor, state, arguments)
            yield index, arguments, successor

    def _repeat(self, index: int, state: State, arguments: Arguments, first: State) -> None:
        """Rerun an action and check that it returns the same successor, with exactly the declared types."""
        action = self.declaration.actions[index]
        self.repeated += 1
        if action.function(self.model, state, *arguments) != first:
            raise faults.nondeterministic(self.declaration, action, state, arguments)
        if type(first) is self.declaration.state.cls:
            # True == 1, so a state with True in place of 1 would otherwise pass as already visited.
            fault = self.declaration.state.fault(first)
            if fault is not None and fault.bound is None:
                relative = evolve(fault, path=fault.path.lstrip("."))
                raise self.not_in_type(relative, first, state, index, arguments)

    def apply(self, index: int, state: State, arguments: Arguments) -> State | None:
        """Return the successor for one action and its arguments; None if the action is not enabled."""
        return self.declaration.actions[index].function(self.model, state, *arguments)

    def available(self, index: int, state: State) -> list[Arguments]:
        """Return all argument tuples of an action in a state, whether enabled or not."""
        return list(self._enumerator.of(self.declaration.actions[index])(state))

    # -- types --

    def fault(self, state: State, before: State | None) -> Fault | None:
        """Return the first type or bound error in a state, or None. Fields shared with the valid state
        `before` are skipped. Raises Outgrown if the state only exceeds a guess.
        """
        if self._tabulation is not None:
            return self._tabulation.fault(state)
        for name, fault_of in self._fields:
            value = getattr(state, name)
            if before is not None and getattr(before, name) is value:
                continue
            error = fault_of(value)
            if error is not None:
                # With plain types, freezing has seen the other guesses.
                if error.guess is not Guess.NONE or not self.declaration.plain:
                    self.declaration.widen(state)
                return error.under(name)
        return None

    # -- predicates --

    def predicates(self, names: Sequence[str]) -> list[Predicate]:
        """Return the named properties and lemmas as predicates."""
        properties = {prop.name: prop for prop in (*self.declaration.properties, *self.declaration.lemmas)}
        return [Predicate(name, self._wrap_predicate(properties[name])) for name in names]

    def inside(self, state: State) -> bool:
        """True if a state satisfies the model's boundary (TLC's state constraint)."""
        return all(holds(state) for holds in self._boundary)

    def final(self, state: State) -> bool:
        """True if a behaviour may end in this state."""
        return any(holds(state) for holds in self._final)

    def _wrap_predicate(self, prop: Property) -> Callable[..., bool]:
        """Wrap a property so that it returns a bool or raises an error with a source location."""
        declaration, model, function = self.declaration, self.model, prop.function

        runs = 0

        def holds(*states: State) -> bool:
            nonlocal runs
            runs += 1
            self._evaluations += 1
            try:
                value = function(model, *states)
                twice = runs <= ALWAYS_TWICE or not runs & SAMPLE_MASK
                again = function(model, *states) if twice else value
            except Exception as error:
                raise faults.predicate_raised(declaration, prop, error, states) from error
            if again is not value and again != value:
                raise faults.undecided(declaration, prop, states)
            if value is True or value is False:
                return value
            raise faults.not_a_truth_value(declaration, prop, value, states)

        return holds

    # -- errors --

    @cached_property
    def processes(self) -> ProcessView:
        """The processes of the model, for messages."""
        return ProcessView(self.declaration)

    def describe(self, action: int, arguments: Arguments) -> str:
        """Format an action call for display. A negative index denotes an initial state."""
        if action < 0:
            return "an initial state"
        if self.action_names[action] in self.processes.steps:
            return self.processes.describe(self.action_names[action], arguments)
        names = self.parameter_names[action]
        if self._tabulation is not None:  # the arguments are texts
            return f"{self.action_names[action]}({', '.join(filter(None, arguments))})"
        return call(self.action_names[action], list(zip(names, arguments, strict=True)))

    def not_in_type(
        self, fault: Fault, state: State, before: State | None, action: int, arguments: Arguments
    ) -> Exception:
        """Return the error for a state that contains a value of the wrong type."""
        try:
            hash(state)
        except TypeError:
            return self.unhashable(state, before, action, arguments)
        culprit = self.declaration.actions[action] if action >= 0 else None
        return faults.outside_type(self.declaration, culprit, fault, before, arguments)

    def unhashable(self, state: State, before: State | None, action: int, arguments: Arguments) -> Exception:
        """Return the error for a state that contains a mutable value."""
        culprit = self.declaration.actions[action] if action >= 0 else None
        return faults.unhashable(self.declaration, culprit, state, before, arguments)


def _make_purity_test(declaration: Declaration) -> Callable[..., bool]:
    """Return `Facts.shows_pure`, without loading the compiler until it is asked. Small models never need it."""

    @cache
    def load() -> Facts:
        from checker.compiler.facts import Facts

        return Facts(declaration)

    return lambda function, **options: load().shows_pure(function, **options)
