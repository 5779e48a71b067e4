"""A validation as text and as JSON: whether a spec explains logs, and if not, where it stops and why."""

from __future__ import annotations

from itertools import dropwhile
from typing import Any

from checker.lang.escaping import escape
from checker.lang.show import show
from checker.report.as_json import change_data, dump
from checker.report.escaped import render_escaped
from checker.report.trace import Line, change_lines, line, named_lines, wrapped
from checker.report.verdict_line import format_verdict_line
from checker.result.codec import encode_plain
from checker.traces.outcome import Broken, Refusal, Validation

SCHEMA = "quorate.validation/1"

STYLES = {0: "green", 1: "bold red", 3: "bold yellow"}
"""The style of the verdict line for each exit code."""

MAX_UNLOGGED = 12
"""So many steps are listed that no line speaks of."""

MAX_TEXT = 200
"""Longer lines of a log are cut."""


def render(found: Validation, *, width: int = 100, colour: bool = False) -> str:
    """The report as text."""
    lines = _unlogged(found, width)
    if found.broken is not None:
        lines += _broken(found.broken, width)
    for refusal in found.refusals:
        lines += [line(), *_refusal(refusal, width)]
    lines += _there(found, width)
    for bound, step in found.bounds:
        lines += wrapped(f"a bound was reached: {bound}, first by {step}", width, 0, "yellow")
    for note in found.notes:
        lines += wrapped(note, width)
    if lines:
        lines = [*dropwhile(lambda each: not each.text, lines), line()]
    verdict = format_verdict_line(found.exit_code, escape(_summarise(found)))
    return render_escaped([*lines, line(verdict, STYLES[found.exit_code])], width=width, colour=colour)


def _count(number: int, what: str) -> str:
    return f"{number} {what}{'s' * (number != 1)}"


def _steps(found: Validation) -> str:
    return _count(_number_of_steps(found), "step")


def _number_of_steps(found: Validation) -> int:
    if found.steps is not None:
        return found.steps
    return 0 if found.trace is None else len(found.trace.steps) - 1


def _summarise(found: Validation) -> str:
    """Return the evidence for the verdict line."""
    if found.verdict == "explained":
        return f"{found.spec} explains the log: {_count(found.lines, 'line')}, by {_steps(found)}"
    if found.verdict == "violated":
        name = "a property" if found.broken is None else found.broken.name
        if found.broken is not None and not found.broken.sure:
            return f"{found.spec} explains the log by a behaviour that violates {name}"
        return f"{found.spec} explains the log only by violating {name}"
    progress = f"{found.explained} of {_count(found.lines, 'line')} explained, by {_steps(found)}"
    if found.verdict == "unknown":
        reason = found.stopped or "a bound was reached, and an explanation may lie beyond it"
        return f"it is not known whether {found.spec} explains the log: {reason}; {progress}"
    allowance = (
        f", even with up to {_count(found.skip, 'step')} missing before each line" if found.skip else ""
    )
    return f"{found.spec} does not explain the log{allowance}: {progress}"


def _unlogged(found: Validation, width: int) -> list[Line]:
    """The steps that were filled in."""
    if not found.unlogged:
        return []
    lines = [line("steps missing from the log")]
    for number, step in found.unlogged[:MAX_UNLOGGED]:
        lines += wrapped(f"{number:>4}  {step}", width, 0, hang=8)
    more = len(found.unlogged) - MAX_UNLOGGED
    return lines if more <= 0 else [*lines, line(f"      and {more} more")]


def _broken(broken: Broken, width: int) -> list[Line]:
    at = "in the initial state" if broken.step == 0 else f"after step {broken.step}"
    where = at if broken.line is None else f"{at}, at {broken.line}"
    lines = [line(), *wrapped(f"{broken.name} is violated {where}", width, 0, "bold red")]
    lines += wrapped(broken.doc, width, 2)
    for text in broken.why:
        lines += wrapped(text, width, 4, hang=4)
    if not broken.sure:
        lines += wrapped("another behaviour may explain the log without this violation", width)
    return lines


def _refusal(refusal: Refusal, width: int) -> list[Line]:
    """A line that is not explained, and why."""
    text = refusal.text if len(refusal.text) <= MAX_TEXT else f"{refusal.text[: MAX_TEXT - 1]}…"
    lines = wrapped(f"{refusal.file}:{refusal.line}: {text}", width, 0, "bold", hang=4)
    lines += wrapped(refusal.what, width, 2)
    for text in refusal.why:
        lines += wrapped(text, width, 4, hang=4)
    lines += change_lines(refusal.differences, width, 6)
    if refusal.others:
        lines += wrapped(f"steps that do lead to this state: {', '.join(refusal.others)}", width, 4)
    if refusal.missing:
        steps = ", ".join(refusal.missing)
        text = f"lines may be missing: this one would be explained after {steps}"
        lines += wrapped(f"{text} (--skip {len(refusal.missing)})", width, 2)
    return lines


def _there(found: Validation, width: int) -> list[Line]:
    """The state in which the explained part ends, and what the spec can do there."""
    lines: list[Line] = []
    if found.state:
        others = f" (other possible states: {found.others})" if found.others else ""
        lines += [line(), *wrapped(f"relevant state at that point{others}", width, 0, "bold")]
        lines += named_lines(found.state, width, 2)
    if found.refusals and found.trace is not None:
        lines += [line(), line("enabled actions" if found.available else "no action is enabled", "bold")]
    for step in found.available:
        lines += wrapped(step, width, 2)
    return lines


# -- JSON --


def render_json(found: Validation) -> str:
    """The report as JSON, with the schema `quorate.validation/1`."""
    return dump(
        {
            "schema": SCHEMA,
            "spec": found.spec,
            "constants": {name: encode_plain(value) for name, value in found.constants},
            "verdict": found.verdict,
            "exit_code": found.exit_code,
            "lines": found.lines,
            "explained": found.explained,
            "skip": found.skip,
            "steps": _number_of_steps(found),
            "unlogged": [{"step": number, "taken": step} for number, step in found.unlogged],
            "refusals": [_refusal_data(refusal) for refusal in found.refusals],
            "state": {name: show(value) for name, value in found.state},
            "available": list(found.available),
            "violated": None if found.broken is None else _broken_data(found.broken),
            "bounds_reached": [{"bound": bound, "first": step} for bound, step in found.bounds],
            "stopped": found.stopped,
            "notes": list(found.notes),
        }
    )


def _refusal_data(refusal: Refusal) -> dict[str, Any]:
    return {
        "file": refusal.file,
        "line": refusal.line,
        "what": refusal.what,
        "why": "\n".join(refusal.why) or None,
        "differences": [change_data(change) for change in refusal.differences],
        "missing": list(refusal.missing),
        "others": list(refusal.others),
    }


def _broken_data(broken: Broken) -> dict[str, Any]:
    return {
        "property": broken.name,
        "why": "\n".join(broken.why),
        "step": broken.step,
        "at": broken.line,
        "by_every_explanation": broken.sure,
    }
