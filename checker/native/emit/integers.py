"""Emits integer arithmetic with Python's semantics in 64 bits. A result that overflows escapes.

An operation gets an overflow check only if the ranges of its operands allow an overflow.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from checker.compiler.ir.nodes import INT, Arithmetic, Extreme
from checker.native.emit import value as v
from checker.native.emit.body import Body
from checker.native.emit.value import Value

SIGNS = {"+": v.SUM, "-": v.SUM, "*": v.PRODUCT}
CHECKED = {"+": "checked_add", "-": "checked_subtract", "*": "checked_multiply"}
ROUNDED = {"//": "floor_divide", "%": "floor_remainder", "**": "checked_power"}


def _arithmetic(body: Body, node: Arithmetic) -> Value:
    left, right = body.value(node.left), body.value(node.right)
    if node.operator in ROUNDED:
        return _rounded(body, node.operator, left, right)
    low, high = _interval(node.operator, left, right)
    if low < v.INT64_LOW or high > v.INT64_HIGH:
        text = body.helper(CHECKED[node.operator], left.text, right.text)
        return Value(text, INT, low=max(low, v.INT64_LOW), high=min(high, v.INT64_HIGH))
    precedence = SIGNS[node.operator]
    narrow = low >= v.INT32_LOW and high <= v.INT32_HIGH
    wide = left.wide or right.wide or not narrow
    left_text = (
        left.within(precedence) if not wide or left.wide or right.wide else f"(int64_t){left.within(v.UNARY)}"
    )
    return Value(
        f"{left_text} {node.operator} {right.within(precedence + 1)}", INT, precedence, low, high, wide
    )


def _interval(operator: str, left: Value, right: Value) -> tuple[int, int]:
    if operator == "+":
        return left.low + right.low, left.high + right.high
    if operator == "-":
        return left.low - right.high, left.high - right.low
    corners = [a * b for a in (left.low, left.high) for b in (right.low, right.high)]
    return min(corners), max(corners)


def _rounded(body: Body, operator: str, left: Value, right: Value) -> Value:
    """Emit `//`, `%` or `**`. C rounds towards zero and has no power operator, so most cases call a helper."""
    if operator != "**" and left.low >= 0 and right.low > 0:
        symbol = "/" if operator == "//" else "%"
        high = left.high // right.low if operator == "//" else min(left.high, right.high - 1)
        text = f"{left.within(v.PRODUCT)} {symbol} {right.within(v.UNARY)}"
        return Value(text, INT, v.PRODUCT, 0, high, left.wide or right.wide)
    return Value(body.helper(ROUNDED[operator], left.text, right.text), INT)


def extreme(body: Body, node: Extreme) -> Value:
    """Emit `min` or `max` of several integers or tuples of integers."""
    values = [body.value(operand) for operand in node.operands]
    best = values[0]
    for value in values[1:]:
        best = _better(body, node, best, value)
    return best


def _better(body: Body, node: Extreme, best: Value, value: Value) -> Value:
    if body.types.is_scalar(node.type):
        pick = min if node.which == "min" else max
        name = "least" if node.which == "min" else "greatest"
        body.unit.prelude.add(name)
        text = f"{name}({best.text}, {value.text})"
        return Value(text, INT, low=pick(best.low, value.low), high=pick(best.high, value.high))
    best, value = body.materialised(best), body.materialised(value)
    operator = "<" if node.which == "min" else ">"
    order = body.operation("order", (node.type,), value.address, best.address)
    name = body.names.fresh("best")
    c_type = body.types.name(node.type)
    body.write(f"const {c_type} *{name} = {order} {operator} 0 ? {value.address} : {best.address};")
    return v.at_pointer(name, node.type)


VALUES: dict[type[Any], Callable[[Body, Any], Value]] = {Arithmetic: _arithmetic, Extreme: extreme}
