"""Finds what the old version does and the new one never does. A system that does nothing violates no invariant.

A fix also stops something from happening: the bug, and whatever records it. So a step of the old version counts
as work only if a violation can still be avoided after it.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import Any

import attrs

from checker.engine.reference.projection import Graph, TooLarge, shared_fields
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.system import State
from checker.frontend.counterparts import field_names_in
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import ProcessView
from checker.frontend.display.show import show
from checker.frontend.lowering.lowered import Process, lowering_of
from checker.lang.errors import SpecError
from checker.lang.values import Map
from checker.result.exploration import Move
from checker.result.result import Result
from checker.tools.diff.fairness import Renaming
from checker.tools.diff.written import state_type

MAX_STATES = 3_000
"""Maximum number of states of each version to expand, in Python."""


def find_lost_actions(
    old: Result, new: Result, declaration: Declaration, renaming: Renaming
) -> dict[str, str]:
    """Return the title of each action or await that only the old version takes, by name."""
    taken = {action.name: action for action in old.actions if action.taken}
    lost = {
        action.name: action.title or action.name
        for action in new.actions
        if not (action.taken or action.optional)
        if action.name in renaming.origins and renaming.origins[action.name].name in taken
    }
    if not renaming.added:
        for action in renaming.removed:
            if action.name in taken and not taken[action.name].title:
                lost[action.name] = action.name
    # An await that is plainly unreachable gets no action at all.
    if lowering := lowering_of(declaration.model):
        active = {
            lowering.steps[action.name].process for action in new.actions if action.taken and action.title
        }
        lost |= {process.name: process.name for process in lowering.processes if process not in active}
    return lost


def find_lost_effects(before: Graph, after: Graph, fields: Collection[str]) -> list[str] | None:
    """Return the processes or instances that have lost every effect, and the `fields` that no longer change.

    Return None if the new version cannot be searched in Python. A tabulated one has no awaits to count
    instead, so its first states have to do.
    """
    # Without symmetry reduction, so every instance takes its own steps.
    before.limit = after.limit = MAX_STATES
    old, new = before.declaration, after.declaration
    instances = {
        _name_instance(each.process, each.identity): each.process.name for each in ProcessView(new).instances
    }
    idle = field_names_in(state_type(new)) & {*fields}
    idle |= {*instances, *instances.values()}
    former = ProcessView(old).instances
    if len(former) > len(instances):  # otherwise they may only have other names
        idle |= {
            _name_instance(each.process, each.identity)
            for each in former
            if each.process.name in instances.values()
        }
    is_active = False
    try:
        for state in after.states():
            for move in after.moves(state):
                effects = _list_effects(new, state, move)
                idle -= effects
                is_active |= bool(effects)
    except TooLarge, SpecError:
        if new.tabulation is None:
            return None
    steps = _list_work(before, with_bugs=not is_active) if idle else ()
    idle &= {name for step in steps for name in _list_effects(old, *step)}
    return sorted({instances[name] if instances.get(name) in idle else name for name in idle})


def _name_instance(process: Process, arguments: Sequence[Any]) -> str:
    """Name an instance alike in both versions. `Instance.name` depends on the other processes."""
    return f"{process.name}({show(arguments[0])})" if process.identity else process.name


def _list_work(graph: Graph, *, with_bugs: bool) -> list[tuple[State, Move]]:
    """Return the steps after which a violation can be avoided; if it never can, those before the violation."""
    old = graph.declaration
    names = [prop.name for prop in old.properties if prop.kind == "always" and not with_bugs]
    invariants = ReferenceSystem(old).predicates(names)
    moves: dict[State | None, list[Move]] = {}
    sources: dict[State | None, set[State | None]] = defaultdict(set)
    violating: list[State | None] = []
    queue: list[State | None] = [None]
    for state in queue:
        with suppress(TooLarge, SpecError):
            if state is not None and not all(invariant.holds(state) for invariant in invariants):
                violating.append(state)
                continue
            moves[state] = [move for move in graph.moves(state) if move.state != state]
            for move in moves[state]:
                if move.state not in sources:
                    queue.append(move.state)
                sources[move.state].add(state)
    exits = {state: len({move.state for move in steps}) for state, steps in moves.items()}
    doomed = [*violating]
    for state in doomed:
        for source in sources[state]:
            exits[source] -= 1
            if not exits[source]:
                doomed.append(source)
    excluded = set(violating if None in doomed else doomed)
    moves.pop(None, None)
    return [(state, move) for state, steps in moves.items() for move in steps if move.state not in excluded]


def _list_effects(declaration: Declaration, state: State, move: Move) -> set[str]:
    """Name the fields that a step changes, at any depth, and if there is one, its process and instance."""
    names = set(_find_changes(state, move.state, shared_fields(declaration)))
    assert move.action is not None
    action = declaration.actions[move.action].name
    if names and declaration.tabulation is not None:
        view = ProcessView(declaration)
        if step := view.steps.get(action):
            identity = view.instance_of(step, move.arguments).identity
            names |= {step.process.name, _name_instance(step.process, identity)}
    elif names and (lowering := lowering_of(declaration.model)) and (step := lowering.steps.get(action)):
        names |= {step.process.name, _name_instance(step.process, move.arguments)}
    return names


def _find_changes(before: Any, after: Any, fields: Collection[str] = ()) -> Iterator[str]:
    if isinstance(before, Map) and isinstance(after, Map):
        for (_, old), (_, new) in zip(before.pairs(), after.pairs(), strict=False):
            yield from _find_changes(old, new)
    elif fields or attrs.has(type(after)):
        for name in fields or attrs.fields_dict(type(after)):
            old, new = getattr(before, name, None), getattr(after, name)
            if old != new:
                yield name
                yield from _find_changes(old, new)
