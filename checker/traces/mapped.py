"""Whether a protocol explains the logs of a system that knows nothing of it, by a mapping from its lines to steps.

The mapping is a class (`checker.lang.logged_node`).  Each node takes the steps that its lines speak of, in their order.  A
message has to be sent before it is received: a node whose message has not been sent yet waits, and the lines of the
others go on.  So one file with all nodes serves, and one file for each node.  Each line is looked at once.
"""

from __future__ import annotations

import json
import sys
import traceback
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from types import FrameType
from typing import Any

from attrs import define, field, frozen

from checker.explore.budget import Meter
from checker.explore.reference.watchdog import Watchdog
from checker.explore.system import OutOfBudget
from checker.lang import NodeProtocol, source
from checker.lang.changes import Change
from checker.lang.errors import CallError, SpecError
from checker.lang.logged_node import Event, Incomplete, LoggedNode, NotExplained, NotSent, Together
from checker.lang.model import identify
from checker.lang.show import show
from checker.traces.outcome import Refusal, Validation
from checker.traces.pieces import Line, Log, polled
from checker.traces.refusal import SEEN_FROM_THE_LOG

Kind = type[LoggedNode[Any, Any]]


@frozen(eq=False)
class Told:
    """A line that speaks of a node: its place among all, and the node's next one."""

    place: int
    line: Line
    event: Event
    node: str


def judge(mapping: Kind, logs: Sequence[Log], meter: Meter) -> Validation:
    """Whether the protocol of a mapping explains all lines, or else the first that it does not explain."""
    return Watchdog(meter.budget.timeout_s, meter.stopped).run(lambda: _judge(mapping, logs, meter))


def _judge(mapping: Kind, logs: Sequence[Log], meter: Meter) -> Validation:
    told, names, left_out = _told(mapping, logs, meter)
    run = _Run(mapping, told, names, meter)
    stopped: str | None = None
    refusal: Refusal | None = None
    try:
        refusal = run.refusal()
    except OutOfBudget as spent:
        stopped = spent.reason
    return Validation(
        spec=identify(mapping.model),
        constants=(),
        verdict="unknown" if stopped else "explained" if refusal is None else "not explained",
        lines=len(told),
        explained=run.explained,
        skip=0,
        refusals=() if refusal is None else (refusal,),
        stopped=stopped,
        notes=(*left_out, *_differences(mapping)),
        steps=sum(node.steps for node in run.nodes.values()),
    )


def _told(mapping: Kind, logs: Sequence[Log], meter: Meter) -> tuple[list[Told], list[str], list[str]]:
    """The lines that the mapping knows; the names of all nodes, in their order; and what to say of the other lines."""
    told: list[Told] = []
    names: set[str] = set()
    left_out: list[str] = []
    for log in logs:
        unknown = [*log.others]
        for line in polled(log.lines, meter.poll):
            event = mapping.event_in(line.data)
            if event is None:
                unknown.append((line.number, line.shown))
                continue
            try:
                own, *others = mapping.names_in(event)
            except Exception as error:
                raise CallError(
                    "log/unknown-part",
                    f"the mapping cannot read who is meant here: {type(error).__name__}: {error}",
                    instead="Give the line as the system wrote it.",
                    at=line.piece.at,
                ) from error
            names.update((own, *others))
            told.append(Told(len(told), line, event, own))
        if unknown:
            left_out.append(_left_out(log, unknown))
    if not told:
        raise CallError(
            "log/empty",
            f"no line of {', '.join(f'`{log.file}`' for log in logs)} is one that the mapping knows",
            instead=f"See `event_in` of {mapping.__module__}.{mapping.__qualname__}: it says what a line looks like.",
        )
    return told, sorted(names, key=lambda name: (len(name), name)), left_out


def _differences(mapping: Kind) -> Iterator[str]:
    """Where the rules follow the system and not the spec."""
    if mapping.differences:
        yield f"the rules follow the system where it differs from the spec: {'; '.join(mapping.differences)}"


def _left_out(log: Log, others: Sequence[tuple[int, str]]) -> str:
    """How many lines of a log say nothing of the nodes."""
    number, text = min(others)
    return (
        f"left out: {len(others):,} line{'s' * (len(others) != 1)} of {log.file} that the mapping does not know; "
        f"the first is line {number}: {' '.join(text.split())[:60]}"
    )


@define(eq=False)
class _Run:
    """All nodes, each with the lines that it has not explained yet."""

    mapping: Kind
    told: Sequence[Told]
    names: Sequence[str]
    meter: Meter
    nodes: dict[str, LoggedNode[Any, Any]] = field(factory=dict)
    ahead: dict[str, deque[Told]] = field(factory=dict)  # the lines of each node that are left
    waiting: dict[str, NotSent] = field(factory=dict)  # nodes whose next message is not sent yet
    explained: int = 0

    def __attrs_post_init__(self) -> None:
        sort = self.mapping.sort
        known = {name: sort(number) for number, name in enumerate(self.names, 1)}
        together = Together(
            self.mapping.protocol(len(known)), known, {node: name for name, node in known.items()}
        )
        for told in self.told:
            if told.node not in self.nodes:
                self.nodes[told.node] = self.mapping(told.node, together)
            self.ahead.setdefault(told.node, deque()).append(told)

    def refusal(self) -> Refusal | None:
        """The first line that is not explained."""
        for told in self.told:
            if self.meter.due() and (stopped := self.meter.look(told.place, told.place, self.explained, 0)):
                raise OutOfBudget(stopped)
            names = [told.node]
            while names:
                wrong = self._catch_up(names.pop(), told.place)
                if wrong is not None:
                    return self._first(*wrong)
                names += self._released()
        return self._first(None, None) if self.waiting else None

    def _catch_up(self, name: str, until: int) -> tuple[Told, Exception] | None:
        """Explain the lines of a node up to a place; a line that is not explained, with the reason."""
        node, lines = self.nodes[name], self.ahead[name]
        while name not in self.waiting and lines and lines[0].place <= until:
            told = lines.popleft()
            try:
                node.explain(told.event, lines[0].event if lines else None)
            except NotSent as missing:
                lines.appendleft(told)
                self.waiting[name] = missing
            except OutOfBudget:
                raise
            except Incomplete as error:
                raise _incomplete(str(error), told) from error
            except (AttributeError, NameError) as error:
                raise _mistaken(node, error, told) from error
            except Exception as error:  # a line may say anything, and a rule need not stand what no node says
                return told, error
            else:
                self.explained += 1
        return None

    def _released(self) -> list[str]:
        """The nodes that waited, and need not any more."""
        ready = [name for name, missing in self.waiting.items() if self.nodes[name].was_sent(missing.said)]
        for name in ready:
            del self.waiting[name]
        return ready

    # -- reasons --

    def _first(self, told: Told | None, error: Exception | None) -> Refusal:
        """The line that is to blame: one that is not explained, or an earlier one with a message that nobody ever sends."""
        blamed = [] if told is None else [told]
        blamed += [
            self.ahead[name][0]
            for name, missing in self.waiting.items()
            if self._is_never_said(name, missing)
        ]
        first = min(blamed or [self.ahead[name][0] for name in self.waiting], key=lambda each: each.place)
        if first is told and error is not None:
            return self._refused(first, error)
        silent = [name for name in self.mapping.names_in(first.event) if name not in self.nodes]
        if silent:
            raise _incomplete(f"a message is received, and no line is of node {silent[0]}", first)
        return _refusal(first, "a message is received that nobody has sent before")

    def _is_never_said(self, name: str, missing: NotSent) -> bool:
        """Whether no other node has a line with a message that a node waits for."""
        if missing.said not in self.ahead[name][0].event.values():
            return False  # it waits for something else than a message
        left = (told for other, lines in self.ahead.items() if other != name for told in lines)
        return not any(missing.said in told.event.values() for told in left)

    def _refused(self, told: Told, error: Exception) -> Refusal:
        """A line that the rules do not explain, with the conditions that say no."""
        node = self.nodes[told.node]
        why = () if node.asked is None else _find_false_guards(node.asked)
        if not isinstance(error, NotExplained):
            place = traceback.extract_tb(error.__traceback__)[-1]
            at = f"{place.filename.rpartition('/')[2]}:{place.lineno}"
            return _refusal(
                told, f"the rules can make nothing of this line: {type(error).__name__}: {error} ({at})", why
            )
        ours, logged = dict(_flat(error.ours)), dict(_flat(error.logged))
        changes = [
            Change(path, logged.get(path), value) for path, value in ours.items() if logged.get(path) != value
        ]
        return _refusal(told, error.why, (*why, *([SEEN_FROM_THE_LOG] if changes else [])), changes)


def _incomplete(what: str, told: Told) -> CallError:
    """Logs that lack what came before a line."""
    return CallError(
        "log/empty",
        what,
        why="What a node did before, and what others have sent, decides what it may do.",
        instead="Give the logs of all nodes, from their first start on.",
        at=told.line.piece.at,
    )


def _mistaken(node: LoggedNode[Any, Any], error: Exception, told: Told) -> SpecError:
    """The error for a mapping that names something that does not exist.  The log is not at fault."""
    return SpecError(
        "action/raises",
        f"`{type(node).__name__}` raises {type(error).__name__}: {error}",
        why=f"It does so at {told.line}.",
        instead="Mend the mapping, or the rules that it uses, in the line shown here.",
        at=source.at_raise(error, lambda name: not name.startswith("<")),
    )


def _refusal(told: Told, what: str, why: Sequence[str] = (), differences: Sequence[Change] = ()) -> Refusal:
    text = json.dumps(told.event, ensure_ascii=False)
    return Refusal(told.line.file, told.line.number, text, what, tuple(why), tuple(differences))


def _flat(said: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, Any]]:
    """The parts of what is said, each under its path."""
    for name, value in said.items():
        if isinstance(value, Mapping):
            yield from _flat(value, f"{path}{name}.")
        else:
            yield f"{path}{name}", value


MAX_ARGUMENT_LENGTH = 60
"""Letters of an argument that is shown; states and logs are longer."""
MAX_GUARDS = 4
"""So many conditions are named."""


def _find_false_guards(rule: Callable[[], Any]) -> tuple[str, ...]:
    """The conditions that are false when a rule is asked, each with its arguments, innermost first."""
    found: dict[str, None] = {}

    def listen(frame: FrameType, event: str, result: Any) -> None:
        if event == "return" and result is False and isinstance(frame.f_locals.get("self"), NodeProtocol):
            found[_call(frame)] = None

    before = sys.getprofile()
    sys.setprofile(listen)
    try:
        rule()
    except Exception:  # noqa: S110 - whatever it is, the line has been refused for it
        pass
    finally:
        sys.setprofile(before)
    return tuple(f"{call} is false" for call in [*found][:MAX_GUARDS])


def _call(frame: FrameType) -> str:
    """A call as a reader writes it, without what is too long to read."""
    code = frame.f_code
    names = code.co_varnames[1 : code.co_argcount]
    shown = [(name, show(frame.f_locals[name])) for name in names if name in frame.f_locals]
    given = ", ".join(f"{name}={text}" for name, text in shown if len(text) <= MAX_ARGUMENT_LENGTH)
    return f"{code.co_name}({given})"
