"""Whether an answer is right, and what a student should hear.

No judge compares an answer with a stored solution: each asks the spec.  So an answer that nobody thought of is right if the spec says so.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

import attrs
from attrs import frozen

from checker.api import check
from checker.browser.network_capacity import with_room
from checker.browser.playing import Game
from checker.checking.decisive import decisive_step
from checker.checking.drawn_trace import trace_of
from checker.exercises.exercise import Exercise, Kind, malformed
from checker.exercises.runs import answered_run, game_of, given_run, typed
from checker.lang.errors import CallError, counted, suggestion
from checker.lang.model import Model
from checker.lang.show import show
from checker.library.constants import instantiate
from checker.library.finding import find
from checker.result.result import Evidence, PropertyResult
from checker.result.trace import Trace
from checker.surveys.assumptions.audit import audit


@frozen
class Judgement:
    """Whether an answer is right, why, and a run that shows it."""

    right: bool
    said: str
    run: Trace | None = None


def judge(exercise: Exercise, answer: str) -> Judgement:
    """The judgement on an answer.

    Raises CallError for an answer of another form than the exercise asks for, and SpecError for a mistake in a student's spec.
    """
    return JUDGES[exercise.kind](exercise, answer.strip())


# -- say what a state holds --


def predicted(exercise: Exercise, answer: str) -> Judgement:
    """Compare an answer with what the next step leads to."""
    game = game_of(exercise)
    moments = given_run(exercise, game)
    *_, last = typed(game, [exercise.next], after=moments)
    try:
        held = show(part(game.after(moments[-1], last).state, exercise.asks))
    except (LookupError, AttributeError, attrs.exceptions.NotAnAttrsClassError) as error:
        raise malformed(exercise.file, f"the state has no `{exercise.asks}`") from error
    if means_the_same(answer, held):
        return Judgement(True, f"{exercise.asks} = {held}")
    return Judgement(False, f"{exercise.asks} is something else after the step")


def part(state: Any, path: str) -> Any:
    """A part of a state, by its path as a counterexample prints it: `nodes[n2].log`.

    Raises LookupError where the state has no such part.
    """
    for name, key in re.findall(r"\.?(\w+)|\[(.+?)\]", path):
        known = {show(k): v for k, v in state.items()} if key else attrs.asdict(state, recurse=False)
        state = known[key or name]
    return state


def means_the_same(answer: str, held: str) -> bool:
    """Whether two texts mean one value: spaces and capitals do not count, nor the order in a set."""
    one, other = ("".join(text.split()).lower() for text in (answer, held))
    members = _members(one)
    return one == other or (members is not None and members == _members(other))


def _members(text: str) -> list[str] | None:
    """The members of a set, in alphabetical order; None for a text that is no set."""
    if text[:1] != "{" or text[-1:] != "}":
        return None
    found, depth = [""], 0
    for letter in text[1:-1]:
        depth += (letter in "([{") - (letter in ")]}")
        if letter == "," and depth == 0:
            found.append("")
        else:
            found[-1] += letter
    return sorted(found)


# -- lead a run to a state --


def reached(exercise: Exercise, answer: str) -> Judgement:
    """Whether a run violates a property, or comes to where a `sometimes` is true."""
    game = game_of(exercise)
    played = Game(with_room(game.model, exercise.constants))  # as the explorer, whose links are answers
    moments = answered_run(played, answer)
    declaration = played.system.declaration
    kinds = {each.name: each.kind for each in declaration.properties}
    if exercise.goal not in kinds:
        said = f"`{exercise.spec}` has no property `{exercise.goal}` of states or steps"
        raise malformed(exercise.file, said, suggestion(exercise.goal, kinds))
    wanted = kinds[exercise.goal] == "sometimes"
    steps = len(moments) - 1
    shortest = len(given_run(exercise, game)) - 1
    there = next((n for n, each in enumerate(moments) if each.truth.get(exercise.goal) is wanted), None)
    run = trace_of(declaration, [moment.move for moment in moments], "behaviour")
    if there is None:
        is_so = "has not happened yet" if wanted else "is still true"
        return Judgement(False, f"after {steps} steps, `{exercise.goal}` {is_so}", run)
    praise = "no run is shorter" if there <= shortest else f"the shortest run has {shortest}"
    what = "is reached" if wanted else "is violated"
    return Judgement(True, f"`{exercise.goal}` {what} after {there} steps; {praise}", run)


# -- find the step after which it was too late --


def too_late(exercise: Exercise, answer: str) -> Judgement:
    """Compare a number with that of the decisive step."""
    if not answer.isdecimal():
        raise CallError(
            "exercise/no-number",
            f"`{answer}` is no number of a step",
            instead="Give a number, as in 3.",
        )
    game = game_of(exercise)
    moments = given_run(exercise, game)
    decisive = decisive_step(game.system.declaration, [moment.move for moment in moments], exercise.goal)
    if decisive is None:
        raise CallError(
            "exercise/malformed",
            f"`{exercise.spec}` has no correct protocol that refuses a step of this run",
            instead="Give the run of a broken variant.",
        )
    if not 1 <= int(answer) < len(moments):
        raise CallError(
            "exercise/no-number",
            f"there is no step {answer}",
            instead=f"The run has {len(moments) - 1} steps.",
        )
    if int(answer) == decisive.step:
        return Judgement(True, decisive.instead)
    if int(answer) > decisive.step:
        return Judgement(False, "that step is one of the correct protocol, and an earlier one is not")
    return Judgement(False, "the correct protocol can still be saved after that step")


# -- name what a property rests on --


def rests_on(exercise: Exercise, answer: str) -> Judgement:
    """Compare assumptions, given by their numbers, with those without which the property fails."""
    model: Model[Any] = instantiate(find(exercise.spec), exercise.assignments)
    found = audit(model, properties=[exercise.goal], name=exercise.spec)
    needed = {str(number) for number, row in enumerate(found.rows, start=1) if row.violated}
    given = set(re.findall(r"\d+", answer))
    names = [f"{number}: {row.without}" for number, row in enumerate(found.rows, start=1)]
    if strange := {number for number in given if not 1 <= int(number) <= len(names)}:
        raise CallError(
            "exercise/no-assumption",
            f"there is no assumption {', '.join(sorted(strange))}",
            why="There are: " + "; ".join(names) + ".",
            instead="Give their numbers, as in `1 3`, or `none`.",
        )
    if given == needed:
        return Judgement(True, f"without each of them, `{exercise.goal}` fails")
    if more := given - needed:
        return Judgement(False, f"`{exercise.goal}` holds with {names[int(min(more)) - 1]}")
    return Judgement(False, f"{len(needed - given)} more: there is another one without which it fails")


# -- fix a protocol --


def mended(exercise: Exercise, answer: str) -> Judgement:
    """Whether the spec in a file is mended, what to say, and a run that shows a fault."""
    cls = find(answer)
    _only_what_is_asked(exercise, cls)
    result = check(instantiate(cls, exercise.assignments), keep_going=True)
    violated = [prop for prop in result.properties if prop.verdict.evidence is Evidence.VIOLATED]
    for prop in sorted(violated, key=_ease):
        if prop.kind == "sometimes":
            return Judgement(
                False, f"nothing is wrong, and too little happens: `{prop.name}` is never reached"
            )
        steps = "" if prop.trace is None else f" after {counted(len(prop.trace.steps) - 1, 'step')}"
        return Judgement(False, f"`{prop.name}` fails{steps}", prop.trace)
    if not result.holds:
        return Judgement(False, f"the check did not come to an end: {result.stopped}")
    try:
        game = Game(instantiate(cls, exercise.assignments))
        typed(game, exercise.allows)
    except CallError as error:
        return Judgement(False, f"nothing is wrong, and too little happens: {error.problem.what}")
    assert result.states is not None
    return Judgement(True, f"every property holds in all {result.states.distinct:,} states")


def _ease(prop: PropertyResult) -> tuple[bool, int]:
    """Promises about states come first, and of these the shortest run."""
    return prop.kind != "always", 0 if prop.trace is None else len(prop.trace.steps)


def _only_what_is_asked(exercise: Exercise, cls: type[Any]) -> None:
    """Refuse a class that is not of the exercise, or that changes what the exercise does not ask for."""
    base = find(exercise.spec)
    if cls is base or not issubclass(cls, base):
        raise CallError(
            "exercise/other-class",
            f"`{cls.__name__}` is no subclass of `{base.__name__}`",
            instead=f"Begin with the file of `quorate exercise {exercise.id} --start FILE`.",
        )
    written = cls.__mro__[: cls.__mro__.index(base)]  # with the classes that stand between the two
    own = {name for each in written for name in vars(each) if not name.startswith("_")}
    if strange := sorted(own - set(exercise.methods)):
        raise CallError(
            "exercise/other-method",
            f"`{cls.__name__}` also has `{strange[0]}`",
            why="An answer that may change everything can make any property true.",
            instead=f"Write only {' and '.join(f'`{name}`' for name in exercise.methods)}.",
        )


JUDGES: Mapping[Kind, Callable[[Exercise, str], Judgement]] = {
    "predict": predicted,
    "reach": reached,
    "too late": too_late,
    "mend": mended,
    "rests on": rests_on,
}
