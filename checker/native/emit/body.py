"""One C function in the making: its names, what is known at this point, and the way to its nodes.

The rule kept: what may escape says so (`worker`), so that the unit knows which functions take the
worker, and whether anything escapes at all.  Which node becomes what is in the tables of the
modules beside this one, gathered in `table.py`; `Body` only looks them up.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sized
from contextlib import contextmanager
from typing import Any

from attrs import evolve, frozen

from checker.compiler.interpreter.stuck import Stuck
from checker.compiler.ir.nodes import (
    BOOL,
    And,
    Call,
    Coerce,
    Constant,
    Equal,
    Every,
    Expr,
    Field,
    Is,
    Keys,
    Literal,
    Local,
    MakeSet,
    Not,
    Or,
    SetOperation,
)
from checker.compiler.ir.walk import everything
from checker.lang.errors import InternalError
from checker.lang.types import FiniteType, IntType, MapType, NoneType, SetType, UnionType
from checker.native.emit.names import Names
from checker.native.emit.unit import Unit
from checker.native.emit.value import (
    CHOICE,
    EQUALITY,
    INT64_HIGH,
    INT64_LOW,
    RELATION,
    SHIFT,
    SUM,
    Value,
    at_pointer,
)
from checker.native.emit.writer import Writer

HARMLESS = (And, Constant, Equal, Every, Field, Is, Keys, Literal, Local, MakeSet, Not, Or, SetOperation)
"""Nodes that always have a value if their operands have."""

_PATH = re.compile(r"\w+((->|\.)\w+|\[\w+\])*")

Fact = tuple[Expr, FiniteType]


class Sink:
    """What takes a value; `place` is the lvalue in which to build an aggregate, if there is one."""

    leaves = False
    place: Value | None = None

    def takes(self, body: Body, node: Expr) -> bool:
        """Whether the sink has emitted this node in a way of its own."""
        return False

    def accept(self, body: Body, value: Value) -> None:
        """Take a value that is there."""
        raise NotImplementedError

    def built(self, body: Body) -> None:
        """The value now lies in `place`."""


class Into(Sink):
    """A variable or a field: `stored` if integers may be narrower there than 64 bits."""

    def __init__(self, place: Value, *, stored: bool = False) -> None:
        self.target = place
        self.place = place
        self.stored = stored

    def accept(self, body: Body, value: Value) -> None:
        """Assign it, return it, or hand it over."""
        if value.text != self.target.text:
            source = body.materialised(value)
            text = body.narrowed(source, self.target.type) if self.stored else source.text
            target = f"*{self.target.pointer}" if self.target.pointer else self.target.text
            text = f"*{source.pointer}" if source.pointer and text == source.text else text
            body.write(f"{target} = {text};")


@frozen
class Kept:
    """Where the value of a call is kept, and the flag that says that it is there."""

    place: Value
    flag: Value

    def value(self, body: Body, node: Call) -> Value:
        """The value, computed here unless it was before."""
        others = body.once
        body.once = {call: kept for call, kept in others.items() if call != node}
        with body.writer.block(f"if (!{self.flag.text})"):
            body.deliver(node, Into(self.place))
            body.write(f"{self.flag.text} = true;")
        body.once = others
        return self.place


@frozen
class Rows:
    """The tables from node class to emission: as a value, built in place, or in tail position."""

    values: dict[type[Any], Callable[[Body, Any], Value]]
    builds: dict[type[Any], Callable[[Body, Any, Value], None]]
    tails: dict[type[Any], Callable[[Body, Any, Sink], None]]


class Body:
    """The body of one C function."""

    def __init__(self, unit: Unit, rows: Rows) -> None:
        self.unit = unit
        self.types = unit.types
        self.rows = rows
        self.writer = Writer()
        self.names = Names(unit.reserved)
        self.known: dict[str, Value] = {}
        self.facts: set[Fact] = set()
        self.escapes = False
        self.result: tuple[int, int] | None = None
        self.hint = ""
        self.loops = 0
        self.once: dict[Call, Kept] = {}

    # -- nodes --

    def value(self, node: Expr, hint: str = "") -> Value:
        """The node as a C expression, after the statements that it needs."""
        if isinstance(node, Call) and node in self.once:
            return self.once[node].value(self, node)
        known = self.fold_constant(node)
        if known is not None:
            return known
        row = self.rows.values.get(type(node))
        self.hint = hint
        if row is not None:
            return row(self, node)
        place = self.variable(node.type, hint)
        self.deliver(node, Into(place))
        return place

    def deliver(self, node: Expr, sink: Sink) -> None:
        """Emit the node in tail position."""
        if sink.takes(self, node):
            return
        if isinstance(node, Call) and node in self.once:
            sink.accept(self, self.value(node))
            return
        kind = type(node)
        if sink.place is not None and self._holds_nothing(node, sink.place):
            sink.built(self)
            return
        known = self.fold_constant(node)
        if known is not None:
            sink.accept(self, known)
        elif kind in self.rows.tails:
            self.rows.tails[kind](self, node, sink)
        elif sink.place is not None and kind in self.rows.builds and not self.types.is_scalar(node.type):
            self.rows.builds[kind](self, node, sink.place)
            sink.built(self)
        else:
            sink.accept(self, self.value(node))

    def _holds_nothing(self, node: Expr, place: Value) -> bool:
        """Write None, or an empty collection, by its tag or length alone.  To copy all its room takes longer than most
        that leads to it."""
        while isinstance(node, Coerce):
            node = node.value
        if not isinstance(node, Literal):
            return False
        held = self.types.representation(place.type)
        if held == "union" and node.value is None:
            self.begin_option(place, NoneType())
        elif held in ("sequence", "array", "bag") and isinstance(node.value, Sized) and len(node.value) == 0:
            self.write(self.operation("empty", (place.type,), place.address) + ";")
        else:
            return False
        return True

    def into(self, node: Expr, place: Value, *, stored: bool = False) -> None:
        """Write the value of the node to an lvalue."""
        self.deliver(node, Into(place, stored=stored))

    def aside(self, node: Expr, deeper: int = 0) -> tuple[Value, list[str]]:
        """The value, and the statements it needs, which are not yet written."""
        with self.writer.aside() as lines:
            self.writer.depth += deeper
            value = self.value(node)
            self.writer.depth -= deeper
        return value, lines

    def needs_statements(self, node: Expr) -> bool:
        """Whether the value of the node takes more than an expression; tried out, and undone."""
        with self.trial():
            _, lines = self.aside(node)
        return bool(lines)

    @contextmanager
    def trial(self) -> Iterator[None]:
        """What is emitted inside leaves no trace in names and knowledge."""
        before = self.names.copy(), dict(self.known), self.escapes
        try:
            yield
        finally:
            self.names, self.known, self.escapes = before

    def written(self, write: Callable[[], None], deeper: int = 1) -> list[str]:
        """The statements of a part, written aside and deeper."""
        with self.writer.aside() as lines:
            self.writer.depth += deeper
            write()
            self.writer.depth -= deeper
        return lines

    # -- statements and names --

    def finish(
        self, name: str, result: str, parameters: list[str], comment: str, *, worker: bool = False
    ) -> None:
        """Add the function to the translation unit. It takes the worker first if it can escape or `worker` is set."""
        self.unit.escapes = self.unit.escapes or self.escapes
        if worker or self.escapes:
            parameters = ["Worker *worker", *parameters]
        self.unit.add_function(name, result, parameters, self.writer.lines, comment)

    def write(self, line: str) -> None:
        """Add a statement."""
        self.writer.write(line)

    def variable(self, kind: FiniteType, hint: str = "", start: str = "") -> Value:
        """A new local variable of a type."""
        name = self.names.fresh(hint or self.types.base_name(kind))
        self.write(f"{self.types.name(kind)} {name}{' = ' + start if start else ''};")
        return Value(name, kind)

    def declare_parameter(self, name: str, kind: FiniteType) -> str:
        """Bind an IR variable to a new C parameter and return the parameter's declaration."""
        c_name = self.names.fresh(name)
        self.known[name] = Value(c_name, kind) if self.types.is_scalar(kind) else at_pointer(c_name, kind)
        return self.types.layouts.parameter(kind, c_name)

    def flag(self, hint: str, start: bool) -> Value:
        """A new truth value that loops may change."""
        name = self.names.fresh(hint)
        self.write(f"bool {name} = {'true' if start else 'false'};")
        return Value(name, self.types.boolean)

    def bound(self, name: str, node: Expr) -> None:
        """Let a name of the IR stand for the value of a node from here on."""
        self.known[name] = self.named(self.value(node, hint=name), name)

    def named(self, value: Value, hint: str) -> Value:
        """The value under a name of its own, so that it is computed once."""
        value = value if value.parts else evolve(value, parts=())
        if value.is_name or value.parts:
            return value
        name = self.names.fresh(hint)
        if not self.types.is_scalar(value.type):
            if value.pointer.isidentifier():
                return value
            self.write(f"const {self.types.name(value.type)} *{name} = {value.address};")
            return Value(f"(*{name})", value.type, pointer=name)
        self.write(f"{self.types.name(value.type)} {name} = {value.text};")
        return Value(name, value.type, low=value.low, high=value.high)

    def kept(self, value: Value, hint: str) -> Value:
        """The value, computed once: a path to a value that never changes is as good as a name."""
        return value if _PATH.fullmatch(value.text) else self.named(value, hint)

    def materialised(self, value: Value) -> Value:
        """The value as one C object, where it was only known by its items."""
        if not value.parts or value.text:
            return value
        place = self.variable(value.type)
        for number, part in enumerate(value.parts):
            Into(self.types.item(place, number), stored=True).accept(self, part)
        return place

    def store(self, value: Value, place: Value) -> None:
        """Write a value to a field or an item."""
        Into(place, stored=True).accept(self, value)

    # -- constants --

    def literal(self, kind: FiniteType, value: Any) -> Value:
        """Return a Python value as a C constant. An integer that does not fit in 64 bits emits an escape."""
        if isinstance(kind, IntType) and not INT64_LOW <= value <= INT64_HIGH:
            self.write(self.escape())
            value = 0
        return self.unit.literal(kind, value)

    def fold_constant(self, node: Expr) -> Value | None:
        """Evaluate a node at compile time if it depends only on the model's constants.

        Returns None if the node has free variables, is not worth folding, or fails to evaluate.
        """
        if not self.unit.should_fold(node):
            return None
        try:
            value = self.unit.machine.value(node, {})
            if isinstance(node.type, SetType):
                return self.unit.static_value(
                    node.type, value, node.function if isinstance(node, Call) else ""
                )
            return self.literal(node.type, value)
        except (Stuck, InternalError, KeyError):
            return None

    # -- values of the layout --

    def slot(self, values: Value, key: Value) -> Value:
        """The value of a map at a key; escapes where there is no such key."""
        kind = values.type
        assert isinstance(kind, MapType)
        if key.place and (key.type == kind.key):
            return self.types.at_slot(values, key.place)
        if self.types.is_own_rank(kind.key):
            return self.types.at_slot(values, key.text)
        low, high = (kind.key.low, kind.key.high) if isinstance(kind.key, IntType) else (None, None)
        if low is not None and high is not None and low <= key.low and key.high <= high:
            return self.types.at_slot(values, shifted(key, low))
        text = self.operation("slot", (kind,), self.argument(key))
        return self.types.at_slot(values, text)

    def argument(self, value: Value) -> str:
        """What to pass to a function for a value."""
        return value.text if self.types.is_scalar(value.type) else self.materialised(value).address

    def outside(self, value: Value) -> str:
        """Whether a value leaves the bounds of its type."""
        kind = value.type
        if not isinstance(kind, IntType):
            return self.operation("bound", (kind,), self.argument(value))
        text = value.within(SHIFT)
        tests = [f"{text} < {kind.low}"] if kind.low is not None else []
        tests += [f"{text} > {kind.high}"] if kind.high is not None else []
        return " || ".join(tests)

    # -- unions --

    def is_option(self, value: Value, option: FiniteType) -> Value:
        """Whether a union holds this option."""
        if self.types.representation(value.type) == "codes":
            known = self._code_of_none(value, option)
            if known is not None:
                return known
            return Value(self.operation("is", (value.type, option), value.text), BOOL)
        tag, number = value.member("tag"), self.types.layouts.tag(option)
        return Value(
            f"{tag} == {number}", BOOL, EQUALITY, inverse=f"{tag} != {number}", inverse_rank=EQUALITY
        )

    def _code_of_none(self, value: Value, option: FiniteType) -> Value | None:
        if not isinstance(option, NoneType):
            return None
        none = f"{self.types.layouts.literal(value.type, None)} /* None */"
        text = value.within(RELATION)
        return Value(f"{text} == {none}", BOOL, EQUALITY, inverse=f"{text} != {none}", inverse_rank=EQUALITY)

    def as_option(self, value: Value, option: FiniteType) -> Value:
        """What a union holds, where it is known to be this option."""
        if isinstance(option, NoneType):
            return Value("0", option)
        if self.types.representation(value.type) == "codes":
            return Value(self.operation("as", (value.type, option), value.text), option)
        held = Value(value.member("as"), value.type)
        return self.types.stored(held.member(self.types.layouts.member(option)), option)

    def checked_option(self, value: Value, option: FiniteType) -> Value:
        """What a union holds if it is this option; escapes where it is another."""
        assert isinstance(value.type, UnionType)
        if len(value.type.options) == 1:
            return self.as_option(value, option)
        if self.types.representation(value.type) != "codes":
            self.escape_unless(self.is_option(value, option).text)
            return self.as_option(value, option)
        return Value(self.operation("as", (value.type, option), value.text), option)

    def begin_option(self, place: Value, option: FiniteType) -> Value | None:
        """Say that a union holds this option; where to put it, unless there is nothing to put."""
        self.write(f"{place.member('tag')} = {self.types.layouts.tag(option)};")
        if isinstance(option, NoneType):
            return None
        held = Value(place.member("as"), place.type)
        return self.types.stored(held.member(self.types.layouts.member(option)), option)

    # -- escapes --

    def escape(self) -> str:
        """The statement with which the host takes over."""
        self.escapes = True
        return "escape(worker);"

    def worker(self) -> str:
        """The first argument of what may escape."""
        self.escapes = True
        return "worker"

    def escape_unless(self, test: str) -> None:
        """Go on only where a condition holds."""
        self.write(f"if (!({test})) {self.escape()}")

    def operation(self, operation: str, kinds: tuple[FiniteType, ...], *arguments: str) -> str:
        """A call of an operation of the layout on values of these types."""
        name = self.types.operation(operation, *kinds)
        worker = [self.worker()] if self.types.can_escape(operation, *kinds) else []
        return f"{name}({', '.join([*worker, *arguments])})"

    def helper(self, name: str, *arguments: str) -> str:
        """A call of a function of the prelude that may escape."""
        self.unit.prelude.add(name)
        return f"{name}({', '.join([self.worker(), *arguments])})"

    def narrowed(self, value: Value, kind: FiniteType) -> str:
        """The text with which a value is stored in a field of a type."""
        if not isinstance(kind, IntType):
            return value.text
        bits = self.types.bits(kind)
        low, high = -(2 ** (bits - 1)), 2 ** (bits - 1) - 1
        if bits == 64 or (low <= value.low and value.high <= high):
            return value.text
        return self.helper(f"narrow_{bits}", value.text)

    def note_result(self, value: Value) -> None:
        """Remember in which interval the results of this function lie."""
        low, high = self.result or (INT64_HIGH, INT64_LOW)
        self.result = min(low, value.low), max(high, value.high)

    # -- what is known --

    @contextmanager
    def assuming(self, test: Expr, truth: bool) -> Iterator[None]:
        """Inside, the test is known to have come out so."""
        before = self.facts
        self.facts = before | set(facts(test, truth))
        try:
            yield
        finally:
            self.facts = before

    def assume(self, test: Expr, truth: bool) -> None:
        """From here on the test is known to have come out so."""
        self.facts = self.facts | set(facts(test, truth))

    @contextmanager
    def scope(self) -> Iterator[None]:
        """What is assumed inside is forgotten after."""
        before = self.facts
        try:
            yield
        finally:
            self.facts = before

    def may_be_stuck(self, node: Expr) -> bool:
        """Whether evaluating a node could fail; cautious."""
        return any(not isinstance(inner, HARMLESS) for inner in everything(node))

    def is_known(self, value: Expr, option: FiniteType) -> bool:
        """Whether a value is known to be of an option of its type."""
        return (value, option) in self.facts


def facts(test: Expr, truth: bool) -> Iterator[Fact]:
    """Which options values are known to have where a test came out so."""
    if isinstance(test, Not):
        yield from facts(test.operand, not truth)
    elif isinstance(test, And if truth else Or):
        for operand in test.operands:
            yield from facts(operand, truth)
    elif isinstance(test, Is):
        kind = test.value.type
        if truth:
            yield test.value, test.option
        elif isinstance(kind, UnionType):
            rest = [option for option in kind.options if option != test.option]
            if len(rest) == 1:
                yield test.value, rest[0]


def chosen(test: Value, then: Value, other: Value) -> str:
    """The conditional expression of C."""
    return f"{test.within(CHOICE + 1)} ? {then.within(CHOICE)} : {other.within(CHOICE)}"


def shifted(key: Value, low: int) -> str:
    """The place of an integer among those from `low` on."""
    if low == 0:
        return key.text
    return f"{key.within(SUM)} {'-' if low > 0 else '+'} {abs(low)}"
