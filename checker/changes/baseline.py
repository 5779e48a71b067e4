"""Reads the baseline of mutation testing: the surviving mutants that are accepted, each with a reason.

A baseline is a TOML file:

    [[accepted]]
    spec = "two-phase-commit"
    method = "TwoPhaseCommit.tm_receives_prepared"
    text = "s.decision is not None"
    instead = "False"
    reason = "A vote that comes after the decision changes nothing."

`instead` may be left out: then each change of that text is accepted.

Reasons may hold with some constants only. Then the file says with which a spec is searched, unless the call names others:

    [constants]
    two-phase-commit = { rms = 2 }
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from attrs import evolve, frozen

from checker.files.toml import read_toml
from checker.lang.errors import CallError, Location
from checker.result.mutation import SURVIVES, Tried

NEEDED = ("spec", "method", "text", "reason")
KNOWN = (*NEEDED, "instead")


@frozen
class Accepted:
    """An entry of a baseline."""

    spec: str
    method: str
    text: str
    reason: str
    instead: str | None = None

    def __str__(self) -> str:
        change = "" if self.instead is None else f" → `{self.instead}`"
        return f"{self.method}: `{self.text}`{change}"

    def is_about(self, one: Tried) -> bool:
        """Whether this is the entry of a mutant."""
        same = (self.method, self.text) == (one.method, one.text)
        return same and self.instead in (None, one.instead)


def read_baseline(file: Path, spec: str) -> list[Accepted]:
    """The entries about a spec.  Raises CallError for a file that is no baseline."""
    return [
        one
        for one in (_entry(file, number, one) for number, one in enumerate(_read(file)[0], 1))
        if one.spec == spec
    ]


def constants_reviewed(file: Path, spec: str) -> tuple[str, ...]:
    """The constants that the reasons for a spec are about, each NAME=VALUE; none where they are about the defaults.

    Raises CallError for a file that is no baseline.
    """
    own = _read(file)[1].get(spec, {})
    if not isinstance(own, dict):
        raise _unreadable(file, f"the constants of `{spec}` are no table such as {{ nodes = 3 }}")
    return tuple(f"{name}={value}" for name, value in own.items())


def _read(file: Path) -> tuple[list[Any], dict[str, Any]]:
    """What a file accepts, and the constants of each spec."""
    try:
        found = read_toml(file)
    except (OSError, ValueError) as error:
        raise _unreadable(file, f"{getattr(error, 'strerror', None) or error}") from error
    accepted, constants = found.get("accepted", []), found.get("constants", {})
    known = isinstance(accepted, list) and isinstance(constants, dict)
    if not known or found.keys() - {"accepted", "constants"}:
        raise _unreadable(file, "it has more, or other things, than [[accepted]] entries and [constants]")
    return accepted, constants


def _entry(file: Path, number: int, entry: Any) -> Accepted:
    given = entry if isinstance(entry, dict) else {}
    missing = [name for name in NEEDED if not isinstance(given.get(name), str) or not given[name].strip()]
    if missing:
        raise _unreadable(file, f"entry {number} has no text for `{missing[0]}`")
    unknown = sorted(given.keys() - {*KNOWN})
    if unknown:
        raise _unreadable(file, f"entry {number} has an unknown key `{unknown[0]}`")
    return Accepted(**given)


def _unreadable(file: Path, what: str) -> CallError:
    return CallError(
        "call/no-baseline",
        f"`{file}` is not a baseline: {what}",
        instead="Write [[accepted]] entries, each with " + ", ".join(NEEDED) + ", and perhaps `instead`.",
        at=Location(str(file), 1),
    )


def with_reasons(tried: Iterable[Tried], accepted: Sequence[Accepted]) -> list[Tried]:
    """The mutants, those that survive with the reason that a baseline gives."""
    return [
        evolve(one, accepted=next((entry.reason for entry in accepted if entry.is_about(one)), None))
        if one.fate in (*SURVIVES, "undecided")
        else one
        for one in tried
    ]


def stale(tried: Sequence[Tried], accepted: Sequence[Accepted]) -> list[str]:
    """The entries that accept nothing: what they are about is gone, or is noticed."""
    found = []
    for entry in accepted:
        about = [one for one in tried if entry.is_about(one)]
        if not about:
            found.append(f"{entry}: there is no such mutant")
        elif all(one.accepted is None for one in about):
            found.append(f"{entry}: it is {about[0].fate}" + _by(about[0]))
    return found


def _by(one: Tried) -> str:
    return f" by {', '.join(one.by)}" if one.by else ""
