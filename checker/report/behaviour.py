"""Renders a whole trace as text: the lane diagram, the steps, and the loop and fairness of a lasso.

    1  ask(c1)
         at[c1]   IDLE → WAITING
    ── the loop begins here, in state 1
    2  grant(c2)
    ...
    ── back in state 1, and so on forever

For a refinement, `checker.report.beside` adds the abstract steps.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from checker.report.beside import beside_lines
from checker.report.lanes import decisive_marker, draw
from checker.report.trace import START, Line, line, step_lines, wrapped
from checker.result.result import PropertyResult
from checker.result.trace import KeptAssumption, Step, Trace

NARROWEST_REASON = 36
"""Minimum width of the explanation next to a fairness assumption. With less room it goes on the next line."""

FEWEST_TOGETHER = 5
"""Minimum number of similar fairness assumptions that are merged into one row."""

_NAMED = {"temporal": "the temporal property ", "refinement": "the refinement "}
"""Prefixes for the kinds of property whose name alone would not show the kind."""

UNASSUMED = "no fairness is assumed: a behaviour may stop in any state, even if an action is enabled"


def size_of(trace: Trace) -> str:
    """Describe the length of a trace: `of 3 steps`, or `of 1 step, then a loop of 4 forever`."""
    count = len(trace.steps) - 1
    if trace.loop is None:
        return f"of {_steps(count)}"
    if trace.stops:
        return (
            f"of {_steps(count)}, then stuttering forever" if count else "of 0 steps, then stuttering forever"
        )
    return f"of {_steps(trace.loop)}, then a loop of {count - trace.loop} forever"


def _steps(count: int) -> str:
    return f"{count} step{'s' * (count != 1)}"


def violation_lines(
    prop: PropertyResult, width: int, *, verbose: bool = False, mark: tuple[int, str] | None = None
) -> list[Line]:
    """Format a violation: its trace, its reason and its hints. `mark` is a remark for one step number."""
    lines = wrapped(f"{_NAMED.get(prop.kind, '')}{prop.name} is violated", width, 0, "bold red")
    if prop.doc:
        lines += wrapped(prop.doc, width, 2, hang=0)
    if prop.why:
        lines += [line(), line("  why", "bold")]
        for text in prop.why if verbose else outline(prop.why):
            lines += wrapped(text, width, 4, hang=4)
    if prop.trace is not None:
        title = f"{prop.trace.kind} {size_of(prop.trace)}"
        steps = trace_lines(prop.trace, width, verbose=verbose, mark=mark)
        lines += [line(), *wrapped(title, width, 2, "bold"), *steps]
    if prop.hints:
        lines += [line(), *(each for hint in prop.hints for each in wrapped(f"hint: {hint}", width, 2))]
    return lines


def reason_lines(prop: PropertyResult, width: int) -> list[Line]:
    """Format the short reason for a violation."""
    return [each for text in outline(prop.why) for each in wrapped(text, width, hang=4)]


def outline(why: Iterable[str]) -> list[str]:
    """Shorten the explanation of a violation to its top two levels, without the values."""
    shallow = [text for text in why if len(text) - len(text.lstrip()) <= 2]
    return [text for text in shallow if not text.lstrip().startswith("where ")]


def trace_lines(
    trace: Trace,
    width: int,
    start: str = START,
    *,
    verbose: bool = False,
    mark: tuple[int, str] | None = None,
) -> list[Line]:
    """Format a trace step by step, after its lane diagram if it has one.

    `start` is the label of the first state. With `brief`, only the diagram is shown. If there is no diagram,
    `brief` shows the steps but omits the first state.
    """
    lines: list[Line] = []
    brief = not verbose
    diagram = draw(trace, width - 2)
    if diagram and trace.has_processes and trace.beside is None and not brief:
        lines += [*step_lines(0, trace.steps[0], None, width, start), line()]
        brief = True  # the diagram has all the details
    if diagram:
        lines += [line("  " + text, "dim" if not place else "") for place, text in enumerate(diagram)]
    if trace.undrawn:
        lines += wrapped(f"note: the diagram is incomplete because {trace.undrawn}", width, 2, "yellow")
    if not (brief and diagram):
        lines += [line()] * bool(diagram)
        lines += _steps_of(trace, width, start, brief)
    if mark is not None:
        lines += wrapped(f"step {mark[0]}: {mark[1]}", width, 2, "bold yellow")
    if trace.loop is not None and trace.kind == "counterexample":
        lines += [line(), *fairness_lines(trace.fairness, width)]
    return lines


def _steps_of(trace: Trace, width: int, start: str, brief: bool) -> list[Line]:
    lines: list[Line] = []
    before: Step | None = None
    for number, step in enumerate(trace.steps):
        if brief and before is None:
            before = step
            continue
        if trace.beside is not None:
            lines += beside_lines(trace, number, width)
        else:
            lines += step_lines(number, step, before, width, start)
        lines += _mark(trace, number, width)
        if (decision := decisive_marker(trace, number)) is not None:
            lines += wrapped(f"── {decision}", width, 2, "bold yellow", hang=3)
        before = step
    return lines


def _mark(trace: Trace, number: int, width: int) -> list[Line]:
    """Return the marker after a step at which the loop of a lasso starts or ends."""
    if trace.loop is None:
        return []
    last = number == len(trace.steps) - 1
    if last and trace.stops:
        return wrapped("── stutters here forever", width, 2, "bold yellow", hang=3)
    if last:
        return wrapped(f"── back in state {trace.loop}, and so on forever", width, 2, "bold yellow", hang=3)
    if number == trace.loop:
        return wrapped(f"── the loop begins here, in state {number}", width, 2, "bold yellow", hang=3)
    return []


def fairness_lines(fairness: Sequence[KeptAssumption], width: int) -> list[Line]:
    """Explain why a lasso is fair: list each assumption and how the loop satisfies it."""
    if not fairness:
        return wrapped(UNASSUMED, width, 2)
    lines = [line("  fair, because", "bold")]
    rows = _merge_similar(fairness)
    column = max(len(assumption) for assumption, _ in rows) + 7
    for assumption, how in rows:
        if width - column >= NARROWEST_REASON:
            first, *rest = wrapped(how, width, column, hang=0) or [line()]
            label = " " * 4 + assumption.ljust(column - 4)
            lines += [Line(((label, ""), (first.text.lstrip(), "dim"))), *(_dim(each) for each in rest)]
        else:
            lines += wrapped(assumption, width, 4)
            lines += wrapped(how, width, 8, "dim", hang=0)
    return lines


def _merge_similar(fairness: Sequence[KeptAssumption]) -> list[tuple[str, str]]:
    """Return (assumption, explanation) rows, merging assumptions of one kind that are satisfied in the same way."""
    of_kind = Counter(assumed.kind for assumed in fairness)
    alike = Counter((assumed.kind, assumed.how) for assumed in fairness)
    rows: dict[tuple[str, str], None] = {}
    for assumption in fairness:
        count = alike[assumption.kind, assumption.how]
        title = assumption.assumption
        if assumption.kind and count >= FEWEST_TOGETHER:
            all_ = "all " if count == of_kind[assumption.kind] else ""
            among = "" if all_ else f" of {of_kind[assumption.kind]:,}"
            title = f"{assumption.kind} for {all_}{count:,}{among} values"
        rows[title, assumption.how] = None
    return list(rows)


def _dim(each: Line) -> Line:
    return line(each.text, "dim")
