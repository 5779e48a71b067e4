"""Searches each of two versions for the first step that the other version cannot take."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from attrs import frozen

from checker.changes.behaviours import MAPPING, same_shape, with_identity_refinement
from checker.changes.compared_constants import differing_constants
from checker.changes.counterparts import pair_classes, translate
from checker.changes.rewriting import derived
from checker.changes.searching import Searching
from checker.display.changes import ABSENT, Change, changes
from checker.display.show import call, show
from checker.explore.reference.system import ReferenceSystem
from checker.frontend.constants import with_shared_constants
from checker.frontend.declarations import STEPS, Declaration, declare
from checker.lang.errors import SpecError
from checker.lang.model import Model, constants_of
from checker.result.difference import OneSided
from checker.result.result import Evidence
from checker.result.trace import Step, Trace
from checker.result.why.explain import explain_disabled

MAX_CONVERTED = 500
"""Maximum number of states to convert between versions whose state classes differ."""


@frozen
class OneSidedSteps:
    """Finds steps that only one of two versions can take.

    `free` names the bounds that may be raised when searching the new version.
    """

    old: Model[Any]
    new: Model[Any]
    free: Collection[str]
    searching: Searching

    def compare(self) -> tuple[OneSided | None, OneSided | None, str | None]:
        """Return the first new-only step, the first old-only step, and a message if the comparison is incomplete."""
        old, new = declare(self.old), declare(self.new)
        options: tuple[dict[str, Any], dict[str, Any]] = {"larger_bounds": self.free}, {}
        if old.state != new.state:
            if not same_shape(old.state, new.state):
                return None, None, f"behaviours were not compared: {_describe_state_difference(old, new)}"
            slow = {"engine": "python", "max_states": MAX_CONVERTED}
            options = slow, slow
        try:
            only_new = self._one_sided(self.new, self.old, **options[0])
            only_old = self._one_sided(self.old, self.new, **options[1])
        except SpecError as error:  # a refinement that cannot be built, or an exception after a violation
            return None, None, f"behaviours were not compared: {error.problem.what}"
        caveat = next((outcome for outcome in (only_new, only_old) if isinstance(outcome, str)), None)
        return (
            None if isinstance(only_new, str) else only_new,
            None if isinstance(only_old, str) else only_old,
            caveat,
        )

    def _one_sided(self, model: Model[Any], other: Model[Any], **options: Any) -> OneSided | str | None:
        """Return the first step of `model` that `other` lacks, None if there is none, or a message if that is
        unknown.
        """
        changed = differing_constants(model, other)
        if not all(isinstance(value, int) for value in changed.values()):
            return f"behaviours were not compared: the constants {', '.join(map(repr, changed))} differ"
        result = self.searching.check(
            self._with_step_refinement(model, other), properties=[MAPPING + STEPS], deadlock=False, **options
        )
        verdict = result[MAPPING + STEPS]
        if verdict.verdict.evidence is Evidence.VIOLATED:
            assert verdict.trace is not None
            if len(verdict.trace.steps) == 1:
                return OneSided(verdict.trace, verdict.why)
            title = "the old version" if other is self.old else "the new version"
            bounds = {name: value for name, value in result.constants if value != getattr(model, name)}
            raised = with_shared_constants(type(other), constants_of(other) | bounds | changed)
            return OneSided(verdict.trace, explain_one_sided(verdict.trace, declare(raised), title))
        return None if verdict.holds else f"not all behaviours were compared: {verdict.evidence}"

    def _with_step_refinement(self, model: Model[Any], other: Model[Any]) -> Model[Any]:
        """Derive a model with the property that each of its steps is also a step of `other`."""
        cls = type(other)
        if cls.__name__ == type(model).__name__:
            cls = derived(cls, f"{'Old' if other is self.old else 'New'}{cls.__name__}", [])
        constants = {name: repr(value) for name, value in differing_constants(model, other).items()}
        own, abstract = declare(model), declare(other)
        refining: Model[Any] = with_identity_refinement(type(model), own, cls, constants, abstract.state)(
            **constants_of(model)
        )
        return refining


def _describe_state_difference(old: Declaration, new: Declaration) -> str:
    """Summarise how the state types of two versions differ."""
    if old.state.cls is not new.state.cls and old.state.cls.__name__ != new.state.cls.__name__:
        return f"the state is `{old.state}` in the old version, and `{new.state}` in the new one"
    before, after = dict(old.state.fields), dict(new.state.fields)
    names = [name for name in {**before, **after} if before.get(name) != after.get(name)]
    return f"the states differ in {', '.join(f'`{name}`' for name in names) or 'their classes'}"


MAX_CHANGES = 6
"""Maximum number of changes listed for one step."""


def explain_one_sided(trace: Trace, other: Declaration, title: str) -> tuple[str, ...]:
    """Explain the last step of a trace, which `other` cannot take. `title` is "the old version" or "the new version"."""
    before, step = trace.steps[-2].state, trace.steps[-1]
    heading = f"step {len(trace.steps) - 1}, {call(step.action or '', step.arguments)}, has this effect:"
    counterparts = pair_classes(other.state, trace.state_type)
    arguments = translate(tuple(value for _, value in step.arguments), counterparts)
    answer = _same_action(other, title, step, translate(before, counterparts), arguments)
    return heading, *list_changes(before, step.state), *answer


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
    return [f"in {title}, {action.name} does this instead:", *list_changes(before, after)]


def list_changes(before: Any, after: Any) -> list[str]:
    """Format the first few differences between two states, indented."""
    lines = [f"  {_format(change)}" for change in changes(before, after)]
    omitted = len(lines) - MAX_CHANGES
    return [*lines[:MAX_CHANGES], f"  and {omitted} more"] if omitted > 0 else lines


def _format(change: Change) -> str:
    if not change.member:
        return f"{change.path}: {show(change.before)} → {show(change.after)}"
    if change.before is ABSENT:
        return f"{change.path} gains {show(change.after)}"
    return f"{change.path} loses {show(change.before)}"
