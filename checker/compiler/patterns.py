"""Lowers `match` statements to chains of conditionals. Each pattern becomes a test and a list of bindings."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable
from typing import Any

from attrs import field, frozen

from checker.compiler import build
from checker.compiler.body import Body
from checker.compiler.comparisons import equality
from checker.compiler.conditions import Condition, among, condition, is_of
from checker.compiler.faults import outside
from checker.compiler.flavours import MIXED, MUTABLE, RANGE, flavoured, require
from checker.compiler.flow import Flow
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    Equal,
    Expr,
    Index,
    Length,
    Less,
    Literal,
    MakeTuple,
    Or,
    Slice,
    Stuck,
)
from checker.compiler.ir.typing import options
from checker.compiler.joins import Branch, branches
from checker.compiler.records import field_of
from checker.compiler.scope import Facts, Scope, both, either, impossible, path
from checker.compiler.sources import MISSING
from checker.compiler.statements import way_of
from checker.compiler.targets import as_sequence, item
from checker.lang.types import NOTHING, EnumType, NoneType, SeqType, TupleType, UnionType


@frozen
class Matched:
    """A compiled pattern: its test, the narrowing facts on success and on failure, and the names it binds."""

    test: Expr
    yes: Facts = field(factory=dict)
    no: Facts = field(factory=dict)
    names: tuple[tuple[str, Expr], ...] = ()


def match(ctx: Body, node: ast.Match, scope: Scope, flow: Flow) -> Expr:
    """Compile a `match` statement and its continuation."""
    subject = ctx.expr(node.subject, scope)
    scope = scope.settled()
    items = list(subject.items) if isinstance(subject, MakeTuple) else [subject]
    temporaries: list[tuple[str, Expr]] = []

    def store(value: Expr) -> Expr:
        if build.simple(value):
            return value
        local = ctx.names.fresh("subject")
        temporaries.append((local, value))
        return build.local(local, value)

    items = [store(value) for value in items]
    if isinstance(subject, MakeTuple):
        subject = MakeTuple(tuple(items), type=subject.type, at=subject.at)
    else:
        subject = items[0]
    result = _cases(ctx, node, subject, scope, flow)
    for name, value in reversed(temporaries):
        result = build.let(name, value, result)
    return result


def _cases(ctx: Body, node: ast.Match, subject: Expr, scope: Scope, flow: Flow) -> Expr:
    tests: list[Condition] = []
    arms: list[Branch] = []
    remaining = scope
    for case in node.cases:
        pattern = matched(ctx, case.pattern, subject, remaining)
        test = Condition(pattern.test, pattern.yes, pattern.no)
        if case.guard is not None and pattern.test != build.NO:
            test = _guarded(ctx, case.guard, pattern, remaining)
        tests.append(test)
        arms.append(Branch(case.body, remaining.knowing(test.yes), pattern.names))
        remaining = remaining.knowing(test.no)
        if test.value == build.YES or impossible(test.no):
            break
    else:
        if _all_members(subject, remaining, tests):
            tests[-1] = Condition(build.YES, tests[-1].yes)
        else:
            tests.append(Condition(build.YES))
            arms.append(Branch([], remaining))

    def choose(thunks: list[Callable[[], Expr]]) -> Expr:
        return _chain(list(zip(tests, thunks, strict=True)), ctx.at(node))

    return branches(ctx, arms, scope, flow, choose)


def _all_members(subject: Expr, scope: Scope, tests: list[Condition]) -> bool:
    """True if the cases cover every member of the subject's Enum, individually or through `|` patterns."""
    types = scope.possible(subject)
    if len(types) != 1 or not isinstance(types[0], EnumType):
        return False
    seen = set()
    for test in tests:
        for part in test.value.operands if isinstance(test.value, Or) else (test.value,):
            if (
                isinstance(part, Equal)
                and isinstance(part.right, Literal)
                and path(part.left) == path(subject)
            ):
                seen.add(part.right.value)
    return path(subject) is not None and set(types[0].cls) <= seen


def _chain(cases: list[tuple[Condition, Callable[[], Expr]]], at: Any) -> Expr:
    (test, compile_case), *others = cases
    if not others:
        return compile_case() if not impossible(test.yes) else Stuck("no case matches", type=NOTHING, at=at)
    return way_of(test, compile_case, lambda: _chain(others, at), at)


def _guarded(ctx: Body, guard: ast.expr, pattern: Matched, scope: Scope) -> Condition:
    """Combine a pattern's test with its guard. If the combination fails, nothing is narrowed."""
    inner = scope.knowing(pattern.yes).inner()
    for name, value in pattern.names:
        inner = inner.binding(name, value)
    test = condition(ctx, guard, inner)
    return Condition(
        build.conjunction([pattern.test, test.value], ctx.at(guard)), both(pattern.yes, test.yes)
    )


# -- patterns -------------------------------------------------------------------------------------


def matched(ctx: Body, node: ast.pattern, value: Expr, scope: Scope) -> Matched:
    """Compile a pattern against a value."""
    handler = _PATTERNS.get(type(node))
    if handler is None:
        raise _unknown(ctx, node)
    return handler(ctx, node, scope.view(value) if isinstance(node, ast.MatchAs) else value, scope)


def _unknown(ctx: Body, node: ast.pattern) -> Exception:
    return outside(
        "subset/pattern",
        f"this pattern ({type(node).__name__}) is outside the subset",
        "Only class, value and sequence patterns are supported.",
        "Write the condition as a guard: `case x if ...`.",
        ctx.at(node),
    )


def _as(ctx: Body, node: ast.MatchAs, value: Expr, scope: Scope) -> Matched:
    if node.pattern is None:
        return Matched(build.YES, names=((node.name, value),) if node.name is not None else ())
    inner = matched(ctx, node.pattern, value, scope)
    if node.name is None:
        return inner
    narrowed = scope.knowing(inner.yes).view(value)
    return Matched(inner.test, inner.yes, inner.no, ((node.name, narrowed), *inner.names))


def _or(ctx: Body, node: ast.MatchOr, value: Expr, scope: Scope) -> Matched:
    alternatives: list[Matched] = []
    remaining = scope
    for part in node.patterns:
        alternative = matched(ctx, part, value, remaining)
        alternatives.append(alternative)
        remaining = remaining.knowing(alternative.no)
    no: Facts = {}
    for alternative in alternatives:
        no = both(no, alternative.no)
    yes, names = alternatives[-1].yes, dict(alternatives[-1].names)
    for alternative in reversed(alternatives[:-1]):
        yes = either(alternative.yes, yes)
        own = dict(alternative.names)
        names = {name: build.condition(alternative.test, own[name], other) for name, other in names.items()}
    test = build.disjunction([alternative.test for alternative in alternatives], ctx.at(node))
    return Matched(test, yes, no, tuple(names.items()))


def _value(ctx: Body, node: ast.MatchValue, value: Expr, scope: Scope) -> Matched:
    constant = ctx.expr(node.value, scope)
    narrowed = scope.view(value)
    test = equality(ctx, narrowed, constant, scope, node)
    type_test = among(ctx, value, scope, lambda type_: type(type_) is type(constant.type), node)
    return Matched(test, type_test.yes)


def _singleton(ctx: Body, node: ast.MatchSingleton, value: Expr, scope: Scope) -> Matched:
    if node.value is None:
        type_test = among(ctx, value, scope, lambda type_: isinstance(type_, NoneType), node)
        return Matched(type_test.value, type_test.yes, type_test.no)
    literal = Literal(node.value, type=BOOL, at=ctx.at(node))
    return Matched(equality(ctx, scope.view(value), literal, scope, node))


def _class(ctx: Body, node: ast.MatchClass, value: Expr, scope: Scope) -> Matched:
    cls = ctx.source.static(node.cls, scope.names)
    if cls is MISSING or not isinstance(cls, type):
        raise outside(
            "subset/pattern",
            "this pattern names something that is not a class",
            "The class must be known before the model runs.",
            "Name a class that is defined at the top level of a module.",
            ctx.at(node.cls),
        )
    type_test = among(ctx, value, scope, lambda type_: is_of(type_, cls), node)
    if type_test.value == build.NO:
        return Matched(build.NO, type_test.yes, type_test.no)
    inner = scope.knowing(type_test.yes)
    narrowed = inner.view(value)
    if node.patterns and cls in (bool, int, tuple, frozenset):
        return _joined(ctx, [(node.patterns[0], narrowed)], type_test, inner)
    names = list(getattr(cls, "__match_args__", ()))[: len(node.patterns)] + list(node.kwd_attrs)
    if len(names) != len(node.patterns) + len(node.kwd_attrs):
        raise outside(
            "subset/pattern",
            f"`{cls.__name__}` has fewer fields than this pattern",
            "Patterns inside the parentheses are for the fields of the record, in their order.",
            "Remove some, or name them: Class(field=pattern).",
            ctx.at(node),
        )
    subpatterns = [*node.patterns, *node.kwd_patterns]
    parts = [
        (part, field_of(ctx, narrowed, name, inner, part))
        for name, part in zip(names, subpatterns, strict=True)
    ]
    return _joined(ctx, parts, type_test, inner)


def _joined(ctx: Body, parts: Iterable[tuple[ast.pattern, Expr]], outer: Condition, scope: Scope) -> Matched:
    """Combine a test on the whole value with its subpatterns, which are only tried if that test holds."""
    tests, yes = [outer.value], outer.yes
    names: list[tuple[str, Expr]] = []
    irrefutable = True
    for pattern, value in parts:
        compiled = matched(ctx, pattern, value, scope)
        tests.append(compiled.test)
        yes = both(yes, compiled.yes)
        names.extend(compiled.names)
        scope = scope.knowing(compiled.yes)
        irrefutable = irrefutable and compiled.test == build.YES
    no = outer.no if irrefutable else {}
    return Matched(build.conjunction(tests), yes, no, tuple(names))


def _sequence(ctx: Body, node: ast.MatchSequence, value: Expr, scope: Scope) -> Matched:
    for type_ in options(value.type):
        require(type_, ctx.at(node), MUTABLE, RANGE, MIXED)
    type_test = among(ctx, value, scope, lambda type_: isinstance(type_, TupleType | SeqType), node)
    if type_test.value == build.NO:
        return Matched(build.NO, type_test.yes, type_test.no)
    inner = scope.knowing(type_test.yes)
    narrowed = inner.view(value)
    if isinstance(narrowed.type, UnionType):
        raise _unknown(ctx, node)
    count = len(node.patterns)
    star = next((i for i, part in enumerate(node.patterns) if isinstance(part, ast.MatchStar)), None)
    if isinstance(narrowed.type, TupleType) and star is None:
        if len(narrowed.type.items) != count:
            return Matched(build.NO)
        parts = [(part, item(narrowed, index)) for index, part in enumerate(node.patterns)]
        return _joined(ctx, parts, type_test, inner)
    parts, length = _from_sequence(ctx, node, narrowed, star)
    test = build.conjunction([type_test.value, length], ctx.at(node))
    return _joined(ctx, parts, Condition(test, type_test.yes), inner)


def _from_sequence(
    ctx: Body, node: ast.MatchSequence, value: Expr, star: int | None
) -> tuple[list[tuple[ast.pattern, Expr]], Expr]:
    """Pair each subpattern with its item or slice of a sequence, and build the length test."""

    value = as_sequence(value)
    type_, at, count = value.type, ctx.at(node), len(node.patterns)
    assert isinstance(type_, SeqType)
    length = Length(value, type=INT, at=at)
    parts: list[tuple[ast.pattern, Expr]] = []
    for position, part in enumerate(node.patterns):
        if isinstance(part, ast.MatchStar):
            high = position + 1 - count
            end = build.number(high) if high else None
            rest = Slice(value, build.number(position), end, type=flavoured(type_, MUTABLE), at=at)
            parts.append((ast.copy_location(ast.MatchAs(None, part.name), part), rest))
        else:
            index = position if star is None or position < star else position - count
            parts.append((part, Index(value, build.number(index), type=type_.item, at=at)))
    if star is None:
        return parts, Equal(length, build.number(count), type=BOOL, at=at)
    return parts, Less(build.number(count - 1), length, False, type=BOOL, at=at)


_PATTERNS: dict[type[ast.pattern], Callable[[Body, Any, Expr, Scope], Matched]] = {
    ast.MatchAs: _as,
    ast.MatchOr: _or,
    ast.MatchValue: _value,
    ast.MatchSingleton: _singleton,
    ast.MatchClass: _class,
    ast.MatchSequence: _sequence,
}
