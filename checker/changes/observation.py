"""Finds the properties that can observe a change.

Both versions run side by side and take the same actions; a version that lacks a step stays where it is. A property
observes the change if the two states then come to differ in a field that the property reads, or in something that
enables a step which can change such a field. So a change to a message that matters is observed, and a change to a
counter that nothing depends on never is.

Invariant: a property is reported only with a pair of reachable states that shows it. If the budget ends, none is.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from enum import Enum
from functools import partial
from itertools import islice
from typing import Any

import attrs

from checker.changes.counterparts import field_names_in, pair_classes, translate
from checker.changes.footprint import footprint
from checker.changes.same_property import all_inputs, method_name, properties_of
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import State
from checker.frontend.declarations import Declaration, Property
from checker.lang.errors import SpecError
from checker.lang.values import Bag, Map, Sort, number_of

MAX_PAIRS = 5_000
"""Maximum number of pairs of states to expand."""

Pair = tuple[State, State]
Label = tuple[str, Any, Any]
"""A step's action name, argument shapes (see `_shape`) and argument values. The first two identify the step's type."""
Steps = dict[Label, State]


def observers(
    old: Declaration,
    new: Declaration,
    names: Sequence[str],
    shared: Sequence[State],
    stopped: Callable[[], bool],
) -> tuple[str, ...]:
    """Return the properties in `names` that are the first to observe a difference between the versions.

    `shared` are states that both versions reach, and from which their steps are known to differ.
    """
    known = properties_of(new)
    reads = {name: footprint(new, method_name(known[name])).attributes for name in names}
    reads = {name: fields for name, fields in reads.items() if not _is_tautology(new, known[name], fields)}
    try:
        return _Lockstep(old, new, reads).search(shared, stopped) if reads else ()
    except SpecError:  # in a state that the search of that version did not have to visit
        return ()


def _is_tautology(declaration: Declaration, prop: Any, fields: set[str]) -> bool:
    """True if a predicate holds for every value of the state's type, and so can detect nothing."""
    inputs = all_inputs(declaration.state, fields, prop.kind) if isinstance(prop, Property) else None
    try:
        return inputs is not None and all(prop.function(declaration.model, *states) for states in inputs)
    except Exception:
        return False


class _Lockstep:
    def __init__(self, old: Declaration, new: Declaration, reads: dict[str, set[str]]) -> None:
        self.systems = ReferenceSystem(old), ReferenceSystem(new)
        self.counterparts = pair_classes(old.state, new.state)
        self.common = field_names_in(old.state) & field_names_in(new.state)
        self.unshared_actions = {*self.systems[0].action_names} ^ {*self.systems[1].action_names}
        self.reads = reads
        self.writers: dict[tuple[str, Any], set[str]] = {}
        """For each type of step, the properties that read a field which such a step has changed."""
        self.affected: set[tuple[str, Any]] = set()
        """The types of steps that were enabled in one state of a pair but not in the other."""

    def search(self, shared: Sequence[State], stopped: Callable[[], bool]) -> tuple[str, ...]:
        starts = [
            {("", None, self.view(state)): state for state in islice(system.initial(), MAX_PAIRS)}
            for system in self.systems
        ]
        if any(len(states) == MAX_PAIRS for states in starts):
            starts = [{}, {}]
        seen: set[Pair] = set()
        diverged: deque[Pair] = deque()  # expanded first: only they can lead to a later difference
        agreeing: deque[Pair] = deque()
        pairs: Iterator[Pair] = iter([*((state, state) for state in shared), *self.match(starts, None)])
        for _ in range(MAX_PAIRS):
            for pair in pairs:
                if pair in seen:
                    continue
                seen.add(pair)
                agree = self.view(pair[0]) == self.view(pair[1])
                if not agree and (names := self.noticing(pair)):
                    return names
                if all(map(_is_inside, self.systems, pair)):
                    (agreeing if agree else diverged).append(pair)
            if not (diverged or agreeing) or stopped():
                break
            pair = (diverged or agreeing).popleft()
            steps = list(map(self.steps, self.systems, pair))
            if names := self.controlled(pair, steps[0]):
                return names
            pairs = self.match(steps, pair)
        return ()

    def controlled(self, pair: Pair, steps: Steps) -> tuple[str, ...]:
        """Return the properties that the change affects indirectly, by enabling or disabling a step.

        Such a step writes a field that the property reads, and is enabled in only one state of a pair seen so
        far. The old code runs on both states, so that only the difference between the states matters.
        """
        for label, after in steps.items():
            self.writers.setdefault(label[:2], set()).update(self.noticing((pair[0], after)))
        with suppress(Exception):  # the old version may have no such state, or fail in it
            other = translate(pair[1], self.counterparts)
            if other != pair[0]:
                enabled = {label[:2] for label in self.steps(self.systems[0], other)}
                self.affected |= enabled ^ {label[:2] for label in steps}
        return tuple(
            name for name in self.reads if any(name in self.writers.get(field, ()) for field in self.affected)
        )

    def steps(self, system: ReferenceSystem, state: State) -> Steps:
        return {
            (system.action_names[action], _shape(arguments), self.view(arguments)): after
            for action, arguments, after in system.successors(state)
        }

    def match(self, steps: Sequence[Steps], before: Pair | None) -> Iterator[Pair]:
        """Yield pairs of successor states, matching each step of one version with a step of the other.

        The best match is a step with the same result. Next is a step of the same action, which may have been
        renamed. The last resort is the step, or stutter, with the closest result.
        """
        for side, other in ((0, 1), (1, 0)):
            options = [*([] if before is None else [before[other]]), *steps[other].values()]
            by_view = {self.view(state): state for state in options}
            for label, state in steps[side].items():
                answer = by_view.get(self.view(state), steps[other].get(label))
                if answer is None:
                    renamed = [
                        option
                        for (action, _, arguments), option in steps[other].items()
                        if arguments == label[2] and {action, label[0]} <= self.unshared_actions
                    ]
                    answer = min(renamed or options, key=partial(self.distance, state))
                yield (state, answer) if side == 0 else (answer, state)

    def distance(self, left: State, right: State) -> tuple[bool, int]:
        """Return a sort key for how different two states are: (a property can tell, number of differing fields)."""
        return bool(self.noticing((left, right))), len(self.view(left)[1] - self.view(right)[1])

    def noticing(self, pair: Pair) -> tuple[str, ...]:
        """Return the properties that read a field in which two states differ."""
        return tuple(
            name
            for name, fields in self.reads.items()
            if any(
                self.view(getattr(pair[0], field), fields) != self.view(getattr(pair[1], field), fields)
                for field in fields
                & attrs.fields_dict(type(pair[0])).keys()
                & attrs.fields_dict(type(pair[1])).keys()
            )
        )

    def view(self, value: Any, fields: Collection[str] = ()) -> Any:
        """Convert a value to a form that can be compared across versions, keeping only the fields that both have.

        If a record has any of `fields`, only those are kept.
        """
        kind = type(value)
        if isinstance(value, Enum):
            return value.name
        if isinstance(value, Sort):
            return kind.__name__, number_of(value)
        if attrs.has(kind):
            names = [attribute.name for attribute in attrs.fields(self.counterparts.get(kind, kind))]
            names = [name for name in names if name in self.common and hasattr(value, name)]
            names = [name for name in names if name in fields] or names
            parts = ((name, self.view(getattr(value, name), fields)) for name in names)
            return self.counterparts.get(kind, kind).__name__, frozenset(parts)
        if kind is tuple:
            return tuple(self.view(item, fields) for item in value)
        if kind is Bag:
            return frozenset(Counter(self.view(item, fields) for item in value.elements()).items())
        if kind in (frozenset, Map):
            return frozenset(self.view(item, fields) for item in (value.pairs() if kind is Map else value))
        return value


def _shape(value: Any) -> Any:
    """Return the record classes and Enum members in a value, ignoring all other data.

    This is enough to tell a vote from a heartbeat, for example.
    """
    if isinstance(value, Enum):
        return value.name
    if attrs.has(type(value)):
        return type(value).__name__, _shape(attrs.astuple(value, recurse=False))
    return frozenset(map(_shape, value)) - {None} or None if isinstance(value, tuple) else None


def _is_inside(system: ReferenceSystem, state: State) -> bool:
    return system.fault(state, None) is None and system.inside(state)
