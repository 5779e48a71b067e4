"""Renders a result as text, without its verdict line: in a short form, which is the default, and in full.

The same layout serves terminals, with colours, and files, without. It fits the given width.
"""

from collections.abc import Collection, Iterable, Sequence
from math import factorial, prod

from attrs import frozen
from rich.console import RenderableType
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from checker.frontend.display.escaping import escape
from checker.frontend.display.show import show
from checker.lang.errors import counted
from checker.report.behaviour import reason_lines, trace_lines, violation_lines
from checker.report.caveats import append_code, list_caveats, summarise_bounds
from checker.report.larger import abridge_instances, list_instances, suggest_command, table_lines
from checker.report.layout import GAP, lines_of, table_of, to_text
from checker.report.proof import brief_proof_lines, failures_of, next_lines, proof_parts
from checker.report.trace import Line, line, wrapped
from checker.report.unfinished import TO_RESUME
from checker.result.result import Counts, Evidence, PropertyResult, Result
from checker.result.trace import Trace

WIDTH = 100

MIN_EVIDENCE_WIDTH = 30
"""Minimum width of the evidence column in the table of properties."""

_GOOD, _BAD, _UNDECIDED = "green", "bold red", "yellow"

_COMPLETE = (Evidence.EXHAUSTIVE, Evidence.WITHIN_BOUNDS)
"""The verdicts that only a finished search can give."""


def render(
    result: Result, *, width: int = WIDTH, colour: bool = False, witnesses: bool = False, verbose: bool = True
) -> str:
    """Render a result, with tables of properties, actions, bounds and proof obligations if `verbose`.

    `witnesses` adds the trace that reaches each `sometimes`.
    """
    if not verbose:
        return render_brief(result, width=width, colour=colour, witnesses=witnesses)
    verdict = wrapped(_describe_verdict(result), width, 0, verdict_style(result))
    parts = [lines_of([*_format_heading(result, width), *verdict]), Text(), *_build_tables(result, width)]
    if result.proof is not None:
        parts += proof_parts(result, result.proof, width)
    notes = [*_list_stop_reason(result), *list_caveats(result, verbose=True)]
    instances = table_lines(list_instances(result), width)
    blocks = [_format_bounds(result, width), instances, label_lines(notes, width)]
    lines = [each for block in blocks if block for each in (line(), *block)]
    if result.proof is not None:
        lines += failures_of(result, result.proof, width)
    for prop in result.properties:
        if prop.verdict.evidence is Evidence.VIOLATED:
            lines += [line(), *violation_lines(prop, width, verbose=True)]
        elif witnesses and prop.trace is not None:
            lines += _format_witness(prop, prop.trace, width, verbose=True)
    if result.proof is not None:
        lines += [line(), *next_lines(result, result.proof, width)]
    return to_text([*parts, lines_of(lines)], width, colour)


def render_brief(
    result: Result,
    *,
    width: int = WIDTH,
    colour: bool = False,
    witnesses: bool = False,
    arguments: Sequence[str] = (),
) -> str:
    """Render the violations, or else what was checked and within which limits.

    `arguments` are the spec and the assignments of the command line. With them, the next command is suggested.
    """
    rows = abridge_instances(result)
    lines = _format_heading(result, width, omitted=rows[0].values if rows else ())
    if result.violated:
        lines += _format_violations(result, width)
    else:
        lines += _format_summary(result, width)
        if rows:
            lines += [line(), *table_lines(rows, width), line()]
        lines += label_lines(summarise_bounds(result), width)
    for prop in result.properties if witnesses else ():
        if prop.trace is not None and prop.verdict.evidence is not Evidence.VIOLATED:
            lines += _format_witness(prop, prop.trace, width, verbose=False)
    lines += label_lines([*_list_stop_reason(result), *list_caveats(result)], width)
    if result.proof is not None:
        lines += brief_proof_lines(result, result.proof, width)
    if arguments:  # not wrapped, so that it can be pasted
        lines += [line(escape(f"{label}: {text}")) for label, text in suggest_command(result, arguments)]
    return render_lines(lines, width=width, colour=colour)


def render_trace(trace: Trace, *, title: str, width: int = WIDTH, colour: bool = False) -> str:
    """Render a single trace under a title."""
    return render_lines(
        [line(title, "bold"), *trace_lines(trace, width, verbose=True)], width=width, colour=colour
    )


def render_lines(lines: Iterable[Line], *, width: int = WIDTH, colour: bool = False) -> str:
    """Render lines that are already laid out."""
    return to_text([lines_of(lines)], width, colour)


def verdict_style(result: PropertyResult | Result) -> str:
    """Return the style of a verdict: red if violated, green if it holds, and otherwise yellow."""
    if result.verdict.evidence is Evidence.VIOLATED:
        return _BAD
    return _GOOD if result.holds else _UNDECIDED


# -- parts of the report --

UNUSED = (("disk_losses", 0), ("max_delay", None))
"""The constants that a heading leaves out, since most models of node classes never set them."""


def _format_heading(result: Result, width: int, omitted: Collection[str] = ()) -> list[Line]:
    """Return the spec with its constants, except the `omitted`. Those that a proof leaves free come first."""
    proof = result.proof
    sizes, bounds = ((), ()) if proof is None else (proof.any_size, proof.any_bound)
    free = [f"any number of {join_names(sizes)}"] if sizes else []
    free += [f"any {name}" for name in bounds]
    if proof is not None and free:
        free += [f"provided {condition}" for condition in proof.provided]
    hidden = (
        *sizes,
        *bounds,
        *omitted,
        *(name for name, value in result.constants if (name, value) in UNUSED),
    )
    fixed = [f"{name}={show(value)}" for name, value in result.constants if name not in hidden]
    text = "  ".join(filter(None, [result.spec, ", ".join(free), *fixed]))
    first, *rest = wrapped(text, width, 0, hang=len(result.spec) + 2)
    name, others = first.text[: len(result.spec)], first.text[len(result.spec) :]
    return [Line(((name, "bold"), (others, ""))), *rest]


def _describe_verdict(result: Result) -> str:
    if result.violated:
        return f"violated: {', '.join(prop.name for prop in result.violated)}"
    is_proved = result.verdict.evidence in (Evidence.PROVED, Evidence.PROVED_ANY)
    bounded = ", but only within bounds that some steps exceed" if is_proved and result.limits else ""
    return f"{result.verdict}{bounded}" + (f" ({result.stopped})" if result.stopped else "")


def join_names(names: Sequence[str]) -> str:
    """Join names for use in a sentence: `nodes, values and clients`."""
    return " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:])))


def _build_tables(result: Result, width: int) -> list[RenderableType]:
    """Return the tables of properties and lemmas, the state counts and the table of actions."""
    parts: list[RenderableType] = []
    for title, lemmas in (("property", False), ("lemma", True)):
        properties = [prop for prop in result.properties if (prop.kind == "lemma") is lemmas]
        if properties:
            parts += [_build_property_table(properties, title, width), Text()]
    if result.states is not None:
        parts += [lines_of(_format_counts(result, result.states, width)), Text(), _build_action_table(result)]
    return parts


def _format_summary(result: Result, width: int) -> list[Line]:
    """Return the properties grouped by outcome. A group that holds gets one line, however many it has."""
    groups: dict[tuple[str, str], list[str]] = {}
    for prop in sorted(result.properties, key=lambda prop: prop.kind == "lemma"):
        groups.setdefault((_format_outcome(prop, result), verdict_style(prop)), []).append(prop.name)
    lines = []
    for (outcome, style), names in groups.items():
        text, count = f"{outcome}: {', '.join(names)}", len(names)
        while style == _GOOD and len(text) > width and count > 1:
            count -= 1
            text = f"{outcome}: {', '.join(names[:count])} and {len(names) - count} more"
        lines += wrapped(text, width, 0, style)
    return lines


def _format_violations(result: Result, width: int) -> list[Line]:
    """Return each counterexample once, with the reasons of all properties that it violates."""
    lines, traces = [], []
    for prop in result.violated:
        is_repeated = prop.trace is not None and (prop.trace.steps, prop.trace.loop) in traces
        if prop.trace is not None:
            traces.append((prop.trace.steps, prop.trace.loop))
        lines.append(line())
        if len(result.violated) > 1:
            lines += wrapped(f"{prop.name}{', by the same steps' if is_repeated else ''}:", width, 0, _BAD)
        lines += reason_lines(prop, width) if is_repeated else violation_lines(prop, width)
    return lines


def _format_outcome(prop: PropertyResult, result: Result) -> str:
    """Return a property's outcome for the summary, such as "holds". The verdict line has the weakest evidence."""
    if not prop.holds:
        is_explained = result.stopped is not None and prop.verdict.evidence is not Evidence.VIOLATED
        return str(prop.verdict) if is_explained or not prop.evidence else f"{prop.verdict} ({prop.evidence})"
    if prop.kind == "sometimes":
        return "reached"
    return "holds" if prop.verdict == result.verdict or result.gaps else f"holds ({prop.verdict})"


def _build_property_table(properties: Sequence[PropertyResult], title: str, width: int) -> RenderableType:
    """Return a table of properties, or a list if the names leave too little room for the evidence."""
    rows = [(prop.name, prop.kind, str(prop.verdict)) for prop in properties]
    taken = sum(max(len(row[column_index]) for row in rows) + GAP for column_index in range(3))
    if width - taken < MIN_EVIDENCE_WIDTH:
        return lines_of(each for prop in properties for each in _property_lines(prop, width))
    table = table_of((title, False), ("kind", False), ("verdict", False), ("evidence", False))
    for column in table.columns[:3]:
        column.no_wrap = True
    for prop in properties:
        verdict = Text(str(prop.verdict), verdict_style(prop))
        table.add_row(Text(prop.name), Text(prop.kind), verdict, Text(prop.evidence))
    return table


def _property_lines(prop: PropertyResult, width: int) -> list[Line]:
    verdict = wrapped(f"{prop.verdict}: {prop.evidence}", width, 4, verdict_style(prop))
    return [Line(((prop.name, ""), (f"   {prop.kind}", "dim"))), *verdict]


def _format_counts(result: Result, states: Counts, width: int) -> list[Line]:
    if result.cluster is not None and result.cluster.in_flight is None:
        return _count_sets(result, states, width)
    kind = "state" if result.symmetry is None else "orbit"
    distinct = counted(states.distinct, f"distinct {kind}") + ", "
    text = (
        f"{distinct if states.distinct else ''}{states.generated:,} generated, "
        f"depth {states.depth}; {result.seconds:.2f} s ({result.mode}, engine {_format_engine(result)})"
    )
    phases = ", ".join(f"{name} {seconds:.1f} s" for name, seconds in result.phases)
    times = wrapped(f"time: {phases}", width) if phases else []
    return [*wrapped(text, width), *times, *_format_symmetry(result, states, width)]


def _count_sets(result: Result, states: Counts, width: int) -> list[Line]:
    """Return the counts of a search on an unbounded network, and how its symmetry was verified."""
    sets = f"{counted(states.distinct, 'set')} of states"
    lines = wrapped(f"{sets}; {result.seconds:.2f} s ({result.mode}, engine {result.engine})", width)
    if (used := result.symmetry) is not None and used.samples:
        sorts = " and ".join(f"{name} ({size})" for name, size in used.sorts)
        images = states.distinct * (prod(factorial(size) for _, size in used.sorts) - 1)
        share = "all" if used.samples == images else f"{used.samples:,} of the {images:,}"
        text = (
            f"symmetry over {sorts}: verified for every step, and for the properties on {share} permuted sets"
        )
        lines += wrapped(text, width)
    return lines


def _format_engine(result: Result) -> str:
    threads = f", {result.workers} workers" if result.workers > 1 else ""
    runs_coroutines = result.engine == "tables" and result.cluster is None  # data keeps the released name
    return f"{'asyncio' if runs_coroutines else result.engine}{threads}"


def _format_symmetry(result: Result, states: Counts, width: int) -> list[Line]:
    """Return the line about symmetry reduction and how it was verified, if it was used."""
    used = result.symmetry
    if used is None:
        return []
    sorts = " and ".join(f"{name} ({size})" for name, size in used.sorts)
    represented = (
        "at least 2^128 states" if states.represented is None else counted(states.represented, "state")
    )
    verb = "represents" if states.distinct == 1 else "represent"
    text = (
        f"symmetry over {sorts}: {counted(states.distinct, 'orbit')} {verb} {represented}; "
        f"verified on {counted(used.samples, 'sample state')}"
    )
    return wrapped(text, width)


def _build_action_table(result: Result) -> Table:
    table = table_of(("action", False), ("taken", True), ("added", True), ("", False))
    ended_early = not any(prop.verdict.evidence in _COMPLETE for prop in result.properties) and (
        bool(result.violated) or result.stopped is not None
    )
    for action in result.actions:
        is_untaken = action.taken == 0 and not action.optional
        table.add_row(
            Text(action.title or action.name, _UNDECIDED if is_untaken else ""),
            f"{action.taken:,}",
            f"{action.added:,}",
            Text(("not taken so far" if ended_early else "NEVER TAKEN") if is_untaken else "", "bold yellow"),
        )
    return table


def _format_bounds(result: Result, width: int) -> list[Line]:
    if not result.bounds_reached:
        return []
    lines = [line("bounds reached: states beyond them were not explored", "bold yellow")]
    for bound in result.bounds_reached:
        times = "once" if bound.times == 1 else f"{bound.times:,} times"
        where = f"   {times}, first at depth {bound.first_depth} by {bound.first}" if bound.times else ""
        lines += wrapped(bound.bound + where, width, 2)
    return lines


def _list_stop_reason(result: Result) -> list[tuple[str, str]]:
    return [("stopped", result.stopped)] if result.stopped else []


def label_lines(notes: Iterable[tuple[str, str]], width: int) -> list[Line]:
    """Format (label, text) pairs as lines, with warnings in bold."""
    lines: list[Line] = []
    for label, text in notes:
        if label == TO_RESUME:  # not wrapped, so that it can be pasted
            lines.append(line(escape(f"{label}: {text}"), "yellow"))
        elif label in ("warning", "gap"):
            lines += wrapped(f"{label}: {append_code(text)}", width, 0, "bold yellow")
        else:
            lines += wrapped(f"{label}: {text}", width, 0, "yellow")
    return lines


def _format_witness(prop: PropertyResult, trace: Trace, width: int, *, verbose: bool) -> list[Line]:
    title = f"{prop.name} is reached at depth {len(trace.steps)}"
    return [line(), line(title, "bold"), *trace_lines(trace, width, verbose=verbose, condense=True)]


# -- specs --


@frozen
class Section:
    """A titled list of rows for `list` and `show`, with an optional note under the title."""

    title: str
    rows: tuple[tuple[str, str], ...]
    remark: str = ""


def render_sections(
    title: str, doc: str, sections: Iterable[Section], *, width: int = WIDTH, colour: bool = False
) -> str:
    """Render a title, a description and two-column sections."""
    parts = [Text(title, "bold"), lines_of(_wrap_paragraphs(doc, width))]
    for section in sections:
        table = table_of(("", False), ("", False))
        table.show_header = False
        for name, text in section.rows:
            table.add_row(Text(name), Text(text))
        parts += [Text(), Text(section.title, "bold")]
        if section.remark:
            parts.append(lines_of(wrapped(section.remark, width, 2, hang=0)))
        parts.append(Padding(table, (0, 0, 0, 2)))
    return to_text(parts, width, colour)


def _wrap_paragraphs(text: str, width: int) -> list[Line]:
    """Wrap a text, keeping its own line breaks."""
    return [piece for each in text.splitlines() for piece in wrapped(each, width, hang=0) or [line()]]
