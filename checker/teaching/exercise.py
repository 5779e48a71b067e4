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

docs/teaching.md describes every key. Lecturers can write their own files; the course's are in `specs/exercises`. A file
with an unknown or malformed key is rejected, and the error names the key.
"""

from collections.abc import Iterator, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, Literal, cast, get_args

from attrs import field, fields, frozen

from checker.files.text import read_text
from checker.files.toml import MAX_BYTES, parse_toml
from checker.lang.errors import MANUAL, CallError, Location, suggestion
from checker.lang.model import Model
from checker.library.discovery import SPECS, file_and_name, find

COURSE = SPECS / "exercises"
"""The folder with the course's exercises."""

Kind = Literal["predict", "reach", "too late", "fix", "assumptions", "lab"]
"""The types of exercise: predict a value, reach a state, find the decisive step, fix a method, name the
assumptions that a property needs, write a whole protocol.
"""

REQUIRED_KEYS: Mapping[str, tuple[str, ...]] = {
    "predict": ("spec", "next", "asks"),
    "reach": ("spec", "goal"),
    "too late": ("spec", "goal"),
    "fix": ("spec", "methods", "start"),
    "assumptions": ("spec", "goal"),
    "lab": ("lab",),
}
"""The additional keys that each type of exercise requires."""

FIX_KEYS = ("role", "sizes", "hidden_sizes", "sees", "properties", "bounds", "max_states")
"""The keys that only "fix" exercises use. Ignoring one elsewhere would check less than its author expects."""

LECTURE_TITLES: Mapping[str, str] = {
    "consensus": "Consensus",
    "failover": "Failure detection and failover",
    "recovery": "Redundancy, retry and recovery",
    "commitment": "Atomic commitment",
    "locks": "Locks",
    "counters": "Counters",
    "consistency": "Consistency models",
}
"""The chapters of the course by id, in teaching order."""

LECTURES = tuple(LECTURE_TITLES)


@frozen
class Exercise:
    """A question, and the data needed to grade answers to it. docs/teaching.md describes the fields.

    `sees` is None if a method may read all of its arguments. `lab` is the `[lab]` table, which
    `checker.teaching.labs` interprets.
    """

    id: str
    kind: Kind
    lecture: str
    title: str
    question: str
    spec: str = ""
    solution: str = ""
    place: int = 0
    constants: Mapping[str, str] = field(factory=dict)
    steps: tuple[str, ...] = ()
    trace: str = ""
    next: str = ""
    asks: str = ""
    goal: str = ""
    methods: tuple[str, ...] = ()
    role: str = ""
    start: str = ""
    allows: tuple[str, ...] = ()
    hints: tuple[str, ...] = ()
    wrong: tuple[tuple[str, str], ...] = ()
    file: Path = field(default=COURSE, eq=False)
    points: float = 1
    sizes: tuple[Mapping[str, str], ...] = ()
    hidden_sizes: tuple[Mapping[str, str], ...] = ()
    sees: tuple[str, ...] | None = None
    properties: tuple[str, ...] = ()
    bounds: tuple[str, ...] = ()
    max_states: int = 100_000
    right: tuple[str, ...] = ()
    files: tuple[str, ...] = ()
    lab: Mapping[str, Any] = field(factory=dict)

    @property
    def name(self) -> str:
        """The exercise's name on the command line: its id in the course, or its path."""
        return self.id if self.file.parent == COURSE else str(self.file)

    @property
    def assignments(self) -> list[str]:
        """The constants as NAME=VALUE."""
        return format_assignments(self.constants)

    @cached_property
    def model_class(self) -> type[Model[Any]]:
        """The spec. It is imported once, because a new class would lose the types that a trace has widened."""
        return find(self.spec)


def format_assignments(constants: Mapping[str, str]) -> list[str]:
    """Format constants as NAME=VALUE."""
    return [f"{name}={value}" for name, value in constants.items()]


KEYS = frozenset(attribute.name for attribute in fields(Exercise)) - {"id", "file"}
TEXT_LISTS = ("steps", "hints", "methods", "allows", "sees", "properties", "bounds", "right", "files")
SIZE_LISTS = ("sizes", "hidden_sizes")
TYPES: Mapping[str, tuple[type[Any], ...]] = {
    **dict.fromkeys((*TEXT_LISTS, *SIZE_LISTS, "wrong"), (list,)),
    **dict.fromkeys(("constants", "lab"), (dict,)),
    **dict.fromkeys(("place", "max_states"), (int,)),
    "points": (int, float),
}
"""The types of the keys whose values are not strings."""

MAX_POINTS = 1_000_000


def read_exercise_table(file: Path) -> dict[str, Any]:
    """Return the keys of an exercise file as they are written; raise CallError if it is not TOML."""
    text = read_text(
        str(file),
        "exercise/no-file",
        "`quorate exercise` lists the exercises of the course.",
        limit=MAX_BYTES,
    )
    try:
        return parse_toml(text)
    except ValueError as error:
        raise malformed_error(file, f"it is not TOML: {error}") from error


def read_exercise(file: Path) -> Exercise:
    """Read an exercise file; raise CallError if it is malformed."""
    data = read_exercise_table(file)
    _validate_keys(file, data)
    values = {
        **data,
        "wrong": tuple(_parse_wrong_answer(file, each) for each in data.get("wrong", ())),
        "constants": _parse_constants(file, "constants", data.get("constants", {})),
        **{name: tuple(map(str, data[name])) for name in TEXT_LISTS if name in data},
        **{
            name: tuple(_parse_constants(file, name, size) for size in data.get(name, ()))
            for name in SIZE_LISTS
        },
    }
    if "spec" in data and (file.parent / file_and_name(data["spec"])[0]).is_file():
        values["spec"] = str(file.parent / data["spec"])  # a lecturer's own spec is next to the exercise
    return Exercise(id=file.stem, file=file, **cast(Any, values))


def _validate_keys(file: Path, data: Mapping[str, Any]) -> None:
    kind = data["kind"]
    if kind not in get_args(Kind):
        raise malformed_error(file, f"`kind` is {kind!r}", suggestion(str(kind), get_args(Kind)))
    for name in ("lecture", "title", "question", *REQUIRED_KEYS[kind]):
        if name not in data:
            raise malformed_error(file, f"it has no `{name}`", f"An exercise of the kind “{kind}” needs one.")
    for name, value in data.items():
        expected = TYPES.get(name, (str,))
        if name not in KEYS:
            raise malformed_error(file, f"`{name}` is not a known key", suggestion(name, KEYS))
        if type(value) not in expected:
            raise malformed_error(file, f"`{name}` is {value!r}", f"A {expected[-1].__name__} is expected.")
        if name in FIX_KEYS and kind != "fix":
            raise malformed_error(file, f"`{name}` has no effect on the kind “{kind}”", "Remove it.")
    if not 0 < data.get("points", 1) <= MAX_POINTS:
        raise malformed_error(file, f"`points` is {data['points']}", f"Give above 0, up to {MAX_POINTS:,}.")
    if data.get("max_states", 1) < 1:
        raise malformed_error(file, f"`max_states` is {data['max_states']}", "Give at least 1.")


def _parse_constants(file: Path, key: str, data: Any) -> dict[str, str]:
    if not isinstance(data, dict):
        raise malformed_error(file, f"`{key}` has {data!r}", "Write tables of constants: [{ rms = 4 }].")
    return {name: str(value) for name, value in data.items()}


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
    if name.lower().endswith(".toml"):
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
        why=f"An exercise is a TOML file; {MANUAL}/teaching.md has an example.",
        instead=instead or "Compare it with the example.",
        at=Location(str(file), 1),
    )
