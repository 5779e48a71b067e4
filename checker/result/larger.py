"""The result of rechecking a passing model with larger bounds."""

from typing import Any, Literal

from attrs import frozen

from checker.result.cluster import ClusterSize

AttemptStatus = Literal["holds", "violated", "not finished", "refused", "skipped", "sampled"]

Larger = tuple[tuple[str, int], ...]
"""The raised constants, as (name, value) pairs."""


@frozen
class Sample:
    """What random walks covered. `abandoned` walks ended early, at a step that generated code could not take.

    For runs of the simulator, which have lifted bounds, `nodes` is the size of the cluster.
    """

    seed: int
    walks: int
    steps: int
    abandoned: int
    nodes: int | None = None


@frozen
class WithLarger:
    """One check with larger bounds: the changed constants, the outcome and the number of states explored.

    `said` is the stop reason, or the error with which the model rejected the constants. `reached` names the
    `sometimes` properties that this check reached and the original check did not, and `taken` the actions that it took.

    An instance is "skipped" if it is unlikely to finish, and "sampled" if random walks found no violation in it.
    `sample` describes those walks; they do not count `states`. If they had to run in CPython, with its smaller
    budget, `said` is the reason.

    An `unbounded` check has no bound on the network; it is "skipped" if its engine cannot be built. `cluster` is
    what a finished search of a cluster covered, and `conditions` are the constants without which that size is
    not covered. If a search on an unbounded network had decided some properties, `only` names the rest.
    When two versions are compared, the outcome leaves out the properties that fail in `both`, or that the old one lacks.
    An instance that `is_smaller` stands in for the model's own, whose bounded search is out of reach.
    """

    constants: tuple[tuple[str, Any], ...]
    outcome: AttemptStatus
    states: int | None = None
    said: str = ""
    reached: tuple[str, ...] = ()
    sample: Sample | None = None
    unbounded: bool = False
    cluster: ClusterSize | None = None
    conditions: Larger = ()
    only: tuple[str, ...] = ()
    both: tuple[str, ...] = ()
    is_smaller: bool = False
    taken: tuple[str, ...] = ()
