"""Confines actions, handlers, properties, defaults and lowered processes, which must be functions of their arguments.

A spec pays only for what its code can name:

    only inert values that cannot change    nothing: `is_needed` is false, and its functions are called directly
    a global list, or an assignment         the watched places are compared and restored after each call
    anything else, such as a package        each call also runs in the sandbox

This is sound because code gets an object only from its arguments, which are the state and the constants, or through a
name. `Statics` follows every name in every function that can be reached, and a way to compute a name is not inert.

A memo table or a statistic changes a global without changing any result. So once a call has changed one, each call
runs twice: with the original globals, and with all changes so far. A difference is an error. Agreement is only a
sample, so it leaves a warning. `tests/frontend/confinement` tries many effects, and one of them in each place and command.
"""

import copy
import inspect
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import cached_property, lru_cache, partial, wraps
from types import FunctionType
from typing import Any, cast

import attrs

from checker.frontend import misuse
from checker.frontend.classes import user_classes
from checker.frontend.confinement.barrier import active, is_quorates, lock
from checker.frontend.confinement.cells import Cell
from checker.frontend.confinement.reach import Use, find_objects_of_threads, locate_use, survey
from checker.frontend.confinement.statics import Statics
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.errors import MisuseError
from checker.lang.goals import Goal
from checker.lang.hints import memoize
from checker.lang.model import ROLE, Universe
from checker.lang.owners import Owner, is_spec_file, is_user_class, owner_of
from checker.lang.resolve import Resolver
from checker.lang.shared import default_of
from checker.lang.wrappers import as_written, mark_adapted, strip_wrappers, with_methods

Function = Callable[..., Any]

MAX_KEPT = 200
"""Maximum number of objects in a changed place that are kept for the second run, which must copy them."""

_SPECIAL = re.compile("__(init|(attrs_)?post_init|del|eq|lt|hash|repr|str|[gs]etattr|deepcopy)__")
_DRAWING = ("lanes", "lane_event", "lane_state")

_undisturbed: ContextVar[Guard | None] = ContextVar("undisturbed", default=None)


class Guard:
    """Confines the code that the `roots` lead to: a model's class, and the classes of its values.

    Code that `is_lowered` may change nothing, since its processes can be run instead. `plain` code may change no
    collection, since the state may share it.
    """

    def __init__(self, roots: Iterable[Any] = (), *, plain: bool = False, is_lowered: bool = False) -> None:
        self._roots, self._is_plain, self._is_lowered = list(roots), plain, is_lowered
        self._changed: dict[str, None] = {}
        self._is_inside = self._keeps_changes = self.needs_sandbox = False
        self.generation = 0
        """Grows whenever the caller is found to have changed something that the code can name."""
        self._start()

    def _start(self) -> None:
        with lock:
            self.generation += 1
            self._changes: dict[Cell, list[Any]] = {}
            self._culprit: tuple[Function, Cell] | None = None
            forbidden = find_objects_of_threads() if self._roots else {}
            self.statics = Statics(None, is_for_steps=True, forbidden=forbidden)
            self.not_inert, assigns = self._survey_roots()
            self.needs_sandbox = self.not_inert is not None
            self._cached_properties = [
                (name, item.func)
                for root in self._roots[:1]
                if issubclass(root, Universe)
                for base in user_classes(root)
                for name, item in vars(base).items()
                if type(item) is cached_property
                and any(name in code.co_names for code in self.statics.codes.values())
            ]
            self.is_needed = (
                bool(self._cached_properties) or assigns or self.needs_sandbox or self.statics.has_containers
            )
            if self.needs_sandbox:
                from checker.frontend.confinement import sandbox  # it loads asyncio

                self.statics = Statics(sandbox.substitute, is_for_steps=True, forbidden=forbidden)
                self._survey_roots()

    def _survey_roots(self) -> tuple[Use | None, bool]:
        for root in self._roots:
            self.statics.watch(root, root.__name__)
            self.statics.use_names(_list_entry_points(root))
        findings = survey(self.statics)
        self.statics.uninstall()
        return findings

    def include(self, roots: Iterable[Any]) -> None:
        """Confine further classes, and notice what has changed since the last call."""
        with lock:
            if self._is_inside:
                return
            new = [root for root in roots if id(root) not in self.statics.objects]
            self._roots += new
            if new or not self.statics.install_if_current():
                self._start()
            self.statics.uninstall()

    @contextmanager
    def undisturbed(self) -> Iterator[None]:
        """In this block, compare the watched places only after each call, since the call before has restored them.

        The block itself must not change any. The next call would be blamed for that, so no change goes unnoticed.
        """
        if self.is_needed:
            self.include(())
        with _undisturbed.set(None if self.needs_sandbox else self):  # Quorate may use the same package
            yield

    def wrap(self, function: Function, *, compares: bool = True) -> Function:
        """Confine a function of frozen values. Formulas hold new functions each time, so nothing `compares` them."""
        if not self.is_needed:
            return function

        @wraps(function)
        def guarded(*arguments: Any) -> Any:
            result = self.call(function, *arguments)
            if compares:
                self.compare(function, lambda: self.call(function, *arguments), result)
            return result

        return mark_adapted(guarded, function, tuple)

    def compare(self, function: Function, run: Callable[[], Any], result: Any) -> None:
        """If a call has changed a global, `run` the function with the changes. Raises MisuseError if that matters."""
        if not self._changes or self._is_inside:
            return
        with lock:
            assert self._culprit is not None
            writer, cell = self._culprit
            before, self._keeps_changes = dict(self._changes), True
            try:
                is_same = run() == result
            except Exception:
                is_same = False
            finally:
                self._keeps_changes = False
            if not is_same:
                self._changes = before  # the probe ignores errors, so the search must meet this one again
                raise misuse.depends_on_change(
                    function, writer, cell.title, locate_use(self.statics, cell.name, writer)
                )

    def call[T](self, function: Callable[..., T], /, *arguments: Any, is_replay: bool = False) -> T:
        """Call the spec's code, or a function that runs it. Raises MisuseError before an effect, or after undoing it.

        In a replay, the clock and random numbers have fixed values, since the lowering has shown that they are unused.
        """
        if not self.is_needed:
            return function(*arguments)
        with lock:
            if self._is_inside:
                return function(*arguments)
            # The caller of a check may change a global between two steps.
            if not self.statics.install_if_current(compares=_undisturbed.get() is not self):
                self._start()
                self.statics.install()
            try:
                self._is_inside = True
                for cell, contents in self._changes.items() if self._keeps_changes else ():
                    cell.write(contents)
                run = partial(self._fill_and_call, function) if self._cached_properties else function
                if not self.needs_sandbox:
                    return run(*arguments)
                from checker.frontend.confinement.pure_step import PureStep

                clock = None if self._is_lowered else self._read_clock
                return PureStep(function, self.statics, is_replay=is_replay, clock=clock).run(run, arguments)
            finally:
                self._is_inside = False
                self._restore(function)  # its error replaces any other, which the change may have caused

    def _fill_and_call[T](self, function: Callable[..., T], *arguments: Any) -> T:
        """Watch the cached properties of the model before the code can change them."""
        for model in (getattr(function, "__self__", None), *arguments[:1]):
            for name, method in self._cached_properties if isinstance(model, self._roots[0]) else ():
                with suppress(Exception):  # the code will meet the error itself, if it gets there
                    self.statics.watch_result(method, getattr(model, name))
        return function(*arguments)

    def _read_clock(self, package: str) -> float:
        text = f"`{package}` reads the clock, which stood still. In a process, time passes."
        self.statics.limits[text] = None
        return 0.0

    @property
    def has_seen_change(self) -> bool:
        """True once a call has changed a watched place, the user's or a package's."""
        return self._culprit is not None

    def list_changed(self) -> list[str]:
        """Name the places of the user's that a call has changed."""
        return list(self._changed)

    def attempt[T](self, function: Callable[..., T], /, *arguments: Any) -> T | None:
        """Like `call`, for an explanation, which may run lines that no step does. Return None if it is refused."""
        try:
            return (self._spare if self.is_needed else self).call(function, *arguments)
        except MisuseError:
            return None

    @cached_property
    def _spare(self) -> Guard:
        return Guard(self._roots)

    def _restore(self, function: Function) -> None:
        try:
            changes = self.statics.undo_changes()
        finally:
            self.statics.uninstall()
        for _, cell, contents in changes:
            if self._is_lowered or (self._is_plain and cell.is_container and cell.is_users):
                raise misuse.changed_outside(
                    function, cell.title, locate_use(self.statics, cell.name, function)
                )
            if len(contents) - len(cell.saved) <= MAX_KEPT and (
                self._keeps_changes or cell not in self._changes
            ):
                self._changes[cell] = contents
            if self._culprit is None or (cell.is_users and not self._changed):
                self._culprit = function, cell
            if cell.is_users:
                self._changed[cell.title] = None


def confine_methods[T](protocol: T) -> T:
    """Return a node protocol whose methods run under a guard, for a tool that calls them without a declaration."""
    cls: type[Any] = type(protocol)
    guard = guard_for([cls])
    if not guard.is_needed:
        return protocol

    def call(method: Function, /, *arguments: Any, **keywords: Any) -> Any:
        method = wraps(method)(partial(method, **keywords)) if keywords else method
        if not guard.list_changed():
            return guard.call(method, *arguments)
        copies = copy.deepcopy(arguments)  # a handler may change its arguments
        result = guard.call(method, *arguments)
        guard.compare(method, lambda: guard.call(method, *copies), result)
        return result

    methods = {
        name: getattr(protocol, name)
        for name in (*_list_entry_points(cls), *_DRAWING)  # these may call a handler
        if type(inspect.getattr_static(cls, name, None)) is FunctionType and not name.startswith("_")
    }
    return with_methods(protocol, {name: wraps(each)(partial(call, each)) for name, each in methods.items()})


def read_default(cls: type[Any], name: str) -> Any:
    """Return the default of a field; None if its factory is refused, as it will be in the step that needs it."""
    default = default_of(cls, name, calls=False)
    if default is dict or not callable(default):
        return default_of(cls, name)
    return guard_for([cls]).attempt(default_of, cls, name)


Resolver.read_default = read_default


def guard_for(classes: Sequence[type[Any]], *, plain: bool = False) -> Guard:
    """Return the guard of a model's class, which comes first, and of the classes of its values."""
    guard = _make_guard(cast(Any, classes[0]), plain)
    guard.include(classes)
    for cls in filter(is_user_class, classes[1:]) if guard.needs_sandbox else ():
        _confine_special_methods(cls)
    return guard


@lru_cache(maxsize=32)
def _make_guard(cls: type[Any], plain: bool) -> Guard:
    return Guard(plain=plain, is_lowered=lowering_of(cls) is not None)


@memoize
def _confine_special_methods(cls: type[Any]) -> None:
    """Any part of Quorate may build, compare or format a value. So such methods guard themselves, unless they are inert."""
    guard = Guard([cls])

    def confine(method: Function) -> Function:
        @wraps(method)
        def confined(*arguments: Any, **keywords: Any) -> Any:
            caller = sys._getframe(1)
            while caller.f_back and (
                caller.f_code.co_filename[0] == "<" or owner_of(caller.f_code.co_filename) is Owner.PYTHON
            ):
                caller = caller.f_back
            if active.host is not None or not is_quorates(caller):
                return method(*arguments, **keywords)
            return guard.call(wraps(method)(partial(method, **keywords)), *arguments)

        return mark_adapted(confined, method, tuple)

    has_hooks = attrs.has(cls) and any(f.validator or f.converter or f.eq_key for f in attrs.fields(cls))
    for owner in user_classes(cls) if guard.needs_sandbox else ():
        for name in filter(_SPECIAL.fullmatch, list(vars(owner))):
            method = vars(owner)[name]
            if (
                type(method) is FunctionType
                and as_written(method) is method
                and (is_spec_file(method.__code__.co_filename) or has_hooks)
            ):
                setattr(owner, name, confine(method))


def _list_entry_points(cls: type[Any]) -> Iterator[str]:
    """Yield the names by which Quorate may call a class: its marked methods and goals, and whatever it can override."""
    for base in cls.__mro__:
        is_users = is_user_class(base)
        for name, item in vars(base).items():
            is_marked = (
                is_users
                and type(inner := strip_wrappers(item)) is FunctionType
                and (hasattr(inner, ROLE) or hasattr(item, ROLE))
            )
            if is_marked or isinstance(item, Goal) or not (is_users or name in _DRAWING):
                yield name
