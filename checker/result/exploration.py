"""The raw output of a search. `checker.checking` turns it into a `Result`."""

from typing import Any

from attrs import Factory, define, field, frozen

from checker.result.diagnostics import Diagnostic

State = Any
Arguments = tuple[Any, ...]


@frozen
class Move:
    """One step of a trace: the state reached and the action taken (None for an initial state)."""

    state: State
    action: int | None = None
    arguments: Arguments = ()


@frozen
class Violation:
    """A violated property, or a reached `sometimes` property, with the trace that shows it.

    If time ran out before the trace could be rebuilt, `behaviour` is empty, `left_out` gives the reason, and
    `depth` is the number of states that the trace would have had.
    """

    name: str
    behaviour: tuple[Move, ...]
    left_out: str | None = None
    depth: int = Factory(lambda self: len(self.behaviour), takes_self=True)


@frozen
class KeptAssumption:
    """An explanation of how a lasso satisfies one fairness assumption.

    `steps` are the steps of the loop that satisfy it. `kind` is the assumption with parameter names in place
    of argument values; empty if unknown.
    """

    assumption: str
    how: str
    steps: tuple[int, ...] = ()
    kind: str = ""


@frozen
class TemporalOutcome:
    """The outcome of checking one temporal property on the fair behaviours of the stored graph.

    `holds` is None if undecided, and `ground` describes the evidence. For a violation, `behaviour` is a lasso
    whose loop starts at index `loop` (see `Trace.loop`). `hints` suggest further assumptions, and `warnings`
    say why a pass may be vacuous. `stopped` is the stop reason if a budget ran out first.
    """

    name: str
    holds: bool | None
    ground: str
    behaviour: tuple[Move, ...] = ()
    loop: int | None = None
    why: tuple[str, ...] = ()
    fairness: tuple[KeptAssumption, ...] = ()
    hints: tuple[str, ...] = ()
    warnings: tuple[Diagnostic, ...] = ()
    stopped: Diagnostic | None = None


@frozen
class BoundReached:
    """A bound that pruned the search: which one, how often, and where first.

    `kind` is "type" for the bound of a field's type and "boundary" for a declared boundary. `first` describes
    the first step that reached it, and `first_depth` is its depth (initial states are at depth 1). The
    "horizon" of a clock disables steps without generating them, so its `times` is 0 and it has no first step.
    """

    kind: str
    bound: str
    times: int
    first: str
    first_depth: int
    path: str = field(default="", eq=False)
    """The field that has the bound, such as `nodes[].term`; empty for the boundary."""
    guessed: bool = field(default=False, eq=False)
    """True if the checker has chosen the bound, and not the spec."""


@define
class ActionCount:
    """Coverage of one action: how often it was taken, and how many new states it discovered."""

    taken: int = 0
    added: int = 0


@frozen
class Compaction:
    """Hash compaction: the fingerprint size, and an upper bound on the probability that a collision hid a state."""

    bits: int
    missed: float


@frozen
class Stuttering:
    """Hidden deadlocks: non-final states whose only enabled steps are self-loops.

    `states` counts them, including every member of an orbit, and `actions` are the actions enabled there. The
    first such state is at `depth`, and `way` lists the steps to it (empty if the trace is long).
    """

    states: int
    actions: tuple[str, ...]
    depth: int
    way: tuple[str, ...] = ()


@frozen
class Exploration:
    """The outcome of a search.

    - `depth`: the number of levels; initial states are at depth 1.
    - `complete`: true if every reachable state within the bounds was expanded.
    - `stopped`: the stop reason, if any. In a complete exploration, it refers to the temporal phase.
    - `violations`, `reached`: one trace per property. `findings` covers the temporal properties.
    - `behaviours`, `last`: the number of walks in a simulation, and the last walk.
    - `distinct`, `represented`: with symmetry reduction, the number of orbits and of the states in them (None
      on overflow). `samples` counts the states on which symmetry was tested.
    - `workers`: the number of search threads.
    - `abandoned`: the number of walks that generated code could not continue.
    - `left_to_python`: for each action, how often CPython ran it in place of generated code.
    - `levels`: the number of new states at each depth, starting with the initial states.
    - `complete_depth`: all states up to this depth were found and checked against every predicate, however
      the search ended. Deadlock freedom is known up to the previous depth, or everywhere if `complete`. A
      depth-first search reports neither this nor `levels`.
    - `stuttering`: hidden deadlocks, which are detected along with deadlocks.
    - `saved_in`: the folder from which a suspended search can be resumed.
    - `counts_boxes`: true if the counts are of sets of states, as on an unbounded network.
    """

    distinct: int
    generated: int
    depth: int
    seconds: float
    violations: tuple[Violation, ...]
    reached: tuple[Violation, ...]
    actions: dict[str, ActionCount]
    bounds: tuple[BoundReached, ...]
    stopped: Diagnostic | None
    complete: bool
    behaviours: int = 0
    last: tuple[Move, ...] = ()
    represented: int | None = None
    samples: int = 0
    workers: int = 1
    compaction: Compaction | None = None
    abandoned: int = 0
    left_to_python: tuple[tuple[str, int], ...] = ()
    findings: tuple[TemporalOutcome, ...] = ()
    levels: tuple[int, ...] = ()
    complete_depth: int = 0
    stuttering: Stuttering | None = None
    saved_in: str = ""
    counts_boxes: bool = False
