"""Generates the C functions that map a value to its rank (its index in canonical order) and back.

Bit sets and maps are indexed by rank. A value outside its type has rank -1. Ranks are computed as mixed-radix
numbers, and the value of a rank is looked up in a table.
"""

from __future__ import annotations

from itertools import accumulate
from textwrap import indent

from checker.lang.types import (
    FiniteType,
    IntType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)
from checker.native.layout.base import BaseLayouts
from checker.native.layout.canonical import canonical_options
from checker.native.layout.comparing import alternative, members_of
from checker.native.layout.function import Definition, Rows, block, cases, function, wrapped
from checker.native.layout.shapes import ATOMS, universe

DIRECT = 10
"""Maximum universe size for which the rank of a set is looked up in a table indexed by the set's bits."""


def always_inside(layouts: BaseLayouts, type_: FiniteType) -> bool:
    """True if the C representation cannot hold a value outside the type, so that the rank is never -1."""
    representation = layouts.representation(type_)
    if isinstance(type_, ATOMS) or representation == "codes":
        return True
    if isinstance(type_, RecordType | TupleType):
        return all(always_inside(layouts, inner) for _, inner in members_of(layouts, type_))
    if isinstance(type_, UnionType):
        return all(always_inside(layouts, option) for option in type_.options)
    if isinstance(type_, MapType):
        return always_inside(layouts, type_.value)
    return isinstance(type_, SetType) and representation == "bits" and type_.capacity is None


def ranked(layouts: BaseLayouts, type_: FiniteType, lvalue: str) -> str:
    """Return a C expression for the rank of an lvalue."""
    if isinstance(type_, ATOMS) or layouts.representation(type_) == "codes":
        return lvalue
    return layouts.call("rank", type_, layouts.argument(type_, lvalue))


def _rank(layouts: BaseLayouts, type_: FiniteType, body: str) -> Definition:
    parameter = layouts.parameter(type_, "value")
    if not layouts.universe(type_):
        body = "(void)value;\nreturn -1;"
    return function(f"rank_{layouts.exact_label(type_)}", "int", [parameter], body)


def _rank_atom(layouts: BaseLayouts, type_: FiniteType) -> Definition:
    return _rank(layouts, type_, "return value;")


def _rank_int(layouts: BaseLayouts, type_: IntType) -> Definition:
    return _rank(
        layouts,
        type_,
        f"return value < {type_.low} || value > {type_.high} ? -1 : (int)(value - ({type_.low}));",
    )


def _step(layouts: BaseLayouts, type_: FiniteType, lvalue: str) -> list[str]:
    """Return statements that append one mixed-radix digit to `rank`, or return -1 if the digit is out of range."""
    count = layouts.universe(type_)
    if always_inside(layouts, type_):
        return [f"rank = rank * {count} + {ranked(layouts, type_, lvalue)};"]
    return [
        f"part = {ranked(layouts, type_, lvalue)};",
        "if (part < 0) return -1;",
        f"rank = rank * {count} + part;",
    ]


def _begin(layouts: BaseLayouts, types: list[FiniteType]) -> str:
    in_range = all(always_inside(layouts, type_) for type_ in types)
    return "int rank = 0;" if in_range else "int rank = 0, part;"


def _rank_fields(layouts: BaseLayouts, type_: RecordType | TupleType) -> Definition:
    if not layouts.universe(type_):
        return _rank(layouts, type_, "")
    members = members_of(layouts, type_)
    if not members:
        return _rank(layouts, type_, "(void)value;\nreturn 0;")
    lines = [_begin(layouts, [inner for _, inner in members])]
    for name, inner in members:
        lines += _step(layouts, inner, f"value->{name}")
    return _rank(layouts, type_, "\n".join([*lines, "return rank;"]))


def _rank_map(layouts: BaseLayouts, type_: MapType) -> Definition:
    if not layouts.universe(type_):
        return _rank(layouts, type_, "")
    if not layouts.keys(type_):
        return _rank(layouts, type_, "(void)value;\nreturn 0;")
    loop = block(
        f"for (int i = 0; i < {layouts.keys(type_)}; i++)", _step(layouts, type_.value, "value->at[i]")
    )
    return _rank(layouts, type_, "\n".join([_begin(layouts, [type_.value]), loop, "return rank;"]))


def offsets(layouts: BaseLayouts, type_: UnionType) -> list[int]:
    """Return the rank of the first value of each option of a union, in canonical order."""
    counts = [layouts.universe(option) for option in canonical_options(type_)]
    return list(accumulate(counts, initial=0))[:-1]


def _rank_union(layouts: BaseLayouts, type_: UnionType) -> Definition:
    arms, needs_temporary = [], False
    for option, offset in zip(canonical_options(type_), offsets(layouts, type_), strict=True):
        member = alternative(layouts, option)
        value = "0" if member is None else ranked(layouts, option, f"value->{member}")
        plus = f"{offset} + " if offset else ""
        if always_inside(layouts, option):
            arms.append((layouts.tag(option), f"return {plus}{value};"))
        else:
            needs_temporary = True
            arms.append((layouts.tag(option), f"part = {value};\nreturn part < 0 ? -1 : {plus}part;"))
    declarations = ["int part;"] if needs_temporary else []
    return _rank(layouts, type_, "\n".join([*declarations, cases("value->tag", arms), "return -1;"]))


def _rank_sequence(layouts: BaseLayouts, type_: SeqType) -> Definition:
    items, limit = layouts.universe(type_.item) if type_.limit else 0, type_.limit or 0
    if not items:
        return _rank(layouts, type_, "return value->length == 0 ? 0 : -1;")
    starts = list(accumulate((items**length for length in range(limit)), initial=0))
    loop = block("for (int i = 0; i < value->length; i++)", _step(layouts, type_.item, "value->item[i]"))
    body = [
        f"static const int start[] = {{ {', '.join(map(str, starts))} }};",
        _begin(layouts, [type_.item]),
        f"if (value->length > {limit}) return -1;",
        loop,
        "return start[value->length] + rank;",
    ]
    return _rank(layouts, type_, "\n".join(body))


def _rank_bits(layouts: BaseLayouts, type_: SetType) -> Definition:
    items = universe(type_.item) if layouts.universe(type_.item) <= DIRECT else None
    if items is None:
        return _rank_searched(layouts, type_)
    ranks = {value: rank for rank, value in enumerate(universe(type_))}
    table = [
        str(ranks.get(frozenset(item for index, item in enumerate(items) if mask >> index & 1), -1))
        for mask in range(2 ** len(items))
    ]
    body = f"static const int16_t rank[] = {{\n{indent(wrapped(table), '    ')}\n}};\nreturn rank[value];"
    return _rank(layouts, type_, body)


def _rank_searched(layouts: BaseLayouts, type_: FiniteType) -> Definition:
    count = layouts.universe(type_)
    if not count:
        return _rank(layouts, type_, "")
    table = members_table(layouts, type_)
    order = layouts.call("order", type_, "value", layouts.argument(type_, f"{table}[middle]"))
    body = f"""
int low = 0, high = {count} - 1;
while (low <= high) {{
    int middle = (low + high) / 2, difference = {order};
    if (difference == 0) return middle;
    if (difference < 0) high = middle - 1;
    else low = middle + 1;
}}
return -1;"""
    return _rank(layouts, type_, body)


def members_table(layouts: BaseLayouts, type_: FiniteType) -> str:
    """Define a C array of all values of a type, indexed by rank, and return its name."""
    name = f"MEMBERS_OF_{layouts.exact_label(type_)}"
    values = [layouts.literal(type_, value) for value in universe(type_)]
    text = f"static const {layouts.storage(type_)} {name}[] = {{\n{indent(wrapped(values), '    ')}\n}};\n"
    return layouts.helper(Definition(name, text)).name


# -- unranking------------------------------------------------------------------------------------


def unranked(layouts: BaseLayouts, type_: FiniteType, rank: str) -> str:
    """Return a C expression for the value with a given rank. For an aggregate it is a const pointer."""
    if isinstance(type_, ATOMS) or layouts.representation(type_) == "codes":
        return rank
    return layouts.call("unrank", type_, rank)


def _unrank(layouts: BaseLayouts, type_: FiniteType) -> Definition:
    scalar = layouts.is_scalar(type_)
    result = layouts.name(type_) if scalar else f"const {layouts.name(type_)} *"
    if isinstance(type_, ATOMS) or layouts.representation(type_) == "codes":
        value = "rank"
    elif isinstance(type_, IntType):
        value = f"rank + ({type_.low})"
    elif not layouts.universe(type_):
        value = "(void)rank, 0" if scalar else "(void)rank, NULL"
    else:
        value = f"{'' if scalar else '&'}{members_table(layouts, type_)}[rank]"
    name = f"unrank_{layouts.exact_label(type_)}"
    return function(name, result, ["int rank"], f"return {value};")


ROWS: Rows = {
    **{("rank", atom): _rank_atom for atom in ("bool", "enum", "sort", "none", "codes")},
    ("rank", "int"): _rank_int,
    ("rank", "record"): _rank_fields,
    ("rank", "tuple"): _rank_fields,
    ("rank", "map"): _rank_map,
    ("rank", "union"): _rank_union,
    ("rank", "sequence"): _rank_sequence,
    ("rank", "bits"): _rank_bits,
    ("rank", "words"): _rank_searched,
    ("rank", "array"): _rank_searched,
    ("rank", "bag"): _rank_searched,
    ("unrank", "any"): _unrank,
}
