"""Compiles field access, and the construction, update and extension of records."""

from __future__ import annotations

import ast
import inspect
from typing import Any

import attrs
from attrs import NOTHING as NO_DEFAULT
from attrs import frozen

from checker.compiler.context import Context
from checker.compiler.errors import subset_error, unknown_field
from checker.compiler.ir.nodes import As, Expr, Field, MakeRecord, Stuck, Update
from checker.compiler.ir.typing import options
from checker.compiler.scope import Scope
from checker.lang.hints import Place, durability
from checker.lang.records import combined
from checker.lang.types import NOTHING, FiniteType, RecordType, UnionType


def build_field_access(ctx: Context, value: Expr, name: str, scope: Scope, node: Any) -> Expr:
    """Build `value.name`. For a union, evaluation fails if the value's actual type has no such field."""
    types = scope.possible_options(value)
    if not isinstance(value.type, UnionType):
        return _field(ctx, value, name, node)
    with_field = [type_ for type_ in types if isinstance(type_, RecordType) and name in dict(type_.fields)]
    if not types:
        return scope.narrow(value)
    if not with_field:
        raise _unknown_field_error(ctx, value.type, types, name, node)
    if len(types) == 1:
        return _field(ctx, As(value, type=types[0], at=value.at), name, node)
    return ctx.share(
        value,
        "record",
        lambda reference: ctx.split_cases(
            reference, tuple(with_field), lambda option: _field(ctx, option, name, node)
        ),
    )


def _field(ctx: Context, value: Expr, name: str, node: Any) -> Expr:
    if value.type == NOTHING:
        return value
    if isinstance(value.type, RecordType):
        type_ = dict(value.type.fields).get(name)
        if type_ is not None:
            return Field(value, name, type=type_, at=ctx.at(node))
    raise _unknown_field_error(ctx, value.type, options(value.type), name, node)


def _unknown_field_error(
    ctx: Context, type_: FiniteType, types: tuple[FiniteType, ...], name: str, node: Any
) -> Exception:
    candidates = [field for option in types if isinstance(option, RecordType) for field, _ in option.fields]
    return unknown_field(name, str(type_), candidates, ctx.at(node))


# -- construction ---------------------------------------------------------------------------------


@frozen
class CallArguments:
    """The uncompiled positional and keyword arguments of a call."""

    positional: tuple[ast.expr, ...]
    keywords: dict[str, ast.expr]

    @classmethod
    def of(cls, ctx: Context, node: ast.Call) -> CallArguments:
        """Extract the arguments of a call. Reject `*` and `**` unpacking."""
        star = next((a for a in node.args if isinstance(a, ast.Starred)), None)
        double_star = next((k.value for k in node.keywords if k.arg is None), None)
        if star is not None or double_star is not None:
            raise subset_error(
                "subset/arguments",
                "arguments are unpacked with `*` or `**`",
                "Arguments must be matched to parameters at compile time.",
                "Pass each argument explicitly.",
                ctx.at(star or double_star),
            )
        return cls(tuple(node.args), {k.arg: k.value for k in node.keywords if k.arg is not None})


def compile_constructor(
    ctx: Context, cls: type[Any], hint: Any, node: ast.Call, scope: Scope, expected: FiniteType | None
) -> Expr:
    """Compile a call of a record constructor.

    Type arguments come from the expected type, from the call (`Packet[N, M](...)`), or from the field values.
    """
    ctx.unit.types.check_record(cls)
    type_ = _expected_record_type(cls, expected) or _declared_record_type(ctx, cls, hint, node)
    arguments = _bind_fields(ctx, cls, CallArguments.of(ctx, node), node)
    values = []
    for attribute in attrs.fields(cls):
        field = (
            dict(type_.fields)[attribute.name]
            if type_ is not None
            else _fixed_field_type(ctx, cls, attribute)
        )
        argument = arguments.get(attribute.alias or attribute.name)
        if argument is None:
            values.append(default_of_field(ctx, attribute, field, node))
        elif field is None:
            values.append(ctx.expr(argument, scope))
        else:
            values.append(ctx.compile_as(argument, scope, field))
    if type_ is None:
        names = [attribute.name for attribute in attrs.fields(cls)]
        types = [value.type for value in values]
        inferred = ctx.unit.types.intern(RecordType(cls, tuple(zip(names, types, strict=True))))
        assert isinstance(inferred, RecordType)
        type_ = inferred
    return MakeRecord(tuple(values), type=type_, at=ctx.at(node))


def _expected_record_type(cls: type[Any], expected: FiniteType | None) -> RecordType | None:
    """Return the record type of class `cls` in `expected`, which may be a union; None if it has none, or several."""
    types = options(expected) if expected is not None else ()
    matches = [type_ for type_ in types if isinstance(type_, RecordType) and type_.cls is cls]
    return matches[0] if len(matches) == 1 else None


def _declared_record_type(ctx: Context, cls: type[Any], hint: Any, node: ast.Call) -> RecordType | None:
    if hint is cls and getattr(cls, "__parameters__", None):
        return None
    place = Place(f"`{cls.__name__}`", lambda: ctx.at(node))
    type_arguments = {} if hint is cls else ctx.source.given  # a constructor never builds an extended record
    resolved = ctx.unit.types.of_hint(hint, type_arguments, place)
    return resolved if isinstance(resolved, RecordType) else None


def _fixed_field_type(ctx: Context, cls: type[Any], attribute: Any) -> FiniteType | None:
    """Return the type of a field of a generic record, or None if it depends on a type parameter."""
    return ctx.unit.field_type(cls, attribute.name)


def _bind_fields(
    ctx: Context, cls: type[Any], arguments: CallArguments, node: ast.Call
) -> dict[str, ast.expr]:
    """Match the arguments of a constructor call to field names."""
    fields = list(attrs.fields(cls))
    positional = [a.alias or a.name for a in fields if not a.kw_only]
    field_names = [a.alias or a.name for a in fields]
    if len(arguments.positional) > len(positional):
        raise subset_error(
            "subset/arguments",
            f"`{cls.__name__}` takes {len(positional)} arguments, but {len(arguments.positional)} were given",
            "A record has one value for each field.",
            f"Its fields are: {', '.join(field_names)}.",
            ctx.at(node),
        )
    by_field = dict(zip(positional, arguments.positional, strict=False))
    for name, value in arguments.keywords.items():
        if name not in field_names:
            raise unknown_field(name, cls.__name__, field_names, ctx.at(value))
        by_field[name] = value
    return by_field


def default_of_field(ctx: Context, attribute: Any, type_: FiniteType | None, node: ast.Call) -> Expr:
    """Build the default value of a field that the call omits, or raise if there is none."""
    default = attribute.default
    if isinstance(default, attrs.Factory) and not default.takes_self:  # type: ignore[arg-type]
        default = default.factory()
    if default is NO_DEFAULT or isinstance(default, attrs.Factory):  # type: ignore[arg-type]
        raise subset_error(
            "subset/arguments",
            f"the field `{attribute.name}` is missing a value",
            "A record has one value for each field.",
            f"Add {attribute.name}=... to the call.",
            ctx.at(node),
        )
    value = ctx.literal(default, node)
    return value if type_ is None else ctx.coerce(value, Scope({}), type_, ctx.at(node))


# -- update ---------------------------------------------------------------------------------------


def compile_evolve(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `evolve(record, field=value, ...)`."""
    arguments = CallArguments.of(ctx, node)
    if len(arguments.positional) != 1:
        raise subset_error(
            "subset/arguments",
            "evolve takes one record, and the new field values as keyword arguments",
            "It returns a copy of the record with those fields replaced.",
            "Write evolve(record, field=value).",
            ctx.at(node),
        )
    record = ctx.expr(arguments.positional[0], scope)
    return ctx.each_option(record, scope, lambda option: _evolve_record(ctx, option, arguments, scope))


def _evolve_record(ctx: Context, record: Expr, arguments: CallArguments, scope: Scope) -> Expr:
    if record.type == NOTHING:
        return record
    if not isinstance(record.type, RecordType):
        if any(isinstance(type_, RecordType) for type_ in options(record.type)):  # pragma: no cover
            return record
        return Stuck("`evolve` is called on a value that is not a record", type=NOTHING, at=record.at)
    fields = dict(record.type.fields)
    names = {a.alias or a.name: a.name for a in attrs.fields(record.type.cls)}
    changes = []
    for name, value in arguments.keywords.items():
        if name not in names:
            raise unknown_field(name, str(record.type), list(names), ctx.at(value))
        changes.append((names[name], ctx.compile_as(value, scope, fields[names[name]])))
    if not changes:
        return record
    return Update(record, tuple(changes), type=record.type, at=record.at)


def compile_kept(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `kept(node, booted)`, which gives a node's state after a restart.

    Durable fields come from `node`, and all other fields from `booted`.
    """
    before, booted = (ctx.expr(argument, scope) for argument in node.args)
    assert isinstance(before.type, RecordType)
    assert isinstance(booted.type, RecordType)
    marks = durability(before.type.cls)

    def update(record: Expr) -> Expr:
        changes = tuple(
            (name, Field(record, name, type=type_, at=ctx.at(node)))
            for name, type_ in booted_fields
            if marks.get(name, False)
        )
        return Update(booted, changes, type=booted.type, at=ctx.at(node)) if changes else booted

    booted_fields = booted.type.fields
    return ctx.share(before, "before", update)


def class_attribute(cls: type[Any], name: str) -> Any:
    """Look up a method, property or constant on a record class without invoking descriptors, or return None."""
    return inspect.getattr_static(cls, name, None)


# -- extension -------------------------------------------------------------------------------------


def compile_extend(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `extend(record, Wider, field=value)`, which converts a record to a class with more fields.

    Each field takes the given value, else the value in the original record, else its default.
    """
    arguments = CallArguments.of(ctx, node)
    cls = ctx.source.static(arguments.positional[1], scope.names) if len(arguments.positional) == 2 else None
    if not isinstance(cls, type) or not attrs.has(cls):
        raise subset_error(
            "subset/arguments",
            "extend takes a record, the target class, and field values as keyword arguments",
            "The fields of the result must be known at compile time.",
            "Write extend(record, Wider, field=value), with a class that is defined at the top level of a module.",
            ctx.at(node),
        )
    record = ctx.expr(arguments.positional[0], scope)
    return ctx.each_option(
        record, scope, lambda option: _extend_record(ctx, option, cls, arguments, node, scope)
    )


def _extend_record(
    ctx: Context,
    record: Expr,
    cls: type[attrs.AttrsInstance],
    arguments: CallArguments,
    node: ast.Call,
    scope: Scope,
) -> Expr:
    if not isinstance(record.type, RecordType):
        return (
            record
            if record.type == NOTHING
            else Stuck("`extend` is called on a value that is not a record", type=NOTHING, at=record.at)
        )
    wider = combined(record.type.cls, cls)
    place = Place(f"`{wider.__name__}`", lambda: ctx.at(node))
    type_ = ctx.unit.types.of_class(wider, place)
    assert isinstance(type_, RecordType)
    names = {a.alias or a.name: a for a in attrs.fields(wider)}
    unknown = next((name for name in arguments.keywords if name not in names), None)
    if unknown is not None:
        raise unknown_field(unknown, wider.__name__, list(names), ctx.at(arguments.keywords[unknown]))
    old_fields = dict(record.type.fields)

    def build_record(reference: Expr) -> Expr:
        values = []
        for (name, field_type), (keyword, attribute) in zip(type_.fields, names.items(), strict=True):
            if keyword in arguments.keywords:
                values.append(ctx.compile_as(arguments.keywords[keyword], scope, field_type))
            elif name in old_fields:
                value = Field(reference, name, type=old_fields[name], at=ctx.at(node))
                values.append(ctx.coerce(value, scope, field_type, ctx.at(node)))
            else:
                values.append(default_of_field(ctx, attribute, field_type, node))
        return MakeRecord(tuple(values), type=type_, at=ctx.at(node))

    return ctx.share(record, "record", build_record)
