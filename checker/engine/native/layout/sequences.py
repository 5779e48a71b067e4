"""Generates C operations on sequences, and key lookup for maps."""

from checker.engine.native.layout.base import BaseLayouts
from checker.engine.native.layout.c_syntax import Definition, OperationHandlers, build_function
from checker.engine.native.layout.comparisons import emit_equality
from checker.engine.native.layout.conversions import narrow_for_storage
from checker.engine.native.layout.ranks import emit_rank, is_always_in_range
from checker.lang.types import FiniteType, MapType, SeqType


def define_empty(layouts: BaseLayouts, type_: FiniteType) -> Definition:
    """Generate the empty value of any collection that is stored as a length and an array."""
    return build_function(layouts.function_name("empty", type_), *layouts.result(type_), "out->length = 0;")


def _has(layouts: BaseLayouts, type_: SeqType) -> Definition:
    test = emit_equality(layouts, type_.item, "sequence->item[i]", layouts.dereference(type_.item, "item"))
    body = f"""
for (int i = 0; i < sequence->length; i++)
    if ({test}) return true;
return false;"""
    parameters = [layouts.parameter(type_, "sequence"), layouts.parameter(type_.item, "item")]
    return build_function(layouts.function_name("has", type_), "bool", parameters, body)


def _append(layouts: BaseLayouts, type_: SeqType) -> Definition:
    value = narrow_for_storage(layouts, type_.item, layouts.dereference(type_.item, "item"))
    body = f"""
if (sequence->length == {layouts.capacity(type_)}) escape(w);
sequence->item[sequence->length++] = {value};"""
    parameters = [f"{layouts.name(type_)} *sequence", layouts.parameter(type_.item, "item")]
    return build_function(layouts.function_name("append", type_), "void", parameters, body, escapes=True)


def _at(layouts: BaseLayouts, type_: SeqType) -> Definition:
    body = """
if (index < 0) index += sequence->length;
if (index < 0 || index >= sequence->length) escape(w);
return &sequence->item[index];"""
    return build_function(
        layouts.function_name("at", type_),
        f"const {layouts.storage(type_.item)} *",
        [layouts.parameter(type_, "sequence"), "int64_t index"],
        body,
        escapes=True,
    )


def _slice(layouts: BaseLayouts, type_: SeqType) -> Definition:
    body = """
int64_t length = sequence->length;
if (low < 0) low = low + length < 0 ? 0 : low + length;
if (high < 0) high += length;
if (high > length) high = length;
out->length = 0;
for (int64_t i = low; i < high; i++) out->item[out->length++] = sequence->item[i];"""
    result, parameters = layouts.result(type_)
    operands = [layouts.parameter(type_, "sequence"), "int64_t low", "int64_t high"]
    return build_function(layouts.function_name("slice", type_), result, [*parameters, *operands], body)


# -- maps -----------------------------------------------------------------------------------------


def _slot(layouts: BaseLayouts, type_: MapType) -> Definition:
    rank = emit_rank(layouts, type_.key, layouts.dereference(type_.key, "key"))
    parameter = [layouts.parameter(type_.key, "key")]
    layouts.key_count(type_)
    if is_always_in_range(layouts, type_.key):
        return build_function(layouts.function_name("slot", type_), "int", parameter, f"return {rank};")
    body = f"int rank = {rank};\nif (rank < 0) escape(w);\nreturn rank;"
    return build_function(layouts.function_name("slot", type_), "int", parameter, body, escapes=True)


def _has_key(layouts: BaseLayouts, type_: MapType) -> Definition:
    rank = emit_rank(layouts, type_.key, layouts.dereference(type_.key, "key"))
    layouts.key_count(type_)
    parameters = [layouts.parameter(type_, "map"), layouts.parameter(type_.key, "key")]
    test = "true" if is_always_in_range(layouts, type_.key) else f"{rank} >= 0"
    body = f"return {test};"
    return build_function(layouts.function_name("has", type_), "bool", parameters, body)


HANDLERS: OperationHandlers = {
    ("empty", "sequence"): define_empty,
    ("has", "sequence"): _has,
    ("append", "sequence"): _append,
    ("at", "sequence"): _at,
    ("slice", "sequence"): _slice,
    ("slot", "map"): _slot,
    ("has", "map"): _has_key,
}
