"""The verdict on a history as text: what it is, and of a violation the operations that contradict each other.

    process 0   ├─ write 1 ─┤
    process 1                  ├─ write 2 ─┤
    process 2                                 ├─ read → 1 ─┤ ✗

The rule it keeps: a label is never cut.  Where the lanes are too long for the width, the operations stand in a list.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import isfinite
from typing import Any

from checker.history.judgement import WORDS, Judgement, Prefix, Verdict, Violation
from checker.history.operations import Operation, Outcome
from checker.history.wording import in_order, label, named, text, written_as
from checker.lang.errors import counted
from checker.lang.escaping import escape
from checker.report import trace
from checker.report.as_json import dump
from checker.report.escaped import render_escaped
from checker.report.timeline import Bar, Role, timeline
from checker.report.trace import Line, line
from checker.report.verdict_line import format_verdict_line

SCHEMA = "quorate.history/1"

MOST_HELPERS = 4
"""Operations that are drawn beside those that contradict each other; more are counted."""

MOST_LISTED = 12
"""Operations that contradict each other and are shown; of more, the last ones."""

LAST = 8
"""Operations of a prefix that are named."""

STYLES = {Verdict.HOLDS: "green", Verdict.VIOLATED: "bold red", Verdict.UNKNOWN: "yellow"}


def render(judgement: Judgement, name: str, *, width: int = 100, colour: bool = False) -> str:
    """The report on the history of a name."""
    with written_as(judgement.notation):
        return render_escaped(_lines(judgement, name, width), width=width, colour=colour)


def _wrapped(words: str, width: int, indent: int = 0, style: str = "", hang: int = 2) -> list[Line]:
    """Escape first, because wrapping would show a line break in a name as a space."""
    return trace.wrapped(escape(words), width, indent, style, hang)


def _lines(judgement: Judgement, name: str, width: int) -> list[Line]:
    lines = [Line(((name, "bold"), (f"  {_size(judgement)}", "")))]
    if judgement.violation is not None:
        lines += _violation(judgement.violation, judgement.object, width)
    if judgement.notes:
        lines += [
            line(),
            *(each for note in judgement.notes for each in _wrapped(f"note: {note}", width, 0, "yellow")),
        ]
    if len(lines) > 1:
        lines.append(line())
    verdict = format_verdict_line(judgement.exit_code, escape(_summarise(judgement)))
    return [*lines, line(verdict, STYLES[judgement.verdict])]


def _summarise(judgement: Judgement) -> str:
    """Return the evidence for the verdict line."""
    consistent = WORDS[judgement.model]
    operations = counted(len(judgement.operations), "operation")
    if judgement.verdict is Verdict.UNKNOWN:
        return f"it is not known whether the history is {consistent}: {judgement.unknown}"
    if judgement.verdict is Verdict.HOLDS:
        return f"the history of {operations} is {consistent}"
    return f"the history of {operations} is not {consistent}"


def _size(judgement: Judgement) -> str:
    there = judgement.operations
    pending = sum(each.outcome is Outcome.UNKNOWN for each in there)
    failed = sum(each.outcome is Outcome.FAIL for each in there)
    parts = [counted(len(there), "operation")]
    parts += [f"{pending:,} of them without an answer"] if pending else []
    parts += [f"{failed:,} failed"] if failed else []
    on = f" on {judgement.keys:,} keys" if judgement.keys > 1 else ""
    taken = "inferred to be" if judgement.inferred else "as"
    thing = judgement.object if judgement.object.endswith("s") else f"a {judgement.object}"
    processes = len({each.process for each in there})
    return (
        f"{', '.join(parts)}; {counted(processes, 'process')}{on}; {taken} {thing}; {judgement.seconds:.2f} s"
    )


def _violation(found: Violation, thing: str, width: int) -> list[Line]:
    head = f"{named(found.culprit)} is impossible" if found.culprit else "these answers cannot all be right"
    lines = [line(), *_wrapped(head, width, 0, "bold red"), line(), line("  why", "bold")]
    for reason in found.why:
        lines += _wrapped(reason, width, 4, hang=4)
    count = len(found.operations)
    these = "this operation" if count == 1 else f"these {count:,} operations"
    whatever = "whenever the others took effect" if thing == "queue" else "whatever the others did"
    if found.anything_before:
        whatever = "whatever was there before them, and whatever was done at the same time"
    helpers = found.helpers if len(found.helpers) <= MOST_HELPERS else ()
    lines += [line(), *_wrapped(f"impossible: {these}, {whatever}", width, 2, "bold")]
    drawn = _lanes(found, helpers, width) if count <= MOST_LISTED else []
    lines += drawn or _list(found, helpers, width)
    lines += _wrapped(_freedom(found, drawn=bool(drawn and helpers)), width, 4, "dim", hang=0)
    return lines + (_prefix(found.prefix, width) if found.prefix else [])


def _freedom(found: Violation, *, drawn: bool) -> str:
    """What was tried, and no more."""
    parts = []
    if len(found.operations) > 1:
        parts.append(
            "This set is minimal: each operation was checked to be necessary."
            if found.minimal
            else "This set may not be minimal: some subsets were not fully checked."
        )
    if drawn:
        parts.append("Dotted operations may have taken effect at any time after their call, or never.")
    elif len(found.helpers) > MOST_HELPERS:
        parts.append(f"No order of the {len(found.helpers):,} other relevant operations explains the result.")
    return " ".join(parts)


def _prefix(prefix: Prefix, width: int) -> list[Line]:
    at = prefix.ends_at.at
    where = f" (called in line {at.line})" if at else ""
    title = f"longest linearizable prefix: what returned before {named(prefix.ends_at)}{where}"
    lines = [line(), *_wrapped(title, width, 2, "bold")]
    if not prefix.order:
        return [*lines, *_wrapped("nothing had returned before", width, 4)]
    last = prefix.order[-LAST:]
    left = len(prefix.order) - len(last)
    start = f"{counted(left, 'operation')}, then " if left else ""
    return lines + _wrapped(f"in this order: {start}{', '.join(map(label, last))}", width, 4, hang=2)


# -- lanes --


def _lanes(found: Violation, helpers: Sequence[Operation], width: int) -> list[Line]:
    """The operations of a violation, a lane for each process; nothing where that is too wide."""
    drawn = timeline([*found.operations, *_failed(found), *helpers], roles_of(found))
    names = [escape(f"process {lane}") for lane in drawn.lanes]
    column = max(map(len, names)) + 3
    if 4 + column + drawn.length + 2 > width:
        return []
    lines = []
    for number, name in enumerate(names):
        pieces: list[tuple[str, str]] = [(f"    {name.ljust(column)}", "")]
        at = 0
        for bar in drawn.bars:
            if bar.lane == number:
                pieces += [(" " * (bar.start - at), ""), _interval(bar)]
                at = bar.end + 1
                if bar.role is Role.CULPRIT:
                    pieces.append((" ✗", "bold red"))
                    at += 2
        lines.append(Line(tuple(pieces)))
    return lines


def _failed(found: Violation) -> tuple[Operation, ...]:
    """The operation that failed and would explain the answers, if there is one."""
    return () if found.failed is None else (found.failed,)


def roles_of(found: Violation) -> dict[int, Role]:
    """What each operation of a violation is to it."""
    roles = {id(each): Role.CORE for each in (*found.operations, *_failed(found))}
    return roles | ({id(found.culprit): Role.CULPRIT} if found.culprit else {})


def _interval(bar: Bar) -> tuple[str, str]:
    """An interval from its call to its return; dots where it need not have taken effect."""
    fill = "·" if bar.role is Role.OTHER else "─"
    room = bar.end - bar.start + 1 - len(bar.text) - MARGINS
    left = room // 2
    body = f"{fill * (left + 1)} {bar.text} {fill * (room - left + 1)}"
    style = {Role.CULPRIT: "bold red", Role.CORE: "", Role.OTHER: "dim"}[bar.role]
    return f"├{body[:-1]}{fill if bar.open else '┤'}", style


MARGINS = 5


def _list(found: Violation, helpers: Sequence[Operation], width: int) -> list[Line]:
    """The same as a list, with the places of call and return among those that are shown."""
    there = sorted([*found.operations, *_failed(found), *helpers], key=lambda each: each.called)
    left, there = len(there[:-MOST_LISTED]), there[-MOST_LISTED:]
    moments = sorted(
        moment for each in there for moment in (each.called, each.returned) if moment is not None
    )
    names = [escape(f"process {each.process}") for each in there]
    column = max(map(len, names)) + 3
    mine = {id(each) for each in (*found.operations, *_failed(found))}
    lines = _wrapped(f"{left:,} earlier ones, and then", width, 4) if left else []
    for each, name in zip(there, names, strict=True):
        end = "" if each.returned is None else moments.index(each.returned) + 1
        free = "" if id(each) in mine else "   (may have taken effect or not)"
        mark = "  ✗" if each is found.culprit else ""
        words = f"{moments.index(each.called) + 1:>3}-{end:<3} {name.ljust(column)}{label(each)}{free}{mark}"
        lines += _wrapped(words, width, 4, "bold red" if mark else "", hang=8 + column)
    return lines


# -- JSON --


def render_json(judgement: Judgement, name: str) -> str:
    """The verdict as JSON, with the schema `quorate.history/1`."""
    with written_as(judgement.notation):
        return dump(_data(judgement, name))


def _data(judgement: Judgement, name: str) -> dict[str, Any]:
    found = judgement.violation
    return {
        "schema": SCHEMA,
        "history": name,
        "model": judgement.model,
        "object": judgement.object,
        "inferred": judgement.inferred,
        "verdict": judgement.verdict.value,
        "exit_code": judgement.exit_code,
        "unknown": judgement.unknown,
        "operations": len(judgement.operations),
        "keys": judgement.keys,
        "seconds": round(judgement.seconds, 3),
        "violation": None if found is None else _violation_data(found),
        "notes": list(judgement.notes),
    }


def _violation_data(found: Violation) -> dict[str, Any]:
    prefix = found.prefix
    return {
        "key": _plain(found.key),
        "culprit": None if found.culprit is None else _operation(found.culprit),
        "why": list(found.why),
        "failed": None if found.failed is None else _operation(found.failed),
        "operations": [_operation(each) for each in found.operations],
        "minimal": found.minimal,
        "anything_before": found.anything_before,
        "helpers": [_operation(each) for each in found.helpers],
        "prefix": None
        if prefix is None
        else {"returned": prefix.completed, "order": [_operation(each) for each in prefix.order]},
    }


def _operation(operation: Operation) -> dict[str, Any]:
    """An operation with those of its fields that say something."""
    data = {
        "process": operation.process,
        "f": operation.said,
        "key": operation.key,
        "value": operation.value,
        "result": operation.result,
        "expects": operation.expects,
        "version": operation.version,
        "called": operation.called,
        "returned": operation.returned,
        "outcome": operation.outcome.value,
        "line": operation.at.line if operation.at else None,
    }
    always = ("process", "f", "called", "returned", "outcome")
    return {name: _plain(value) for name, value in data.items() if name in always or value is not None}


def _plain(value: Any) -> Any:
    """What JSON can say: sets as lists in one order, keys of maps as texts, and what is no number as text."""
    if isinstance(value, dict):
        return {name if isinstance(name, str) else text(name): _plain(item) for name, item in value.items()}
    if isinstance(value, set | frozenset):
        return [_plain(item) for item in in_order(value)]
    if isinstance(value, list | tuple):
        return [_plain(item) for item in value]
    if value is None or isinstance(value, str | int) or (isinstance(value, float) and isfinite(value)):
        return value
    return text(value)
