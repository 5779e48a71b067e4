"""Guesses the bounds that a spec leaves out, from the values that it has produced so far.

Each model has one table for each choice of constants. A value that does not fit its guessed type is added to
the table, and `Outgrown` restarts the command with wider types. So no verdict, count or trace depends on a
guess. A guess stops growing at its cap, which keeps every model finite. The caps have levels, each with tables of
its own: `checker.checking.widening` goes up a level while a search is cut by a cap.
"""

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from copy import deepcopy
from functools import wraps
from pkgutil import resolve_name
from typing import Any
from weakref import WeakKeyDictionary

from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.plain import record_fields
from checker.lang.shared import Each
from checker.lang.thawed import class_of, members_of
from checker.lang.types import MAX_STRINGS, Guess, IntType
from checker.lang.values import Bag, Map, frozendict, list_entries

MAX_INTEGER = 255
"""The cap on the magnitude of an integer, unless the spec mentions numbers that come close to it."""

MAX_ITEMS = 15
"""The cap on the size of a list, set or bag, unless an initial state or a constant has a larger one."""

EXTRA_BITS = (0, 8, 24, 54)
"""How many bits each level adds to the cap on integers. The cap on sizes grows by two bits a level."""

CAP_LEVELS = range(len(EXTRA_BITS))

MAX_WIDENED, MAX_WIDENED_KEY = 2**62 - 1, 1023
"""No level raises the cap on an integer beyond a machine word, or on a key beyond this number of slots."""

EXACT_KEYS = 7
"""Integer keys up to this magnitude get no headroom, because every possible key takes space in every state."""

GROWTH_RECORDS, GROWTH_HEIGHT = 7, 32
"""An integer seems to have no bound after this number of new maxima, once it has reached this value.

The plan then warns and stays inconclusive, without trying a smaller instance.
"""

MAX_NESTING = 24
"""Maximum depth of a value. It ends the inference for a value that contains itself, or nests ever deeper."""

ITEM, VALUE = "item", "value"
"""The parts of a collection: what iterating over it yields, and the values of a dict. Tuples also have positions."""

ORDER = "order"
"""The summary of a dict has this part once the spec has observed the order of its keys."""

ALIASES: dict[tuple[Any, str], Callable[[Guesses], Observed]] = {}
"""The fields whose values move to and from another place, with the summary that they share."""


class Observed:
    """A summary of the values that one field or parameter has held, whatever its annotation is."""

    def __init__(self, parts: Mapping[str | int, Observed] | None = None) -> None:
        self.classes: set[type[Any]] = set()
        self.integers: set[int] = set()  # only those that were the lowest or highest so far
        self.strings: set[str] = set()
        self.sizes: set[int] = set()
        self._parts = dict(parts or {})

    def part(self, name: str | int) -> Observed:
        """Return the summary of a part of these values."""
        return self._parts.get(name) or self._parts.setdefault(name, Observed())

    @property
    def is_ordered(self) -> bool:
        """True for a dict whose order the state must keep."""
        return ORDER in self._parts

    def absorb(self, other: Observed) -> None:
        """Add another summary."""
        self.classes |= other.classes
        self.integers |= other.integers
        self.strings |= other.strings
        self.sizes |= other.sizes
        for name, part in other._parts.items():
            self.part(name).absorb(part)

    def fill_in(self, other: Observed) -> None:
        """Add the strings of another summary, and its classes where this one has none."""
        if not self.classes:
            self.absorb(other)
            return
        self.strings |= other.strings
        for name, part in other._parts.items():
            self.part(name).fill_in(part)

    def to_json(self) -> list[Any]:
        """Return the summary as JSON data."""
        classes = sorted(map(_name_of, self.classes))
        parts = [[name, part.to_json()] for name, part in self._parts.items()]
        return [classes, sorted(self.integers), sorted(self.strings), sorted(self.sizes), parts]

    def merge(self, saved: list[Any]) -> None:
        """Add the result of `to_json`."""
        classes, integers, strings, sizes, parts = saved
        self.classes.update(filter(None, map(_class_named, classes)))
        self.integers.update(integers)
        self.strings.update(strings)
        self.sizes.update(sizes)
        for name, part in parts:
            self.part(name).merge(part)


def _name_of(cls: type[Any]) -> str:
    return "types:NoneType" if cls is type(None) else f"{cls.__module__}:{cls.__qualname__}"


def _class_named(name: str) -> Any:
    """Return the class with a name from `_name_of`, or None if its module has not been loaded or lacks it."""
    module = name.partition(":")[0]
    if module not in sys.modules:  # searches of earlier releases call the library `specs`
        module, name = f"quorate.{module}", f"quorate.{name}"
    with suppress(AttributeError, ValueError):
        return resolve_name(name) if module in sys.modules else None
    return None


class Guesses:
    """The values that one model has produced, and the bounds that follow from them.

    `version` counts the changes. If `needs_probe` is set, the next declaration looks ahead from the Python
    state `frontier`, or from the initial states if that is None. `unnamed` is the summary of values that
    no field or parameter holds, such as whole states.
    """

    def __init__(self) -> None:
        self.level = 0
        self.misses = 0  # native searches that have outgrown the guesses
        self.version = 0
        self.needs_probe = True
        self.frontier: Any = None
        self.unnamed = Observed()
        self.samples: frozenset[str] = frozenset()  # a field that holds one is expected to hold them all
        self.rewrite_strings: Callable[[set[str]], set[str]] = set  # an analysis may replace those of a `str`
        self._places: dict[tuple[Any, str], Observed] = {}
        self.max_integer = MAX_INTEGER
        self._max_items = MAX_ITEMS
        self._saturated = False

    def at(self, owner: Any, name: str) -> Observed:
        """Return the summary for a field of a class, or for a parameter of the action with the name `owner`."""
        if alias := ALIASES.get((owner, name)):
            return alias(self)
        return self._places.get((owner, name)) or self._places.setdefault((owner, name), Observed())

    def list_growing(self) -> list[str]:
        """Return the names of the fields whose integers have set one record after another, as a counter does."""
        return sorted(
            {
                name
                for (owner, name), seen in self._places.items()
                if isinstance(owner, type)
                and len(seen.integers) >= GROWTH_RECORDS
                and max(seen.integers) >= GROWTH_HEIGHT
            }
        )

    # -- learning --

    def expect(self, number: int) -> None:
        """Raise the cap on integers, if necessary, to leave room around a number that the spec mentions."""
        if 2 * abs(number) > self.max_integer:
            self.max_integer = _round_up(2 * abs(number))
            self.version += 1

    def saturate(self) -> None:
        """Widen integers and sizes to their caps, for an engine that cannot notice when they are outgrown."""
        self._saturated = True
        self.version += 1

    def absorb(self, other: Guesses) -> None:
        """Add the values that the same model has produced under other constants."""
        self.max_integer = max(self.max_integer, other.max_integer)
        self._max_items = max(self._max_items, other._max_items)
        for (owner, name), seen in other._places.items():
            self.at(owner, name).absorb(seen)
        self.version += 1

    def fill_in(self, other: Guesses) -> None:
        """Apply `Observed.fill_in` to every field and parameter."""
        for (owner, name), seen in other._places.items():
            self.at(owner, name).fill_in(seen)
        self.version += 1

    def observe(self, value: Any, seen: Observed, *, given: bool = False, depth: int = 0) -> None:
        """Add a Python value to a summary. A `given` value, such as an initial state, raises the caps to fit."""
        cls = class_of(value)
        self._add(seen.classes, cls)
        parts: list[tuple[Any, Observed]] = []
        if cls is int:
            if given:
                self.expect(value)
            if not seen.integers or not min(seen.integers) <= value <= max(seen.integers):
                self._add(seen.integers, value)
        elif cls is str:
            for string in sorted(self.samples) if value in self.samples else (value,):
                if len(seen.strings) < MAX_STRINGS:
                    self._add(seen.strings, string)
        elif cls in (list, tuple, set, frozenset, Bag):
            size = value.total() if cls is Bag else len(value)
            self._add(seen.sizes, size)
            if given and size > self._max_items:
                self._max_items = 2 * size
                self.version += 1
            items = members_of(value) if cls in (set, frozenset) else value
            parts = [(item, seen.part(ITEM)) for item in items]
            if cls is tuple:
                parts += [(item, seen.part(position)) for position, item in enumerate(value)]
        elif cls in (dict, frozendict, Map):
            for key, item in value.pairs() if cls is Map else list_entries(value):
                parts += [(key, seen.part(ITEM)), (item, seen.part(VALUE))]
            if isinstance(value, Each):
                parts.append((value.value, seen.part(VALUE)))
        elif names := record_fields(cls):
            parts = [(getattr(value, name), self.at(cls, name)) for name in names if hasattr(value, name)]
        if parts and depth > MAX_NESTING:
            raise SpecError(
                "type/recursive",
                f"a `{cls.__name__}` in the state contains itself, or is nested more than {MAX_NESTING} deep",
                why="Its values would be unbounded in size.",
                instead="Flatten it: keep the objects in one list or dict, and refer to them by index or key.",
                at=source.at_class(cls),
            )
        for item, inner in parts:
            self.observe(item, inner, given=given, depth=depth + 1)

    def _add(self, known: set[Any], item: Any) -> None:
        if item not in known:
            known.add(item)
            self.version += 1

    # -- saved searches --

    def to_json(self) -> list[Any]:
        """Return the table as JSON data. Stored states can only be read with the types that follow from it."""
        places = [
            [owner if isinstance(owner, str) else _name_of(owner), name, seen.to_json()]
            for (owner, name), seen in self._places.items()
        ]
        return [self.max_integer, self._max_items, self._saturated, places]

    def merge(self, saved: list[Any]) -> None:
        """Add the result of `to_json`."""
        max_integer, max_items, saturated, places = saved
        self.max_integer = max(self.max_integer, max_integer)
        self._max_items = max(self._max_items, max_items)
        self._saturated |= saturated
        for owner, name, seen in places:
            if (owner := _class_named(owner) if ":" in owner else owner) is not None:
                self.at(owner, name).merge(seen)
        self.version += 1

    # -- the guesses --

    def integers(self, seen: Observed, *, is_key: bool) -> IntType:
        """Return the type of an `int` without bounds."""
        low, high = min(seen.integers, default=0), max(seen.integers, default=0)
        cap = self.max_integer
        if is_key:
            cap = max(cap, MAX_WIDENED_KEY) if self.level else cap
            low = low if low >= -EXACT_KEYS else -min(_round_up(-low), cap)
            high = high if high <= EXACT_KEYS else min(_round_up(high), cap)
            low, high = min(low, high), max(low, high)
            return IntType(low, high, guess=Guess.CAPPED if cap in (high, -low) else Guess.OPEN)
        if self._saturated or max(high, -low) > cap:
            caps = [max(cap, min(_round_up(cap << bits), MAX_WIDENED)) for bits in EXTRA_BITS]
            cap, guess = self._fit(max(high, -low), caps)
            return IntType(-cap, cap, guess=guess)  # on both sides: generated code has one check for them
        return IntType(-_round_up(-low) if low < 0 else 0, _round_up(max(high, 3)), guess=Guess.OPEN)

    def size(self, seen: Observed) -> tuple[int, Guess]:
        """Return the maximum size of a list, set or bag without a bound."""
        largest = max(seen.sizes, default=0)
        limit = max(2, largest + (largest + 1) // 2)
        if self._saturated or limit >= self._max_items:
            return self._fit(largest, [(self._max_items + 1) * 4**level - 1 for level in CAP_LEVELS])
        return limit, Guess.OPEN

    def _fit(self, number: int, caps: Sequence[int]) -> tuple[int, Guess]:
        """Return the lowest of the caps, one for each level, that has room for a number; at most this level's."""
        highest = caps[self.level]
        cap = next((cap for cap in caps[: self.level] if number <= cap), highest)
        return cap, Guess.CAPPED if cap == highest else Guess.OPEN


def _round_up(number: int) -> int:
    """Return the largest number with as many bits."""
    return (1 << number.bit_length()) - 1


_tables: WeakKeyDictionary[type[Any], dict[str, list[Guesses]]] = WeakKeyDictionary()

cap_level: ContextVar[int] = ContextVar("cap_level", default=0)


@contextmanager
def at_cap_level(level: int) -> Iterator[None]:
    """Declare models with the caps of a level inside the `with` block. Earlier declarations keep their own."""
    with cap_level.set(level):
        yield


def guesses_for(cls: type[Any], constants: Mapping[str, Any]) -> Guesses:
    """Return the table of a model class under these constants, which need not be hashable."""
    tables = _tables.setdefault(cls, {}).setdefault(repr(constants), [Guesses()])
    while len(tables) <= cap_level.get():
        table = deepcopy(tables[-1])
        table.level, table.needs_probe = len(tables), True
        tables.append(table)
    return tables[cap_level.get()]


class Snapshot:
    """The tables of a model class at one moment."""

    def __init__(self, cls: type[Any]) -> None:
        self._cls, self._tables = cls, deepcopy(_tables.get(cls, {}))

    @contextmanager
    def restored(self) -> Iterator[None]:
        """Use these tables inside the `with` block, and then the current ones again."""
        current, _tables[self._cls] = _tables.get(self._cls, {}), self._tables
        try:
            yield
        finally:
            _tables[self._cls] = current


class Outgrown(BaseException):
    """A value did not fit a guessed type, and the guess has been widened.

    Every declaration of the model, and every frozen state, is now out of date. `restart_if_outgrown` handles
    this. It is not an `Exception`, so that no handler in a spec or an engine swallows it.
    """

    def __init__(self, guesses: Guesses) -> None:
        super().__init__("a guessed type was widened; the model must be declared again")
        self.table = id(guesses), guesses.version


def restart_if_outgrown[**P, R](function: Callable[P, R]) -> Callable[P, R]:
    """Decorator that calls a function again whenever a guess is outgrown. The function must declare its models.

    If it works with a declaration from outside, restarting cannot help, and `Outgrown` reaches the caller.
    """

    @wraps(function)
    def restarting(*args: P.args, **kwargs: P.kwargs) -> R:
        tables = set()
        while True:
            try:
                return function(*args, **kwargs)
            except Outgrown as outgrown:
                if outgrown.table in tables:
                    raise
                tables.add(outgrown.table)

    return restarting
