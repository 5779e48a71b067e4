"""A node that survives mistakes in its protocol.

Invariant: a step takes effect only if its handler returns, and its state and effects can be read back after
encoding. Any other step is dropped whole and logged, like a lost message or a timer that never fires.
"""

from __future__ import annotations

import traceback
from functools import partial
from typing import Any

from attrs import frozen

from checker.lang import NodeProtocol, Start
from checker.lang.errors import CallError
from impl.codec import Malformed
from impl.countdowns import DEFAULT_TICK_S, TimedNode
from impl.monitoring.logs import Log, RepeatFilter
from impl.node import Batch, Event, Input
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
        self._types = types
        self._fields = types.fields(types.state_of(me))
        self._log = log
        self._repeats = RepeatFilter()
        self._reads_back = reads_back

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
            if isinstance(input_.event, Start):
                raise CallError(
                    "cluster/cannot-run", f"the protocol fails to start: {error}", instead="Fix the spec."
                ) from error
            self.failures += 1
            if self._repeats.is_new(type(input_.event).__name__, str(error)):
                self._log(STEP_FAILED, level="error", on=f"{format_value(input_.event):.300}", why=str(error))
            if input_.caller is not None:
                input_.caller.answer(Failed(str(error)))

    def _apply(self, state: Any, event: Event) -> Any:
        """Run the protocol's handler and check its result.

        Raises:
            StepError: if the step must not take effect.
        """
        try:
            step = super()._apply(state, event)
        except Exception as error:
            frame = traceback.extract_tb(error.__traceback__)[-1]
            where = f"{frame.filename}:{frame.lineno}, in {frame.name}"
            raise StepError(f"{type(error).__name__}: {error} ({where})") from error
        match step:
            case None:
                return None
            case (after, tuple(effects)) if type(after) is type(state):
                self._check_state(after, state)
                self._check(effects, self._types.effects, "the tuple of effects")
                return step
        raise StepError(f"a handler must return the state and a tuple of effects, not {step!r:.200}")

    def _check_state(self, state: Any, before: Any = None) -> None:
        """Raise `StepError` unless everything that differs from `before` can be stored and read back."""
        for name, hint in self._fields.items():
            old = ... if before is None else getattr(before, name)  # `...` differs from every value
            new = getattr(state, name)
            if self._reads_back and new is not old:
                diff(self._types.codec, old, new, hint, partial(self._check, what=f"the field `{name}`"))

    def _check(self, value: Any, hint: Any, what: str) -> None:
        codec = self._types.codec
        try:
            if self._reads_back and codec.unpack(codec.pack(value, hint), hint) != value:
                raise Malformed("it would be read back as another value")
        except Exception as error:
            raise StepError(
                f"{what} does not match its type: {value!r:.200} ({type(error).__name__}: {error})"
            ) from error
