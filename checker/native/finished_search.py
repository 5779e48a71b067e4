"""The input for building a state graph: a finished search that is still open, and CPython's answers on its states."""

from __future__ import annotations

from attrs import frozen

from checker.explore.budget import Meter
from checker.explore.system import State
from checker.native.host import Host
from checker.native.library import Library, Running, Words
from checker.temporal.alphabet import Letters
from checker.temporal.steps import steps_from


@frozen(eq=False)
class FinishedSearch:
    """A search that has finished and is not closed, with its model, and letters."""

    running: Running
    host: Host
    letters: Letters
    meter: Meter
    workers: int
    symmetry: bool

    @property
    def library(self) -> Library:
        """The functions of the compiled model."""
        return self.host.library

    def steps_of(self, state: State) -> list[tuple[Words | None, int]]:
        """What CPython makes of a state: for each step that changes it, where that leads (None where it leaves
        bounds or boundary) and its marks."""
        found: list[tuple[Words | None, int]] = []
        for step in steps_from(self.host.system, self.letters, state):
            bound, words = self.host.admitted(step.after, state, step.action, step.arguments)
            found.append((words if bound == 0 else None, step.marks))
        return found

    def stored(self, words: Words) -> Words:
        """What a state is stored as."""
        return self.library.canonical(words)[0] if self.symmetry else words
