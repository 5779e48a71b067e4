"""Stops a spec with plain types from changing objects outside its state, and from acting like a process."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from types import FunctionType, ModuleType, NoneType
from typing import TYPE_CHECKING, Any, NoReturn, cast

from checker.frontend import misuse
from checker.frontend.checks.value_classes import classes_of
from checker.frontend.marks import Marked
from checker.frontend.owners import is_user_class
from checker.frontend.walker import Origin, Walker
from checker.lang.errors import Location
from checker.lang.plain import is_mutable_value
from checker.lang.processes import Scheduler, scheduler
from checker.lang.types import RecordType

if TYPE_CHECKING:
    from checker.frontend.confinement.statics import Statics

Outside = Sequence[tuple[Any, Location | None]]
"""Lists, sets and dicts that are not part of the state, each with a place where the spec refers to it."""


class OutsideFinder(Walker):
    """Finds the collections that a model's code can reach through globals, class attributes and defaults."""

    def __init__(self, model: type[Any], marked: Marked) -> None:
        super().__init__()
        self._model = model
        self._functions = [function for function, _ in marked.values()]
        self._found: list[tuple[Any, Location | None]] = []
        self.objects: list[Any] = []
        """Every mutable object that was found, including the collections."""
        self.follow(self._functions, Origin())

    def find(self, state: RecordType) -> Outside:
        """Return the collections. A later call walks only the classes that a wider state has added."""
        for cls in (self._model, *classes_of([state])):
            self.add_class(cls)
        self.run()
        return self._found

    def watch_statics(self, state: RecordType) -> Statics:
        """Watch every mutable place that the code can reach, as the engine that runs coroutines does."""
        from checker.frontend.confinement.statics import Statics  # loads asyncio, which only processes need

        statics = Statics(lambda value: value, fixes_hashes=False)
        roots: list[Any] = [*self._functions, self._model, *classes_of([state])]
        try:
            for root in roots:
                statics.watch(root, root.__name__)
            statics.watch_reachable()
        finally:
            statics.uninstall()
        return statics

    def visit_object(self, value: Any, origin: Origin) -> None:
        """Record a collection, and follow what it holds."""
        if is_mutable_value(value):
            self.objects.append(value)
        if type(value) in (list, set, dict):
            self._found.append((value, origin.at))
        # The objects of libraries, such as loggers, may keep caches of their own.
        if isinstance(value, list | dict | tuple | ModuleType) or is_user_class(type(value)):
            super().visit_object(value, origin)


class _NoChoices:
    """Takes the place of the scheduler, without which `choose` would take one option at random."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = function

    def choose(self, options: Collection[Any], default: Any) -> NoReturn:
        raise misuse.unexplored_choice(self._function)


@contextmanager
def keeping_statics(function: Callable[..., Any], statics: Statics) -> Iterator[None]:
    """Undo any change that the block makes to a watched place, and raise MisuseError for it."""
    statics.install()
    try:
        yield
    finally:
        changed = [
            cell
            for _, cell, contents in statics.list_changes()
            if not cell.is_cache or _holds_mutable(_list_cached(contents))
        ]
        for cell in changed:
            cell.write(cell.saved)
        statics.uninstall()
        if changed:  # also instead of an exception, which the change may have caused
            raise misuse.changed_static(function, changed[0].title)


def _list_cached(referents: Iterable[Any]) -> Iterator[Any]:
    for part in referents:
        yield from part.values() if type(part) is dict else [part]


def _holds_mutable(values: Iterable[Any]) -> bool:
    """True unless all values hash by their contents, or have none."""
    return any(
        _holds_mutable(value)
        if isinstance(value, tuple | frozenset)
        else cast(Any, type(value)).__hash__ in (None, object.__hash__)
        and not (isinstance(value, type | FunctionType | NoneType) or type(value) is object)
        for value in values
    )


def call_confined(function: Callable[..., Any], arguments: Sequence[Any], outside: Outside) -> Any:
    """Call a function of a spec.

    Raises MisuseError if it calls `choose`, drops a coroutine, or changes one of the collections.
    """
    saved = [collection.copy() for collection, _ in outside]
    token = scheduler.set(cast(Scheduler, _NoChoices(function)))
    # Python warns of each dropped coroutine. Those without an origin are older, and were just garbage-collected.
    depth = sys.get_coroutine_origin_tracking_depth()
    sys.set_coroutine_origin_tracking_depth(2)
    try:
        with warnings.catch_warnings(record=True, action="always", category=RuntimeWarning) as caught:
            result = function(*arguments)
    finally:
        sys.set_coroutine_origin_tracking_depth(depth)
        scheduler.reset(token)
        changed = [(*item, old) for item, old in zip(outside, saved, strict=True) if item[0] != old]
        # The probe ignores errors, so the search must be able to find the same change again.
        for collection, _, old in changed:
            collection.clear()
            (collection.extend if type(collection) is list else collection.update)(old)
    for collection, at, _ in changed:
        raise misuse.changed_outside(function, collection, at)
    for value in (result, *(warning.source for warning in caught)):
        if getattr(value, "cr_origin", None):
            raise misuse.not_awaited(function, value)
    return result
