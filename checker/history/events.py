"""Events, as Jepsen records them, and the operations that they make up.

A process calls (`invoke`) and gets an answer (`ok`, `fail` or `info`), one operation at a time.  Real time is the order
of the events; their field `time` is only looked at to see that it does not run backwards.  After `info` a process is
taken for crashed: its operation may still take effect, so the next call under its name counts as one of a new process.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from attrs import evolve, frozen

from checker.history.event import ASKS, NEMESIS, TAKE_NOTHING, UNNAMED, Event, event, wrong
from checker.history.operations import Operation, Outcome

__all__ = ["Event", "History", "event", "pair"]

OWNED = ("acquire", "release")
"""Operations whose meaning depends on the calling process."""


@frozen
class History:
    """The operations of a file, in the order of their calls, and remarks about what was left out.

    `notation` says how the file writes values: "json" or "edn".
    """

    operations: tuple[Operation, ...]
    notes: tuple[str, ...] = ()
    notation: str = "json"


def pair(events: Iterable[Event], notation: str = "json") -> History:
    """Put each answer to its call."""
    found = list(events)
    clients = [each for each in found if each.process != NEMESIS]
    notes = []
    if len(clients) < len(found):
        notes.append(f"events of the nemesis were left out: {len(found) - len(clients)}")
    if (back := _goes_back(found)) is not None:
        notes.append(f"time runs backwards at line {back}: what counts is the order of the lines")
    clients = _without_foresight(_named(clients))
    if _keys_in_values(clients):
        clients = [_split(each) for each in clients]
        notes.append("the values are pairs of a key and a value, as jepsen.independent makes them")
    pairing = _Pairing({each.process for each in clients})
    for position, each in enumerate(clients):
        pairing.take(position, each)
    if pairing.again:
        process, name = next(iter(pairing.again.items()))
        more = f", and {len(pairing.again) - 1} others" if len(pairing.again) > 1 else ""
        notes.append(
            f"process {process} calls again after `info`{more}: from there on it counts as a new process, like {name}"
        )
    return History(pairing.operations(), tuple(notes), notation)


class _Pairing:
    """Which processes wait for an answer, and which have crashed."""

    def __init__(self, processes: set[int | str]) -> None:
        self.again: dict[int | str, int | str] = {}
        """Processes that went on after `info`, and the last name of each."""
        self._found: list[Operation | None] = []
        self._waiting: dict[int | str, tuple[int, int, Event]] = {}
        self._crashed: set[int | str] = set()
        self._processes = processes

    def take(self, position: int, event: Event) -> None:
        """The next event."""
        if event.type == "invoke":
            self._call(position, event)
        else:
            self._answer(position, event)

    def operations(self) -> tuple[Operation, ...]:
        """All that were called, also those that wait for an answer to the end."""
        for place, position, call in self._waiting.values():
            self._found[place] = self._operation(position, call)
        return tuple(each for each in self._found if each is not None)

    def _call(self, position: int, event: Event) -> None:
        process = event.process
        if process in self._waiting:
            raise wrong(
                f"process {process} calls before its last call has come back",
                event.at,
                "A process does one thing at a time; the order of its operations counts.",
                "Give each thread a process of its own. Where a call got no answer, write an event of type `info` for it.",
            )
        if process in self._crashed:
            if event.f in OWNED:
                raise wrong(
                    f"process {process} calls `{event.f}` after `info`",
                    event.at,
                    "Its last operation may still take effect, and a lock belongs to a process: its owner is unknown now.",
                    "Give a client a new process after `info`, as Jepsen does, and release by the fencing token.",
                )
            self._crashed.discard(process)
            self.again[process] = self._new_name(process)
        self._waiting[process] = len(self._found), position, event
        self._found.append(None)

    def _new_name(self, process: int | str) -> str:
        number = 2
        last = self.again.get(process)
        if last is not None:
            number = int(str(last).rpartition("/")[2]) + 1
        while f"{process}/{number}" in self._processes:
            number += 1
        return f"{process}/{number}"

    def _answer(self, position: int, event: Event) -> None:
        place, called, call = self._waiting.pop(event.process, (None, 0, event))
        if place is None:
            raise wrong(
                f"process {event.process} gets an answer to no call",
                event.at,
                "After `info` nothing more is known of a call."
                if event.process in self._crashed
                else "When an operation was called decides which ones came before it.",
                "Leave `info` out where an answer comes late."
                if event.process in self._crashed
                else "Write an event of type `invoke` before it.",
            )
        if event.f != call.f or (event.key is not None and event.key != call.key):
            raise wrong(
                f"process {event.process} called `{call.f}`, and gets an answer to another call", event.at
            )
        if event.type == "info":
            self._crashed.add(event.process)
        self._found[place] = self._operation(called, call, position, event)

    def _operation(
        self, called: int, call: Event, returned: int | None = None, answer: Event | None = None
    ) -> Operation:
        known = answer is not None and answer.type != "info"
        return Operation(
            self.again.get(call.process, call.process),
            call.f,
            call.value,
            answer.value if answer and known else None,
            call.key,
            called,
            returned if known else None,
            Outcome(answer.type) if answer and known else Outcome.UNKNOWN,
            call.version,
            answer.version if answer and known else None,
            call.at,
        )


def _named(events: list[Event]) -> list[Event]:
    """The events, with the operation of their call where answers do not name it."""
    if all(each.f != UNNAMED for each in events):
        return events
    calls: dict[int | str, str] = {}
    found = []
    for each in events:
        if each.type == "invoke":
            calls[each.process] = each.f
        found.append(evolve(each, f=calls.get(each.process, each.f)) if each.f == UNNAMED else each)
    return found


def _goes_back(events: list[Event]) -> int | None:
    """The first line whose time lies before that of an earlier one."""
    latest = float("-inf")
    for each in events:
        if each.time is not None:
            if each.time < latest:
                return each.at.line if each.at else 0
            latest = each.time
    return None


def _without_foresight(events: list[Event]) -> list[Event]:
    """The events, without the answers that calls of a completed history know beforehand: `[key nil]` where all are pairs."""
    calls: dict[int | str, int] = {}
    foretold = []
    for place, each in enumerate(events):
        if each.type == "invoke":
            calls[each.process] = place
        elif (
            (call := calls.pop(each.process, None)) is not None and each.f in ASKS and each.value is not None
        ):
            foretold += [call] if events[call].value == each.value else []
    keyed = bool(foretold) and all(isinstance(each.value, list) and len(each.value) == 2 for each in events)
    found = list(events)
    for place in foretold:
        found[place] = evolve(found[place], value=[found[place].value[0], None] if keyed else None)
    return found


def _keys_in_values(events: list[Event]) -> bool:
    """Whether every value is a pair, also of calls that take nothing: `[key nil]`.  Old versions write an error in place of some values."""
    asked = False
    for each in events:
        if each.key is not None:
            return False
        if _is_pair(each.value):
            if each.value[0] is None:  # `[version value]` of a store whose call knows no version
                return False
            if each.type == "invoke" and each.f in TAKE_NOTHING:
                if each.value[1] is not None:
                    return False
                asked = True
        elif each.type in ("invoke", "ok"):
            return False
    return asked


def _is_pair(value: Any) -> bool:
    return isinstance(value, list) and len(value) == 2


def _split(event: Event) -> Event:
    if not _is_pair(event.value):
        return evolve(event, value=None)
    key, value = event.value
    return evolve(event, key=key, value=value)
