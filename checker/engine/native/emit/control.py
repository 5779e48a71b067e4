"""Emits C for variables, functions, calls, conditionals and folds.

Invariant: the C evaluates only what Python would evaluate. An `If` in tail position becomes a C `if`
statement. Elsewhere it becomes a conditional expression if possible, and otherwise assigns to a temporary.
"""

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
from checker.compiler.ir.passes.rewriting import is_none_literal
from checker.compiler.ir.program import RUNNING_MUTANT
from checker.engine.native.emit import iteration
from checker.engine.native.emit.body import AssignSink, Body, Handlers, Sink, format_conditional
from checker.engine.native.emit.sinks import ReturnSink, SuccessorSink
from checker.engine.native.emit.unit import EmittedFunction, Unit, format_comment
from checker.engine.native.emit.value import CONDITIONAL, INT64_MAX, INT64_MIN, Value, dereference, negate
from checker.engine.native.layout.bounds import LIMITS
from checker.engine.native.layout.literals import Unrepresentable
from checker.lang.types import TupleType


def _local(body: Body, node: Local) -> Value:
    return body.bindings[node.name]


def _literal(body: Body, node: Literal) -> Value:
    try:
        return body.literal(node.type, node.value)
    except Unrepresentable:
        body.write(body.escape())
        return body.declare(node.type, initial="{ 0 }")


def _constant(body: Body, node: Constant) -> Value:
    type_, value = body.unit.constants[node.name]
    if node.name == RUNNING_MUTANT:
        body.unit.data_text[RUNNING_MUTANT] = f"int {RUNNING_MUTANT} = 0;\n"
        return Value(RUNNING_MUTANT, type_, low=0, wide=False)
    if node.name in (variables := body.unit.program.variables):
        return Value(f"{LIMITS}[{variables.index(node.name)}]", type_, low=0, high=value, wide=False)
    if body.types.is_scalar(type_):
        return body.literal(type_, value)
    return body.unit.static_value(type_, value, node.name)


def _let(body: Body, node: Let) -> Value:
    hint = body.hint
    body.bind(node.name, node.value)
    return body.emit_value(node.body, hint)


def _let_in_tail(body: Body, node: Let, sink: Sink) -> None:
    body.bind(node.name, node.value)
    body.emit_tail(node.body, sink)


def _emit_test(body: Body, node: If) -> Value:
    test = body.emit_value(node.test)
    return Value(f"BRANCH({test.text})", test.type) if body.unit.notes_branches else test


def _if(body: Body, node: If) -> Value:
    """Emit an `If` as a conditional expression if neither branch needs statements, otherwise through a temporary."""
    hint = body.hint
    if not body.needs_statements(node.then) and not body.needs_statements(node.other):
        test = _emit_test(body, node)
        then = body.emit_value(node.then)
        other = body.emit_value(node.other)
        if not then.parts and not other.parts:
            return _conditional(body, node, test, then, other)
    dest = body.declare(node.type, hint)
    _if_in_tail(body, node, AssignSink(dest))
    return dest


def _conditional(body: Body, node: If, test: Value, then: Value, other: Value) -> Value:
    if body.types.is_scalar(node.type):
        low, high = min(then.low, other.low), max(then.high, other.high)
        return Value(
            format_conditional(test, then, other),
            node.type,
            CONDITIONAL,
            low,
            high,
            then.wide or other.wide,
        )
    pointer = f"({test.as_operand(CONDITIONAL + 1)} ? {then.address} : {other.address})"
    return dereference(pointer, node.type)


def _if_in_tail(body: Body, node: If, sink: Sink) -> None:
    test = _emit_test(body, node)
    if sink.exits:
        first_is_short = not (
            isinstance(sink, SuccessorSink) and is_none_literal(node.other) and not is_none_literal(node.then)
        )
        condition, short, long = (test, node.then, node.other)
        if not first_is_short:
            condition, short, long = (negate(test), node.other, node.then)
        with body.writer.block(f"if ({condition.text})"):
            body.emit_tail(short, sink)
        body.emit_tail(long, sink)
        return
    then = body.capture(lambda: body.emit_tail(node.then, sink))
    other = body.capture(lambda: body.emit_tail(node.other, sink))
    if then:
        body.writer.write_if(test.text, then, other)
    elif other:
        body.writer.write_if(negate(test).text, other, [])


def _stuck(body: Body, node: Stuck) -> Value:
    """Emit an escape to CPython in the middle of an expression, and return a dummy variable that is never read."""
    dest = body.declare(node.type, initial="0" if body.types.is_scalar(node.type) else "")
    body.write(body.escape())
    return dest


def _stuck_in_tail(body: Body, node: Stuck, sink: Sink) -> None:
    body.write(f"{body.escape()} /* {' '.join(node.reason.split())} */".replace(" /*  */", ""))


def emit_function(unit: Unit, handlers: Handlers, name: str) -> EmittedFunction:
    """Emit the C function for an IR function, unless the unit already contains it."""
    if name in unit.emitted:
        return unit.emitted[name]
    function, body = unit.definition(name), Body(unit, handlers)
    parameters = [body.declare_parameter(variable.name, variable.type) for variable in function.parameters]
    type_ = function.body.type
    scalar = unit.types.is_scalar(type_)
    body.emit_tail(function.body, ReturnSink(type_, scalar=scalar))
    if not scalar:
        parameters.insert(0, f"{unit.types.name(type_)} *result")
    result = unit.types.name(type_) if scalar else "void"
    c_name = unit.c_name("function", name)
    body.finish(c_name, result, parameters, format_comment(function.title, function.doc, function.at))
    unit.emitted[name] = EmittedFunction(c_name, body.escapes, body.result_range or (INT64_MIN, INT64_MAX))
    return unit.emitted[name]


def _call(body: Body, node: Call) -> Value:
    """Emit a call. A scalar result is an expression, and an aggregate is written to a new variable."""
    callee = emit_function(body.unit, body.handlers, node.function)
    if not body.types.is_scalar(node.type):
        dest = body.declare(node.type, body.hint or node.function)
        _call_into(body, node, dest)
        return dest
    text = f"{callee.name}({', '.join(_arguments(body, node))})"
    low, high = callee.result_range
    return Value(text, node.type, low=low, high=high)


def _call_into(body: Body, node: Call, dest: Value) -> None:
    callee = emit_function(body.unit, body.handlers, node.function)
    arguments = _arguments(body, node)
    arguments.insert(1 if callee.escapes else 0, dest.address)
    body.write(f"{callee.name}({', '.join(arguments)});")


def _arguments(body: Body, node: Call) -> list[str]:
    worker = [body.worker()] if emit_function(body.unit, body.handlers, node.function).escapes else []
    values = [body.materialise(body.emit_value(argument)) for argument in node.arguments]
    return worker + [value.text if body.types.is_scalar(value.type) else value.address for value in values]


def _fold(body: Body, node: Fold) -> Value:
    """Emit a fold as a loop with one variable per accumulator. The result is a tuple held as separate items."""
    variables = []
    for name, initial in zip(node.accumulators, node.initial, strict=True):
        dest = body.declare(initial.type, name)
        body.emit_into(initial, dest)
        body.bindings[name] = dest
        variables.append(dest)

    def emit_iteration() -> None:
        if body.unit.notes_branches:
            body.write("BRANCH(true);")
        if node.until is not None:
            test = body.emit_value(node.until)
            body.write(f"if ({test.text}) break;")
        body.emit_tail(node.body, AccumulatorSink(node.accumulators, tuple(variables)))

    iteration.loop_over(body, node.name, node.domain, emit_iteration, exits=node.until is not None)
    return Value("", node.type, parts=tuple(variables))


class AccumulatorSink(Sink):
    """Assigns the result of a fold's body to its accumulators.

    Unchanged accumulators are skipped, and the others are assigned simultaneously.
    """

    def __init__(self, names: tuple[str, ...], variables: tuple[Value, ...]) -> None:
        self.names = names
        self.variables = variables

    def try_emit(self, body: Body, node: Expr) -> bool:
        """Assign the items of a tuple literal directly to the accumulators, without building the tuple."""
        if isinstance(node, Let) and isinstance(node.value, If) and _only_unpacks(node):
            body.emit_tail(node.value, UnpackSink(node, self))
            return True
        if not isinstance(node, MakeTuple):
            return False
        changed = [
            (dest, item)
            for name, dest, item in zip(self.names, self.variables, node.items, strict=True)
            if not (isinstance(item, Local) and item.name == name)
        ]
        values = [self._next_value(body, dest, item) for dest, item in changed]
        for (dest, _), value in zip(changed, values, strict=True):
            AssignSink(dest).accept(body, value)  # emits nothing for a self-assignment
        return True

    def _next_value(self, body: Body, dest: Value, item: Any) -> Value:
        """Evaluate an accumulator's next value, copying it if assigning to another accumulator could change it."""
        value = body.emit_value(item, hint=f"next_{dest.text}")
        if value.text == dest.text or self._is_independent(value) or len(self.variables) == 1:
            return value
        copy = body.declare(item.type, f"next_{dest.text}")
        AssignSink(copy).accept(body, value)
        return copy

    def _is_independent(self, value: Value) -> bool:
        """True if a value is a literal or a variable other than the accumulators."""
        return value.is_name and value.text not in [dest.text for dest in self.variables]

    def accept(self, body: Body, value: Value) -> None:
        """Unpack a tuple into the accumulators."""
        parts = value.parts or tuple(
            body.types.tuple_item(value, index) for index in range(len(self.variables))
        )
        for dest, part in zip(self.variables, parts, strict=True):
            AssignSink(dest).accept(body, part)


class UnpackSink(Sink):
    """Binds a tuple that a fold's body only unpacks, so that its struct need not be built.

    This pays where a loop assigns several large variables under a condition, as a cluster does to send messages.
    """

    def __init__(self, let: Let, rest: AccumulatorSink) -> None:
        self.let = let
        self.rest = rest

    def try_emit(self, body: Body, node: Expr) -> bool:
        """Evaluate the items of a tuple literal separately, without building the tuple."""
        if not isinstance(node, MakeTuple):
            return False
        parts = tuple(body.emit_value(item) for item in node.items)
        self.accept(body, Value("", node.type, parts=parts))
        return True

    def accept(self, body: Body, value: Value) -> None:
        """Bind the `Let` variable to the value and emit the `Let` body."""
        body.bindings[self.let.name] = value
        body.emit_tail(self.let.body, self.rest)


def _only_unpacks(node: Let) -> bool:
    """True if a `Let` only rearranges a tuple: it unpacks the items and builds a new tuple from them and
    other variables.
    """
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
    If: _if,
    Stuck: _stuck,
    Call: _call,
    Fold: _fold,
}
BUILDS: dict[type[Any], Callable[[Body, Any, Value], None]] = {Call: _call_into}
TAILS: dict[type[Any], Callable[[Body, Any, Sink], None]] = {
    Let: _let_in_tail,
    If: _if_in_tail,
    Stuck: _stuck_in_tail,
}
