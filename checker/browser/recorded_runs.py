"""Converts a trace from a search or a file into the list of steps that an explorer link holds.

Traces record their first state but not how it was built, so the matching initial state is searched for. A
step without an action, as other tools write it, becomes any step that leads to its state.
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
    """Return the steps of a saved trace."""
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
    """Return the library's example traces for a spec, by name."""
    files = {file.name.removesuffix(SUFFIX): file for file in sorted((SPECS / "runs").glob(f"*{SUFFIX}"))}
    runs = {name: read_trace(parse(file.read_text(encoding="utf-8"))) for name, file in files.items()}
    return {name: run for name, run in runs.items() if run.spec == spec}


def steps_of_property(game: Game, model: Model[Any], name: str) -> tuple[Taken, ...]:
    """Check a property, and return the steps of its counterexample or witness; raise CallError if there is none."""
    result = check(model, properties=[name])[name]
    if result.trace is None:
        raise CallError(
            "explore/no-run",
            f"there is no trace to show for `{name}`",
            why=f"The verdict of a check is: {result.verdict} ({result.evidence}).",
            instead="Leave out `--property` to begin at an initial state.",
        )
    return steps_of_trace(game, result.trace)


def steps_of_trace(game: Game, trace: Trace) -> tuple[Taken, ...]:
    """Return the steps of a trace of this model, without any final stuttering."""
    first, *others = trace.steps
    return (_beginning(game, first.state), *(step_taken(step) for step in others if step.action is not None))


def step_taken(step: Step) -> Taken:
    """Encode a step of a trace as it appears in a link."""
    pairs = zip(step.arguments, step.types, strict=True)
    return str(step.action), {name: encode(value, kind) for (name, value), kind in pairs}


def _beginning(game: Game, state: State) -> Taken:
    """Return the initial-state function and the arguments that produce `state`."""
    step = next((moment.taken for moment in game.starts(None) if moment.state == state), None)
    if step is None:
        raise CallError(
            "explore/no-beginning",
            "the first state of the trace is not an initial state of this spec",
            instead="`quorate replay` shows the differences.",
        )
    return step


def _leading(game: Game, before: State, after: State, number: int) -> Taken:
    """Return a step from `before` to `after`; raise CallError if there is none."""
    move = find_step(game.system, before, after)
    if move is not None and move.action is not None:
        return taken_by(game.system.declaration.actions[move.action], move.arguments)
    raise CallError(
        "explore/no-step",
        f"no action leads to state {number} of the trace",
        instead="`quorate replay` says what the spec does there instead.",
    )
