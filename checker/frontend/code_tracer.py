"""Records which parts of the user's code run, down to one arm of a conditional expression."""

import ast
import sys
from collections.abc import Hashable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from itertools import count
from types import CodeType, FrameType
from typing import Any

from checker.lang.source import nested_code
from checker.lang.tracing import get_tracer, set_tracer


def find_instructions(function: CodeType, node: ast.stmt | ast.expr) -> dict[CodeType, frozenset[int]]:
    """Return the offsets of the instructions within the source of a node. A declaration has none."""
    first, last = (node.lineno, node.col_offset), (node.end_lineno or 0, node.end_col_offset or 0)
    offsets = {
        code: frozenset(
            2 * index
            for index, (line, end_line, column, end_column) in enumerate(code.co_positions())
            if line
            and (
                line == first[0]
                if column is None  # as with `python -X no_debug_ranges`
                else first <= (line, column) and (end_line or 0, end_column or 0) <= last
            )
        )
        for code in nested_code(function)
    }
    return {code: each for code, each in offsets.items() if each}


class CodeTracer:
    """A trace function. `parts` has the offsets of the instructions of each part, by code object.

    `unrun` holds the parts of which no instruction has run. A function without any is not traced.
    """

    def __init__(self, parts: Mapping[Hashable, Mapping[CodeType, frozenset[int]]]) -> None:
        self.unrun = set(parts)
        self._codes = parts  # keeps the ids valid; hashing a code object on every call would be slow
        self._at: dict[tuple[int, int | None], set[Hashable]] = {}
        for part, codes in parts.items():
            for code, offsets in codes.items():
                for offset in (None, *offsets):
                    self._at.setdefault((id(code), offset), set()).add(part)

    def __call__(self, frame: FrameType, event: str, argument: Any) -> Any:
        """Handle a trace event."""
        if event == "call":
            if self.unrun.isdisjoint(self._at.get((id(frame.f_code), None), ())):
                return None
            frame.f_trace_opcodes = True
        elif event == "opcode":
            self.unrun.difference_update(self._at.get((id(frame.f_code), frame.f_lasti), ()))
        return self

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Trace this thread."""
        previous = get_tracer()
        set_tracer(self)
        try:
            yield
        finally:
            set_tracer(previous)

    @contextmanager
    def monitoring(self) -> Iterator[None]:
        """Watch all threads, at almost no cost: CPython reports each instruction only once."""
        codes = [*{id(code): code for part in self.unrun for code in self._codes[part]}.values()]
        tool, event = _reserve_tool(), sys.monitoring.events.INSTRUCTION

        def record(code: CodeType, offset: int) -> object:
            self.unrun.difference_update(self._at.get((id(code), offset), ()))
            return sys.monitoring.DISABLE

        sys.monitoring.register_callback(tool, event, record)
        try:
            for code in codes:
                sys.monitoring.set_local_events(tool, code, event)
            yield
        finally:
            for code in codes:
                sys.monitoring.set_local_events(tool, code, 0)


class TooManyIterations(BaseException):
    """The code has used up the budget of `limit_iterations`."""


@contextmanager
def limit_iterations(functions: Iterable[CodeType], most: int) -> Iterator[Iterator[int]]:
    """Raise TooManyIterations once some functions have jumped or begun `most` times. Unlike time, that is the same everywhere.

    Yields the counter.
    """
    monitoring, tool, jumps = sys.monitoring, _reserve_tool(), count()
    events = [
        (code, monitoring.get_local_events(tool, code)) for each in functions for code in nested_code(each)
    ]

    def count_jump(*_: object) -> None:
        if next(jumps) >= most:
            raise TooManyIterations

    for event in (counted := (monitoring.events.JUMP, monitoring.events.PY_START)):
        monitoring.register_callback(tool, event, count_jump)
    try:
        for code, others in events:
            monitoring.set_local_events(tool, code, others | sum(counted))
        yield jumps
    finally:
        for code, others in events:
            monitoring.set_local_events(tool, code, others)


@cache
def _reserve_tool() -> int:
    """Ids 3 and 4 are not reserved for debuggers, coverage, profilers or optimisers."""
    tool = next(each for each in (3, 4, 5, 2, 1, 0) if sys.monitoring.get_tool(each) is None)
    sys.monitoring.use_tool_id(tool, "quorate coverage")
    return tool
