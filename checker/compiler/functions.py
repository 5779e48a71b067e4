"""Compiles the spec's own functions and methods, and the calls to them.

Functions are monomorphised: each is compiled once per combination of parameter types. A parameter has its
declared type, or the type of the argument if it has no usable annotation.

A function that changes its arguments is inlined instead, and so is one whose result is a part of an argument and
is given a name. Its parameters are then references into the caller's cells, so aliases stay exact.

A function may take `*args`, and may take `**keywords` to pass them on to `evolve`, a constructor or another
function. A call may unpack a tuple of fixed length with `*`, and a global dict with `**`.
"""

import ast
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from attrs import evolve, frozen

from checker.compiler import build, heap
from checker.compiler.blocks import Flow, compile_block
from checker.compiler.context import RESULT, Context
from checker.compiler.control_flow import captured_names, local_names, used_names
from checker.compiler.edits import Edit
from checker.compiler.errors import (
    ChangesCaller,
    Hoist,
    Restart,
    TooLong,
    aliasing_error,
    not_understood_error,
    subset_error,
    unknown_field,
)
from checker.compiler.flavours import (
    COMMUTING,
    MUTABLE,
    PLAIN,
    UNCHECKED,
    changeable_classes,
    disorder,
    flavour,
    order_mark,
    with_flavour,
)
from checker.compiler.heap import ANY, CONSTANT, DRAFT, SEALED, Ref
from checker.compiler.ir.nodes import INT, As, Call, Expr, Local
from checker.compiler.ir.program import Function, Variable
from checker.compiler.join_points import shared_continuation
from checker.compiler.records import CallArguments
from checker.compiler.results import ORIGINAL, compile_return_value
from checker.compiler.scope import SELF, Binding, Closure, Keywords, Scope, Self
from checker.compiler.sharing import may_hold_twice, sources_of
from checker.compiler.sources import MISSING, Source
from checker.compiler.unit import Unit
from checker.frontend.adapter import HANDLERS
from checker.frontend.lowering import support
from checker.lang.cluster import Cluster
from checker.lang.errors import Errors, InternalError, Location, QuorateError, SpecError
from checker.lang.extensions import is_larger_record
from checker.lang.hints import Place, memoize
from checker.lang.introspection import is_record_class
from checker.lang.node_steps import STEPS
from checker.lang.owners import is_user_function
from checker.lang.plain import python_class
from checker.lang.source import at_function, at_parameter, at_returns
from checker.lang.types import FiniteType, IntType, SeqType, TupleType, UnionType

MAX_DEPTH = 8
"""The depth to which a recursion is unrolled. A deeper call is stuck."""


@frozen
class Callee:
    """The target of a call: the function's source and, for a bound method, the value and the syntax of `self`.

    An `isolated` function gets copies of its arguments, in which no object occurs twice.
    """

    source: Source
    receiver: Binding | None = None
    receiver_node: ast.expr | None = None
    isolated: bool = False


@frozen
class CompiledFunction:
    """A compiled function. `borrows` is true if its result may hold an existing object, or one object twice."""

    function: Function
    borrows: bool


def call_method(
    ctx: Context, name: str, node: ast.expr, scope: Scope, after: type[Any] | None = None
) -> Expr:
    """Compile a call of a model method, following Python's method resolution order.

    For a `super()` call, `after` is the calling class, and the lookup starts at the next class.
    """
    mro = type(ctx.unit.model).__mro__
    if after is not None:
        mro = mro[mro.index(after) + 1 :]
    for owner in mro:
        member = vars(owner).get(name, MISSING)
        if member is MISSING:
            continue
        receiver: Binding | None = SELF
        if isinstance(member, staticmethod):
            member, receiver = member.__func__, None
        elif isinstance(member, property):
            member = member.fget
        elif isinstance(member, classmethod):
            raise subset_error("subset/call", f"`{name}` is a class method", "The compiler does not support class methods on a model.",
                          "Remove @classmethod.", ctx.at(node))  # fmt: skip
        source = ctx.unit.source(member, owner, ctx.at(node))
        # As in the adapter, a handler that calls another one passes its own objects.
        is_entry = isinstance(ctx.unit.model, Cluster) and name in (*HANDLERS, "boot") and after is None
        isolated = is_entry and ctx.unit.plain and not ctx.unit.is_in_handler
        result = _compile_call(ctx, Callee(source, receiver, isolated=isolated), node, scope)
        is_step = is_entry and name in STEPS
        shows_order = ctx.unit.checks_order and getattr(ctx.unit.model, "fifo", False)
        if is_step and not ctx.unit.plain and not is_user_function(ctx.source.function):
            return evolve(result, type=_with_tuple_of_effects(result.type, shows_order))
        return result
    candidates = [n for n in dir(type(ctx.unit.model)) if not n.startswith("_")]
    raise unknown_field(name, type(ctx.unit.model).__name__, candidates, ctx.at(node))


def _with_tuple_of_effects(step: FiniteType, shows_order: bool) -> FiniteType:
    """Return the type of a handler's result as the cluster sees it, which only iterates over a list of effects."""
    match step:
        case UnionType(parts):
            return evolve(step, options=tuple(_with_tuple_of_effects(part, shows_order) for part in parts))
        case TupleType([state, SeqType() as effects]):
            if flavour(effects) == MUTABLE or (flavour(effects), order_mark(effects)) == (PLAIN, COMMUTING):
                # A loop over a set gets the same latitude as a comprehension over it.
                mark = UNCHECKED if disorder(effects) and not shows_order else order_mark(effects)
                return TupleType((state, with_flavour(effects, PLAIN, mark)))
    return step


def call_record(
    ctx: Context, record: Expr, owner: ast.expr, function: Any, node: ast.expr, scope: Scope
) -> Expr:
    """Compile a call of a method or property of a record, which is the value of the expression `owner`."""
    cls = python_class(getattr(record.type, "cls", object))
    defining = next((base for base in cls.__mro__ if function in vars(base).values()), cls)
    source = ctx.unit.source(function, defining if ctx.unit.guessed else cls, ctx.at(node))
    return _compile_call(ctx, Callee(source, record, owner), node, scope)


def call_function(ctx: Context, function: Callable[..., Any], node: ast.expr, scope: Scope) -> Expr:
    """Compile a call of a plain function."""
    source = ctx.unit.source(function, None, ctx.at(node))
    result = _compile_call(ctx, Callee(source), node, scope)
    if source.function is not function and changeable_classes(result.type):
        # A cache gives all callers one object, so the alias analysis must treat it like a global.
        ctx.borrowing[node] = None
        ctx.built.pop(node, None)
    return result


Argument = ast.expr | Binding
"""The syntax of an argument, or the binding for one that has none."""


def _compile_call(ctx: Context, target: Callee, node: ast.expr, scope: Scope) -> Expr:
    """Compile a call of `target` with the arguments at the call site `node`."""
    supplied = CallArguments.of(ctx, node) if isinstance(node, ast.Call) else CallArguments((), {})
    target, matched = _bind_classes(ctx, target, _match_arguments(ctx, target, supplied, node), scope)
    arguments = {
        name: _argument(ctx, target, name, given, scope) if isinstance(given, ast.expr) else given
        for name, given in matched.items()
    }
    syntax = [given for given in (target.receiver_node, *matched.values()) if isinstance(given, ast.expr)]

    def perform(scope: Scope, flow: Flow, variable: str) -> Expr:
        return _inline(ctx, target, matched, node, scope, flow, variable)

    # The environment of a cluster changes no object, so what it passes to itself need not be followed exactly.
    is_environment = ctx.source.is_environment and target.source.is_environment
    holds_twice = (is_environment and ctx.unit.plain) or any(may_hold_twice(ctx, n, scope) for n in syntax)
    try:
        call, borrows = _build_call(ctx, target, arguments, node, holds_twice)
    except ChangesCaller as change:
        if isinstance(node, ast.Call):
            raise Hoist(node, perform) from None
        raise subset_error(
            "subset/mutable",
            f"the property `{target.source.title}` changes an object",
            "The compiler assumes that reading an attribute has no effect.",
            "Make it an ordinary method.",
            change.at,
        ) from None
    if any(SEALED in scope.heap.partners(sources_of(ctx, given, scope)) for given in syntax):
        raise subset_error(
            "subset/mutable",
            f"{target.source.label} gets a frozenset that was just stored as a set",
            "It becomes a set only when the step ends, but the function is compiled for a set.",
            "Store set(...) instead of the frozenset.",
            ctx.at(node),
        )
    if borrows:
        is_split = (
            target.receiver_node is not None
            and len(scope.possible_options(ctx.compiled[target.receiver_node])) > 1
        )
        ctx.borrowing[node] = None if target.isolated or is_split or is_environment else perform
        ctx.built.pop(node, None)
    elif node not in ctx.borrowing:
        ctx.built[node] = []
    return call


def _bind_classes(
    ctx: Context, target: Callee, matched: dict[str, Argument], scope: Scope
) -> tuple[Callee, dict[str, Argument]]:
    """Take out the arguments that name a record class, which is not a value, and specialise the callee to them."""
    classes = {
        name: value
        for name, given in matched.items()
        if isinstance(given, ast.Name)
        and is_record_class(value := ctx.source.static(given, {*scope.names, *ctx.local_names}))
        and name not in local_names(target.source.node)
    }
    if classes:
        target = evolve(target, source=evolve(target.source, classes=classes))
    return target, {name: given for name, given in matched.items() if name not in classes}


def call_values(ctx: Context, target: Callee, values: list[Binding]) -> Expr:
    """Build a call from already compiled arguments, coercing each to its parameter's declared type."""
    node = target.source.node
    positional = [parameter.arg for parameter in (*node.args.posonlyargs, *node.args.args)]
    arguments: dict[str, Binding] = {}
    for name, value in zip(positional, values, strict=True):
        type_ = None if isinstance(value, Self) else declared_type(ctx.unit, target.source, name)
        arguments[name] = value
        if isinstance(value, Expr) and type_ is not None:
            arguments[name] = ctx.coerce(value, Scope({}), type_, value.at)
    try:
        return _build_call(ctx, target, arguments, node, holds_twice=False)[0]
    except ChangesCaller as change:
        raise _changed_argument_error(target.source, change.at) from None


def _build_call(
    ctx: Context, target: Callee, arguments: dict[str, Binding], node: Any, holds_twice: bool
) -> tuple[Expr, bool]:
    """Return a call, and whether its result may hold an existing object."""
    values = [value for value in arguments.values() if isinstance(value, Expr)]
    if any(ctx.unit.types.is_empty(value.type) for value in values):
        return ctx.stuck("an argument of this call has no possible value", node), False
    holds_twice = holds_twice and not target.isolated
    try:
        instance = specialise(
            ctx.unit, target.source, arguments, holds_twice=holds_twice, isolated=target.isolated
        )
    except SpecError as error:
        if target.source.function.__module__ != support.__name__:
            raise
        # The call was generated from an expression of a process, which is what the user can change.
        cause = error.problem
        raise SpecError(
            cause.code, cause.what, why=cause.why, instead=cause.instead, at=ctx.at(node), notes=cause.notes
        ) from None
    if instance is None:
        return ctx.stuck(f"the recursion is more than {MAX_DEPTH} calls deep", node), False
    function = instance.function
    return Call(function.name, tuple(values), type=function.body.type, at=ctx.at(node)), instance.borrows


def _match_arguments(
    ctx: Context, target: Callee, supplied: CallArguments, node: ast.expr
) -> dict[str, Argument]:
    """Match a call's arguments to the parameters. Each of `**keywords` gets a hidden parameter of its own."""
    parameters = list(target.source.signature.parameters.values())
    matched: dict[str, Argument] = {}
    if target.receiver is not None and parameters:
        matched[parameters.pop(0).name] = target.receiver
    positional = [p.name for p in parameters if p.kind in (p.POSITIONAL_ONLY, p.POSITIONAL_OR_KEYWORD)]
    nodes, keywords = dict(zip(positional, supplied.positional, strict=False)), dict(supplied.keywords)
    extra = list(supplied.positional[len(positional) :])
    if extra and not any(p.kind is p.VAR_POSITIONAL for p in parameters):
        what = f"takes {len(positional)} arguments, but {len(supplied.positional)} were given"
        raise _argument_error(ctx, target, what, node)
    for p in parameters:
        if p.name in keywords and p.name not in nodes and p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY):
            nodes[p.name] = keywords.pop(p.name)
    for name, value in keywords.items():
        if name in nodes or not any(p.kind is p.VAR_KEYWORD for p in parameters):
            raise _argument_error(
                ctx, target, f"has no {'further ' if name in nodes else ''}parameter `{name}`", value
            )
    for p in parameters:
        if p.kind is p.VAR_POSITIONAL:
            matched[p.name] = ast.copy_location(ast.Tuple(extra, ast.Load()), node)
        elif p.kind is p.VAR_KEYWORD:
            matched[p.name] = Keywords({name: f"%{p.name}.{name}" for name in keywords})
            matched |= {f"%{p.name}.{name}": value for name, value in keywords.items()}
        elif p.name in nodes:
            matched[p.name] = nodes[p.name]
        elif p.default is not p.empty:
            matched[p.name] = ctx.literal(p.default, node)
        else:
            raise _argument_error(ctx, target, f"is missing an argument for `{p.name}`", node)
    return matched


def _argument(ctx: Context, target: Callee, name: str, node: ast.expr, scope: Scope) -> Binding:
    if ctx.is_model(node, scope):
        return SELF
    is_variadic = name == getattr(target.source.node.args.vararg, "arg", None)
    type_ = None if is_variadic else declared_type(ctx.unit, target.source, name)
    if type_ is None:
        return ctx.require_reusable(ctx.expr(node, scope), ctx.at(node))
    return ctx.compile_as(node, scope, type_)


def declared_type(unit: Unit, source: Source, name: str) -> FiniteType | None:
    """Return the declared type of a parameter (or of the result, for "return"), or None if it must be inferred."""
    hints = unit.hints(source)
    if name not in hints:
        return None
    what = "the result" if name == "return" else f"parameter `{name}`"
    place = Place(f"{what} of {source.label}", lambda: _annotation_location(source, name))
    if is_larger_record(hints[name], source.given.get(hints[name])):
        return None  # may still be the base record, as when an override calls the inherited `boot`
    resolved = unit.types.of_hint(hints[name], source.given, place)
    return INT if isinstance(resolved, IntType) else resolved


def _annotation_location(source: Source, name: str) -> Any:
    return at_returns(source.function) if name == "return" else at_parameter(source.function, name)


def _argument_error(ctx: Context, target: Callee, what: str, node: ast.expr) -> Exception:
    return subset_error(
        "subset/arguments",
        f"{target.source.label} {what}",
        "A call must pass exactly one argument for each parameter.",
        f"It is defined as def {target.source.function.__name__}{target.source.signature}.",
        ctx.at(node),
    )


# -- specialisation --------------------------------------------------------------------------------


def specialise(
    unit: Unit,
    source: Source,
    arguments: Mapping[str, Binding],
    *,
    holds_twice: bool = False,
    isolated: bool = False,
) -> CompiledFunction | None:
    """Return the specialisation of a function for these arguments, or None if a recursion is too deep.

    `holds_twice` says that an argument may contain one object twice. Raises ChangesCaller if the function changes
    an argument. That and errors are cached like results.
    """
    types = {
        name: unit.types.intern(INT if isinstance(value.type, IntType) else value.type)
        for name, value in arguments.items()
        if isinstance(value, Expr)
    }
    stack = [caller.function for caller in unit.in_progress]
    depth = len(stack) + 1 - len(set(stack)) if source.function in stack else 0
    if depth > MAX_DEPTH:
        return None
    was_in_handler = unit.is_in_handler
    callee = source.function, source.owner, *source.classes.items()
    key = *callee, depth, holds_twice, isolated, was_in_handler, *((n, id(t)) for n, t in types.items())
    if key not in unit.instances:
        unit.in_progress.append(source)
        unit.is_in_handler = was_in_handler or isolated
        try:
            unit.instances[key] = _compile_function(unit, source, arguments, types, holds_twice, isolated)
        except (SpecError, ChangesCaller) as failure:
            unit.instances[key] = failure
        finally:
            unit.in_progress.pop()
            unit.is_in_handler = was_in_handler
    outcome: CompiledFunction | Exception = unit.instances[key]
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


def _compile_function(
    unit: Unit,
    source: Source,
    arguments: Mapping[str, Binding],
    types: Mapping[str, FiniteType],
    holds_twice: bool,
    isolated: bool,
) -> CompiledFunction:
    ctx = Context(unit, source, declared_type(unit, source, "return"))
    parameters = {name: Variable(ctx.names.fresh(name), type_) for name, type_ in types.items()}
    scope = entry_scope({**arguments, **{name: Local(p.name, type=p.type) for name, p in parameters.items()}})
    repeated = [heap.Place(cell, (ANY,)) for cell in scope.cells() if holds_twice]
    sharing = scope.heap.with_pairs((place, place) for place in repeated)
    scope = evolve(scope, heap=evolve(sharing, borrowed=frozenset()) if isolated else sharing)
    at = at_function(source.function)
    value = unit.finish_body(_compile_body(ctx, scope, at), [p.name for p in parameters.values()])
    name = unit.fresh_name(source.function.__name__.strip("_<>") or "function", source.owner)
    doc = (ast.get_docstring(source.node) or "").partition("\n")[0]
    function = Function(name, tuple(parameters.values()), value, source.title, doc, at)
    unit.functions.append(function)
    return CompiledFunction(function, bool(ctx.shared_results))


def entry_scope(arguments: Mapping[str, Binding], draft: str | None = None) -> Scope:
    """Return the scope at the start of a function. It may change only the argument that is named by `draft`."""
    scope = _with_cells(Scope(arguments), arguments, draft)
    return scope if draft is None else scope.bind(ORIGINAL, arguments[draft])


def _with_cells(scope: Scope, parameters: Iterable[str], draft: str | None = None) -> Scope:
    """Put each mutable argument into a cell, and mark all cells but the draft as borrowed."""
    for name in parameters:
        value = scope.names[name]
        if isinstance(value, Expr) and changeable_classes(value.type):
            cell = DRAFT if name == draft else scope.unused_cell(name)
            scope = scope.bind(cell, value).bind(name, Ref(heap.Place(cell)))
    borrowed = scope.cells() - {DRAFT} if draft else scope.cells()
    return evolve(scope, heap=evolve(scope.heap, borrowed=borrowed))


def compile_function_body(ctx: Context, scope: Scope, at: Location | None) -> Expr:
    """Compile the body of a function that an engine calls. Raises one SpecError with every problem in it."""
    try:
        return _compile_body(ctx, scope, at)
    except ChangesCaller as change:
        raise _changed_argument_error(ctx.source, change.at) from None


def _changed_argument_error(source: Source, at: Location) -> SpecError:
    return subset_error(
        "subset/mutable",
        f"this changes an argument of {source.label}",
        "Only an action or an @initial method may change the state, and no function may change a parameter of an action.",
        "Change a copy: copy.deepcopy(...).",
        at,
    )


def _always_live(source: Source, scope: Scope) -> frozenset[str]:
    """Return the variables that a function may read without mentioning them at that point."""
    keywords = [bound.variables.values() for bound in scope.names.values() if isinstance(bound, Keywords)]
    receiver = [each.arg for each in source.node.args.args[:1] if "super" in used_names([source.node])]
    return captured_names(source.node).union(*keywords, receiver, {ORIGINAL})


def _compile_body(ctx: Context, scope: Scope, at: Location | None) -> Expr:
    def end(scope: Scope) -> Expr:
        try:
            return compile_return_value(ctx, scope, None)
        except SpecError as error:
            ctx.errors.append(error)
            return ctx.stuck("this is not compiled", ctx.source.node)

    flow = Flow(end, lambda scope, value: value, live_out=_always_live(ctx.source, scope))
    while True:
        try:
            result = compile_block(ctx, ctx.source.node.body, scope, flow)
            is_aliased = any(error.problem.code == "subset/aliasing" for error in ctx.errors)
            if not is_aliased or scope.heap.compares_keys:
                break
            # Only now, because each comparison duplicates the code that follows it.
            scope = evolve(scope, heap=evolve(scope.heap, compares_keys=True))
            raise Restart
        except Restart:
            ctx.errors.clear()
            ctx.changed_cells.clear()
        except RecursionError, TooLong:
            raise subset_error(
                "subset/too-long",
                f"{ctx.source.label} is too long or too deeply nested",
                "The compiler has a limit on the statements of a function, including the helpers that it inlines.",
                "Split it into several functions.",
                at,
            ) from None  # the traceback would be huge and useless
        except QuorateError, InternalError, ChangesCaller:
            raise
        except Exception as error:  # a compiler bug must not prevent the fallback to CPython
            raise not_understood_error(ctx.source.label, at) from error
    Errors(ctx.errors).raise_all()
    return result if ctx.result is None else ctx.coerce(result, scope, ctx.result, at)


# -- inlining -------------------------------------------------------------------------------------


def _inline(
    ctx: Context,
    target: Callee,
    matched: dict[str, Argument],
    node: ast.expr,
    scope: Scope,
    flow: Flow,
    variable: str,
) -> Expr:
    """Compile `variable = call` by compiling the function's body in place. The caller's variables get a prefix."""
    if ctx.inlined >= MAX_DEPTH:
        return ctx.stuck(f"the recursion is more than {MAX_DEPTH} calls deep", node)
    edit = Edit(ctx, scope, node, flow.live)
    parameters = {name: _bind_inlined(edit, target, name, given, scope) for name, given in matched.items()}
    callee = Context(
        ctx.unit,
        target.source,
        None,
        ctx.names,
        ctx.errors,
        ctx.inlined + 1,
        changed_cells=ctx.changed_cells,
        statement_count=ctx.statement_count,
    )

    def enter(before: Scope) -> Expr:
        before, live = before.commit_walrus(), flow.live
        cells = {name: before.names[name] for name in before.cells()}
        saved = {
            f"^{n}": bound
            for n, bound in before.names.items()
            if n not in cells and (n in live or bound is SELF)
        }
        has_one_exit = _has_one_exit(target.source.node)
        rest = flow.rest if has_one_exit else shared_continuation(ctx, before, flow, [variable])

        def leave(scope: Scope, result: Binding) -> Expr:
            names = {
                n.removeprefix("^"): bound for n, bound in scope.names.items() if n.startswith(("^", "#"))
            }
            return rest(evolve(scope.commit_walrus(), names={**names, variable: result}))

        def on_return(scope: Scope, _: Expr) -> Expr:
            result = scope.names[RESULT]
            if isinstance(result, Ref) and result.partial:  # it has come out of a loop
                after = Edit(ctx, scope, node, ())
                value = after.read(result)
                is_object = changeable_classes(value.type)
                binding = evolve(result, partial=False) if is_object else after.let(variable, value)
                return after.finish(lambda scope: leave(scope, binding))
            return leave(scope, result)

        inner = evolve(before, names={**cells, **saved, **parameters})
        live_out = _always_live(target.source, inner) | saved.keys()
        body = Flow(
            lambda scope: leave(scope, build.NONE), on_return, following=flow.following, live_out=live_out
        )
        return compile_block(callee, target.source.node.body, inner, body)

    return edit.finish(enter)


def _bind_inlined(edit: Edit, target: Callee, name: str, given: Argument, scope: Scope) -> Binding:
    """Evaluate one argument of an inlined call, and return the binding of its parameter."""
    if isinstance(given, ast.expr):
        if edit.ctx.is_model(given, scope):
            return SELF
        return edit.binding(edit.hold(given, declared_type(edit.ctx.unit, target.source, name), name))
    if not isinstance(given, Expr):
        return given
    if given is target.receiver and target.receiver_node is not None:
        held = edit.hold(target.receiver_node)
        if isinstance(edit.value(held).type, UnionType):
            edit.let("unused", As(edit.value(held), type=given.type))
        return edit.binding(held)
    if changeable_classes(given.type):  # a default, which every call shares
        return edit.new_object(name, given, [heap.Source((), heap.Place(CONSTANT))])
    return edit.let(name, given)


@memoize
def _has_one_exit(function: ast.FunctionDef) -> bool:
    return not any(isinstance(node, ast.If | ast.Match | ast.For | ast.While) for node in ast.walk(function))


# -- nested functions -----------------------------------------------------------------------------


def call_closure(ctx: Context, closure: Closure, node: ast.Call, scope: Scope) -> Expr:
    """Compile a call of a lambda or a nested function, in place. It cannot change the objects that it is given."""
    definition, supplied = closure.node, CallArguments.of(ctx, node)
    listed = definition.args
    names = [parameter.arg for parameter in (*listed.posonlyargs, *listed.args)]
    has_more = listed.vararg or listed.kwarg or listed.kwonlyargs or listed.defaults
    if definition in ctx.unit.open_closures:
        raise _nested_recursion_error("this lambda calls itself", ctx.at(node))
    if has_more or supplied.keywords or len(names) != len(supplied.positional):
        raise subset_error(
            "subset/call",
            "this call of a nested function is outside the supported Python subset",
            "A nested function or lambda takes one positional argument for each parameter.",
            "Define the function at the top level, or as a method of the model.",
            ctx.at(node),
        )
    values = [ctx.require_reusable(ctx.expr(part, scope), ctx.at(part)) for part in supplied.positional]
    outer = scope.forbid_walrus().nested()
    if definition is not node.func:  # a named function sees the variables of the function that defines it
        assert outer.enclosing is not None
        outer = evolve(outer.commit_walrus(), names=outer.enclosing)

    def call(shared: list[Expr]) -> Expr:
        inner = outer.commit_walrus()
        inner = evolve(inner, names={**inner.names, **dict(zip(names, shared, strict=True))})
        if isinstance(definition, ast.Lambda):
            return ctx.expr(definition.body, inner)
        return _nested_body(ctx, definition, inner.without(local_names(definition) - {*names}), names)

    ctx.unit.open_closures.append(definition)
    try:
        result = ctx.share_all(values, call)
    finally:
        ctx.unit.open_closures.pop()
    if definition is not node.func and changeable_classes(result.type):
        raise aliasing_error("a nested function returns a mutable object here", ctx.at(node))
    return result


def _nested_body(ctx: Context, definition: ast.FunctionDef, scope: Scope, parameters: list[str]) -> Expr:
    others = [name for name, bound in scope.names.items() if isinstance(bound, Closure)]
    scope = evolve(_with_cells(scope, parameters).without(others), enclosing={})
    if used := used_names(definition.body) & set(others):
        raise _nested_recursion_error(
            f"this nested function calls the nested function `{min(used)}`", ctx.at(definition)
        )
    inner = Context(ctx.unit, evolve(ctx.source, node=definition), None, ctx.names)
    return compile_function_body(inner, scope, ctx.at(definition))


def _nested_recursion_error(what: str, at: Location) -> SpecError:
    return subset_error(
        "subset/recursion",
        what,
        "Nested functions are compiled in place, so they cannot call themselves or each other.",
        "Define the function at the top level, or as a method of the model.",
        at,
    )
