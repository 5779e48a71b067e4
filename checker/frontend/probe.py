"""Makes the first guesses for a model by running it for a moment, so that a search rarely has to restart.

The probe decides nothing, and leaves errors in the spec to the search. It is seeded, and its budget counts
calls and not seconds, so it guesses the same types on every machine, and compiled code can be cached.
Only the time limit of a whole command, or Ctrl-C, ends it sooner.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from itertools import islice
from random import Random
from types import FunctionType
from typing import Any

from checker.frontend.bytecode import constants_in
from checker.frontend.declared import Action, Declaration
from checker.frontend.marks import marked_methods
from checker.frontend.parameters import Parameter
from checker.frontend.walker import Origin, Walker
from checker.lang.guesses import Guesses, Outgrown
from checker.lang.owners import is_user_function
from checker.lang.types import Guess
from checker.lang.values import order

CALLS, MAX_CALLS = 750, 6000
"""A probe ends this many calls of actions after its last widening, or at the second number.

A call that finds its action disabled counts as a quarter.
"""

MAX_DOUBLINGS = 4
"""The budget doubles whenever a native search outgrows a guess, since each restart costs a compilation."""

WIDENING = 10
"""The cost of a widening, in calls."""

WALK = 60
"""Maximum number of steps before the probe continues from another state."""

MAX_CHOICES = 64
"""Maximum number of values that the probe takes from the type of a parameter."""

_stop_conditions: ContextVar[tuple[Callable[[], bool], ...]] = ContextVar("stop_conditions", default=())


@contextmanager
def ending_probes_when(stopped: Callable[[], bool]) -> Iterator[None]:
    """End a probe in this block once `stopped` is true. Its guesses stand, and a search can still widen them."""
    with _stop_conditions.set((*_stop_conditions.get(), stopped)):
        yield


def probe(declaration: Declaration, guesses: Guesses, read: Callable[[], Declaration]) -> Declaration:
    """Widen the guesses for a declaration, and return the result. `read` declares its model with the current guesses."""
    walker = _Literals(guesses)
    walker.add_class(type(declaration.model))
    for function, _ in marked_methods(type(declaration.model)).values():
        walker.walk(function, Origin())
    scale = 2 ** min(guesses.misses, MAX_DOUBLINGS)
    run, left = _Probe(Random(guesses.misses)), float(MAX_CALLS * scale)
    while left > 0:
        run.budget = granted = min(CALLS * scale, left)
        assert declaration.adapter is not None
        try:
            with declaration.adapter.probing():
                run.explore(declaration, guesses.frontier)
            break
        except Outgrown:
            left -= granted - run.budget + WIDENING
            declaration = read()
    guesses.needs_probe, guesses.frontier = False, None
    assert declaration.adapter is not None
    return declaration if declaration.adapter.is_current() else read()


class _Literals(Walker):
    """Makes room for the integers that a model's code mentions."""

    def __init__(self, guesses: Guesses) -> None:
        super().__init__()
        self._guesses = guesses

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        if is_user_function(function):
            constants = constants_in(function.__code__)
            self.follow([value for value in constants if type(value) in (int, tuple, frozenset)], origin)
        super().visit_function(function, origin)

    def visit_object(self, value: Any, origin: Origin) -> None:
        if type(value) is int:
            self._guesses.expect(value)
        super().visit_object(value, origin)


class _Probe:
    """A random search that prefers to go deep, and ends early if it has seen every state."""

    def __init__(self, random: Random) -> None:
        self.budget = 0.0
        self._random = random

    def explore(self, declaration: Declaration, frontier: Any) -> None:
        """Search from the Python state `frontier`, if any, and from the initial states. Raises Outgrown."""
        pending = [self._successors(declaration, None)]
        if frontier is not None:
            with suppress(Exception):
                pending.append(iter([declaration.freeze(frontier)]))
        seen: set[Any] = set()
        while pending and self.budget > 0:
            state = next(pending[-1], None)
            if state is None:
                pending.pop()
            elif self._is_new_and_inside(declaration, state, seen):
                pending.append(self._successors(declaration, state))
                if len(seen) % WALK:
                    continue
            else:
                continue
            if pending:
                pending.append(pending.pop(self._random.randrange(len(pending))))

    @staticmethod
    def _is_new_and_inside(declaration: Declaration, state: Any, seen: set[Any]) -> bool:
        with suppress(Exception):
            if state in seen:
                return False
            if (fault := declaration.state.fault(state)) is not None:
                if fault.guess is not Guess.NONE or not declaration.plain:  # else freezing has widened it
                    declaration.widen(state)
                return False
            seen.add(state)
            return all(inside.function(declaration.model, state) for inside in declaration.boundary)
        return False

    def _successors(self, declaration: Declaration, state: Any) -> Iterator[Any]:
        """Yield the successors of a state in random order, or the initial states for None."""
        for action in self._shuffled(declaration.initial if state is None else declaration.actions):
            with suppress(Exception):
                for arguments in self._arguments(declaration, action, state, {}):
                    after = action.function(
                        declaration.model, *([] if state is None else [state]), *arguments
                    )
                    self.budget -= 0.25 if after is None else 1
                    if any(stopped() for stopped in _stop_conditions.get()):
                        self.budget = 0
                    if self.budget <= 0:
                        return
                    if after is not None:
                        if state is None:
                            declaration.widen(after, initial=True)
                        yield after

    def _arguments(
        self, declaration: Declaration, action: Action, state: Any, earlier: dict[str, Any]
    ) -> Iterator[Sequence[Any]]:
        if len(earlier) == len(action.parameters):
            yield tuple(earlier.values())
            return
        parameter = action.parameters[len(earlier)]
        for value in self._values(declaration, parameter, {"": state, **earlier}):
            yield from self._arguments(declaration, action, state, {**earlier, parameter.name: value})

    def _values(self, declaration: Declaration, parameter: Parameter, known: dict[str, Any]) -> list[Any]:
        if parameter.function is not None:
            domain = parameter.function(declaration.model, *(known[name] for name in parameter.arguments))
        elif parameter.field is not None:
            domain = getattr(known[""], parameter.field)
        else:
            domain = islice(parameter.type.members(), MAX_CHOICES)
        members = self._shuffled(sorted(domain, key=order))
        if parameter.subsets:
            return self._shuffled([frozenset(members[:size]) for size in range(len(members) + 1)])
        return members

    def _shuffled(self, items: Sequence[Any]) -> list[Any]:
        return self._random.sample(items, len(items))
