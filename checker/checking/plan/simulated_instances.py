"""Chooses the instances of a cluster that the simulator runs: its own, the declared ones, and those with more nodes."""

from collections.abc import Collection, Iterator, Sequence
from itertools import product
from typing import Any

from attrs import evolve, frozen

from checker.checking.plan.larger_instances import covers, list_sorts
from checker.frontend.counting import computes_majority, list_thresholds
from checker.frontend.relaxed import list_provided, relaxed_constants
from checker.lang.arithmetic import evaluate_condition
from checker.lang.bounds import MENTIONED, SAMPLE_CONSTANTS, SMALLEST_INT, is_sampled, may_send_negatives
from checker.lang.hints import Place, field_hints, type_arguments
from checker.lang.model import Model, constants_of
from checker.lang.node_handlers import parts_of
from checker.lang.protocol import N, NodeProtocol
from checker.result.larger import Larger

MAX_NODES = 5

NEAR, MAX_RANGES = 10, 6
"""Up to which size a number that handlers mention joins the usual ones, and how many others get runs of their own."""


@frozen
class Setting:
    """The constants that differ from the model's, apart from bounds. The spec may not be `meant` for its size."""

    constants: Larger
    nodes: int
    is_meant: bool = True
    numbers: Larger = ()
    """Another range for the numbers in requests. Nodes may ignore all of those, so goals are not checked then."""


def list_settings(
    model: Model[Any], declared: Sequence[Larger], uses: Collection[str], free: Collection[str]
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
    others = [evolve(settings[0], numbers=numbers) for numbers in _list_ranges(model, free)]
    return [*settings, *others, *(_scale(model, settings, uses, free) if size in free else ())]


def add_second_string(settings: list[Setting], model: Model[Any], free: Collection[str]) -> list[Setting]:
    """Add a setting with two strings if the model has one. Many anomalies need two keys and a long trace."""
    strings, first = SAMPLE_CONSTANTS[str], settings[0]
    constants = constants_of(model) | dict(first.constants)
    if not is_sampled(model, str) or strings not in free or constants[strings] != 1:
        return settings
    return [first, evolve(first, constants=(*first.constants, (strings, 2))), *settings[1:]]


def _list_ranges(model: Model[Any], free: Collection[str]) -> Iterator[Larger]:
    """Yield ranges for the numbers in requests: a wide one with a negative number, and one around each distant mention."""
    cls, own, largest = type(model), constants_of(model), SAMPLE_CONSTANTS[int]
    if not is_sampled(model, int):
        return
    compared = [
        own[name] for part in parts_of(cls) for name in field_hints(part.code) if type(own.get(name)) is int
    ]
    mentions = sorted(
        {each for each in (*getattr(cls, MENTIONED), *compared) if type(each) is int},
        key=lambda x: (abs(x), x),
    )
    near = [each for each in mentions if abs(each) <= NEAR]
    ranges = [(min([0, *near]) - 1, max([own[largest], *(each + 1 for each in near)]))]
    ranges += [(each - 1, each + 1) for each in mentions if each not in near][:MAX_RANGES]
    for low, high in ranges:
        least = low if SMALLEST_INT in free and may_send_negatives(model) else max(low, own[SMALLEST_INT])
        changes = tuple(
            (name, value)
            for name, value in ((largest, high), (SMALLEST_INT, least))
            if value != own[name] and name in free
        )
        if changes and least <= high and (largest in free or low <= own[SMALLEST_INT]):
            yield changes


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
