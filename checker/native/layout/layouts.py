"""Entry point of the package: connects `BaseLayouts` to the modules that generate typedefs, literals and operations."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from checker.lang.types import FiniteType
from checker.native.layout import (
    arrays,
    bags,
    bit_sets,
    bounds,
    comparing,
    converting,
    literals,
    packing,
    ranks,
    sequences,
    structs,
)
from checker.native.layout.base import BaseLayouts
from checker.native.layout.function import Definition, Rows

OPERATIONS: Rows = {
    **comparing.ROWS,
    **ranks.ROWS,
    **converting.ROWS,
    **bit_sets.ROWS,
    **arrays.ROWS,
    **sequences.ROWS,
    **bags.ROWS,
    **bounds.ROWS,
    **packing.ROWS,
}
"""Maps an operation name and the representation of its first type to the function that generates its C."""


class Layouts(BaseLayouts):
    """Generates the C types of a program and, on demand, the C functions that operate on them."""

    def literal(self, type_: FiniteType, value: Any) -> str:
        """Format a value as a C constant: an expression for a scalar, a braced initialiser for an aggregate."""
        return literals.literal(self, type_, value)

    def _find_handler(self, operation: str, representation: str) -> Callable[..., Definition] | None:
        return OPERATIONS.get((operation, representation)) or OPERATIONS.get((operation, "any"))

    def _generate_type(self, representation: str, type_: FiniteType) -> Definition:
        return structs.STRUCTS[representation](self, type_, self.label(type_))
