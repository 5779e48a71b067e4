"""Finds the steps of newly added actions that are also steps of the old version.

Such a step keeps its old fairness, so that splitting or copying an action cannot strengthen the assumptions.
"""

from __future__ import annotations

from contextlib import suppress
from functools import lru_cache
from typing import Any

from attrs import evolve

from checker.changes.counterparts import translate
from checker.changes.same_property import PropertyMatcher
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import State
from checker.lang.errors import SpecError
from checker.lang.temporal import Fair, Pattern, Taken
from checker.temporal.alphabet import Letters


class InheritedSteps:
    """Divides the steps of the added actions between the old fairness and their own."""

    def __init__(self, shared: PropertyMatcher) -> None:
        self.counterparts = shared.counterparts
        self.added = [action.name for action in shared.renaming.added]
        self.system, self.letters = ReferenceSystem(shared.old), Letters(shared.old)
        self.new_system, self.new_letters = ReferenceSystem(shared.new), Letters(shared.new)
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
