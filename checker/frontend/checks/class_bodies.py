"""Finds mistakes in a class body that only the source shows, because Python discards them when it builds the class.

Of two methods of one name the first is gone, of two marks above one method the first that was applied, a mark inside
a method marks nothing that the model has, and attrs ignores a value without a type for an inherited field.  None of
these can be meant, so each is a located error.
"""

from __future__ import annotations

import ast
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from checker.frontend.per_class import once_per_class
from checker.frontend.references import static_value
from checker.lang import source
from checker.lang.errors import Problem, SpecError, note
from checker.lang.marks import KINDS, role_of

_Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef | ast.AnnAssign | ast.Assign


@once_per_class
def check_body(cls: type[Any]) -> None:
    """Raise SpecError for a definition in the body of a class that has no effect; its bases are not looked at."""
    found = source.class_node(cls)
    if found is None:
        return
    file, node = found
    for first, second in _twice(node.body):
        raise _defined_twice(cls, file, first, second)
    _ignored_value(cls, file, node)
    last = {_name(statement): statement for statement in node.body}
    for name, statement in last.items():
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef) and vars(cls).get(name) is not None:
            _marks(cls, file, statement)


def _twice(body: Sequence[ast.stmt]) -> Iterator[tuple[_Definition, _Definition]]:
    """Pairs of definitions of one name, where nothing can have used the first."""
    names = Counter(_name(statement) for statement in body)
    doubtful = {name for name, number in names.items() if number > 1} - {"", "_"}
    known: dict[str, _Definition] = {}
    for statement in body if doubtful else ():
        for name in _used(statement):
            known.pop(name, None)
        name = _name(statement)
        if name in doubtful and isinstance(statement, _Definition) and not _is_overload(statement):
            if name in known and not (
                isinstance(known[name], ast.Assign) and isinstance(statement, ast.Assign)
            ):
                yield known[name], statement
            known[name] = statement


def _name(statement: ast.stmt) -> str:
    match statement:
        case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
            return name
        case ast.AnnAssign(target=ast.Name(id=name)) | ast.Assign(targets=[ast.Name(id=name)]):
            return name
        case _:
            return ""


def _used(statement: ast.stmt) -> Iterator[str]:
    """The names that a statement reads as it is run; the body of a function is run later."""
    parts: list[ast.AST] = [statement]
    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):
        arguments = statement.args
        defaults = [one for one in (*arguments.defaults, *arguments.kw_defaults) if one is not None]
        parts = [*statement.decorator_list, *defaults]
    for part in parts:
        for node in ast.walk(part):
            if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load):
                yield node.id


def _is_overload(statement: ast.stmt) -> bool:
    """Whether a definition only tells type checkers about the one that follows."""
    decorators = getattr(statement, "decorator_list", [])
    return any(ast.unparse(one).rpartition(".")[2] == "overload" for one in decorators)


def _defined_twice(cls: type[Any], file: str, first: _Definition, second: _Definition) -> SpecError:
    name = _name(second)
    return SpecError(
        "model/defined-twice",
        f"`{cls.__name__}` defines `{name}` twice, and the first one, in line {first.lineno}, is gone",
        why="Python keeps the last definition of a name, so nothing would check or run the first.",
        instead="Rename one of the two, or take one out.",
        at=source.at_name(file, second, name),
    )


def _ignored_value(cls: type[Any], file: str, node: ast.ClassDef) -> None:
    """Check that no inherited field gets a value that attrs ignores; `frozen` of the language takes it."""
    inherited = {one.name for one in vars(cls).get("__attrs_attrs__", ()) if one.inherited}
    for statement in node.body:
        if not isinstance(statement, ast.Assign):
            continue
        for target in statement.targets:
            if isinstance(target, ast.Name) and target.id in inherited:
                raise SpecError(
                    "constant/no-annotation",
                    f"`{cls.__name__}` sets `{target.id}` without a type, and `frozen` of attrs ignores that",
                    why="The inherited default would stay.",
                    instead="Import frozen from checker.lang, or repeat the type of the constant.",
                    at=source.at_node(file, statement),
                )


def _marks(cls: type[Any], file: str, method: ast.FunctionDef | ast.AsyncFunctionDef) -> None:
    marks = _marks_above(cls, method)
    if len(marks) > 1:
        raise SpecError(
            "model/two-marks",
            f"`{method.name}` of `{cls.__name__}` is marked @{marks[0]} and @{marks[1]}",
            why="A method has one mark, and the upper one would win.",
            instead="Keep one of them, or write two methods.",
            at=source.at_name(file, method, method.name),
        )
    if marks and role_of(vars(cls)[method.name]) is None:
        raise SpecError(
            "model/lost-mark",
            f"`{method.name}` of `{cls.__name__}` is marked @{marks[0]}, and another decorator has put "
            "something else in its place",
            why="What the other decorator returns has neither the mark nor the types of the method.",
            instead="Put @functools.wraps(function) above what that decorator returns, or leave the decorator out.",
            at=source.at_name(file, method, method.name),
        )
    for inner in source.statements(method.body):
        if not isinstance(inner, ast.FunctionDef) or not (marks := _marks_above(cls, inner)):
            continue
        takes_self = bool(inner.args.args) and inner.args.args[0].arg == "self"
        names = (node for node in ast.walk(method) if isinstance(node, ast.Name))
        # Without self, `@always` is the temporal operator, and the method may use the formula.
        if takes_self or marks != ["always"] or not any(node.id == inner.name for node in names):
            raise SpecError(
                "model/mark-inside",
                f"`{inner.name}` is marked inside `{method.name}`, so `{cls.__name__}` does not have it",
                why="A marked method belongs to the body of the model's class.",
                instead=f"Indent `{inner.name}` as far as `{method.name}`.",
                at=source.at_name(file, inner, inner.name),
            )


def _marks_above(cls: type[Any], function: ast.FunctionDef | ast.AsyncFunctionDef) -> list[str]:
    """The marks of the language among the decorators of a function, the upper one first."""
    names = vars(sys.modules.get(cls.__module__, sys))
    found = []
    for decorator in function.decorator_list:
        known = static_value(decorator.func if isinstance(decorator, ast.Call) else decorator, names.get)
        if getattr(known, "__module__", "") == "checker.lang.model" and known.__name__ in KINDS:
            found.append(known.__name__)
    return found


def find_shadowed(file: str) -> Iterator[Problem]:
    """Notes about classes and functions of a file that a later one of the same name hides."""
    tree = source.module_tree(file)
    for first, second in _twice(tree.body) if tree else ():
        if isinstance(first, ast.ClassDef) or isinstance(second, ast.ClassDef):
            yield note(
                "unused/shadowed",
                f"`{_name(second)}` is defined in line {first.lineno} and again in line {second.lineno}: the "
                "first is gone, and nothing checks it",
                source.at_name(file, second, _name(second)),
            )
