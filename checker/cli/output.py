"""Where reports go: standard output or a file, in which form, how wide, and in colours or not."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click
from attrs import frozen

from checker.cli.report_files import ReportFiles, check_writable, write_file
from checker.cli.streams import reports, wants_colour, width_of, write_report
from checker.lang.errors import CallError
from checker.library.finding import on_command_line

if TYPE_CHECKING:
    from checker.report.checks import Checked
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

    @property
    def files(self) -> ReportFiles:
        """Where the report goes."""
        return ReportFiles(self.form, self.output, self.reports)

    def prepare(self) -> None:
        """See that the files can be written, before a long search and not after it."""
        self.files.prepare()
        for option, file in (("--trace", self.trace_file), ("--picture", self.picture)):
            if file is not None:
                check_writable(option, file)

    def write(self, result: Result) -> int:
        """Write the report of a result, and its counterexample where that was asked for; the exit code."""
        from checker.report.checks import CheckReport

        checked = self.judged(result)
        self.files.write(
            CheckReport((checked,), self.witnesses, self.brief), f"{result.spec}: {result.verdict}"
        )
        self.write_counterexample(result)
        if checked.exit_code != result.exit_code:
            click.echo(stricter(checked.exit_code), err=True)
        return checked.exit_code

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
