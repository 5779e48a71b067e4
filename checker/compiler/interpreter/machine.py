"""Evaluates IR expressions on Python values.

`Evaluator` compiles an expression to a closure that takes an environment and returns the value, or raises
`Stuck`. Names are unique within a function, so each call has a single flat environment that binders write to.
The code favours simplicity over speed, because it is the reference that the other backends are tested
against.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import chain
from typing import Any

import attrs

from checker.compiler.interpreter.stuck import Stuck
from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, For, Qualifier, Where
from checker.compiler.ir.program import Program
from checker.lang.collections import subsets
from checker.lang.types import (
    BagType,
    BoolType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)
from checker.lang.values import Bag, Map

Environment = dict[str, Any]
"""The values of the variables in scope, by name."""

Evaluate = Callable[[Environment], Any]


class Machine:
    """Evaluates the expressions of one program."""

    def __init__(self, program: Program) -> None:
        self.constants = {name: value for name, _, value in program.constants}
        self._functions = {function.name: function for function in program.functions}
        self._compiled: dict[str, Callable[..., Any]] = {}

    def code(self, node: Expr) -> Evaluate:
        """Compile an expression to a closure that evaluates it in an environment."""
        return ROWS[type(node)](self, node)

    def function(self, name: str) -> Callable[..., Any]:
        """Return a function of the program as a Python callable that takes positional arguments."""
        compiled = self._compiled.get(name)
        if compiled is None:
            definition = self._functions[name]
            body = self.code(definition.body)
            names = [parameter.name for parameter in definition.parameters]
            compiled = self._compiled[name] = lambda *values: body(dict(zip(names, values, strict=True)))
        return compiled

    def value(self, node: Expr, environment: Environment) -> Any:
        """Evaluate an expression in a copy of the given environment."""
        return self.code(node)(dict(environment))


Row = Callable[[Machine, Any], Evaluate]


@contextmanager
def stuck_where(node: Expr, *errors: type[Exception]) -> Iterator[None]:
    """Convert the given Python exceptions into `Stuck`."""
    try:
        yield
    except errors as error:
        raise Stuck(f"{type(error).__name__}: {error}", node.at) from None


# -- atoms and control ----------------------------------------------------------------------------


def _literal(_: Machine, node: nodes.Literal) -> Evaluate:
    return lambda env: node.value


def _constant(evaluator: Machine, node: nodes.Constant) -> Evaluate:
    if node.name not in evaluator.constants:
        return _stuck(
            evaluator, nodes.Stuck("its value is given when the program runs", type=node.type, at=node.at)
        )
    value = evaluator.constants[node.name]
    return lambda env: value


def _local(_: Machine, node: nodes.Local) -> Evaluate:
    return operator.itemgetter(node.name)


def _let(evaluator: Machine, node: nodes.Let) -> Evaluate:
    value, body = evaluator.code(node.value), evaluator.code(node.body)

    def evaluate(env: Environment) -> Any:
        env[node.name] = value(env)
        return body(env)

    return evaluate


def _if(evaluator: Machine, node: nodes.If) -> Evaluate:
    test, then, other = evaluator.code(node.test), evaluator.code(node.then), evaluator.code(node.other)
    return lambda env: then(env) if test(env) else other(env)


def _stuck(_: Machine, node: nodes.Stuck) -> Evaluate:
    def evaluate(env: Environment) -> Any:
        raise Stuck(node.reason, node.at)

    return evaluate


def _call(evaluator: Machine, node: nodes.Call) -> Evaluate:
    function, arguments = (
        evaluator.function(node.function),
        [evaluator.code(argument) for argument in node.arguments],
    )
    return lambda env: function(*[argument(env) for argument in arguments])


# -- booleans and integers ------------------------------------------------------------------------


def _not(evaluator: Machine, node: nodes.Not) -> Evaluate:
    operand = evaluator.code(node.operand)
    return lambda env: not operand(env)


def _and(evaluator: Machine, node: nodes.And) -> Evaluate:
    operands = [evaluator.code(operand) for operand in node.operands]
    return lambda env: all(operand(env) for operand in operands)


def _or(evaluator: Machine, node: nodes.Or) -> Evaluate:
    operands = [evaluator.code(operand) for operand in node.operands]
    return lambda env: any(operand(env) for operand in operands)


def binary(
    evaluator: Machine, function: Callable[[Any, Any], Any], left: nodes.Expr, right: nodes.Expr
) -> Evaluate:
    """Compile a binary operation that evaluates its left operand first."""
    evaluate_left, evaluate_right = evaluator.code(left), evaluator.code(right)
    return lambda env: function(evaluate_left(env), evaluate_right(env))


def _equal(evaluator: Machine, node: nodes.Equal) -> Evaluate:
    return binary(evaluator, operator.eq, node.left, node.right)


def _less(evaluator: Machine, node: nodes.Less) -> Evaluate:
    return binary(evaluator, operator.lt if node.strict else operator.le, node.left, node.right)


def power(base: int, exponent: int) -> int:
    """Return `base ** exponent`. Raise ValueError for a negative exponent."""
    if exponent < 0:
        raise ValueError(f"{base} ** {exponent} is no integer")
    return int(base**exponent)


ARITHMETIC: dict[str, Callable[[int, int], int]] = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "//": operator.floordiv,
    "%": operator.mod,
    "**": power,
}


def _arithmetic(evaluator: Machine, node: nodes.Arithmetic) -> Evaluate:
    left, right, operate = evaluator.code(node.left), evaluator.code(node.right), ARITHMETIC[node.operator]

    def evaluate(env: Environment) -> int:
        left_value, right_value = left(env), right(env)
        with stuck_where(node, ZeroDivisionError, ValueError):
            return operate(left_value, right_value)

    return evaluate


EXTREMES: dict[str, Callable[..., Any]] = {"min": min, "max": max}


def _extreme(evaluator: Machine, node: nodes.Extreme) -> Evaluate:
    operands, choose = [evaluator.code(operand) for operand in node.operands], EXTREMES[node.which]
    return lambda env: choose([operand(env) for operand in operands])


# -- records and unions ---------------------------------------------------------------------------


def _make_record(evaluator: Machine, node: nodes.MakeRecord) -> Evaluate:
    cls: Any = getattr(node.type, "cls", None)
    names = [attribute.alias for attribute in attrs.fields(cls)]
    values = [evaluator.code(value) for value in node.values]
    return lambda env: cls(**dict(zip(names, [value(env) for value in values], strict=True)))


def _field(evaluator: Machine, node: nodes.Field) -> Evaluate:
    record, get = evaluator.code(node.record), operator.attrgetter(node.name)
    return lambda env: get(record(env))


def _update(evaluator: Machine, node: nodes.Update) -> Evaluate:
    cls: Any = getattr(node.type, "cls", None)
    aliases = {attribute.name: attribute.alias for attribute in attrs.fields(cls)}
    record = evaluator.code(node.record)
    changes = [(aliases[name], evaluator.code(value)) for name, value in node.changes]

    def evaluate(env: Environment) -> Any:
        before = record(env)
        return attrs.evolve(before, **{name: value(env) for name, value in changes})

    return evaluate


def is_of(type_: FiniteType) -> Callable[[Any], bool]:
    """Return a test for membership of a type. It checks only the Python class, which identifies a union option."""
    match type_:
        case BoolType():
            cls: Any = bool
        case IntType():
            cls = int
        case NoneType():
            cls = type(None)
        case TupleType() | SeqType():
            cls = tuple
        case SetType():
            cls = frozenset
        case MapType():
            cls = Map
        case BagType():
            cls = Bag
        case UnionType():
            tests = [is_of(option) for option in type_.options]
            return lambda value: any(test(value) for test in tests)
        case _:
            cls = type_.cls
    return lambda value: type(value) is cls


def _is(evaluator: Machine, node: nodes.Is) -> Evaluate:
    value, test = evaluator.code(node.value), is_of(node.option)
    return lambda env: test(value(env))


def _as(evaluator: Machine, node: nodes.As) -> Evaluate:
    value, test = evaluator.code(node.value), is_of(node.type)

    def evaluate(env: Environment) -> Any:
        result = value(env)
        if not test(result):
            raise Stuck(f"{result!r} is no {node.type}", node.at)
        return result

    return evaluate


def _coerce(evaluator: Machine, node: nodes.Coerce) -> Evaluate:
    return evaluator.code(node.value)  # Python values are the same at every static type


# -- tuples ---------------------------------------------------------------------------------------


def several(evaluator: Machine, items: tuple[nodes.Expr, ...], make: Callable[[Any], Any]) -> Evaluate:
    """Compile a node that evaluates `items` and passes the list of their values to `make`."""
    codes = [evaluator.code(item) for item in items]
    return lambda env: make([code(env) for code in codes])


def _make_tuple(evaluator: Machine, node: nodes.MakeTuple | nodes.MakeSeq) -> Evaluate:
    return several(evaluator, node.items, tuple)


def _item(evaluator: Machine, node: nodes.Item) -> Evaluate:
    items, get = evaluator.code(node.tuple), operator.itemgetter(node.place)
    return lambda env: get(items(env))


def unary(evaluator: Machine, function: Callable[[Any], Any], operand: Expr) -> Evaluate:
    """Compile a unary operation."""
    code = evaluator.code(operand)
    return lambda env: function(code(env))


def partial(evaluator: Machine, node: Expr, function: Callable[..., Any], *operands: Expr) -> Evaluate:
    """Compile an operation that is stuck if `function` raises IndexError, KeyError or ValueError."""
    codes = [evaluator.code(operand) for operand in operands]

    def evaluate(env: Environment) -> Any:
        values = [code(env) for code in codes]
        with stuck_where(node, IndexError, KeyError, ValueError):
            return function(*values)

    return evaluate


# -- sequences ------------------------------------------------------------------------------------


def _concat(evaluator: Machine, node: nodes.Concat) -> Evaluate:
    return several(evaluator, node.parts, lambda parts: tuple(chain.from_iterable(parts)))


def _index(evaluator: Machine, node: nodes.Index) -> Evaluate:
    return partial(evaluator, node, operator.getitem, node.sequence, node.index)


def _slice(evaluator: Machine, node: nodes.Slice) -> Evaluate:
    sequence = evaluator.code(node.sequence)
    low, high = (None if bound is None else evaluator.code(bound) for bound in (node.low, node.high))

    def evaluate(env: Environment) -> Any:
        items = sequence(env)
        return items[slice(None if low is None else low(env), None if high is None else high(env))]

    return evaluate


def _range(evaluator: Machine, node: nodes.Range) -> Evaluate:
    return binary(evaluator, lambda low, high: tuple(range(low, high, node.step)), node.low, node.high)


def _zip(evaluator: Machine, node: nodes.Zip) -> Evaluate:
    return partial(evaluator, node, lambda *parts: tuple(zip(*parts, strict=node.strict)), *node.sequences)


def _enumerate(evaluator: Machine, node: nodes.Enumerate) -> Evaluate:
    return unary(evaluator, lambda sequence: tuple(enumerate(sequence, node.start)), node.sequence)


# -- collections and sets -------------------------------------------------------------------------


def _length(evaluator: Machine, node: nodes.Length) -> Evaluate:
    return unary(evaluator, len, node.collection)


def _member(evaluator: Machine, node: nodes.Member) -> Evaluate:
    item, collection = evaluator.code(node.item), evaluator.code(node.collection)
    return lambda env: item(env) in collection(env)


def _every(_: Machine, node: nodes.Every) -> Evaluate:
    item: Any = getattr(node.type, "item", None)
    members = frozenset(item.members())
    return lambda env: members


def _make_set(evaluator: Machine, node: nodes.MakeSet) -> Evaluate:
    return several(evaluator, node.items, frozenset)


SET_OPERATIONS: dict[str, Callable[[Any, Any], Any]] = {
    "|": operator.or_,
    "&": operator.and_,
    "-": operator.sub,
    "^": operator.xor,
}


def _set_operation(evaluator: Machine, node: nodes.SetOperation) -> Evaluate:
    return binary(evaluator, SET_OPERATIONS[node.operator], node.left, node.right)


def _subset(evaluator: Machine, node: nodes.Subset) -> Evaluate:
    return binary(evaluator, operator.lt if node.strict else operator.le, node.left, node.right)


def _subsets(evaluator: Machine, node: nodes.Subsets) -> Evaluate:
    return partial(evaluator, node, subsets, node.base, *([] if node.size is None else [node.size]))


# -- maps -----------------------------------------------------------------------------------------


def _fill(evaluator: Machine, node: nodes.Fill) -> Evaluate:
    key: Any = getattr(node.type, "key", None)
    keys = tuple(key.members())
    return unary(evaluator, lambda value: Map.fill(keys, value), node.value)


def _get(evaluator: Machine, node: nodes.Get) -> Evaluate:
    return partial(evaluator, node, operator.getitem, node.map, node.key)


def _put(evaluator: Machine, node: nodes.Put) -> Evaluate:
    return partial(evaluator, node, Map.set, node.map, node.key, node.value)


def _keys(evaluator: Machine, node: nodes.Keys) -> Evaluate:
    return unary(evaluator, Map.keys, node.map)


# -- bags -----------------------------------------------------------------------------------------


def _count_of(evaluator: Machine, node: nodes.CountOf) -> Evaluate:
    return binary(evaluator, operator.getitem, node.bag, node.item)


def _bag_add(evaluator: Machine, node: nodes.BagAdd) -> Evaluate:
    return partial(evaluator, node, Bag.add, node.bag, node.item, node.copies)


def _bag_remove(evaluator: Machine, node: nodes.BagRemove) -> Evaluate:
    return partial(evaluator, node, Bag.remove, node.bag, node.item, node.copies)


def _bag_operation(evaluator: Machine, node: nodes.BagOperation) -> Evaluate:
    return binary(evaluator, operator.add if node.operator == "+" else operator.sub, node.left, node.right)


def _bag_included(evaluator: Machine, node: nodes.BagIncluded) -> Evaluate:
    return binary(evaluator, operator.le, node.left, node.right)


def _total(evaluator: Machine, node: nodes.Total) -> Evaluate:
    return unary(evaluator, Bag.total, node.bag)


def _support(evaluator: Machine, node: nodes.Support) -> Evaluate:
    return unary(evaluator, Bag.support, node.bag)


# -- quantifiers, comprehensions and loops ---------------------------------------------------------


Ranging = Callable[[Environment], Iterator[None]]
"""A generator that writes each binding of some qualifiers into the environment, and yields once for each."""


def ranging(evaluator: Machine, qualifiers: tuple[Qualifier, ...]) -> Ranging:
    """Compile qualifiers to nested loops, with the last qualifier innermost."""
    if not qualifiers:
        return lambda env: iter((None,))
    first, rest = qualifiers[0], ranging(evaluator, qualifiers[1:])
    if isinstance(first, For):
        return _for(first.name, evaluator.code(first.domain), rest)
    if isinstance(first, Where):
        test = evaluator.code(first.test)
        return lambda env: rest(env) if test(env) else iter(())
    return _with(first.name, evaluator.code(first.value), rest)


def _for(name: str, domain: Evaluate, rest: Ranging) -> Ranging:
    def bindings(env: Environment) -> Iterator[None]:
        for item in domain(env):
            env[name] = item
            yield from rest(env)

    return bindings


def _with(name: str, value: Evaluate, rest: Ranging) -> Ranging:
    def bindings(env: Environment) -> Iterator[None]:
        env[name] = value(env)
        yield from rest(env)

    return bindings


def _quantifier(evaluator: Machine, node: nodes.Quantifier) -> Evaluate:
    bindings, body = ranging(evaluator, node.qualifiers), evaluator.code(node.body)
    if node.kind == "all":
        return lambda env: all(body(env) for _ in bindings(env))
    return lambda env: any(body(env) for _ in bindings(env))


def _comprehension(evaluator: Machine, node: nodes.Comprehension) -> Evaluate:
    bindings, element = ranging(evaluator, node.qualifiers), evaluator.code(node.element)
    make: Any = (
        tuple if isinstance(node.type, SeqType) else Bag if isinstance(node.type, BagType) else frozenset
    )
    return lambda env: make([element(env) for _ in bindings(env)])


def _map_comprehension(evaluator: Machine, node: nodes.MapComprehension) -> Evaluate:
    bindings, key, value = (
        ranging(evaluator, node.qualifiers),
        evaluator.code(node.key),
        evaluator.code(node.value),
    )
    type_: Any = getattr(node.type, "key", None)
    keys = frozenset(type_.members())

    def evaluate(env: Environment) -> Any:
        table = {key(env): value(env) for _ in bindings(env)}
        if table.keys() != keys:
            raise Stuck(f"not every {type_} has a value, or others have", node.at)
        return Map(table)

    return evaluate


def _aggregate(evaluator: Machine, node: nodes.Aggregate) -> Evaluate:
    bindings = ranging(evaluator, node.qualifiers)
    if node.body is None:
        return lambda env: sum(1 for _ in bindings(env))
    body = evaluator.code(node.body)
    if node.which == "sum":
        return lambda env: sum(body(env) for _ in bindings(env))
    choose, default = EXTREMES[node.which], None if node.default is None else evaluator.code(node.default)

    def evaluate(env: Environment) -> Any:
        defaults = [] if default is None else [default(env)]  # Python always evaluates the default
        values = [body(env) for _ in bindings(env)]
        if not values and not defaults:
            raise Stuck(f"the {node.which} of nothing", node.at)
        return choose(values) if values else defaults[0]

    return evaluate


def _fold(evaluator: Machine, node: nodes.Fold) -> Evaluate:
    initial, domain, body = (
        [evaluator.code(value) for value in node.initial],
        evaluator.code(node.domain),
        evaluator.code(node.body),
    )
    until = None if node.until is None else evaluator.code(node.until)

    def evaluate(env: Environment) -> Any:
        accumulators = tuple([value(env) for value in initial])
        for item in domain(env):
            env.update(zip(node.accumulators, accumulators, strict=True))
            if until is not None and until(env):
                break
            env[node.name] = item
            accumulators = body(env)
        return accumulators

    return evaluate


ROWS: dict[type[Any], Row] = {
    nodes.Literal: _literal,
    nodes.Constant: _constant,
    nodes.Local: _local,
    nodes.Let: _let,
    nodes.If: _if,
    nodes.Stuck: _stuck,
    nodes.Call: _call,
    nodes.Not: _not,
    nodes.And: _and,
    nodes.Or: _or,
    nodes.Equal: _equal,
    nodes.Less: _less,
    nodes.Arithmetic: _arithmetic,
    nodes.Extreme: _extreme,
    nodes.MakeRecord: _make_record,
    nodes.Field: _field,
    nodes.Update: _update,
    nodes.Is: _is,
    nodes.As: _as,
    nodes.Coerce: _coerce,
    nodes.MakeTuple: _make_tuple,
    nodes.MakeSeq: _make_tuple,
    nodes.Item: _item,
    nodes.Concat: _concat,
    nodes.Index: _index,
    nodes.Slice: _slice,
    nodes.Range: _range,
    nodes.Zip: _zip,
    nodes.Enumerate: _enumerate,
    nodes.Length: _length,
    nodes.Member: _member,
    nodes.Every: _every,
    nodes.MakeSet: _make_set,
    nodes.SetOperation: _set_operation,
    nodes.Subset: _subset,
    nodes.Subsets: _subsets,
    nodes.Fill: _fill,
    nodes.Get: _get,
    nodes.Put: _put,
    nodes.Keys: _keys,
    nodes.CountOf: _count_of,
    nodes.BagAdd: _bag_add,
    nodes.BagRemove: _bag_remove,
    nodes.BagOperation: _bag_operation,
    nodes.BagIncluded: _bag_included,
    nodes.Total: _total,
    nodes.Support: _support,
    nodes.Quantifier: _quantifier,
    nodes.Comprehension: _comprehension,
    nodes.MapComprehension: _map_comprehension,
    nodes.Aggregate: _aggregate,
    nodes.Fold: _fold,
}
"""The handler for each node class. A test checks that none is missing."""
