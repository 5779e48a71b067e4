"""Renders a violation as text: the steps of its trace, the fairness of a lasso, and the reason."""

from collections import Counter
from collections.abc import Iterable, Sequence

from attrs import evolve

from checker.frontend.display.show import show
from checker.lang.values import Map
from checker.report.lanes import draw
from checker.report.story import stack_lines
from checker.report.trace import Line, line, list_parts, named_lines, wrapped
from checker.result.proof import TO_INDUCTION
from checker.result.result import PropertyResult
from checker.result.trace import KeptAssumption, Trace

START = "an initial state"

MIN_MERGED = 5
"""Minimum number of similar fairness assumptions that are merged into one row."""

_KIND_PREFIXES = {"temporal": "the temporal property ", "refinement": "the refinement "}
"""Prefixes for the kinds of property whose name alone would not show the kind."""

NO_FAIRNESS = "no fairness is assumed: a behaviour may stop in any state, even if an action is enabled"


def size_of(trace: Trace) -> str:
    """Describe the length of a trace: `of 3 steps`, or `of 1 step, then a loop of 4 forever`."""
    count = len(trace.steps) - 1
    if trace.loop is None:
        return f"of {_format_steps(count)}"
    if trace.stops:
        return f"of {_format_steps(count)}, then stuttering forever"
    return f"of {_format_steps(trace.loop)}, then a loop of {count - trace.loop} forever"


def _format_steps(count: int) -> str:
    return f"{count} step{'s' if count != 1 else ''}"


def violation_lines(
    prop: PropertyResult, width: int, *, verbose: bool = False, mark: tuple[int, str] | None = None
) -> list[Line]:
    """Format a violation: its trace, its reason and its hints. `mark` is a note for one step number."""
    heading = trace_lines(prop.trace, width, verbose=verbose, mark=mark, condense=True) if prop.trace else []
    reason = reason_lines(prop, width)
    if verbose:
        size = "" if prop.trace is None else f": {prop.trace.kind} {size_of(prop.trace)}"
        title = f"{_KIND_PREFIXES.get(prop.kind, '')}{prop.name} is violated{size}"
        heading = [*wrapped(title, width, 0, "bold red"), *heading]
        reason = [each for text in prop.why for each in wrapped(text, width, hang=4)]
    reason = _add_stacks(prop, reason, width, verbose=verbose)
    has_doc = prop.doc and (verbose or prop.kind != "deadlock")
    doc = wrapped(f"{prop.name}: {prop.doc}", width, 0, "bold") if has_doc else []
    hints = [each for hint in prop.hints for each in wrapped(f"hint: {hint}", width)]
    return [*heading, *([line()] if heading else []), *doc, *reason, *hints]


def _add_stacks(prop: PropertyResult, reason: list[Line], width: int, *, verbose: bool) -> list[Line]:
    """Add the stack of each task to the reason for a hang, unless the reason's one line per task already covers it."""
    stacks = prop.trace.steps[-1].stacks if prop.trace else ()
    if prop.trace is None or not (prop.kind == "deadlock" or prop.trace.stops):
        return reason
    if all(len(stack.frames) == 1 and stack.task in prop.trace.lanes for stack in stacks):
        return reason
    if verbose:
        return [*reason, *stack_lines(stacks, width)]
    waits = [index for index, text in enumerate(prop.why) if text.startswith("  ") and " waits at `" in text]
    before = prop.why[: min(waits, default=len(prop.why))]
    after = [text for index, text in enumerate(prop.why) if index >= len(before) and index not in waits]
    above, below = (reason_lines(evolve(prop, why=tuple(part)), width) for part in (before, after))
    return [*above, *stack_lines(stacks, width), *below]


def reason_lines(prop: PropertyResult, width: int) -> list[Line]:
    """Format the short reason for a violation."""
    lines = []
    for text in outline(prop.why, separator="\n"):
        first, *rest = text.split("\n") if text.find("\n") <= width < len(text) else [text.replace("\n", " ")]
        lines += [
            *wrapped(first, width, hang=4),
            *(each for part in rest for each in wrapped(part, width, 4)),
        ]
    return lines


def outline(why: Iterable[str], separator: str = " ") -> list[str]:
    """Return the short form of an explanation."""
    return [short.replace("\n", separator) for text in why if (short := getattr(text, "short", text))]


def trace_lines(
    trace: Trace,
    width: int,
    start: str = START,
    *,
    verbose: bool = False,
    mark: tuple[int, str] | None = None,
    condense: bool = False,
) -> list[Line]:
    """Format a trace, with about one line for each step. `start` is the label of the first state.

    `verbose` adds that state, which is otherwise shown only if the reader cannot know it, and the details of each step.
    Otherwise `condense` shortens a long trace, which suits only commands that have the option `--verbose`.
    """
    lines: list[Line] = []
    first = trace.steps[0].visible
    hidden = () if verbose else getattr(first, "__quorate_bookkeeping__", ())
    parts = [part for part in list_parts(first) if part[0] not in hidden]
    if verbose or trace.kind == TO_INDUCTION or len(trace.steps) == 1:
        lines += [
            line(start, "dim"),
            *named_lines(parts, width, 2),
            *([line()] if len(trace.steps) > 1 else []),
        ]
    elif trace.has_chosen_start:
        entries = (
            (f"each of {name}" if keys == "each" else name + keys, item)
            for name, value in parts
            for keys, item in (list_parts(value) if isinstance(value, Map) else [("", value)])
        )
        values = (f"{name} = {show(value)}" for name, value in entries if value not in ((), frozenset()))
        lines += wrapped(f"initially {', '.join(values)}", width)
    lines += draw(trace, width, verbose=verbose, mark=mark, condense=condense and not verbose)
    if trace.undrawn:
        lines += wrapped(f"note: the diagram is incomplete because {trace.undrawn}", width, 0, "yellow")
    if trace.loop is not None and trace.kind == "counterexample":
        lines += [line(), *fairness_lines(trace.fairness, width)]
    return lines


def fairness_lines(fairness: Sequence[KeptAssumption], width: int) -> list[Line]:
    """Explain why a lasso is fair: list each assumption and how the loop satisfies it."""
    if not fairness:
        return wrapped(NO_FAIRNESS, width)
    rows = (wrapped(f"{assumption}: {how}", width, 2) for assumption, how in _merge_similar(fairness))
    return [line("fair, because", "bold"), *(each for row in rows for each in row)]


def _merge_similar(fairness: Sequence[KeptAssumption]) -> list[tuple[str, str]]:
    """Return (assumption, explanation) rows, merging assumptions of one kind that are satisfied in the same way."""
    of_kind = Counter(assumed.kind for assumed in fairness)
    alike = Counter((assumed.kind, assumed.how) for assumed in fairness)
    rows: dict[tuple[str, str], None] = {}
    for assumption in fairness:
        count = alike[assumption.kind, assumption.how]
        title = assumption.assumption
        if assumption.kind and count >= MIN_MERGED:
            total = of_kind[assumption.kind]
            share = f"all {count:,}" if count == total else f"{count:,} of {total:,}"
            title = f"{assumption.kind} for {share} values"
        rows[title, assumption.how] = None
    return list(rows)
