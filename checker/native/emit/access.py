"""How values of each type are reached in C: the layout, seen from expressions.

It turns the layout's names and operations into `Value`s with what is known about them.  Knows
representations, and no nodes but the names of fields.
"""

from __future__ import annotations

from checker.compiler.ir.nodes import BOOL, INT
from checker.lang.types import (
    BagType,
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.lang.values import order
from checker.native.emit import value as v
from checker.native.emit.value import Value
from checker.native.layout.layouts import Layouts
from checker.native.layout.names import snake
from checker.native.layout.shapes import storage_bits


class Access:
    """The types of one program, for the code that is made of its expressions."""

    boolean = BOOL
    canonical = staticmethod(order)

    def __init__(self, layouts: Layouts) -> None:
        self.layouts = layouts
        self.is_scalar = layouts.is_scalar
        self.name = layouts.name
        self.representation = layouts.representation
        self.operation = layouts.operation
        self.can_escape = layouts.can_escape
        self.size = layouts.universe

    def bits(self, kind: IntType) -> int:
        """How many bits an integer of this type has where it is stored."""
        return storage_bits(kind)

    def base_name(self, kind: FiniteType) -> str:
        """A name for a variable that has none in the spec."""
        wanted = BASE_NAMES.get(type(kind))
        return wanted or snake(self.name(kind))

    def most(self, kind: SetType) -> int:
        """More members than this no set of the type has in C."""
        return self.layouts.capacity(kind) if self.representation(kind) == "array" else self.size(kind.item)

    def is_own_rank(self, kind: FiniteType) -> bool:
        """Whether values of the type are held as their rank."""
        return isinstance(kind, SortType | EnumType | BoolType)

    def stored(self, text: str, kind: FiniteType) -> Value:
        """What a field or an item holds."""
        if not isinstance(kind, IntType):
            return Value(text, kind, wide=False)
        bits = self.bits(kind)
        return Value(text, kind, low=-(2 ** (bits - 1)), high=2 ** (bits - 1) - 1, wide=bits == 64)

    def interval(self, kind: FiniteType) -> tuple[int, int]:
        """In which interval the integers of a collection of such items lie."""
        value = self.stored("", kind)
        return value.low, value.high

    # -- members of structs --

    def field(self, record: Value, name: str) -> Value:
        """A field of a record."""
        assert isinstance(record.type, RecordType)
        kind = dict(record.type.fields)[name]
        return self.stored(record.member(self.layouts.field(record.type, name)), kind)

    def item(self, value: Value, place: int) -> Value:
        """An item of a tuple of fixed length."""
        assert isinstance(value.type, TupleType)
        return self.stored(value.member(f"item_{place}"), value.type.items[place])

    def item_of(self, sequence: Value, place: str) -> Value:
        """An item of a sequence at a place that is surely there."""
        assert isinstance(sequence.type, SeqType)
        return self.stored(f"{sequence.member('item')}[{place}]", sequence.type.item)

    def length(self, sequence: Value) -> Value:
        """How many items a sequence has."""
        return Value(sequence.member("length"), INT, low=0, high=v.INT32_HIGH - 1, wide=False)

    def at_slot(self, values: Value, slot: str) -> Value:
        """The value of a map at a slot."""
        assert isinstance(values.type, MapType)
        return self.stored(f"{values.member('at')}[{slot}]", values.type.value)


BASE_NAMES: dict[type, str] = {
    BoolType: "holds",
    IntType: "number",
    SetType: "members",
    SeqType: "items",
    BagType: "copies",
    MapType: "map",
    TupleType: "pair",
    UnionType: "value",
}
"""Names for variables that have none in the spec, by the kind of their type; else the type's name."""
