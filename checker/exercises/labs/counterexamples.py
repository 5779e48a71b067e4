"""Confirms a failure on fresh nodes, and turns it into the reason and the trace that a student sees."""

from __future__ import annotations

from collections.abc import Sequence

from attrs import frozen

from checker.exercises.labs.search import Failure
from checker.exercises.labs.system import Outcome, Packet, Run, Stall, System, Violation
from checker.implementations import interface
from checker.implementations.audit import Auditor
from checker.implementations.labels import format_data, format_fields
from checker.implementations.table import Start
from checker.lang.types import RecordType
from checker.result.trace import Event, Lane, Step, Trace

MAX_LABEL = 160


@frozen
class Opaque:
    """The state in a trace of a lab. The grader sees only what nodes do."""


def explain(system: System, failure: Failure) -> tuple[str, Trace]:
    """Return the reason for a failure and its trace. Raises CallError if fresh nodes behave otherwise."""
    if isinstance(failure.cause, Violation):
        _confirm(system, failure.trace)
        trace, _ = _build_trace(system, failure.trace, len(failure.trace))
        return f"Violates {failure.cause.property}: {failure.cause.reason}", trace
    prefix = Run(system)
    for number in failure.trace:
        prefix.take(number)
    run = Run(system, prefix.state, prefix.trace)
    try:
        system.environment.recover(run, failure.variant)
    except Stall as stall:
        _confirm(system, run.trace)
        trace, faulty = _build_trace(system, run.trace[: stall.shown], len(failure.trace))
        notes = [f"No progress: {stall.reason}"]
        if faulty:
            notes.append(f"The messages in flight after step {faulty} were lost.")
        if run.down:
            notes.append(
                f"At the end, {', '.join(system.environment.names[x] for x in sorted(run.down))} stopped."
            )
        return " ".join([*notes, "The trace ends with the first round."]), trace
    raise AssertionError("the table is memoised, so a stall must recur")


def _confirm(system: System, trace: Sequence[int]) -> None:
    run, auditor = Run(system), Auditor(system.table)
    events: dict[int, list[interface.Event]] = {node: [] for node in range(len(system.table.booted))}
    for number in trace:
        result = system.step(run.state, number)
        assert result is not None
        run.state, outcome = result
        if outcome.event is not None and not isinstance(outcome.event, Start):
            events[system.actions.values[number][1]].append(outcome.event)
    for node, history in events.items():
        auditor.compare(node, history)


def _build_trace(system: System, numbers: Sequence[int], prefix: int) -> tuple[Trace, int]:
    """Return the trace without idle steps, and how many of the first `prefix` steps it shows."""
    lanes = tuple(map(Lane, system.environment.names))
    state, shown = system.initial, 0
    steps = [Step(None, (), Opaque())]
    sent = dict.fromkeys(system.first_packets, 0)
    for index, number in enumerate(numbers):
        action, result = system.actions.values[number], system.step(state, number)
        assert result is not None
        after, outcome = result
        effects = _format_effects(outcome, lanes)
        if isinstance(action, Packet):
            label, sender = format_fields(action.message), lanes[action.sender]
        else:
            label, sender = (
                system.environment.format_move(system.histories.values[state.history], action),
                None,
            )
        is_idle = index >= prefix and outcome.row is not None and after.locals == state.locals and not effects
        state = after
        if not is_idle:
            text = "; ".join(_clip(part) for part in (label, *effects))
            steps.append(Step("step", (), Opaque(), Event(lanes[action[1]], text, sender, sent.get(number))))
            sent.update(dict.fromkeys(outcome.packets, len(steps) - 1))
            shown += index < prefix
    return Trace("counterexample", tuple(steps), RecordType(Opaque, ()), lanes), shown


def _format_effects(outcome: Outcome, lanes: Sequence[str]) -> list[str]:
    if outcome.row is None:
        return []
    receivers: dict[str, list[str]] = {}
    for to, message in outcome.row.sends:
        receivers.setdefault(format_fields(message), []).append(lanes[to])
    effects = [f"sends {message} to {', '.join(names)}" for message, names in receivers.items()]
    for output in outcome.row.outputs:
        if isinstance(output, interface.Reply):
            effects.append(f"returns {format_data(output.value)}")
    return effects


def _clip(text: str) -> str:
    """Keep a solution's text short, and free of terminal escapes."""
    printable = "".join(letter if letter.isprintable() else "?" for letter in text)
    return printable if len(printable) <= MAX_LABEL else f"{printable[:MAX_LABEL]}..."
