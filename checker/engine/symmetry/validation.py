"""Validates, during a search, the assumption behind symmetry reduction: permuting identities changes nothing.

For a state s and a permutation g:

- The transitions from g(s) are the transitions from s with g applied to each successor, for the same actions
  and with the same multiplicities.
- Every predicate has the same value in s and g(s).
- If s is an initial state, so is g(s).

Identities can only be compared for equality, so a spec is symmetric unless it names a member (`Node(1)`) or
depends on the iteration order of a set or map. Sampling cannot prove symmetry. A violation is reported with
the state, the permutation and the difference.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from attrs import define, field, frozen

from checker.engine.search.system import Predicate, State, System
from checker.engine.symmetry.group import Permutation, inverse
from checker.engine.symmetry.orbits import Orbits
from checker.frontend.declared import Declaration
from checker.frontend.display.changes import ABSENT, Change, changes
from checker.frontend.display.process_view import ProcessView
from checker.frontend.display.show import show
from checker.lang import source
from checker.lang.errors import SpecError

WHY = (
    "Symmetry reduction treats states that differ only in the names of identities as one. That is sound "
    "only if permuting identities turns every step into another valid step."
)
INSTEAD = (
    "Compare identities for equality only: do not name a member such as Node(1), and do not depend on "
    "the order in which a set or a map is iterated over. Or check without symmetry: --no-symmetry "
    "(symmetry=False)."
)


@frozen
class _Violation:
    """A violation of symmetry: the action or predicate responsible, and a description of the difference."""

    culprit: str
    function: Callable[..., Any] | None
    how: str


@define(eq=False)
class SymmetryValidator:
    """Checks symmetry for the states and permutations that the caller chooses.

    `predicates` take one state, and `steps` take a state and its successor.
    """

    _declaration: Declaration
    _system: System
    _orbits: Orbits
    _predicates: Sequence[Predicate]
    _steps: Sequence[Predicate]
    _last: tuple[State, list[tuple[int, State]]] | None = field(default=None, init=False)

    def check(self, state: State, permutation: Permutation) -> None:
        """Test symmetry for one state and one permutation. Raises SpecError if the test fails.

        If possible, the error shows a single swap of two identities that also fails.
        """
        if self._find_violation(state, permutation) is None:
            return
        for witness in [*self._orbits.group.transpositions(), permutation]:
            violation = self._find_violation(state, witness)
            if violation is not None:
                raise self._error(violation, state, witness)

    def remember(self, state: State, transitions: list[tuple[int, State]]) -> None:
        """Cache the transitions from a state, which the caller has computed and type-checked."""
        self._last = state, transitions

    def check_initial(self) -> None:
        """Check that the set of initial states is closed under permutation.

        The check is skipped if the search starts from a given state: a permuted start state would have the
        same behaviours under other names.
        """
        if self._declaration.first is not None:
            return
        states = dict.fromkeys(self._system.initial())
        for permutation in self._orbits.group.generators():
            for state in states:
                if self._orbits.moved(state, permutation) not in states:
                    initial = self._declaration.initial[0]
                    how = "the first state is an initial state, but the second is not."
                    raise self._error(_Violation(initial.name, initial.function, how), state, permutation)

    def lost(self, state: State, permutation: Permutation) -> SpecError:
        """Return the error for a trace that cannot be rebuilt because the model is not symmetric."""
        self.check(state, permutation)
        how = "a step from one of the states has no counterpart from the other."
        return self._error(_Violation("some action", None, how), state, permutation)

    # -- violations --

    def _find_violation(self, state: State, permutation: Permutation) -> _Violation | None:
        """Return the first violation of symmetry for a state and a permutation, or None."""
        moved = self._orbits.moved(state, permutation)
        finders = self._predicate_violations, self._transition_violations, self._step_violations
        return next((violation for find in finders for violation in find(state, moved, permutation)), None)

    def _predicate_violations(self, state: State, moved: State, _: Permutation) -> Iterator[_Violation]:
        declaration = self._declaration
        predicates = [(p.name, p.holds) for p in self._predicates]
        predicates += [(p.name, self._system.inside) for p in declaration.boundary[:1]]
        predicates += [(p.name, self._system.final) for p in declaration.final[:1]]
        for name, holds in predicates:
            before, after = holds(state), holds(moved)
            if before != after:
                yield _Violation(
                    name, self._function(name), f"it is {before} in the first state and {after} in the other."
                )

    def _transition_violations(
        self, state: State, moved: State, permutation: Permutation
    ) -> Iterator[_Violation]:
        expected = Counter(
            (action, self._orbits.moved(successor, permutation))
            for action, successor in self._cached_transitions(state)
        )
        actual = Counter(self._transitions(moved))
        if expected == actual:
            return
        # Report missing transitions before extra ones, since they point to the cause.
        missing, extra = expected - actual, actual - expected
        for unmatched, source_side, other_side in ((missing, "first", "second"), (extra, "second", "first")):
            for action, successor in sorted(unmatched, key=lambda transition: transition[0])[:1]:
                name = self._system.action_names[action]
                leads = {
                    "first": _describe_step(state, self._orbits.moved(successor, inverse(permutation))),
                    "second": _describe_step(moved, successor),
                }
                others = [
                    candidate
                    for other_action, candidate in extra
                    if other_action == action and source_side == "first"
                ]
                does = "but it does not, or does so less often"
                if others:
                    nearest = min(others, key=lambda candidate: len(changes(successor, candidate)))
                    does = f"and {_describe_step(moved, nearest)} instead"
                how = f"from the {source_side} it {leads[source_side]}; so from the {other_side} it should {_to_infinitive(leads[other_side])}, {does}."
                yield _Violation(name, self._function(name), how)

    def _step_violations(self, state: State, moved: State, permutation: Permutation) -> Iterator[_Violation]:
        if not self._steps:
            return
        for _, successor in self._cached_transitions(state):
            if successor == state or self._system.fault(successor, None) is not None:
                continue  # not a step of any behaviour, so the search does not check it either
            after = self._orbits.moved(successor, permutation)
            for predicate in self._steps:
                before = predicate.holds(state, successor)
                if before != predicate.holds(moved, after):
                    how = (
                        f"it is {before} of the step from the first that {_describe_step(state, successor)}, and {not before} "
                        f"of the step from the second that {_describe_step(moved, after)}."
                    )
                    yield _Violation(predicate.name, self._function(predicate.name), how)

    def _cached_transitions(self, state: State) -> list[tuple[int, State]]:
        """Return the transitions from a state, caching those of the most recent one."""
        if self._last is None or self._last[0] is not state:
            self._last = state, list(self._transitions(state))
        return self._last[1]

    def _transitions(self, state: State) -> Iterator[tuple[int, State]]:
        """Yield the transitions from a state. Raises an error for a successor that is unhashable or ill-typed."""
        for action, arguments, successor in self._system.successors(state):
            try:
                fault = self._system.fault(successor, None)
            except TypeError:
                raise self._system.unhashable(successor, state, action, arguments) from None
            if fault is not None and fault.bound is None:
                raise self._system.not_in_type(fault, successor, state, action, arguments)
            yield action, successor

    # -- messages --

    def _function(self, name: str) -> Callable[..., Any] | None:
        """Return the function of the action or predicate called `name`."""
        declared = self._declaration
        groups = (
            declared.actions,
            declared.properties,
            declared.lemmas,
            declared.boundary,
            declared.final,
        )
        functions = {item.name: item.function for group in groups for item in group}
        return functions.get(name)

    def _describe_from_initial(self, state: State) -> str:
        """Describe a state that is too long to print by its differences from an initial state."""
        initial = next(iter(self._system.initial()))
        return "initial" if initial == state else f"an initial state except for {differences(initial, state)}"

    def _error(self, violation: _Violation, state: State, permutation: Permutation) -> SpecError:
        group = self._orbits.group
        images = self._orbits.images(permutation)
        sorts = [str(sort) for sort in group.sorts if any(images[m] is not m for m in sort.members())]
        moved = self._orbits.moved(state, permutation)
        is_short = _is_short(state)
        culprit = ProcessView(self._declaration).title(violation.culprit)
        becomes = "it is unchanged, so the second state equals the first"
        if moved != state:
            becomes = (
                f"it becomes the second{f', {show(moved)}' if is_short else f': {differences(state, moved)}'}"
            )
        return SpecError(
            "symmetry/broken",
            f"{culprit} of `{self._declaration.name}` tells the members of "
            f"{' and '.join(f'`{sort}`' for sort in sorts)} apart",
            why=WHY,
            instead=INSTEAD,
            at=source.at_function(violation.function) if violation.function else None,
            notes=(
                f"The first state is {show(state) if is_short else self._describe_from_initial(state)}.",
                f"Under {group.show(permutation)} {becomes}.",
                f"{culprit}: {violation.how}",
            ),
        )


def _describe_step(state: State, successor: State) -> str:
    """Describe a step by its successor or, if that is too long, by its changes."""
    return (
        f"leads to {show(successor)}" if _is_short(successor) else f"changes {differences(state, successor)}"
    )


def _to_infinitive(leads: str) -> str:
    """Convert a description from `_describe_step` to the infinitive: "leads to" becomes "lead to"."""
    verb, rest = leads.split(" ", 1)
    return f"{verb.removesuffix('s')} {rest}"


MAX_STATE_LENGTH = 160
"""Maximum length of a state that is printed in full."""

MAX_LISTED_CHANGES = 6
"""Maximum number of differences to list; the rest are only counted."""

MAX_VALUE_LENGTH = 80
"""Maximum length of a printed value; longer ones are truncated."""


def _is_short(state: State) -> bool:
    """True if a state is short enough to print in full."""
    return len(show(state)) <= MAX_STATE_LENGTH


def differences(before: State, after: State) -> str:
    """Format the differences between two states on one line, with old and new values."""
    all_changes = changes(before, after)
    listed = ", ".join(map(_format_change, all_changes[:MAX_LISTED_CHANGES]))
    more = len(all_changes) - MAX_LISTED_CHANGES
    return f"{listed}, and {more:,} more" if more > 0 else listed or "nothing"


def _format_change(change: Change) -> str:
    if change.before is ABSENT:
        return f"{change.path} +{_abbreviate(change.after)}"
    if change.after is ABSENT:
        return f"{change.path} -{_abbreviate(change.before)}"
    return f"{change.path} {_abbreviate(change.before)} → {_abbreviate(change.after)}"


def _abbreviate(value: object) -> str:
    text = show(value)
    return text if len(text) <= MAX_VALUE_LENGTH else f"{text[:MAX_VALUE_LENGTH]}…"
