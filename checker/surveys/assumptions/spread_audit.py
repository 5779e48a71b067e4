"""The models without an assumption, each checked on a processor of its own, here or on a cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from os import cpu_count

from attrs import frozen

from checker.library.constants import instantiate
from checker.library.finding import find
from checker.result.assumptions import WithoutOne
from checker.surveys.assumptions.audit import Others, without_one
from checker.surveys.assumptions.relax import Assumption, without
from checker.surveys.budgeted import Limits
from checker.surveys.processes import side_by_side


@frozen
class _Task:
    """One model, in the words of the command line, which every machine understands."""

    spec: str
    constants: tuple[str, ...]
    assumption: str
    names: tuple[str, ...]
    limits: Limits


def spread(spec: str, constants: tuple[str, ...], limits: Limits, stopped: Callable[[], bool]) -> Others:
    """A function that checks this spec's models in parallel processes, on a cluster if this process is connected to one."""

    def others(assumptions: Sequence[Assumption], names: Sequence[str]) -> Iterator[WithoutOne]:
        tasks = [_Task(spec, constants, one.name, tuple(names), limits) for one in assumptions]
        return side_by_side(_check, tasks, cpu_count() or 1, stopped)

    return others


def _check(task: _Task, stopped: Callable[[], bool]) -> WithoutOne:
    assumption = without(instantiate(find(task.spec), task.constants), task.assumption)
    return without_one(assumption, task.names, task.limits, stopped=stopped)
