"""Traces the steps of the new version to the old actions, so that no change of fairness goes unnoticed.

Renaming, splitting or copying an action, or moving a step to another one, can all strengthen the assumptions. So a step
that the old version has keeps its old fairness.
"""

import ast
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import lru_cache
from typing import Any

from attrs import evolve, frozen

from checker.engine.reference.projection import Graph, TooLarge, shared_fields, view_of
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.system import State
from checker.engine.temporal.alphabet import Letters
from checker.frontend.counterparts import Counterparts, translate
from checker.frontend.declared import Action, Declaration
from checker.frontend.definitions import definition
from checker.lang.errors import SpecError
from checker.lang.temporal import Fair, Pattern, Taken
from checker.lang.wrappers import as_written

MAX_STATES = 5_000
"""Maximum number of states of each version to expand, in Python."""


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


class InheritedSteps:
    """Divides the steps of the added actions between the old fairness and their own."""

    def __init__(self, old: Declaration, new: Declaration, counterparts: Counterparts) -> None:
        self.counterparts = counterparts
        self.added = [action.name for action in pair_actions(old, new).added]
        self.system, self.letters = ReferenceSystem(old), Letters(old)
        self.new_system, self.new_letters = ReferenceSystem(new), Letters(new)
        self.old_marks = lru_cache(maxsize=16)(self._old_marks)

    def inherited(self, fair: Fair[Any]) -> tuple[Pattern, ...]:
        """Return patterns that extend an old fairness assumption to the added actions.

        They match only the steps that the assumption already covered in the old version.
        """
        bit = 1 << self.letters.mark(fair.steps)

        def is_old_step(before: State, after: State) -> bool:
            return bool(self._marks(before, after) & bit)

        return tuple(Pattern(name, where=is_old_step) for name in self.added)

    def own(self, fair: Fair[Any]) -> Fair[Any]:
        """Restrict a new fairness assumption to the steps that the old version lacks."""
        bit = 1 << self.new_letters.mark(fair.steps)

        def restrict(pattern: Pattern) -> Pattern:
            index = self.new_system.action_names.index(pattern.action)

            def is_new_step(before: State, after: State) -> bool:
                return not self._marks(before, after) and any(
                    successor == after and self.new_letters.step(before, index, arguments, after) & bit
                    for arguments, successor in self.new_system.transitions(index, before)
                )

            return evolve(pattern, where=is_new_step)

        patterns = (restrict(pattern) for pattern in fair.steps.patterns if pattern.action in self.added)
        return evolve(fair, steps=Taken(tuple(patterns)))

    def _marks(self, before: State, after: State) -> int:
        """Return a bit mask of the old fairness assumptions that cover a step; 0 if the step is new."""
        try:
            before, after = translate((before, after), self.counterparts)
        except KeyError:  # a new member of an enumeration
            return 0
        except (AttributeError, TypeError, ValueError) as error:
            raise SpecError(
                "fairness/action",
                f"an added action may take over steps of an old one, and the states cannot be compared: {error}",
            ) from error
        return 0 if before == after else self.old_marks(before).get(after, 0)

    def _old_marks(self, before: State) -> dict[State, int]:
        marks: dict[State, int] = {}
        for index in range(len(self.system.action_names)):
            with suppress(SpecError):  # an old action need not be defined in a state that is new
                for arguments, after in self.system.transitions(index, before):
                    marks[after] = marks.get(after, 0) | self.letters.step(before, index, arguments, after)
        return marks


def find_moved_step(
    old: Declaration, new: Declaration, changed: Collection[str], stopped: Callable[[], bool]
) -> str | None:
    """Return one of the `changed` actions that may be fair, and has taken a step away from another; else None.

    If the versions are too large to compare, any such action may have.
    """
    fair = [action.name for action in new.actions if action.name in changed and (action.fair or new.fairness)]
    if not fair or len(changed) < 2:
        return None
    view = view_of([name for name in shared_fields(new) if name in shared_fields(old)])

    def index_steps(declaration: Declaration) -> dict[object, set[str]]:
        graph = Graph(declaration, MAX_STATES, stopped)
        steps: dict[object, set[str]] = {}
        for state in graph.states():
            for move in graph.moves(state):
                if move.action is not None and view(state) != view(move.state):
                    steps.setdefault((view(state), view(move.state)), set()).add(
                        declaration.actions[move.action].name
                    )
        return steps

    try:
        before, after = index_steps(old), index_steps(new)
    except TooLarge, SpecError:
        return fair[0]
    moved = (names - before[step] for step, names in after.items() if before.get(step, names) - names)
    return min((name for names in moved for name in names if name in fair), default=None)
