"""Reads the `[lab]` table of an exercise: the protocol, and one scenario for each check."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from checker.exercises.exercise import Exercise, malformed_error
from checker.exercises.labs.exactly_once import ExactlyOnce
from checker.exercises.labs.primary_backup import PrimaryBackup
from checker.exercises.labs.raft_election import RaftElection
from checker.exercises.labs.system import Environment, Scenario
from checker.lang.errors import suggestion

PROTOCOLS: Mapping[str, type[Environment[Any]]] = {
    "exactly-once": ExactlyOnce,
    "primary-backup": PrimaryBackup,
    "raft-election": RaftElection,
}

RANGES = {
    "points": (1, 1000), "servers": (2, 7), "clients": (1, 4), "calls": (1, 9), "server_crashes": (0, 9),
    "client_crashes": (0, 9), "views": (1, 9), "timeouts": (1, 20), "states": (0, 10**6), "steps": (1000, 10**8),
}  # fmt: skip
"""The smallest and the largest value of each number in a check. A key whose smallest value is 0 is optional."""


def read_environments(exercise: Exercise) -> list[Environment[Any]]:
    """Return the environment of each check, the hidden ones last. Raises CallError if the table is malformed."""
    lab, hidden = exercise.lab, exercise.lab.get("hidden", {})
    _require_keys(exercise, "`lab`", lab, ("protocol", "checks", "hidden"))
    _require_keys(exercise, "`lab.hidden`", hidden, ("checks",))
    name = str(lab.get("protocol"))
    if name not in PROTOCOLS:
        raise malformed_error(exercise.file, f"`lab.protocol` is `{name}`", suggestion(name, PROTOCOLS))
    visible, secret = lab.get("checks"), hidden.get("checks", [])
    if not visible or not isinstance(visible, list) or not isinstance(secret, list):
        raise malformed_error(exercise.file, "it has no list of checks", "Add a `[[lab.checks]]` table.")
    cls = PROTOCOLS[name]
    return [
        cls(_read_scenario(exercise, check, cls.keys, hidden=checks is secret))
        for checks in (visible, secret)
        for check in checks
    ]


def _read_scenario(exercise: Exercise, check: Any, keys: Iterable[str], *, hidden: bool) -> Scenario:
    keys = ("name", "points", "states", "steps", *keys)
    _require_keys(exercise, "a check", check, keys)
    name = check.get("name")
    if not isinstance(name, str):
        raise malformed_error(exercise.file, "a check has no `name`")
    for key in filter(RANGES.__contains__, keys):
        (low, high), value = RANGES[key], check.get(key, 0)
        if type(value) is not int or not low <= value <= high:
            what = f"`{key}` of the check “{name}” is {check.get(key, 'missing')}"
            raise malformed_error(exercise.file, what, f"Give an integer from {low} to {high:,}.")
    logs = check.get("logs", [])
    if "logs" in check and not (
        isinstance(logs, list) and len(logs) == check["servers"] and all(map(_is_pair, logs))
    ):
        instead = "Give one pair [term, index] for each server."
        raise malformed_error(exercise.file, f"`logs` of the check “{name}” is {logs!r}", instead)
    return Scenario(**{**check, "hidden": hidden, "logs": tuple(map(tuple, logs))})


def _is_pair(value: Any) -> bool:
    return isinstance(value, list) and list(map(type, value)) == [int, int]


def _require_keys(exercise: Exercise, what: str, table: Any, known: tuple[str, ...]) -> None:
    if not isinstance(table, Mapping):
        raise malformed_error(exercise.file, f"{what} is not a table")
    for key in table:
        if key not in known:
            raise malformed_error(
                exercise.file, f"{what} has the unknown key `{key}`", suggestion(key, known)
            )
