"""What became of mutants as text, and as JSON with the schema `quorate.mutation/1`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

import attrs
from attrs import frozen
from rich.text import Text

from checker.lang.errors import Location
from checker.lang.show import show
from checker.report.as_json import dump
from checker.report.findings import WIDTH, Finding, Report, place
from checker.report.layout import lines_of, to_text
from checker.report.trace import Line, line, wrapped
from checker.report.verdict_line import format_verdict_line
from checker.result.codec import encode_plain
from checker.result.mutation import SURVIVES, Fate, Mutation, Tried, told

SCHEMA = "quorate.mutation/1"

_WORDS: dict[Fate, str] = {
    "same program": "the program is the same",
    "same states": "nothing notices, and there are as many states",
    "other states": "nothing notices, and other states are reached",
    "undecided": "not decided",
}


@frozen
class MutationReport(Report):
    """The report of `quorate mutate`, in every format."""

    mutation: Mutation

    @property
    def findings(self) -> Sequence[Finding]:
        """What survives, each at its place; one remark where nothing does."""
        found = self.mutation
        survivors = [
            Finding(
                found.spec,
                one.operator,
                "warning",
                "survives",
                f"{told(one, found.about)} ({one.method})",
                *place(None if one.file is None else Location(one.file, one.line or 1, 1, 1)),
            )
            for one in found.tried
            if one.survives
        ]
        whole = Finding(found.spec, "mutation", "warning" if found.exit_code else "pass", "", summary(found))
        return survivors or [whole]

    def text(self, width: int = WIDTH, *, colour: bool = False) -> str:
        """Every mutant, by what became of it."""
        return render(self.mutation, width=width, colour=colour)

    def json(self) -> str:
        """Everything, for programs."""
        return render_json(self.mutation)


def render(mutation: Mutation, *, width: int = WIDTH, colour: bool = False) -> str:
    """The mutants by what became of them; those that survive stand last, with their places."""
    head = wrapped(mutation.spec, width, 0, "bold")
    parts = [lines_of([*head, *(each for one in _scope(mutation) for each in wrapped(one, width))])]
    for title, chosen in _groups(mutation):
        if chosen:
            lines = [line(f"{title} ({len(chosen)})", "bold")]
            lines += [each for one in chosen for each in _mutant(one, mutation, width)]
            parts += [Text(), lines_of(lines)]
    if mutation.stale:
        said = [each for one in mutation.stale for each in wrapped(one, width, 2, "yellow")]
        parts += [Text(), lines_of([line("baseline entries that match no mutant", "bold"), *said])]
    verdict = format_verdict_line(mutation.exit_code, _outcome(mutation))
    return to_text([*parts, Text(), lines_of([line(verdict, "bold")])], width, colour)


def summary(mutation: Mutation) -> str:
    """How many mutants came to what, and where inherited methods are judged, on one line."""
    return _outcome(mutation) + _elsewhere(mutation)


def _outcome(mutation: Mutation) -> str:
    if not mutation.total and mutation.unchanged:
        return "nothing that can be mutated has changed since the revision"
    if not mutation.total:
        return "there is nothing to change, so nothing was tested"
    of_steps = mutation.about == "steps"
    one, several = ("mutant", "mutants") if of_steps else ("part of a property", "parts of properties")
    survive = sum(one.survives for one in mutation.tried)
    fates = Counter(one.fate for one in mutation.tried if one.accepted is None)
    numbers = {
        "with the same program": fates["same program"],
        "accepted": sum(one.accepted is not None for one in mutation.tried),
        "survives" if survive == 1 else "survive": survive,
        "undecided": fates["undecided"],
        "not tried": mutation.total - len(mutation.tried),
    }
    said = [f"{mutation.total} {one if mutation.total == 1 else several}"]
    said.append(f"{fates['noticed']} {'noticed' if of_steps else 'needed'}")
    said += [f"{number} {what}" for what, number in numbers.items() if number or what == "survive"]
    stopped = f" ({mutation.stopped})" if mutation.stopped else ""
    return ", ".join(said) + f"; {mutation.seconds:.0f} s{stopped}"


def _elsewhere(mutation: Mutation) -> str:
    """Where inherited methods are judged, as a further part of a sentence."""
    methods = [f"{one.methods} in {one.spec}" for one in mutation.elsewhere]
    return f"; methods tested elsewhere: {', '.join(methods)}" if methods else ""


def _scope(mutation: Mutation) -> Iterator[str]:
    """With which constants, and which methods were changed and which were not, where a spec shares some with others."""
    for number, size in enumerate(mutation.sizes):
        constants = " ".join(f"{name}={show(value)}" for name, value in size) or "no constants"
        yield f"then with {constants}, for mutants that survived" if number else f"searched with {constants}"
    if not mutation.elsewhere:
        return
    what, option = ("methods", "") if mutation.about == "steps" else ("properties", " --weaker")
    shared = ", ".join(f"{one.methods} in {one.spec}" for one in mutation.elsewhere)
    most = max(mutation.elsewhere, key=lambda one: one.methods)
    if mutation.total:
        yield f"changed: the {what} that are tested in {mutation.spec}"
    yield f"not changed: {what} that are tested in other specs, {shared}"
    yield f"`quorate mutate {most.spec}{option}` tests those of {most.spec}; --inherited changes all of them here too"


def _groups(mutation: Mutation) -> Iterator[tuple[str, list[Tried]]]:
    every = mutation.tried
    yield (
        "noticed" if mutation.about == "steps" else "needed",
        [one for one in every if one.fate == "noticed"],
    )
    yield "the same program", [one for one in every if one.fate == "same program"]
    yield "accepted", [one for one in every if one.accepted is not None]
    yield "undecided", [one for one in every if one.fate == "undecided" and one.accepted is None]
    yield "nothing notices", [one for one in every if one.survives]


def _mutant(one: Tried, mutation: Mutation, width: int) -> Iterator[Line]:
    place = "" if one.file is None else f"{Path(one.file).name}:{one.line} "
    yield from wrapped(f"{place}{one.method}: `{one.text}` → `{one.instead}`", width, 2, hang=2)
    said = f"noticed by {', '.join(one.by)}" if one.fate == "noticed" else _WORDS[one.fate]
    if mutation.about == "properties":
        said = "needed" if one.fate == "noticed" else told(one, mutation.about)
    if one.accepted is not None:
        said = one.accepted
    if one.note:
        said += f" ({one.note})"
    yield from wrapped(said, width, 6, "dim" if one.fate not in SURVIVES else "yellow", hang=0)


def render_json(mutation: Mutation) -> str:
    """Everything as JSON text."""
    return dump(
        {
            "schema": SCHEMA,
            "spec": mutation.spec,
            "about": mutation.about,
            "exit_code": mutation.exit_code,
            "constants": [{name: encode_plain(value) for name, value in size} for size in mutation.sizes],
            "total": mutation.total,
            "stopped": mutation.stopped,
            "seconds": round(mutation.seconds, 3),
            "mutants": [{**attrs.asdict(one), "survives": one.survives} for one in mutation.tried],
            "stale": list(mutation.stale),
            "elsewhere": [attrs.asdict(one) for one in mutation.elsewhere],
        }
    )
