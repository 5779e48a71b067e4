"""Selects the validator for a log: `format` in the first line names the kind of the log.

A kind is a module with a function `judge(asked) -> Validation`.  It is imported when a log of its kind is
there, and knows no other.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from importlib import import_module
from typing import Any, cast

from attrs import frozen

from checker.explore.budget import Meter
from checker.explore.reference.watchdog import Watchdog
from checker.lang.errors import CallError, suggestion
from checker.lang.model import Model
from checker.traces.outcome import Validation
from checker.traces.pieces import Log
from checker.traces.unknown_names import telling

STEPS = "quorate-log"
"""The kind of logs that do not say of which they are: lines about steps of a model."""

JUDGES = {
    STEPS: "checker.traces.steps",
}
"""The module of each kind."""


@frozen
class ValidationRequest:
    """What is to be validated: logs against a model, with constants as on the command line, NAME=VALUE.

    `skip` is how many steps may be missing from the logs before each line; None leaves that to the kind.
    """

    cls: type[Model[Any]]
    logs: tuple[Log, ...]
    constants: tuple[str, ...]
    skip: int | None
    meter: Meter


def validate(asked: ValidationRequest) -> Validation:
    """Whether the model explains the logs; CallError for a log that cannot be understood."""
    module = import_module(JUDGES[_kind(asked.logs)])
    judge = cast(Callable[[ValidationRequest], Validation], module.judge)
    return Watchdog(asked.meter.budget.timeout_s, asked.meter.stopped).run(lambda: judge(asked))


def _kind(logs: Sequence[Log]) -> str:
    """The kind of the logs, which must be one."""
    found: dict[str, Log] = {}
    for log in logs:
        first = next(iter(telling(log)), None)
        kind = STEPS if first is None else first.data.get("format", STEPS)
        if not isinstance(kind, str) or kind not in JUDGES:
            raise CallError(
                "log/unknown-format",
                f"the format of the log is {kind!r}, which is not known",
                why="The first line may say of which kind a log is.",
                instead=suggestion(str(kind), JUDGES),
                at=None if first is None else first.piece["format"].at,
            )
        found.setdefault(kind, log)
    if len(found) > 1:
        named = " and ".join(f"`{log.file}` is a {kind}" for kind, log in found.items())
        raise CallError(
            "log/mixed-formats",
            f"the logs are of several kinds: {named}",
            instead="Validate the logs of each kind on their own.",
        )
    return next(iter(found), STEPS)
