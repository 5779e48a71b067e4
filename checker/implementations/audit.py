"""Tests the assumptions behind the table against fresh nodes.

A pass depends on determinism, faithful snapshots and complete fingerprints. A violation depends only on determinism,
because it is replayed on fresh nodes.
"""

from __future__ import annotations

import random
from collections.abc import Sequence

from checker.implementations.faults import agree, diagnose_merge
from checker.implementations.interface import Event
from checker.implementations.table import Start, Table

LOOKAHEAD = 4
"""The number of steps for which a sample follows the table after a merge."""


class Auditor:
    """Reaches merged states by other histories than the one that produced their rows, and compares what follows."""

    def __init__(self, table: Table, seed: int = 0) -> None:
        self.comparisons = 0
        self._table = table
        self._random = random.Random(seed)
        self._unchecked: list[tuple[int, Event]] = []
        self._merges_seen = self._states_seen = 0

    def sample(self, comparisons: int) -> None:
        """Compare about this many steps, most of them after merges. Raises CallError at a difference."""
        table, end = self._table, self.comparisons + comparisons
        new = range(self._states_seen, len(table.states))
        self._unchecked += table.merges[self._merges_seen :]
        self._merges_seen, self._states_seen = len(table.merges), len(table.states)
        for local in self._random.sample(new, min(len(new), comparisons // 10)):
            self.compare(table.states[local].node, table.history(local))
        self._random.shuffle(self._unchecked)
        while self._unchecked and self.comparisons < end:
            self._follow_merge(*self._unchecked.pop())

    def repeat_all(self) -> None:
        """Run the history of every state again. A replay needs this, since it takes each step on a new node."""
        for local, state in enumerate(self._table.states):
            self.compare(state.node, self._table.history(local))

    def compare(self, node: int, events: Sequence[Event]) -> None:
        """Run events on a fresh node, and raise CallError unless its last step is the table's."""
        table = self._table
        self.comparisons += 1
        local = table.booted[node]
        for event in events[:-1]:
            local = table.step(local, event).target
        expected = table.predict(local, events[-1]) if events else table.states[local].transition
        actual = table.implementation.run(node, events)
        if not agree(actual, expected):
            first = [*table.history(local), *events[-1:]]
            raise diagnose_merge(table.implementation, node, (first, expected), (events, actual))

    def _follow_merge(self, source: int, event: Event) -> None:
        table = self._table
        events, local = [*table.history(source), event], table.step(source, event).target
        for _ in range(LOOKAHEAD):
            known = [each for each in table.states[local].rows if not isinstance(each, Start)]
            if not known:
                break
            events.append(self._random.choice(known))
            self.compare(table.states[local].node, events)
            local = table.step(local, events[-1]).target
