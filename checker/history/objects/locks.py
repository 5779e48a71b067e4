"""A lock that one process holds at a time, with or without fencing tokens."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, ClassVar

from checker.history.objects import (
    NO,
    SequentialObject,
    State,
    Step,
    echo,
    nothing,
    unversioned,
    whole_number,
)
from checker.history.operations import Operation
from checker.history.versions import Since, beyond, may_be


class Lock(SequentialObject):
    """A lock that one process holds at a time.

    `acquire` may answer with a fencing token, a number that grows from holder to holder.  `release` with the token
    as its value frees the lock that was held with that token.  So an expired lease is a `release` by another process.
    """

    name: ClassVar[str] = "lock"
    depends_on_process: ClassVar[bool] = True
    operations: ClassVar[tuple[str, ...]] = ("acquire", "release")

    def __init__(self) -> None:
        self.start: State = (None, Since(-1))

    def step(self, operation: Operation) -> Step | None:
        """Take the lock if it is free, or free it."""
        unversioned(operation)
        if operation.f == "release":
            return self._release(operation)
        nothing(operation, operation.value)
        me, token = ("held", operation.process), operation.result
        if operation.known and token is False:
            return Step(lambda state: NO if state[0] is None else state, pure=True)
        if token is None or token is True or not operation.known:
            return Step(lambda state: (me, Since(beyond(state[1]))) if state[0] is None else NO)
        number = whole_number(operation, token, "its fencing token")
        return Step(lambda state: (me, number) if state[0] is None and number >= beyond(state[1]) else NO)

    def _release(self, operation: Operation) -> Step:
        echo(operation)
        if operation.value is None:
            me = ("held", operation.process)
            return Step(lambda state: (None, state[1]) if state[0] == me else NO)
        token = whole_number(operation, operation.value, "its fencing token")
        return Step(lambda state: (None, token) if state[0] and may_be(state[1], token) else NO)

    def could_hold(self, operations: Sequence[Operation]) -> Sequence[State] | None:
        """Nobody, any of these processes, or somebody else."""
        holders = dict.fromkeys([*(each.process for each in operations), "somebody else"])
        return [(None, Since(-1)), *((("held", holder), Since(-1)) for holder in holders)]

    def alike(self, operation: Operation) -> Any:
        """Whose lock it is counts, unless a token says it."""
        return operation.f, operation.value, None if operation.value is not None else operation.process

    def helpful(self, free: Sequence[Operation], bound: Sequence[Operation]) -> Sequence[Operation]:
        """Those that take a lock which somebody frees, or free one which somebody took.

        To take it and to free it again helps nobody, unless somebody found it taken.
        """
        if any(each.f == "acquire" and each.result is False for each in bound):
            return free
        by_token = any(each.f == "release" and each.value is not None for each in bound)
        freeing = {each.process for each in bound if each.f == "release"}
        takes = {
            each.process for each in free if each.f == "acquire" and (by_token or each.process in freeing)
        }
        holders = takes | {each.process for each in bound if each.f == "acquire"}
        if self.start[0] is not None:
            holders.add(self.start[0][1])
        return [
            each
            for each in free
            if each.process in (takes if each.f == "acquire" else holders)
            or (each.f == "release" and each.value is not None)
        ]
