"""Builds the C searches, runs them, and answers their queries."""

import ctypes
import mmap
from array import array
from collections.abc import Callable, Generator, Sequence
from contextlib import closing, suppress
from ctypes import CFUNCTYPE, POINTER, c_uint32, c_uint64
from enum import IntEnum, IntFlag
from functools import cache
from itertools import chain
from pathlib import Path
from typing import Any, Protocol

from attrs import evolve, frozen

from checker.engine.native import cache as build_cache
from checker.engine.native.compiler import Compiler, require_compiler
from checker.engine.native.loading import load
from checker.engine.tables.system import (
    MAX_BOUNDED_NODES,
    MAX_IN_FLIGHT,
    MAX_NODES,
    MAX_SENDS,
    Admission,
    EncodedStep,
    Network,
    Properties,
    State,
    Transitions,
)
from checker.lang.errors import CallError

SOURCES = (
    *("containers", "rows", "properties"),
    *("futures", "views", "sets", "boxes", "box_traces", "unbounded"),
    *("links", "bounded"),
)
"""The C files. They form one translation unit, in which each uses only earlier ones."""

_BUFFER_WORDS = 1 << 20
_NONE = (1 << 32) - 1
_NEVER = (1 << 64) - 1
_Callback = CFUNCTYPE(None, c_uint32)
_Words = list[int]


class _Status(IntEnum):
    FINISHED = 1
    STOPPED = 2
    STATE_LIMIT = 3
    OUT_OF_MEMORY = 4


class Reductions(IntFlag):
    """The reductions of a search on an unbounded network. None of them changes the reachable states."""

    EAGER = 1
    CLASSES = 2
    SUBSUMPTION = 4
    BOXES = 8
    ALL = 15


class Counters(ctypes.Structure):
    """`states`, `expanded`, `generated` and `depth` are those of the current pass, and the others are totals.

    `images` counts the permuted states on which the properties were checked too. On a bounded network,
    `generated` counts only steps.
    """

    _fields_ = tuple(
        (name, c_uint64)
        for name in ("states", "stored", "expanded", "generated", "depth", "passes", "rows", "evaluations", "views", "images")
    )  # fmt: skip


class _Host(ctypes.Structure):
    _fields_ = (
        ("callback", _Callback),
        *((name, POINTER(c_uint32)) for name in ("buffer", "node_images", "inverses", "properties")),
        *((name, c_uint32) for name in ("nodes", "permutations", "property_count")),
        ("alarm", c_uint64),
        ("counters", Counters),
    )


@frozen
class Candidate:
    """A trace that ends where a property fails. It starts in the image of an initial state under `permutations`.

    On an unbounded network it omits the steps that only send, and may deliver a message any number of times.

    On a bounded network it is complete, and a step that changes only the network may have an empty outcome. `losses`
    has the indices of the lost messages, for the initial state and then for each step. Duplicates are not marked.
    """

    property: int
    initial: int
    permutations: Sequence[int]
    steps: Sequence[tuple[int, EncodedStep]]
    losses: Sequence[Sequence[int]] = ()


class Sampler(Protocol):
    """Takes traces from a bounded search: those to the states that have no message in flight."""

    def wants_sample(self) -> bool:
        """True if `take_sample` should get the next trace."""

    def take_sample(self, trace: Candidate) -> None:
        """Take a trace, which has no `property`."""


ENGINE = build_cache.Unit(
    "".join(f'#include "{name}.c"\n' for name in SOURCES), "tables", Path(__file__).parent
)


def _choose_compiler(quick: bool) -> Compiler:
    """A short search, which spends its time in callbacks, may use a `quick` build. That takes a quarter of the time."""
    compiler = require_compiler()
    return evolve(compiler, quick=quick and build_cache.find(ENGINE, compiler) is None)


def is_engine_built(*, quick: bool = False) -> bool:
    """True if the compiled engine is in the cache."""
    with suppress(CallError):
        return build_cache.find(ENGINE, _choose_compiler(quick)) is not None
    return False


def build_engine_ahead(*, quick: bool = False) -> None:
    """Start to compile the engine on another core. `load_library` reports any problem with the compiler."""
    with suppress(CallError):
        build_cache.build_ahead(ENGINE, _choose_compiler(quick))


@cache
def load_library(*, quick: bool = False) -> ctypes.CDLL:
    """Return the compiled engine. Raises CallError if there is no C compiler."""
    return load(build_cache.build(ENGINE, _choose_compiler(quick)))


class Engine:
    """One search of a system. An exception in any callback ends the search, and reaches its caller.

    `poll` is called at short intervals, which depend on the work done and not on the time.
    """

    def __init__(
        self,
        transitions: Transitions,
        properties: Properties,
        on_candidate: Callable[[Candidate], None],
        poll: Callable[[], None],
    ) -> None:
        self._transitions, self._properties = transitions, properties
        self._on_candidate, self._poll = on_candidate, poll
        self._on_alarm = poll
        self._admit: Admission | None = None
        self._sampler: Sampler | None = None
        self._max_sends = _NONE
        self._nodes = len(transitions.node_images[0])
        assert self._nodes <= MAX_BOUNDED_NODES
        self._host = _Host(
            node_images=_pack([*chain.from_iterable(transitions.node_images)]),
            inverses=_pack(transitions.inverses),
            properties=_pack(properties.scopes),
            nodes=self._nodes,
            permutations=len(transitions.inverses),
            property_count=len(properties.scopes),
            alarm=_NEVER,
        )
        self.counters: Counters = self._host.counters

    def retire(self, index: int) -> None:
        """Stop checking a property."""
        self._host.properties[index] = 0

    def search_unbounded(
        self, reductions: Reductions = Reductions.ALL, max_states: int | None = None, *, quick: bool = False
    ) -> bool:
        """Search on an unbounded network. Return False if a pass needs more than `max_states` states."""
        assert self._nodes <= MAX_NODES
        limit = c_uint64(int(min(max_states or _NONE, _NONE)))
        return self._run(load_library(quick=quick).quorate_search_unbounded, c_uint32(reductions), limit)

    def search_bounded(
        self,
        network: Network,
        limit: int | None = None,
        *,
        admit: Admission | None = None,
        sampler: Sampler | None = None,
    ) -> bool:
        """Search on a bounded network, breadth first and without symmetry.

        Return False on reaching `limit` states. Raises ValueError for too many messages.
        """
        if not 0 <= network.in_flight <= MAX_IN_FLIGHT:
            raise ValueError(f"a network holds 0 to {MAX_IN_FLIGHT} messages, not {network.in_flight}")
        self._admit, self._sampler, self._max_sends = admit, sampler, MAX_SENDS
        return self._run(
            load_library().quorate_search_bounded,
            _pack([*network, admit is not None]),
            c_uint64(min(limit or _NEVER, _NEVER)),
            c_uint32(sampler is not None),
        )

    def set_alarm(self, count: int, on_alarm: Callable[[], None]) -> None:
        """Call `on_alarm` once, where a bounded search with the limit `count` would stop. Replaces any earlier alarm."""
        self._host.alarm, self._on_alarm = count, on_alarm

    def _run(self, search: Any, *arguments: Any) -> bool:
        memory = mmap.mmap(-1, 4 * _BUFFER_WORDS)
        errors: list[BaseException] = []
        with closing(self._answer_queries(memoryview(memory).cast("I"), errors)) as answers:
            next(answers)
            self._host.buffer = (c_uint32 * _BUFFER_WORDS).from_buffer(memory)
            self._host.callback = _Callback(answers.send)
            status = _Status(search(ctypes.byref(self._host), *arguments))
        if status is _Status.STOPPED:
            # Without an error, a second signal has struck outside the `try`.
            raise errors.pop() if errors else KeyboardInterrupt
        if status is _Status.OUT_OF_MEMORY:
            raise MemoryError
        return status is _Status.FINISHED

    def _answer_queries(self, buffer: memoryview, errors: list[BaseException]) -> Generator[None, int]:
        """A pending signal raises as soon as Python is entered. Unlike a function, a generator resumes inside its `try`."""
        suppliers = self._list_suppliers()
        try:
            query = yield
            while True:
                words = suppliers[query & 255](buffer[1 : (query >> 8) + 1].tolist()) or ()
                if words:
                    buffer[1 : len(words) + 1] = array("I", words)
                buffer[0] = len(words)
                query = yield
        except GeneratorExit:
            raise
        except BaseException as error:  # it cannot unwind through C
            errors.append(error)
            buffer[0] = _NONE
        yield

    def _list_suppliers(self) -> Sequence[Callable[[_Words], Sequence[int] | None]]:
        """In the order of `enum Query`."""
        transitions, properties = self._transitions, self._properties
        return (
            self._supply_initial,
            lambda words: transitions.list_events(words[0]),
            self._supply_step,
            self._supply_application,
            lambda words: transitions.list_images(*words),
            lambda words: [properties.read_local(words[1], words[0])],
            lambda words: [properties.read_shared(tuple(words[1:]), words[0])],
            self._supply_evaluation,
            lambda words: self._on_candidate(_read_candidate(words)),
            lambda _: self._poll(),
            self._supply_admission,
            self._take_trace,
            lambda _: self._on_alarm(),
            lambda _: [self._sampler is not None and self._sampler.wants_sample()],
        )

    def _take_trace(self, words: _Words) -> None:
        take = self._sampler.take_sample if self._sampler and words[0] == _NONE else self._on_candidate
        take(_read_bounded_candidate(words))

    def _require_few_sends(self, count: int) -> None:
        if count > self._max_sends:
            raise ValueError(f"a bounded network takes at most {MAX_SENDS} messages at once, not {count}")

    def _supply_admission(self, words: _Words) -> _Words:
        assert self._admit is not None
        return [*chain.from_iterable(self._admit(*words))]

    def _supply_initial(self, words: _Words) -> _Words:
        if words[0] == len(self._transitions.initial):
            return []
        state, messages = self._transitions.initial[words[0]]
        self._require_few_sends(len(messages))
        return [*state.locals, len(state.shared), *state.shared, *messages]

    def _supply_step(self, words: _Words) -> _Words:
        row: _Words = []
        for outcome in self._transitions.step(*words):
            self._require_few_sends(len(outcome) - 2)
            row += len(outcome), *outcome
        return row

    def _supply_application(self, words: _Words) -> _Words:
        place, shared = self._transitions.apply(tuple(words[1:]), words[0])
        return [place, *shared]

    def _supply_evaluation(self, words: _Words) -> _Words:
        before, at = self._read_state(words, 1)
        after, at = self._read_state(words, at)
        forks = dict(zip(words[at::2], words[at + 1 :: 2], strict=True))
        holds, reads = self._properties.evaluate(words[0], before, after, forks)
        return [holds, *reads]

    def _read_state(self, words: _Words, at: int) -> tuple[State, int]:
        shared, end = _read_counted(words, at + self._nodes)
        return State(tuple(words[at : at + self._nodes]), shared), end


def _read_counted(words: _Words, at: int) -> tuple[tuple[int, ...], int]:
    end = at + 1 + words[at]
    return tuple(words[at + 1 : end]), end


def _read_steps(words: _Words) -> tuple[list[tuple[int, EncodedStep]], _Words]:
    """Return the steps of a candidate, and the words after them."""
    steps, at = [], 1
    while (event := words[at]) != _NONE:
        outcome, at = _read_counted(words, at + 1)
        steps.append((event, outcome))
    return steps[::-1], words[at + 1 :]


def _read_candidate(words: _Words) -> Candidate:
    steps, (initial, *permutations) = _read_steps(words)
    return Candidate(words[0], initial, permutations, steps)


def _read_bounded_candidate(words: _Words) -> Candidate:
    steps, (initial, *bit_sets) = _read_steps(words)
    losses = [[i for i in range(lost.bit_length()) if lost >> i & 1] for lost in reversed(bit_sets)]
    return Candidate(words[0], initial, (), steps, losses)


def _pack(words: Sequence[int]) -> Any:
    return (c_uint32 * len(words))(*words)
