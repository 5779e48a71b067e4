"""Runs the steps of a node class in place, so that each costs what it touches and not the size of the state.

The node holds its fields twice, and the two share everything that is immutable. Handlers change the *live* fields, whose
containers of immutable items record where (`checker.lang.tracked`).
The *stored* fields still have the state before the step, so comparing
the two at those places gives a patch for each field. A step takes effect by applying its patches to the stored fields,
just as a restart would. The live fields are then made equal to those again, which also undoes any aliasing. To drop a
step, they are copied anew from the stored ones.

`tests/impl/test_in_place.py` compares the states and effects with those of the simulator and the checker.

Some code takes time in proportion to the size of a field:

- Building a new value, as in `self.log = self.log + [entry]`, or any change to a `tuple`, `frozenset` or
  `Map`.
- Reading a field that has mutable items. Any of them may have changed, so the whole field is compared.
- Any step, if the spec uses `heapq`, `vars`, an unbound method such as
  `list.append`, or a test such as `type(items) is list`. `init` warns about such a line.
- Any step with `journal = true`.
"""

from collections.abc import Callable, Mapping
from functools import partial
from itertools import islice
from typing import Any, get_args, get_origin

from checker.lang import Receive, Request, Timeout
from checker.lang.node_runner import Step, create_in_place_runner
from checker.lang.node_steps import copy_value, find_converter, find_original
from checker.lang.plain import build, is_mutable_hint
from checker.lang.thawed import class_of
from checker.lang.tracked import TRACKED, Tracked, TrackedDict, TrackedList
from checker.library.node_specs import find_tracking_obstacle
from impl.codec import Codec, is_any_record, plain_type
from impl.node import Event, FieldChange
from impl.services.generic.types import Types
from impl.storage import patches
from impl.storage.patches import Encode, Patch

ABSENT = ...
"""The old value at a new key. It differs from every value."""
SCALARS = frozenset({int, bool, str})
"""Most changes are to these, which need no conversion and have no parts."""


class Shape:
    """A declared type, with what is needed to copy and compare its values."""

    def __init__(self, codec: Codec, hint: Any) -> None:
        self.hint, self.is_mutable, self.convert = hint, is_mutable_hint(hint), find_converter(hint)
        self.has_exact_equality = patches.has_exact_equality(hint)
        self.has_mutable_parts = self.is_mutable and (
            get_origin(plain_type(hint)) not in TRACKED
            or any(map(is_mutable_hint, get_args(plain_type(hint))))
        )
        self._codec = codec
        self._parts: dict[type[Any], dict[str, Shape]] = {}

    def find_parts(self, cls: type[Any]) -> dict[str, Shape]:
        """Return the shapes of a record's fields, or of a container's `key` and `item`. Any other value has none."""
        if cls not in self._parts:
            option, hints = self._codec.find_option(self.hint, cls), {}
            if option is not None and cls in TRACKED:
                hints = {"key": get_args(option)[0], "item": get_args(option)[-1]}
            elif option is not None and is_any_record(option):
                hints = self._codec.field_types(option)
            self._parts[cls] = {name: Shape(self._codec, hint) for name, hint in hints.items()}
        return self._parts[cls]


class InPlaceState:
    """The state of one node. Call `run`, then `find_changes`, then either `commit` or `discard`."""

    def __init__(self, types: Types, me: Any, state: Any, encode: Callable[..., Any]) -> None:
        """`encode(value, hint, field=name)` returns a value's plain data, and raises an exception if it does not fit its type."""
        model, self._codec = find_original(types.protocol), types.codec
        self._runner = create_in_place_runner(model, me, type(state))
        self._every = model.every
        self._tracks = not find_tracking_obstacle(model)
        self._shapes = {name: Shape(types.codec, hint) for name, hint in types.fields(type(state)).items()}
        self._encoders: dict[str, Encode] = {name: partial(encode, field=name) for name in self._shapes}
        self._live = object.__new__(type(state))
        self._stored = {name: _copy(getattr(state, name), shape) for name, shape in self._shapes.items()}
        self._touched: list[str] = []  # the fields that the last step may have changed
        self._replaces = False  # set by the `_diff` methods if the current field has lost any content
        # These fields can change without a record, but only in a step that reads them.
        self._watched = {name for name, x in self._shapes.items() if self._tracks and x.has_mutable_parts}
        self._read = self._runner.watch(self._watched)
        self.discard()

    def run(self, event: Event) -> list[Any]:
        """Run the handlers of an event on the live fields, and return their effects."""
        step: Step
        self._read.clear()
        match event:
            case Receive():
                step = self._runner.receive(self._live, event.sender, event.message)
            case Request():
                step = self._runner.serve(self._live, event.command)
            case Timeout():
                step = self._runner.timeout(self._live, event.timer)
            case _:
                step = self._runner.start(self._live)
        self._live, effects = step
        return effects

    def find_changes(self) -> dict[str, FieldChange]:
        """Return the changes of the last step, by field."""
        changes, stored, self._touched = {}, self._stored, []
        for name, new in vars(self._live).items():
            is_unread = name in self._watched and name not in self._read
            if not (new is stored[name] or is_unread or _is_untouched(new, stored[name])):
                self._touched.append(name)
                self._replaces = False
                patch = self._diff(stored[name], new, self._shapes[name], self._encoders[name])
                if patch is not None:
                    changes[name] = FieldChange([patch], self._replaces)
        return changes

    def has_equal_values(self, changes: Mapping[str, FieldChange]) -> bool:
        """True if the step has changed at most the order of keys."""
        return all(getattr(self._live, name) == self._stored[name] for name in changes)

    def commit(self, changes: Mapping[str, FieldChange]) -> None:
        """Let the step take effect."""
        stored, live = self._stored, vars(self._live)
        for name, change in changes.items():
            stored[name] = patches.apply(self._codec, stored[name], self._shapes[name].hint, change.patches)
        for name in self._touched:
            live[name] = self._refresh(live[name], stored[name], self._shapes[name])

    def discard(self) -> None:
        """Drop the step. This copies all containers, which is acceptable for a mistake in the spec."""
        for name, shape in self._shapes.items():
            vars(self._live)[name] = _copy(self._stored[name], shape, self._tracks)

    def read(self, name: str, *, copies: bool) -> Any:
        """Return a stored field. Unless it `copies`, later steps may change the result."""
        return _copy(self._stored[name], self._shapes[name]) if copies else self._stored[name]

    def _diff(self, old: Any, new: Any, shape: Shape, encode: Encode) -> Patch | None:
        """Like `patches.diff`, but it reads only the touched parts of a container that is based on `old`."""
        if new is old:
            return None
        if type(new) is type(old) and type(new) in SCALARS:
            if new == old:
                return None
            self._replaces = True
            return ["value", encode(new, shape.hint)]
        parts = shape.find_parts(type(old)) if shape.is_mutable else {}
        if isinstance(new, Tracked) and new.base is old and parts:
            if isinstance(new, TrackedList):
                return self._diff_list(old, new, parts["item"], encode)
            if isinstance(new, TrackedDict):
                return self._diff_dict(old, new, parts, encode)
            if parts["item"].has_exact_equality:
                return self._diff_set(old, new, parts["item"], encode)
        if parts and type(new) is type(old) and type(old) not in TRACKED:
            fields = {
                name: patch
                for name, part in parts.items()
                if (patch := self._diff(getattr(old, name), getattr(new, name), part, encode))
            }
            return ["fields", fields] if fields else None
        patch = patches.diff(self._codec, old, shape.convert(new, self._every), shape.hint, encode)
        if patch is not None and old is not ABSENT:
            self._replaces = True
        return patch

    def _diff_list(self, old: list[Any], new: TrackedList, item: Shape, encode: Encode) -> Patch | None:
        indices = [index for index in new.touched if index < new.start]
        changed = [[i, patch] for i in indices if (patch := self._diff(old[i], new[i], item, encode))]
        result: list[Patch] = [["positions", changed]] if changed else []
        tail = patches.diff_items(
            self._codec,
            old,
            new,
            new.start,
            item.hint,
            lambda value, hint: encode(item.convert(value, self._every), hint),
        )
        if tail is not None:
            if new.start < len(old):
                self._replaces = True
            result.append(tail)
        return patches.combine(result)

    def _diff_dict(
        self, old: dict[Any, Any], new: TrackedDict, parts: Mapping[str, Shape], encode: Encode
    ) -> Patch | None:
        removed = [key for key in new.removed if key in old]
        present = [key for key in new.touched if key in new]
        kept = {key: old[key] for key in present if key in old and key not in new.removed}
        added = [*islice(reversed(new), len(present) - len(kept))][::-1]  # new keys are last, in their order
        if removed:
            self._replaces = True
        entries = [[encode(key, parts["key"].hint), None] for key in removed] + [
            [encode(key, parts["key"].hint), patch]
            for key in (*kept, *added)
            if (patch := self._diff(kept.get(key, ABSENT), new[key], parts["item"], encode))
        ]
        return ["entries", entries] if entries else None

    def _diff_set(self, old: set[Any], new: Any, item: Shape, encode: Encode) -> Patch | None:
        removed = [encode(each, item.hint) for each in new.touched if each in old and each not in new]
        added = [encode(each, item.hint) for each in new.touched if each in new and each not in old]
        if removed:
            self._replaces = True
        return ["members", removed, added] if removed or added else None

    def _refresh(self, live: Any, stored: Any, shape: Shape) -> Any:
        """Return a live value for a stored one, which reuses the untouched parts of `live`."""
        if not shape.is_mutable:
            return stored
        cls = type(stored)
        parts = shape.find_parts(cls)
        if parts and type(live) is cls and cls not in TRACKED:
            fields = {
                name: self._refresh(getattr(live, name), getattr(stored, name), part)
                for name, part in parts.items()
            }
            return build(cls, fields)
        if not (parts and isinstance(live, Tracked) and live.base is stored):
            return _copy(stored, shape, self._tracks)
        if isinstance(live, TrackedList):
            for index in [index for index in live.touched if index < live.start]:
                list.__setitem__(live, index, stored[index])
            list.__setitem__(live, slice(live.start, None), stored[live.start :])
        elif isinstance(live, TrackedDict):
            dict.update(live, {key: stored[key] for key in live.touched if key in stored})
        live.reset(stored)
        return live


def _is_untouched(live: Any, stored: Any) -> bool:
    if not isinstance(live, Tracked) or live.base is not stored or live.touched:
        return False
    return not isinstance(live, TrackedList) or live.start == len(live) == len(stored)


def _copy(value: Any, shape: Shape, tracks: bool = False) -> Any:
    """Copy the mutable parts of a value. If it `tracks`, each container of immutable items is based on its original."""
    if not shape.is_mutable:
        return value
    cls = class_of(value)
    parts = shape.find_parts(cls)
    if not parts:
        return copy_value(value)
    if cls not in TRACKED:
        return build(cls, {name: _copy(getattr(value, name), part, tracks) for name, part in parts.items()})
    if (item := parts["item"]).is_mutable:
        return (
            [_copy(x, item) for x in value] if cls is list else {k: _copy(x, item) for k, x in value.items()}
        )
    if not tracks:
        return cls(value)
    container = TRACKED[cls](value)
    container.reset(value)
    return container
