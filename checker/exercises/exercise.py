"""An exercise: a question about a run of a spec, and what counts as an answer.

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

Steps are written as a counterexample prints them.  A teacher may write such a file; those of the course are in `specs/exercises`.
The rule it keeps: a file that is not understood whole is refused, with the key.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Literal, cast, get_args

from attrs import field, fields, frozen

from checker.files.text import read_text
from checker.files.toml import MAX_BYTES, parse_toml
from checker.lang.errors import CallError, Location, suggestion
from checker.library.finding import SPECS

COURSE = SPECS / "exercises"
"""The exercises of the course."""

Kind = Literal["predict", "reach", "too late", "mend", "rests on"]
"""Say what a state holds after a step; lead a run to a state; find the step that could not be mended; write a method; name
assumptions."""

NEEDED: Mapping[str, tuple[str, ...]] = {
    "predict": ("next", "asks"),
    "reach": ("goal",),
    "too late": ("goal",),
    "mend": ("methods", "start"),
    "rests on": ("goal",),
}
"""Keys that a kind has beside those that all have."""


@frozen
class Exercise:
    """A question, and what its judge needs.

    `goal` is a property that is violated, or reached, by the run of an answer; `methods`
    are those that an answer may write, `start` is the file that a student begins with, and
    `allows` is a run that the mended protocol must still take.  `wrong` holds wrong answers, each with a
    part of what is said to them: tests try them, as they try the `solution`.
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
        """What a command line calls the exercise: its name in the course, or its file."""
        return self.id if self.file.parent == COURSE else str(self.file)

    @property
    def assignments(self) -> list[str]:
        """The constants as a command line has them."""
        return [f"{name}={value}" for name, value in self.constants.items()]


KEYS = frozenset(attribute.name for attribute in fields(Exercise)) - {"id", "file"}
TYPES: Mapping[str, type[Any]] = {
    "constants": dict, "place": int, "steps": list, "hints": list, "wrong": list, "methods": list, "allows": list
}  # fmt: skip
"""Of the keys that hold no text."""

LECTURES = ("consensus", "commitment")
"""The lectures of the course, in their order."""


def read_exercise(file: Path) -> Exercise:
    """The exercise in a file; CallError where the file holds none."""
    text = read_text(
        str(file), "exercise/no-file", "`quorate exercise` lists those of the course.", limit=MAX_BYTES
    )
    try:
        data = parse_toml(text)
    except ValueError as error:
        raise malformed(file, f"it is not TOML: {error}") from error
    kind = data.get("kind")
    if kind not in get_args(Kind):
        raise malformed(file, f"`kind` is {kind!r}", suggestion(str(kind), get_args(Kind)))
    for name in ("lecture", "title", "question", "spec", "solution", *NEEDED[str(kind)]):
        if name not in data:
            raise malformed(file, f"it has no `{name}`", f"An exercise of the kind “{kind}” needs one.")
    for name, value in data.items():
        wanted = TYPES.get(name, str)
        if name not in KEYS:
            raise malformed(file, f"`{name}` means nothing there", suggestion(name, KEYS))
        if not isinstance(value, wanted):
            raise malformed(file, f"`{name}` is {value!r}", f"A {wanted.__name__} is expected.")
    given = {
        **data,
        "wrong": tuple(_pair(file, each) for each in data.get("wrong", ())),
        "constants": {name: str(value) for name, value in data.get("constants", {}).items()},
        **{name: tuple(map(str, data.get(name, ()))) for name in ("steps", "hints", "methods", "allows")},
    }
    if (file.parent / given["spec"]).is_file():
        given["spec"] = str(file.parent / given["spec"])  # a spec of one's own lies beside the exercise
    return Exercise(id=file.stem, file=file, **cast(Any, given))


def _pair(file: Path, data: Any) -> tuple[str, str]:
    match data:
        case [str(answer), str(said)]:
            return answer, said
    raise malformed(
        file, f"`wrong` has {data!r}", 'Write pairs: ["an answer", "a part of what is said to it"].'
    )


def course() -> Iterator[Exercise]:
    """The exercises of the course, lecture by lecture."""
    found = map(read_exercise, COURSE.glob("*.toml"))
    yield from sorted(found, key=lambda exercise: (LECTURES.index(exercise.lecture), exercise.place))


def find_exercise(name: str) -> Exercise:
    """The exercise that a name of the course, or the path of a file, means."""
    if name.endswith(".toml"):
        return read_exercise(Path(name))
    known = {file.stem: file for file in COURSE.glob("*.toml")}
    if name not in known:
        raise CallError(
            "exercise/unknown", f"there is no exercise `{name}`", instead=suggestion(name, sorted(known))
        )
    return read_exercise(known[name])


def malformed(file: Path, what: str, instead: str = "") -> CallError:
    """The error for a file that cannot be an exercise."""
    return CallError(
        "exercise/malformed",
        f"`{file.name}` holds no exercise: {what}",
        why="An exercise is a file in TOML; docs/course/README.md has an example.",
        instead=instead or "Compare it with the example.",
        at=Location(str(file), 1),
    )
