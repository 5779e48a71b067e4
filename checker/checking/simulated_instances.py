"""Chooses the instances of a cluster that the simulator runs: its own, the declared ones, and those with more nodes."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import product
from typing import Any

from attrs import frozen

from checker.checking.larger_instances import covers, list_sorts
from checker.checking.lifted_bounds import Use
from checker.frontend.counting import computes_majority, list_thresholds
from checker.frontend.relaxed import list_provided, relaxed_constants
from checker.lang.arithmetic import evaluate_condition
from checker.lang.hints import Place, type_arguments
from checker.lang.model import Model, constants_of
from checker.lang.protocol import N, NodeProtocol
from checker.result.larger import Larger

MAX_NODES = 5


@frozen
class Setting:
    """The constants that differ from the model's, apart from bounds. The spec may not be `meant` for its size."""

    constants: Larger
    nodes: int
    is_meant: bool = True


def list_settings(
    model: Model[Any], declared: Sequence[Larger], uses: Mapping[str, Use], free: Collection[str]
) -> list[Setting]:
    """Return the settings, smallest first. One that has fewer faults than another of its size is left out."""
    own, size = constants_of(model), find_size_constant(model)
    own_nodes = len(model.every(type_arguments(type(model), NodeProtocol)[N]))
    stripped = list(dict.fromkeys(drop_bounds(larger, uses) for larger in ((), *declared)))
    settings = sorted(
        (
            Setting(larger, dict(larger).get(size, own_nodes))
            for larger in stripped
            if not any(other != larger and covers(model, other, larger) for other in stripped)
        ),
        key=lambda each: (each.nodes, dict(each.constants).get("crashes", own["crashes"])),
    )
    return [*settings, *(_scale(model, settings, uses, free) if size in free else ())]


def drop_bounds(larger: Larger, uses: Collection[str]) -> Larger:
    """Return the constants that the simulator does not raise anyway."""
    return tuple((name, value) for name, value in larger if name not in uses)


def find_size_constant(model: Model[Any]) -> str:
    """Return the name of the constant that is the number of nodes; empty if their type is an Enum."""
    node = type_arguments(type(model), NodeProtocol)[N]
    return next((name for name in constants_of(model) if node in list_sorts(type(model), name)), "")


def _scale(
    model: Model[Any], settings: Sequence[Setting], uses: Collection[str], free: Collection[str]
) -> Iterator[Setting]:
    """Add nodes to the largest setting, with the smallest quorums that `Provided` allows.

    A quorum of a fixed size is wrong in a larger cluster, through no mistake. So the spec must compute its quorums. If it
    also compares a count with a parameter, it must declare two sizes with the same value of that.
    """
    cls, own, size, largest = type(model), constants_of(model), find_size_constant(model), settings[-1]
    conditions = list_provided(cls)
    quorums = [name for name in conditions if name in free and not list_sorts(cls, name)]
    explained = {*uses, *quorums, *relaxed_constants(cls), size}
    parameters = {
        name for name, value in own.items() if type(value) is int and value > 1 and name not in explained
    }
    varied = {name for setting in settings for name, _ in setting.constants}
    has_two_sizes = largest.nodes > settings[0].nodes and parameters.isdisjoint(varied)
    has_no_threshold = has_two_sizes or parameters.isdisjoint(list_thresholds(cls))
    is_meant = has_no_threshold and (bool(quorums) or computes_majority(cls))
    place = Place("a `Provided` condition", lambda: None)
    for nodes in range(largest.nodes + 1, MAX_NODES + 1):
        choices = sorted(
            product(range(1, nodes + 1), repeat=len(quorums)), key=lambda x: (sum(x), max(x, default=0))
        )
        for choice in choices:
            constants = dict(largest.constants) | dict(zip(quorums, choice, strict=True)) | {size: nodes}
            if all(
                evaluate_condition(condition, own | constants, place) for condition in conditions.values()
            ):
                yield Setting(tuple(constants.items()), nodes, is_meant)
                break
