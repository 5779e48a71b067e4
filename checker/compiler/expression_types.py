"""The types that the compiler infers for source expressions, for analyses that cannot follow values across calls."""

import ast
from collections.abc import Callable
from typing import Any

from checker.compiler.compile_model import translate
from checker.compiler.flavours import is_unordered
from checker.compiler.ir.typing import options
from checker.frontend.declared import Declaration
from checker.lang.type_parts import all_parts
from checker.lang.types import BoolType, EnumType, FiniteType, IntType, MapType, NoneType, SeqType, SortType


class ExpressionTypes:
    """Compiles a model, and keeps every type that each expression had.

    The types say nothing about calls from the methods that did not compile, which `refused` lists. `functions` are
    those that the compiler reached. Raises SpecError if a class of the state cannot be compiled.
    """

    def __init__(self, declaration: Declaration) -> None:
        self.refused: list[Callable[..., Any]] = []
        self._types: dict[tuple[object, ...], list[FiniteType]] = {}
        self._tracks_order = declaration.plain
        compiler, _ = translate(declaration)
        self.functions = compiler.unit.functions_read()
        # CPython lets a field hold a value of another type until the step ends.
        self._tracks_identities = not _has_identities(*compiler.unit.misfits)
        for method in compiler.refused:
            domains = (parameter.function for parameter in getattr(method, "parameters", ()))
            self.refused += [method.function, *filter(None, domains)]
        for file, node, type_ in compiler.unit.expression_types:
            self._types.setdefault(_position(file, node), []).extend(options(type_))
            if any(map(_is_map_of_identities, options(type_))):
                self._tracks_order = False  # to the compiler, the keys of a Map are in canonical order

    def covers(self, file: str, node: ast.expr) -> bool:
        """True if an expression was compiled."""
        return _position(file, node) in self._types

    def is_scalar(self, file: str, node: ast.expr) -> bool:
        """True if an expression is known to be a number, a string, a bool, None or a member of an Enum."""
        return self._tracks_identities and self._all(
            file, node, lambda type_: isinstance(type_, BoolType | EnumType | IntType | NoneType)
        )

    def is_ordered(self, file: str, node: ast.expr) -> bool:
        """True if an expression is known to be neither an unordered collection nor a sequence made from one."""
        return self._all(file, node, self._has_order)

    def _has_order(self, type_: FiniteType) -> bool:
        is_from_field = isinstance(type_, SeqType) and type_.limit is not None
        return (self._tracks_order or is_from_field) and not is_unordered(type_)

    def _all(self, file: str, node: ast.expr, test: Callable[[FiniteType], bool]) -> bool:
        types = self._types.get(_position(file, node))
        return types is not None and all(map(test, types))


def _position(file: str, node: ast.expr) -> tuple[object, ...]:
    """Identify an expression by its position, since the compiler rewrites statements."""
    return file, *(
        getattr(node, name, None) for name in ("lineno", "col_offset", "end_lineno", "end_col_offset")
    )


def _has_identities(*types: FiniteType) -> bool:
    return any(isinstance(part, SortType) for part in all_parts(*types))


def _is_map_of_identities(type_: FiniteType) -> bool:
    return isinstance(type_, MapType) and not type_.mutable and _has_identities(type_.key)
