"""Tells that a step cannot affect a predicate, which then needs no formula for that successor.

A predicate sees a field only by naming it, or by an operation on a whole value that contains it, such as a comparison.
If two states differ only in other fields, it has the same value in both, and raises in both or in neither. Fields are
identified by their names alone, and whatever is not known to be the same counts as changed.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress

from checker.compiler.ir import nodes as ir
from checker.compiler.ir.program import Function
from checker.compiler.ir.traversal import iter_subexpressions, operands
from checker.lang.type_parts import all_parts
from checker.lang.types import RecordType, SeqType, SortType
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.logic import fresh
from checker.proofs.first_order.shapes import sort_of
from checker.proofs.first_order.values import Options, Record, Table, Value, member

_PASSING = (ir.Let, ir.If, ir.Call, ir.Field, ir.Is, ir.As, ir.MakeTuple, ir.Item, ir.Keys, ir.Quantifier)
"""The operations that never look at the fields of an operand, except for the one that they name."""


def list_read_fields(body: ir.Expr, functions: Mapping[str, Function]) -> set[str]:
    """Return the names of the fields on which an expression may depend."""
    names, bodies, called = set[str](), [body], set[str]()
    for node in (node for each in bodies for node in iter_subexpressions(each)):
        if isinstance(node, ir.Field):
            names.add(node.name)
        elif isinstance(node, ir.Call) and node.function not in called:
            called.add(node.function)
            bodies.append(functions[node.function].body)
        parts = all_parts(*(operand.type for operand in _list_inspected(node)))
        names.update(name for part in parts if isinstance(part, RecordType) for name, _ in part.fields)
    return names


def _list_inspected(node: ir.Expr) -> Iterable[ir.Expr]:
    if isinstance(node, ir.Comprehension):  # a set compares its members
        return () if isinstance(node.type, SeqType) else (node.element,)
    return (node.key,) if isinstance(node, ir.Get) else () if isinstance(node, _PASSING) else operands(node)


def list_changed_fields(old: Value, new: Value, field: str = "") -> Iterator[str]:
    """Yield the innermost fields that hold all differences between two values of a `field`."""
    match old, new:
        case _ if old is new:
            return
        case Record(), Record() if old.cls is new.cls:
            for name, value in old.fields:
                yield from list_changed_fields(value, new[name], name)
            return
        case Options(), Options() if [x for x, _ in old.cases] == [x for x, _ in new.cases]:
            for (_, before), (_, after) in zip(old.cases, new.cases, strict=True):
                yield from list_changed_fields(before, after, field)
            return
        case Table(key=SortType() as sort), Table() if sort == new.key:
            with suppress(Unsupported):
                key = member(fresh(sort_of(sort)))
                yield from list_changed_fields(old.at(key), new.at(key), field)
                return
    yield field
