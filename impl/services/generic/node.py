"""A node that survives mistakes in its protocol.

Invariant: a step takes effect only if its handler returns, and its state and effects can be read back after
encoding. Any other step is dropped whole and logged, like a lost message. Its timer is set again, as if it had not fired.
"""

import traceback
from collections.abc import Iterable
from functools import partial
from typing import Any

from attrs import frozen

from checker.lang import NodeProtocol, Request, SetTimer, Start, Timeout, tracked
from checker.lang.errors import CallError
from checker.lang.plain import build
from impl.codec import Malformed
from impl.countdowns import DEFAULT_TICK_S, TimedNode
from impl.monitoring.logs import Log, RepeatFilter
from impl.node import Batch, Effect, Event, FieldChange, Input, Instance
from impl.services.generic.exact_types import ExactType
from impl.services.generic.in_place import InPlaceState
from impl.services.generic.notation import format_value
from impl.services.generic.types import Types
from impl.storage.patches import diff

STEP_FAILED = "a step of the protocol failed"
"""The log event for a dropped step."""


@frozen
class Failed:
    """The answer to a request whose step was dropped."""

    why: str


class StepError(Exception):
    """A handler raised an exception, or returned something that its types do not allow."""


class CheckedNode(TimedNode):
    """A node that drops and logs the steps that fail."""

    def __init__(
        self, types: Types, me: Any, log: Log, *, reads_back: bool = True, tick_s: float = DEFAULT_TICK_S
    ) -> None:
        super().__init__(types.protocol, me, tick_s)
        self.failures = 0
        self.failing_timers: set[tuple[Instance, Any]] = set()
        self._types = types
        self._fields = types.fields(types.state_of(me))
        self._log = log
        self._repeats = RepeatFilter()
        self._reads_back = reads_back
        self._exact_types: dict[int, ExactType] = {}  # by the id() of a type, because hashing a union is slow

    def try_starting(self) -> None:
        """Compute the first step after booting and after a crash, and raise an exception if either fails."""
        booted = self.protocol.boot(self.me)
        self._check_state(booted)
        started, _ = self._apply(booted, Start())
        recovered = self.protocol.recover(self.me, started)
        self._apply(recovered, Start())
        if NodeProtocol.recover(self.protocol, self.me, started) == booted != recovered:
            raise CallError(
                "cluster/cannot-run",
                f"the `recover` of `{type(self.protocol).__name__}` would be skipped after an early crash",
                why="It changes the state from `boot`, but a node that has stored nothing boots afresh.",
                instead="Change a Durable field in `start`, for example a count of the node's starts.",
            )

    def _step(self, batch: Batch, input_: Input) -> None:
        try:
            super()._step(batch, input_)
        except StepError as error:
            self._drop_step(input_, error)

    def _drop_step(self, input_: Input, error: StepError) -> None:
        event = input_.event
        if isinstance(event, Start):
            raise CallError(
                "cluster/cannot-run", f"the protocol fails to start: {error}", instead="Fix the spec."
            ) from error
        self.failures += 1
        if self._repeats.is_new(type(event).__name__, str(error)):
            self._log(STEP_FAILED, level="error", on=f"{format_value(event):.300}", why=str(error))
        if input_.caller is not None:
            input_.caller.answer(Failed(str(error)))
        if isinstance(event, Timeout):
            self._set_timers(input_.instance, [SetTimer(event.timer)])
            self.on_timers_set(input_.instance, [SetTimer(event.timer)])
            self.failing_timers.add((input_.instance, event.timer))

    def _set_timers(self, instance: Instance, effects: Iterable[Effect]) -> None:
        self.failing_timers &= self.timers  # a timer that has just fired is not among those
        super()._set_timers(instance, effects)

    def _apply(self, state: Any, event: Event) -> Any:
        """Run the protocol's handler and check its result.

        Raises:
            StepError: if the step must not take effect.
        """
        try:
            step = super()._apply(state, event)
        except Exception as error:
            raise _explain_exception(error) from error
        match step:
            case None:
                return None
            case (after, tuple(effects)) if type(after) is type(state):
                self._check_state(after, state)
                self._check_effects(effects)
                return step
        raise StepError(f"a handler must return the state and a tuple of effects, not {step!r:.200}")

    def _check_state(self, state: Any, before: Any = None) -> None:
        """Raise `StepError` unless everything that differs from `before` can be stored and read back."""
        for name, hint in self._fields.items():
            old = ... if before is None else getattr(before, name)  # `...` differs from every value
            new = getattr(state, name)
            if self._reads_back and new is not old:
                diff(self._types.codec, old, new, hint, partial(self._encode, field=name))

    def _encode(self, value: Any, hint: Any, field: str = "") -> Any:
        """Return the plain data of a part of a field, or else of the effects. Raises `StepError` unless it reads back."""
        codec = self._types.codec
        try:
            data = codec.plain(value, hint)
            if not self._is_exact(value, hint) and codec.unpack(codec.pack_plain(data), hint) != value:
                raise Malformed("it would be read back as another value")
        except Exception as error:
            what = f"the field `{field}`" if field else "the tuple of effects"
            raise StepError(
                f"{what} does not match its type: {value!r:.200} ({type(error).__name__}: {error})"
            ) from error
        return data

    def _check_effects(self, effects: tuple[Any, ...]) -> None:
        if self._reads_back and not self._is_exact(effects, self._types.effects):
            self._encode(effects, self._types.effects)

    def _is_exact(self, value: Any, hint: Any) -> bool:
        if id(hint) not in self._exact_types:
            self._exact_types[id(hint)] = ExactType(self._types.codec, hint)
        return self._exact_types[id(hint)].accepts(value)


class InPlaceNode(CheckedNode):
    """A node of a node class, whose steps cost what they touch."""

    def __init__(self, types: Types, me: Any, log: Log, *, tick_s: float = DEFAULT_TICK_S) -> None:
        super().__init__(types, me, log, tick_s=tick_s)
        self._latest: dict[Instance, tuple[Any, InPlaceState]] = {}

    def copy_state(self, instance: Instance) -> Any:
        """Return an instance's state in a form that later steps do not change."""
        fields = self._find_fields(instance)
        return build(
            type(self.states[instance]), {name: fields.read(name, copies=True) for name in self._fields}
        )

    def _find_fields(self, instance: Instance) -> InPlaceState:
        state = self.states[instance]
        if instance not in self._latest or self._latest[instance][0] is not state:
            self._latest[instance] = state, InPlaceState(self._types, self.me, state, self._encode)
        return self._latest[instance][1]

    def _take_step(self, batch: Batch, instance: Instance, event: Event) -> Any:
        before, fields = self.states[instance], self._find_fields(instance)
        try:
            effects = tuple(fields.run(event))
            changes = fields.find_changes()
            self._check_effects(effects)
        except Exception as error:
            fields.discard()
            if isinstance(error, StepError):
                raise
            raise _explain_exception(error) from error
        if isinstance(event, Request) and not effects and fields.has_equal_values(changes):
            if changes:
                fields.discard()
            else:
                fields.commit({})
            return None
        fields.commit(changes)
        after = object.__new__(type(before))
        vars(after).update(vars(before))
        for name, change in changes.items():
            vars(after)[name] = fields.read(name, copies=self.keeps_states)
            total = batch.changes.setdefault((instance, name), FieldChange([], replaces=False))
            total.patches += change.patches
            total.replaces = total.replaces or change.replaces
        self._latest[instance] = after, fields
        return after, effects


def _explain_exception(error: Exception) -> StepError:
    """Return the error for a step that has raised an exception, with the last line outside the tracked containers."""
    frames = traceback.extract_tb(error.__traceback__)
    frame = next(frame for frame in reversed(frames) if frame.filename != tracked.__file__)
    return StepError(f"{type(error).__name__}: {error} ({frame.filename}:{frame.lineno}, in {frame.name})")
