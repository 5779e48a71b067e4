"""Reads exercise files. An exercise is a question about a spec, with the data needed to grade an answer.

    kind = "predict"
    lecture = "commitment"
    title = "What the manager has heard"
    question = "Which resource managers has the transaction manager heard from after the next step?"
    spec = "two-phase-commit"
    constants = { rms = "2" }
    steps = ["rm_prepares(rm1)"]
    next = "tm_receives_prepared(rm1)"
    asks = "heard"
    hints = ["A message is in `sent` before anybody has read it."]
    solution = "{rm1}"
    wrong = [["{}", "something else"]]

Steps are written as a counterexample prints them. Teachers can write their own files; the course's are in
`specs/exercises`. A file with an unknown or malformed key is rejected, and the error names the key.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Literal, cast, get_args

from attrs import field, fields, frozen

from checker.files.text import read_text
from checker.files.toml import MAX_BYTES, parse_toml
from checker.lang.errors import CallError, Location, suggestion
from checker.library.discovery import SPECS

COURSE = SPECS / "exercises"
"""The folder with the course's exercises."""

Kind = Literal["predict", "reach", "too late", "fix", "assumptions"]
"""The types of exercise: predict a value, reach a state, find the decisive step, fix a method, name the
assumptions that a property needs.
"""

KIND_ALIASES: Mapping[str, Kind] = {"mend": "fix", "rests on": "assumptions"}
"""Other names that exercise files may use for a kind."""

REQUIRED_KEYS: Mapping[str, tuple[str, ...]] = {
    "predict": ("next", "asks"),
    "reach": ("goal",),
    "too late": ("goal",),
    "fix": ("methods", "start"),
    "assumptions": ("goal",),
}
"""The additional keys that each type of exercise requires."""


@frozen
class Exercise:
    """A question, and the data needed to grade answers to it.

    `goal` is the property that an answer's trace must violate or reach. `methods` are the methods that an
    answer may override, `start` is the starter file, and `allows` is a trace that the fixed protocol must
    still allow. `wrong` lists wrong answers, each with a fragment of the expected feedback; tests try them
    along with the `solution`.
    """

    id: str
    kind: Kind
    lecture: str
    title: str
    question: str
    spec: str
    solution: str
    place: int = 0
    constants: Mapping[str, str] = field(factory=dict)
    steps: tuple[str, ...] = ()
    trace: str = ""
    next: str = ""
    asks: str = ""
    goal: str = ""
    methods: tuple[str, ...] = ()
    start: str = ""
    allows: tuple[str, ...] = ()
    hints: tuple[str, ...] = ()
    wrong: tuple[tuple[str, str], ...] = ()
    file: Path = field(default=COURSE, eq=False)

    @property
    def name(self) -> str:
        """The exercise's name on the command line: its id in the course, or its path."""
        return self.id if self.file.parent == COURSE else str(self.file)

    @property
    def assignments(self) -> list[str]:
        """The constants as NAME=VALUE."""
        return [f"{name}={value}" for name, value in self.constants.items()]


KEYS = frozenset(attribute.name for attribute in fields(Exercise)) - {"id", "file"}
TYPES: Mapping[str, type[Any]] = {
    "constants": dict, "place": int, "steps": list, "hints": list, "wrong": list, "methods": list, "allows": list
}  # fmt: skip
"""The types of the keys whose values are not strings."""

LECTURES = ("consensus", "commitment")
"""The lectures of the course, in their order."""


def read_exercise(file: Path) -> Exercise:
    """Read an exercise file; raise CallError if it is malformed."""
    text = read_text(
        str(file),
        "exercise/no-file",
        "`quorate exercise` lists the exercises of the course.",
        limit=MAX_BYTES,
    )
    try:
        data = parse_toml(text)
    except ValueError as error:
        raise malformed_error(file, f"it is not TOML: {error}") from error
    kind = data.get("kind")
    kind = data["kind"] = KIND_ALIASES.get(str(kind), kind)
    if kind not in get_args(Kind):
        raise malformed_error(file, f"`kind` is {kind!r}", suggestion(str(kind), get_args(Kind)))
    for name in ("lecture", "title", "question", "spec", "solution", *REQUIRED_KEYS[str(kind)]):
        if name not in data:
            raise malformed_error(file, f"it has no `{name}`", f"An exercise of the kind “{kind}” needs one.")
    for name, value in data.items():
        expected = TYPES.get(name, str)
        if name not in KEYS:
            raise malformed_error(file, f"`{name}` is not a known key", suggestion(name, KEYS))
        if not isinstance(value, expected):
            raise malformed_error(file, f"`{name}` is {value!r}", f"A {expected.__name__} is expected.")
    values = {
        **data,
        "wrong": tuple(_parse_wrong_answer(file, each) for each in data.get("wrong", ())),
        "constants": {name: str(value) for name, value in data.get("constants", {}).items()},
        **{name: tuple(map(str, data.get(name, ()))) for name in ("steps", "hints", "methods", "allows")},
    }
    if (file.parent / values["spec"]).is_file():
        values["spec"] = str(file.parent / values["spec"])  # a teacher's own spec is next to the exercise
    return Exercise(id=file.stem, file=file, **cast(Any, values))


def _parse_wrong_answer(file: Path, data: Any) -> tuple[str, str]:
    match data:
        case [str(answer), str(feedback)]:
            return answer, feedback
    raise malformed_error(
        file, f"`wrong` has {data!r}", 'Write pairs: ["an answer", "a fragment of the expected feedback"].'
    )


def course() -> Iterator[Exercise]:
    """Yield the course's exercises in teaching order."""
    exercises = map(read_exercise, COURSE.glob("*.toml"))
    yield from sorted(exercises, key=lambda exercise: (LECTURES.index(exercise.lecture), exercise.place))


def find_exercise(name: str) -> Exercise:
    """Load an exercise by its id in the course or by its path."""
    if name.endswith(".toml"):
        return read_exercise(Path(name))
    files = {file.stem: file for file in COURSE.glob("*.toml")}
    if name not in files:
        raise CallError(
            "exercise/unknown", f"there is no exercise `{name}`", instead=suggestion(name, sorted(files))
        )
    return read_exercise(files[name])


def malformed_error(file: Path, what: str, instead: str = "") -> CallError:
    """Build the error for a malformed exercise file."""
    return CallError(
        "exercise/malformed",
        f"`{file.name}` is not a valid exercise: {what}",
        why="An exercise is a TOML file; docs/course/README.md has an example.",
        instead=instead or "Compare it with the example.",
        at=Location(str(file), 1),
    )
