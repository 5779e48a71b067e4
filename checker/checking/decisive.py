"""Finds the point of no return in a counterexample of a broken variant.

A variant subclasses a correct protocol. Each step of the counterexample is tried in that protocol, from the
same state. The decisive step is the last one that the correct protocol cannot take, or takes with a different
result: all later steps are correct, and still lead to the violation.

A variant's node classes stand for those that they derive from, unless they have other fields.

With processes the frames of the two differ, so only the shared state is compared. The decisive step is the last
change to it that the correct protocol makes in none of its states, if those are few enough to enumerate.

There is no decisive step if the correct protocol takes every step, if it does not declare the violated
property, or if there is no correct protocol.
"""

from collections.abc import Sequence
from typing import Any

from checker.engine.declare import declare
from checker.engine.reference.projection import Graph, shared_fields, view_of
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.system import OutOfBudget
from checker.frontend.constants import with_shared_constants
from checker.frontend.counterparts import translate
from checker.frontend.declared import Action, Declaration
from checker.frontend.display.changes import ABSENT, Change, changes
from checker.frontend.display.show import show
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.reader import written_types
from checker.lang.freezing import thaw
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import constants_of, identify
from checker.lang.node_handlers import parts_of
from checker.lang.owners import Owner, owner_of_class
from checker.lang.plain import field_names
from checker.library.discovery import is_broken, is_concrete
from checker.result.exploration import Move
from checker.result.trace import Decisive

MAX_VALUE_LENGTH = 100
"""Maximum length of a value in a message, in characters."""

MAX_STATES = 300
"""Maximum number of states of a correct protocol with processes to enumerate."""


@restart_if_outgrown
def decisive_step(declaration: Declaration, behaviour: Sequence[Move], violated: str) -> Decisive | None:
    """Return the last step of a counterexample that the correct protocol would not take, or None."""
    if declaration.tabulation is not None:
        return None
    try:
        correct = _correct(declaration)
        if correct is None or violated not in {prop.name for prop in correct.properties}:
            return None
        if lowering_of(declaration.model) is not None:
            return _last_foreign_change(correct, behaviour)
        return _last_refused(declaration, correct, behaviour)
    except Exception:  # the correct protocol raises on a state of the variant, so there is nothing to compare
        return None
    except OutOfBudget:
        return None


def _correct(declaration: Declaration) -> Declaration | None:
    """Return the correct protocol that a broken variant subclasses.

    It gets the variant's constants. Returns None if there is no such protocol, or if its state type differs.
    """
    cls = type(declaration.model)
    for base in cls.__mro__[1:]:
        if is_concrete(base) and not is_broken(base):
            break
    else:
        return None
    lowering = lowering_of(cls)
    if lowering is not None and base is lowering.original:  # the spec itself, from which `cls` was generated
        return None
    correct = declare(with_shared_constants(base, constants_of(declaration.model)))
    if lowering is not None:  # each model with processes has its own state class
        return correct if shared_fields(correct) == shared_fields(declaration) else None
    is_alike = (
        _pair_nodes(cls, base) or written_types(correct.model)[0] == written_types(declaration.model)[0]
    )
    return correct if is_alike else None


def _pair_nodes(variant: type[Any], base: type[Any]) -> dict[type[Any], type[Any]]:
    """Map each node class that a variant replaces to that of its base; return nothing if their fields differ."""
    originals = {part.state for part in parts_of(base)}
    pairs = {}
    for part in parts_of(variant):
        # One role may subclass another, so only the nearest class counts. For an unchanged role, that is its own.
        nearest = next((cls for cls in part.state.__mro__ if cls in originals), part.state)
        if nearest is not part.state:
            pairs[part.state] = nearest
    return pairs if all(field_names(new) == field_names(old) for new, old in pairs.items()) else {}


def _title(base: Declaration) -> str:
    """Name the protocol that a trace is compared with. A user's class may have bugs too, so it is not called correct."""
    cls = type(base.model)
    lowering = lowering_of(cls)
    is_library = owner_of_class(cls if lowering is None else lowering.original) is Owner.LIBRARY
    return f"the {'correct' if is_library else 'base spec'} {identify(cls)}"


def _last_foreign_change(correct: Declaration, behaviour: Sequence[Move]) -> Decisive | None:
    view, graph = view_of(shared_fields(correct)), Graph(correct, MAX_STATES)
    allowed = {(view(state), view(move.state)) for state in graph.states() for move in graph.moves(state)}
    reached = set(map(view, graph.states()))
    name = identify(type(correct.model))
    for number in range(len(behaviour) - 1, 0, -1):
        before, after = view(behaviour[number - 1].state), view(behaviour[number].state)
        if before != after and (before, after) not in allowed:
            if before not in reached:  # what the correct protocol would do there is unknown
                return None
            return Decisive(number, name, f"{_title(correct)} never makes this change to the shared state")
    return None


def _last_refused(
    declaration: Declaration, correct: Declaration, behaviour: Sequence[Move]
) -> Decisive | None:
    system = ReferenceSystem(correct)
    indices = {action.name: index for index, action in enumerate(correct.actions)}
    name, nodes = identify(type(correct.model)), _pair_nodes(type(declaration.model), type(correct.model))
    for number in range(len(behaviour) - 1, 0, -1):
        before, move = behaviour[number - 1].state, behaviour[number]
        assert move.action is not None
        index = indices.get(declaration.actions[move.action].name)
        if index is None:
            return Decisive(number, name, f"{_title(correct)} has no such action")
        start, end = (
            correct.freeze(translate(declaration.thaw(state), nodes)) for state in (before, move.state)
        )
        given = _thawed(declaration.actions[move.action], move.arguments)
        same = (
            candidate
            for candidate in system.available(index, start)
            if _thawed(correct.actions[index], candidate) == given
        )
        arguments = next(same, None)
        after = None if arguments is None else system.apply(index, start, arguments)
        if after is None:
            return Decisive(number, name, f"{_title(correct)} cannot take this step")
        if after != end:
            return Decisive(number, name, f"in {_title(correct)}, {_difference(changes(end, after)[0])}")
    return None


def _thawed(action: Action, arguments: Sequence[object]) -> list[object]:
    """Return the Python values of an action's arguments. Their frozen forms depend on each model's guesses."""
    return [
        thaw(parameter.type, value) for parameter, value in zip(action.parameters, arguments, strict=True)
    ]


def _difference(change: Change) -> str:
    """Describe how the state of the correct protocol differs from the trace after a step."""
    if max(len(show(change.before)), len(show(change.after))) > MAX_VALUE_LENGTH:
        return f"{change.path} has a different value"
    if not change.member:
        return f"{change.path} is {show(change.after)}, not {show(change.before)}"
    if change.after is ABSENT:
        return f"{change.path} lacks {show(change.before)}"
    return f"{change.path} has {show(change.after)}"
