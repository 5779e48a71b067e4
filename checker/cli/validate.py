"""`quorate validate`: checks that a running system's logs match a behaviour of a spec."""

from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.streams import Command

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from checker.cli.watch import Watch
    from checker.lang.model import Model
    from checker.tools.validate.outcome import BatchEntry, Validation


@click.command(
    "validate", cls=Command, short_help="Check whether a spec explains the logs of a running system."
)
@options.spec
@click.argument(
    "logs", metavar="LOG...", nargs=-1, required=True, type=click.Path(dir_okay=False, readable=False)
)
@options.constants
@click.option(
    "--skip",
    type=click.IntRange(min=0),
    metavar="N",
    help="Allow up to N unlogged steps before each line. [default: 0 if every line names an action]",
)
@click.option(
    "--from",
    "mapping",
    metavar="NAME",
    help="Translate another system's logs: `etcd` for its Raft library, or a Python file with your own mapping.",
)
@click.option(
    "--strict", is_flag=True, help="Exit with 3 instead of 0 if steps had to be assumed that no line shows."
)
@click.option("--final", is_flag=True, help="Require the log to end in a final state of the spec.")
@click.option(
    "--each",
    is_flag=True,
    help="Validate each LOG as an independent run, with its own --timeout, instead of merging them.",
)
@options.timeout
@options.memory
@options.plain_form
@click.option(
    "--save-trace",
    "trace_file",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Write the behaviour that explains the log, or as much of it as possible, for `quorate replay`.",
)
@click.option(
    "--shiviz",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Export node journals with vector clocks, for ShiViz.",
)
@click.pass_context
def command(
    ctx: click.Context,
    /,
    *,
    spec: str,
    logs: tuple[str, ...],
    constants: tuple[str, ...],
    skip: int | None,
    mapping: str | None,
    strict: bool,
    final: bool,
    each: bool,
    timeout: float | None,
    memory: float | None,
    form: str,
    trace_file: str | None,
    shiviz: str | None,
) -> None:
    """Search for a behaviour of SPEC that explains each LOG, a file of JSON lines that partly describe steps.

    The journals of a cluster's nodes are accepted too. Several logs are treated as separate
    processes, whose lines may interleave in any order, unless --each is given.

    Exit codes: 0 such a behaviour exists; 1 none exists, or it violates a property; 3 inconclusive.
    """
    from checker.cli.journals import is_journal
    from checker.cli.output import Destination, echo
    from checker.cli.watch import listening, read_in_time, watching
    from checker.engine.search.budget import Budget, Meter
    from checker.library.constants import instantiate
    from checker.library.discovery import find
    from checker.library.node_specs import find_class
    from checker.tools.validate.log_reader import read_log, split_by_container
    from checker.tools.validate.mapped import validate_mapped
    from checker.tools.validate.mappings import find_mapping
    from checker.tools.validate.outcome import combine_exit_codes
    from checker.tools.validate.validator import ValidationRequest, validate

    Destination(trace_file=trace_file).prepare()
    has_journals = mapping is None and any(map(is_journal, logs))
    cls = find_class(spec) if has_journals else find(spec)
    _reject_conflicts(ctx.params, has_journals=has_journals)
    node_mapping = None if mapping is None else find_mapping(cls, mapping)

    def validate_run(files: Sequence[str], watch: Watch[Any]) -> Validation:
        meter = Meter(Budget(timeout_s=timeout, memory_gib=memory), watch.sink, watch.stopped)
        parsed_logs = read_in_time(
            lambda: tuple(log for file in files for log in split_by_container(read_log(file))), timeout, watch
        )
        if node_mapping is not None:
            return validate_mapped(node_mapping, parsed_logs, meter)
        return validate(ValidationRequest(cls, parsed_logs, constants, skip, meter, final, strict))

    if has_journals:
        with listening() as watch:
            text, code = read_in_time(
                lambda: _validate_journals(cls, logs, shiviz, strict=strict), timeout, watch
            )
    elif each:
        if node_mapping is None:
            instantiate(cls, constants)  # a mistake in -c is not an error of each log
        with watching() as watch:
            entries = _validate_each(logs, validate_run, watch)
        text, code = _format_batch(cls, entries, form), combine_exit_codes(entries)
    else:
        with watching() as watch:
            result = validate_run(logs, watch)
        if trace_file is not None:
            _save_trace(result, trace_file)
        text, code = _format_result(result, form), result.exit_code
    echo(text)
    ctx.exit(code)


def _format_result(result: Validation, form: str) -> str:
    from checker.cli.output import terminal_style
    from checker.report.validation import render, render_json

    return render_json(result) if form == "json" else render(result, **terminal_style())


def _format_batch(cls: type[Model[Any]], entries: Sequence[BatchEntry], form: str) -> str:
    from checker.cli.output import terminal_style
    from checker.lang.model import identify
    from checker.report.validation import render_batch, render_batch_json

    if form == "json":
        return render_batch_json(identify(cls), entries)
    return render_batch(identify(cls), entries, **terminal_style())


def _reject_conflicts(given: Mapping[str, Any], *, has_journals: bool) -> None:
    """Raise UsageError for options that conflict with each other, or with the type of the logs."""
    has_search_options = given["trace_file"] or given["constants"] or given["skip"] is not None
    if given["mapping"] is not None:
        if has_search_options or given["shiviz"]:
            raise click.UsageError("--from cannot be combined with --save-trace, --shiviz, --skip or -c")
        if given["strict"] or given["final"]:
            raise click.UsageError(
                "--strict and --final do not apply with --from: a mapping chooses the steps for each line itself, "
                "and replays single nodes, which have no final state"
            )
    if given["each"] and given["trace_file"]:
        raise click.UsageError("--save-trace writes one behaviour, so it cannot be combined with --each")
    if has_journals:
        if given["each"] or given["final"]:
            raise click.UsageError(
                "--each and --final do not apply to node journals, which together record one run that has no end"
            )
        if has_search_options or given["form"] == "json":
            raise click.UsageError("--format, --save-trace, --skip and -c do not apply to node journals")
    elif given["shiviz"] is not None:
        raise click.UsageError("--shiviz requires node journals, which record each message's sender")


def _validate_each(
    logs: Sequence[str], validate_run: Callable[[Sequence[str], Watch[Any]], Validation], watch: Watch[Any]
) -> list[BatchEntry]:
    """Validate independent logs. An error in one of them does not stop the others."""
    from checker.lang.errors import CallError, QuorateError
    from checker.tools.validate.outcome import BatchEntry

    entries = []
    for log in logs:
        outcome: Validation | QuorateError
        if watch.stopped():
            outcome = CallError("run/unfinished", "the command was interrupted before this log was read")
        else:
            try:
                outcome = validate_run([log], watch)
            except QuorateError as error:
                if error.problem.code == "call/no-final-state":
                    raise  # the call is at fault, and not this log
                outcome = error.with_traceback(None)  # the frames would keep the whole log in memory
        entries.append(BatchEntry(log, outcome))
    return entries


def _validate_journals(
    cls: type[Model[Any]], logs: Sequence[str], shiviz: str | None, *, strict: bool
) -> tuple[str, int]:
    """Validate node journals, and return the report and the exit code. Also write the ShiViz file, if one is named."""
    from pathlib import Path

    from checker.cli.journals import check_journals, write_shiviz
    from checker.cli.report_files import check_writable
    from checker.report.verdict_line import format_verdict_line

    journals = [Path(log) for log in logs]
    if shiviz is not None:
        check_writable("--shiviz", shiviz)
        steps = write_shiviz(journals, cls, shiviz)
        click.echo(f"{steps:,} steps are in {shiviz}", err=True)
    report = check_journals(journals, cls)
    if report.failure is not None:
        code, evidence, details = 1, report.failure, [report.text]
    else:
        code = report.exit_code
        evidence, *details = report.text.splitlines()  # a summary, then any gaps in the journals
        if strict and report.is_partial and not code:
            code, evidence = 3, f"{evidence}; --strict requires a complete check"
    return "\n".join([*details, format_verdict_line(code, evidence), ""]), code


def _save_trace(result: Validation, file: str) -> None:
    """Save the behaviour that matches the log as a trace file.

    If no behaviour matches the whole log, save the one that matches the longest prefix.
    """
    from checker.cli.report_files import write_file
    from checker.report.as_json import trace_file

    if result.trace is None:
        click.echo(f"no initial state fits the log, so {file} was not written", err=True)
        return
    violated = None if result.broken is None else result.broken.name
    write_file(file, trace_file(result.spec, result.constants, violated, result.trace))
    click.echo(
        f"the behaviour that explains {result.explained} of {result.lines} lines is in {file}", err=True
    )
