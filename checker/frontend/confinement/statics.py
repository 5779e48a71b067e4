"""Watches the objects that outlive a run, such as globals and class attributes, and undoes changes to them.

Code reaches such an object through a name. So whenever a function runs for the first time, and before its first
instruction, everything that its names lead to is put under watch.
"""

import datetime
import dis
import functools
import gc
import io
import itertools
import pickle
import random
import sys
import threading
import types
import weakref
from ast import literal_eval
from collections import defaultdict, deque
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from enum import Enum
from operator import eq, is_
from typing import Any, get_args, get_origin

import attrs

from checker.frontend.confinement import cells, known
from checker.frontend.confinement.barrier import Abort, Proxy, active, check_call, make_proxy, refuse_native
from checker.frontend.confinement.caches import CACHE, FilledCache, WatchedCache
from checker.frontend.confinement.cells import Cell
from checker.frontend.confinement.import_time import move_reading
from checker.frontend.confinement.objects import (
    IMMUTABLE,
    inherits,
    is_immutable_type,
    native_base,
    slots_of,
)
from checker.lang.errors import SpecError
from checker.lang.hints import memoize
from checker.lang.introspection import is_named_tuple, own_attributes
from checker.lang.lazy_imports import PLACEHOLDER
from checker.lang.model import Choice, Model, Universe, constants_of
from checker.lang.owners import Owner, file_of, is_generated, owner_of, owner_of_class, owner_of_module
from checker.lang.plain import is_mutable_value
from checker.lang.records import is_frozen
from checker.lang.values import Bag, Map, Sort, frozendict, list_entries

_BUILTINS = {"id": id, "hash": hash}
_DATETIME = datetime.datetime
_FOREIGN = (Owner.PYTHON, Owner.QUORATE)

_ATOMS = frozenset({int, bool, float, str, bytes, type(None)})
_DESCRIPTORS = (
    types.FunctionType,
    staticmethod,
    classmethod,
    property,
    types.DynamicClassAttribute,
    functools.cached_property,
    CACHE,
)

PARTLY_INERT = ("asyncio", "quorate")
"""Modules that `is_inert` leaves out, because it depends on the attribute."""

_UNWATCHED = ("attr", "dataclasses", "inspect", "ipaddress", "logging", "os", "typing", "typing_extensions")
"""The parts of Python whose instances only describe or cache. The sandbox turns off logging, and refuses `putenv`."""

_LOCK, _RLOCK = type(threading.Lock()), type(threading.RLock())
_RESTORABLE = (
    _LOCK,
    _RLOCK,
    threading.local,
    io.StringIO,
    io.BytesIO,
    random.Random,
    tuple,
    frozendict,
    *IMMUTABLE,
)
_FRAMES = (types.FrameType, types.TracebackType, types.GeneratorType, types.CoroutineType)
_METHODS = (types.MethodType, types.MethodWrapperType, types.BuiltinFunctionType)

MAX_CACHED = 500
"""Maximum number of cells that the results of cached functions may add before the watch starts afresh."""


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
        with suppress(ValueError):  # its numbers are no literals
            start, step, *_ = literal_eval(f"[{repr(iterator)[len('count(') : -1]}, 1]")
            return Cursor(lambda position: start + position * step)
    items = _fetched.setdefault(id(iterator), (iterator, []))[1]

    def fetch(position: int) -> Any:
        if position == len(items):
            if id(iterator) in _spoiled and active.host is not None:
                active.host.abort(refuse_native(iterator))
            try:
                items.append(next(iterator))
            except Abort:  # it has ended a generator, which would seem exhausted from now on
                _spoiled[id(iterator)] = iterator
                raise
        return items[position]

    return Cursor(fetch)


_spoiled: dict[int, Any] = {}
"""The native objects that a run has changed for good, by id. No later run may use them."""


class Statics:
    """The watched objects of one model. `substitute` returns the fake for a value, or the value itself.

    Without `substitute`, nothing is replaced or refused, which is safe unless something is `not_inert`. `is_for_steps` means
    that no object outlives a call. Otherwise caches are restored, clock readings become virtual, and new instances
    do not hash by address. `forbidden` has the ids of the objects that other threads use.
    """

    def __init__(
        self,
        substitute: Callable[[Any], Any] | None,
        *,
        is_for_steps: bool = False,
        forbidden: Container[int] = (),
    ) -> None:
        self._forbidden, self.has_finalisers = forbidden, False
        self.objects: dict[int, Any] = {}
        self.codes: dict[int, types.CodeType] = {}  # by id, since code from two files can be equal
        self.has_containers = False
        self.not_inert: str | None = None
        """The name of the first value that is not inert."""
        self.limits: dict[str, None] = {}
        """The texts of warnings about what could not be watched."""
        self._substitute, self._is_for_steps, self._cached = substitute, is_for_steps, 0
        self._cells: list[Cell] = []
        self._baseline: cells.Baseline | None = None  # of a moment at which no covered cell had changed
        self._faked: list[Cell] = []
        self._names: set[str] = set()
        self._assigned: set[str] = set()
        self._modules: list[types.ModuleType] = []
        self._slots: set[tuple[int, str]] = set()
        self._deferred: dict[str, list[Callable[[], object]]] = {}
        self._replacements: dict[int, tuple[Any, Any]] = {}
        self._pending: list[tuple[Any, str, bool]] = []
        if is_for_steps:  # a process has its own context
            title = "the context of `decimal`"
            self._defer(
                "getcontext", lambda: self._add(title, True, cells.read_precision, cells.set_precision)
            )
        else:
            import asyncio  # only processes need it

            for cls in (asyncio.Queue, asyncio.Event, asyncio.Lock, asyncio.Condition, asyncio.Semaphore):
                self._replace_hash(cls)
            if (mock := sys.modules.get("unittest.mock")) is not None:
                self._replace_hash(mock.NonCallableMock)
                # A `MagicMock` takes its hash from here.
                defaults = getattr(mock, "_calculate_return_value", {})
                write = lambda contents: defaults.update(__hash__=contents[0])  # noqa: E731
                self._faked.append(
                    Cell("MagicMock", False, list, write, [defaults.get("__hash__")], self._faked[-1].saved)
                )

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
            if not cell.holds(contents, cell.saved):
                changes.append((number, cell, contents))
        if not baseline and not any(cell.is_covered for _, cell, _ in changes):
            self._baseline = cells.Baseline(self._cells)
        return changes

    def install_if_current(self, *, compares: bool = True) -> bool:
        """Put the fakes in place, unless something has changed while they were not.

        Unless it `compares` them, the cells without a fake count as unchanged.
        """
        if self._cached > MAX_CACHED or not all(
            cell.holds(cell.read(), cell.original) for cell in self._faked
        ):
            return False
        self.install()
        if is_outdated := compares and bool(self.list_changes()):
            self.uninstall()
        return not is_outdated

    @contextmanager
    def suspended(self) -> Iterator[None]:
        """Show the original objects to a block in the middle of a run, and keep what it changes."""
        changes = self.undo_changes()
        self.uninstall()
        try:
            yield
        finally:
            self.install()
            for _, cell, contents in self.list_changes():
                cell.original = cell.saved = contents
                self._follow(contents, cell.name, cell.is_users)
                self._baseline = None
            self._drain()
            for _, cell, contents in changes:
                cell.write(contents)

    def undo_changes(self) -> list[tuple[int, Cell, list[Any]]]:
        """Restore every cell, as at the start of a run, and return the changes. Raises SpecError if one cannot be."""
        changes = self.list_changes()
        for _, cell, _ in changes:
            cell.write(cell.saved)
        for cell in (cell for _, cell, _ in changes if not cell.is_restorable):
            raise SpecError(
                "process/global",
                f"a step changes {cell.title}, a native object that the checker cannot restore",
                why="The checker runs the code many times, and each run must start from the same state.",
                instead="Create the object where it is used, or keep plain data in the state.",
            )
        return changes

    def uninstall(self) -> None:
        """Remove the fakes."""
        for cell in self._faked:
            cell.write(cell.original)

    # -- discovery --

    def observe(self, frame: types.FrameType, event: str, function: Any) -> None:
        """A profile function that watches what each new function can name, and refuses unsafe native calls."""
        if event == "c_call":
            check_call(frame, function)
        elif event == "call" and id(frame.f_code) not in self.codes and active.host is not None:
            self.watch_code(frame.f_code, frame.f_globals, owner_of(file_of(frame)))

    def watch_code(self, code: types.CodeType, scope: dict[str, Any], owner: Owner) -> None:
        """Watch what a function can name."""
        self.codes[id(code)] = code
        if owner is Owner.QUORATE:
            return
        names = [
            *(name for name in code.co_names if not name.startswith("@")),  # pytest adds those to assertions
            *(each for each in code.co_consts if type(each) is str and each.isidentifier()),
        ]
        if owner is Owner.USER and "globals" in names:
            names += [name for name in scope if not name.startswith("__")]
        may_define = "globals" in code.co_names or dis.opmap["STORE_GLOBAL"] in code.co_code[::2]
        for name in names:
            value = scope.get(name)
            # It may also be an attribute, or a string for `getattr`.
            is_global = may_define or (name in code.co_names and (name in scope or name in _BUILTINS))
            if is_global and (owner is not Owner.PYTHON or self._is_replaced(value)):
                self._watch_variable(scope, name, owner is not Owner.INSTALLED)
        if owner is Owner.USER and dis.opmap["STORE_ATTR"] in code.co_code[::2]:
            self._assigned.update(code.co_names)
            self._watch_additions(self._modules, set(code.co_names))
        self.use_names(names)

    def _watch_additions(self, modules: list[types.ModuleType], names: set[str]) -> None:
        """An assignment to an attribute can add a global to one of the user's modules."""
        for module in modules:
            for name in sorted(names - vars(module).keys()):
                self._watch_variable(vars(module), name, True)

    def use_names(self, names: Iterable[str]) -> None:
        """Watch the attributes with these names, in any class or module."""
        for name in names:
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
            cls = type(value)
            if cls in _ATOMS or id(value) in self.objects:
                continue
            is_partly_inert = issubclass(cls, types.ModuleType) and value.__name__ in PARTLY_INERT
            if self.not_inert is None and not is_partly_inert:
                self.not_inert = None if known.is_inert(value) and id(value) not in self._forbidden else name
            if issubclass(cls, types.BuiltinFunctionType):
                if type(value.__self__) is not types.ModuleType:
                    self._follow([value.__self__], name, is_users)
            elif _is_atom(cls):
                self._follow([cls], name, is_users)
            else:
                if cls is not tuple:  # equal tuples need not be identical
                    self.objects[id(value)] = value
                self._visit(value, name, is_users)

    def _follow(self, values: Iterable[Any], name: str, is_users: bool) -> None:
        self._pending += [(value, name, is_users) for value in values]

    def _defer(self, name: str, resume: Callable[[], object]) -> None:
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
        """Return what the code sees in the place of a value."""
        if type(value) in _ATOMS and (type(value) not in (int, float) or self._is_for_steps):
            return value
        if id(value) not in self._replacements:
            self._replacements[id(value)] = value, self._make_replacement(value)
        return self._replacements[id(value)][1]

    def _is_replaced(self, value: Any) -> bool:
        """True for a global of Python's own that needs a fake. Its counters and classes can stay."""
        if isinstance(value, type) and self._substitute:
            return self._substitute(value) is not value
        return (
            isinstance(value, types.BuiltinFunctionType | types.MethodType | types.FunctionType)
            and self._replace(value) is not value
        )

    def _make_replacement(self, value: Any) -> Any:
        cls = type(value)
        if cls in (int, float, _DATETIME):
            return value if self._is_for_steps or not self._substitute else move_reading(value)
        if cls is CACHE and _owner_of_function(value.__wrapped__) not in _FOREIGN:
            watch = functools.partial(self.watch_result, value.__wrapped__)
            if self._is_for_steps:
                return WatchedCache(value, watch)
            return FilledCache(value, watch) if value.cache_info().currsize else value
        if self._substitute and (fake := self._substitute(value)) is not value:
            return fake
        # An object that cannot be changed is rebuilt around the replacements of its parts.
        if cls in (tuple, frozenset) or is_named_tuple(cls):
            items = list(map(self._replace, value))
            return value if all(map(is_, items, value)) else native_base(cls).__new__(cls, items)
        if cls in (staticmethod, classmethod, property):
            part = value.fget if cls is property else value.__func__
            new = self._replace(part)
            return value if new is part else value.getter(new) if cls is property else cls(new)
        if cls is functools.partial:
            new = self._replace(parts := (value.func, *value.args))
            return value if new is parts else functools.partial(*new, **value.keywords)
        if not self._substitute or issubclass(cls, Proxy | types.ModuleType):
            return value
        if issubclass(cls, _METHODS) and (owner := self._replace(value.__self__)) is not value.__self__:
            return make_proxy(value) if issubclass(type(owner), Proxy) else getattr(owner, value.__name__)
        if (
            cls.__module__ in ("builtins", "itertools")
            and hasattr(cls, "__next__")
            and known.is_harmless(value)
        ):
            sources = (self._replace(part) for part in gc.get_referents(value) if callable(part))
            is_unsafe = any(issubclass(type(each), Proxy) for each in sources)
            return make_proxy(value) if is_unsafe else _make_cursor(value)
        return value if _is_safe(value) and id(value) not in self._forbidden else make_proxy(value)

    def watch_result(self, function: Any, result: Any) -> Any:
        """Watch a cached result of a function, and return what the code is to see in its place."""
        if not _is_value(result):
            count, result = len(self._cells), self._replace(result)
            is_users = _owner_of_function(function) is not Owner.INSTALLED
            title = f"a cached result of {getattr(function, '__name__', 'a function')}"
            self._follow([result], title, is_users)
            self._drain()
            self._cached += len(self._cells) - count
        return result

    def _watch_variable(self, names: dict[str, Any], name: str, is_users: bool) -> None:
        """Watch a global, which need not exist yet."""
        if (id(names), name) in self._slots:
            return
        self._slots.add((id(names), name))

        def write(contents: list[Any]) -> None:
            names.pop(name, None) if contents[0] is cells.MISSING else names.update({name: contents[0]})

        def read() -> list[Any]:
            return [names.get(name, cells.MISSING)]

        title = name if is_users else f"{names.get('__name__')}.{name}"
        if name in _BUILTINS and name not in names and self._substitute:  # hidden here, no other code pays
            cell = Cell(title, False, read, write, [cells.MISSING], [self._substitute(_BUILTINS[name])])
            self._faked.append(cell)
            write(cell.saved)
            return
        self._add_and_follow(title, is_users, read, write).variable = names, name

    def _watch_attribute(self, module: types.ModuleType, name: str, owner: Owner) -> None:
        value = vars(module).get(name)
        if owner is not Owner.PYTHON:
            self._watch_variable(vars(module), name, owner is not Owner.INSTALLED)
        elif isinstance(value, types.BuiltinFunctionType) and issubclass(type(self._replace(value)), Proxy):
            self._watch_variable(vars(module), name, False)

    def _visit(self, value: Any, name: str, is_users: bool) -> None:
        cls = type(value)
        if issubclass(cls, types.ModuleType):
            owner = owner_of_module(value)
            if owner is Owner.USER:
                self._modules.append(value)
                self._watch_additions([value], self._assigned)
            is_followed = owner is not Owner.QUORATE and (self._substitute or owner is not Owner.PYTHON)
            for attribute in list(vars(value)) if is_followed else ():
                if not attribute.startswith("__"):
                    self._defer(attribute, functools.partial(self._watch_attribute, value, attribute, owner))
        elif issubclass(cls, type):
            if owner_of_class(value) not in _FOREIGN and not is_immutable_type(value):
                self._visit_class(value)
        elif cls is types.FunctionType:
            self._visit_function(value, name, is_users)
        elif issubclass(cls, Model):
            self._follow([cls], cls.__name__, True)
            self._pending += [(item, f"self.{key}", True) for key, item in constants_of(value).items()]
        elif cls is WatchedCache:
            self.has_containers = True
            self._follow([value.cache.__wrapped__], name, is_users)
        elif cls is FilledCache:
            title = f"the cache of {name}"
            self._add(
                title, is_users, lambda: [value.entries], lambda c: setattr(value, "entries", c[0])
            ).is_cache = True
            self._follow([value.cache], name, is_users)
        elif cls is CACHE:
            if _owner_of_function(value.__wrapped__) not in _FOREIGN:
                self._visit_cache(value, name, is_users)
        elif cls is ContextVar:
            self._follow([*gc.get_referents(value), self._is_for_steps and value.get(None)], name, is_users)
        elif cls in (*_METHODS, staticmethod, classmethod, property, Choice):
            self._follow([part for part in gc.get_referents(value) if type(part) is not dict], name, is_users)
        elif cls is Map or cls is Bag:
            self._follow(value.items(), name, is_users)
        elif cls is functools.partial:
            self._follow([value.func, value.args, value.keywords], name, is_users)
        elif cls is not PLACEHOLDER:  # of a lazy import, whose module is watched once it is imported
            self._visit_instance(value, name, is_users)

    def _visit_class(self, cls: type[Any]) -> None:
        is_users = owner_of_class(cls) is not Owner.INSTALLED
        last: list[Any] = [[], []]

        def read() -> list[Any]:
            values = vars(cls).values()
            if len(values) != len(last[0]) or not all(map(is_, values, last[0])):
                # Python itself caches things in dunder attributes.
                pairs = (pair for pair in vars(cls).items() if not pair[0].endswith("__"))
                last[:] = list(values), list(itertools.chain.from_iterable(pairs))
            return last[1]  # type: ignore[no-any-return]

        def write(contents: list[Any]) -> None:
            wanted, current = cells.pair_up(contents), cells.pair_up(read())
            for name in current.keys() - wanted.keys():
                type.__delattr__(cls, name)
            for name, item in wanted.items():
                if current.get(name, cells.MISSING) is not item:
                    type.__setattr__(cls, name, item)

        self._add(f"an attribute of {cls.__name__}", is_users, read, write).views = (vars(cls).values(),)
        if not self._is_for_steps and inherits(cls, "__hash__") and not issubclass(cls, type | Enum | Sort):
            cell = self._replace_hash(cls)
            cell.write(cell.saved)
        self.has_finalisers |= "__del__" in vars(cls)
        self._follow_attributes(cls, is_users)
        for member in cls if issubclass(cls, Enum) else ():
            title = f"a member of {cls.__name__}"
            self._follow(self._add_attributes(title, is_users, member).saved, title, is_users)
        for field in attrs.fields(cls) if "__attrs_attrs__" in vars(cls) else ():
            hooks = (
                getattr(field, name, None)
                for name in ("eq_key", "order_key", "on_setattr", "repr", "validator")
            )
            self._follow(hooks, cls.__name__, is_users)
        defaults = list(vars(cls).get("__quorate_defaults__", {}).values())
        for default in defaults:  # each instance gets a copy, so only the code that they lead to matters
            if type(default) is tuple or is_mutable_value(default):
                seen = set(map(id, defaults))
                defaults += [part for part in gc.get_referents(default) if id(part) not in seen]
            else:
                self._follow([default], f"a default of {cls.__name__}", is_users)

    def _follow_attributes(self, cls: type[Any], is_users: bool) -> None:
        self._follow([*cls.__bases__, type(cls)], cls.__name__, is_users)
        # Unobserved, Python may call a method that no code names: `print(file=x)` calls `x.write`.
        needs_name = self._substitute is not None or not is_users or issubclass(cls, Universe)
        for name, item in own_attributes(cls).items():
            parts = item.values() if name == "_field_defaults" else [item]  # of a `NamedTuple`
            follow = functools.partial(self._follow, parts, f"{cls.__name__}.{name}", is_users)
            is_internal = name.endswith("__") or (
                issubclass(cls, Enum | Sort) and (name[-1] == "_" or name == "_members")
            )
            if type(item) is types.FunctionType and needs_name:
                self._defer(name, follow)
            elif issubclass(type(item), _DESCRIPTORS) or not is_internal:
                follow()

    def _replace_hash(self, cls: type[Any]) -> Cell:
        """Make the order of a set of new instances depend on how it was filled, and not on their addresses."""

        def write(contents: list[Any]) -> None:
            if contents[0] is None:
                type.__delattr__(cls, "__hash__")
            else:
                type.__setattr__(cls, "__hash__", contents[0])

        def compute(instance: object) -> int:
            return object.__hash__(instance) if id(instance) in self.objects else 0

        self._faked.append(Cell(cls.__name__, False, list, write, [vars(cls).get("__hash__")], [compute]))
        return self._faked[-1]

    def _visit_function(self, function: types.FunctionType, name: str, is_users: bool) -> None:
        owner = owner_of(function.__code__.co_filename)
        if owner in _FOREIGN and not hasattr(function, "__wrapped__"):
            parts = (part for cell in function.__closure__ or () for part in cells.read_closure(cell))
            # Such a function may wrap the spec's code, as in a model that Quorate has derived.
            code = types.FunctionType, types.MethodType, type, Model
            self._follow([part for part in parts if issubclass(type(part), code)], name, is_users)
            return
        if is_boilerplate(function):
            return
        if function.__globals__ is vars(functools):  # `singledispatch` has a cache, which changes no result
            registered = vars(function).get("registry", {}).values()
            self._follow([vars(function)["__wrapped__"], *registered], name, is_users)
            return
        if owner is Owner.USER or vars(function):  # a package's decorator keeps statistics there
            attributes = vars(function)
            self._add_dict(f"an attribute of {name}", is_users and owner is Owner.USER, attributes)
            for key, item in attributes.items():
                self._follow([item] if "quorate" not in key else [], name, is_users and key != "statistics")
        defaults = function.__defaults__ or ()
        if any(self._replace(item) is not item for item in defaults):
            write = functools.partial(cells.set_defaults, function)
            self._add(name, is_users, lambda: list(function.__defaults__ or ()), write)
        title = f"a default of {name}"
        self._follow([function.__defaults__], title, is_users)
        if function.__kwdefaults__:
            self._follow(self._add_dict(title, is_users, function.__kwdefaults__).saved, title, is_users)
        for variable, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            if variable not in ("__class__", "__classdict__"):  # the class is watched by itself
                self._follow([cell], variable if owner is Owner.USER else name, is_users)

    def _visit_cache(self, cache: Any, name: str, is_users: bool) -> None:
        def read() -> list[Any]:
            parts = gc.get_referents(cache) if cache.cache_info().currsize else []
            return [part for part in parts if part is not vars(cache)]

        if cache.cache_info().currsize and is_users:  # it is in a place that cannot hold a `FilledCache`
            limit = f"the cache of `{name}` starts empty, although it was filled before the check."
            self.limits[limit] = None
        cache.cache_clear()
        self._add(f"the cache of {name}", is_users, read, lambda _: cache.cache_clear()).is_cache = True
        self._follow([cache.__wrapped__], name, is_users)

    def _visit_instance(self, value: Any, name: str, is_users: bool) -> None:
        cls = type(value)
        if issubclass(cls, Proxy) or known.is_native_function(value):
            return
        if cls.__module__ == "unittest.mock" and hasattr(cls, "reset_mock"):
            # A mock creates classes as it is used.
            limit = (
                f"the mock `{name}` is not reset between steps. Create it in the step, or use a `Service`."
            )
            self.limits[limit] = None
            return
        self.has_containers |= issubclass(cls, dict | list | deque | set | bytearray)
        if cls is types.CellType:
            self._add_and_follow(
                name,
                is_users,
                functools.partial(cells.read_closure, value),
                functools.partial(cells.set_closure, value),
            ).closure = value
        elif issubclass(cls, threading.local):
            self._follow(self._add_dict(name, is_users, value.__dict__).saved, name, is_users)
            return
        elif issubclass(cls, dict):
            cell = self._add_dict(name, is_users, value)
            cell.is_container = cls is dict
            self._follow(cell.saved, name, is_users)
            if issubclass(cls, defaultdict):
                self._follow([value.default_factory], name, is_users)
        elif issubclass(cls, list | deque | set | bytearray):
            base = native_base(cls)
            read = functools.partial(base.__iter__, value)
            cell = self._add_and_follow(
                name, is_users, lambda: list(read()), functools.partial(cells.refill, value)
            )
            cell.is_container = cls in (list, set)
            cell.views = (value,) if cls is base else ()  # a subclass may hide its items
        elif issubclass(cls, frozendict):
            self._follow(list_entries(value), name, is_users)
        elif issubclass(cls, tuple | frozenset):
            self._follow(value, name, is_users)
        elif cls.__module__ in ("typing", "types") and get_origin(value):
            self._follow([get_origin(value), *get_args(value)], name, is_users)
        elif native_base(cls) is cls and cls.__module__ in ("builtins", "functools") and cls not in _FRAMES:
            self._follow(gc.get_referents(value), name, is_users)  # such as the view of a dict
        elif issubclass(cls, weakref.ref):
            self._follow([weakref.ref.__call__(value)], name, is_users)
        elif cls in (_LOCK, _RLOCK):
            self._add(
                name, is_users, lambda: [cells.count_holds(value)], functools.partial(cells.set_holds, value)
            )
        elif cls in (io.StringIO, io.BytesIO) and not value.closed:
            read_all = functools.partial(cells.read_buffer, value)
            self._add(name, is_users, read_all, functools.partial(cells.write_buffer, value)).is_same = eq
        elif issubclass(cls, random.Random) and cls.getstate is random.Random.getstate:
            cell = self._add(name, is_users, lambda: [value.getstate()], lambda c: value.setstate(c[0]))
            cell.is_same = tuple.__eq__
            if owner_of_class(cls) is Owner.USER:  # the sandbox replaces only the base class
                limit = f"`{name}` draws one sequence of random numbers. Use `choose`, or `random` itself."
                self.limits[limit] = None
        elif self._substitute and not issubclass(cls, _RESTORABLE) and not known.is_stateless(value):
            cell = self._add(
                name, is_users, lambda: [_pickle(value)], lambda _: _spoiled.update({id(value): value})
            )
            cell.is_same, cell.is_restorable = eq, False
        owner = owner_of_class(cls)
        if owner is Owner.QUORATE and not issubclass(cls, Cursor | random.Random):
            return
        if owner is Owner.PYTHON and cls.__module__.partition(".")[0] in _UNWATCHED:
            return
        is_users = is_users and not str(cls.__module__).startswith(known.TELEMETRY)
        self._follow([cls], cls.__name__, is_users)
        if not self._substitute and is_frozen(cls) and not cls.__dictoffset__:
            self._follow(cells.flatten(value), name, is_users)  # inert code cannot assign to it
        elif cls.__dictoffset__ or slots_of(cls):
            cell = self._add_attributes(name, is_users, value)
            for part in cell.saved:  # what a package keeps for each thread is not meant to be shared
                is_private = owner is Owner.INSTALLED and isinstance(part, threading.local)
                self._follow([part], name, is_users and not is_private)

    def _add_attributes(self, name: str, is_users: bool, value: Any) -> Cell:
        cell = self._add(
            name, is_users, lambda: cells.flatten(value), functools.partial(cells.set_attributes, value)
        )
        if issubclass(type(value), Enum):  # there are many, and nothing replaces their dicts
            cell.views = (vars(value).values(),)
        return cell

    def _add_dict(self, name: str, is_users: bool, table: dict[Any, Any]) -> Cell:
        base: Any = native_base(type(table))
        write = functools.partial(cells.refill_dict, table)
        items = base.items(table)
        cell = self._add(name, is_users, lambda: list(itertools.chain.from_iterable(items)), write)
        cell.views = base.keys(table), base.values(table)
        return cell


def _is_safe(value: Any) -> bool:
    """True if code may use a value: it is harmless, and a change to it would be seen."""
    if issubclass(type(value), type):  # the constructors of Python's own classes raise audit events
        return known.is_harmless(value) or owner_of_class(native_base(value)) is Owner.PYTHON
    if issubclass(type(value), _RESTORABLE) and not issubclass(type(value), types.BuiltinFunctionType):
        return True
    if issubclass(type(value), threading.Condition):  # as in a queue
        return repr(value).endswith(", 0)>")  # no thread waits for it, so none would act on a change
    if hasattr(type(value), "__objclass__") and not callable(value):  # a slot
        return True
    if not known.is_harmless(value) or id(value) in _spoiled:
        return False
    return known.is_stateless(value) or _pickle(value) is not None


def _pickle(value: Any) -> bytes | None:
    """Return the state of a native object, or None if it cannot be read or is not in the object."""
    with suppress(Exception):
        if type(value).__name__ != "memmap":
            return value.digest() if hasattr(type(value), "digest") else pickle.dumps(value)
    return None


@memoize
def _is_atom(cls: type[Any]) -> bool:
    """True if the instances of a class need no cells. Those of an Enum get them with their class."""
    if issubclass(cls, type | types.ModuleType) or not issubclass(cls, (*IMMUTABLE, Sort)):
        return False
    return issubclass(cls, Enum | Sort) or not cls.__dictoffset__ or owner_of_class(cls) is not Owner.USER


def _is_value(value: Any) -> bool:
    """True if nothing in an object can change."""
    cls = type(value)
    if issubclass(cls, tuple | frozenset):
        return all(map(_is_value, value))
    return (
        cls in _ATOMS
        or issubclass(cls, Enum | Sort)
        or (is_frozen(cls) and all(map(_is_value, cells.flatten(value))))
    )


def _owner_of_function(function: Any) -> Owner:
    return owner_of(getattr(getattr(function, "__code__", None), "co_filename", ""))


def is_boilerplate(function: types.FunctionType) -> bool:
    """True for a generated method, except `__init__` and `__getattr__`, which hold defaults and cached properties."""
    return is_generated(function) and function.__name__ not in ("__init__", "__getattr__")
