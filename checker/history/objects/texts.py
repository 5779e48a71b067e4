"""A text that is written as a whole, or made longer."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, ClassVar

from checker.history.objects import (
    NO,
    Pending,
    SequentialObject,
    State,
    Step,
    echo,
    nothing,
    unversioned,
)
from checker.history.operations import Operation, refused
from checker.history.pruning.texts import TextPruning
from checker.history.wording import text


class Text(SequentialObject):
    """A text that is written as a whole, or made longer: what keys hold in the store of MIT's course on distributed systems."""

    name: ClassVar[str] = "text"
    operations: ClassVar[tuple[str, ...]] = ("get", "put", "append")
    pending = Pending.ORDERED

    def __init__(self, initial: str = "") -> None:
        self.start: State = initial

    def step(self, operation: Operation) -> Step | None:
        """A read, a write, or something added at the end."""
        unversioned(operation)
        if operation.f == "get":
            nothing(operation, operation.value)
            if not operation.known:
                return None
            there = _text(operation, operation.result or "", "its answer")
            return Step(lambda state: state if state == there else NO, pure=True)
        new = _text(operation, operation.value, "its value")
        echo(operation)
        return Step((lambda state: new) if operation.f == "put" else (lambda state: state + new))

    def real_time_pruning(self, bound: Sequence[Operation], free: Sequence[Operation]) -> TextPruning:
        """Prune writes that contradict a later read."""
        return TextPruning(self.start, bound, free)

    def alike(self, operation: Operation) -> Any:
        """Two that write the same."""
        return operation.f, operation.value

    def related(self, one: Operation, other: Operation) -> bool:
        """Two that read texts of which one is the beginning of the other."""
        if one.f != "get" or other.f != "get":
            return False
        first, second = one.result or "", other.result or ""
        return bool(first and second) and (first.startswith(second) or second.startswith(first))

    def helpful(self, free: Sequence[Operation], bound: Sequence[Operation]) -> Sequence[Operation]:
        """Those of which something was read."""
        answers = [each.result or "" for each in bound if each.f == "get" and each.known]
        return [each for each in free if any(each.value in answer for answer in answers)]


def _text(operation: Operation, value: Any, what: str) -> str:
    if not isinstance(value, str):
        raise refused(operation, f"has {text(value)} as {what}", "Write a text.")
    return value
