"""The report of `check`, `simulate` and `prove`: results of one or several specs, and specs that could not be checked."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from attrs import frozen

from checker.lang.errors import Location, Problem, QuorateError, counted
from checker.lang.escaping import escape
from checker.lang.show import show
from checker.report import as_json, junit, text
from checker.report.behaviour import size_of
from checker.report.evidence import summarise_evidence
from checker.report.findings import WIDTH, Finding, Level, Report, build_junit_suite, place
from checker.report.reservations import origin, reservations
from checker.report.sequence import Run
from checker.report.verdict_line import format_verdict_line
from checker.result.result import Evidence, PropertyResult, Result

WRONG = 2
"""The exit code of a mistake in a spec or in the call."""


@frozen
class Checked:
    """A result, and the exit code of its run, which options can make stricter than the verdicts are."""

    result: Result
    exit_code: int

    @property
    def spec(self) -> str:
        """The name of the spec."""
        return self.result.spec

    @property
    def verdict(self) -> str:
        """The verdict on the whole spec."""
        return str(self.result.verdict)


@frozen
class NotChecked:
    """A spec that has no result because of a mistake."""

    spec: str
    error: QuorateError
    exit_code: int = WRONG

    @property
    def verdict(self) -> str:
        """What a report says in place of a verdict."""
        return "not checked"


Outcome = Checked | NotChecked


def exit_code(outcomes: Iterable[Outcome]) -> int:
    """The exit code for several specs: 1 if one is violated, else 2 for a mistake, else 3 if one is open, else 0."""
    codes = {one.exit_code for one in outcomes}
    return next((code for code in (1, WRONG, 3) if code in codes), 0)


@frozen
class CheckReport(Report):
    """What became of each spec."""

    outcomes: tuple[Outcome, ...]
    witnesses: bool = False
    brief: bool = False
    verbose: bool = False

    @property
    def findings(self) -> Sequence[Finding]:
        """The verdicts on all properties, then warnings and remarks, spec by spec."""
        return [finding for one in self.outcomes for finding in findings_of(one)]

    def text(self, width: int = WIDTH, *, colour: bool = False) -> str:
        """Return the report of each spec, followed by the verdict line."""
        reports = [self.text_of(outcome, width, colour=colour) for outcome in self.outcomes]
        return "\n".join([*reports, f"{self.verdict_line}\n"])

    @property
    def verdict_line(self) -> str:
        """The PASS, FAIL or INCONCLUSIVE line for the exit code of the whole run."""
        code, first = exit_code(self.outcomes), self.outcomes[0]
        if len(self.outcomes) == 1 and isinstance(first, Checked):
            return escape(format_verdict_line(code, summarise_evidence(first.result, code)))
        return format_verdict_line(code, headline(self.outcomes))

    def text_of(self, one: Outcome, width: int = WIDTH, *, colour: bool = False) -> str:
        """The text for one spec."""
        if isinstance(one, NotChecked):
            return f"{one.spec}\nnot checked: {one.error.problem.what}\n"
        if self.brief:
            return text.render_brief(one.result, width=width, colour=colour, witnesses=self.witnesses)
        return text.render(
            one.result, width=width, colour=colour, witnesses=self.witnesses, verbose=self.verbose
        )

    @property
    def runs(self) -> Sequence[Run]:
        """The counterexamples, and behind them the witnesses if they are asked for."""
        violated, reached = [], []
        for one in self.outcomes:
            for prop in one.result.properties if isinstance(one, Checked) else ():
                if prop.trace is not None and prop.verdict.evidence is Evidence.VIOLATED:
                    violated.append(Run(f"{one.spec}: {prop.name} is violated", prop.trace))
                elif prop.trace is not None and self.witnesses:
                    reached.append(Run(f"{one.spec}: {prop.name} is reached", prop.trace))
        return violated + reached

    def json(self) -> str:
        """One result as ever; several in a list, with the exit code of the run."""
        if len(self.outcomes) == 1 and isinstance(self.outcomes[0], Checked):
            return as_json.render(self.outcomes[0].result, self.outcomes[0].exit_code)
        return as_json.dump(
            {
                "schema": "quorate.results/1",
                "exit_code": exit_code(self.outcomes),
                "results": [_data(one) for one in self.outcomes],
            }
        )

    def junit(self) -> str:
        """A suite for each spec."""
        return junit.joined(
            [
                junit.suite(one.result, one.exit_code)
                if isinstance(one, Checked)
                else build_junit_suite(one.spec, findings_of(one))
                for one in self.outcomes
            ]
        )


def _data(one: Outcome) -> dict[str, Any]:
    if isinstance(one, Checked):
        return as_json.result_data(one.result, one.exit_code)
    problem = one.error.problem
    return {
        "spec": one.spec,
        "exit_code": one.exit_code,
        "error": {"code": problem.code, "what": problem.what, "instead": problem.instead},
    }


def findings_of(one: Outcome) -> list[Finding]:
    """The findings about one spec."""
    if isinstance(one, NotChecked):
        return [_mistake(one.spec, one.error.problem)]
    return [*_verdicts(one.result), *_remarks(one)]


def _mistake(spec: str, problem: Problem) -> Finding:
    file, line = place(problem.at)
    details = "\n".join(part for part in (problem.why, *problem.notes, problem.instead) if part)
    return Finding(spec, problem.code, "error", "not checked", problem.what, file, line, details)


def _subject(result: Result) -> str:
    constants = ", ".join(f"{name}={show(value)}" for name, value in result.constants)
    return f"{result.spec} ({constants})" if constants else result.spec


def _verdicts(result: Result) -> Iterator[Finding]:
    subject = _subject(result)
    for prop in result.properties:
        file, line = place(_place(result, prop))
        message = prop.evidence or prop.doc or str(prop.verdict)
        violated = prop.verdict.evidence is Evidence.VIOLATED
        if violated and prop.doc:
            message = f"{message}. {prop.doc}"
        details = _counterexample(prop) if violated else ""
        yield Finding(
            subject, prop.name, _level(result, prop), str(prop.verdict), message, file, line, details
        )
    if not result.properties:
        file, line = place(dict(result.places).get(""))
        level: Level = "pass" if result.holds else "warning"
        message = result.stopped or "no property was checked"
        yield Finding(subject, "exploration", level, str(result.verdict), message, file, line)


def _level(result: Result, prop: PropertyResult) -> Level:
    """A property that stays open is a remark where a violation ended the run, and a warning otherwise."""
    if prop.verdict.evidence is Evidence.VIOLATED:
        return "error"
    if prop.holds:
        return "pass"
    return "note" if result.violated else "warning"


def _place(result: Result, prop: PropertyResult) -> Location | None:
    """The line of the property; for a deadlock, which no method defines, that of the last action; or else of the model."""
    places = dict(result.places)
    last = prop.trace.steps[-1].action if prop.trace is not None else None
    return places.get(prop.name) or places.get(last or "") or places.get("")


def _counterexample(prop: PropertyResult) -> str:
    """Why a property is violated, and the steps that lead there."""
    parts = ["\n".join(prop.why)]
    if prop.trace is not None:
        parts.append(text.render_trace(prop.trace, title=f"{prop.trace.kind} {size_of(prop.trace)}"))
    parts += [f"hint: {hint}" for hint in prop.hints]
    return "\n\n".join(part.strip("\n") for part in parts if part)


def _remarks(one: Checked) -> Iterator[Finding]:
    """What limits a verdict, or puts it in doubt.  A doubt that changes the exit code is an error."""
    result = one.result
    file, line = place(dict(result.places).get(""))
    if one.exit_code != result.exit_code:
        why = "--strict or --strict-bounds does not accept the remarks on this pass"
        yield Finding(_subject(result), junit.STRICT, "error", "not accepted", why, file, line)
    for label, said in reservations(result):
        level: Level = "warning" if label == "warning" else "note"
        about_run = (label, said) in origin(result)
        yield Finding(_subject(result), label, level, label, said, file, line, about_run=about_run)


def headline(outcomes: Sequence[Outcome]) -> str:
    """The sum of several checks, in a line."""
    counts = {
        "violated": sum(one.exit_code == 1 for one in outcomes),
        "not checked because of a mistake": sum(one.exit_code == WRONG for one in outcomes),
        "inconclusive": sum(one.exit_code == 3 for one in outcomes),
        "without a violation": sum(one.exit_code == 0 for one in outcomes),
    }
    said = ", ".join(f"{number} {what}" for what, number in counts.items() if number)
    return f"{counted(len(outcomes), 'spec')}: {said}"
