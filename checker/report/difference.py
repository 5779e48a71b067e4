"""The comparison of two versions of a model as text."""

from __future__ import annotations

from collections.abc import Iterator

import attrs
from rich.console import RenderableType
from rich.text import Text

from checker.lang.errors import counted
from checker.lang.show import show
from checker.report.behaviour import trace_lines
from checker.report.layout import lines_of, table_of, to_text
from checker.report.text import WIDTH, outline
from checker.report.trace import Line, line, wrapped
from checker.result.difference import ComparedProperty, Difference, OneSided, Unnoticed
from checker.result.result import Evidence, PropertyResult

_STYLES = {
    "lost": "bold red",
    "added and violated": "bold red",
    "removed": "yellow",
    "restated": "yellow",
    "violated in both": "bold red",
    "undecided": "yellow",
    "vacuous": "yellow",
}


def render(found: Difference, *, width: int = WIDTH, colour: bool = False) -> str:
    """The verdict first, then what was looked at, properties side by side, and the runs that tell the versions apart."""
    style = {0: "bold green", 1: "bold red"}.get(found.exit_code, "bold yellow")
    if found.exit_code == 0 and found.still_failing:
        style = "bold yellow"
    parts: list[RenderableType] = [
        lines_of(wrapped(f"{found.old} -> {found.new}: {verdict(found)}", width, 0, style))
    ]
    parts += [Text(), lines_of(_looked_at(found, width)), Text(), _table(found)]
    lines = [
        *_behaviours(found, width),
        *_release(found, width),
        *_needs(found, width),
        *_too_small(found, width),
    ]
    parts.append(lines_of(lines))
    for prop in (*found.lost, *(one for one in found.properties if one.mixed is not None)):
        parts.append(lines_of(_run(prop, found, width)))
    return to_text(parts, width, colour)


def verdict(found: Difference) -> str:
    """One line that says what is lost, what is gained and what still fails."""
    parts = [_losses(found)]
    for props, one, several in (
        (found.gained, "is gained", "are gained"),
        (found.still_failing, "still fails", "still fail"),
    ):
        if props:
            parts.append(f"{', '.join(prop.name for prop in props)} {one if len(props) == 1 else several}")
    return "; ".join(parts)


def _losses(found: Difference) -> str:
    if found.lost:
        names = ", ".join(one.name for one in found.lost)
        said = "violated" if any(one.outcome != "lost" for one in found.lost) else "lost"
        return f"NOT safe: {names} {'is' if len(found.lost) == 1 else 'are'} {said}"
    if found.unsafe_together:
        return "NOT safe to roll out node by node"
    if not found.is_decided:
        return f"inconclusive: {found.open[0]}"
    if found.open:
        return f"nothing is lost, but {found.open[0]}"
    if found.same_steps:
        return "no difference: both take the same steps"
    return "nothing is lost" + (", also while nodes are upgraded one by one" if found.rolling else "")


def _looked_at(found: Difference, width: int) -> list[Line]:
    names = ", ".join(
        one.name if one.where == "changed" else f"{one.name} ({one.where})" for one in found.methods
    )
    constants = " ".join(f"{name}={show(value)}" for name, value in found.constants)
    names = ", ".join(
        filter(
            None, (names, *(f"{name}: {show(old)} → {show(new)}" for name, old, new in found.other_constants))
        )
    )
    return [
        *wrapped(f"changed: {names or 'nothing that takes part in a step'}", width),
        *wrapped(f"looked at: {constants or 'no constants'}", width),
        *(wrapped(f"observed by: {', '.join(found.observed_by)}", width) if found.observed_by else ()),
        *(
            one
            for name, version in found.given_to_one
            for one in wrapped(f"only the {version} version has the constant {name}", width, 0, "yellow")
        ),
    ]


def _table(found: Difference) -> RenderableType:
    titles = ["property", "old", "new", *(["old and new mixed"] if found.rolling else []), ""]
    table = table_of(*((title, False) for title in titles))
    for one in found.properties:
        row = [Text(one.name), _cell(one.old), _cell(one.new)]
        if found.rolling:
            row.append(_mixed(one, found))
        said = "" if one.outcome == "kept" else one.outcome
        table.add_row(*row, Text(said, _STYLES.get(one.outcome, "")))
    return table


def _cell(prop: PropertyResult | None) -> Text:
    """What became of a property in one version."""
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
    within = prop.verdict.evidence is Evidence.WITHIN_BOUNDS
    return Text("(ok)" if within else "ok", "green")


def _mixed(prop: ComparedProperty, found: Difference) -> Text:
    if prop.mixed is not None:
        return _cell(prop.mixed)
    looked_at = (
        prop.outcome in ("kept", "vacuous") and prop.new is not None and prop.new.kind in ("always", "step")
    )
    if not looked_at or found.mixture is None:
        return Text("·", "dim")
    if found.unsafe_together or found.mixture.stopped:
        return Text("not decided", "yellow")
    return Text("(ok)", "green")


# -- runs -----------------------------------------------------------------------------------------


def _behaviours(found: Difference, width: int) -> Iterator[Line]:
    if found.behaviours is not None:
        yield line()
        yield from wrapped(found.behaviours, width, 0, "yellow")
    if found.only_new is not None and _same_run(found.only_new, found.only_old):
        yield line()
        title = f"after {counted(found.only_new.steps, 'step')} the same event has another effect in the new version:"
        yield from wrapped(title, width, 0, "bold")
        yield from _one_sided(found.only_new, width)
        return
    for name, one in (("new", found.only_new), ("old", found.only_old)):
        if one is not None:
            yield line()
            yield from wrapped(
                f"only the {name} version does this, after {counted(one.steps, 'step')}:", width, 0, "bold"
            )
            yield from _one_sided(one, width)


def _same_run(new: OneSided, old: OneSided | None) -> bool:
    """Whether two runs have the same steps, so that one of them says it all."""
    runs = [
        None if one is None else [(step.action, step.arguments) for step in one.trace.steps]
        for one in (new, old)
    ]
    return new.steps > 0 and runs[0] == runs[1]


def _one_sided(one: OneSided, width: int) -> Iterator[Line]:
    yield from trace_lines(attrs.evolve(one.trace, beside=None, counterparts=()), width, brief=True)
    for text in outline(one.why):
        yield from wrapped(text, width, 4, hang=4)


def _release(found: Difference, width: int) -> Iterator[Line]:
    if not found.unsafe_together:
        return
    yield line()
    if not found.order:
        yield from wrapped(
            "no order of releases was found that is safe node by node: stop all nodes, and start the new version",
            width, 0, "bold",
        )  # fmt: skip
        return
    groups = [" and ".join(f"`{name}`" for name in one.methods) for one in found.order]
    text = f"an order that works: first release {groups[0]} to all nodes, then {groups[1]}"
    yield from wrapped(text, width, 0, "bold")


def _needs(found: Difference, width: int) -> Iterator[Line]:
    if found.needs is None:
        return
    yield line()
    if not found.needs:
        more = "" if found.needs_decided else ", as far as this was decided"
        yield from wrapped(f"the new version needs no assumption that the old one did not need{more}", width)
    for one in found.needs:
        names = ", ".join(one.properties)
        text = f"only the new version needs `{one.name}`: with {one.without}, {names} fail{'s' * (len(one.properties) == 1)}"
        yield from wrapped(text, width, 0, "yellow")


def _too_small(found: Difference, width: int) -> Iterator[Line]:
    for one in found.unnoticed:
        yield line()
        yield from wrapped(f"too small to tell: {unnoticed(one)}", width, 0, "yellow")


def unnoticed(one: Unnoticed) -> str:
    """That nothing notices when a condition is missing, and what would."""
    text = f"without `{one.condition}` in `{one.method}` all properties hold as well"
    if one.noticed_with:
        return f"{text}; {' '.join(f'{name}={show(value)}' for name, value in one.noticed_with)} is needed"
    return f"{text}, with larger bounds too"


def words_of(prop: ComparedProperty) -> str:
    """What became of a property, in words: in the old version, and in the new one."""
    return f"old: {_cell(prop.old).plain}; new: {_cell(prop.new).plain}"


def render_run(prop: ComparedProperty, found: Difference, width: int = WIDTH) -> str:
    """The counterexample of a property on its own."""
    return to_text([lines_of(_run(prop, found, width))], width, colour=False).strip("\n")


def _run(prop: ComparedProperty, found: Difference, width: int) -> Iterator[Line]:
    """The counterexample of a property that is lost, or that a mixture violates."""
    result = prop.new if prop.mixed is None else prop.mixed
    assert result is not None
    nodes = found.mixture.old_nodes if prop.mixed is not None and found.mixture is not None else ()
    old = "" if not nodes else f", {' and '.join(map(show, nodes))} {'is' if len(nodes) == 1 else 'are'} old"
    where = f"a mixture{old}" if nodes else "the new version"
    if nodes and found.mixture is not None and found.mixture.upgraded:
        where = "a cluster whose nodes are upgraded while it runs"
    yield line()
    name = prop.name if result is not prop.old_on_new else f"{prop.name}, as the old version defines it,"
    yield from wrapped(f"{name} fails in {where}:", width, 0, "bold red")
    if result.doc:
        yield from wrapped(result.doc, width, 2, hang=0)
    # The reason of a refinement nests lists of changes, which an outline would cut off after their headings.
    for text in result.why if result.kind == "refinement" else outline(result.why):
        yield from wrapped(text, width, 4, hang=4)
    if result.trace is not None:
        yield from trace_lines(result.trace, width, brief=True)
