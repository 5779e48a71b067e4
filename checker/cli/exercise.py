"""`quorate exercise`: lists and shows the course's exercises, and grades answers."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli.streams import Command

if TYPE_CHECKING:
    from checker.exercises.exercise import Exercise


@click.command("exercise", cls=Command, short_help="Show exercises about protocols, and grade answers.")
@click.argument("name", metavar="[EXERCISE]", required=False)
@click.argument("answer", required=False)
@click.option("--hint", is_flag=True, help="Show the hints.")
@click.option("--solution", is_flag=True, help="Show a correct answer.")
@click.option("--start", type=click.Path(dir_okay=False), help="Write a starter file for the answer.")
@click.pass_context
def command(ctx: click.Context, /, **given: Any) -> None:
    """List the course's exercises, show one EXERCISE, or grade an ANSWER.

    EXERCISE is a name from the list, or a TOML file. Each exercise says what form the answer takes: a value,
    a step number, a link from `quorate explore`, or a file. The exit code is 0 for a right answer and 1 for a
    wrong one.
    """
    ctx.exit(run(**given))


def run(*, name: str | None, answer: str | None, hint: bool, solution: bool, start: str | None) -> int:
    """List, show or grade, depending on the arguments, and return the exit code."""
    from checker.cli.output import Destination
    from checker.cli.streams import reports, wants_colour, width_of
    from checker.exercises.exercise import course, find_exercise
    from checker.exercises.sheet import format_exercise, format_exercise_list, format_grade

    stream = reports()
    style: dict[str, Any] = {"width": width_of(stream), "colour": wants_colour(stream)}
    if name is None:
        Destination().echo(format_exercise_list(course(), **style))
        return 0
    exercise = find_exercise(name)
    if start is not None:
        _write_starter_file(exercise, Path(start))
        return 0
    if answer is None:
        Destination().echo(format_exercise(exercise, hint=hint, solution=solution, **style))
        return 0
    from checker.exercises.grading import grade_answer
    from checker.report.verdict_line import format_verdict_line

    grade = grade_answer(exercise, answer)
    code, outcome = (0, "right") if grade.right else (1, "not yet right")
    verdict = format_verdict_line(code, f"the answer to {exercise.id} is {outcome}")
    Destination().echo(f"{format_grade(grade, **style)}\n{verdict}\n")
    return code


def _write_starter_file(exercise: Exercise, file: Path) -> None:
    """Write the starter file that a student completes."""
    from checker.lang.errors import CallError

    if not exercise.start:
        raise CallError(
            "exercise/no-start",
            f"the answer to `{exercise.id}` is not a program",
            instead=f"`quorate exercise {exercise.id}` says what form the answer takes.",
        )
    if file.exists():
        raise CallError(
            "exercise/file-exists",
            f"the file `{file}` already exists",
            instead="Choose another name: this file may contain your answer.",
        )
    file.write_text(exercise.start, encoding="utf-8")
    click.echo(f"Complete {file}, then: quorate exercise {exercise.id} {file}")
