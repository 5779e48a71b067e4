"""Traces: recorded behaviours such as counterexamples and witnesses."""

from typing import Any, Literal

from attrs import frozen

from checker.frontend.display.notebook import InNotebook
from checker.frontend.display.tasks import TaskEvent, TaskStack
from checker.lang.types import FiniteType, RecordType
from checker.result.exploration import KeptAssumption as KeptAssumption  # reports import results alone


@frozen
class Event:
    """A step as shown in a sequence diagram: the lane it happens in, its label, and the sender's lane.

    In a model with a network, `sent` is the index of the step that sent the message received here.
    `names_origin` is true if the label already says so.
    """

    at: Any
    label: str
    sender: Any = None
    sent: int | None = None
    names_origin: bool = False


class Lane(str):
    """The lane of a process or a service. Unlike other strings, it is shown without quotes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)


LaneState = tuple[str | tuple[str, ...], ...]
"""A summary of one lane's state, most important first. Each item is a text or a row of labelled boxes."""


@frozen
class Statement:
    """A line that a step has run: its `place`, such as `lock.py:27`, its `text`, and the `paths` that it has changed."""

    place: str
    text: str
    paths: tuple[str, ...] = ()


@frozen
class Step:
    """One state of a trace, with the action and arguments that led to it (`action` is None for the first state).

    `types` are the argument types, needed for serialisation. `lanes` summarises the state of each lane, if
    the model provides such summaries. `shown` is the state as the user wrote it, if that differs. A step of a
    process has the `source` line at which it begins, and an `outcome` that says where it ends. Its `summary` is
    the acting process and a short label, which is empty if there is nothing to tell. `statements` are those that have
    changed the state, or else one that shows where the step ran. If coroutines were run, `story` tells what their tasks
    do, and the last step has the `stacks` of the unfinished ones.
    """

    action: str | None
    arguments: tuple[tuple[str, Any], ...]
    state: Any
    event: Event | None = None
    types: tuple[FiniteType, ...] = ()
    lanes: tuple[LaneState | None, ...] = ()
    shown: Any = None
    of_process: bool = False
    source: str = ""
    outcome: str = ""
    summary: tuple[str, str] | None = None
    statements: tuple[Statement, ...] = ()
    story: tuple[TaskEvent, ...] = ()
    stacks: tuple[TaskStack, ...] = ()

    @property
    def visible(self) -> Any:
        """The state to display."""
        return self.state if self.shown is None else self.shown


@frozen
class Decisive:
    """The point of no return in a counterexample: the last step that the correct protocol would not take.

    All later steps are allowed by the correct protocol, yet lead to the violation. `instead` describes what
    the correct protocol would have done at this step.
    """

    step: int
    protocol: str
    instead: str


Counterpart = Literal["initial", "state", "step", "stutter", "none"]
"""How a step maps to the abstract model of a refinement.

"initial": an abstract initial state. "state": the first state of a trace that does not start in an initial
state. "step": an abstract step. "stutter": no abstract change. "none": nothing that the abstract model
allows.
"""


@frozen
class Trace(InNotebook):
    """A behaviour of a model. `kind` is "counterexample", "witness" or "behaviour".

    In a lasso, `loop` is the index of the state at which the loop starts. If that is the last state, the
    behaviour stutters there forever; otherwise the last state equals the state at `loop`, and the loop
    repeats forever. `fairness` explains how the loop satisfies each fairness assumption.

    For a refinement, `beside` is the corresponding abstract behaviour, state by state, and its `counterparts`
    classify each step. `model` names the model that the trace belongs to, if the result does not. `undrawn`
    says why the model could not lay the trace out in lanes. `decisive` is the last deviation from the correct
    protocol, if there is one to compare with. `has_chosen_start` is true if the model has other initial states.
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
    has_processes: bool = False
    has_chosen_start: bool = False
    shows_timers: bool = False
    """True if the timers that a node sets and cancels are drawn among its changes, even in a short report."""
    faults_stop: int | None = None
    """For a violated goal, the index of the state from which there are no faults."""
    repeats_from: int | None = None
    """For a violated goal, the index of the state from which the steps repeat. Unlike in a lasso, numbers may grow."""

    def __str__(self) -> str:
        steps = len(self.steps) - 1
        return f"{self.kind} of {steps} step{'s' if steps != 1 else ''}"

    @property
    def stops(self) -> bool:
        """True for a lasso that stutters forever in its last state."""
        return self.loop is not None and self.loop == len(self.steps) - 1
