"""Builds and loads the C of the simulator, and declares what it shares with Python."""

import ctypes
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from enum import IntEnum, auto
from functools import partial
from mmap import ACCESS_COPY, mmap
from pathlib import Path
from typing import Any

from attrs import evolve

from checker.lang.errors import CallError

MAX_NODES, MAX_IN_PLACE_NODES, MAX_TIMERS = 63, 16, 62
"""A set of nodes or of timers is a machine word."""

MAX_IN_FLIGHT, MAX_MESSAGES, MAX_EVENTS, MAX_FORKS = 400, 1 << 13, 1 << 15, 4
"""A run ends with more messages in flight than the first number. The others limit a run in place."""

MIN_AGE = 12
"""How many later messages make one old."""

DISK_LOSSES = 0.3
"""The probability that a crash empties the disk, while the model allows that."""


class _Numbered(IntEnum):
    @staticmethod
    def _generate_next_value_(name: str, start: int, count: int, last_values: list[Any]) -> int:
        return count


class Scheduler(_Numbered):
    """See the functions of `scheduler` that draw a run."""

    PARTITIONS, CALM, SPLIT, SUCCESSION, ISOLATION = auto(), auto(), auto(), auto(), auto()


class NodesCall(_Numbered):
    """The methods of `scheduler.Nodes`. One that lists something returns the length, and `GET_ITEM` the items."""

    LIST_SENT, LIST_TIMERS, GET_ITEM, IS_UP = auto(), auto(), auto(), auto()
    FIRE, REQUEST, DELIVER, LOSE = auto(), auto(), auto(), auto()
    CRASH, RESTART, TAKE_OTHER_STEP = auto(), auto(), auto()


class Step(_Numbered):
    """The functions of node classes that `network.c` calls. The methods of `in_place.InPlaceSteps` describe them."""

    DELIVER, COPY, FIRE, REQUEST, CRASH = auto(), auto(), auto(), auto(), auto()
    LOSE_DISK, RESTART, TICK, TAKE_OTHER = auto(), auto(), auto(), auto()
    OFFER, LOSE, CHECK, RESET, SAVE, RESTORE, END = auto(), auto(), auto(), auto(), auto(), auto(), auto()
    GET_STATUS, GET_MESSAGE, COUNT_SENT, COUNT_REQUESTS_LEFT = auto(), auto(), auto(), auto()
    IS_PENDING, IS_DUE, FIND_OVERDUE = auto(), auto(), auto()


class Outcome(_Numbered):
    """What a step, or a whole run in place, has done."""

    REFUSED = auto()
    IDLE = auto()  # a delivery has changed and sent nothing
    TAKEN = auto()
    CHANGED = auto()  # it has changed its node
    NOVEL = auto()  # a run has taken a branch that no earlier one has
    CUT = (
        auto()
    )  # compiled code cannot go on, because a state exceeds a declared bound, or the memory is full
    ESCAPED = auto()  # it cannot go on for another reason, which may be an exception
    SUSPECTED = auto()  # it seems to have violated a property, or has raised an exception


def _define_struct(name: str, kind: Any, fields: str, *others: tuple[str, Any]) -> Any:
    return type(name, (ctypes.Structure,), {"_fields_": [*((x, kind) for x in fields.split()), *others]})


Rates = _define_struct(
    "Rates",
    ctypes.c_double,
    "aim alone answer apart bridge burst copy crash cut deaf drop echo flush hold hurry late loss move noise other "
    "pair patient reboot regroup release request shrink shuffle spare swap whole wide",
)
Traits = _define_struct("Traits", ctypes.c_int32, "size is_ordered is_lossy is_duplicating")
Options = _define_struct(
    "Options", ctypes.c_int32, "scheduler driver sender turn_count", ("turns", ctypes.c_int32 * 4)
)
Setup = _define_struct(
    "Setup",
    ctypes.c_int64,
    "seed runs starts commands spare_requests check_period timed max_delay has_others reports_losses is_haunted is_prefix drops_errors",
)
"""`timed` has a bit for each timer with a duration, and a `max_delay` of -1 stands for None."""

Totals = _define_struct("Totals", ctypes.c_int64, "runs steps offers cost split_cost outcome start events")
"""The counts of all runs in place so far. The last three fields describe the last run."""

Event = _define_struct("Event", ctypes.c_int32, "step node value")


def pack_message(serial: int, kind: int, sender: int, to: int) -> int:
    """Return the header of a message, as `calls.h` packs it."""
    return serial << 32 | (kind & 0xFFFF) << 16 | sender << 8 | to


def _format_declarations() -> str:
    """Return the C for the constants, enums and structs of this module."""
    limits = {name: value for name, value in globals().items() if name.startswith(("MAX_", "MIN_"))}
    lines = [f"#define {name} {value}" for name, value in (limits | {"DISK_LOSSES": DISK_LOSSES}).items()]
    for prefix, members in {
        "SCHEDULER": Scheduler,
        "NODES": NodesCall,
        "STEP": Step,
        "OUTCOME": Outcome,
    }.items():
        lines.append(f"enum {{ {', '.join(f'{prefix}_{each.name}' for each in members)} }};")
    for struct in (Rates, Traits, Options, Setup, Totals, Event):
        fields = " ".join(_format_field(*field) for field in struct._fields_)
        lines.append(f"typedef struct {{ {fields} }} {struct.__name__};")
    return "\n".join(["#include <stdint.h>", *lines, ""])


def _format_field(name: str, kind: Any) -> str:
    if issubclass(kind, ctypes.Array):
        return _format_field(f"{name}[{kind._length_}]", kind._type_)
    return f"{'double' if kind is ctypes.c_double else f'int{8 * ctypes.sizeof(kind)}_t'} {name};"


def start_build(text: str, name: str) -> Callable[[], Path]:
    """Start to compile some C that includes files of this folder. The result waits for the library. Both raise CallError."""
    from checker.engine.native import cache as build_cache
    from checker.engine.native.compiler import require_compiler

    unit = build_cache.Unit(_format_declarations() + text, name, Path(__file__).parent)
    build_cache.build_ahead(unit, compiler := evolve(require_compiler(), quick=True))
    return partial(build_cache.build, unit, compiler)


def bind(path: Path, functions: dict[str, Sequence[Any]]) -> Any:
    """Load a library whose calls keep the interpreter's lock. Each function is given with its result and parameters.

    They are looked up at once, because a sandbox forbids that. Raises CallError.
    """
    from checker.engine.native.loading import load  # the static site lacks that package

    library = load(path, ctypes.PyDLL)
    for function, (result, *parameters) in functions.items():
        getattr(library, function).restype, getattr(library, function).argtypes = result, parameters
    return library


def allocate(size: int) -> Any:
    """Return zeroed memory for C. Only the pages that it touches take space."""
    return (ctypes.c_char * size).from_buffer(mmap(-1, size, access=ACCESS_COPY))


def build_schedulers() -> Path:
    """Return the library of the schedulers and the network. Raises CallError."""
    text = "".join(f'#include "{name}.c"\n' for name in ("run", "partitions", "calm", "network"))
    return start_build(text, "schedulers")()


_loaded: list[Any] = []


def load_schedulers(path: Path) -> None:
    """Use this library from now on. Raises CallError."""
    pointer, value = ctypes.c_void_p, ctypes.py_object
    run = [ctypes.POINTER(each) for each in (Options, Rates, Traits)]
    in_place = (pointer, *run, ctypes.POINTER(Setup), ctypes.POINTER(Totals), pointer, value)
    functions: dict[str, Sequence[Any]] = {
        "bind_python": (None, pointer),
        "play_in_python": (None, *run, value, value, value),
        "measure_network": (ctypes.c_size_t,),
        "play_in_place": (ctypes.POINTER(Event), *in_place),
    }
    library = bind(path, functions)
    names = (
        "PyObject_CallFunction PyTuple_GetItem PyLong_AsLongLong PyFloat_AsDouble Py_DecRef PyErr_NoMemory"
    )
    addresses = [ctypes.cast(getattr(ctypes.pythonapi, name), pointer) for name in names.split()]
    library.bind_python((pointer * 7)(*addresses, id(None)))
    _loaded[:] = [library]


def find_schedulers() -> Any:
    """Return the library, or None without a C compiler. The first call must not be made in a sandbox."""
    if not _loaded:
        with suppress(CallError):
            if sys.platform != "emscripten":
                load_schedulers(build_schedulers())
        _loaded[:] = _loaded or [None]
    return _loaded[0]
