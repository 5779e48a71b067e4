"""Finds code that could go past the methods of a tracked container (`checker.lang.tracked`), test its class, or read
a node's field unnoticed.
"""

import ast
import inspect
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

_TRUSTED = {*sys.stdlib_module_names, "attr", "attrs", "checker", "quorate", "typing_extensions"}


def find_bypass(classes: Iterable[type[Any]]) -> str | None:
    """Describe a line that could tell a tracked container from Python's, in the modules that these classes use."""
    modules = [*dict.fromkeys(inspect.getmodule(base) for cls in classes for base in cls.__mro__)]
    for module in modules:  # the list grows
        if module is None:
            return "the source of a class is not available"
        if module.__name__.partition(".")[0] in _TRUSTED:
            continue
        if file := getattr(module, "__file__", None):
            try:
                tree = ast.parse(Path(file).read_bytes())
            except OSError, SyntaxError, ValueError:
                return f"the source of `{module.__name__}` is not available"
            if node := next(filter(_is_bypass, ast.walk(tree)), None):
                return f"{file}:{getattr(node, 'lineno', 1)} has `{ast.unparse(node):.60}`"
        modules += {*map(inspect.getmodule, vars(module).values())} - {None, *modules}
    return None


def _is_bypass(node: ast.AST) -> bool:
    match node:
        case ast.alias("heapq") | ast.ImportFrom("heapq"):
            return True
        case ast.Name("vars") | ast.Attribute(
            _, "__dict__" | "__getstate__" | "__reduce__" | "__reduce_ex__"
        ):
            return True
        case ast.Attribute(ast.Name("list" | "dict" | "set"), method):  # as in `list.append(items, item)`
            return method != "fromkeys"
        case ast.Compare(left, _, comparators):  # as in `type(items) is list`
            operands = [x for each in (left, *comparators) for x in getattr(each, "elts", [each])]
            return any(isinstance(x, ast.Name) and x.id in ("list", "dict", "set") for x in operands)
    return False
