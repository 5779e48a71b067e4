"""Converts a trace from a search or a file into the list of steps that an explorer link holds.

Traces record their first state but not how it was built, so the matching initial state is searched for. A
step without an action, as other tools write it, becomes any step that leads to its state.
"""

from typing import Any

from checker.api import check_model
from checker.engine.search.system import State
from checker.engine.why.named_steps import find_step
from checker.explorer.links import NamedStep
from checker.explorer.simulator import Simulator, encode_step
from checker.lang.errors import CallError
from checker.lang.model import Model
from checker.library.discovery import SPECS
from checker.result.codec import decode_recorded, encode
from checker.result.trace import Step, Trace
from checker.tools.replay.recorded import RecordedTrace, parse, read_trace
from checker.tools.replay.tabulated import find_start, list_steps, require_tabulated

SUFFIX = ".run.json"

COUNTEREXAMPLE, COUNTEREXAMPLES = "counterexample", SPECS / "runs" / "counterexamples"
"""The name of the stored trace of a reference's broken variant, and the folder of those. A browser could not search for them."""


def steps_of_file(simulator: Simulator, recorded: RecordedTrace) -> tuple[NamedStep, ...]:
    """Return the steps of a saved trace."""
    simulator = simulator.for_steps(list_steps(recorded))
    declaration = simulator.system.declaration
    if declaration.tabulation is not None:
        require_tabulated(declaration, recorded)
        return _find_tabulated_start(simulator, recorded), *list_steps(recorded)
    kind = declaration.state

    def state(number: int) -> State:
        return decode_recorded(recorded.steps[number]["state"], kind, f"steps[{number}].state", bounded=False)

    taken = [_find_initial_step(simulator, state(0))]
    for number, step in enumerate(recorded.steps[1:], start=1):
        name: Any = step["action"]
        if name is not None:
            taken.append((str(name), step.get("arguments", {})))
        elif state(number) != state(number - 1):
            taken.append(_infer_step(simulator, state(number - 1), state(number), number))
    return tuple(taken)


def load_featured() -> dict[str, RecordedTrace]:
    """Return the library's featured traces, by name."""
    files = {file.name.removesuffix(SUFFIX): file for file in sorted((SPECS / "runs").glob(f"*{SUFFIX}"))}
    return {name: read_trace(parse(file.read_text(encoding="utf-8"))) for name, file in files.items()}


def load_examples(spec: str) -> dict[str, RecordedTrace]:
    """Return the featured traces of one spec by name, or else its stored counterexample."""
    examples = {name: trace for name, trace in load_featured().items() if trace.spec == spec}
    if not examples and (file := COUNTEREXAMPLES / f"{spec}{SUFFIX}").is_file():
        return {COUNTEREXAMPLE: read_trace(parse(file.read_text(encoding="utf-8")))}
    return examples


def steps_of_property(simulator: Simulator, model: Model[Any], name: str) -> tuple[NamedStep, ...]:
    """Check a property, and return the steps of its counterexample or witness; raise CallError if there is none."""
    result = check_model(model, properties=[name])[name]
    if result.trace is None:
        raise CallError(
            "explore/no-run",
            f"there is no trace to show for `{name}`",
            why=f"The verdict of a check is: {result.verdict} ({result.evidence}).",
            instead="Leave out `--property` to begin at an initial state.",
        )
    return steps_of_trace(simulator, result.trace)


def steps_of_trace(simulator: Simulator, trace: Trace) -> tuple[NamedStep, ...]:
    """Return the steps of a trace of this model, without any final stuttering."""
    first, *others = trace.steps
    steps = [encode_trace_step(step) for step in others if step.action is not None]
    if (tables := getattr(first.state, "__quorate_tables__", None)) is not None:
        return ("start", {"number": tables.initial().index(first.state)}), *steps
    return _find_initial_step(simulator, first.state), *steps


def encode_trace_step(step: Step) -> NamedStep:
    """Encode a step of a trace as it appears in a link."""
    pairs = zip(step.arguments, step.types, strict=True)
    return str(step.action), {name: encode(value, kind) for (name, value), kind in pairs}


def _find_initial_step(simulator: Simulator, state: State) -> NamedStep:
    """Return the initial-state function and the arguments that produce `state`."""
    step = next((each.taken for each in simulator.starts(None) if each.state == state), None)
    if step is None:
        raise _no_beginning_error()
    return step


def _find_tabulated_start(simulator: Simulator, recorded: RecordedTrace) -> NamedStep:
    starts = list(simulator.starts(None))
    index = find_start(simulator.system.declaration, [start.state for start in starts], recorded)
    if index is None:
        raise _no_beginning_error()
    return starts[index].taken


def _no_beginning_error() -> CallError:
    return CallError(
        "explore/no-beginning",
        "the first state of the trace is not an initial state of this spec",
        instead="`quorate replay` shows the differences.",
    )


def _infer_step(simulator: Simulator, before: State, after: State, number: int) -> NamedStep:
    """Return a step from `before` to `after`; raise CallError if there is none."""
    move = find_step(simulator.system, before, after)
    if move is not None and move.action is not None:
        return encode_step(simulator.system.declaration.actions[move.action], move.arguments)
    raise CallError(
        "explore/no-step",
        f"no action leads to state {number} of the trace",
        instead="`quorate replay` shows what the spec does at that step instead.",
    )
