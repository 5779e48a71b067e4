"""Compiles the construction, update and extension of records.

A hand-written `__init__` must only assign fields, unless it is pure and its arguments are literals. A default
factory must be pure too. Objects of a plain class, or with a `compare=False` field, cannot be compared, put
into a set or used as keys. `len(x)`, `x[key]` and `key in x` call a record's own methods, if the record, the
key and the result are immutable. A record with `__len__` is false when it is empty. `__bool__` and `__iter__`
are not compiled.
"""

import ast
import dataclasses
import inspect
from collections.abc import Callable, Collection
from inspect import isfunction
from typing import Any

import attrs
from attrs import frozen

from checker.compiler import build
from checker.compiler.byte_strings import is_bytes
from checker.compiler.constants import parts_of
from checker.compiler.context import Context
from checker.compiler.control_flow import used_names
from checker.compiler.errors import aliasing_error, impurity_error, subset_error, unknown_field
from checker.compiler.flavours import MUTABLE, changeable_classes, flavour, with_flavour
from checker.compiler.heap import Step
from checker.compiler.ir.nodes import Expr, Field, Literal, MakeRecord, Stuck, Update
from checker.compiler.ir.typing import is_subtype, options, same_type
from checker.compiler.scope import Scope
from checker.compiler.sharing import sources_of
from checker.compiler.sources import Source
from checker.compiler.type_table import is_hand_written
from checker.frontend.compile_time import factories_of, is_pure
from checker.lang.hints import Place, durability, memoize
from checker.lang.introspection import is_plain_class, is_record_class, signature
from checker.lang.node_class import STATE
from checker.lang.owners import is_user_function
from checker.lang.plain import Text, field_names, is_mutable, python_class, record_class
from checker.lang.records import combined
from checker.lang.shared import NO_DEFAULT, Shared, default_of, initial_value
from checker.lang.type_parts import all_parts, direct_parts
from checker.lang.types import NOTHING, FiniteType, MapType, RecordType, SetType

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
                "Arguments must be matched to parameters at compile time, so their number and names must be known.",
                "Pass each argument explicitly, or unpack a tuple of fixed length, a global dict or the function's own **keywords.",
                ctx.at(star or double_star),
            )
        return cls(tuple(node.args), {k.arg: k.value for k in node.keywords if k.arg is not None})


def compile_constructor(
    ctx: Context, cls: type[Any], hint: Any, node: ast.Call, scope: Scope, expected: FiniteType | None
) -> Expr:
    """Compile a call of a record constructor.

    Type arguments come from the expected type, from the call (`Packet[N, M](...)`), or from the field values.
    """
    frozen_class = record_class(cls)
    if STATE in vars(cls) and frozen_class not in ctx.unit.records:
        ctx.unit.declare_running_node(cls)
    ctx.unit.types.check_record(frozen_class)
    if is_hand_written(cls, "__init__") or is_hand_written(cls, "__post_init__"):
        return _run_constructor(ctx, cls, node, scope)
    type_ = _expected_record_type(frozen_class, expected) if attrs.has(cls) and not ctx.unit.guessed else None
    type_ = type_ or ctx.unit.records.get(frozen_class) or _expected_generic(frozen_class, expected)
    type_ = type_ or _declared_record_type(ctx, cls, hint, node)
    # A generic state whose arguments are plain: its first values, such as an empty bag, would fix too narrow a type.
    type_ = type_ or _expected_generic(frozen_class, ctx.unit.state if ctx.unit.plain else None)
    # The first items of a local list suggest type arguments, but the next item may have others.
    is_hint = (
        type_ is not None
        and type_ is _expected_generic(frozen_class, expected)
        and type_ not in all_parts(ctx.unit.state, ctx.result or NOTHING)
    )
    arguments = _bind_fields(ctx, cls, CallArguments.of(ctx, node), node)
    values = []
    for name in field_names(cls):
        if type_ is not None:
            field: FiniteType | None = dict(type_.fields)[name]
        else:
            field = ctx.unit.field_type(cls, name) if attrs.has(cls) else None
        argument = arguments.get(name)
        values.append(
            default_of_field(ctx, cls, name, field, node)
            if argument is None
            else _field_value(ctx, argument, (cls, name), field, scope, is_hint=is_hint)
        )
    ctx.built[node] = [((name,), argument) for name, argument in arguments.items()]
    if type_ is None or (is_hint and not all(map(same_type, (v.type for v in values), direct_parts(type_)))):
        return ctx.unit.make_record(frozen_class, values, ctx.at(node))
    return MakeRecord(tuple(values), type=ctx.unit.types.intern(type_), at=ctx.at(node))


def _expected_generic(cls: type[Any], expected: FiniteType | None) -> RecordType | None:
    return _expected_record_type(cls, expected) if getattr(python_class(cls), "__parameters__", ()) else None


def _field_value(
    ctx: Context,
    node: ast.expr,
    field: tuple[type[Any], str],
    type_: FiniteType | None,
    scope: Scope,
    *,
    is_hint: bool = False,
) -> Expr:
    """Compile the value for a field. As in `freeze`, a set takes a frozenset, and a Map takes a new dict.

    With `is_hint`, a value that may not fit `type_` keeps its own type.
    """
    value = ctx.require_reusable(ctx.expr(node, scope, type_), ctx.at(node))
    if type_ is None or (is_hint and not is_subtype(value.type, type_)):
        return value
    is_frozenset = isinstance(value.type, SetType) and not flavour(value.type)
    if is_frozenset and isinstance(type_, SetType) and type_.mutable:
        value = attrs.evolve(value, type=with_flavour(value.type, MUTABLE))
        ctx.sealed.add(node)
    is_map = isinstance(type_, MapType) and not changeable_classes(type_)
    if is_map and isinstance(node, ast.Dict | ast.DictComp) and ctx.unit.plain and not ctx.unit.exclusive:
        value = build.cast(value, type_) or value
    ctx.unit.note_store(*field, scope.possible_options(value))
    return ctx.coerce(value, scope, type_, ctx.at(node))


def _run_constructor(ctx: Context, cls: type[Any], node: ast.Call, scope: Scope) -> Expr:
    """Compile a call of a hand-written constructor. A pure one with constant arguments runs now."""
    arguments = CallArguments.of(ctx, node)
    nodes = [*arguments.positional, *arguments.keywords.values()]
    values = [ctx.require_reusable(ctx.expr(part, scope), ctx.at(part)) for part in nodes]
    count = len(arguments.positional)
    constants = [
        value.value for value in values if isinstance(value, Literal) and not direct_parts(value.type)
    ]
    if len(constants) == len(values) and is_pure(cls, *constants):
        given = [value.value if isinstance(value, Text) else value for value in constants]
        ctx.built[node] = []
        return _new_constant(
            ctx,
            lambda: cls(*given[:count], **dict(zip(arguments.keywords, given[count:], strict=True))),
            None,
            node,
        )
    owner = next(base for base in cls.__mro__ if "__init__" in vars(base))
    is_simple = is_hand_written(cls, "__init__") and not is_hand_written(cls, "__post_init__")
    source = ctx.unit.source(vars(owner)["__init__"], owner, ctx.at(node)) if is_simple else None
    fields = None if source is None else _assigned_fields(source)
    if source is None or fields is None or not fields.keys() <= set(field_names(cls)):
        raise subset_error(
            "subset/record",
            f"the constructor of `{cls.__name__}` does more than assign its fields",
            "The compiler can run such a constructor only if it is pure and its arguments are literals.",
            "Write only lines such as self.term = term in __init__, or make the class a dataclass.",
            ctx.at(node),
        )
    inner = Context(ctx.unit, source, None, ctx.names)
    frozen_class = record_class(cls)
    types = dict(ctx.unit.records[frozen_class].fields) if frozen_class in ctx.unit.records else {}

    def compile_argument(value: Any) -> Expr:
        return value if isinstance(value, Expr) else _new_constant(ctx, lambda: value, None, node)

    def assign(shared: list[Expr]) -> Expr:
        bound = source.signature.bind(
            None, *shared[:count], **dict(zip(arguments.keywords, shared[count:], strict=True))
        )
        bound.apply_defaults()
        given = {name: compile_argument(value) for name, value in bound.arguments.items()}
        parts = [
            _field_value(inner, fields[name], (cls, name), types.get(name), Scope(given))
            if name in fields
            else default_of_field(ctx, cls, name, types.get(name), node)
            for name in field_names(cls)
        ]
        is_new = not any(sources_of(inner, part, Scope({})) for part in fields.values())
        if is_new:
            ctx.built[node] = []
        else:
            ctx.borrowing[node] = None
        return ctx.unit.make_record(frozen_class, parts, ctx.at(node))

    return ctx.share_all(values, assign)


def _assigned_fields(source: Source) -> dict[str, ast.expr] | None:
    """Return the value of each field if a constructor only assigns fields, once each and without reading any."""
    receiver, fields = source.node.args.args[0].arg, {}
    body = source.node.body[1:] if ast.get_docstring(source.node) else source.node.body
    for statement in body:
        match statement:
            case ast.Assign([ast.Attribute(ast.Name(owner), name)], value) | ast.AnnAssign(
                ast.Attribute(ast.Name(owner), name), _, ast.expr() as value
            ) if owner == receiver and name not in fields and receiver not in used_names([value]):
                fields[name] = value
            case _:
                return None
    return fields


def _new_constant(ctx: Context, make: Callable[[], Any], type_: FiniteType | None, node: ast.Call) -> Expr:
    """Build the value that `make` returns. It must return new objects each time."""
    try:
        first, second = make(), make()
    except Exception:  # CPython reports it, if the call is ever reached
        return build.coerce(ctx.stuck("the constructor raises an exception", node), type_ or NOTHING)
    parts = [part for value in (first, second) for part in parts_of(value)]
    objects = [id(part) for part in parts if isinstance(part, list | set | dict) or _is_mutable_record(part)]
    if len(set(objects)) < len(objects):
        raise aliasing_error("this gives the record a mutable default that other objects share", ctx.at(node))
    value = ctx.literal(first, node, type_)
    return value if type_ is None else ctx.store(value, type_, node)


def _is_mutable_record(value: Any) -> bool:
    return is_plain_class(type(value)) and is_mutable(RecordType(record_class(type(value)), ()))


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


@memoize
def _parameters(cls: type[Any]) -> tuple[dict[str, str], list[str]]:
    """Return the field for each parameter of a generated constructor, and the parameters that may be positional."""
    if attrs.has(cls):
        fields = attrs.fields(cls)
        positional = [a.alias or a.name for a in fields if not a.kw_only]
        return {a.alias or a.name: a.name for a in fields}, positional
    if cls.__init__ is Shared.__init__:
        return {name: name for name in field_names(cls)}, []
    parameters = signature(cls).parameters.values()
    return {p.name: p.name for p in parameters}, [p.name for p in parameters if p.kind is not p.KEYWORD_ONLY]


def _bind_fields(
    ctx: Context, cls: type[Any], arguments: CallArguments, node: ast.Call
) -> dict[str, ast.expr]:
    """Match the arguments of a constructor call to field names."""
    fields, positional = _parameters(cls)
    if len(arguments.positional) > len(positional):
        raise subset_error(
            "subset/arguments",
            f"`{cls.__name__}` takes {len(positional)} arguments, but {len(arguments.positional)} were given",
            "A record has one value for each field.",
            f"Its fields are: {', '.join(fields)}.",
            ctx.at(node),
        )
    by_parameter = dict(zip(positional, arguments.positional, strict=False))
    for name, value in arguments.keywords.items():
        if name not in fields or name in by_parameter:
            raise unknown_field(name, cls.__name__, list(fields), ctx.at(value))
        by_parameter[name] = value
    return {fields[name]: value for name, value in by_parameter.items()}


def default_of_field(
    ctx: Context, cls: type[Any], name: str, type_: FiniteType | None, node: ast.Call
) -> Expr:
    """Build the default value of a field that the call omits, or raise if there is none."""
    if not is_pure(*factories_of(cls, name)):
        raise impurity_error(f"the default of `{cls.__name__}.{name}`", ctx.at(node))
    if issubclass(cls, Shared):
        return _new_constant(ctx, lambda: initial_value(cls, name), type_, node)
    if default_of(cls, name) is NO_DEFAULT:
        raise subset_error(
            "subset/arguments",
            f"the field `{name}` is missing a value",
            "A record has one value for each field.",
            f"Add {name}=... to the call.",
            ctx.at(node),
        )
    return _new_constant(ctx, lambda: default_of(cls, name), type_, node)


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
    return evolve_record(ctx, record, arguments.positional[0], node, scope)


def compile_replace(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `dataclasses.replace(record, field=value, ...)`, which calls the constructor."""
    result = compile_evolve(ctx, node, scope, expected)
    for type_ in options(result.type):
        _require_plain_constructor(ctx, type_, node)
    return result


def _require_plain_constructor(ctx: Context, type_: FiniteType, node: ast.Call) -> None:
    cls = python_class(getattr(type_, "cls", object))
    is_custom = is_hand_written(cls, "__init__") or is_hand_written(cls, "__post_init__")
    if is_custom or not dataclasses.is_dataclass(cls) or _parameters(cls)[0].keys() != set(field_names(cls)):
        raise subset_error("subset/record", f"`{type_}` is not a dataclass whose constructor only sets its fields",
                           "`replace` calls the constructor.", "Write evolve(...).", ctx.at(node))  # fmt: skip


def compile_copy_replace(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `copy.replace(record, field=value, ...)`, which calls the method `__replace__`."""
    result = compile_evolve(ctx, node, scope, expected)
    for type_ in options(result.type):
        cls = python_class(getattr(type_, "cls", object))
        method = getattr(cls, "__replace__", None)
        make = getattr(getattr(cls, "_make", None), "__func__", None)  # that of a NamedTuple calls it
        if not isfunction(method) or any(map(is_user_function, filter(isfunction, (method, make)))):
            raise subset_error("subset/record", f"`{type_}` has no generated `__replace__`",
                               "`copy.replace` calls that method.", "Write evolve(...).", ctx.at(node))  # fmt: skip
        if dataclasses.is_dataclass(cls):
            _require_plain_constructor(ctx, type_, node)
    return result


def evolve_record(ctx: Context, record: Expr, record_node: ast.expr, node: ast.Call, scope: Scope) -> Expr:
    """Build a copy of a record in which the keywords of a call replace some fields."""
    keywords = CallArguments.of(ctx, node).keywords
    parts: list[tuple[tuple[Step, ...], ast.expr | None]] = []

    def update(option: Expr) -> Expr:
        type_ = option.type
        if not isinstance(type_, RecordType) or is_bytes(type_):
            return option if type_ == NOTHING else ctx.stuck("this is not a record", node)
        fields, names = dict(type_.fields), {a.alias or a.name: a.name for a in attrs.fields(type_.cls)}
        is_fixed = (
            not ctx.unit.guessed
            or ctx.unit.is_declared(type_)
            or (python_class(type_.cls) is type_.cls and bool(getattr(type_.cls, "__parameters__", ())))
        )
        changes = {}
        for name, value in keywords.items():
            if name not in names:
                raise unknown_field(name, str(type_), list(names), ctx.at(value))
            field = names[name]
            changes[field] = _field_value(
                ctx, value, (type_.cls, field), fields[field] if is_fixed else None, scope
            )
            parts.append(((field,), value))
        parts.extend(_kept_fields(ctx, option, record_node, changes))
        if is_fixed:
            return Update(option, tuple(changes.items()), type=type_, at=option.at) if changes else option

        def rebuild(old: Expr) -> Expr:
            values = [changes.get(name) or Field(old, name, type=part) for name, part in fields.items()]
            return ctx.unit.make_record(type_.cls, values, ctx.at(node))

        return ctx.share(option, "record", rebuild)

    result = ctx.each_option(record, scope, update)
    ctx.built[node] = parts
    return result


def _kept_fields(
    ctx: Context, record: Expr, node: ast.expr, replaced: Collection[str]
) -> list[tuple[tuple[Step, ...], ast.expr | None]]:
    """Return the mutable fields that a copy shares with the record `node`, in the form of `Context.built`."""
    assert isinstance(record.type, RecordType)
    parts: list[tuple[tuple[Step, ...], ast.expr | None]] = []
    for name, type_ in record.type.fields:
        if name not in replaced and changeable_classes(type_):
            access = ast.copy_location(ast.Attribute(node, name, ast.Load()), node)
            ctx.compiled[access] = Field(record, name, type=type_)
            parts.append(((name,), access))
    return parts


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
    return inspect.getattr_static(python_class(cls), name, None)


# -- extension -------------------------------------------------------------------------------------


def compile_extend(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `extend(record, Wider, field=value)`, which converts a record to a class with more fields.

    Each field takes the given value, else the value in the original record, else its default.
    """
    arguments = CallArguments.of(ctx, node)
    cls = ctx.source.static(arguments.positional[1], scope.names) if len(arguments.positional) == 2 else None
    if not isinstance(cls, type) or not is_record_class(cls):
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
    ctx: Context, record: Expr, cls: type[Any], arguments: CallArguments, node: ast.Call, scope: Scope
) -> Expr:
    if not isinstance(record.type, RecordType) or is_bytes(record.type):
        if record.type == NOTHING:
            return record
        return Stuck("`extend` is called on a value that is not a record", type=NOTHING, at=record.at)
    written = python_class(record.type.cls)
    subclass = written if issubclass(written, cls) else cls
    wider = combined(written, cls) if attrs.has(cls) else subclass
    place = Place(f"`{wider.__name__}`", lambda: ctx.at(node))
    type_ = ctx.unit.types.of_class(wider, place)
    assert isinstance(type_, RecordType)
    names = {a.alias or a.name: a.name for a in attrs.fields(type_.cls)}
    unknown = next((name for name in arguments.keywords if name not in names), None)
    if unknown is not None:
        raise unknown_field(unknown, wider.__name__, list(names), ctx.at(arguments.keywords[unknown]))
    old_fields = dict(record.type.fields)
    given = {names[name]: value for name, value in arguments.keywords.items()}
    parts = ctx.built.setdefault(node, [])
    parts += _kept_fields(ctx, record, arguments.positional[0], given)
    parts += [((name,), value) for name, value in given.items()]

    def build_record(reference: Expr) -> Expr:
        values = []
        for name, field_type in type_.fields:
            if name in given:
                values.append(_field_value(ctx, given[name], (type_.cls, name), field_type, scope))
            elif name in old_fields:
                value = Field(reference, name, type=old_fields[name], at=ctx.at(node))
                values.append(ctx.coerce(value, scope, field_type, ctx.at(node)))
            else:
                values.append(default_of_field(ctx, wider, name, field_type, node))
        return MakeRecord(tuple(values), type=type_, at=ctx.at(node))

    return ctx.share(record, "record", build_record)
