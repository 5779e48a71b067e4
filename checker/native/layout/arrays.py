"""Generates C operations on sets with a large universe, stored as sorted arrays without duplicates."""

from __future__ import annotations

from checker.lang.types import SetType
from checker.native.layout.base import BaseLayouts
from checker.native.layout.comparing import comparison
from checker.native.layout.converting import stored
from checker.native.layout.function import Definition, Rows, function


def _named(layouts: BaseLayouts, operation: str, type_: SetType) -> str:
    return f"{operation}_{layouts.label(type_)}"


def _pointer(layouts: BaseLayouts, type_: SetType, name: str) -> str:
    return f"const {layouts.name(type_)} *{name}"


def _item(layouts: BaseLayouts, type_: SetType) -> tuple[str, str]:
    """Return the declaration of the C parameter `item` and an lvalue for its value."""
    return layouts.parameter(type_.item, "item"), layouts.place(type_.item, "item")


def place_of(layouts: BaseLayouts, type_: SetType) -> str:
    """Define the C function that finds the first index whose item is not less than a given item; return its name."""
    parameter, value = _item(layouts, type_)
    name = _named(layouts, "place_in", type_)
    test = comparison(layouts, type_.item, "set->item[place]", value)
    body = f"int place = 0;\nwhile (place < set->length && {test} < 0) place++;\nreturn place;"
    return layouts.helper(function(name, "int", [_pointer(layouts, type_, "set"), parameter], body)).name


def _has(layouts: BaseLayouts, type_: SetType) -> Definition:
    parameter, value = _item(layouts, type_)
    order = comparison(layouts, type_.item, "set->item[place]", value)
    body = f"int place = {place_of(layouts, type_)}(set, item);\nreturn place < set->length && {order} == 0;"
    return function(_named(layouts, "has", type_), "bool", [_pointer(layouts, type_, "set"), parameter], body)


def _add(layouts: BaseLayouts, type_: SetType) -> Definition:
    parameter, value = _item(layouts, type_)
    order = comparison(layouts, type_.item, "set->item[place]", value)
    body = f"""
int place = {place_of(layouts, type_)}(set, item);
if (place < set->length && {order} == 0) return;
if (set->length == {layouts.capacity(type_)}) escape(w);
for (int i = set->length++; i > place; i--) set->item[i] = set->item[i - 1];
set->item[place] = {stored(layouts, type_.item, value)};"""
    parameters = [f"{layouts.name(type_)} *set", parameter]
    return function(_named(layouts, "add", type_), "void", parameters, body, escapes=True)


def _remove(layouts: BaseLayouts, type_: SetType) -> Definition:
    parameter, value = _item(layouts, type_)
    order = comparison(layouts, type_.item, "set->item[place]", value)
    body = f"""
int place = {place_of(layouts, type_)}(set, item);
if (place == set->length || {order} != 0) return;
set->length--;
for (int i = place; i < set->length; i++) set->item[i] = set->item[i + 1];"""
    parameters = [f"{layouts.name(type_)} *set", parameter]
    return function(_named(layouts, "remove", type_), "void", parameters, body)


def _next(layouts: BaseLayouts, type_: SetType) -> Definition:
    item = layouts.name(type_.item)
    scalar = layouts.is_scalar(type_.item)
    target = f"{item} *item" if scalar else f"const {item} **item"
    body = f"""
if (*cursor >= set->length) return false;
*item = {"" if scalar else "&"}set->item[(*cursor)++];
return true;"""
    parameters = [_pointer(layouts, type_, "set"), "int *cursor", target]
    return function(_named(layouts, "next", type_), "bool", parameters, body)


def _empty(layouts: BaseLayouts, type_: SetType) -> Definition:
    return function(_named(layouts, "empty", type_), *layouts.result(type_), "out->length = 0;")


def _every(layouts: BaseLayouts, type_: SetType) -> Definition:
    """Generate a function that always escapes: the set is too large or infinite, and CPython decides which."""
    return function(
        _named(layouts, "every", type_), *layouts.result(type_), "(void)out;\nescape(w);", escapes=True
    )


def _size(layouts: BaseLayouts, type_: SetType) -> Definition:
    return function(
        _named(layouts, "size", type_), "int64_t", [_pointer(layouts, type_, "set")], "return set->length;"
    )


# -- binary operations ----------------------------------------------------------------------------


def _merged(
    layouts: BaseLayouts, type_: SetType, operation: str, left: bool, both: bool, right: bool
) -> Definition:
    """Generate a merge of two sorted sets. The flags select items only in `a`, in both sets, and only in `b`."""
    order = comparison(layouts, type_.item, "a->item[i]", "b->item[j]")
    capacity = layouts.capacity(type_)
    escapes = left and right
    check = f"if (length == {capacity}) escape(w);\n    " if escapes else ""

    body = f"""
int length = 0, i = 0, j = 0;
while (i < a->length || j < b->length) {{
    int difference = i == a->length ? 1 : j == b->length ? -1 : {order};
    bool keep = difference < 0 ? {c_bool(left)} : difference == 0 ? {c_bool(both)} : {c_bool(right)};
    const {layouts.storage(type_.item)} *item = difference <= 0 ? &a->item[i] : &b->item[j];
    i += difference <= 0;
    j += difference >= 0;
    if (!keep) continue;
    {check}out->item[length++] = *item;
}}
out->length = length;"""
    result, parameters = layouts.result(type_)
    operands = [_pointer(layouts, type_, "a"), _pointer(layouts, type_, "b")]
    return function(
        _named(layouts, operation, type_), result, [*parameters, *operands], body, escapes=escapes
    )


def c_bool(value: bool) -> str:
    """Format a Boolean as a C literal."""
    return "true" if value else "false"


def _subset(layouts: BaseLayouts, type_: SetType) -> Definition:
    order = comparison(layouts, type_.item, "a->item[i]", "b->item[j]")
    body = f"""
if (a->length > b->length) return false;
for (int i = 0, j = 0; i < a->length; i++, j++) {{
    while (j < b->length && {order} > 0) j++;
    if (j == b->length || {order} != 0) return false;
}}
return true;"""
    operands = [_pointer(layouts, type_, "a"), _pointer(layouts, type_, "b")]
    return function(_named(layouts, "subset", type_), "bool", operands, body)


ROWS: Rows = {
    ("empty", "array"): _empty,
    ("has", "array"): _has,
    ("add", "array"): _add,
    ("remove", "array"): _remove,
    ("next", "array"): _next,
    ("every", "array"): _every,
    ("size", "array"): _size,
    ("subset", "array"): _subset,
    ("union", "array"): lambda layouts, type_: _merged(layouts, type_, "union", True, True, True),
    ("intersection", "array"): lambda layouts, type_: _merged(
        layouts, type_, "intersection", False, True, False
    ),
    ("difference", "array"): lambda layouts, type_: _merged(layouts, type_, "difference", True, False, False),
    ("symmetric", "array"): lambda layouts, type_: _merged(layouts, type_, "symmetric", True, False, True),
}
