"""Finds the ids, deadlines and orders of sets that a module computes on import. Each real process would have its own.

The checker imports a module once, so its processes share such a value. The rule goes by names, and over-approximates.
"""

import ast
from collections.abc import Iterable, Iterator
from contextlib import suppress
from enum import Enum
from functools import lru_cache
from inspect import isclass, isfunction
from typing import Any

from checker.frontend.bytecode import names_in
from checker.frontend.references import static_value
from checker.frontend.user_code import UserCode
from checker.lang import source
from checker.lang.errors import Location
from checker.lang.owners import Owner, owner_of

ID, TIME, DEADLINE, ORDER = "id", "time", "deadline", "order"

_SOURCES = {
    **dict.fromkeys(("uuid1", "uuid4", "uuid6", "uuid7", "urandom", "getpid", "gethostname", "randbits"), ID),
    **dict.fromkeys(
        ("token_hex", "token_urlsafe", "token_bytes", "randbelow", "getrandbits", "randbytes"), ID
    ),
    **dict.fromkeys(("random", "randint", "randrange", "uniform", "choice", "choices", "sample"), ID),
    **dict.fromkeys(("time", "time_ns", "now", "utcnow"), TIME),
    **dict.fromkeys(("monotonic", "monotonic_ns", "perf_counter"), DEADLINE),
}
_MODULES = frozenset({"uuid", "posix", "nt", "_socket", "secrets", "random", "time", "builtins"})
"""The modules that define the `_SOURCES`. A method of `datetime` belongs to `builtins`."""

_CONSTRUCTORS = ("__new__", "__init__", "__post_init__", "__attrs_post_init__")


@lru_cache(maxsize=2)  # each search of a check asks again, and `diff` has two models
def find_drawn_values(roots: tuple[Any, ...]) -> tuple[tuple[str, str, Location], ...]:
    """Return the name, the kind and the location of each such value that one of the user's functions names."""
    code = UserCode()
    used = {name for function in code.find_functions(roots) for name in names_in(function.__code__)}
    drawn: dict[str, tuple[str, Location]] = {}
    for _ in range(2):  # a module may use a value of one that is read after it
        for names in code.module_globals.values():
            file = str(names.get("__file__"))
            tree = source.module_tree(file)
            for name, value in _list_bindings(tree.body if tree else []):
                if name not in drawn and (draw := _find_draw(value, names, file, drawn)):
                    drawn[name] = draw
    by_location = {at: (name, kind, at) for name, (kind, at) in drawn.items() if name in used}
    return tuple(by_location.values())


def _find_draw(
    value: ast.expr, names: dict[str, Any], file: str, drawn: dict[str, tuple[str, Location]]
) -> tuple[str, Location] | None:
    """Return the kind and the location of what an expression draws, itself or through a name in `drawn`."""
    for node in _walk(value):
        if (name := _name_of(node)) in drawn:
            return drawn[name]
    if draw := _classify(value, names, set(), file):
        return draw
    return (ORDER, source.at_node(file, value)) if _lists_set(value, names) else None


def _name_of(node: ast.AST) -> str:
    """Return the name of a variable or an attribute; an empty string for any other node."""
    return node.id if isinstance(node, ast.Name) else getattr(node, "attr", "")


def _list_bindings(body: Iterable[ast.AST]) -> Iterator[tuple[str, ast.expr]]:
    """Yield what runs on import, by the name through which it is used: that of a variable, or of a function."""
    for node in body:
        match node:
            case ast.Assign([target, *_], value) | ast.AnnAssign(target, _, ast.expr() as value):
                yield from ((name, value) for name in map(_name_of, ast.walk(target)) if name)
            case ast.FunctionDef(name, arguments) | ast.AsyncFunctionDef(name, arguments):
                yield from ((name, each) for each in (*arguments.defaults, *arguments.kw_defaults) if each)
            case ast.If(ast.Compare(ast.Name("__name__"), [ast.Eq()], [ast.Constant("__main__")])):
                yield from _list_bindings(node.orelse)
            case ast.stmt():
                yield from _list_bindings(ast.iter_child_nodes(node))


def _lists_set(node: ast.expr, names: dict[str, Any]) -> bool:
    """True if an expression lists the members of a set whose order may depend on the hash seed."""
    match node:
        case ast.Call(
            ast.Name("list" | "tuple" | "dict" | "enumerate" | "zip" | "iter" | "next")
            | ast.Attribute(_, "join" | "fromkeys"),
            parts,
        ):
            pass
        case ast.ListComp() | ast.DictComp() | ast.GeneratorExp():
            parts = [each.iter for each in node.generators]
        case ast.List(items) | ast.Tuple(items):
            parts = [each.value for each in items if isinstance(each, ast.Starred)]
        case _:
            return False
    return any(_is_salted_set(each, names) or _lists_set(each, names) for each in parts)


def _is_salted_set(node: ast.expr, names: dict[str, Any]) -> bool:
    match node:
        case ast.Call(ast.Name("set" | "frozenset"), [ast.Name(name)]) | ast.Name(name):
            value: Any = names.get(name)
            is_set = type(value) in (set, frozenset) or (
                isinstance(node, ast.Call) and type(value) in (list, tuple, dict)
            )
            return is_set and len(value) > 1 and any(isinstance(each, str | bytes | Enum) for each in value)
        case ast.BinOp(left, _, right):
            return _is_salted_set(left, names) or _is_salted_set(right, names)
        case ast.Set() | ast.SetComp() | ast.Call(ast.Name("set" | "frozenset")):
            return any(
                isinstance(each, ast.JoinedStr) or type(getattr(each, "value", 0)) is str
                for each in ast.walk(node)
            )
    return False


def _walk(node: ast.AST) -> Iterator[ast.AST]:
    yield node
    if not isinstance(node, ast.Lambda):
        for child in ast.iter_child_nodes(node):
            yield from _walk(child)


def _classify(node: ast.AST, names: dict[str, Any], seen: set[int], file: str) -> tuple[str, Location] | None:
    """Return what some code draws, also in the user's functions and constructors that it calls."""
    for call in (each for each in _walk(node) if isinstance(each, ast.Call)):
        with suppress(Exception):  # a lazy attribute
            callee, at = static_value(call.func, names.get), source.at_node(file, call)
            owner = getattr(callee, "__module__", None) or type(getattr(callee, "__self__", None)).__module__
            if (kind := _SOURCES.get(getattr(callee, "__name__", ""))) and owner in _MODULES:
                is_offset = any(
                    isinstance(each, ast.BinOp) and call in ast.walk(each) for each in _walk(node)
                )
                return kind if kind != DEADLINE or is_offset else TIME, at
            parts = [getattr(callee, name, None) for name in _CONSTRUCTORS] if isclass(callee) else [callee]
            for part in (each for each in parts if isfunction(each) and id(each) not in seen):
                seen.add(id(part))
                own = part.__code__.co_filename
                tree = source.code_node(part.__code__) if owner_of(own) is Owner.USER else None
                if tree is not None and (found := _classify(tree, part.__globals__, seen, own)):
                    return found[0], at
    return None
