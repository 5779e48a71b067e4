"""Checks client histories and prints the verdict, for `quorate cluster simulate` and `quorate cluster torture`."""

from typing import Any, NoReturn

import click

from checker.cli.streams import reports
from checker.report.verdict_line import format_verdict_line


def exit_with_verdict(ctx: click.Context, code: int, evidence: str) -> NoReturn:
    """Print the verdict as the last line of output, and exit with the matching code."""
    click.echo(format_verdict_line(code, evidence), file=reports())
    ctx.exit(code)


def check_client_history(
    history: list[dict[str, Any]], model: str, seconds: float = 60.0, *, strict: bool = False
) -> tuple[str | None, int]:
    """Check a history, spending at most `seconds` on each object. Returns the problem, if any, and the exit code.

    With `strict`, a history is also inconclusive, without a problem, if it has too few answers to show anything.
    """
    from impl.services.store.histories import find_token_violation, find_watch_violation, group_by_object

    problem, code = check_objects(group_by_object(history), model, seconds, strict=strict)
    if code != 1 and (violation := find_token_violation(history) or find_watch_violation(history)):
        return violation, 1
    return problem, code


def check_objects(
    histories: dict[str, list[dict[str, Any]]], model: str, seconds: float = 60.0, *, strict: bool = False
) -> tuple[str | None, int]:
    """Check the history of each type of object against a consistency model. Returns as `check_client_history`."""
    from checker.lang.errors import Location
    from checker.tools.history import Budget, check_history
    from checker.tools.history.events import pair_events, parse_event

    unknown, is_vacuous = None, strict
    for name, events in histories.items():
        parsed = [
            parse_event(given, Location("history", line), strict=True) for line, given in enumerate(events, 1)
        ]
        result = check_history(
            pair_events(parsed).operations, object=name, model=model, budget=Budget(seconds)
        )
        if result.holds and not result.warnings:
            is_vacuous = False
        if result.holds or result.says_nothing:
            continue
        message = f"what clients saw of the {name}: {result.words}"
        if result.exit_code == 1:
            return message, 1
        unknown = message
    return unknown, 3 if unknown or is_vacuous else 0
