"""Runs one call in the sandbox, for code that may neither read the clock nor draw random numbers."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextvars import copy_context
from typing import Any, Generic, NoReturn, TypeVar

from checker.frontend import misuse
from checker.frontend.confinement import sandbox
from checker.frontend.confinement.barrier import Abort, refuse
from checker.frontend.confinement.statics import Statics
from checker.lang.errors import SpecError

T = TypeVar("T")
R = TypeVar("R")


class PureStep(Generic[R]):
    """The `Host` of one call of `function`. In a replay it gives fixed answers, and otherwise it refuses."""

    def __init__(self, function: Callable[..., R], statics: Statics, *, is_replay: bool) -> None:
        self._function, self._statics, self._is_replay = function, statics, is_replay
        self._aborted: BaseException | None = None
        self._output: list[tuple[str, str]] = []

    def run(self, arguments: Sequence[Any]) -> R:
        """Make the call. Raises MisuseError if it was refused, whatever the code has caught."""
        before, context = copy_context(), copy_context()
        try:
            with sandbox.confine(self):
                result = context.run(self._call_confined, arguments)
        finally:
            for stream, text in self._output:
                getattr(sys, stream).write(text)
            if isinstance(self._aborted, SpecError):
                raise misuse.escapes(self._function, self._aborted.problem) from None
        for variable, value in context.items():
            if id(variable) in self._statics.objects and before.get(variable) is not value:
                raise misuse.changed_outside(self._function, f"the context variable `{variable.name}`", None)
        return result

    def _call_confined(self, arguments: Sequence[Any]) -> R:
        before = sys.getprofile()
        sys.setprofile(self._statics.observe)
        try:
            return self._function(*arguments)
        finally:
            sys.setprofile(before)

    def _require_replay(self, what: str) -> None:
        if not self._is_replay:
            why = "The result must depend only on the model, the state and the parameters."
            instead = (
                "Let a parameter range over the values that are possible, or keep the value in the state."
            )
            self.abort(refuse(f"this depends on {what}", why, instead))

    def read_clock(self, name: str, *, is_wall: bool) -> float:
        self._require_replay(f"the clock: `{name}`")
        return 0.0

    def draw(self, name: str) -> bytes:
        self._require_replay(f"randomness: `{name}`")
        return b""

    def pick(self, name: str, options: Sequence[T], *, is_sample: bool) -> T:
        self.draw(name)
        return options[0]

    def block(self, seconds: float) -> None:
        pass

    def preload(self, key: tuple[str, ...], load: Callable[[], object]) -> None:
        pass

    def identify(self, value: object) -> int:
        return id(value)

    def watch(self, module: object) -> None:
        self._statics.watch(module, "a module")

    def arrange(self, members: list[T]) -> list[T]:
        return members

    def write(self, stream: str, text: str) -> None:
        self._output.append((stream, text))

    def abort(self, error: BaseException) -> NoReturn:
        self._aborted = self._aborted or error
        raise Abort
