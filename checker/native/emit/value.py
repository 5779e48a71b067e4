"""A compiled expression: its C text, its type, and what is known about its value.

A scalar is a C expression. An aggregate is always an lvalue that keeps its contents while it is in scope. An
integer carries a conservative range, so that only operations that can overflow 64 bits are checked.
"""

from __future__ import annotations

from attrs import evolve, frozen

from checker.lang.types import FiniteType

PRIMARY, UNARY, PRODUCT, SUM, SHIFT, RELATION, EQUALITY, AND, OR, CHOICE = range(16, 6, -1)
"""C operator precedence levels. A larger number binds tighter."""

INT64_LOW, INT64_HIGH = -(2**63), 2**63 - 1
INT32_LOW, INT32_HIGH = -(2**31), 2**31 - 1


@frozen
class Value:
    """A typed C expression.

    - `low` and `high` bound an integer's value. `wide` is true if its C type is int64_t rather than a
      promoted int.
    - `inverse` is the negation of a Boolean, if C can express it directly.
    - `pointer` is a C expression for the address, if that is simpler than `&text`.
    - `parts` are the items of a tuple that has not been built as a struct.
    - `known_rank` is a C expression for the value's rank in its type, if an enclosing loop provides one.
    """

    text: str
    type: FiniteType
    rank: int = PRIMARY
    low: int = INT64_LOW
    high: int = INT64_HIGH
    wide: bool = True
    inverse: str = ""
    inverse_rank: int = PRIMARY
    pointer: str = ""
    parts: tuple[Value, ...] = ()
    place: str = ""

    def within(self, precedence: int) -> str:
        """Return the text for use as an operand at a precedence level, in parentheses if necessary."""
        return self.text if self.rank >= precedence else f"({self.text})"

    @property
    def address(self) -> str:
        """A C expression for the address of the value, which must be an lvalue."""
        return self.pointer or f"&{self.text}"

    def member(self, name: str) -> str:
        """Return the C expression that accesses a struct member of this value."""
        return f"{self.pointer}->{name}" if self.pointer else f"{self.text}.{name}"

    @property
    def is_name(self) -> bool:
        """True if the text is an identifier or a number, which can be repeated at no cost."""
        return self.text.isidentifier() or self.text.isdigit()

    def typed(self, type_: FiniteType) -> Value:
        """Return the same C expression with a different IR type."""
        return evolve(self, type=type_)


def at_pointer(pointer: str, type_: FiniteType) -> Value:
    """Return the value that a C pointer points to."""
    return Value(f"(*{pointer})", type_, pointer=pointer)


def negated(value: Value) -> Value:
    """Return the negation of a Boolean value. The operand's address and rank do not carry over."""
    value = evolve(value, place="", pointer="")
    if value.inverse:
        return evolve(
            value,
            text=value.inverse,
            rank=value.inverse_rank,
            inverse=value.text,
            inverse_rank=value.rank,
        )
    text = f"!{value.within(UNARY)}"
    return evolve(value, text=text, rank=UNARY, inverse=value.text, inverse_rank=value.rank)


def number(value: int, type_: FiniteType) -> Value:
    """Return an integer that fits in 64 bits as a C literal."""
    wide = not INT32_LOW < value < INT32_HIGH
    text = "INT64_MIN" if value == INT64_LOW else f"INT64_C({value})" if wide else str(value)
    return Value(text, type_, PRIMARY if value >= 0 else UNARY, value, value, wide)
