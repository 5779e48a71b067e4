"""Reads a mutable place as a flat list of objects, compares such readings, and writes one back."""

import decimal
import itertools
import re
import types
from collections.abc import Callable, Collection, Iterator
from functools import partial
from operator import attrgetter, call, is_
from typing import Any

from attrs import define

from checker.frontend.confinement.objects import attributes_of, native_base

MISSING: Any = object()

_MEMOS = ("_attrs_cached_hash", "_inverted_")
"""Attributes in which attrs and `enum.Flag` remember a result."""

_read_contents = attrgetter("cell_contents")


@define(eq=False)
class Cell:
    """A mutable place. A run starts with `saved` in it, which differs from `original` where a fake stands in.

    It `is_users` if the user's code, and not only a package, keeps it. Its contents cannot change unless the
    objects in its live `views` do, or the value of its `variable`, which is a namespace and a name, or its `closure`.
    """

    name: str
    is_users: bool
    read: Callable[[], list[Any]]
    write: Callable[[list[Any]], object]
    original: list[Any]
    saved: list[Any]
    is_same: Callable[[Any, Any], bool] = is_
    is_cache: bool = False
    is_container: bool = False
    is_restorable: bool = True
    views: tuple[Collection[Any], ...] = ()
    variable: tuple[dict[str, Any], str] | None = None
    closure: types.CellType | None = None

    def holds(self, contents: list[Any], expected: list[Any]) -> bool:
        """True if two readings agree."""
        return len(contents) == len(expected) and all(map(self.is_same, contents, expected))

    @property
    def is_covered(self) -> bool:
        """True if a `Baseline` can show that the cell is unchanged, without reading it."""
        return bool(self.views or self.variable or (self.closure is not None and self.saved))

    @property
    def title(self) -> str:
        """The name, for a sentence."""
        return self.name if " " in self.name else f"`{self.name}`"


class Baseline:
    """The objects in all views and variables at one moment, which can be compared without a call for each cell.

    `others` are the numbered cells that it does not cover.
    """

    def __init__(self, cells: list[Cell]) -> None:
        self.others = [(n, cell) for n, cell in enumerate(cells) if not cell.is_covered]
        self._views = [view for cell in cells for view in cell.views]
        self._scopes = [cell.variable[0] for cell in cells if cell.variable]
        self._names = [cell.variable[1] for cell in cells if cell.variable]
        self._closures = [cell.closure for cell in cells if cell.closure is not None and cell.is_covered]
        self._sizes = list(map(len, self._views))
        self._filled = list(filter(None, self._views))
        self._objects = list(self._read())

    def _read(self) -> Iterator[Any]:
        values = map(dict.get, self._scopes, self._names, itertools.repeat(MISSING))
        return itertools.chain(values, map(_read_contents, self._closures), *self._filled)

    def is_current(self) -> bool:
        """True if every view and variable holds the very same objects."""
        try:
            return list(map(len, self._views)) == self._sizes and all(map(is_, self._read(), self._objects))
        except ValueError:  # a variable of a closure has been deleted
            return False


def read_precision() -> list[Any]:
    """Read the settings of `decimal`."""
    return [decimal.getcontext().prec, decimal.getcontext().rounding]


def set_precision(contents: list[Any]) -> None:
    """Restore the settings of `decimal`."""
    decimal.getcontext().prec, decimal.getcontext().rounding = contents


def count_holds(lock: Any) -> int:
    """Return how many times a lock is held. For a reentrant lock, only its `repr` shows that."""
    if not repr(lock).startswith("<locked"):
        return 0
    depth = re.search(r"count=(\d+)", repr(lock))
    return int(depth[1]) if depth else 1


def set_holds(lock: Any, contents: list[Any]) -> None:
    """Acquire or release a lock until it has the given depth."""
    missing = contents[0] - count_holds(lock)
    for _ in range(abs(missing)):
        lock.acquire(blocking=False) if missing > 0 else lock.release()


def refill(container: Any, contents: list[Any]) -> None:
    """Restore a list, deque, set or bytearray."""
    base = native_base(type(container))
    fill = base.update if base is set else base.extend
    _call_without_pause([partial(base.clear, container), partial(fill, container, contents)])


def refill_dict(table: dict[Any, Any], contents: list[Any]) -> None:
    """Restore a dict from alternating keys and values."""
    base = native_base(type(table))
    inserts = [partial(base.__setitem__, table, key, item) for key, item in pair_up(contents).items()]
    _call_without_pause([partial(base.clear, table), *inserts])


def _call_without_pause(calls: list[Callable[[], object]]) -> None:
    """Call native functions with no bytecode between them, so that a timeout or Ctrl-C cannot leave a container empty."""
    list(map(call, calls))


def pair_up(contents: list[Any]) -> dict[Any, Any]:
    """Turn alternating keys and values into a dict."""
    return dict(zip(contents[::2], contents[1::2], strict=True))


def flatten(value: Any) -> list[Any]:
    """Read the attributes of an instance as alternating names and values."""
    pairs = (pair for pair in attributes_of(value).items() if pair[0] not in _MEMOS)
    return list(itertools.chain.from_iterable(pairs))


def set_attributes(value: Any, contents: list[Any]) -> None:
    """Restore the attributes that `flatten` has read."""
    wanted = pair_up(contents)
    for name in pair_up(flatten(value)).keys() - wanted.keys():
        object.__delattr__(value, name)
    for name, item in wanted.items():
        object.__setattr__(value, name, item)


def read_buffer(buffer: Any) -> list[Any]:
    """Read the text and the position of a file in memory."""
    return [] if buffer.closed else [buffer.getvalue(), buffer.tell()]


def write_buffer(buffer: Any, contents: list[Any]) -> None:
    """Restore a file in memory."""
    buffer.__init__(contents[0])  # which also reopens it
    buffer.seek(contents[1])


def set_defaults(function: types.FunctionType, contents: list[Any]) -> None:
    """Restore the positional defaults of a function."""
    function.__defaults__ = tuple(contents)


def read_closure(cell: types.CellType) -> list[Any]:
    """Read a variable of an enclosing function."""
    try:
        return [cell.cell_contents]
    except ValueError:  # the variable is unbound
        return []


def set_closure(cell: types.CellType, contents: list[Any]) -> None:
    """Restore a variable of an enclosing function."""
    if contents:
        cell.cell_contents = contents[0]
    else:
        del cell.cell_contents
