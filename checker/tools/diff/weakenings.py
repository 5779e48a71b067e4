"""Finds the ways in which a change makes the check itself weaker, other than by editing a property."""

from collections.abc import Sequence
from contextlib import suppress
from itertools import islice
from typing import Any

from attrs import evolve

from checker.checking.plan.budgets import FURTHER_PYTHON_STATES
from checker.checking.plan.simulation import SIMULATED
from checker.frontend.counterparts import convert, find_narrowed_parts, narrowed_fields, pair_by_name
from checker.frontend.methods import find_method, is_protocol
from checker.lang import source
from checker.lang.errors import Location, QuorateError
from checker.lang.introspection import set_annotations
from checker.lang.model import constants_of
from checker.lang.plain import python_class
from checker.lang.type_parts import all_parts
from checker.lang.types import FiniteType, RecordType
from checker.result.difference import ComparedProperty, Difference, with_old_definition
from checker.result.result import Result
from checker.tools.diff.compared_constants import narrowed_constants
from checker.tools.diff.fault_model import find_smaller_budgets, find_weaker_faults
from checker.tools.diff.old_verdicts import is_from_deep_search
from checker.tools.diff.same_property import Match
from checker.tools.diff.searching import without_origin
from checker.tools.diff.version_pair import VersionPair
from checker.tools.diff.written import as_written, python_classes, state_type

_RECORDERS = ("begin_history", "remember", "record", "is_new")
"""The methods of a cluster that keep its history variable, which is all that some properties read."""


def list_weakened(pair: VersionPair, properties: Sequence[ComparedProperty]) -> dict[str, Location | None]:
    """Return the checks inside the steps that have changed, with their lines: assertions, and a cluster's history."""
    is_selected = (
        pair.request.properties is None
        or not pair.matcher.code[0].has_processes  # then any check reports an exception
        or any(prop.name == pair.matcher.failure_invariant for prop in properties)
    )
    recorders = {
        name: source.at_function(getattr(pair.new.cls, name, None) or getattr(pair.old.cls, name))
        for name in _list_edited_recorders(pair)
    }
    return {**(pair.matcher.weakened_assertions if is_selected else {}), **recorders}


def _list_edited_recorders(pair: VersionPair) -> list[str]:
    """A version that begins to keep a history weakens nothing."""
    methods = (find_method(pair.old.cls, name) for name in _RECORDERS) if is_protocol(pair.old.cls) else ()
    names = [method.name for method in methods if method is not None and not method.is_of_language]
    return [name for name in names if pair.matcher.match_method(name) is Match.REWORDED]


def with_old_history(pair: VersionPair, diff: Difference) -> Difference:
    """Check the properties on the new steps with the old `remember`. A pass says little, so only a violation counts."""
    names = [
        prop.name
        for prop in diff.properties
        if prop.outcome == "kept" and prop.new and prop.new.kind in SIMULATED
    ]
    if "remember" not in diff.weakened or diff.lost or not names:
        return diff
    old: Any = pair.old_model
    remember = type(old).remember
    before, after = ({cls.__name__: cls for cls in python_classes(each)} for each in pair.declared)

    def old_remember(self: Any, history: Any, me: Any, earlier: Any, later: Any) -> Any:
        arguments = convert((history, me, earlier, later), lambda cls: before.get(cls.__name__, cls))
        return convert(remember(old, *arguments), lambda cls: after.get(cls.__name__, cls))

    set_annotations(old_remember, {})
    members = {"remember": old_remember, "__module__": pair.new.cls.__module__, "__slots__": ()}
    with suppress(QuorateError):  # the old method may not fit the new classes
        model = type(pair.new.cls.__name__, (pair.new.cls,), members)(**constants_of(pair.new_model))
        states = FURTHER_PYTHON_STATES
        result = pair.searching.check(
            model,
            properties=names,
            larger_bounds=pair.free,
            engine="python",
            max_states=states,
            symmetry=False,
        )
        properties = (
            with_old_definition(prop, without_origin(result[prop.name]), restated=False)
            if prop.name in result.refuted
            else prop
            for prop in diff.properties
        )
        return evolve(
            diff,
            properties=tuple(properties),
            constants=result.constants if result.refuted else diff.constants,
        )
    return diff


def find_narrowed_parameters(pair: VersionPair) -> dict[str, Location | None]:
    """Return the parameters that lack values which the old version gave them, with their lines."""
    old, new = (as_written(pair.searching.declare(model)) for model in (pair.old_model, pair.new_model))
    origins = {**{each.name: each for each in old.initial}, **pair.matcher.renaming.origins}
    narrowed: dict[str, Location | None] = {}
    for action in (each for each in (*new.initial, *new.actions) if each.name in origins):
        earlier, later = ({each.name: each for each in x.parameters} for x in (origins[action.name], action))
        method = find_method(pair.new.cls, action.name)
        for name, match in pair_by_name(earlier, later).items():
            kept = None if match is None else match[1]
            if not earlier[name].over_type or (kept is not None and not kept.over_type):
                continue  # a domain is a guard
            for path in islice(find_narrowed_parts(earlier[name].type, kept.type if kept else None), 1):
                if method is not None and not method.is_of_language:
                    narrowed[f"`{name}` of {action.name}"] = source.at_function(method.function)
                else:
                    narrowed[".".join(path) or name] = _locate(kept.type, path) if kept else None
    return narrowed


def _locate(type_: FiniteType, path: Sequence[str]) -> Location | None:
    """Return the line of the field of a request that a path leads to."""
    classes = (python_class(part.cls) for part in all_parts(type_) if isinstance(part, RecordType))
    return next(
        (source.at_field(cls, path[1]) for cls in classes if path[1:] and cls.__name__ == path[0]), None
    )


def list_narrowed(pair: VersionPair, new: Result) -> tuple[str, ...]:
    """Return the constants, fields and faults by which the new version excludes states that the old one allows."""
    # Guesses may have grown.
    states = (state_type(pair.searching.declare(model)) for model in (pair.old_model, pair.new_model))
    fields = narrowed_fields(*states) if new.bounds_reached or is_from_deep_search(new) else []
    faults = find_weaker_faults(*pair.faults, pair.matcher.renaming, pair.matcher.same)
    constants = narrowed_constants(pair.original.model, pair.new_model)
    budgets = find_smaller_budgets(pair.original, pair.declared[1])
    return tuple(dict.fromkeys((*constants, *fields, *faults, *budgets)))
