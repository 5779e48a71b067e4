"""Finds the parts of a loop's accumulators that its body reads and writes.

The analysis follows each accumulator through the body. It may report a read or a write that cannot happen, but misses
none: an expression that it does not understand reads its operands whole, and storing its result is an assignment.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from enum import Enum, auto

from attrs import evolve, frozen

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, Fold, Local
from checker.compiler.ir.program import Function
from checker.compiler.ir.scopes import free_variables, scoped_operands
from checker.compiler.ir.traversal import map_operands
from checker.lang.types import FiniteType, IntType, MapType, RecordType, SeqType, SetType, UnionType


@frozen
class Key:
    """A step to an entry of a map or a member of a set. `value` is None unless the loop's item determines it."""

    value: Expr | None


@frozen
class Option:
    """A step into one option of a union. With None, a step to the information which option the union holds."""

    type: FiniteType | None


Path = tuple[str | Key | Option, ...]
"""An accumulator's name, and the fields, keys and options that lead to a part of it."""


class Change(Enum):
    """How a write combines the old value with another."""

    ASSIGN = auto()
    INSERT = auto()
    REMOVE = auto()
    APPEND = auto()
    ADD = auto()
    MIN = auto()
    MAX = auto()
    AND = auto()
    OR = auto()


Write = tuple[Path, Change]


@frozen
class Part:
    """The part of an accumulator at `path`, after some writes."""

    path: Path
    writes: tuple[Write, ...] = ()


@frozen
class Other:
    """The value of any other expression."""

    node: Expr


@frozen
class Items:
    """A tuple that the body builds."""

    items: tuple[Cases, ...]


Cases = tuple[Part | Other | Items, ...]
"""What a value may be, on the different paths through the body."""


@frozen
class Appended:
    """An item that may be appended to a list. For a record, `first_field` is defined like the value of a `Key`."""

    type: FiniteType
    first_field: Expr | None = None


@frozen
class _Variable:
    """`definition` computes the variable from the loop's item and from variables outside the loop, if possible.

    `binding` is the expression to which the variable is bound, with the scope of that expression.
    """

    cases: Cases
    definition: Expr | None = None
    binding: tuple[Expr, _Scope] | None = None


_Scope = Mapping[str, _Variable]


def may_overlap(left: Path, right: Path) -> bool:
    """True if one path may lead to a part of the other, given that any two keys may be equal."""
    for a, b in zip(left, right, strict=False):
        are_alike = isinstance(a, Key) or (isinstance(a, Option) and Option(None) not in (a, b))
        if a != b and not are_alike:
            return False
    return True


class Effects:
    """The effects of one iteration. The bound names of the loop must be distinct from each other and its free ones."""

    def __init__(self, fold: Fold, functions: Mapping[str, Function]) -> None:
        self.reads: list[Path] = []
        self.short_circuits: list[Write] = []  # these parts decide whether an operand is evaluated
        self.stored: dict[Path, set[nodes.Literal | None]] = defaultdict(set)  # None unless it is a constant
        self.appended: dict[Path, list[Appended]] = defaultdict(list)
        self._functions = functions
        self._types: dict[object, FiniteType] = {
            name: value.type for name, value in zip(fold.accumulators, fold.initial, strict=True)
        }
        self.results = self._visit(
            fold.body, {name: _Variable((Part((name,)),)) for name in fold.accumulators}
        )

    def store(self, path: Path, cases: Cases) -> tuple[Write, ...]:
        """Return the writes that storing a value at a path amounts to."""
        writes: list[Write] = []
        for case in cases:
            if isinstance(case, Part) and case.path == path and Key(None) not in path:
                writes += case.writes
            else:
                self._read((case,))
                writes.append((path, Change.ASSIGN))
                node = case.node if isinstance(case, Other) else None
                self.stored[path].add(node if isinstance(node, nodes.Literal) else None)
        return tuple(dict.fromkeys(writes))

    def _read(self, cases: Cases, *steps: Key | Option) -> None:
        for case in cases:
            if isinstance(case, Part):
                self.reads.append((*case.path, *steps))
            elif isinstance(case, Items):
                for item in case.items:
                    self._read(item)

    def _visit(self, node: Expr, scope: _Scope) -> Cases:
        match node:
            case Local(name) if name in scope:
                return scope[name].cases
            case nodes.Stuck():
                return ()
            case nodes.Let(name, value, body):
                return self._visit(body, {**scope, name: self._bind(value, scope)})
            case nodes.If(test, then, other):
                self._read(self._visit(test, scope))
                return _merge((*self._visit(then, scope), *self._visit(other, scope)))
            case nodes.Call(name, arguments):
                function = self._functions[name]
                pairs = zip(function.parameters, arguments, strict=True)
                return self._visit(function.body, {p.name: self._bind(value, scope) for p, value in pairs})
            case nodes.MakeTuple(items):
                return (Items(tuple(self._visit(item, scope) for item in items)),)
            case nodes.MakeRecord(values, type=RecordType(fields=fields)):
                parts = {
                    name: self._visit(value, scope) for name, value in zip(dict(fields), values, strict=True)
                }
                return (self._rebuild(node, parts),)
            case nodes.Item(whole, position):
                cases = self._visit(whole, scope)
                self._read(tuple(case for case in cases if isinstance(case, Part)))
                return _merge(
                    item
                    for c in cases
                    for item in (c.items[position] if isinstance(c, Items) else (Other(node),))
                )
            case Fold():
                return self._visit_loop(node, scope)
        if (subject := _subject(node)) is not None:
            return _merge(self._apply(node, case, scope) for case in self._visit(subject, scope))
        for operand, bound in scoped_operands(node):
            inner = {name: _Variable((Other(Local(name, type=type_)),)) for name, type_ in bound}
            self._read(self._visit(operand, {**scope, **inner}))
        return (Other(node),)

    def _rebuild(self, node: Expr, fields: Mapping[str, Cases]) -> Part | Other:
        """Treat a new record as an update of the one from which it takes a field of the same name."""
        for name, cases in fields.items():
            for case in cases:
                if (
                    isinstance(case, Part)
                    and len(case.path) == 2
                    and case.path[1] == name
                    and self._types[case.path[0]] == node.type
                ):
                    stores = (self.store((case.path[0], field), new) for field, new in fields.items())
                    return _after(Part(case.path[:1]), (write for writes in stores for write in writes))
        self._read(_merge(case for cases in fields.values() for case in cases))
        return Other(node)

    def _bind(self, value: Expr, scope: _Scope) -> _Variable:
        return _Variable(self._visit(value, scope), _define(value, scope), (value, scope))

    def _apply(self, node: Expr, subject: Part | Other | Items, scope: _Scope) -> Part | Other | Items:
        """Return the value of an expression that selects from its subject or updates it."""
        if isinstance(subject, Part):
            path = subject.path
            match node:
                case nodes.Update(_, changes):
                    stores = (self.store((*path, name), self._visit(new, scope)) for name, new in changes)
                    return _after(subject, (write for writes in stores for write in writes))
                case nodes.Put(_, key, new):
                    self._read(self._visit(key, scope))
                    return _after(
                        subject, self.store((*path, Key(_define(key, scope))), self._visit(new, scope))
                    )
        operands = [operand for operand, _ in scoped_operands(node)]
        for operand in operands[:1] if isinstance(node, nodes.Member) else operands[1:]:
            self._read(self._visit(operand, scope))
        if isinstance(subject, Part):
            return self._select(node, subject, scope)
        self._read((subject,))
        return Other(node)

    def _select(self, node: Expr, part: Part, scope: _Scope) -> Part | Other:
        path = part.path
        match node:
            case nodes.Field(_, name):
                return evolve(part, path=(*path, name))
            case nodes.Get(_, key):
                return evolve(part, path=(*path, Key(_define(key, scope))))
            case nodes.As() | nodes.Is():
                self._read((part,), Option(None))
                return (
                    evolve(part, path=(*path, Option(node.type)))
                    if isinstance(node, nodes.As)
                    else Other(node)
                )
            case nodes.Coerce(type=UnionType()) if isinstance(path[-1], Option):
                return evolve(part, path=path[:-1])
            case nodes.Coerce(value, type=SetType() | SeqType()) if type(value.type) is type(node.type):
                return part
            case nodes.Member(item, collection):
                if isinstance(collection.type, SetType):  # the keys of a map never change
                    self._read((part,), Key(_define(item, scope)))
                return Other(node)
            case nodes.SetOperation(operator, _, others):
                items = others.items if isinstance(others, nodes.MakeSet) else ()
                member = Key(_define(items[0], scope) if len(items) == 1 else None)
                return _after(part, [((*path, member), Change.INSERT if operator == "|" else Change.REMOVE)])
            case nodes.Extreme(which):
                return _after(part, [(path, Change.MIN if which == "min" else Change.MAX)])
            case _ if type(node) in _CHANGES:
                if isinstance(node, nodes.And | nodes.Or):
                    self.short_circuits.append((path, _CHANGES[type(node)]))
                elif isinstance(node, nodes.Concat):
                    self.appended[path] += (
                        item for more in node.parts[1:] for item in _list_items(more, scope)
                    )
                return _after(part, [(path, _CHANGES[type(node)])])
        self._read((part,))
        return Other(node)

    def _visit_loop(self, node: Fold, scope: _Scope) -> Cases:
        """Visit an inner loop. Its body's writes may happen any number of times."""
        self._read(self._visit(node.domain, scope))
        unknown: Cases = (Other(node),)
        starts = [self._visit(value, scope) for value in node.initial]
        for index, cases in enumerate(starts):
            if len(cases) != 1 or not isinstance(cases[0], Part):
                self._read(cases)
                starts[index] = unknown
        while True:  # one accumulator may pass its writes to another, which shows only in the next iteration
            inner = {**scope, node.name: _Variable(unknown)}
            inner |= zip(node.accumulators, map(_Variable, starts), strict=True)
            if node.until is not None:
                self._read(self._visit(node.until, inner))
            results = self._visit(node.body, inner)
            self._read(tuple(case for case in results if isinstance(case, Part)))
            ends: list[Cases] = []
            for index, (start,) in enumerate(starts):
                cases = _merge(
                    c for r in results for c in (r.items[index] if isinstance(r, Items) else unknown)
                )
                if isinstance(start, Part):
                    ends.append((_after(start, self.store(start.path, cases)),))
                else:
                    self._read(cases)
                    ends.append(unknown)
            if ends == starts:
                return (Items(tuple(ends)),)
            starts = ends


_CHANGES: dict[type[Expr], Change] = {
    nodes.Concat: Change.APPEND,
    nodes.Arithmetic: Change.ADD,
    nodes.And: Change.AND,
    nodes.Or: Change.OR,
}


def _subject(node: Expr) -> Expr | None:
    """Return the operand that an expression selects from or updates, if it does either."""
    match node:
        case nodes.Member(_, collection) if isinstance(collection.type, SetType | MapType):
            return collection
        case (
            nodes.Field(first)
            | nodes.Update(first)
            | nodes.Get(first)
            | nodes.Put(first)
            | nodes.As(first)
            | nodes.Is(first)
            | nodes.Coerce(first)
            | nodes.SetOperation("|" | "-", first)
            | nodes.Arithmetic("+" | "-", first)
            | nodes.Concat([first, *_])
            | nodes.And([first, *_])
            | nodes.Or([first, *_])
            | nodes.Extreme(_, [first, *_], type=IntType())
        ):
            return first
    return None


def _after(part: Part, writes: Iterable[Write]) -> Part:
    return Part(part.path, tuple(dict.fromkeys((*part.writes, *writes))))


def _merge(cases: Iterable[Part | Other | Items]) -> Cases:
    """Combine the cases for one path, so that their number does not double at each branch."""
    merged: dict[object, Part | Other | Items] = {}
    for case in cases:
        if isinstance(case, Part):
            earlier = merged.get(case.path)
            merged[case.path] = _after(earlier, case.writes) if isinstance(earlier, Part) else case
        else:
            merged[id(case.node if isinstance(case, Other) else case)] = case
    return tuple(merged.values())


def _list_items(node: Expr, scope: _Scope, *, is_item: bool = False) -> Iterator[Appended]:
    """Describe the items that a sequence may have, or with `is_item`, the value itself."""
    match node:
        case Local(name) if name in scope and (binding := scope[name].binding):
            yield from _list_items(*binding, is_item=is_item)
        case nodes.Let(name, value, body):
            variable = _Variable((), _define(value, scope), (value, scope))
            yield from _list_items(body, {**scope, name: variable}, is_item=is_item)
        case nodes.Coerce(value):
            yield from _list_items(value, scope, is_item=is_item)
        case nodes.MakeSeq(items) | nodes.MakeTuple(items) if not is_item:
            for item in items:
                yield from _list_items(item, scope, is_item=True)
        case nodes.MakeRecord([first, *_]) if is_item:
            yield Appended(node.type, _define(first, scope))
        case _:
            yield Appended(node.type.item if isinstance(node.type, SeqType) and not is_item else node.type)


def _define(node: Expr, scope: _Scope) -> Expr | None:
    """Rewrite an expression without the variables of the loop's body; None if one of them has no definition."""
    if isinstance(node, Local):
        return scope[node.name].definition if node.name in scope else node
    if any(name in scope and scope[name].definition is None for name in free_variables(node)):
        return None
    if isinstance(node, nodes.Let):
        return _define(node.body, {**scope, node.name: _Variable((), _define(node.value, scope))})
    definitions = {
        id(operand): None if bound else _define(operand, scope) for operand, bound in scoped_operands(node)
    }
    if None in definitions.values():  # moving a definition under a binder could capture its variables
        return None
    return map_operands(node, lambda operand: definitions[id(operand)] or operand)
