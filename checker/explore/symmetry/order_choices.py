"""Finds code that picks an item by Python's iteration order, which can break symmetry.

A set, a bag or a map of identities has an order in Python and none in the language: `next(iter(nodes))`,
`min(nodes, key=...)` where several are least, `tuple(nodes)[0]` and an unconditional `return` out of a loop over
nodes tell members apart without naming one.  They tell nobody apart where the order is that of a sequence, or where
what is gone through holds no identities; that is read from the fields that the source names.

A condition says which one is meant, as CHOOSE does: `next(n for n in nodes if leads(n))` is no choice by order as long
as one alone is like that.  Whether that is so only the law can find, in samples.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator
from opcode import opmap
from types import CodeType, FunctionType

from attrs import field, frozen

from checker.explore.symmetry.going_through import (
    Kinds,
    at_a_place,
    deciding,
    each,
    have_identities,
    is_in_order,
    one_by_one,
)
from checker.explore.symmetry.sequence_places import place_matters
from checker.lang import source
from checker.lang.types import (
    FiniteType,
    RecordType,
    SeqType,
    SortType,
    TupleType,
)

BY_KEY = {"min", "max", "sorted"}
"""Functions that leave values with equal keys in the order in which they come."""

KEEPS_ORDER = {"enumerate", "filter", "iter", "list", "map", "reversed", "sorted", "tuple", "zip"}
"""Functions whose results come in the order of what they are given."""

VIEWS = {"elements", "items", "keys", "pairs", "values"}
"""What goes through a map or a bag in the order of its keys."""

COUNTS_OFF = {
    "accumulate", "batched", "dropwhile", "enumerate", "groupby", "islice", "pairwise", "reduce", "takewhile", "zip",
}  # fmt: skip
"""Functions that give each item a place, or take them one after the other."""

CHOOSING = {"next", "pop", "list", "tuple", *BY_KEY, *COUNTS_OFF}
"""The names without which, and without a loop, nothing is chosen."""

BY_ORDER = {opmap[name] for name in ("FOR_ITER", "UNPACK_SEQUENCE", "UNPACK_EX", "LIST_EXTEND")}
"""The instructions of loops, of names that are given to several values at once, and of `[*nodes]`."""

WITHOUT_PLACES = {"<dictcomp>", "<genexpr>", "<setcomp>"}
"""Code that goes through something and makes no sequence of it."""

SEQUENCE: Kinds = (SeqType(TupleType(()), None),)
"""For a sequence whose items are unknown."""


@frozen
class Picks:
    """Finds such choices, given the types of all fields by their names."""

    fields: dict[str, Kinds] = field(factory=dict)

    def know(self, kinds: Iterable[FiniteType]) -> None:
        """Learn the fields of the records among some types."""
        for kind in kinds:
            for name, inner in kind.fields if isinstance(kind, RecordType) else ():
                self.fields[name] = tuple(dict.fromkeys((*self.fields.get(name, ()), inner)))

    def found(self, function: FunctionType) -> Iterator[tuple[str, int]]:
        """The choices in a function and in what it defines: in words, with their lines."""
        code = function.__code__
        if not _may_choose(code):
            return
        known = source.lambda_node(function) if code.co_name == "<lambda>" else source.function_node(function)
        if known is None:
            yield (
                "may take one of several by their order, and has no source to look into",
                code.co_firstlineno,
            )
            return
        reader = _Reader(self.fields, known[1])
        for node in ast.walk(known[1]):
            words = reader.choice(node) or reader.arrangement(node)
            if words is not None:
                yield words, getattr(node, "lineno", code.co_firstlineno)


def _may_choose(code: CodeType) -> bool:
    """Whether a function uses a name, or has a loop, by which a choice can be made."""
    inner = [constant for constant in code.co_consts if isinstance(constant, CodeType)]
    loops = code.co_name not in WITHOUT_PLACES and not BY_ORDER.isdisjoint(code.co_code[::2])
    return loops or bool(CHOOSING.intersection(code.co_names)) or any(map(_may_choose, inner))


class _Reader:
    """Reads one function: what its expressions go through, and in which order."""

    def __init__(self, fields: dict[str, Kinds], function: ast.AST) -> None:
        self.fields = fields
        self.bound: dict[str, list[tuple[ast.expr, bool]]] = {}
        """For each local name what is stored there, and whether it is gone through for that."""
        self.given: dict[str, ast.expr | None] = {}
        """The parameters, with their annotations."""
        self._asked: set[str] = set()
        for node in ast.walk(function):
            self._bind(node)

    def _bind(self, node: ast.AST) -> None:
        match node:
            case ast.arg():
                self.given[node.arg] = node.annotation
            case (
                ast.comprehension(target=ast.Name(id=name), iter=value)
                | ast.For(target=ast.Name(id=name), iter=value)
            ):
                self.bound.setdefault(name, []).append((value, True))
            case (
                ast.Assign(targets=[ast.Name(id=name)], value=value)
                | ast.NamedExpr(target=ast.Name(id=name), value=value)
            ):
                self.bound.setdefault(name, []).append((value, False))
            case ast.Name(id=name, ctx=ast.Store()):
                self.bound.setdefault(name, [])

    # -- what chooses --

    def choice(self, node: ast.AST) -> str | None:
        """How a node takes one of several by their order, in words; None if it does not."""
        match node:
            case ast.Call(func=ast.Name(id="next"), args=[given, *_]) if not self.in_order(given):
                return "takes one of several by `next`"
            case ast.Call(func=ast.Name(id=name), args=[given], keywords=named) if name in BY_KEY:
                if any(one.arg == "key" for one in named) and self.are_members(given):
                    return f"takes one of several by `{name}` with a key, where keys can be equal"
            case ast.Call(func=ast.Attribute(value=owner, attr="pop"), args=[]) if not self.in_order(owner):
                return "takes one of several by `pop`"
            case ast.Subscript(value=ast.Call(func=ast.Name(id=name), args=[given])) if name in KEEPS_ORDER:
                if not self.in_order(given):
                    return f"takes one of several by its place in `{name}(...)`"
            case ast.For(iter=given) if self._leaves(node) and not self.in_order(given):
                return "keeps of a loop what it came to first or last"
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name), args=given) if (
                name in COUNTS_OFF
            ):
                if any(map(self.has_none, given)):
                    return f"counts off by `{name}` what has no order"
            case ast.Assign(targets=[ast.Tuple(elts=[_, _, *_] as names)], value=given):
                rest = any(isinstance(name, ast.Starred) for name in names)
                if self.has_none(given) or (rest and not self.in_order(given)):
                    return "gives names to members by their order"
        return None

    def arrangement(self, node: ast.AST) -> str | None:
        """How a node depends on the places in a sequence that was made of what has no order, in words."""
        for part in ast.iter_child_nodes(node):
            use = place_matters(node, part)
            if use == "never" or not isinstance(part, ast.expr) or not self.is_arranged(part):
                continue
            if use == "always" or self.has_none(part):
                return "depends on places in a sequence that was made of what has no order"
        return None

    def _leaves(self, loop: ast.For) -> bool:
        """Whether a loop leaves something behind, under no condition, that depends on where it began or ended."""
        item = loop.target.id if isinstance(loop.target, ast.Name) else ""
        body = list(_whatever_comes(loop.body, item))
        returned = [node.value for node in body if isinstance(node, ast.Return)]
        kept = any(isinstance(node, ast.Assign) and _is_name(node.value, item) for node in body)
        return kept or any(not isinstance(value, ast.Constant | None) for value in returned)

    # -- what has an order --

    def in_order(self, node: ast.expr) -> bool:
        """Whether the order of an expression's items is independent of the names of identities, as far as can be seen."""
        match node:
            case ast.Tuple(elts=items) | ast.List(elts=items):
                return all(not isinstance(one, ast.Starred) or self.in_order(one.value) for one in items)
            case ast.Constant():
                return True
            case ast.GeneratorExp(generators=generators) | ast.ListComp(generators=generators):
                return any(one.ifs for one in generators) or all(
                    self.in_order(one.iter) for one in generators
                )
            case ast.Call(func=ast.Name(id="range")):
                return True
            case ast.Call(func=ast.Name(id=name), args=given) if name in KEEPS_ORDER:
                return all(self.in_order(one) for one in given if not isinstance(one, ast.Lambda))
            case ast.Call(func=ast.Attribute(value=owner, attr=name), args=[]) if name in VIEWS:
                kinds = self.kinds(owner)
                return bool(kinds) and not any(have_identities(deciding(kind)) for kind in kinds)
            case ast.BinOp(left=left, right=right) | ast.IfExp(body=left, orelse=right):
                return self.in_order(left) and self.in_order(right)
            case _:
                kinds = self._collections(node)
                return bool(kinds) and all(map(is_in_order, kinds))

    def are_members(self, node: ast.expr) -> bool:
        """Whether what an expression gives one by one is known to be members of a sort."""
        match node:
            case ast.GeneratorExp(elt=ast.Name(id=name)) | ast.ListComp(elt=ast.Name(id=name)):
                return any(through and self.are_members(value) for value, through in self.bound.get(name, ()))
            case ast.Call(func=ast.Attribute(attr="every")):
                return True
            case ast.Call(func=ast.Attribute(value=owner, attr="items" | "keys" | "pairs"), args=[]):
                return self.are_members(owner)
            case ast.Call(func=ast.Name(id=name), args=[given]) if name in {*KEEPS_ORDER, "set", "frozenset"}:
                return self.are_members(given)
            case ast.BinOp(left=left):
                return self.are_members(left)
        items = each(self.kinds(node), one_by_one)
        return not self.in_order(node) and any(isinstance(item, SortType) for item in items)

    def has_none(self, node: ast.expr) -> bool:
        """Whether what an expression gives is known to have no order but that of names."""
        match node:
            case ast.Call(func=ast.Attribute(attr="every")):
                return True
            case ast.Call(func=ast.Attribute(value=owner, attr=name), args=[]) if name in VIEWS:
                return self.has_none(owner)
            case ast.Call(func=ast.Name(id=name), args=given) if name in KEEPS_ORDER - {"filter", "sorted"}:
                return any(map(self.has_none, given))
            case ast.GeneratorExp(generators=generators) | ast.ListComp(generators=generators):
                return not any(one.ifs for one in generators) and any(
                    self.has_none(one.iter) for one in generators
                )
            case ast.Tuple(elts=items) | ast.List(elts=items):
                return any(isinstance(one, ast.Starred) and self.has_none(one.value) for one in items)
            case ast.Subscript(value=owner, slice=ast.Slice()):
                return self.has_none(owner)
            case ast.BinOp(left=left, right=right) | ast.IfExp(body=left, orelse=right):
                return self.has_none(left) or self.has_none(right)
            case ast.Name(id=name) if self._any_stored(name, self.has_none):
                return True
        return bool(self._collections(node)) and not self.in_order(node)

    def is_arranged(self, node: ast.expr) -> bool:
        """Whether an expression gives a sequence that was made of something which is not known to have an order."""
        match node:
            case ast.Name(id=name):
                return self._any_stored(name, self.is_arranged)
            case ast.Subscript(value=owner, slice=ast.Slice()):
                return self.is_arranged(owner)
            case ast.BinOp(left=left, right=right) | ast.IfExp(body=left, orelse=right):
                return self.is_arranged(left) or self.is_arranged(right)
            case ast.Call(func=ast.Name(id="list" | "tuple")) | ast.ListComp() | ast.Tuple() | ast.List():
                return not self.in_order(node)
        return False

    def _any_stored(self, name: str, asked: Callable[[ast.expr], bool]) -> bool:
        """Whether something is true of a value that is stored under a local name."""
        if name in self._asked:
            return False
        self._asked.add(name)
        try:
            return any(asked(value) for value, through in self.bound.get(name, ()) if not through)
        finally:
            self._asked.discard(name)

    def _collections(self, node: ast.expr) -> Kinds:
        """The types that an expression may have, without those that have no items."""
        return tuple(kind for kind in self.kinds(node) if not isinstance(kind, RecordType | SortType))

    def kinds(self, node: ast.expr) -> Kinds:
        """The types that an expression may have, by the names of the fields that it reads."""
        match node:
            case ast.Attribute(attr=name):
                return self.fields.get(name, ())
            case ast.Subscript(value=owner, slice=ast.Slice()):
                return self.kinds(owner)
            case ast.Subscript(value=owner):
                return each(self.kinds(owner), at_a_place)
            case ast.Name(id=name):
                return self._named(name)
            case _:
                return ()

    def _named(self, name: str) -> Kinds:
        """The types of a local name: all that is stored there, or what its annotation says."""
        if name in self.given:
            hint = self.given[name]
            text = "" if hint is None else ast.unparse(hint).strip("'\"")
            return SEQUENCE if text.startswith("tuple[") and name not in self.bound else ()
        if name in self._asked:
            return ()
        self._asked.add(name)
        try:
            stored = [
                each(self.kinds(value), one_by_one) if through else self.kinds(value)
                for value, through in self.bound.get(name, ())
            ]
        finally:
            self._asked.discard(name)
        return tuple(kind for kinds in stored for kind in kinds) if all(stored) else ()


def _is_name(node: ast.expr, name: str) -> bool:
    return isinstance(node, ast.Name) and node.id == name


def _whatever_comes(body: Iterable[ast.stmt], item: str) -> Iterator[ast.stmt]:
    """The statements of a loop that run under no condition on the item in hand."""
    for node in body:
        yield node
        if isinstance(node, ast.If) and not any(_is_name(one, item) for one in ast.walk(node.test)):  # type: ignore[arg-type]
            yield from _whatever_comes([*node.body, *node.orelse], item)
