"""What a model declares, as data: constants, actions, properties, and all else that engines ask for.

How it is read off a model's class is in `checker.lang.declarations`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any, Literal

import attrs
from attrs import frozen

from checker.lang.errors import Problem
from checker.lang.model import Model
from checker.lang.parameters import Parameter
from checker.lang.temporal import Formula, Strength
from checker.lang.types import FiniteType, RecordType

PropertyKind = Literal["always", "step", "sometimes", "lemma"]


@frozen
class Constant:
    """A constant: its type, the value it has in this model, and the one it has by default."""

    name: str
    type: FiniteType
    value: Any
    default: Any


@frozen
class Action:
    """An action, or a source of initial states.

    `fair` is how fair behaviours are to it, separately for all values of the parameters in `per`; a `fault` is
    one that befalls the protocol.
    """

    name: str
    function: Callable[..., Any]
    parameters: tuple[Parameter, ...]
    doc: str
    fair: Strength | None = None
    per: tuple[str, ...] = ()
    fault: bool = False


@frozen
class Property:
    """A property: "always" over states, "step" over pairs of states, or "sometimes"; or a "lemma"."""

    name: str
    kind: PropertyKind
    function: Callable[..., Any]
    doc: str


@frozen
class Temporal:
    """A temporal property: a function that makes a formula, for all values of its parameters."""

    name: str
    function: Callable[..., Formula[Any]]
    parameters: tuple[Parameter, ...]
    doc: str


@frozen
class Fairness:
    """A function that makes a formula which says what behaviours are fair."""

    name: str
    function: Callable[..., Formula[Any]]
    doc: str


STEPS, FAIRNESS = ".steps", ".fairness"
"""What is added to the name of a refinement to name a part of it."""


@frozen
class Refinement:
    """A refinement mapping, the abstract model that it leads to, and what that model's constants are
    where they differ, as expressions over those of this one.

    With `steps_only` it is the part of a refinement that is about initial states and steps, and not about
    fairness; it has a name of its own.
    """

    name: str
    function: Callable[..., Any]
    abstract: type[Model[Any]]
    doc: str
    given: tuple[tuple[str, str], ...] = ()
    steps_only: bool = False

    @property
    def whole(self) -> str:
        """The name of the refinement that this is, or is a part of."""
        return self.name.removesuffix(STEPS) if self.steps_only else self.name

    @property
    def steps(self) -> Refinement:
        """The part about initial states and steps."""
        return attrs.evolve(self, name=f"{self.whole}{STEPS}", steps_only=True)


@frozen
class Declaration:
    """Everything that a model declares.

    `properties` are what the protocol promises of states and steps, `temporal` what it promises of fair
    behaviours; `lemmas` only help to prove the first.  A search begins with the state `first`, if there is one, instead of
    those that `initial` makes.
    """

    model: Model[Any]
    name: str
    doc: str
    constants: tuple[Constant, ...]
    state: RecordType
    initial: tuple[Action, ...]
    actions: tuple[Action, ...]
    properties: tuple[Property, ...]
    lemmas: tuple[Property, ...]
    final: tuple[Property, ...]
    boundary: tuple[Property, ...]
    refinements: tuple[Refinement, ...]
    temporal: tuple[Temporal, ...] = ()
    fairness: tuple[Fairness, ...] = ()
    diagnostics: tuple[Problem, ...] = ()
    first: Any = None

    @property
    def notes(self) -> tuple[str, ...]:
        """The messages of the diagnostics."""
        return tuple(problem.what for problem in self.diagnostics)

    def without_lemmas(self, *, but: Collection[Property] = ()) -> Declaration:
        """This with no lemmas but some, so that nothing compiles what nobody asks."""
        return attrs.evolve(self, lemmas=tuple(lemma for lemma in self.lemmas if lemma in but))
