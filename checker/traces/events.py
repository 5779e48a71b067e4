"""Parses log lines into events, which describe steps of a model.

    {"constants": {…}, "initial": {…}}                                       the first line, if at all
    {"action": "rm_prepares", "arguments": {"rm": "rm1"}, "state": {…}}      each of which may be missing
    {…, "time": 12.5, "note": "for people"}

The rule it keeps: what may be meant for the spec is never passed over, for what it says would go unchecked; names that loggers
add are left out (`checker.traces.unknown_names`).  It does not search.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any

from attrs import frozen

from checker.explore.system import Arguments, State
from checker.files.kinds import kind_of_data
from checker.lang.declarations import Action, Declaration
from checker.lang.errors import CallError, suggestion
from checker.lang.model import Model
from checker.library.constants import instantiate_recorded
from checker.traces.partial_values import NOTHING_KNOWN, Known, fits, known_of
from checker.traces.pieces import Line, Log, Piece, located, polled
from checker.traces.unknown_names import OF_A_LOG, OF_A_STEP, check_names, is_telling, telling

KnownArguments = Mapping[int, Known]
"""What is known of the arguments of an action, by the places of its parameters."""


@frozen(eq=False)
class Event:
    """What a line says of one step: which actions it may be, with what is known of the arguments of each,
    and what is known of the state after it.

    Where neither an action nor an argument is known, the line may also have been written after no step.
    """

    line: Line
    actions: Mapping[int, KnownArguments]
    state: Known
    observes: bool
    time: int | float | None

    def meant(self, action: int) -> Callable[[Arguments], bool]:
        """Whether some arguments of the action may be those that the line speaks of."""
        known = self.actions[action].items()
        return lambda arguments: all(fits(part, arguments[place]) for place, part in known)

    def shows(self, state: State) -> bool:
        """Whether the state may have been this one."""
        return fits(self.state, state)


# -- the first line --


def heading(log: Log) -> Line | None:
    """The first line of a log where that speaks of the log, and not of a step."""
    first = next(iter(telling(log)), None)
    about = first is not None and any(name in first.data for name in OF_A_LOG if name != "note")
    return first if about else None


def model_of(cls: type[Model[Any]], logs: Sequence[Log], assignments: Sequence[str]) -> Model[Any]:
    """The model with the constants that the logs name; assignments, NAME=VALUE, go before them."""
    given = constants_of(logs)
    try:
        recorded = {name: piece.data for name, piece in given.items()}
        return instantiate_recorded(cls, recorded, assignments)
    except CallError as error:
        for piece in given.values():
            raise located(error, Piece(None, piece.line, ("constants",)).at) from None
        raise


def constants_of(logs: Sequence[Log]) -> dict[str, Piece]:
    """The constants that the logs name; CallError where two logs differ in one."""
    found: dict[str, Piece] = {}
    for piece in _given(logs, "constants"):
        for name in piece.data:
            known = found.setdefault(name, piece[name])
            if known.data != piece[name].data:
                raise CallError(
                    "log/constants",
                    f"the constant `{name}` is {json.dumps(piece[name].data)} here, "
                    f"and {json.dumps(known.data)} in {known.line}",
                    why="All logs are of one system, and so of one model.",
                    instead="Give the logs of one run.",
                    at=piece[name].at,
                )
    return found


def beginnings(declaration: Declaration, logs: Sequence[Log]) -> list[tuple[Line, Known]]:
    """What the logs say of the initial state, each with its line."""
    for line in filter(None, map(heading, logs)):
        check_names(line.piece, OF_A_LOG, "the first line, which speaks of the log,", declaration)
    return [(piece.line, known_of(piece, declaration.state)) for piece in _given(logs, "initial")]


def _given(logs: Sequence[Log], name: str) -> Iterator[Piece]:
    """What the first lines say under a name."""
    for log in logs:
        line = heading(log)
        if line is not None and name in line.data:
            yield _object(line.piece[name])


# -- steps --


def events_of(
    declaration: Declaration, logs: Sequence[Log], poll: Callable[[], None] = lambda: None
) -> list[list[Event]]:
    """The steps of each log; a located CallError for a line that cannot be understood."""
    found = []
    for log in logs:
        for line in polled(log.lines, poll):
            if not is_telling(line):
                check_names(line.piece, OF_A_STEP, "a line", declaration)
        lines = telling(log)[heading(log) is not None :]
        found.append([_event(declaration, line) for line in polled(lines, poll)])
    if not any(found):
        raise CallError(
            "log/empty",
            f"no step is logged in {', '.join(f'`{log.file}`' for log in logs)}",
            why="Every spec explains a log that says nothing." + _looks(logs),
            instead='Write one line for each step, as in {"action": "tm_commits"}.',
        )
    return found


def _looks(logs: Sequence[Log]) -> str:
    """What logs without steps look like, where they hold something else."""
    first = next(
        (line.data for log in logs for line in log.lines if not set(line.data) <= {*OF_A_LOG, *OF_A_STEP}),
        None,
    )
    return "" if first is None else f" What is there looks like {kind_of_data(first)}."


def _event(declaration: Declaration, line: Line) -> Event:
    piece = line.piece
    check_names(piece, OF_A_STEP, "a line", declaration)
    arguments = _object(piece["arguments"]) if "arguments" in line.data else None
    if "action" in line.data:
        index = _action(declaration, piece["action"])
        actions: Mapping[int, KnownArguments] = {index: _arguments(declaration.actions[index], arguments)}
    else:
        actions = _any_action(declaration, arguments)
    return Event(
        line=line,
        actions=actions,
        state=known_of(_object(piece["state"]), declaration.state) if "state" in line.data else NOTHING_KNOWN,
        observes="action" not in line.data and not (arguments and arguments.data),
        time=_time(piece["time"]) if "time" in line.data else None,
    )


def _object(piece: Piece) -> Piece:
    if not isinstance(piece.data, dict):
        raise CallError(
            "log/no-object",
            f"`{piece.name}` is no object",
            instead=f'Write {{"{piece.name}": {{"name": value, …}}}}, with what is known.',
            at=piece.at,
        )
    return piece


def _action(declaration: Declaration, piece: Piece) -> int:
    names = [action.name for action in declaration.actions]
    if piece.data not in names:
        raise CallError(
            "log/unknown-action",
            f"`{declaration.name}` has no action {json.dumps(piece.data)} under these constants",
            why="A line names the step of the spec that it was written at.",
            instead=f"{suggestion(str(piece.data), names)} Leave `action` out where it is not known.",
            at=piece.at,
        )
    return names.index(piece.data)


def _arguments(action: Action, given: Piece | None) -> KnownArguments:
    """What a line says of the arguments of an action."""
    places = {parameter.name: place for place, parameter in enumerate(action.parameters)}
    found = {}
    for name in () if given is None else given.data:
        assert given is not None
        if name not in places:
            raise CallError(
                "log/unknown-argument",
                f"`{action.name}` has no parameter `{name}`",
                instead=suggestion(name, places),
                at=given[name].key_at,
            )
        found[places[name]] = known_of(given[name], action.parameters[places[name]].type)
    return found


def _any_action(declaration: Declaration, given: Piece | None) -> dict[int, KnownArguments]:
    """Every action that may have had these arguments; CallError where none can."""
    found: dict[int, KnownArguments] = {}
    why: CallError | None = None
    for index, action in enumerate(declaration.actions):
        try:
            found[index] = _arguments(action, given)
        except CallError as error:
            if error.problem.code == "trace/outside-type":
                raise  # with larger bounds it might be this action
            why = why if why is not None and error.problem.code == "log/unknown-argument" else error
    if not found and why is not None:
        raise why
    return found


def _time(piece: Piece) -> int | float | None:
    """The time that orders a line; None for the texts that loggers write, of clocks that nobody has compared."""
    if isinstance(piece.data, str):
        return None
    if isinstance(piece.data, bool) or not isinstance(piece.data, int | float):
        raise CallError(
            "log/bad-time",
            f"`time` is {json.dumps(piece.data)}, which is no number",
            why="Times put the lines of several logs in one order, so they are compared.",
            instead="Write a number, in any unit that all logs share, or leave `time` out.",
            at=piece.at,
        )
    return piece.data


def in_time(events: Sequence[Sequence[Event]]) -> bool:
    """Whether times order the lines: all have one.  CallError where a log then goes back in time."""
    if any(event.time is None for log in events for event in log):
        return False
    for log in events:
        for before, after in pairwise(log):
            if (after.time or 0) < (before.time or 0):
                raise CallError(
                    "log/time-goes-back",
                    f"this line is from {after.time}, and the one before it from {before.time}",
                    why="Every line has a `time`, so times order them, as the lines of a log do.",
                    instead="Sort the lines, or leave `time` out where clocks cannot be trusted.",
                    at=after.line.piece["time"].at,
                )
    return True
