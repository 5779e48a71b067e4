"""Formats the comparison of two versions of a model as text."""

from __future__ import annotations

from collections.abc import Iterator

import attrs
from rich.console import RenderableType
from rich.text import Text

from checker.diagnostics import StopReason, stop_reason_of
from checker.display.show import show
from checker.lang.errors import counted
from checker.report.behaviour import outline, trace_lines
from checker.report.layout import lines_of, table_of, to_text
from checker.report.text import WIDTH
from checker.report.trace import Line, line, wrapped
from checker.result.difference import ComparedProperty, Difference, OneSided, Unnoticed, format_limits
from checker.result.result import Evidence, PropertyResult

NOT_COMPARED = "Liveness and refinement were not compared, and changed conditions were not tested one by one."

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


def render(diff: Difference, *, width: int = WIDTH, colour: bool = False) -> str:
    """Format a comparison: a headline, what changed, a table of properties, and traces that distinguish the
    versions.
    """
    style = {0: "bold green", 1: "bold red"}.get(diff.exit_code, "bold yellow")
    if diff.exit_code == 0 and diff.still_failing:
        style = "bold yellow"
    parts: list[RenderableType] = [
        lines_of(wrapped(f"{diff.old} -> {diff.new}: {format_headline(diff)}", width, 0, style))
    ]
    parts += [Text(), lines_of(_format_scope(diff, width)), Text(), _build_table(diff)]
    lines = [
        *_format_caveats(diff, width),
        *_format_one_sided_steps(diff, width),
        *_format_release_order(diff, width),
        *_format_new_assumptions(diff, width),
        *_format_untested(diff, width),
    ]
    parts.append(lines_of(lines))
    for prop in (
        *diff.lost,
        *diff.unconfirmed,
        *(item for item in diff.properties if item.mixed is not None),
    ):
        parts.append(lines_of(_format_counterexample(prop, diff, width)))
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


def _format_scope(diff: Difference, width: int) -> list[Line]:
    names = ", ".join(
        item.name if item.where == "changed" else f"{item.name} ({item.where})" for item in diff.methods
    )
    constants = " ".join(f"{name}={show(value)}" for name, value in diff.constants)
    names = ", ".join(
        filter(
            None, (names, *(f"{name}: {show(old)} → {show(new)}" for name, old, new in diff.other_constants))
        )
    )
    is_elsewhere = diff.not_lowered and not diff.same_steps
    names = names or (
        "code or values outside the model's methods" if is_elsewhere else "nothing that affects a step"
    )
    return [
        *wrapped(f"changed: {names}", width),
        *wrapped(f"constants: {constants or 'none'}", width),
        *(wrapped(f"observed by: {', '.join(diff.observed_by)}", width) if diff.observed_by else ()),
        *(
            item
            for name, version in diff.given_to_one
            for item in wrapped(f"only the {version} version has the constant {name}", width, 0, "yellow")
        ),
    ]


def _format_caveats(diff: Difference, width: int) -> Iterator[Line]:
    texts = [f"{prop.name}: {text}" for prop in diff.properties if (text := describe_recheck(prop))]
    texts += [
        f"inconclusive: {reason}"
        for reason in diff.open[1:]
        if diff.exit_code == 3 and reason != diff.behaviours
    ]
    texts += [f"note: {diff.not_lowered} {NOT_COMPARED}"] if diff.not_lowered else []
    texts += [f"note: {text}" for text in _list_budget_notes(diff)]
    texts += [f"warning: {warning}" for warning in diff.warnings]
    if texts:
        yield line()
    for text in texts:
        yield from wrapped(text, width)


def _list_budget_notes(diff: Difference) -> Iterator[str]:
    reason = stop_reason_of(diff.old_stopped)
    if reason is not None:  # its time budget was only what the first search had left
        why = "time ran out" if reason is StopReason.TIME_LIMIT else diff.old_stopped
        yield f"the old version was not searched to its end: {why}"
    is_cut = any(prop.new and prop.new.verdict.evidence is Evidence.BOUNDED for prop in diff.undecided)
    if reason is StopReason.STATE_LIMIT or (is_cut and not diff.cut_short):
        yield "--max-states raises the budget of the searches that did not finish"
    if diff.not_native is not None:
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
    if recheck.restricted:
        texts.append(f"the fix restricts `{recheck.restricted}`: if that is a fault, mark it with fault=True")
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
        yield from _format_one_sided(diff.only_new, width)
        return
    for name, side in (("new", diff.only_new), ("old", diff.only_old)):
        if side is not None:
            yield line()
            yield from wrapped(
                f"only the {name} version does this, after {counted(side.steps, 'step')}:", width, 0, "bold"
            )
            yield from _format_one_sided(side, width)


def _have_same_actions(new: OneSided, old: OneSided | None) -> bool:
    """True if both traces take the same actions, so that only one needs to be shown."""
    actions = [
        None if side is None else [(step.action, step.arguments) for step in side.trace.steps]
        for side in (new, old)
    ]
    return new.steps > 0 and actions[0] == actions[1]


def _format_one_sided(side: OneSided, width: int) -> Iterator[Line]:
    yield from trace_lines(attrs.evolve(side.trace, beside=None, counterparts=()), width)
    for text in outline(side.why):
        yield from wrapped(text, width, 4, hang=4)


def _format_release_order(diff: Difference, width: int) -> Iterator[Line]:
    if not diff.unsafe_together:
        return
    yield line()
    if not diff.order:
        yield from wrapped(
            "no safe order for a rolling upgrade was found: stop all nodes, and start the new version",
            width, 0, "bold",
        )  # fmt: skip
        return
    groups = [" and ".join(f"`{name}`" for name in release.methods) for release in diff.order]
    text = f"an order that works: first release {groups[0]} to all nodes, then {groups[1]}"
    yield from wrapped(text, width, 0, "bold")


def _format_new_assumptions(diff: Difference, width: int) -> Iterator[Line]:
    if diff.needs is None:
        return
    yield line()
    if not diff.needs:
        more = "" if diff.needs_decided else ", among those that were decided"
        yield from wrapped(f"the new version needs no assumption that the old one did not need{more}", width)
    for need in diff.needs:
        names = ", ".join(need.properties)
        text = f"only the new version needs `{need.name}`: with {need.without}, {names} fail{'s' * (len(need.properties) == 1)}"
        yield from wrapped(text, width, 0, "yellow")


def _format_untested(diff: Difference, width: int) -> Iterator[Line]:
    for condition in diff.unnoticed:
        yield line()
        yield from wrapped(f"too small to tell: {describe_unnoticed(condition)}", width, 0, "yellow")


def describe_unnoticed(gap: Unnoticed) -> str:
    """Describe a condition that no property depends on, and the bounds at which one would."""
    text = f"without `{gap.condition}` in `{gap.method}` all properties hold as well"
    if gap.noticed_with:
        return f"{text}; {' '.join(f'{name}={show(value)}' for name, value in gap.noticed_with)} is needed"
    return f"{text}, with larger bounds too"


def describe_verdicts(prop: ComparedProperty) -> str:
    """Format a property's verdicts in the old and the new version as plain text."""
    parts = (
        f"old: {_format_cell(prop.old).plain}",
        f"new: {_format_cell(prop.new).plain}",
        describe_recheck(prop),
    )
    return "; ".join(filter(None, parts))


def render_counterexample(prop: ComparedProperty, diff: Difference, width: int = WIDTH) -> str:
    """Format a property's counterexample without the rest of the report."""
    return to_text([lines_of(_format_counterexample(prop, diff, width))], width, colour=False).strip("\n")


def _format_counterexample(prop: ComparedProperty, diff: Difference, width: int) -> Iterator[Line]:
    """Format the counterexample of a property that has regressed or is not fixed, or that a mixed-version cluster violates."""
    result = prop.new if prop.mixed is None else prop.mixed
    if prop.confirmation is not None:
        result = prop.confirmation.violation
    if result is None:
        return
    nodes = diff.mixture.old_nodes if prop.mixed is not None and diff.mixture is not None else ()
    old = "" if not nodes else f", {' and '.join(map(show, nodes))} {'is' if len(nodes) == 1 else 'are'} old"
    where = f"a mixture{old}" if nodes else "the new version"
    if nodes and diff.mixture is not None and diff.mixture.upgraded:
        where = "a cluster during a rolling upgrade"
    if prop.confirmation is not None:
        where += f" with {format_limits(prop.confirmation.limits)}"
    yield line()
    name = result.name if result is not prop.old_on_new else f"{prop.name}, as the old version defines it,"
    yield from wrapped(f"{name} fails in {where}:", width, 0, "bold red")
    if result.doc:
        yield from wrapped(result.doc, width, 2, hang=0)
    # The reason of a refinement nests lists of changes, which an outline would cut off after their headings.
    for text in result.why if result.kind == "refinement" else outline(result.why):
        yield from wrapped(text, width, 4, hang=4)
    if result.trace is not None:
        yield from trace_lines(result.trace, width)
