"""Generates C operations on bags, stored as arrays of (item, count) entries sorted by item."""

from checker.engine.native.layout.base import BaseLayouts
from checker.engine.native.layout.c_syntax import Definition, OperationHandlers, build_function
from checker.engine.native.layout.comparisons import emit_comparison
from checker.engine.native.layout.conversions import narrow_for_storage
from checker.engine.native.layout.sequences import define_empty
from checker.lang.types import BagType, SetType


def _bag_parameter(layouts: BaseLayouts, type_: BagType, name: str = "bag") -> str:
    return layouts.parameter(type_, name)


def _item_parameter(layouts: BaseLayouts, type_: BagType) -> str:
    return layouts.parameter(type_.item, "item")


def _compare_entry(layouts: BaseLayouts, type_: BagType) -> str:
    """Return a C expression that compares the entry at index `place` with the parameter `item`."""
    return emit_comparison(
        layouts, type_.item, "bag->entry[place].item", layouts.dereference(type_.item, "item")
    )


def _call_lower_bound(layouts: BaseLayouts, type_: BagType) -> str:
    """Return a C call that finds the first entry whose item is not less than the parameter `item`."""
    name = layouts.function_name("place_in", type_)
    body = f"""
int place = 0;
while (place < bag->length && {_compare_entry(layouts, type_)} < 0) place++;
return place;"""
    definition = build_function(
        name, "int", [_bag_parameter(layouts, type_), _item_parameter(layouts, type_)], body
    )
    return f"{layouts.add_definition(definition).name}(bag, item)"


def _count(layouts: BaseLayouts, type_: BagType) -> Definition:
    body = f"""
int place = {_call_lower_bound(layouts, type_)};
return place < bag->length && {_compare_entry(layouts, type_)} == 0 ? bag->entry[place].count : 0;"""
    parameters = [_bag_parameter(layouts, type_), _item_parameter(layouts, type_)]
    return build_function(layouts.function_name("count", type_), "int64_t", parameters, body)


def _has(layouts: BaseLayouts, type_: BagType) -> Definition:
    body = f"return {layouts.call('count', type_, 'bag', 'item')} > 0;"
    parameters = [_bag_parameter(layouts, type_), _item_parameter(layouts, type_)]
    return build_function(layouts.function_name("has", type_), "bool", parameters, body)


def _put(layouts: BaseLayouts, type_: BagType) -> Definition:
    body = f"""
if (copies < 0 || copies > INT32_MAX) escape(w);
if (copies == 0) return;
int place = {_call_lower_bound(layouts, type_)};
if (place == bag->length || {_compare_entry(layouts, type_)} != 0) {{
    if (bag->length == {layouts.capacity(type_)}) escape(w);
    for (int i = bag->length++; i > place; i--) bag->entry[i] = bag->entry[i - 1];
    bag->entry[place].item = {narrow_for_storage(layouts, type_.item, layouts.dereference(type_.item, "item"))};
    bag->entry[place].count = 0;
}}
if (copies > INT32_MAX - bag->entry[place].count) escape(w);
bag->entry[place].count += (int32_t)copies;"""
    parameters = [f"{layouts.name(type_)} *bag", _item_parameter(layouts, type_), "int64_t copies"]
    return build_function(layouts.function_name("put", type_), "void", parameters, body, escapes=True)


def _take(layouts: BaseLayouts, type_: BagType) -> Definition:
    body = f"""
if (copies < 0) escape(w);
if (copies == 0) return;
int place = {_call_lower_bound(layouts, type_)};
if (place == bag->length || {_compare_entry(layouts, type_)} != 0) escape(w);
if (copies > bag->entry[place].count) escape(w);
bag->entry[place].count -= (int32_t)copies;
if (bag->entry[place].count > 0) return;
bag->length--;
for (int i = place; i < bag->length; i++) bag->entry[i] = bag->entry[i + 1];"""
    parameters = [f"{layouts.name(type_)} *bag", _item_parameter(layouts, type_), "int64_t copies"]
    return build_function(layouts.function_name("take", type_), "void", parameters, body, escapes=True)


def _entry_argument(layouts: BaseLayouts, type_: BagType) -> str:
    return layouts.argument(type_.item, "b->entry[i].item")


def _plus(layouts: BaseLayouts, type_: BagType) -> Definition:
    put = layouts.call("put", type_, "out", _entry_argument(layouts, type_), "b->entry[i].count")
    body = f"*out = *a;\nfor (int i = 0; i < b->length; i++) {put};"
    return _binary_operation(layouts, type_, "plus", body)


def _minus(layouts: BaseLayouts, type_: BagType) -> Definition:
    count = layouts.call("count", type_, "a", _entry_argument(layouts, type_))
    take = layouts.call("take", type_, "out", _entry_argument(layouts, type_), "copies")
    body = f"""
*out = *a;
for (int i = 0; i < b->length; i++) {{
    int64_t had = {count}, copies = b->entry[i].count < had ? b->entry[i].count : had;
    {take};
}}"""
    return _binary_operation(layouts, type_, "minus", body)


def _binary_operation(layouts: BaseLayouts, type_: BagType, operation: str, body: str) -> Definition:
    result, parameters = layouts.result(type_)
    operands = [_bag_parameter(layouts, type_, "a"), _bag_parameter(layouts, type_, "b")]
    name = layouts.function_name(operation, type_)
    return build_function(name, result, [*parameters, *operands], body, escapes=True)


def _included(layouts: BaseLayouts, type_: BagType) -> Definition:
    count = layouts.call("count", type_, "b", layouts.argument(type_.item, "a->entry[i].item"))
    body = f"""
for (int i = 0; i < a->length; i++)
    if (a->entry[i].count > {count}) return false;
return true;"""
    operands = [_bag_parameter(layouts, type_, "a"), _bag_parameter(layouts, type_, "b")]
    return build_function(layouts.function_name("included", type_), "bool", operands, body)


def _total(layouts: BaseLayouts, type_: BagType) -> Definition:
    body = """
int64_t total = 0;
for (int i = 0; i < bag->length; i++) total += bag->entry[i].count;
return total;"""
    return build_function(
        layouts.function_name("total", type_), "int64_t", [_bag_parameter(layouts, type_)], body
    )


def _next(layouts: BaseLayouts, type_: BagType) -> Definition:
    item = layouts.name(type_.item)
    scalar = layouts.is_scalar(type_.item)
    target = f"{item} *item" if scalar else f"const {item} **item"
    body = f"""
if (*cursor >= bag->length) return false;
*item = {"" if scalar else "&"}bag->entry[(*cursor)++].item;
return true;"""
    parameters = [_bag_parameter(layouts, type_), "int *cursor", target]
    return build_function(layouts.function_name("next", type_), "bool", parameters, body)


def _support(layouts: BaseLayouts, type_: BagType) -> Definition:
    target = SetType(type_.item)
    result, parameters = layouts.result(target)
    scalar = layouts.is_scalar(target)
    pointer = "&made" if scalar else "out"
    empty = layouts.call("empty", target, *([] if scalar else ["out"]))
    add = layouts.call("add", target, pointer, layouts.argument(type_.item, "bag->entry[i].item"))
    lines = [
        f"{layouts.name(target)} made = {empty};" if scalar else f"{empty};",
        f"for (int i = 0; i < bag->length; i++) {add};",
        "return made;" if scalar else "",
    ]
    name = f"support_{layouts.exact_label(type_)}"
    escapes = layouts.can_escape("add", target)
    return build_function(
        name, result, [*parameters, _bag_parameter(layouts, type_)], "\n".join(lines), escapes=escapes
    )


HANDLERS: OperationHandlers = {
    ("empty", "bag"): define_empty,
    ("count", "bag"): _count,
    ("has", "bag"): _has,
    ("put", "bag"): _put,
    ("take", "bag"): _take,
    ("plus", "bag"): _plus,
    ("minus", "bag"): _minus,
    ("included", "bag"): _included,
    ("total", "bag"): _total,
    ("next", "bag"): _next,
    ("support", "bag"): _support,
}
