"""Generates the C bounds checks, which report the first bound that a state exceeds, in `FiniteType.fault` order.

The `bound_` function of a type returns 0, or the 1-based number of the site where the value is out of bounds.
A site is a path into the type with the keys omitted, as in the reference engine
(`checker.engine.search.bounds.general_path`). Sites with the same text count as one bound.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import frozen

from checker.engine.native.layout.base import BaseLayouts
from checker.engine.native.layout.c_syntax import Definition, OperationHandlers, build_function, format_switch
from checker.engine.native.layout.canonical import canonical_options
from checker.engine.native.layout.comparisons import payload_member, struct_members
from checker.engine.native.layout.shapes import count_values, storage_bits
from checker.lang.plain import is_partial, is_text
from checker.lang.types import (
    MAX_STRINGS,
    STRINGS_BOUND,
    BagType,
    FiniteType,
    Guess,
    IntType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)


@frozen
class BoundSite:
    """A bounded value inside a type: the path to it, and the text of its bound.

    `is_open` is true for a guessed bound that CPython can still widen.
    """

    path: str
    bound: str
    is_open: bool = False

    def with_prefix(self, prefix: str) -> BoundSite:
        """Return a copy with `prefix` prepended to the path."""
        return BoundSite(prefix + self.path, self.bound, self.is_open)

    def __str__(self) -> str:
        return f"{self.path}: {self.bound}"


def list_bound_sites(layouts: BaseLayouts, type_: FiniteType) -> list[BoundSite]:
    """List the bound sites of a type in the order in which they are checked."""
    if is_text(type_) and type_.count() >= MAX_STRINGS:  # only CPython can produce one string too many
        return [BoundSite("", STRINGS_BOUND)]
    handler = _SITES.get(layouts.representation(type_))
    return handler(layouts, type_) if handler else []


def _nested_sites(layouts: BaseLayouts, type_: FiniteType, prefix: str) -> list[BoundSite]:
    return [site.with_prefix(prefix) for site in list_bound_sites(layouts, type_)]


def _fields_sites(layouts: BaseLayouts, type_: RecordType) -> list[BoundSite]:
    return [site for name, inner in type_.fields for site in _nested_sites(layouts, inner, f".{name}")]


def _tuple_sites(layouts: BaseLayouts, type_: TupleType) -> list[BoundSite]:
    return [site for item in type_.items for site in _nested_sites(layouts, item, "[]")]


def _union_sites(layouts: BaseLayouts, type_: UnionType) -> list[BoundSite]:
    return [site for option in canonical_options(type_) for site in list_bound_sites(layouts, option)]


def _sequence_sites(layouts: BaseLayouts, type_: SeqType) -> list[BoundSite]:
    length = (
        [BoundSite("", f"length <= {type_.limit}{type_.origin}", type_.guess is Guess.OPEN)]
        if type_.limit is not None
        else []
    )
    return _nested_sites(layouts, type_.item, "[]") + length


def _set_sites(layouts: BaseLayouts, type_: SetType) -> list[BoundSite]:
    """List the bound sites of a set and of its members.

    A bit set cannot store an out-of-bounds member, but CPython can still produce one, so those sites are
    numbered too.
    """
    return _nested_sites(layouts, type_.item, "{}") + _size_site(type_)


def _size_site(type_: SetType | BagType) -> list[BoundSite]:
    universe_size = count_values(type_.item) if isinstance(type_, SetType) else None
    if type_.capacity is None or (universe_size is not None and universe_size <= type_.capacity):
        return []
    return [BoundSite("", f"size <= {type_.capacity}{type_.origin}", type_.guess is Guess.OPEN)]


def _map_sites(layouts: BaseLayouts, type_: MapType) -> list[BoundSite]:
    """List the bound sites of a map. Those of the keys of a dict come last; only CPython can reach them."""
    keys = _nested_sites(layouts, type_.key, "[]") if is_partial(type_) else []
    return _nested_sites(layouts, type_.value, "[]") + keys


def _bag_sites(layouts: BaseLayouts, type_: BagType) -> list[BoundSite]:
    copies = (
        [] if type_.max_count is None else [BoundSite("[]", f"copies <= {type_.max_count}{type_.origin}")]
    )
    return [*_nested_sites(layouts, type_.item, "{}"), *_size_site(type_), *copies]


_SITES: dict[str, Callable[[BaseLayouts, Any], list[BoundSite]]] = {
    "int": lambda layouts, type_: (
        [BoundSite("", str(type_), type_.guess is Guess.OPEN)] if type_.low is not None else []
    ),
    "record": _fields_sites,
    "tuple": _tuple_sites,
    "union": _union_sites,
    "sequence": _sequence_sites,
    "bits": _set_sites,
    "words": _set_sites,
    "array": _set_sites,
    "map": _map_sites,
    "bag": _bag_sites,
}
"""For each C representation that can hold out-of-bounds values, the function that lists its bounds."""


# -- code generation -------------------------------------------------------------------------------


def _test_out_of_bounds(type_: IntType, lvalue: str) -> str:
    """Return a C test for an out-of-bounds integer, or "" if its storage type cannot hold one."""
    bits = storage_bits(type_)
    tests = []
    if type_.low is not None and type_.low > -(2 ** (bits - 1)):
        tests.append(f"{lvalue} < {type_.low}")
    if type_.high is not None and type_.high < 2 ** (bits - 1) - 1:
        tests.append(f"{lvalue} > {type_.high}")
    return " || ".join(tests)


def _emit_check(layouts: BaseLayouts, type_: FiniteType, lvalue: str, base: int) -> str:
    """Return a C statement that returns the site number if `lvalue` is out of bounds, or "" if it cannot be.

    Site numbers start at `base + 1`.
    """
    if isinstance(type_, IntType):
        test = _test_out_of_bounds(type_, lvalue)
        return f"if ({test}) return {base + 1};" if test else ""
    if is_text(type_) or not list_bound_sites(layouts, type_):
        return ""
    call = layouts.call("bound", type_, layouts.argument(type_, lvalue))
    plus = f"{base} + " if base else ""
    return f"if ((bound = {call})) return {plus}bound;"


def _define_check(layouts: BaseLayouts, type_: FiniteType, lines: list[str]) -> Definition:
    body = [line for line in lines if line]
    declarations = ["int bound;"] if any("bound = " in line for line in body) else []
    used = any("value" in line for line in body)
    parameter = [layouts.parameter(type_, "value")]
    name = f"bound_{layouts.exact_label(type_)}"
    end = [] if body and body[-1].startswith("return") else ["return 0;"]
    return build_function(
        name, "int", parameter, [*declarations, *([] if used else ["(void)value;"]), *body, *end]
    )


def _fields(layouts: BaseLayouts, type_: FiniteType) -> Definition:
    lines, base = [], 0
    for name, inner in struct_members(layouts, type_):
        lines.append(_emit_check(layouts, inner, f"value->{name}", base))
        base += len(list_bound_sites(layouts, inner))
    return _define_check(layouts, type_, lines)


def _union(layouts: BaseLayouts, type_: UnionType) -> Definition:
    arms, base = [], 0
    for option in canonical_options(type_):
        statement = _emit_check(layouts, option, f"value->{payload_member(layouts, option)}", base)
        base += len(list_bound_sites(layouts, option))
        if statement:
            arms.append((layouts.tag(option), f"{statement}\nbreak;"))
    return _define_check(layouts, type_, [format_switch("value->tag", arms)])


def _loop(count: str, statement: str) -> str:
    return f"for (int i = 0; i < {count}; i++)\n    {statement}" if statement else ""


def _sequence(layouts: BaseLayouts, type_: SeqType) -> Definition:
    number = len(list_bound_sites(layouts, type_.item)) + 1
    items = _loop("value->length", _emit_check(layouts, type_.item, "value->item[i]", 0))
    end = f"if (value->length > {type_.limit}) return {number};" if type_.limit is not None else ""
    return _define_check(layouts, type_, [items if layouts.capacity(type_) else "", end])


def _set(layouts: BaseLayouts, type_: SetType) -> Definition:
    lines, number = [], len(list_bound_sites(layouts, type_.item)) + 1
    if layouts.representation(type_) == "array":
        lines.append(_loop("value->length", _emit_check(layouts, type_.item, "value->item[i]", 0)))
    if _size_site(type_):
        lines.append(f"if ({layouts.call('size', type_, 'value')} > {type_.capacity}) return {number};")
    return _define_check(layouts, type_, lines)


def _map(layouts: BaseLayouts, type_: MapType) -> Definition:
    statement = _emit_check(layouts, type_.value, "value->at[i]", 0) if layouts.key_count(type_) else ""
    return _define_check(layouts, type_, [_loop(str(layouts.key_count(type_)), statement)])


def _bag(layouts: BaseLayouts, type_: BagType) -> Definition:
    number = len(list_bound_sites(layouts, type_.item)) + 1
    lines = [_loop("value->length", _emit_check(layouts, type_.item, "value->entry[i].item", 0))]
    if _size_site(type_):
        total = layouts.call("total", type_, "value")
        lines.append(f"if ({total} > {type_.capacity}) return {number};")
        number += 1
    if type_.max_count is not None:
        test = f"if (value->entry[i].count > {type_.max_count}) return {number};"
        lines.append(_loop("value->length", test))
    return _define_check(layouts, type_, lines)


HANDLERS: OperationHandlers = {
    ("bound", "record"): _fields,
    ("bound", "tuple"): _fields,
    ("bound", "union"): _union,
    ("bound", "sequence"): _sequence,
    ("bound", "bits"): _set,
    ("bound", "words"): _set,
    ("bound", "array"): _set,
    ("bound", "map"): _map,
    ("bound", "bag"): _bag,
}
