"""Helpers that run temporal checks on each engine and put the results into a comparable form."""

from typing import Any

from checker.lang.model import Model
from checker.result.result import Evidence, PropertyResult, Result
from tests.engine.temporal.oracle import Graph, Lasso, Position
from tests.one_search import check

ENGINES = ("python", "native")
"""Every test of verdicts runs on each of these."""


def run(model: Model[Any], engine: str = "python", **kwargs: Any) -> Result:
    """Check a model with deadlock checking off, since a behaviour may stutter forever."""
    return check(model, engine=engine, deadlock=False, **kwargs)  # type: ignore[arg-type]


def temporal(result: Result) -> dict[str, PropertyResult]:
    """The results of the temporal properties, by name."""
    return {prop.name: prop for prop in result.properties if prop.kind == "temporal"}


def get_verdicts(result: Result) -> dict[str, bool | None]:
    """Map each temporal property to whether it holds, or to None if that is unknown."""
    known = {Evidence.EXHAUSTIVE: True, Evidence.WITHIN_BOUNDS: True, Evidence.VIOLATED: False}
    return {name: known.get(prop.verdict.evidence) for name, prop in temporal(result).items()}


def verdicts(model: Model[Any], engine: str = "python", **kwargs: Any) -> dict[str, bool | None]:
    """Check a model, and map each temporal property to whether it holds."""
    return get_verdicts(run(model, engine, **kwargs))


def get_lasso_states(prop: PropertyResult) -> tuple[list[Any], int]:
    """The states of a property's counterexample lasso, and the index at which its loop starts."""
    assert prop.trace is not None
    assert prop.trace.loop is not None
    return [step.state for step in prop.trace.steps], prop.trace.loop


def lasso_of(graph: Graph, prop: PropertyResult) -> Lasso:
    """Rebuild a property's lasso from the oracle's graph, asserting that every step is in the graph."""
    states, loop = get_lasso_states(prop)
    assert prop.trace is not None
    assert states[0] in graph.initial
    positions: list[Position] = []
    for before, step in zip(states, prop.trace.steps[1:], strict=False):
        same = [
            transition
            for transition in graph.steps[before]
            if transition.inside
            and (transition.action, transition.arguments, transition.after)
            == (step.action, step.arguments, step.state)
        ]
        assert len(same) == 1, f"{before!r} has no step {step!r}"
        positions.append((before, same[0]))
    if loop == len(states) - 1:
        positions.append((states[-1], None))
    else:
        assert states[-1] == states[loop], "the loop does not close"
    return Lasso(graph, tuple(positions), loop)
