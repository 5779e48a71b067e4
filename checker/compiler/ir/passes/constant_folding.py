"""Constant folding: substitutes model constants, evaluates operations on literals and removes dead branches.

Works bottom-up, with one rule per node class. An expression that may be stuck is never removed, because
Python would have evaluated it and raised. Folding pays on clusters, whose constants turn off most kinds of fault.
"""

import operator
from collections.abc import Callable
from typing import Any

from attrs import evolve

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, For, Literal, Qualifier, Where, With
from checker.compiler.ir.passes.analysis import Analysis
from checker.compiler.ir.passes.rewriting import FactSet, bool_literal, is_literal, negate, rewrite_program
from checker.compiler.ir.program import Program
from checker.compiler.ir.scopes import free_variables
from checker.compiler.ir.traversal import map_operands, rewrite_bottom_up
from checker.compiler.ir.typing import holds_identity, is_subtype, option_for, options, same_type
from checker.lang.types import BagType, FiniteType, RecordType, SeqType, SetType, TupleType, UnionType
from checker.lang.values import Bag


def fold_constants(program: Program) -> Program:
    """Evaluate everything in the program that depends only on its constants."""
    folder = _Folder(program)
    return rewrite_program(program, lambda node, facts: folder.fold(node, facts))


class _Folder:
    def __init__(self, program: Program) -> None:
        self.constants = {name: value for name, _, value in program.constants}
        self.is_variable = program.is_variable
        self.facts = Analysis(program)

    def fold(self, node: Expr, facts: FactSet) -> Expr:
        """Fold an expression, starting with its operands."""
        operand_facts = {id(operand): inner for operand, inner in self.facts.operands_with_facts(node, facts)}
        rewritten = map_operands(node, lambda o: self.fold(o, operand_facts.get(id(o), frozenset())))
        rule = RULES.get(type(rewritten))
        return _restore_type(
            evaluate_literals(rewritten if rule is None else rule(self, rewritten, facts)), node
        )

    def is_total(self, node: Expr, facts: FactSet) -> bool:
        """True if evaluating an expression cannot fail, so it is safe to remove."""
        return not self.facts.may_be_stuck(node, facts)


def evaluate_literals(node: Expr) -> Expr:
    """Evaluate an operation whose operands are all literals. Return any other node unchanged."""
    rule = EVALUATORS.get(type(node))
    if rule is None:
        return node
    try:
        return Literal(rule(node), type=node.type, at=node.at)
    except NotConstant:
        return node


def _restore_type(folded: Expr, original: Expr) -> Expr:
    """Give a folded expression its original type, since folding may have changed the integer bounds."""
    if folded.type == original.type:
        return folded
    if isinstance(folded, Literal):
        return evolve(folded, type=original.type)
    return nodes.Coerce(folded, type=original.type, at=folded.at)


Rule = Callable[[_Folder, Any, FactSet], Expr]

# -- atoms, control, booleans ---------------------------------------------------------------------


def _constant(folder: _Folder, node: nodes.Constant, _: FactSet) -> Expr:
    value = folder.constants[node.name]
    return (
        node
        if folder.is_variable(node.name) or holds_identity(value)
        else Literal(value, type=node.type, at=node.at)
    )


def _let(folder: _Folder, node: nodes.Let, facts: FactSet) -> Expr:
    if isinstance(node.value, Literal | nodes.Local | nodes.Constant):
        value = node.value
        body = rewrite_bottom_up(node.body, lambda n: value if _is_local(n, node.name) else n)
        return folder.fold(body, facts) if isinstance(value, Literal) else body
    if node.name not in free_variables(node.body) and folder.is_total(node.value, facts):
        return node.body
    return node.value if _only_repacks(node) else node


def _only_repacks(node: nodes.Let) -> bool:
    """True for `let t = ... in let a = t[0] in let b = t[1] in (a, b)`.

    Each level of an `elif` chain ends so if its branches change several variables, and C would copy them all.
    """
    body, names = node.body, list[str]()
    while isinstance(body, nodes.Let) and isinstance(item := body.value, nodes.Item):
        if not _is_local(item.tuple, node.name) or item.position != len(names):
            return False
        names.append(body.name)
        body = body.body
    if not isinstance(body, nodes.MakeTuple) or body.type != node.value.type:
        return False
    return len(names) == len(body.items) and all(map(_is_local, body.items, names))


def _is_local(node: Expr, name: str) -> bool:
    return isinstance(node, nodes.Local) and node.name == name


def _if(folder: _Folder, node: nodes.If, facts: FactSet) -> Expr:
    if isinstance(node.test, Literal):
        return node.then if node.test.value else node.other
    if is_literal(node.then, True) and is_literal(node.other, False):
        return node.test
    if is_literal(node.then, False) and is_literal(node.other, True):
        return negate(node.test)
    return node


def _not(_: _Folder, node: nodes.Not, facts: FactSet) -> Expr:
    return negate(node.operand)


def _connective(folder: _Folder, node: nodes.And | nodes.Or, facts: FactSet) -> Expr:
    """Simplify `And` or `Or` by dropping neutral operands and everything after an absorbing one.

    The result is a literal if no operand before the absorbing one can be stuck.
    """
    absorbing = isinstance(node, nodes.Or)
    kept: list[Expr] = []
    for operand in node.operands:
        if is_literal(operand, absorbing):
            if all(folder.is_total(before, facts) for before in kept):
                return bool_literal(absorbing, node)
            kept.append(operand)
            break
        if not is_literal(operand, not absorbing):
            kept.append(operand)
    if len(kept) < 2:
        return kept[0] if kept else bool_literal(not absorbing, node)
    return evolve(node, operands=tuple(kept))


# -- unions, records, tuples ----------------------------------------------------------------------


def _is(folder: _Folder, node: nodes.Is, facts: FactSet) -> Expr:
    """Fold a type test whose answer is known at compile time, because its operand is an upcast from a
    non-union type.
    """
    match node.value:
        case nodes.Coerce(value=inner) if not isinstance(inner.type, UnionType) and folder.is_total(
            inner, facts
        ):
            return bool_literal(option_for(inner.type, node.value.type) == node.option, node)
        case _:
            return node


def _as(_: _Folder, node: nodes.As, facts: FactSet) -> Expr:
    match node.value:
        case nodes.Coerce(value=inner) if inner.type == node.type:
            return inner
        case _:
            return node


def _coerce(_: _Folder, node: nodes.Coerce, facts: FactSet) -> Expr:
    if node.value.type == node.type:
        return node.value
    match node.value:
        case nodes.Coerce(value=inner) if is_subtype(inner.type, node.type) and not isinstance(
            inner.type, UnionType
        ):
            return evolve(node, value=inner)
        case _:
            return node


def _field(folder: _Folder, node: nodes.Field, facts: FactSet) -> Expr:
    match node.record:
        case nodes.MakeRecord(values=values, type=RecordType() as type_):
            names = [name for name, _ in type_.fields]
            return _project(folder, node, values, names.index(node.name), facts)
        case _:
            return node


def _item(folder: _Folder, node: nodes.Item, facts: FactSet) -> Expr:
    match node.tuple:
        case nodes.MakeTuple(items=items):
            return _project(folder, node, items, node.position, facts)
        case _:
            return node


def _project(folder: _Folder, node: Expr, parts: tuple[Expr, ...], index: int, facts: FactSet) -> Expr:
    """Fold a field or item access on a record or tuple constructor, unless a discarded component may fail."""
    others = [part for other, part in enumerate(parts) if other != index]
    exact = parts[index].type == node.type
    return parts[index] if exact and all(folder.is_total(other, facts) for other in others) else node


# -- collections ----------------------------------------------------------------------------------


def _is_empty(node: Expr) -> bool:
    return isinstance(node, Literal) and isinstance(node.value, tuple | frozenset | Bag) and not node.value


def _union(_: _Folder, node: nodes.SetOperation, facts: FactSet) -> Expr:
    if node.operator == "|" and _is_empty(node.left) and same_type(node.right.type, node.type):
        return node.right
    if node.operator in ("|", "-") and _is_empty(node.right) and same_type(node.left.type, node.type):
        return node.left
    return node


def _concat(_: _Folder, node: nodes.Concat, facts: FactSet) -> Expr:
    kept = tuple(part for part in node.parts if not _is_empty(part))
    if not kept:
        return Literal((), type=node.type, at=node.at)
    if len(kept) == 1 and kept[0].type == node.type:
        return kept[0]
    return node if len(kept) == len(node.parts) else evolve(node, parts=kept)


def _display(node: Expr, items: tuple[Expr, ...]) -> Expr:
    """Fold a set, sequence or tuple of literals into a single literal."""
    if not all(isinstance(item, Literal) for item in items):
        return node
    values = [item.value for item in items if isinstance(item, Literal)]
    return Literal(_collection(node, values), type=node.type, at=node.at)


def _collection(node: Expr, values: list[Any]) -> Any:
    match node.type:
        case SeqType() | TupleType():
            return tuple(values)
        case SetType():
            return frozenset(values)
        case BagType():
            return Bag(values)
        case _:
            raise NotConstant


# -- quantifiers and loops ------------------------------------------------------------------------


def _has_no_bindings(folder: _Folder, node: Any, facts: FactSet) -> bool:
    """True if a comprehension or quantifier is known to have no iterations."""
    qualifiers: tuple[Qualifier, ...] = node.qualifiers
    for index, qualifier in enumerate(qualifiers):
        inner = folder.facts.after_qualifiers(qualifiers[:index], facts)
        match qualifier:
            case Where(test=Literal(value=False)):
                return True
            case For(domain=domain) if _is_empty(domain):
                return True
            case Where(test=operand) | For(domain=operand) | With(value=operand):
                if not folder.is_total(operand, inner):
                    return False
    return False


def _drop_true_filters(node: Any) -> Any:
    """Remove the `Where` clauses that are always true, unless no clause would remain."""
    kept = tuple(q for q in node.qualifiers if not (isinstance(q, Where) and is_literal(q.test, True)))
    return node if len(kept) in (0, len(node.qualifiers)) else evolve(node, qualifiers=kept)


def _quantifier(folder: _Folder, node: nodes.Quantifier, facts: FactSet) -> Expr:
    if _has_no_bindings(folder, node, facts):
        return bool_literal(node.kind == "all", node)
    simplified: nodes.Quantifier = _drop_true_filters(node)
    if all(isinstance(q, Where) and is_literal(q.test, True) for q in simplified.qualifiers):
        return simplified.body
    return simplified


def _comprehension(folder: _Folder, node: nodes.Comprehension, facts: FactSet) -> Expr:
    if _has_no_bindings(folder, node, facts):
        return Literal(_collection(node, []), type=node.type, at=node.at)
    simplified: Expr = _drop_true_filters(node)
    return simplified


def _aggregate(folder: _Folder, node: nodes.Aggregate, facts: FactSet) -> Expr:
    if node.which in ("sum", "count") and _has_no_bindings(folder, node, facts):
        return Literal(0, type=node.type, at=node.at)
    simplified: Expr = _drop_true_filters(node)
    return simplified


RULES: dict[type[Any], Rule] = {
    nodes.Constant: _constant,
    nodes.Let: _let,
    nodes.If: _if,
    nodes.Not: _not,
    nodes.And: _connective,
    nodes.Or: _connective,
    nodes.Is: _is,
    nodes.As: _as,
    nodes.Coerce: _coerce,
    nodes.Field: _field,
    nodes.Item: _item,
    nodes.SetOperation: _union,
    nodes.Concat: _concat,
    nodes.MakeTuple: lambda folder, n, facts: _display(n, n.items),
    nodes.MakeSet: lambda folder, n, facts: _display(n, n.items),
    nodes.MakeSeq: lambda folder, n, facts: _display(n, n.items),
    nodes.Quantifier: _quantifier,
    nodes.Comprehension: _comprehension,
    nodes.Aggregate: _aggregate,
}
"""The simplification rule for each node class, applied after folding its operands and before `EVALUATORS`."""


# -- operations on literals ------------------------------------------------------------------------


class NotConstant(Exception):
    """Raised when an expression has no compile-time value."""


def value_of(node: Expr) -> Any:
    """Return the value of a literal. Raise `NotConstant` for any other node."""
    if isinstance(node, Literal):
        return node.value
    raise NotConstant


def values_of(literals: tuple[Expr, ...]) -> list[Any]:
    """Return the values of several literals. Raise `NotConstant` if any node is not one."""
    return [value_of(node) for node in literals]


_ARITHMETIC: dict[str, Callable[[Any, Any], Any]] = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "//": operator.floordiv,
    "%": operator.mod,
}


def _evaluate_arithmetic(node: nodes.Arithmetic) -> Any:
    left, right = value_of(node.left), value_of(node.right)
    if node.operator not in _ARITHMETIC or (right == 0 and node.operator in ("//", "%")):
        raise NotConstant
    return _ARITHMETIC[node.operator](left, right)


def _evaluate_less(node: nodes.Less) -> Any:
    left, right = value_of(node.left), value_of(node.right)
    return left < right if node.strict else left <= right


def _evaluate_extreme(node: nodes.Extreme) -> Any:
    return (min if node.which == "min" else max)(values_of(node.operands))


def _evaluate_is(node: nodes.Is) -> Any:
    """Evaluate a type test on a literal, ignoring bounds."""
    return option_of(value_of(node.value), node.value.type) == node.option


def _evaluate_as(node: nodes.As) -> Any:
    value = value_of(node.value)
    if option_of(value, node.value.type) != node.type:
        raise NotConstant
    return value


def option_of(value: Any, type_: FiniteType) -> FiniteType:
    """Return the member type of a union that a value belongs to, ignoring bounds."""
    for option in options(type_):
        fault = option.fault(value)
        if fault is None or fault.bound is not None:
            return option
    raise NotConstant


EVALUATORS: dict[type[Any], Callable[[Any], Any]] = {
    nodes.Not: lambda n: not value_of(n.operand),
    nodes.Equal: lambda n: value_of(n.left) == value_of(n.right),
    nodes.Less: _evaluate_less,
    nodes.Arithmetic: _evaluate_arithmetic,
    nodes.Extreme: _evaluate_extreme,
    nodes.Is: _evaluate_is,
    nodes.As: _evaluate_as,
    nodes.Coerce: lambda n: value_of(n.value),
    nodes.Length: lambda n: len(value_of(n.collection)),
    nodes.Member: lambda n: value_of(n.item) in value_of(n.collection),
}


"""Handlers that evaluate an operation on literals. They raise `NotConstant` if it would be stuck."""
