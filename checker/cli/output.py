"""Where reports go: standard output or a file, in which form, how wide, and in colours or not."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click
from attrs import frozen

from checker.cli.report_files import ReportFiles, check_writable, write_file
from checker.cli.streams import reports, wants_colour, width_of, write_report
from checker.lang.errors import CallError
from checker.lang.escaping import escape
from checker.library.finding import on_command_line

if TYPE_CHECKING:
    from checker.report.checks import Checked, CheckReport, Outcome
    from checker.result.result import Result
    from checker.result.trace import Trace


@frozen
class Destination:
    """The place and the form of a report, as the options say.

    `strict` and `strict_bounds` say whether warnings, and bounds that were reached, count in the exit code.
    """

    form: str = "text"
    output: str | None = None
    trace_file: str | None = None
    witnesses: bool = False
    brief: bool = False
    picture: str | None = None
    strict: bool = False
    strict_bounds: bool = False
    reports: tuple[tuple[str, str], ...] = ()
    verbose: bool = False

    @property
    def files(self) -> ReportFiles:
        """Where the report goes."""
        return ReportFiles(self.form, self.output, self.reports)

    def prepare(self) -> None:
        """See that the files can be written, before a long search and not after it."""
        self.files.prepare()
        for option, file in (("--save-trace", self.trace_file), ("--picture", self.picture)):
            if file is not None:
                check_writable(option, file)

    def write(self, result: Result) -> int:
        """Write the whole report of one result, and return the exit code."""
        return self.finish([self.add(self.judged(result))])

    def add(self, outcome: Outcome) -> Outcome:
        """Write what is known after one spec, so that a long run shows its results as they come."""
        from checker.report.checks import Checked

        if self._prints_text:
            width, colour = self._look()
            self.echo(self._report([outcome]).text_of(outcome, width, colour=colour) + "\n")
        if isinstance(outcome, Checked):
            self.write_counterexample(outcome.result)
            if outcome.exit_code != outcome.result.exit_code:
                click.echo(f"{escape(outcome.spec)}: {stricter(outcome.exit_code)}", err=True)
        return outcome

    def finish(self, outcomes: Sequence[Outcome]) -> int:
        """Write the report files and, last of all, the verdict line. Return the exit code."""
        from checker.report.checks import exit_code, headline

        report = self._report(outcomes)
        if self._prints_text:
            self.files.write_others(report)
            self.echo(f"{report.verdict_line}\n")
        elif self.form == "text":
            self.files.write(report, report.verdict_line)
        else:
            first = outcomes[0]
            self.files.write(report, headline(outcomes) if outcomes[1:] else f"{first.spec}: {first.verdict}")
        return exit_code(outcomes)

    @property
    def _prints_text(self) -> bool:
        return self.form == "text" and self.output is None

    def _report(self, outcomes: Sequence[Outcome]) -> CheckReport:
        from checker.report.checks import CheckReport

        return CheckReport(tuple(outcomes), self.witnesses, self.brief, self.verbose)

    def judged(self, result: Result) -> Checked:
        """The result with its exit code, which --strict and --strict-bounds decide."""
        from checker.report.checks import Checked
        from checker.result.strictness import exit_code

        return Checked(result, exit_code(result, strict=self.strict, strict_bounds=self.strict_bounds))

    def write_counterexample(self, result: Result) -> None:
        """Write the file of --trace, if there is one."""
        if self.trace_file is not None:
            self._write_trace(result, self.trace_file)

    def echo(self, text: str) -> None:
        """Print to standard output, which is where reports and nothing else goes."""
        write_report(text, colour=self._look()[1])

    def echo_trace(self, trace: Trace, title: str) -> None:
        """Print a trace on its own."""
        from checker.report.text import render_trace

        width, colour = self._look()
        self.echo(render_trace(trace, title=title, width=width, colour=colour))

    def _look(self) -> tuple[int, bool]:
        stream = reports()
        return width_of(stream), wants_colour(stream)

    def _write_trace(self, result: Result, file: str) -> None:
        shown = [*result.violated, *(result.properties if self.witnesses else ())]
        traced = [prop for prop in shown if prop.trace is not None]
        if not traced:
            old = "; the file that is there is from before" if Path(file).exists() else ""
            if result.proof is not None and result.proof.failures:
                old += "; a counterexample to induction is no behaviour of the spec, and stands in the report"
            click.echo(f"no counterexample, so {file} was not written{old}", err=True)
            return
        if file.endswith(".itf.json"):
            from checker.report.as_itf import render_trace
        elif file.endswith(".run.json"):
            from checker.report.as_json import render_run as render_trace
        else:
            from checker.report.as_json import render_trace
        write_file(file, render_trace(result, traced[0]))
        of = "counterexample to" if result.violated else "witness of"
        click.echo(f"the {of} {traced[0].name} is in {file}", err=True)


def stricter(code: int) -> str:
    """Why a command does not end with 0 although everything holds."""
    return f"everything holds, and the exit code is {code}: --strict counts warnings, --strict-bounds bounds"


def prepare_folder(option: str, folder: str) -> None:
    """Make a folder, or see that it is empty and can be written to, before a long run and not after it."""
    there = Path(folder)
    at = on_command_line(f"{option} {folder}", len(option) + 1)
    try:
        there.mkdir(exist_ok=True)
        full = any(there.iterdir())
        (there / ".quorate").touch()
        (there / ".quorate").unlink()
    except OSError as error:
        raise CallError(
            "call/cannot-write",
            f"the folder `{folder}` cannot be written to",
            why=f"It may not be written to, or the folder around it is missing ({error.strerror}).",
            instead="Name a folder that exists, or a new one in a folder that exists.",
            at=at,
        ) from error
    if full:
        raise CallError(
            "call/not-empty",
            f"the folder `{folder}` is not empty",
            why="A later check of the folder would also read the old files.",
            instead="Name a new folder, or an empty one.",
            at=at,
        )
