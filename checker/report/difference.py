"""Formats the comparison of two versions of a model as text."""

import shlex
from collections.abc import Iterator

import attrs
from rich.console import RenderableType
from rich.text import Text

from checker.frontend.display.escaping import escape
from checker.frontend.display.process_view import format_place
from checker.frontend.display.show import show
from checker.lang.errors import counted
from checker.report.behaviour import reason_lines, size_of, trace_lines, violation_lines
from checker.report.caveats import label_notes, list_accepted, summarise_bounds
from checker.report.larger import Row, list_instances, table_lines
from checker.report.layout import lines_of, table_of, to_text
from checker.report.text import WIDTH, label_lines
from checker.report.trace import Line, line, wrapped
from checker.result.diagnostics import StopReason, stop_reason_of
from checker.result.difference import ComparedProperty, Difference, OneSided, Safety, format_limits
from checker.result.larger import WithLarger
from checker.result.result import Evidence, PropertyResult
from checker.result.trace import Trace

NOT_COMPARED = "Liveness and refinement were not compared."

SAFETY = {
    Safety.SAME_PROGRAM: "the same program",
    Safety.FIX: "no property is lost",
    Safety.SAME_BEHAVIOURS: "the same behaviours with the given constants",
    Safety.FEWER_BEHAVIOURS: "fewer behaviours with the given constants",
    Safety.TESTED: "all properties still hold",
}

_STYLES = {
    "lost": "bold red",
    "added and violated": "bold red",
    "violated": "bold red",
    "unconfirmed": "yellow",
    "removed": "yellow",
    "restated": "yellow",
    "violated in both": "bold red",
    "undecided": "yellow",
    "vacuous": "yellow",
}


def render(diff: Difference, *, width: int = WIDTH, colour: bool = False, verbose: bool = True) -> str:
    """Format what has changed, and then the counterexample or what was covered.

    `verbose` adds the table of properties, and traces that distinguish the versions.
    """
    parts: list[RenderableType] = [lines_of(_format_scope(diff, width, verbose=verbose))]
    if verbose:
        parts += [Text(), _build_table(diff), lines_of(_format_one_sided_steps(diff, width))]
    blocks = (
        [*_format_counterexamples(diff, width, verbose=verbose)],
        table_lines(_list_covered(diff), width),
        [*_format_release_order(diff, width), *_format_new_assumptions(diff, width)],
        [*label_lines(_list_notes(diff, verbose=verbose), width), *_format_open_points(diff, width)],
    )
    parts += [lines_of([line(), *block]) for block in blocks if block]
    return to_text(parts, width, colour)


def format_headline(diff: Difference) -> str:
    """Summarise on one line which properties have regressed, which now hold and which still fail."""
    parts = [_describe_losses(diff)]
    for props, singular, plural in (
        (diff.gained, "is gained", "are gained"),
        (diff.still_failing, "still fails", "still fail"),
    ):
        if props:
            parts.append(
                f"{', '.join(prop.name for prop in props)} {singular if len(props) == 1 else plural}"
            )
    return "; ".join(parts)


def _describe_losses(diff: Difference) -> str:
    if diff.lost:
        names = ", ".join(item.name for item in diff.lost)
        outcome = "violated" if any(item.outcome != "lost" for item in diff.lost) else "lost"
        return f"NOT safe: {names} {'is' if len(diff.lost) == 1 else 'are'} {outcome}"
    if diff.unsafe_together:
        return "NOT safe to roll out node by node"
    if not diff.is_decided:
        return f"inconclusive: {diff.open[0]}"
    if diff.open:
        return f"nothing is lost, but {diff.open[0]}"
    if diff.same_steps:
        return "no difference: both take the same steps"
    return "nothing is lost" + (", also while nodes are upgraded one by one" if diff.rolling else "")


def _format_scope(diff: Difference, width: int, *, verbose: bool) -> list[Line]:
    edits = {
        kind: [
            item.name + (f": {item.detail}" if item.detail else "")
            for item in diff.methods
            if item.where == kind
        ]
        for kind in ("changed", "added", "removed")
    }
    edits["changed"] += [f"{name}: {show(old)} → {show(new)}" for name, old, new in diff.other_constants]
    edits["renamed"] = [f"{old} → {new}" for old, new in diff.renames]
    text = "; ".join(f"{kind}: {', '.join(names)}" for kind, names in edits.items() if names)
    if not text:
        what = "nothing that affects a step" if diff.same_steps else "code or values outside the methods"
        text = f"changed: {what}"
    texts = [text]
    if verbose or not (_list_covered(diff) or diff.same_steps):
        constants = " ".join(f"{name}={show(value)}" for name, value in diff.constants)
        texts.append(f"constants: {constants or 'none'}")
    texts += [f"only the {version} version has the constant {name}" for name, version in diff.given_to_one]
    title = wrapped(
        f"{diff.old} -> {diff.new}" + (f": {format_headline(diff)}" if verbose else ""), width, 0, "bold"
    )
    return [*title, *(each for text in texts for each in wrapped(text, width))]


def _list_covered(diff: Difference) -> list[Row]:
    """Return the instances in which the properties of the new version hold, unless the verdict does not need them."""
    if (
        diff.first is None
        or diff.exit_code == 1
        or diff.unconfirmed
        or (diff.same_steps and not diff.attempts)
    ):
        return []
    holding = tuple(prop for prop in diff.first.properties if prop.holds)
    largest = tuple(
        each for each in diff.attempts if not any(_includes(other, each) for other in diff.attempts)
    )
    return list_instances(attrs.evolve(diff.first, properties=holding, larger_bounds=largest))


def _includes(wide: WithLarger, narrow: WithLarger) -> bool:
    """True if a finished search has larger constants than another, whose row would add little."""
    values, is_alike = dict(wide.constants), (wide.unbounded, wide.both) == (narrow.unbounded, narrow.both)
    is_larger = wide.constants != narrow.constants and all(
        values.get(key, -1) >= n for key, n in narrow.constants
    )
    return wide.outcome == narrow.outcome == "holds" and is_alike and is_larger


def _list_notes(diff: Difference, *, verbose: bool) -> list[tuple[str, str]]:
    notes = [(prop.name, text) for prop in diff.properties if (text := describe_recheck(prop))]
    open_points = [
        prop.name for prop in diff.properties if prop.outcome == "restated" and diff.exit_code == 3
    ]
    lists = {
        "rewritten": [name for name in diff.rewritten if name not in open_points],
        "fixed": [prop.name for prop in diff.gained],
        "added, and holds": [prop.name for prop in diff.properties if prop.outcome == "added"],
        "stronger, and holds": [
            prop.name for prop in diff.properties if prop.new and prop.name in diff.stronger
        ],
        "still fails": [prop.name for prop in diff.still_failing],
        "proved for any size": diff.proved if diff.exit_code != 1 else (),
    }
    notes = [*((label, ", ".join(names)) for label, names in lists.items() if names), *notes]
    texts = [*_list_budget_notes(diff)] if verbose or not diff.lost else []
    if diff.not_lowered and verbose:
        texts.append(f"{diff.not_lowered} {NOT_COMPARED}")
    if not diff.lost:
        both = (each for each in diff.attempts if each.both)
        texts += [
            f"with {format_limits(x.constants)}, the new version violates {', '.join(x.both)}, but the old one does not hold there either"
            for x in both
        ]
        texts += [describe_restriction(name) for name in diff.restricted]
        if diff.first and not diff.same_steps:
            notes += summarise_bounds(diff.first)
        if diff.only_new is not None and not (verbose or diff.gained):
            texts.append(
                f"the new version can behave differently after {counted(diff.only_new.steps, 'step')}; --verbose shows how"
            )
    notes += label_notes(
        [*texts, *diff.warnings],
        verbose=verbose,
        has_failed=bool(diff.lost),
        may_pass=not (diff.lost or diff.is_unchanged),
    )
    return notes + list_accepted(diff.accepted)


def describe_restriction(action: str) -> str:
    """Say that an action has lost steps, and when that is a mistake."""
    return (
        f"`{action}` has lost steps. If it models the environment, its new guard is an assumption: mark the action "
        "with fault=True in both versions, and such a change becomes a finding"
    )


def _format_open_points(diff: Difference, width: int) -> Iterator[Line]:
    """Name the line of each point. Commands are not wrapped, so that they can be pasted."""
    points = diff.open_points if diff.exit_code == 3 else ()
    for point in points:
        yield from wrapped(
            f"{format_place(point.at)}: {point.text}" if point.at else point.text, width, 0, "yellow"
        )
    for command in dict.fromkeys(point.command for point in points):
        yield line(escape(f"Next: {shlex.join(['quorate', *command])}"))


def _list_budget_notes(diff: Difference) -> Iterator[str]:
    reason = stop_reason_of(diff.old_stopped)
    if reason is not None:  # its time budget was only what the first search had left
        why = "time ran out" if reason is StopReason.TIME_LIMIT else diff.old_stopped
        yield f"the old version was not searched to its end: {why}"
    if reason is StopReason.STATE_LIMIT:
        yield "--max-states raises the budget of the searches that did not finish"
    if diff.not_native is not None and (reason is not None or diff.undecided):
        yield diff.not_native


def describe_recheck(prop: ComparedProperty) -> str:
    """Describe the evidence for a property's outcome that the two verdicts do not show; often there is none."""
    if prop.outcome == "violated" and prop.old is not None:
        return f"the old version may fail too, since its search did not finish ({prop.old.evidence})"
    recheck = prop.confirmation
    if recheck is None:
        return ""
    if recheck.violation is not None:
        if not any(name.isidentifier() for name, _ in recheck.limits):  # only fields, such as a horizon
            return f"fails again with {format_limits(recheck.limits)}"
        return (
            f"fails again with {format_limits(recheck.limits)}. If the design tolerates a limited number of faults, "
            "state that in the constant's type, as in Annotated[int, Between(0, 1)]"
        )
    parts = {
        "also holds with": recheck.limits,
        "random walks find no violation with": recheck.sampled,
        "the spec allows no more than": recheck.assumed,
    }
    texts = [f"{text} {format_limits(limits)}" for text, limits in parts.items() if limits]
    return "; ".join([*texts, *(f"the limit on `{name}` could not be raised" for name in recheck.fixed)])


def _build_table(diff: Difference) -> RenderableType:
    titles = ["property", "old", "new", *(["old and new mixed"] if diff.rolling else []), ""]
    table = table_of(*((title, False) for title in titles))
    for prop in diff.properties:
        row = [Text(prop.name), _format_cell(prop.old), _format_cell(prop.new)]
        if diff.rolling:
            row.append(_format_mixed_cell(prop, diff))
        outcome = "" if prop.outcome == "kept" else prop.outcome
        table.add_row(*row, Text(outcome, _STYLES.get(prop.outcome, "")))
    return table


def _format_cell(prop: PropertyResult | None) -> Text:
    """Format a property's verdict in one version as a table cell."""
    if prop is None:
        return Text("·", "dim")
    if prop.verdict.evidence is Evidence.VIOLATED:
        if prop.trace is None:
            return Text("never reached" if prop.kind == "sometimes" else "FAILS", "bold red")
        steps = len(prop.trace.steps) - 1
        return Text(f"FAILS after {counted(steps, 'step')}", "bold red")
    if prop.verdict.evidence is Evidence.BOUNDED and prop.kind != "sometimes":
        return Text(f"ok for {counted((prop.verdict.depth or 1) - 1, 'step')}", "green")
    if not prop.holds:
        return Text("not decided", "yellow")
    if prop.kind == "sometimes":
        return Text("reached", "green")
    if prop.verdict.evidence is Evidence.SAMPLED:
        return Text("sampled", "green")
    within = prop.verdict.evidence is Evidence.WITHIN_BOUNDS
    return Text("(ok)" if within else "ok", "green")


def _format_mixed_cell(prop: ComparedProperty, diff: Difference) -> Text:
    if prop.mixed is not None:
        return _format_cell(prop.mixed)
    was_checked = (
        prop.outcome in ("kept", "vacuous") and prop.new is not None and prop.new.kind in ("always", "step")
    )
    if not was_checked or diff.mixture is None:
        return Text("·", "dim")
    if diff.unsafe_together or diff.mixture.stopped:
        return Text("not decided", "yellow")
    return Text("(ok)", "green")


# -- traces ---------------------------------------------------------------------------------------


def _format_one_sided_steps(diff: Difference, width: int) -> Iterator[Line]:
    if diff.behaviours is not None:
        yield line()
        yield from wrapped(diff.behaviours, width, 0, "yellow")
    if diff.only_new is not None and _have_same_actions(diff.only_new, diff.only_old):
        yield line()
        title = f"after {counted(diff.only_new.steps, 'step')} the same event has another effect in the new version:"
        yield from wrapped(title, width, 0, "bold")
        yield from _format_one_sided(diff.only_new, diff, width)
        return
    for name, side in (("new", diff.only_new), ("old", diff.only_old)):
        if side is not None:
            yield line()
            yield from wrapped(
                f"only the {name} version does this, after {counted(side.steps, 'step')}:", width, 0, "bold"
            )
            yield from _format_one_sided(side, diff, width)


def _have_same_actions(new: OneSided, old: OneSided | None) -> bool:
    """True if both traces take the same actions, so that only one needs to be shown."""
    return new.steps > 0 and old is not None and _list_calls(new.trace) == _list_calls(old.trace)


def _list_calls(trace: Trace) -> list[object]:
    return [(step.action, step.arguments) for step in trace.steps]


def _begins_counterexample(trace: Trace, diff: Difference) -> bool:
    """True if the report's first counterexample starts in the same state, and with the same steps."""
    shown = diff.lost[0].new.trace if diff.lost and diff.lost[0].new is not None else None
    if shown is None or shown.steps[0].visible != trace.steps[0].visible:
        return False
    return _list_calls(shown)[: len(trace.steps)] == _list_calls(trace)


def _format_one_sided(side: OneSided, diff: Difference, width: int) -> Iterator[Line]:
    if side is diff.only_new and side.steps and _begins_counterexample(side.trace, diff):
        yield from wrapped(f"step {side.steps} of the counterexample below", width, 4)
    else:
        yield from trace_lines(
            attrs.evolve(side.trace, beside=None, counterparts=(), shows_timers=True), width
        )
    for text in side.why:
        yield from wrapped(text, width, 4, hang=4)


def _format_release_order(diff: Difference, width: int) -> Iterator[Line]:
    if not diff.unsafe_together:
        return
    if not diff.order:
        yield from wrapped(
            "each version is safe alone, but no split of the changed methods into two releases is. Try an intermediate "
            "version, such as one that only raises a quorum, or else stop all nodes and start the new version",
            width, 0, "bold",
        )  # fmt: skip
        return
    groups = [" and ".join(f"`{name}`" for name in release) for release in diff.order]
    text = f"an order that works: first release {groups[0]} to all nodes, then {groups[1]}"
    yield from wrapped(text, width, 0, "bold")


def _format_new_assumptions(diff: Difference, width: int) -> Iterator[Line]:
    if diff.needs is None:
        return
    if not diff.needs:
        more = "" if diff.needs_decided else ", among those that were decided"
        yield from wrapped(f"the new version needs no assumption that the old one did not need{more}", width)
    for need in diff.needs:
        names = ", ".join(need.properties)
        text = f"only the new version needs `{need.name}`: with {need.without}, {names} fail{'s' if len(need.properties) == 1 else ''}"
        yield from wrapped(text, width, 0, "yellow")


def describe_verdicts(prop: ComparedProperty) -> str:
    """Format a property's verdicts in the old and the new version as plain text."""
    parts = (
        f"old: {_format_cell(prop.old).plain}",
        f"new: {_format_cell(prop.new).plain}",
        describe_recheck(prop),
    )
    return "; ".join(filter(None, parts))


def render_counterexample(prop: ComparedProperty, diff: Difference) -> str:
    """Format a property's counterexample without the rest of the report."""
    result = _select_violation(prop)
    lines = [] if result is None else [*_format_title(prop, diff, WIDTH), *violation_lines(result, WIDTH)]
    return to_text([lines_of(lines)], WIDTH, colour=False).strip("\n")


def _select_violation(prop: ComparedProperty) -> PropertyResult | None:
    result = prop.new if prop.mixed is None else prop.mixed
    if prop.confirmation is not None:
        result = prop.confirmation.violation
    if result is None or result.trace is None:
        return result
    return attrs.evolve(result, trace=attrs.evolve(result.trace, shows_timers=True))


def _format_counterexamples(diff: Difference, width: int, *, verbose: bool) -> Iterator[Line]:
    """Format the first counterexample, and the reasons of the others. `verbose` shows each distinct one."""
    shown: list[Trace | None] = []
    for prop in (
        *diff.lost,
        *diff.unconfirmed,
        *(item for item in diff.properties if item.mixed is not None),
    ):
        if (result := _select_violation(prop)) is None:
            continue
        is_repeated = any(each and result.trace and each.steps == result.trace.steps for each in shown)
        if result.trace is not None and any(shown) and (is_repeated or not verbose):
            how = (
                "by the same steps"
                if is_repeated
                else f"by another trace {size_of(result.trace)} (see --verbose)"
            )
            yield from (*_format_title(prop, diff, width, f", {how}"), *reason_lines(result, width))
            continue
        step = diff.impossible_step if diff.lost[:1] == (prop,) else None
        mark = None if step is None else (step, "impossible before")
        if mark and result.trace and result.trace.decisive and result.trace.decisive.step == step:
            mark = None  # the trace says so already, and what the old version does instead
        if shown:
            yield line()
        yield from (
            *_format_title(prop, diff, width),
            *violation_lines(result, width, verbose=verbose, mark=mark),
        )
        shown.append(result.trace)


def _format_title(prop: ComparedProperty, diff: Difference, width: int, how: str = "") -> list[Line]:
    """Say where a property fails: in the new version, with more faults, or in a mixed-version cluster."""
    where, mixture = "the new version", diff.mixture if prop.mixed is not None else None
    if mixture is not None and mixture.upgraded:
        where = "a cluster during a rolling upgrade"
    elif mixture is not None and (nodes := mixture.old_nodes):
        where = f"a mixture, {' and '.join(map(show, nodes))} {'is' if len(nodes) == 1 else 'are'} old"
    elif prop.confirmation is not None:
        where += f" with {format_limits(prop.confirmation.limits)}"
    is_old = (
        prop.old_on_new is not None
        and prop.new is prop.old_on_new
        and not (prop.confirmation or prop.mixed is not None)
    )
    name = f"{prop.name}, as the old version defines it," if is_old else prop.name
    return wrapped(f"{name} fails in {where}{how}:", width, 0, "bold red")
