"""Formats the result of log validation as text and JSON, including where and why a spec rejects the log."""

from __future__ import annotations

from itertools import dropwhile
from typing import Any

from checker.display.escaping import escape
from checker.display.show import show
from checker.report.as_json import change_data, dump
from checker.report.escaped import render_escaped
from checker.report.trace import Line, change_lines, line, named_lines, wrapped
from checker.report.verdict_line import format_verdict_line
from checker.result.codec import encode_plain
from checker.traces.outcome import LogViolation, Refusal, Validation

SCHEMA = "quorate.validation/1"

STYLES = {0: "green", 1: "bold red", 3: "bold yellow"}
"""The style of the verdict line for each exit code."""

MAX_UNLOGGED = 12
"""Maximum number of unlogged steps that are listed."""

MAX_TEXT = 200
"""Maximum length of a quoted log line; longer ones are truncated."""


def render(result: Validation, *, width: int = 100, colour: bool = False) -> str:
    """Format a validation result as text, ending with the verdict line."""
    lines = _format_unlogged(result, width)
    if result.broken is not None:
        lines += _format_violation(result.broken, width)
    for refusal in result.refusals:
        lines += [line(), *_format_refusal(refusal, width)]
    lines += _format_last_state(result, width)
    for bound, step in result.bounds:
        lines += wrapped(f"a bound was reached: {bound}, first by {step}", width, 0, "yellow")
    for note in result.notes:
        lines += wrapped(note, width)
    if lines:
        lines = [*dropwhile(lambda each: not each.text, lines), line()]
    verdict = format_verdict_line(result.exit_code, escape(_summarise(result)))
    return render_escaped([*lines, line(verdict, STYLES[result.exit_code])], width=width, colour=colour)


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'s' * (number != 1)}"


def _format_step_count(result: Validation) -> str:
    return _count(_number_of_steps(result), "step")


def _number_of_steps(result: Validation) -> int:
    if result.steps is not None:
        return result.steps
    return 0 if result.trace is None else len(result.trace.steps) - 1


def _summarise(result: Validation) -> str:
    """Summarise the validation for the final PASS, FAIL or INCONCLUSIVE line."""
    if result.verdict == "explained":
        return (
            f"{result.spec} explains the log: {_count(result.lines, 'line')}, by {_format_step_count(result)}"
        )
    if result.verdict == "violated":
        name = "a property" if result.broken is None else result.broken.name
        if result.broken is not None and not result.broken.sure:
            return f"{result.spec} explains the log by a behaviour that violates {name}"
        return f"{result.spec} explains the log only by violating {name}"
    progress = (
        f"{result.explained} of {_count(result.lines, 'line')} explained, by {_format_step_count(result)}"
    )
    if result.verdict == "unknown":
        reason = result.stopped or "a bound was reached, and an explanation may lie beyond it"
        return f"it is not known whether {result.spec} explains the log: {reason}; {progress}"
    allowance = (
        f", even with up to {_count(result.skip, 'step')} missing before each line" if result.skip else ""
    )
    return f"{result.spec} does not explain the log{allowance}: {progress}"


def _format_unlogged(result: Validation, width: int) -> list[Line]:
    """List the steps that the search inserted between log lines."""
    if not result.unlogged:
        return []
    lines = [line("steps missing from the log")]
    for number, step in result.unlogged[:MAX_UNLOGGED]:
        lines += wrapped(f"{number:>4}  {step}", width, 0, hang=8)
    more = len(result.unlogged) - MAX_UNLOGGED
    return lines if more <= 0 else [*lines, line(f"      and {more} more")]


def _format_violation(broken: LogViolation, width: int) -> list[Line]:
    at = "in the initial state" if broken.step == 0 else f"after step {broken.step}"
    where = at if broken.line is None else f"{at}, at {broken.line}"
    lines = [line(), *wrapped(f"{broken.name} is violated {where}", width, 0, "bold red")]
    lines += wrapped(broken.doc, width, 2)
    for text in broken.why:
        lines += wrapped(text, width, 4, hang=4)
    if not broken.sure:
        lines += wrapped("another behaviour may explain the log without this violation", width)
    return lines


def _format_refusal(refusal: Refusal, width: int) -> list[Line]:
    """Format a log line that the spec rejects, with the reason."""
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


def _format_last_state(result: Validation, width: int) -> list[Line]:
    """Format the state at the end of the explained prefix, and the actions enabled in it."""
    lines: list[Line] = []
    if result.state:
        others = f" (other possible states: {result.others})" if result.others else ""
        lines += [line(), *wrapped(f"relevant state at that point{others}", width, 0, "bold")]
        lines += named_lines(result.state, width, 2)
    if result.refusals and result.trace is not None:
        lines += [line(), line("enabled actions" if result.available else "no action is enabled", "bold")]
    for step in result.available:
        lines += wrapped(step, width, 2)
    return lines


# -- JSON --


def render_json(result: Validation) -> str:
    """Format a validation result as JSON, with the schema `quorate.validation/1`."""
    return dump(
        {
            "schema": SCHEMA,
            "spec": result.spec,
            "constants": {name: encode_plain(value) for name, value in result.constants},
            "verdict": result.verdict,
            "exit_code": result.exit_code,
            "lines": result.lines,
            "explained": result.explained,
            "skip": result.skip,
            "steps": _number_of_steps(result),
            "unlogged": [{"step": number, "taken": step} for number, step in result.unlogged],
            "refusals": [_refusal_data(refusal) for refusal in result.refusals],
            "state": {name: show(value) for name, value in result.state},
            "available": list(result.available),
            "violated": None if result.broken is None else _broken_data(result.broken),
            "bounds_reached": [{"bound": bound, "first": step} for bound, step in result.bounds],
            "stopped": result.stopped,
            "notes": list(result.notes),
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


def _broken_data(broken: LogViolation) -> dict[str, Any]:
    return {
        "property": broken.name,
        "why": "\n".join(broken.why),
        "step": broken.step,
        "at": broken.line,
        "by_every_explanation": broken.sure,
    }
