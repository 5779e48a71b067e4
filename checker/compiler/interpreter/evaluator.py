"""Evaluates IR expressions on Python values.

`Evaluator` compiles an expression to a closure that takes an environment and returns the value, or raises
`Stuck`. Names are unique within a function, so each call has a single flat environment that binders write to.
The code favours simplicity over speed, because it is the reference that the other backends are tested
against.
"""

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
    VALUE_CLASSES,
    BagType,
    EnumType,
    FiniteType,
    RecordType,
    SeqType,
    SortType,
    UnionType,
)
from checker.lang.values import Bag, Map

Environment = dict[str, Any]
"""The values of the variables in scope, by name."""

Evaluate = Callable[[Environment], Any]


class Evaluator:
    """Evaluates the expressions of one program."""

    def __init__(self, program: Program) -> None:
        self.constants = {name: value for name, _, value in program.constants}
        self._functions = {function.name: function for function in program.functions}
        self._compiled: dict[str, Callable[..., Any]] = {}

    def compile(self, node: Expr) -> Evaluate:
        """Compile an expression to a closure that evaluates it in an environment."""
        return HANDLERS[type(node)](self, node)

    def function(self, name: str) -> Callable[..., Any]:
        """Return a function of the program as a Python callable that takes positional arguments."""
        compiled = self._compiled.get(name)
        if compiled is None:
            definition = self._functions[name]
            body = self.compile(definition.body)
            names = [parameter.name for parameter in definition.parameters]
            compiled = self._compiled[name] = lambda *values: body(dict(zip(names, values, strict=True)))
        return compiled

    def value(self, node: Expr, environment: Environment) -> Any:
        """Evaluate an expression in a copy of the given environment."""
        return self.compile(node)(dict(environment))


Handler = Callable[[Evaluator, Any], Evaluate]


@contextmanager
def stuck_on(node: Expr, *errors: type[Exception]) -> Iterator[None]:
    """Convert the given Python exceptions into `Stuck`."""
    try:
        yield
    except errors as error:
        raise Stuck(f"{type(error).__name__}: {error}", node.at) from None


# -- atoms and control ----------------------------------------------------------------------------


def _literal(_: Evaluator, node: nodes.Literal) -> Evaluate:
    return lambda env: node.value


def _constant(evaluator: Evaluator, node: nodes.Constant) -> Evaluate:
    if node.name not in evaluator.constants:
        return _stuck(
            evaluator, nodes.Stuck("its value is only known at run time", type=node.type, at=node.at)
        )
    value = evaluator.constants[node.name]
    return lambda env: value


def _local(_: Evaluator, node: nodes.Local) -> Evaluate:
    return operator.itemgetter(node.name)


def _let(evaluator: Evaluator, node: nodes.Let) -> Evaluate:
    value, body = evaluator.compile(node.value), evaluator.compile(node.body)

    def evaluate(env: Environment) -> Any:
        env[node.name] = value(env)
        return body(env)

    return evaluate


def _if(evaluator: Evaluator, node: nodes.If) -> Evaluate:
    test, then, other = (
        evaluator.compile(node.test),
        evaluator.compile(node.then),
        evaluator.compile(node.other),
    )
    return lambda env: then(env) if test(env) else other(env)


def _stuck(_: Evaluator, node: nodes.Stuck) -> Evaluate:
    def evaluate(env: Environment) -> Any:
        raise Stuck(node.reason, node.at)

    return evaluate


def _call(evaluator: Evaluator, node: nodes.Call) -> Evaluate:
    function, arguments = (
        evaluator.function(node.function),
        [evaluator.compile(argument) for argument in node.arguments],
    )
    return lambda env: function(*[argument(env) for argument in arguments])


# -- booleans and integers ------------------------------------------------------------------------


def _not(evaluator: Evaluator, node: nodes.Not) -> Evaluate:
    operand = evaluator.compile(node.operand)
    return lambda env: not operand(env)


def _and(evaluator: Evaluator, node: nodes.And) -> Evaluate:
    operands = [evaluator.compile(operand) for operand in node.operands]
    return lambda env: all(operand(env) for operand in operands)


def _or(evaluator: Evaluator, node: nodes.Or) -> Evaluate:
    operands = [evaluator.compile(operand) for operand in node.operands]
    return lambda env: any(operand(env) for operand in operands)


def compile_binary(
    evaluator: Evaluator, function: Callable[[Any, Any], Any], left: nodes.Expr, right: nodes.Expr
) -> Evaluate:
    """Compile a binary operation that evaluates its left operand first."""
    evaluate_left, evaluate_right = evaluator.compile(left), evaluator.compile(right)
    return lambda env: function(evaluate_left(env), evaluate_right(env))


def _equal(evaluator: Evaluator, node: nodes.Equal) -> Evaluate:
    return compile_binary(evaluator, operator.eq, node.left, node.right)


def _less(evaluator: Evaluator, node: nodes.Less | nodes.Subset) -> Evaluate:
    return compile_binary(evaluator, operator.lt if node.strict else operator.le, node.left, node.right)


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


def _arithmetic(evaluator: Evaluator, node: nodes.Arithmetic) -> Evaluate:
    left, right, operate = (
        evaluator.compile(node.left),
        evaluator.compile(node.right),
        ARITHMETIC[node.operator],
    )

    def evaluate(env: Environment) -> int:
        left_value, right_value = left(env), right(env)
        with stuck_on(node, ZeroDivisionError, ValueError):
            return operate(left_value, right_value)

    return evaluate


EXTREMES: dict[str, Callable[..., Any]] = {"min": min, "max": max}


def _extreme(evaluator: Evaluator, node: nodes.Extreme) -> Evaluate:
    operands, choose = [evaluator.compile(operand) for operand in node.operands], EXTREMES[node.which]
    return lambda env: choose([operand(env) for operand in operands])


# -- records and unions ---------------------------------------------------------------------------


def _make_record(evaluator: Evaluator, node: nodes.MakeRecord) -> Evaluate:
    cls: Any = getattr(node.type, "cls", None)
    names = [attribute.alias for attribute in attrs.fields(cls)]
    values = [evaluator.compile(value) for value in node.values]
    return lambda env: cls(**dict(zip(names, [value(env) for value in values], strict=True)))


def _field(evaluator: Evaluator, node: nodes.Field) -> Evaluate:
    record, get = evaluator.compile(node.record), operator.attrgetter(node.name)
    return lambda env: get(record(env))


def _update(evaluator: Evaluator, node: nodes.Update) -> Evaluate:
    cls: Any = getattr(node.type, "cls", None)
    aliases = {attribute.name: attribute.alias for attribute in attrs.fields(cls)}
    record = evaluator.compile(node.record)
    changes = [(aliases[name], evaluator.compile(value)) for name, value in node.changes]

    def evaluate(env: Environment) -> Any:
        before = record(env)
        return attrs.evolve(before, **{name: value(env) for name, value in changes})

    return evaluate


def type_test(type_: FiniteType) -> Callable[[Any], bool]:
    """Return a predicate for "the value has this type". It checks only the Python class, as that suffices in
    a union.
    """
    match type_:
        case UnionType():
            tests = [type_test(option) for option in type_.options]
            return lambda value: any(test(value) for test in tests)
        case EnumType() | SortType() | RecordType():
            cls: type[Any] = type_.cls
        case _:
            cls = VALUE_CLASSES[type(type_)]
    return lambda value: type(value) is cls


def _is(evaluator: Evaluator, node: nodes.Is) -> Evaluate:
    value, test = evaluator.compile(node.value), type_test(node.option)
    return lambda env: test(value(env))


def _as(evaluator: Evaluator, node: nodes.As) -> Evaluate:
    value, test = evaluator.compile(node.value), type_test(node.type)

    def evaluate(env: Environment) -> Any:
        result = value(env)
        if not test(result):
            raise Stuck(f"{result!r} is no {node.type}", node.at)
        return result

    return evaluate


def _coerce(evaluator: Evaluator, node: nodes.Coerce) -> Evaluate:
    return evaluator.compile(node.value)  # Python values are the same at every static type


# -- tuples ---------------------------------------------------------------------------------------


def compile_items(
    evaluator: Evaluator, items: tuple[nodes.Expr, ...], make: Callable[[Any], Any]
) -> Evaluate:
    """Compile a node that evaluates `items` and passes the list of their values to `make`."""
    codes = [evaluator.compile(item) for item in items]
    return lambda env: make([code(env) for code in codes])


def _make_tuple(evaluator: Evaluator, node: nodes.MakeTuple | nodes.MakeSeq) -> Evaluate:
    return compile_items(evaluator, node.items, tuple)


def _item(evaluator: Evaluator, node: nodes.Item) -> Evaluate:
    items, get = evaluator.compile(node.tuple), operator.itemgetter(node.position)
    return lambda env: get(items(env))


def compile_unary(evaluator: Evaluator, function: Callable[[Any], Any], operand: Expr) -> Evaluate:
    """Compile a unary operation."""
    code = evaluator.compile(operand)
    return lambda env: function(code(env))


def compile_partial(
    evaluator: Evaluator, node: Expr, function: Callable[..., Any], *operands: Expr
) -> Evaluate:
    """Compile an operation that raises `Stuck` if `function` raises IndexError, KeyError or ValueError."""
    codes = [evaluator.compile(operand) for operand in operands]

    def evaluate(env: Environment) -> Any:
        values = [code(env) for code in codes]
        with stuck_on(node, IndexError, KeyError, ValueError):
            return function(*values)

    return evaluate


# -- sequences ------------------------------------------------------------------------------------


def _concat(evaluator: Evaluator, node: nodes.Concat) -> Evaluate:
    return compile_items(evaluator, node.parts, lambda parts: tuple(chain.from_iterable(parts)))


def _index(evaluator: Evaluator, node: nodes.Index) -> Evaluate:
    return compile_partial(evaluator, node, operator.getitem, node.sequence, node.index)


def _slice(evaluator: Evaluator, node: nodes.Slice) -> Evaluate:
    sequence = evaluator.compile(node.sequence)
    low, high = (None if bound is None else evaluator.compile(bound) for bound in (node.low, node.high))

    def evaluate(env: Environment) -> Any:
        items = sequence(env)
        return items[slice(None if low is None else low(env), None if high is None else high(env))]

    return evaluate


def _range(evaluator: Evaluator, node: nodes.Range) -> Evaluate:
    return compile_binary(
        evaluator, lambda low, high: tuple(range(low, high, node.step)), node.low, node.high
    )


def _zip(evaluator: Evaluator, node: nodes.Zip) -> Evaluate:
    return compile_partial(
        evaluator, node, lambda *parts: tuple(zip(*parts, strict=node.strict)), *node.sequences
    )


def _enumerate(evaluator: Evaluator, node: nodes.Enumerate) -> Evaluate:
    return compile_unary(evaluator, lambda sequence: tuple(enumerate(sequence, node.start)), node.sequence)


# -- collections and sets -------------------------------------------------------------------------


def _length(evaluator: Evaluator, node: nodes.Length) -> Evaluate:
    return compile_unary(evaluator, len, node.collection)


def _member(evaluator: Evaluator, node: nodes.Member) -> Evaluate:
    item, collection = evaluator.compile(node.item), evaluator.compile(node.collection)
    return lambda env: item(env) in collection(env)


def _every(_: Evaluator, node: nodes.Every) -> Evaluate:
    item: Any = getattr(node.type, "item", None)
    members = frozenset(item.members())
    return lambda env: members


def _make_set(evaluator: Evaluator, node: nodes.MakeSet) -> Evaluate:
    return compile_items(evaluator, node.items, frozenset)


SET_OPERATIONS: dict[str, Callable[[Any, Any], Any]] = {
    "|": operator.or_,
    "&": operator.and_,
    "-": operator.sub,
    "^": operator.xor,
}


def _set_operation(evaluator: Evaluator, node: nodes.SetOperation) -> Evaluate:
    return compile_binary(evaluator, SET_OPERATIONS[node.operator], node.left, node.right)


def _subsets(evaluator: Evaluator, node: nodes.Subsets) -> Evaluate:
    return compile_partial(evaluator, node, subsets, node.base, *([] if node.size is None else [node.size]))


# -- maps -----------------------------------------------------------------------------------------


def _fill(evaluator: Evaluator, node: nodes.Fill) -> Evaluate:
    key: Any = getattr(node.type, "key", None)
    keys = tuple(key.members())
    return compile_unary(evaluator, lambda value: Map.fill(keys, value), node.value)


def _get(evaluator: Evaluator, node: nodes.Get) -> Evaluate:
    return compile_partial(evaluator, node, operator.getitem, node.map, node.key)


def _put(evaluator: Evaluator, node: nodes.Put) -> Evaluate:
    return compile_partial(evaluator, node, Map.set, node.map, node.key, node.value)


def _keys(evaluator: Evaluator, node: nodes.Keys) -> Evaluate:
    return compile_unary(evaluator, Map.keys, node.map)


# -- bags -----------------------------------------------------------------------------------------


def _count_of(evaluator: Evaluator, node: nodes.CountOf) -> Evaluate:
    return compile_binary(evaluator, operator.getitem, node.bag, node.item)


def _bag_add(evaluator: Evaluator, node: nodes.BagAdd) -> Evaluate:
    return compile_partial(evaluator, node, Bag.add, node.bag, node.item, node.copies)


def _bag_remove(evaluator: Evaluator, node: nodes.BagRemove) -> Evaluate:
    return compile_partial(evaluator, node, Bag.remove, node.bag, node.item, node.copies)


def _bag_operation(evaluator: Evaluator, node: nodes.BagOperation) -> Evaluate:
    return compile_binary(
        evaluator, operator.add if node.operator == "+" else operator.sub, node.left, node.right
    )


def _bag_included(evaluator: Evaluator, node: nodes.BagIncluded) -> Evaluate:
    return compile_binary(evaluator, operator.le, node.left, node.right)


def _total(evaluator: Evaluator, node: nodes.Total) -> Evaluate:
    return compile_unary(evaluator, Bag.total, node.bag)


def _support(evaluator: Evaluator, node: nodes.Support) -> Evaluate:
    return compile_unary(evaluator, Bag.support, node.bag)


# -- quantifiers, comprehensions and loops ---------------------------------------------------------


BindingIterator = Callable[[Environment], Iterator[None]]
"""A generator that yields once per iteration of a comprehension, with the loop variables set in the environment."""


def compile_qualifiers(evaluator: Evaluator, qualifiers: tuple[Qualifier, ...]) -> BindingIterator:
    """Compile a comprehension's clauses (`For`, `Where`, `With`) to nested loops, with the last clause innermost."""
    if not qualifiers:
        return lambda env: iter((None,))
    first, rest = qualifiers[0], compile_qualifiers(evaluator, qualifiers[1:])
    if isinstance(first, For):
        return _for(first.name, evaluator.compile(first.domain), rest)
    if isinstance(first, Where):
        test = evaluator.compile(first.test)
        return lambda env: rest(env) if test(env) else iter(())
    return _with(first.name, evaluator.compile(first.value), rest)


def _for(name: str, domain: Evaluate, rest: BindingIterator) -> BindingIterator:
    def bindings(env: Environment) -> Iterator[None]:
        for item in domain(env):
            env[name] = item
            yield from rest(env)

    return bindings


def _with(name: str, value: Evaluate, rest: BindingIterator) -> BindingIterator:
    def bindings(env: Environment) -> Iterator[None]:
        env[name] = value(env)
        yield from rest(env)

    return bindings


def _quantifier(evaluator: Evaluator, node: nodes.Quantifier) -> Evaluate:
    bindings, body = compile_qualifiers(evaluator, node.qualifiers), evaluator.compile(node.body)
    if node.kind == "all":
        return lambda env: all(body(env) for _ in bindings(env))
    return lambda env: any(body(env) for _ in bindings(env))


def _comprehension(evaluator: Evaluator, node: nodes.Comprehension) -> Evaluate:
    bindings, element = compile_qualifiers(evaluator, node.qualifiers), evaluator.compile(node.element)
    make: Any = {SeqType: tuple, BagType: Bag}.get(type(node.type), frozenset)
    return lambda env: make([element(env) for _ in bindings(env)])


def _map_comprehension(evaluator: Evaluator, node: nodes.MapComprehension) -> Evaluate:
    bindings, key, value = (
        compile_qualifiers(evaluator, node.qualifiers),
        evaluator.compile(node.key),
        evaluator.compile(node.value),
    )
    type_: Any = getattr(node.type, "key", None)
    keys = frozenset(type_.members())

    def evaluate(env: Environment) -> Any:
        table = {key(env): value(env) for _ in bindings(env)}
        if table.keys() != keys:
            raise Stuck(f"the map's keys are not exactly the values of {type_}", node.at)
        return Map(table)

    return evaluate


def _aggregate(evaluator: Evaluator, node: nodes.Aggregate) -> Evaluate:
    bindings = compile_qualifiers(evaluator, node.qualifiers)
    if node.body is None:
        return lambda env: sum(1 for _ in bindings(env))
    body = evaluator.compile(node.body)
    if node.which == "sum":
        return lambda env: sum(body(env) for _ in bindings(env))
    choose, default = EXTREMES[node.which], None if node.default is None else evaluator.compile(node.default)

    def evaluate(env: Environment) -> Any:
        defaults = [] if default is None else [default(env)]  # Python always evaluates the default
        values = [body(env) for _ in bindings(env)]
        if not values and not defaults:
            raise Stuck(f"the {node.which} of nothing", node.at)
        return choose(values) if values else defaults[0]

    return evaluate


def _fold(evaluator: Evaluator, node: nodes.Fold) -> Evaluate:
    initial, domain, body = (
        [evaluator.compile(value) for value in node.initial],
        evaluator.compile(node.domain),
        evaluator.compile(node.body),
    )
    until = None if node.until is None else evaluator.compile(node.until)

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


HANDLERS: dict[type[Any], Handler] = {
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
    nodes.Subset: _less,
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
