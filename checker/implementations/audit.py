"""Tests the assumptions behind the table against fresh nodes.

A pass depends on determinism, faithful snapshots and complete fingerprints. A violation depends only on determinism,
because it is replayed on fresh nodes.

Most merges and most rows are alike, such as those of stale messages. So the audit groups them by the shape of their
events, and samples each group equally often.
"""

from __future__ import annotations

import random
from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from checker.implementations.faults import Run, agree, diagnose_merge
from checker.implementations.interface import Event, Receive, Request
from checker.implementations.table import Merge, Start, Table

LOOKAHEAD = 3
"""The number of steps for which a sample follows the table after a merge."""

SUSPECT_WEIGHT = 10
"""How much more often a group is sampled if its merges join different snapshots."""


class Auditor:
    """Reaches merged states by other histories than the one that produced their rows, and compares what follows."""

    def __init__(self, table: Table, seed: int = 0) -> None:
        self.comparisons = 0
        self._table = table
        self._random = random.Random(seed)
        self._unchecked: dict[tuple[bool, Hashable], list[Merge]] = {}
        self._merges_seen = self._states_seen = 0

    def sample(self, comparisons: int) -> None:
        """Compare about this many steps, most of them after merges. Raises CallError at a difference."""
        table, end = self._table, self.comparisons + comparisons
        new = range(self._states_seen, len(table.states))
        for merge in table.merges[self._merges_seen :]:
            group = merge.snapshots_differ, self._classify(merge.source, merge.event)
            self._unchecked.setdefault(group, []).append(merge)
        self._merges_seen, self._states_seen = len(table.merges), len(table.states)
        for local in self._random.sample(new, min(len(new), comparisons // 10)):
            self.compare(table.states[local].node, table.history(local))
        while self._unchecked and self.comparisons < end:
            self._follow(self._take_merge())

    def repeat_all(self) -> None:
        """Run the history of every state again. A replay needs this, since it takes each step on a new node."""
        for local, state in enumerate(self._table.states):
            self.compare(state.node, self._table.history(local))

    def compare(self, node: int, events: Sequence[Event]) -> None:
        """Run events on a fresh node, and raise CallError unless its last step is the table's."""
        self.comparisons += 1
        runs = self._find_difference(node, events)
        if runs is None:
            return
        # An earlier step of either history may be the cause.
        prefixes = (history[:length] for history, _ in runs for length in range(len(history)))
        earliest = next(filter(None, (self._find_difference(node, prefix) for prefix in prefixes)), runs)
        raise diagnose_merge(self._table.implementation, node, *earliest)

    def _find_difference(self, node: int, events: Sequence[Event]) -> tuple[Run, Run] | None:
        """Return the run behind the table's row and a fresh run, if they end differently."""
        table = self._table
        local = table.booted[node]
        for event in events[:-1]:
            local = table.step(local, event).target
        expected = table.predict(local, events[-1]) if events else table.states[local].transition
        actual = table.implementation.run(node, events)
        if agree(actual, expected):
            return None
        return ([*table.history(local), *events[-1:]], expected), (events, actual)

    def _take_merge(self) -> Merge:
        groups = list(self._unchecked)
        (group,) = self._random.choices(groups, [SUSPECT_WEIGHT if differ else 1 for differ, _ in groups])
        merges = self._unchecked[group]
        merge = merges.pop(self._random.randrange(len(merges)))
        if not merges:
            del self._unchecked[group]
        return merge

    def _follow(self, merge: Merge) -> None:
        table = self._table
        events = [*table.history(merge.source), merge.event]
        local = table.step(merge.source, merge.event).target
        for _ in range(LOOKAHEAD):
            groups: dict[Hashable, list[Event]] = {}
            for event in table.states[local].rows:
                if not isinstance(event, Start):
                    groups.setdefault(self._classify(local, event), []).append(event)
            if not groups:
                break
            events.append(self._random.choice(self._random.choice(list(groups.values()))))
            self.compare(table.states[local].node, events)
            local = table.step(local, events[-1]).target

    def _classify(self, local: int, event: Event) -> Hashable:
        """Return a key that is equal for rows with similar events and effects."""
        row = self._table.step(local, event)
        shape: Hashable = event
        if isinstance(event, Receive | Request):
            shape = _find_shape(event.message) if isinstance(event, Receive) else event.operation
        return shape, row.target == local, bool(row.sends), bool(row.outputs)


def _find_shape(message: Any) -> Hashable:
    """Return a message's keys, truth values and words, which usually tell its type and outcome."""
    if isinstance(message, Mapping):
        return frozenset((key, _keep_tag(value)) for key, value in message.items())
    return tuple(map(_keep_tag, message)) if isinstance(message, tuple) else _keep_tag(message)


def _keep_tag(value: Any) -> Hashable:
    return value if isinstance(value, bool) or (isinstance(value, str) and value.isidentifier()) else None
