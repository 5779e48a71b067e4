"""The graph of a native search: its stored states with their letters, made and held by generated code.

Threads of C expand every state again; meanwhile this one watches the budgets.  What generated code leaves
to CPython is answered here, and a sample of states is compared with what CPython makes of them.  How fair
lassos are found in the graph is `checker.native.cycles`' work.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from ctypes import POINTER, c_int, c_int64, c_uint64, c_void_p
from enum import IntEnum
from threading import Thread
from typing import Any

from attrs import define, field, frozen

from checker.diagnostics import Diagnostic, StopReason
from checker.explore.budget import out_of_memory
from checker.explore.system import OutOfBudget, State
from checker.lang.errors import InternalError
from checker.native.bits import bits_of, words_for, words_of
from checker.native.cycles.search import exists, find
from checker.native.cycles.view import GraphView
from checker.native.finished_search import FinishedSearch
from checker.native.graph_audit import Seen, compare_samples
from checker.native.library import Reason, Words
from checker.native.static_asserts import static_asserts
from checker.temporal.automaton import Automaton
from checker.temporal.beyond_bounds import reading_beyond
from checker.temporal.graph import Constraint, Path

PATIENCE_S = 0.02
"""How long this thread waits before it looks again."""

MOST_STATES = 2**32 - 2

_SIGNATURES: dict[str, tuple[Any, tuple[Any, ...]]] = {
    "new": (c_void_p, (c_void_p, c_uint64)),
    "free": (None, (c_void_p,)),
    "expand": (c_int, (c_void_p, c_uint64)),
    "escapes": (c_uint64, (c_void_p,)),
    "answer": (c_int64, (c_void_p, c_uint64, c_void_p)),
    "offer": (c_int, (c_void_p, c_void_p, c_void_p)),
    "atoms": (c_int, (c_void_p, c_void_p)),
    "finish": (c_int, (c_void_p,)),
    "view": (POINTER(GraphView), (c_void_p,)),
    "beyond": (c_uint64, (c_void_p,)),
    "stop": (None, (c_void_p,)),
    "done": (c_uint64, (c_void_p,)),
    "bytes": (None, (c_void_p, c_void_p)),
    "state": (c_int, (c_void_p, c_uint64, c_void_p)),
    "ever": (None, (c_void_p, c_void_p, c_void_p)),
}
"""The functions of `runtime/graph.c`, which only libraries with letters have."""


class Ended(IntEnum):
    """Why making a graph has ended early."""

    MADE = 0
    STOPPED = 1
    TOO_LARGE = 2
    NO_ROOM = 3
    NO_START = 4


STATIC_ASSERTS = static_asserts({"GraphView": GraphView}, {"GRAPH_": Ended})


@frozen
class Widths:
    """How many words hold the atoms of a letter, and how many its marks."""

    atom_words: int
    mark_words: int


@contextmanager
def native_graph(search: FinishedSearch) -> Iterator[NativeGraph]:
    """The graph of a search, for as long as the `with` lasts.

    Raises OutOfBudget, and SpecError for what the spec does wrong.
    """
    graph = NativeGraph(search)
    try:
        graph.make()
        yield graph
    finally:
        graph.close()


@define(eq=False)
class NativeGraph:
    """A graph held by C; numbers of states do not depend on the number of workers."""

    search: FinishedSearch
    view: GraphView = field(init=False, factory=GraphView)
    escapes: int = field(init=False, default=0)
    """Of how many states CPython has found the steps, and of how many the atoms, in place of generated code."""
    beyond: int = field(init=False, default=0)
    """How many of its edges are steps that leave the bounds."""
    _graph: Any = field(init=False, default=None)

    # -- making it --

    def make(self, memory_bytes: int | None = None) -> None:
        """Number and expand all states, answer for CPython, put everything together, take samples.

        Takes no more than so many bytes, or than the meter allows.
        """
        self._begin()
        most = self.search.meter.memory_left() if memory_bytes is None else memory_bytes
        self._must_be_made(self._run("expand", most))
        self.escapes = int(self.call("escapes"))
        self._answer_escapes()
        self._must_be_made(self._run("finish"))
        self.view = self.call("view").contents
        self.beyond = int(self.call("beyond"))
        compare_samples(self.search, self.states, self._seen)

    def _answer_escapes(self) -> None:
        """Compute in CPython the steps and atoms that generated code could not."""
        search, widths = self.search, self.widths
        for number in range(self.escapes):
            search.meter.poll()
            room = search.library.room()
            asked = self.must("answer", number, room)
            state = search.host.codec.decode(tuple(room))
            if asked == search.library.facts.actions:
                self.must("atoms", words_of(search.letters.atoms_of(state), widths.atom_words))
                continue
            for words, marks in search.steps_of(state):
                packed = None if words is None else search.library.packed(words)
                self.must("offer", packed, words_of(marks, widths.mark_words))

    def _begin(self) -> None:
        if self._graph:
            return
        loaded = self.search.library
        for name, (result, arguments) in _SIGNATURES.items():
            loaded.declare(f"graph_{name}", result, arguments)
        self._graph = loaded.call("graph_new", self.search.running.handle, self.search.workers)
        if not self._graph:
            raise MemoryError("there is not enough memory to begin a graph")

    def call(self, name: str, *arguments: Any) -> Any:
        """Call a function of this graph."""
        return self.search.library.call(f"graph_{name}", self._graph, *arguments)

    def must(self, name: str, *arguments: Any) -> int:
        """Call a function that returns an error code; MemoryError or InternalError if it does."""
        code = int(self.call(name, *arguments))
        if code == -1:
            raise OutOfBudget(out_of_memory(self.search.meter.limit_bytes))
        if code < 0:
            raise InternalError(f"the runtime's graph_{name} failed ({code})")
        return code

    def _run(self, name: str, *arguments: Any) -> Ended:
        """Call what takes long, in another thread, and watch the budgets meanwhile; how it has ended."""
        ended: list[int] = []
        thread = Thread(target=lambda: ended.append(self.call(name, *arguments)), daemon=True)
        thread.start()
        try:
            while thread.is_alive():
                thread.join(PATIENCE_S)
                self._look()
        except BaseException:
            self.call("stop")
            raise
        finally:
            thread.join()
        return Ended(ended[0])

    def _look(self) -> None:
        meter = self.search.meter
        if meter.due():
            seen = self.search.running.progress()
            left = max(0, seen.states - int(self.call("done")))
            reason = meter.look(seen.states, seen.generated, seen.depth, left)
            if reason is not None:
                raise OutOfBudget(reason)

    def _must_be_made(self, ended: Ended) -> None:
        match ended:
            case Ended.MADE:
                return
            case Ended.NO_ROOM:
                raise OutOfBudget(out_of_memory(self.search.meter.limit_bytes))
            case Ended.TOO_LARGE:
                text = f"a graph of more than {MOST_STATES} states or labels is too large"
                raise OutOfBudget(Diagnostic(StopReason.TOO_LARGE, text))
            case _:
                raise InternalError(f"making the graph ended for no reason ({ended.name})")

    def close(self) -> None:
        """Give back its memory."""
        if self._graph:
            self.view = GraphView()
            self.call("free")
            self._graph = None

    # -- reading it --

    @property
    def widths(self) -> Widths:
        """How wide its letters are."""
        letters = self.search.letters
        return Widths(words_for(len(letters.atoms)), words_for(letters.beyond + 1))

    @property
    def states(self) -> int:
        """How many states it has."""
        return int(self.view.states)

    @property
    def edges(self) -> int:
        """How many different edges it has."""
        return int(self.view.edges) - self.beyond

    @property
    def bytes(self) -> tuple[int, int]:
        """How many bytes it holds, and held at most."""
        found = (c_uint64 * 2)()
        self.call("bytes", found)
        return found[0], found[1]

    def words(self, number: int) -> Words:
        """A stored state as words."""
        room = self.search.library.room()
        self.must("state", number, room)
        return tuple(room)

    def state(self, number: int) -> State:
        """A state as it is stored: with symmetry, the one that stands for its orbit."""
        return self.search.host.codec.decode(self.words(number))

    def letter(self, number: int) -> tuple[int, int]:
        """The atoms that are true of a state, and the marks that are enabled in it."""
        view, width = self.view, self.view.atom_words + self.view.mark_words
        at = view.state_label[number] * width
        row = view.state_bits[at : at + width]
        return bits_of(row[: view.atom_words]), bits_of(row[view.atom_words :])

    def steps(self, number: int) -> list[tuple[int, int]]:
        """The edges that leave a state: where each leads, and its marks; without steps beyond the bounds."""
        beyond = 1 << self.search.letters.beyond
        return [(target, marks) for target, marks in self.all_steps(number) if not marks & beyond]

    def all_steps(self, number: int) -> list[tuple[int, int]]:
        """The same with those beyond the bounds, which lead back to the state."""
        view, found = self.view, []
        for at in range(view.offsets[number], view.offsets[number + 1]):
            row = view.step_label[at] * view.mark_words
            found.append((view.targets[at], bits_of(view.step_bits[row : row + view.mark_words])))
        return found

    def initial(self) -> list[int]:
        """The numbers of the initial states that are stored."""
        return list(self.view.initial[: self.view.initial_count])

    def ever(self) -> tuple[int, int]:
        """Which atoms are true of some state, and which of all, as bits."""
        words = self.widths.atom_words
        some, every = (c_uint64 * words)(), (c_uint64 * words)()
        self.call("ever", some, every)
        return bits_of(some[:]), bits_of(every[:]) & (1 << len(self.search.letters.atoms)) - 1

    def _seen(self, number: int) -> Seen:
        """A state of the finished graph."""
        steps = frozenset((self.words(target), marks) for target, marks in self.all_steps(number))
        whole = Reason(self.search.running.call("reason")) is Reason.EXHAUSTED
        return Seen(self.words(number), *self.letter(number), steps, whole)

    def has(self, automaton: Automaton, fair: Sequence[Constraint]) -> bool:
        """Whether `find` finds a lasso."""
        return exists(*self._asked(automaton, fair), **self._budget())

    def find(self, automaton: Automaton, fair: Sequence[Constraint], *, beyond: bool = False) -> Path | None:
        """A short fair lasso that the automaton accepts; None if there is none.  Raises OutOfBudget."""
        return find(*self._asked(automaton, fair, beyond=beyond), **self._budget())

    def _asked(
        self, automaton: Automaton, fair: Sequence[Constraint], *, beyond: bool = False
    ) -> tuple[GraphView, Automaton, Sequence[Constraint]]:
        """Return the arguments of a lasso search in this graph."""
        return self.view, reading_beyond(automaton, self.search.letters, beyond), fair

    def _budget(self) -> Any:
        """What such a search may use."""
        meter = self.search.meter
        return {"memory_bytes": meter.memory_left(), "poll": meter.poll, "limit_bytes": meter.limit_bytes}
