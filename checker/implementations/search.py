"""Runs search.c, and supplies the rows that it asks for."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Sequence
from ctypes import POINTER, c_int, c_uint32, c_uint64, c_void_p
from enum import IntEnum
from functools import cache
from pathlib import Path
from typing import Any

from checker.implementations.bounds import Bounds, Offer, Usage
from checker.implementations.interface import Event, Network, Receive
from checker.implementations.model import System
from checker.implementations.table import MAX_SENDS, Numbering, Start
from checker.implementations.traces import Action, Player, Step
from checker.lang.errors import CallError, InternalError
from checker.native import cache as build_cache
from checker.native.compiler import require_compiler
from checker.native.loading import load
from checker.native.remedies import format_install_hint

MAX_NODES, MAX_IN_FLIGHT = 9, 16
"""The limits of search.c."""

_NETWORKS = (Network.TCP, Network.FIFO, Network.UNORDERED)


class Status(IntEnum):
    """Why search.c has returned."""

    PAUSED = 0
    FINISHED = 1
    NEEDS_ROW = 2
    VIOLATED = 3
    OUT_OF_MEMORY = 4


class Report(ctypes.Structure):
    """The counters of a search, and the key of the row that it needs."""

    _fields_ = (
        *((name, c_uint64) for name in ("states", "expanded", "generated", "depth", "walks")),
        ("table", c_uint32),
        ("key", c_uint32 * (MAX_NODES + 1)),
    )


_SIGNATURES: dict[str, tuple[Any, ...]] = {
    "new": (c_void_p, c_uint32, c_uint32, c_uint32, c_void_p, c_uint32, c_uint64),
    "free": (None, c_void_p),
    "report": (POINTER(Report), c_void_p),
    "run": (c_int, c_void_p, c_uint64, c_void_p, c_uint32),
    "trace_length": (c_uint64, c_void_p),
    "trace_step": (POINTER(c_uint32), c_void_p, c_uint64),
}


@cache
def _load_library() -> ctypes.CDLL:
    try:
        compiler = require_compiler()
    except CallError as error:
        instead = f"`quorate test` needs a C compiler and a POSIX system: {format_install_hint()}."
        raise CallError(error.problem.code, error.problem.what, instead=instead) from error
    text = Path(__file__).with_name("search.c").read_text(encoding="utf-8")
    library = load(build_cache.library(text, "implementation-search", compiler))
    for name, (result, *arguments) in _SIGNATURES.items():
        function = getattr(library, f"quorate_{name}")
        function.restype, function.argtypes = result, arguments
    return library


class Search:
    """One search from the current state of a player, which must have no messages in flight. Call `close`.

    With a `walk_length` it takes random walks, and otherwise it goes breadth first.
    """

    def __init__(self, start: Player, bounds: Bounds, walk_length: int = 0, seed: int = 0) -> None:
        assert bounds.in_flight <= MAX_IN_FLIGHT
        self._system: System = start.system
        self._start, self._bounds = start, bounds
        self._offers: Numbering[Offer] = Numbering()
        self._row: Sequence[int] = ()
        self._library = _load_library()
        system, ledger = start.system, start.state.history
        usage = system.usages.number(Usage(issued=system.usages.values[ledger.usage].issued))
        root = _pack([*map(start.local, range(system.nodes)), ledger.history, usage])
        network = _NETWORKS.index(system.manifest.network)
        self._handle = self._library.quorate_new(
            system.nodes, bounds.in_flight, network, root, walk_length, seed
        )
        if not self._handle:
            raise MemoryError("there is not enough memory to begin a search")
        self.report: Report = self._library.quorate_report(self._handle).contents

    def close(self) -> None:
        """Free the search. `report` stays readable."""
        self.report = Report.from_buffer_copy(self.report)
        self._library.quorate_free(self._handle)

    def advance(self, limit: int, rows: int) -> Status:
        """Search until there are `limit` states, or steps of walks, or until `rows` rows have been supplied."""
        run, handle, report = self._library.quorate_run, self._handle, self.report
        suppliers: tuple[Callable[[Any], Sequence[int]], ...] = (  # in the order of `enum Table`
            self._supply_local,
            self._supply_admission,
            self._supply_transition,
            lambda key: [self._system.monitor.record(key[0], key[1])],
            lambda key: [self._system.monitor.summarise(key[0])],
            lambda key: [bool(self._system.monitor.find_violations(tuple(key[: self._system.nodes + 1])))],
        )
        for _ in range(rows):
            status = run(handle, limit, _pack(self._row), len(self._row))
            if status != Status.NEEDS_ROW:
                return Status(status)
            self._row = suppliers[report.table](report.key)
        return Status.PAUSED

    def read_trace(self) -> list[Step]:
        """Return the steps from the initial state to the violation, after following them through the model."""
        player = Player(self._system)
        player.play(self._start.steps)
        for number in range(self._library.quorate_trace_length(self._handle)):
            code, lost = self._library.quorate_trace_step(self._handle, number)[:2]
            if code >> 8:
                indices = [index for index in range(MAX_SENDS) if lost >> index & 1]
                step = player.describe(code & 15, self._system.events.values[(code >> 8) - 1], indices)
            else:
                step = Step(Action.RESET, code & 15, code >> 4)
            if not player.take(step):
                raise InternalError(f"the native search took a step that the model cannot take: {step}")
        if not player.violations:
            raise InternalError("the native search found a violation that the model does not have")
        return player.steps

    def _supply_local(self, key: Sequence[int]) -> list[int]:
        system = self._system
        view = system.monitor.number_view(system.table.view(key[0]))
        return [view, *map(self._offers.number, system.list_offers(key[0]))]

    def _supply_admission(self, key: Sequence[int]) -> list[int]:
        offer = self._offers.values[key[1]]
        admitted = self._system.admit(self._bounds, key[0], offer)
        return [word for event, usage in admitted for word in (_encode(event, offer.node, offer.node), usage)]

    def _supply_transition(self, key: Sequence[int]) -> list[int]:
        system = self._system
        state = system.table.states[key[0]]
        event: Event | Start = system.events.values[(key[1] >> 8) - 1]
        if not state.started and not isinstance(event, Start):
            return []
        row, observation = system.step(key[0], event)
        if not system.is_followed(row):
            return []
        packets = (
            _encode(system.events.number(Receive(state.node, data)), state.node, to) for to, data in row.sends
        )
        return [row.target, observation, system.empties_inbox(event), *packets]


def _encode(number: int, sender: int, receiver: int) -> int:
    if number + 1 >= 1 << 24:
        raise MemoryError("there are too many distinct messages")
    return (number + 1) << 8 | sender << 4 | receiver


def _pack(words: Sequence[int]) -> Any:
    return (c_uint32 * len(words))(*words)
