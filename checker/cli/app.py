"""The command `quorate`: names of commands to the modules that hold them.

The rule it keeps: nothing heavy is imported before a command runs, so that `--help` answers at
once.  It knows what becomes of errors: a mistake in the spec or the call, or a package that is missing, is told and ends with 2,
a fault of ours says so and ends with 70.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any

import click

COMMANDS = {
    "list": "checker.cli.listing",
    "show": "checker.cli.show",
    "check": "checker.cli.check",
    "simulate": "checker.cli.simulate",
    "explore": "checker.cli.explore",
    "exercise": "checker.cli.exercise",
    "assumptions": "checker.cli.assumptions",
    "compare": "checker.cli.compare",
    "diff": "checker.cli.diff",
    "mutate": "checker.cli.mutate",
    "prove": "checker.cli.prove",
    "replay": "checker.cli.replay",
    "validate": "checker.cli.validate",
    "compile": "checker.cli.compile",
    "cluster": "checker.cli.cluster",
    "kv": "checker.cli.store:kv",
    "counter": "checker.cli.store:counter",
    "lock": "checker.cli.store:lock",
    "transfer": "checker.cli.transfer",
    "sim": "checker.cli.simulate_cluster",
    "torture": "checker.cli.torture",
    "history": "checker.cli.history",
}
"""The module of each command, which it is called `command` in if nothing else is said."""

OPERATE = ("cluster", "kv", "counter", "lock", "transfer")
"""The commands that act on running nodes."""

EXIT_UNKNOWN = 3
"""The exit code of a run that found out nothing."""

EXIT_UNREAD = 141
"""The exit code where the reader of a report is gone, as `head` soon is: that of a program ended by SIGPIPE."""

EXIT_INTERNAL = 70
"""The exit code of a fault of Quorate's own: EX_SOFTWARE of sysexits."""

EPILOG = """Exit codes: 0 every property holds, 1 something is violated, 2 the spec or the call is wrong,
3 inconclusive, 70 an internal error."""


class Roof(click.Group):
    """A group that imports a command when it is first used."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        """The names of the commands, in the order of the help text."""
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """The command of a name, or None."""
        if cmd_name not in COMMANDS:
            return None
        module, _, name = COMMANDS[cmd_name].partition(":")
        found: click.Command = getattr(import_module(module), name or "command")
        return found

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """The command that the arguments begin with; for an unknown one, the nearest."""
        name = args[0]
        if name not in COMMANDS and not name.startswith("-"):
            from checker.lang.errors import nearest

            raise click.UsageError(f"there is no command `{name}`: {nearest(name, COMMANDS)}", ctx)
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        """Run a command, and report its error."""
        try:
            return super().invoke(ctx)
        except (click.ClickException, click.exceptions.Exit):
            raise
        except BrokenPipeError:
            from checker.cli.streams import give_up

            give_up(sys.stdout)
            ctx.exit(EXIT_UNREAD)  # 1 would say that something is violated
        except (KeyboardInterrupt, click.Abort) as error:
            if ctx.invoked_subcommand in OPERATE:
                click.echo("interrupted: what the command had begun may have been done", err=True)
                ctx.exit(EXIT_UNKNOWN)
            from checker.explore.reference.where_interrupted import stuck_at

            place = stuck_at(error)
            where = "" if place is None else f" {place}"
            click.echo(f"interrupted{where} before anything was found out", err=True)
            ctx.exit(EXIT_UNKNOWN)  # 1 would say that something is violated
        except Exception as error:
            ctx.exit(_tell(error))


def _tell(error: Exception) -> int:
    """Print an error to standard error; the exit code."""
    from checker.cli.extras import missing
    from checker.cli.streams import wants_colour, width_of
    from checker.lang.errors import InternalError, QuorateError
    from checker.lang.escaping import escape_lines
    from checker.report.errors import render_error

    error = missing(error) or error
    if isinstance(error, QuorateError):
        colour = wants_colour(sys.stderr)
        click.echo(
            render_error(error, colour=colour, width=width_of(sys.stderr)), err=True, nl=False, color=colour
        )
        return EXIT_UNKNOWN if error.problem.code == "run/unfinished" else 2
    import traceback

    ours = error if isinstance(error, InternalError) else InternalError(f"{type(error).__name__}: {error}")
    stack = "".join(traceback.format_exception(error))
    text = f"{stack}\nerror[internal]: {ours}\nPlease report it, with the spec and this command."
    click.echo(escape_lines(text), err=True)
    return EXIT_INTERNAL


@click.group(cls=Roof, epilog=EPILOG, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="quorate", prog_name="quorate")
def group() -> None:
    """Check protocols of distributed systems: every interleaving, every state.

    SPEC is an id that `quorate list` shows, or path/to/file.py[:ClassName].
    """


def main() -> None:
    """The entry point of `quorate` and of `python -m checker`."""
    from checker.cli import streams

    streams.process.append(True)
    for stream in (sys.stdout, sys.stderr):
        # Arrows and lanes are not worth a crash on a terminal that lacks them.
        if hasattr(stream, "reconfigure"):
            stream.reconfigure(errors="replace")
    try:
        group(prog_name="quorate")
    except OSError as error:
        # Only help texts come here; what a command meets is told by the group.
        from checker.cli.streams import give_up, unwritable

        give_up(sys.stdout)
        click.echo(f"error[call/cannot-write]: {unwritable(error.strerror or str(error))}", err=True)
        sys.exit(2)
