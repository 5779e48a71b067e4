"""Generates the C bounds checks, which report the first bound that a state exceeds, in `FiniteType.fault` order.

The `bound_` function of a type returns 0, or the 1-based number of the site where the value is out of bounds.
A site is a path into the type with the keys omitted, as in the reference engine
(`checker.engine.search.bounds.general_path`). Sites with the same text count as one bound.

A `limit_` function does the same for a narrower type, and reads the upper bound of each site from an array.
"""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import takewhile
from typing import Any

from attrs import evolve, frozen

from checker.compiler.ir.program import Program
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

    `limit` is the upper bound, if a `limit_` function reads it.
    """

    path: str
    bound: str
    guess: Guess = Guess.NONE
    limit: int | None = None

    @property
    def is_open(self) -> bool:
        """True for a guessed bound that CPython can still widen."""
        return self.guess is Guess.OPEN

    def with_prefix(self, prefix: str) -> BoundSite:
        """Return a copy with `prefix` prepended to the path."""
        return evolve(self, path=prefix + self.path)

    def __str__(self) -> str:
        return f"{self.path}: {self.bound}"


def list_bound_sites(layouts: BaseLayouts, type_: FiniteType) -> list[BoundSite]:
    """List the bound sites of a type in the order in which they are checked."""
    if is_text(type_) and type_.count() >= MAX_STRINGS:  # only CPython can produce one string too many
        return [BoundSite("", STRINGS_BOUND)]
    handler = _SITES.get(layouts.representation(type_))
    return handler(layouts, type_) if handler else []


def number_bounds(sites: Sequence[BoundSite]) -> dict[str, int]:
    """Number the distinct bounds of a state from 1, by the text that the reference engine gives them."""
    texts = dict.fromkeys(str(site).removeprefix(".") for site in sites)
    return {text: number for number, text in enumerate(texts, start=1)}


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
        [BoundSite("", f"length <= {type_.limit}{type_.origin}", type_.guess, type_.limit)]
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
    return [BoundSite("", f"size <= {type_.capacity}{type_.origin}", type_.guess, type_.capacity)]


def _map_sites(layouts: BaseLayouts, type_: MapType) -> list[BoundSite]:
    """List the bound sites of a map. Those of the keys of a dict come last; only CPython can reach them."""
    keys = _nested_sites(layouts, type_.key, "[]") if is_partial(type_) else []
    return _nested_sites(layouts, type_.value, "[]") + keys


def _bag_sites(layouts: BaseLayouts, type_: BagType) -> list[BoundSite]:
    copies = (
        []
        if type_.max_count is None
        else [BoundSite("[]", f"copies <= {type_.max_count}{type_.origin}", limit=type_.max_count)]
    )
    return [*_nested_sites(layouts, type_.item, "{}"), *_size_site(type_), *copies]


_SITES: dict[str, Callable[[BaseLayouts, Any], list[BoundSite]]] = {
    "int": lambda layouts, type_: (
        [BoundSite("", str(type_), type_.guess, type_.high)] if type_.low is not None else []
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


@frozen
class _Checks:
    """Generates the functions of one operation: "bound" or "limit"."""

    layouts: BaseLayouts
    operation: str

    def _format_limit(self, limit: int, number: int) -> str:
        return f"limit[{number - 1}]" if self.operation == "limit" else str(limit)

    def _count_sites(self, type_: FiniteType) -> int:
        return len(list_bound_sites(self.layouts, type_))

    def _test_integer(self, type_: IntType, lvalue: str, number: int) -> str:
        """Return a C test for an out-of-bounds integer, or "" if its storage type cannot hold one."""
        bits = storage_bits(type_)
        tests = []
        if type_.low is not None and type_.low > -(2 ** (bits - 1)):
            tests.append(f"{lvalue} < {type_.low}")
        if type_.high is not None and (self.operation == "limit" or type_.high < 2 ** (bits - 1) - 1):
            tests.append(f"{lvalue} > {self._format_limit(type_.high, number)}")
        return " || ".join(tests)

    def _check(self, type_: FiniteType, lvalue: str, base: int = 0) -> str:
        """Return a C statement that returns the site number if `lvalue` is out of bounds, or "" if it cannot be.

        Site numbers start at `base + 1`.
        """
        if isinstance(type_, IntType):
            test = self._test_integer(type_, lvalue, base + 1)
            return f"if ({test}) return {base + 1};" if test else ""
        if is_text(type_) or not self._count_sites(type_):
            return ""
        limits = [f"limit + {base}"] if self.operation == "limit" else []
        call = self.layouts.call(self.operation, type_, self.layouts.argument(type_, lvalue), *limits)
        plus = f"{base} + " if base else ""
        return f"if ((bound = {call})) return {plus}bound;"

    def _check_size(self, size: str, limit: int | None, number: int) -> str:
        return "" if limit is None else f"if ({size} > {self._format_limit(limit, number)}) return {number};"

    def _define(self, type_: FiniteType, lines: list[str]) -> Definition:
        body = [line for line in lines if line]
        declarations = ["int bound;"] if any("bound = " in line for line in body) else []
        parameters = {"value": self.layouts.parameter(type_, "value")}
        if self.operation == "limit":
            parameters["limit"] = "const int *limit"
        name = f"{self.operation}_{self.layouts.exact_label(type_)}"
        return build_function(name, "int", [*parameters.values()], [*declarations, *body, "return 0;"])

    def integer(self, type_: IntType) -> Definition:
        return self._define(type_, [self._check(type_, "value")])

    def fields(self, type_: FiniteType) -> Definition:
        lines, base = [], 0
        for name, inner in struct_members(self.layouts, type_):
            lines.append(self._check(inner, f"value->{name}", base))
            base += self._count_sites(inner)
        return self._define(type_, lines)

    def union(self, type_: UnionType) -> Definition:
        arms, base = [], 0
        for option in canonical_options(type_):
            statement = self._check(option, f"value->{payload_member(self.layouts, option)}", base)
            base += self._count_sites(option)
            if statement:
                arms.append((self.layouts.tag(option), f"{statement}\nbreak;"))
        return self._define(type_, [format_switch("value->tag", arms)])

    def sequence(self, type_: SeqType) -> Definition:
        items = _loop("value->length", self._check(type_.item, "value->item[i]"))
        end = self._check_size("value->length", type_.limit, self._count_sites(type_.item) + 1)
        return self._define(type_, [items if self.layouts.capacity(type_) else "", end])

    def set(self, type_: SetType) -> Definition:
        layouts, lines = self.layouts, []
        if layouts.representation(type_) == "array":
            lines.append(_loop("value->length", self._check(type_.item, "value->item[i]")))
        elif self.operation == "limit" and (
            check := self._check(type_.item, layouts.dereference(type_.item, "item"))
        ):
            advance = layouts.call("next", type_, "value", "&cursor", "&item")
            lines += [
                f"{layouts.parameter(type_.item, 'item')};",
                f"for (int cursor = 0; {advance};)\n    {check}",
            ]
        if _size_site(type_):
            size = layouts.call("size", type_, "value")
            lines.append(self._check_size(size, type_.capacity, self._count_sites(type_.item) + 1))
        return self._define(type_, lines)

    def map(self, type_: MapType) -> Definition:
        keys = self.layouts.key_count(type_)
        return self._define(
            type_, [_loop(str(keys), self._check(type_.value, "value->at[i]") if keys else "")]
        )

    def bag(self, type_: BagType) -> Definition:
        number = self._count_sites(type_.item) + 1
        lines = [_loop("value->length", self._check(type_.item, "value->entry[i].item"))]
        if _size_site(type_):
            lines.append(self._check_size(self.layouts.call("total", type_, "value"), type_.capacity, number))
            number += 1
        lines.append(
            _loop("value->length", self._check_size("value->entry[i].count", type_.max_count, number))
        )
        return self._define(type_, lines)


def _loop(count: str, statement: str) -> str:
    return f"for (int i = 0; i < {count}; i++)\n    {statement}" if statement else ""


_GENERATORS: dict[str, Callable[[_Checks, Any], Definition]] = {
    "int": _Checks.integer,
    "record": _Checks.fields,
    "tuple": _Checks.fields,
    "union": _Checks.union,
    "sequence": _Checks.sequence,
    "bits": _Checks.set,
    "words": _Checks.set,
    "array": _Checks.set,
    "map": _Checks.map,
    "bag": _Checks.bag,
}


def _generate(operation: str, layouts: BaseLayouts, type_: FiniteType) -> Definition:
    return _GENERATORS[layouts.representation(type_)](_Checks(layouts, operation), type_)


HANDLERS: OperationHandlers = {
    (operation, representation): partial(_generate, operation)
    for operation in ("bound", "limit")
    for representation in _GENERATORS
}


# -- the array of a program with variables -----------------------------------------------------------

LIMITS = "quorate_limits"
"""The C array that has the values of `Program.variables`, followed by the limits of the state and of each parameter."""

Owner = tuple[str, str] | None
"""An action and one of its parameters, or None for the state."""


def list_limits(layouts: BaseLayouts, program: Program) -> dict[Owner, list[BoundSite]]:
    """Return the sites of the state and of each parameter, in the order of `LIMITS`."""
    choices = {
        (step.name, choice.name): choice.type
        for step in (*program.initial, *program.actions)
        for choice in step.choices
    }
    types: dict[Owner, FiniteType] = {None: program.state, **dict(sorted(choices.items()))}
    return {owner: list_bound_sites(layouts, type_) for owner, type_ in types.items()}


def format_limit_check(
    layouts: BaseLayouts, program: Program, owner: Owner, type_: FiniteType, value: str
) -> str:
    """Return a C expression for the number of the first limit that a state or an argument exceeds, or 0."""
    before = takewhile(lambda pair: pair[0] != owner, list_limits(layouts, program).items())
    offset = len(program.variables) + sum(len(sites) for _, sites in before)
    return layouts.call("limit", type_, value, f"{LIMITS} + {offset}")
