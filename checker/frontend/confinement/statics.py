"""Watches the objects that outlive a run, such as globals and class attributes, and undoes changes to them.

Code reaches such an object through a name. So whenever a function runs for the first time, and before its first
instruction, everything that its names lead to is put under watch.
"""

from __future__ import annotations

import asyncio
import dis
import functools
import gc
import io
import itertools
import random
import threading
import types
from ast import literal_eval
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from contextvars import ContextVar
from enum import Enum
from operator import eq, is_
from typing import Any

from attrs import define

from checker.frontend.confinement.objects import IMMUTABLE, attributes_of, inherits, native_base
from checker.frontend.owners import Owner, file_of, is_generated, owner_of, owner_of_class, owner_of_module
from checker.lang import source
from checker.lang.hints import memoize
from checker.lang.model import Model, constants_of
from checker.lang.values import Sort

_MISSING: Any = object()
_CACHE: type[Any] = type(functools.cache(int))
_FOREIGN = (Owner.PYTHON, Owner.QUORATE)

_MEMOS = ("_attrs_cached_hash", "_inverted_")
"""Attributes in which attrs and `enum.Flag` remember a result."""

_STATEFUL_MODULES = (
    "asyncio",
    "collections",
    "queue",
    "types",
    "weakref",
    "_weakrefset",
    "threading",
    "_thread",
)
"""The parts of the standard library whose instances can hold a program's state. Others are loggers and the like."""

_TELEMETRY = ("prometheus_client", "opentelemetry", "statsd", "datadog", "structlog", "loguru", "sentry_sdk")
"""Packages whose objects only record. Each process gets its own copy, even of one in the user's globals."""


@define(eq=False)
class Cell:
    """A mutable place. A run starts with `saved` in it, which differs from `original` where a fake stands in.

    It `is_users` if the user's code, and not only a package, keeps it. Its contents cannot change unless the
    objects in its live `views` do, or the value of its `variable`, which is a namespace and a name.
    """

    name: str
    is_users: bool
    read: Callable[[], list[Any]]
    write: Callable[[list[Any]], object]
    original: list[Any]
    saved: list[Any]
    is_same: Callable[[Any, Any], bool] = is_
    is_cache: bool = False
    views: tuple[Collection[Any], ...] = ()
    variable: tuple[dict[str, Any], str] | None = None

    @property
    def is_covered(self) -> bool:
        """True if a `_Baseline` can show that the cell is unchanged, without reading it."""
        return bool(self.views or self.variable)

    @property
    def title(self) -> str:
        """The name, for a sentence."""
        return self.name if " " in self.name else f"`{self.name}`"


class _Baseline:
    """The objects in all views and variables at one moment, which can be compared without a call for each cell.

    `others` are the numbered cells that it does not cover.
    """

    def __init__(self, cells: list[Cell]) -> None:
        self.others = [(n, cell) for n, cell in enumerate(cells) if not cell.is_covered]
        self._views = [view for cell in cells for view in cell.views]
        self._scopes = [cell.variable[0] for cell in cells if cell.variable]
        self._names = [cell.variable[1] for cell in cells if cell.variable]
        self._sizes = list(map(len, self._views))
        self._filled = list(filter(None, self._views))
        self._objects = list(self._read())

    def _read(self) -> Iterator[Any]:
        values = map(dict.get, self._scopes, self._names, itertools.repeat(_MISSING))
        return itertools.chain(values, *self._filled)

    def is_current(self) -> bool:
        """True if every view and variable holds the very same objects."""
        return list(map(len, self._views)) == self._sizes and all(map(is_, self._read(), self._objects))


class Cursor:
    """Stands in for a global iterator, which cannot be set back. `fetch` returns the item at a position."""

    def __init__(self, fetch: Callable[[int], Any]) -> None:
        self.fetch, self.position = fetch, 0

    def __iter__(self) -> Cursor:
        return self

    def __next__(self) -> Any:
        item = self.fetch(self.position)
        self.position += 1
        return item


_fetched: dict[int, tuple[Iterator[Any], list[Any]]] = {}
"""The items that have been taken from each global iterator, by its id. Every later check starts with them."""


def _make_cursor(iterator: Iterator[Any]) -> Cursor:
    if type(iterator) is itertools.count:  # it can stay as it is
        start, step, *_ = literal_eval(f"[{repr(iterator)[len('count(') : -1]}, 1]")
        return Cursor(lambda position: start + position * step)
    items = _fetched.setdefault(id(iterator), (iterator, []))[1]

    def fetch(position: int) -> Any:
        if position == len(items):
            items.append(next(iterator))
        return items[position]

    return Cursor(fetch)


class Statics:
    """The watched objects of one model. `substitute` returns the fake for a value, or the value itself.

    With `fixes_hashes`, new instances do not hash by address while the fakes are in place.
    """

    def __init__(self, substitute: Callable[[Any], Any], *, fixes_hashes: bool = True) -> None:
        self.objects: dict[int, Any] = {}
        self.codes: dict[int, types.CodeType] = {}  # by id, since code from two files can be equal
        self._substitute, self._fixes_hashes = substitute, fixes_hashes
        self._cells: list[Cell] = []
        self._baseline: _Baseline | None = None  # of a moment at which no covered cell had changed
        self._faked: list[Cell] = []
        self._names: set[str] = set()
        self._slots: set[tuple[int, str]] = set()
        self._deferred: dict[str, list[Callable[[], None]]] = {}
        self._cursors: dict[int, tuple[Any, Cursor]] = {}
        self._pending: list[tuple[Any, str, bool]] = []
        for cls in (asyncio.Queue, asyncio.Event, asyncio.Lock, asyncio.Condition, asyncio.Semaphore):
            if fixes_hashes:
                self._replace_hash(cls)

    # -- runs --

    def install(self) -> None:
        """Put the fakes in place."""
        for cell in self._faked:
            cell.write(cell.saved)

    def list_changes(self) -> list[tuple[int, Cell, list[Any]]]:
        """Return the number, the cell and the contents of each cell that has changed."""
        changes = []
        baseline = self._baseline if self._baseline and self._baseline.is_current() else None
        for number, cell in baseline.others if baseline else enumerate(self._cells):
            contents = cell.read()
            if len(contents) != len(cell.saved) or not all(map(cell.is_same, contents, cell.saved)):
                changes.append((number, cell, contents))
        if not baseline and not any(cell.is_covered for _, cell, _ in changes):
            self._baseline = _Baseline(self._cells)
        return changes

    def is_outdated(self) -> bool:
        """True if anything but a cache has changed while the fakes were not in place."""
        return any(
            not cell.is_cache
            and not (len(now) == len(cell.original) and all(map(cell.is_same, now, cell.original)))
            for _, cell, now in self.list_changes()
        )

    def undo_changes(self) -> None:
        """Restore every cell, as at the start of a run."""
        for _, cell, _ in self.list_changes():
            cell.write(cell.saved)

    def uninstall(self) -> None:
        """Remove the fakes."""
        for cell in self._faked:
            cell.write(cell.original)

    # -- discovery --

    def watch_frame(self, frame: types.FrameType) -> None:
        """Watch what the function of a frame can name."""
        self._watch_code(frame.f_code, frame.f_globals, owner_of(file_of(frame)))

    def watch_reachable(self) -> None:
        """Watch what every function found so far can name, without waiting for it to run.

        The code of packages is left out: by name alone, it reaches far more than can run.
        """
        done: set[int] = set()
        stored: set[str] = set()
        while found := [
            v for k, v in self.objects.items() if type(v) is types.FunctionType and k not in done
        ]:
            done.update(map(id, found))
            for function in found:
                owner, codes = owner_of(function.__code__.co_filename), [function.__code__]
                for code in codes:
                    codes += [each for each in code.co_consts if type(each) is types.CodeType]
                    if owner in (Owner.USER, Owner.LIBRARY) and not _is_boilerplate(function):
                        self._watch_code(code, function.__globals__, owner)
                    if owner is Owner.USER and not source.is_generated(code.co_filename):
                        stored |= _find_stored_attributes(code)
                        for module in _import_early(code, function.__globals__):
                            self.watch(module, module.__name__)
        for value in list(self.objects.values()):  # an assignment can also add a global to a module
            if type(value) is types.ModuleType and owner_of_module(value) is Owner.USER:
                for name in sorted(stored - vars(value).keys()):
                    self._watch_slot(vars(value), name, True)

    def _watch_code(self, code: types.CodeType, scope: dict[str, Any], owner: Owner) -> None:
        self.codes[id(code)] = code
        if owner is Owner.QUORATE:
            return
        names = [
            *(name for name in code.co_names if not name.startswith("@")),  # pytest adds those to assertions
            *(each for each in code.co_consts if type(each) is str and each.isidentifier()),
        ]
        if owner is Owner.USER and "globals" in names:
            names += [name for name in scope if not name.startswith("__")]
        for name in names:
            value = scope.get(name)
            is_global = name in code.co_names or "globals" in code.co_names  # or a string for `getattr`
            if is_global and (owner is not Owner.PYTHON or self._substitute(value) is not value):
                self._watch_slot(scope, name, owner is not Owner.INSTALLED)
            if name not in self._names:
                self._names.add(name)
                for resume in self._deferred.pop(name, ()):
                    resume()
        self._drain()

    def watch(self, value: Any, name: str) -> None:
        """Watch one of the user's objects, and whatever it refers to."""
        self._pending.append((value, name, True))
        self._drain()

    def _drain(self) -> None:
        while self._pending:
            value, name, is_users = self._pending.pop()
            is_atom = isinstance(value, (*IMMUTABLE, Sort)) and not isinstance(value, type | types.ModuleType)
            if isinstance(value, types.BuiltinFunctionType):
                self._follow([getattr(value, "__self__", None)], name, is_users)
            elif not is_atom and value is not None and id(value) not in self.objects:
                if type(value) is not tuple:  # equal tuples need not be identical
                    self.objects[id(value)] = value
                self._visit(value, name, is_users)

    def _follow(self, values: Iterable[Any], name: str, is_users: bool) -> None:
        self._pending += [(value, name, is_users) for value in values]

    def _defer(self, name: str, resume: Callable[[], None]) -> None:
        if name in self._names or name.startswith("__"):
            resume()
        else:
            self._deferred.setdefault(name, []).append(resume)

    def _add(
        self, name: str, is_users: bool, read: Callable[[], list[Any]], write: Callable[[list[Any]], object]
    ) -> Cell:
        original = read()
        cell = Cell(name, is_users, read, write, original, list(map(self._replace, original)))
        self._cells.append(cell)
        self._baseline = None
        if not all(map(is_, original, cell.saved)):
            self._faked.append(cell)
            write(cell.saved)
        return cell

    def _add_and_follow(
        self, name: str, is_users: bool, read: Callable[[], list[Any]], write: Callable[[list[Any]], object]
    ) -> Cell:
        cell = self._add(name, is_users, read, write)
        self._follow(cell.saved, name, is_users)
        return cell

    def _replace(self, value: Any) -> Any:
        iterator: Any = value.__self__ if type(value) is types.MethodWrapperType else value
        cls = type(iterator)
        if not (cls.__module__ in ("builtins", "itertools") and hasattr(cls, "__next__")):
            return self._substitute(value)
        if id(iterator) not in self._cursors:
            self._cursors[id(iterator)] = iterator, _make_cursor(iterator)
        cursor = self._cursors[id(iterator)][1]
        return cursor if iterator is value else getattr(cursor, value.__name__)

    def _watch_slot(self, names: dict[str, Any], name: str, is_users: bool) -> None:
        if (id(names), name) in self._slots:
            return
        self._slots.add((id(names), name))

        def write(contents: list[Any]) -> None:
            names.pop(name, None) if contents[0] is _MISSING else names.update({name: contents[0]})

        title = name if is_users else f"{names.get('__name__')}.{name}"
        if name == "id" and name not in names:  # hide the built-in, as no other code then pays for it
            self._faked.append(cell := Cell(title, False, list, write, [_MISSING], [self._substitute(id)]))
            write(cell.saved)
            return
        cell = self._add_and_follow(title, is_users, lambda: [names.get(name, _MISSING)], write)
        cell.variable = names, name

    def _visit(self, value: Any, name: str, is_users: bool) -> None:
        cls = type(value)
        if issubclass(cls, types.ModuleType):
            owner = owner_of_module(value)
            for attribute in list(vars(value)) if owner not in _FOREIGN else ():
                if not attribute.startswith("__"):
                    watch = functools.partial(
                        self._watch_slot, vars(value), attribute, owner is not Owner.INSTALLED
                    )
                    self._defer(attribute, watch)
        elif issubclass(cls, type):
            if owner_of_class(value) not in _FOREIGN and not issubclass(value, Enum | Sort):
                self._visit_class(value)
            elif owner_of_class(value) not in _FOREIGN and issubclass(value, Enum):
                is_users = owner_of_class(value) is not Owner.INSTALLED
                for member in value:
                    read, write = (
                        functools.partial(_flatten, member),
                        functools.partial(_set_attributes, member),
                    )
                    self._add_and_follow(f"a member of {value.__name__}", is_users, read, write)
        elif cls is types.FunctionType:
            self._visit_function(value, name, is_users)
        elif issubclass(cls, Model):
            self._follow([cls], cls.__name__, True)
            self._pending += [(item, f"self.{key}", True) for key, item in constants_of(value).items()]
        elif cls is _CACHE:
            if (
                owner_of(getattr(getattr(value.__wrapped__, "__code__", None), "co_filename", ""))
                not in _FOREIGN
            ):
                self._visit_cache(value, name, is_users)
        elif cls in (
            types.MethodType,
            types.MethodWrapperType,
            staticmethod,
            classmethod,
            property,
            ContextVar,
        ):
            self._follow([part for part in gc.get_referents(value) if type(part) is not dict], name, is_users)
        elif cls is functools.partial:
            self._follow([value.func, value.args, value.keywords], name, is_users)
        else:
            self._visit_instance(value, name, is_users)

    def _visit_class(self, cls: type[Any]) -> None:
        is_users = owner_of_class(cls) is not Owner.INSTALLED
        known: list[Any] = [[], []]

        def read() -> list[Any]:
            values = vars(cls).values()
            if len(values) != len(known[0]) or not all(map(is_, values, known[0])):
                # Python itself caches things in dunder attributes.
                pairs = (pair for pair in vars(cls).items() if not pair[0].endswith("__"))
                known[:] = list(values), list(itertools.chain.from_iterable(pairs))
            return known[1]  # type: ignore[no-any-return]

        def write(contents: list[Any]) -> None:
            wanted, current = _pair_up(contents), _pair_up(read())
            for name in current.keys() - wanted.keys():
                type.__delattr__(cls, name)
            for name, item in wanted.items():
                if current.get(name, _MISSING) is not item:
                    type.__setattr__(cls, name, item)

        self._add(f"an attribute of {cls.__name__}", is_users, read, write).views = (vars(cls).values(),)
        if self._fixes_hashes and inherits(cls, "__hash__") and not issubclass(cls, type):
            cell = self._replace_hash(cls)
            cell.write(cell.saved)
        self._follow([*cls.__bases__, type(cls)], cls.__name__, is_users)
        for name, item in list(vars(cls).items()):
            follow = functools.partial(self._follow, [item], f"{cls.__name__}.{name}", is_users)
            if type(item) is types.FunctionType:
                self._defer(name, follow)
            elif not name.endswith("__"):
                follow()

    def _replace_hash(self, cls: type[Any]) -> Cell:
        """Make the order of a set of new instances depend on how it was filled, and not on their addresses."""

        def write(contents: list[Any]) -> None:
            type.__delattr__(cls, "__hash__") if contents[0] is None else type.__setattr__(
                cls, "__hash__", contents[0]
            )

        def compute(instance: object) -> int:
            return object.__hash__(instance) if id(instance) in self.objects else 0

        self._faked.append(Cell(cls.__name__, False, list, write, [vars(cls).get("__hash__")], [compute]))
        return self._faked[-1]

    def _visit_function(self, function: types.FunctionType, name: str, is_users: bool) -> None:
        owner = owner_of(function.__code__.co_filename)
        if owner in _FOREIGN and not hasattr(function, "__wrapped__"):
            return
        if _is_boilerplate(function):
            return
        if owner is Owner.USER or vars(function):  # a package's decorator keeps statistics there
            attributes = vars(function)
            self._add_dict(f"an attribute of {name}", is_users and owner is Owner.USER, attributes)
            for key, item in attributes.items():
                self._follow([item] * ("quorate" not in key), name, is_users and key != "statistics")
        defaults = function.__defaults__ or ()
        if any(self._replace(item) is not item for item in defaults):
            write = functools.partial(_set_defaults, function)
            self._add(name, is_users, lambda: list(function.__defaults__ or ()), write)
        self._follow([function.__defaults__, function.__kwdefaults__], f"a default of {name}", is_users)
        for variable, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            if variable not in ("__class__", "__classdict__"):  # the class is watched by itself
                self._follow([cell], variable if owner is Owner.USER else name, is_users)

    def _visit_cache(self, cache: Any, name: str, is_users: bool) -> None:
        def read() -> list[Any]:
            parts = gc.get_referents(cache) if cache.cache_info().currsize else []
            return [part for part in parts if part is not vars(cache)]

        cache.cache_clear()
        self._add(f"the cache of {name}", is_users, read, lambda _: cache.cache_clear()).is_cache = True
        self._follow([cache.__wrapped__], name, is_users)

    def _visit_instance(self, value: Any, name: str, is_users: bool) -> None:
        cls = type(value)
        if cls is types.CellType:
            self._add_and_follow(
                name, is_users, functools.partial(_read_closure, value), functools.partial(_fill, value)
            )
        elif issubclass(cls, threading.local):
            self._follow(self._add_dict(name, is_users, value.__dict__).saved, name, is_users)
            return
        elif issubclass(cls, dict):
            self._follow(self._add_dict(name, is_users, value).saved, name, is_users)
        elif issubclass(cls, list | deque | set | bytearray):
            base = native_base(cls)
            fill = base.update if base is set else base.extend
            read = functools.partial(base.__iter__, value)
            cell = self._add_and_follow(
                name, is_users, lambda: list(read()), lambda c: (base.clear(value), fill(value, c))
            )
            cell.views = (value,) if cls is base else ()  # a subclass may hide its items
        elif issubclass(cls, tuple | frozenset):
            self._follow(value, name, is_users)
        elif cls is types.MappingProxyType:  # such as the registry of `singledispatch`
            self._follow(value.values(), name, is_users)
        elif cls in (io.StringIO, io.BytesIO) and not value.closed:
            read_all = functools.partial(_read_buffer, value)
            self._add(name, is_users, read_all, functools.partial(_write_buffer, value)).is_same = eq
        elif issubclass(cls, random.Random) and cls.getstate is random.Random.getstate:
            cell = self._add(name, is_users, lambda: [value.getstate()], lambda c: value.setstate(c[0]))
            cell.is_same = tuple.__eq__
        is_foreign = owner_of_class(cls) in _FOREIGN and cls is not Cursor
        if is_foreign and not cls.__module__.startswith(_STATEFUL_MODULES):
            return
        is_users = is_users and not cls.__module__.startswith(_TELEMETRY)
        self._follow([cls], cls.__name__, is_users)
        if cls.__dictoffset__ or hasattr(cls, "__slots__"):
            cell = self._add(
                name, is_users, lambda: _flatten(value), functools.partial(_set_attributes, value)
            )
            is_packages = owner_of_class(cls) is Owner.INSTALLED
            for part in cell.saved:  # what a package keeps for each thread is not meant to be shared
                self._follow(
                    [part], name, is_users and not (is_packages and isinstance(part, threading.local))
                )

    def _add_dict(self, name: str, is_users: bool, table: dict[Any, Any]) -> Cell:
        base: Any = native_base(type(table))

        def write(contents: list[Any]) -> None:
            base.clear(table)
            for key, item in _pair_up(contents).items():
                base.__setitem__(table, key, item)

        items = base.items(table)
        cell = self._add(name, is_users, lambda: list(itertools.chain.from_iterable(items)), write)
        cell.views = base.keys(table), base.values(table)
        return cell


def _import_early(code: types.CodeType, scope: dict[str, Any]) -> Iterator[types.ModuleType]:
    """Yield the modules that a function imports, so that they can be watched before it changes them."""
    # The modules beside a spec are found only for a caller in that spec's folder.
    load = types.FunctionType(_call_import.__code__.replace(co_filename=code.co_filename), scope)
    for module, names, level in _find_imports(code):
        with suppress(Exception):  # the function will meet the error itself, if it gets there
            yield load(module, scope, None, names, level)


@memoize
def _find_imports(code: types.CodeType) -> tuple[tuple[str, Any, int], ...]:
    """Return the module, the imported names and the level of each import statement."""
    steps = [each for each in dis.get_instructions(code) if each.opname != "EXTENDED_ARG"]
    return tuple(
        (step.argval, names.argval, level.argval)
        for level, names, step in zip(steps, steps[1:], steps[2:], strict=False)
        if step.opname == "IMPORT_NAME"
    )


@memoize
def _find_stored_attributes(code: types.CodeType) -> frozenset[str]:
    return frozenset(each.argval for each in dis.get_instructions(code) if each.opname == "STORE_ATTR")


def _call_import(*arguments: Any) -> types.ModuleType:
    return __import__(*arguments)


def _is_boilerplate(function: types.FunctionType) -> bool:
    """True for a generated method such as `__eq__`. A generated `__init__` holds the user's defaults."""
    return is_generated(function) and function.__name__ != "__init__"


def _pair_up(contents: list[Any]) -> dict[Any, Any]:
    return dict(zip(contents[::2], contents[1::2], strict=True))


def _flatten(value: Any) -> list[Any]:
    pairs = (pair for pair in attributes_of(value).items() if pair[0] not in _MEMOS)
    return list(itertools.chain.from_iterable(pairs))


def _set_attributes(value: Any, contents: list[Any]) -> None:
    wanted = _pair_up(contents)
    for name in _pair_up(_flatten(value)).keys() - wanted.keys():
        object.__delattr__(value, name)
    for name, item in wanted.items():
        object.__setattr__(value, name, item)


def _read_buffer(buffer: Any) -> list[Any]:
    return [] if buffer.closed else [buffer.getvalue(), buffer.tell()]


def _write_buffer(buffer: Any, contents: list[Any]) -> None:
    buffer.__init__(contents[0])  # which also reopens it
    buffer.seek(contents[1])


def _set_defaults(function: types.FunctionType, contents: list[Any]) -> None:
    function.__defaults__ = tuple(contents)


def _read_closure(cell: types.CellType) -> list[Any]:
    try:
        return [cell.cell_contents]
    except ValueError:  # the variable is unbound
        return []


def _fill(cell: types.CellType, contents: list[Any]) -> None:
    if contents:
        cell.cell_contents = contents[0]
    else:
        del cell.cell_contents
