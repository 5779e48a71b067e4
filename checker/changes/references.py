"""Finds what a function refers to outside itself: globals, closure variables, and attributes of modules and classes."""

from __future__ import annotations

import ast
import builtins
import dis
import inspect
import os
import sys
from collections.abc import Iterator
from enum import Enum
from pathlib import Path
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any

from checker.lang import source
from checker.lang.closures import OWN_CLASS, read_of_module
from checker.lang.reading import names_in


class Absent(Enum):
    """A sentinel that compares and prints the same in both versions."""

    ABSENT = 1


ABSENT: Any = Absent.ABSENT
"""The value of a name that is not defined."""

_LIBRARIES = frozenset({"checker", "quorate", "attr", "attrs", "typing_extensions"})

_STDLIB = Path(os.__file__).parent

_LOOKUPS = frozenset(
    {"globals", "eval", "exec", "__import__", "import_module", "modules", "__globals__", "_getframe", "currentframe",
     "__doc__", "getdoc", "__annotations__", "get_annotations", "get_type_hints"}
)  # fmt: skip
"""Ways to reach a global or a module without naming it in the code, or to read what a comparison of code ignores."""


def is_shared(module: str | None) -> bool:
    """True for the name of a module that is the same for all versions of a spec."""
    top = (module or "").partition(".")[0]
    if top not in sys.stdlib_module_names:
        return top in _LIBRARIES
    file = getattr(sys.modules.get(top), "__file__", None)  # a spec may have its own queue.py
    return file is None or not file.endswith(".py") or Path(file).is_relative_to(_STDLIB)


def is_mangled(name: str) -> bool:
    """True for a name like `_Lock__limit`, which the source spells `__limit`."""
    return name.startswith("_") and "__" in name[1:] and not name.endswith("__")


def definition(function: FunctionType) -> ast.FunctionDef | ast.Lambda | None:
    """The source of the code that a function runs itself; None for a decorator's wrapper, or if there is none."""
    if hasattr(function, "__wrapped__"):
        return None
    is_lambda = function.__code__.co_name == "<lambda>"
    located = source.lambda_node(function) if is_lambda else source.function_node(function)
    return None if located is None else located[1]


def body_nodes(node: ast.FunctionDef | ast.Lambda) -> Iterator[tuple[ast.AST, ast.AST]]:
    """Each node of the body of a function, after its parent."""
    waiting: list[tuple[ast.AST, ast.AST]] = [
        (node, part) for part in (node.body if isinstance(node.body, list) else [node.body])
    ]
    for parent, child in waiting:
        yield parent, child
        waiting += [(child, inner) for inner in ast.iter_child_nodes(child)]


def free_paths(function: FunctionType) -> list[tuple[str, ...]]:
    """The outer names that a function uses, each with the attributes that follow it: `("limits", "MOST")`."""
    code, node = function.__code__, definition(function)
    if node is None:
        return [(name,) for name in dict.fromkeys((*names_in(code), *code.co_freevars)) if name != OWN_CLASS]
    nodes = list(body_nodes(node))
    parents = {child: parent for parent, child in nodes}
    outer = {*read_of_module(code), *code.co_freevars}
    if any(isinstance(child, ast.ClassDef) for _, child in nodes):  # class bodies use other instructions
        outer.update(names_in(code))
    paths = []
    for _, child in nodes:
        if isinstance(child, ast.Name) and child.id in outer:
            path, parent = [child.id], parents[child]
            while isinstance(parent, ast.Attribute):
                path.append(parent.attr)
                parent = parents[parent]
            paths.append(tuple(path))
    mangled = outer - {path[0] for path in paths} - {OWN_CLASS}
    return list(dict.fromkeys([*paths, *((name,) for name in sorted(mangled))]))


def lookup(function: FunctionType, name: str) -> Any:
    """The value that a free name has in a function."""
    free = function.__code__.co_freevars
    if name in free and function.__closure__ is not None:
        return content(function.__closure__[free.index(name)])
    return function.__globals__.get(name, vars(builtins).get(name, ABSENT))


def content(cell: CellType) -> Any:
    """The value of a closure variable."""
    try:
        return cell.cell_contents
    except ValueError:
        return ABSENT


def member(owner: Any, name: str) -> Any:
    """An attribute of a module or class, if it can be used without the rest of its owner; otherwise ABSENT."""
    if isinstance(owner, ModuleType):
        return vars(owner).get(name, ABSENT)
    if not isinstance(owner, type) or name.startswith("__"):
        return ABSENT
    if issubclass(owner, Enum) and name in owner.__members__:
        return owner.__members__[name]
    value = inspect.getattr_static(owner, name, ABSENT)
    is_bound = hasattr(type(value), "__get__") and not isinstance(value, FunctionType | staticmethod)
    return ABSENT if is_bound or not any(name in vars(base) for base in owner.__mro__) else value


def has_hidden_inputs(function: FunctionType) -> bool:
    """True if a function imports a module of the spec when it runs, or looks names up dynamically."""
    return not _LOOKUPS.isdisjoint(names_in(function.__code__)) or not all(
        map(is_shared, _imports(function.__code__))
    )


def _imports(code: CodeType) -> Iterator[str]:
    yield from (one.argval for one in dis.get_instructions(code) if one.opname == "IMPORT_NAME")
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _imports(constant)
