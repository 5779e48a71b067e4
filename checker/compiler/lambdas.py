"""Lambdas as definitions, so that the compiler reads them like any function."""

from __future__ import annotations

import ast
import linecache
from collections.abc import Iterable
from functools import lru_cache
from types import CodeType, FunctionType

from checker.compiler.faults import outside
from checker.lang import source as places
from checker.lang.errors import Location


def lambda_definition(function: FunctionType, at: Location | None = None) -> tuple[str, ast.FunctionDef]:
    """The file of a lambda, and a definition that returns what it computes; `at` is the place that uses it."""
    linecache.checkcache(function.__code__.co_filename)
    found = places.lambda_node(function)
    if found is None or not _is_read(function.__code__):
        raise outside(
            "subset/no-source",
            "the source of a lambda cannot be read, or several on one line could be meant",
            "The compiler reads lambdas from the file that they are written in, as it was when Python read it.",
            "Write a method of the model, or `def`, in a file; and run again if the file has changed since.",
            at if found is None or at is not None else places.at_node(found[0], found[1]),
        )
    file, node = found
    result = ast.copy_location(ast.Return(node.body), node.body)
    made = ast.parse("def lambda_(): pass").body[0]  # the fields of a FunctionDef differ between versions
    assert isinstance(made, ast.FunctionDef)
    made.args, made.body = node.args, [result]
    return file, ast.copy_location(made, node)


def _is_read(code: CodeType) -> bool:
    """Whether the file of a lambda is still the one that Python runs."""
    tree = places.module_tree(code.co_filename)
    if tree is None:
        return False
    here = [*code.co_positions()]
    return any(
        other == code and [*other.co_positions()] == here for other in _lambdas(tree, code.co_filename)
    )


@lru_cache(maxsize=64)
def _lambdas(tree: ast.Module, file: str) -> tuple[CodeType, ...]:
    """What Python makes of every lambda of a file."""
    compiled = compile(tree, file, "exec", dont_inherit=True)
    return tuple(code for code in _inside(compiled) if code.co_name == "<lambda>")


def _inside(code: CodeType) -> Iterable[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _inside(constant)
