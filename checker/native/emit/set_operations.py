"""Emits C for the union, intersection, difference and symmetric difference of sets.

Invariant: each operand is evaluated once. If an operand of a union would be built only to be merged, its
members are added directly to the result. Otherwise both operands are evaluated and passed to one layout
operation.
"""

from __future__ import annotations

from checker.compiler.ir.nodes import Coerce, Comprehension, Expr, MakeSet, SetOperation
from checker.compiler.ir.typing import same
from checker.native.emit import building, ranges, records
from checker.native.emit import value as v
from checker.native.emit.body import Body
from checker.native.emit.value import Value

_NAMES = {"|": "union", "&": "intersection", "-": "difference", "^": "symmetric"}
_BITS = {"|": "({} | {})", "&": "({} & {})", "-": "({} & ~{})", "^": "({} ^ {})"}


def set_operation(body: Body, node: SetOperation) -> Value:
    """Emit a set operation as an expression for one-word sets, and otherwise into a new variable."""
    if body.types.representation(node.type) != "bits":
        dest = body.variable(node.type, body.hint)
        set_operation_into(body, node, dest)
        return dest
    hint, left = body.hint, body.value(node.left)
    if isinstance(node.right, MakeSet) and node.operator in "|-":
        dest = body.variable(node.type, hint, left.text)
        records.change(body, node, node.left, dest)
        return dest
    right = body.value(node.right)
    text = _BITS[node.operator].format(left.within(v.UNARY), right.within(v.UNARY))
    return Value(text, node.type)


def set_operation_into(body: Body, node: SetOperation, dest: Value) -> None:
    """Write the result of a set operation to `dest`, which neither operand may read."""
    if node.operator == "|" and _united(body, node, dest):
        return
    if isinstance(node.right, MakeSet) and node.operator == "-" and len(node.right.items) <= 2:
        body.into(node.left, dest)
        records.change(body, node, node.left, dest)
        return
    left, right = (body.argument(body.value(side)) for side in (node.left, node.right))
    body.write(body.operation(_NAMES[node.operator], (node.type,), dest.address, left, right) + ";")


def _united(body: Body, node: SetOperation, dest: Value) -> bool:
    """Build one operand of a union in `dest` and add the other's members. Returns False if neither can be added."""
    base, added = _opened(body, node.left), _opened(body, node.right)
    if not _can_be_added(body, added):
        base, added = added, base
        if not _can_be_added(body, added):
            return False
    body.into(base, dest)
    _add_all(body, added, dest)
    return True


def _opened(body: Body, node: Expr) -> Expr:
    """Strip the conversion around a set, if it is trivial or can be applied to each member instead."""
    if not isinstance(node, Coerce):
        return node
    if same(node.value.type, node.type):
        return _opened(body, node.value)
    widened = records.made_wider(body, node)
    return node if widened is None else _opened(body, widened)


def _can_be_added(body: Body, node: Expr) -> bool:
    """True if a set expression produces its members one at a time, so that they can be added to another set."""
    if isinstance(node, SetOperation):
        sides = (node.left, node.right)
        return node.operator == "|" and all(_can_be_added(body, _opened(body, side)) for side in sides)
    if isinstance(node, Comprehension):
        in_array = body.types.representation(node.type) == "array"
        uses_masks = not in_array and ranges.masks_alone(body, node.qualifiers) is not None
        return not uses_masks and body.fold_constant(node) is None
    return isinstance(node, MakeSet)


def _add_all(body: Body, node: Expr, dest: Value) -> None:
    """Add the members of a set display, a comprehension or a union of those to the set in `dest`."""
    if isinstance(node, SetOperation):
        for side in (node.left, node.right):
            _add_all(body, _opened(body, side), dest)
    elif isinstance(node, MakeSet):
        for item in node.items:
            building.add(body, dest, body.value(item))
    else:
        assert isinstance(node, Comprehension)
        element = node.element
        ranges.qualified(
            body, node.qualifiers, lambda: building.add(body, dest, body.value(element)), repeats=True
        )
