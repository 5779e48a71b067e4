"""The bounds of a cluster in the explorer.

A trace replays within the bounds that it was made with, since its states and violations may depend on them. Only the
network has more room: with `max_in_flight=1`, no node can request votes from two others. Free play lifts all bounds, and
its link records the values. A search lowers them again, as far as its first state allows.
"""

from bisect import bisect_left
from collections.abc import Collection, Mapping
from contextlib import suppress
from copy import copy
from itertools import cycle
from typing import Annotated, Any, cast

from checker.checking.plan.larger_instances import IN_FLIGHT
from checker.checking.plan.lifted_bounds import Use, clamp, classify_constants, lift
from checker.frontend.adapter import HANDLERS
from checker.frontend.bytecode import names_in
from checker.frontend.classes import methods_in
from checker.frontend.constants import constant_fault, defaults_of
from checker.frontend.declared import Declaration
from checker.frontend.parameters import Parameter
from checker.frontend.reader import declare_written
from checker.lang.bounds import EXTRA_IDS, NEEDS_IDS, SAMPLE_CONSTANTS, Between
from checker.lang.cluster import Cluster
from checker.lang.errors import QuorateError
from checker.lang.hints import memoize
from checker.lang.introspection import annotated_namespace
from checker.lang.model import Model, constants_of
from checker.lang.node_handlers import parts_of
from checker.lang.records import frozen
from checker.lang.types import FiniteType, MapType, RecordType
from checker.lang.values import Map
from checker.library.discovery import is_broken, variant_of

CAPACITY = 64
"""The capacity of the network in any trace."""

UNBOUNDED, LISTED = 999, 99
"""The value of a lifted bound. It is lower for a type whose values are all enumerated, as requests are."""

OPENING_NODES = 3

EXTRA_ID_COUNT = 29
"""How many more values a `RequestId` gets if its type has only one. That leaves room for a letter as the value."""

REQUESTS_WITH_IDS = 26
"""The number of requests if a consistency model needs an id for each. That also leaves room for the values."""

MAX_COMMANDS = 1000
"""Maximum number of different requests. Each view filters them all, for each node."""

Wide = Annotated[int, Between(0, UNBOUNDED)]
REQUEST = "client_requests"


def raise_capacity(model: Model[Any], chosen: Collection[str]) -> Model[Any]:
    """Return the model with a larger network capacity, unless the user has set `max_in_flight`."""
    if not isinstance(model, Cluster) or IN_FLIGHT in chosen or model.max_in_flight >= CAPACITY:
        return model
    return set_bounds(model, clamp(model, {IN_FLIGHT: CAPACITY}))


def choose_opening_size(model: Model[Any], chosen: Collection[str]) -> dict[str, int]:
    """Return three nodes for node classes that are checked with fewer: with two, a majority is everyone."""
    is_small = parts_of(type(model)) and "nodes" not in chosen and cast(Any, model).nodes < OPENING_NODES
    size = {"nodes": OPENING_NODES}
    if is_small and clamp(model, size) == size:
        with suppress(QuorateError):  # the counts of its roles may not allow that
            declare_written(set_bounds(model, size))
            return size
    return {}


def lift_bounds(model: Model[Any], chosen: Collection[str]) -> dict[str, int]:
    """Return the bounds of a cluster for free play, except the `chosen` ones.

    A constant that a handler reads stays, because it may be part of the protocol, as a number of missed heartbeats is.
    """
    used = [*{*HANDLERS} - {"remember"}, "boot", "may_fire"]
    methods = [item for owner in type(model).__mro__ for item in methods_in(owner).items()]
    for name in used:  # the list grows
        used += {each for key, f in methods if key == name for each in names_in(f.__code__)} - {*used}
    free = [name for name in constants_of(model) if name not in chosen]
    uses = classify_constants(model, free)
    uses = {name: use for name, use in uses.items() if use is not Use.STATE or name not in used}
    has_ids = any(use is Use.REQUESTS and name != "requests" for name, use in uses.items())
    bounds = lift(model, uses, UNBOUNDED, LISTED if has_ids else UNBOUNDED)
    if "requests" in bounds and getattr(model, NEEDS_IDS, False):
        more = set_bounds(model, {"requests": bounds["requests"]})
        if find_command_type(more) != find_command_type(model):  # each request has an id of its own
            bounds["requests"] = REQUESTS_WITH_IDS
    if find_command_type(set_bounds(model, {EXTRA_IDS: 1})) != find_command_type(model):
        bounds[EXTRA_IDS] = EXTRA_ID_COUNT
    choices, room = [name for name, use in uses.items() if use is Use.CHOICE], MAX_COMMANDS
    if choices and any(is_any_value(model, p) for s in declare_written(model).initial for p in s.parameters):
        bounds, room = bounds | dict.fromkeys(choices, LISTED), room // LISTED  # properties range over both
    data = [name for name in free if uses.get(name) is Use.DATA or name in SAMPLE_CONSTANTS.values()]
    for size in (LISTED, 26, 5):  # as much data as there is room for, to tell requests apart
        sizes = clamp(model, {name: min(size, 26) if name == "strings" else size for name in data})
        if sum(kind.count() for kind in find_command_type(set_bounds(model, bounds | sizes))) <= room:
            bounds |= {name: max(size, bounds.get(name, 0)) for name, size in sizes.items()}
            break
    if "crashes" in free and clamp(model, {"crashes": 1})["crashes"]:
        bounds["crashes"] = UNBOUNDED
    return {name: value for name, value in bounds.items() if value > getattr(model, name, 0)}


def find_command_type(model: Model[Any]) -> list[FiniteType]:
    """Return the type of a cluster's requests, if it takes any."""
    return [action.parameters[1].type for action in declare_written(model).actions if action.name == REQUEST]


def fit_bounds(declaration: Declaration, declared: Model[Any], state: Any) -> Model[Any]:
    """Return the model with the smallest bounds, from those of `declared` up, that leave `state` room for a step."""
    state, bounds = declaration.thaw(state), constants_of(declaration.model)
    guesses = None if declaration.adapter is None else declaration.adapter.table
    for name, low in ({EXTRA_IDS: 0} | constants_of(declared)).items():

        def fits(value: int, name: str = name) -> bool:
            kind = declare_written(set_bounds(declared, bounds | {name: value}), guesses).state
            return constant_fault(kind, state) is None

        if bounds.get(name, low) != low:
            least = low if fits(low) else bisect_left(range(bounds[name]), True, low + 1, key=fits)
            room = 1 if least > low and name != IN_FLIGHT else 0
            bounds[name] = min(bounds[name], least + room)
    return set_bounds(declared, bounds)


def set_bounds(model: Model[Any], bounds: Mapping[str, Any]) -> Model[Any]:
    """Return the model with other constants. If their types are too narrow, its class is a derived one."""
    constants = constants_of(model)
    if bounds.get(EXTRA_IDS) and EXTRA_IDS not in constants:
        return set_bounds(_widen(type(model), (EXTRA_IDS,))(**constants), bounds)
    changed = {name: value for name, value in bounds.items() if constants.get(name, value) != value}
    if not changed:
        return model
    wide = tuple(sorted(name for name, value in clamp(model, changed).items() if value < changed[name]))
    return cast("Model[Any]", _widen(type(model), wide)(**constants | changed))


@memoize
def _widen(cls: type[Any], names: tuple[str, ...]) -> Any:
    if not names:
        return cls
    body = {name: defaults_of(cls).get(name, 0) for name in names} | {"__doc__": cls.__doc__}
    body |= {"__module__": cls.__module__, **annotated_namespace(dict.fromkeys(names, Wide))}
    # The decisive step of a variant is found with its correct base class, which must take the same constants.
    bases = [
        base
        for base in cls.__mro__
        if base is variant_of(cls) and {*names} <= {*defaults_of(base), EXTRA_IDS}
    ]
    wide = [_widen(base, names) for base in bases if is_broken(cls)]
    return frozen(slots=False)(type(cls.__name__, (cls, *wide), body))


def is_any_value(model: Model[Any], parameter: Parameter) -> bool:
    """True for a domain that is just `every(...)`, such as all assignments of ballots to nodes. It need not be listed."""
    probe, everything = copy(model), object()
    with suppress(Exception):
        vars(probe)["every"] = lambda _: everything
        return not parameter.subsets and cast(Any, parameter.function)(probe) is everything
    return False


def resize(kind: FiniteType, value: Any = None) -> Any:
    """Return a value of a type that is like one from other bounds. New keys of a map get the possible values in turn."""
    if isinstance(kind, RecordType):
        return kind.cls(**{name: resize(inner, getattr(value, name, None)) for name, inner in kind.fields})
    if isinstance(kind, MapType):
        entries = zip(kind.key.members(), cycle(kind.value.members()), strict=False)
        return Map({key: value[key] if value and key in value else item for key, item in entries})
    return next(iter(kind.members())) if value is None else value
