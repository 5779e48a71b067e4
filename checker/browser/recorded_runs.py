"""Converts a trace from a search or a file into the list of steps that an explorer link holds.

A trace names actions with their arguments, and of its first state only the state: so the initial state is looked for.  A step
without an action, as other tools write them, is any that leads to its state.
"""

from __future__ import annotations

from typing import Any

from checker.api import check
from checker.browser.links import Taken
from checker.browser.playing import Game, taken_by
from checker.explore.system import State
from checker.lang.errors import CallError
from checker.lang.model import Model
from checker.library.finding import SPECS
from checker.result.codec import decode, encode
from checker.result.trace import Step, Trace
from checker.result.why.refused import find_step
from checker.traces.recorded import Recorded, parse, read_trace

SUFFIX = ".run.json"


def steps_of_file(game: Game, recorded: Recorded) -> tuple[Taken, ...]:
    """The steps of a saved trace."""
    kind = game.system.declaration.state

    def state(number: int) -> State:
        return decode(recorded.steps[number]["state"], kind, f"steps[{number}].state", bounded=False)

    taken = [_beginning(game, state(0))]
    for number, step in enumerate(recorded.steps[1:], start=1):
        name: Any = step["action"]
        if name is not None:
            taken.append((str(name), step.get("arguments", {})))
        elif state(number) != state(number - 1):
            taken.append(_leading(game, state(number - 1), state(number), number))
    return tuple(taken)


def stories(spec: str) -> dict[str, Recorded]:
    """The runs of the library that show something in a spec, by name."""
    files = {file.name.removesuffix(SUFFIX): file for file in sorted((SPECS / "runs").glob(f"*{SUFFIX}"))}
    runs = {name: read_trace(parse(file.read_text(encoding="utf-8"))) for name, file in files.items()}
    return {name: run for name, run in runs.items() if run.spec == spec}


def steps_of_property(game: Game, model: Model[Any], name: str) -> tuple[Taken, ...]:
    """A counterexample of a property, or the way to a `sometimes`, from a check of a model; CallError where there is none."""
    found = check(model, properties=[name])[name]
    if found.trace is None:
        raise CallError(
            "explore/no-run",
            f"there is no run to show for `{name}`",
            why=f"The verdict of a check is: {found.verdict} ({found.evidence}).",
            instead="Leave out `--property` to begin at an initial state.",
        )
    return steps_of_trace(game, found.trace)


def steps_of_trace(game: Game, trace: Trace) -> tuple[Taken, ...]:
    """The steps of a trace of this very model; where it stops for ever, those before."""
    first, *others = trace.steps
    return (_beginning(game, first.state), *(step_taken(step) for step in others if step.action is not None))


def step_taken(step: Step) -> Taken:
    """A step of a trace as a link has it."""
    pairs = zip(step.arguments, step.types, strict=True)
    return str(step.action), {name: encode(value, kind) for (name, value), kind in pairs}


def _beginning(game: Game, state: State) -> Taken:
    """The source of an initial state."""
    found = next((moment.taken for moment in game.starts(None) if moment.state == state), None)
    if found is None:
        raise CallError(
            "explore/no-beginning",
            "the first state of the trace is no initial state of this spec",
            instead="`quorate replay` shows in what they differ.",
        )
    return found


def _leading(game: Game, before: State, after: State, number: int) -> Taken:
    """A step from one state to another."""
    move = find_step(game.system, before, after)
    if move is not None and move.action is not None:
        return taken_by(game.system.declaration.actions[move.action], move.arguments)
    raise CallError(
        "explore/no-step",
        f"no action leads to state {number} of the trace",
        instead="`quorate replay` says what the spec does there instead.",
    )
