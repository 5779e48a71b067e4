"""Which constants of a model a proof for any size leaves free, and what types that name them say.

The size of each sort is free.  So is a number that is the upper bound of a type, such as `max_ballot` in
`Between(0, "max_ballot")`, unless a bound uses it in other ways, the condition of an action names it, or it is an assumption
(`Relaxed`), which not every value satisfies.  A constant marked `Provided` is free too, and then a proof is about the
values for which that condition holds.  All other constants keep their values, and the report names them.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Any

from attrs import evolve, field, frozen

from checker.compiler.ir import nodes
from checker.compiler.ir.program import Program
from checker.compiler.ir.walk import everything
from checker.lang import source
from checker.lang.arithmetic import evaluate_condition
from checker.lang.bounds import Provided, SizeOf
from checker.lang.declarations import Declaration
from checker.lang.errors import SpecError
from checker.lang.hints import Place, field_hints
from checker.lang.marks import marked_methods
from checker.lang.model import Model, constants_of
from checker.lang.relaxed import marks_of_constants, relaxed_constants
from checker.lang.types import FiniteType, IntType, MapType
from checker.lang.values import Sort
from checker.proofs.first_order.outside import CODE, Outside
from checker.proofs.first_order.quorum_sizes import Quorums, QuorumSizes

BoundOf = tuple[str, int]
"""A constant, and what is added to it; without a name the number alone."""


@frozen
class FreeConstants:
    """The constants without a value: sizes of sorts, numbers that are upper bounds, and sizes of quorums."""

    sizes: dict[str, type[Sort]]
    highest: dict[str, int | None]
    """Each with the least value that its own type allows."""
    quorums: dict[str, Quorums] = field(factory=dict)
    """Numbers that say how many members make a quorum."""
    conditions: tuple[str, ...] = ()
    """What holds of the constants: a proof is about no other values."""
    quorum_sizes: QuorumSizes = field(factory=QuorumSizes, eq=False)
    values: Mapping[str, Any] = field(factory=dict, eq=False)
    """The values of all constants in the model as it was given."""
    unread: frozenset[str] = frozenset()
    """Free bounds that cut nothing off: a behaviour that exceeds one is a behaviour of a larger instance."""

    def __contains__(self, name: object) -> bool:
        return name in self.sizes or name in self.highest or name in self.quorums

    @property
    def names(self) -> tuple[str, ...]:
        """All of them, sizes first."""
        return (*self.sizes, *self.quorums, *self.highest)

    def bounds(self, kind: IntType) -> tuple[BoundOf | None, BoundOf | None]:
        """The bounds of an integer; None for a side without one.  Raises `Outside` for arithmetic with free constants."""
        if not any(name in self for name in named_in(kind.text)):
            return (
                None if kind.low is None else ("", kind.low),
                None if kind.high is None else ("", kind.high),
            )
        written = _written(kind.text)
        if written is None or [self._value(one) for one in written] != [kind.low, kind.high]:
            raise Outside(
                f"the bound `{kind}`", 'Write one bound that names one constant: Between(0, "max_ballot").'
            )
        low, high = (one if one[0] in self else ("", self._value(one)) for one in written)
        return low, high

    def _value(self, bound: BoundOf) -> int:
        name, added = bound
        return added + (int(self.values[name]) if name else 0)


def free_constants(declaration: Declaration) -> FreeConstants:
    """The constants that a proof for any size leaves free.

    Raises SpecError where which actions there are depends on them.
    """
    cls = type(declaration.model)
    sizes = {
        name: mark.sort
        for name, hint in field_hints(cls).items()
        for mark in getattr(hint, "__metadata__", ())
        if isinstance(mark, SizeOf)
    }
    kinds = {one.name: one.type for one in declaration.constants}
    used = [kind for kind in _types(declaration) if isinstance(kind, IntType) and kind.text]
    asked = {name for _, role in marked_methods(cls).values() for name in named_in(role.when or "")}
    conditions = _conditions(declaration.model)
    quorums = {name: _quorums(name, text, sizes) for name, text in conditions.items() if name not in sizes}
    kept = {*sizes, *quorums, *asked, *relaxed_constants(cls)}
    highest: dict[str, int | None] = {}
    for name, kind in kinds.items():
        if name not in kept and isinstance(kind, IntType) and _only_highest(name, used):
            highest[name] = _least(kind, kinds)
    texts = tuple(dict.fromkeys(conditions.values()))
    free = (*sizes, *quorums, *highest)
    lowest = {
        name: _least(kind, kinds)
        for name, kind in kinds.items()
        if name in free and isinstance(kind, IntType)
    }
    values = {one.name: one.value for one in declaration.constants}
    fixed = {name: value for name, value in values.items() if name not in free}
    found = FreeConstants(sizes, highest, quorums, texts, QuorumSizes(texts, lowest, fixed), values)
    _require_same_actions(declaration, found)
    return found


def with_unread(free: FreeConstants, declaration: Declaration, program: Program) -> FreeConstants:
    """The same constants, and which free bounds among them are only upper bounds of values in the state."""
    if declaration.refinements:  # the abstract model gets the constants, and may read any of them
        return free
    transitions = (*program.initial, *program.actions)
    choices = [choice for transition in transitions for choice in transition.choices]
    bodies = [one.body for one in transitions] + [one.body for one in program.functions]
    bodies += [*program.conditions(), *(choice.domain for choice in choices if choice.domain is not None)]
    expressions = [node for body in bodies for node in everything(body)]
    # A type is read where its values are enumerated or tested: parameters, `every`, keys of maps, other constants.
    visible = [one.type for one in choices] + [one.type for one in declaration.constants]
    visible += [node.type for node in expressions if isinstance(node, nodes.Every)]
    kinds = _inside([program.state, *(node.type for node in expressions)])
    visible += [kind.key for kind in kinds if isinstance(kind, MapType)]
    texts = [*free.conditions, *(getattr(kind, "text", "") for kind in _inside(visible))]
    texts += [getattr(kind, "text", "") for kind in _inside([program.state]) if not isinstance(kind, IntType)]
    read = {node.name for node in expressions if isinstance(node, nodes.Constant)}
    return evolve(free, unread=frozenset(free.highest).difference(read, *map(named_in, texts)))


def _least(kind: IntType, constants: Container[str]) -> int | None:
    """The least value of a type; None where that depends on constants, and is known for the model's own values alone."""
    return None if any(name in constants for name in named_in(kind.text)) else kind.low


def _conditions(model: Model[Any]) -> dict[str, str]:
    """The conditions of constants marked `Provided`; none where the model's own values do not satisfy them.

    A class that gives another default need not mark the constant again.
    """
    cls = type(model)
    found = {name: mark.condition for _, name, mark in marks_of_constants(cls, Provided)}
    place = Place(f"a condition over the constants of `{cls.__name__}`", lambda: source.at_class(cls))
    values = constants_of(model)
    return found if all(evaluate_condition(one, values, place) for one in found.values()) else {}


def _quorums(name: str, condition: str, sizes: Mapping[str, type[Sort]]) -> Quorums:
    """The quorums that have as many members as a constant says: those of the sort that its condition names."""
    named = sorted(named_in(condition) & set(sizes))
    if len(named) != 1:
        raise SpecError(
            CODE,
            f"the condition of `{name}`, {condition!r}, does not say of which sort it counts the members",
            why="A constant that has any value is compared with the size of a sort.",
            instead=f'Name one size: Provided("{name} <= {next(iter(sizes), "nodes")}").',
        )
    return Quorums(named[0], name)


def _only_highest(name: str, used: Iterable[IntType]) -> bool:
    """Whether a constant is the upper bound of a type, and nothing else of any."""
    naming = [kind.text for kind in used if name in named_in(kind.text)]
    plain = [_written(text) for text in naming]
    return bool(naming) and all(
        each is not None and each[0][0] == "" and each[1][0] == name for each in plain
    )


def named_in(text: str) -> set[str]:
    """The identifiers in a bound or a condition, among them all constants that it names."""
    return set(re.findall(r"[^\W\d]\w*", text))


def _written(text: str) -> tuple[BoundOf, BoundOf] | None:
    """The two bounds of a text such as "0 .. max_ballot + 1", where they are so simple."""
    sides = text.split(" .. ")
    if len(sides) != 2:
        return None
    low, high = map(_simple, sides)
    return None if low is None or high is None else (low, high)


def _simple(text: str) -> BoundOf | None:
    try:
        node: Any = ast.parse(text.strip(), mode="eval").body
    except SyntaxError:
        return None
    match node:
        case ast.Constant(value=int() as value):
            return "", value
        case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int() as value)):
            return "", -value
        case ast.Name(id=name):
            return name, 0
        case ast.BinOp(left=ast.Name(id=name), op=ast.Add(), right=ast.Constant(value=int() as value)):
            return name, value
        case ast.BinOp(left=ast.Name(id=name), op=ast.Sub(), right=ast.Constant(value=int() as value)):
            return name, -value
    return None


def _types(declaration: Declaration) -> Iterator[FiniteType]:
    """All types inside the state and the parameters."""
    actions = (*declaration.initial, *declaration.actions)
    return _inside([declaration.state, *(one.type for action in actions for one in action.parameters)])


def contains(kind: FiniteType, *classes: type[Any]) -> bool:
    """Whether a type is of one of some classes, or has such a type inside."""
    return any(isinstance(one, classes) for one in _inside([kind]))


def _inside(kinds: Iterable[FiniteType]) -> Iterator[FiniteType]:
    """Some types, and all types inside them."""
    waiting = list(kinds)
    seen: set[int] = set()
    while waiting:
        kind = waiting.pop()
        if id(kind) in seen:
            continue
        seen.add(id(kind))
        yield kind
        waiting += parts_of(kind)


def parts_of(kind: FiniteType) -> list[FiniteType]:
    """The types that a type is made of."""
    found: list[FiniteType] = []
    for name in ("options", "items", "fields"):
        for part in getattr(kind, name, ()):
            found.append(part[1] if name == "fields" else part)
    return found + [getattr(kind, name) for name in ("item", "key", "value") if hasattr(kind, name)]


def _require_same_actions(declaration: Declaration, free: FreeConstants) -> None:
    for name, (_, role) in marked_methods(type(declaration.model)).items():
        when = role.when
        named = sorted(named_in(when) & set(free.names)) if isinstance(when, str) else []
        if named:
            raise SpecError(
                "prove/any-size",
                f"whether there is an action `{name}` depends on `{named[0]}`, which has any value here",
                why="A proof for any size is about one set of actions.",
                instead=f"Ask for the condition {when!r} inside the action.",
            )
