"""Runs a spec as a Hypothesis state machine, so that a failing random walk shrinks to a short one.

    from checker.pytest_support.machine import state_machine
    TestRaft = state_machine(Raft(nodes=3)).TestCase

Each action becomes a rule that draws all its arguments at once. The order of the parameters therefore does
not matter, and a failure prints the spec's own action calls. After each step, the machine checks the types of
the new state, every `always` property and every step property. A non-final state without successors is a
deadlock. A successor that exceeds a type bound is not taken, and is counted as a Hypothesis event. Like any
sampling, this can find violations but cannot show their absence; use `check` for that.

If an action's name clashes with a method of the machine, such as `teardown`, its rule is named
`action_teardown`.
"""

from collections.abc import Callable, Sequence
from typing import Any, ClassVar

from hypothesis import assume, event
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from checker.checking.selection import Selection, only_safety, select
from checker.checking.task import checks_of
from checker.engine.declare import declare, redeclare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.bounds import holds_out_of_bounds
from checker.engine.search.search import DEADLOCK, Checks
from checker.engine.search.system import Arguments, Predicate, State, faults_of, optional_faults_of
from checker.frontend.declared import Declaration
from checker.frontend.display.show import show
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import Model
from checker.lang.types import Fault

CHOICE = "choice"
"""The name of each rule's only parameter."""

Successors = dict[int, dict[Arguments, State]]
"""Maps each enabled action to its argument tuples and their successor states."""


class Choice:
    """A value drawn for a rule (an action's arguments or an initial state), with a readable `repr`."""

    def __init__(self, value: Any, text: str) -> None:
        self.value = value
        self.text = text

    def __repr__(self) -> str:
        return self.text


class SpecMachine(RuleBasedStateMachine):
    """Base class for random walks over a model. `state_machine` derives a subclass with one rule per action."""

    declaration: ClassVar[Declaration]
    system: ClassVar[ReferenceSystem]
    checks: ClassVar[Checks]
    selected: ClassVar[Selection]
    current: State = None
    calls: Sequence[str] = ()

    def __init__(self) -> None:
        super().__init__()
        self._enabled: Successors = {}
        self._outside = False
        self._first = 0
        self._steps: list[tuple[int, Arguments]] = []

    # -- preconditions and choices --

    def is_enabled(self, action: int) -> bool:
        """True if the action is enabled for some arguments in the current state."""
        return action in self._enabled

    def is_stuck(self) -> bool:
        """True if no action is enabled in the current state, apart from optional faults."""
        return self.current is not None and self._enabled.keys() <= optional_faults_of(self.system)

    def choices(self, action: int) -> list[Choice]:
        """Return the argument tuples for which an action is enabled."""
        return [Choice(each, self.system.describe(action, each)) for each in self._enabled[action]]

    def _repr_step(self, rule: Any, data: Any, result: Any) -> str:
        """Format a step for Hypothesis, without the parameter name that it would otherwise print."""
        if CHOICE in data:
            return f"state.{data[CHOICE]}"
        return super()._repr_step(rule, data, result)

    # -- rule bodies --

    def begin(self, state: State) -> None:
        """Start in an initial state."""
        fault = self.system.fault(state, None)
        if fault is not None:
            raise self.system.not_in_type(fault, state, None, -1, ())
        self.calls = (f"start in {show(self.system.processes.visible(state))}",)
        self._enter(state)

    def take(self, action: int, arguments: Arguments) -> None:
        """Take a step, and check the step properties and the new state."""
        before = self.current
        self.calls = (*self.calls, self.system.describe(action, arguments))
        self._steps.append((action, arguments))
        if self.declaration.tabulation is not None:
            self._follow_steps()
            return
        after = self._enabled[action][arguments]
        for predicate in self.checks.steps:
            self._assert_holds(predicate, before, after)
        self._enter(after)

    def rest(self) -> None:
        """Stutter in a state with no enabled action; fail if that state is a deadlock."""
        if self.checks.deadlock and not self._outside and not self.system.final(self.current):
            raise AssertionError(
                self._format_failure(DEADLOCK, "no action is enabled, and this is not a final state")
            )

    def _enter(self, state: State) -> None:
        entered = self.declaration

        @restart_if_outgrown
        def attempt() -> None:
            self._update_types()
            is_same = self.declaration is entered
            self._check_and_expand(state if is_same else self.declaration.freeze(entered.thaw(state)))

        attempt()

    def begin_tabulated(self, number: int) -> None:
        """Start in the initial state with this index."""
        self._first = number
        self._follow_steps()

    @restart_if_outgrown
    def _follow_steps(self) -> None:
        """Check the last step and state of a tabulated model. No state survives new tables, but the steps do."""
        self._update_types()
        before, state = None, [*self.system.initial()][self._first]
        self.calls = self.calls or (f"start in {show(self.system.processes.visible(state))}",)
        for action, arguments in self._steps:
            before, state = state, self.system.apply(action, state, arguments)
            assume(state is not None)  # new tables may have other steps
        self.current = state
        for predicate in self.checks.steps if self._steps else ():
            self._assert_holds(predicate, before, state)
        self._check_and_expand(state)

    @classmethod
    def _update_types(cls) -> None:
        """Declare the model again if a guessed type has been widened."""
        if (declaration := redeclare(cls.declaration)) is not cls.declaration:
            cls.declaration, cls.system = declaration, ReferenceSystem(declaration)
            cls.checks = checks_of(cls.system, cls.selected.properties, cls.selected.deadlock)

    def _check_and_expand(self, state: State) -> None:
        self.current = state
        for predicate in self.checks.always:
            self._assert_holds(predicate, state)
        for predicate in self.checks.sometimes:
            if predicate.holds(state):
                event(f"reached: {predicate.name}")
        self._outside = not self.system.inside(state)
        self._enabled = {} if self._outside else self._successors(state)

    def _successors(self, state: State) -> Successors:
        successors: Successors = {}
        pruned = False
        for action, arguments, successor in self.system.successors(state):
            try:
                fault = self.system.fault(successor, state)
            except TypeError:
                raise self.system.unhashable(successor, state, action, arguments) from None
            if fault is None:
                successors.setdefault(action, {})[arguments] = successor
            elif fault.bound is None:
                raise self.system.not_in_type(fault, successor, state, action, arguments)
            else:
                event(f"bound reached: {fault.bound}")
                self._check_out_of_bounds(action, arguments, successor, fault)
                pruned = pruned or action not in faults_of(self.system)
        self._outside = pruned and successors.keys() <= optional_faults_of(self.system)
        return successors

    def _check_out_of_bounds(self, action: int, arguments: Arguments, after: State, fault: Fault) -> None:
        """Check the safety properties on a step that exceeds a type bound. Hypothesis never takes such a step
        itself.
        """
        checks = [(predicate, (after,)) for predicate in self.checks.always]
        steps = [(step, (self.current, after)) for step in self.checks.steps]
        for predicate, states in (*checks, *steps):
            if not holds_out_of_bounds(predicate, fault, *states):
                self.calls, self.current = (*self.calls, self.system.describe(action, arguments)), after
                raise self._violation_error(predicate)

    def _assert_holds(self, predicate: Predicate, *states: State) -> None:
        if not predicate.holds(*states):
            raise self._violation_error(predicate)

    def _violation_error(self, predicate: Predicate) -> AssertionError:
        properties = (*self.declaration.properties, *self.declaration.lemmas)
        description = next(prop.doc for prop in properties if prop.name == predicate.name)
        return AssertionError(self._format_failure(predicate.name, description))

    def _format_failure(self, name: str, description: str) -> str:
        steps = "\n".join(f"{index:4}  {call}" for index, call in enumerate(self.calls))
        headline = f"`{name}` of {self.declaration.name} is violated"
        return f"{headline}: {description}\n{steps}\nin the state {show(self.system.processes.visible(self.current))}"


def state_machine(
    model: Model[Any], properties: Sequence[str] | None = None, *, deadlock: bool = True
) -> type[SpecMachine]:
    """Build a Hypothesis state machine for a model. Its `TestCase` attribute is a test class.

    `properties` selects the properties to check; the default is all of them. Raises SpecError and CallError
    as `check` does.
    """
    declaration = declare(model)
    selection = only_safety(
        select(declaration, properties, deadlock), properties, "a finite random walk cannot check liveness"
    )
    system = ReferenceSystem(declaration)
    body: dict[str, Any] = {
        "__doc__": f"Random behaviours of {declaration.name}.",
        "__module__": type(model).__module__,
        "declaration": declaration,
        "system": system,
        "selected": selection,
        "checks": checks_of(system, selection.properties, selection.deadlock),
        "start": initialize(choice=st.deferred(lambda: st.sampled_from(_initial_choices(system))))(_start),
        "nothing_is_enabled": precondition(SpecMachine.is_stuck)(rule()(_rest)),
    }
    for index, action in enumerate(declaration.actions):
        clashes = action.name in body or hasattr(SpecMachine, action.name)
        name = f"action_{action.name}" if clashes else action.name
        body[name] = _build_rule(index, name)
    return type(f"{declaration.name}Machine", (SpecMachine,), body)


def _initial_choices(system: ReferenceSystem) -> list[Choice]:
    """Return the initial states as Python values, which stay valid when a guessed type is widened."""
    if system.declaration.tabulation is not None:
        return _list_tabulated_starts(system.declaration)
    thaw, visible = system.declaration.thaw, system.processes.visible
    return [Choice(thaw(state), f"start({show(visible(state))})") for state in system.initial()]


@restart_if_outgrown
def _list_tabulated_starts(declaration: Declaration) -> list[Choice]:
    system = ReferenceSystem(redeclare(declaration))
    states = map(system.processes.visible, system.initial())
    return [Choice(number, f"start({show(state)})") for number, state in enumerate(states)]


def _start(self: SpecMachine, choice: Choice) -> None:
    if self.declaration.tabulation is not None:
        self.begin_tabulated(choice.value)
        return
    self._update_types()
    self.begin(self.declaration.freeze(choice.value))


def _rest(self: SpecMachine) -> None:
    self.rest()


_start.__name__ = "start"
_rest.__name__ = "nothing_is_enabled"


def _build_rule(action: int, title: str) -> Any:
    """Build the rule that takes one action with any of its enabled argument tuples."""

    def step(self: SpecMachine, choice: Choice) -> None:
        self.take(action, choice.value)

    step.__name__ = step.__qualname__ = title
    arguments = st.runner().flatmap(lambda machine: st.sampled_from(machine.choices(action)))
    make_rule: Any = rule
    enabled: Callable[[Any], bool] = lambda machine: machine.is_enabled(action)  # noqa: E731
    return precondition(enabled)(make_rule(**{CHOICE: arguments})(step))
