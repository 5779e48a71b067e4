"""Replays a recorded trace against a spec, step by step.

`replay` stops at the first step that the model cannot take, and reports the step, the reason and the enabled
alternatives. The loop of a lasso must also close.
"""

from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from attrs import field, frozen

from checker.engine.declare import declare_tabulated, lift_caps
from checker.engine.reference.system import ReferenceSystem
from checker.engine.reference.watchdog import with_watchdog
from checker.engine.search.system import Arguments, State
from checker.engine.why.named_steps import (
    StepRefused,
    decode_arguments,
    describe_enabled_steps,
    find_action,
    find_step,
    take_step,
)
from checker.frontend.declared import Declaration
from checker.frontend.display.changes import Change, changes
from checker.lang.errors import CallError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.plain import is_guessed
from checker.result.codec import decode_recorded, require_in_bounds
from checker.result.exploration import Move
from checker.tools.replay.conclusion import conclusion, is_violated
from checker.tools.replay.migration import migrate
from checker.tools.replay.recorded import RESULT_SCHEMA as RESULT_SCHEMA
from checker.tools.replay.recorded import RUN_SCHEMA as RUN_SCHEMA
from checker.tools.replay.recorded import TRACE_SCHEMA as TRACE_SCHEMA
from checker.tools.replay.recorded import RecordedTrace as RecordedTrace
from checker.tools.replay.recorded import read_trace as read_trace
from checker.tools.replay.recorded import rename_property
from checker.tools.replay.tabulated import (
    MAX_ADDED_STEPS,
    RUNS_ON,
    align_step,
    find_start,
    list_steps,
    needs_tables,
    require_tabulated,
)
from checker.tools.validate.partial_values import PartialText


@frozen
class Divergence:
    """The step at which a trace diverges from the spec, with what went wrong and why.

    `differences` lead from the recorded state to the spec's state, and `available` lists the steps that are
    enabled instead. `refused` is true if the spec cannot take the step at all.
    """

    step: int
    what: str
    why: tuple[str, ...] = ()
    differences: tuple[Change, ...] = ()
    available: tuple[str, ...] = ()
    refused: bool = False


@frozen
class Replay:
    """The result of a replay. `behaviour` is the part that was replayed, and `conclusion` describes the
    trace's property at its end.

    For a lasso, `loop` is the index at which the loop starts, and `round` describes the loop's steps.

    `reproduced` says whether the replayed part violates the safety property `name`, and is None for any other
    trace. The states of `behaviour` are those of `declaration`.
    """

    model: str
    steps: int
    followed: int
    divergence: Divergence | None
    conclusion: tuple[str, ...] = ()
    loop: int | None = None
    round: tuple[str, ...] = ()
    behaviour: tuple[Move, ...] = ()
    name: str | None = None
    reproduced: bool | None = None
    declaration: Declaration | None = field(default=None, eq=False, repr=False)

    def __bool__(self) -> bool:
        return self.divergence is None


# -- replaying --


@with_watchdog
@restart_if_outgrown
def replay(declaration: Declaration, recorded: RecordedTrace) -> Replay:
    """Replay a trace in a model; raise CallError if its values do not fit the model's types."""
    recorded = rename_property(recorded, type(declaration.model))
    if needs_tables(declaration, list_steps(recorded)):
        declaration = declare_tabulated(declaration.model)
    declaration = lift_caps(declaration)
    if declaration.tabulation is not None:
        return _Replayer(declaration, recorded).run_tabulated()
    return _Replayer(declaration, migrate(declaration, recorded)).run()


class _Replayer:
    """The state of a replay in progress."""

    def __init__(self, declaration: Declaration, recorded: RecordedTrace) -> None:
        self.declaration = declaration
        self.recorded = recorded
        self.system = ReferenceSystem(declaration)
        self.behaviour: list[Move] = []
        self.loop: int | None = None  # an index into `behaviour`, which omits stuttering

    def run(self) -> Replay:
        for number, step in enumerate(self.recorded.steps):
            # A counterexample may end in a state that is out of bounds, if the spec itself gets there.
            is_end = number == len(self.recorded.steps) - 1 and self.recorded.loop is None
            kind, path = self.declaration.state, f"steps[{number}].state"
            self._widen_guesses(step)
            state = (
                decode_recorded(step["state"], kind, path, bounded=not is_end) if "state" in step else None
            )
            divergence = self._match_initial(state) if number == 0 else self._replay_step(number, step, state)
            if divergence is not None:
                if state is not None and not is_guessed(kind):
                    require_in_bounds(state, kind, path)
                return self._finish(divergence)
            if number == self.recorded.loop:
                self.loop = len(self.behaviour) - 1
        return self._finish(self._check_lasso())

    def run_tabulated(self) -> Replay:
        """Follow the steps alone. Another version of the code may store other values, and still have the bug."""
        require_tabulated(self.declaration, self.recorded)
        initial = list(self.system.initial())
        if (start := find_start(self.declaration, initial, self.recorded)) is None:
            return self._finish(Divergence(0, "the recorded state is not an initial state"))
        self.behaviour.append(Move(initial[start]))
        self.loop = 0 if self.recorded.loop == 0 else None
        has_whole_turns = self.recorded.loop is None and all(
            data.get("step") != RUNS_ON for _, data in list_steps(self.recorded)
        )
        for number, step in enumerate(self.recorded.steps[1:], start=1):
            moves = align_step(
                self.system, self.behaviour[-1].state, step["action"], step.get("arguments", {})
            )
            if moves is None:
                return self._finish(self._replay_step(number, step, None))
            for index, arguments in moves:
                if (divergence := self._take(number, index, arguments, None)) is not None:
                    return self._finish(divergence)
            if has_whole_turns and moves:
                self._finish_turn(*moves[-1])
            if number == self.recorded.loop:
                self.loop = len(self.behaviour) - 1
        return self._finish(self._check_lasso())

    def _finish_turn(self, index: int, arguments: Arguments) -> None:
        """Let the process of a step run on until it waits."""
        step = index, (*arguments[:-1], RUNS_ON)
        for _ in range(MAX_ADDED_STEPS):
            successors = self.system.successors(self.behaviour[-1].state)
            self.behaviour += [
                Move(after, index, own) for action, own, after in successors if (action, own) == step
            ]

    def _widen_guesses(self, step: Mapping[str, Any]) -> None:
        """Raise Outgrown unless the types hold whatever the spec can do in a step. Only then can it be decoded."""
        if self.behaviour and self.declaration.adapter is not None:
            before = self.behaviour[-1].state
            for index, name in enumerate(self.system.action_names):
                if step["action"] in (name, None):
                    for _, after in self.system.transitions(index, before):
                        self.system.fault(after, before)

    def _finish(self, divergence: Divergence | None) -> Replay:
        steps, followed = len(self.recorded.steps) - 1, len(self.behaviour) - 1
        if self.declaration.tabulation is not None:  # steps may have been added or dropped
            followed = steps if divergence is None else divergence.step - 1
        name = self.recorded.property
        return Replay(
            model=self.declaration.name,
            steps=steps,
            followed=max(followed, 0),
            divergence=divergence,
            conclusion=() if divergence else conclusion(self.declaration, self.behaviour, name, self.loop),
            loop=self.loop,
            round=() if divergence else self._describe_loop(),
            behaviour=tuple(self.behaviour),
            name=name,
            reproduced=is_violated(self.declaration, self.behaviour, name),
            declaration=self.declaration,
        )

    def _match_initial(self, state: State | None) -> Divergence | None:
        initial = list(dict.fromkeys(self.system.initial()))
        if state is None:
            if len(initial) > 1:
                raise CallError(
                    "replay/no-trace",
                    f"the trace has no initial state, and the spec has {len(initial):,} initial states",
                    instead="Add `state` to the first step, as `quorate check --save-trace` does.",
                )
            state = initial[0]
        if state in initial:
            self.behaviour.append(Move(state))
            return None
        closest = min((self._compare(state, other) for other in initial), key=len, default=())
        subject = "the nearest initial state" if len(initial) > 1 else "the initial state"
        return Divergence(
            0, "the recorded state is not an initial state", (f"{subject} of the spec differs:",), closest
        )

    def _replay_step(self, number: int, step: Mapping[str, Any], state: State | None) -> Divergence | None:
        name = step["action"]
        if name is None:
            assert state is not None, "the reader rejects steps that have neither an action nor a state"
            return self._take_any(number, state)
        try:
            index = find_action(self.declaration, str(name))
            action = self.declaration.actions[index]
            arguments = decode_arguments(action, step.get("arguments", {}), f"steps[{number}].arguments.")
            return self._take(number, index, arguments, state)
        except StepRefused as refusal:
            available = describe_enabled_steps(self.system, self.behaviour[-1].state)
            return Divergence(
                number, f"the spec cannot {refusal.what}", refusal.why, (), available, refused=True
            )

    def _take(self, number: int, index: int, arguments: Arguments, state: State | None) -> Divergence | None:
        """Take a step and compare its successor with the recorded state, if there is one."""
        before = self.behaviour[-1].state
        successor = take_step(self.system, index, arguments, before)
        if state is None or (state == successor and is_guessed(self.declaration.state)):
            fault = self.system.fault(successor, before)
            ends_counterexample = number == len(self.recorded.steps) - 1 and self.recorded.property
            if fault is not None and not (fault.bound and ends_counterexample):
                what = f"{self.system.describe(index, arguments)} would leave the bounds of a type"
                return Divergence(number, what, (f"{fault.path}: {fault.bound or fault.expected}",))
            state = successor
        if successor != state:
            what = f"{self.system.describe(index, arguments)} does not lead to the recorded state"
            differs = ("differences, from the recorded value to the spec's:",)
            return Divergence(number, what, differs, self._compare(state, successor))
        self.behaviour.append(Move(state, index, arguments))
        return None

    def _take_any(self, number: int, state: State) -> Divergence | None:
        """Take any step that leads to `state`. A stuttering step is also allowed."""
        before = self.behaviour[-1].state
        if state == before:
            return None
        if (move := find_step(self.system, before, state)) is not None:
            self.behaviour.append(move)
            return None
        differences = (self._compare(state, after) for _, _, after in self.system.successors(before))
        closest = min(differences, key=len, default=None)
        differs = () if closest is None else ("the nearest next state of the spec differs:",)
        what = "no action leads to the recorded state"
        return Divergence(
            number, what, differs, closest or (), describe_enabled_steps(self.system, before), refused=True
        )

    def _compare(self, recorded: State, actual: State) -> tuple[Change, ...]:
        """Return the differences between two states, including where each process is."""
        view = self.system.processes
        differences = [*changes(view.visible(recorded), view.visible(actual))]
        for instance in view.instances:
            old, new = ("; ".join(view.whereabouts(state, [instance])) for state in (recorded, actual))
            if old != new:
                differences.append(Change(instance.name, PartialText(old), PartialText(new)))
        return tuple(differences or changes(recorded, actual))

    # -- lassos --

    def _check_lasso(self) -> Divergence | None:
        """Check that a lasso has no stuttering step and that its loop closes; return the divergence if not."""
        loop = self.loop
        if loop is None:
            return None
        states = [move.state for move in self.behaviour]
        for number, (before, after) in enumerate(pairwise(states), start=1):
            if before == after:
                what = f"{self._describe_step(number)} changes nothing, so it cannot be a step of a lasso"
                return Divergence(number, what, ("every step of a lasso must change the state",))
        if states[loop] == states[-1]:
            return None
        why = f"the last state should be state {loop} again, but differs from it in:"
        return Divergence(
            len(states) - 1, "the loop does not close", (why,), self._compare(states[loop], states[-1])
        )

    def _describe_step(self, number: int) -> str:
        move = self.behaviour[number]
        assert move.action is not None
        return self.system.describe(move.action, move.arguments)

    def _describe_loop(self) -> tuple[str, ...]:
        """Describe the steps of the loop."""
        if self.loop is None:
            return ()
        return tuple(self._describe_step(n) for n in range(self.loop + 1, len(self.behaviour)))
