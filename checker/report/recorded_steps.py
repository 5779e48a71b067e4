"""Lists the steps of a saved trace from the file alone, without its spec, and therefore without types."""

from collections.abc import Iterator, Mapping
from typing import Any

from checker.frontend.display.escaping import escape
from checker.report.escaped import render_escaped
from checker.report.trace import line, wrapped
from checker.tools.replay.recorded import RecordedTrace

MAX_DEPTH = 20
"""Maximum nesting of a value that is shown."""


def render_steps(recorded: RecordedTrace, *, width: int = 100, colour: bool = False) -> str:
    """Format each step with the fields that it changes, as far as the file has states."""
    title = [recorded.spec, *_format_fields(recorded.constants)]
    if recorded.property is not None:
        title.append(f"({recorded.property})")
    lines = [*wrapped(escape("  ".join(title)), width, 0, "bold"), line()]
    previous: Mapping[str, Any] = {}
    for number, step in enumerate(recorded.steps):
        lines += wrapped(escape(f"{number:>4}  {_format_action(number, step)}"), width, 0, "bold", hang=8)
        state = step.get("state")
        if isinstance(state, dict):
            for change in _list_changes(step, previous, state):
                lines += wrapped(escape(change), width, 8)
            previous = state
    if recorded.loop is not None:
        lines += wrapped(f"the loop begins in state {recorded.loop} and repeats forever", width)
    return render_escaped([*lines, line()], width=width, colour=colour)


def _format_action(number: int, step: Mapping[str, Any]) -> str:
    if step["action"] is None:
        return "any action" if number else "initial state"
    return f"{step['action']}({', '.join(_format_fields(step.get('arguments', {})))})"


def _list_changes(
    step: Mapping[str, Any], before: Mapping[str, Any], after: Mapping[str, Any]
) -> Iterator[str]:
    """Yield the changes that the file lists for a step. ITF lists none, so its states are compared."""
    changes = step.get("changes")
    if isinstance(changes, list) and changes and all(_has_new_value(change) for change in changes):
        yield from (f"{change['path']} = {_format_value(change['after'])}" for change in changes)
    else:
        for name, value in after.items():
            if name not in before or before[name] != value:
                yield f"{name} = {_format_value(value)}"


def _has_new_value(change: Any) -> bool:
    return isinstance(change, dict) and {"path", "after"} <= change.keys()


def _format_fields(fields: Mapping[str, Any], depth: int = 0) -> list[str]:
    return [f"{name}={_format_value(value, depth)}" for name, value in fields.items()]


def _format_value(data: Any, depth: int = 0) -> str:
    """Format a value in the encoding of `checker.result.codec`."""

    def format_item(item: Any) -> str:
        return _format_value(item, depth + 1)

    match data:
        case list() | dict() if depth == MAX_DEPTH:
            return "…"
        case {"#map": list(pairs)} if all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
            return "{" + ", ".join(f"{format_item(key)}: {format_item(value)}" for key, value in pairs) + "}"
        case {"#set": list(members)}:
            return "{" + ", ".join(map(format_item, members)) + "}"
        case {"#tup": list(items)} | list(items):
            return f"[{', '.join(map(format_item, items))}]"
        case {"#bigint": str(digits)}:
            return digits
        case {"tag": str(tag), "value": dict(fields)} if len(data) == 2:
            return f"{tag}({', '.join(_format_fields(fields, depth + 1))})"
        case dict():
            return f"({', '.join(_format_fields(data, depth + 1))})"
    return str(data)
