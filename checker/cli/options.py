"""Arguments and options that several commands share."""

import math
from collections.abc import Callable, Collection
from typing import Any, TypeVar

import click
from click.core import ParameterSource

from checker.cli.streams import Command
from checker.report.formats import FORMATS, RUN_FORMATS

F = TypeVar("F", bound=Callable[..., Any])

POSITIVE = click.IntRange(min=1)


LARGEST = 1e12
"""The largest accepted budget, in seconds or gigabytes. A larger value is assumed to be a typo."""


class Finite(click.FloatRange):
    """A real number in a range. Rejects `nan` and `inf`, which Python's `float` accepts."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        """Parse and validate the number."""
        number = float(super().convert(value, param, ctx))
        if not math.isfinite(number):
            self.fail(f"`{value}` is not a finite number; omit the option to use its default", param, ctx)
        if number > LARGEST:
            self.fail(f"`{value}` is more than {LARGEST:g}; omit the option to use its default", param, ctx)
        return number


POSITIVE_REAL = Finite(min=0, min_open=True)


HEADINGS = {
    "What to check": "--constant --property --lemmas --without --deadlock --temporal --larger-bounds "
    "--unbounded-network --any-crashes --all --watch",
    "Search": "--behaviours --method --depth --any-size --find-lemmas --save-lemmas --search --seed --keep-going --no-symmetry "
    "--no-cache",
    "Limits": "--timeout --query-timeout --memory --max-states --max-depth",
    "Engine": "--engine --workers --jobs",
    "Large models": "--compact --disk --disk-limit --keep-disk --resume --ray --ray-workers",
    "Verification conditions": "--emit --recheck",
    "Output": "--verbose --brief --witnesses --show --format --output --report --save-trace",
    "Exit code": "--strict --strict-bounds",
}
"""The headings in the help of `check`, `simulate` and `prove`, with the options under each."""


class GroupedCommand(Command):
    """A command whose --help lists the options under `HEADINGS`."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write one section for each heading, and a last one for the remaining options."""
        records = {
            param.opts[-1]: record
            for param in self.get_params(ctx)
            if isinstance(param, click.Option) and (record := param.get_help_record(ctx))
        }
        sections = {
            heading: [records.pop(name) for name in names.split() if name in records]
            for heading, names in HEADINGS.items()
        }
        for heading, rows in {**sections, "Other options": list(records.values())}.items():
            if rows:
                with formatter.section(heading):
                    formatter.write_dl(rows)


spec: Callable[[F], F] = click.argument("spec")

constants: Callable[[F], F] = click.option(
    "-c",
    "--constant",
    "constants",
    multiple=True,
    metavar="NAME=VALUE",
    help="Set a constant of the model. May be repeated.",
)

properties: Callable[[F], F] = click.option(
    "--property",
    "properties",
    multiple=True,
    metavar="NAME",
    help="Check only this property or lemma, for example `deadlock_freedom`. May be repeated.",
)

lemmas: Callable[[F], F] = click.option(
    "--lemmas", is_flag=True, help="Check the lemmas too. By default only `quorate prove` uses them."
)

timeout: Callable[[F], F] = click.option(
    "--timeout", type=POSITIVE_REAL, metavar="S", help="Stop after S seconds."
)

memory: Callable[[F], F] = click.option(
    "--memory",
    type=POSITIVE_REAL,
    metavar="GB",
    help="Stop at this memory use, in GiB. [default: 80 % of the free memory]",
)

deadlock: Callable[[F], F] = click.option(
    "--deadlock/--no-deadlock",
    default=True,
    help="Report a state as a violation if it has no successor and is not final. [default: yes]",
)

temporal: Callable[[F], F] = click.option(
    "--temporal/--no-temporal",
    default=True,
    help="Check temporal properties and the fairness of refinements. This takes several times as long as the "
    "rest of the search. [default: yes]",
)

strict: Callable[[F], F] = click.option(
    "--strict", is_flag=True, help="Exit with 3 instead of 0 if a warning casts doubt on the pass."
)

strict_bounds: Callable[[F], F] = click.option(
    "--strict-bounds", is_flag=True, help="Exit with 3 instead of 0 if a bound was reached."
)


engine: Callable[[F], F] = click.option(
    "--engine",
    type=click.Choice(["auto", "python", "native", "asyncio"]),
    default="auto",
    show_default=True,
    help="`python` runs the spec in CPython, `native` as compiled C. `auto` starts with `python` and changes to "
    "`native` for larger models. `asyncio` runs the coroutines of processes as they are; `auto` does that if they "
    "cannot be lowered or compiled.",
)

workers: Callable[[F], F] = click.option(
    "--workers",
    type=click.IntRange(1, 1024),
    metavar="N",
    help="The number of threads of the native engine. [default: the number of processors]",
)


def _parse_reports(formats: Collection[str], given: tuple[str, ...]) -> tuple[tuple[str, str], ...]:
    """Parse each FORMAT=FILE into a pair."""
    pairs = []
    for text in given:
        form, equals, file = text.partition("=")
        if form not in formats or not equals or not file:
            known = ", ".join(formats)
            raise click.BadParameter(
                f"`{text}` is not FORMAT=FILE, as in junit=checks.xml. The formats are {known}."
            )
        pairs.append((form, file))
    return tuple(pairs)


def _format_option(formats: Collection[str]) -> Callable[[F], F]:
    return click.option(
        "--format",
        "form",
        type=click.Choice(list(formats)),
        default="text",
        show_default=True,
        help="The format of the report.",
    )


def _report_options(formats: Collection[str]) -> Callable[[F], F]:
    """Declare `--format`, `--output` and `--report`. `checker.cli.report_files` writes the reports."""
    output = click.option(
        "--output",
        type=click.Path(dir_okay=False),
        metavar="FILE",
        help="Write the report to a file instead of standard output.",
    )
    reports = click.option(
        "--report",
        "reports",
        callback=lambda _ctx, _param, given: _parse_reports(formats, given),
        multiple=True,
        metavar="FORMAT=FILE",
        help="Write an additional report to FILE, for example sarif=checks.sarif. May be repeated.",
    )
    return lambda command: _format_option(formats)(output(reports(command)))


report: Callable[[F], F] = _report_options(FORMATS)
report_of_runs: Callable[[F], F] = _report_options(RUN_FORMATS)
"""The report options of a command that finds traces, including the formats `mermaid` and `svg`."""

ray: Callable[[F], F] = click.option(
    "--ray",
    metavar="ADDRESS",
    help="Use the machines of a Ray cluster, for example 10.0.0.1:6379. `local` starts Ray on this machine.",
)
plain_form: Callable[[F], F] = _format_option(["text", "json"])

trace: Callable[[F], F] = click.option(
    "--save-trace",
    "trace_file",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Write the first counterexample to FILE, for `quorate replay`; with --witnesses, otherwise the first witness. "
    "If FILE ends in .itf.json, the format is ITF; if it ends in .run.json, the file has the actions alone.",
)

witnesses: Callable[[F], F] = click.option(
    "--witnesses", is_flag=True, help="In text reports, show a behaviour that reaches each `sometimes`."
)

brief: Callable[[F], F] = click.option(
    "--brief", is_flag=True, help="Show the short report, which is the default."
)

verbose: Callable[[F], F] = click.option(
    "--verbose",
    is_flag=True,
    help="In text reports, show everything: whole states, statistics, all notes, and tables of properties, actions, bounds and proof obligations.",
)

states_each: Callable[[F], F] = click.option(
    "--max-states",
    type=POSITIVE,
    default=300_000,
    show_default=True,
    metavar="N",
    help="Visit at most N states for each column of the table.",
)


def find_other_option(ctx: click.Context, allowed: set[str]) -> str | None:
    """Return an option on the command line whose parameter is not `allowed`, if there is one."""
    for parameter in ctx.command.params:
        name = parameter.name or ""
        if name not in allowed and ctx.get_parameter_source(name) is ParameterSource.COMMANDLINE:
            return "/".join([parameter.opts[-1], *parameter.secondary_opts])
    return None
