"""The `quorate` command group: finds subcommands, and turns exceptions into exit codes.

Nothing heavy is imported until a command runs, so `--help` is fast. An error in the spec or the arguments, or
a missing package, exits with 2. A bug in Quorate exits with 70.
"""

import sys
from importlib import import_module
from typing import Any

import click

SECTIONS = {
    "Inspect specs": {
        "list": "checker.cli.listing",
        "show": "checker.cli.show",
        "explore": "checker.cli.explore",
        "compile": "checker.cli.compile",
    },
    "Check a spec": {
        "check": "checker.cli.check",
        "simulate": "checker.cli.simulate",
        "prove": "checker.cli.prove",
        "replay": "checker.cli.replay",
        "explain": "checker.cli.explain",
    },
    "Compare versions and variants": {
        "diff": "checker.cli.diff",
        "matrix": "checker.cli.matrix",
        "assumptions": "checker.cli.assumptions",
        "mutate": "checker.cli.mutate",
    },
    "Check what a real system did": {
        "test": "checker.cli.test",
        "validate": "checker.cli.validate",
        "history": "checker.cli.history",
    },
    "Teach": {
        "exercise": "checker.cli.exercise",
        "grade": "checker.cli.grade",
    },
    "Run and use a cluster": {
        "cluster": "checker.cli.cluster",
        "kv": "checker.cli.store:kv",
        "counter": "checker.cli.store:counter",
        "lock": "checker.cli.store:lock",
        "transfer": "checker.cli.transfer",
    },
}
"""The commands under each heading of --help, as `module[:attribute]`. The attribute defaults to `command`."""

COMMANDS = {name: target for section in SECTIONS.values() for name, target in section.items()}

CLUSTER_COMMANDS = ("cluster", "kv", "counter", "lock", "transfer")
"""Commands that act on a running cluster, so an interrupted one may already have taken effect."""

EXIT_UNKNOWN = 3
"""The exit code for an inconclusive result."""

EXIT_BROKEN_PIPE = 141
"""The exit code when the reader of standard output, such as `head`, closes the pipe. It matches SIGPIPE."""

EXIT_INTERNAL = 70
"""The exit code for a bug in Quorate: EX_SOFTWARE in sysexits.h."""

EPILOG = """Exit codes: 0 every property holds, 1 a property is violated, 2 error in the spec or the arguments,
3 inconclusive, 70 an internal error."""


class LazyGroup(click.Group):
    """A command group that imports each subcommand on first use."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the command names, in the order of --help."""
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import the command with this name; return None if there is none."""
        target = COMMANDS.get(cmd_name)
        return None if target is None else _import_command(target)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the commands in sections, with their descriptions aligned across sections."""
        column = max(map(len, COMMANDS))
        for heading, commands in SECTIONS.items():
            rows = [
                (name.ljust(column), _import_command(target).get_short_help_str(formatter.width))
                for name, target in commands.items()
            ]
            with formatter.section(heading):
                formatter.write_dl(rows)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Resolve the command named by the first argument, suggesting a similar name if it is unknown."""
        name = args[0]
        if name not in COMMANDS and not name.startswith("-"):
            from checker.lang.errors import nearest

            raise click.UsageError(f"there is no command `{name}`: {nearest(name, COMMANDS)}", ctx)
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        """Run a command, and turn any exception into a message and an exit code."""
        try:
            return super().invoke(ctx)
        except click.ClickException, click.exceptions.Exit:
            raise
        except BrokenPipeError:
            from checker.cli.streams import discard_output

            discard_output(sys.stdout)
            ctx.exit(EXIT_BROKEN_PIPE)  # not 1, which means a violation
        except (KeyboardInterrupt, click.Abort) as error:
            if ctx.invoked_subcommand in CLUSTER_COMMANDS:
                click.echo("interrupted: the operation may or may not have taken effect", err=True)
                ctx.exit(EXIT_UNKNOWN)
            from checker.engine.reference.where_interrupted import find_interrupted_call

            location = find_interrupted_call(error)
            where = "" if location is None else f" {location}"
            click.echo(f"interrupted{where} before there was a result", err=True)
            ctx.exit(EXIT_UNKNOWN)  # not 1, which means a violation
        except Exception as error:
            ctx.exit(_report_error(error))


def _import_command(target: str) -> click.Command:
    module, _, attribute = target.partition(":")
    command: click.Command = getattr(import_module(module), attribute or "command")
    return command


def _report_error(error: Exception) -> int:
    """Print an error to standard error, and return its exit code."""
    from checker.cli.extras import explain_missing_package
    from checker.cli.streams import wants_colour, width_of
    from checker.frontend.display.escaping import escape_lines
    from checker.lang.errors import InternalError, QuorateError
    from checker.report.errors import render_error
    from checker.report.verdict_line import format_verdict_line

    error = explain_missing_package(error) or error
    if isinstance(error, QuorateError):
        colour = wants_colour(sys.stderr)
        click.echo(
            render_error(error, colour=colour, width=width_of(sys.stderr)), err=True, nl=False, color=colour
        )
        if error.problem.code != "run/unfinished":
            return 2
        click.echo(format_verdict_line(EXIT_UNKNOWN, "stopped before there was a result"), err=True)
        return EXIT_UNKNOWN
    import traceback

    internal = (
        error if isinstance(error, InternalError) else InternalError(f"{type(error).__name__}: {error}")
    )
    stack = "".join(traceback.format_exception(error))
    text = f"{stack}\nerror[internal]: {internal}\nPlease report it, with the spec and this command."
    click.echo(escape_lines(text), err=True)
    return EXIT_INTERNAL


@click.group(cls=LazyGroup, epilog=EPILOG, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="quorate", prog_name="quorate")
def group() -> None:
    """Check protocols of distributed systems: every interleaving, every state.

    SPEC is an id that `quorate list` shows, or path/to/file.py[:ClassName].
    """


def main() -> None:
    """Run the command line. This is the entry point of `quorate` and `python -m checker`."""
    from checker.cli import streams

    streams.process.append(True)
    for stream in (sys.stdout, sys.stderr):
        # Do not crash if the terminal cannot encode arrows and box-drawing characters.
        if hasattr(stream, "reconfigure"):
            stream.reconfigure(errors="replace")
    try:
        group(prog_name="quorate")
    except OSError as error:
        # Only writing --help can fail here; the group handles errors inside commands.
        from checker.cli.streams import discard_output, unwritable

        discard_output(sys.stdout)
        click.echo(f"error[call/cannot-write]: {unwritable(error.strerror or str(error))}", err=True)
        sys.exit(2)
