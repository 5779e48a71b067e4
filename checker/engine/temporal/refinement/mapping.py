"""The reference definition of refinement, evaluated in CPython.

A model refines another if the mapping takes each initial state to an abstract initial state, and each step to
an abstract step or a stuttering step. Every image must be an abstract state within its type bounds. The
abstract model's boundary only limits a search of that model; it does not restrict which steps are allowed.

This module is independent of how reachable states are found.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any

from attrs import evolve

from checker.engine.reference.system import ReferenceSystem
from checker.engine.reference.witnesses import ALWAYS_TWICE, SAMPLE_MASK
from checker.engine.search.system import Arguments, Predicate, State
from checker.engine.temporal.refinement import errors
from checker.frontend.declared import Declaration, Refinement
from checker.lang.errors import SpecError
from checker.lang.freezing import Misfit, freeze
from checker.lang.plain import python_class

MAX_IMAGES = 100_000
"""Maximum number of cached results of the refinement mapping. A full cache is cleared."""

MAX_SUCCESSORS = 500_000
"""Maximum total number of cached abstract successors. A full cache is cleared."""


class Mapping:
    """A refinement mapping, with the transition relation of its abstract model."""

    def __init__(self, declaration: Declaration, refinement: Refinement, abstract: Declaration) -> None:
        self.declaration = declaration
        self.refinement = refinement
        self.abstract = abstract
        self.system = ReferenceSystem(abstract)
        self.name = refinement.name
        self._images: dict[State, State] = {}
        self._runs = 0
        self._function = self._frozen_mapping()
        self._successors: dict[State, frozenset[State]] = {}
        self._remembered = 0
        self._initial: frozenset[State] | None = None

    # -- proof obligations --

    @property
    def predicate(self) -> Predicate:
        """The refinement as a step property."""
        return Predicate(self.name, self.allows, is_refinement=True)

    def allows(self, before: State, after: State) -> bool:
        """True if a concrete step maps to an abstract step or a stuttering step."""
        source, target = self.image(before), self.image(after)
        return source == target or target in self.successors(source)

    def has_image(self, state: State) -> bool:
        """False if a state that is out of bounds maps to no abstract state, so that `allows` cannot check it."""
        with suppress(SpecError):
            return self.image(state) is not None
        return False

    def allows_beyond_bounds(self, before: State, after: State, abstract: ReferenceSystem) -> bool:
        """True if such a step maps to a step of `abstract`, which leaves the bounds too."""
        with suppress(Exception):
            target = self._function(self.declaration.model, after)
            return any(target == each for _, _, each in abstract.successors(self.image(before)))
        return False

    def begins(self, state: State) -> bool:
        """True if a state maps to an abstract initial state."""
        if self._initial is None:
            self._initial = frozenset(self.system.initial())
        return self.image(state) in self._initial

    # -- states --

    def image(self, state: State) -> State:
        """Map a state to its abstract state. Raises SpecError if the result is not a valid abstract state."""
        abstract = self._images.get(state)
        if abstract is None:
            if len(self._images) >= MAX_IMAGES:
                self._images.clear()
            abstract = self._images[state] = self._compute_image(state)
        return abstract

    def _frozen_mapping(self) -> Callable[..., Any]:
        """Return the mapping as a function from frozen states to frozen states."""
        function, adapter = self.refinement.function, self.declaration.adapter
        tabulation = self.declaration.tabulation

        def finish(image: Any, state: State) -> State:
            is_plain = self.abstract.plain
            if not (is_plain or tabulation) or type(image) is not python_class(self.abstract.state.cls):
                return image
            try:
                return self.abstract.freeze(image) if is_plain else freeze(self.abstract.state, image)
            except Misfit as misfit:
                fault = evolve(misfit.fault, path=misfit.fault.path.lstrip("."))
                raise errors.outside(self.declaration, self.refinement, self.abstract, fault, state) from None

        if adapter is not None and adapter.plain:
            return adapter.reader(function, [self.declaration.state], finish)
        guarded = tabulation.make_reader(function) if tabulation else self.declaration.guard.wrap(function)
        return lambda model, state: finish(guarded(model, state), state)

    def _compute_image(self, state: State) -> State:
        function, model = self._function, self.declaration.model
        self._runs += 1
        try:
            value = function(model, state)
            twice = self._runs <= ALWAYS_TWICE or not self._runs & SAMPLE_MASK
            again = function(model, state) if twice else value
        except Exception as error:
            raise errors.raised(self.declaration, self.refinement, error, state) from error
        if again != value:
            raise errors.nondeterministic(self.declaration, self.refinement, state)
        if type(value) is not self.abstract.state.cls:
            raise errors.wrong_class(self.declaration, self.refinement, self.abstract, value, state)
        try:
            hash(value)
            fault = self.system.fault(value, None)
        except TypeError:
            raise errors.mutable(self.declaration, self.refinement, value, state) from None
        if fault is not None:
            raise errors.outside(self.declaration, self.refinement, self.abstract, fault, state)
        return value

    # -- abstract steps --

    def successors(self, abstract: State) -> frozenset[State]:
        """Return the successors of an abstract state."""
        targets = self._successors.get(abstract)
        if targets is None:
            targets = frozenset(after for _, _, after in self._transitions(abstract))
            if self._remembered >= MAX_SUCCESSORS:
                self._successors.clear()
                self._remembered = 0
            self._successors[abstract] = targets
            self._remembered += 1 + len(targets)
        return targets

    def steps(self, before: State, after: State) -> Iterator[tuple[int, Arguments]]:
        """Yield the abstract actions, with their arguments, that lead from one abstract state to another."""
        for action, arguments, successor in self._transitions(before):
            if successor == after:
                yield action, arguments

    def _transitions(self, abstract: State) -> Iterator[tuple[int, Arguments, State]]:
        for action, arguments, after in self.system.successors(abstract):
            try:
                hash(after)
            except TypeError:
                raise self.system.unhashable(after, abstract, action, arguments) from None
            yield action, arguments, after


def mappings_of(declaration: Declaration, abstracts: dict[str, Declaration]) -> tuple[Mapping, ...]:
    """Build a `Mapping` for each refinement. `abstracts` holds the abstract models, keyed by `Refinement.whole`."""
    return tuple(
        Mapping(declaration, refinement, abstracts[refinement.whole])
        for refinement in declaration.refinements
    )


def find_bad_initial_state(mapping: Mapping, system: ReferenceSystem) -> State | None:
    """Return the first initial state that does not map to an abstract initial state, or None.

    Ill-typed states are skipped, because the search reports them.
    """
    seen: set[State] = set()
    for state in system.initial():
        if system.fault(state, None) is not None or state in seen:
            continue
        if len(seen) < MAX_IMAGES:
            seen.add(state)
        if not mapping.begins(state):
            return state
    return None
