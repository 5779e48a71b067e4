"""The interpreter of expressions: what each node of the IR means, over Python's own values.

`Machine` turns an expression into a function from an environment (names to values) to its value, or
raises `Stuck` where it has none.  Names are unique within a function, so each call has one environment
in which binders simply write.  Plainness is the rule: this is the definition that the other backends of
the IR are held to.  The rows are in `checker.compiler.interpreter.scalars`, `collections` and `ranging`; models,
states and searches are unknown here.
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
"""The values."""

Evaluate = Callable[[Environment], Any]


class Machine:
    """Evaluates the expressions of one program."""

    def __init__(self, program: Program) -> None:
        self.constants = {name: value for name, _, value in program.constants}
        self._functions = {function.name: function for function in program.functions}
        self._compiled: dict[str, Callable[..., Any]] = {}

    def code(self, node: Expr) -> Evaluate:
        """The function that evaluates an expression."""
        return ROWS[type(node)](self, node)

    def function(self, name: str) -> Callable[..., Any]:
        """A function of the program, to be called with the values of its parameters."""
        found = self._compiled.get(name)
        if found is None:
            definition = self._functions[name]
            body = self.code(definition.body)
            names = [parameter.name for parameter in definition.parameters]
            found = self._compiled[name] = lambda *values: body(dict(zip(names, values, strict=True)))
        return found

    def value(self, node: Expr, environment: Environment) -> Any:
        """The value of an expression where these names are known."""
        return self.code(node)(dict(environment))


Row = Callable[[Machine, Any], Evaluate]


@contextmanager
def stuck_where(node: Expr, *errors: type[Exception]) -> Iterator[None]:
    """Be stuck where Python raises one of these."""
    try:
        yield
    except errors as error:
        raise Stuck(f"{type(error).__name__}: {error}", node.at) from None


# -- atoms and control ----------------------------------------------------------------------------


def _literal(_: Machine, node: nodes.Literal) -> Evaluate:
    return lambda env: node.value


def _constant(m: Machine, node: nodes.Constant) -> Evaluate:
    if node.name not in m.constants:
        return _stuck(m, nodes.Stuck("its value is given when the program runs", type=node.type, at=node.at))
    value = m.constants[node.name]
    return lambda env: value


def _local(_: Machine, node: nodes.Local) -> Evaluate:
    return operator.itemgetter(node.name)


def _let(m: Machine, node: nodes.Let) -> Evaluate:
    value, body = m.code(node.value), m.code(node.body)

    def evaluate(env: Environment) -> Any:
        env[node.name] = value(env)
        return body(env)

    return evaluate


def _if(m: Machine, node: nodes.If) -> Evaluate:
    test, then, other = m.code(node.test), m.code(node.then), m.code(node.other)
    return lambda env: then(env) if test(env) else other(env)


def _stuck(_: Machine, node: nodes.Stuck) -> Evaluate:
    def evaluate(env: Environment) -> Any:
        raise Stuck(node.reason, node.at)

    return evaluate


def _call(m: Machine, node: nodes.Call) -> Evaluate:
    function, arguments = m.function(node.function), [m.code(argument) for argument in node.arguments]
    return lambda env: function(*[argument(env) for argument in arguments])


# -- truth values and integers --------------------------------------------------------------------


def _not(m: Machine, node: nodes.Not) -> Evaluate:
    operand = m.code(node.operand)
    return lambda env: not operand(env)


def _and(m: Machine, node: nodes.And) -> Evaluate:
    operands = [m.code(operand) for operand in node.operands]
    return lambda env: all(operand(env) for operand in operands)


def _or(m: Machine, node: nodes.Or) -> Evaluate:
    operands = [m.code(operand) for operand in node.operands]
    return lambda env: any(operand(env) for operand in operands)


def binary(m: Machine, function: Callable[[Any, Any], Any], left: nodes.Expr, right: nodes.Expr) -> Evaluate:
    """An operation on two operands, the left one evaluated first."""
    one, other = m.code(left), m.code(right)
    return lambda env: function(one(env), other(env))


def _equal(m: Machine, node: nodes.Equal) -> Evaluate:
    return binary(m, operator.eq, node.left, node.right)


def _less(m: Machine, node: nodes.Less) -> Evaluate:
    return binary(m, operator.lt if node.strict else operator.le, node.left, node.right)


def power(base: int, exponent: int) -> int:
    """`base ** exponent` within the integers."""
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


def _arithmetic(m: Machine, node: nodes.Arithmetic) -> Evaluate:
    left, right, operate = m.code(node.left), m.code(node.right), ARITHMETIC[node.operator]

    def evaluate(env: Environment) -> int:
        one, other = left(env), right(env)
        with stuck_where(node, ZeroDivisionError, ValueError):
            return operate(one, other)

    return evaluate


EXTREMES: dict[str, Callable[..., Any]] = {"min": min, "max": max}


def _extreme(m: Machine, node: nodes.Extreme) -> Evaluate:
    operands, choose = [m.code(operand) for operand in node.operands], EXTREMES[node.which]
    return lambda env: choose([operand(env) for operand in operands])


# -- records and unions ---------------------------------------------------------------------------


def _make_record(m: Machine, node: nodes.MakeRecord) -> Evaluate:
    cls: Any = getattr(node.type, "cls", None)
    names = [attribute.alias for attribute in attrs.fields(cls)]
    values = [m.code(value) for value in node.values]
    return lambda env: cls(**dict(zip(names, [value(env) for value in values], strict=True)))


def _field(m: Machine, node: nodes.Field) -> Evaluate:
    record, get = m.code(node.record), operator.attrgetter(node.name)
    return lambda env: get(record(env))


def _update(m: Machine, node: nodes.Update) -> Evaluate:
    cls: Any = getattr(node.type, "cls", None)
    given = {attribute.name: attribute.alias for attribute in attrs.fields(cls)}
    record = m.code(node.record)
    changes = [(given[name], m.code(value)) for name, value in node.changes]

    def evaluate(env: Environment) -> Any:
        before = record(env)
        return attrs.evolve(before, **{name: value(env) for name, value in changes})

    return evaluate


def is_of(kind: FiniteType) -> Callable[[Any], bool]:
    """Whether a value is of a kind, as far as options of a union are told apart: by its Python type."""
    match kind:
        case BoolType():
            python: Any = bool
        case IntType():
            python = int
        case NoneType():
            python = type(None)
        case TupleType() | SeqType():
            python = tuple
        case SetType():
            python = frozenset
        case MapType():
            python = Map
        case BagType():
            python = Bag
        case UnionType():
            tests = [is_of(option) for option in kind.options]
            return lambda value: any(test(value) for test in tests)
        case _:
            python = kind.cls
    return lambda value: type(value) is python


def _is(m: Machine, node: nodes.Is) -> Evaluate:
    value, test = m.code(node.value), is_of(node.option)
    return lambda env: test(value(env))


def _as(m: Machine, node: nodes.As) -> Evaluate:
    value, test = m.code(node.value), is_of(node.type)

    def evaluate(env: Environment) -> Any:
        found = value(env)
        if not test(found):
            raise Stuck(f"{found!r} is no {node.type}", node.at)
        return found

    return evaluate


def _coerce(m: Machine, node: nodes.Coerce) -> Evaluate:
    return m.code(node.value)  # Python's values do not know at which type they are seen


# -- tuples ---------------------------------------------------------------------------------------


def several(m: Machine, items: tuple[nodes.Expr, ...], make: Callable[[Any], Any]) -> Evaluate:
    """A collection of some expressions' values."""
    codes = [m.code(item) for item in items]
    return lambda env: make([code(env) for code in codes])


def _make_tuple(m: Machine, node: nodes.MakeTuple | nodes.MakeSeq) -> Evaluate:
    return several(m, node.items, tuple)


def _item(m: Machine, node: nodes.Item) -> Evaluate:
    whole, get = m.code(node.tuple), operator.itemgetter(node.place)
    return lambda env: get(whole(env))


def unary(m: Machine, function: Callable[[Any], Any], operand: Expr) -> Evaluate:
    """An operation on one operand."""
    code = m.code(operand)
    return lambda env: function(code(env))


def partial(m: Machine, node: Expr, function: Callable[..., Any], *operands: Expr) -> Evaluate:
    """An operation that is stuck where Python raises for what it is given."""
    codes = [m.code(operand) for operand in operands]

    def evaluate(env: Environment) -> Any:
        values = [code(env) for code in codes]
        with stuck_where(node, IndexError, KeyError, ValueError):
            return function(*values)

    return evaluate


# -- sequences ------------------------------------------------------------------------------------


def _concat(m: Machine, node: nodes.Concat) -> Evaluate:
    return several(m, node.parts, lambda parts: tuple(chain.from_iterable(parts)))


def _index(m: Machine, node: nodes.Index) -> Evaluate:
    return partial(m, node, operator.getitem, node.sequence, node.index)


def _slice(m: Machine, node: nodes.Slice) -> Evaluate:
    sequence = m.code(node.sequence)
    low, high = (None if bound is None else m.code(bound) for bound in (node.low, node.high))

    def evaluate(env: Environment) -> Any:
        whole = sequence(env)
        return whole[slice(None if low is None else low(env), None if high is None else high(env))]

    return evaluate


def _range(m: Machine, node: nodes.Range) -> Evaluate:
    return binary(m, lambda low, high: tuple(range(low, high, node.step)), node.low, node.high)


def _zip(m: Machine, node: nodes.Zip) -> Evaluate:
    return partial(m, node, lambda *parts: tuple(zip(*parts, strict=node.strict)), *node.sequences)


def _enumerate(m: Machine, node: nodes.Enumerate) -> Evaluate:
    return unary(m, lambda sequence: tuple(enumerate(sequence, node.start)), node.sequence)


# -- all kinds, sets ------------------------------------------------------------------------------


def _length(m: Machine, node: nodes.Length) -> Evaluate:
    return unary(m, len, node.collection)


def _member(m: Machine, node: nodes.Member) -> Evaluate:
    item, collection = m.code(node.item), m.code(node.collection)
    return lambda env: item(env) in collection(env)


def _every(_: Machine, node: nodes.Every) -> Evaluate:
    item: Any = getattr(node.type, "item", None)
    members = frozenset(item.members())
    return lambda env: members


def _make_set(m: Machine, node: nodes.MakeSet) -> Evaluate:
    return several(m, node.items, frozenset)


SET_OPERATIONS: dict[str, Callable[[Any, Any], Any]] = {
    "|": operator.or_,
    "&": operator.and_,
    "-": operator.sub,
    "^": operator.xor,
}


def _set_operation(m: Machine, node: nodes.SetOperation) -> Evaluate:
    return binary(m, SET_OPERATIONS[node.operator], node.left, node.right)


def _subset(m: Machine, node: nodes.Subset) -> Evaluate:
    return binary(m, operator.lt if node.strict else operator.le, node.left, node.right)


def _subsets(m: Machine, node: nodes.Subsets) -> Evaluate:
    return partial(m, node, subsets, node.base, *([] if node.size is None else [node.size]))


# -- maps -----------------------------------------------------------------------------------------


def _fill(m: Machine, node: nodes.Fill) -> Evaluate:
    key: Any = getattr(node.type, "key", None)
    keys = tuple(key.members())
    return unary(m, lambda value: Map.fill(keys, value), node.value)


def _get(m: Machine, node: nodes.Get) -> Evaluate:
    return partial(m, node, operator.getitem, node.map, node.key)


def _put(m: Machine, node: nodes.Put) -> Evaluate:
    return partial(m, node, Map.set, node.map, node.key, node.value)


def _keys(m: Machine, node: nodes.Keys) -> Evaluate:
    return unary(m, Map.keys, node.map)


# -- bags -----------------------------------------------------------------------------------------


def _count_of(m: Machine, node: nodes.CountOf) -> Evaluate:
    return binary(m, operator.getitem, node.bag, node.item)


def _bag_add(m: Machine, node: nodes.BagAdd) -> Evaluate:
    return partial(m, node, Bag.add, node.bag, node.item, node.copies)


def _bag_remove(m: Machine, node: nodes.BagRemove) -> Evaluate:
    return partial(m, node, Bag.remove, node.bag, node.item, node.copies)


def _bag_operation(m: Machine, node: nodes.BagOperation) -> Evaluate:
    return binary(m, operator.add if node.operator == "+" else operator.sub, node.left, node.right)


def _bag_included(m: Machine, node: nodes.BagIncluded) -> Evaluate:
    return binary(m, operator.le, node.left, node.right)


def _total(m: Machine, node: nodes.Total) -> Evaluate:
    return unary(m, Bag.total, node.bag)


def _support(m: Machine, node: nodes.Support) -> Evaluate:
    return unary(m, Bag.support, node.bag)


# -- quantifiers, comprehensions and loops ---------------------------------------------------------


Ranging = Callable[[Environment], Iterator[None]]
"""Yields once for each choice of what qualifiers range over, with their names in the environment."""


def ranging(m: Machine, qualifiers: tuple[Qualifier, ...]) -> Ranging:
    """Every choice, the last qualifier changing quickest."""
    if not qualifiers:
        return lambda env: iter((None,))
    first, rest = qualifiers[0], ranging(m, qualifiers[1:])
    if isinstance(first, For):
        return _for(first.name, m.code(first.domain), rest)
    if isinstance(first, Where):
        test = m.code(first.test)
        return lambda env: rest(env) if test(env) else iter(())
    return _with(first.name, m.code(first.value), rest)


def _for(name: str, domain: Evaluate, rest: Ranging) -> Ranging:
    def choices(env: Environment) -> Iterator[None]:
        for item in domain(env):
            env[name] = item
            yield from rest(env)

    return choices


def _with(name: str, value: Evaluate, rest: Ranging) -> Ranging:
    def choices(env: Environment) -> Iterator[None]:
        env[name] = value(env)
        yield from rest(env)

    return choices


def _quantifier(m: Machine, node: nodes.Quantifier) -> Evaluate:
    choices, body = ranging(m, node.qualifiers), m.code(node.body)
    if node.kind == "all":
        return lambda env: all(body(env) for _ in choices(env))
    return lambda env: any(body(env) for _ in choices(env))


def _comprehension(m: Machine, node: nodes.Comprehension) -> Evaluate:
    choices, element = ranging(m, node.qualifiers), m.code(node.element)
    make: Any = (
        tuple if isinstance(node.type, SeqType) else Bag if isinstance(node.type, BagType) else frozenset
    )
    return lambda env: make([element(env) for _ in choices(env)])


def _map_comprehension(m: Machine, node: nodes.MapComprehension) -> Evaluate:
    choices, key, value = ranging(m, node.qualifiers), m.code(node.key), m.code(node.value)
    kind: Any = getattr(node.type, "key", None)
    keys = frozenset(kind.members())

    def evaluate(env: Environment) -> Any:
        table = {key(env): value(env) for _ in choices(env)}
        if table.keys() != keys:
            raise Stuck(f"not every {kind} has a value, or others have", node.at)
        return Map(table)

    return evaluate


def _aggregate(m: Machine, node: nodes.Aggregate) -> Evaluate:
    choices = ranging(m, node.qualifiers)
    if node.body is None:
        return lambda env: sum(1 for _ in choices(env))
    body = m.code(node.body)
    if node.which == "sum":
        return lambda env: sum(body(env) for _ in choices(env))
    choose, default = EXTREMES[node.which], None if node.default is None else m.code(node.default)

    def evaluate(env: Environment) -> Any:
        known = [] if default is None else [default(env)]  # Python evaluates it in any case
        values = [body(env) for _ in choices(env)]
        if not values and not known:
            raise Stuck(f"the {node.which} of nothing", node.at)
        return choose(values) if values else known[0]

    return evaluate


def _fold(m: Machine, node: nodes.Fold) -> Evaluate:
    initial, domain, body = [m.code(value) for value in node.initial], m.code(node.domain), m.code(node.body)
    until = None if node.until is None else m.code(node.until)

    def evaluate(env: Environment) -> Any:
        held = tuple([value(env) for value in initial])
        for item in domain(env):
            env.update(zip(node.accumulators, held, strict=True))
            if until is not None and until(env):
                break
            env[node.name] = item
            held = body(env)
        return held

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
"""One row."""
