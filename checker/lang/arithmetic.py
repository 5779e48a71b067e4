"""Evaluates bound expressions, such as the `"2 * nodes"` in `Between(0, "2 * nodes")`, under a model's constants."""

import ast
import operator
from collections.abc import Callable, Mapping
from typing import Any

from checker.lang.bounds import Bound
from checker.lang.errors import SpecError, suggestion
from checker.lang.hints import Place

_BINARY: dict[type[ast.operator], Callable[[Any, Any], Any]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.FloorDiv: operator.floordiv,
    ast.Mod: operator.mod,
    ast.Pow: operator.pow,
}
_COMPARE: dict[type[ast.cmpop], Callable[[Any, Any], bool]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
    ast.Is: operator.is_,
    ast.IsNot: operator.is_not,
}
_CALLS: dict[str, Callable[..., Any]] = {"min": min, "max": max, "len": len}


def _evaluate_node(node: ast.expr, constants: Mapping[str, Any]) -> Any:
    """Evaluate an expression made of integers, constants, arithmetic, comparisons and conditionals."""
    match node:
        case ast.Constant(value=int() as value):
            return value
        case ast.Name(id=name):
            return constants[name]
        case ast.BinOp(left=left, op=op, right=right) if type(op) in _BINARY:
            return _BINARY[type(op)](_evaluate_node(left, constants), _evaluate_node(right, constants))
        case ast.UnaryOp(op=ast.USub(), operand=operand):
            return -_evaluate_node(operand, constants)
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            return not _evaluate_node(operand, constants)
        case ast.BoolOp(op=ast.And(), values=values):
            return all(_evaluate_node(value, constants) for value in values)
        case ast.BoolOp(op=ast.Or(), values=values):
            return any(_evaluate_node(value, constants) for value in values)
        case ast.Compare(left=left, ops=[op], comparators=[right]) if type(op) in _COMPARE:
            return _COMPARE[type(op)](_evaluate_node(left, constants), _evaluate_node(right, constants))
        case ast.IfExp(test=test, body=body, orelse=orelse):
            return _evaluate_node(body if _evaluate_node(test, constants) else orelse, constants)
        case ast.Call(func=ast.Name(id=name), args=args, keywords=[]) if name in _CALLS:
            return _CALLS[name](*[_evaluate_node(argument, constants) for argument in args])
    raise ValueError(f"`{ast.unparse(node)}` is not arithmetic over constants")


def evaluate_bound(bound: Bound, constants: Mapping[str, Any], place: Place) -> int:
    """Evaluate a bound to an integer under the given constants."""
    if isinstance(bound, int):
        return bound
    value = evaluate_constant(bound, constants, place)
    if type(value) is bool or not isinstance(value, int):
        raise _invalid_bound_error(bound, place, ValueError(f"it is {value!r}, not an integer"))
    return value


def select_branch(bound: Bound, constants: Mapping[str, Any]) -> Bound:
    """Return the branch that applies of a valid bound such as "a if flag else b", since a report should show only that."""
    if isinstance(bound, str) and isinstance(node := ast.parse(bound, mode="eval").body, ast.IfExp):
        return ast.unparse(node.body if _evaluate_node(node.test, constants) else node.orelse)
    return bound


def evaluate_condition(condition: str, constants: Mapping[str, Any], place: Place) -> bool:
    """Evaluate a Boolean expression over the constants."""
    return bool(evaluate_constant(condition, constants, place))


def evaluate_constant(text: str, constants: Mapping[str, Any], place: Place) -> Any:
    """Evaluate an expression over the constants. A bare name may be a constant of any type."""
    try:
        return _evaluate_node(ast.parse(text, mode="eval").body, constants)
    except KeyError as error:
        name = error.args[0]
        raise SpecError(
            "bound/unknown-constant",
            f'"{text}" in {place.what} names `{name}`, which is not a constant of the model',
            why="A bound is an integer, or an expression over the fields of the model class.",
            instead=suggestion(name, constants),
            at=place.where(),
        ) from None
    except (SyntaxError, ValueError, TypeError, ZeroDivisionError) as error:
        raise _invalid_bound_error(text, place, error) from error


def _invalid_bound_error(text: str, place: Place, error: Exception) -> SpecError:
    return SpecError(
        "bound/not-a-number",
        f'"{text}" in {place.what} cannot be evaluated: {error}',
        why="A bound is an integer, or an expression over the fields of the model class.",
        instead='Write a number, a constant, or arithmetic over them: Between(0, "2 * nodes").',
        at=place.where(),
    )
