"""The report of `check`, `simulate` and `prove`, for one spec or several."""

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from attrs import evolve, frozen

from checker.frontend.display.escaping import escape
from checker.lang.errors import Location, Problem, QuorateError, counted
from checker.report import junit, text
from checker.report.behaviour import size_of
from checker.report.caveats import GAP, cache_note, list_caveats_with_coverage
from checker.report.evidence import list_wordings, summarise_limits
from checker.report.findings import WIDTH, Finding, Level, Report, build_junit_suite, place
from checker.report.trace import wrapped
from checker.report.verdict_line import fit_verdict_line
from checker.result.diagnostics import Diagnostic
from checker.result.result import Evidence, PropertyResult, Result

if TYPE_CHECKING:
    from checker.report.sequence import Run

ERROR_EXIT_CODE = 2
"""The exit code for an error in a spec or on the command line."""

OUTCOME_LABELS = {
    1: "violated",
    ERROR_EXIT_CODE: "not checked because of an error",
    3: "inconclusive",
    0: "without a violation",
}
"""How the summary of several specs describes each exit code, most serious first."""

MAX_NAMED_SPECS = 5
"""Maximum number of specs that the summary names for each outcome."""


@frozen
class Checked:
    """A result with its exit code, which --strict and --strict-bounds may have changed."""

    result: Result
    exit_code: int
    elapsed_s: float | None = None
    """The time that the user waited for the result, if known. Text reports show it instead of the search time."""
    arguments: tuple[str, ...] = ()
    """The spec and the assignments of -c, if another command can load the same model from them."""

    @property
    def spec(self) -> str:
        """The name of the spec."""
        return self.result.spec

    @property
    def verdict(self) -> str:
        """The overall verdict, as text."""
        return str(self.result.verdict)


@frozen
class NotChecked:
    """A spec that has no result because of an error."""

    spec: str
    error: QuorateError
    exit_code: int = ERROR_EXIT_CODE
    verdict = "not checked"


SpecOutcome = Checked | NotChecked


def exit_code(outcomes: Iterable[SpecOutcome]) -> int:
    """Combine the exit codes of several specs: 1 if any is violated, else 2 for an error, else 3 if any is
    inconclusive, else 0.
    """
    codes = {outcome.exit_code for outcome in outcomes}
    return next((code for code in (1, ERROR_EXIT_CODE, 3) if code in codes), 0)


@frozen
class CheckReport(Report):
    """The outcomes of all specs of a run, with the options of the text report."""

    outcomes: tuple[SpecOutcome, ...]
    witnesses: bool = False
    verbose: bool = False

    @property
    def findings(self) -> Sequence[Finding]:
        """The verdicts, warnings and notes of each spec."""
        return [finding for checked in self.outcomes for finding in findings_of(checked)]

    def text(self, width: int = WIDTH, *, colour: bool = False) -> str:
        """Return the report of each spec, followed by the verdict line."""
        is_alone = len(self.outcomes) == 1
        reports = [self.text_of(each, width, colour=colour, is_alone=is_alone) for each in self.outcomes]
        return "".join([*reports, f"{self.verdict_line}\n"])

    @property
    def verdict_line(self) -> str:
        """The PASS, FAIL or INCONCLUSIVE line for the exit code of the whole run."""
        code, first = exit_code(self.outcomes), self.outcomes[0]
        if len(self.outcomes) == 1 and isinstance(first, Checked):
            return fit_verdict_line(code, *map(escape, list_wordings(first.result, code)))
        results = [each.result for each in self.outcomes if isinstance(each, Checked)]
        warnings = [text for result in results if not result.violated for text in result.warnings]
        caveats = "; bounds apply" if any(result.limits and not result.violated for result in results) else ""
        if warnings:
            caveats += f"; {counted(len(warnings), 'warning')}"
        named, limits = headline(self.outcomes) + caveats, escape(summarise_limits(warnings))
        counts = headline(self.outcomes, with_names=False) + caveats
        shortest = counted(len(self.outcomes), "spec") + caveats
        return fit_verdict_line(code, named + (f" ({limits})" if limits else ""), named, counts, shortest)

    def text_of(
        self, outcome: SpecOutcome, width: int = WIDTH, *, colour: bool = False, is_alone: bool = True
    ) -> str:
        """Return the text report of one spec. Unless it `is_alone`, the verdict line will not give its evidence."""
        if isinstance(outcome, NotChecked):
            reasons = "".join(f"not checked: {problem.what}\n" for problem in outcome.error.problems)
            return f"{outcome.spec}\n{reasons}\n"
        result = outcome.result
        if outcome.elapsed_s is not None:
            loading_s = max(0.0, outcome.elapsed_s - sum(seconds for _, seconds in result.phases))
            phases = (("loading", loading_s), *result.phases) if result.phases else ()
            result = evolve(result, seconds=outcome.elapsed_s, phases=phases)
        if self.verbose:
            return text.render(result, width=width, colour=colour, witnesses=self.witnesses) + "\n"
        report = text.render_brief(
            result, width=width, colour=colour, witnesses=self.witnesses, arguments=outcome.arguments
        )
        if is_alone:
            return report
        evidence = wrapped(list_wordings(result, outcome.exit_code)[0], width, 0, text.verdict_style(result))
        return report + text.render_lines(evidence, width=width, colour=colour) + "\n"

    @property
    def runs(self) -> Sequence[Run]:
        """The counterexamples, followed by the witnesses if they were requested."""
        from checker.report.sequence import Run

        violated, reached = [], []
        for checked in self.outcomes:
            for prop in checked.result.properties if isinstance(checked, Checked) else ():
                if prop.trace is not None and prop.verdict.evidence is Evidence.VIOLATED:
                    violated.append(Run(f"{checked.spec}: {prop.name} is violated", prop.trace))
                elif prop.trace is not None and self.witnesses:
                    reached.append(Run(f"{checked.spec}: {prop.name} is reached", prop.trace))
        return violated + reached

    def json(self) -> str:
        """Return a single result as one JSON object, or several as a list with the overall exit code."""
        from checker.report import as_json

        if len(self.outcomes) == 1 and isinstance(self.outcomes[0], Checked):
            return as_json.render(self.outcomes[0].result, self.outcomes[0].exit_code)
        return as_json.dump(
            {
                "schema": "quorate.results/1",
                "exit_code": exit_code(self.outcomes),
                "results": [_encode_outcome(checked) for checked in self.outcomes],
            }
        )

    def junit(self) -> str:
        """Return JUnit XML with one test suite for each spec."""
        return junit.serialise_suites(
            [
                junit.suite(checked.result, checked.exit_code)
                if isinstance(checked, Checked)
                else build_junit_suite(checked.spec, findings_of(checked))
                for checked in self.outcomes
            ]
        )


def _encode_outcome(outcome: SpecOutcome) -> dict[str, Any]:
    from checker.report import as_json

    if isinstance(outcome, Checked):
        return as_json.result_data(outcome.result, outcome.exit_code)
    problem = outcome.error.problem
    return {
        "spec": outcome.spec,
        "exit_code": outcome.exit_code,
        "error": {"code": problem.code, "what": problem.what, "instead": problem.instead},
        "errors": [
            {"code": p.code, "what": p.what, "instead": p.instead, "at": None if p.at is None else str(p.at)}
            for p in outcome.error.problems
        ],
    }


def findings_of(outcome: SpecOutcome) -> list[Finding]:
    """Return the findings of one spec."""
    if isinstance(outcome, NotChecked):
        return [_error_finding(outcome.spec, problem) for problem in outcome.error.problems]
    return [*_list_verdicts(outcome.result), *_list_caveats(outcome)]


def _error_finding(spec: str, problem: Problem) -> Finding:
    file, line = place(problem.at)
    details = "\n".join(part for part in (problem.why, *problem.notes, problem.instead) if part)
    return Finding(spec, problem.code, "error", "not checked", problem.what, file, line, details)


def _list_verdicts(result: Result) -> Iterator[Finding]:
    subject = result.spec + junit.format_constants(result)
    for prop in result.properties:
        file, line = place(_locate(result, prop))
        message = prop.evidence or prop.doc or str(prop.verdict)
        violated = prop.verdict.evidence is Evidence.VIOLATED
        if violated and prop.doc:
            message = f"{message}. {prop.doc}"
        details = _format_counterexample(prop) if violated else ""
        yield Finding(
            subject, prop.name, _choose_level(result, prop), str(prop.verdict), message, file, line, details
        )
    if not result.properties:
        file, line = place(dict(result.places).get(""))
        level: Level = "pass" if result.holds else "warning"
        message = result.stopped or "no property was checked"
        yield Finding(subject, "exploration", level, str(result.verdict), message, file, line)


def _choose_level(result: Result, prop: PropertyResult) -> Level:
    """Return the severity of a property's finding.

    An undecided property is a note if a violation ended the run, and otherwise a warning.
    """
    if prop.verdict.evidence is Evidence.VIOLATED:
        return "error"
    if prop.holds:
        return "pass"
    return "note" if result.violated else "warning"


def _locate(result: Result, prop: PropertyResult) -> Location | None:
    """Return the source location for a property's finding.

    A deadlock has no method, so the last action of its trace is used. The fallback is the model's class.
    """
    places = dict(result.places)
    last = prop.trace.steps[-1].action if prop.trace is not None else None
    return places.get(prop.name) or places.get(last or "") or places.get("")


def _format_counterexample(prop: PropertyResult) -> str:
    """Format the reason for a violation, its trace and any hints."""
    parts = ["\n".join(prop.why)]
    if prop.trace is not None:
        parts.append(text.render_trace(prop.trace, title=f"{prop.trace.kind} {size_of(prop.trace)}"))
    parts += [f"hint: {hint}" for hint in prop.hints]
    return "\n\n".join(part.strip("\n") for part in parts if part)


def _list_caveats(checked: Checked) -> Iterator[Finding]:
    """Yield a finding for each caveat of a result, and an error if --strict or --strict-bounds rejects the pass."""
    result = checked.result
    subject = result.spec + junit.format_constants(result)
    file, line = place(dict(result.places).get(""))
    if checked.exit_code != result.exit_code:
        why = "--strict or --strict-bounds rejects this pass because of a warning or a reached bound"
        yield Finding(subject, junit.STRICT, "error", "not accepted", why, file, line)
    for label, message in list_caveats_with_coverage(result):
        level: Level = "error" if label == GAP else "warning" if label == "warning" else "note"
        about_run = (label, message) in cache_note(result)
        at = place(message.at) if isinstance(message, Diagnostic) and message.is_gap else (file, line)
        yield Finding(subject, label, level, label, message, *at, about_run=about_run)


def headline(outcomes: Sequence[SpecOutcome], *, with_names: bool = True) -> str:
    """Summarise the outcomes of several specs in one line, naming those that did not pass."""
    groups = []
    for code, label in OUTCOME_LABELS.items():
        specs = [outcome.spec for outcome in outcomes if outcome.exit_code == code]
        if specs:
            groups.append(
                f"{len(specs)} {label}" + (f" ({_list_specs(specs)})" if code and with_names else "")
            )
    return f"{counted(len(outcomes), 'spec')}: {', '.join(groups)}"


def _list_specs(specs: Sequence[str]) -> str:
    names = escape(", ".join(specs[:MAX_NAMED_SPECS]))
    omitted = len(specs) - MAX_NAMED_SPECS
    return f"{names} and {omitted} more" if omitted > 0 else names
