"""Pairs the actions that only one version has, so that renaming an action cannot hide a change of its fairness."""

from __future__ import annotations

import ast

from attrs import frozen

from checker.frontend.declarations import Action, Declaration
from checker.frontend.definitions import definition
from checker.lang.wrappers import as_written


@frozen
class Renaming:
    """The old action for each new name, and the actions that have no counterpart."""

    origins: dict[str, Action]
    removed: tuple[Action, ...]
    added: tuple[Action, ...]


def pair_actions(old: Declaration, new: Declaration) -> Renaming:
    """Pair actions by name, then by body. If that leaves one action in each version, those are a pair too."""
    removed = {action.name: action for action in old.actions}
    origins = {action.name: removed.pop(action.name) for action in new.actions if action.name in removed}
    added = []
    for action in (action for action in new.actions if action.name not in origins):
        body = _body(action)
        same_body = [name for name, other in removed.items() if body is not None and _body(other) == body]
        if len(same_body) == 1:
            origins[action.name] = removed.pop(same_body[0])
        else:
            added.append(action)
    if len(added) == len(removed) == 1:
        origins[added.pop().name] = removed.popitem()[1]
    return Renaming(origins, tuple(removed.values()), tuple(added))


def fairness_of(action: Action) -> tuple[str | None, list[int]]:
    """Return the fairness in an action's decorator, regardless of the names of its parameters."""
    names = [parameter.name for parameter in action.parameters]
    return action.fair, sorted(map(names.index, action.per))


def _body(action: Action) -> list[str] | None:
    node = definition(as_written(action.function))
    return [ast.dump(statement) for statement in node.body] if isinstance(node, ast.FunctionDef) else None
