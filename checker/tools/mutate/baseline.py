"""Reads the baseline of mutation testing: the surviving mutants that are accepted, each with a reason.

A baseline is a TOML file:

    [[accepted]]
    spec = "two-phase-commit"
    method = "TwoPhaseCommit.tm_receives_prepared"
    text = "s.decision is not None"
    instead = "False"
    reason = "A vote that comes after the decision changes nothing."

If `instead` is omitted, every mutation of that text is accepted.

An entry may also say why in a form that a test can check, and then needs no `reason`: `claim` is one of `CLAIMS`,
and `killed_with` is a table of constants with which a property kills the mutant.

A reason may hold only for certain constants. The file then pins them, unless the caller passes others:

    [constants]
    two-phase-commit = { rms = 2 }

Claims refer to these constants, and to states within the bounds. A step is a pair of different states,
whichever action takes it. Models with processes or plain types are compared by the sequences of their shared
states. The test suite confirms the library's claims. The report lists entries that match nothing.
"""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import evolve, field, frozen

from checker.files.toml import read_toml
from checker.lang.errors import CallError, Location
from checker.result.mutation import SURVIVES, MutantResult

REQUIRED_KEYS = ("spec", "method", "text", "reason")
KNOWN_KEYS = (*REQUIRED_KEYS, "instead", "claim", "killed_with")

SAME_GRAPH, FEWER_STEPS = "same graph", "fewer steps"
CLAIMS = {SAME_GRAPH: "It has the same state graph.", FEWER_STEPS: "It only removes steps."}
"""The claims about a mutant's state graph, each with the reason that it implies."""


@frozen
class Accepted:
    """A baseline entry: a surviving mutant and the reason for accepting it."""

    spec: str
    method: str
    text: str
    reason: str
    instead: str | None = None
    claim: str | None = None
    killed_with: Mapping[str, Any] = field(factory=dict, hash=False)

    def __str__(self) -> str:
        change = "" if self.instead is None else f" → `{self.instead}`"
        return f"{self.method}: `{self.text}`{change}"

    def matches(self, mutant: MutantResult) -> bool:
        """True if this entry matches the mutant."""
        same = self.method == mutant.method and self.text == mutant.text
        return same and self.instead in (None, mutant.instead)


def read_baseline(file: Path, spec: str) -> list[Accepted]:
    """Return the entries for a spec. Raise CallError if the file is not a valid baseline."""
    tables, _ = _read(file)
    entries = (_parse_entry(file, number, table) for number, table in enumerate(tables, 1))
    return [entry for entry in entries if entry.spec == spec]


def read_pinned_constants(file: Path, spec: str) -> tuple[str, ...]:
    """Return the constants that the baseline pins for a spec, each as NAME=VALUE; empty for the defaults.

    Raises CallError if the file is not a valid baseline.
    """
    own = _read(file)[1].get(spec, {})
    if not isinstance(own, dict):
        raise _baseline_error(file, f"the constants of `{spec}` are not a table such as {{ nodes = 3 }}")
    return format_assignments(own)


def format_assignments(constants: Mapping[str, Any]) -> tuple[str, ...]:
    """Return each constant as NAME=VALUE."""
    return tuple(f"{name}={value}" for name, value in constants.items())


def _read(file: Path) -> tuple[list[Any], dict[str, Any]]:
    """Return a baseline's raw entries and its constants by spec."""
    try:
        document = read_toml(file)
    except (OSError, ValueError) as error:
        raise _baseline_error(file, f"{getattr(error, 'strerror', None) or error}") from error
    accepted, constants = document.get("accepted", []), document.get("constants", {})
    is_well_formed = isinstance(accepted, list) and isinstance(constants, dict)
    if not is_well_formed or document.keys() - {"accepted", "constants"}:
        raise _baseline_error(file, "it must contain only [[accepted]] entries and a [constants] table")
    return accepted, constants


def _parse_entry(file: Path, number: int, entry: Any) -> Accepted:
    table = entry if isinstance(entry, dict) else {}
    if "killed_with" in table:
        if not isinstance(constants := table["killed_with"], dict) or not constants:
            raise _baseline_error(
                file, f"entry {number} needs a table such as {{ nodes = 5 }} for `killed_with`"
            )
        table = {"reason": f"It is killed with {' '.join(format_assignments(constants))}."} | table
    if "claim" in table:
        if table["claim"] not in [*CLAIMS]:
            raise _baseline_error(file, f'entry {number} needs "{SAME_GRAPH}" or "{FEWER_STEPS}" for `claim`')
        table = {"reason": CLAIMS[table["claim"]]} | table
    missing = [
        name for name in REQUIRED_KEYS if not isinstance(table.get(name), str) or not table[name].strip()
    ]
    if missing:
        raise _baseline_error(file, f"entry {number} needs a string for `{missing[0]}`")
    unknown = sorted(table.keys() - {*KNOWN_KEYS})
    if unknown:
        raise _baseline_error(file, f"entry {number} has an unknown key `{unknown[0]}`")
    return Accepted(**table)


def _baseline_error(file: Path, what: str) -> CallError:
    return CallError(
        "call/no-baseline",
        f"`{file}` is not a baseline: {what}",
        instead="Write [[accepted]] entries, each with "
        + ", ".join(REQUIRED_KEYS)
        + ", and optionally `instead`, `claim` and `killed_with`.",
        at=Location(str(file), 1),
    )


def with_reasons(tried: Iterable[MutantResult], accepted: Sequence[Accepted]) -> list[MutantResult]:
    """Mark the surviving or undecided mutants that the baseline accepts, by attaching its reason."""
    return [
        evolve(mutant, accepted=next((entry.reason for entry in accepted if entry.matches(mutant)), None))
        if mutant.fate in (*SURVIVES, "undecided")
        else mutant
        for mutant in tried
    ]


def find_stale(tried: Sequence[MutantResult], accepted: Sequence[Accepted]) -> list[str]:
    """Describe the entries that accept nothing, because their mutant no longer exists or is now killed."""
    messages = []
    for entry in accepted:
        matching = [mutant for mutant in tried if entry.matches(mutant)]
        if not matching:
            messages.append(f"{entry}: there is no such mutant")
        elif all(mutant.accepted is None for mutant in matching):
            killers = f" by {', '.join(matching[0].by)}" if matching[0].by else ""
            messages.append(f"{entry}: it is {matching[0].fate}{killers}")
    return messages
