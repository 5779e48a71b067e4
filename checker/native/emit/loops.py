"""Emits C `for` loops, including loops over all values of a type.

Invariant: such a loop counts through the values and visits each once, without building a collection of them.
"""

from __future__ import annotations

from collections.abc import Callable

from attrs import evolve

from checker.compiler.ir.nodes import Local, MakeRecord, MakeTuple
from checker.lang.errors import SpecError
from checker.lang.types import FiniteType, IntType, RecordType, TupleType
from checker.native.emit.body import Body
from checker.native.emit.value import Value, at_pointer
from checker.native.emit.writer import without_last_jump
from checker.native.layout.shapes import LARGEST_UNIVERSE
from checker.native.layout.shapes import size as size_of

Inside = Callable[[], None]


def loop(body: Body, head: str, emit_body: Inside) -> None:
    """Emit a `for` loop with the given header. `emit_body` emits its body."""
    body.loops += 1
    with body.scope(), body.writer.block(f"for ({head})"):
        emit_body()
        without_last_jump(body.writer.lines, "continue;")
    body.loops -= 1


def counted(body: Body, hint: str, low: str, end: str, emit_body: Callable[[str], None]) -> None:
    """Emit a loop from `low` up to but excluding `end`. `emit_body` receives the name of the counter."""
    name = body.names.fresh(hint)
    loop(body, f"int {name} = {low}; {name} < {end}; {name}++", lambda: emit_body(name))


def all_of(body: Body, name: str, type_: FiniteType, emit_body: Inside) -> None:
    """Emit a loop that binds `name` to each value of a type."""
    if isinstance(type_, IntType):
        _numbers(body, name, type_, emit_body)
        return
    if size_of(type_) is None:
        _part_by_part(body, name, type_, emit_body)
        return
    size = body.types.size(type_)
    if size == 0:
        return  # the type is empty, so the body never runs
    if body.types.is_own_rank(type_):

        def with_value(counter: str) -> None:
            body.known[name] = Value(counter, type_, low=0, high=size - 1, wide=False, place=counter)
            emit_body()

        counted(body, name, "0", str(size), with_value)
        return

    def with_rank(rank: str) -> None:
        text = body.operation("unrank", (type_,), rank)
        if body.types.is_scalar(type_):
            body.known[name] = evolve(body.named(Value(text, type_), name), place=rank)
        else:
            pointer = body.names.fresh(name)
            body.write(f"const {body.types.name(type_)} *{pointer} = {text};")
            body.known[name] = evolve(at_pointer(pointer, type_), place=rank)
        emit_body()

    counted(body, f"{name}_rank", "0", str(size), with_rank)


def _part_by_part(body: Body, name: str, type_: FiniteType, emit_body: Inside) -> None:
    """Emit nested loops over the fields of a record or tuple type that has too many values to rank."""
    if not isinstance(type_, RecordType | TupleType):
        raise SpecError(
            "native/too-large",
            f"`{name}` ranges over all of `{type_}`, which has more than {LARGEST_UNIVERSE} values",
            why="The native engine enumerates a type by numbering all of its values.",
            instead="Range over a collection in the state, as in one_of(State.sent); tighten the bounds; or "
            "run with --engine python.",
        )
    fields = type_.fields if isinstance(type_, RecordType) else tuple(enumerate(type_.items))
    values = tuple(Local(f"{name}_{label}", type=part) for label, part in fields)

    def build(bound_count: int) -> None:
        if bound_count < len(values):
            all_of(body, values[bound_count].name, values[bound_count].type, lambda: build(bound_count + 1))
        elif isinstance(type_, RecordType):
            body.bound(name, MakeRecord(values, type=type_))
            emit_body()
        else:
            body.bound(name, MakeTuple(values, type=type_))
            emit_body()

    build(0)


def _numbers(body: Body, name: str, type_: IntType, emit_body: Inside) -> None:
    assert type_.low is not None
    assert type_.high is not None
    low, high = type_.low, type_.high

    def with_value(counter: str) -> None:
        rank = counter if low == 0 else f"{counter} {'-' if low > 0 else '+'} {abs(low)}"
        body.known[name] = Value(counter, type_, low=low, high=high, wide=False, place=rank)
        emit_body()

    counted(body, name, str(low), str(high + 1), with_value)
