"""Explains a step that only one version has, by what the same action does in the other version."""

from __future__ import annotations

from typing import Any

from checker.changes.counterparts import pair_classes, translate
from checker.explore.reference.system import ReferenceSystem
from checker.lang.changes import ABSENT, Change, changes
from checker.lang.declarations import Declaration
from checker.lang.show import call, show
from checker.result.trace import Step, Trace
from checker.result.why.explain import explain_disabled

MAX_CHANGES = 6
"""Maximum number of changes listed for one step."""


def explain_one_sided(trace: Trace, other: Declaration, title: str) -> tuple[str, ...]:
    """Explain the last step of a trace, which `other` cannot take.  `title` is "the old version" or "the new version"."""
    before, step = trace.steps[-2].state, trace.steps[-1]
    heading = f"step {len(trace.steps) - 1}, {call(step.action or '', step.arguments)}, has this effect:"
    counterparts = pair_classes(other.state, trace.state_type)
    arguments = translate(tuple(value for _, value in step.arguments), counterparts)
    answer = _same_action(other, title, step, translate(before, counterparts), arguments)
    return heading, *_list_changes(before, step.state), *answer


def _same_action(
    other: Declaration, title: str, step: Step, before: Any, arguments: tuple[Any, ...]
) -> list[str]:
    names = [action.name for action in other.actions]
    if step.action not in names:
        return [f"{title} has no action {step.action}, and none with this effect"]
    index, system = names.index(step.action), ReferenceSystem(other)
    action = other.actions[index]
    if arguments not in system.available(index, before):
        return [f"in {title}, {action.name} cannot be called with these arguments here"]
    after = system.apply(index, before, arguments)
    if after is None:
        guard, *details = explain_disabled(other, action, before, arguments)
        return [f"in {title}, {action.name} is {guard}", *(f"  {line}" for line in details)]
    if after == before:
        return [f"in {title}, {action.name} changes nothing here"]
    return [f"in {title}, {action.name} does this instead:", *_list_changes(before, after)]


def _list_changes(before: Any, after: Any) -> list[str]:
    lines = [f"  {_format(change)}" for change in changes(before, after)]
    omitted = len(lines) - MAX_CHANGES
    return [*lines[:MAX_CHANGES], f"  and {omitted} more"] if omitted > 0 else lines


def _format(change: Change) -> str:
    if not change.member:
        return f"{change.path}: {show(change.before)} → {show(change.after)}"
    if change.before is ABSENT:
        return f"{change.path} gains {show(change.after)}"
    return f"{change.path} loses {show(change.before)}"
