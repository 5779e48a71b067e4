"""Why the next line of a log is not explained, seen from the state in which the explained part ends."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import islice
from typing import Any

from attrs import evolve

from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import OutOfBudget, State
from checker.lang.changes import Change
from checker.lang.declarations import Declaration
from checker.result.why.refused import explain_refused
from checker.traces.events import Event, KnownArguments
from checker.traces.outcome import Refusal
from checker.traces.partial_values import Known, fits
from checker.traces.pieces import Line
from checker.traces.search import Node, Search, described

MAX_OTHERS = 3
"""So many steps are named that would have led to what was logged."""

SEEN_FROM_THE_LOG = "what the spec gives, seen from what was logged:"


def refusal(system: ReferenceSystem, event: Event, state: State) -> Refusal:
    """Why a line is not explained by a step out of this state."""
    nearest = min(_nearly(system, event, state), key=lambda found: len(found[1]), default=None)
    if nearest is None:
        return _not_enabled(system, event, state)
    what, differences = nearest
    if not differences:
        return _refused(event.line, what, [])
    found = _refused(event.line, what, [SEEN_FROM_THE_LOG], differences)
    return evolve(found, others=_would_do(system, event, state))


def _would_do(system: ReferenceSystem, event: Event, state: State) -> tuple[str, ...]:
    """The steps that do lead to what was logged, though the line names another."""
    found = (
        system.describe(index, arguments)
        for index, arguments, after in system.successors(state)
        if system.fault(after, state) is None and event.shows(after)
    )
    return tuple(islice(dict.fromkeys(found), MAX_OTHERS))


def _nearly(system: ReferenceSystem, event: Event, state: State) -> Iterator[tuple[str, tuple[Change, ...]]]:
    """The steps that the line may speak of, each with what it gives instead of what was logged."""
    if event.observes:
        as_it_is = tuple(event.state.differences(state, ""))
        yield "the state is not as it was logged, and no step makes it so", as_it_is
    for index in event.actions:
        for arguments, after in system.transitions(index, state, event.meant(index)):
            step, fault = system.describe(index, arguments), system.fault(after, state)
            if fault is None:
                differences = tuple(event.state.differences(after, ""))
                yield f"{step} does not lead to what was logged", differences
            else:
                yield f"{step} would leave the bounds of a type: {fault.path}: {fault.bound}", ()


def _not_enabled(system: ReferenceSystem, event: Event, state: State) -> Refusal:
    """Explain why none of the line's candidate actions is enabled with the logged arguments."""
    disabled = {
        system.action_names[index]: explain_refused(system, index, state, partial(_may_be, known))
        for index, known in event.actions.items()
    }
    if len(disabled) == 1:
        [(name, reason)] = disabled.items()
        what, why = f"the spec cannot take `{name}` here", reason.lines
    else:
        what = "the spec cannot take a step with these arguments here"
        why = tuple(f"{name}: {reason.lines[0]}" for name, reason in disabled.items())
    guards = [reason.guard for reason in disabled.values() if reason.guard is not None]
    attributes = frozenset(name for guard in guards for name in guard.attributes)
    return evolve(_refused(event.line, what, why), guard_attributes=attributes)


def _may_be(known: KnownArguments, place: int, value: Any) -> bool:
    return place not in known or fits(known[place], value)


def _refused(line: Line, what: str, why: Sequence[str], differences: Sequence[Change] = ()) -> Refusal:
    return Refusal(line.file, line.number, line.shown, what, tuple(why), tuple(differences))


def no_beginning(system: ReferenceSystem, said: Sequence[tuple[Line, Known]]) -> tuple[Refusal, ...]:
    """Why no initial state is as the logs say: for each log, what the nearest one has instead."""
    found = []
    for line, known in said:
        nearest = min((tuple(known.differences(state, "")) for state in system.initial()), key=len)
        found.append(_refused(line, "no initial state is as logged", [SEEN_FROM_THE_LOG], nearest))
    return tuple(found)


def missing_steps(search: Search, node: Node, refusals: Sequence[Refusal]) -> list[Refusal]:
    """The refusals, one of them with the fewest steps that would have to come before its line.

    `search` is one that fills in more steps than the logs were allowed to leave out.
    """
    try:
        way, _ = next(search.onward(node), ((), None))
    except OutOfBudget:
        return list(refusals)
    if not way or way[-1].event is None:
        return list(refusals)
    line = way[-1].event.line
    moves = [taken.move for taken in way[:-1] if taken.move is not None]
    steps = tuple(described(search.system, move) for move in moves)
    return [
        evolve(one, missing=steps) if (one.file, one.line) == (line.file, line.number) else one
        for one in refusals
    ]


def what_matters(
    declaration: Declaration, state: State, refusals: Sequence[Refusal]
) -> tuple[tuple[str, Any], ...]:
    """The fields of a state that the reasons speak of, or all of them where they speak of none."""
    guarded = {name for one in refusals for name in one.guard_attributes}
    differing = {re.split(r"[.\[]", change.path)[0] for one in refusals for change in one.differences}
    fields = [(name, getattr(state, name)) for name, _ in declaration.state.fields]
    chosen = [(n, v) for n, v in fields if n in differing or n in guarded]
    return tuple(chosen or fields)
