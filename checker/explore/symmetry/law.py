"""The law that symmetry rests on, checked while a search runs: exchanging identities changes nothing.

For a state s and a permutation g: the transitions out of g(s) are those out of s, each successor
with its identities exchanged by g, action by action and as often; every predicate says the same of
both; and g of an initial state is an initial state.  The language has only equality for identities,
so a spec keeps the law unless it names a member (`Node(1)`) or depends on the order in which Python
iterates over a set or a map.  Sampling does not prove the law.  What it finds is told with the
state, the permutation and what broke.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from attrs import frozen

from checker.explore.symmetry.group import Permutation, inverse
from checker.explore.symmetry.orbits import Orbits
from checker.explore.system import Predicate, State, System
from checker.lang import source
from checker.lang.changes import ABSENT, Change, changes
from checker.lang.declarations import Declaration
from checker.lang.errors import SpecError
from checker.lang.show import show

WHY = (
    "Symmetry explores one state for all that differ only in the names of identities. That is sound "
    "only if exchanging identities turns every step into a step."
)
INSTEAD = (
    "Compare identities for equality only: name no member such as Node(1), and let nothing depend on "
    "the order in which a set or a map is iterated over. Or check without symmetry: --no-symmetry "
    "(symmetry=False)."
)


@frozen
class _Breach:
    """What is not the same after an exchange, in words, and whose doing it is."""

    culprit: str
    function: Callable[..., Any] | None
    how: str


class Law:
    """Checks the law at states and permutations that a caller chooses.

    `predicates` are asked of one state, `steps` of a state and a successor.
    """

    def __init__(
        self,
        declaration: Declaration,
        system: System,
        orbits: Orbits,
        predicates: Sequence[Predicate],
        steps: Sequence[Predicate],
    ) -> None:
        self._declaration = declaration
        self._system = system
        self._orbits = orbits
        self._predicates = predicates
        self._steps = steps
        self._last: tuple[State, list[tuple[int, State]]] | None = None

    def check(self, state: State, permutation: Permutation) -> None:
        """Check one state against one permutation; SpecError with the simplest witness of a breach."""
        if self._breach(state, permutation) is None:
            return
        for simple in [*self._orbits.group.transpositions(), permutation]:
            found = self._breach(state, simple)
            if found is not None:
                raise self._error(found, state, simple)

    def check_initial(self) -> None:
        """Check that exchanging identities in an initial state gives an initial state.

        Where a search begins with one state that somebody chose, there is nothing to check: from a state that differs from
        it in names alone, the same happens under other names.
        """
        if self._declaration.first is not None:
            return
        states = dict.fromkeys(self._system.initial())
        for permutation in self._orbits.group.generators():
            for state in states:
                if self._orbits.moved(state, permutation) not in states:
                    initial = self._declaration.initial[0]
                    how = "it makes the first an initial state, and nothing makes the second one."
                    raise self._error(_Breach(initial.name, initial.function, how), state, permutation)

    def lost(self, state: State, permutation: Permutation) -> SpecError:
        """The error for a path through orbits that no behaviour follows."""
        self.check(state, permutation)
        how = "a step that was found from the one has no counterpart from the other."
        return self._error(_Breach("some action", None, how), state, permutation)

    # -- breaches --

    def _breach(self, state: State, permutation: Permutation) -> _Breach | None:
        """The first thing that is not the same, or None."""
        for breaches in (self._predicate_breaches, self._transition_breaches, self._step_breaches):
            for found in breaches(state, self._orbits.moved(state, permutation), permutation):
                return found
        return None

    def _predicate_breaches(self, state: State, moved: State, _: Permutation) -> Iterator[_Breach]:
        declaration = self._declaration
        asked = [(p.name, p.holds) for p in self._predicates]
        asked += [(p.name, self._system.inside) for p in declaration.boundary[:1]]
        asked += [(p.name, self._system.final) for p in declaration.final[:1]]
        for name, holds in asked:
            before, after = holds(state), holds(moved)
            if before != after:
                yield _Breach(
                    name, self._function(name), f"it is {before} in the one and {after} in the other."
                )

    def _transition_breaches(self, state: State, moved: State, permutation: Permutation) -> Iterator[_Breach]:
        expected = Counter(
            (action, self._orbits.moved(successor, permutation)) for action, successor in self._listed(state)
        )
        actual = Counter(self._transitions(moved))
        if expected == actual:
            return
        # The missing ones come first where both are there: that is how a reader finds the cause.
        missing, extra = expected - actual, actual - expected
        for wrong, here, there in ((missing, "first", "second"), (extra, "second", "first")):
            for action, successor in sorted(wrong, key=lambda each: each[0])[:1]:
                name = self._system.action_names[action]
                leads = {
                    "first": _led(state, self._orbits.moved(successor, inverse(permutation))),
                    "second": _led(moved, successor),
                }
                others = [one for by, one in extra if by == action and here == "first"]
                does = "and does not, or not as often"
                if others:
                    nearest = min(others, key=lambda one: len(changes(successor, one)))
                    does = f"and {_led(moved, nearest)} instead"
                how = f"from the {here} it {leads[here]}; so from the {there} it should {_should(leads[there])}, {does}."
                yield _Breach(name, self._function(name), how)

    def _step_breaches(self, state: State, moved: State, permutation: Permutation) -> Iterator[_Breach]:
        for _, successor in self._listed(state) if self._steps else ():
            if successor == state or self._system.fault(successor, None) is not None:
                continue  # no step of a behaviour, so a search does not ask about it either
            after = self._orbits.moved(successor, permutation)
            for predicate in self._steps:
                before = predicate.holds(state, successor)
                if before != predicate.holds(moved, after):
                    how = (
                        f"it is {before} of the step from the first that {_led(state, successor)}, and {not before} "
                        f"of the step from the second that {_led(moved, after)}."
                    )
                    yield _Breach(predicate.name, self._function(predicate.name), how)

    def _listed(self, state: State) -> list[tuple[int, State]]:
        """The transitions out of a state that is asked about several times in a row."""
        if self._last is None or self._last[0] is not state:
            self._last = state, list(self._transitions(state))
        return self._last[1]

    def _transitions(self, state: State) -> Iterator[tuple[int, State]]:
        """The transitions out of a state, with successors that can be hashed and compared."""
        for action, arguments, successor in self._system.successors(state):
            try:
                fault = self._system.fault(successor, None)
            except TypeError:
                raise self._system.unhashable(successor, state, action, arguments) from None
            if fault is not None and fault.bound is None:
                raise self._system.not_in_type(fault, successor, state, action, arguments)
            yield action, successor

    # -- words --

    def _function(self, name: str) -> Callable[..., Any] | None:
        """The function of an action or a predicate."""
        declared = self._declaration
        groups = (
            declared.actions,
            declared.properties,
            declared.lemmas,
            declared.boundary,
            declared.final,
        )
        known = {each.name: each.function for each in (each for group in groups for each in group)}
        return known.get(name)

    def _since_the_beginning(self, state: State) -> str:
        """A state that is too long to be shown, by what is different in an initial one."""
        initial = next(iter(self._system.initial()))
        return "initial" if initial == state else f"an initial one but for {differences(initial, state)}"

    def _error(self, breach: _Breach, state: State, permutation: Permutation) -> SpecError:
        group = self._orbits.group
        images = self._orbits.images(permutation)
        sorts = [str(sort) for sort in group.sorts if any(images[m] is not m for m in sort.members())]
        moved = self._orbits.moved(state, permutation)
        whole = _is_short(state)
        becomes = "it stays as it is, so the second is the first"
        if moved != state:
            becomes = (
                f"it becomes the second{f', {show(moved)}' if whole else f': {differences(state, moved)}'}"
            )
        return SpecError(
            "symmetry/broken",
            f"`{breach.culprit}` of `{self._declaration.name}` tells the members of "
            f"{' and '.join(f'`{sort}`' for sort in sorts)} apart",
            why=WHY,
            instead=INSTEAD,
            at=source.at_function(breach.function) if breach.function else None,
            notes=(
                f"The first state is {show(state) if whole else self._since_the_beginning(state)}.",
                f"Under {group.show(permutation)} {becomes}.",
                f"`{breach.culprit}`: {breach.how}",
            ),
        )


def _led(state: State, successor: State) -> str:
    """What a step does: where it leads, or where that is long what it changes."""
    return (
        f"leads to {show(successor)}" if _is_short(successor) else f"changes {differences(state, successor)}"
    )


def _should(leads: str) -> str:
    """The same after `should`."""
    verb, rest = leads.split(" ", 1)
    return f"{verb.removesuffix('s')} {rest}"


READABLE = 160
"""States are shown whole if their text is no longer than this."""

MOST_CHANGES = 6
"""So many differences are named, and of the others the number."""

LONGEST = 80
"""Longer values are cut."""


def _is_short(state: State) -> bool:
    """Whether a state can be shown whole."""
    return len(show(state)) <= READABLE


def differences(before: State, after: State) -> str:
    """What changes from one state to another: fields with both values, as deep inside as the difference goes."""
    found = changes(before, after)
    named = ", ".join(map(_format_change, found[:MOST_CHANGES]))
    more = len(found) - MOST_CHANGES
    return f"{named}, and {more:,} more" if more > 0 else named or "nothing"


def _format_change(change: Change) -> str:
    if change.before is ABSENT:
        return f"{change.path} +{_abbreviate(change.after)}"
    if change.after is ABSENT:
        return f"{change.path} -{_abbreviate(change.before)}"
    return f"{change.path} {_abbreviate(change.before)} → {_abbreviate(change.after)}"


def _abbreviate(value: object) -> str:
    text = show(value)
    return text if len(text) <= LONGEST else f"{text[:LONGEST]}…"
