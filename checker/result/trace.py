"""Traces: behaviours as data."""

from __future__ import annotations

from typing import Any, Literal

from attrs import frozen

from checker.explore.exploration import KeptAssumption as KeptAssumption  # reports import results alone
from checker.lang.notebook import InNotebook
from checker.lang.types import FiniteType, RecordType


@frozen
class Event:
    """What a step looks like in per-node lanes: at which lane, from which other one, and what.

    `sent` is the step in which a message was sent that arrives here, where the model has a network.
    """

    at: Any
    label: str
    sender: Any = None
    sent: int | None = None


LaneState = tuple[str | tuple[str, ...], ...]
"""What matters of a lane, most important first: texts, and rows of boxes with a text each."""


@frozen
class Step:
    """One state of a trace, and the action with its arguments that led there; None at the start.

    `types` are those of the arguments, for the code that serialises them.  `lanes` says of each lane of the trace what
    matters of it in this state, where the model gives a hint.
    """

    action: str | None
    arguments: tuple[tuple[str, Any], ...]
    state: Any
    event: Event | None = None
    types: tuple[FiniteType, ...] = ()
    lanes: tuple[LaneState | None, ...] = ()


@frozen
class Decisive:
    """The last step of a run that the correct protocol does not take, or takes otherwise.

    All later steps are steps of the correct protocol too, and they lead to the violation: so this was the last moment at
    which the correct protocol would have made a difference.  `instead` says which.
    """

    step: int
    protocol: str
    instead: str


Counterpart = Literal["initial", "state", "step", "stutter", "none"]
"""What a step of an abstract behaviour is to the abstract model: an initial state of it, or any state where the
behaviour does not begin with an initial one; a step; no change; or nothing that it has."""


@frozen
class Trace(InNotebook):
    """A behaviour of a model: `kind` is "counterexample", "witness" or "behaviour".

    A lasso has a `loop`: the place of the state at which it begins.  If that is the last one, the behaviour
    stops there; otherwise the last state is the one at `loop` again, and so on for ever.  `fairness` says
    why it is fair.  `beside` is the behaviour of an abstract model, state by state, where a refinement is
    shown, and its `counterparts` say what each of its steps is there.  `model` is whose behaviour this is,
    where the result does not say it.  `undrawn` says how the model failed to put it into lanes.
    `decisive` is the step after which it was too late, where there is a correct protocol to compare with.
    """

    kind: str
    steps: tuple[Step, ...]
    state_type: RecordType
    lanes: tuple[Any, ...] = ()
    loop: int | None = None
    fairness: tuple[KeptAssumption, ...] = ()
    beside: Trace | None = None
    model: str = ""
    counterparts: tuple[Counterpart, ...] = ()
    undrawn: str = ""
    decisive: Decisive | None = None

    def __str__(self) -> str:
        steps = len(self.steps) - 1
        return f"{self.kind} of {steps} step{'s' * (steps != 1)}"

    @property
    def stops(self) -> bool:
        """Whether this is a lasso that stops in its last state."""
        return self.loop is not None and self.loop == len(self.steps) - 1
