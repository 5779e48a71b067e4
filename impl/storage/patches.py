"""Describes a change to a value by the parts that changed, so that a small change to a large value is cheap to store.

A patch is plain data in one of these forms:

    ["value", DATA]                      a new value
    ["items", CUT, KEEP, [DATA, …]]      a sequence: drop CUT items, keep the next KEEP, and append
    ["members", [DATA, …], [DATA, …]]    a set: the removed members, and the added ones
    ["fields", {NAME: PATCH}]            a record
    ["entries", [[KEY, PATCH], …]]       a map or a dict; the patch None removes the key
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import Any, get_args

from checker.lang import Map
from checker.lang.hints import members
from checker.lang.plain import build
from impl.codec import Codec, class_of, is_any_record, plain_type

Patch = list[Any]
Encode = Callable[[Any, Any], Any]
"""Converts a value of a type to plain data."""
Items = Sequence[Any]


def diff(codec: Codec, old: Any, new: Any, hint: Any, encode: Encode) -> Patch | None:
    """Return the patch from `old` to `new`, or None if nothing changed. Only the new parts are passed to `encode`."""
    if old is new:
        return None
    shape = _shape_of(codec, new, hint) if type(old) is type(new) else None
    parts = get_args(shape)
    if shape is not None and is_any_record(shape):
        fields = {
            name: patch
            for name, field in codec.field_types(shape).items()
            if (patch := diff(codec, getattr(old, name), getattr(new, name), field, encode))
        }
        return ["fields", fields] if fields else None
    if parts and type(new) in (dict, Map):
        if not _keeps_order(old, new):
            return ["value", encode(new, hint)]
        entries = [[encode(key, parts[0]), None] for key in old if key not in new] + [
            [encode(key, parts[0]), patch]
            for key, value in new.items()
            if (patch := diff(codec, old.get(key, ...), value, parts[1], encode))
        ]
        return ["entries", entries] if entries else None
    if type(old) is type(new) and old == new:
        return None
    if parts and (type(new) is list or (type(new) is tuple and ... in parts)):
        cut = count_removed_prefix(old, new)
        keep = common_prefix_length(old[cut:], new)
        return ["items", cut, keep, [encode(item, parts[0]) for item in new[keep:]]]
    if parts and type(new) in (set, frozenset):
        return ["members", *([encode(item, parts[0]) for item in group] for group in (old - new, new - old))]
    return ["value", encode(new, hint)]


def apply(codec: Codec, value: Any, hint: Any, patches: Sequence[Patch]) -> Any:
    """Apply patches in order, in time that is linear in the size of the value and of the patches."""
    last = max((index for index, patch in enumerate(patches) if patch[0] == "value"), default=None)
    if last is not None:
        value, patches = codec.value(patches[last][1], hint), patches[last + 1 :]
    if not patches:
        return value
    shape = _shape_of(codec, value, hint)
    return APPLIERS[patches[0][0]](codec, value, shape, patches)


def _apply_fields(codec: Codec, value: Any, shape: Any, patches: Sequence[Patch]) -> Any:
    fields = {
        name: apply(
            codec, getattr(value, name), hint, [changed[name] for _, changed in patches if name in changed]
        )
        for name, hint in codec.field_types(shape).items()
    }
    return build(type(value), fields)


def _apply_items(codec: Codec, value: Any, shape: Any, patches: Sequence[Patch]) -> Any:
    items, start = [*value], 0
    for _, cut, keep, added in patches:
        start += cut
        items[start + keep :] = [codec.value(data, get_args(shape)[0]) for data in added]
    return type(value)(items[start:])


def _apply_members(codec: Codec, value: Any, shape: Any, patches: Sequence[Patch]) -> Any:
    items = {*value}
    for _, removed, added in patches:
        items -= {codec.value(data, get_args(shape)[0]) for data in removed}
        items |= {codec.value(data, get_args(shape)[0]) for data in added}
    return type(value)(items)


def _apply_entries(codec: Codec, value: Any, shape: Any, patches: Sequence[Patch]) -> Any:
    key_type, value_type = get_args(shape)
    items, pending = dict(value.items()), defaultdict[Any, list[Patch]](list)
    for _, entries in patches:
        for data, patch in entries:
            key = codec.value(data, key_type)
            if patch is None:
                del items[key]
            else:
                items.setdefault(key, None)
                pending[key].append(patch)
    return type(value)({key: apply(codec, item, value_type, pending[key]) for key, item in items.items()})


APPLIERS = {
    "fields": _apply_fields,
    "items": _apply_items,
    "members": _apply_members,
    "entries": _apply_entries,
}


def _shape_of(codec: Codec, value: Any, hint: Any) -> Any:
    """Return the alternative of a type that a value belongs to, or None if the value must be encoded whole."""
    options = [option for option in members(plain_type(hint)) if class_of(option) is type(value)]
    is_plain = len(options) == 1 and not any(map(codec.is_converted, (hint, *options)))
    return plain_type(options[0]) if is_plain else None


def _keeps_order(old: Any, new: Any) -> bool:
    """True if new keys come last, as they will after the patch. A protocol may iterate over a dict."""
    kept = [key for key in old if key in new]
    return kept == [*new][: len(kept)]


def count_removed_prefix(old: Items, new: Items) -> int:
    """Estimate the number of items removed from the front of a sequence. A wrong guess only costs a larger write."""
    if not old or not new:
        return len(old)
    front = new[0]
    moved = next((index for index, item in enumerate(old) if item is front), None)
    if moved is None:  # a handler may have copied the items
        return next((index for index, item in enumerate(old) if item == front), len(old))
    return moved


def common_prefix_length(old: Items, new: Items) -> int:
    """Return the length of the common prefix of two sequences."""
    shorter = min(len(old), len(new))
    if old[:shorter] == new[:shorter]:
        return shorter
    return next(index for index in range(shorter) if old[index] != new[index])
