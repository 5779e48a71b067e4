"""Shows from the source that a new definition of a property implies the old one, as `old and extra` does.

Both bodies become formulas whose atoms are pieces of source. The rules hold for any meaning of the atoms, so the answer is
sound if equal source has the same meaning in both versions, which the caller must establish. Properties are pure, so a
local variable may be replaced by its definition. Anything else that is not understood makes the answer False.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping, Sequence
from copy import deepcopy
from typing import Any

Formula = tuple[Any, ...]
"""An operator and its operands. Those of "all" and "any" are the source of a domain, and a formula."""

Scope = Mapping[str, ast.expr]

_TRUE, _FALSE = ("and",), ("or",)
_DUALS = {"and": "or", "or": "and", "all": "any", "any": "all", "atom": "not", "not": "atom"}
_VALUES = frozenset(
    {"len", "sum", "min", "max", "sorted", "set", "list", "tuple", "frozenset", "dict", "all", "any"}
)
"""Calls that cannot return an iterator, which a second use would find exhausted."""


class _Unknown(Exception):
    """A statement has no translation."""


def strengthens(
    old: ast.FunctionDef, new: ast.FunctionDef, calls_old: Callable[[ast.expr], bool], *, is_temporal: bool
) -> bool:
    """True if `new` implies `old`. `calls_old` recognises a reference to a method that is the old definition."""
    names = [[each.arg for each in node.args.args] for node in (old, new)]
    bodies = [node.body[ast.get_docstring(node) is not None :] for node in (old, new)]
    shared = 0
    # Statements that both begin with give the same locals in both, even if they loop.
    while names[0] == names[1] and all(body[shared + 1 :] for body in bodies):
        first, second = (body[shared] for body in bodies)
        if ast.dump(first) != ast.dump(second) or not isinstance(
            first, ast.Assign | ast.AnnAssign | ast.For | ast.Expr
        ):
            break
        if any(isinstance(node, ast.Return) for node in ast.walk(first)):
            break
        shared += 1
    scopes = [{name: ast.Name(f"${index}") for index, name in enumerate(each)} for each in names]
    try:
        before = _Translator(is_temporal).read_block(bodies[0][shared:], scopes[0], _FALSE)
        translator = _Translator(is_temporal, None if shared else (calls_old, before, len(names[0])))
        return _implies(translator.read_block(bodies[1][shared:], scopes[1], _FALSE), before)
    except _Unknown:
        return False


def _implies(new: Formula, old: Formula) -> bool:
    if new == old:
        return True
    if old[0] == "and":
        return all(_implies(new, part) for part in old[1:])
    if new[0] == "or":
        return all(_implies(part, old) for part in new[1:])
    if new[0] in ("all", "any") and new[:2] == old[:2]:
        return _implies(new[2], old[2])
    return (new[0] == "and" and any(_implies(part, old) for part in new[1:])) or (
        old[0] == "or" and any(_implies(new, part) for part in old[1:])
    )


def _negate(formula: Formula) -> Formula:
    operator, *operands = formula
    return _DUALS[operator], *(_negate(each) if isinstance(each, tuple) else each for each in operands)


def _join(operator: str, *operands: Formula) -> Formula:
    if (_DUALS[operator],) in operands:
        return (_DUALS[operator],)
    flat = [part for each in operands for part in (each[1:] if each[0] == operator else [each])]
    return flat[0] if len(flat) == 1 else (operator, *flat)


def _choose(test: Formula, then: Formula, otherwise: Formula) -> Formula:
    if then == _FALSE or otherwise == _FALSE:
        return _join("and", _negate(test), otherwise) if then == _FALSE else _join("and", test, then)
    return _join("and", _join("or", _negate(test), then), _join("or", test, otherwise))


class _Translator:
    """Bound variables are named by their depth, so that none is captured and their names do not matter."""

    def __init__(
        self, is_temporal: bool, old: tuple[Callable[[ast.expr], bool], Formula, int] | None = None
    ) -> None:
        self._is_temporal, self._old, self._depth = is_temporal, old, 0

    def read_block(self, body: Sequence[ast.stmt], scope: Scope, end: Formula) -> Formula:
        """`end` is the value if no statement returns."""
        match body:
            case [] | [ast.Continue(), *_]:
                return end
            case [ast.Return(ast.expr() as value), *_] if end == _FALSE or ast.unparse(value) == "False":
                return self.read(value, scope)
            case [
                ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value),
                *rest,
            ]:
                is_lazy = isinstance(value, ast.GeneratorExp) or (
                    isinstance(value, ast.Call) and ast.unparse(value.func) not in _VALUES
                )
                is_old = isinstance(value, ast.Call) and self._old is not None and self._old[0](value.func)
                if not self._depth and (self._is_temporal or is_old or not is_lazy):
                    return self.read_block(rest, {**scope, name: self._close(value, scope)}, end)
            case [ast.If(test, then, otherwise), *rest]:
                branches = (self.read_block([*each, *rest], scope, end) for each in (then, otherwise))
                return _choose(self.read(test, scope), *branches)
            case [ast.For(target, domain, inner, []), *rest]:
                loop = self._quantify(
                    "all", target, domain, scope, lambda x: self.read_block(inner, x, _TRUE)
                )
                # After the loop, its variables have values that no other definition can name.
                after = {x.id: ast.Name(f"?{id(x)}") for x in ast.walk(target) if isinstance(x, ast.Name)}
                return _join("and", loop, self.read_block(rest, {**scope, **after}, end))
        raise _Unknown

    def read(self, node: ast.expr, scope: Scope) -> Formula:
        match node:
            case ast.Constant(bool(value)):
                return _TRUE if value else _FALSE
            case ast.Name(name) if name in scope and not isinstance(scope[name], ast.Name):
                return self.read(scope[name], {})
            case ast.BinOp(left, ast.BitAnd(), right) if self._is_temporal:
                return _join("and", self.read(left, scope), self.read(right, scope))
            case ast.Call(ast.Name("all_of"), parts, []) if self._is_temporal and "all_of" not in scope:
                return _join("and", *(self.read(part, scope) for part in parts))
            case ast.BoolOp(operator, parts) if not self._is_temporal:
                return _join(type(operator).__name__.lower(), *(self.read(part, scope) for part in parts))
            case ast.UnaryOp(ast.Not(), operand):
                return _negate(self.read(operand, scope))
            case ast.IfExp(test, then, otherwise):
                return _choose(*(self.read(each, scope) for each in (test, then, otherwise)))
            case ast.Compare(left, [first, *others], [middle, *rest]) if others:
                halves = ast.Compare(left, [first], [middle]), ast.Compare(middle, others, rest)
                return _join("and", *(self.read(each, scope) for each in halves))
            case ast.Call(ast.Name("all" | "any" as name), [argument], []) if name not in scope:
                if isinstance(argument, ast.List | ast.Tuple) and not any(
                    isinstance(x, ast.Starred) for x in argument.elts
                ):
                    return _join(
                        "and" if name == "all" else "or", *(self.read(x, scope) for x in argument.elts)
                    )
                if isinstance(argument, ast.GeneratorExp | ast.ListComp):
                    return self._read_clauses(name, argument.generators, argument.elt, scope)
            case ast.Call(method, arguments, []) if self._old is not None and self._old[0](method):
                passed = [ast.unparse(self._close(each, scope)) for each in arguments]
                if passed == [f"${index}" for index in range(1, self._old[2])] and not self._depth:
                    return self._old[1]
        return "atom", ast.unparse(self._close(node, scope))

    def _read_clauses(
        self, name: str, clauses: Sequence[ast.comprehension], item: ast.expr, scope: Scope
    ) -> Formula:
        def read_body(inner: Scope) -> Formula:
            body = (
                self._read_clauses(name, clauses[1:], item, inner) if clauses[1:] else self.read(item, inner)
            )
            tests = [self.read(test, inner) for test in clauses[0].ifs]
            return _join("or", *map(_negate, tests), body) if name == "all" else _join("and", *tests, body)

        return self._quantify(name, clauses[0].target, clauses[0].iter, scope, read_body)

    def _quantify(
        self,
        name: str,
        target: ast.expr,
        domain: ast.expr,
        scope: Scope,
        read_body: Callable[[Scope], Formula],
    ) -> Formula:
        variables = [node.id for node in ast.walk(target) if isinstance(node, ast.Name)]
        inner = {**scope, **{each: ast.Name(f"${self._depth}.{n}") for n, each in enumerate(variables)}}
        header = f"{ast.unparse(self._close(target, inner))} in {ast.unparse(self._close(domain, scope))}"
        self._depth += 1
        body = read_body(inner)
        self._depth -= 1
        return name, header, body

    def _close(self, node: ast.expr, scope: Scope) -> ast.expr:
        closed: ast.expr = _Substitution(scope).visit(deepcopy(node))
        return closed


class _Substitution(ast.NodeTransformer):
    """Replaces locals. A variable that an expression binds gets a name that no source has, so that it captures none."""

    def __init__(self, scope: Scope, depth: int = 0) -> None:
        self._scope, self._depth = scope, depth

    def visit(self, node: Any) -> Any:
        if isinstance(node, ast.NamedExpr):
            raise _Unknown
        if isinstance(node, ast.Name):
            return self._scope.get(node.id, node)
        if isinstance(node, ast.Lambda):
            self.generic_visit(node.args)
            parameters = [each for each in ast.iter_child_nodes(node.args) if isinstance(each, ast.arg)]
            inner = self._bind([each.arg for each in parameters])
            for each in parameters:
                each.arg = ast.unparse(inner._scope[each.arg])
            node.body = inner.visit(node.body)
            return node
        inner = self
        for clause in getattr(node, "generators", ()):
            clause.iter = inner.visit(clause.iter)
            inner = inner._bind([each.id for each in ast.walk(clause.target) if isinstance(each, ast.Name)])
            clause.target, clause.ifs = inner.visit(clause.target), [*map(inner.visit, clause.ifs)]
        if inner is self:
            return self.generic_visit(node)
        for name in {"elt", "key", "value"}.intersection(node._fields):
            setattr(node, name, inner.visit(getattr(node, name)))
        return node

    def _bind(self, names: Sequence[str]) -> _Substitution:
        fresh = {name: ast.Name(f"%{self._depth}.{index}") for index, name in enumerate(names)}
        return _Substitution({**self._scope, **fresh}, self._depth + 1)
