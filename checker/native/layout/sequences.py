"""Generates C operations on sequences, and key lookup for maps."""

from __future__ import annotations

from checker.lang.types import MapType, SeqType
from checker.native.layout.base import BaseLayouts
from checker.native.layout.comparing import equality
from checker.native.layout.converting import stored
from checker.native.layout.function import Definition, Rows, function
from checker.native.layout.ranks import always_inside, ranked


def _named(layouts: BaseLayouts, operation: str, type_: SeqType | MapType) -> str:
    return f"{operation}_{layouts.label(type_)}"


def _sequence(layouts: BaseLayouts, type_: SeqType, name: str = "sequence") -> str:
    return layouts.parameter(type_, name)


def _empty(layouts: BaseLayouts, type_: SeqType) -> Definition:
    return function(_named(layouts, "empty", type_), *layouts.result(type_), "out->length = 0;")


def _has(layouts: BaseLayouts, type_: SeqType) -> Definition:
    test = equality(layouts, type_.item, "sequence->item[i]", layouts.place(type_.item, "item"))
    body = f"""
for (int i = 0; i < sequence->length; i++)
    if ({test}) return true;
return false;"""
    parameters = [_sequence(layouts, type_), layouts.parameter(type_.item, "item")]
    return function(_named(layouts, "has", type_), "bool", parameters, body)


def _append(layouts: BaseLayouts, type_: SeqType) -> Definition:
    value = stored(layouts, type_.item, layouts.place(type_.item, "item"))
    body = f"""
if (sequence->length == {layouts.capacity(type_)}) escape(w);
sequence->item[sequence->length++] = {value};"""
    parameters = [f"{layouts.name(type_)} *sequence", layouts.parameter(type_.item, "item")]
    return function(_named(layouts, "append", type_), "void", parameters, body, escapes=True)


def _at(layouts: BaseLayouts, type_: SeqType) -> Definition:
    body = """
if (index < 0) index += sequence->length;
if (index < 0 || index >= sequence->length) escape(w);
return &sequence->item[index];"""
    return function(
        _named(layouts, "at", type_),
        f"const {layouts.storage(type_.item)} *",
        [_sequence(layouts, type_), "int64_t index"],
        body,
        escapes=True,
    )


def _concat(layouts: BaseLayouts, type_: SeqType) -> Definition:
    body = f"""
if (a->length + b->length > {layouts.capacity(type_)}) escape(w);
for (int i = 0; i < a->length; i++) out->item[i] = a->item[i];
for (int i = 0; i < b->length; i++) out->item[a->length + i] = b->item[i];
out->length = a->length + b->length;"""
    result, parameters = layouts.result(type_)
    operands = [_sequence(layouts, type_, "a"), _sequence(layouts, type_, "b")]
    return function(_named(layouts, "concat", type_), result, [*parameters, *operands], body, escapes=True)


def _slice(layouts: BaseLayouts, type_: SeqType) -> Definition:
    body = """
int64_t length = sequence->length;
if (low < 0) low = low + length < 0 ? 0 : low + length;
if (high < 0) high += length;
if (high > length) high = length;
out->length = 0;
for (int64_t i = low; i < high; i++) out->item[out->length++] = sequence->item[i];"""
    result, parameters = layouts.result(type_)
    operands = [_sequence(layouts, type_), "int64_t low", "int64_t high"]
    return function(_named(layouts, "slice", type_), result, [*parameters, *operands], body)


# -- maps -----------------------------------------------------------------------------------------


def _slot(layouts: BaseLayouts, type_: MapType) -> Definition:
    rank = ranked(layouts, type_.key, layouts.place(type_.key, "key"))
    parameter = [layouts.parameter(type_.key, "key")]
    layouts.keys(type_)
    if always_inside(layouts, type_.key):
        return function(_named(layouts, "slot", type_), "int", parameter, f"return {rank};")
    body = f"int rank = {rank};\nif (rank < 0) escape(w);\nreturn rank;"
    return function(_named(layouts, "slot", type_), "int", parameter, body, escapes=True)


def _has_key(layouts: BaseLayouts, type_: MapType) -> Definition:
    rank = ranked(layouts, type_.key, layouts.place(type_.key, "key"))
    layouts.keys(type_)
    parameters = [layouts.parameter(type_, "map"), layouts.parameter(type_.key, "key")]
    test = "true" if always_inside(layouts, type_.key) else f"{rank} >= 0"
    body = f"(void)map, (void)key;\nreturn {test};"
    return function(_named(layouts, "has", type_), "bool", parameters, body)


ROWS: Rows = {
    ("empty", "sequence"): _empty,
    ("has", "sequence"): _has,
    ("append", "sequence"): _append,
    ("at", "sequence"): _at,
    ("concat", "sequence"): _concat,
    ("slice", "sequence"): _slice,
    ("slot", "map"): _slot,
    ("has", "map"): _has_key,
}
