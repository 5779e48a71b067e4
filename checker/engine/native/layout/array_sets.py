"""Generates C operations on sets with a large universe, stored as sorted arrays without duplicates."""

from checker.engine.native.layout.base import BaseLayouts
from checker.engine.native.layout.c_syntax import Definition, OperationHandlers, build_function
from checker.engine.native.layout.comparisons import emit_comparison
from checker.engine.native.layout.conversions import narrow_for_storage
from checker.engine.native.layout.sequences import define_empty
from checker.lang.types import SetType


def _pointer_parameter(layouts: BaseLayouts, type_: SetType, name: str) -> str:
    return f"const {layouts.name(type_)} *{name}"


def _item_parameter(layouts: BaseLayouts, type_: SetType) -> tuple[str, str]:
    """Return the declaration of the C parameter `item` and an lvalue for its value."""
    return layouts.parameter(type_.item, "item"), layouts.dereference(type_.item, "item")


def _define_lower_bound(layouts: BaseLayouts, type_: SetType) -> str:
    """Define the C function that finds the first index whose item is not less than a given item; return its name."""
    parameter, value = _item_parameter(layouts, type_)
    name = layouts.function_name("place_in", type_)
    test = emit_comparison(layouts, type_.item, "set->item[place]", value)
    body = f"int place = 0;\nwhile (place < set->length && {test} < 0) place++;\nreturn place;"
    return layouts.add_definition(
        build_function(name, "int", [_pointer_parameter(layouts, type_, "set"), parameter], body)
    ).name


def _has(layouts: BaseLayouts, type_: SetType) -> Definition:
    parameter, value = _item_parameter(layouts, type_)
    order = emit_comparison(layouts, type_.item, "set->item[place]", value)
    body = f"int place = {_define_lower_bound(layouts, type_)}(set, item);\nreturn place < set->length && {order} == 0;"
    return build_function(
        layouts.function_name("has", type_),
        "bool",
        [_pointer_parameter(layouts, type_, "set"), parameter],
        body,
    )


def _add(layouts: BaseLayouts, type_: SetType) -> Definition:
    parameter, value = _item_parameter(layouts, type_)
    order = emit_comparison(layouts, type_.item, "set->item[place]", value)
    body = f"""
int place = {_define_lower_bound(layouts, type_)}(set, item);
if (place < set->length && {order} == 0) return;
if (set->length == {layouts.capacity(type_)}) escape(w);
for (int i = set->length++; i > place; i--) set->item[i] = set->item[i - 1];
set->item[place] = {narrow_for_storage(layouts, type_.item, value)};"""
    parameters = [f"{layouts.name(type_)} *set", parameter]
    return build_function(layouts.function_name("add", type_), "void", parameters, body, escapes=True)


def _remove(layouts: BaseLayouts, type_: SetType) -> Definition:
    parameter, value = _item_parameter(layouts, type_)
    order = emit_comparison(layouts, type_.item, "set->item[place]", value)
    body = f"""
int place = {_define_lower_bound(layouts, type_)}(set, item);
if (place == set->length || {order} != 0) return;
set->length--;
for (int i = place; i < set->length; i++) set->item[i] = set->item[i + 1];"""
    parameters = [f"{layouts.name(type_)} *set", parameter]
    return build_function(layouts.function_name("remove", type_), "void", parameters, body)


def _next(layouts: BaseLayouts, type_: SetType) -> Definition:
    item = layouts.name(type_.item)
    scalar = layouts.is_scalar(type_.item)
    target = f"{item} *item" if scalar else f"const {item} **item"
    body = f"""
if (*cursor >= set->length) return false;
*item = {"" if scalar else "&"}set->item[(*cursor)++];
return true;"""
    parameters = [_pointer_parameter(layouts, type_, "set"), "int *cursor", target]
    return build_function(layouts.function_name("next", type_), "bool", parameters, body)


def _every(layouts: BaseLayouts, type_: SetType) -> Definition:
    """Generate the C for "all values of the type", which always escapes to CPython: the set is too large or
    infinite.
    """
    return build_function(
        layouts.function_name("every", type_),
        *layouts.result(type_),
        "escape(w);",
        escapes=True,
    )


def _size(layouts: BaseLayouts, type_: SetType) -> Definition:
    return build_function(
        layouts.function_name("size", type_),
        "int64_t",
        [_pointer_parameter(layouts, type_, "set")],
        "return set->length;",
    )


# -- binary operations ----------------------------------------------------------------------------


def _merge(
    layouts: BaseLayouts, type_: SetType, operation: str, left: bool, both: bool, right: bool
) -> Definition:
    """Generate a merge of two sorted sets. The flags select items only in `a`, in both sets, and only in `b`."""
    order = emit_comparison(layouts, type_.item, "a->item[i]", "b->item[j]")
    capacity = layouts.capacity(type_)
    escapes = left and right
    check = f"if (length == {capacity}) escape(w);\n    " if escapes else ""

    body = f"""
int length = 0, i = 0, j = 0;
while (i < a->length || j < b->length) {{
    int difference = i == a->length ? 1 : j == b->length ? -1 : {order};
    bool keep = difference < 0 ? {_format_bool(left)} : difference == 0 ? {_format_bool(both)} : {_format_bool(right)};
    const {layouts.storage(type_.item)} *item = difference <= 0 ? &a->item[i] : &b->item[j];
    i += difference <= 0;
    j += difference >= 0;
    if (!keep) continue;
    {check}out->item[length++] = *item;
}}
out->length = length;"""
    result, parameters = layouts.result(type_)
    operands = [_pointer_parameter(layouts, type_, "a"), _pointer_parameter(layouts, type_, "b")]
    return build_function(
        layouts.function_name(operation, type_), result, [*parameters, *operands], body, escapes=escapes
    )


def _format_bool(value: bool) -> str:
    """Format a Boolean as a C literal."""
    return "true" if value else "false"


def _subset(layouts: BaseLayouts, type_: SetType) -> Definition:
    order = emit_comparison(layouts, type_.item, "a->item[i]", "b->item[j]")
    body = f"""
if (a->length > b->length) return false;
for (int i = 0, j = 0; i < a->length; i++, j++) {{
    while (j < b->length && {order} > 0) j++;
    if (j == b->length || {order} != 0) return false;
}}
return true;"""
    operands = [_pointer_parameter(layouts, type_, "a"), _pointer_parameter(layouts, type_, "b")]
    return build_function(layouts.function_name("subset", type_), "bool", operands, body)


HANDLERS: OperationHandlers = {
    ("empty", "array"): define_empty,
    ("has", "array"): _has,
    ("add", "array"): _add,
    ("remove", "array"): _remove,
    ("next", "array"): _next,
    ("every", "array"): _every,
    ("size", "array"): _size,
    ("subset", "array"): _subset,
    ("union", "array"): lambda layouts, type_: _merge(layouts, type_, "union", True, True, True),
    ("intersection", "array"): lambda layouts, type_: _merge(
        layouts, type_, "intersection", False, True, False
    ),
    ("difference", "array"): lambda layouts, type_: _merge(layouts, type_, "difference", True, False, False),
    ("symmetric", "array"): lambda layouts, type_: _merge(layouts, type_, "symmetric", True, False, True),
}
