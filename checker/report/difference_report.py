"""The report of `quorate diff`: one comparison, or one for each spec that has changed."""

import shlex
from collections.abc import Iterator, Sequence

from attrs import field, frozen

from checker.frontend.display.show import show
from checker.lang.errors import counted
from checker.report import difference
from checker.report.as_json import dump
from checker.report.difference_data import difference_data
from checker.report.findings import WIDTH, Finding, Level, Report, place
from checker.report.gaps import ERROR_REASONS, build_gap_finding, format_gap
from checker.report.verdict_line import fit_verdict_line
from checker.result.difference import LOSSES, ComparedProperty, Difference, Safety, find_raised, format_limits
from checker.result.gaps import Gap, GapReason


@frozen
class DifferenceReport(Report):
    """The comparisons that one `quorate diff` command made."""

    differences: tuple[Difference, ...]
    gaps: tuple[Gap, ...] = ()
    """The specs that could not be compared, each with the reason."""
    verbose: bool = field(default=False, kw_only=True)

    @property
    def exit_code(self) -> int:
        """1 if a property is lost, otherwise 2 if a spec has an error, otherwise 3 if inconclusive, otherwise 0."""
        codes = {item.exit_code for item in self.differences}
        codes |= {2 if gap.reason in ERROR_REASONS else 3 for gap in self.gaps}
        return next((code for code in (1, 2, 3) if code in codes), 0)

    @property
    def findings(self) -> Sequence[Finding]:
        """A finding for each compared property, each caveat and each spec that was not compared."""
        compared = (finding for item in self.differences for finding in _collect_findings(item))
        return [*compared, *map(build_gap_finding, self.gaps)]

    def text(self, width: int = WIDTH, *, colour: bool = False) -> str:
        """Format each comparison in turn, followed by the verdict line."""
        parts = [
            difference.render(item, width=width, colour=colour, verbose=self.verbose)
            for item in self.differences
        ]
        if self.gaps:
            parts.append("".join(f"not compared: {format_gap(gap)}\n" for gap in self.gaps))
        return "".join(["\n".join(parts), self.format_verdict(), "\n"])

    def format_verdict(self) -> str:
        """Format the last line of the text."""
        return fit_verdict_line(self.exit_code, *self._list_wordings())

    def _list_wordings(self) -> list[str]:
        """Return summaries of all comparisons for the verdict line, longest first."""
        if self.exit_code == 3 and any(gap.reason is GapReason.REQUIREMENTS for gap in self.gaps):
            return ["a pin has changed, and only the installed packages were checked"]
        codes = [item.exit_code for item in self.differences]
        if len(codes) > 1:
            heads = [
                f"{len(codes)} specs compared, {codes.count(1)} with losses, {codes.count(3)} inconclusive"
            ]
        elif codes:
            heads = _summarise_difference(self.differences[0])
        else:
            heads = ["" if self.gaps else "no spec has changed"]
        tail = [f"{counted(len(self.gaps), 'change')} not compared"] if self.gaps else []
        if self.exit_code == 2:
            tail.append("a spec has an error")
        if self.exit_code == 0:
            searched = [diff for diff in self.differences if diff.safety is not Safety.SAME_PROGRAM]
            warnings = sum(len(diff.warnings) for diff in self.differences)
            if any(diff.first is not None and diff.first.limits for diff in searched):
                tail.append("within bounds")
            tail += [f"{', '.join(diff.restricted)} lost steps" for diff in searched if diff.restricted][:1]
            if any(diff.mixture is not None for diff in searched):
                tail.append("also in mixed clusters")
            if any(each.both for diff in searched for each in diff.attempts):
                tail.append("a larger system fails")
            if warnings:
                tail.append(counted(warnings, "warning"))
        return ["; ".join(filter(None, (head, *tail))) for head in heads]

    def json(self) -> str:
        """Format a single comparison as one JSON object, and any other number as an object with a list of them."""
        encoded = [difference_data(item) for item in self.differences]
        if len(encoded) == 1 and not self.gaps:
            return dump(encoded[0])
        return dump(
            {
                "schema": "quorate.differences/1",
                "exit_code": self.exit_code,
                "differences": encoded,
                "left_out": [format_gap(gap) for gap in self.gaps],
            }
        )


def _summarise_difference(diff: Difference) -> list[str]:
    """Return summaries of one comparison, longest first: its regressions, what is uncertain, or why it is safe."""
    if diff.lost:
        raised = format_limits(tuple(find_raised(diff.constants, dict(diff.old_constants)).items()))
        names = ", ".join(prop.name for prop in diff.lost), counted(len(diff.lost), "property")
        return [
            f"the change breaks {text}{tail}"
            for tail in (f" ({raised})" if raised else "", "")
            for text in names
        ]
    if diff.unsafe_together:
        return ["a cluster that mixes both versions violates a property"]
    if diff.safety is None:
        more = f", and {len(diff.open) - 1} more" if len(diff.open) > 1 else ""
        return [
            *(text + more for text in diff.open[:1]),
            f"no regression found, but see the {counted(len(diff.open), 'point')} above",
        ]
    why = difference.SAFETY[diff.safety] + (", and every changed line ran" if diff.changed_lines else "")
    named = counts = ""
    for verb, props in (("fixes", diff.gained), ("still violates", diff.still_failing)):
        if props:
            named += f"{verb} {', '.join(prop.name for prop in props)}; "
            counts += f"{verb} {counted(len(props), 'property')}; "
    return [named + why, counts + why, counts + "no property is lost"]


def _collect_findings(diff: Difference) -> Iterator[Finding]:
    """Yield a comparison's findings, located at the first changed method because a reviewer looks there."""
    subject = f"{diff.old} -> {diff.new}"
    changed = next((condition.at for condition in diff.methods if condition.where != "removed"), None)
    file, line = place(changed)
    headline = difference.format_headline(diff)
    for prop in diff.properties:
        level = _level(prop)
        details = (
            difference.render_counterexample(prop, diff) if level == "error" or prop.confirmation else ""
        )
        mixed = prop.mixed is not None
        message = "fails while nodes of both versions run" if mixed else difference.describe_verdicts(prop)
        if prop.name in diff.rewritten:
            message += "; its definition has changed"
        if level == "error" and diff.constants:
            raised = find_raised(diff.constants, dict(diff.old_constants))
            constants = sorted(diff.constants, key=lambda pair: pair[0] not in raised)
            message += f"; with {' '.join(f'{name}={show(value)}' for name, value in constants)}"
        verdict = "unsafe together" if mixed else prop.outcome
        yield Finding(subject, prop.name, level, verdict, message, file, line, details)
    for point in diff.open_points:
        command = f"Next: {shlex.join(['quorate', *point.command])}"
        yield Finding(
            subject, "open", "warning", "inconclusive", point.text, *place(point.at or changed), command
        )
    for name in diff.restricted:
        at = place(dict(diff.places).get(name, changed))
        yield Finding(subject, name, "note", "lost steps", difference.describe_restriction(name), *at)
    if diff.not_lowered:
        text = f"{diff.not_lowered} {difference.NOT_COMPARED}"
        yield Finding(subject, "coroutines-run", "note", "not lowered", text, file, line)
    for warning in diff.warnings:
        yield Finding(subject, warning.code.value, "warning", "limit", warning, file, line)
    if not diff.properties:
        level = "pass" if diff.exit_code == 0 else "warning"
        yield Finding(subject, "difference", level, headline, headline, file, line)


def _level(prop: ComparedProperty) -> Level:
    if prop.outcome in LOSSES or prop.mixed is not None:
        return "error"
    return "pass" if prop.outcome in ("kept", "gained", "added") else "warning"
