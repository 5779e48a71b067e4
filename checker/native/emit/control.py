"""Emits C for variables, functions, calls, conditionals and folds.

Invariant: the C evaluates only what Python would evaluate. An `If` in tail position becomes a C `if`
statement. Elsewhere it becomes a conditional expression if possible, and otherwise assigns to a temporary.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from checker.compiler.ir.nodes import (
    Call,
    Constant,
    Expr,
    Fold,
    If,
    Item,
    Let,
    Literal,
    Local,
    MakeTuple,
    Stuck,
)
from checker.compiler.ir.program import RUNNING
from checker.compiler.ir.scopes import free
from checker.lang.types import TupleType
from checker.native.emit import ranges
from checker.native.emit import value as v
from checker.native.emit.body import Body, Into, Rows, Sink, chosen
from checker.native.emit.in_place import changed_in_place
from checker.native.emit.sinks import Return, SuccessorSink, is_nothing
from checker.native.emit.unit import Made, Unit, described
from checker.native.emit.value import Value, negated


def _local(body: Body, node: Local) -> Value:
    return body.known[node.name]


def _literal(body: Body, node: Literal) -> Value:
    return body.literal(node.type, node.value)


def _constant(body: Body, node: Constant) -> Value:
    type_, value = body.unit.constants[node.name]
    if node.name == RUNNING:
        body.unit.data_text[RUNNING] = f"int {RUNNING} = 0;\n"
        return Value(RUNNING, type_, low=0, wide=False)
    if body.types.is_scalar(type_):
        return body.literal(type_, value)
    return body.unit.static_value(type_, value, node.name)


def _let(body: Body, node: Let) -> Value:
    hint = body.hint
    body.bound(node.name, node.value)
    return body.value(node.body, hint)


def _let_in_tail(body: Body, node: Let, sink: Sink) -> None:
    body.bound(node.name, node.value)
    body.deliver(node.body, sink)


def if_(body: Body, node: If) -> Value:
    """Emit an `If` as a conditional expression if neither branch needs statements, otherwise through a temporary."""
    hint = body.hint
    if not _branches_need_statements(body, node):
        test = body.value(node.test)
        with body.assuming(node.test, True):
            then = body.value(node.then)
        with body.assuming(node.test, False):
            other = body.value(node.other)
        if not then.parts and not other.parts:
            return _choice(body, node, test, then, other)
    dest = body.variable(node.type, hint)
    _if_in_tail(body, node, Into(dest))
    return dest


def _branches_need_statements(body: Body, node: If) -> bool:
    with body.assuming(node.test, True):
        then = body.needs_statements(node.then)
    with body.assuming(node.test, False):
        return then or body.needs_statements(node.other)


def _choice(body: Body, node: If, test: Value, then: Value, other: Value) -> Value:
    if body.types.is_scalar(node.type):
        low, high = min(then.low, other.low), max(then.high, other.high)
        return Value(chosen(test, then, other), node.type, v.CHOICE, low, high, then.wide or other.wide)
    pointer = f"({test.within(v.CHOICE + 1)} ? {then.address} : {other.address})"
    return v.at_pointer(pointer, node.type)


def _if_in_tail(body: Body, node: If, sink: Sink) -> None:
    test = body.value(node.test)
    if sink.leaves:
        first_is_short = not (
            isinstance(sink, SuccessorSink) and is_nothing(node.other) and not is_nothing(node.then)
        )
        condition, short, long = (test, node.then, node.other)
        if not first_is_short:
            condition, short, long = (negated(test), node.other, node.then)
        with body.assuming(node.test, short is node.then), body.writer.block(f"if ({condition.text})"):
            body.deliver(short, sink)
        with body.scope():
            body.assume(node.test, long is node.then)
            body.deliver(long, sink)
        return
    with body.assuming(node.test, True):
        then = body.written(lambda: body.deliver(node.then, sink))
    with body.assuming(node.test, False):
        other = body.written(lambda: body.deliver(node.other, sink))
    if then:
        body.writer.branches(test.text, then, other)
    elif other:
        body.writer.branches(negated(test).text, other, [])


def stuck(body: Body, node: Stuck) -> Value:
    """Emit an escape outside tail position, and return a dummy variable that is never read."""
    dest = body.variable(node.type, initial="0" if body.types.is_scalar(node.type) else "")
    body.write(body.escape())
    return dest


def _stuck_in_tail(body: Body, node: Stuck, sink: Sink) -> None:
    body.write(f"{body.escape()} /* {' '.join(node.reason.split())} */".replace(" /*  */", ""))


def emit_function(unit: Unit, rows: Rows, name: str) -> Made:
    """Emit the C function for an IR function, unless the unit already contains it."""
    if name in unit.emitted:
        return unit.emitted[name]
    function, body = unit.definition(name), Body(unit, rows)
    parameters = [body.declare_parameter(variable.name, variable.type) for variable in function.parameters]
    type_ = function.body.type
    scalar = unit.types.is_scalar(type_)
    body.deliver(function.body, Return(type_, scalar=scalar))
    if not scalar:
        parameters.insert(0, f"{unit.types.name(type_)} *result")
    result = unit.types.name(type_) if scalar else "void"
    c_name = unit.c_name("function", name)
    body.finish(c_name, result, parameters, described(function.title, function.doc, function.at))
    unit.emitted[name] = Made(c_name, body.escapes, body.result or (v.INT64_LOW, v.INT64_HIGH))
    return unit.emitted[name]


def call(body: Body, node: Call) -> Value:
    """Emit a call. A scalar result is an expression, and an aggregate is written to a new variable."""
    callee = emit_function(body.unit, body.rows, node.function)
    if not body.types.is_scalar(node.type):
        dest = body.variable(node.type, body.hint or node.function)
        _call_into(body, node, dest)
        return dest
    text = f"{callee.name}({', '.join(_arguments(body, node))})"
    low, high = callee.interval
    return Value(text, node.type, low=low, high=high)


def _call_into(body: Body, node: Call, dest: Value) -> None:
    callee = emit_function(body.unit, body.rows, node.function)
    arguments = _arguments(body, node)
    arguments.insert(1 if callee.escapes else 0, dest.address)
    body.write(f"{callee.name}({', '.join(arguments)});")


def _arguments(body: Body, node: Call) -> list[str]:
    worker = [body.worker()] if emit_function(body.unit, body.rows, node.function).escapes else []
    values = [body.materialised(body.value(argument)) for argument in node.arguments]
    return worker + [value.text if body.types.is_scalar(value.type) else value.address for value in values]


def fold(body: Body, node: Fold) -> Value:
    """Emit a fold as a loop with one variable per accumulator. The result is a tuple held as separate items."""
    variables = []
    for name, initial in zip(node.accumulators, node.initial, strict=True):
        dest = body.variable(initial.type, name)
        body.into(initial, dest)
        body.known[name] = dest
        variables.append(dest)

    def emit_iteration() -> None:
        if node.until is not None:
            test = body.value(node.until)
            body.write(f"if ({test.text}) break;")
        body.deliver(node.body, Accumulators(node.accumulators, tuple(variables)))

    with body.scope():
        ranges.each(body, node.name, node.domain, emit_iteration, ordered=True)
    return Value("", node.type, parts=tuple(variables))


class Accumulators(Sink):
    """A sink that updates the accumulators of a fold: unchanged ones are skipped, the rest assigned simultaneously."""

    def __init__(self, names: tuple[str, ...], variables: tuple[Value, ...]) -> None:
        self.names = names
        self.places = variables

    def takes(self, body: Body, node: Expr) -> bool:
        """Assign the items of a tuple display directly to the accumulators, without building the tuple."""
        if isinstance(node, Let) and isinstance(node.value, If) and _takes_apart(node):
            body.deliver(node.value, TakenApart(node, self))
            return True
        if isinstance(node, Let):
            return self.added_to_by_let(body, node, free(node.body), self)
        if not isinstance(node, MakeTuple):
            return False
        changed = [
            (dest, item)
            for name, dest, item in zip(self.names, self.places, node.items, strict=True)
            if not (isinstance(item, Local) and item.name == name)
        ]
        if len(changed) == 1:
            dest, item = changed[0]
            others = (name for name, other in zip(self.names, self.places, strict=True) if other is not dest)
            if self.added_to(body, item, frozenset(others)) is not None:
                return True
        values = [self._next(body, dest, item) for dest, item in changed]
        for (dest, _), value in zip(changed, values, strict=True):
            Into(dest).accept(body, value)  # emits nothing for a self-assignment
        return True

    def added_to_by_let(self, body: Body, node: Let, needed: frozenset[str], rest: Sink) -> bool:
        """If a `Let` binds an accumulator's in-place update, emit the update and the `Let` body, and return True."""
        dest = self.added_to(body, node.value, needed)
        if dest is None:
            return False
        body.known[node.name] = dest
        body.deliver(node.body, rest)
        return True

    def added_to(self, body: Body, node: Expr, needed: frozenset[str]) -> Value | None:
        """Emit a call as an in-place update of an accumulator, and return that accumulator.

        Returns None if the call is not such an update, or if the accumulator's old value is in `needed`.
        """
        for name, dest in zip(self.names, self.places, strict=True):
            if name not in needed and changed_in_place(body, name, dest, node):
                return dest
        return None

    def _next(self, body: Body, dest: Value, item: Any) -> Value:
        """Evaluate an accumulator's next value, copying it if assigning to another accumulator could change it."""
        value = body.value(item, hint=f"next_{dest.text}")
        if value.text == dest.text or self._is_its_own(value) or len(self.places) == 1:
            return value
        copy = body.variable(item.type, f"next_{dest.text}")
        Into(copy).accept(body, value)
        return copy

    def _is_its_own(self, value: Value) -> bool:
        """True if a value is a literal or a variable other than the accumulators."""
        return value.is_name and value.text not in [dest.text for dest in self.places]

    def accept(self, body: Body, value: Value) -> None:
        """Unpack a tuple into the accumulators."""
        parts = value.parts or tuple(body.types.item(value, index) for index in range(len(self.places)))
        for dest, part in zip(self.places, parts, strict=True):
            Into(dest).accept(body, part)


class TakenApart(Sink):
    """A sink for the value of a `Let` whose body only unpacks a tuple. It avoids building tuple displays."""

    def __init__(self, let: Let, rest: Sink) -> None:
        self.let = let
        self.rest = rest
        self.leaves = rest.leaves

    def takes(self, body: Body, node: Expr) -> bool:
        """Evaluate the items of a tuple display separately."""
        if isinstance(node, Let) and isinstance(self.rest, Accumulators):
            return self.rest.added_to_by_let(body, node, free(node.body) | free(self.let.body), self)
        if not isinstance(node, MakeTuple):
            return False
        parts = tuple(body.value(item) for item in node.items)
        self.accept(body, Value("", node.type, parts=parts))
        return True

    def accept(self, body: Body, value: Value) -> None:
        """Bind the `Let` variable to the value and emit the `Let` body."""
        body.known[self.let.name] = value
        body.deliver(self.let.body, self.rest)


def _takes_apart(node: Let) -> bool:
    """True if the body of a `Let` only unpacks the bound tuple and builds a new tuple from variables and items."""
    rest = node.body
    while isinstance(rest, Let) and isinstance(rest.value, Item) and isinstance(rest.value.tuple, Local):
        rest = rest.body
    return (
        isinstance(node.value.type, TupleType)
        and isinstance(rest, MakeTuple)
        and all(isinstance(item, Local | Item) for item in rest.items)
    )


VALUES: dict[type[Any], Callable[[Body, Any], Value]] = {
    Local: _local,
    Literal: _literal,
    Constant: _constant,
    Let: _let,
    If: if_,
    Stuck: stuck,
    Call: call,
    Fold: fold,
}
BUILDS: dict[type[Any], Callable[[Body, Any, Value], None]] = {Call: _call_into}
TAILS: dict[type[Any], Callable[[Body, Any, Sink], None]] = {
    Let: _let_in_tail,
    If: _if_in_tail,
    Stuck: _stuck_in_tail,
}
