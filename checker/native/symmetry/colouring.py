"""Generates the `look_` functions for colour refinement, which add each occurrence of an identity to its `mark`.

A mark is a hash of where the identity occurs. Each occurrence adds a `context` value to it. The context
differs between fields and between the items of a sequence, but between the members of a set it depends only
on each member's signature.

Invariant: permuting the identities in both the value and the colouring permutes the marks in the same way.

If one member can contain several identities of a sort, its contributions are summed per member first. This
distinguishes two occurrences in one member from one occurrence in each of two members.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from checker.lang.types import BagType, FiniteType, MapType, SeqType, SetType, SortType, UnionType
from checker.native.layout.canonical import canonical_options
from checker.native.layout.comparing import alternative, members_of
from checker.native.layout.function import block, cases
from checker.native.layout.layouts import Layouts
from checker.native.symmetry.forms import (
    Form,
    Forms,
    copies_form,
    each_member,
    entry_form,
    key_place,
)
from checker.native.symmetry.identities import Identities
from checker.native.symmetry.text import definition

TypedPlaces = list[tuple[FiniteType, str]]
"""The types and C lvalues of the components of one value."""


class Looks:
    """Generates the `look_` functions of one program on demand."""

    def __init__(self, layouts: Layouts, identities: Identities) -> None:
        self.layouts = layouts
        self.identities = identities
        self.forms = Forms(layouts, identities)
        self._made: dict[FiniteType, str] = {}

    def statement(self, type_: FiniteType, lvalue: str, context: str, mark: str = "mark") -> str:
        """Return a C statement that adds the identity occurrences in an lvalue to the marks."""
        if isinstance(type_, SortType):
            return f"{mark}[{self.identities.place(type_, lvalue)}] += {context};"
        argument = self.layouts.argument(type_, lvalue)
        return f"{self.function(type_)}({argument}, colour, {context}, {mark});"

    def in_order(self, components: TypedPlaces, context: str, mark: str = "mark") -> list[str]:
        """Return the statements that mark ordered components, each with its own context."""
        symmetric = [(type_, lvalue) for type_, lvalue in components if self.identities.holds(type_)]
        if len(symmetric) == 1:
            return [self.statement(*symmetric[0], context, mark)]
        return [
            self.statement(type_, lvalue, f"blend({context}, {number})", mark)
            for number, (type_, lvalue) in enumerate(symmetric, start=1)
        ]

    def member(self, components: TypedPlaces, signature: Form) -> list[str]:
        """Return the statements that mark the components of one member of an unordered collection."""
        if not self.identities.repeats(*[type_ for type_, _ in components]):
            return [
                f"uint64_t inside = blend(context, {signature.text});",
                *self.in_order(components, "inside"),
            ]
        return [
            "uint64_t inner[IDENTITIES] = { 0 };",
            *self.in_order(components, "1", "inner"),
            f"marks_gather(mark, inner, blend(context, {signature.text}));",
        ]

    def function(self, type_: FiniteType) -> str:
        """Return the name of the `look_` function for a type that can contain identities, defining it on first use."""
        name = self._made.get(type_)
        if name is None:
            lines = ROWS[self.layouts.representation(type_)](self, type_)
            name = self.layouts.names.name(("look", type_), f"look_{self.layouts.exact_label(type_)}")
            lines = lines if any("colour" in line for line in lines) else ["(void)colour;", *lines]
            parameters = [self.layouts.parameter(type_, "value"), "const Place *colour", "uint64_t context"]
            self.layouts.helper(definition(name, "void", [*parameters, "uint64_t *mark"], lines))
            self._made[type_] = name
        return name


def _codes(generator: Looks, type_: UnionType) -> list[str]:
    lines = []
    for sort, low, test in generator.identities.in_codes(type_):
        statement = generator.statement(sort, f"value - {low}" if low else "value", "context")
        lines.append(f"if ({test}) {statement}" if test else statement)
    return lines


def _fields(generator: Looks, type_: FiniteType) -> list[str]:
    return generator.in_order(
        [(field_type, f"value->{name}") for name, field_type in members_of(generator.layouts, type_)],
        "context",
    )


def _union(generator: Looks, type_: UnionType) -> list[str]:
    """Mark the payload of a union, with the option's canonical index mixed into the context."""
    arms = []
    for number, option in enumerate(canonical_options(type_), start=1):
        if generator.identities.holds(option):
            lvalue = f"value->{alternative(generator.layouts, option)}"
            line = generator.statement(option, lvalue, f"blend(context, {number})")
            arms.append((generator.layouts.tag(option), f"{line}\nbreak;"))
    return [cases("value->tag", arms)]


def _sequence(generator: Looks, type_: SeqType) -> list[str]:
    line = generator.statement(type_.item, "value->item[i]", "blend(context, (uint64_t)i)")
    return [f"for (int i = 0; i < value->length; i++) {line}"]


def _set(generator: Looks, type_: SetType) -> list[str]:
    lvalue = generator.layouts.place(type_.item, "item")
    if isinstance(type_.item, SortType):
        return each_member(generator.layouts, type_, [generator.statement(type_.item, lvalue, "context")])
    lines = generator.member([(type_.item, lvalue)], generator.forms.of(type_.item, lvalue))
    return each_member(generator.layouts, type_, lines)


def _map(generator: Looks, type_: MapType) -> list[str]:
    keys = generator.layouts.keys(type_)
    if not keys:
        return ["(void)value, (void)context, (void)mark;"]
    loop = f"for (int i = 0; i < {keys}; i++)"
    if not generator.identities.holds(type_.key):
        return [f"{loop} {generator.statement(type_.value, 'value->at[i]', 'blend(context, (uint64_t)i)')}"]
    components: TypedPlaces = [
        (type_.key, key_place(generator.layouts, type_)),
        (type_.value, "value->at[i]"),
    ]
    return [block(loop, generator.member(components, entry_form(generator.forms, type_)))]


def _bag(generator: Looks, type_: BagType) -> list[str]:
    components: TypedPlaces = [(type_.item, "value->entry[i].item")]
    return [
        block(
            "for (int i = 0; i < value->length; i++)",
            generator.member(components, copies_form(generator.forms, type_)),
        )
    ]


ROWS: dict[str, Callable[[Looks, Any], list[str]]] = {
    "codes": _codes,
    "record": _fields,
    "tuple": _fields,
    "union": _union,
    "sequence": _sequence,
    "bits": _set,
    "words": _set,
    "array": _set,
    "map": _map,
    "bag": _bag,
}
"""The `look_` generator for each representation that can contain identities, except sorts themselves."""
