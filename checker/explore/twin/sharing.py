"""Runs plain actions on states that keep one object in two places, as Python would, and compares the results.

A stored state has a copy in each place. That is exact unless a later step changes the object while it is shared.
"""

from __future__ import annotations

import copy
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import islice
from typing import Any

from attrs import frozen

from checker.explore.reference.system import ReferenceSystem
from checker.explore.reference.witnesses import Enumerator
from checker.explore.system import State
from checker.explore.twin.frontier import Frontier
from checker.explore.twin.values import ATOMS, fingerprint, walk
from checker.frontend import misuse
from checker.frontend.declared import Action, Declaration
from checker.lang.errors import SpecError
from checker.lang.plain import is_mutable_value, python_class
from checker.lang.shared import Each
from checker.lang.wrappers import as_written

MAX_TRANSITIONS = 5000
"""Maximum number of transitions that are compared."""

Sharing = frozenset[frozenset[tuple[Any, ...]]]
"""The paths to each mutable object that has several."""


@frozen
class _Node:
    """A frozen state, its `real` Python value, the `steps` to it, and the action that last shared an object."""

    state: State
    real: Any
    sharing: Sharing
    cause: Action
    steps: tuple[str, ...]


def compare_shared_objects(
    declaration: Declaration, poll: Callable[[], None], *, tests_identity: bool
) -> bool:
    """Raise SpecError if copying shared objects changes a step. Return True if every transition was compared.

    If the spec `tests_identity`, immutable objects count too.
    """
    system, adapter = ReferenceSystem(declaration, poll=poll), declaration.adapter
    assert adapter is not None
    frontier: Frontier[_Node] = Frontier()
    seen: set[tuple[State, Sharing]] = set()
    size = 0

    def add(state: State, real: Any, action: Action, before: _Node | None, *steps: str) -> None:
        nonlocal size
        size, sharing = size + 1, _find_sharing(real, tests_identity)
        if (state, sharing) not in seen and system.fault(state, None) is None and system.inside(state):
            seen.add((state, sharing))
            cause = before.cause if before and len(sharing) <= len(before.sharing) else action
            frontier.add(_Node(state, real, sharing, cause, steps), state, bool(sharing))

    for action in declaration.initial:
        for arguments in islice(Enumerator(declaration, None).of(action)(None), MAX_TRANSITIONS):
            if (state := system.build_initial(action, arguments)) is not None:
                draft = _default_state(declaration) if action.draft else None
                add(
                    state,
                    adapter.run_in_place(action.function, action.parameters, draft, arguments),
                    action,
                    None,
                )
    while frontier and size < MAX_TRANSITIONS:
        poll()
        node = frontier.pop()
        if node.sharing:
            _compare_properties(declaration, node)
        for index, arguments, state in _attempts(system, node):
            action, steps = declaration.actions[index], (*node.steps, system.describe(index, arguments))
            try:
                real = adapter.run_in_place(
                    action.function, action.parameters, copy.deepcopy(node.real), arguments
                )
            except Exception:  # the same step on copies has raised nothing
                real = None
            if node.sharing and fingerprint(real) != fingerprint(declaration.thaw(state)):
                paths = _changed_paths(node, real)
                raise misuse.changed_shared(
                    as_written(node.cause.function), action.name, paths, declaration.state, steps
                )
            if real is not None and (
                state is not node.state or _find_sharing(real, tests_identity) != node.sharing
            ):
                add(state, real, action, node, *steps)
    return not frontier


def _compare_properties(declaration: Declaration, node: _Node) -> None:
    for prop in (prop for prop in (*declaration.properties, *declaration.final) if prop.kind != "step"):
        try:
            differs = prop.function(declaration.model, node.state) != as_written(prop.function)(
                declaration.model, node.real
            )
        except Exception:  # a search that evaluates this property reports it
            differs = False
        if differs:
            cause, paths = as_written(node.cause.function), _changed_paths(node, node.real)
            raise misuse.changed_shared(cause, prop.name, paths, declaration.state, node.steps)


def _attempts(system: ReferenceSystem, node: _Node) -> Iterator[tuple[int, tuple[Any, ...], State]]:
    """Yield each call of an action with its successor. One that changes no value may still share an object."""
    with suppress(SpecError):  # a search that gets this far reports it
        for index in range(len(system.action_names)):
            successors = dict(system.transitions(index, node.state))
            for arguments in system.available(index, node.state):
                yield index, arguments, successors.get(arguments, node.state)


def _default_state(declaration: Declaration) -> Any:
    """Return `State()`, with the objects that a default such as `[[]] * 2` shares."""
    assert declaration.adapter is not None
    state = declaration.thaw(declaration.adapter.default_state)
    written = python_class(declaration.state.cls)()
    for name, _ in declaration.state.fields:
        value = getattr(written, name)
        value = {key: value[key] for key in getattr(state, name)} if isinstance(value, Each) else value
        if _find_sharing(value):
            object.__setattr__(state, name, value)
    return state


def _find_sharing(value: Any, with_immutable: bool = False) -> Sharing:
    paths = defaultdict(list)
    for path, part in walk(value):
        if is_mutable_value(part) or (with_immutable and not isinstance(part, ATOMS)):
            paths[id(part)].append(path)
    return frozenset(frozenset(group) for group in paths.values() if len(group) > 1)


def _changed_paths(node: _Node, after: Any) -> list[tuple[Any, ...]]:
    """Return the paths to a shared object, preferably one that a step has changed."""
    old, new = dict(walk(node.real)), dict(walk(after))
    groups = sorted((sorted(group, key=repr) for group in node.sharing), key=repr)
    return min(
        groups, key=lambda paths: sum(fingerprint(old[at]) == fingerprint(new.get(at)) for at in paths)
    )
