"""A check as a user asks for it: the main search and, after a pass, the recheck."""

from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any

from attrs import evolve

from checker.checking.caveats import add_warnings, flag_unexpected_pass
from checker.checking.one_check import run_check
from checker.checking.plan.larger_bounds import check_by_plan
from checker.checking.plan.larger_instances import list_free, require_valid_claims
from checker.checking.plan.unrun_code import list_untaken
from checker.compiler.translations import translating_once
from checker.engine.search.options import CheckOptions
from checker.engine.simulation.first_messages import make_room_to_start
from checker.frontend.declared import Declaration
from checker.frontend.display.show import show
from checker.lang import source
from checker.lang.claims import find_claims
from checker.lang.cluster import Cluster
from checker.lang.goals import Goal, list_applicable_goals, list_goals
from checker.lang.model import Model
from checker.lang.node_handlers import parts_of
from checker.library.stray_replies import find_stray_replies
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.result import Result


@translating_once()
def check_with_recheck(
    model: Model[Any] | Declaration,
    options: CheckOptions,
    larger_bounds: bool | Collection[str] | None = False,
    before_recheck: Callable[[Result], None] | None = None,
) -> Result:
    """Check a model. `checker.api.check` documents the arguments and the errors."""
    if larger_bounds is None:
        if not _needs_recheck(model):
            result = check_with_recheck(model, options)
            if not (isinstance(model, Model) and list_untaken(result, type(model))):
                return result
        larger_bounds = True
    if isinstance(model, Model):
        require_valid_claims(model)
        if "max_in_flight" in list_free(model, larger_bounds or True):  # the user has not chosen it
            roomier = make_room_to_start(model)
            if roomier is not model:
                model, larger_bounds = roomier, larger_bounds is not False and list_free(model, larger_bounds)
    goals, options = _select_goals(model, options)
    if goals and options.properties is not None:
        larger_bounds = larger_bounds or True  # only the recheck can check a goal that was asked for
    check_bounded = partial(_check_bounded, larger_bounds=larger_bounds, goals=goals)
    if options.unbounded_network:
        from checker.checking.unbounded import check_with_unbounded_network

        is_needed = larger_bounds is not False and _needs_recheck(model)
        result = check_with_unbounded_network(model, options, check_bounded, is_needed=is_needed)
    else:
        result = check_bounded(model, options, before_recheck=before_recheck)
    if result.has_passed and (parts := parts_of(type(model))) and (strays := find_stray_replies(model)):
        text = (
            f"a node replies {show(next(iter(strays.values())))} although no client waits there, so a running node could give that reply to "
            "the wrong client. Let the node that took the request reply once, or give requests and replies a `RequestId`."
        )
        result = add_warnings(
            result, Diagnostic(WarningCode.STRAY_REPLY, text, source.at_class(parts[0].code))
        )
    is_chosen = larger_bounds is False or bool(options.disk or options.ray)
    return flag_unexpected_pass(_warn_of_skipped_goals(result, goals, is_chosen=is_chosen), model)


def _needs_recheck(model: Model[Any] | Declaration) -> bool:
    """True if the first search would leave out goals, declared instances or the coverage of node classes."""
    cls = type(model)
    return isinstance(model, Model) and bool(list_goals(cls) or find_claims(cls)[1] or parts_of(cls))


def _warn_of_skipped_goals(result: Result, goals: Collection[str], *, is_chosen: bool) -> Result:
    """Add a warning to a pass if the simulator has not run, or was interrupted."""
    checked = {prop.name for prop in (*result.properties, *result.goals)}
    skipped = [name for name in goals if name not in checked]
    if not result.has_passed or not skipped:
        return result
    names = ", ".join(f"`{name}`" for name in skipped)
    subject = f"the goal {names} was" if len(skipped) == 1 else f"the goals {names} were"
    reason = (
        "Only the recheck does that, and an option turned it off."
        if is_chosen
        else "Give the check more time."
    )
    text = f"{subject} not checked. {reason} To skip goals, add --no-temporal (temporal=False)."
    return add_warnings(result, Diagnostic(WarningCode.GOAL_NOT_CHECKED, text, None, skipped[0], is_chosen))


def _select_goals(
    model: Model[Any] | Declaration, options: CheckOptions
) -> tuple[dict[str, Goal], CheckOptions]:
    """Return the selected goals, and options that select the other properties."""
    goals, names = list_goals(type(model)), options.properties
    if names is None:
        is_checked = isinstance(model, Cluster) and options.temporal
        return list_applicable_goals(model) if is_checked else {}, options
    others = [name for name in names if name not in goals]
    return {name: goal for name, goal in goals.items() if name in names}, evolve(options, properties=others)


def _check_bounded(
    model: Model[Any] | Declaration,
    options: CheckOptions,
    larger_bounds: bool | Collection[str],
    goals: Mapping[str, Goal],
    before_recheck: Callable[[Result], None] | None = None,
) -> Result:
    if larger_bounds is False or not isinstance(model, Model) or options.disk or options.ray:
        return run_check(model, options)
    return check_by_plan(model, options, larger_bounds, goals, before_recheck)
