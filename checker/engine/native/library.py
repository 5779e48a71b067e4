"""ctypes bindings for a compiled model and the C runtime.

A packed state is a fixed-length tuple of 64-bit words, which this module does not interpret. The structures
and enumerations mirror those in `runtime`. `STATIC_ASSERTS` is compiled with every model, so a mismatch is a
compile error.
"""

import ctypes
from collections.abc import Iterable, Sequence
from contextlib import suppress
from ctypes import POINTER, byref, c_int, c_int64, c_uint64, c_void_p
from enum import IntEnum
from pathlib import Path
from typing import Any

from attrs import frozen

from checker.engine.native.loading import load
from checker.engine.native.static_asserts import static_asserts
from checker.lang.errors import InternalError

Words = tuple[int, ...]

STUCK, STUTTERING = 0, 1
"""The two predicates of `Kind.DEADLOCK`: a state has no successor, or it has only self-loops."""


class Order(IntEnum):
    """Search order: breadth-first, depth-first or random walks."""

    BREADTH = 0
    DEPTH = 1
    WALKS = 2


class Kind(IntEnum):
    """Kinds of predicate on a state or a step."""

    ALWAYS = 0
    STEP = 1
    SOMETIMES = 2
    DEADLOCK = 3
    INSIDE = 4


class Status(IntEnum):
    """Status of a search, as returned by `wait`."""

    RUNNING = 0
    FINISHED = 1
    NEEDS_HOST = 2


class Reason(IntEnum):
    """Why a search has finished."""

    NONE = 0
    EXHAUSTED = 1
    VIOLATED = 2
    STOPPED = 3
    STATES = 4
    DEPTH = 5
    MEMORY = 6
    INITIAL_ESCAPED = 7
    FAILED = 8
    LEVEL = 9
    SAVE = 10


def _numbers(names: str) -> list[tuple[str, type[c_uint64]]]:
    """Return ctypes fields of type uint64 for space-separated names."""
    return [(name, c_uint64) for name in names.split()]


class Options(ctypes.Structure):
    """Search options. Zero means no limit, or the default."""

    _fields_ = _numbers(
        "workers order memory_bytes max_states max_depth compact_bits seed behaviours walk_depth "
        "always step sometimes deadlock keep_going symmetry table_slots level_states walks_before swarm"
    )


class Progress(ctypes.Structure):
    """Progress counters of a running search."""

    _fields_ = _numbers("states generated depth queue bytes level level_done")


class Counts(ctypes.Structure):
    """Statistics of a search; see `runtime/api.c`."""

    _fields_ = _numbers(
        "distinct generated depth queue represented_low represented_high saturated bytes peak_bytes "
        "growths table_slots compared fingerprint_bits effective_bits walks abandoned"
    )

    @property
    def represented(self) -> int:
        """Number of states that the stored orbits represent."""
        return int(self.represented_low) | int(self.represented_high) << 64


class ModelInfo(ctypes.Structure):
    """Properties of a compiled model: state size, numbers of actions, bounds and properties, and symmetry support."""

    _fields_ = _numbers("words bits actions bounds always steps sometimes symmetry")


STATIC_ASSERTS = static_asserts(
    {"Options": Options, "Progress": Progress, "Counts": Counts, "Facts": ModelInfo},
    {"ORDER_": Order, "KIND_": Kind, "STATUS_": Status, "REASON_": Reason},
)


@frozen
class NativeTransition:
    """One transition from a state: its action and the successor.

    `bound` is 0 if the successor is within bounds, and otherwise the number of the bound that it exceeds. The
    boundary is numbered after the last bound. -1 means that generated code could not run the action.
    """

    action: int
    bound: int
    words: Words


@frozen
class Offer:
    """A transition that CPython computed because generated code could not. `bound` is as in `NativeTransition`.

    A successor that exceeds a type's bound has no packed form, so `violated` lists the properties that it
    violates.
    """

    bound: int
    words: Words
    violated: tuple[tuple[Kind, int], ...] = ()


@frozen
class BoundHit:
    """How often a bound was exceeded, with the depth, action and source state of the first occurrence."""

    times: int
    depth: int
    action: int
    parent: Words


_SIGNATURES: dict[str, tuple[Any, tuple[Any, ...]]] = {
    "new": (c_void_p, (POINTER(Options), POINTER(c_int))),
    "free": (None, (c_void_p,)),
    "start": (c_int, (c_void_p,)),
    "wait": (c_int, (c_void_p, c_uint64)),
    "resume": (c_int, (c_void_p,)),
    "extend": (c_int, (c_void_p, c_uint64)),
    "leave": (c_int, (c_void_p,)),
    "stop": (None, (c_void_p,)),
    "progress": (None, (c_void_p, POINTER(Progress))),
    "counts": (None, (c_void_p, POINTER(Counts))),
    "reason": (c_int, (c_void_p,)),
    "actions": (None, (c_void_p, c_void_p, c_void_p)),
    "bound": (c_uint64, (c_void_p, c_uint64, POINTER(c_uint64), POINTER(c_int64), c_void_p)),
    "witness": (c_uint64, (c_void_p, c_uint64, c_uint64, c_void_p)),
    "overflows": (c_int, (c_void_p, c_uint64, c_uint64)),
    "trace": (c_int64, (c_void_p, c_void_p, c_uint64, c_uint64, c_void_p)),
    "states": (c_uint64, (c_void_p, c_uint64, c_uint64, c_void_p)),
    "fault": (c_int, (c_void_p, c_uint64)),
    "levels": (c_uint64, (c_void_p, c_void_p)),
    "stuttering": (c_uint64, (c_void_p, c_void_p)),
    "facts": (None, (POINTER(ModelInfo),)),
    "escapes": (c_uint64, (c_void_p,)),
    "escape": (c_int64, (c_void_p, c_uint64, c_void_p)),
    "answering": (c_int, (c_void_p, c_uint64)),
    "offer": (c_int, (c_void_p, c_int64, c_void_p, c_uint64)),
    "refute": (c_int, (c_void_p, c_uint64, c_uint64)),
    "questions": (c_uint64, (c_void_p,)),
    "question": (c_int64, (c_void_p, c_uint64, c_void_p)),
    "answer": (c_int, (c_void_p, c_uint64, c_uint64)),
    "successors": (c_int64, (c_void_p, c_void_p, c_uint64)),
    "begin_with": (None, (c_void_p,)),
    "initials": (c_int64, (c_void_p, c_uint64)),
    "ask": (c_int, (c_uint64, c_uint64, c_void_p, c_void_p)),
    "canonical": (c_uint64, (c_void_p, c_void_p)),
    "follow": (c_uint64, (c_uint64, c_void_p, c_uint64, c_uint64, c_void_p, c_void_p)),
}

_TIME = -5
"""The runtime's error code for a timeout."""


class Library:
    """A loaded model, with the C functions that do not need a search."""

    def __init__(self, path: Path) -> None:
        self._loaded = load(path)
        for name, (result, arguments) in _SIGNATURES.items():
            self.declare(name, result, arguments)
        self.facts = ModelInfo()
        self.call("facts", byref(self.facts))

    def call(self, name: str, *arguments: Any) -> Any:
        """Call a function of the runtime."""
        return getattr(self._loaded, f"quorate_{name}")(*arguments)

    def declare(self, name: str, result: Any, arguments: tuple[Any, ...]) -> None:
        """Set the ctypes signature of a C function."""
        function = getattr(self._loaded, f"quorate_{name}")
        function.restype = result
        function.argtypes = arguments

    def set_variable(self, name: str, value: int) -> None:
        """Set a global variable of the model, if the generated code has it."""
        with suppress(ValueError):
            c_int.in_dll(self._loaded, name).value = value

    def set_array(self, name: str, values: Sequence[int]) -> None:
        """Fill a global array of the model."""
        (c_int * len(values)).in_dll(self._loaded, name)[:] = list(values)

    def packed(self, words: Words) -> Any:
        """Convert a packed state to a C array."""
        return (c_uint64 * self.facts.words)(*words)

    def allocate(self, states: int = 1) -> Any:
        """Allocate a C buffer for `states` packed states."""
        return (c_uint64 * (self.facts.words * states))()

    def split(self, buffer: Sequence[int], states: int) -> list[Words]:
        """Read `states` packed states from a C buffer."""
        width = self.facts.words
        return [tuple(buffer[index * width : (index + 1) * width]) for index in range(states)]

    def begin_with(self, words: Words) -> None:
        """Make every search start from one state. The caller must have a private copy of the library."""
        self.call("begin_with", self.packed(words))

    def initials(self) -> list[NativeTransition]:
        """Return the initial states, one for each choice of arguments."""
        return self._list_transitions("initials", 64)

    def successors(self, words: Words) -> list[NativeTransition]:
        """Return every transition from a state. An action that generated code cannot run appears as a single entry."""
        return self._list_transitions("successors", 256, self.packed(words))

    def _list_transitions(self, name: str, capacity: int, *arguments: Any) -> list[NativeTransition]:
        width = self.facts.words + 2
        while True:
            rows = (c_int64 * (width * capacity))()
            count = int(self.call(name, *arguments, rows, capacity))
            if count < 0:
                raise MemoryError(f"no memory to list {name}")
            if count <= capacity:
                break
            capacity = count
        transitions = []
        for row in range(count):
            action, bound, *words = rows[row * width : (row + 1) * width]
            transitions.append(
                NativeTransition(action, bound, tuple(word & 0xFFFFFFFFFFFFFFFF for word in words))
            )
        return transitions

    def evaluate(self, kind: Kind, number: int, words: Words, after: Words | None = None) -> bool | None:
        """Evaluate a predicate in generated code. Return None if only CPython can evaluate it."""
        second = None if after is None else self.packed(after)
        answer = int(self.call("ask", kind, number, self.packed(words), second))
        if answer < 0:
            raise InternalError(
                f"the runtime cannot evaluate predicate {number} of kind {kind.name}: {answer}"
            )
        return None if answer == 2 else answer == 1

    def canonical(self, words: Words) -> tuple[Words, int]:
        """Return the canonical form of a state and the size of its orbit."""
        buffer = self.allocate()
        size = int(self.call("canonical", self.packed(words), buffer))
        return self.split(buffer, 1)[0], size


class SearchHandle:
    """A handle to one search in the C runtime. Call `close` to free it."""

    def __init__(self, library: Library, options: Options) -> None:
        self.library = library
        error = c_int()
        self.handle = library.call("new", byref(options), byref(error))
        """The C pointer to the search."""
        if not self.handle:
            if error.value == -1:
                raise MemoryError("there is not enough memory to begin a search")
            raise InternalError(f"the runtime rejected its options ({error.value})")

    def close(self) -> None:
        """Stop the search and free its memory."""
        if self.handle:
            self.library.call("free", self.handle)
            self.handle = None

    def call(self, name: str, *arguments: Any) -> Any:
        """Call a C function on this search."""
        return self.library.call(name, self.handle, *arguments)

    def call_checked(self, name: str, *arguments: Any) -> None:
        """Call a C function that returns an error code. Raises MemoryError or InternalError on failure."""
        code = int(self.call(name, *arguments))
        if code == -1:
            raise MemoryError("memory ran out in the middle of a search")
        if code < 0:
            raise InternalError(f"the runtime's {name} failed ({code})")

    def wait(self, milliseconds: int) -> Status:
        """Wait up to `milliseconds` for the search to finish or need CPython, and return its status."""
        return Status(self.call("wait", milliseconds))

    def progress(self) -> Progress:
        """Return the progress counters. Safe to call while workers run."""
        progress = Progress()
        self.call("progress", byref(progress))
        return progress

    def counts(self) -> Counts:
        """Return the statistics. This and all later methods require that no worker is running."""
        counts = Counts()
        self.call("counts", byref(counts))
        return counts

    def actions(self) -> list[tuple[int, int]]:
        """Return (times taken, states added) for each action. The last entry is for the initial states."""
        count = self.library.facts.actions + 1
        taken, added = (c_uint64 * count)(), (c_uint64 * count)()
        self.call("actions", taken, added)
        return list(zip(taken, added, strict=True))

    def levels(self) -> tuple[tuple[int, ...], int]:
        """Return the size of each BFS level, and the number of complete levels."""
        states = (c_uint64 * self.counts().depth)()
        complete = int(self.call("levels", states))
        return (tuple(states[:]) if any(states) else ()), complete

    def stuttering(self) -> tuple[int, list[int]]:
        """Return the number of states with only self-loops, and the numbers of the actions that loop."""
        actions = (c_uint64 * self.library.facts.actions)()
        states = int(self.call("stuttering", actions))
        return states, [number for number, loops in enumerate(actions) if loops]

    def bound(self, number: int) -> BoundHit | None:
        """Return how often and where a bound was first exceeded, or None if it never was."""
        depth, action, parent = c_uint64(), c_int64(), self.library.allocate()
        times = int(self.call("bound", number, byref(depth), byref(action), parent))
        if times == 0:
            return None
        return BoundHit(times, depth.value, action.value, self.library.split(parent, 1)[0])

    def witness(self, kind: Kind, number: int) -> tuple[int, list[Words]] | None:
        """Return the depth and state of a property's witness (two states for a step property), or None."""
        buffer = self.library.allocate(2)
        depth = int(self.call("witness", kind, number, buffer))
        if depth == 0:
            return None
        return depth, self.library.split(buffer, 2 if kind is Kind.STEP else 1)

    def overflows(self, kind: Kind, number: int) -> bool:
        """True if the witness ends in an out-of-bounds state. `witness` then returns its predecessor."""
        return bool(self.call("overflows", kind, number))

    def trace(self, words: Words, depth: int, seconds: float | None = None) -> list[Words] | None:
        """Return the stored states from an initial state to the state `words` at `depth`.

        Return None if that takes longer than `seconds`.
        """
        buffer = self.library.allocate(depth)
        timeout_ms = 0 if seconds is None else max(1, int(seconds * 1000))
        length = int(self.call("trace", self.library.packed(words), depth, timeout_ms, buffer))
        if length == _TIME:
            return None
        if length < 0:
            raise InternalError(f"no trace to a state at depth {depth} could be rebuilt ({length})")
        return self.library.split(buffer, length)

    def escapes(self) -> list[tuple[Words, int]]:
        """Return the (state, action) pairs that generated code could not run."""
        escapes, buffer = [], self.library.allocate()
        for number in range(int(self.call("escapes"))):
            action = int(self.call("escape", number, buffer))
            escapes.append((self.library.split(buffer, 1)[0], action))
        return escapes

    def offer(self, number: int, action: int, steps: Iterable[Offer]) -> None:
        """Pass to the runtime the transitions that CPython computed for an action that generated code could not run."""
        self.call_checked("answering", number)
        for step in steps:
            self.call_checked("offer", action, self.library.packed(step.words), step.bound)
            for kind, prop in step.violated:
                self.call_checked("refute", kind, prop)

    def queries(self) -> list[tuple[Kind, int, list[Words]]]:
        """Return the predicates that generated code could not evaluate, with the states to evaluate them on."""
        queries, buffer = [], self.library.allocate(2)
        for number in range(int(self.call("questions"))):
            kind, prop = divmod(int(self.call("question", number, buffer)), 64)
            queries.append((Kind(kind), prop, self.library.split(buffer, 2 if kind == Kind.STEP else 1)))
        return queries
