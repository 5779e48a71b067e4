"""The instances of a model that are checked after a pass: those with raised bounds, and those that it declares.

A bound is an integer constant that is marked `SearchBound`, or that widens the model's types and that no function
writes into a state. The size of a sort is not a bound, and neither is an assumption: one more node or a first crash would be a
different model, unless `@tolerates` claims it.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import Any, cast

import attrs

from checker.checking.plan.budgets import ROUNDS
from checker.engine.declare import declare
from checker.engine.search.options import WidestInstance
from checker.engine.simulation.first_messages import make_room_to_start
from checker.frontend.bounding import written_constants
from checker.frontend.constants import constants_in, defaults_of
from checker.frontend.reader import has_processes, written_types
from checker.frontend.relaxed import relaxed_constants
from checker.frontend.search_bounds import list_search_bounds
from checker.lang import source
from checker.lang.arithmetic import evaluate_bound
from checker.lang.bounds import Between, SizeOf
from checker.lang.claims import Claim, find_claims, format_claim
from checker.lang.errors import CallError, Errors, SpecError
from checker.lang.hints import Place, field_hints, type_arguments
from checker.lang.model import Model, constants_of, resolver
from checker.lang.protocol import N, NodeProtocol
from checker.lang.type_parts import all_parts
from checker.lang.types import FiniteType
from checker.result.larger import Larger

IN_FLIGHT = "max_in_flight"


def list_free(model: Model[Any], free: bool | Collection[str]) -> list[str]:
    """Return the names of the constants that may be raised, in order of definition."""
    fields = attrs.fields(cast(Any, type(model)))
    if free is True:
        return [field.name for field in fields if getattr(model, field.name) == field.default]
    return [field.name for field in fields if free and field.name in free]


def bounds_among(model: Model[Any], free: Collection[str]) -> dict[str, int]:
    """Return the name and value of each constant in `free` that is a bound.

    A bound only limits the search and does not affect the protocol.
    """
    cls = type(model)
    marks = relaxed_constants(cls)
    types, written = written_types(model), written_constants(cls)
    marked = list_search_bounds(cls)
    bounds = {}
    for name in free:
        value = getattr(model, name)
        if type(value) is not int or list_sorts(cls, name) or name in marks:
            continue
        larger = raise_bounds(model, ((name, value + 1),)) if name in marked or name not in written else None
        if larger is not None and (name in marked or _widens(types, larger)):
            bounds[name] = value
    return bounds


def _widens(types: Sequence[FiniteType], larger: Model[Any]) -> bool:
    """True if a model with a raised constant has other types, and none of them has lost values."""
    try:
        new = written_types(larger)
    except CallError:  # the constant is outside its type
        return False
    except SpecError as error:
        if error.problem.code != "bound/empty":  # a lower bound has passed the upper one
            raise
        return False
    return new != types and not _narrows(types, new)


def _narrows(old: Sequence[FiniteType], new: Sequence[FiniteType]) -> bool:
    """True if some type has lost values, as it does when its lower bound is raised."""
    return any(
        isinstance(before := getattr(a, name, None), int)
        and isinstance(after := getattr(b, name, None), int)
        and (after > before if name == "low" else after < before)
        for a, b in zip(all_parts(*old), all_parts(*new), strict=False)
        for name in ("low", "high", "limit", "capacity", "max_count")
    )


def list_sorts(cls: type[Model[Any]], name: str) -> list[object]:
    """Return the sorts whose size is this constant."""
    marks = getattr(field_hints(cls)[name], "__metadata__", ())
    return [mark.sort for mark in marks if isinstance(mark, SizeOf)]


def list_sizes(model: Model[Any]) -> dict[str, int]:
    """Return the constants that are sizes of sorts."""
    return {name: size for name, size in constants_of(model).items() if list_sorts(type(model), name)}


def list_conditions(cluster: Model[Any], larger: Larger, bounds: Collection[str]) -> Larger:
    """Return the changed constants other than raised bounds and the numbers of nodes, crashes and messages."""
    node = type_arguments(type(cluster), NodeProtocol)[N]
    return tuple(
        (name, value)
        for name, value in larger
        if name not in ("crashes", IN_FLIGHT)
        and node not in list_sorts(type(cluster), name)
        and not (name in bounds and value > getattr(cluster, name))
    )


def larger_models(model: Model[Any], free: bool | Collection[str]) -> Iterator[Model[Any]]:
    """Yield a copy of the model for each set of larger constants that is tried first."""
    for larger in first_round(bounds_among(model, list_free(model, free))):
        if (raised := valid_instance(model, larger)) is not None:
            yield raised


def first_round(bounds: dict[str, int]) -> list[Larger]:
    """Return the constants to try first: each bound raised by one, and all raised together."""
    each: list[Larger] = [((name, value + 1),) for name, value in bounds.items()]
    return [*each, all_raised(bounds, 1)] if len(each) > 1 else each


def all_raised(bounds: dict[str, int], amount: int) -> Larger:
    """Return every bound raised by `amount`."""
    return tuple((name, value + amount) for name, value in bounds.items())


def find_widest(
    model: Model[Any], bounds: dict[str, int], declared: Sequence[Larger]
) -> WidestInstance | None:
    """Return the instance whose library can serve the raised bounds, and the declared instances of the same size.

    A fault constant stays fixed, since its value removes actions. Lowered processes have new classes in each instance.
    """
    if has_processes(model):
        return None
    values, fixed = dict(all_raised(bounds, ROUNDS)), {*list_sizes(model), *relaxed_constants(type(model))}
    for larger in declared:
        if all(type(value) is int and name not in fixed for name, value in larger):
            values |= {name: max(value, values.get(name, getattr(model, name))) for name, value in larger}
    widest = raise_bounds(model, tuple(values.items())) if values else None
    return None if widest is None else WidestInstance(widest, tuple(values))


def without_in_flight(larger: Larger) -> Larger:
    """Return the constants that matter on an unbounded network."""
    return tuple((name, value) for name, value in larger if name != IN_FLIGHT)


def raise_bounds(model: Model[Any], larger: Larger) -> Model[Any] | None:
    """Return the model with larger constants, or None if its class or the range of a size rejects them."""
    try:
        raised = cast("Model[Any]", attrs.evolve(cast(Any, model), **dict(larger)))
    except Exception:
        return None  # the class validates its own constants
    is_excluded = any(_is_excluded_size(raised, name) and n != getattr(model, name) for name, n in larger)
    return None if is_excluded else raised


def _is_excluded_size(model: Model[Any], name: str) -> bool:
    """True for a size outside its `Between`. Only the user may choose one, with -c or `@tolerates`."""
    marks = getattr(field_hints(type(model)).get(name), "__metadata__", ())
    limits = next((mark for mark in marks if isinstance(mark, Between)), None)
    if limits is None or not list_sorts(type(model), name):
        return False
    constants, place = constants_of(model), Place(f"constant `{name}`", lambda: None)
    low, high = (evaluate_bound(bound, constants, place) for bound in (limits.low, limits.high))
    _, claims = find_claims(type(model))
    size = constants[name]
    return not low <= size <= high and not any((name, size) in claim for claim in claims)


def valid_instance(model: Model[Any], larger: Larger) -> Model[Any] | None:
    """Return the model with larger constants, or None if it cannot be built or declared with them."""
    raised = raise_bounds(model, larger)
    if raised is not None:
        with suppress(SpecError, CallError):
            declare(raised := make_room_to_start(raised))
            return raised
    return None


# -- declared instances ---------------------------------------------------------------------------


def list_declared(model: Model[Any], free: bool | Collection[str]) -> list[Larger]:
    """Return the constants that each `@tolerates` changes, unless the model itself covers that instance.

    A constant stays if it is not in `free`, or if a subclass of the declaring class has changed its default.
    The rest of a claim then applies only if it does not depend on that constant: a claim to tolerate a crash
    with three nodes says nothing about two.
    """
    owner, claims = find_claims(type(model))
    if not claims:
        return []
    declared, defaults = defaults_of(owner), defaults_of(type(model))
    changeable = [name for name in list_free(model, free) if defaults[name] == declared.get(name)]
    instances = []
    for claim in claims:
        changed = [(name, value) for name, value in claim if value != getattr(model, name)]
        larger = tuple((name, value) for name, value in changed if name in changeable)
        fixed = [(name, value) for name, value in changed if name not in changeable]
        applies = all(
            bounds_among(model, [name]) or covers(model, ((name, value),), ()) for name, value in fixed
        )
        if applies and not covers(model, (), larger):
            instances.append(larger)
    return list(dict.fromkeys(instances))


def declared_models(model: Model[Any], free: bool | Collection[str]) -> list[Model[Any]]:
    """Return a copy of the model for each declared instance that it accepts."""
    instances = (valid_instance(model, larger) for larger in list_declared(model, free))
    return [instance for instance in instances if instance is not None]


def covers(model: Model[Any], wide: Claim, narrow: Claim) -> bool:
    """True if two sets of changes to a model differ only in that `wide` has larger bounds or more faults."""
    own, marks = constants_of(model), relaxed_constants(type(model))
    more, less = own | dict(wide), own | dict(narrow)

    def is_wider(name: str) -> bool:
        if name not in marks:
            return name in own and bool(bounds_among(model, [name])) and more[name] > less[name]
        return marks[name].is_weaker(more[name], less[name])

    return all(more.get(name) == less[name] or is_wider(name) for name in less)


def require_valid_claims(model: Model[Any]) -> None:
    """Raise SpecError if the class that declares an instance rejects it."""
    owner, claims = find_claims(type(model))
    for claim in claims:
        required = {
            name: getattr(model, name) for name, value in defaults_of(owner).items() if value is attrs.NOTHING
        }
        try:
            instance = owner(**required | dict(claim))
            constants_in(owner, constants_of(instance), resolver(instance), Errors())
        except Exception as error:  # the class validates its own constants
            declare(model)  # a mistake that does not depend on the claim comes first
            reason = error.problem.what if isinstance(error, SpecError | CallError) else error
            raise SpecError(
                "model/tolerates",
                f"`{owner.__name__}` rejects {format_claim(claim)}: {reason}",
                instead="Declare values that -c accepts together.",
                at=source.at_class(owner),
            ) from None
