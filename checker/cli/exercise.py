"""`quorate exercise`: questions about protocols, and the judge of answers."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli.streams import Command

if TYPE_CHECKING:
    from checker.exercises.exercise import Exercise


@click.command("exercise", cls=Command, short_help="Exercises about protocols, with a judge.")
@click.argument("name", metavar="[EXERCISE]", required=False)
@click.argument("answer", required=False)
@click.option("--hint", is_flag=True, help="Show the hints.")
@click.option("--solution", is_flag=True, help="Show an answer that is right.")
@click.option("--start", type=click.Path(dir_okay=False), help="Write the file that an answer begins with.")
@click.pass_context
def command(ctx: click.Context, /, **given: Any) -> None:
    """List the exercises of the course; show EXERCISE; or judge an ANSWER.

    EXERCISE is a name from the list, or a file in TOML.  The exercise says what an answer is: a value, the number of a step, a link
    of `quorate explore`, or a file.  Exit code 0: the answer is right; 1: it is not.
    """
    ctx.exit(run(**given))


def run(*, name: str | None, answer: str | None, hint: bool, solution: bool, start: str | None) -> int:
    """Do what the command line asks; the exit code."""
    from checker.cli.output import Destination
    from checker.cli.streams import reports, wants_colour, width_of
    from checker.exercises.exercise import course, find_exercise
    from checker.exercises.sheet import exercise_text, judgement_text, list_text

    stream = reports()
    look: dict[str, Any] = {"width": width_of(stream), "colour": wants_colour(stream)}
    if name is None:
        Destination().echo(list_text(course(), **look))
        return 0
    exercise = find_exercise(name)
    if start is not None:
        _begin(exercise, Path(start))
        return 0
    if answer is None:
        Destination().echo(exercise_text(exercise, hint=hint, solution=solution, **look))
        return 0
    from checker.exercises.judge import judge
    from checker.report.verdict_line import format_verdict_line

    judgement = judge(exercise, answer)
    code, outcome = (0, "right") if judgement.right else (1, "not yet right")
    verdict = format_verdict_line(code, f"the answer to {exercise.id} is {outcome}")
    Destination().echo(f"{judgement_text(judgement, **look)}\n{verdict}\n")
    return code


def _begin(exercise: Exercise, file: Path) -> None:
    """Write the file that a student completes."""
    from checker.lang.errors import CallError

    if not exercise.start:
        raise CallError(
            "exercise/no-start",
            f"the answer to `{exercise.id}` is no program",
            instead=f"`quorate exercise {exercise.id}` says what an answer is.",
        )
    if file.exists():
        raise CallError(
            "exercise/file-exists",
            f"there is a file `{file}` already",
            instead="Give another name: your answer might be in this one.",
        )
    file.write_text(exercise.start, encoding="utf-8")
    click.echo(f"Complete {file}, then: quorate exercise {exercise.id} {file}")
